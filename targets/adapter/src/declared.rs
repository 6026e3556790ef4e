//! Reads the section `workloads` of an adapter's file, in which users declare workloads of their own.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use workloads::own::{Calls, Declaration};

use crate::{
    json_workload::{self, JsonWorkload},
    roles::Mistake,
};

/// The first words of the lines with which programs name their other files.
const IMPORTS: [&str; 6] = [
    "import",
    "from",
    "require",
    "require_relative",
    "source",
    "load",
];
/// The size in bytes above which a model is taken for a compiled program.
const SOURCE: u64 = 1 << 20;

/// What the section declares.
#[derive(Debug, Default)]
pub(crate) struct OwnWorkloads {
    /// The workloads. The paths in their declarations are absolute.
    pub(crate) all: Vec<&'static JsonWorkload>,
    /// The checker of each workload that has one, by its absolute path. Such a workload may be a built-in one.
    pub(crate) checkers: Vec<(&'static str, PathBuf)>,
    /// The files of the models and checkers, relative to the adapter's.
    pub(crate) files: Vec<PathBuf>,
}

impl OwnWorkloads {
    /// Checks the section of a file in the folder `dir`. `has_program` says whether the file has `stdio`.
    pub(crate) fn of(
        section: BTreeMap<String, Declaration>,
        dir: &Path,
        has_program: bool,
    ) -> Result<Self, Mistake> {
        let mut own = Self::default();
        for (name, mut declared) in section {
            let at = |keys: &[&str], why: String| {
                let keys = ["workloads", &name].into_iter().chain(keys.iter().copied());
                (keys.map(str::to_owned).collect(), why)
            };
            let built_in = JsonWorkload::named(&name).filter(|_| !declared.has_more_than_check());
            if built_in.is_none() {
                let wrong = wrong_name(&name).map(|why| (Vec::new(), why));
                if let Some((keys, why)) = wrong.or_else(|| declared.mistake()) {
                    return Err(at(&keys, why));
                }
            }
            if matches!(declared.calls, Some(Calls::Program)) && !has_program {
                let why =
                    "only the program of `stdio` can choose operations; list the functions instead";
                return Err(at(&["calls"], why.to_owned()));
            }
            let model = declared.model.iter().map(|it| ("model", it));
            let check = declared.check.iter().map(|it| ("check", it));
            let mut named = model
                .chain(check)
                .chain(declared.sources.iter().map(|it| ("sources", it)));
            if let Some((key, path)) = named.find(|it| !dir.join(it.1).is_file()) {
                let why = format!("there is no file {}", dir.join(path).display());
                return Err(at(&[key], why));
            }
            if let Some(model) = &declared.model {
                declared.sources.extend(imported(dir, model));
            }
            for path in declared.model.iter_mut().chain(&mut declared.sources) {
                own.files.push(path.clone());
                *path = dir.join(&*path);
            }
            let check = declared.check.clone();
            let workload = built_in.unwrap_or_else(|| JsonWorkload::declared(name, declared));
            own.all.extend(built_in.is_none().then_some(workload));
            if let Some(check) = check {
                own.files.extend(imported(dir, &check));
                own.checkers.push((workload.name, dir.join(&check)));
                own.files.push(check);
            }
        }
        Ok(own)
    }

    /// Returns the workload with this name: a declared one, or a built-in one.
    pub(crate) fn named(&self, name: &str) -> Option<&'static JsonWorkload> {
        let declared = self.all.iter().copied().find(|it| it.name == name);
        declared.or_else(|| JsonWorkload::named(name))
    }
}

fn wrong_name(name: &str) -> Option<String> {
    let is_good = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
    let begins_well = name.starts_with(|c: char| c.is_ascii_lowercase());
    if name.len() > 40 || !begins_well || !name.bytes().all(is_good) {
        return Some(format!(
            "{name:?} is not a valid name: use a letter, and then up to 39 lowercase letters, digits and hyphens"
        ));
    }
    let is_taken = JsonWorkload::named(name).is_some()
        || json_workload::names().contains(&name)
        || ["command", "transaction"].contains(&name);
    is_taken.then(|| format!("`{name}` is a built-in workload or function, which takes only `check` here; for operations of your own, choose another name"))
}

