//! The fault that makes clocks wrong: ahead, behind, jumping, or running at another speed. Wrong clocks cause failures in leases
//! that trust the time, in last-write-wins conflict resolution, and in identifiers and certificates that contain a time.
//!
//! The fault has four ways to change a clock:
//! - If the system under test has its own adjustable clocks ([`Clocks`]), the fault sets them with the system's commands.
//! - Otherwise `schism node clock` runs on the node and changes the clocks of the system's processes. A process that restarts
//!   during the fault gets the wrong clock again.
//! - If the clocks of running processes cannot be changed, the processes are started with libfaketime ([`library`]).
//! - The machine's own clock is changed only on request, and only if each node is a whole machine ([`machine`]).
//!
//! Each affected node gets a different clock error, because clocks with the same error would agree with each other.

mod library;
mod machine;

use std::{ops::RangeInclusive, time::Duration};

use control::{Clocks, Command, Node, RemoteExt, System};
use files::duration::{Time, TimeRange};
use rand::{RngExt, SeedableRng, seq::IndexedRandom};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

pub use self::library::Means;
use super::{
    choice,
    on_node::{effect, mark},
    process,
};
use crate::{
    Case, ExclusiveResource, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Expect, Fault, Plan, Probe, Skip, View},
};

/// The way in which a clock is wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Wrong {
    /// The clock jumps ahead, and back when the fault is healed.
    Ahead,
    /// The clock jumps back, and ahead when the fault is healed.
    Back,
    /// The clock jumps repeatedly between the right time and a wrong one.
    Strobe,
    /// The clock runs too fast or too slow, and jumps to the right time when the fault is healed.
    Drift,
}

const ALL: [Wrong; 4] = [Wrong::Ahead, Wrong::Back, Wrong::Strobe, Wrong::Drift];
/// The jumps. The system's own clocks, the machine's clock and libfaketime support no other kind of error.
const JUMPS: [Wrong; 2] = [Wrong::Ahead, Wrong::Back];

/// A fault that makes clocks wrong.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WrongClock {
    /// The possible targets. Each injection chooses one of them. By default, these are a random node and the leader (if the
    /// system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
    /// The possible kinds of clock error; each injection chooses one. An empty list allows every kind that the clocks support.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub how: Vec<Wrong>,
    /// The size of the error, 20ms..5m by default. It is chosen so that every order of magnitude is equally likely.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<TimeRange>,
    /// The time between two jumps of a strobing clock, 10ms..1s by default. It is chosen so that every order of magnitude is
    /// equally likely.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub period: Option<TimeRange>,
    /// The largest drift in either direction, in parts per million. The default is 200000: twelve seconds in a minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drift: Option<u32>,
    /// Whether to change the machine's own clock, for nodes that are whole machines.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub machine: bool,
    /// The means of changing the clocks of processes. By default, the clocks of running processes are changed, and libfaketime
    /// is only used where this is impossible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub with: Option<Means>,
}

const BY: TimeRange = TimeRange {
    min: Duration::from_millis(20),
    max: Duration::from_secs(300),
};
/// The smallest error. A smaller one could not be measured reliably.
const LEAST: Duration = Duration::from_millis(20);
const PERIOD: TimeRange = TimeRange {
    min: Duration::from_millis(10),
    max: Duration::from_secs(1),
};
const PERIODS: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(2);
const DRIFT: u32 = 200_000;
/// The smallest drift, in parts per million. At this rate, a clock gains or loses 10 ms per second, which is soon measurable.
const LEAST_DRIFT: u32 = 10_000;
const DRIFTS: RangeInclusive<u32> = LEAST_DRIFT..=500_000;
/// The tolerances between the requested and the measured error, in milliseconds. `EXACT` allows only for the precision of the
/// clock itself. `ASKED` applies when the system is asked for its clock's error, so it also allows for the time that a process on
/// a busy machine needs to answer.
const EXACT: i64 = 2;
const ASKED: i64 = 9;

/// The planned error of one node's clock.
enum ClockError {
    /// The error in milliseconds.
    Jump(i64),
    /// The error and the period, both in milliseconds.
    Strobe(i64, u64),
    /// The drift in parts per million.
    Drift(i64),
}

impl Fault for WrongClock {
    fn about(&self) -> About {
        About {
            does: "makes a node's wall clock wrong: ahead, behind, jumping back and forth, or too fast or slow; \
                   changes the machine's own clock only with `machine: true`",
            needs: "a system with clocks of its own, or root on the nodes and processes that schism started; \
                    libfaketime if the processes cannot be traced or `with: libfaketime` is set",
            verified: "the clock error is measured, as the processes see it",
            healed: "the clock is right again, which may make it jump once more",
        }
    }

