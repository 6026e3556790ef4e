//! The address of schism's web server, and the token that protects it. Without a token, only this machine can use the server.
//! With a token, everybody who knows the token can use it.

use std::{
    fmt,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::Path,
};

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use sha2::{Digest, Sha256};

use crate::Error;

/// The shortest allowed token, in characters.
const SHORTEST: usize = 16;

/// The address of the server with its token.
#[derive(Debug, Clone)]
pub struct Address {
    /// The address to listen on.
    pub(crate) socket: SocketAddr,
    /// The token that visitors need, if there is one.
    pub(crate) token: Option<Token>,
}

impl Address {
    /// Creates the address from the values of `--host`, `--port` and `--token`. Fails if other machines can reach the address
    /// and there is no token.
    pub fn new(host: &str, port: u16, token: Option<Token>) -> Result<Self, Error> {
        let bare = host.strip_prefix('[').and_then(|h| h.strip_suffix(']'));
        let ip = match bare.unwrap_or(host) {
            "localhost" => IpAddr::V4(Ipv4Addr::LOCALHOST),
            text => text.parse().map_err(|_| {
                Error::Asked(format!(
                    "--host {host} is not an IP address; use an address of this machine, or 0.0.0.0 for all of them"
                ))
            })?,
        };
        let address = Self {
            socket: SocketAddr::new(ip, port),
            token,
        };
        if address.token.is_none() && !address.is_loopback() {
            return Err(Error::Asked(format!(
                "--host {host} lets other machines read all runs, so it needs a token: --token auto creates and prints one, and \
                 --token file:PATH or --token env:NAME uses yours. For access without a token, omit --host and use ssh: \
                 ssh -L {port}:127.0.0.1:{port} THIS-MACHINE"
            )));
        }
        Ok(address)
    }

    /// Returns true if visitors need a token.
    pub fn needs_token(&self) -> bool {
        self.token.is_some()
    }

    /// Returns true if only this machine can reach the address.
    pub fn is_loopback(&self) -> bool {
        self.socket.ip().to_canonical().is_loopback()
    }
}

/// The secret that grants access to the server. Only [`Token::reveal`] returns its text.
#[derive(Clone)]
pub struct Token {
    text: String,
    digest: [u8; 32],
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(…)")
    }
}

impl Token {
    /// Creates a token from the value of `--token`, which must be `auto`, `file:PATH` or `env:NAME`. Passing the secret itself as
    /// the value is an error.
    pub fn from_option(option: &str) -> Result<Self, Error> {
        if option == "auto" {
            return Self::random();
        }
        if let Some(path) = option.strip_prefix("file:") {
            let text = std::fs::read_to_string(Path::new(path));
            let text = text
                .map_err(|e| Error::Asked(format!("--token {option}: cannot read {path}: {e}")))?;
            return Self::new(text.trim(), option);
        }
        if let Some(name) = option.strip_prefix("env:") {
            let text = std::env::var(name)
                .map_err(|_| Error::Asked(format!("--token {option}: {name} is not set")))?;
            return Self::new(text.trim(), option);
        }
        // The value may be a secret, so the error message does not quote it.
        Err(Error::Asked(
            "--token expects auto, file:PATH or env:NAME; it does not accept the secret itself, because every user of this \
             machine could see it in the list of processes"
                .to_owned(),
        ))
    }

    fn new(text: &str, option: &str) -> Result<Self, Error> {
        let fits = |c: char| c.is_ascii_alphanumeric() || "-._~".contains(c);
        if text.len() < SHORTEST || !text.chars().all(fits) {
            return Err(Error::Asked(format!(
                "--token {option}: a token needs at least {SHORTEST} characters, and may contain only letters, digits and - . _ ~; \
                 to create one: openssl rand -hex 16"
            )));
        }
        Ok(Self {
            text: text.to_owned(),
            digest: Sha256::digest(text).into(),
        })
    }

