//! The watch workload: some clients change keys, and other clients watch the keys. The workload follows the robustness tests of
//! etcd. Its calls are recorded as calls to a log: each change is a message, and the change's revision is the offset.

use checkers::Streams as Judge;
use history::{
    Codec, History,
    foreign::Imported,
    ops::{Log, LogCall},
};

use crate::{
    Checks, Conditions, Error, Load, Shape, Workload,
    reading::{self, Assumed, Reading, Text},
    streams::{StreamSettings, Streams},
};

/// The watch workload.
#[derive(Debug)]
pub struct Watches;

impl Workload for Watches {
    type Op = Log;
    type Settings = StreamSettings;

    const NAME: &'static str = "watch";
    const ABOUT: &'static str = "every watcher sees every change, once, and in order";
    const ASKS: &'static str = "If I watch a key, do I hear of every change, in the order in which they were made?";
    const HARM: &'static str = "A cache or a controller acts on an old state, and never catches up.";
    const FUNCTIONS: &'static [&'static str] = &["send", "poll", "assign", "crash"];
    const SMALLER: &'static [&'static str] = &["keys"];

    fn expects() -> Vec<&'static str> {
        vec!["ordered"]
    }

    fn is_read(call: &LogCall) -> bool {
        Log::name(call) == "poll"
    }

    fn changes(call: &LogCall) -> bool {
        matches!(Log::name(call), "send" | "txn")
    }

    fn checkers(_: &History<Log>, _: &Assumed, _: &str) -> Checks<Log> {
        Ok(vec![Box::new(Judge::default())])
    }

    /// Returns false, so that no imported history is detected as this workload. The log workload uses the same call names
    /// (`send`, `poll` and so on), and an imported history with these calls is judged as a log.
    fn fits(_: &Shape) -> bool {
        false
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Log>, Vec<String>), Error> {
        reading::plain(text, how)
    }

    fn load(settings: &StreamSettings, conditions: &Conditions) -> Option<Load<Log>> {
        let streams = Streams {
            keys: settings.keys,
            subscribe: false,
            txn: false,
        };
        Some(streams.load(conditions))
    }
}
