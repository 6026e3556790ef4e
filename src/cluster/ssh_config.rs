//! Looks up the settings for a host in the user's `~/.ssh/config`. OpenSSH itself reads the file (`ssh -G`), so patterns,
//! `Include` and `Match` work exactly as they do in `ssh`.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// The settings for a host in `~/.ssh/config`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Host {
    /// The address.
    pub(crate) address: Option<String>,
    /// The port of the SSH server.
    pub(crate) port: Option<u16>,
    /// The login name.
    pub(crate) user: Option<String>,
    /// The paths of the private keys, with tokens such as `%h` already replaced.
    pub(crate) keys: Vec<PathBuf>,
    /// True if `IdentitiesOnly` is set. In that case schism tries `keys` before the keys of the SSH agent, instead of after them.
    pub(crate) only_keys: bool,
    /// The file of trusted host keys, if it is not the usual one.
    pub(crate) known_hosts: Option<PathBuf>,
    /// The name under which the file of trusted host keys lists the host (`HostKeyAlias`). `None` means the host's address.
    pub(crate) key_name: Option<String>,
    /// The proxy command through which the SSH server is reached.
    pub(crate) proxy: Option<Vec<String>>,
}

impl Host {
    /// Asks OpenSSH about a host. Returns the defaults if `~/.ssh/config` is missing or OpenSSH is not installed.
    pub(crate) fn of(alias: &str, home: &Path) -> Self {
        let file = home.join(".ssh/config");
        if !file.is_file() {
            return Self::default();
        }
        let mut ask = Command::new("ssh");
        ask.arg("-F").arg(&file).args(["-G", "--", alias]);
        let said = ask.stdin(Stdio::null()).stderr(Stdio::null()).output();
        match said {
            Ok(said) if said.status.success() => {
                Self::read(&String::from_utf8_lossy(&said.stdout), alias, home, &file)
            }
            _ => Self::default(),
        }
    }

    /// Reads the output of `ssh -G`: one setting per line, with its name in lower case.
    fn read(text: &str, alias: &str, home: &Path, file: &Path) -> Self {
        let mut host = Self::default();
        let (mut command, mut jump) = (None, None);
        for (name, value) in text.lines().filter_map(|line| line.split_once(' ')) {
            match name {
                "hostname" => host.address = Some(value.to_owned()),
                "port" => host.port = value.parse().ok(),
                "user" => host.user = Some(value.to_owned()),
                "identityfile" => host.keys.push(PathBuf::from(value)),
                "identitiesonly" => host.only_keys = value == "yes",
                "hostkeyalias" => host.key_name = Some(value.to_owned()),
                "userknownhostsfile" => host.known_hosts = chosen_known_hosts(value),
                "proxycommand" if value != "none" => command = Some(value),
                "proxyjump" if value != "none" => jump = Some(value),
                _ => {}
            }
        }
        let address = host.address.as_deref().unwrap_or(alias);
        let port = host.port.unwrap_or(22).to_string();
        let home = home.display().to_string();
        let user = host.user.as_deref().unwrap_or_default();
        // Replaces the tokens that ssh_config(5) defines, such as `%h` for the address of the host.
        let filled = |text: &str| {
            let tokens = [
                ("%%", "%"),
                ("%h", address),
                ("%n", alias),
                ("%p", &port),
                ("%r", user),
                ("%d", &home),
            ];
            fill_in(text, &tokens)
        };
        host.proxy = match (command, jump) {
            (Some(command), _) => {
                let line = format!("exec {}", filled(command));
                Some(["sh", "-c", &line].map(str::to_owned).to_vec())
            }
            (None, Some(jump)) => Some(through(jump, address, &port, file)),
            (None, None) => None,
        };
        let keys = host.keys.iter().map(|key| {
            let key = filled(&key.to_string_lossy());
            PathBuf::from(key)
        });
        host.keys = keys.collect();
        host
    }
}