/// Returns the files beside a model that it imports, directly or through each other. They have its extension.
fn imported(dir: &Path, model: &Path) -> Vec<PathBuf> {
    let (mut all, mut read) = (vec![model.to_owned()], 0);
    while let Some(file) = all.get(read).map(|it| dir.join(it)) {
        read += 1;
        let is_source = fs::metadata(&file).is_ok_and(|it| it.len() <= SOURCE);
        let text = is_source.then(|| fs::read_to_string(&file).ok()).flatten();
        for line in text.iter().flat_map(|it| it.lines()) {
            if ["#", "//"]
                .iter()
                .any(|it| line.trim_start().starts_with(it))
            {
                continue;
            }
            let words = line.split(|c: char| !c.is_alphanumeric() && !"_-".contains(c));
            for word in words
                .skip_while(|it| !IMPORTS.contains(it))
                .filter(|it| !it.is_empty())
            {
                let extension = model.extension().unwrap_or_default();
                let other = model.with_file_name(word).with_extension(extension);
                if !all.contains(&other) && dir.join(&other).is_file() {
                    all.push(other);
                }
            }
        }
    }
    all.split_off(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::AdapterFile;

    const GOOD: &str = "adapter: x\nport: 1\n\
        workloads:\n  seats:\n    model: m.py\n    calls:\n      book: { value: { who: fresh } }\n      look: { final: true }\n\
        ops:\n  seats:\n    book: { put: '/{key}', body: '{who}', mismatch: 412 }\n    look: { get: '/{key}' }\n";

    fn read(text: &str) -> Result<AdapterFile, String> {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("x.yaml", text),
            ("m.py", "# from server\nimport json, rules\nserver = 1\n"),
            ("rules.py", "from more import x\nimport m\n"),
            ("more.py", ""),
            ("server.py", ""),
        ] {
            fs::write(dir.path().join(name), text).unwrap();
        }
        AdapterFile::read(&dir.path().join("x.yaml")).map_err(|e| e.to_string())
    }

    #[test]
    fn a_declared_workload_is_the_default_and_its_model_brings_what_it_imports() {
        let file = read(GOOD).unwrap();
        assert_eq!(file.workload(), Some("seats"));
        let sources = Vec::from_iter(file.sources().map(|it| it.to_str().unwrap()));
        assert_eq!(sources, ["m.py", "rules.py", "more.py"]);
    }

    #[test]
    fn a_checker_may_take_the_place_of_the_model_and_may_judge_a_built_in_workload() {
        let more = "  lin-kv: { check: more.py }\nops:";
        let file = read(&GOOD.replace("model:", "check:").replace("ops:", more)).unwrap();
        let names = Vec::from_iter(file.checkers().iter().map(|it| it.0));
        assert_eq!(
            (names, file.declared().len()),
            (vec!["register", "seats"], 1)
        );
    }

    #[test]
    fn mistakes_are_reported_with_their_line() {
        for (old, new, told, line) in [
            ("m.py", "n.py", "there is no file", 5),
            ("    model: m.py\n", "", "nothing would judge", 5),
            ("seats", "bank", "built-in workload", 5),
            ("seats", "../a", "not a valid name", 5),
            ("'{who}'", "'{how}'", "unknown placeholder {how}", 11),
            (
                "get: '/{key}'",
                "get: '/{value}'",
                "unknown placeholder",
                12,
            ),
            ("    look: { get: '/{key}' }\n", "", "`look` is missing", 11),
            ("look: { get", "peek: { get", "`peek` is not among", 12),
            ("ops:\n  seats", "ops:\n  seat", "workloads.NAME", 11),
        ] {
            let said = read(&GOOD.replacen(old, new, 1)).unwrap_err();
            let place = format!("line {line} ");
            assert!(said.contains(told) && said.contains(&place), "{said}");
        }
    }
}
