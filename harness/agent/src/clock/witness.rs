//! Checks whether the clocks of processes can be changed on this machine, by trying it. The check starts a child process, the
//! *witness*, which prints its time on request. The check shifts the clock of the witness, and then restores it.

use std::{
    io::{self, BufRead, BufReader, Write},
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
};

use super::{
    skew::{Skew, now},
    tree::Identity,
    vdso::{Condition, Vdso},
    victim::{LEAVE, Victim},
};

const NAME: &str = "check";
const AN_HOUR: i64 = 3_600_000;

/// Runs the witness: prints the time for every line of the input, until the input ends.
pub(super) fn testify() -> io::Result<()> {
    let mut out = io::stdout();
    for line in io::stdin().lines() {
        line?;
        writeln!(out, "{}", now())?;
        out.flush()?;
    }
    Ok(())
}

struct Witness {
    child: Child,
    ask: ChildStdin,
    answer: BufReader<ChildStdout>,
}

impl Witness {
    fn call() -> io::Result<Self> {
        let mut child = Command::new("/proc/self/exe")
            .args(["node", "clock", "witness"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (ask, answer) = pipes.expect("stdin and stdout are piped");
        Ok(Self {
            child,
            ask,
            answer: BufReader::new(answer),
        })
    }

    /// Returns the offset of the witness's clock from the true time, in milliseconds.
    fn wrong_by(&mut self) -> io::Result<i64> {
        let before = now();
        self.ask.write_all(b"\n")?;
        let mut line = String::new();
        self.answer.read_line(&mut line)?;
        let shown: i64 = line.trim().parse().map_err(io::Error::other)?;
        // A correct clock shows a time between the request and the answer.
        Ok(if shown < before {
            (shown - before) / 1_000_000
        } else {
            (shown - now()).max(0) / 1_000_000
        })
    }
}

impl Drop for Witness {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Checks whether clocks can be changed. If not, the error says why, and what to do about it.
pub(super) fn check() -> Result<(), String> {
    let io = |e: io::Error| format!("the process that tests clock changes failed: {e}");
    if !rustix::process::geteuid().is_root() {
        return Err(
            "changing the clocks of processes needs root; log in as root, or allow the user to use sudo".into(),
        );
    }
    let vdso = Vdso::own().map_err(|e| e.to_string())?;
    let mut witness = Witness::call().map_err(io)?;
    witness.wrong_by().map_err(io)?;
    let pid = witness.child.id().cast_signed();
    let who = Identity::of(pid).ok_or("the process that tests clock changes has exited")?;
    let victim = Victim::open(who).map_err(|e| e.to_string())?;
    let victim = victim.ok_or("this kernel gives its processes no vDSO")?;
    let skew = Skew::new(AN_HOUR, 0.0, 0);
    victim
        .install(&vdso, NAME, skew)
        .map_err(|e| e.to_string())?;
    let seen = witness.wrong_by().map_err(io)?;
    if (seen - AN_HOUR).abs() > 1000 {
        return Err(format!(
            "a process whose clock was set an hour ahead sees an offset of {seen} ms: it does not read the time through the vDSO"
        ));
    }
    victim.release(&vdso).map_err(|e| e.to_string())?;
    std::thread::sleep(LEAVE);
    victim.clear(&vdso).map_err(|e| e.to_string())?;
    let seen = witness.wrong_by().map_err(io)?;
    match victim.condition(&vdso) {
        Ok(Condition::Pristine) if seen.abs() < 1000 => Ok(()),
        Ok(_) => Err(format!(
            "a clock that was restored is still wrong by {seen} ms"
        )),
        Err(e) => Err(e.to_string()),
    }
}
