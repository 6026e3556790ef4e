//! The manual page `schism.yaml(5)`, generated from the built-in defaults and their comments, so that it always matches
//! the program. A test in this file generates the reference page `configuration.md` from the same keys.

use clap_mangen::roff::{Roff, bold, roman};
use config::{ClusterConfig, Config, DEFAULTS, LoginConfig, SshConfig, SupervisedConfig};
use files::Keys;

/// What the file is, and how it is read.
const DESCRIPTION: &str = "The YAML file that schism run and schism hunt take as an argument, or find as ./schism.yaml. Later sources \
    override earlier ones, value by value: the built-in defaults, the file, variables (SCHISM_RUN__TIME=5m sets run.time), flags. \
    The nodes come from one source, so --node replaces a file's cluster.lab; only a lab and a Compose file go together. An \
    unknown key is an error, and the message gives its location. Durations and rates have units: 90s, 1000/s. The command schism config \
    show --origin prints the resolved values and where each one comes from.";

/// The default of the keys under `expect`.
const PROMISED: &str = "what the target promises";

/// The keys without a default that are not fields: `target` and `schedule` take several forms, and have readers of their own.
const OF_READERS: [(&str, &str); 2] = [
    (
        "target.at",
        "Addresses of nodes that are already running, such as `[localhost:7000]`, or the system's usual URL. For an adapter on hosts, ports that are forwarded to its servers.",
    ),
    (
        "schedule.sweep",
        "Values of the clients' options; the workload runs on one server, without faults, once for each combination: \
         `{ writes: [upsert, read-then-update] }`.",
    ),
];

/// A key of the configuration.
struct Key {
    path: String,
    default: String,
    about: String,
    /// The target that has this key, unless all have it.
    only: Option<&'static str>,
}

/// Returns the manual page.
pub(super) fn page() -> String {
    let mut roff = Roff::new();
    let version = format!("schism {}", env!("CARGO_PKG_VERSION"));
    roff.control("TH", ["schism.yaml", "5", "", &version, ""]);
    roff.control("SH", ["NAME"]);
    roff.text([roman("schism.yaml - the configuration of schism run")]);
    roff.control("SH", ["DESCRIPTION"]);
    roff.text([roman(DESCRIPTION)]);
    roff.control("SH", ["KEYS"]);
    for key in keys() {
        roff.control("TP", []);
        roff.text([bold(key.path)]);
        let default = match key.default.as_str() {
            "" => String::new(),
            default => format!(" Default: {default}."),
        };
        let about = match key.about.as_str() {
            "" => String::new(),
            about => format!("{}.", about.replace('`', "")),
        };
        let only = key
            .only
            .map(|name| format!("{name} only: "))
            .unwrap_or_default();
        roff.text([roman(format!("{only}{about}{default}").trim().to_owned())]);
    }
    roff.control("SH", ["DEFAULTS"]);
    roff.control("nf", []);
    for line in DEFAULTS.lines() {
        roff.text([roman(line)]);
    }
    roff.control("fi", []);
    roff.control("SH", ["SEE ALSO"]);
    roff.text([roman(
        "schism-run(1), schism-config(1), schism-list(1) for faults",
    )]);
    roff.render()
}

