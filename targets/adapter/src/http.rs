//! Calls a database over HTTP. The user describes the requests in the adapter's configuration file, called "the file" below.

mod transaction;

use std::{sync::Arc, time::Duration};

use history::{Key, Outcome, Reason};
use kit::{
    Dialer,
    http::{Channel, Error},
};
use reqwest::{Method, header::HeaderMap};
use serde_json::{Value, json};
use tokio::time::timeout;

pub(crate) use self::transaction::Herald;
use crate::{
    Address, Ops, Outcomes, Symptom, Verdict,
    call::{Asked, Call},
    errors::{CAS_MISMATCH, REFUSED},
    garbage::{self, Unreadable},
    json_workload::JsonWorkload,
    ops::{Body, Functions, PREPARE, Request},
};

/// The time limit of the transaction that opens the accounts of a bank.
const OPENING: Duration = Duration::from_secs(20);
/// The maximum size of an answer in bytes. The value in a longer answer is not read.
const LIMIT: usize = 1 << 20;
/// The maximum number of characters of a request or an answer that are quoted in a message.
const TOLD: usize = 300;

/// A client with its own connection to one node.
#[derive(Debug)]
pub(crate) struct HttpClient {
    channel: Channel,
    /// The file's own time limit of a request.
    timeout: Option<Duration>,
    functions: Functions,
    /// The requests of a transaction. They make the calls that have no request of their own.
    steps: Option<Functions>,
    /// The functions of the workload.
    all: &'static [&'static str],
    pub(crate) herald: Option<Herald>,
    /// The time limit of a call.
    deadline: Duration,
    space: String,
    /// The key of a call that has none.
    first_key: i64,
    /// Whether the requests cannot tell keys apart.
    pub(crate) has_one_object: bool,
    outcomes: Arc<Outcomes>,
}

impl HttpClient {
    /// Opens a connection for this workload. `space` is the name that separates this run's data from the data of other runs.
    pub(crate) async fn connect(
        (address, dialer): (&Address, Dialer),
        (ops, workload): (&Ops, &str),
        space: &str,
        outcomes: Arc<Outcomes>,
        (own_timeout, deadline): (Option<Duration>, Duration),
    ) -> Result<Self, String> {
        let functions = ops.of(workload).ok_or_else(|| {
            let there = ops.workloads().join(", ");
            format!("the file has no `ops` for the workload {workload}; it has `ops` for {there}")
        })?;
        // Connect now, so that a node that is down causes an error here and not at the first call.
        dialer.reach(&address.host, address.port).await?;
        Ok(Self {
            channel: Channel::new(dialer, &address.host, address.port)?,
            timeout: own_timeout,
            functions: functions.clone(),
            steps: ops.transaction(workload).cloned(),
            all: JsonWorkload::named(workload).map_or(&[], |it| it.functions),
            herald: None,
            deadline,
            space: space.to_owned(),
            first_key: 0,
            has_one_object: ops.has_one_object(workload),
            outcomes,
        })
    }

    /// Returns the client for a run whose keys begin at this number.
    pub(crate) fn keys_from(self, first_key: i64) -> Self {
        Self { first_key, ..self }
    }

    /// Returns whether the file has a request for this function.
    pub(crate) fn offers(&self, f: &str) -> bool {
        self.functions.contains_key(f)
            || self.steps_of(f).is_some()
            || f == "drain" && self.functions.contains_key("dequeue")
    }

    /// Returns the requests of the transaction that makes the calls of this function, if one does.
    fn steps_of(&self, f: &str) -> Option<&Functions> {
        self.steps
            .as_ref()
            .filter(|_| self.all.contains(&f) && !self.functions.contains_key(f))
    }

    /// Returns what it means if a successful answer to this function cannot be read.
    pub(crate) fn unreadable(&self, f: &str) -> Unreadable {
        let dequeue = || self.functions.get("dequeue").filter(|_| f == "drain");
        let request = self
            .functions
            .get(f)
            .or_else(dequeue)
            .or_else(|| self.steps_of(f)?.get("read"));
        request
            .map(|request| request.unreadable)
            .unwrap_or_default()
    }

