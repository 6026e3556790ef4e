//! Checks the recorded history, even if an earlier step failed.

use std::{
    sync::mpsc::RecvTimeoutError,
    time::{Duration, Instant},
};

use analysis::judge::RunRecord;
use exit::Failure;
use process::{
    bug_report,
    signals::{GRACE_PERIOD, Signals},
};
use reports::Report;
use runner::store::RunDir;
use store::{
    publish::pages,
    recorded::{causes, together::Parts},
};

/// Checks the recorded history, and returns the report. Also returns a message if some results could not be written to disk.
/// Returns an error if the user skips the check with a second Ctrl-C or SIGTERM, or if it goes on for long after the first.
pub(super) fn judge(
    dir: &RunDir,
    circumstances: RunRecord,
    signals: &Signals,
) -> Result<(Report, Option<String>), Failure> {
    let run = dir.clone();
    let (send, judged) = std::sync::mpsc::channel();
    let work = move || {
        let judged = bug_report::caught(|| {
            bug_report::fail_point("check");
            let parts = Parts::judge(run.path(), circumstances, None)?;
            let minimal = parts
                .each
                .iter()
                .try_for_each(|it| pages::minimal(&run, it));
            let account =
                (parts.account.as_ref()).map_or(Ok(()), |it| super::account::write(&run, it));
            let unwritten = minimal.err().or(account.err());
            Ok((
                causes::told(run.path(), parts.joined().report),
                unwritten.map(|failure| failure.message),
            ))
        });
        // If the user skipped the check, nobody receives the result.
        let _ = send.send(judged.and_then(|judged| judged));
    };
    let checking = std::thread::Builder::new()
        .name("schism-check".to_owned())
        .spawn(work)
        .map_err(|e| Failure::infrastructure(format!("cannot start a thread: {e}")))?;
    let id = dir.id();
    let mut stopped = None;
    loop {
        stopped = stopped.or(signals.stop().is_stopped().then(Instant::now));
        let is_skipped = signals.heal_only().is_stopped()
            || stopped.is_some_and(|it| it.elapsed() > GRACE_PERIOD);
        let beat = Duration::from_millis(50);
        match judged.recv_timeout(beat) {
            Ok(report) => {
                // The thread has sent its result, so it is about to end.
                let _ = checking.join();
                return report;
            }
            Err(RecvTimeoutError::Disconnected) => {
                return Err(Failure::infrastructure(
                    "the checkers ended without a result",
                ));
            }
            Err(RecvTimeoutError::Timeout) if is_skipped => {
                let what = format!(
                    "the faults were healed, but the history was not checked; to check it, run: {}",
                    reports::command::schism(format!("check {id}"))
                );
                return Err(signals.failure(&what).expect("a signal skipped the check"));
            }
            Err(RecvTimeoutError::Timeout) => {}
        }
    }
}