/// Collects all keys from the built-in defaults, the targets' options, the workloads' settings and the types of the configuration.
fn keys() -> Vec<Key> {
    let mut keys = Vec::new();
    let mut path: Vec<(usize, &str)> = Vec::new();
    for line in DEFAULTS.lines() {
        let (code, about) = line.split_once('#').unwrap_or((line, ""));
        let Some((name, value)) = code.split_once(':') else {
            continue;
        };
        let depth = name.len() - name.trim_start().len();
        // Items of lists are not keys.
        if name.trim_start().starts_with(['-', '{']) {
            continue;
        }
        path.retain(|(d, _)| *d < depth);
        path.push((depth, name.trim()));
        let names: Vec<&str> = path.iter().map(|(_, name)| *name).collect();
        let (value, about) = (value.trim(), about.trim());
        if !value.is_empty() || !about.is_empty() {
            keys.push(Key {
                path: names.join("."),
                default: value.to_owned(),
                about: about.to_owned(),
                only: None,
            });
        }
    }
    let flow = |value| serde_json::to_string(&value).unwrap_or_default();
    for target in registry::targets() {
        let options = target.described().into_iter();
        keys.extend(options.map(|(name, default, about)| Key {
            path: format!("target.{name}"),
            default: flow(default),
            about: about.to_owned(),
            only: Some(target.name),
        }));
    }
    keys.push(Key {
        path: "workloads.NAME.check".to_owned(),
        default: String::new(),
        about: "for any workload but command: your own checker, a program that gets the path of the history and prints its violations".to_owned(),
        only: None,
    });
    for subject in analysis::workloads().iter().filter(|s| s.is_driven()) {
        let Some(workload) = subject.workload else {
            continue;
        };
        let usual = workload.settings.to_yaml(&workload.settings.usual());
        for (name, about) in workload.settings.keys() {
            keys.push(Key {
                path: format!("workloads.{}.{name}", subject.name),
                default: usual.get(name).cloned().map(flow).unwrap_or_default(),
                about: (*about).to_owned(),
                only: None,
            });
        }
        keys.push(Key {
            path: format!("expect.{}", subject.name),
            default: PROMISED.to_owned(),
            about: (subject.expects)().join(", "),
            only: None,
        });
    }
    keys.extend(without_default(&keys));
    keys
}

