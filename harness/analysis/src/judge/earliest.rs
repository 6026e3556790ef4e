//! Gives the earliest violation of a history its proof. A checker describes the clearest violation of each kind, and that may have come
//! much later, and under other faults.

use std::collections::BTreeSet;

use checkers::{Check, Classified, Finding, Verdict, caveat::Scene};

use super::{RunRecord, completion::complete, findings};

/// Makes the earliest violation a finding. It takes the place of the clearest one if they differ only in time. Otherwise both stay, since
/// they may be two bugs. A run that was stored without it gets no new finding, because users' baselines rest on the stored ones.
pub(super) fn prove(
    checks: &mut [Check],
    calls: &Classified<'_>,
    run: &RunRecord,
    scene: &Scene<'_>,
) {
    let completed = |found: &Finding| {
        let mut found = found.clone();
        complete(&mut found, calls, &run.meta, &run.faults);
        found
    };
    let seen = |found: &Finding| {
        let found = completed(found);
        let call = calls.find(found.shown_by.as_slice());
        (found.seen_at(), call.first().and_then(|it| it.completed))
    };
    let circumstances = |found: &Finding| {
        let found = completed(found);
        let faults = run
            .faults
            .iter()
            .filter(|it| it.took_effect() && it.overlaps(found.from, found.until));
        let caveats = run
            .health
            .caveats()
            .iter()
            .map(|it| scene.explains(it, &found));
        let (faults, caveats) = (
            BTreeSet::from_iter(faults.map(|it| &it.kind)),
            Vec::from_iter(caveats),
        );
        (found.code, found.harm, faults, caveats)
    };
    let hidden = findings(checks).filter_map(|it| it.earliest.as_deref());
    let first = findings(checks)
        .chain(hidden)
        .min_by_key(|it| seen(it))
        .cloned();
    let mut first =
        first.filter(|it| run.stored_proofs.is_empty() || run.stored_proofs.contains(&it.witness));
    if findings(checks).any(|it| Some(it) == first.as_ref()) {
        first = None;
    }
    for check in checks {
        let Verdict::Fail(all) = &mut check.verdict else {
            continue;
        };
        for at in 0..all.len() {
            let own = all[at].earliest.take();
            let Some(mut found) = first.take_if(|it| own.as_deref() == Some(it)) else {
                continue;
            };
            let clearest = &mut all[at];
            found.property.clone_from(&clearest.property);
            if circumstances(&found) == circumstances(clearest) {
                *clearest = Finding {
                    more: clearest.more,
                    ..found
                };
            } else {
                clearest.more = clearest.more.saturating_sub(1);
                all.push(found);
            }
        }
    }
}
