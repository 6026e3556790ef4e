//! Expands a configuration into the cases of a campaign (a batch of test runs). An entry of the setting `cases` can name
//! several fault sets and several seeds. The entry becomes one case for each fault set, and each case runs with all of the seeds.

use std::{collections::BTreeMap, fmt};

use config::{Config, EntryOf, Layers, Seeds, Sources};
use exit::Failure;
use generator::Seed;
use runner::store::safe_name;

/// A workload on a target under a set of faults, to be run with one or more seeds.
#[derive(Debug, Clone)]
pub struct Case {
    /// The name, from the workload and the target: `register-etcd`.
    pub case: String,
    /// The name of the fault set: `partition+kill`.
    pub faults: String,
    /// The kinds of fault.
    pub kinds: Vec<String>,
    /// The seeds to run.
    pub draws: Vec<Draw>,
    /// The resolved configuration.
    pub config: Config,
    /// Where each value of the configuration comes from.
    pub(crate) layers: Layers,
    /// An earlier publication about the violation that this case finds, if there is one.
    pub published: Option<String>,
}

/// One seed of a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Draw {
    /// The nth seed derived from the campaign's seed.
    Nth(u32),
    /// This fixed seed.
    Fixed(Seed),
}

impl fmt::Display for Draw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nth(n) => write!(f, "{n}"),
            Self::Fixed(seed) => write!(f, "{:#x}", seed.0),
        }
    }
}

impl Draw {
    /// Returns the seed of a run. It depends only on this draw, the campaign's seed, the name of the case, and the number of the
    /// repetition. So the seed stays the same if other cases are added, removed or reordered, or if the campaign is split into shards.
    pub(crate) fn seed(self, campaign: Seed, name: &str, repeat: u32) -> Seed {
        let first = match self {
            Self::Nth(n) => campaign.derive(name).nth(n.into()),
            Self::Fixed(seed) => seed,
        };
        match repeat {
            0 => first,
            again => first.derive("repeat").nth(again.into()),
        }
    }
}

impl Case {
    /// Returns the full name, such as `register-etcd/partition+kill`.
    pub fn name(&self) -> String {
        format!("{}/{}", self.case, self.faults)
    }

    /// Returns true if the case creates its own cluster, so that other cases can run at the same time.
    pub fn has_own_cluster(&self) -> bool {
        let embedded =
            registry::find(&self.config.target.adapter).is_some_and(|t| !t.needs_cluster());
        embedded || self.config.nodes.has_own_lab()
    }
}

/// Returns all cases of a configuration. A configuration without a list of cases is itself the only case.
pub fn expand(sources: &Sources<'_>, flags: &Flags<'_>) -> Result<Vec<Case>, Failure> {
    let (config, layers) = sources.config()?;
    if config.cases.is_empty() {
        let (case, faults) = (config.case_name(), config.faults.name());
        return Ok(vec![checked(case, &faults, vec![Draw::Nth(0)], layers)?]);
    }
    if flags.faults.is_some() {
        return Err(Failure::usage(
            "--faults does not apply, because the cases define their faults; select cases with -E 'fault(kill)' or by name",
        ));
    }
    if flags.workload.is_some() && config.cases.iter().any(|case| case.workload.is_some()) {
        return Err(Failure::usage(
            "--workload does not apply, because the cases define their workloads; select cases with -E 'workload(bank)' or by name",
        ));
    }
    let mut cases: Vec<Case> = Vec::new();
    let mut seen: BTreeMap<String, usize> = BTreeMap::new();
    for (i, said) in layers.cases().iter().enumerate() {
        let entry = EntryOf {
            number: i + 1,
            said,
        };
        for case in of_entry(sources, &config, entry)? {
            if let Some(earlier) = seen.insert(case.name(), entry.number) {
                return Err(Failure::usage(format!(
                    "cases, entries {earlier} and {}: both have the name {}; give one of them a different `name`",
                    entry.number,
                    case.name()
                )));
            }
            cases.push(case);
        }
    }
    Ok(cases)
}

