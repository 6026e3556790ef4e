//! The steps of a story, as users write them: `calls 3`, `stop leader n2`, `chore compact n1`, `hold n1 to n2+n3`,
//! `inject cpu n1`, `kill there on sync wal`.

use std::{fmt, str::FromStr, time::Duration};

use files::duration::{Time, TimeRange};
use history::fault::Facts;
use serde::{Deserialize, Deserializer, Serialize, de};

use super::{defined, when};
use crate::{Cue, FaultSpec, Faults, Kind, Trouble, Wrong, moment::THERE, scope::ALL};

/// The largest number of calls in a step.
const MOST: u32 = 100_000;

/// The word that limits a step to one connection of each link.
const BUSIEST: &str = "busiest";

/// The word before the moment of a step.
const ON: &str = "on";
/// The words before the variety of an injected fault, and before its time.
const AS: &str = "as";
const FOR: &str = "for";

/// The verb of a step that only waits for its moment.
const AWAIT: Verb = Verb::Wait(While::Fixed(Time(Duration::ZERO)));

const CLOCKS: [(Wrong, &str); 4] = [
    (Wrong::Back, "back"),
    (Wrong::Ahead, "ahead"),
    (Wrong::Drift, "drift"),
    (Wrong::Strobe, "strobe"),
];

/// The jump of a clock, unless the user has chosen one. It is longer than usual leases.
const JUMP: TimeRange = TimeRange {
    min: Duration::from_secs(10),
    max: Duration::from_secs(60),
};

/// The time that each operation of a stalled disk takes, unless the user has chosen one.
const STALL: Time = Time(Duration::from_millis(50));

/// A length of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum While {
    /// By the clock: `50ms`.
    Fixed(Time),
    /// In thousandths of the time of a failover: `0.5T`.
    Failovers(u32),
}

impl While {
    /// Returns this time by the clock, in whole milliseconds.
    pub(super) fn fixed(time: Duration) -> Self {
        Self::Fixed(Time(Duration::from_millis(time.as_millis() as u64)))
    }

    /// Returns the time in a system whose failover takes so long.
    pub fn of(self, failover: Duration) -> Duration {
        match self {
            Self::Fixed(time) => time.0,
            Self::Failovers(parts) => failover * parts / 1000,
        }
    }

    fn read(text: &str) -> Option<Self> {
        let Some(number) = text.strip_suffix('T') else {
            return text.parse().ok().map(Self::Fixed);
        };
        let number = number
            .parse::<f64>()
            .ok()
            .filter(|it| (0.0..=1000.0).contains(it))?;
        Some(Self::Failovers((number * 1000.0).round() as u32))
    }
}

impl fmt::Display for While {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fixed(time) => time.fmt(f),
            Self::Failovers(parts) => write!(f, "{}T", f64::from(*parts) / 1000.0),
        }
    }
}

