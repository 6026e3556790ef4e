//! Defines and verifies certificates, which prove that a history is linearizable. The verifier shares no code with the
//! algorithms that find the certificates, except for the model.
//!
//! A history is linearizable if and only if the calls on each object have an order that the model allows and that respects real
//! time. The order must contain every call that succeeded, and may contain any of the calls of unknown outcome. A [`Certificate`]
//! consists of one such order per object. The verifier replays each order on the model, which takes O(n) steps for n calls.
//!
//! The format is versioned JSON:
//!
//! ```text
//! {"version":1,"model":"fifo-queue","initial":null,"objects":[{"keys":[7],"calls":[0,2,5,[5,1]]}]}
//! ```
//!
//! An entry of `calls` names a call by the position of its invocation in the history. A recorded call can stand for several calls
//! of the model, its *parts*: for example, a drain of a queue stands for several dequeues. Above, `5` is the first part of the
//! recorded call at position 5, and `[5,1]` is its second part. A call of unknown outcome took effect if and only if it is listed
//! in `calls`.

use history::{History, Index, Key, Operation, Outcome, Span};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::{object::Object, prepare::FastMap};

/// The version of the format.
pub(crate) const VERSION: u32 = 1;

/// An order of the calls of a history, for each object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The version of the format: `VERSION`.
    pub version: u32,
    /// The name of the model.
    pub model: String,
    /// The initial state of the objects: see [`Object::initially`].
    pub initial: Option<i64>,
    /// The order of each object.
    pub objects: Vec<Order>,
}

/// The order of the calls on one object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// The keys of the object. Empty if the calls have no keys.
    pub keys: Vec<Key>,
    /// The calls, in the order in which they took effect.
    pub calls: Vec<Placed>,
}

/// A call in an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Placed {
    /// The recorded call that began at this event, or its first part if the call has several parts.
    Call(Index),
    /// A later part of the recorded call that began at this event. The number of the part is at least 1, because part 0 is a
    /// [`Placed::Call`].
    Part(Index, u32),
}

impl Placed {
    /// Returns the entry for one part of a recorded call. `call` is the event at which the recorded call began, and `part` counts
    /// from 0.
    pub fn new(call: Index, part: u32) -> Self {
        match part {
            0 => Self::Call(call),
            part => Self::Part(call, part),
        }
    }

    fn parts(self) -> (Index, u32) {
        match self {
            Self::Call(call) => (call, 0),
            Self::Part(call, part) => (call, part),
        }
    }
}

/// The reason why a certificate does not prove a history linearizable.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The certificate has another version.
    #[error("the certificate has version {0}, but this program reads version {VERSION}")]
    Version(u32),
    /// The certificate is about another model.
    #[error(
        "the certificate is for a {found} with initial state {initial:?}, not for the {expected} being checked"
    )]
    Model {
        /// The model of the certificate.
        found: String,
        /// The initial state in the certificate.
        initial: Option<i64>,
        /// The expected model.
        expected: &'static str,
    },
    /// Two orders have the same key.
    #[error("key {0} has two orders")]
    SharedKey(Key),
    /// The history does not have this call.
    #[error("no operation begins at event {}", .0.0)]
    NoCall(Index),
    /// This call certainly did not happen.
    #[error("the operation at event {} failed", .0.0)]
    Failed(Index),
    /// This call belongs to another object.
    #[error("the operation at event {} is listed in the order for other keys", .0.0)]
    Elsewhere(Index),
    /// This call occurs twice.
    #[error("the operation at event {} appears twice", .0.0)]
    Twice(Index),
    /// This call succeeded, but the certificate lacks the call or one of its parts.
    #[error("the operation at event {} succeeded, but is missing from the certificate", .0.0)]
    Missing(Index),
    /// The order contradicts real time: the call `late` ended before the call `early` began, but the order puts `early` first.
    #[error("the operation at event {} ended before the one at event {} began, but comes after it", late.0, early.0)]
    RealTime {
        /// The call that began later, but comes first in the order.
        early: Index,
        /// The call that ended earlier, but comes later in the order.
        late: Index,
    },
    /// The model does not allow this call at its position.
    #[error("the model does not allow the operation at event {} after those before it", .0.0)]
    Impossible(Index),
    /// A model of the user's failed, for this reason.
    #[error("{0}")]
    NoAnswer(String),
}

impl Certificate {
    pub(super) fn new(model: &str, initial: Option<i64>, objects: Vec<Order>) -> Self {
        Self {
            version: VERSION,
            model: model.to_owned(),
            initial,
            objects,
        }
    }
}

