//! Refuses workloads and faults that can never work with the target, before anything is deployed.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use config::{Config, Schedule};
use control::{Cluster, Excuse, System};
use exit::Failure;
use files::duration::TimeRange;
use nemesis::{Arrangement, Capabilities, Faults, Kind, Refusal, preflight};
use output::ui::Ui;
use process::current_exe::ourselves;
use registry::RegisteredTarget;

use super::provision::{Provisioned, provision};

/// Refuses a target whose excuses or caveats name a kind of fault that does not exist. They would silently never apply.
pub(super) fn misspelt(service: &kit::Service) -> Result<(), Failure> {
    let (system, excuses) = (service.system(), service.failings().excuses);
    let kinds = excuses.iter().flat_map(|excuse| &excuse.after);
    kinds
        .filter(|kind| *kind != "*" && *kind != Excuse::ANY_NODE)
        .try_for_each(|kind| kind.parse::<Kind>().map(drop))
        .map_err(|e| Failure::usage(format!("an expected failure of {}: {e}", system.name())))?;
    let kinds = service.explanations().iter().flat_map(kit::Caveat::kinds);
    kinds
        .filter(|kind| !kind.ends_with('*'))
        .try_for_each(|kind| kind.parse::<Kind>().map(drop))
        .map_err(|e| Failure::usage(format!("documented behaviour of {}: {e}", system.name())))
}

/// Returns which faults this target supports on this cluster, and which it does not. To find out, the function may
/// temporarily create the embedded store or a lab (a cluster on this machine). It starts no other system.
pub fn possible(
    entry: &RegisteredTarget,
    config: &Config,
    ui: &Ui,
) -> Result<(Vec<Kind>, Vec<Refusal>), Failure> {
    if let Some(why) = config.forbids_faults() {
        return Err(Failure::usage(why));
    }
    let Provisioned {
        cluster,
        service,
        held,
        ..
    } = provision(entry, &config.only_looking(), ui)?;
    let all = preflight(&Faults::all(), &cluster, &**service.system(), &ourselves()?);
    let looked = match all {
        Ok(prepared) => {
            let tracks = prepared.faults.0.iter();
            (tracks.map(|t| t.fault.kind()).collect(), prepared.left_out)
        }
        Err(none) => (Vec::new(), none),
    };
    // The order matters: the store must end before the directory with its files is removed.
    drop(service);
    drop(held);
    Ok(looked)
}

pub(super) fn unsupported(system: &dyn System, refusals: &[Refusal]) -> Failure {
    let list: String = refusals.iter().map(|r| format!("\n  {r}")).collect();
    let name = system.name();
    Failure::usage(format!(
        "{name} does not support these faults; nothing was deployed:{list}"
    ))
}

/// Refuses a workload that the target does not serve, and workloads that would use each other's data.
pub(super) fn unserved(config: &Config, service: &kit::Service) -> Result<(), Failure> {
    let (all, system) = (config.all_workloads(), service.system().name());
    for (at, name) in all.iter().enumerate() {
        if let Some(why) = service.withheld().get(name) {
            return Err(Failure::usage(why));
        }
        let workload = analysis::named(name)?.workload;
        if !workload.is_some_and(|asked| asked.driven.is_served_by(service)) {
            return Err(Failure::usage(format!(
                "{system} does not serve the workload {name}; it serves {}; nothing was deployed",
                service.workloads().join(", ")
            )));
        }
        // A user's program has its own data.
        let is_rival =
            |other: &&&str| *name != clients::command::NAME && !service.keeps_apart(other, name);
        if let Some(other) = all[..at].iter().find(is_rival) {
            let hint = match registry::is_adapter(&config.target.adapter) {
                true => ", or put {space} into their requests",
                false => "",
            };
            return Err(Failure::usage(format!(
                "{other} and {name} cannot run at once, because {system} does not keep their data apart; list them under `cases`{hint}; \
                 nothing was deployed"
            )));
        }
    }
    Ok(())
}

/// Refuses a schedule that waits for a leader which the system does not name.
pub(super) fn leaderless(config: &Config, system: &dyn System) -> Result<(), Failure> {
    if config.schedule.live().is_some_and(|it| it.watches_leader()) && system.primaries().is_none()
    {
        return Err(Failure::usage(format!(
            "the schedule waits for a change of leader, but schism cannot find the leader of {}; nothing was deployed",
            system.name()
        )));
    }
    Ok(())
}

