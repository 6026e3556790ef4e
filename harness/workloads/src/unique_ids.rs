//! The workload for unique ids: clients ask for new ids, and no id may be returned twice. The workload is modelled on Jepsen's
//! `unique-ids`.

use checkers::{Uniqueness, online};
use generator::{GeneratorExt as _, repeat};
use history::{
    History,
    ops::{self, UniqueIdsCall},
};

use crate::{Checks, Conditions, Load, Workload, last, reading::Assumed};

/// A service that gives out ids.
#[derive(Debug)]
pub struct UniqueIds;

impl Workload for UniqueIds {
    type Op = ops::UniqueIds;
    type Settings = ();

    const NAME: &'static str = "unique-ids";
    const ABOUT: &'static str = "no id is given out twice";
    const ASKS: &'static str = "Does everybody who asks for a new id get one that nobody else has?";
    const HARM: &'static str = "Two orders or users share an id, and one overwrites the other.";
    const FUNCTIONS: &'static [&'static str] = &["generate"];
    const ANY_CLIENT: bool = true;

    fn expects() -> Vec<&'static str> {
        vec!["unique"]
    }

    fn is_read(_: &UniqueIdsCall) -> bool {
        true
    }

    fn checkers(_: &History<ops::UniqueIds>, _: &Assumed, _: &str) -> Checks<ops::UniqueIds> {
        Ok(vec![Box::new(Uniqueness)])
    }

    fn load((): &(), conditions: &Conditions) -> Option<Load<ops::UniqueIds>> {
        Some(Load {
            calls: repeat(UniqueIdsCall).boxed(),
            last: last::each_once::<ops::UniqueIds>(conditions.settle, || vec![UniqueIdsCall]),
            watch: Some(Box::new(online::Ids::default())),
        })
    }
}
