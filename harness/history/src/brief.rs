//! Shortens error messages that quote their input. For example, a message must not quote a whole line that is a gigabyte long.

/// How many bytes of a message to keep from its beginning, and how many from its end. The end often says what to do about the
/// error.
const KEPT: (usize, usize) = (400, 200);

/// Cuts out the middle of a long message. Returns a short message unchanged.
pub(crate) fn brief(message: String) -> String {
    let (head, tail) = KEPT;
    if message.len() <= head + tail {
        return message;
    }
    let head = message.floor_char_boundary(head);
    let tail = message.ceil_char_boundary(message.len() - tail);
    format!("{} … {}", &message[..head], &message[tail..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_messages_keep_both_ends_and_whole_characters() {
        assert_eq!(brief("short".to_owned()), "short");
        let message = format!("a{}; it has read", "é".repeat(10_000));
        let short = brief(message);
        assert!(short.starts_with("aé") && short.ends_with("é; it has read"));
        assert!(short.len() < 620, "{}", short.len());
    }
}