/// Refuses all faults that can never work here, in one message and before anything is deployed.
///
/// Optional faults, such as those of `--faults all`, are not refused. If an optional fault is impossible here, it is removed from
/// the configuration.
pub(super) fn impossible(
    config: &mut Config,
    cluster: &Cluster,
    system: &dyn System,
    ui: &Ui,
) -> Result<Capabilities, Failure> {
    leaderless(config, system)?;
    super::chores::refuse_for(config, cluster, system)?;
    super::chores::end_lines(config, cluster, system);
    let prepared = preflight(&config.faults, cluster, system, &ourselves()?)
        .map_err(|refusals| unsupported(system, &refusals))?;
    if let Some(words) = left_out(&prepared.left_out, &config.target.adapter) {
        ui.note(&words);
    }
    for refusal in &prepared.left_out {
        ui.aside(&format!("skipped: {refusal}"));
    }
    config.faults = prepared.faults;
    let tracks = &config.faults.0;
    // With `--faults all`, twenty faults at the same time would only overwhelm the system. So they are injected one after the
    // other, unless the configuration says otherwise.
    let all = !tracks.is_empty() && tracks.iter().all(|track| track.optional);
    if let Schedule::Live(spec) = &mut config.schedule
        && all
        && spec.arrangement == Arrangement::Overlapping
    {
        let every = config.run.time.0 / 15;
        spec.arrangement = Arrangement::Mix {
            weights: BTreeMap::new(),
            every: Some(TimeRange::exactly(
                every.clamp(Duration::from_secs(2), Duration::from_secs(20)),
            )),
            lasting: None,
        };
    }
    Ok(prepared.capabilities)
}

/// Returns one line with all faults that were skipped because they are impossible here. The reasons are too long for this line,
/// and are in `log.txt`.
fn left_out(refusals: &[Refusal], target: &str) -> Option<String> {
    let kinds: BTreeSet<Kind> = refusals.iter().map(|refusal| refusal.fault).collect();
    let names: Vec<_> = kinds.iter().map(|kind| kind.word()).collect();
    (!names.is_empty()).then(|| {
        format!(
            "skipped, because they are not possible here: {}; for the reasons, see log.txt or `schism list faults {target}`",
            names.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use kit::{
        Caveat,
        caveat::{CRASHES, DEPOSING, FAILURES, HARDSHIPS, Limits, POWER_FAILURES, STOPS},
    };

    use super::*;

    #[test]
    fn each_kind_of_fault_is_in_its_groups() {
        use Kind::*;
        let groups = [
            POWER_FAILURES,
            CRASHES,
            STOPS,
            DEPOSING,
            HARDSHIPS,
            FAILURES,
        ];
        for kind in Kind::ALL {
            let own: &[_] = match kind {
                Power | LoseUnsynced => &[POWER_FAILURES, CRASHES, FAILURES],
                Kill | CrashLoop => &[CRASHES, FAILURES],
                Terminate | RollingRestart => &[STOPS, FAILURES],
                Partition | Packets | Wan | Pause | Freeze | Cpu => &[DEPOSING, FAILURES],
                Memory | Disk => &[DEPOSING, HARDSHIPS, FAILURES],
                Descriptors | Fill | ReadOnly | Corrupt => &[HARDSHIPS, FAILURES],
                Upgrade | Membership | WrongClock => &[FAILURES],
                MoveLeader | Maintenance => &[],
            };
            let listing = groups.into_iter().filter(|it| it.contains(&kind.word()));
            assert_eq!(Vec::from_iter(listing), own, "{kind}");
        }
        assert!(groups.concat().iter().all(|it| it.parse::<Kind>().is_ok()));
    }

    #[test]
    fn the_caveats_of_all_targets_name_real_faults_and_a_misspelt_one_is_refused() {
        let mut tried = 0;
        for (target, nodes) in registry::all().flat_map(|it| [(it, 1), (it, 3)]) {
            if let Some(Ok(service)) =
                target.service(&target.default_options(), registry::placeholders(nodes))
            {
                misspelt(&service).unwrap();
                let wrong =
                    service.explaining(Caveat::new("lag").when(&["partiton"], Limits::RECENT));
                assert!(misspelt(&wrong).unwrap_err().message.contains("partiton"));
                tried += 1;
            }
        }
        assert!(tried > 0);
    }
}
