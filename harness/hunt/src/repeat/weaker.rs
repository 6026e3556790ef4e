//! Makes the runs that differ from another in one condition.

use std::time::Duration;

use cause::{Cause, Need, distinct};
use exit::Failure;
use files::duration::Time;
use nemesis::{
    FaultSpec, Kind, Line,
    story::{Step, Verb},
};
use serde_json::{Value, json};

use super::replay::Replay;

const KILL: &str = "with a kill in place of the power loss";

fn options(line: &Line) -> Value {
    json!(line.inject)
        .as_object()
        .and_then(|it| it.values().next().cloned())
        .unwrap_or_default()
}

/// Returns a line with another fault.
fn with(line: &Line, kind: Kind, options: Value) -> Option<Line> {
    let fault: FaultSpec = serde_json::from_value(json!({ kind.word(): options })).ok()?;
    let was = line
        .was
        .clone()
        .filter(|_| matches!(kind, Kind::Disk | Kind::Maintenance));
    Some(Line {
        inject: Some(fault),
        was,
        ..line.clone()
    })
}

/// Returns a line whose fault is of another kind, with the same aim.
pub(super) fn instead(line: &Line, kind: Kind) -> Option<Line> {
    with(
        line,
        kind,
        options(line)
            .get("at")
            .map_or(json!({}), |at| json!({ "at": at })),
    )
}

/// Returns the weaker forms of a fault, each with the words for the experiment. `others` is the time at which the other faults end.
pub(super) fn of_line(
    line: &Line,
    others: Option<Duration>,
    is_alone: bool,
) -> Vec<(String, Line)> {
    let Some(need) = Need::of_line(line) else {
        return Vec::new();
    };
    let (mut all, own, name) = (Vec::new(), options(line), need.bare().words());
    let mut add = |what: &str, line: Option<Line>| all.extend(line.map(|it| (what.to_owned(), it)));
    let changed = |key: &str, value: Value| {
        let mut own = own.clone();
        own[key] = value;
        with(line, need.fault, own)
    };
    match need.fault {
        Kind::LoseUnsynced => {
            add(KILL, instead(line, Kind::Kill));
            add(
                "with only whole writes lost",
                changed("survive", json!(["none"])).filter(|_| own["survive"] != json!(["none"])),
            );
        }
        Kind::CrashLoop => add("with a single kill", instead(line, Kind::Kill)),
        Kind::Kill if line.on.is_none() => add(
            "with a clean stop in place of the kill",
            instead(line, Kind::Terminate),
        ),
        Kind::Disk if need.is_disk_error() && line.on.is_some() => add(
            "with a kill in place of the error",
            instead(line, Kind::Kill),
        ),
        _ => {}
    }
    if line.on.is_some() {
        let mut own = own.clone();
        if own["at"] == json!(["there"]) {
            own["at"] = json!(["one"]);
        }
        if need.is_disk_error() && ["write", "sync"].contains(&need.how.as_str()) {
            own["how"] = json!([format!("eio-{}", need.how)]);
        }
        // What the fault has waited for was caused by the others, unless they only show its damage.
        let at = others
            .filter(|_| need.fault != Kind::Disk)
            .map(|end| Time(end + Duration::from_millis(500)))
            .or(line.at);
        add(
            &format!("with {name} at any moment"),
            with(line, need.fault, own).map(|it| Line {
                on: None,
                after: None,
                at,
                was: None,
                ..it
            }),
        );
    }
    if !is_alone && need.may_restart() && [json!(["all"]), json!(["majority"])].contains(&own["at"])
    {
        add(
            &format!("with {name} of only one node"),
            changed(
                "at",
                json!([if line.on.is_some() { "there" } else { "one" }]),
            ),
        );
    }
    all
}

/// Returns the story without a condition, and with a weaker one in its place.
pub(super) fn of_story(story: &[Step], need: &Need) -> Vec<(Option<&'static str>, Vec<Step>)> {
    let is_it = |step: &Step| Need::of_step(step).as_ref() == Some(need);
    let replaced = |verb: Verb| {
        let mut steps = story.to_vec();
        steps
            .iter_mut()
            .filter(|it| is_it(it))
            .for_each(|it| *it = it.instead(verb.clone()));
        steps
    };
    let mut all = vec![(
        None,
        story.iter().filter(|it| !is_it(it)).cloned().collect(),
    )];
    if !need.at.is_empty() {
        let mut steps = story.to_vec();
        for step in steps.iter_mut().filter(|it| is_it(it)) {
            step.moment = None;
            step.role.take_if(|it| *it == nemesis::story::Role::There);
        }
        all.push((Some("without waiting for its trigger point"), steps));
    }
    match need.fault {
        Kind::LoseUnsynced => all.push((Some(KILL), replaced(Verb::Kill))),
        Kind::Kill => all.push((
            Some("with a clean stop in place of the kill"),
            replaced(Verb::Stop),
        )),
        _ => {}
    }
    all
}

impl Replay {
    /// Returns the kinds of its faults.
    pub(super) fn conditions(&self) -> Vec<Need> {
        match self.story() {
            Some(steps) => distinct(steps.iter().filter_map(Need::of_step)),
            None => distinct(
                self.script()
                    .unwrap_or_default()
                    .iter()
                    .filter_map(Need::of_line)
                    .map(|it| it.bare()),
            ),
        }
    }

    /// Returns a run whose live faults do what the crash states of a cause do, since a real filesystem decides by itself what it loses.
    pub(super) fn live(&self, cause: &Cause) -> Result<Self, Failure> {
        let (mut lines, mut second) = (Vec::new(), 1);
        let file = cause
            .needs
            .iter()
            .flat_map(|it| &it.takes)
            .find_map(|it| it.strip_prefix("write "));
        for _ in 0..2 {
            let chores = self
                .chores
                .iter()
                .map(|it| json!({ "inject": { "maintenance": { "chore": it } } }));
            let crashes = cause.needs.iter().map(|need| {
                let mut line = json!({ "inject": { need.fault.word(): { "at": "all" } } });
                // The first crash must leave a write unsynced, and the second must come before the next sync.
                if let (Some(file), 2..) = (file, cause.needs.len()) {
                    line["on"] = json!({ "file": file, "op": "sync", "within": "3s" });
                }
                line
            });
            for mut line in chores.chain(crashes) {
                second += 1;
                (line["at"], line["for"]) = (
                    json!(format!("{second}s")),
                    json!(if line.get("on").is_some() {
                        "1200ms"
                    } else {
                        "300ms"
                    }),
                );
                lines
                    .push(serde_json::from_value(line).map_err(|e| Failure::usage(e.to_string()))?);
            }
            second += 3;
        }
        let mut other = self.clone();
        other.set_script(lines)?;
        other.set_time(Time(Duration::from_secs(second)))?;
        other.set("run.synced_start", !cause.first_start)?;
        other.wanted.by_words(cause);
        Ok(other)
    }
}
