//! The moment for which a step waits, as users write it after `on`: `rename snap/#.tmp at n3`, `log "saved snapshot" within 5s`.

use serde_json::{Value, json};

use crate::{Cue, moment::Phase};

/// The word for any operation on a file.
const CHANGE: &str = "change";
const LOG: &str = "log";

/// Reads a moment. An error continues a sentence about the step.
pub(super) fn read(text: &str) -> Result<Cue, String> {
    let (first, rest) = word(text);
    let op = serde_json::from_value(first.into()).ok();
    if op.is_none() && first != CHANGE && first != LOG {
        return Err(
            "needs a trigger point after `on`: log, change, create, first-write, write, sync, rename, remove or truncate".to_owned(),
        );
    }
    let (cluster_and_system, rest) = match rest.starts_with('"') {
        true => {
            let mut texts = serde_json::Deserializer::from_str(rest).into_iter::<String>();
            let quoted = texts.next().and_then(Result::ok);
            let quoted = quoted.ok_or("has an open quote, or a backslash that is not doubled")?;
            (quoted, &rest[texts.byte_offset()..])
        }
        false => (word(rest).0.to_owned(), word(rest).1),
    };
    let mut cue = Cue {
        op,
        ..Cue::default()
    };
    match first {
        LOG if cluster_and_system.is_empty() => {
            return Err("needs a part of a line after `log`".to_owned());
        }
        _ if cluster_and_system.is_empty() => return Err(format!("needs a file after `{first}`")),
        LOG => cue.log = Some(cluster_and_system),
        _ => cue.file = Some(cluster_and_system),
    }
    let mut words = rest.split_whitespace();
    while let Some(key) = words.next() {
        match key {
            "at" => cue.node = Some(words.next().ok_or("needs nodes after `at`")?.to_owned()),
            "number" => {
                let nth = words.next().and_then(|it| it.parse().ok());
                let nth = nth.filter(|it| *it > 0);
                cue.nth = Some(nth.ok_or("needs a number from 1 after `number`")?);
            }
            "within" => {
                let time = words.next().and_then(|it| it.parse().ok());
                cue.within = Some(time.ok_or("needs a time after `within`, such as 10s")?);
            }
            "while" if cue.file.is_some() => {
                let phase = serde_json::from_value::<Phase>(json!(words.next())).ok();
                cue.phase = Some(phase.ok_or("needs starting or serving after `while`")?);
            }
            "alone" if cue.file.is_some() => cue.alone = true,
            "anyway" => cue.anyway = true,
            _ => {
                return Err(format!(
                    "has no place for {key:?}; a trigger point takes at, number, within and anyway, and that of a file also while and alone. \
                     Put a text with spaces in double quotes"
                ));
            }
        }
    }
    Ok(cue)
}

/// Returns the text that [`read`] takes.
pub(super) fn write(cue: &Cue) -> String {
    let name = |value: Value| value.as_str().map(str::to_owned);
    let (first, cluster_and_system) = match &cue.log {
        Some(text) => (LOG.to_owned(), text.as_str()),
        None => (
            name(json!(cue.op)).unwrap_or(CHANGE.to_owned()),
            cue.file.as_deref().unwrap_or_default(),
        ),
    };
    let cluster_and_system = match cluster_and_system.starts_with('"')
        || cluster_and_system.contains(char::is_whitespace)
    {
        true => json!(cluster_and_system).to_string(),
        false => cluster_and_system.to_owned(),
    };
    let words = [
        Some(format!("{first} {cluster_and_system}")),
        name(json!(cue.phase)).map(|it| format!("while {it}")),
        cue.nth.map(|it| format!("number {it}")),
        cue.node.as_ref().map(|it| format!("at {it}")),
        cue.within.map(|it| format!("within {it}")),
        cue.alone.then(|| "alone".to_owned()),
        cue.anyway.then(|| "anyway".to_owned()),
    ];
    Vec::from_iter(words.into_iter().flatten()).join(" ")
}

/// Splits the first word off a text.
pub(super) fn word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    let (first, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (first, rest.trim_start())
}