/// What a step does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verb {
    /// Makes this many of the workload's calls that change something, one after the other.
    Calls(u32),
    /// Makes calls until a write succeeds. If none does, the run fails.
    Write,
    /// Shuts a server down.
    Stop,
    /// Kills a server.
    Kill,
    /// Starts a server again.
    Start,
    /// Cuts a node off from the others.
    Cut,
    /// Connects it again.
    Heal,
    /// Does the chore with this name. One that has an undo lasts until `restore`.
    Chore(String),
    /// Replaces a member with an empty one.
    Replace,
    /// Makes a node the leader.
    Lead,
    /// Begins an episode with this name. Its node is the leader.
    Episode(String),
    /// Ends all faults, and waits for a write, for reads on all nodes, and for their digests.
    Settle,
    /// Demands a write, reads and digests of the connected nodes, while the faults stay.
    Agree,
    /// Makes calls until a write succeeds, but gives up after some failover times.
    Try,
    /// Makes calls until a write succeeds, and takes that time for the time of a failover.
    Measure,
    /// Sends each node this many writes, and waits for none.
    Send(u32),
    /// Sends each node reads, and waits for none.
    Read,
    /// Keeps calling all nodes until the cluster settles.
    Load,
    /// Lets time pass.
    Wait(While),
    /// Holds the data on links.
    Hold,
    /// Lets this many pieces pass on each held link.
    Release(u32),
    /// Lets one piece after the other pass on held links, until a client is told that a write has succeeded.
    Drip,
    /// Lets a node send this many pieces in all, and holds the rest.
    Sent(u32),
    /// Lets the links among nodes deliver only now and then, for this time.
    Trickle(While),
    /// Silences the present connections of links, while new ones work.
    Strand,
    /// Resets the connections of links.
    Reset,
    /// Connects nodes until one newly leads, and holds what it sends. That is the node of the step.
    Elect,
    /// Stops a server with SIGSTOP.
    Pause,
    /// Lets it go on.
    Resume,
    /// Kills a server, and loses what it has not synced.
    Power,
    /// Makes the clock of a node wrong.
    Clock(Wrong),
    /// Makes the disk of a node slow.
    Stall,
    /// Makes the clock, the disk or the clients' connections right again.
    Restore,
    /// Keeps sending nodes as many writes as they take, until the cluster settles.
    Flood,
    /// Delays what clients send to a node on their present connections, while new ones work.
    Detain,
    /// Removes a member from its group, which then has a smaller majority.
    Shrink,
    /// Adds a node that was removed, without data.
    Grow,
    /// Injects a fault of any kind.
    Inject(Kind),
    /// Ends the faults of a kind, or all.
    End(Option<Kind>),
    /// Waits for the operators and until the nodes have settled, and reads those that serve.
    Look,
    /// Ends all faults. The program then restarts all nodes, lets each lead, and compares them.
    Audit,
    /// Lets all workloads call at the run's rate, until the cluster settles.
    Steady,
    /// Lets no workload call by itself, until the cluster settles.
    Quiet,
}

/// The part that a node plays when a step begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// It leads.
    Leader,
    /// Another node leads.
    Follower,
    /// The moment of the step has come on it.
    There,
}

/// A step.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(into = "String")]
pub struct Step {
    /// What it does.
    pub verb: Verb,
    /// The role of its node.
    pub role: Option<Role>,
    /// The name of its node. In episodes, it may also be `n1+n2` or `all`.
    pub node: Option<String>,
    /// The nodes at the other ends of its links, those that elect, or the destination of a chore.
    pub others: Option<String>,
    /// Whether only the links to the others are meant, and not those from them.
    pub is_one_way: bool,
    /// Whether only the busiest connection of each link is meant.
    pub is_busiest: bool,
    /// The moment for which it waits.
    pub moment: Option<Box<Cue>>,
    /// The variety of an injected fault: a value of its option `how` or `survive`.
    pub how: Option<String>,
    /// The time after which an injected fault ends by itself. The next steps go on meanwhile.
    pub lasting: Option<While>,
    /// The fault with all its options, if a search has chosen it. The text of a step lacks it, so a search is repeated as a script.
    pub spec: Option<Box<FaultSpec>>,
}

/// The verbs that no further word belongs to.
const PLAIN: [Verb; 32] = [
    Verb::Write,
    Verb::Stop,
    Verb::Kill,
    Verb::Start,
    Verb::Cut,
    Verb::Heal,
    Verb::Replace,
    Verb::Lead,
    Verb::Settle,
    Verb::Agree,
    Verb::Try,
    Verb::Measure,
    Verb::Read,
    Verb::Load,
    Verb::Hold,
    Verb::Drip,
    Verb::Strand,
    Verb::Reset,
    Verb::Elect,
    Verb::Pause,
    Verb::Resume,
    Verb::Power,
    Verb::Stall,
    Verb::Restore,
    Verb::Flood,
    Verb::Detain,
    Verb::Shrink,
    Verb::Grow,
    Verb::Look,
    Verb::Audit,
    Verb::Steady,
    Verb::Quiet,
];

