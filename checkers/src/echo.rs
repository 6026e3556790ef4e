//! The checker `echo`: every answer repeats the text of its call.
//!
//! The checker reports every wrong answer, and has no false positives. It takes O(n) time for n calls. The echo workload is the
//! first exercise of Maelstrom, by Kyle Kingsbury.

use history::{
    History, Outcome,
    ops::{Echo, EchoCall, EchoReturn},
};

use crate::{
    Budget, Cause, Checker, Verdict,
    findings::{CERTAIN, Findings, Told, evidence},
    words::{Words, capital},
};

/// A checker for services that repeat every text that they get.
#[derive(Debug, Clone, Copy, Default)]
pub struct Repeats;

impl Checker<Echo> for Repeats {
    fn name(&self) -> &str {
        "echo"
    }

    fn decides(&self) -> String {
        "every answer repeats the text of its operation".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound and complete for the operations that were answered"
    }

    fn check(&self, history: &History<Echo>, _: Budget) -> Verdict {
        let words = Words(history);
        let mut findings = Findings::new(history, "echo");
        let mut answers = 0;
        for (at, span) in history.spans().iter().enumerate() {
            let (EchoCall(said), Outcome::Ok(EchoReturn(heard))) = (&span.call, &span.outcome)
            else {
                continue;
            };
            answers += 1;
            if said != heard {
                findings.add("wrong-echo", &[at], || Told {
                    title: "answer with the wrong text".to_owned(),
                    explanation: format!(
                        "{} sent {said:?}, but received {heard:?}.",
                        capital(&words.place(at))
                    ),
                    key: None,
                    confidence: CERTAIN,
                    minimal: true,
                });
            }
        }
        findings.or_else(|| match answers {
            0 => Verdict::Unknown(Cause::of("echo/none")),
            n => Verdict::Pass(evidence([("answers", n)], Vec::new())),
        })
    }
}

#[cfg(test)]
mod tests {
    use history::dsl;

    use super::*;

    fn verdict(drawing: &str) -> Verdict {
        let history = dsl::parse::<Echo>(drawing).expect("a valid history diagram");
        Repeats.check(&history, Budget::default())
    }

    #[test]
    fn an_answer_must_repeat_the_text_of_its_own_call() {
        let honest = r#"
            p0: |-echo "a" -> "a"-|   |-echo "b" info-|
            p1: |-echo "c" -> "c"-|"#;
        assert_eq!(verdict(honest).word(), "pass");
        assert_eq!(verdict(r#"p0: |-echo "b" info-|"#).word(), "unknown");
        let mixed = r#"
            p0@n1: |-echo "a" -> "b"-|
            p1@n1: |-echo "b" -> "b"-|"#;
        let Verdict::Fail(found) = verdict(mixed) else {
            panic!("the checker did not find the wrong answer");
        };
        assert_eq!((found.len(), found[0].code.as_str()), (1, "wrong-echo"));
        assert!(
            found[0]
                .explanation
                .ends_with(r#"sent "a", but received "b"."#)
        );
    }
}
