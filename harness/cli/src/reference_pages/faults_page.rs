//! Generates the reference page of the faults from the comments on their options. The names on the page are checked against what a
//! configuration accepts.

use std::{
    fs,
    path::{Path, PathBuf},
};

use nemesis::{Aim, FaultSpec, Faults, Kind, Place, Shape};
use regex::{Captures, Regex};
use syn::{Attribute, Expr, GenericArgument, Item, Lit, PathArguments, Type};

use super::generated::assert_page;

const HEAD: &str = "\
Every fault with its options. [The guide](../guides/faults.md) explains schedules and safety, and [another page](schedules.md) overlaps.

```yaml
faults:
  partition: { every: 20s, for: 5s..15s, at: [ring, leader], how: reject, ports: [2380] }
  disk: { how: slow, delay: 200ms }
  kill:
```

On the command line, `--faults partition@ring,kill@leader` sets `at`, and `--set faults.partition.how=reject` sets any option.
If the fault is among those that you chose by name, the others stay. If not, the run has only the faults that `--set` names.
Every fault has these two options:

| option | value | meaning |
|---|---|---|
| `every` | a time or a range | The time from one injection to the next. The default is a fifth of the run, from 2 to 30 seconds, or at least twice `for`. |
| `for` | a time or a range | How long each injection lasts. The default is a third to a half of `every`. |

A time has a unit, as in `500ms`, `5s` or `2m`. From a range, such as `5s..15s`, each injection draws a time.
";

/// The folders with the types of the options.
const FOLDERS: [&str; 3] = [
    "harness/history/src/fault",
    "nemesis/src",
    "harness/control/src",
];

/// Returns the other words by which readers search for a fault.
fn other_names(kind: Kind) -> Option<&'static str> {
    match kind {
        Kind::Partition => Some("a netsplit or a split brain"),
        Kind::WrongClock => Some("clock skew or clock drift"),
        Kind::Pause => Some("a process freeze or a GC pause"),
        Kind::LoseUnsynced => Some("a power loss or a power outage"),
        _ => None,
    }
}

/// The items of source files, each with its file.
struct Source(Vec<(PathBuf, Item)>);

impl Source {
    fn read() -> Self {
        let root = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
        let (mut paths, mut items) = (Vec::from(FOLDERS.map(|it| root.join(it))), Vec::new());
        while let Some(path) = paths.pop() {
            if path.is_dir() {
                paths.extend(fs::read_dir(&path).unwrap().map(|it| it.unwrap().path()));
            } else if path.extension().is_some_and(|it| it == "rs") {
                let text = fs::read_to_string(&path).unwrap();
                if text.contains("Deserialize") {
                    let file = syn::parse_file(&text).unwrap();
                    items.extend(file.items.into_iter().map(|it| (path.clone(), it)));
                }
            }
        }
        items.sort_by(|a, b| a.0.cmp(&b.0));
        Self(items)
    }

    /// Returns the words of an enum with their comments. Of several enums with this name, the one in the file `near` counts.
    fn words(&self, name: &str, near: &Path) -> Option<Vec<(String, String)>> {
        let enums = self.0.iter().filter_map(|(file, item)| match item {
            Item::Enum(it) if it.ident == name => Some((file, it)),
            _ => None,
        });
        let (_, found) = enums.min_by_key(|(file, _)| *file != near)?;
        let plain = found.variants.iter().filter(|it| it.fields.is_empty());
        Some(
            plain
                .map(|it| (kebab(&it.ident.to_string()), comment(&it.attrs)))
                .collect(),
        )
    }

    /// Returns the table of the words that `at` takes.
    fn places<P: Place>(&self, name: &str) -> String {
        let words = self.words(name, Path::new("")).unwrap();
        let real = P::words().iter().map(|(word, _)| *word);
        assert!(real.eq(words.iter().map(|(word, _)| word.as_str())));
        table("at", &words)
    }

