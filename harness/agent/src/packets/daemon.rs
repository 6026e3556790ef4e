//! Starts the daemon that delays packets. The command `packets start` starts a child process, which runs this same program
//! with the command `packets run`. The child prints its first line when the packet queue exists. The parent then exits.
//!
//! The child keeps running in its own session. Its pid file has the format of `control::Daemon`: the process ID, and the start
//! time in clock ticks.

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, Read, Write},
    path::Path,
    process::{Command, Stdio},
};

use rustix::{process, stdio};

/// Runs this program again with these arguments, and returns the first line that the child prints.
pub(super) fn start(args: &[String]) -> Result<String, String> {
    let io = |what: &'static str| move |e: io::Error| format!("{what}: {e}");
    let program = std::env::current_exe().map_err(io("this program cannot be found"))?;
    let mut child = Command::new(program)
        .args(args)
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(io("cannot start a second copy of this program"))?;
    let mut line = String::new();
    let out = child.stdout.take().expect("stdout is piped");
    BufReader::new(out)
        .read_line(&mut line)
        .map_err(io("cannot read the output of the child process"))?;
    if line.ends_with('\n') {
        return Ok(line.trim_end().to_owned());
    }
    let mut complaint = String::new();
    let mut errors = child.stderr.take().expect("stderr is piped");
    let _ = errors.read_to_string(&mut complaint);
    let _ = child.wait();
    Err(complaint.trim().to_owned())
}

/// Leaves the session of the parent and writes the pid file, so that the process can be found and ended later. The child calls
/// this first.
pub(super) fn settle(pid_file: &Path) -> io::Result<()> {
    // `setsid` fails only if this process already leads a process group. That failure is harmless.
    let _ = process::setsid();
    if let Some(directory) = pid_file.parent() {
        fs::create_dir_all(directory)?;
    }
    let start = files::ProcStat::read("self")?.started;
    let new = pid_file.with_extension("new");
    fs::write(&new, format!("{} {start}\n", std::process::id()))?;
    fs::rename(new, pid_file)
}

/// Prints the line that the parent waits for, and closes the output that the child shares with the parent. The child calls this
/// when its queue exists.
pub(super) fn ready(line: &str) -> io::Result<()> {
    let mut out = io::stdout();
    writeln!(out, "{line}")?;
    out.flush()?;
    let null = File::options().read(true).write(true).open("/dev/null")?;
    stdio::dup2_stdout(&null)?;
    stdio::dup2_stderr(&null)?;
    Ok(())
}