/// Returns the first file in a `UserKnownHostsFile` list, or `None` if the list is OpenSSH's default pair of files. The default
/// is ignored because OpenSSH takes the home directory from `/etc/passwd`, whereas schism uses `$HOME`.
fn chosen_known_hosts(files: &str) -> Option<PathBuf> {
    let files: Vec<&str> = files.split(' ').collect();
    match files[..] {
        [first, second]
            if first.ends_with("/.ssh/known_hosts") && second == format!("{first}2") =>
        {
            None
        }
        _ => files.first().map(PathBuf::from),
    }
}

/// Returns the command that connects to an address through jump hosts. The last jump host connects to the address.
fn through(jumps: &str, address: &str, port: &str, file: &Path) -> Vec<String> {
    let (before, last) = match jumps.rsplit_once(',') {
        Some((before, last)) => (Some(before), last),
        None => (None, jumps),
    };
    let to = match address.contains(':') {
        true => format!("[{address}]:{port}"),
        false => format!("{address}:{port}"),
    };
    let file = file.display().to_string();
    let mut words = vec!["ssh", "-F", &file, "-o", "BatchMode=yes", "-W", &to];
    if let Some(before) = before {
        words.extend(["-J", before]);
    }
    let last = match last.starts_with("ssh://") {
        true => last.to_owned(),
        false => format!("ssh://{last}"),
    };
    words.extend(["--", &last]);
    words.into_iter().map(str::to_owned).collect()
}

/// Replaces each token by its value, from left to right.
fn fill_in(text: &str, tokens: &[(&str, &str)]) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some(at) = rest.find('%') {
        out.push_str(&rest[..at]);
        rest = &rest[at..];
        match tokens.iter().find(|(token, _)| rest.starts_with(token)) {
            Some((token, value)) => {
                out.push_str(value);
                rest = &rest[token.len()..];
            }
            None => {
                out.push('%');
                rest = &rest[1..];
            }
        }
    }
    out + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Host {
        Host::read(text, "db1", Path::new("/h"), Path::new("/h/.ssh/config"))
    }

    #[test]
    fn an_alias_has_its_address_port_user_and_keys() {
        let host = read(
            "host db1\nuser admin\nhostname 10.0.0.5\nport 2222\nidentitiesonly yes\nidentityfile ~/.ssh/db\n\
             identityfile %d/keys/%h\nhostkeyalias real\nuserknownhostsfile /etc/known /etc/more\n",
        );
        let expected = Host {
            address: Some("10.0.0.5".to_owned()),
            port: Some(2222),
            user: Some("admin".to_owned()),
            keys: ["~/.ssh/db", "/h/keys/10.0.0.5"]
                .map(PathBuf::from)
                .to_vec(),
            only_keys: true,
            known_hosts: Some(PathBuf::from("/etc/known")),
            key_name: Some("real".to_owned()),
            proxy: None,
        };
        assert_eq!(host, expected);
    }

    #[test]
    fn only_the_default_files_of_host_keys_are_ignored() {
        let file = |files: &str| read(&format!("userknownhostsfile {files}\n")).known_hosts;
        assert_eq!(file("/root/.ssh/known_hosts /root/.ssh/known_hosts2"), None);
        let chosen = "/srv/deploy/.ssh/known_hosts";
        assert_eq!(file(chosen), Some(PathBuf::from(chosen)));
    }

    #[test]
    fn the_last_jump_host_opens_the_connection() {
        let host = read("hostname fe80::5\nport 22\nproxyjump a,me@b:2200\n");
        let words = host.proxy.unwrap().join(" ");
        assert_eq!(
            words,
            "ssh -F /h/.ssh/config -o BatchMode=yes -W [fe80::5]:22 -J a -- ssh://me@b:2200"
        );
    }

    #[test]
    fn a_proxy_command_has_its_tokens_filled_in() {
        let host = read("hostname 10.0.0.5\nport 23\nproxycommand nc -X 5%% %h %p %n %u\n");
        let words = host.proxy.unwrap();
        assert_eq!(words[2], "exec nc -X 5% 10.0.0.5 23 db1 %u");
    }
}
