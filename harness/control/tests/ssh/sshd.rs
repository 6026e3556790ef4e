//! Starts an sshd for a single test. The sshd has its own port, and its keys and configuration are in a temporary directory. It
//! is killed when the test ends, even if the test fails or crashes.
//!
//! If the tests run as root, the sshd runs in its own mount and PID namespaces. The mount namespace has the directory in `/run`
//! that sshd needs. It also has a test user and sudo rules, which the machine itself never sees. When the PID namespace ends, all
//! processes in it are killed, including those that a test has paused. Process IDs that a test sees over SSH are valid only in
//! this namespace, so tests must also use SSH to look for processes and to send signals.

use std::{
    fs,
    io::Read as _,
    net::{TcpListener, TcpStream},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Child, Command as Process, Stdio},
    thread,
    time::{Duration, Instant},
};

use schism_control::{
    Auth, Command, Endpoint, HostKeys, Node, OpenSsh, Password, Remote as _, RemoteExt as _, Ssh,
};

const SSHD: &str = "/usr/sbin/sshd";
/// The longest time to wait for something that must happen.
pub(crate) const SOON: Duration = Duration::from_secs(20);
/// A test user that has a password and a home directory, and exists only in the namespace of a [`Sshd`].
pub(crate) const USER: &str = "schismtest";
pub(crate) const PASSWORD: &str = "correct horse";

pub(crate) struct Sshd {
    dir: tempfile::TempDir,
    child: Child,
    port: u16,
    /// True if OpenSSH carries the sessions, and not libssh2.
    by_openssh: bool,
}

impl Drop for Sshd {
    fn drop(&mut self) {
        // The sshd may have ended by itself.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

impl Sshd {
    /// Starts an sshd with one host key, of the type ed25519.
    pub(crate) fn start() -> Self {
        Self::with(&["ed25519"], "")
    }

    /// Starts an sshd with host keys of these types, and with these rules for sudo. Panics if sshd is not installed.
    pub(crate) fn with(host_keys: &[&str], sudoers: &str) -> Self {
        assert!(Path::new(SSHD).exists(), "this test needs {SSHD}");
        let dir = tempfile::tempdir().unwrap();
        // Users that the test creates must also be able to read their authorized_keys.
        fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o755)).unwrap();
        let path = |name: &str| dir.path().join(name);
        for name in ["user", "stranger"] {
            keygen(&path(name), "ed25519");
        }
        for kind in host_keys {
            keygen(&path(&format!("host_{kind}")), kind);
        }
        fs::copy(path("user.pub"), path("authorized_keys")).unwrap();
        make_up_user(dir.path(), sudoers);
        // Try several times: another program may have taken the port that was free a moment ago.
        let (child, port) = (0..5)
            .find_map(|_| serve(dir.path(), host_keys))
            .expect("sshd starts within five attempts");
        Self {
            dir,
            child,
            port,
            by_openssh: false,
        }
    }

    /// Starts an sshd like [`Self::start`], for a test that needs root rights on the node.
    pub(crate) fn as_root() -> Self {
        assert!(is_root(), "this test needs root");
        Self::start()
    }

    /// Starts an sshd like [`Self::with`], on a node that has sudo. Panics if root rights, sudo or sshd are missing.
    pub(crate) fn with_sudo(sudoers: &str) -> Self {
        let there = is_root() && Path::new("/usr/bin/sudo").exists();
        assert!(there, "this test needs root and sudo");
        Self::with(&["ed25519"], sudoers)
    }

    /// Starts one sshd that libssh2 talks to, and then one for OpenSSH's client.
    pub(crate) fn for_each_client(start: fn() -> Self) -> impl Iterator<Item = Self> {
        [false, true].into_iter().map(move |by_openssh| {
            let mut sshd = start();
            sshd.by_openssh = by_openssh;
            sshd
        })
    }

    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// Returns the endpoint of this sshd for the current user. It has a key that the sshd accepts, and pins the sshd's host key.
    pub(crate) fn endpoint(&self) -> Endpoint {
        self.endpoint_of(&whoami(), HostKeys::Pinned(self.text("host_ed25519.pub")))
    }

    pub(crate) fn endpoint_of(&self, user: &str, host_keys: HostKeys) -> Endpoint {
        Endpoint::new(Node::new("n1", "127.0.0.1"), user, host_keys)
            .port(self.port)
            .auth(vec![self.key("user")])
            .openssh(self.by_openssh.then(|| self.openssh(user)))
    }

    fn openssh(&self, user: &str) -> OpenSsh {
        let known = format!("* {}", self.text("host_ed25519.pub"));
        fs::write(self.path("trusted"), known).unwrap();
        OpenSsh {
            destination: format!("ssh://{user}@127.0.0.1:{}", self.port),
            arguments: vec![
                "-Fnone".to_owned(),
                "-oKexAlgorithms=curve25519-sha256".to_owned(),
                format!("-i{}", self.path("user").display()),
                format!("-oUserKnownHostsFile={}", self.path("trusted").display()),
            ],
            ..OpenSsh::default()
        }
    }

    pub(crate) fn key(&self, name: &str) -> Auth {
        Auth::Key {
            file: self.path(name),
            passphrase: None,
        }
    }

    pub(crate) fn connect(&self) -> Ssh {
        Ssh::connect(self.endpoint()).unwrap()
    }
}

pub(crate) fn whoami() -> String {
    let out = Process::new("id").arg("-un").output().unwrap();
    String::from_utf8(out.stdout).unwrap().trim().to_owned()
}

fn keygen(file: &Path, kind: &str) {
    let made = Process::new("ssh-keygen")
        .args(["-q", "-N", "", "-t", kind, "-f"])
        .arg(file)
        .status()
        .unwrap();
    assert!(made.success());
}

