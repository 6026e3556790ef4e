//! `schism demo quorum`: shows how many replicas a read and a write must reach to rule out stale reads.

use args::{EmbeddedFlags, RunArgs};
use reports::Conclusion;

use super::{
    calls::{Stale, stale_reads},
    lesson::{Exhibit, Lesson, Scene},
    stage::{Played, Stage},
};

fn quorum(stage: &Stage<'_>, r: u8, w: u8) -> RunArgs {
    RunArgs {
        embedded: EmbeddedFlags::quorum(r, w),
        nodes: Some(3),
        time: Some(stage.half()),
        set: vec![Stage::once("partition@one", stage.whole / 2)],
        ..RunArgs::default()
    }
}

pub(super) const LESSON: Lesson = Lesson {
    title: "Quorums",
    idea: "Each value has a copy on N nodes. A write waits until W of them have it, and a read asks R of them. If R + W > N, \
           every read asks at least one node that has the last acknowledged write. Otherwise a read may ask only nodes that lack it.",
    scenes: &[
        Scene {
            says: "1. N=3, R=2, W=2, so R + W > N. One node is cut off for half of the run.",
            run: |stage| quorum(stage, 2, 2),
            ends: Conclusion::Pass,
        },
        Scene {
            says: "2. N=3, R=1, W=1, so R + W < N. The same partition.",
            run: |stage| quorum(stage, 1, 1),
            ends: Conclusion::Fail,
        },
    ],
    shows: |played| exhibit(played).into_iter().collect(),
    means: "Small quorums are faster, and answer on both sides of a partition; the price is stale reads. If you need both speed and fresh \
            reads, choose R and W for each operation: R=1 for a page that may be stale, R + W > N before money is spent.",
    next: &[
        (
            "schism demo quorum --sweep",
            "every pair of R and W, and what R + W > N does not guarantee",
        ),
        (
            "schism show RUN/1",
            "the first finding of this run, with its proof",
        ),
    ],
};

fn exhibit(played: &Played) -> Option<Exhibit> {
    let history = &played.history;
    let stale = stale_reads(history, |_| true);
    // Prefer a stale read that returned the value of a known write. The proof can then show that older write, too.
    let whole = stale.iter().find(|stale| stale.older.is_some());
    let Stale { older, newer, read } = whole.or_else(|| stale.first())?;
    let calls = older.iter().chain([newer, read]);
    Some(Exhibit {
        says: format!(
            "{} acknowledged a write of key {}. After that, a read asked only {}, which did not have it yet.",
            history.node_name(newer),
            read.call.key,
            history.node_name(read),
        ),
        calls: calls.map(|call| call.invoked).collect(),
    })
}
