//! The steps of a story, as users write them: `calls 3`, `stop leader n2`, `chore compact n1`, `hold n1 to n2+n3`.

use std::{fmt, str::FromStr, time::Duration};

use serde::{Deserialize, Deserializer, Serialize, de};

use super::defined;
use crate::{FaultSpec, Faults, Kind, Time, TimeRange, Trouble, Wrong, scope::ALL};

/// The largest number of calls in a step.
const MOST: u32 = 100_000;

/// The word that limits a step to one connection of each link.
const BUSIEST: &str = "busiest";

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
#[non_exhaustive]
pub enum While {
    /// By the clock: `50ms`.
    Fixed(Time),
    /// In thousandths of the time of a failover: `0.5T`.
    Failovers(u32),
}

impl While {
    pub(super) fn of(self, failover: Duration) -> Duration {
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
#[non_exhaustive]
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
    /// Does the chore with this name.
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
}

/// The part that a node plays when a step begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// It leads.
    Leader,
    /// Another node leads.
    Follower,
}

/// A step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(into = "String")]
#[non_exhaustive]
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
}

/// The verbs that no further word belongs to.
const PLAIN: [Verb; 28] = [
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
        }
    }

    /// Returns whether a quiet story can have this step.
    pub(super) fn is_quiet(&self) -> bool {
        let is_single = self.others.is_none()
            && self
                .node
                .as_ref()
                .is_none_or(|it| it != ALL && !it.contains('+'));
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
            | Verb::Lead => is_single,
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
        let mut fault = defined(self.verb.kind()?, faults).aimed(aim);
        match (&mut fault, &self.verb) {
            (FaultSpec::Maintenance(all), Verb::Chore(name)) => all.chore = vec![name.clone()],
            (FaultSpec::WrongClock(it), Verb::Clock(how)) => {
                (it.how, it.by) = (vec![*how], it.by.or(Some(JUMP)))
            }
            (FaultSpec::Disk(it), _) => {
                (it.how, it.delay) = (vec![Trouble::Slow], it.delay.or(Some(STALL)))
            }
            _ => {}
        }
        Some(fault)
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
    Ok(match first {
        "calls" => Verb::Calls(count?),
        "send" => Verb::Send(count?),
        "release" => Verb::Release(count?),
        "sent" => Verb::Sent(count?),
        "wait" => Verb::Wait(time?),
        "trickle" => Verb::Trickle(time?),
        "chore" => Verb::Chore(word.ok_or("needs the name of a chore")?.to_owned()),
        "episode" => Verb::Episode(word.ok_or("needs a name")?.to_owned()),
        "clock" => Verb::Clock(clock.ok_or("needs back, ahead, drift or strobe")?.0),
        _ => {
            let all = PLAIN.map(|verb| verb.word()).join(", ");
            return Err(format!(
                "must begin with one of calls, chore, {all}, send, release, sent, wait, trickle, episode, clock"
            ));
        }
    })
}

impl FromStr for Step {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = |why: &str| format!("the step {text:?} {why}");
        let mut words = text.split_whitespace().peekable();
        let mut step = Self::of(verb(&mut words).map_err(|why| wrong(&why))?);
        let of_connections = matches!(step.verb, Verb::Hold | Verb::Strand | Verb::Reset);
        let of_links = of_connections
            || matches!(
                step.verb,
                Verb::Cut | Verb::Heal | Verb::Release(_) | Verb::Drip
            );
        let joints: &[&str] = match step.verb {
            Verb::Elect => &["among"],
            Verb::Chore(_) => &["to"],
            _ if of_links => &["to", "and"],
            _ => &[],
        };
        step.is_busiest = words
            .next_if(|it| of_connections && *it == BUSIEST)
            .is_some();
        if !matches!(step.verb, Verb::Settle | Verb::Load | Verb::Wait(_)) {
            let has_role = !matches!(
                step.verb,
                Verb::Start | Verb::Heal | Verb::Resume | Verb::Elect | Verb::Grow
            );
            let mut roles = [Role::Leader, Role::Follower]
                .into_iter()
                .filter(|_| has_role);
            step.role = roles.find(|role| words.next_if_eq(&role.word()).is_some());
            step.node = words.next_if(|it| !joints.contains(it)).map(str::to_owned);
        }
        if let Some(joint) = words.next_if(|it| joints.contains(it)) {
            let others = words
                .next()
                .ok_or_else(|| wrong(&format!("needs nodes after {joint:?}")))?;
            (step.others, step.is_one_way) = (Some(others.to_owned()), joint == "to");
        }
        let needs_node = step.verb.kind().is_some() || step.others.is_some();
        match words.next() {
            Some(word) => Err(wrong(&format!("has no place for {word:?}"))),
            None if needs_node && step.role.is_none() && step.node.is_none() => Err(wrong(
                "needs a node: leader, follower, or a name such as n1",
            )),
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
            Verb::Wait(time) | Verb::Trickle(time) => write!(f, " {time}")?,
            Verb::Clock(how) => CLOCKS
                .iter()
                .filter(|it| it.0 == *how)
                .try_for_each(|it| write!(f, " {}", it.1))?,
            _ => {}
        }
        let others = self.others.as_deref();
        let words = [
            self.is_busiest.then_some(BUSIEST),
            self.role.map(Role::word),
            self.node.as_deref(),
            others.map(|_| self.joint()),
            others,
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
