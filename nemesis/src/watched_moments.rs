//! Finds out which moments a run can see. Log lines need schism on the nodes. File operations also need its filesystem over the
//! data directories. A script or story that waits for a moment it cannot see is refused. A search makes do with what there is.

use std::path::Path;

use control::{Cluster, Node, System};

use crate::{
    Arrangement, Capabilities, Case, Cue, FaultSpec, Faults, Kind, Place, Refusal, ScheduleSpec,
    Survive, Trigger, story::Story,
};

/// The moments that a run watches.
#[derive(Debug, Clone, Default)]
pub struct WatchedMoments {
    /// Whether file operations are watched.
    pub(crate) files: bool,
    /// Whether log lines are watched.
    pub(crate) logs: bool,
    /// Whether a power loss may forget names, so that the filesystems must keep a journal of them.
    pub(crate) names: bool,
    lacks: Option<String>,
}

impl WatchedMoments {
    /// Prepares the nodes for the moments that the schedule and the story need. `exe` is the path of the schism executable. Fails with a
    /// message for the user if a script cannot work here.
    pub fn find(
        schedule: &ScheduleSpec,
        faults: &Faults,
        story: Option<&Story>,
        cluster: &Cluster,
        system: &dyn System,
        capabilities: &mut Capabilities,
        exe: &Path,
    ) -> Result<Self, String> {
        let searches = (matches!(schedule.arrangement, Arrangement::Search(_))
            || story.is_some_and(|it| it.moments().is_some()))
            && !faults.0.is_empty();
        let forgets = |fault: &FaultSpec| match fault {
            FaultSpec::LoseUnsynced(loss) => {
                loss.survive.contains(&Survive::NoNames) || searches && loss.survive.is_empty()
            }
            _ => false,
        };
        let mut watched = Self {
            names: faults.0.iter().any(|track| forgets(&track.fault)),
            ..Self::default()
        };
        let (who, cues) = story.map_or(("script", cues(schedule)), |it| ("story", it.cues()));
        let mut refusal = |check: &dyn Fn(&mut Case<'_>)| {
            let refused = Case::examine(Kind::Disk, cluster, system, capabilities, exe, check);
            refused.into_iter().next().map(|Refusal { why, .. }| why)
        };
        for at in cues.iter().filter_map(|cue| cue.node.as_deref()) {
            let aim = crate::Aim::read(at);
            if aim.nodes().is_none() && aim != crate::Aim::Leader {
                return Err(format!(
                    "`node: {at}` of a trigger point must be leader or the name of a node"
                ));
            }
            if let Some(why) = refusal(&|case| case.aims(std::slice::from_ref(&aim))) {
                return Err(format!(
                    "the {who} waits for a trigger point on {at}, but {why}"
                ));
            }
        }
        let files = |case: &mut Case<'_>| {
            case.processes(&[]);
            case.fuse();
        };
        let logs = |case: &mut Case<'_>| {
            let silent = |node: &Node| case.system.log_files(node).is_empty();
            match case.cluster.nodes().iter().all(silent) {
                true => case.refuse(
                    format!("{} does not say where its logs are", case.system.name()),
                    "",
                ),
                false => case.helper(),
            }
        };
        let mut lacks = Vec::new();
        let mut possible = |what: &str, asked: bool, check: &dyn Fn(&mut Case<'_>)| match (asked
            || searches)
            .then(|| refusal(check))
        {
            None => Ok(false),
            Some(None) => Ok(true),
            Some(Some(why)) if asked => Err(format!(
                "the {who} waits for {what}, which cannot be seen here: {why}"
            )),
            Some(Some(why)) => {
                lacks.push(format!("the search cannot see {what}: {why}"));
                Ok(false)
            }
        };
        watched.files = possible(
            "file operations",
            cues.iter().any(|cue| cue.file.is_some()),
            &files,
        )?;
        watched.logs = possible("log lines", cues.iter().any(|cue| cue.log.is_some()), &logs)?;
        watched.lacks = (!lacks.is_empty()).then(|| lacks.join("; "));
        Ok(watched)
    }

    /// Returns which moments a search has to do without, and why.
    pub fn lacks(&self) -> Option<&str> {
        self.lacks.as_deref()
    }
}

fn cues(schedule: &ScheduleSpec) -> Vec<&'static Cue> {
    let Arrangement::Script(lines) = &schedule.arrangement else {
        return Vec::new();
    };
    lines
        .iter()
        .filter_map(|line| line.on.and_then(Trigger::cue))
        .collect()
}
