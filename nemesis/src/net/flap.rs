//! Makes network links flap: a shell loop on the node cuts and heals the links in turn, with equal times down and up. The loop has
//! its own process group, so killing the group also ends any command that the loop is running. The undo first kills the loop, and
//! then heals the links.

use std::time::Duration;

use control::{Command, Daemon};

/// The commands that start the loop, end it, and print its state. The state is `flapping` while the loop runs. After the loop has
/// ended, the state is `cut` if the links are still cut, and `gone` if they are healed.
pub(crate) struct Flapping {
    pub(crate) apply: Command,
    pub(crate) undo: Command,
    pub(crate) state: Command,
}

const LOOP: &str = r#"
while :; do
    printf '%s' "$3" | /bin/sh -c "$2"
    sleep "$1"
    /bin/sh -c "$4"
    sleep "$1"
done"#;

/// Defines the shell function `alive`, which succeeds if the loop is still running. The function reads the loop's PID from the
/// file `$1` into the variable `pid`. Another process that has since received the same PID does not count.
const ALIVE: &str = r#"
alive() {
    read -r pid start 2>/dev/null <"$1" || return 1
    stat=$(cat "/proc/$pid/stat" 2>/dev/null) || return 1
    stat=${stat##*) }
    [ "${stat%% *}" != Z ] && [ "$(echo "$stat" | cut -d' ' -f20)" = "$start" ]
}
"#;

const END: &str = r#"
if alive "$1"; then
    # Ignore zombies: they stay forever if nothing reaps orphans, as in some containers. `kill -0` would succeed for them.
    lives() { cat /proc/[0-9]*/stat 2>/dev/null | sed 's/.*) //' | grep -q "^[^ZX] [0-9]* $pid "; }
    n=0
    # Do not write `kill -9 -- -PID`, because dash does not understand it.
    while kill -9 "-$pid" 2>/dev/null; lives; do
        n=$((n + 1))
        [ $n -le 200 ] || { echo "process group $pid outlives SIGKILL" >&2; exit 1; }
        sleep 0.05
    done
fi
rm -f "$1" "$1.new"
rmdir "${1%/*}" /run/schism 2>/dev/null
exec /bin/sh -c "$2""#;

const STATE: &str = r#"
if alive "$1"; then echo flapping; exit; fi
left=$(/bin/sh -c "$2") || exit 1
if printf '%s\n' "$left" | grep -qx -e "$3"; then echo cut; else echo gone; fi"#;

/// Makes a loop from the commands that cut the links, heal them, and list the cuts.
pub(crate) fn flapping(
    fault: &str,
    node: &str,
    period: Duration,
    cut: &Command,
    heal: &Command,
    remaining: &Command,
) -> Flapping {
    let directory = "/run/schism/flaps".to_owned();
    let pid_file = format!("{directory}/{fault}-{node}.pid");
    let line = |command: &Command| {
        let words = command.argv.iter().map(String::as_str);
        shlex::try_join(words).expect("our commands contain no NUL bytes")
    };
    let argv = [
        "/bin/sh".to_owned(),
        "-c".to_owned(),
        LOOP.to_owned(),
        "schism".to_owned(),
        format!("{:.3}", period.as_secs_f64()),
        line(cut),
        cut.stdin.clone().unwrap_or_default(),
        line(heal),
    ];
    let daemon = Daemon {
        argv: argv.to_vec(),
        directory,
        log: "/dev/null".to_owned(),
        pid_file: pid_file.clone(),
    };
    let script = |text: &str, args: Vec<String>| {
        Command::script(&format!("{ALIVE}{text}"), args)
            .root()
            .idempotent()
    };
    Flapping {
        apply: daemon.start(),
        undo: script(END, vec![pid_file.clone(), line(heal)]),
        state: script(STATE, vec![pid_file, line(remaining), fault.to_owned()]),
    }
}