    /// Creates the objects that the calls need, such as tables.
    pub(crate) async fn prepare(&mut self, settings: &Value) -> Result<(), String> {
        let call = Call {
            f: PREPARE,
            key: None,
            value: settings.clone(),
            own: None,
        };
        if let Some(request) = self.functions.get(PREPARE) {
            self.create(request, &call).await?;
        }
        let Some(steps) = self.steps.as_ref().filter(|_| self.offers("transfer")) else {
            return Ok(());
        };
        match transaction::make(self, steps, &call, OPENING).await.outcome {
            Outcome::Ok(_) => Ok(()),
            Outcome::Fail(why) | Outcome::Info(why) => Err(format!("opening the accounts: {why}")),
        }
    }

    /// Sends the request `prepare`, as often as it says.
    async fn create(&self, request: &Request, call: &Call) -> Result<(), String> {
        let times = match &request.each {
            None => 1,
            Some(each) => call.value[each]
                .as_u64()
                .ok_or_else(|| format!("`each`: {each} is not a number"))?,
        };
        for n in 0..times {
            let mut places = self.places(call);
            places.push(("each", json!(n)));
            let asked = self.asked(request, &places, call).await;
            match asked.outcome {
                Outcome::Ok(_) => {}
                // The object exists already.
                Outcome::Fail(why) if why.class() == REFUSED.name => {}
                Outcome::Fail(why) | Outcome::Info(why) => {
                    return Err(format!("{}: {why}", asked.request));
                }
            }
        }
        Ok(())
    }

    /// Makes a call.
    pub(crate) async fn ask(&mut self, call: &Call) -> Asked<Value> {
        if let Some(steps) = self.steps_of(call.f) {
            return transaction::make(self, steps, call, self.deadline).await;
        }
        match self.functions.get(call.f) {
            Some(request) => self.asked(request, &self.places(call), call).await,
            None if call.f == "drain" && self.offers("drain") => self.drain(call).await,
            None => Asked::unsupported(format!("the file has no `{}`", call.f)),
        }
    }

    /// Dequeues until the queue is empty.
    async fn drain(&mut self, call: &Call) -> Asked<Value> {
        let dequeue = Call {
            f: "dequeue",
            ..call.clone()
        };
        let request = &self.functions["dequeue"];
        let mut all = Vec::new();
        loop {
            let mut asked = self.asked(request, &self.places(&dequeue), &dequeue).await;
            match asked.outcome {
                Outcome::Ok(Value::Null) => {
                    asked.outcome = Outcome::Ok(Value::Array(all));
                    return asked;
                }
                Outcome::Ok(message) => all.push(message),
                // The earlier dequeues of this drain have already removed messages, so the drain must not be reported as `fail`.
                Outcome::Fail(why) if !all.is_empty() => {
                    asked.outcome = Outcome::Info(why);
                    return asked;
                }
                Outcome::Fail(_) | Outcome::Info(_) => return asked,
            }
        }
    }

