//! The values of the settings that say how the nodes are judged: `run.warn_only` and `run.log_patterns`.

use checkers::health::{CODES, SUSPICIOUS_LOG};
use serde::{Deserialize, Deserializer, de::Error as _};

use super::listed::listed;

/// Reads `run.warn_only`: codes of findings about nodes, or `all`.
pub(super) fn warn_only<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let known = || CODES.into_iter().filter(|code| *code != SUSPICIOUS_LOG);
    let mut codes = Vec::new();
    for word in listed::<D, String>(from)? {
        let before = codes.len();
        codes.extend(
            known()
                .filter(|code| word == "all" || word == *code)
                .map(str::to_owned),
        );
        if codes.len() == before {
            let known: Vec<&str> = known().collect();
            return Err(D::Error::custom(format!(
                "{word:?} cannot be turned into a warning; use all, or some of {}",
                known.join(", ")
            )));
        }
    }
    Ok(codes)
}

/// Reads `run.log_patterns`: a regular expression, or a list of them.
pub(super) fn log_patterns<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(
        untagged,
        expecting = "expected a regular expression, or a list of them"
    )]
    enum Patterns {
        One(String),
        Many(Vec<String>),
    }
    let patterns = match Option::<Patterns>::deserialize(from)? {
        None => Vec::new(),
        Some(Patterns::One(pattern)) => vec![pattern],
        Some(Patterns::Many(patterns)) => patterns,
    };
    for pattern in &patterns {
        let why = match regex::Regex::new(pattern) {
            Ok(regex) if regex.is_match("") => "it matches every line".to_owned(),
            Ok(_) => continue,
            Err(error) => error
                .to_string()
                .lines()
                .last()
                .unwrap_or_default()
                .replace("error: ", ""),
        };
        return Err(D::Error::custom(format!(
            "{pattern:?} is not a usable regular expression: {why}"
        )));
    }
    Ok(patterns)
}
