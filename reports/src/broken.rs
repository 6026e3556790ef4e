//! Builds the HTML page of a run that broke before it could be judged. The cause is a problem with schism, with the cluster, or
//! with access to the cluster, so the page says nothing about the system under test. The page shows what failed and where, what
//! was recorded until then, and which commands to run next. It looks like `report.html`, but has no script.

use askama::Template;
use history::Nanos;

use crate::{
    NodeLog, RunMeta,
    escape::{PROSE, VALUE, inert},
    finding::rerun,
    number::{count, grouped, list},
    report::clean,
};

/// The number of lines that are shown from the end of each log.
const TAIL: usize = 40;
/// The largest number of node logs that the page shows.
const MAX_NODES: usize = 12;

/// A run that broke, with everything that was recorded until then.
#[derive(Debug, Clone, Default)]
pub struct Aftermath {
    /// The description of the run.
    pub meta: RunMeta,
    /// The phase in which the run broke, such as `deploy`, `ready` or `workload`.
    pub phase: String,
    /// The error message, as the terminal showed it.
    pub message: String,
    /// The number of calls that were recorded before the run broke.
    pub calls: u64,
    /// The faults that were applied and not undone, according to the record.
    pub in_force: Vec<String>,
    /// The lines of `log.txt`.
    pub log: Vec<String>,
    /// The node logs that could be fetched.
    pub logs: Vec<NodeLog>,
}

/// An explanation of one kind of failure, and what the user can do about it.
struct Advice {
    /// The phrases in schism's own error messages that identify this kind of failure.
    signs: &'static [&'static str],
    means: &'static str,
    look: &'static str,
}

/// The advice for each kind of failure.
static ADVICE: [Advice; 8] = [
    Advice {
        signs: &["cannot reach"],
        means: "schism could not connect to the node: the node is down, the address or port is wrong, its SSH server \
                is not running, or a firewall blocks the connection.",
        look: "Try to connect by hand: use ssh to that address and port from this machine.",
    },
    Advice {
        signs: &["login as"],
        means: "The node answered, but rejected the keys and passwords that schism has.",
        look: "Set the user with --ssh-user and the key with --ssh-key; the message lists what was tried.",
    },
    Advice {
        signs: &["known_hosts", "host key"],
        means: "schism does not trust the node's host key. The node may be new or reinstalled, or someone may be \
                intercepting the connection.",
        look: "Compare the fingerprint with that of the node before you trust the key.",
    },
    Advice {
        signs: &["no root"],
        means: "schism needs root on the nodes, but could not become root there.",
        look: "Log in as root, or allow sudo without a password for the user.",
    },
    Advice {
        signs: &["did not become healthy", "not healthy", "process has ended"],
        means: "The system was started, but was not ready in time. The cause may be the system itself: see its log.",
        look: "Read the end of the nodes' logs below.",
    },
    Advice {
        signs: &["is not installed", "no such file", "exit status 127"],
        means: "A required program is missing, on this machine or on the node.",
        look: "Install what the message names.",
    },
    Advice {
        signs: &["no space left", "cannot write", "read-only"],
        means: "schism cannot write its files.",
        look: "Free some space, or choose another directory with --runs.",
    },
    Advice {
        signs: &["did not finish within"],
        means: "A command on a node did not end in time.",
        look: "The node may be overloaded, or a program there may be waiting for input.",
    },
];

/// Returns the advice whose phrase comes first in the message. A message begins with schism's own words, and may then quote a
/// command or a log. So "etcd did not become healthy: no such file" gets the advice for a system that was not ready in time,
/// and not the advice for a missing program.
fn advice(message: &str) -> Option<&'static Advice> {
    let lower = message.to_lowercase();
    let position = |advice: &Advice| {
        advice
            .signs
            .iter()
            .filter_map(|sign| lower.find(sign))
            .min()
    };
    let fitting = ADVICE.iter().filter_map(|a| Some((position(a)?, a)));
    fitting.min_by_key(|(at, _)| *at).map(|(_, advice)| advice)
}

/// Returns the page of a run that broke.
pub fn page(broken: &Aftermath) -> String {
    let meta = clean(broken.meta.clone());
    let advice = advice(&broken.message);
    let tail = |lines: Vec<&str>| -> Vec<String> {
        let skip = lines.len().saturating_sub(TAIL);
        lines[skip..]
            .iter()
            .map(|line| inert(line, VALUE))
            .collect()
    };
    Page {
        nodes: named(&meta, &broken.message),
        phase: inert(&broken.phase, VALUE),
        message: inert(&broken.message, PROSE),
        calls: broken.calls,
        in_force: broken.in_force.iter().map(|f| inert(f, VALUE)).collect(),
        next: next(&meta, broken),
        means: advice.map(|a| a.means),
        look: advice.map(|a| a.look),
        log_lines: broken.log.len() as u64,
        log: tail(broken.log.iter().map(String::as_str).collect()),
        logs: broken
            .logs
            .iter()
            .filter(|log| !log.text.trim().is_empty())
            .take(MAX_NODES)
            .map(|log| (inert(&log.file, VALUE), tail(log.text.lines().collect())))
            .collect(),
        rerun: rerun(&meta).map(|(command, _)| command),
        meta,
    }
    .render()
    .expect("the template writes to memory")
}

