//! Parses the key `transaction` of a workload in `ops`: the requests from which schism makes each call.

use std::collections::BTreeMap;

use documented::{Documented, DocumentedFields};
use reqwest::header::{HeaderMap, HeaderName};
use serde::Deserialize;
use serde_json::Value;
use serde_json_path::JsonPath;
use workloads::{Banks, ListAppend, RwRegister, Workload as _};

use super::{Functions, Request, RequestSection, secret};
use crate::template::Template;

pub(super) const TRANSACTION: &str = "transaction";
pub(super) const MISPLACED: &str =
    "`transaction` belongs under `list-append:`, `rw-register:` or `bank:`";

/// Under `list-append`, `rw-register` or `bank` in `ops`. Its requests make the operations that have no request of their own. Any error
/// before the commit is `fail`.
#[derive(Deserialize, Documented, DocumentedFields)]
#[serde(
    deny_unknown_fields,
    expecting = "a map with `begin`, `read`, `write` and `commit`"
)]
pub(crate) struct Section {
    /// Begins a transaction.
    begin: RequestSection,
    /// Reads `{key}`.
    read: RequestSection,
    /// Sets `{key}` to `{value}`.
    write: Option<RequestSection>,
    /// For `list-append`, in place of `write`: adds `{value}` to the list at `{key}`.
    append: Option<RequestSection>,
    /// Commits. Its `mismatch` and `outcomes` say how the operation ended.
    commit: RequestSection,
    /// Optional. It is sent after any error, and its answer is ignored.
    abort: Option<RequestSection>,
}

/// The place of a value in an answer that later requests need.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) enum Kept {
    Json(JsonPath),
    Header(HeaderName),
}

impl TryFrom<String> for Kept {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        let kept = match text.starts_with('$') {
            true => JsonPath::parse(&text).ok().map(Self::Json),
            false => text.parse().ok().map(Self::Header),
        };
        kept.ok_or_else(|| format!("{text:?} is neither a JSONPath nor the name of a header"))
    }
}

impl Kept {
    /// Returns the value, if the answer has it.
    pub(crate) fn find(&self, headers: &HeaderMap, body: &str) -> Option<Value> {
        match self {
            Self::Header(name) => Some(headers.get(name)?.to_str().ok()?.into()),
            Self::Json(path) => {
                let body = serde_json::from_str(body).ok()?;
                let found = path.query(&body).exactly_one().ok();
                found.filter(|it| !it.is_null()).cloned()
            }
        }
    }
}

impl Section {
    /// Returns the requests by their keys.
    pub(super) fn steps(self, workload: &str) -> Result<Functions, String> {
        match (workload, &self.write, &self.append) {
            (ListAppend::NAME, None, Some(_))
            | (ListAppend::NAME | RwRegister::NAME | Banks::NAME, Some(_), None) => {}
            (ListAppend::NAME, ..) => {
                return Err("`transaction` needs either `append` or `write`".to_owned());
            }
            (RwRegister::NAME | Banks::NAME, ..) => {
                return Err("`transaction` needs `write`, and no `append`".to_owned());
            }
            _ => return Err(MISPLACED.to_owned()),
        }
        let kept = Vec::from_iter(self.begin.keep.keys().cloned());
        let is_free =
            |name: &str| Template::is_name(name) && !["key", "value", "space"].contains(&name);
        if let Some(name) = kept.iter().find(|it| !is_free(it)) {
            return Err(format!(
                "transaction.begin: `keep`: {name:?} is no name for a new placeholder; use lowercase letters, as in id"
            ));
        }
        let all: [(_, _, &[&str]); 6] = [
            ("begin", Some(self.begin), &[]),
            ("read", Some(self.read), &["key"]),
            ("write", self.write, &["key", "value"]),
            ("append", self.append, &["key", "value"]),
            ("commit", Some(self.commit), &[]),
            ("abort", self.abort, &[]),
        ];
        let mut steps = BTreeMap::new();
        for (f, said, own) in all {
            if let Some(said) = said {
                steps.insert(
                    f,
                    step(f, said, own, &kept).map_err(|why| format!("transaction.{f}: {why}"))?,
                );
            }
        }
        Ok(steps)
    }
}

fn step(
    f: &str,
    mut said: RequestSection,
    own: &[&str],
    kept: &[String],
) -> Result<Request, String> {
    let keep = std::mem::take(&mut said.keep);
    if let Some(name) = keep.keys().find(|it| !kept.contains(it)) {
        return Err(format!(
            "`keep` can only renew a value that `begin` keeps, and {name} is none"
        ));
    }
    let earlier = kept.iter().map(String::as_str).filter(|_| f != "begin");
    let mut known = Vec::from_iter(own.iter().copied().chain(earlier));
    let places = Vec::from_iter(known.iter().map(ToString::to_string));
    known.push("space");
    let mut filled = Vec::new();
    for (name, text) in &said.headers {
        match Template::scan(text, &known, true) {
            (_, Some(why)) => return Err(format!("{name}: {why}")),
            (it, None) if it.has_places() => {
                filled.push((name.clone(), Template::scan(&secret(text)?, &known, true).0))
            }
            _ => {}
        }
    }
    // Only a read returns a value.
    let mut request = Request::of(if f == "read" { f } else { "write" }, said, &places)?;
    for (name, _) in &filled {
        request.headers.remove(name);
    }
    Ok(Request {
        keep,
        filled,
        ..request
    })
}
