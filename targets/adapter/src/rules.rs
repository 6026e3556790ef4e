//! Decides from an HTTP answer, or from the lack of one, whether a call happened, did not happen, or may have happened. The
//! checkers rely on this decision when they judge a run.
//!
//! The rules come from the adapter's file, in which the user describes the HTTP request for each call. A request may have rules of
//! its own (`absent`, `mismatch`), which are tried first. Next come the rules in `outcomes`, which apply to all requests. Among
//! these, a status has priority over its class (`409` over `4xx`), and a rule about the body over both. If no rule matches, the call may have happened.

use std::{collections::BTreeMap, fmt, str::FromStr};

use documented::{Documented, DocumentedFields};
use regex::Regex;
use serde::{Deserialize, de};
use serde_json::{Value, json};
use serde_json_path::JsonPath;

use crate::errors::{CLIENT_TIMEOUT, CONNECTION_LOST};

/// The way in which a request ended, as the client sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Symptom {
    /// An answer with this HTTP status.
    Status(u16),
    /// A class of HTTP statuses: `5xx` is `Class(5)`.
    Class(u16),
    /// There was no connection, so nothing was sent.
    Refused,
    /// There was no answer within the adapter's own `timeout`.
    Timeout,
    /// The connection ended before the answer was complete.
    Reset,
}

impl Symptom {
    /// Returns the name under which reports count the symptom, such as `http-409` or `client-timeout`.
    pub(crate) fn class(self) -> String {
        match self {
            Self::Status(status) => format!("http-{status}"),
            Self::Class(class) => format!("http-{class}xx"),
            Self::Refused => kit::NO_CONNECTION.to_owned(),
            Self::Timeout => CLIENT_TIMEOUT.name.to_owned(),
            Self::Reset => CONNECTION_LOST.name.to_owned(),
        }
    }
}

impl fmt::Display for Symptom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(status) => write!(f, "{status}"),
            Self::Class(class) => write!(f, "{class}xx"),
            Self::Refused => f.write_str("refused"),
            Self::Timeout => f.write_str("timeout"),
            Self::Reset => f.write_str("reset"),
        }
    }
}

impl FromStr for Symptom {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let status = |text: &str| text.parse().ok().filter(|s| (100..600).contains(s));
        Ok(match text {
            "refused" => Self::Refused,
            "timeout" => Self::Timeout,
            "reset" => Self::Reset,
            "1xx" | "2xx" | "3xx" | "4xx" | "5xx" => Self::Class(u16::from(text.as_bytes()[0] - b'0')),
            other => Self::Status(status(other).ok_or_else(|| {
                format!("{other:?} is not a result of a request: write a status such as 409 or 5xx, or refused, timeout or reset")
            })?),
        })
    }
}

/// A value that a JSON answer must have at a path: `$.role == 'leader'`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Condition {
    at: JsonPath,
    is: Value,
}

impl TryFrom<String> for Condition {
    type Error = String;
    fn try_from(when: String) -> Result<Self, String> {
        let bad = || {
            format!(
                "`when`: {when:?} should be a JSONPath, == and a value, such as $.role == 'leader'"
            )
        };
        let (at, is) = when.split_once("==").ok_or_else(bad)?;
        let is = is.trim();
        let quoted = is
            .strip_prefix('\'')
            .and_then(|rest| rest.strip_suffix('\''));
        let is = match quoted {
            Some(text) => json!(text),
            None => serde_json::from_str(is).map_err(|_| bad())?,
        };
        let at = JsonPath::parse(at.trim()).map_err(|e| format!("{}: {e}", bad()))?;
        Ok(Self { at, is })
    }
}

impl Condition {
    /// Returns whether an answer has exactly this value at the path.
    pub(crate) fn holds_in(&self, answer: &str) -> bool {
        let json = serde_json::from_str::<Value>(answer);
        json.is_ok_and(|json| self.at.query(&json).all() == [&self.is])
    }
}

/// A regular expression for the body of an answer.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
struct BodyPattern(Regex);

impl TryFrom<String> for BodyPattern {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        crate::health::regex(&text).map(Self)
    }
}

impl PartialEq for BodyPattern {
    fn eq(&self, other: &Self) -> bool {
        self.0.as_str() == other.0.as_str()
    }
}

impl Eq for BodyPattern {}

/// All its keys must match. It overrides rules about the status alone. If several match, `info` wins over `fail`, and `fail` over `ok`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Documented, DocumentedFields)]
#[serde(deny_unknown_fields)]
pub(crate) struct BodyRule {
    /// A status, a class, or a list of them. Default: any.
    status: Option<Symptoms>,
    /// A regular expression for the body, without the white space around it.
    body: Option<BodyPattern>,
    /// A JSONPath, `==` and a value: `$.succeeded == false`.
    when: Option<Condition>,
}

impl BodyRule {
    fn matches(&self, seen: Symptom, body: &str) -> bool {
        self.status.as_ref().is_none_or(|it| it.contain(seen, None))
            && self
                .body
                .as_ref()
                .is_none_or(|it| it.0.is_match(body.trim()))
            && self.when.as_ref().is_none_or(|it| it.holds_in(body))
    }
}

