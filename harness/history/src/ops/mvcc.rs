//! A key-value store with revisions, as etcd has it. Each call that changes keys gets the next revision, and old revisions can be read
//! until they are compacted. A range of keys includes both of its ends.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::json::{parse, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// A store that starts without keys.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Mvcc;

/// A call to the store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum MvccCall {
    /// Sets a key, until the lease ends if there is one. Finds the entry that the key had.
    Put {
        key: i64,
        value: i64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        lease: Option<i64>,
    },
    /// Deletes keys. Finds the entries that they had.
    DeleteRange { from: i64, to: i64 },
    /// Finds the entries of keys, now or at an earlier revision.
    Range {
        from: i64,
        to: i64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revision: Option<i64>,
    },
    /// Reads a key. If it was last changed at the revision `changed`, or is absent and that is 0, also makes the calls `then`, which
    /// are of the three kinds above. All that is one transaction.
    CommitIf {
        key: i64,
        changed: i64,
        then: Vec<MvccCall>,
    },
    /// Discards the states before a revision.
    Compact { revision: i64 },
    /// Creates a lease that ends after this time.
    Grant { lease: i64, seconds: i64 },
    /// Ends a lease, and deletes its keys.
    Revoke { lease: i64 },
    /// Watches keys for a moment, from a revision on. Finds the first changes.
    Follow { from: i64, to: i64, revision: i64 },
}

/// The answer of the store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct MvccReturn {
    /// Why the store refused the call, which then has no effect. The fields after the next then mean nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<MvccRefusal>,
    /// After a refusal, the revision to which the store says that it was compacted. It may have done that by itself, or for an operator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compacted: Option<i64>,
    /// The revision of the store after the call.
    pub revision: i64,
    /// Whether the condition of a transaction was true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held: Option<bool>,
    /// What the call found. A transaction has a list for the key of its condition, and one for each call that it made.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub found: Vec<Vec<MvccEntry>>,
}

/// The reason why a store refuses a call that it has understood.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MvccRefusal {
    /// The revision was compacted.
    Compacted,
    /// The revision is still to come.
    Future,
    /// The lease does not exist.
    NoLease,
    /// The transaction would change a key twice.
    Twice,
}

/// The state of a key, or a change of it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MvccEntry {
    /// The key.
    pub key: i64,
    /// The value. A change without one is a deletion.
    pub value: Option<i64>,
    /// The revision of the last change.
    pub changed: i64,
    /// The revision that created the key.
    #[serde(default)]
    pub created: i64,
    /// The number of puts since then, with that one.
    #[serde(default)]
    pub version: i64,
    /// The lease with which the key ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lease: Option<i64>,
}

impl MvccCall {
    /// Returns the puts, deletes and ranges that the call consists of.
    pub fn steps(&self) -> &[Self] {
        match self {
            Self::CommitIf { then, .. } => then,
            Self::Put { .. } | Self::DeleteRange { .. } | Self::Range { .. } => {
                std::slice::from_ref(self)
            }
            _ => &[],
        }
    }

    /// Returns the lowest and the highest key that the call finds, if it finds keys.
    pub const fn keys(&self) -> Option<(i64, i64)> {
        match *self {
            Self::Put { key, .. } | Self::CommitIf { key, .. } => Some((key, key)),
            Self::DeleteRange { from, to }
            | Self::Range { from, to, .. }
            | Self::Follow { from, to, .. } => Some((from, to)),
            _ => None,
        }
    }

    /// Returns the revision that the call itself needs. Those of a transaction are in its [steps](Self::steps).
    pub fn needed_revision(&self) -> Option<i64> {
        match *self {
            Self::Range { revision, .. } => revision,
            Self::Compact { revision } | Self::Follow { revision, .. } => Some(revision),
            _ => None,
        }
    }

    /// Returns whether the call puts a key that it also puts or deletes in another step. A store must refuse it.
    pub fn changes_twice(&self) -> bool {
        let touches = |step: &&Self, key| {
            !matches!(step, Self::Range { .. })
                && step
                    .keys()
                    .is_some_and(|(from, to)| (from..=to).contains(&key))
        };
        self.steps().iter().any(|step| match step {
            Self::Put { key, .. } => self.steps().iter().filter(|it| touches(it, *key)).count() > 1,
            _ => false,
        })
    }
}

impl Operation for Mvcc {
    type Call = MvccCall;
    type Return = MvccReturn;
}

impl Mvcc {
    /// The names of the functions.
    pub const FUNCTIONS: [&str; 8] = [
        "put",
        "delete-range",
        "range",
        "commit-if",
        "compact",
        "grant",
        "revoke",
        "follow",
    ];
}

impl Codec for Mvcc {
    fn encode_call(call: &MvccCall) -> Fields {
        let (f, tagged) = (Self::name(call), text(call));
        // Serde writes `{"F":VALUE}`.
        let value = tagged[f.len() + 4..tagged.len() - 1].to_owned();
        Fields {
            f,
            key: None,
            value: Some(value),
        }
    }

    fn encode_return(_: &MvccCall, ret: &MvccReturn) -> Option<String> {
        Some(text(ret))
    }