impl Verb {
    pub(super) fn word(&self) -> &'static str {
        match self {
            Self::Calls(_) => "calls",
            Self::Write => "write",
            Self::Stop => "stop",
            Self::Kill => "kill",
            Self::Start => "start",
            Self::Cut => "cut",
            Self::Heal => "heal",
            Self::Chore(_) => "chore",
            Self::Replace => "replace",
            Self::Lead => "lead",
            Self::Episode(_) => "episode",
            Self::Settle => "settle",
            Self::Agree => "agree",
            Self::Try => "try",
            Self::Measure => "measure",
            Self::Send(_) => "send",
            Self::Read => "read",
            Self::Load => "load",
            Self::Wait(_) => "wait",
            Self::Hold => "hold",
            Self::Drip => "drip",
            Self::Release(_) => "release",
            Self::Sent(_) => "sent",
            Self::Trickle(_) => "trickle",
            Self::Strand => "strand",
            Self::Reset => "reset",
            Self::Elect => "elect",
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Power => "power",
            Self::Clock(_) => "clock",
            Self::Stall => "stall",
            Self::Restore => "restore",
            Self::Flood => "flood",
            Self::Detain => "detain",
            Self::Shrink => "shrink",
            Self::Grow => "grow",
            Self::Inject(_) => "inject",
            Self::End(_) => "end",
            Self::Look => "look",
            Self::Audit => "audit",
            Self::Steady => "steady",
            Self::Quiet => "quiet",
        }
    }

    /// Returns the kind of fault that the verb injects.
    pub fn kind(&self) -> Option<Kind> {
        match self {
            Self::Stop => Some(Kind::Terminate),
            Self::Kill => Some(Kind::Kill),
            Self::Cut
            | Self::Hold
            | Self::Strand
            | Self::Reset
            | Self::Sent(_)
            | Self::Trickle(_)
            | Self::Detain
            | Self::Elect => Some(Kind::Partition),
            Self::Pause => Some(Kind::Pause),
            Self::Power => Some(Kind::LoseUnsynced),
            Self::Clock(_) => Some(Kind::WrongClock),
            Self::Stall => Some(Kind::Disk),
            Self::Chore(_) => Some(Kind::Maintenance),
            Self::Replace | Self::Shrink => Some(Kind::Membership),
            Self::Lead => Some(Kind::MoveLeader),
            Self::Inject(kind) => Some(*kind),
            _ => None,
        }
    }
}

impl Role {
    /// Returns the role as users write it.
    pub fn word(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::There => THERE,
        }
    }
}

impl Step {
    pub(super) fn of(verb: Verb) -> Self {
        Self {
            verb,
            role: None,
            node: None,
            others: None,
            is_one_way: false,
            is_busiest: false,
            moment: None,
            how: None,
            lasting: None,
            spec: None,
        }
    }

    /// Returns the same step with a kill or a clean stop in place of its fault.
    #[must_use]
    pub fn instead(&self, verb: Verb) -> Self {
        let verb = match (&self.verb, verb.kind()) {
            (Verb::Inject(_), Some(kind)) => Verb::Inject(kind),
            _ => verb,
        };
        Self {
            verb,
            how: None,
            ..self.clone()
        }
    }

    /// Returns what is known beforehand about the fault of a step that names its variety.
    pub fn facts(&self) -> Option<Facts> {
        let fault = self
            .fault(&Faults::default())
            .filter(|_| self.how.is_some())?;
        Some(fault.facts(0, self.moment.as_deref()))
    }

    /// Returns whether the step has at most one name.
    pub(super) fn is_single(&self) -> bool {
        self.others.is_none()
            && self
                .node
                .as_ref()
                .is_none_or(|it| it != ALL && !it.contains('+'))
    }

    /// Returns whether a story that does not say how it is told stays quiet with this step.
    pub(super) fn is_quiet(&self) -> bool {
        self.is_basic()
            || matches!(
                self.verb,
                Verb::Inject(_) | Verb::End(_) | Verb::Look | Verb::Audit
            ) && self.lasting.is_none()
            || self.verb == AWAIT && self.moment.is_some()
    }