/// Symptoms, and rules about the body. The file has one of them, or a list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Symptoms(pub(crate) Vec<Symptom>, Vec<BodyRule>);

impl Symptoms {
    /// Returns whether a request that ended so is meant. `body` is `None` if there was no answer.
    pub(crate) fn contain(&self, seen: Symptom, body: Option<&str>) -> bool {
        self.0.contains(&seen)
            || general(seen).is_some_and(|class| self.0.contains(&class))
            || body.is_some_and(|body| self.1.iter().any(|rule| rule.matches(seen, body)))
    }
}

impl<'de> Deserialize<'de> for Symptoms {
    fn deserialize<D: de::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let entries = match Value::deserialize(from)? {
            Value::Array(entries) => entries,
            entry => vec![entry],
        };
        let mut read = Self::default();
        for entry in entries {
            match entry {
                Value::Object(_) => {
                    match BodyRule::deserialize(entry).map_err(de::Error::custom)? {
                        BodyRule {
                            body: None,
                            when: None,
                            ..
                        } => {
                            return Err(de::Error::custom(
                                "a rule about the body needs `body` or `when`",
                            ));
                        }
                        rule => read.1.push(rule),
                    }
                }
                Value::String(text) => read.0.push(text.parse().map_err(de::Error::custom)?),
                other => read
                    .0
                    .push(other.to_string().parse().map_err(de::Error::custom)?),
            }
        }
        Ok(read)
    }
}

fn general(seen: Symptom) -> Option<Symptom> {
    match seen {
        Symptom::Status(status) => Some(Symptom::Class(status / 100)),
        _ => None,
    }
}

/// The outcome of a call, according to a rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The operation happened.
    Ok,
    /// The call did not happen, and it will not happen later.
    Fail,
    /// The operation may have happened.
    Info,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ok => "ok",
            Self::Fail => "fail",
            Self::Info => "info",
        })
    }
}

/// The rules of an adapter, for all its operations.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcomes(BTreeMap<Symptom, Verdict>, Vec<(BodyRule, Verdict)>);

/// Each key takes one answer or a list: a status (`409`), a class (`5xx`), `refused`, `timeout`, `reset`, or a rule about the body. A
/// list replaces its default. An answer that no list has is `info`.
#[derive(Debug, Clone, Default, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct OutcomesSection {
    /// The operation happened. Default: `2xx`, except 202.
    ok: Option<Symptoms>,
    /// The operation did not happen, and never will. Default: `refused`, 400, 401, 403, 405.
    fail: Option<Symptoms>,
    /// The operation may have happened. Default: `timeout`, `reset`, 429, `5xx`.
    info: Option<Symptoms>,
}

impl Default for Outcomes {
    fn default() -> Self {
        let section = OutcomesSection::default();
        Self::of(section).expect("the default rules do not contradict each other")
    }
}

impl Outcomes {
    pub(crate) fn of(said: OutcomesSection) -> Result<Self, String> {
        use Symptom::{Class, Refused, Reset, Status, Timeout};
        let usual = [
            (Verdict::Ok, vec![Class(2)]),
            (
                Verdict::Fail,
                vec![Refused, Status(400), Status(401), Status(403), Status(405)],
            ),
            (Verdict::Info, vec![Timeout, Reset, Status(429), Class(5)]),
        ];
        let (mut rules, mut bodies) = (BTreeMap::new(), Vec::new());
        for ((verdict, usual), said) in usual.into_iter().zip([said.ok, said.fail, said.info]) {
            let named = said.is_some();
            bodies.extend(
                said.iter()
                    .flat_map(|s| &s.1)
                    .map(|rule| (rule.clone(), verdict)),
            );
            for symptom in said.map_or(usual, |s| s.0) {
                match rules.get(&symptom) {
                    Some((other, true)) if named => {
                        return Err(format!(
                            "outcomes: {symptom} cannot be both {other} and {verdict}"
                        ));
                    }
                    // A rule in the file has priority over a default.
                    Some((_, true)) => {}
                    _ => drop(rules.insert(symptom, (verdict, named))),
                }
            }
        }
        // Status 202 means that the request was accepted, but might never be carried out (RFC 9110, section 15.3.3). So `ok: 2xx`
        // does not include 202.
        rules.entry(Status(202)).or_insert((Verdict::Info, false));
        Ok(Self(
            rules
                .into_iter()
                .map(|(s, (verdict, _))| (s, verdict))
                .collect(),
            bodies,
        ))
    }

    /// Returns the verdict like [`judge`](Self::judge), but tries the rules about the body first. If several of them match, `info`
    /// wins over `fail`, and `fail` over `ok`.
    pub(crate) fn judge_answer(&self, seen: Symptom, body: Option<&str>) -> (Verdict, String) {
        let mut rules = self.1.iter().rev();
        match rules.find(|(rule, _)| body.is_some_and(|body| rule.matches(seen, body))) {
            Some((_, verdict)) => (
                *verdict,
                format!("outcomes: {verdict}: {seen} with this body"),
            ),
            None => self.judge(seen),
        }
    }

