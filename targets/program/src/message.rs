//! A message of Maelstrom's protocol: one JSON object per line, `{"src": "n1", "dest": "n2", "body": {"type": …}}`.

use serde_json::{Map, Value, json};

/// The part of a message that is meant for the receiver.
pub(crate) type Body = Map<String, Value>;

/// The largest number of characters that an error message quotes from a program's output.
const QUOTED: usize = 200;

/// A message with its addresses.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Message {
    pub(crate) src: String,
    pub(crate) dest: String,
    pub(crate) body: Body,
}

impl Message {
    /// Reads a line that a program wrote. The error tells the author of the program what is wrong with the line.
    pub(crate) fn read(line: &[u8]) -> Result<Self, String> {
        let text = String::from_utf8_lossy(line);
        let wrong = |why: &str| Err(format!("wrote a line {why}: {}", quoted(&text)));
        let Ok(value) = serde_json::from_slice::<Value>(line) else {
            return Err(format!(
                "wrote a line that is not JSON: {}. Standard output is only for messages; print everything else to standard error",
                quoted(&text)
            ));
        };
        let Value::Object(mut fields) = value else {
            return wrong("that is not a JSON object");
        };
        let name = |value: Option<&Value>| value.and_then(Value::as_str).map(str::to_owned);
        let Some(src) = name(fields.get("src")) else {
            return wrong("without `src`, the name of its sender");
        };
        let Some(dest) = name(fields.get("dest")) else {
            return wrong("without `dest`, the name of its receiver");
        };
        let Some(Value::Object(body)) = fields.remove("body") else {
            return wrong("without `body`, a JSON object");
        };
        if !body.get("type").is_some_and(Value::is_string) {
            return wrong("whose `body` has no `type`");
        }
        Ok(Self { src, dest, body })
    }

    /// Returns the line that the receiver reads. `id` is the ID that the network gives the message, as in Maelstrom.
    pub(crate) fn line(&self, id: u64) -> Vec<u8> {
        let whole = json!({ "id": id, "src": self.src, "dest": self.dest, "body": self.body });
        format!("{whole}\n").into_bytes()
    }

    /// Returns the field `type` of the body.
    pub(crate) fn kind(&self) -> &str {
        text_of(&self.body, "type")
    }

    /// Returns the `msg_id` of the request that this message answers.
    pub(crate) fn answers(&self) -> Option<i64> {
        self.body.get("in_reply_to").and_then(Value::as_i64)
    }

    /// Returns the `msg_id` of this message. The answer to the message repeats it as `in_reply_to`.
    pub(crate) fn number(&self) -> Option<i64> {
        self.body.get("msg_id").and_then(Value::as_i64)
    }
}

/// Returns a string field of a body. Returns an empty string if the field is missing or is not a string.
pub(crate) fn text_of<'a>(body: &'a Body, field: &str) -> &'a str {
    body.get(field).and_then(Value::as_str).unwrap_or_default()
}

/// Prepares a program's output for quoting in an error message: shortened, in one line, and without control characters.
pub(crate) fn quoted(text: &str) -> String {
    let shown: String = text.trim().chars().take(QUOTED).collect();
    let more = if text.trim().chars().count() > QUOTED {
        " …"
    } else {
        ""
    };
    format!("{shown:?}{more}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_line_is_explained_and_quoted() {
        let said = |line: &str| Message::read(line.as_bytes()).expect_err("an invalid line");
        assert!(said("hello \u{1b}[31m").contains(r#"not JSON: "hello \u{1b}[31m""#));
        assert!(said("[1]").contains("not a JSON object"));
        assert!(said(r#"{"dest":"n1","body":{"type":"x"}}"#).contains("without `src`"));
        assert!(said(r#"{"src":"n1","body":{"type":"x"}}"#).contains("without `dest`"));
        assert!(said(r#"{"src":"n1","dest":"n2","body":3}"#).contains("without `body`"));
        assert!(said(r#"{"src":"n1","dest":"n2","body":{}}"#).contains("no `type`"));
        assert!(said(&"x".repeat(9999)).len() < 500);
    }

    #[test]
    fn a_parsed_message_is_written_with_its_network_id() {
        let line = r#"{"src":"n1","dest":"n2","body":{"type":"x","msg_id":0,"in_reply_to":7}}"#;
        let message = Message::read(line.as_bytes()).expect("a message");
        assert_eq!((message.number(), message.answers()), (Some(0), Some(7)));
        let written: Value = serde_json::from_slice(&message.line(3)).expect("JSON");
        assert_eq!(written["id"], 3);
        assert_eq!(written["body"]["type"], "x");
    }
}
