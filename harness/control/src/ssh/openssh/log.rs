//! Reads what `ssh` has logged. OpenSSH does not translate its messages. If a release rewords one, a message of schism is less exact, or
//! libssh2 does not take over; whether a login works, and whether a host is trusted, never depends on them.

/// The lines of a log.
pub(super) struct Log(String);

/// A key that `ssh` has offered.
pub(super) struct Key<'a> {
    /// The file, or the comment of a key in an agent.
    pub(super) name: &'a str,
    pub(super) is_certificate: bool,
}

impl Log {
    pub(super) fn new(text: String) -> Self {
        Self(text.replace(|c: char| c.is_control() && c != '\n', ""))
    }

    pub(super) fn has(&self, words: &str) -> bool {
        self.0.contains(words)
    }

    /// Returns the rest of each line that has these words.
    fn all_after<'a>(&'a self, words: &'a str) -> impl DoubleEndedIterator<Item = &'a str> {
        let rest = move |line: &'a str| Some(line.split_once(words)?.1);
        self.0.lines().filter_map(rest)
    }

    /// Returns the rest of the last line that has these words.
    pub(super) fn after<'a>(&'a self, words: &'a str) -> Option<&'a str> {
        self.all_after(words).next_back()
    }

    /// Returns the word that follows these.
    pub(super) fn word_after<'a>(&'a self, words: &'a str) -> Option<&'a str> {
        self.after(words)?.split(' ').next()
    }

    /// Returns the errors and warnings.
    pub(super) fn complaints(&self) -> impl DoubleEndedIterator<Item = &str> {
        const OTHERS: [&str; 7] = [
            "debug",
            "OpenSSH_",
            "Authenticated ",
            "Disconnected from ",
            "Transferred: ",
            "Bytes per second: ",
            "@",
        ];
        let is_other = |line: &str| line.is_empty() || OTHERS.iter().any(|it| line.starts_with(it));
        let lines = self.0.lines().map(str::trim);
        lines.filter(move |line| !is_other(line))
    }

    pub(super) fn had_no_room(&self) -> bool {
        self.has("Session open refused by peer")
    }

    /// Returns the type and the fingerprint of the host key, unless that is a certificate.
    pub(super) fn host_key(&self) -> Option<(&str, &str)> {
        self.after("debug1: Server host key: ")?.split_once(' ')
    }

    /// Returns the methods that the server would still take.
    pub(super) fn offered(&self) -> Option<&str> {
        self.after("debug1: Authentications that can continue: ")
    }

    /// Returns the method that the server has accepted, but that was not enough.
    pub(super) fn partial_success(&self) -> Option<&str> {
        self.after("Authenticated using \"")?.split('"').next()
    }

    /// Returns the method of a successful login, if one was enough.
    pub(super) fn only_method(&self) -> Option<&str> {
        let method = self.after("Authenticated to ")?.split('"').nth(1);
        method.filter(|_| self.partial_success().is_none())
    }

    /// Returns the file of the key that has logged in, unless an agent, a token or a certificate was needed.
    pub(super) fn plain_key(&self) -> Option<&str> {
        let Some(accepted) = self.after("debug1: Server accepts key: ") else {
            return self.after("debug1: Trying private key: ");
        };
        let (name, kind, source) = parts(accepted)?;
        let is_file = !source.contains("agent") && !source.contains("token");
        (is_file && ["RSA", "ECDSA", "ED25519"].contains(&kind)).then_some(name)
    }

    /// Returns the keys that were offered.
    pub(super) fn keys(&self) -> Vec<Key<'_>> {
        let offered = self.all_after("debug1: Offering public key: ");
        let offered = offered.filter_map(parts).map(|(name, kind, _)| Key {
            name,
            is_certificate: kind.ends_with("-CERT"),
        });
        let tried = self.all_after("debug1: Trying private key: ");
        let tried = tried.filter(|it| std::path::Path::new(it).exists());
        let tried = tried.map(|name| Key {
            name,
            is_certificate: false,
        });
        offered.chain(tried).collect()
    }
}

/// Splits `NAME TYPE SHA256:… explicit agent` into the name, the type, and the rest.
fn parts(key: &str) -> Option<(&str, &str, &str)> {
    let (before, after) = key.rsplit_once(" SHA256:")?;
    let (name, kind) = before.rsplit_once(' ')?;
    Some((name, kind, after.split_once(' ').unwrap_or_default().1))
}
