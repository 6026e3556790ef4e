//! Looks up a host in the user's and the system's configuration of `ssh`. OpenSSH itself reads the files (`ssh -G`), so patterns,
//! `Include` and `Match` work exactly as they do in `ssh`.
//!
//! `ssh` takes the home folder from the account, and schism from `$HOME`. They differ after `sudo -E`, and in many CI jobs. Then the
//! configuration is that in `$HOME`, if there is one, and keys and host keys are looked for in both folders.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{LazyLock, OnceLock},
};

use config::{SshConfig, nodes::NodeSpec};
use control::{MemoryFile, OpenSsh};
use exit::Failure;

/// The settings with which a connection of libssh2 would differ from that of `ssh`. `ssh -G` prints them only if they are set.
const NOT_PLAIN: [&str; 5] = [
    "proxyjump",
    "proxycommand",
    "bindaddress",
    "bindinterface",
    "setenv",
];

/// The folder that `ssh` puts in the place of `~`. It is `None` if `ssh` is not installed, or cannot run for this user.
static ACCOUNT_HOME: LazyLock<Option<PathBuf>> = LazyLock::new(|| {
    let defaults = Settings::of(&["-F".into(), "none".into()], "localhost").ok()?;
    let files = defaults.get("userknownhostsfile")?;
    Some(files::home(files.split_once(".ssh/known_hosts")?.0.into()))
});

/// The settings for a host. Those for schism take precedence over those for `ssh`.
pub(crate) struct Host {
    /// The address.
    pub(crate) address: String,
    /// The port of the SSH server.
    pub(crate) port: u16,
    /// The login name.
    pub(crate) user: Option<String>,
    /// The private key that the user has given to schism.
    pub(crate) key: Option<PathBuf>,
    /// The files of trusted host keys. A new key belongs into the first.
    pub(crate) known_hosts: Vec<PathBuf>,
    /// How `ssh` logs in, apart from the secrets. It is `None` without OpenSSH.
    pub(crate) openssh: Option<OpenSsh>,
}

impl Host {
    /// Asks OpenSSH about a host. Fails if OpenSSH rejects its configuration, because without that the name may lead to another machine.
    pub(crate) fn of(spec: &NodeSpec, ssh: &SshConfig, home: &Path) -> Result<Self, Failure> {
        let key = spec.key.clone().or(ssh.key.clone()).map(files::home);
        if let Some(file) = key.as_ref().filter(|it| !it.is_file()) {
            let why = format!("the private key {} does not exist", file.display());
            return Err(Failure::usage(why));
        }
        let chosen = ssh.known_hosts.clone().map(files::home);
        let user = spec.user.clone().or(ssh.user.clone());
        let Some(account) = &*ACCOUNT_HOME else {
            let usual = [
                ".ssh/known_hosts",
                ".ssh/known_hosts2",
                "/etc/ssh/ssh_known_hosts",
                "/etc/ssh/ssh_known_hosts2",
            ];
            return Ok(Self {
                address: spec.host.clone(),
                port: spec.port.unwrap_or(22),
                user: user.or_else(|| std::env::var("USER").ok()),
                key,
                known_hosts: chosen
                    .map_or_else(|| usual.map(|it| home.join(it)).into(), |it| vec![it]),
                openssh: None,
            });
        };
        let is_moved = home.is_absolute() && home != account;
        let moved_config = is_moved.then(|| config_in(home)).flatten();
        let mut arguments = Vec::new();
        arguments.extend(moved_config.map(|it| format!("-F{}", it.path())));
        arguments.extend(user.map(|it| format!("-l{it}")));
        arguments.extend(spec.port.map(|it| format!("-oPort={it}")));
        let settings = Settings::of(&arguments, &spec.host).map_err(|mut why| {
            if let Some(copy) = moved_config {
                why = why.replace(copy.path(), &home.join(".ssh/config").to_string_lossy());
            }
            Failure::usage(format!(
                "{}: ssh cannot look up this host: {why}",
                spec.host
            ))
        })?;

        if let Some(file) = &key {
            arguments.extend([
                files_setting("IdentityFile", [file]),
                "-oIdentitiesOnly=yes".into(),
            ]);
        } else if is_moved {
            arguments.extend(settings.keys_in(home, account));
        }
        let mut own = paths(settings.get("userknownhostsfile").unwrap_or_default());
        let mut global = paths(settings.get("globalknownhostsfile").unwrap_or_default());
        if let Some(file) = &chosen {
            (own, global) = (vec![file.clone()], Vec::new());
            arguments.push(files_setting("UserKnownHostsFile", &own));
            arguments.push("-oGlobalKnownHostsFile=/dev/null".into());
            arguments.extend(settings.off("knownhostscommand", "none"));
            arguments.extend(settings.off("verifyhostkeydns", "no"));
        } else if is_moved && !own.is_empty() {
            own = in_both_homes(&own, account, home);
            arguments.push(files_setting("UserKnownHostsFile", &own));
        }
        if own.is_empty() {
            own.push("/dev/null".into());
        }
        arguments.extend(settings.off("forkafterauthentication", "no"));

        // The user's own connection is only as safe as the check of its host key.
        let is_checked = chosen.is_none() && settings.get("stricthostkeychecking") != Some("false");
        let control_path = settings.get("controlpath").filter(|_| is_checked);
        let proxy = settings.get("proxyjump").or(settings.get("proxycommand"));
        Ok(Self {
            address: settings.get("hostname").unwrap_or(&spec.host).to_owned(),
            port: settings
                .get("port")
                .and_then(|it| it.parse().ok())
                .unwrap_or(22),
            user: settings.get("user").map(str::to_owned),
            key,
            known_hosts: [own, global].concat(),
            openssh: Some(OpenSsh {
                destination: spec.host.clone(),
                arguments,
                proxy: proxy.map(str::to_owned),
                control_path: control_path.map(PathBuf::from),
                is_plain: NOT_PLAIN.iter().all(|it| settings.get(it).is_none()),
                ..OpenSsh::default()
            }),
        })
    }
}

