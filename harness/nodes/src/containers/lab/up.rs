//! Starts the containers as `docker compose up` does, and waits until the cluster has formed. Each container has a thread.

use std::{
    net::{SocketAddr, TcpStream},
    sync::OnceLock,
    time::{Duration, Instant},
};

use control::{Command, Daemons as _, Error, RemoteExt as _};
use parking_lot::{Mutex, MutexGuard};
use process::signals::Signals;

use super::{
    Role,
    runtime::{Composed, LOG, Placed},
    service::{Condition, HealthCheck},
};

/// The time that a container has to serve or to succeed, unless its health check allows more.
const START_TIMEOUT: Duration = Duration::from_secs(90);
/// The longest wait for what an engine would not wait for at all.
const GRACE: Duration = Duration::from_secs(30);
const BEAT: Duration = Duration::from_millis(150);
/// The pause before a health check or a container is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The exit status of `timeout` if it has ended its command.
const TIMED_OUT: i32 = 124;
/// Prints `listens` if a process other than sshd does, or else `idle` if one only keeps the container alive.
const LISTENS_SCRIPT: &str = r#"
if grep -hs ' 0A ' /proc/net/tcp /proc/net/tcp6 | grep -qv ':0016 '; then echo listens
else for it in /proc/[0-9]*/cmdline; do tr '\0' ' ' <"$it"; echo; done 2>/dev/null | grep -Eq '^[a-z/]*(tail -[fF]|sleep (inf|[0-9]{4}))' && echo idle; true; fi
"#;

/// What is known of a container.
#[derive(Debug, Clone, Default)]
pub(super) struct Seen {
    has_started: bool,
    listens: bool,
    is_healthy: bool,
    has_completed: bool,
    /// Whether the cluster need not wait for it any longer.
    is_settled: bool,
    /// Whether it has ended, or has nothing left to do.
    pub(super) is_done: bool,
    /// What went wrong with it, although the cluster has formed.
    pub(super) trouble: Option<String>,
}

struct Up<'a> {
    project: &'a Composed,
    seen: Mutex<Vec<Seen>>,
    /// The time since which all members have listened.
    listening: OnceLock<Instant>,
    failure: OnceLock<Error>,
}

/// Returns how each container has done.
pub(super) fn up(project: &Composed) -> Result<Vec<Seen>, Error> {
    let mut up = Up {
        project,
        seen: Mutex::new(vec![Seen::default(); project.all.len()]),
        listening: OnceLock::new(),
        failure: OnceLock::new(),
    };
    std::thread::scope(|scope| {
        for (at, it) in project.all.iter().enumerate() {
            let up = &up;
            scope.spawn(move || {
                match (
                    up.attend(at, it),
                    it.part.role == Role::Other || up.is_optional(it),
                ) {
                    (Ok(()), _) => {}
                    (Err(error), true) => {
                        up.seen()[at] = Seen {
                            is_settled: true,
                            is_done: true,
                            trouble: Some(error.to_string()),
                            ..Seen::default()
                        }
                    }
                    (Err(error), _) => _ = up.failure.set(error),
                }
            });
        }
    });
    up.failure.take().map_or_else(|| Ok(up.seen().clone()), Err)
}