    /// Returns whether a quiet story can take the step node by node.
    pub(super) fn is_plain(&self) -> bool {
        self.is_basic() && self.moment.is_none()
    }

    /// Returns whether the step needs calls that stay open while the story goes on.
    pub(super) fn needs_episodes(&self) -> bool {
        matches!(
            self.verb,
            Verb::Send(_)
                | Verb::Load
                | Verb::Flood
                | Verb::Drip
                | Verb::Agree
                | Verb::Steady
                | Verb::Quiet
        ) || self.lasting.is_some()
    }

    /// Returns whether a walk could have drawn the step, but for its moment.
    fn is_basic(&self) -> bool {
        match self.verb {
            Verb::Calls(_) | Verb::Write => self.node.is_none() && self.role.is_none(),
            Verb::Start
            | Verb::Heal
            | Verb::Stop
            | Verb::Kill
            | Verb::Cut
            | Verb::Chore(_)
            | Verb::Replace
            | Verb::Shrink
            | Verb::Grow
            | Verb::Lead => self.is_single() && self.lasting.is_none(),
            _ => false,
        }
    }

    /// Returns whether only a lab with a [`Switch`](crate::Switch) can carry out the step.
    pub fn needs_switch(&self) -> bool {
        self.is_busiest
            || matches!(
                self.verb,
                Verb::Release(_)
                    | Verb::Drip
                    | Verb::Sent(_)
                    | Verb::Trickle(_)
                    | Verb::Detain
                    | Verb::Strand
                    | Verb::Reset
            )
    }

    /// Returns the fault that the step injects, with the other options that it has in `faults`.
    pub(super) fn fault(&self, faults: &Faults) -> Option<FaultSpec> {
        let aim = match (&self.verb, &self.node, &self.others) {
            (Verb::Chore(_), Some(from), Some(to)) => {
                Some(format!("{from}{}{to}", crate::scope::BETWEEN))
            }
            _ => self.node.clone(),
        };
        let mut fault = match &self.spec {
            Some(spec) => FaultSpec::clone(spec),
            None => defined(self.verb.kind()?, faults),
        };
        if aim.is_some() || self.role.is_some() {
            fault = fault.aimed(aim);
        }
        match (&mut fault, &self.verb) {
            (FaultSpec::Maintenance(all), Verb::Chore(name)) => all.chore = vec![name.clone()],
            (FaultSpec::WrongClock(it), Verb::Clock(how)) => {
                (it.how, it.by) = (vec![*how], it.by.or(Some(JUMP)))
            }
            (FaultSpec::Disk(it), Verb::Stall) => {
                (it.how, it.delay) = (vec![Trouble::Slow], it.delay.or(Some(STALL)))
            }
            _ => {}
        }
        match &self.how {
            Some(how) => variety(&fault, how).ok(),
            None => Some(fault),
        }
    }

    /// Returns the moment of the step in words, if it has one.
    pub fn when(&self) -> Option<String> {
        let cue = self.moment.as_ref()?;
        let node = cue.node.as_ref().map(|it| it.replace('+', " or "));
        Some(format!(
            "{cue} on {}",
            node.as_deref().unwrap_or("any node")
        ))
    }

    /// Returns the word before the other nodes.
    fn joint(&self) -> &'static str {
        match self.verb {
            Verb::Elect => "among",
            _ if self.is_one_way => "to",
            _ => "and",
        }
    }
}

/// Returns the fault with only this variety.
fn variety(fault: &FaultSpec, word: &str) -> Result<FaultSpec, serde_json::Error> {
    let key = match fault.kind() {
        Kind::LoseUnsynced => "survive",
        _ => "how",
    };
    let mut written = serde_json::json!(fault);
    written[fault.kind().word()][key] = word.into();
    serde_json::from_value(written)
}

