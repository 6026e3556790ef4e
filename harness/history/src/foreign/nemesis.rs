//! Turns the ops of another tool's nemesis into faults.
//!
//! Jepsen writes two ops for each action, one before and one after it. Tests choose the names of the actions themselves, so the words
//! of a name decide what it does: `start-partition` and `stop-partition`, `kill` and `start`, `pause` and `resume`. An action with other
//! words, such as `bitflip`, is a fault that ends when it is done. No probe has confirmed any of these faults.

use std::collections::{BTreeMap, BTreeSet};

use super::{Foreign, Kind};
use crate::{
    Datum, Nanos,
    brief::brief,
    fault::{FaultId, FaultSpan},
};

/// The kinds of fault that last until they are healed, each with the words that name it.
const KINDS: [(&str, &[&str]); 5] = [
    (
        "partition",
        &[
            "partition",
            "partitions",
            "isolate",
            "isolated",
            "cut",
            "split",
        ],
    ),
    ("kill", &["kill", "killed", "crash"]),
    ("pause", &["pause", "paused", "resume", "unpause"]),
    ("clock", &["clock", "clocks", "bump", "strobe", "skew"]),
    ("packets", &["packet", "packets", "flaky", "slow"]),
];
/// The first or last words of names that always end faults.
const HEALS: [&str; 9] = [
    "heal", "resume", "unpause", "recover", "restore", "restart", "reset", "fix", "fast",
];

/// An op of the nemesis, with its time. In a history without times, that is the index of the next event.
pub(super) type Timed = (Nanos, Foreign);

/// What the nemesis did between two of its ops.
struct Action<'a> {
    before: &'a Timed,
    after: &'a Timed,
    name: &'a str,
    /// The word of the name that says what is done, if it is `start`, `stop` or among [`HEALS`].
    verb: &'a str,
    /// The other words.
    subject: Vec<&'a str>,
}

/// Returns the faults in these ops.
pub(super) fn faults(ops: &[Timed]) -> Vec<FaultSpan> {
    let actions = actions(ops);
    // `start` revives a process if the history also takes that process down. Otherwise it begins a fault, and `stop` ends that.
    let (mut downed, mut started) = (BTreeSet::new(), BTreeSet::new());
    for action in &actions {
        let stops_process =
            action.verb == "stop" && action.kind().is_none() && !action.process().is_empty();
        match action.verb {
            "start" => _ = started.insert(action.process()),
            "" if action.kind() == Some("kill") => _ = downed.insert(action.process()),
            _ if stops_process && !started.contains(&action.process()) => {
                _ = downed.insert(action.process())
            }
            _ => {}
        }
    }
    let mut all: Vec<FaultSpan> = Vec::new();
    let mut open: Vec<(usize, &Action<'_>)> = Vec::new();
    for action in actions.iter().filter(|it| it.after.1.kind != Kind::Fail) {
        let process = action.process();
        let is_of_process = action.kind().is_none()
            && (downed.contains(&process) || process == ["node"] && !downed.is_empty());
        let revives = action.verb == "start"
            && is_of_process
            && action.answered_kind().is_none_or(|kind| kind == "kill");
        let stops = action.verb == "stop" && is_of_process && !process.is_empty();
        if revives || !stops && !["", "start"].contains(&action.verb) {
            let is_down = |at: usize| all[at].kind == "kill";
            let is_named = |&(at, begun): &(usize, &Action<'_>)| match action.kind() {
                Some(kind) => all[at].kind == kind,
                None if revives || action.verb == "restart" => {
                    is_down(at) && begun.process() == process
                }
                None => begun.verb == "start" && begun.subject == action.subject,
            };
            let mut ended = Vec::from_iter(open.iter().copied().filter(is_named));
            if ended.is_empty()
                && action.kind().is_none()
                && action
                    .subject
                    .iter()
                    .all(|it| ["all", "node", "network"].contains(it))
            {
                ended.extend(open.iter().filter(|it| !revives || is_down(it.0)));
            }
            open.retain(|it| ended.iter().all(|other| other.0 != it.0));
            for (at, _) in ended {
                all[at].healed = Some(action.after.0.max(all[at].began));
            }
        } else if action.subject.first() != Some(&"check") {
            let kind = action
                .kind()
                .or(stops.then_some("kill"))
                .or_else(|| action.answered_kind());
            let mut fault = action.fault(FaultId(all.len() as u32), kind);
            match kind.is_some() || action.verb == "start" {
                true => open.push((all.len(), action)),
                false => fault.healed = fault.injected,
            }
            all.push(fault);
        }
    }
    all
}

fn actions(mut ops: &[Timed]) -> Vec<Action<'_>> {
    let mut all = Vec::new();
    while let [before, rest @ ..] = ops {
        let after = rest
            .first()
            .filter(|it| it.1.f == before.1.f && it.1.kind != Kind::Invoke);
        ops = &rest[usize::from(after.is_some())..];
        let Some(name) = before.1.f.as_deref() else {
            continue;
        };
        // Digits are words of their own, as in `start1` and `stop1`.
        let words = name.split(|c: char| !c.is_alphanumeric()).flat_map(|word| {
            <[&str; 2]>::from(
                word.split_at(word.trim_end_matches(|c: char| c.is_ascii_digit()).len()),
            )
        });
        let mut subject = Vec::from_iter(words.filter(|it| !it.is_empty()));
        let is_verb = |word: &&str| ["start", "stop"].contains(word) || HEALS.contains(word);
        let verb = subject
            .iter()
            .position(is_verb)
            .map_or("", |at| subject.remove(at));
        all.push(Action {
            before,
            after: after.unwrap_or(before),
            name,
            verb,
            subject,
        });
    }
    all
}