impl Up<'_> {
    fn seen(&self) -> MutexGuard<'_, Vec<Seen>> {
        self.seen.lock()
    }

    /// Waits, and returns whether there is still a reason to.
    fn rests(&self, time: Duration) -> bool {
        let is_over = || {
            self.failure.get().is_some()
                || self.seen().iter().all(|it| it.is_settled)
                || Signals::watch().is_ok_and(|it| it.exit().is_some())
        };
        std::thread::sleep(time * u32::from(!is_over()));
        !is_over()
    }

    /// Returns whether a container of the system waits until this one meets a condition.
    fn is_awaited(&self, own: &Placed, condition: Condition) -> bool {
        let mut all = self
            .project
            .all
            .iter()
            .filter(|it| it.part.role != Role::Other);
        all.any(|it| it.part.service.dependencies().get(&own.part.service.name) == Some(&condition))
    }

    /// Returns whether all that depend on a container say `required: false`.
    fn is_optional(&self, own: &Placed) -> bool {
        let name = &own.part.service.name;
        let all = self.project.all.iter().map(|it| &it.part.service);
        let mut waiting = all
            .filter(|it| it.dependencies().contains_key(name))
            .peekable();
        own.part.role != Role::Member
            && !own.part.is_wanted
            && waiting.peek().is_some()
            && waiting.all(|it| !it.requires(name))
    }

    /// Waits for the dependencies of a container. Returns false if it need not start any more.
    fn may_start(&self, own: &Placed) -> Result<bool, Error> {
        for (at, other) in self.project.all.iter().enumerate() {
            let Some(condition) = own
                .part
                .service
                .dependencies()
                .remove(&other.part.service.name)
            else {
                continue;
            };
            // A copy of a volume must wait for the container that fills it.
            let mounts = &own.part.carried.mounts;
            let fills = other.part.role != Role::Member
                && !own.part.supply.taken.is_empty()
                && other
                    .part
                    .carried
                    .mounts
                    .iter()
                    .any(|it| it.is_writable && mounts.iter().any(|own| own.from == it.from));
            let until = Instant::now() + GRACE * u32::from(fills);
            loop {
                let seen = self.seen()[at].clone();
                match condition {
                    Condition::Started
                        if seen.has_started
                            && (seen.listens
                                || seen.is_done
                                || seen.is_settled
                                || Instant::now() >= until) =>
                    {
                        break;
                    }
                    Condition::Healthy if seen.is_healthy => break,
                    Condition::Completed if seen.has_completed => break,
                    _ if seen.is_settled
                        && !own.part.service.requires(&other.part.service.name) =>
                    {
                        break;
                    }
                    _ if seen.is_settled => {
                        return Err(own.error(
                            "cannot start",
                            format!("it waits in vain for {}", other.part.service.name),
                        ));
                    }
                    _ if !self.rests(BEAT / 5) => return Ok(false),
                    _ => {}
                }
            }
        }
        // Many set-up services only sleep, and count on the members to listen by then.
        let members = || {
            self.project
                .all
                .iter()
                .map(|it| &it.part)
                .filter(|it| it.role == Role::Member)
        };
        let follows = members().any(|it| own.part.needs.contains(&it.service.name))
            && !members().any(|it| it.needs.contains(&own.part.service.name));
        let began = Instant::now();
        while own.part.role != Role::Member
            && follows
            && self.listening.get().is_none()
            && began.elapsed() < GRACE
            && self.rests(BEAT)
        {}
        Ok(self.rests(Duration::ZERO))
    }

    /// Starts a container, and starts it again after a failure if that may help.
    fn attend(&self, at: usize, own: &Placed) -> Result<(), Error> {
        if !self.may_start(own)? {
            return Ok(());
        }
        self.project.create(own)?;
        let (role, check, daemon) = (
            own.part.role,
            own.part.health_check(),
            self.project.daemon(&own.node),
        );
        let patience = check.as_ref().map_or(START_TIMEOUT, |it| {
            it.patience.clamp(START_TIMEOUT, START_TIMEOUT * 4)
        });
        let (remote, until) = (self.project.remote(own), Instant::now() + patience);
        let mut hooks_done = 0;
        loop {
            let is_late = self.listening.get().is_some();
            // The next look sees whether it has ended at once.
            remote.exec(&daemon.start())?;
            let unhooked = self.run_hooks(own, &mut hooks_done, patience)?;
            self.seen()[at] = Seen {
                has_started: unhooked.is_none(),
                ..Seen::default()
            };
            if self.stays(at, own, check.as_ref(), until)? {
                return Ok(());
            }
            let status = remote.run(&daemon.ending())?.text();
            let has_completed = status == "0" && role != Role::Member;
            if let Some(error) = unhooked.filter(|_| has_completed) {
                return Err(error);
            }
            self.seen()[at] = Seen {
                has_started: hooks_done == own.part.service.hooks().len(),
                has_completed,
                is_done: has_completed,
                is_settled: has_completed,
                ..Seen::default()
            };
            let is_retried = match role {
                _ if self.is_optional(own) => false,
                Role::Other => !is_late,
                _ => {
                    own.part.service.restarts()
                        || role != Role::Member && !self.is_awaited(own, Condition::Completed)
                }
            };
            if !has_completed && (!is_retried || status == "125" || Instant::now() > until) {
                return Err(self.failed(own, &format!("has ended with the status {status}")));
            }
            if has_completed || !self.rests(RETRY_PAUSE) {
                return Ok(());
            }
        }
    }

    /// Runs the hooks of `post_start` that are not `done`. If one fails because the container has ended, its error is returned as a
    /// value, because the container may be started again.
    fn run_hooks(
        &self,
        own: &Placed,
        done: &mut usize,
        patience: Duration,
    ) -> Result<Option<Error>, Error> {
        let remote = self.project.remote(own);
        for hook in own.part.service.hooks().iter().skip(*done) {
            let said = remote.exec(&own.running(hook, patience))?;
            if said.success() {
                *done += 1;
                continue;
            }
            let how = match said.status {
                TIMED_OUT => format!("has not ended within {patience:?}"),
                status => format!("has ended with the status {status}"),
            };
            let why = format!("hook {} of `post_start` {how}: {}", *done + 1, said.text());
            let error = own.error("cannot start", why.trim_end_matches([':', ' ']).to_owned());
            let state = remote.run(&self.project.daemon(&own.node).state())?.text();
            return if state == "gone" {
                Ok(Some(error))
            } else {
                Err(error)
            };
        }
        Ok(None)
    }

    /// Watches a container until the cluster has formed. Returns false if it ends before that.
    fn stays(
        &self,
        at: usize,
        own: &Placed,
        check: Option<&HealthCheck>,
        until: Instant,
    ) -> Result<bool, Error> {
        let (remote, role, began) = (self.project.remote(own), own.part.role, Instant::now());
        let (mut seen, mut due) = (self.seen()[at].clone(), check.map(|_| began));
        while remote.run(&self.project.daemon(&own.node).state())?.text() != "gone" {
            if role == Role::Member {
                let address =
                    format!("{}:{}", own.node.address, own.part.port).parse::<SocketAddr>();
                seen.listens = seen.listens
                    || address.is_ok_and(|it| TcpStream::connect_timeout(&it, RETRY_PAUSE).is_ok());
            }
            if !seen.listens
                && (role != Role::Member
                    || self.project.is_roll_call && began.elapsed() > GRACE / 6)
            {
                let said = remote
                    .run(&Command::script(LISTENS_SCRIPT, [""; 0]).root().idempotent())?
                    .text();
                (seen.listens, seen.is_done) = (said == "listens", said == "idle");
            }
            let since = self.listening.get().map(|it| began.max(*it));
            let is_overdue = since.is_some_and(|it| it.elapsed() > GRACE);
            // A check may form the cluster, so it must pass once more when all members listen.
            if let Some(check) = check.filter(|_| {
                due.is_some_and(|it| it <= Instant::now()) && (since.is_some() || !seen.is_healthy)
            }) {
                let said = remote.exec(&own.checking(check))?;
                let is_missing = (125..=127).contains(&said.status);
                seen.is_healthy |= said.success();
                let words = format!("{}\n{}", said.text(), said.complaint());
                seen.trouble = (!said.success()).then(|| {
                    format!(
                        "the health check of {} fails: {}",
                        own.part.service.label(),
                        words.trim().lines().last().unwrap_or_default()
                    )
                });
                let is_needed = !seen.is_healthy && self.is_awaited(own, Condition::Healthy);
                let is_given_up = self.is_optional(own) && began.elapsed() > check.patience;
                if is_needed && (is_missing || is_given_up || Instant::now() > until) {
                    return Err(own.error("is not healthy", seen.trouble.unwrap_or_default()));
                }
                due = (is_needed
                    || !(said.success() && since.is_some() || is_missing || is_overdue))
                    .then(|| Instant::now() + RETRY_PAUSE);
            }
            let is_ready = match role {
                Role::Member => seen.listens,
                Role::SetUp => {
                    (seen.listens || seen.is_done) && !self.is_awaited(own, Condition::Completed)
                }
                Role::Companion if !own.part.is_wanted => {
                    // It may be a slow set-up, whose end would look like a crash.
                    seen.is_done |= !seen.listens && Instant::now() > until;
                    seen.listens || seen.is_done
                }
                Role::Companion | Role::Other => seen.listens || seen.is_done || is_overdue,
            };
            match role {
                _ if is_ready || Instant::now() < until => {}
                Role::Member => {
                    return Err(self.failed(
                        own,
                        &format!(
                            "does not listen at port {}; name another with --members NAME:PORT",
                            own.part.port
                        ),
                    ));
                }
                Role::SetUp => return Err(self.failed(own, "does not end")),
                _ => {}
            }
            seen.is_settled = is_ready && due.is_none();
            self.seen()[at] = seen.clone();
            if self
                .seen()
                .iter()
                .zip(&self.project.all)
                .all(|(seen, it)| seen.listens || it.part.role != Role::Member)
            {
                self.listening.get_or_init(Instant::now);
            }
            if !self.rests((began.elapsed() / 8).clamp(BEAT, RETRY_PAUSE)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns an error with the last lines of a container's log, and with what the lab has left out.
    fn failed(&self, own: &Placed, what: &str) -> Error {
        let last = Command::script(
            r#"grep -Ev '^([[:space:]]*at |=== schism)' "$1" | tail -n 5"#,
            [LOG],
        )
        .root();
        own.error(
            what,
            self.project
                .remote(own)
                .run(&last)
                .map_or_else(|e| e.to_string(), |it| it.text())
                + &String::from_iter(self.project.lost.iter().map(|it| format!("\n{it}"))),
        )
    }
}
