//! Parses the section `ops` of an adapter file, which describes the HTTP requests with which schism calls a database.
//!
//! Each request implements a function, such as `read`. The functions decide which workloads the adapter serves. For example,
//! `read` with `write` serves registers, and `read` with `transfer` serves a bank. If two workloads use the same function names,
//! the functions go to the workload that comes first in [`workloads::every_workload!`]. To serve the other workload, list its
//! functions under its name:
//!
//! ```yaml
//! ops:
//!   counter:
//!     add:  { post: "/counters/{key}", json: { by: "{value}" } }
//!     read: { get: "/counters/{key}", value: "$.sum" }
//! ```

mod own;
pub(crate) mod transaction;

use std::{collections::BTreeMap, fmt};

use documented::{Documented, DocumentedFields};
use reqwest::{
    Method,
    header::{HeaderMap, HeaderName, HeaderValue},
};
use serde::{
    Deserialize, Deserializer,
    de::{self, DeserializeSeed, MapAccess, Visitor},
};
use serde_json::Value;
use serde_json_path::JsonPath;

use self::transaction::{Kept, MISPLACED, TRANSACTION};
use crate::{
    garbage::Unreadable,
    json_workload::{self, JsonWorkload},
    rules::{Symptom, Symptoms},
    template::{Shape, Template},
};

/// The functions whose answers contain no value. Such an answer says no more than whether the call happened.
const SILENT: [&str; 14] = [
    "publish",
    "ack",
    "nack",
    "reconnect",
    "write",
    "write-unfenced",
    "cas",
    "transfer",
    "insert",
    "enqueue",
    "release",
    "refresh",
    "crash",
    PREPARE,
];
/// The function that is called before all others.
pub(crate) const PREPARE: &str = "prepare";

/// The requests of an HTTP adapter, by workload and function.
#[derive(Debug, Clone)]
pub struct Ops {
    functions: BTreeMap<&'static str, Functions>,
    /// The requests of `transaction`, for the workloads that have this key.
    transactions: BTreeMap<&'static str, Functions>,
    /// The entries that no built-in workload has, until [`declare`](Self::declare) takes them.
    others: BTreeMap<String, serde_yaml::Value>,
    /// The workloads that took them.
    declared: Vec<&'static JsonWorkload>,
}

/// The requests of a workload, by function.
pub(crate) type Functions = BTreeMap<&'static str, Request>;

impl Ops {
    /// Returns the names of the workloads that the adapter serves.
    pub(crate) fn workloads(&self) -> Vec<&'static str> {
        let is_there = |w: &&JsonWorkload| self.functions.contains_key(w.name);
        let there = json_workload::all().iter().filter(is_there);
        let there = there.chain(self.declared.iter().copied());
        there.map(|w| w.name).collect()
    }

    /// Returns whether the adapter's file declares this workload.
    pub(crate) fn is_declared(&self, workload: &str) -> bool {
        self.declared.iter().any(|it| it.name == workload)
    }

    /// Returns the requests of a workload.
    pub(crate) fn of(&self, workload: &str) -> Option<&Functions> {
        self.functions.get(workload)
    }

    /// Returns the requests of a workload's transactions, if each takes several.
    pub(crate) fn transaction(&self, workload: &str) -> Option<&Functions> {
        self.transactions.get(workload)
    }

    /// Returns whether a workload's data is in the space that it is given.
    pub(crate) fn has_space(&self, workload: &str) -> bool {
        let all = self
            .of(workload)
            .into_iter()
            .chain(self.transaction(workload));
        all.flat_map(Functions::values).any(|it| it.has("space"))
    }

    /// Returns whether each call of a workload names one key, so that other keys give it other data.
    pub(crate) fn has_keys(&self, workload: &str) -> bool {
        let mut calls = self.of(workload).into_iter().flatten();
        self.transaction(workload).is_none() && calls.all(|(_, it)| it.has("key"))
    }
}