/// Flags that conflict with the settings of cases. `--faults` is refused if the configuration has cases, because each case has its
/// own faults. `--workload` is refused if any case names its own workload.
#[derive(Default)]
pub struct Flags<'a> {
    /// The value of `--faults`.
    pub faults: Option<&'a str>,
    /// The value of `--workload`.
    pub workload: Option<&'a str>,
}

fn of_entry(
    sources: &Sources<'_>,
    base: &Config,
    entry: EntryOf<'_>,
) -> Result<Vec<Case>, Failure> {
    let said = &base.cases[entry.number - 1];
    let layers = sources.layers(Some(entry))?;
    let draws: Vec<Draw> = match &said.seeds {
        Seeds::Derived(n) => (0..*n).map(Draw::Nth).collect(),
        Seeds::Fixed(seeds) => seeds.iter().copied().map(Draw::Fixed).collect(),
    };
    let one = |set: Option<&str>| {
        let mut layers = layers.clone();
        if let Some(set) = set {
            layers.choose_faults(set, entry.number)?;
        }
        let config = Config::of(&layers)?;
        let name = said.name.clone().unwrap_or_else(|| config.case_name());
        if name != safe_name(&name) {
            return Err(Failure::usage(format!(
                "cases, entry {}: {name:?} is not a valid directory name; use {}",
                entry.number,
                safe_name(&name)
            )));
        }
        let faults = set.map_or_else(|| config.faults.name(), |set| set.replace(' ', ""));
        let case = checked(name, &faults, draws.clone(), layers)?;
        Ok(Case {
            published: said.published.clone(),
            ..case
        })
    };
    match &said.faults.0[..] {
        [] => Ok(vec![one(None)?]),
        sets => sets.iter().map(|set| one(Some(set))).collect(),
    }
}

