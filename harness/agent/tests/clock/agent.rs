//! Helpers for the tests of clock faults. The helpers run `schism node clock` as a user would, and measure how far the clock of a
//! process is from the true time.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    path::Path,
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use serde_json::Value;

pub(crate) const MILLISECOND: i64 = 1_000_000;

/// Panics unless the tests run as root.
pub(crate) fn needs_root() {
    let root = rustix::process::geteuid().is_root();
    assert!(root, "this test needs root, because it traces processes");
}

/// Runs `schism node clock` with these arguments. Returns its output or its error message.
pub(crate) fn clock(args: &[&str]) -> Result<String, String> {
    let out = Command::new(env!("CARGO_BIN_EXE_schism-node"))
        .args(["node", "clock"])
        .args(args)
        .output()
        .unwrap();
    match out.status.success() {
        true => Ok(String::from_utf8(out.stdout).unwrap().trim().to_owned()),
        false => Err(String::from_utf8(out.stderr).unwrap().trim().to_owned()),
    }
}

/// A clock fault with a name that no other test uses. When it is dropped, the clocks that it changed are restored.
pub(crate) struct Fault(pub(crate) String);

impl Fault {
    pub(crate) fn new(name: &str) -> Self {
        Self(format!("test{}-{name}", std::process::id()))
    }
    pub(crate) fn apply(&self, args: &[&str]) -> Result<String, String> {
        clock(&[&["apply", "--name", &self.0], args].concat())
    }
    pub(crate) fn undo(&self) {
        clock(&["undo", "--name", &self.0]).unwrap();
    }
    pub(crate) fn probe(&self) -> String {
        clock(&["probe", "--name", &self.0]).unwrap()
    }
    /// Returns the statistics and errors that the fault's keeper has recorded. The keeper is the daemon that keeps the clocks wrong.
    pub(crate) fn done(&self) -> Value {
        let file = Path::new("/run/schism/clock")
            .join(&self.0)
            .join("done.json");
        serde_json::from_slice(&fs::read(file).unwrap()).unwrap()
    }
    pub(crate) fn keeper(&self) -> String {
        let file = Path::new("/run/schism/clock").join(&self.0).join("pid");
        let text = fs::read_to_string(file).unwrap();
        text.split(' ').next().unwrap().to_owned()
    }
}

impl Drop for Fault {
    fn drop(&mut self) {
        let _ = clock(&["undo", "--name", &self.0]);
    }
}

/// Returns the nanoseconds since 1970.
pub(crate) fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    since.as_nanos().try_into().unwrap()
}

pub(crate) fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let until = Instant::now() + Duration::from_secs(30);
    while !holds() {
        assert!(Instant::now() < until, "timed out waiting until: {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// The smallest and the largest possible error of a clock, in nanoseconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Wrong(pub(crate) i64, pub(crate) i64);

impl Wrong {
    /// Measures the error of a clock. `ask` returns the clock's time, rounded down to a multiple of `step`.
    pub(crate) fn by(ask: impl FnOnce() -> i64, step: i64) -> Self {
        let before = now();
        let shown = ask();
        Self(shown - now(), shown + step - before)
    }
    /// Returns whether the measurement is consistent with an error of `milliseconds`. The fault promises a precision of 1 ms.
    pub(crate) fn is(self, milliseconds: i64) -> bool {
        let asked = milliseconds * MILLISECOND;
        self.0 - MILLISECOND <= asked && asked <= self.1 + MILLISECOND
    }
}

/// A process that prints the time of its own clock.
pub(crate) struct Reader {
    pub(crate) child: Child,
    ask: ChildStdin,
    answer: BufReader<ChildStdout>,
}

impl Reader {
    /// Starts the reader. If `before` is not empty, it is a wrapper command that starts the reader. The wrapper must pass on its
    /// standard input and output.
    pub(crate) fn new(before: &[&str]) -> Self {
        let words = [
            before,
            &[
                env!("CARGO_BIN_EXE_schism-node"),
                "node",
                "clock",
                "witness",
            ],
        ]
        .concat();
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL"]).args(words);
        Self::of(&mut command)
    }
    /// Starts any program that prints a number for each line that it reads.
    pub(crate) fn of(command: &mut Command) -> Self {
        let pipes = command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = pipes.spawn().unwrap();
        let mut reader = Self {
            ask: child.stdin.take().unwrap(),
            answer: BufReader::new(child.stdout.take().unwrap()),
            child,
        };
        // `command` may start the reader through other programs, such as `setpriv`. So wait for the first answer, which shows that
        // the reader itself is running.
        reader.says();
        reader
    }
    pub(crate) fn pid(&self) -> String {
        self.child.id().to_string()
    }
    pub(crate) fn says(&mut self) -> i64 {
        self.ask.write_all(b"\n").unwrap();
        let mut line = String::new();
        self.answer.read_line(&mut line).unwrap();
        line.trim().parse().unwrap()
    }
    pub(crate) fn wrong(&mut self) -> Wrong {
        Wrong::by(|| self.says(), 1)
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns the bytes of a process's vDSO, which has the code for reading the clock.
pub(crate) fn vdso(pid: &str) -> Vec<u8> {
    let maps = fs::read_to_string(format!("/proc/{pid}/maps")).unwrap();
    let line = maps.lines().find(|l| l.ends_with("[vdso]")).unwrap();
    let (low, high) = line.split(' ').next().unwrap().split_once('-').unwrap();
    let [low, high] = [low, high].map(|n| u64::from_str_radix(n, 16).unwrap());
    let mut image = vec![0; (high - low).try_into().unwrap()];
    let memory = fs::File::open(format!("/proc/{pid}/mem")).unwrap();
    std::os::unix::fs::FileExt::read_exact_at(&memory, &mut image, low).unwrap();
    image
}