/// Returns example requests for a workload, in the format of `ops`. They are a starting point for a new file.
pub fn example(workload: &JsonWorkload) -> String {
    let name = workload.name;
    let mut text = format!("  {name}:\n");
    let settings = settings(workload);
    if settings.iter().any(|setting| setting == "accounts") {
        text.push_str(
            "    prepare: { put: \"/accounts/{space}/{each}\", each: accounts, json: { balance: \"{balance}\" }, mismatch: 409 }\n",
        );
    }
    for f in workload.functions {
        let members: Vec<_> = places(Some(workload), f)
            .iter()
            .map(|place| format!("{place}: \"{{{place}}}\""))
            .collect();
        let method = if *f == "read" { "get" } else { "post" };
        let mut parts = vec![format!("{method}: \"/{name}/{{space}}/{f}\"")];
        match (*f, members.is_empty()) {
            ("read", _) => parts[0] = format!("get: \"/{name}/{{space}}/{{key}}\""),
            (_, true) => {}
            (_, false) => parts.push(format!("json: {{ {} }}", members.join(", "))),
        }
        if !SILENT.contains(f) {
            parts.push("value: \"$.value\"".to_owned());
        }
        if ["cas", "transfer", "insert", "acquire"].contains(f) {
            parts.push("mismatch: 409".to_owned());
        }
        text.push_str(&format!("    {f}: {{ {} }}\n", parts.join(", ")));
    }
    text
}

impl<'de> Deserialize<'de> for Ops {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_map(Both)
    }
}

/// A reader for `ops`. Each key is either the name of a function, or the name of a workload with its functions nested below.
struct Both;

impl<'de> Visitor<'de> for Both {
    type Value = Ops;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map from functions, such as read and write, to requests")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Ops, A::Error> {
        let mut plain = Plain::default();
        let (mut all, mut transactions) = (BTreeMap::new(), BTreeMap::new());
        let mut others = BTreeMap::new();
        while let Some(name) = map.next_key::<String>()? {
            if let Some(workload) = JsonWorkload::named(&name) {
                let (functions, steps) = map.next_value_seed(Under(workload))?;
                transactions.extend(steps.map(|it| (workload.name, it)));
                if all.insert(workload.name, functions).is_some() {
                    return Err(duplicate(&name));
                }
                continue;
            }
            if name == TRANSACTION {
                return Err(de::Error::custom(MISPLACED));
            }
            let known = json_workload::names().iter().find(|known| **known == name);
            let Some(f) = known else {
                let entry = map.next_value()?;
                if !own::has_requests(&entry) {
                    return Err(de::Error::unknown_field(&name, json_workload::names()));
                }
                if others.insert(name.clone(), entry).is_some() {
                    return Err(duplicate(&name));
                }
                continue;
            };
            let is_new = match *f {
                PREPARE => plain.prepare.replace(map.next_value()?).is_none(),
                f => {
                    let request = map.next_value_seed(One(f, places(None, f)))?;
                    plain.functions.insert(f, request).is_none()
                }
            };
            if !is_new {
                return Err(duplicate(&name));
            }
        }
        plain.divide(&mut all).map_err(de::Error::custom)?;
        Ok(Ops {
            functions: all,
            transactions,
            others,
            declared: Vec::new(),
        })
    }
}

fn duplicate<E: de::Error>(name: &str) -> E {
    E::custom(format!("duplicate field `{name}`"))
}

/// The functions that are not under the name of a workload.
#[derive(Default)]
struct Plain {
    functions: Functions,
    prepare: Option<RequestSection>,
}

impl Plain {
    /// Assigns the functions to workloads, in the order of the workloads. A workload gets its functions only if all of its
    /// required functions are in the file and still unassigned.
    fn divide(mut self, all: &mut BTreeMap<&'static str, Functions>) -> Result<(), String> {
        let mut served = Vec::new();
        for workload in json_workload::all() {
            let needs_no_more = |f| self.functions.contains_key(f);
            if all.contains_key(workload.name) || !workload.needs().all(needs_no_more) {
                continue;
            }
            let taken = workload.functions.iter();
            let taken = taken.filter_map(|f| self.functions.remove_entry(f));
            all.insert(workload.name, taken.collect());
            served.push(workload);
        }
        if let Some(f) = self.functions.keys().next() {
            return Err(unused(f, &served));
        }
        match self.prepare {
            None => Ok(()),
            Some(_) if served.is_empty() => {
                Err("`prepare` is given, but there are no other functions".to_owned())
            }
            Some(said) => {
                let places: Vec<_> = served.iter().flat_map(|w| settings(w)).collect();
                let request = Request::of(PREPARE, said, &places)?;
                for workload in served {
                    let functions = all.get_mut(workload.name).expect("inserted above");
                    functions.insert(PREPARE, request.clone());
                }
                Ok(())
            }
        }
    }
}