/// Reads a verb with the word that belongs to it. An error continues a sentence about the step.
fn verb<'a>(words: &mut impl Iterator<Item = &'a str>) -> Result<Verb, String> {
    let first = words.next().unwrap_or_default();
    if let Some(plain) = PLAIN.into_iter().find(|verb| verb.word() == first) {
        return Ok(plain);
    }
    let word = words.next();
    let count = word
        .and_then(|it| it.parse().ok())
        .filter(|count| *count <= MOST);
    let count = count.ok_or(format!("needs a number up to {MOST}"));
    let time = word
        .and_then(While::read)
        .ok_or("needs a time, such as 50ms or 0.5T");
    let clock = CLOCKS.iter().find(|it| Some(it.1) == word);
    let kind = word.map(|it| it.parse().map_err(|e| format!("has an {e}")));
    Ok(match first {
        "inject" => Verb::Inject(kind.ok_or("needs a fault of `schism list faults`")??),
        "end" => Verb::End(kind.transpose()?),
        "calls" => Verb::Calls(count?),
        "send" => Verb::Send(count?),
        "release" => Verb::Release(count?),
        "sent" => Verb::Sent(count?),
        "wait" => Verb::Wait(time?),
        "trickle" => Verb::Trickle(time?),
        "chore" => Verb::Chore(
            word.ok_or("needs the name of an admin operation")?
                .to_owned(),
        ),
        "episode" => Verb::Episode(word.ok_or("needs a name")?.to_owned()),
        "clock" => Verb::Clock(clock.ok_or("needs back, ahead, drift or strobe")?.0),
        _ => {
            let all = PLAIN.map(|verb| verb.word()).join(", ");
            return Err(format!(
                "must begin with one of calls, chore, {all}, send, release, sent, wait, trickle, episode, clock, inject, end"
            ));
        }
    })
}

impl FromStr for Step {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // A chore or a node may be called `on`.
        let plain = Self::read(text, None);
        let (mut head, mut rest) = (Vec::new(), text);
        while plain.is_err() && !rest.is_empty() {
            let (word, after) = when::word(rest);
            if word == ON {
                let step = when::read(after).and_then(|it| Self::read(&head.join(" "), Some(it)));
                return step.map_err(|why| format!("the step {text:?} {why}"));
            }
            head.push(word);
            rest = after;
        }
        plain.map_err(|why| format!("the step {text:?} {why}"))
    }
}

