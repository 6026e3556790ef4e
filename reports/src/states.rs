//! Names the crash states of a run that has tried some. The calls and faults of its report are those of one of them.

use crate::{
    Report,
    number::{count, grouped},
};

/// The name of the check that counts the states.
pub const CHECK: &str = "states";
/// The name of its count of all states.
pub const KNOWN: &str = "states";
/// The name of its count of the states that were tried.
pub const TRIED: &str = "states tried";

/// Returns `220 of 692 crash states`, or `all 692 crash states`.
pub(crate) fn tried(report: &Report) -> Option<String> {
    let counts = &report
        .checks
        .iter()
        .find(|it| it.name == CHECK)?
        .evidence
        .counts;
    let [known, tried] =
        [KNOWN, TRIED].map(|name| counts.iter().find(|it| it.0 == name).map(|it| it.1));
    let all = count(known?, "crash state", "crash states");
    Some(match tried? {
        1 if known == tried => all,
        _ if known == tried => format!("all {all}"),
        some => format!("{} of {all}", grouped(some)),
    })
}
