//! Writes a run as a short configuration: only what differs from the defaults, with one line for each section and for each fault.

use std::path::Path;

use nemesis::Line;
use reports::escape::{VALUE, inert};
use serde_yaml::Value;
use subject::exit::Failure;

use super::replay::Replay;
use crate::execute::seed_text;

/// Returns the configuration of a run that follows a script. Its paths are relative to `file`.
pub(crate) fn recipe(replay: &Replay, file: &Path) -> Result<String, Failure> {
    let (layers, seed) = replay.parts();
    let mut changed = layers.for_file(file).changed();
    changed["run"]["seed"] = seed_text(seed).into();
    let mut text = String::new();
    for (key, value) in changed.as_mapping().into_iter().flatten() {
        if key != "faults" && key != "schedule" {
            text.push_str(&format!("{}: {}\n", flow(key), flow(value)));
        }
    }
    let lines = replay.script()?;
    text.push_str(match lines.is_empty() {
        true => "faults: none\n",
        false => "schedule:\n  script:\n",
    });
    for line in lines {
        let was = line
            .was
            .as_ref()
            .map(|it| format!("  # {}", inert(it, VALUE)));
        let line = serde_yaml::to_value(Line { was: None, ..line });
        let line = line.map_err(|e| Failure::usage(e.to_string()))?;
        text.push_str(&format!(
            "    - {}{}\n",
            flow(&line),
            was.unwrap_or_default()
        ));
    }
    Ok(text + &replay.wanted.comments())
}

/// Formats a value as YAML on one line.
fn flow(value: &Value) -> String {
    match value {
        Value::Mapping(map) if !map.is_empty() => {
            let entries = map.iter().map(|(k, v)| format!("{}: {}", flow(k), flow(v)));
            format!("{{ {} }}", Vec::from_iter(entries).join(", "))
        }
        Value::Sequence(all) => format!("[{}]", Vec::from_iter(all.iter().map(flow)).join(", ")),
        Value::String(text) if is_plain(text) => text.clone(),
        // JSON is valid YAML.
        other => serde_json::to_string(other).unwrap_or_default(),
    }
}

/// Returns true if a text needs no quotes.
fn is_plain(text: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./+".contains(c);
    text.starts_with(char::is_alphanumeric)
        && text.chars().all(plain)
        && serde_yaml::from_str::<Value>(text).is_ok_and(|read| read == text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_on_one_line_reads_back_the_same() {
        let text =
            "{ a.b: '15.20', c: [1, 'true', 'x, y', '#', 3s, {}], d: null, e: '', f: '0x1f' }";
        let value: Value = serde_yaml::from_str(text).unwrap();
        assert_eq!(serde_yaml::from_str::<Value>(&flow(&value)).unwrap(), value);
        assert!(flow(&value).contains(" 3s,"));
    }
}
