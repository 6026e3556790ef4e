//! Says why `ssh` has not logged in, and what the user can do about it.

use std::path::Path;

use super::{
    askpass::Question,
    log::{Key, Log},
};
use crate::{Command, Endpoint, Error, Local, OpenSsh, Remote as _, ssh::host_key};

/// The cause of a failed login, with the words for the user.
#[derive(Debug, Clone)]
pub(crate) enum Refusal {
    Unreachable(String),
    /// A server has hung up before it greeted, as sshd does beyond `MaxStartups`.
    Dropped(String),
    HostKey(String),
    /// The node has refused the password.
    Password(String),
    /// The jump host has refused the password.
    JumpPassword(String),
    /// `ssh` has ignored a key, because other users may read it.
    OpenKey(String),
    /// The node has refused the login for another reason.
    Login(String),
}

impl Refusal {
    pub(crate) fn into_error(self, to: &Endpoint) -> Error {
        match self {
            Self::Unreachable(why) | Self::Dropped(why) | Self::JumpPassword(why) => {
                to.unreachable(why)
            }
            Self::HostKey(why) => host_key::refusal(to, why),
            Self::Password(why) | Self::OpenKey(why) | Self::Login(why) => to.refused(why),
        }
    }
}

/// What is known of a login that has failed.
pub(super) struct Attempt<'a> {
    pub(super) to: &'a Endpoint,
    pub(super) how: &'a OpenSsh,
    pub(super) log: Log,
    /// The complaints of a proxy, and the banners of servers.
    pub(super) stderr: Log,
    pub(super) asked: &'a [Question],
    pub(super) is_late: bool,
}