#[derive(Template)]
#[template(path = "broken.html")]
struct Page {
    meta: RunMeta,
    nodes: Vec<String>,
    phase: String,
    message: String,
    means: Option<&'static str>,
    look: Option<&'static str>,
    calls: u64,
    in_force: Vec<String>,
    next: Vec<(String, String)>,
    log: Vec<String>,
    log_lines: u64,
    logs: Vec<(String, Vec<String>)>,
    rerun: Option<String>,
}

impl Page {
    fn doing(&self) -> String {
        match self.phase.as_str() {
            "" | "deploy" => "while it was being set up".to_owned(),
            "ready" => "while the system was being started".to_owned(),
            "workload" => "during the workload".to_owned(),
            "heal" => "while faults were being undone".to_owned(),
            "final reads" => "during the final reads".to_owned(),
            "logs" => "while the logs were being fetched".to_owned(),
            "check" => "while the record was being checked".to_owned(),
            other => format!("in the phase “{other}”"),
        }
    }

    fn story(&self) -> String {
        let target = match self.meta.target.as_str() {
            "" => "the system",
            target => target,
        };
        let mut text = format!(
            "The run broke {}. The cause lies outside of the test, so this says nothing about {target}: no violation \
             was found or ruled out.",
            self.doing()
        );
        match self.calls {
            0 => text.push_str(" No operation had been sent."),
            n => text.push_str(&format!(
                " {} recorded before, but not checked.",
                match n {
                    1 => "1 operation was".to_owned(),
                    n => format!("{} operations were", grouped(n)),
                }
            )),
        }
        text
    }

    fn on(&self) -> String {
        match self.nodes.as_slice() {
            [] => "this machine, or a node that the message does not name".to_owned(),
            nodes => list(nodes),
        }
    }

    fn time(&self, n: &Nanos) -> String {
        crate::number::nanos(*n)
    }

    fn started(&self) -> Option<String> {
        self.meta
            .started
            .map(|t| t.format("%-d %B %Y, %H:%M:%S UTC").to_string())
    }

    fn left(&self) -> String {
        count(self.log_lines, "line", "lines")
    }
}

/// Returns the nodes whose names occur in a message as whole words.
fn named(meta: &RunMeta, message: &str) -> Vec<String> {
    let words: Vec<&str> = message
        .split(|c: char| !(c.is_alphanumeric() || matches!(c, '-' | '_' | '.')))
        .collect();
    let nodes = meta.nodes.iter();
    nodes
        .filter(|node| words.contains(&node.as_str()))
        .cloned()
        .collect()
}

fn next(meta: &RunMeta, broken: &Aftermath) -> Vec<(String, String)> {
    let mut next = Vec::new();
    let mut add = |command: String, does: &str| next.push((command, does.to_owned()));
    if !broken.in_force.is_empty() {
        add(
            crate::command::schism(format!("heal {}", meta.run)),
            "undoes the faults that may still be active",
        );
    }
    if broken.calls > 0 {
        add(
            crate::command::schism(format!("check {}", meta.run)),
            "checks what was recorded before it broke",
        );
    }
    if let Some(command) = doctor(meta) {
        add(command, "reports what is missing, and how to get it");
    }
    if let Some((command, _)) = rerun(meta) {
        add(command, "repeats the run with the same random choices");
    }
    next
}

/// Returns the command `schism doctor` for this target. The command repeats the run's options for nodes and SSH logins.
fn doctor(meta: &RunMeta) -> Option<String> {
    const ABOUT_NODES: [&str; 4] = ["--node", "--ssh-user", "--ssh-key", "--known-hosts"];
    let mut words = vec![
        "schism".to_owned(),
        "doctor".to_owned(),
        meta.target.clone(),
    ];
    let mut args = meta.argv.iter();
    while let Some(arg) = args.next() {
        let name = arg.split('=').next().unwrap_or_default();
        if !ABOUT_NODES.contains(&name) {
            continue;
        }
        words.push(arg.clone());
        if name == arg {
            words.extend(args.next().cloned());
        }
    }
    words.retain(|word| !word.is_empty());
    shlex::try_join(words.iter().map(String::as_str)).ok()
}
