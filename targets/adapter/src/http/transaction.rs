//! Makes a call as a transaction of several requests: `begin`, one for each step, and `commit`.
//!
//! Nothing takes effect without the commit. So whatever goes wrong before it is sent, the call is `fail`.

use std::{collections::BTreeMap, fmt, time::Duration};

use history::{Outcome, Reason};
use serde_json::{Map, Value, json};
use tokio::time::timeout;

use super::{Answer, HttpClient};
use crate::{
    call::{Asked, Call, numbers},
    errors::{CLIENT_TIMEOUT, REFUSED, STRANGE},
    garbage,
    ops::{Functions, PREPARE},
};

/// A function that hears the name of each request just before it is sent.
pub(crate) struct Herald(pub(crate) Box<dyn Fn(&str) + Send + Sync>);

impl fmt::Debug for Herald {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Herald")
    }
}

/// A transaction in progress.
struct Open<'a> {
    client: &'a HttpClient,
    steps: &'a Functions,
    kept: BTreeMap<&'a str, Value>,
    has_begun: bool,
    requests: Vec<String>,
    responses: Vec<String>,
}

/// Makes a call. It gives up early enough to abort, and to say `fail` within `deadline`.
pub(super) async fn make(
    client: &HttpClient,
    steps: &Functions,
    call: &Call,
    deadline: Duration,
) -> Asked<Value> {
    let mut open = Open {
        client,
        steps,
        kept: BTreeMap::new(),
        has_begun: false,
        requests: Vec::new(),
        responses: Vec::new(),
    };
    let patience = deadline / 4 * 3;
    let done = timeout(patience, open.work(call))
        .await
        .unwrap_or_else(|_| {
            let why = format!("the transaction was not ready to commit within {patience:?}");
            Err(Reason::with_detail(CLIENT_TIMEOUT.name, &why))
        });
    let (outcome, rule) = match done {
        Err(why) => (Outcome::Fail(why), "no commit was sent".to_owned()),
        Ok(result) => {
            let (outcome, rule) = open.send("commit", &Value::Null, Value::Null).await;
            let outcome = match outcome {
                Outcome::Ok(_) => Outcome::Ok(result),
                Outcome::Fail(why) => Outcome::Fail(why),
                Outcome::Info(why) => call.without_result(why),
            };
            (outcome, format!("commit: {rule}"))
        }
    };
    if open.has_begun && steps.contains_key("abort") && !matches!(outcome, Outcome::Ok(_)) {
        // It only frees locks. Its answer does not say what became of a commit.
        let _ = timeout(deadline / 8, open.send("abort", &Value::Null, Value::Null)).await;
    }
    Asked {
        request: open.requests.join("\n"),
        response: open.responses.join("\n"),
        outcome,
        rule,
    }
}

