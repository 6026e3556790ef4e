//! Presents the workloads in the form that adapters need: a call is a function name with JSON values, and not a Rust type. An
//! adapter tells schism how to call a database.

use std::sync::OnceLock;

use futures::future::{BoxFuture, FutureExt as _};
use history::{Codec, Key, Outcome};
use kit::{Lacks, WorkloadClient};
use serde_json::{Value, json};
use workloads::{
    Workload,
    own::{Declaration, Own},
};

use crate::{
    AdapterClient,
    call::{Asked, raw},
};

/// The functions that a database may lack, by workload. If the database lacks one of them, the run never calls it.
const OPTIONAL: [(&str, &[&str]); 6] = [
    (
        "revisions",
        &["commit-if", "compact", "grant", "revoke", "follow"],
    ),
    ("register", &["cas"]),
    // Without a function `drain`, clients dequeue until the queue is empty.
    ("queue", &["drain"]),
    ("lock", &["write-unfenced"]),
    ("log", &["txn", "subscribe", "crash"]),
    ("watch", &["txn", "subscribe", "crash"]),
];

/// A workload in the form that adapters use.
#[derive(Debug)]
pub struct JsonWorkload {
    /// The name of the workload, such as `bank`.
    pub name: &'static str,
    /// Other names of the workload.
    pub(crate) also: &'static [&'static str],
    /// The property that is judged, in one line.
    pub about: &'static str,
    /// The names of the functions that the workload calls.
    pub functions: &'static [&'static str],
    /// Returns the properties that a system can promise.
    pub(crate) expects: fn() -> Vec<&'static str>,
    /// What the adapter's file says about it, if the workload is the user's own.
    pub own: Option<&'static Declaration>,
    settings: fn() -> Value,
    ask: Ask,
    prepare: Prepare,
}

type Ask = for<'a> fn(
    &'a mut AdapterClient,
    &'a str,
    Option<Key>,
    Value,
) -> BoxFuture<'a, Result<Asked<Value>, String>>;
type Prepare = fn(&mut AdapterClient, Value) -> BoxFuture<'_, Result<Lacks, String>>;

impl JsonWorkload {
    const fn of<W: Workload>() -> Self {
        Self {
            name: W::NAME,
            also: W::ALSO,
            about: W::ABOUT,
            functions: W::FUNCTIONS,
            expects: W::expects,
            own: None,
            settings: || {
                let usual = serde_json::to_value(W::Settings::default());
                usual.expect("settings can be converted to JSON")
            },
            ask: ask::<W>,
            prepare: prepare::<W>,
        }
    }

    /// Returns a workload that an adapter's file declares. It lives as long as the program, like the built-in ones.
    pub(crate) fn declared(name: String, declaration: Declaration) -> &'static Self {
        let own: &'static Declaration = Box::leak(Box::new(declaration));
        let functions = own.calls.iter().flat_map(|it| it.functions());
        Box::leak(Box::new(Self {
            name: name.leak(),
            functions: Vec::from_iter(functions.map(|it| it.0)).leak(),
            own: Some(own),
            ..Self::of::<Own>()
        }))
    }

    /// Returns the built-in workload with this name.
    pub fn named(name: &str) -> Option<&'static Self> {
        let is_it = |spoken: &&Self| spoken.name == name || spoken.also.contains(&name);
        all().iter().find(is_it)
    }

    /// Returns the default settings of the workload.
    pub fn settings(&self) -> Value {
        self.own
            .map_or_else(self.settings, |it| json!(it.settings()))
    }

    /// Returns the functions that a database must have for this workload.
    pub(crate) fn needs(&self) -> impl Iterator<Item = &'static str> + use<> {
        let optional = OPTIONAL.iter().find(|(name, _)| *name == self.name);
        let optional = optional.map_or(&[][..], |(_, optional)| *optional);
        let needed = self.functions.iter().copied();
        needed.filter(|f| !optional.contains(f))
    }

    /// Calls the function `f`. Returns `Err` if the workload has no such call. If the call succeeds, its result is the JSON value
    /// that the journal of a run would record.
    pub async fn ask(
        &self,
        client: &mut AdapterClient,
        f: &str,
        key: Option<Key>,
        value: Value,
    ) -> Result<Asked<Value>, String> {
        (self.ask)(client, f, key, value).await
    }

    /// Prepares the system for the workload with these settings, and returns the functions that the system lacks.
    pub async fn prepare(
        &self,
        client: &mut AdapterClient,
        settings: Value,
    ) -> Result<Lacks, String> {
        (self.prepare)(client, settings).await
    }
}

fn ask<'a, W: Workload>(
    client: &'a mut AdapterClient,
    f: &'a str,
    key: Option<Key>,
    value: Value,
) -> BoxFuture<'a, Result<Asked<Value>, String>> {
    async move {
        let value = (!value.is_null()).then(|| raw(&value));
        let call = W::Op::decode_call(f, key, value.as_deref())?;
        let Asked {
            request,
            response,
            outcome,
            rule,
        } = client.call::<W::Op>(&call).await;
        let outcome = match outcome {
            Outcome::Ok(ret) => {
                let text = W::Op::encode_return(&call, &ret);
                let value = text.map_or(Value::Null, |text| {
                    serde_json::from_str(&text).expect("a codec writes JSON")
                });
                Outcome::Ok(value)
            }
            Outcome::Fail(why) => Outcome::Fail(why),
            Outcome::Info(why) => Outcome::Info(why),
        };
        Ok(Asked {
            request,
            response,
            outcome,
            rule,
        })
    }
    .boxed()
}

fn prepare<W: Workload>(
    client: &mut AdapterClient,
    settings: Value,
) -> BoxFuture<'_, Result<Lacks, String>> {
    async move {
        let settings: W::Settings = serde_json::from_value(settings).map_err(|e| e.to_string())?;
        WorkloadClient::<W>::prepare(client, &settings).await
    }
    .boxed()
}

macro_rules! spoken {
    ($($workload:ident),*) => { &[$(JsonWorkload::of::<workloads::$workload>()),*] };
}

/// Returns all built-in workloads, in the order of [`workloads::every_workload!`].
pub fn all() -> &'static [JsonWorkload] {
    static ALL: &[JsonWorkload] = workloads::every_workload!(spoken);
    ALL
}

/// Returns all keys that the `ops` section of an adapter may contain: `prepare`, and the names of functions and workloads.
pub(crate) fn names() -> &'static [&'static str] {
    static NAMES: OnceLock<Vec<&'static str>> = OnceLock::new();
    NAMES.get_or_init(|| {
        let mut names = vec!["prepare"];
        let functions = all().iter().flat_map(|w| w.functions.iter().copied());
        for name in functions.chain(all().iter().map(|w| w.name)) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    })
}
