//! Tests every parser, and `History::new`, with texts that are almost valid. No parser may panic, overflow the stack, use memory
//! out of proportion to the text, or return an overlong message. If a codec accepts a text, then encoding the result and
//! decoding it again must give the same value.
//!
//! Each case takes a valid text from the module `seeds`. The module `mutate` then changes the text in ways that parsers often
//! mishandle. Examples are numbers too large for any type, a hundred thousand nested brackets, truncated characters, and pieces
//! of other valid texts. The changed text depends only on the parser, the number of the case and `SCHISM_FUZZ_SEED`, so every
//! case can be repeated. When a case fails, the test prints the command that repeats it:
//!
//! ```text
//! SCHISM_FUZZ_CASE=journal:4711 cargo test -p schism-history --test main fuzz
//! ```
//!
//! `SCHISM_FUZZ_SECONDS=60` runs the test for 60 seconds, and `SCHISM_FUZZ_SEED=2` tries other texts. If a case overflows the
//! stack or runs out of memory, the process dies before it can print the command. To find that case, set `SCHISM_FUZZ_TRACE=1`,
//! which prints the name of each case before the case is tried.

mod mutate;
mod parsers;
mod seeds;

use std::{
    io::Write,
    panic::{AssertUnwindSafe, catch_unwind},
    time::{Duration, Instant},
};

use mutate::Chance;
use parsers::{MESSAGE, PARSERS, Parser};

/// The number of texts for each parser if `SCHISM_FUZZ_SECONDS` is not set.
const USUAL: u64 = 250;
/// The fixed part of a parser's memory limit, in bytes. The limit for a text of `n` bytes is `ROOM + TIMES * n`.
const ROOM: u64 = 48 << 20;
/// The bytes of memory that a parser may take for each byte of a text. The number is large because two bytes of text can become
/// an event of a hundred bytes, and two copies of the event are in memory.
const TIMES: u64 = 400;

fn setting(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// Returns the largest amount of memory that this process has used so far, in bytes.
fn peak() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kilobytes = line.and_then(|line| line.trim().trim_end_matches(" kB").parse::<u64>().ok());
    kilobytes.map_or(0, |n| n << 10)
}

/// Tries one text on a parser. The text depends only on the parser, `number` and `seed`.
fn one(parser: &Parser, number: u64, seed: u64) {
    let mut chance = Chance::new(seed ^ number.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ parser.salt());
    let text = mutate::text(&mut chance, &(parser.seeds)());
    if setting("SCHISM_FUZZ_TRACE").is_some() {
        let mut err = std::io::stderr().lock();
        writeln!(err, "{}:{number} ({} bytes)", parser.name, text.len()).expect("stderr is open");
    }
    let before = peak();
    let said = catch_unwind(AssertUnwindSafe(|| (parser.parse)(&text, &mut chance)));
    let grown = peak().saturating_sub(before);
    let shown = String::from_utf8_lossy(&text[..text.len().min(400)]);
    let again = format!(
        "SCHISM_FUZZ_SEED={seed} SCHISM_FUZZ_CASE={}:{number} cargo test -p schism-history --test main fuzz",
        parser.name
    );
    let said = match said {
        Ok(said) => said,
        Err(_) => panic!("{} panics; see {again}\n{shown}", parser.name),
    };
    let length = text.len() as u64;
    assert!(
        said <= MESSAGE,
        "{} returns an error message of {said} bytes; see {again}\n{shown}",
        parser.name
    );
    assert!(
        grown <= ROOM + TIMES * length,
        "{} takes {grown} bytes of memory for a text of {length} bytes; see {again}\n{shown}",
        parser.name
    );
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "SCHISM_FUZZ_SECONDS limits the test by real time"
)]
fn no_text_breaks_a_parser() {
    let seed = setting("SCHISM_FUZZ_SEED").map_or(1, |n| n.parse().expect("a number"));
    if let Some(case) = setting("SCHISM_FUZZ_CASE") {
        let (name, number) = case.split_once(':').expect("PARSER:NUMBER");
        let parser = PARSERS.iter().find(|p| p.name == name).expect("a parser");
        return one(parser, number.parse().expect("a number"), seed);
    }
    let seconds = setting("SCHISM_FUZZ_SECONDS").map(|n| n.parse().expect("a number"));
    let until = seconds.map(|n| Instant::now() + Duration::from_secs(n));
    for number in 0.. {
        let go_on = match until {
            Some(until) => Instant::now() < until,
            None => number < USUAL,
        };
        if !go_on {
            break;
        }
        for parser in &PARSERS {
            one(parser, number, seed);
        }
    }
}

#[test]
fn seeds_are_valid() {
    for parser in &PARSERS {
        for seed in (parser.seeds)() {
            let said = (parser.parse)(seed, &mut Chance::new(1));
            let text = String::from_utf8_lossy(seed);
            assert_eq!(said, 0, "{}: {text}", parser.name);
        }
    }
}