    fn check(&self, case: &mut Case<'_>) {
        case.aims(&self.at);
        let by = self.by.unwrap_or(BY);
        if by.min < LEAST {
            case.refuse(
                format!(
                    "`by` starts at {}, which is too small to be measured",
                    Time(by.min)
                ),
                format!("start at {} or more", Time(LEAST)),
            );
        }
        let period = self.period.unwrap_or(PERIOD);
        if !PERIODS.contains(&period.min) || !PERIODS.contains(&period.max) {
            case.refuse(
                "`period` must be between 1ms and 2s",
                "choose a range within these limits",
            );
        }
        if !DRIFTS.contains(&self.drift.unwrap_or(DRIFT)) {
            case.refuse(
                "`drift` must be between 10000 and 500000 ppm",
                "choose a value in this range",
            );
        }
        let only_jump = self.only_jump(case.system);
        if only_jump && self.ways(true).is_empty() {
            case.refuse("these clocks can only jump", "use `how: [ahead, back]`");
        }
        if self.with.is_some() && only_jump {
            case.refuse(
                "`with` only applies to clocks of processes, and this fault changes other clocks",
                "leave `with` out",
            );
        } else if self.machine {
            machine::check(case);
        } else if !only_jump {
            self.check_processes(case);
        }
    }

    choice::aims!(of processes);

    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let mut rng = Pcg64::seed_from_u64(seed);
        let aim = choice::draw(&self.at, process::defaults(view.has_leader), &mut rng);
        let mut notes = Vec::new();
        let chosen = choice::nodes(view, &aim, &mut rng, &mut notes)?;
        let own = view.system.clocks().filter(|_| !self.machine);
        let mut actions = Vec::new();
        let mut words = Vec::new();
        for node in &chosen {
            let with_library =
                own.is_none() && !self.machine && library::is_meant(self, view, node);
            let only_jump = with_library || self.only_jump(view.system);
            let clock_error = self.clock_error(only_jump, &mut rng)?;
            words.push(format!("{} {}", node.name, clock_error.words()));
            actions.push(match (own, &clock_error) {
                (Some(clocks), ClockError::Jump(milliseconds)) => told(clocks, node, *milliseconds),
                (None, ClockError::Jump(milliseconds)) if self.machine => {
                    machine::set(node, view.helper(node)?, *milliseconds)
                }
                _ if with_library => library::set(view, node, &clock_error)?,
                _ => rewritten(view, node, &clock_error, seed)?,
            });
        }
        let plan = Plan {
            nodes: chosen.iter().map(|node| node.name.clone()).collect(),
            actions,
            notes,
            ..Plan::new(Kind::WrongClock, words.join(", "))
        };
        // To change and restore the clocks of processes, the fault stops all their threads, as a debugger does. So it must not
        // overlap with another fault that controls these threads, such as `freeze`.
        let rewritten = own.is_none()
            && !self.machine
            && chosen
                .iter()
                .any(|node| !library::is_meant(self, view, node));
        let sole: &[ExclusiveResource] = match rewritten {
            true => &[ExclusiveResource::Clock, ExclusiveResource::Threads],
            false => &[ExclusiveResource::Clock],
        };
        Ok(plan.alone_with(sole))
    }
}

impl WrongClock {
    /// Returns whether the clocks can only jump. This is true for the machine's clock and for the system's own clocks.
    fn only_jump(&self, system: &dyn System) -> bool {
        self.machine || system.clocks().is_some()
    }

    /// Returns the kinds of clock error that an injection can choose from.
    fn ways(&self, only_jump: bool) -> Vec<Wrong> {
        let asked = if self.how.is_empty() {
            &ALL[..]
        } else {
            &self.how
        };
        let possible = |way: &&Wrong| !only_jump || JUMPS.contains(way);
        asked.iter().filter(possible).copied().collect()
    }

    fn clock_error(&self, only_jump: bool, rng: &mut Pcg64) -> Result<ClockError, Skip> {
        let ways = self.ways(only_jump);
        let way = ways.choose(rng);
        let way = *way.ok_or_else(|| Skip("these clocks can only jump".into()))?;
        let by = milliseconds(self.by.unwrap_or(BY), rng).cast_signed();
        Ok(match way {
            Wrong::Ahead => ClockError::Jump(by),
            Wrong::Back => ClockError::Jump(-by),
            Wrong::Strobe => {
                let by = if rng.random() { by } else { -by };
                ClockError::Strobe(by, milliseconds(self.period.unwrap_or(PERIOD), rng))
            }
            Wrong::Drift => {
                let most = self.drift.unwrap_or(DRIFT).max(LEAST_DRIFT);
                let rate = i64::from(rng.random_range(LEAST_DRIFT..=most));
                ClockError::Drift(if rng.random() { rate } else { -rate })
            }
        })
    }