    fn decode_call(f: &str, _: Option<Key>, value: Option<&RawValue>) -> Result<MvccCall, String> {
        if !Self::FUNCTIONS.contains(&f) {
            return Err(unknown(
                "a store with revisions",
                f,
                &Self::FUNCTIONS.join(", "),
            ));
        }
        let value = value.ok_or_else(|| format!("{f} needs a \"value\""))?.get();
        let call = serde_json::from_str::<MvccCall>(&format!("{{\"{f}\":{value}}}")).ok();
        let is_plain = |step: &MvccCall| step.steps() == std::slice::from_ref(step);
        let call = call.filter(|call| call.steps().iter().all(is_plain));
        call.ok_or_else(|| format!("{f} cannot have the value {value}"))
    }

    fn decode_return(call: &MvccCall, value: Option<&RawValue>) -> Result<MvccReturn, String> {
        let f = Self::name(call);
        let ret: MvccReturn = parse(f, value)?;
        let lists = match (call, ret.held) {
            _ if ret.refused.is_some() => return Ok(ret),
            (MvccCall::CommitIf { then, .. }, Some(held)) => 1 + usize::from(held) * then.len(),
            (MvccCall::CommitIf { .. }, None) => {
                return Err(format!("the result of {f} needs \"held\""));
            }
            _ => usize::from(call.keys().is_some()),
        };
        match ret.found.len() == lists {
            true => Ok(ret),
            false => Err(format!(
                "the result of this {f} needs {lists} lists in \"found\""
            )),
        }
    }

    fn takes_key(_: &str) -> bool {
        false
    }

    fn key(_: &MvccCall) -> Option<&Key> {
        None
    }

    fn name(call: &MvccCall) -> &'static str {
        Self::FUNCTIONS[match call {
            MvccCall::Put { .. } => 0,
            MvccCall::DeleteRange { .. } => 1,
            MvccCall::Range { .. } => 2,
            MvccCall::CommitIf { .. } => 3,
            MvccCall::Compact { .. } => 4,
            MvccCall::Grant { .. } => 5,
            MvccCall::Revoke { .. } => 6,
            MvccCall::Follow { .. } => 7,
        }]
    }

    fn describe_call(call: &MvccCall) -> String {
        match call {
            MvccCall::Put {
                key,
                value,
                lease: None,
            } => format!("put {key}={value}"),
            MvccCall::Put {
                key,
                value,
                lease: Some(lease),
            } => format!("put {key}={value} with lease {lease}"),
            MvccCall::DeleteRange { from, to } => format!("delete keys {from} to {to}"),
            MvccCall::Range {
                from,
                to,
                revision: None,
            } => format!("read keys {from} to {to}"),
            MvccCall::Range {
                from,
                to,
                revision: Some(at),
            } => format!("read keys {from} to {to} at revision {at}"),
            MvccCall::CommitIf { key, changed, then } => {
                let then = Vec::from_iter(then.iter().map(Self::describe_call)).join(", ");
                format!("commit ({then}) if key {key} is of revision {changed}")
            }
            MvccCall::Compact { revision } => format!("compact to revision {revision}"),
            MvccCall::Grant { lease, seconds } => format!("grant lease {lease} for {seconds} s"),
            MvccCall::Revoke { lease } => format!("revoke lease {lease}"),
            MvccCall::Follow { from, to, revision } => {
                format!("watch keys {from} to {to} from revision {revision}")
            }
        }
    }

    fn describe(call: &MvccCall, ret: &MvccReturn) -> String {
        let call = Self::describe_call(call);
        if let Some(why) = ret.refused {
            return format!("{call} → refused: {}", text(&why).trim_matches('"'));
        }
        let entries = ret.found.iter().flatten().map(
            |MvccEntry {
                 key,
                 value,
                 changed,
                 ..
             }| match value {
                Some(value) => format!(" {key}={value}@{changed}"),
                None => format!(" {key} deleted@{changed}"),
            },
        );
        let held = if ret.held == Some(false) {
            " not committed,"
        } else {
            ""
        };
        format!(
            "{call} →{held} revision {}{}",
            ret.revision,
            String::from_iter(entries)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_round_trip_and_transactions_do_not_nest() {
        let put = MvccCall::Put {
            key: 1,
            value: 7,
            lease: Some(2),
        };
        let then = vec![put.clone(), MvccCall::DeleteRange { from: 0, to: 1 }];
        let both = MvccCall::CommitIf {
            key: 1,
            changed: 0,
            then,
        };
        assert!(both.changes_twice() && !put.changes_twice());
        let found = vec![vec![MvccEntry::default()]];
        let ret = MvccReturn {
            found,
            ..MvccReturn::default()
        };
        there_and_back::<Mvcc>(&put, &ret);
        there_and_back::<Mvcc>(
            &both,
            &MvccReturn {
                held: Some(false),
                ..ret
            },
        );
        let nested = r#"{"key":1,"changed":0,"then":[{"compact":{"revision":1}}]}"#;
        assert!(refused::<Mvcc>("commit-if", Some(nested)).contains("cannot have the value"));
        assert!(refused::<Mvcc>("get", None).contains("has no operation"));
    }
}
