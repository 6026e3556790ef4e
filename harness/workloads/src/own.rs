//! The workloads that users declare in an adapter. One [`Workload`] stands for them all: its settings carry the [`Declaration`], and
//! each call carries its [`Role`]. Their judges are programs, which this crate does not start.

mod calls;
mod declaration;
mod values;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use checkers::convergence::Holds;
use history::{
    History,
    ops::{Anything, AnythingCall, Role},
};
use serde::{Deserialize, Serialize};

pub use self::declaration::{Calls, Declaration, Function, HOW_TO_DECLARE};
use crate::{
    Checks, Conditions, LINEARIZABLE, Load, Reads, Settings, Workload, reading::Assumed,
    workload::zero,
};

/// Any workload that a user has declared.
#[derive(Debug)]
pub struct Own;

/// The settings of a declared workload. Only its sizes are written out.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OwnSettings {
    /// The number of keys in use at a time.
    pub keys: u32,
    /// The most changes that a key gets.
    pub writes: u32,
    /// The functions.
    #[serde(skip)]
    pub calls: Calls,
    /// What each of them is good for.
    #[serde(skip)]
    pub roles: Roles,
    /// The number of nodes. Worker `i` must talk to node `i` modulo this number.
    #[serde(skip)]
    pub nodes: usize,
}

impl Settings for OwnSettings {
    const KEYS: &'static [(&'static str, &'static str)] = &[
        ("keys", "keys in use at a time"),
        ("writes", "the most changes that a key gets"),
    ];

    fn wrong(&self) -> Option<(&'static str, String)> {
        zero(&[("keys", self.keys), ("writes", self.writes)])
    }
}

/// The functions of a workload that show the state.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Roles {
    /// Those that never change it.
    pub observes: Vec<String>,
    /// Those that are called for each key at the end.
    pub finals: Vec<String>,
}

impl Roles {
    /// Returns the role of a function. If none is known to show the state, then any may.
    pub fn of(&self, f: &str) -> Role {
        let is_in = |all: &[String]| all.iter().any(|it| it == f);
        match () {
            () if is_in(&self.observes) => Role::Observes,
            () if is_in(&self.finals) || self.observes.is_empty() => Role::Both,
            () => Role::Changes,
        }
    }
}

impl Workload for Own {
    type Op = Anything;
    type Settings = OwnSettings;

    const NAME: &'static str = "own";
    const ABOUT: &'static str = "your own operations, judged by your own model or checker";
    const ASKS: &'static str = "Do my own operations do what I say they do?";
    const HARM: &'static str = "A rule that your application relies on is broken.";
    const FUNCTIONS: &'static [&'static str] = &[];
    const ANY_CLIENT: bool = true;
    const SMALLER: &'static [&'static str] = &["keys"];
    const ONLY_AT_THE_END: &'static [&'static str] = &[LINEARIZABLE, checkers::own::PROPERTY];
    // A digest is enough to wait until the nodes agree. Whether they must is for the user's judges to say.
    const HOLDS: Option<Holds<Anything>> = Some(|call, ret| {
        let mut digest = DefaultHasher::new();
        ret.0.hash(&mut digest);
        let contents = vec![(call.key.clone(), vec![digest.finish().cast_signed()])];
        (call.role == Role::Observes).then_some(contents)
    });

    fn expects() -> Vec<&'static str> {
        vec![LINEARIZABLE]
    }

    fn is_read(call: &AnythingCall) -> bool {
        call.role != Role::Changes
    }

    fn changes(call: &AnythingCall) -> bool {
        call.role != Role::Observes
    }

    fn shows(_: &AnythingCall) -> bool {
        true
    }

    fn checkers(_: &History<Anything>, _: &Assumed, _: &str) -> Checks<Anything> {
        Ok(Vec::new())
    }

    fn load_with(
        settings: &OwnSettings,
        conditions: &Conditions,
        reads: Reads,
    ) -> Option<Load<Anything>> {
        Some(calls::load(settings, conditions, reads))
    }

    fn load(settings: &OwnSettings, conditions: &Conditions) -> Option<Load<Anything>> {
        Self::load_with(settings, conditions, Reads::default())
    }
}
