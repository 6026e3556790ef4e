//! Reads the requests of the workloads that the adapter's file declares. Which those are is known only when the whole file was read.

use serde_yaml::Value;
use workloads::own::HOW_TO_DECLARE;

use super::{Functions, Ops, PREPARE, Request, RequestSection};
use crate::{json_workload::JsonWorkload, roles::Mistake};

/// Returns whether an entry of `ops` has requests under it, and is not one itself.
pub(super) fn has_requests(entry: &Value) -> bool {
    entry
        .as_mapping()
        .is_some_and(|it| !it.is_empty() && it.values().all(Value::is_mapping))
}

impl Ops {
    /// Gives the declared workloads their requests.
    pub(crate) fn declare(&mut self, declared: &[&'static JsonWorkload]) -> Result<(), Mistake> {
        let is_unknown = |name: &&String| declared.iter().all(|it| it.name != *name);
        if let Some(name) = self.others.keys().find(is_unknown) {
            let why = format!("there is no workload `{name}`; {HOW_TO_DECLARE}");
            return Err((vec!["ops".to_owned(), name.clone()], why));
        }
        for workload in declared {
            let entry = self.others.remove(workload.name).unwrap_or_default();
            let functions = functions(workload, &entry).map_err(|(f, why)| {
                let keys = ["ops", workload.name].into_iter().chain(f);
                (keys.map(str::to_owned).collect(), why)
            })?;
            self.functions.insert(workload.name, functions);
            self.declared.push(workload);
        }
        Ok(())
    }
}

/// Reads the requests of a workload. An error has the function that it is about.
fn functions<'a>(
    workload: &JsonWorkload,
    entry: &'a Value,
) -> Result<Functions, (Option<&'a str>, String)> {
    let (name, mut all) = (workload.name, Functions::new());
    for (written, request) in entry.as_mapping().into_iter().flatten() {
        let at = |why: String| (written.as_str(), why);
        let mut known = workload.functions.iter().chain([&PREPARE]);
        let f = *known.find(|it| written == **it).ok_or_else(|| {
            at(format!(
                "`{}` is not among the `calls` of workloads.{name}: {}",
                written.as_str().unwrap_or_default(),
                workload.functions.join(", ")
            ))
        })?;
        let mut places = Vec::new();
        let calls = workload.own.and_then(|it| it.calls.as_ref());
        if let Some((_, function)) = calls.and_then(|it| it.functions().find(|it| it.0 == f)) {
            places.push("key".to_owned());
            if let Some(members) = function.members() {
                places.extend(["value".to_owned()].into_iter().chain(members));
            }
        }
        // Only the reader of text takes a number where a text is expected, as in `X-Version: 2`.
        let text = serde_yaml::to_string(request).unwrap_or_default();
        let said = serde_yaml::from_str::<RequestSection>(&text)
            .or_else(|_| serde_yaml::from_value(request.clone()))
            .map_err(|e| at(e.to_string()))?;
        // The rules for built-in functions of the same name do not apply.
        let rules_of = if f == PREPARE { PREPARE } else { "" };
        all.insert(f, Request::of(rules_of, said, &places).map_err(at)?);
    }
    match workload.functions.iter().find(|f| !all.contains_key(*f)) {
        Some(f) => Err((
            None,
            format!(
                "`{f}` is missing: each of the `calls` of workloads.{name} needs a request under ops.{name}"
            ),
        )),
        None => Ok(all),
    }
}
