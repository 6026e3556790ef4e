//! The subcommands of `schism node clock`, which skews the clocks of individual processes and restores them.
//!
//! For each fault, a daemon keeps the clocks of the affected processes wrong. This daemon is called the *keeper*. A *strobe* is
//! a fault that switches the clocks back and forth between two offsets.

use std::{
    collections::BTreeSet,
    ffi::OsString,
    fmt::Write as _,
    fs::File,
    io::{self, Write as _},
    path::PathBuf,
    process::{Command, ExitCode, Stdio},
    thread,
    time::{Duration, Instant},
};

use super::{
    ERROR,
    keeper::{Asked, Done, Home, Strobe, keep},
    library, machine,
    measure::measure,
    mend::{dismiss, held, mend},
    skew::{MOST_MILLISECONDS, MOST_PPM, now},
    tree::{Aim, Identity, name},
    vdso::{Condition, Vdso},
    victim::{Trouble, Victim},
    witness,
};

/// The longest time that a new keeper may take to find its processes and to change their clocks.
const FIRST_LOOK: Duration = Duration::from_secs(15);
/// The pause between two measurements while `probe` waits for a strobe to show a wrong time.
const GLANCE: Duration = Duration::from_millis(2);
/// The longest period of a strobe that `probe` allows for. `probe` waits up to two periods plus [`SLACK`] for the strobe to show a
/// wrong time. If the period is longer, the wait is computed from this value instead, so that `probe` ends within five seconds.
const LONGEST_HALF: Duration = Duration::from_secs(1);
/// The additional time that `probe` waits, in case the machine is busy.
const SLACK: Duration = Duration::from_secs(2);
/// The shortest and the longest time between two switches of a strobe, in milliseconds.
const PERIODS: std::ops::RangeInclusive<u64> = 1..=3_600_000;

/// Runs `schism node clock ARGS`.
pub(crate) fn node_main(args: &[OsString]) -> ExitCode {
    match perform(args) {
        Ok(text) => match io::stdout().write_all(text.as_bytes()) {
            Ok(()) => ExitCode::SUCCESS,
            Err(_) => ExitCode::FAILURE,
        },
        Err(words) => {
            // Ignore a write error, because it cannot be reported anywhere.
            let _ = writeln!(io::stderr(), "{words}");
            ExitCode::FAILURE
        }
    }
}

fn perform(args: &[OsString]) -> Result<String, String> {
    let (command, rest) = args.split_first().ok_or("clock: a command is missing")?;
    if command == "library" {
        return library::perform(rest);
    }
    if command == "boot" {
        return machine::perform(rest);
    }
    let options = Options::parse(rest)?;
    match command.to_str() {
        Some("apply") => apply(&options),
        Some("keep") => {
            let home = Home::of(options.name()?);
            // The keeper gets its own session, so that it keeps running after the login session that started it has ended.
            let _ = rustix::process::setsid();
            keep(&home).map_err(|e| format!("{}: {e}", home.name()))?;
            Ok(String::new())
        }
        Some("undo") => {
            let name = options.name()?;
            let mended = mend(name)?;
            Ok(format!(
                "{name}: {} restored, each stopped for {:.3} ms at most\n",
                processes(mended.processes),
                mended.pause.as_secs_f64() * 1e3
            ))
        }
        Some("probe") => probe(&options),
        Some("read") => read(&options),
        Some("check") => witness::check().map(|()| "ok\n".into()),
        Some("witness") => witness::testify()
            .map(|()| String::new())
            .map_err(|e| e.to_string()),
        _ => Err(format!("clock: unknown command {}", command.display())),
    }
}

#[derive(Debug, Default)]
struct Options {
    name: Option<String>,
    aim: Aim,
    offset: i64,
    drift: f64,
    strobe_to: Option<i64>,
    period: Option<u64>,
}

impl Options {
    fn parse(args: &[OsString]) -> Result<Self, String> {
        let mut options = Self::default();
        let mut args = args.iter();
        while let Some(option) = args.next() {
            let value = args.next();
            let value = value.ok_or_else(|| format!("{} needs a value", option.display()))?;
            let text = value.to_str();
            let text = || text.ok_or_else(|| format!("{} is not valid UTF-8", option.display()));
            match option.to_str() {
                Some("--name") => options.name = Some(label(text()?)?),
                Some("--pid-file") => options.aim.pid_files.push(PathBuf::from(value)),
                Some("--pid") => {
                    let pid = number(text()?)?;
                    let who = Identity::of(pid).ok_or_else(|| format!("no process {pid}"))?;
                    options.aim.processes.push(who);
                }
                Some("--offset") => options.offset = milliseconds(text()?)?,
                Some("--strobe-to") => options.strobe_to = Some(milliseconds(text()?)?),
                Some("--period") => options.period = Some(number(text()?)?),
                Some("--drift") => {
                    options.drift = number(text()?)?;
                    if !(-MOST_PPM..=MOST_PPM).contains(&options.drift) {
                        return Err(format!(
                            "--drift must be at most {MOST_PPM} ppm in either direction"
                        ));
                    }
                }
                _ => return Err(format!("unknown option {}", option.display())),
            }
        }
        Ok(options)
    }