    /// Returns the placeholders that a request for this call can use, each with its value.
    fn places<'a>(&self, call: &'a Call) -> Vec<(&'a str, Value)> {
        let mut places = vec![
            ("space", json!(self.space)),
            // If there is only one object, it has the first key.
            (
                "key",
                json!(call.key.clone().unwrap_or(Key::Int(self.first_key))),
            ),
            ("value", call.value.clone()),
        ];
        match &call.value {
            Value::Object(members) => {
                places.extend(members.iter().map(|(name, v)| (name.as_str(), v.clone())));
            }
            Value::Array(both) if call.f == "cas" && call.own.is_none() => {
                places.extend(["from", "to"].into_iter().zip(both.iter().cloned()));
            }
            _ => {}
        }
        places
    }

    async fn asked(
        &self,
        request: &Request,
        places: &[(&str, Value)],
        call: &Call,
    ) -> Asked<Value> {
        let (told, answer) = self.exchange(request, places).await;
        let (outcome, rule) = self.judge(request, call, &answer);
        Asked {
            request: told,
            response: answer.words(),
            outcome,
            rule,
        }
    }

    async fn exchange(&self, request: &Request, places: &[(&str, Value)]) -> (String, Answer) {
        let path = request.path.url(places);
        let mut told = format!("{} {}", request.method, self.channel.url(&path));
        let mut sent = self
            .channel
            .request(request.method.clone(), &path)
            .headers(request.headers.clone());
        for (name, value) in &request.filled {
            sent = sent.header(name, value.text(places));
        }
        match &request.body {
            Body::None => {}
            Body::Json(shape) => {
                let body = shape.value(places);
                told.push_str(&format!("  {}", brief(&body.to_string())));
                sent = sent.json(&body);
            }
            Body::Text(template) => {
                let body = template.text(places);
                told.push_str(&format!("  {}", brief(&body)));
                sent = sent.body(body);
            }
        }
        let answer = match self.timeout {
            None => self.answer(sent).await,
            Some(time) => timeout(time, self.answer(sent)).await.unwrap_or_else(|_| {
                Answer::None(Symptom::Timeout, format!("no answer within {time:?}"))
            }),
        };
        (told, answer)
    }

    async fn answer(&self, request: reqwest::RequestBuilder) -> Answer {
        let mut response = match self.channel.send(request).await {
            Ok(response) => response,
            Err(Error::NotConnected(why)) => return Answer::None(Symptom::Refused, why),
            Err(Error::NoAnswer(why)) => return Answer::None(Symptom::Reset, why),
            Err(other) => return Answer::None(Symptom::Reset, other.to_string()),
        };
        let mut bytes = Vec::new();
        loop {
            match response.chunk().await {
                Err(e) => return Answer::None(Symptom::Reset, kit::causes(&e)),
                Ok(Some(chunk)) if bytes.len() <= LIMIT => bytes.extend_from_slice(&chunk),
                Ok(_) => break,
            }
        }
        Answer::Whole {
            status: response.status().as_u16(),
            headers: std::mem::take(response.headers_mut()),
            text: String::from_utf8_lossy(&bytes).into_owned(),
            too_long: bytes.len() > LIMIT,
        }
    }

    fn judge(&self, request: &Request, call: &Call, answer: &Answer) -> (Outcome<Value>, String) {
        let (symptom, detail) = match answer {
            Answer::Whole { status, text, .. } => (Symptom::Status(*status), brief(text)),
            Answer::None(symptom, why) => (*symptom, why.clone()),
        };
        let body = match answer {
            Answer::Whole { text, .. } => Some(text.as_str()),
            Answer::None(..) => None,
        };
        if request.corrupt.contain(symptom, body) {
            let said = format!("HTTP {symptom} {detail}");
            return (garbage::corrupt(call, &said), format!("corrupt: {symptom}"));
        }
        if request.absent.contain(symptom, body) {
            return (Outcome::Ok(Value::Null), format!("absent: {symptom}"));
        }
        if request.mismatch.contain(symptom, body) {
            // For the user's model, a refusal is a result.
            if call.own.is_some() {
                return (Outcome::Ok(false.into()), format!("mismatch: {symptom}"));
            }
            let reason = match call.f {
                "cas" => Reason::new(CAS_MISMATCH.name),
                _ => Reason::with_detail(REFUSED.name, &detail),
            };
            return (Outcome::Fail(reason), format!("mismatch: {symptom}"));
        }
        let (verdict, rule) = self.outcomes.judge_answer(symptom, body);
        let reason = Reason::with_detail(&symptom.class(), &detail);
        let reads = call.only_reads();
        let outcome = match (verdict, answer) {
            (Verdict::Ok, Answer::Whole { too_long: true, .. })
                if tells(request, call) || request.value.is_some() =>
            {
                let why = format!("the answer is longer than {} MiB", LIMIT >> 20);
                return (garbage::strange(call, &why), format!("{rule}, but {why}"));
            }
            (Verdict::Ok, Answer::Whole { text, .. }) => match value_in(request, call, text) {
                Ok(value) => Outcome::Ok(value),
                Err(Unread { why, is_parsed }) => {
                    let outcome = match request.unreadable {
                        Unreadable::Corrupt => garbage::corrupt(call, &format!("{text:?}")),
                        Unreadable::Auto if !is_parsed => garbage::unparsable(call, &why),
                        Unreadable::Auto | Unreadable::Strange => garbage::strange(call, &why),
                    };
                    return (outcome, format!("{rule}, but {why}"));
                }
            },
            (Verdict::Ok, Answer::None(..)) if !tells(request, call) => {
                Outcome::Ok(done(request, call))
            }
            // The file's rules say that the call happened. But the call should return a value, and no answer with that value
            // arrived.
            (Verdict::Ok, Answer::None(..)) if !reads => Outcome::Info(reason),
            // Either the rules say that the call failed, or the call is a read that got no answer. A read changes nothing.
            (Verdict::Ok | Verdict::Fail, _) => Outcome::Fail(reason),
            (Verdict::Info, _) if reads => {
                return (
                    Outcome::Fail(reason),
                    format!("{rule}; a failed read changes nothing, so it is recorded as fail"),
                );
            }
            (Verdict::Info, _) => Outcome::Info(reason),
        };
        (outcome, rule)
    }
}

