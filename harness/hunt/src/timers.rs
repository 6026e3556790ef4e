//! The timers with which a hunt confirms a bug. Faults last only seconds, so the clusters that schism sets up notice a failure sooner
//! than their makers intend, even at normal pace.

use config::Config;
use exit::Failure;

use crate::repeat::replay::Replay;

/// Returns the paths and values that give a cluster the timers of its makers, and the time to recover with them. Returns `None` if the
/// user has set one of those timers, because they must fit each other.
pub(super) fn upstream(config: &Config) -> Option<Vec<(String, String)>> {
    let timers = registry::find(&config.target.adapter)?.makers_timers()?;
    let chosen = config.target.options.get("settings");
    let is_free = |(name, _): &(&str, &str)| chosen.is_none_or(|it| it.get(name).is_none());
    let settings = (timers.makers.iter())
        .map(|(name, value)| (format!("target.settings.{name}"), (*value).to_owned()));
    let settle = (config.run.settle.0.as_secs() < timers.recovers_within).then(|| {
        (
            "run.settle".to_owned(),
            format!("{}s", timers.recovers_within),
        )
    });
    (config.nodes.sets_up_servers && timers.makers.iter().all(is_free))
        .then(|| settings.chain(settle).collect())
}

/// A bug's run with longer timers than those with which it was found.
pub(super) struct SlowTimers {
    pub(super) replay: Replay,
    /// The timers with which it was found, as words that follow a rate.
    pub(super) before: String,
    /// Those of `replay`.
    pub(super) after: &'static str,
}

impl SlowTimers {
    /// Returns `None` if the run has no short timers. If the user has set one of them, only the pace changes.
    pub(super) fn of(found: &Replay) -> Result<Option<Self>, Failure> {
        let (config, mut replay) = (found.config()?, found.clone());
        let is_alone = config.nodes.own_lab == Some(1) || config.nodes.hosts == 1;
        let defaults = upstream(&config).filter(|_| !is_alone && !found.is_of_crashes());
        let before = match (config.pace(), &defaults) {
            (Some(pace), _) => format!("at timeout scale 1/{pace}"),
            (None, Some(_)) => "with short timers".to_owned(),
            (None, None) => return Ok(None),
        };
        replay.unset(&["target", "pace"]);
        let mut after = "with unscaled timeouts";
        if let Some(defaults) = defaults {
            for (path, value) in defaults {
                replay.set(&path, value)?;
            }
            after = "with the upstream timers";
        }
        Ok(Some(Self {
            replay,
            before,
            after,
        }))
    }
}

#[cfg(test)]
mod tests {
    use args::Cli;
    use clap::Parser as _;
    use output::terminal::Terminal;

    use super::*;

    #[test]
    fn the_page_of_each_target_has_the_makers_value_of_each_timer_that_pace_divides() {
        for entry in registry::all() {
            let Some(kit::Timers {
                makers: settings, ..
            }) = entry.makers_timers()
            else {
                continue;
            };
            let target = entry.name;
            let page = format!(
                "{}/docs/targets/{target}.md",
                concat!(env!("CARGO_MANIFEST_DIR"), "/../..")
            );
            let page = std::fs::read_to_string(page).unwrap();
            let row = |name: &str| {
                let row = page
                    .lines()
                    .find(|it| it.starts_with(&format!("| `{name}` |")));
                Vec::from_iter(row.expect(name).split('|').map(str::trim))
            };
            for (name, value) in settings {
                assert_eq!(row(name)[3], *value, "{name}");
            }
            for (name, ours) in entry.timers().unwrap_or_default().settings {
                assert!(
                    row(name)[2] == *ours && settings.iter().any(|it| it.0 == *name),
                    "{name}"
                );
            }
        }
    }

    #[test]
    fn a_cluster_gets_the_makers_timers_unless_the_user_has_chosen_one() {
        let dir = tempfile::tempdir().unwrap();
        let (file, terminal) = (
            dir.path().join("x.yaml"),
            Terminal::new(&Cli::parse_from(["schism", "list"])),
        );
        let timeout = |options: &str, nodes: u8| {
            let yaml = format!(
                "{{ target: {{ adapter: etcd, {options} }}, cluster: {{ lab: {nodes} }}, run: {{ seed: 1 }} }}"
            );
            std::fs::write(&file, yaml).unwrap();
            let found = Replay::of(file.to_str().unwrap(), None, &terminal).unwrap();
            let config = SlowTimers::of(&found).unwrap()?.replay.config().unwrap();
            let release = registry::find("etcd")?
                .release(&config.target.options)?
                .unwrap();
            release.settings()["election-timeout"].parse::<u32>().ok()
        };
        assert_eq!([timeout("", 3), timeout("pace: 4", 3)], [Some(1000); 2]);
        assert_eq!(
            timeout("pace: 2, settings: { election-timeout: 300 }", 3),
            Some(300)
        );
        assert_eq!(timeout("", 1), None);
    }
}