    /// Checks on every node whether the clocks of this system's processes can be changed.
    fn check_processes(&self, case: &mut Case<'_>) {
        let nodes = case.cluster.nodes();
        if nodes
            .iter()
            .any(|node| pid_file(case.system, node).is_none())
        {
            case.refuse(
                format!(
                    "{} has no clock that schism can change, or schism does not know which processes belong to it",
                    case.system.name()
                ),
                "let schism start a system whose processes use the wall clock",
            );
            return;
        }
        case.root();
        case.helper();
        if self.with == Some(Means::Libfaketime) {
            let all: Vec<_> = nodes.iter().map(|node| (node.clone(), None)).collect();
            library::check(case, self, &all);
            return;
        }
        let helpers = &case.capabilities.helper;
        let answers = case.cluster.on_each(nodes, |node, remote| {
            let Some(helper) = helpers.get(&node.name) else {
                return Ok(());
            };
            let check = clock(helper, ["check"]).deadline(Duration::from_secs(10));
            remote.run(&check).map(drop)
        });
        let others = nodes.iter().zip(answers);
        let others: Vec<_> = others
            .filter_map(|(node, answer)| Some((node.clone(), Some(answer.err()?.to_string()))))
            .collect();
        library::check(case, self, &others);
    }
}

impl ClockError {
    /// Describes the error for people.
    fn words(&self) -> String {
        let time = |milliseconds: u64| Time(Duration::from_millis(milliseconds));
        let way = |number: &i64| if *number < 0 { "behind" } else { "ahead" };
        match self {
            Self::Jump(by) => format!("{} {}", time(by.unsigned_abs()), way(by)),
            Self::Strobe(by, period) => format!(
                "{} {} and right again every {}",
                time(by.unsigned_abs()),
                way(by),
                time(*period)
            ),
            Self::Drift(rate) => format!("drifting by {rate:+} ppm"),
        }
    }
    /// Returns the options for `schism node clock apply`.
    fn options(&self) -> Vec<String> {
        match self {
            Self::Jump(by) => vec!["--offset".into(), by.to_string()],
            Self::Strobe(by, period) => {
                let [by, period] = [by.to_string(), period.to_string()];
                let words = ["--offset", &by, "--strobe-to", "0", "--period", &period];
                words.map(String::from).into()
            }
            Self::Drift(rate) => vec!["--drift".into(), rate.to_string()],
        }
    }
    /// Returns the expected measurement while the fault is in force, in milliseconds. `error` is the tolerance.
    fn expect(&self, error: i64) -> Expect {
        match self {
            Self::Jump(by) | Self::Strobe(by, _) => Expect::Between(by - error, by + error),
            Self::Drift(rate) if *rate < 0 => Expect::Between(i64::MIN, -1),
            Self::Drift(_) => Expect::Between(1, i64::MAX),
        }
    }
}

/// Chooses a time from a range, in milliseconds. Every order of magnitude is equally likely.
fn milliseconds(range: TimeRange, rng: &mut Pcg64) -> u64 {
    let ends = [range.min, range.max].map(|end| end.as_secs_f64() * 1e3);
    let drawn = ends[0] * (ends[1] / ends[0].max(1.0)).powf(rng.random::<f64>());
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "at most a hundred days, and positive"
    )]
    let whole = drawn.round() as u64;
    whole.max(1)
}

fn pid_file(system: &dyn System, node: &Node) -> Option<String> {
    system.processes()?.pid_file(node)
}

/// Returns a command that runs `schism node clock` on a node.
fn clock<S: Into<String>>(helper: &str, words: impl IntoIterator<Item = S>) -> Command {
    let program = [helper, "node", "clock"].map(String::from);
    Command::new(program.into_iter().chain(words.into_iter().map(Into::into)))
        .root()
        .idempotent()
}

/// Returns a probe that measures a clock. Its result is meaningless while another fault keeps the process dead or stopped.
fn measured(node: &Node, command: Command, during: Expect, after: Expect) -> Probe {
    Probe {
        needs: vec![node.name.clone()],
        ..effect(node, command, during, after)
    }
}

/// Returns the action that shifts the system's own clock on `node`, by using the system's commands.
fn told(clocks: &dyn Clocks, node: &Node, milliseconds: i64) -> Action {
    Action {
        node: node.name.clone(),
        apply: clocks.set(node, milliseconds),
        undo: clocks.set(node, 0),
        probe: measured(
            node,
            clocks.wrong_by(node),
            ClockError::Jump(milliseconds).expect(ASKED),
            Expect::Between(-ASKED, ASKED),
        ),
    }
}

/// Returns the action that changes the clocks of the processes.
fn rewritten(
    view: &View<'_>,
    node: &Node,
    clock_error: &ClockError,
    seed: u64,
) -> Result<Action, Skip> {
    let helper = view.helper(node)?;
    let file = pid_file(view.system, node).ok_or_else(|| {
        Skip(format!(
            "schism does not know which processes of {node} the fault should affect"
        ))
    })?;
    let name = mark(view, node, seed);
    let named = |word: &str| vec![word.to_owned(), "--name".to_owned(), name.clone()];
    let aimed = |word: &str| {
        let mut words = named(word);
        words.extend(["--pid-file".to_owned(), file.clone()]);
        words
    };
    let mut apply = aimed("apply");
    apply.extend(clock_error.options());
    Ok(Action {
        node: node.name.clone(),
        apply: clock(helper, apply),
        undo: clock(helper, named("undo")),
        probe: measured(
            node,
            clock(helper, aimed("probe")),
            clock_error.expect(EXACT),
            Expect::Between(0, 0),
        ),
    })
}