    /// Returns the verdict for a symptom, and a description of the rule that decided it.
    pub(crate) fn judge(&self, seen: Symptom) -> (Verdict, String) {
        let candidates = [Some(seen), general(seen)];
        for rule in candidates.into_iter().flatten() {
            if let Some(verdict) = self.0.get(&rule) {
                return (*verdict, format!("outcomes: {verdict}: {rule}"));
            }
        }
        let why = format!("no rule covers {seen}, so the operation may have happened");
        (Verdict::Info, why)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcomes(yaml: &str) -> Result<Outcomes, String> {
        Outcomes::of(serde_yaml::from_str(yaml).map_err(|e: serde_yaml::Error| e.to_string())?)
    }

    fn says(outcomes: &Outcomes, seen: Symptom) -> Verdict {
        outcomes.judge(seen).0
    }

    #[test]
    fn a_call_without_a_matching_rule_may_have_happened() {
        let usual = Outcomes::default();
        for (status, verdict) in [
            (200, Verdict::Ok),
            (202, Verdict::Info),
            (204, Verdict::Ok),
            (302, Verdict::Info),
            (400, Verdict::Fail),
            (404, Verdict::Info),
            (418, Verdict::Info),
            (429, Verdict::Info),
            (500, Verdict::Info),
            (503, Verdict::Info),
        ] {
            assert_eq!(says(&usual, Symptom::Status(status)), verdict, "{status}");
        }
        assert_eq!(says(&usual, Symptom::Refused), Verdict::Fail);
        assert_eq!(says(&usual, Symptom::Timeout), Verdict::Info);
        assert_eq!(says(&usual, Symptom::Reset), Verdict::Info);
        assert!(
            usual
                .judge(Symptom::Status(418))
                .1
                .contains("no rule covers 418")
        );
    }

    #[test]
    fn a_status_overrides_its_class_and_the_file_overrides_the_defaults() {
        let own = outcomes("{ fail: [503, refused], info: 5xx }").unwrap();
        assert_eq!(
            own.judge(Symptom::Status(503)),
            (Verdict::Fail, "outcomes: fail: 503".into())
        );
        assert_eq!(
            own.judge(Symptom::Status(502)),
            (Verdict::Info, "outcomes: info: 5xx".into())
        );
        assert_eq!(
            says(&own, Symptom::Status(400)),
            Verdict::Info,
            "the file's `fail` list replaces the default list"
        );
        let usual_contradicted = outcomes("{ fail: [timeout, 429] }").unwrap();
        assert_eq!(says(&usual_contradicted, Symptom::Timeout), Verdict::Fail);
        assert_eq!(
            says(&usual_contradicted, Symptom::Status(429)),
            Verdict::Fail
        );
        let not_ok = outcomes("{ info: [2xx] }").unwrap();
        assert_eq!(says(&not_ok, Symptom::Status(200)), Verdict::Info);
    }

    #[test]
    fn a_rule_about_the_body_overrides_the_status() {
        let yaml = "{ fail: [refused, { status: 500, body: '^No leader' }, { when: '$.done == false' }], info: [5xx, { body: maybe }] }";
        let own = outcomes(yaml).unwrap();
        for (status, body, verdict) in [
            (500, "No leader\n", Verdict::Fail),
            (503, "No leader", Verdict::Info),
            (500, "rpc: No leader", Verdict::Info),
            (200, r#"{"done":false}"#, Verdict::Fail),
            (200, r#"{"done":true}"#, Verdict::Ok),
            (200, r#"{"done":false,"why":"maybe"}"#, Verdict::Info),
        ] {
            let said = own.judge_answer(Symptom::Status(status), Some(body)).0;
            assert_eq!(said, verdict, "{status} {body}");
        }
        assert_eq!(own.judge_answer(Symptom::Reset, None).0, Verdict::Info);
        assert!(
            outcomes("{ fail: { status: 200 } }")
                .unwrap_err()
                .contains("needs `body` or `when`")
        );
    }

    #[test]
    fn status_202_is_info_unless_the_file_names_it() {
        for (yaml, verdict) in [
            ("{}", Verdict::Info),
            ("{ info: 5xx }", Verdict::Info),
            ("{ ok: 200 }", Verdict::Info),
            ("{ ok: 2xx }", Verdict::Info),
            ("{ ok: [200, 202] }", Verdict::Ok),
            ("{ fail: 202 }", Verdict::Fail),
        ] {
            let says = says(&outcomes(yaml).unwrap(), Symptom::Status(202));
            assert_eq!(says, verdict, "{yaml}");
        }
    }

    #[test]
    fn contradictory_rules_and_unknown_symptoms_are_refused() {
        assert!(
            outcomes("{ ok: 404, fail: [404] }")
                .unwrap_err()
                .contains("404 cannot be both ok and fail")
        );
        assert!(
            outcomes("{ fail: [timout] }")
                .unwrap_err()
                .contains("timeout")
        );
        assert!(outcomes("{ fail: 4 }").unwrap_err().contains("409"));
    }
}
