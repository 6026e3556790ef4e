//! Bounds the time of the check of a history file. Checkers have no clock, so a check that is late is abandoned. It ends with the process.

use std::{
    panic,
    path::Path,
    sync::mpsc::{RecvTimeoutError, channel},
    thread,
    time::Instant,
};

use checkers::{Cause, Check, Verdict};
use exit::Failure;

use crate::{Ask, DynWorkload, Judged, guesses::Origin};

impl DynWorkload {
    /// Does the same as [`judge_file`](Self::judge_file), but the verdict is `unknown` if there is none by the deadline.
    pub fn judge_file_by(
        &'static self,
        deadline: Instant,
        path: &Path,
        ask: &Ask,
        origin: &Origin,
    ) -> Result<Judged, Failure> {
        let began = Instant::now();
        if began < deadline {
            let failed =
                |why: String| Failure::infrastructure(format!("cannot start threads: {why}"));
            // The check has its own threads, so that it cannot hold up the report.
            let helpers = rayon::ThreadPoolBuilder::new().build();
            let helpers = helpers.map_err(|e| failed(e.to_string()))?;
            let (path, ask, origin) = (path.to_owned(), ask.clone(), origin.clone());
            let (working, ended) = channel::<()>();
            let check = thread::Builder::new().spawn(move || {
                let _working = working;
                helpers.install(move || self.judge_file(&path, &ask, &origin))
            });
            let check = check.map_err(|e| failed(e.to_string()))?;
            if ended.recv_timeout(deadline - began) != Err(RecvTimeoutError::Timeout) {
                return check.join().unwrap_or_else(|why| panic::resume_unwind(why));
            }
        }
        let mut ask = ask.clone();
        ask.circumstances.judged = Some(vec![Check {
            name: ask.expect.to_owned(),
            decides: format!("the history is {}", ask.expect),
            verdict: Verdict::Unknown(Cause {
                code: "budget/time".to_owned(),
                text: "the check had no verdict when its time was over".to_owned(),
                remedy: "raise --time-limit".to_owned(),
            }),
            took: began.elapsed(),
        }]);
        self.judge(path, &ask)
    }
}