impl Attempt<'_> {
    pub(super) fn refusal(&self) -> Refusal {
        if let Some(why) = self.host_key() {
            return Refusal::HostKey(why);
        }
        let has_greeted = self.log.has("debug1: Remote protocol version ");
        match (&self.how.proxy, self.log.after("banner line 0: ")) {
            _ if self.is_late && has_greeted => {
                Refusal::Unreachable("the login did not end in time".to_owned())
            }
            _ if self.log.has("debug1: SSH2_MSG_SERVICE_ACCEPT received") => self.login(),
            _ if has_greeted => Refusal::Unreachable(last(&self.log, 2)),
            (_, Some(line)) => {
                Refusal::Unreachable(format!("the server there does not speak SSH: {line:?}"))
                    .dropped_if(line.contains("MaxStartups") || line.contains("at this time"))
            }
            (Some(proxy), None) => self.proxy(proxy),
            (None, None) => Refusal::Unreachable(last(&self.log, 2)).dropped_if(hung_up(&self.log)),
        }
    }

    fn host_key(&self) -> Option<String> {
        let (to, log) = (self.to, &self.log);
        let shown = log.after("debug1: Server host certificate: ");
        let shown = shown.and_then(|it| it.split([' ', ',']).nth(1));
        let print = shown.or(log.host_key().map(|it| it.1))?;
        if log.has(" was revoked and ") || log.has(" revoked by file ") {
            return Some(host_key::revoked(to, print));
        }
        if let Some(name) = log.word_after("Host key for ") {
            let offending = log.after("Offending ")?.split_once(" key in ")?.1;
            let file = Path::new(offending.rsplit_once(':')?.0);
            return Some(host_key::changed(to, name, &[file], print));
        }
        let Some(name) = log.word_after(" host key is known for ") else {
            let has_failed = log.has("Host key verification failed");
            return has_failed.then(|| format!("the host key is not trusted: {}", last(log, 3)));
        };
        let is_scannable = self.how.proxy.is_none() && name == to.known_as();
        let by_hand = (!is_scannable).then_some(self.how.destination.as_str());
        let unknown = host_key::unknown(to, print, by_hand);
        Some(match log.after("Certificate invalid: ") {
            Some(why) => format!("the host's certificate is invalid ({why}), and {unknown}"),
            None => unknown,
        })
    }

    /// Explains a proxy that has not led to an SSH server.
    fn proxy(&self, proxy: &str) -> Refusal {
        let through = |why: &str| format!("through `{proxy}`: {why}");
        let is_denied = self.stderr.has("Permission denied");
        let is_open = self.asked.last().is_some_and(|it| !it.is_answered);
        match self.asked.last() {
            Some(question) if question.is_for_a_person() => {
                Refusal::Unreachable(through(&format!(
                    "schism cannot answer this; log in once with `ssh {}`: {}",
                    self.how.destination, question.text
                )))
            }
            Some(_) if is_open || is_denied => {
                let asked = Vec::from_iter(self.asked);
                let why = [self.locked_keys(&asked), password(&asked)];
                let why = through(&Vec::from_iter(why.into_iter().flatten()).join("; "));
                match asked.iter().any(|it| it.is_answered && it.key().is_none()) {
                    true => Refusal::JumpPassword(why),
                    false => Refusal::Unreachable(why),
                }
            }
            _ if self.is_late => Refusal::Unreachable(through("no answer in time")),
            _ if self.stderr.complaints().next().is_some() => {
                Refusal::Unreachable(through(&last(&self.stderr, 3)))
                    .dropped_if(hung_up(&self.stderr) && !is_denied && self.asked.is_empty())
            }
            _ => Refusal::Unreachable(through(&last(&self.log, 2))).dropped_if(hung_up(&self.log)),
        }
    }

    /// Explains a server that is trusted, and has not let the user in.
    fn login(&self) -> Refusal {
        let log = &self.log;
        let asked = Vec::from_iter(self.asked.iter().filter(|it| !it.is_for_jump_host));
        let was_sent = asked.iter().any(|it| it.is_answered && it.key().is_none());
        let mut why = Vec::from_iter(self.locked_keys(&asked));
        let is_locked = !why.is_empty();
        if let Some(method) = log.partial_success() {
            why.push(format!("the host accepts the {method}, and wants more"));
        }
        if log.has("Permission denied") || asked.last().is_some_and(|it| !it.is_answered) {
            why.extend(password(&asked));
        } else if !log.has("Too many authentication failures") {
            let banner = last(&self.stderr, 2);
            why.push(format!(
                "the host has hung up, as it does for an account that may not log in now. {banner}"
            ));
        }
        let complaints = log.complaints().filter(|it| {
            !it.contains("Permission denied") && !it.starts_with("Next authentication method")
        });
        why.extend(complaints.map(str::to_owned));
        let offered = log.offered().unwrap_or_default();
        if log.has("Too many authentication failures") {
            why.push(format!(
                "{} keys were offered; name the right one with --ssh-key FILE, or with IdentityFile and IdentitiesOnly",
                log.keys().len()
            ));
        } else if !is_locked && !was_sent && log.has("Permission denied") {
            why.extend(self.keys().filter(|_| offered.contains("publickey")));
            let takes_password =
                offered.contains("password") || offered.contains("keyboard-interactive");
            why.push(match (takes_password, self.how.password.is_some()) {
                (true, false) => format!("the host takes {offered}; a password goes into cluster.ssh.password: ${{env:NAME}}"),
                (false, true) => format!("the host takes no password, only {offered}"),
                _ => format!("the host takes {offered}"),
            });
        }
        let why = Vec::from_iter(why.iter().map(|it| it.trim_end_matches([' ', '.']))).join("; ");
        match was_sent {
            true => Refusal::Password(why),
            false if log.has("UNPROTECTED PRIVATE KEY FILE") => Refusal::OpenKey(why),
            false => Refusal::Login(why),
        }
    }

    /// Names the keys that could not be unlocked.
    fn locked_keys(&self, asked: &[&Question]) -> Option<String> {
        // The `ssh` of a jump host has no log, and asks again.
        let is_wrong = self.log.has("debug2: bad passphrase given");
        let locked = asked.iter().filter(|it| is_wrong || !it.is_answered);
        let mut keys = Vec::from_iter(locked.filter_map(|it| it.key()));
        keys.dedup();
        let keys = Some(keys.join(" or ")).filter(|it| !it.is_empty())?;
        Some(match self.how.passphrase {
            Some(_) => format!("the passphrase is wrong for the key {keys}"),
            None => format!(
                "the key {keys} is locked: add it to your agent with ssh-add, or give its passphrase as cluster.ssh.passphrase: ${{env:NAME}}"
            ),
        })
    }

    /// Names the keys that the host has refused.
    fn keys(&self) -> Option<String> {
        if self.log.partial_success().is_some() {
            return None;
        }
        let keys = Vec::from_iter(self.log.keys().iter().map(|it| self.described(it)));
        let what = match keys.is_empty() {
            true => "there is no key to offer".to_owned(),
            false => format!(
                "the host accepts none of these keys for this user: {}",
                keys.join(", ")
            ),
        };
        Some(format!("{what} (see --ssh-key FILE and --ssh-user NAME)"))
    }

    /// A server does not say why it refuses a certificate, so this shows when it is valid.
    fn described(&self, key: &Key) -> String {
        if !key.is_certificate {
            return key.name.to_owned();
        }
        let validity = |file: String| {
            let show = Command::new(["ssh-keygen", "-L", "-f", &file]);
            let shown = Local::new(self.to.node.clone()).exec(&show).ok()?;
            Some(format!(
                " (valid {})",
                Log::new(shown.text()).after("Valid: ")?
            ))
        };
        let files = [format!("{}-cert.pub", key.name), key.name.to_owned()];
        let validity = files.into_iter().find_map(validity).unwrap_or_default();
        format!("the certificate of {}{validity}", key.name)
    }
}

impl Refusal {
    fn dropped_if(self, has_hung_up: bool) -> Self {
        match self {
            Self::Unreachable(why) if has_hung_up => Self::Dropped(why),
            other => other,
        }
    }
}

/// Explains the questions for a password, after which a server has not let the user in.
fn password(asked: &[&Question]) -> Option<String> {
    let mut questions = asked.iter().rev().filter(|it| it.key().is_none());
    let (last, before) = (questions.next()?, questions.next());
    let is_plain = |it: &Question| {
        it.text.to_lowercase().ends_with("password:") && it.text.split(' ').count() == 2
    };
    let text = &last.text;
    Some(match before {
        _ if last.is_for_a_person() => format!("schism cannot answer {text:?}"),
        None if !last.is_answered => {
            format!("{text:?} needs an answer: give it as cluster.ssh.password: ${{env:NAME}}")
        }
        Some(before) if !last.is_answered && !is_plain(last) && before.text != *text => format!(
            "after the password, the host asks {text:?}. Answer that with ssh; schism uses a connection that you keep open with ControlMaster"
        ),
        _ => format!(
            "the password was refused at {text:?}: it is wrong, or this user may not log in"
        ),
    })
}

/// Returns whether a server has closed the connection before its greeting.
fn hung_up(log: &Log) -> bool {
    log.has("kex_exchange_identification: ")
}

/// Returns the last complaints of a log, as one line.
fn last(log: &Log, lines: usize) -> String {
    let mut last = Vec::from_iter(log.complaints().rev().take(lines));
    last.reverse();
    last.join("; ")
}