/// Returns the error for a function that no workload uses. The function's workload needs further functions, and these are either
/// missing from the file or assigned to another workload.
fn unused(f: &str, served: &[&JsonWorkload]) -> String {
    let mut with = json_workload::all()
        .iter()
        .filter(|w| w.functions.contains(&f));
    let taken = with.clone().find_map(|w| {
        let shares = |s: &&&JsonWorkload| w.needs().any(|f| s.functions.contains(&f));
        served.iter().rfind(shares).map(|user| (w, user))
    });
    match (taken, with.next()) {
        (Some((workload, user)), _) => format!(
            "`{f}` belongs to {0}, but {1} already uses other functions of {0}: write all functions of {0} under `{0}:`",
            workload.name, user.name,
        ),
        (None, Some(workload)) => {
            let needs: Vec<_> = workload.needs().collect();
            format!(
                "`{f}` cannot be used alone: {} needs {}",
                workload.name,
                needs.join(" and ")
            )
        }
        (None, None) => format!("`{f}` belongs to no workload"),
    }
}

/// A reader for the functions under the name of a workload, and for its `transaction`.
struct Under(&'static JsonWorkload);

impl<'de> DeserializeSeed<'de> for Under {
    type Value = (Functions, Option<Functions>);
    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        from.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Under {
    type Value = (Functions, Option<Functions>);

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let functions = self.0.functions.join(" and ");
        write!(f, "the requests of {}: {functions}", self.0.name)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let Self(workload) = self;
        let (mut functions, mut steps) = (Functions::new(), None);
        while let Some(name) = map.next_key::<String>()? {
            if name == TRANSACTION {
                let read = map
                    .next_value::<transaction::Section>()?
                    .steps(workload.name);
                if steps.replace(read.map_err(de::Error::custom)?).is_some() {
                    return Err(duplicate(&name));
                }
                continue;
            }
            let mut known = workload.functions.iter().chain([&PREPARE]);
            let Some(f) = known.find(|known| **known == name) else {
                return Err(de::Error::unknown_field(&name, workload.functions));
            };
            let request = map.next_value_seed(One(f, places(Some(workload), f)))?;
            if functions.insert(f, request).is_some() {
                return Err(duplicate(&name));
            }
        }
        match workload.needs().find(|f| !functions.contains_key(f)) {
            None if steps.is_some() => Err(de::Error::custom(
                "`transaction` would never be used, because each function has a request of its own",
            )),
            Some(missing) if steps.is_none() => Err(de::Error::custom(format!(
                "{}: `{missing}` is missing",
                workload.name
            ))),
            _ => Ok((functions, steps)),
        }
    }
}

/// Returns the names of the placeholders that a request for this function can contain. The list omits the placeholder `space`,
/// which is allowed in every request.
fn places(workload: Option<&JsonWorkload>, f: &str) -> Vec<String> {
    // A read normally takes only a key. In the workloads `dirty-read` and `snapshot`, it also takes a value that says what to read.
    let reads_one = workload.is_some_and(|w| ["dirty-read", "snapshot"].contains(&w.name));
    let places: &[&str] = match f {
        "read" if !reads_one => &["key"],
        "cas" => &["key", "from", "to"],
        "transfer" => &["from", "to", "amount"],
        PREPARE => return workload.map(settings).unwrap_or_default(),
        _ => &["key", "value"],
    };
    places.iter().map(ToString::to_string).collect()
}

/// Returns the names of a workload's settings.
fn settings(workload: &JsonWorkload) -> Vec<String> {
    let settings = workload.settings();
    let names = settings.as_object().into_iter().flat_map(|map| map.keys());
    names.cloned().collect()
}

/// A reader for one request. The first field is the function of the request. The second lists the placeholders that the request
/// may contain.
struct One(&'static str, Vec<String>);

impl<'de> DeserializeSeed<'de> for One {
    type Value = Request;
    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Request, D::Error> {
        let Self(f, places) = self;
        let said = RequestSection::deserialize(from)?;
        Request::of(f, said, &places).map_err(de::Error::custom)
    }
}

/// An entry of `ops`. It has exactly one of the first five keys. `absent`, `mismatch` and `corrupt` take answers, as `outcomes` does.
#[derive(Deserialize, Documented, DocumentedFields)]
#[serde(deny_unknown_fields)]
pub(crate) struct RequestSection {
    /// The path of a GET request.
    get: Option<String>,
    /// The path of a PUT request.
    put: Option<String>,
    /// The path of a POST request.
    post: Option<String>,
    /// The path of a PATCH request.
    patch: Option<String>,
    /// The path of a DELETE request.
    delete: Option<String>,
    /// The body, as JSON. A text that is a single placeholder keeps the type of its value.
    json: Option<Value>,
    /// The body, as text.
    body: Option<String>,
    /// The headers, by name. `${env:NAME}` stands for a variable of the environment.
    #[serde(default)]
    headers: BTreeMap<String, String>,
    /// A JSONPath to the value in the answer. Default: the whole answer.
    value: Option<String>,
    /// The answers that mean that there is no value.
    absent: Option<Symptoms>,
    /// The answers that mean that the operation was refused because of the stored data. `cas` needs it.
    mismatch: Option<Symptoms>,
    /// The answers with which the database reports a damaged value.
    corrupt: Option<Symptoms>,
    /// What a successful answer without a readable value means: `auto`, `corrupt` or `strange`.
    unreadable: Option<Unreadable>,
    /// For `prepare`: a setting of the workload, such as `accounts`. The request is sent that often, with `{each}` from 0.
    each: Option<String>,
    /// In a `transaction`: new placeholders for the later requests and their headers, each with a JSONPath or the name of a header of
    /// the answer. `begin` sets them, and later answers may renew them.
    #[serde(default)]
    keep: BTreeMap<String, Kept>,
}

/// A request, and the meaning of its answer.
#[derive(Debug, Clone)]
pub struct Request {
    pub(crate) method: Method,
    pub(crate) path: Template,
    pub(crate) body: Body,
    pub(crate) headers: HeaderMap,
    /// The path to the value in a JSON answer. If it is `None`, the value is the whole text.
    pub(crate) value: Option<Place>,
    pub(crate) absent: Symptoms,
    pub(crate) mismatch: Symptoms,
    /// The statuses with which the database says that the stored value is damaged.
    pub(crate) corrupt: Symptoms,
    pub(crate) unreadable: Unreadable,
    /// The name of the setting that says how many times the request is sent, such as `accounts`.
    pub(crate) each: Option<String>,
    /// The values that the later requests of a transaction take from the answer, by their placeholders.
    pub(crate) keep: BTreeMap<String, Kept>,
    /// The headers with placeholders, which only a transaction has.
    pub(crate) filled: Vec<(String, Template)>,
}

/// A path to a value in a JSON document.
#[derive(Debug, Clone)]
pub(crate) struct Place {
    pub(crate) path: JsonPath,
    /// Whether the path can match several values. If so, the matches are returned as a list.
    pub(crate) is_of_many: bool,
}

impl Place {
    fn parse(text: &str) -> Result<Self, String> {
        let path = JsonPath::parse(text)
            .map_err(|e| format!("`value`: {text:?} is not a valid JSONPath: {e}"))?;
        let many = ["*", "..", "?", ":"];
        let is_of_many = many.iter().any(|sign| text.contains(sign));
        Ok(Self { path, is_of_many })
    }
}

/// The body of a request.
#[derive(Debug, Clone)]
pub(crate) enum Body {
    None,
    Json(Shape),
    Text(Template),
}

impl Request {
    /// Returns whether the request has this placeholder.
    pub(crate) fn has(&self, place: &str) -> bool {
        self.path.has(place)
            || self.filled.iter().any(|it| it.1.has(place))
            || match &self.body {
                Body::None => false,
                Body::Json(shape) => shape.has(place),
                Body::Text(text) => text.has(place),
            }
    }

    fn of(f: &str, said: RequestSection, places: &[String]) -> Result<Self, String> {
        let methods = [
            (Method::GET, said.get),
            (Method::PUT, said.put),
            (Method::POST, said.post),
            (Method::PATCH, said.patch),
            (Method::DELETE, said.delete),
        ];
        let mut methods = methods.into_iter().filter_map(|(m, path)| Some((m, path?)));
        let (Some((method, path)), None) = (methods.next(), methods.next()) else {
            return Err(
                "use exactly one of get, put, post, patch and delete, with a path".to_owned(),
            );
        };
        if !path.starts_with('/') {
            return Err(format!(
                "{path:?} is not a path: it must begin with a slash, and must not include the server's address"
            ));
        }
        if !said.keep.is_empty() {
            return Err("`keep` applies only to the requests of a `transaction`".to_owned());
        }
        let mut places: Vec<&str> = places.iter().map(String::as_str).collect();
        if let Some(each) = &said.each {
            if f != PREPARE || !places.contains(&each.as_str()) {
                return Err(format!(
                    "`each` applies only to `{PREPARE}`, and must name a numeric setting such as accounts; got {each:?}"
                ));
            }
            places.push("each");
        }
        places.push("space");
        let body = match (said.json, said.body) {
            (Some(_), Some(_)) => return Err("use either `json` or `body`, not both".to_owned()),
            (Some(json), None) => Body::Json(Shape::parse(&json, &places)?),
            (None, Some(text)) => Body::Text(Template::parse(&text, &places)?),
            (None, None) => Body::None,
        };
        let of_reads = said.value.is_some() || said.absent.is_some();
        if of_reads && SILENT.contains(&f) {
            return Err(
                "`value` and `absent` apply only to `read` and other functions that return a value"
                    .to_owned(),
            );
        }
        if said.unreadable.is_some() && SILENT.contains(&f) {
            return Err(
                "`unreadable` applies only to `read` and other functions that return a value"
                    .to_owned(),
            );
        }
        let corrupt = said.corrupt.unwrap_or_default();
        if let Some(other) = corrupt.0.iter().find(|s| !matches!(s, Symptom::Status(_))) {
            return Err(format!(
                "`corrupt`: {other} does not prove that a stored value is damaged; name single statuses, such as 422"
            ));
        }
        if said.mismatch.is_some() && f == "read" {
            return Err(
                "`mismatch` applies only to `cas` and other functions that can be refused"
                    .to_owned(),
            );
        }
        if f == "cas" && said.mismatch.is_none() {
            return Err("`mismatch` is missing: name the HTTP status for a failed comparison, usually 409 or 412".to_owned());
        }
        Ok(Self {
            method,
            path: Template::parse(&path, &places)?,
            body,
            headers: headers(&said.headers)?,
            value: said.value.as_deref().map(Place::parse).transpose()?,
            absent: said.absent.unwrap_or_default(),
            mismatch: said.mismatch.unwrap_or_default(),
            corrupt,
            unreadable: said.unreadable.unwrap_or_default(),
            each: said.each,
            keep: BTreeMap::new(),
            filled: Vec::new(),
        })
    }
}

fn headers(said: &BTreeMap<String, String>) -> Result<HeaderMap, String> {
    let one = |(name, value): (&String, &String)| {
        let name: HeaderName = name
            .parse()
            .map_err(|_| format!("{name:?} is not a valid header name"))?;
        let text = secret(value)?;
        let mut value: HeaderValue = text
            .parse()
            .map_err(|_| format!("{name}: invalid header value"))?;
        value.set_sensitive(true);
        Ok((name, value))
    };
    said.iter().map(one).collect()
}

/// Replaces each `${env:NAME}` in a text with the value of the environment variable `NAME`.
fn secret(text: &str) -> Result<String, String> {
    let Some((before, rest)) = text.split_once("${env:") else {
        return Ok(text.to_owned());
    };
    let (name, after) = rest
        .split_once('}')
        .ok_or("${env:NAME} lacks its closing brace")?;
    let value = std::env::var(name).map_err(|_| format!("the variable {name} is not set"))?;
    Ok(format!("{before}{value}{}", secret(after)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses the YAML text of an `ops` section.
    fn read(yaml: &str) -> Result<Ops, String> {
        let indented: String = yaml.lines().map(|line| format!("  {line}\n")).collect();
        let file: Result<BTreeMap<String, Ops>, _> =
            serde_yaml::from_str(&format!("ops:\n{indented}"));
        let ops = file.map(|mut file| file.remove("ops").unwrap());
        ops.map_err(|e: serde_yaml::Error| e.to_string())
    }

    fn served(yaml: &str) -> Vec<&'static str> {
        read(yaml).unwrap().workloads()
    }

    const READ: &str = "read: { get: '/{key}' }\n";
    const TRANSFER: &str = "transfer: { post: '/{from}/{to}', json: '{amount}', mismatch: 409 }\n";

    #[test]
    fn functions_say_which_workloads_are_served() {
        let write = "write: { put: '/{key}', body: '{value}' }\n";
        let add = "add: { post: '/{space}/{key}', json: '{value}' }\n";
        let generate = "generate: { post: /ids, value: $.id }\n";
        let queue =
            "enqueue: { post: /q, json: '{value}' }\ndequeue: { delete: /q, absent: 404 }\n";
        assert_eq!(served(&format!("{READ}{write}")), ["register"]);
        assert_eq!(served(&format!("{READ}{TRANSFER}")), ["bank"]);
        assert_eq!(served(&format!("{READ}{add}")), ["set-full"]);
        let several = served(&format!("{READ}{write}{generate}{queue}"));
        assert_eq!(several, ["register", "unique-ids", "queue"]);
        let counter = format!(
            "{READ}{write}counter: {{ {}, {} }}",
            READ.trim(),
            add.trim()
        );
        assert_eq!(served(&counter), ["register", "counter"]);
    }

    #[test]
    fn the_example_ops_for_a_workload_serve_exactly_that_workload() {
        for workload in json_workload::all() {
            let text = example(workload);
            let ops = read(&text).unwrap_or_else(|e| panic!("{e}\n{text}"));
            assert_eq!(ops.workloads(), [workload.name], "{text}");
        }
    }

    #[test]
    fn prepare_can_use_the_workload_settings_as_placeholders() {
        let prepare = "prepare: { put: '/{each}', each: accounts, json: { is: '{balance}' } }\n";
        let ops = read(&format!("{prepare}{READ}{TRANSFER}")).unwrap();
        assert!(ops.of("bank").unwrap().contains_key(PREPARE));
        let wrong = prepare.replace("{balance}", "{ballance}");
        let said = read(&format!("{wrong}{READ}{TRANSFER}")).unwrap_err();
        assert!(said.contains("unknown placeholder {ballance}"), "{said}");
        let wrong = prepare.replace("each: accounts", "each: account");
        let said = read(&format!("{wrong}{READ}{TRANSFER}")).unwrap_err();
        assert!(said.contains("such as accounts"), "{said}");
    }

    #[test]
    fn invalid_ops_are_reported_with_their_line() {
        for (yaml, told) in [
            (
                READ.to_owned(),
                "`read` cannot be used alone: register needs read and write",
            ),
            (TRANSFER.to_owned(), "bank needs transfer and read"),
            ("transfr: { get: / }".to_owned(), "unknown field `transfr`"),
            (
                format!("bank: {{ {} }}", READ.trim()),
                "bank: `transfer` is missing",
            ),
            (
                "read: { get: /, corrupt: 5xx }".to_owned(),
                "5xx does not prove that a stored value is damaged",
            ),
            (
                "write: { put: /, unreadable: corrupt }".to_owned(),
                "`unreadable` applies only to `read`",
            ),
            (format!("{READ}{READ}"), "duplicate field `read`"),
            (
                format!("{READ}write: {{ put: '/{{key}}' }}\n{TRANSFER}"),
                "`transfer` belongs to bank, but register already uses other functions of bank: write all functions of bank under `bank:`",
            ),
            (
                TRANSFER.replace("{amount}", "{amuont}"),
                "{from}, {to}, {amount}",
            ),
        ] {
            let said = read(&yaml).unwrap_err();
            assert!(said.contains(told) && said.contains("line "), "{said}");
        }
    }

    #[test]
    fn mistakes_in_a_transaction_are_refused() {
        let good = "bank: { transaction: { begin: { post: /, keep: { id: $.id } }, read: { get: '/{id}/{key}' }, \
                    write: { put: /, headers: { t: '{id}' } }, commit: { patch: / } } }";
        assert_eq!(served(good), ["bank"]);
        for (old, new, told) in [
            ("bank", "queue", "belongs under"),
            ("write", "append", "needs `write`"),
            ("commit", "abort", "missing field `commit`"),
            ("id: $", "key: $", "no name for a new placeholder"),
            ("$.id", "'a b'", "neither a JSONPath"),
            ("post: /", "post: '/{id}'", "unknown placeholder {id}"),
            ("'{id}'", "'{di}'", "unknown placeholder {di}"),
            ("patch: /", "patch: /, absent: 404", "only to `read`"),
            ("put: /", "put: /, keep: { at: etag }", "can only renew"),
            (
                "bank: {",
                "rw-register: { txn: { get: / },",
                "never be used",
            ),
        ] {
            let said = read(&good.replace(old, new)).unwrap_err();
            assert!(said.contains(told) && said.contains("line "), "{said}");
        }
    }

    #[test]
    fn every_variable_in_a_header_is_replaced() {
        let path = std::env::var("PATH").unwrap();
        assert_eq!(
            secret("a ${env:PATH}:${env:PATH}"),
            Ok(format!("a {path}:{path}"))
        );
        let unset = secret("${env:PATH}:${env:SCHISM_NO_SUCH_VARIABLE}");
        assert!(
            unset
                .unwrap_err()
                .contains("SCHISM_NO_SUCH_VARIABLE is not set")
        );
    }
}
