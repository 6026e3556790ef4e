//! The lease of hosts: one process of schism at a time may change them. The nodes of a kept lab count as hosts.
//!
//! The lease is on the hosts themselves, so it binds all folders and all control machines. Its holder is alive if its process is,
//! where that can be seen. From elsewhere, it is alive while its heartbeat goes on.

use std::{
    io::Write as _,
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError, Sender},
    },
    time::{Duration, Instant},
};

use control::{Cluster, Command, Remote, RemoteExt as _};
use exit::{Exit, Failure};
use files::ProcStat;
use reports::escape::inert;
use serde::{Deserialize, Serialize};

/// The exit status with which a host says that another process holds its lease.
const TAKEN: i32 = 75;
/// The longest time between two heartbeats.
const BEAT: Duration = Duration::from_secs(2);
/// The time between two looks at the heartbeat of another.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The longest wait for a silent holder's lease to expire.
const EXPIRY_TIMEOUT: Duration = Duration::from_secs(90);

/// A process that holds a lease.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Holder {
    /// The boot and the namespaces in which `process` and `started` mean something.
    scope: Option<String>,
    process: u32,
    started: Option<u64>,
    machine: String,
    folder: String,
    /// The time without a heartbeat after which the holder counts as dead.
    silence: Duration,
}

impl Holder {
    fn this(silence: Duration) -> Self {
        let link = |name| std::fs::read_link(format!("/proc/self/ns/{name}")).ok();
        let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok();
        let user = rustix::process::geteuid().as_raw();
        let (process, folder) = (std::process::id(), std::env::current_dir());
        let machine = std::fs::read_to_string("/proc/sys/kernel/hostname");
        Self {
            // The processes of other users may be hidden.
            scope: (boot.zip(link("pid")))
                .map(|(boot, ids)| format!("{} {ids:?} {:?} {user}", boot.trim(), link("time"))),
            process,
            started: ProcStat::read(process).ok().map(|it| it.started),
            machine: machine.unwrap_or_default().trim().to_owned(),
            folder: folder.unwrap_or_default().display().to_string(),
            silence,
        }
    }

    /// Returns whether the process of `other` lives, or `None` if this one cannot see that.
    fn sees_living(&self, other: &Self) -> Option<bool> {
        let started = other.started?;
        let is_it = |it: ProcStat| it.started == started && !it.has_ended();
        (self.scope.is_some() && self.scope == other.scope)
            .then(|| ProcStat::read(other.process).is_ok_and(is_it))
    }
}

/// What a host says about its lease. Times are its uptimes, in seconds.
struct Seen {
    now: f64,
    beat: Option<f64>,
    /// The record of the holder, which is empty if there is none.
    record: String,
}

impl Seen {
    fn read(text: &str) -> Self {
        let mut lines = text.splitn(3, '\n');
        let mut time = || lines.next()?.parse().ok();
        Self {
            now: time().unwrap_or_default(),
            beat: time(),
            record: lines.next().unwrap_or_default().to_owned(),
        }
    }

    fn holder(&self) -> Option<Holder> {
        serde_json::from_str(&self.record).ok()
    }

    /// Returns whether the lease is free for `us`, or `None` if only time can tell. `first` is our first look at it.
    fn is_free(&self, first: &Self, us: &Holder) -> Option<bool> {
        let Some(holder) = self.holder() else {
            return Some(true);
        };
        if let Some(lives) = us.sees_living(&holder) {
            return Some(!lives);
        }
        if self.beat != first.beat {
            return Some(false);
        }
        // A host that has just booted has no heartbeat.
        let silent = self.now - self.beat.unwrap_or(first.now);
        (silent >= holder.silence.as_secs_f64()).then_some(true)
    }
}

/// The lease of some hosts, which lasts until this value is dropped.
pub struct Lease {
    cluster: Cluster,
    record: String,
    /// The heartbeats end with these.
    beating: Vec<Sender<()>>,
}

impl Lease {
    /// Takes the lease of all hosts, or of none. If this process is silent for `silence`, one on another machine may take it.
    pub fn take(cluster: Cluster, silence: Duration) -> Result<Self, Failure> {
        let us = Holder::this(silence + cluster.slack());
        let record = serde_json::to_string(&us).expect("a holder is plain data");
        let (nodes, look) = (cluster.nodes(), call("look", &record, ""));
        let seen = cluster.on_each(nodes, |_, remote| {
            let look = || Ok::<_, control::Error>(Seen::read(&remote.run(&look)?.text()));
            let (began, first) = (Instant::now(), look()?);
            let mut is_free = first.is_free(&first, &us);
            while is_free.is_none() && began.elapsed() < EXPIRY_TIMEOUT {
                std::thread::sleep(POLL_INTERVAL);
                is_free = look()?.is_free(&first, &us);
            }
            Ok((is_free == Some(true), first))
        });
        let seen = seen.into_iter().collect::<Result<Vec<_>, _>>()?;
        if let Some((node, (_, seen))) = nodes.iter().zip(&seen).find(|it| !it.1.0) {
            return Err(in_use(&node.name, seen.holder()));
        }
        let mut lease = Self {
            cluster: cluster.clone(),
            record,
            beating: Vec::new(),
        };
        for (node, (_, seen)) in nodes.iter().zip(&seen) {
            let remote = Arc::clone(cluster.remote(&node.name));
            let take = call("take", &lease.record, &seen.record);
            match remote.exec(&take)? {
                said if said.status == TAKEN => return Err(in_use(&node.name, None)),
                said => remote.succeeded(&take, said)?,
            };
            let pause = BEAT.min(silence / 4);
            lease.beating.push(beat(remote, &lease.record, pause));
        }
        Ok(lease)
    }

