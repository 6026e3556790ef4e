//! Keeps the passwords of URLs out of everything that is printed or recorded.
//!
//! As soon as a URL is read, its password is replaced with the name of an environment variable, `$SCHISM_PASSWORD`. This process
//! remembers the password, and hands it to the cases of a campaign in that variable. A later command that reads the record, such
//! as `schism heal`, needs the variable from the user.

use std::sync::{Mutex, MutexGuard, PoisonError};

use percent_encoding::percent_decode_str;

/// The variable for the first password. Further ones get the suffixes `_2`, `_3` and so on.
pub(crate) const VARIABLE: &str = "SCHISM_PASSWORD";

/// The schemes in whose URLs a single word before the `@` is a password or a token, not a user.
const WITHOUT_USER: [&str; 6] = ["nats", "tls", "redis", "rediss", "valkey", "valkeys"];

/// What this process has taken out of URLs.
struct Taken {
    /// The passwords, each after the name of its variable.
    passwords: Vec<(String, String)>,
    /// Each URL as it was written, and as it may be shown.
    urls: Vec<(String, String)>,
}

fn taken() -> MutexGuard<'static, Taken> {
    static TAKEN: Mutex<Taken> = Mutex::new(Taken {
        passwords: Vec::new(),
        urls: Vec::new(),
    });
    TAKEN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the passwords that were taken out of URLs, each after the name of its variable.
pub(crate) fn variables() -> Vec<(String, String)> {
    taken().passwords.clone()
}

/// Returns true if a URL names a variable or a file in place of a password.
fn is_reference(written: &str) -> bool {
    let inner = written
        .strip_prefix("${")
        .and_then(|rest| rest.strip_suffix('}'));
    let names_a_source = matches!(inner.and_then(|inner| inner.split_once(':')), Some(("env" | "file", name)) if !name.is_empty());
    names_a_source
        || written
            .strip_prefix('$')
            .is_some_and(|name| name.starts_with(VARIABLE))
}

/// Remembers a password as a URL has it. Returns the reference that replaces it in the URL.
pub(crate) fn take(written: &str) -> String {
    if is_reference(written) {
        return written.to_owned();
    }
    let password = percent_decode_str(written).decode_utf8_lossy();
    let passwords = &mut taken().passwords;
    let mut name = VARIABLE.to_owned();
    for next in 2.. {
        let known = passwords.iter().find(|(known, _)| *known == name);
        match known.map(|known| known.1.clone()) {
            Some(known) if known == password => break,
            None if !std::env::var(&name).is_ok_and(|set| set != password) => {
                passwords.push((name.clone(), password.into_owned()));
                break;
            }
            _ => name = format!("{VARIABLE}_{next}"),
        }
    }
    format!("${name}")
}

/// Remembers how a URL may be shown.
pub(crate) fn show_as(written: &str, shown: &str) {
    let pair = (written.to_owned(), shown.to_owned());
    let urls = &mut taken().urls;
    if written != shown && !urls.contains(&pair) {
        urls.push(pair);
        // One URL may be the beginning of another.
        urls.sort_by_key(|(written, _)| std::cmp::Reverse(written.len()));
    }
}

/// Splits the part of a URL before its `@` into the user and the password.
pub(crate) fn split<'a>(scheme: &str, login: &'a str) -> (&'a str, &'a str) {
    let is_secret = WITHOUT_USER.iter().any(|s| s.eq_ignore_ascii_case(scheme));
    match login.split_once(':') {
        Some(both) if !is_reference(login) => both,
        _ if is_secret => ("", login),
        _ => (login, ""),
    }
}

/// Returns true if a parameter of a URL with this name holds a secret.
pub(crate) fn is_secret(parameter: &str) -> bool {
    let name = parameter.to_ascii_lowercase();
    let words = ["pass", "pwd", "secret", "token"];
    words.iter().any(|word| name.contains(word))
}

/// Returns any text without the passwords of the URLs in it. A URL that was read as an address keeps its meaning. In any other,
/// the password becomes `***`.
pub(crate) fn hidden(text: &str) -> String {
    let mut text = text.to_owned();
    for (written, shown) in &taken().urls {
        text = text.replace(written, shown);
    }
    let words = text.split_inclusive(char::is_whitespace);
    words.map(masked).collect()
}

fn masked(word: &str) -> String {
    let is_plain =
        |secret: &str| !secret.is_empty() && !secret.starts_with("${") && !is_reference(secret);
    let mut parts = word.split("://");
    let mut shown = parts.next().unwrap_or_default().to_owned();
    for mut rest in parts {
        let scheme = shown.rsplit(|c: char| !c.is_ascii_alphanumeric()).next();
        let scheme = scheme.unwrap_or_default().to_owned();
        shown.push_str("://");
        let secret_parameter = rest.match_indices(['?', '&']).find_map(|(at, _)| {
            let (name, value) = rest[at..].split_once('=')?;
            (is_secret(name) && is_plain(value)).then_some(at + name.len() + 1)
        });
        let end = &rest[rest.trim_end().len()..];
        rest = &rest[..secret_parameter.unwrap_or(rest.len())];
        if let Some((login, _)) = rest.rsplit_once('@')
            && let (_, password) = split(&scheme, login)
            && is_plain(password)
        {
            shown.push_str(&login[..login.len() - password.len()]);
            shown.push_str("***");
            rest = &rest[login.len()..];
        }
        shown.push_str(rest);
        if secret_parameter.is_some() {
            shown.push_str("***");
            shown.push_str(end);
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_in_any_text_loses_its_password_and_nothing_else() {
        for (text, shown) in [
            (
                "no \"x://u:p/w@d@h:1/d\" here",
                "no \"x://u:***@h:1/d\" here",
            ),
            ("nats://t0@a,nats://t0@b", "nats://***@a,nats://***@b"),
            (
                "x://h:1/d?a=b&password=p@w next",
                "x://h:1/d?a=b&password=*** next",
            ),
        ] {
            assert_eq!(hidden(text), shown);
        }
        for same in [
            "ssh://me@h:22 and http://h:1/?a=b",
            "x://u:$SCHISM_PASSWORD@h x://u:${env:P}@h",
        ] {
            assert_eq!(hidden(same), same);
        }
    }
}