    fn name(&self) -> Result<&str, String> {
        self.name
            .as_deref()
            .ok_or_else(|| "--name is missing".into())
    }

    fn asked(&self) -> Result<Asked, String> {
        let strobe = match (self.strobe_to, self.period) {
            (None, None) => None,
            (Some(to), Some(period)) if PERIODS.contains(&period) => Some(Strobe { to, period }),
            (Some(_), Some(_)) => {
                return Err(format!(
                    "--period must be from {} to {} ms",
                    PERIODS.start(),
                    PERIODS.end()
                ));
            }
            _ => return Err("--strobe-to and --period must be used together".into()),
        };
        if self.aim == Aim::default() {
            return Err("name the processes with --pid-file or --pid".into());
        }
        Ok(Asked {
            name: self.name()?.to_owned(),
            aim: self.aim.clone(),
            offset: self.offset,
            drift: self.drift,
            base: now(),
            strobe,
        })
    }
}

/// Checks the name of a fault. The name becomes a file name, and a label of at most 47 bytes in the memory of each affected
/// process.
fn label(text: &str) -> Result<String, String> {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if text.is_empty() || text.len() > 47 || text.starts_with('.') || !text.chars().all(plain) {
        return Err(format!(
            "--name must be 1 to 47 letters, digits, - _ or ., not {text:?}"
        ));
    }
    Ok(text.to_owned())
}

fn number<T: std::str::FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("not a number: {text:?}"))
}

fn milliseconds(text: &str) -> Result<i64, String> {
    let number: i64 = number(text)?;
    if number.unsigned_abs() > MOST_MILLISECONDS.unsigned_abs() {
        return Err("the offset must be at most fifty years in either direction".into());
    }
    Ok(number)
}

pub(super) fn processes(count: usize) -> String {
    match count {
        1 => "1 process".into(),
        count => format!("{count} processes"),
    }
}

/// Ends any earlier keeper with the same name, and starts a new one. Returns after the new keeper has changed the clocks.
fn apply(options: &Options) -> Result<String, String> {
    let asked = options.asked()?;
    let home = Home::of(&asked.name);
    let io = |e: io::Error| format!("{}: {e}", asked.name);
    if !rustix::process::geteuid().is_root() {
        return Err(
            "changing the clocks of processes needs root; log in as root, or allow the user to use sudo".into(),
        );
    }
    for other in Home::all().map_err(io)? {
        let same = other.name() == asked.name || other.keeper().is_none();
        if !same && other.asked().is_ok_and(|other| other.overlaps(&asked.aim)) {
            return Err(format!(
                "the fault {} already controls these clocks; undo it first",
                other.name()
            ));
        }
    }
    dismiss(&home).map_err(io)?;
    home.prepare(&asked).map_err(io)?;
    let log = File::create(home.log()).map_err(io)?;
    let mut keeper = Command::new("/proc/self/exe")
        .args(["node", "clock", "keep", "--name", &asked.name])
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(log)
        .spawn()
        .map_err(io)?;
    let until = Instant::now() + FIRST_LOOK;
    let done = loop {
        if let Ok(done) = home.done() {
            break done;
        }
        let ended = keeper.try_wait().map_err(io)?.is_some();
        if ended || Instant::now() >= until {
            let said = std::fs::read_to_string(home.log()).unwrap_or_default();
            let said = said.lines().last().unwrap_or("its log is empty");
            return Err(format!(
                "{}: the clock keeper did not start: {said}",
                asked.name
            ));
        }
        thread::sleep(Duration::from_millis(2));
    };
    applied(&asked, &done)
}

fn applied(asked: &Asked, done: &Done) -> Result<String, String> {
    if !done.troubles.is_empty() {
        // The keeper has failed to change some clocks, but may have changed others. So it continues to run, until `undo` ends it
        // and restores the changed clocks.
        return Err(done.troubles.join("; "));
    }
    let pause = done.pauses.iter().max().copied().unwrap_or(0);
    #[expect(clippy::cast_precision_loss, reason = "for people")]
    let pause = pause as f64 / 1e3;
    Ok(format!(
        "{}: {}, each stopped for {pause:.3} ms at most\n",
        asked.name,
        processes(done.held)
    ))
}

/// The measured clock of a process.
struct Shown {
    pid: i32,
    holder: String,
    offset: f64,
    uncertainty: f64,
    /// Whether the clock is wrong by the amount that the fault asked for.
    as_asked: bool,
}