/// Writes `passwd`, `shadow` and `sudoers` with the test user and the sudo rules. In the namespace, these files replace those in
/// `/etc`.
fn make_up_user(dir: &Path, sudoers: &str) {
    let hash = Process::new("openssl")
        .args(["passwd", "-6", PASSWORD])
        .output()
        .map(|out| String::from_utf8(out.stdout).unwrap())
        .unwrap_or_default();
    let passwd = fs::read_to_string("/etc/passwd").unwrap();
    let write = |name: &str, text: String, mode| {
        fs::write(dir.join(name), text).unwrap();
        fs::set_permissions(dir.join(name), fs::Permissions::from_mode(mode)).unwrap();
    };
    let user = format!("{USER}:x:54321:54321::/:/bin/sh");
    write("passwd", format!("{}\n{user}\n", passwd.trim_end()), 0o644);
    let shadow = format!("root:*:19000::::::\n{USER}:{}:19000::::::\n", hash.trim());
    write("shadow", shadow, 0o600);
    write("sudoers", format!("root ALL=(ALL) ALL\n{sudoers}\n"), 0o440);
}

fn serve(dir: &Path, host_keys: &[&str]) -> Option<(Child, u16)> {
    let at = dir.display();
    let port = TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap()
        .port();
    let keys: String = host_keys
        .iter()
        .map(|k| format!("HostKey {at}/host_{k}\n"))
        .collect();
    // Do not use the user's own home: its shell startup files can be slow, and may leave a lock behind if the shell is killed.
    let config = format!(
        "SetEnv HOME={at}\nPort {port}\nListenAddress 127.0.0.1\n{keys}AuthorizedKeysFile {at}/authorized_keys\nPidFile none\n\
         UsePAM no\nStrictModes no\nPasswordAuthentication yes\nPermitRootLogin yes\nMaxStartups 100\nLogLevel ERROR\n"
    );
    fs::write(dir.join("sshd_config"), config).unwrap();
    let enter = r#"
cd "$0" && mount -t tmpfs tmpfs /run && mkdir /run/sshd || exit 1
for file in passwd shadow sudoers; do
  [ ! -e "/etc/$file" ] || mount --bind "$file" "/etc/$file" || exit 1
done
exec "$@"
"#;
    // With `--pdeathsig`, the kernel kills the sshd even if the thread of the test ends without running destructors.
    let leash = "setpriv --pdeathsig KILL";
    let private = "unshare --mount --pid --fork --kill-child=KILL --mount-proc --propagation private /bin/sh -c";
    let mut words: Vec<String> = leash.split(' ').map(str::to_owned).collect();
    if is_root() {
        words.extend(private.split(' ').map(str::to_owned));
        words.extend([enter.to_owned(), at.to_string()]);
    }
    words.extend([SSHD, "-D", "-E"].map(str::to_owned));
    words.extend([
        format!("{at}/sshd.log"),
        "-f".to_owned(),
        format!("{at}/sshd_config"),
    ]);
    let mut child = Process::new(&words[0])
        .args(&words[1..])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let until = Instant::now() + SOON;
    while Instant::now() < until && child.try_wait().unwrap().is_none() {
        if greets(port) {
            return Some((child, port));
        }
        thread::sleep(Duration::from_millis(20));
    }
    // The sshd may have ended by itself.
    let _ = child.kill();
    let _ = child.wait();
    None
}

fn greets(port: u16) -> bool {
    let mut seen = [0; 4];
    TcpStream::connect(("127.0.0.1", port)).is_ok_and(|mut socket| {
        socket.set_read_timeout(Some(SOON)).unwrap();
        socket.read_exact(&mut seen).is_ok() && &seen == b"SSH-"
    })
}

/// Returns a command that runs this shell script with these arguments.
pub(crate) fn sh<S: Into<String>>(script: &str, args: impl IntoIterator<Item = S>) -> Command {
    Command::script(script, args)
}

/// A shell snippet that sets `p` to the process ID of the nearest sshd among the ancestors of the shell.
pub(crate) const FIND_SSHD: &str = r#"
p=$$
while [ "$(cat "/proc/$p/comm")" != sshd ]; do
  p=$(sed 's/.*) //' "/proc/$p/stat" | cut -d' ' -f2)
done
"#;

/// Finds the SSH session that the next command will use, and returns the process ID of the sshd that serves this session.
pub(crate) fn serving(ssh: &Ssh) -> u32 {
    let script = format!("{FIND_SSHD}echo $p");
    ssh.run(&sh(&script, [""; 0]))
        .unwrap()
        .text()
        .parse()
        .unwrap()
}

/// Sends a signal to a process on the node.
pub(crate) fn signal(over: &Ssh, pid: u32, name: &str) {
    let kill = sh("kill -s \"$1\" \"$2\"", [name.to_owned(), pid.to_string()]);
    over.run(&kill).unwrap();
}

/// Returns whether a process with this process ID exists on the node.
pub(crate) fn exists(over: &Ssh, pid: u32) -> bool {
    let look = sh("test -e \"/proc/$1\"", [pid.to_string()]);
    over.exec(&look).unwrap().success()
}

/// Waits until a condition is true. Panics if this takes too long.
pub(crate) fn soon(what: &str, mut is: impl FnMut() -> bool) {
    let until = Instant::now() + SOON;
    while !is() {
        assert!(Instant::now() < until, "timed out waiting for: {what}");
        thread::sleep(Duration::from_millis(10));
    }
}

pub(crate) fn password(text: &str) -> Option<Password> {
    Some(Password::new(text))
}
