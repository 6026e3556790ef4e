//! The kinds of notes. A note is a sentence beside a verdict, such as those in [`Evidence`](crate::Evidence).
//!
//! Notes are stored as plain text, also in the runs of earlier releases, so a marker in the text carries the kind. Only this file
//! knows the markers. The rest of a note can be reworded freely.

/// The beginning of an anomaly.
const FOUND: &str = "found ";
/// The end of an omission.
const LEFT_OUT: &str = " left out";

/// What a note is about. The kind decides where the note is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoteKind {
    /// An anomaly was found, whether or not the expected level allows it.
    Anomaly,
    /// A part of the history file is not checked.
    Omission,
    /// Anything else.
    Remark,
}

impl NoteKind {
    /// Makes a note of this kind. An anomaly reads "found `what`", and an omission reads "`what` left out".
    pub fn note(self, what: &str) -> String {
        match self {
            Self::Anomaly => format!("{FOUND}{what}"),
            Self::Omission => format!("{what}{LEFT_OUT}"),
            Self::Remark => what.to_owned(),
        }
    }

    /// Returns the kind of a note.
    pub fn of(note: &str) -> Self {
        if note.starts_with(FOUND) {
            Self::Anomaly
        } else if note.ends_with(LEFT_OUT) {
            Self::Omission
        } else {
            Self::Remark
        }
    }
}

#[cfg(test)]
mod tests {
    use super::NoteKind;

    #[test]
    fn a_note_keeps_its_kind_whatever_it_quotes() {
        for kind in [NoteKind::Anomaly, NoteKind::Omission, NoteKind::Remark] {
            let note = kind.note("the value \"found and left out\" is");
            assert_eq!(NoteKind::of(&note), kind, "{note}");
        }
    }
}