/// Verifies a certificate. Succeeds if it proves that the history is linearizable with respect to the model `M`.
pub(crate) fn verify<M: Object>(
    history: &History<M::Recorded>,
    initial: Option<i64>,
    certificate: &Certificate,
) -> Result<(), Refusal> {
    let model = Replay::<M::Recorded, M> {
        name: M::NAME,
        initial,
        first: M::initially(initial),
        keys: M::keys,
        parts: |span| M::asked(span, 0).len(),
    };
    let step = |state: &M, span: &Span<M::Recorded>, peers, part| {
        let (call, ret) = M::asked(span, peers).into_iter().nth(part)?;
        state.step(&call, ret.as_ref())
    };
    replay(history, &model, step, certificate)
}

/// What [`replay`] must know about a model. The functions are those of [`Object`].
pub(super) struct Replay<O: Operation, S> {
    pub(super) name: &'static str,
    pub(super) initial: Option<i64>,
    /// The initial state.
    pub(super) first: S,
    pub(super) keys: for<'a> fn(&'a O::Call, &mut dyn FnMut(&'a Key)),
    /// The number of parts of a call that succeeded.
    pub(super) parts: fn(&Span<O>) -> usize,
}

/// Verifies a certificate. `step` gets a state, a call, the number of calls on its object and a part, and returns the next state.
pub(super) fn replay<O: Operation, S: Clone>(
    history: &History<O>,
    model: &Replay<O, S>,
    mut step: impl FnMut(&S, &Span<O>, usize, usize) -> Option<S>,
    certificate: &Certificate,
) -> Result<(), Refusal> {
    if certificate.version != VERSION {
        return Err(Refusal::Version(certificate.version));
    }
    if certificate.model != model.name || certificate.initial != model.initial {
        return Err(Refusal::Model {
            found: certificate.model.clone(),
            initial: certificate.initial,
            expected: model.name,
        });
    }
    let spans = history.spans();
    let mut owner: FastMap<&Key, usize> = FastMap::default();
    for (number, order) in certificate.objects.iter().enumerate() {
        for key in &order.keys {
            if owner
                .insert(key, number)
                .is_some_and(|other| other != number)
            {
                return Err(Refusal::SharedKey(key.clone()));
            }
        }
    }
    let keyless = certificate
        .objects
        .iter()
        .position(|order| order.keys.is_empty());
    // Returns the object to which all keys of a call belong, if there is one. A call without keys belongs to the keyless object.
    let object = |at: usize| {
        let (mut found, mut all) = (None, true);
        (model.keys)(&spans[at].call, &mut |key| {
            let one = owner.get(key).copied();
            all &= one.is_some() && found.is_none_or(|other| one == Some(other));
            found = one;
        });
        found.or(keyless).filter(|_| all)
    };
    // Count the calls on each object. A drain of unknown outcome may have taken at most this many messages.
    let mut peers = vec![0; certificate.objects.len()];
    let objects: Vec<Option<usize>> = (0..spans.len()).map(object).collect();
    for (span, object) in spans.iter().zip(&objects) {
        if let (false, Some(object)) = (matches!(span.outcome, Outcome::Fail(_)), object) {
            peers[*object] += 1;
        }
    }
    // Copy the positions of the invocations, so that the binary searches touch far less memory than they would in `spans`.
    let invoked: Vec<Index> = spans.iter().map(|span| span.invoked).collect();
    let mut placed: Vec<SmallVec<u32, 2>> = vec![SmallVec::new(); spans.len()];
    for (number, order) in certificate.objects.iter().enumerate() {
        let mut state = model.first.clone();
        let mut latest = Index(0);
        for (index, part) in order.calls.iter().map(|call| call.parts()) {
            let found = invoked.binary_search(&index);
            let at = found.map_err(|_| Refusal::NoCall(index))?;
            let span = &spans[at];
            if matches!(span.outcome, Outcome::Fail(_)) {
                return Err(Refusal::Failed(index));
            }
            if objects[at] != Some(number) {
                return Err(Refusal::Elsewhere(index));
            }
            if placed[at].contains(&part) {
                return Err(Refusal::Twice(index));
            }
            placed[at].push(part);
            let ended = matches!(span.outcome, Outcome::Ok(_)).then_some(span.completed);
            if ended.flatten().is_some_and(|end| end < latest) {
                return Err(Refusal::RealTime {
                    early: latest,
                    late: index,
                });
            }
            latest = latest.max(index);
            let next = step(&state, span, peers[number], part as usize);
            state = next.ok_or(Refusal::Impossible(index))?;
        }
    }
    for (at, span) in spans.iter().enumerate() {
        let ended = matches!(span.outcome, Outcome::Ok(_)) && span.completed.is_some();
        if ended && placed[at].len() != (model.parts)(span) {
            return Err(Refusal::Missing(span.invoked));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use history::{dsl, ops::Queue};

    use super::*;
    use crate::{
        Budget,
        linear::{Judge, LinearizableAs, models::Fifo},
    };

    const DRAWING: &str = "
        p0: |-enqueue 7 1-|   |-enqueue 7 2-|
        p1: |-enqueue 7 3 info-|
        p2: |-enqueue 7 9 fail-|
        p3:                                   |-drain 7 -> [1,2,3]-|
        p4: |-enqueue 8 1-|";

    fn history() -> History<Queue> {
        dsl::parse(DRAWING).expect("a drawing")
    }

    fn certificate() -> Certificate {
        let checker = LinearizableAs::<Fifo>::default();
        let found = checker.certify(&history(), Budget::default());
        found.expect("there is an order")
    }

    fn refused(change: impl FnOnce(&mut Certificate)) -> Option<Refusal> {
        let mut changed = certificate();
        change(&mut changed);
        verify::<Fifo>(&history(), None, &changed).err()
    }

    #[test]
    fn a_certificate_is_written_as_the_format_says() {
        let text = serde_json::to_string(&certificate()).expect("JSON");
        let expected = r#"{"version":1,"model":"fifo-queue","initial":null,"objects":[{"keys":[7],"calls":[1,0,6,[10,2],10,[10,1],[10,3]]},{"keys":[8],"calls":[3]}]}"#;
        assert_eq!(text, expected);
        assert_eq!(refused(|_| ()), None);
    }

    #[test]
    fn each_corruption_of_a_certificate_is_refused_with_its_reason() {
        let index = |n| Index(n);
        let calls =
            |c: &mut Certificate, change: fn(&mut Vec<Placed>)| change(&mut c.objects[0].calls);
        type Case = (&'static str, Option<Refusal>, Refusal);
        let cases: [Case; 11] = [
            ("version", refused(|c| c.version = 2), Refusal::Version(2)),
            (
                "model",
                refused(|c| c.model = "stack".to_owned()),
                Refusal::Model {
                    found: "stack".to_owned(),
                    initial: None,
                    expected: "fifo-queue",
                },
            ),
            (
                "keys",
                refused(|c| c.objects[1].keys = vec![Key::Int(7)]),
                Refusal::SharedKey(Key::Int(7)),
            ),
            (
                "no operation",
                refused(|c| calls(c, |all| all.push(Placed::Call(Index(4))))),
                Refusal::NoCall(index(4)),
            ),
            (
                "failed",
                refused(|c| calls(c, |all| all.push(Placed::Call(Index(2))))),
                Refusal::Failed(index(2)),
            ),
            (
                "elsewhere",
                refused(|c| calls(c, |all| all.push(Placed::Call(Index(3))))),
                Refusal::Elsewhere(index(3)),
            ),
            (
                "twice",
                refused(|c| calls(c, |all| all.push(Placed::Call(Index(0))))),
                Refusal::Twice(index(0)),
            ),
            (
                "a part is missing",
                refused(|c| calls(c, |all| all.truncate(6))),
                Refusal::Missing(index(10)),
            ),
            (
                "dropped",
                refused(|c| c.objects[1].calls.clear()),
                Refusal::Missing(index(3)),
            ),
            (
                "swapped, against real time",
                refused(|c| calls(c, |all| all.swap(1, 2))),
                Refusal::RealTime {
                    early: index(6),
                    late: index(0),
                },
            ),
            (
                "swapped, against the model",
                refused(|c| calls(c, |all| all.swap(0, 1))),
                Refusal::Impossible(index(10)),
            ),
        ];
        for (what, found, expected) in cases {
            assert_eq!(found, Some(expected), "{what}");
        }
    }

    #[test]
    fn a_certificate_is_refused_for_another_history() {
        let other = dsl::parse::<Queue>("p0: |-enqueue 7 1-|").expect("a drawing");
        let refused = verify::<Fifo>(&other, None, &certificate());
        assert_eq!(refused, Err(Refusal::NoCall(Index(1))));
    }
}
