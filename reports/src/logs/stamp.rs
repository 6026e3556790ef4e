//! Reads the timestamps of log lines, in the forms in which servers write them.

use chrono::{DateTime, NaiveDateTime, NaiveTime};

/// A timestamp counts only if it begins within this many bytes of the start of the line.
const NEAR: usize = 64;
const DAY: i64 = 86_400_000_000_000;

/// The forms of Redis, of MariaDB before 10:00, and of MariaDB's report of a crash. Each comes with the number of words before it.
const FORMS: [(usize, &str); 3] = [
    (1, "%d %b %Y %H:%M:%S%.f"),
    (0, "%Y-%m-%d %k:%M:%S%.f"),
    (0, "%y%m%d %k:%M:%S"),
];

/// Converts a time since 1970 to nanoseconds. The number may be in seconds, milliseconds, microseconds or nanoseconds. This
/// function infers the unit from the magnitude, which works for any time from September 2001 to the end of this century.
pub(super) fn since_1970(number: f64) -> Option<i64> {
    let nanos = match number {
        n if !n.is_finite() || n < 1e9 => return None,
        n if n < 1e11 => n * 1e9,
        n if n < 1e14 => n * 1e6,
        n if n < 1e17 => n * 1e3,
        n if n < 9e18 => n,
        _ => return None,
    };
    Some(nanos as i64)
}

/// Returns the first timestamp in a text, and the text after it. A timestamp without a zone counts as UTC.
pub(super) fn find_stamp(text: &str) -> Option<(i64, &str)> {
    let of_form = |(skip, form): (usize, &str)| {
        let text = text.splitn(skip + 1, ' ').nth(skip)?;
        let (when, rest) = NaiveDateTime::parse_and_remainder(text, form).ok()?;
        // For chrono, a space in the form may stand for none.
        let is_spaced = text[..text.len() - rest.len()].contains(' ');
        is_spaced.then_some((when.and_utc().timestamp_nanos_opt()?, rest))
    };
    find_standard(text).or_else(|| FORMS.into_iter().find_map(of_form))
}

/// Reads a time of day that has no date, or one in an unknown form. If it begins a line, as Logback writes it, or is in
/// `INFO [11-21|15:02:18.954]`, as in Geth's log, it is taken to be within half a day of `near`. Elsewhere near the beginning, as in the
/// lines of syslog or glog, it may be a part of the message, and counts only within an hour of `near`.
pub(super) fn find_without_date(text: &str, near: i64) -> Option<i64> {
    let ahead = |from: &str| {
        let (time, _) = NaiveTime::parse_and_remainder(from, "%H:%M:%S%.f").ok()?;
        let of_day = (time - NaiveTime::MIN).num_nanoseconds()?;
        Some((of_day - near.rem_euclid(DAY) + DAY / 2).rem_euclid(DAY) - DAY / 2)
    };
    let geth = text
        .split_once('|')
        .filter(|(before, _)| before.len() <= 11 && before.contains('['));
    let from = geth.map_or(text.trim_start_matches('['), |(_, after)| after);
    let elsewhere = || {
        let gaps = text.bytes().take(NEAR / 2).enumerate();
        let mut gaps = gaps.filter(|(_, it)| matches!(it, b' ' | b'['));
        gaps.find_map(|(at, _)| ahead(&text[at + 1..]).filter(|it| it.abs() < DAY / 24))
    };
    near.checked_add(ahead(from).or_else(elsewhere)?)
}

/// Works like [`find_stamp`] for forms such as `2026-11-21T15:02:18.954Z`,
/// `2026/11/21 15:02:18` and `2026-11-21 15:02:18,954 +01:00`.
fn find_standard(text: &str) -> Option<(i64, &str)> {
    let bytes = text.as_bytes();
    let begins = |at: &usize| {
        let shape = bytes.get(*at..at + 19);
        shape.is_some_and(|shape| {
            let fits = |(i, b): (usize, &u8)| match i {
                4 | 7 => matches!(b, b'-' | b'/'),
                10 => matches!(b, b'T' | b't' | b' ' | b'_'),
                13 | 16 => *b == b':',
                _ => b.is_ascii_digit(),
            };
            shape.iter().enumerate().all(fits)
        })
    };
    let at = (0..NEAR.min(bytes.len())).find(begins)?;
    let mut end = at + 19;
    let digits = |from: usize| {
        bytes[from..]
            .iter()
            .take_while(|b| b.is_ascii_digit())
            .count()
    };
    let mut nanos = 0_i64;
    if matches!(bytes.get(end), Some(b'.' | b',')) {
        let n = digits(end + 1);
        let fraction: String = text[end + 1..end + 1 + n].chars().take(9).collect();
        nanos = format!("{fraction:0<9}").parse().ok()?;
        end += 1 + n;
    }
    let seconds = text[at..at + 19].replace(['/', '_', 't'], "-");
    let seconds: String = seconds
        .char_indices()
        .map(|(i, c)| match i {
            10 => 'T',
            _ => c,
        })
        .collect();
    let when = NaiveDateTime::parse_from_str(&seconds, "%Y-%m-%dT%H:%M:%S").ok()?;
    let (zone, length) = zone(&text[end..]);
    let utc = when.and_utc().timestamp().checked_sub(zone)?;
    // Ignore a time that is too far from 1970 to be counted in nanoseconds. No run took place at such a time.
    DateTime::from_timestamp(utc, 0)?.timestamp_nanos_opt()?;
    Some((
        utc.checked_mul(1_000_000_000)?.checked_add(nanos)?,
        &text[end + length..],
    ))
}

/// Parses a time zone at the start of `text`. Returns its offset in seconds east of Greenwich, and the number of bytes parsed.
fn zone(text: &str) -> (i64, usize) {
    let skip = usize::from(text.starts_with(' '));
    let rest = text.as_bytes().get(skip..).unwrap_or_default();
    match rest {
        [b'Z' | b'z', ..] if skip == 0 => (0, 1),
        [sign @ (b'+' | b'-'), h1, h2, tail @ ..] => {
            let digit = |b: &u8| b.is_ascii_digit().then(|| i64::from(b - b'0'));
            let (m1, m2, length) = match tail {
                [b':', a, b, ..] => (a, b, 6),
                [a, b, ..] => (a, b, 5),
                _ => return (0, 0),
            };
            let parts = [digit(h1), digit(h2), digit(m1), digit(m2)];
            let [Some(a), Some(b), Some(c), Some(d)] = parts else {
                return (0, 0);
            };
            let seconds = (a * 10 + b) * 3600 + (c * 10 + d) * 60;
            let east = if *sign == b'-' { -seconds } else { seconds };
            (east, skip + length)
        }
        _ => (0, 0),
    }
}