/// Measures the clocks of the processes that the options name. If the options also name a fault, measures all other clocks that
/// this fault has changed, too.
fn shown(options: &Options) -> Result<Vec<Shown>, String> {
    let vdso = Vdso::own().map_err(|e| e.to_string())?;
    let mut victims = Vec::new();
    let mut seen = BTreeSet::new();
    for who in options.aim.members().map_err(|e| format!("/proc: {e}"))? {
        match Victim::open(who) {
            Ok(Some(victim)) => victims.push(victim),
            Ok(None) | Err(Trouble::Gone(_)) => {}
            Err(trouble) => return Err(trouble.to_string()),
        }
    }
    if let Some(name) = &options.name {
        victims.extend(held(&vdso, name)?);
    }
    victims.retain(|victim| seen.insert(victim.who));
    let mut all = Vec::new();
    for victim in victims {
        match show(&vdso, &victim) {
            Ok(shown) => all.push(shown),
            Err(Trouble::Gone(_)) => {}
            Err(trouble) => return Err(trouble.to_string()),
        }
    }
    Ok(all)
}

#[expect(clippy::cast_precision_loss, reason = "for people")]
fn show(vdso: &Vdso, victim: &Victim) -> Result<Shown, Trouble> {
    let pid = victim.who.pid;
    let image = victim.image(vdso)?;
    let reading = measure(vdso, &image).map_err(|e| Trouble::Unfit {
        pid,
        why: e.to_string(),
    })?;
    let mut shown = Shown {
        pid,
        holder: String::new(),
        offset: reading.offset as f64 / 1e6,
        uncertainty: reading.uncertainty as f64 / 1e6,
        as_asked: false,
    };
    if let Ok(Condition::Ours(state)) = vdso.condition(&image) {
        // A strobe switches between two offsets, and either of them may be in use now.
        let asked = Home::of(&state.name).asked();
        let most = ERROR.as_nanos() as f64 / 1e6 + shown.uncertainty;
        shown.as_asked = asked.is_ok_and(|asked| {
            [0, 1].iter().any(|switches| {
                let wanted = asked.skew(*switches).at(now()) as f64 / 1e6;
                (shown.offset - wanted).abs() <= most
            })
        });
        shown.holder = state.name;
    }
    Ok(shown)
}

/// Returns the clock error of each process, with one line for each process.
fn read(options: &Options) -> Result<String, String> {
    let mut text = String::new();
    for shown in shown(options)? {
        let holder = match &*shown.holder {
            "" => "-",
            holder => holder,
        };
        let _ = writeln!(
            text,
            "{} {} {holder} {:+.3} ms, give or take {:.1} µs",
            shown.pid,
            name(shown.pid),
            shown.offset,
            shown.uncertainty * 1e3
        );
    }
    Ok(text)
}

/// Returns `5000 ms, give or take 0.3 µs (3 processes)` if all processes have the requested clock error. Returns `0 ms (3
/// processes)` if the fault has changed none of their clocks. Otherwise, the result describes the first process whose clock is
/// not as requested.
fn probe(options: &Options) -> Result<String, String> {
    let wanted = options.name()?;
    let until = Instant::now() + other_half(wanted);
    let mut all = shown(options)?;
    // One of a strobe's two offsets may be zero, so the clocks may be right at the moment. Wait until they are wrong.
    while at_rest(&all, wanted) && Instant::now() < until {
        thread::sleep(GLANCE);
        all = shown(options)?;
    }
    let count = processes(all.len());
    let Some(worst) = all
        .iter()
        .max_by(|a, b| a.uncertainty.total_cmp(&b.uncertainty))
    else {
        // No process was found, so there is no wrong clock to report.
        return Ok("0 ms (no process)\n".into());
    };
    let ours = all.iter().filter(|shown| shown.holder == wanted).count();
    let off = all
        .iter()
        .find(|shown| shown.holder != wanted || !shown.as_asked);
    Ok(match off {
        None => format!(
            // Adding 0.0 turns -0 into 0.
            "{} ms, give or take {:.1} µs ({count})\n",
            worst.offset.round() + 0.0,
            worst.uncertainty * 1e3
        ),
        Some(_) if ours == 0 => format!("0 ms ({count})\n"),
        Some(one) => format!(
            "{ours} of {count} as asked; process {} shows {:+.3} ms\n",
            one.pid, one.offset
        ),
    })
}

/// Returns how long `probe` may wait until the strobe with this name shows a wrong time. Returns zero for other faults.
fn other_half(name: &str) -> Duration {
    let asked = Home::of(name).asked();
    let strobe = asked.ok().and_then(|asked| asked.strobe);
    strobe.map_or(Duration::ZERO, |strobe| {
        Duration::from_millis(strobe.period).min(LONGEST_HALF) * 2 + SLACK
    })
}

/// Returns whether the fault with this name controls all these clocks, but they all show the true time at this moment.
fn at_rest(all: &[Shown], name: &str) -> bool {
    all.iter()
        .all(|shown| shown.holder == name && shown.offset.abs() <= ERROR.as_secs_f64() * 1e3)
}
