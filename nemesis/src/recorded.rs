//! Makes a fault script from the record of a run. The script repeats the same faults at the same times and for the same
//! durations. To *plan* a fault is to choose its nodes and commands. The new run plans each fault again, with the fault's old
//! random seed. The new plan also takes into account the other faults that were active at that moment of the old run.
//!
//! A fault that struck at a moment waits for that moment again, from the time at which it began to wait in the old run.
//!
//! The old plan of a fault cannot be used again, because its commands contain addresses, ports and directories of the old
//! cluster. A new plan is therefore made from the old *order*, which is the request to inject the fault. The order contains
//! everything that the old plan depended on, except which node was the leader. So a fault that was aimed at the leader affects
//! the leader of the new run. [`Line::was`] describes what the fault did in the old run, and so shows which node it hit then.

use std::{path::Path, time::Duration};

use files::duration::{Time, TimeRange};
use history::{
    Nanos,
    fault::{FaultEvent, FaultId, FaultStep},
};

use crate::{
    Conditions, Cue, FaultSpec, Line, NemesisOp, Trigger, UndoLogError, undo_log::planned_in,
};

/// How much longer a repeated fault waits for its moment than it did in the old run.
const LONGER: Duration = Duration::from_secs(6);

/// Returns the script that repeats the faults in this undo log (a run's journal of faults). `steps` are the fault events of the
/// same run. A fault that was never healed lasts until the end of the run.
pub fn script(undo_log: &Path, steps: &[FaultEvent]) -> Result<Vec<Line>, UndoLogError> {
    // Round up to whole milliseconds, the smallest unit in a script.
    let when = |fault: FaultId, step: FaultStep| {
        let events = steps.iter().filter(|e| e.fault == fault && e.step == step);
        let first = events.map(|event| event.time).min()?;
        Some(Nanos(first.0.next_multiple_of(1_000_000)))
    };
    let mut lines: Vec<Line> = Vec::new();
    for (order, plan) in planned_in(undo_log)? {
        let mut waited = None;
        let (fault, mut spec, seed, among) = match order {
            NemesisOp::At {
                fault,
                spec,
                seed,
                triggered,
                armed,
            } => {
                waited = Some((triggered, Nanos(armed.0 - armed.0 % 1_000_000)));
                (fault, spec, seed, Conditions::default())
            }
            NemesisOp::Repeat {
                fault,
                spec,
                seed,
                among,
            } => (fault, spec, seed, among),
            NemesisOp::Inject { fault, spec, seed } | NemesisOp::Offer { fault, spec, seed } => {
                (fault, spec, seed, Conditions::default())
            }
            NemesisOp::Watch { .. } | NemesisOp::Heal { .. } => continue,
        };
        // The fault is in the undo log but has no steps: schism died before the fault began.
        let Some(at) = when(fault, FaultStep::Plan) else {
            continue;
        };
        // The line names its chore, so that it means the same when the target has got others.
        let steps_of_it = steps.iter().filter(|it| it.fault == fault);
        let mut chores = Vec::from_iter(steps_of_it.flat_map(|it| it.facts.chores.clone()));
        chores.dedup();
        if let (FaultSpec::Maintenance(own), 1) = (&mut spec, chores.len()) {
            own.chore = chores;
        }
        let healed = when(fault, FaultStep::Heal);
        lines.push(Line {
            at: Some(Time(
                waited
                    .as_ref()
                    .map_or(at, |(_, armed)| *armed)
                    .since(Nanos(0)),
            )),
            after: waited
                .as_ref()
                .map(|(triggered, _)| Time(triggered.after))
                .filter(|after| !after.0.is_zero()),
            on: waited.map(|(triggered, armed)| {
                let within = Some(Time(at.since(armed) + LONGER));
                Trigger::Moment(
                    Cue {
                        within,
                        ..triggered.cue
                    }
                    .kept(),
                )
            }),
            lasting: healed.map(|healed| {
                let lasting = healed.since(at).max(Duration::from_millis(1));
                TimeRange::exactly(lasting)
            }),
            inject: Some(spec),
            seed: Some(seed),
            among,
            was: Some(
                match plan.lasts || plan.what.starts_with(plan.kind.word()) {
                    true => plan.what,
                    false => plan.to_string(),
                },
            ),
            ..Line::default()
        });
    }
    lines.sort_by_key(|line| line.at);
    Ok(lines)
}