impl Step {
    /// Reads the words before the moment. An error continues a sentence about the step.
    fn read(text: &str, moment: Option<Cue>) -> Result<Self, String> {
        let (mut words, has_moment) = (text.split_whitespace().peekable(), moment.is_some());
        let moment = moment.map(Box::new);
        if has_moment && text == AWAIT.word() {
            return Ok(Self {
                moment,
                ..Self::of(AWAIT)
            });
        }
        let mut step = Self {
            moment,
            ..Self::of(verb(&mut words)?)
        };
        let takes_nodes = match step.verb {
            Verb::Settle
            | Verb::Load
            | Verb::Wait(_)
            | Verb::End(_)
            | Verb::Look
            | Verb::Audit
            | Verb::Steady
            | Verb::Quiet => false,
            Verb::Inject(kind) => FaultSpec::of(kind).fault_mut().aim(ALL),
            _ => true,
        };
        let of_connections = matches!(step.verb, Verb::Hold | Verb::Strand | Verb::Reset);
        let of_links = of_connections
            || matches!(
                step.verb,
                Verb::Cut | Verb::Heal | Verb::Release(_) | Verb::Drip
            );
        let joints: &[&str] = match step.verb {
            Verb::Elect => &["among"],
            Verb::Chore(_) => &["to", FOR],
            Verb::Inject(_) => &[AS, FOR],
            _ if of_links => &["to", "and"],
            _ => &[],
        };
        step.is_busiest = words
            .next_if(|it| of_connections && *it == BUSIEST)
            .is_some();
        if takes_nodes {
            let has_role = !matches!(
                step.verb,
                Verb::Start | Verb::Heal | Verb::Resume | Verb::Elect | Verb::Grow
            );
            let mut roles = [Role::Leader, Role::Follower]
                .into_iter()
                .chain(has_moment.then_some(Role::There))
                .filter(|_| has_role);
            step.role = roles.find(|role| words.next_if_eq(&role.word()).is_some());
            step.node = words.next_if(|it| !joints.contains(it)).map(str::to_owned);
        }
        if let Verb::Inject(kind) = step.verb {
            if words.next_if_eq(&AS).is_some() {
                let how = words
                    .next()
                    .ok_or("needs a variety of the fault after \"as\"")?;
                variety(&FaultSpec::of(kind), how)
                    .map_err(|e| format!("names no variety of {kind}: {e}"))?;
                step.how = Some(how.to_owned());
            }
        } else if let Some(joint) = words.next_if(|it| *it != FOR && joints.contains(it)) {
            let others = words
                .next()
                .ok_or_else(|| format!("needs nodes after {joint:?}"))?;
            (step.others, step.is_one_way) = (Some(others.to_owned()), joint == "to");
        }
        if words
            .next_if(|it| *it == FOR && joints.contains(it))
            .is_some()
        {
            let time = words.next().and_then(While::read);
            step.lasting = Some(time.ok_or("needs a time after \"for\", such as 50ms or 0.5T")?);
        }
        if has_moment && step.lasting.is_some() {
            return Err(
                "waits for a trigger point, and so must be ended by a later step".to_owned(),
            );
        }
        let is_fault = step.verb.kind().is_some();
        let is_unnamed = step.role.is_none() && step.node.is_none();
        if has_moment && is_fault && is_unnamed && takes_nodes && step.verb != Verb::Elect {
            step.role = Some(Role::There);
        }
        let needs_node = is_fault && !matches!(step.verb, Verb::Inject(_)) || step.others.is_some();
        let is_there = step.role == Some(Role::There);
        match words.next() {
            Some(word) => Err(format!("has no place for {word:?}")),
            None if needs_node && is_unnamed && !is_there => {
                Err("needs a node: leader, follower, or a name such as n1".to_owned())
            }
            None if is_there && step.moment.iter().any(|it| it.anyway) => {
                Err("needs a node for the case that its trigger point does not come".to_owned())
            }
            None => Ok(step),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.verb.word())?;
        match &self.verb {
            Verb::Calls(count) | Verb::Send(count) | Verb::Release(count) | Verb::Sent(count) => {
                write!(f, " {count}")?
            }
            Verb::Chore(name) | Verb::Episode(name) => write!(f, " {name}")?,
            Verb::Inject(kind) | Verb::End(Some(kind)) => write!(f, " {kind}")?,
            Verb::Wait(_) if self.verb == AWAIT && self.moment.is_some() => {}
            Verb::Wait(time) | Verb::Trickle(time) => write!(f, " {time}")?,
            Verb::Clock(how) => CLOCKS
                .iter()
                .filter(|it| it.0 == *how)
                .try_for_each(|it| write!(f, " {}", it.1))?,
            _ => {}
        }
        let others = self.others.as_deref();
        let moment = self.moment.as_deref().map(when::write);
        let lasting = self.lasting.map(|it| it.to_string());
        let words = [
            self.is_busiest.then_some(BUSIEST),
            self.role.map(Role::word),
            self.node.as_deref(),
            others.map(|_| self.joint()),
            others,
            self.how.as_ref().map(|_| AS),
            self.how.as_deref(),
            lasting.as_ref().map(|_| FOR),
            lasting.as_deref(),
            moment.as_ref().map(|_| ON),
            moment.as_deref(),
        ];
        words
            .into_iter()
            .flatten()
            .try_for_each(|word| write!(f, " {word}"))
    }
}

/// An error has the position of its step only if it arises in a visitor.
impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl de::Visitor<'_> for Visitor {
            type Value = Step;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a step, such as `kill n1`")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Step, E> {
                text.parse().map_err(E::custom)
            }
        }
        from.deserialize_str(Visitor)
    }
}

impl From<Step> for String {
    fn from(step: Step) -> Self {
        step.to_string()
    }
}
