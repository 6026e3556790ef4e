//! `schism check --certify` writes a certificate, and `--verify` replays it. A certificate is an order of the calls that proves a
//! history linearizable.

use std::{fs, path::Path};

use analysis::{Ask, DynWorkload, Judged, Reading, judge::RunRecord};
use checkers::{Budget, linear::Certificate};
use exit::{Exit, Failure};
use output::terminal::Terminal;

use crate::commands::check;

fn asking(subject: &DynWorkload, reading: &Reading) -> Result<Ask, Failure> {
    Ok(Ask {
        expect: subject.expectation(None)?,
        reading: *reading,
        circumstances: RunRecord::default(),
        budget: Budget::default(),
    })
}

/// Writes the certificate for a history next to the history's file. Returns the message to print.
pub(super) fn certify(path: &Path, judged: &Judged, reading: &Reading) -> Result<String, Failure> {
    let at = path.display();
    if !path.is_file() {
        return Err(Failure::usage(format!(
            "{at} is not a file, so no certificate can be written next to it; give the run's history file"
        )));
    }
    let Judged {
        subject, history, ..
    } = judged;
    let ask = asking(subject, &Reading::default())?;
    let Some(certificate) = history.certify(&ask)? else {
        return Ok(
            "no certificate written: no valid order of the operations was found\n".to_owned(),
        );
    };
    let to = format!("{at}.cert.json");
    let text = serde_json::to_string(&certificate).expect("a certificate is serializable");
    files::write(Path::new(&to), |out| writeln!(out, "{text}"))
        .map_err(|e| Failure::usage(format!("cannot write {to}: {e}")))?;
    let calls: usize = certificate.objects.iter().map(|o| o.calls.len()).sum();
    let told = Reading {
        initial: history.assumed().told,
        ..*reading
    };
    let mut argv = check::again(path, subject, None, &told);
    argv.extend(["--verify".to_owned(), to.clone()]);
    let command = shlex::try_join(argv.iter().map(String::as_str)).unwrap_or_default();
    Ok(format!(
        "wrote {to} with an order of {calls} operations; to replay it: {command}\n"
    ))
}

/// Checks the certificate in the file `found` by replaying its order of calls against the history in the file `path`.
pub(super) fn verify(
    path: &Path,
    subject: &'static DynWorkload,
    reading: &Reading,
    found: &Path,
    terminal: &Terminal,
) -> Result<Exit, Failure> {
    let at = found.display();
    let text = fs::read(found).map_err(|e| Failure::usage(format!("cannot read {at}: {e}")))?;
    let certificate: Certificate = serde_json::from_slice(&text).map_err(|e| {
        let why = e.to_string();
        let why = why.split(" at line ").next().unwrap_or(&why);
        Failure::usage(format!("{at}:{}:{}: {why}", e.line(), e.column()))
    })?;
    let history = subject.open(path, reading)?;
    for line in history.told() {
        terminal.say(&format!("{line}\n"));
    }
    let refusal = history
        .verify(&asking(subject, reading)?, &certificate)?
        .err();
    let (word, exit) = match refusal {
        None => ("pass", Exit::Pass),
        Some(_) => ("unknown", Exit::Unknown),
    };
    let why = match refusal {
        None => format!("the order in {at} is valid"),
        Some(refusal) => format!("{at} proves nothing: {refusal}"),
    };
    terminal.print(&format!(
        "{}  {}  {}, linearizable  {} operations  {}\n",
        terminal.verdict(word).trim_end(),
        reports::escape::inert(&path.display().to_string(), 200),
        subject.name,
        history.calls(),
        reports::escape::inert(&why, 500),
    ));
    Ok(exit)
}