enum Answer {
    Whole {
        status: u16,
        headers: HeaderMap,
        text: String,
        too_long: bool,
    },
    None(Symptom, String),
}

impl Answer {
    fn words(&self) -> String {
        match self {
            Self::Whole { status, text, .. } => format!("HTTP {status}  {}", brief(text)),
            Self::None(symptom, why) => format!("{symptom}: {why}"),
        }
    }
}

/// The reason why an answer has no value.
struct Unread {
    why: String,
    /// Whether the answer is a whole document, but of another form.
    is_parsed: bool,
}

/// Returns whether a successful answer contains a value. For a declared function, its request says so.
fn tells(request: &Request, call: &Call) -> bool {
    if call.own.is_none() {
        return call.tells();
    }
    let fetches = request.method == Method::GET || !request.absent.0.is_empty();
    request.value.is_some() || fetches && request.mismatch.0.is_empty()
}

/// Returns the result of a call whose answer contains no value: true if it is a declared function that could have been refused.
fn done(request: &Request, call: &Call) -> Value {
    match call.own.is_some() && !request.mismatch.0.is_empty() {
        true => true.into(),
        false => Value::Null,
    }
}

/// Finds the value in an answer. Returns null if calls of this kind return no value, or if the answer says that there is no
/// value.
fn value_in(request: &Request, call: &Call, text: &str) -> Result<Value, Unread> {
    let unread = |is_parsed, why| Unread { why, is_parsed };
    let Some(place) = &request.value else {
        // If the file gives no JSON path, the value is the whole answer, and the answer `null` counts as the string "null". Only
        // a null that is found at a path means "no value".
        let text = text.trim();
        return match serde_json::from_str(text) {
            _ if !tells(request, call) => Ok(done(request, call)),
            Ok(value) if call.own.is_some() => Ok(value),
            Err(_) if call.own.is_some() && text.is_empty() => Ok(text.into()),
            // A proxy may send its own page with the status 200, and may cut a document off.
            Err(_) if text.is_empty() || text.starts_with(['<', '{', '[', '"']) => Err(unread(
                false,
                format!("the response is not a value: {:?}", brief(text)),
            )),
            Ok(Value::Null) | Err(_) => Ok(Value::String(text.to_owned())),
            Ok(value) => Ok(value),
        };
    };
    let json: Value = serde_json::from_str(text).map_err(|e| {
        unread(
            false,
            format!("the response is not valid JSON: {e}: {:?}", brief(text)),
        )
    })?;
    let path = &place.path;
    let found = path.query(&json);
    match found.all()[..] {
        ref all if place.is_of_many => Ok(all.iter().map(|value| (*value).clone()).collect()),
        [one] => Ok(one.clone()),
        [] => Err(unread(
            true,
            format!("there is nothing at {path}; set `absent` if this means the key has no value"),
        )),
        _ => Err(unread(true, format!("there are several values at {path}"))),
    }
}

