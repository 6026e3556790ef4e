//! The duration of chores that have no undo. With `for`, such a fault would seem to end while its effect stays.

use std::time::Duration;

use config::{Config, Origin, Schedule};
use control::{Cluster, System};
use exit::Failure;
use files::duration::TimeRange;
use nemesis::{
    Arrangement, FaultSpec, Line, Maintenance,
    story::{Story, Verb},
};

/// The time for which such a chore counts as going on.
const BRIEF: Duration = Duration::from_secs(1);

/// Ends the lines of a script that have such a chore, which would otherwise be a suspect until the end of the run.
pub(super) fn end_lines(config: &mut Config, cluster: &Cluster, system: &dyn System) {
    if let Schedule::Live(spec) = &mut config.schedule
        && let Arrangement::Script(lines) = &mut spec.arrangement
        && lines.iter().all(|it| it.heal.is_none())
    {
        for line in lines {
            if let Some(FaultSpec::Maintenance(it)) = &line.inject
                && it.lasts(cluster.nodes(), system) == Some(false)
            {
                line.lasting.get_or_insert(TimeRange::exactly(BRIEF));
            }
        }
    }
}

/// Refuses `for` where the user has written it. The chores of built-in targets break nothing, and have always taken it.
pub(super) fn refuse_for(
    config: &Config,
    cluster: &Cluster,
    system: &dyn System,
) -> Result<(), Failure> {
    let lacks_undo = |it: &Maintenance| it.lasts(cluster.nodes(), system) == Some(false);
    let refusal = |path: &str, chores: &[String]| {
        let which = match chores {
            [one] => format!("the admin operation {one} has no `undo`"),
            _ => "none of these admin operations has an `undo`".to_owned(),
        };
        let why = format!(
            "{which}, so nothing would end after `for`; leave `for` out, or make it a fault of your own with `undo` in the adapter"
        );
        Err(config.mistake(path, &["maintenance", "for"], &why))
    };
    let steps = config.schedule.story().and_then(Story::steps);
    for step in steps
        .into_iter()
        .flatten()
        .filter(|it| it.lasting.is_some())
    {
        if let Verb::Chore(name) = &step.verb
            && lacks_undo(&Maintenance::of(name))
        {
            return refusal("schedule", std::slice::from_ref(name));
        }
    }
    let Schedule::Live(spec) = &config.schedule else {
        return Ok(());
    };
    let (path, timed) = match &spec.arrangement {
        Arrangement::Script(lines) | Arrangement::Sequence { steps: lines, .. } => {
            // A line with a seed is a record, and one with an event needs `for` in any case.
            let is_written = |it: &&Line| it.seed.is_none() && it.on.is_none();
            let timed = lines
                .iter()
                .filter(is_written)
                .filter(|it| it.lasting.is_some());
            ("schedule", Vec::from_iter(timed.flat_map(|it| &it.inject)))
        }
        _ => {
            let timed = config.faults.0.iter().filter(|it| it.lasting.is_some());
            ("faults", Vec::from_iter(timed.map(|it| &it.fault)))
        }
    };
    // The process of a hunt's run has only the names of the origins.
    let ours = [Origin::HUNT, Origin::SHRINK].map(|it| it.to_string());
    let is_drawn = (config.origins.iter())
        .any(|(key, origin)| key.starts_with(path) && ours.contains(&origin.to_string()));
    if is_drawn || !registry::is_adapter(&config.target.adapter) {
        return Ok(());
    }
    timed.into_iter().try_for_each(|fault| match fault {
        FaultSpec::Maintenance(it) if lacks_undo(it) => refusal(path, &it.chore),
        _ => Ok(()),
    })
}