    fn section(&self, kind: Kind) -> String {
        let found = self.0.iter().find_map(|(file, item)| match item {
            Item::Struct(it) if it.ident == format!("{kind:?}") => {
                let is_fault = file.iter().any(|part| part == "faults");
                is_fault.then_some((file, it))
            }
            _ => None,
        });
        let (file, options) = found.unwrap_or_else(|| panic!("{kind} has no struct"));
        let about = kind.about();
        let mut text = format!(
            "\n## {kind}\n\n{}{}\n\n- **Needs:** {}.\n- **Verified:** {}.\n- **Healed:** {}.\n- **Explains:** {}.\n\n\
             | option | value | meaning |\n|---|---|---|\n",
            comment(&options.attrs),
            other_names(kind).map_or(String::new(), |it| format!(" Also called {it}.")),
            about.needs,
            about.verified,
            about.healed,
            FaultSpec::of(kind).excuses(),
        );
        let (real, mut tables) = (accepted(kind), String::new());
        assert_eq!(real.len(), options.fields.len(), "{kind}: {real:?}");
        for (field, key) in options.fields.iter().zip(real) {
            assert_eq!(*field.ident.as_ref().unwrap(), key.replace('-', "_"));
            let (name, is_list) = inner(&field.ty);
            let value = match name.as_str() {
                "Aim" => "[targets](#targets)".to_owned(),
                "Shape" => "[shapes](#shapes-of-a-partition)".to_owned(),
                "bool" => "`true` or `false` (the default)".to_owned(),
                "Clients" => "`false` (the default), `true` or `only`".to_owned(),
                "Ports" => "a list of numbers, or `one`".to_owned(),
                "Time" => "a time".to_owned(),
                "TimeRange" => "a time or a range".to_owned(),
                "String" => "a text".to_owned(),
                "Rate" => "bits per second".to_owned(),
                "BTreeMap" => "a map".to_owned(),
                "u8" | "i8" | "u16" | "u32" | "u64" | "usize" => "a whole number".to_owned(),
                "f64" => "a number".to_owned(),
                name => {
                    let words = self.words(name, file);
                    let words = words.unwrap_or_else(|| panic!("describe the type {name} here"));
                    for (word, _) in &words {
                        let yaml = format!("{kind}: {{ {key}: {word} }}");
                        serde_yaml::from_str::<Faults>(&yaml).expect(&yaml);
                    }
                    tables += &table(&key, &words);
                    "a word from below".to_owned()
                }
            };
            let value = match is_list && key != "at" {
                true => format!("a list, each {value}"),
                false => value,
            };
            text += &format!("| `{key}` | {value} | {} |\n", comment(&field.attrs));
        }
        text + &tables
    }
}

/// Returns the options that a configuration accepts for a fault. The error for an unknown option lists them.
fn accepted(kind: Kind) -> Vec<String> {
    let read = serde_yaml::from_str::<Faults>(&format!("{kind}: {{ no_such_option: 1 }}"));
    let error = read.unwrap_err().to_string();
    let quoted = error.split('`').skip(3).step_by(2);
    let own = quoted.filter(|key| !["every", "for"].contains(key));
    own.map(str::to_owned).collect()
}

/// Returns the name of the type within `Option` or `Vec`, and whether it is within `Vec`.
fn inner(of: &Type) -> (String, bool) {
    let Type::Path(path) = of else {
        panic!("the type of an option has no name");
    };
    let last = path.path.segments.last().unwrap();
    if let PathArguments::AngleBracketed(arguments) = &last.arguments
        && let Some(GenericArgument::Type(within)) = arguments.args.first()
        && (last.ident == "Option" || last.ident == "Vec")
    {
        let (name, is_list) = inner(within);
        return (name, is_list || last.ident == "Vec");
    }
    (last.ident.to_string(), false)
}

/// Returns a doc comment on one line. The names of variants in it become the words that users write.
fn comment(attributes: &[Attribute]) -> String {
    let docs = attributes.iter().filter(|it| it.path().is_ident("doc"));
    let lines = docs.filter_map(|it| match &it.meta.require_name_value().ok()?.value {
        Expr::Lit(syn::ExprLit {
            lit: Lit::Str(line),
            ..
        }) => Some(line.value()),
        _ => None,
    });
    let text = Vec::from_iter(
        String::from_iter(lines)
            .split_whitespace()
            .map(str::to_owned),
    )
    .join(" ");
    let variant = Regex::new(r"\[?`(?:\w+::)?([A-Z][a-z]\w*)`\]?").unwrap();
    let text = variant.replace_all(&text, |it: &Captures<'_>| format!("`{}`", kebab(&it[1])));
    text.replace('|', "\\|")
}

fn kebab(name: &str) -> String {
    let mut word = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !word.is_empty() {
            word.push('-');
        }
        word.push(letter.to_ascii_lowercase());
    }
    word
}

fn table(key: &str, words: &[(String, String)]) -> String {
    let rows = words
        .iter()
        .map(|(word, about)| format!("| `{word}` | {about} |\n"));
    format!(
        "\n| `{key}` | meaning |\n|---|---|\n{}",
        String::from_iter(rows)
    )
}

#[test]
fn the_reference_page_has_every_option_of_every_fault() {
    let source = Source::read();
    let (aims, shapes) = (source.places::<Aim>("Aim"), source.places::<Shape>("Shape"));
    let sections = String::from_iter(Kind::ALL.iter().map(|kind| source.section(*kind)));
    let text = format!(
        "{HEAD}\n## Targets\n\n`at` takes one target or a list, from which each injection draws one. A target is one of these words, the name of \
         a node, or\nseveral names, as in `n1+n2`.\n{aims}\n## Shapes of a partition\n\nFor `partition`, `at` takes these words instead. \
         Named nodes are cut off from all others. `halves` is drawn only if you name it.\n`minority` and `bridge` need three nodes, and `ring` \
         needs four.\n{shapes}{sections}"
    );
    assert_page("faults.md", "Faults", &text);
}