impl Open<'_> {
    /// Does all that comes before the commit, and returns the result of the call.
    async fn work(&mut self, call: &Call) -> Result<Value, Reason> {
        self.step("begin", &Value::Null, Value::Null).await?;
        let mut names = self.steps["begin"].keep.keys();
        if let Some(name) = names.find(|it| !self.kept.contains_key(it.as_str())) {
            let why = format!("the answer to `begin` has nothing to keep as {name}");
            return Err(Reason::with_detail(STRANGE.name, &why));
        }
        self.has_begun = true;
        match call.f {
            PREPARE => self.open_accounts(&call.value).await,
            "transfer" => self.transfer(&call.value).await,
            "read" => self.balances().await,
            _ => self.txn(call.value.clone()).await,
        }
    }

    async fn txn(&mut self, mut steps: Value) -> Result<Value, Reason> {
        for step in steps.as_array_mut().into_iter().flatten() {
            let (key, value) = (step[1].clone(), step[2].clone());
            let (f, value) = match step[0].as_str() {
                Some("r") => {
                    step[2] = self.read(&key).await?;
                    continue;
                }
                Some("append") if self.steps.contains_key("append") => ("append", value),
                Some("append") => {
                    let list = self.read_as(&key, |it| it.as_array().cloned()).await?;
                    ("write", list.into_iter().flatten().chain([value]).collect())
                }
                _ => ("write", value),
            };
            self.step(f, &key, value).await?;
        }
        Ok(steps)
    }

    async fn open_accounts(&mut self, settings: &Value) -> Result<Value, Reason> {
        for account in 0..settings["accounts"].as_u64().unwrap_or_default() {
            let account = json!(account);
            if self.read(&account).await?.is_null() {
                self.step("write", &account, settings["balance"].clone())
                    .await?;
            }
        }
        Ok(Value::Null)
    }

    /// Reads the accounts from 0 up to the first that does not exist.
    async fn balances(&mut self) -> Result<Value, Reason> {
        let mut all = Map::new();
        while let Some(balance) = self.read_as(&json!(all.len()), Value::as_i64).await? {
            all.insert(all.len().to_string(), balance.into());
        }
        Ok(all.into())
    }

    async fn transfer(&mut self, order: &Value) -> Result<Value, Reason> {
        let amount = order["amount"].as_i64().unwrap_or_default();
        for (account, change) in [(&order["from"], -amount), (&order["to"], amount)] {
            let refused =
                |why| Reason::with_detail(REFUSED.name, &format!("account {account} {why}"));
            let balance = self.read_as(account, Value::as_i64).await?;
            let balance = balance
                .ok_or_else(|| refused("does not exist"))?
                .saturating_add(change);
            if change < 0 && balance < 0 {
                return Err(refused("has too little money"));
            }
            self.step("write", account, balance.into()).await?;
        }
        Ok(Value::Null)
    }

    /// Reads a key. The database may keep a number or a list as text.
    async fn read(&mut self, key: &Value) -> Result<Value, Reason> {
        let value = self.step("read", key, Value::Null).await?;
        let list = value.as_str().and_then(|it| serde_json::from_str(it).ok());
        Ok(numbers(list.map_or(value, Value::Array)))
    }

    /// Reads a key that must be absent or have a certain form.
    async fn read_as<T>(
        &mut self,
        key: &Value,
        form: fn(&Value) -> Option<T>,
    ) -> Result<Option<T>, Reason> {
        let value = self.read(key).await?;
        let read = form(&value);
        if read.is_some() || value.is_null() {
            return Ok(read);
        }
        let why = format!(
            "key {key} has a value of another form: {}",
            super::brief(&value.to_string())
        );
        let (call, fits) = (step_call("read", key, Value::Null), |it: &Value| {
            form(it).is_some()
        });
        succeeded(garbage::judge(
            self.steps["read"].unreadable,
            &value,
            &call,
            fits,
            &why,
        ))
    }

    async fn step(&mut self, f: &'static str, key: &Value, value: Value) -> Result<Value, Reason> {
        succeeded(self.send(f, key, value).await.0)
    }

    /// Sends a request. Returns its outcome, and the rule for that.
    async fn send(
        &mut self,
        f: &'static str,
        key: &Value,
        value: Value,
    ) -> (Outcome<Value>, String) {
        let (client, steps) = (self.client, self.steps);
        let Some(request) = steps.get(f) else {
            let asked = Asked::unsupported(format!("the transaction has no `{f}`"));
            return (asked.outcome, asked.rule);
        };
        // To the rules, every request but a read is a change that returns nothing.
        let call = step_call(if f == "read" { f } else { "write" }, key, value);
        let mut places = client.places(&call);
        places.extend(self.kept.clone());
        if let Some(herald) = &client.herald {
            herald.0(f);
        }
        let (told, answer) = client.exchange(request, &places).await;
        if let Answer::Whole { headers, text, .. } = &answer {
            for (name, place) in &request.keep {
                self.kept
                    .extend(place.find(headers, text).map(|it| (name.as_str(), it)));
            }
        }
        self.requests.push(told);
        self.responses.push(answer.words());
        client.judge(request, &call, &answer)
    }
}

fn step_call(f: &'static str, key: &Value, value: Value) -> Call {
    let key = serde_json::from_value(key.clone()).ok();
    Call {
        f,
        key,
        value,
        own: None,
    }
}

fn succeeded<T>(outcome: Outcome<T>) -> Result<T, Reason> {
    match outcome {
        Outcome::Ok(value) => Ok(value),
        Outcome::Fail(why) | Outcome::Info(why) => Err(why),
    }
}
