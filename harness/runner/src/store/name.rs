//! Creates and checks the names of a run's files and folders, including run ids. These names are safe in paths, shells, URLs and
//! artifact uploaders: they consist of ASCII letters, digits and `._+-`, and do not begin with a dot or a dash.

use chrono::{DateTime, NaiveDateTime, Utc};

use super::Error;

const LONGEST: usize = 100;
const TIME: &str = "%Y%m%dT%H%M%SZ";

/// Turns a text into a safe name: each character that is not allowed becomes `-`.
pub fn safe_name(text: &str) -> String {
    let mut name: String = text
        .chars()
        .map(|c| if is_safe(c) { c } else { '-' })
        .take(LONGEST)
        .collect();
    if check(&name).is_err() {
        name.insert(0, '_');
        name.truncate(LONGEST);
    }
    name
}

/// Returns the suffix of a run id: five characters that distinguish runs started in the same second. The first two characters
/// encode the millisecond in which the run started, so that runs within one second still sort by start time. The other three
/// characters come from `entropy`.
pub fn run_suffix(started: DateTime<Utc>, entropy: u64) -> String {
    // The digits are in the order of their character codes, since names are sorted in that order.
    const DIGITS: &[u8; 32] = b"23456789abcdefghijkmnpqrstuvwxyz";
    // In a leap second, `chrono` reports 1000 milliseconds or more.
    let fraction = u64::from(started.timestamp_subsec_millis().min(999));
    let number = fraction << 15 | entropy & 0x7fff;
    (0..5)
        .rev()
        .map(|i| char::from(DIGITS[(number >> (5 * i)) as usize % DIGITS.len()]))
        .collect()
}

/// Checks that a name is safe.
pub(super) fn check(name: &str) -> Result<(), Error> {
    let why = if name.is_empty() {
        "it is empty"
    } else if name.len() > LONGEST {
        "it is longer than 100 characters"
    } else if name.starts_with(['.', '-']) {
        "it begins with a dot or a dash"
    } else if !name.chars().all(is_safe) {
        "only ASCII letters, digits and . _ + - are allowed"
    } else {
        return Ok(());
    };
    Err(Error::Name {
        name: name.to_owned(),
        why,
    })
}

/// Returns the id of a run, such as `20261121T024512Z-k3f9x`.
pub(super) fn run_id(started: DateTime<Utc>, suffix: &str) -> Result<String, Error> {
    let id = format!("{}-{suffix}", started.format(TIME));
    check(&id).map(|()| id)
}

/// Returns whether this name has the form of a run id.
pub fn is_run_id(name: &str) -> bool {
    parse_run_id(name).is_some()
}

/// Returns the id of a suite, such as `20261121T024512Z-b7kx4`.
pub fn suite_id(started: DateTime<Utc>, suffix: &str) -> Result<String, Error> {
    run_id(started, suffix)
}

/// Returns the start time and the suffix in a run id; `None` if it is not a run id.
pub(super) fn parse_run_id(id: &str) -> Option<(DateTime<Utc>, &str)> {
    check(id).ok()?;
    let (time, suffix) = id.split_once('-')?;
    let time = NaiveDateTime::parse_from_str(time, TIME).ok()?;
    (!suffix.is_empty()).then_some((time.and_utc(), suffix))
}

fn is_safe(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '+' | '-')
}
