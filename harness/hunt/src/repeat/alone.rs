//! Leaves a run only the conditions of a known cause, to see whether they suffice for its finding. Nothing is added: a moment at
//! which the run never struck would show the known bug, and hide the new one.

use cause::{Cause, Met, Need, need::TORN};
use exit::Failure;
use nemesis::{
    FaultSpec, Kind, Line, Survive,
    story::{Step, Verb},
};

use super::{episodes::episode_of_finding, replay::Replay, wanted::Beyond, weaker::instead};

impl Replay {
    /// Returns the same run with only the conditions of a cause, or `None` if it lacks one of them.
    pub(crate) fn only(&self, cause: &Cause) -> Result<Option<Self>, Failure> {
        let mut other = self.clone();
        let left = if self.is_of_crashes() {
            let is_state = |it: &Need| matches!(it.fault, Kind::Kill | Kind::LoseUnsynced);
            match cause.needs.iter().any(is_state) {
                true => other.seek(cause)?,
                false => other = self.live(cause)?,
            }
            None
        } else if let Some(story) = self.story() {
            let story = episode_of_finding(&story, self.steps_begun).unwrap_or(story);
            let steps = Vec::from_iter(story.into_iter().filter_map(|it| step_within(cause, it)));
            other.set_story(&steps)?;
            Some(other.conditions())
        } else {
            let lines = Vec::from_iter(
                self.script()?
                    .into_iter()
                    .filter_map(|it| line_within(cause, it)),
            );
            let left = lines.iter().filter_map(Need::of_line).collect();
            other.set_script(lines)?;
            Some(left)
        };
        other.wanted.beyond = Beyond::Within(cause.clone());
        let has_audit = other.config()?.run.audit
            || (other.story().iter().flatten()).any(|it| it.verb == Verb::Audit);
        let of_audit = [Kind::Kill, Kind::MoveLeader].map(|it| Need::new(it, ""));
        let of_audit = if has_audit { &of_audit[..] } else { &[] };
        let has_all = |left: Vec<Need>| {
            let has = |need: &&Need| left.iter().chain(of_audit).any(|it| stands_for(it, need));
            match cause.tested {
                true => cause.essential(&cause.needs).iter().all(has),
                false => !left.is_empty(),
            }
        };
        Ok(left.is_none_or(has_all).then_some(other))
    }
}

/// Returns whether a planned fault can be made into a condition. What a power loss takes is not known beforehand.
fn stands_for(own: &Need, need: &Need) -> bool {
    let mut own = own.neutral();
    let need = need.neutral();
    own.takes.clone_from(&need.takes);
    need.met_by(&own) == Met::Yes || need.is_any_restart() && own.may_restart()
}

/// Returns the condition into which a fault is made, or `None` if it must go.
fn role(cause: &Cause, own: &Need) -> Option<Need> {
    let is_occasion = |it: &Need| cause.essential(std::slice::from_ref(it)).is_empty();
    let fitting = cause
        .needs
        .iter()
        .filter(|it| stands_for(own, it) || !cause.tested && it.bare() == own.bare());
    let restarts = [Kind::Kill, Kind::Terminate].map(|it| Need::new(it, ""));
    match fitting.min_by_key(|it| it.fault != own.fault) {
        Some(need) if need.is_any_restart() => Some(need.clone()),
        _ if is_occasion(own) => Some(own.clone()),
        Some(need) => Some(need.clone()),
        // The damage may show only at the next start.
        None => restarts
            .into_iter()
            .find(|it| own.is_crash() && is_occasion(it)),
    }
}

fn line_within(cause: &Cause, mut line: Line) -> Option<Line> {
    let own = Need::of_line(&line)?;
    let need = role(cause, &own)?;
    if need.fault != own.fault {
        return instead(&line, need.fault);
    }
    if let Some(FaultSpec::LoseUnsynced(it)) = &mut line.inject {
        it.survive.retain(|way| match way {
            Survive::Torn => need.how == TORN,
            Survive::NoNames => need.takes_names(),
            _ => true,
        });
    }
    Some(line)
}

fn step_within(cause: &Cause, mut step: Step) -> Option<Step> {
    if let Some(own) = Need::of_step(&step) {
        match role(cause, &own)?.fault {
            Kind::Kill => step = step.instead(Verb::Kill),
            Kind::Terminate => step = step.instead(Verb::Stop),
            _ => {}
        }
    }
    Some(step)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_faults_go_and_worse_ones_are_weakened() {
        let lines: Vec<Line> = serde_yaml::from_str(
            "[{ inject: pause }, { inject: kill }, { inject: { lose-unsynced: { survive: torn } }, on: { file: wal, op: sync } }]",
        ).unwrap();
        for (need, left) in [
            ("fault: pause", "pause"),
            ("fault: kill", "kill kill"),
            ("fault: kill, at: [sync wal]", "terminate kill"),
            ("fault: kill, at: [rename snap]", "terminate terminate"),
            (
                "fault: lose-unsynced, takes: [write wal]",
                "terminate lose-unsynced",
            ),
        ] {
            let cause = serde_yaml::from_str(&format!("{{ needs: [{{ {need} }}], tested: true }}"))
                .unwrap();
            let each = lines
                .iter()
                .filter_map(|it| Need::of_line(&line_within(&cause, it.clone())?));
            assert_eq!(
                Vec::from_iter(each.map(|it| format!("{}{}", it.fault, it.how))).join(" "),
                left
            );
        }
    }
}
