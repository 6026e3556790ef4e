//! The models that `--model` can select for a check of linearizability. They have the same names as in `checkers::linear::models`.

use checkers::linear::{
    Judge, LinearizableAs, Object,
    models::{
        Bag, Cells, Count, Elements, FencedMutex, Fifo, LastInFirstOut, LeastFirst, Membership,
        Mutex, Offsets, OwnerMutex, Permits, ReentrantMutex, Text, VersionedRegister,
    },
};
use exit::Failure;
use workloads::reading::{Assumed, Import, cells, objects, sets, strings, versions};

use super::{
    DynWorkload, Initial, Reading,
    typed::{From, Opening, linearizable},
};

/// All models except `register` and `cas-register`. The register workload handles those two.
pub(crate) static MODELS: [DynWorkload; 17] = [
    model("append-list", |from, how| open::<Cells>(from, how, cells)),
    model("counter", |from, how| open::<Count>(from, how, objects)),
    model("fenced-mutex", |from, how| {
        open::<FencedMutex>(from, how, objects)
    }),
    model("fifo-queue", |from, how| open::<Fifo>(from, how, objects)),
    // schism can tell from a history file that this model applies. Porcupine's key-value histories use this set of functions, and
    // no workload uses the same set.
    DynWorkload {
        functions: &["get", "put", "append"],
        fits: |shape| shape.has("get") && (shape.has("put") || shape.has("append")),
        ..model("kv-append", |from, how| open::<Text>(from, how, strings))
    },
    model("log", |from, how| open::<Offsets>(from, how, objects)),
    model("members", |from, how| {
        open::<Membership>(from, how, objects)
    }),
    model("multi-register", |from, how| {
        open::<Cells>(from, how, cells)
    }),
    model("mutex", |from, how| open::<Mutex>(from, how, objects)),
    model("owner-mutex", |from, how| {
        open::<OwnerMutex>(from, how, objects)
    }),
    model("priority-queue", |from, how| {
        open::<LeastFirst>(from, how, objects)
    }),
    model("reentrant-mutex", |from, how| {
        open::<ReentrantMutex>(from, how, objects)
    }),
    model("semaphore", |from, how| open::<Permits>(from, how, objects)),
    model("set", |from, how| open::<Elements>(from, how, sets)),
    model("stack", |from, how| {
        open::<LastInFirstOut>(from, how, objects)
    }),
    model("unordered-queue", |from, how| {
        open::<Bag>(from, how, objects)
    }),
    model("versioned-register", |from, how| {
        open::<VersionedRegister>(from, how, versions)
    }),
];

pub(crate) const fn model(
    name: &'static str,
    open: fn(From<'_>, &Reading) -> Opening,
) -> DynWorkload {
    DynWorkload {
        option: "--model",
        name,
        also: &[],
        about: "each operation takes effect at one moment",
        expects: || vec!["linearizable"],
        workload: None,
        model: None,
        kept: None,
        // Most models cannot be detected from a file, because workloads use the same function names. The user must name the model.
        functions: &[],
        fits: |_| false,
        other_functions: &[],
        usual: |_| Ok(None),
        level: |_| None,
        copy: |assumed, _| Reading {
            initial: assumed.told,
            ..Reading::default()
        },
        open,
    }
}

fn open<M: Object + 'static>(
    from: From<'_>,
    how: &Reading,
    import: Import<M::Recorded>,
) -> Opening {
    // The initial value has no effect on this model, so the user probably meant something else.
    if let Some(Initial::Value(value)) = how.initial
        && M::initially(Some(value)) == M::initially(None)
        && value != 0
    {
        return Err(Failure::usage(format!(
            "--initial has no effect on a {}",
            M::NAME
        )));
    }
    refuse_unknown_start(how)?;
    linearizable(from, how, import, &judge::<M>)
}

pub(crate) fn refuse_unknown_start(how: &Reading) -> Result<(), Failure> {
    match how.initial {
        Some(Initial::Unknown) => Err(Failure::usage(
            "--initial unknown works only with register and rw-register; this model needs a known initial value",
        )),
        _ => Ok(()),
    }
}

fn judge<M: Object + 'static>(assumed: &Assumed) -> Box<dyn Judge<M::Recorded>> {
    Box::new(LinearizableAs::<M>::starting_with(match assumed.told {
        Some(Initial::Value(value)) => Some(value),
        _ => None,
    }))
}