    fn random() -> Result<Self, Error> {
        let mut bytes = [0_u8; 24];
        let mut got = 0;
        while got < bytes.len() {
            let flags = rustix::rand::GetRandomFlags::empty();
            got += rustix::rand::getrandom(&mut bytes[got..], flags).map_err(|e| {
                Error::Broken(format!("cannot get random numbers from the system: {e}"))
            })?;
        }
        Self::new(&URL_SAFE_NO_PAD.encode(bytes), "auto")
    }

    /// Returns the text of the secret.
    pub fn reveal(&self) -> &str {
        &self.text
    }

    /// Returns whether a candidate is the token. The method compares whole hashes, so the time that it takes does not
    /// reveal how much of the candidate is right.
    pub(crate) fn is(&self, candidate: &[u8]) -> bool {
        let candidate: [u8; 32] = Sha256::digest(candidate).into();
        let pairs = self.digest.iter().zip(candidate);
        let different = pairs.fold(0, |all, (a, b)| std::hint::black_box(all | (a ^ b)));
        different == 0
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn token(text: &str) -> Token {
        Token::new(text, "file:x").unwrap()
    }

    #[test]
    fn only_this_machine_is_let_in_without_a_token() {
        for host in [
            "127.0.0.1",
            "localhost",
            "::1",
            "[::1]",
            "127.8.8.8",
            "::ffff:127.0.0.1",
        ] {
            let address = Address::new(host, 8080, None).unwrap();
            assert!(address.is_loopback(), "{host}");
        }
        for host in [
            "0.0.0.0",
            "::",
            "192.168.0.7",
            "10.0.0.1",
            "::ffff:10.0.0.1",
        ] {
            let refused = Address::new(host, 8080, None).unwrap_err();
            assert!(
                matches!(&refused, Error::Asked(why) if why.contains("--token auto")),
                "{refused}"
            );
            let told = Address::new(host, 8080, Some(token("0123456789abcdef"))).unwrap();
            assert!(!told.is_loopback(), "{host}");
        }
        for host in ["example.org", "", "127.0.0.1:80", "127.1"] {
            let refused = Address::new(host, 1, None).unwrap_err();
            assert!(matches!(refused, Error::Asked(_)), "{host}");
        }
    }

    #[test]
    fn a_token_is_refused_on_the_command_line_and_never_printed() {
        let refused = Token::from_option("hunter2hunter2hunter2").unwrap_err();
        assert!(!refused.to_string().contains("hunter2"), "{refused}");
        let secret = token("hunter2hunter2hunter2");
        assert!(!format!("{secret:?}").contains("hunter2"));
        let address = Address::new("0.0.0.0", 1, Some(secret)).unwrap();
        assert!(!format!("{address:?}").contains("hunter2"));
    }

    #[test]
    fn a_token_comes_from_a_file_or_is_made_and_is_long_enough() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("token");
        for (text, good) in [
            ("0123456789abcdef\n", true),
            ("short\n", false),
            ("", false),
            ("0123456789abcdef; Path=/", false),
            ("0123456789abcde\u{e9}", false),
        ] {
            std::fs::write(&path, text).unwrap();
            let token = Token::from_option(&format!("file:{}", path.display()));
            assert_eq!(token.is_ok(), good, "{text:?}");
        }
        assert!(Token::from_option("file:/nonexistent").is_err());
        assert!(Token::from_option("env:SCHISM_PROPERTY_NOT_SET").is_err());
        let (a, b) = (Token::random().unwrap(), Token::random().unwrap());
        assert_eq!(a.reveal().len(), 32);
        assert!(a.is(a.reveal().as_bytes()) && !a.is(b.reveal().as_bytes()));
    }

    #[test]
    fn a_candidate_must_match_the_whole_token() {
        let it = token("0123456789abcdef");
        for (candidate, is) in [
            ("0123456789abcdef", true),
            ("0123456789abcdeF", false),
            ("0123456789abcde", false),
            ("0123456789abcdef0", false),
            ("", false),
        ] {
            assert_eq!(it.is(candidate.as_bytes()), is, "{candidate}");
        }
    }
}