fn brief(text: &str) -> String {
    match text.char_indices().nth(TOLD) {
        Some((at, _)) => format!("{}…", &text[..at]),
        None => text.trim_end().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use history::{Register, RegisterCall, RegisterOp};

    use super::*;
    use crate::call::Reading;

    /// Returns the error class of a read that got this answer. `keys` are further keys of the read's request.
    fn class(keys: &str, status: u16, text: &str) -> String {
        let yaml = format!("{{ read: {{ get: /, {keys} }}, write: {{ put: / }} }}");
        let ops: Ops = serde_yaml::from_str(&yaml).unwrap();
        let client = HttpClient {
            channel: Channel::new(Dialer::default(), "localhost", 1).unwrap(),
            timeout: None,
            functions: ops.of("register").unwrap().clone(),
            steps: None,
            all: &[],
            herald: None,
            deadline: Duration::ZERO,
            space: String::new(),
            first_key: 0,
            has_one_object: false,
            outcomes: Arc::default(),
        };
        let read = RegisterCall {
            key: Key::Int(7),
            op: RegisterOp::Read,
        };
        let answer = Answer::Whole {
            status,
            headers: HeaderMap::new(),
            text: text.to_owned(),
            too_long: text.len() > LIMIT,
        };
        let call = Call::of::<Register>(&read);
        let (outcome, rule) = client.judge(&client.functions["read"], &call, &answer);
        let asked = Asked {
            outcome,
            ..Asked::unsupported(rule)
        };
        match asked
            .to::<Register>(&read, Reading::Lenient, client.unreadable("read"))
            .outcome
        {
            Outcome::Ok(_) => "ok".to_owned(),
            Outcome::Fail(why) | Outcome::Info(why) => why.class().to_owned(),
        }
    }

    #[test]
    fn a_stored_value_can_be_corrupt_but_the_page_of_a_proxy_cannot() {
        let (corrupt, strange) = ("corrupt-value", "strange-answer");
        let unparsable = "unparsable-answer";
        let page = "<html><body>Bad Gateway</body></html>";
        for (keys, status, text, expected) in [
            ("", 200, "42\n", "ok"),
            ("", 200, "4x2", corrupt),
            ("", 200, page, unparsable),
            ("", 200, "", unparsable),
            ("", 200, r#"{"val"#, unparsable),
            ("unreadable: strange", 200, r#"{"val"#, strange),
            ("", 502, page, "http-502"),
            ("", 502, "4x2", "http-502"),
            ("value: $.v", 200, r#"{"v":"4x2"}"#, corrupt),
            ("value: $.v", 200, r#"{"error":"no upstream"}"#, strange),
            ("value: $.v", 200, "4x2", unparsable),
            ("value: $.v, unreadable: corrupt", 200, "4x2", corrupt),
            (
                "value: $.v, unreadable: corrupt",
                200,
                r#"{"v":{}}"#,
                corrupt,
            ),
            ("unreadable: corrupt", 502, page, "http-502"),
            ("unreadable: corrupt", 200, &"1".repeat(LIMIT + 1), strange),
            ("unreadable: strange", 200, "try later", strange),
            ("absent: { body: '^$' }", 200, "", "ok"),
            (
                "corrupt: { status: 500, body: CRC }",
                500,
                "bad CRC",
                corrupt,
            ),
            (
                "corrupt: { status: 500, body: CRC }",
                500,
                "busy",
                "http-500",
            ),
            ("corrupt: 422, absent: 4xx", 422, "bad checksum", corrupt),
        ] {
            assert_eq!(
                class(keys, status, text),
                expected,
                "{keys}: {status} {}",
                brief(text)
            );
        }
    }
}
