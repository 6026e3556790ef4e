//! Decides which data the requests of a workload can reach: only that of the run, or also that of others; many objects, or only one.

use crate::{
    AdapterFile, Means, Ops,
    ops::{PREPARE, Request},
};

/// The workloads whose calls each name an object by a key, and that can also do with a single object.
const ONE_WILL_DO: [&str; 4] = ["register", "set-full", "counter", "queue"];
/// Those that need several objects.
const MANY: [&str; 5] = ["lock", "monotonic", "consumers", "job", "write-skew"];
/// The functions that name no stored data.
const WITHOUT_DATA: [&str; 3] = ["generate", "echo", "leader"];

impl Ops {
    /// Returns the requests of a workload's calls, by function.
    fn calls(&self, workload: &str) -> impl Iterator<Item = (&&'static str, &Request)> {
        let all = self.of(workload).into_iter().flatten();
        all.filter(|it| *it.0 != PREPARE)
    }

    /// Returns whether the server has only one object for a workload, because a request does not say which key it means.
    pub(crate) fn has_one_object(&self, workload: &str) -> bool {
        match self.is_declared(workload) {
            true => !self.calls(workload).any(|it| it.1.has("key")),
            false => {
                ONE_WILL_DO.contains(&workload) && self.calls(workload).any(|it| !it.1.has("key"))
            }
        }
    }

    /// Returns the functions of a workload whose requests may reach data that is not the run's.
    fn unconfined(&self, workload: &str) -> Vec<&'static str> {
        let is_declared = self.is_declared(workload);
        let has_keys = ONE_WILL_DO.contains(&workload) || MANY.contains(&workload) || is_declared;
        let is_open = |(f, request): &(&&'static str, &Request)| {
            let by_key = has_keys && **f != PREPARE && request.has("key");
            !(by_key || request.has("space") || WITHOUT_DATA.contains(f) && !is_declared)
        };
        // The keys of a transaction are the same in every run. Its `begin` may choose the space for all steps.
        let steps = self.transaction(workload);
        let steps = steps.filter(|it| !it["begin"].has("space")).into_iter();
        let steps = steps
            .flatten()
            .filter(|it| ["read", "write", "append"].contains(it.0));
        let all = self.of(workload).into_iter().flatten().chain(steps);
        all.filter(is_open).map(|it| *it.0).collect()
    }
}

impl AdapterFile {
    fn ops(&self) -> Option<&Ops> {
        match &self.means {
            Means::Http { ops, .. } => Some(ops),
            Means::Stdio(_) => None,
        }
    }

    /// Returns whether the server has only one object for a workload.
    pub(crate) fn has_one_object(&self, workload: &str) -> bool {
        self.ops().is_some_and(|it| it.has_one_object(workload))
    }

    /// Returns whether the preparation for a workload may reach data that is not schism's.
    pub fn prepares_others_data(&self, workload: &str) -> bool {
        (self.ops()).is_some_and(|it| it.unconfined(workload).contains(&PREPARE))
    }

    /// Returns why a workload must not run, if that is so. A server `is_running` if schism did not start it, so that it may have
    /// other data. What a program does with its space cannot be seen.
    pub fn refusal(&self, workload: &str, is_running: bool) -> Option<String> {
        let (ops, name) = (self.ops()?, &self.name);
        let unconfined = ops.unconfined(workload);
        if is_running && !unconfined.is_empty() {
            return Some(format!(
                "{name}: the workload {workload} could change or take data that is not its own, because the server was not started by schism \
                 and these requests lack {{space}}: {}. Put {{space}} into them, or let schism start a server of its own, with `launch` and \
                 --lab; nothing was changed",
                unconfined.join(", ")
            ));
        }
        (MANY.contains(&workload) && !ops.calls(workload).any(|it| it.1.has("key"))).then(|| {
            format!("{name}: the workload {workload} uses many objects, but none of its requests has {{key}} to tell them apart")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json_workload::JsonWorkload;

    fn ops(yaml: &str) -> (Ops, &'static str) {
        let ops: Ops = serde_yaml::from_str(yaml).unwrap();
        let workload = ops.workloads()[0];
        (ops, workload)
    }

    #[test]
    fn only_a_space_or_the_key_of_the_call_confines_a_request() {
        let steps = |begin: &str, read: &str| {
            format!(
                "rw-register: {{ transaction: {{ begin: {{ post: '/{begin}' }}, read: {{ get: '/{read}/{{key}}' }}, \
                 write: {{ put: '/{{key}}', headers: {{ db: '{read}' }} }}, commit: {{ post: / }} }} }}"
            )
        };
        let queue = |to: &str, from: &str| {
            format!("{{ enqueue: {{ post: '/{to}' }}, dequeue: {{ post: '/{from}' }} }}")
        };
        for (yaml, open) in [
            (queue("jobs", "jobs"), &["dequeue", "enqueue"][..]),
            (queue("{space}", "any"), &["dequeue"]),
            (queue("{space}", "{space}"), &[]),
            (queue("{key}", "{key}"), &[]),
            (
                queue("{key}", "{key}").replacen('{', "{ prepare: { post: /reset },", 1),
                &["prepare"],
            ),
            (
                "txn: { post: '/{key}', json: '{value}' }".to_owned(),
                &["txn"],
            ),
            ("generate: { post: /ids }".to_owned(), &[]),
            (steps("", "a"), &["read", "write"]),
            (steps("{space}", "a"), &[]),
            (steps("", "{space}"), &[]),
        ] {
            let (ops, workload) = ops(&yaml);
            assert_eq!(ops.unconfined(workload), open, "{yaml}");
        }
    }

    #[test]
    fn a_request_without_a_key_leaves_one_object() {
        for (read, is_one) in [("/{key}", false), ("/{space}", true)] {
            let (ops, workload) = ops(&format!(
                "{{ read: {{ get: '{read}' }}, write: {{ put: '/{{key}}' }} }}"
            ));
            assert_eq!(ops.has_one_object(workload), is_one);
        }
        for name in ONE_WILL_DO.iter().chain(&MANY) {
            assert_eq!(JsonWorkload::named(name).unwrap().name, *name);
        }
    }
}