    /// Lets the hosts undo what a dead run has left, without waiting for its timers.
    pub fn expire_timers(&self) -> Result<(), control::Error> {
        self.on_all(&call("expire", &self.record, "").deadline(EXPIRY_TIMEOUT))
    }

    /// Notes the run whose timers the next holder may find.
    pub fn name_run(&self, run: &str) -> Result<(), control::Error> {
        self.on_all(&call("name", &self.record, &nemesis::timer_name(run)))
    }

    fn on_all(&self, command: &Command) -> Result<(), control::Error> {
        (self.cluster).on_all(self.cluster.nodes(), |_, remote| remote.run(command))
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.beating.clear();
        // On a host that cannot be reached, the lease expires.
        let _ = self.on_all(&call("release", &self.record, ""));
    }
}

fn call(function: &str, record: &str, argument: &str) -> Command {
    let call = Command::script(include_str!("host.sh"), [function, record, argument]);
    call.root().idempotent().deadline(Duration::from_secs(20))
}

/// Renews the lease of a host until the result is dropped. A process that has lost the lease, as after its machine has slept, ends
/// at once: its verdict would be about the servers of another run, and its cleanup would remove them.
fn beat(remote: Arc<dyn Remote>, record: &str, pause: Duration) -> Sender<()> {
    let ((beating, ended), renew) = (mpsc::channel(), call("renew", record, ""));
    std::thread::spawn(move || {
        while ended.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
            let is_lost = remote.exec(&renew).is_ok_and(|it| it.status == TAKEN);
            if is_lost && ended.try_recv() == Err(mpsc::TryRecvError::Empty) {
                let _ = writeln!(
                    std::io::stderr(),
                    "error: {}: another run has taken this host, because this one was silent for longer than cluster.lease",
                    remote.node()
                );
                std::process::exit(Exit::Infrastructure.code().into());
            }
        }
    });
    beating
}

fn in_use(node: &str, holder: Option<Holder>) -> Failure {
    let whose = holder.map_or_else(String::new, |it| {
        let (machine, folder) = (inert(&it.machine, 100), inert(&it.folder, 200));
        format!(" (process {} on {machine}, in {folder})", it.process)
    });
    Failure::infrastructure(format!(
        "{node} is in use by another run of schism{whose}\nnothing was changed; wait for that run, or end it"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(now: u32, beat: &str, holder: &Holder) -> Seen {
        let record = serde_json::to_string(holder).unwrap();
        Seen::read(format!("{now}.00\n{beat}\n{record}").trim())
    }

    #[test]
    fn on_this_machine_the_process_decides_whatever_the_heartbeat_says() {
        let us = Holder::this(Duration::from_secs(15));
        let silent = seen(900, "1.00", &us);
        assert_eq!(silent.is_free(&silent, &us), Some(false));
        let earlier = Holder {
            started: us.started.map(|it| it + 1),
            ..us.clone()
        };
        let fresh = seen(900, "900.00", &earlier);
        assert_eq!(fresh.is_free(&fresh, &us), Some(true));
        let nobody = Seen::read("900.00");
        assert_eq!(nobody.is_free(&nobody, &us), Some(true));
    }

    #[test]
    fn from_another_machine_the_heartbeat_decides() {
        let us = Holder::this(Duration::from_secs(15));
        let other = Holder {
            scope: Some("elsewhere".to_owned()),
            ..us.clone()
        };
        for (first, now, beat, is_free) in [
            ("99.00", 100, "99.00", None),
            ("99.00", 102, "101.00", Some(false)),
            ("99.00", 114, "99.00", Some(true)),
            ("50.00", 100, "50.00", Some(true)),
            // The host has booted.
            ("", 114, "", None),
            ("", 114, "113.00", Some(false)),
            ("", 115, "", Some(true)),
        ] {
            let (first, later) = (seen(100, first, &other), seen(now, beat, &other));
            assert_eq!(later.is_free(&first, &us), is_free, "{now} {beat}");
        }
    }
}
