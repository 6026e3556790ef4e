//! The key `outcomes` beside `client`: what the errors of a server mean that only speaks the protocol of the original.

use std::{fmt, sync::LazyLock};

use documented::{Documented, DocumentedFields};
use history::Reason;
use regex::Regex;
use serde::{Deserialize, Deserializer, de};

/// For each client, the codes with which the original refuses a call, but which say too little for another server to be held to
/// that. The other clients already believe only errors that name one refusal.
const CATCH_ALLS: [(&str, &str); 3] = [
    // IllegalOperation and LockTimeout.
    ("mongodb", r"\[(20|24)\]$"),
    // Proxies and other engines give errors of their own as "access denied", "unknown command", "syntax error", "lock wait timeout"
    // and "an option prevents this".
    ("mysql", r"\[(1045|1047|1064|1205|1290)\]$"),
    // A lost link to another server, a lack of resources and a timeout can all come amid a distributed commit. 22000 and 42000 name
    // only a class.
    (
        "postgres",
        r"\[(0800[14]|[24]2000|53...|55P03|57014|57P03)\]$",
    ),
];

/// The redirects that are part of a protocol.
const REDIRECTS: [(&str, &str); 1] = [("redis", "^MOVED ")];

/// The classes of errors that no rule changes. They are no refusal by the server, or come after a part of the call was done.
const SETTLED: [&str; 8] = [
    kit::CORRUPT_VALUE,
    "connection-lost",
    "no-acknowledgement",
    "no-answer",
    "not-replicated",
    "partly-done",
    "strange-answer",
    "too-few-replicas",
];

/// The answers of servers that the clients of PostgreSQL and ZooKeeper count as `connection-lost`. Rules do apply to them.
static ANSWERS: LazyLock<Regex> = LazyLock::new(|| {
    let all = r"\[08...\]$|^(unexpected error code|unimplemented operation|request was throttled|write request is sent to read only)";
    Regex::new(all).expect("the pattern is valid")
});

/// What an error means for its call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Meaning<'a> {
    Fail,
    Info,
    /// It did not happen, and another node should get it. These words may name that node.
    Redirect(&'a str),
}

/// Each key takes a regular expression for the server's error, its code as a number, or a list of them. If several match, `info` wins
/// over `redirect`, and `redirect` over `fail`.
#[derive(Debug, Clone, Default, Deserialize, Documented, DocumentedFields)]
#[serde(
    default,
    deny_unknown_fields,
    expecting = "a map with `fail`, `info` or `redirect`"
)]
pub(crate) struct Rules {
    /// The operation did not happen, and never will.
    fail: Patterns,
    /// The operation may have happened.
    info: Patterns,
    /// The operation did not happen. It goes to the node that the error names, or its group `(?<to>…)`; or else to the next node.
    redirect: Patterns,
    /// The errors that mean nothing certain, whatever the client makes of them.
    #[serde(skip)]
    catch_alls: Patterns,
    /// The errors with which the original server names another node.
    #[serde(skip)]
    usual_redirects: Patterns,
}

impl Rules {
    /// Returns these rules and the usual ones of a client, unless there are none at all.
    pub(super) fn for_client(&self, name: &str) -> Option<Self> {
        let own = |table: &[(&str, &str)]| {
            let rows = table.iter().filter(|row| row.0 == name);
            Patterns(
                rows.map(|row| Regex::new(row.1).expect("the pattern is valid"))
                    .collect(),
            )
        };
        let all = Self {
            catch_alls: own(&CATCH_ALLS),
            usual_redirects: own(&REDIRECTS),
            ..self.clone()
        };
        let lists = [
            &all.fail,
            &all.info,
            &all.redirect,
            &all.catch_alls,
            &all.usual_redirects,
        ];
        lists.iter().any(|it| !it.0.is_empty()).then_some(all)
    }