/// Returns the case with these names, seeds and values, or says what is wrong with the values.
pub fn checked(
    case: String,
    faults: &str,
    draws: Vec<Draw>,
    layers: Layers,
) -> Result<Case, Failure> {
    let layers = layers.of_one();
    let config = Config::of(&layers)?;
    let adapter = &config.target.adapter;
    let entry =
        registry::find(adapter).ok_or_else(|| Failure::usage(registry::unknown(adapter)))?;
    layers.refuse_foreign_options(entry)?;
    let kinds = match config.faults.name().as_str() {
        "none" => vec!["none".to_owned()],
        _ => config
            .faults
            .kinds()
            .iter()
            .map(ToString::to_string)
            .collect(),
    };
    Ok(Case {
        case,
        faults: safe_name(faults),
        kinds,
        draws,
        config,
        layers,
        published: None,
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use args::{CampaignArgs, RunArgs};

    use super::*;

    /// Returns the cases of a configuration file with this text.
    pub(crate) fn cases(yaml: &str) -> Result<Vec<Case>, Failure> {
        with(yaml, RunArgs::default())
    }

    fn with(yaml: &str, args: RunArgs) -> Result<Vec<Case>, Failure> {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("x.yaml");
        std::fs::write(&file, yaml).unwrap();
        let args = RunArgs {
            what: vec![file.display().to_string()],
            ..args
        };
        let flags = Flags {
            faults: args.faults.as_deref(),
            workload: args.workload.as_deref(),
        };
        expand(&Sources::of(&args)?, &flags)
    }

    fn names(cases: &[Case]) -> Vec<String> {
        cases.iter().map(Case::name).collect()
    }

    const NIGHTLY: &str = "
run: { time: 9s }
faults:
  partition: { every: 3s, for: 1s }
cases:
  - { workload: register, faults: [none, partition, partition+kill] }
  - { name: loose, target: { mode: quorum }, faults: storm, seeds: [7, 8], run: { time: 5s } }
fault_sets:
  storm: { pause: }
profiles:
  quick: { run: { time: 2s } }
";

    #[test]
    fn each_entry_is_multiplied_by_its_faults() {
        let cases = cases(NIGHTLY).unwrap();
        assert_eq!(
            names(&cases),
            [
                "register-embedded-consensus/none",
                "register-embedded-consensus/partition",
                "register-embedded-consensus/partition+kill",
                "loose/storm"
            ]
        );
        assert_eq!(cases[0].kinds, ["none"]);
        assert_eq!(cases[2].kinds, ["partition", "kill"]);
        let every = |case: &Case| case.config.faults.0[0].every.map(|t| t.to_string());
        assert_eq!(every(&cases[2]), Some("3s".to_owned()));
        assert_eq!(cases[3].draws, [Draw::Fixed(Seed(7)), Draw::Fixed(Seed(8))]);
        assert_eq!(cases[3].config.run.time.to_string(), "5s");
        assert!(cases.iter().all(Case::has_own_cluster));
    }

    #[test]
    fn a_profile_and_flags_win_over_what_a_case_says() {
        let quick = |time: Option<&str>| RunArgs {
            time: time.map(str::to_owned),
            campaign: CampaignArgs {
                profile: Some("quick".to_owned()),
                ..CampaignArgs::default()
            },
            ..RunArgs::default()
        };
        let times = |args| {
            let cases = with(NIGHTLY, args).unwrap();
            let times = cases.iter().map(|c| c.config.run.time.to_string());
            times.collect::<std::collections::BTreeSet<_>>()
        };
        assert_eq!(times(quick(None)), ["2s".to_owned()].into());
        assert_eq!(times(quick(Some("3s"))), ["3s".to_owned()].into());
        let faults = RunArgs {
            faults: Some("kill".to_owned()),
            ..RunArgs::default()
        };
        assert!(with(NIGHTLY, faults).unwrap_err().message.contains("-E"));
    }

    #[test]
    fn a_configuration_without_cases_is_a_single_case() {
        let cases = cases("target: { mode: quorum }\nfaults: kill\n").unwrap();
        assert_eq!(names(&cases), ["register-embedded-quorum/kill"]);
    }

    #[test]
    fn invalid_cases_are_refused_before_any_case_runs() {
        let complaint = |yaml: &str| cases(yaml).unwrap_err().message;
        let twice = "cases: [{ faults: kill }, { faults: [none, kill], workloads: { register: { keys: 3 } } }]\n";
        assert_eq!(
            complaint(twice),
            "cases, entries 1 and 2: both have the name register-embedded-consensus/kill; give one of them a different `name`"
        );
        assert!(
            complaint("cases: [{ faults: [kil] }]")
                .contains("cases, entry 1: unknown fault \"kil\"")
        );
        assert!(complaint("cases: [{ name: a/b }]").contains("use a-b"));
        assert!(complaint("cases: [{ target: etdc }]").contains("etcd"));
        assert!(
            complaint("cases:\n  - { fault: kill }\n")
                .contains(":2:7: cases[0]: unknown key `fault`; did you mean `faults`?")
        );
        assert!(
            complaint("cases: [{ target: etcd }]\ntarget: { mode: quorum }\nversion: 2")
                .contains("version")
        );
    }

    #[test]
    fn a_seed_depends_only_on_the_campaign_seed_and_the_case() {
        let seed = |name, draw: Draw, repeat| draw.seed(Seed(5), name, repeat).0;
        let all = [
            seed("a/kill", Draw::Nth(0), 0),
            seed("a/kill", Draw::Nth(1), 0),
            seed("a/kill", Draw::Nth(0), 1),
            seed("a/none", Draw::Nth(0), 0),
            seed("a/none", Draw::Fixed(Seed(9)), 0),
            seed("a/none", Draw::Fixed(Seed(9)), 2),
        ];
        let different: std::collections::BTreeSet<u64> = all.into();
        assert_eq!(different.len(), all.len());
        assert_eq!(all[4], 9);
        // The seed of a run must never change, or recorded campaigns could not be repeated.
        assert_eq!(all[0], 7_445_578_409_844_799_497);
    }
}