/// The output of `ssh -G`: one setting per line, with its name in lower case.
struct Settings(String);

impl Settings {
    /// Asks `ssh`, which connects to nothing. The error is its complaint.
    fn of(arguments: &[String], host: &str) -> Result<Self, String> {
        let ask = || {
            // These are no pipes, because a program that `Match exec` leaves running would keep them open.
            let (out, err) = (MemoryFile::new(b"")?, MemoryFile::new(b"")?);
            let mut ssh = Command::new("ssh");
            ssh.args(arguments).args(["-T", "-G", "--", host]);
            ssh.stdout(out.file.try_clone()?)
                .stderr(err.file.try_clone()?);
            std::io::Result::Ok((ssh.stdin(Stdio::null()).status()?, out.text(), err.text()))
        };
        match ask().map_err(|e| e.to_string())? {
            (status, text, _) if status.success() => Ok(Self(text)),
            (status, _, complaint) if complaint.is_empty() => Err(status.to_string()),
            (_, _, complaint) => Err(Vec::from_iter(complaint.lines().map(str::trim)).join("; ")),
        }
    }

    fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let value = move |line: &'a str| line.strip_prefix(name)?.strip_prefix(' ');
        self.0.lines().filter_map(value).filter(|it| *it != "none")
    }

    fn get<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.all(name).next()
    }

    /// Returns the option that turns a setting off, if this release of `ssh` has the setting.
    fn off(&self, name: &str, value: &str) -> Option<String> {
        self.get(name).map(|_| format!("-o{name}={value}"))
    }

    /// Returns the options that name the host's keys and certificates in `home`, and then in the home of the account.
    fn keys_in(&self, home: &Path, account: &Path) -> Vec<String> {
        let mut options = Vec::new();
        for name in ["identityfile", "certificatefile"] {
            let in_home = self
                .all(name)
                .filter_map(|it| it.strip_prefix("~/").or(it.strip_prefix("%d/")));
            for (rest, folder) in in_home.flat_map(|it| [(it, home), (it, account)]) {
                // `ssh` complains of a missing file. Only it can fill in tokens.
                if rest.contains(['%', '$']) || folder.join(rest).exists() {
                    options.push(format!("-o{name}=\"{}/{rest}\"", escaped(folder)));
                }
            }
        }
        options
    }
}

/// Returns the configuration in a home folder, followed by that of the system, which `ssh -F` alone would skip. The user's file is
/// copied, because `ssh` includes no file of another user.
fn config_in(home: &Path) -> Option<&'static MemoryFile> {
    static COPY: OnceLock<Option<MemoryFile>> = OnceLock::new();
    let copy = || {
        let own = std::fs::read(home.join(".ssh/config")).ok()?;
        MemoryFile::new(&[&own[..], b"\nHost *\nInclude /etc/ssh/ssh_config\n"].concat()).ok()
    };
    COPY.get_or_init(copy).as_ref()
}

/// Returns the option that sets a list of files.
fn files_setting<'a>(name: &str, files: impl IntoIterator<Item = &'a PathBuf>) -> String {
    let files = Vec::from_iter(files.into_iter().map(|it| format!("\"{}\"", escaped(it))));
    format!("-o{name}={}", files.join(" "))
}

/// Writes a path so that `ssh` takes it as it is, within double quotes.
fn escaped(path: &Path) -> String {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let text = path.to_string_lossy().replace('\\', r"\\");
    text.replace('"', "\\\"").replace('%', "%%")
}

/// Puts before each file in the account's home folder the file of the same name in `home`. `ssh -G` has already replaced `~`.
fn in_both_homes(files: &[PathBuf], account: &Path, home: &Path) -> Vec<PathBuf> {
    let mut all = Vec::new();
    for file in files {
        if !file.starts_with(home)
            && let Ok(rest) = file.strip_prefix(account)
        {
            all.push(home.join(rest));
        }
        all.push(file.clone());
    }
    all
}

/// Splits a list of files. `ssh -G` prints it without quotes, so words count as one path if together they name a file.
fn paths(list: &str) -> Vec<PathBuf> {
    let words: Vec<&str> = list.split_terminator(' ').collect();
    let path = |words: &[&str]| files::home(words.join(" ").into());
    let (mut paths, mut rest) = (Vec::new(), &words[..]);
    while !rest.is_empty() {
        let length = (2..=rest.len()).rfind(|&n| path(&rest[..n]).is_file());
        let (first, others) = rest.split_at(length.unwrap_or(1));
        paths.push(path(first));
        rest = others;
    }
    paths
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_host_keys_may_have_spaces_in_its_path() {
        let dir = tempfile::tempdir().unwrap();
        let spaced = dir.path().join("my lab hosts");
        std::fs::write(&spaced, "").unwrap();
        let found = paths(&format!("/a {} b", spaced.display()));
        assert_eq!(found, [PathBuf::from("/a"), spaced, PathBuf::from("b")]);
    }

    #[test]
    fn a_file_in_the_home_of_the_account_is_also_looked_for_in_home() {
        let files = ["/root/.ssh/lab", "/etc/known"].map(PathBuf::from);
        let both = |home: &str| in_both_homes(&files, Path::new("/root"), Path::new(home));
        assert_eq!(both("/root"), files);
        let expected = ["/h/.ssh/lab", "/root/.ssh/lab", "/etc/known"];
        assert_eq!(both("/h"), expected.map(PathBuf::from));
    }
}