    /// Returns the meaning of an error, unless the client's own stands.
    pub(super) fn judge<'a>(&self, error: &'a Reason) -> Option<Meaning<'a>> {
        let text = error.detail();
        if error.is_mismatch() || SETTLED.contains(&error.class()) && !ANSWERS.is_match(text) {
            return None;
        }
        let redirect = |list: &Patterns| list.find(text).map(Meaning::Redirect);
        if error.class() == kit::NO_CONNECTION {
            return redirect(&self.redirect);
        }
        let means = |list: &Patterns, meaning| list.find(text).map(|_| meaning);
        means(&self.info, Meaning::Info)
            .or_else(|| redirect(&self.redirect))
            .or_else(|| means(&self.fail, Meaning::Fail))
            .or_else(|| redirect(&self.usual_redirects))
            .or_else(|| means(&self.catch_alls, Meaning::Info))
    }
}

/// Regular expressions. The file has one, or a list. A number stands for a code of the server.
#[derive(Debug, Clone, Default)]
struct Patterns(Vec<Regex>);

impl Patterns {
    /// If a pattern matches, returns its group `to`, or else the whole text.
    fn find<'a>(&self, text: &'a str) -> Option<&'a str> {
        let found = self.0.iter().find_map(|it| it.captures(text))?;
        Some(found.name("to").map_or(text, |it| it.as_str()))
    }
}

impl<'de> Deserialize<'de> for Patterns {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Self::default())
    }
}

impl<'de> de::Visitor<'de> for Patterns {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a regular expression for the server's error, its code, or a list of them")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Self, E> {
        if text.trim().is_empty() {
            return Err(E::custom(
                "the pattern is empty; write words of the server's error",
            ));
        }
        Ok(Self(vec![crate::health::regex(text).map_err(E::custom)?]))
    }

    fn visit_u64<E: de::Error>(self, code: u64) -> Result<Self, E> {
        // The same digits elsewhere in a message may be a key or a value.
        self.visit_str(&format!(r"([\[(]|code:? -?){code}\b\W?$"))
    }

    fn visit_seq<A: de::SeqAccess<'de>>(mut self, mut list: A) -> Result<Self, A::Error> {
        while let Some(Self(more)) = list.next_element()? {
            self.0.extend(more);
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::{Meaning::*, *};

    #[test]
    fn a_catch_all_is_unknown_unless_the_file_knows_better() {
        let all = "{ fail: ., info: maybe, redirect: 'ask (?<to>.*)' }";
        for (client, yaml, class, text, meaning) in [
            ("postgres", "{}", "canceled", "timeout [57014]", Some(Info)),
            ("postgres", "{}", "deadlock", "on 57014 [40P01]", None),
            (
                "postgres",
                "fail: 57014",
                "canceled",
                "x [57014]",
                Some(Fail),
            ),
            (
                "postgres",
                "fail: 57014",
                "error",
                "key 57014 [XX000]",
                None,
            ),
            (
                "mysql",
                "{}",
                "bad-statement",
                "rpc failed [1064]",
                Some(Info),
            ),
            ("mysql", "{}", "deadlock", "x [1213]", None),
            ("mongodb", "{}", "locked", "x [24]", Some(Info)),
            (
                "etcd",
                "fail: [9]",
                "server-error",
                "x (gRPC code 9)",
                Some(Fail),
            ),
            (
                "redis",
                "{}",
                "moved",
                "MOVED a:1",
                Some(Redirect("MOVED a:1")),
            ),
            ("redis", "fail: MOVED", "moved", "MOVED a:1", Some(Fail)),
            ("nats", all, "error", "n1: ask n2", Some(Redirect("n2"))),
            ("nats", all, "error", "maybe ask n2", Some(Info)),
            ("nats", "fail: 10008", "error", "x (10008)", Some(Fail)),
            (
                "zookeeper",
                all,
                "connection-lost",
                "unimplemented operation",
                Some(Fail),
            ),
            ("zookeeper", all, "connection-lost", "session expired", None),
            ("redis", all, "partly-done", "ask n2", None),
            ("redis", all, "connection-lost", "reset", None),
            ("redis", all, kit::NO_CONNECTION, "maybe", None),
            ("redis", all, kit::CORRUPT_VALUE, "ask n2", None),
        ] {
            let rules: Rules = serde_yaml::from_str(yaml).unwrap();
            let error = Reason::with_detail(class, text);
            assert_eq!(
                rules.for_client(client).unwrap().judge(&error),
                meaning,
                "{error}"
            );
        }
    }
}