/// Returns the keys that the types of the configuration read, except the `listed` ones and the maps that hold other keys.
fn without_default(listed: &[Key]) -> Vec<Key> {
    let maps = [
        ("target.", Keys::of::<LoginConfig>()),
        ("cluster.", Keys::of::<ClusterConfig>()),
        ("cluster.supervised.", Keys::of::<SupervisedConfig>()),
        ("cluster.ssh.", Keys::of::<SshConfig>()),
        ("", Keys::of::<Config>()),
    ];
    let fields = maps.into_iter().flat_map(|(map, keys)| {
        keys.all
            .into_iter()
            .map(move |(key, about)| (format!("{map}{key}"), about))
    });
    let all = Vec::from_iter(
        OF_READERS
            .map(|(path, about)| (path.to_owned(), about.to_owned()))
            .into_iter()
            .chain(fields),
    );
    let is_new = |path: &str| {
        let mut paths = listed
            .iter()
            .map(|it| &it.path)
            .chain(all.iter().map(|it| &it.0));
        listed.iter().all(|it| it.path != path)
            && !paths.any(|it| it.starts_with(&format!("{path}.")))
    };
    let key = |(path, about): &(String, String)| Key {
        path: path.clone(),
        default: String::new(),
        about: about.trim_end_matches('.').to_owned(),
        only: None,
    };
    all.iter().filter(|it| is_new(&it.0)).map(key).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the keys that the configuration allows under the path `at`. Takes them from the error message for an unknown key.
    fn known(at: &str) -> Vec<String> {
        let mut yaml = String::new();
        let parts: Vec<&str> = at.split('.').filter(|p| !p.is_empty()).collect();
        for (depth, part) in parts.iter().enumerate() {
            yaml.push_str(&format!("{}{part}:\n", "  ".repeat(depth)));
        }
        yaml.push_str(&format!("{}no_such_key: 1\n", "  ".repeat(parts.len())));
        let why = serde_yaml::from_str::<Config>(&yaml)
            .expect_err("no_such_key must be rejected")
            .to_string();
        let (_, names) = why.split_once("expected").expect("the error lists keys");
        let names = names.split('`').skip(1).step_by(2);
        names
            .map(|name| [parts.join("."), name.to_owned()].join("."))
            .collect()
    }

    #[test]
    fn every_key_that_the_program_knows_is_in_the_page() {
        let page: Vec<String> = keys().into_iter().map(|key| key.path).collect();
        let own = analysis::driven().iter();
        let own: Vec<String> = own.map(|name| format!("workloads.{name}")).collect();
        let mut maps = vec![
            "",
            "target",
            "cluster",
            "cluster.ssh",
            "cluster.supervised",
            "workloads",
            "run",
            "expect",
        ];
        maps.extend(own.iter().map(String::as_str));
        let mut seen = 0;
        for at in maps.iter().copied() {
            for key in known(at) {
                let key = key.trim_start_matches('.');
                // Old names of settings that now belong to `run`. The page does not list them.
                let moved =
                    ["rate", "concurrency"].map(|name| format!("workloads.register.{name}"));
                let is_checker = key.starts_with("workloads.") && key.ends_with(".check");
                let is_map =
                    maps.contains(&key) || is_checker || moved.iter().any(|old| old == key);
                let there = page
                    .iter()
                    .any(|p| p == key || p.starts_with(&format!("{key}.")));
                assert!(there || is_map, "{key} is not in schism.yaml(5): {page:?}");
                seen += 1;
            }
        }
        assert!(seen > 25, "only {seen} keys were seen");
    }

    #[cfg(feature = "usual")]
    #[test]
    fn the_reference_page_of_the_configuration_has_the_keys_of_the_manual_page() {
        const EXAMPLE: &str = "\
target: etcd
cluster: { lab: 5 }
workload: lock+watch      # several workloads run at once
faults:
  pause: { every: 10s, for: 5s, at: leader }
run: { time: 90s }";
        const MAPS: [&str; 5] = ["target", "cluster", "run", "workloads", "expect"];
        // These are in every build that runs this test, so the page does not depend on its features.
        const TARGETS: [&str; 5] = ["etcd", "postgres", "patroni", "program", "embedded"];
        let keys = keys();
        let table = |heading: &str, belongs: &dyn Fn(&Key) -> bool| {
            let rows = keys.iter().filter(|key| belongs(key)).map(|key| {
                let default = match key.default.as_str() {
                    "" => String::new(),
                    PROMISED => PROMISED.to_owned(),
                    value => format!("`{value}`"),
                };
                let about = key.about.replace('|', "\\|").replace('<', "&lt;");
                format!("| `{}` | {default} | {about} |\n", key.path)
            });
            format!(
                "\n## {heading}\n\n| key | default | meaning |\n|---|---|---|\n{}",
                String::from_iter(rows)
            )
        };
        let map = |key: &Key| {
            MAPS.into_iter()
                .find(|map| key.path.split('.').next() == Some(map))
        };
        let mut page = format!(
            "```yaml\n{EXAMPLE}\n```\n\n{DESCRIPTION}\n\nA dot stands for a nested key, and `--set KEY=VALUE` sets any of them. \
             [Faults](faults.md) has the keys under `faults`, and\n[the guide](../guides/faults.md) shows those under `schedule`. \
             `schism list targets NAME` has the options of the targets that are\nnot below. `schism man schism.yaml` prints this page.\n"
        );
        page += &table("At the top", &|key| map(key).is_none());
        for name in MAPS {
            page += &table(name, &|key| map(key) == Some(name) && key.only.is_none());
        }
        for name in TARGETS {
            page += &table(&format!("Options of {name}"), &|key| key.only == Some(name));
        }
        crate::reference_pages::generated::assert_page(
            "configuration.md",
            "The file schism.yaml",
            &page,
        );
    }

    #[test]
    fn the_page_says_what_a_key_is_for_and_what_it_is_by_default() {
        let page = page();
        for said in [
            ".TH schism.yaml 5",
            "schedule.sweep",
            "run.settle",
            "how long the cluster may take to recover",
        ] {
            assert!(page.contains(said), "{said}\n{page}");
        }
    }
}