fn kind_among(words: &[&str]) -> Option<&'static str> {
    let is_named = |names: &[&str]| {
        words
            .iter()
            .any(|word| names.iter().any(|it| it.eq_ignore_ascii_case(word)))
    };
    KINDS.iter().find(|it| is_named(it.1)).map(|it| it.0)
}

impl Action<'_> {
    /// Returns the kind of fault that the name tells.
    fn kind(&self) -> Option<&'static str> {
        kind_among(&self.subject).or_else(|| kind_among(&[self.verb]))
    }

    /// Returns the kind of fault that the answer tells, as in `[:isolated …]`.
    fn answered_kind(&self) -> Option<&'static str> {
        let answer = self.after.1.value.to_string();
        kind_among(&Vec::from_iter(
            answer.split(|c: char| !c.is_alphanumeric()),
        ))
    }

    /// Returns the words that name a process, as `pd` in `kill-pd`.
    fn process(&self) -> Vec<&str> {
        let words = self.subject.iter().copied();
        words
            .filter(|word| kind_among(&[word]).is_none() && word.parse::<u64>().is_err())
            .collect()
    }

    fn fault(&self, id: FaultId, kind: Option<&str>) -> FaultSpan {
        let (asked, answer) = (&self.before.1.value, &self.after.1.value);
        let sides = if kind == Some("partition") {
            sides(answer)
        } else {
            Vec::new()
        };
        let by_node = answer
            .as_map()
            .unwrap_or_default()
            .iter()
            .filter(|_| sides.is_empty());
        let nodes = Vec::from_iter(by_node.filter_map(|it| Some(it.0.as_name()?.to_string())));
        let kind = kind.unwrap_or(if self.verb == "start" {
            "fault"
        } else {
            self.name
        });
        let what = match [answer, asked].into_iter().find(|it| !it.is_nil()) {
            _ if !sides.is_empty() => {
                Vec::from_iter(sides.iter().map(|it| format!("{{{}}}", it.join(" ")))).join(" | ")
            }
            _ if !nodes.is_empty() => nodes.join(" "),
            Some(value) => brief(
                value
                    .as_name()
                    .map_or_else(|| value.to_string(), ToString::to_string),
            ),
            None => String::new(),
        };
        let name = (self.name != kind && sides.is_empty()).then(|| format!("(:{})", self.name));
        let parts = [Some(kind.to_owned()), name, Some(what)]
            .into_iter()
            .flatten();
        FaultSpan {
            id,
            kind: kind.to_owned(),
            what: Vec::from_iter(parts.filter(|it| !it.is_empty())).join(" "),
            nodes,
            sides,
            began: self.before.0,
            injected: Some(self.after.0.max(self.before.0)),
            ..FaultSpan::default()
        }
    }
}

/// Returns the groups of nodes that can still talk to each other. Jepsen answers with the nodes that each node cannot hear, as a map or
/// as the text of one: `Cut off {:n1 #{:n2 :n3}, …}`. The result is empty if a link is cut in one direction only.
fn sides(answer: &Datum) -> Vec<Vec<String>> {
    let text = match answer {
        Datum::Text(text) => text.to_string(),
        Datum::Vector(parts) => parts.last().map(Datum::to_string).unwrap_or_default(),
        other => other.to_string(),
    };
    let entries = text.split_once('{').map_or("", |it| it.1).split(['}', ']']);
    let deaf: BTreeMap<&str, BTreeSet<&str>> = entries
        .filter_map(|entry| {
            let mut names = entry
                .split(|c: char| c.is_whitespace() || "\",:#{[".contains(c))
                .filter(|it| !it.is_empty());
            Some((names.next()?, names.collect()))
        })
        .collect();
    let is_mutual = |(node, others): (&&str, &BTreeSet<&str>)| {
        others
            .iter()
            .all(|other| deaf.get(other).is_some_and(|it| it.contains(node)))
    };
    if !deaf.iter().all(is_mutual) {
        return Vec::new();
    }
    let side = |others: &BTreeSet<&str>| {
        Vec::from_iter(
            deaf.keys()
                .filter(|it| !others.contains(*it))
                .map(ToString::to_string),
        )
    };
    let sides = BTreeSet::from_iter(deaf.values().filter(|it| !it.is_empty()).map(side));
    Vec::from_iter(sides)
}
