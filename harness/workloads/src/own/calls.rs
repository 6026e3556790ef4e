//! Draws the calls of a declared workload, and lists its final calls.
//!
//! If a program chooses the calls, each call here is the question [`Anything::NEXT`]. The client puts the answer in its place.

use std::collections::BTreeMap;

use generator::{Boxed, Context, Generator, GeneratorExt as _, Next, Rng, Worker, Workers};
use history::{
    Codec as _, Event, Key, Moment, OpenCalls, Outcome,
    ops::{Anything, AnythingCall, Role},
};
use rand::RngExt as _;
use serde_json::{Value, json, value::to_raw_value};

use super::{Calls, Function, OwnSettings, Roles};
use crate::{Conditions, Load, Reads, keys::Keys, last};

pub(super) fn load(
    settings: &OwnSettings,
    conditions: &Conditions,
    reads: Reads,
) -> Load<Anything> {
    let Conditions { seed, lacks, .. } = conditions;
    let has_keys = lacks.has("keys");
    let offered = settings.calls.functions().filter(|it| lacks.has(it.0));
    let drawing = Drawing {
        functions: offered.map(|(f, it)| (f.to_owned(), it.clone())).collect(),
        asks: matches!(settings.calls, Calls::Program),
        roles: settings.roles.clone(),
        reads,
        rng: seed.derive("own").rng(),
        keys: Keys::new(
            *seed,
            if has_keys { settings.keys } else { 1 },
            settings.writes,
        ),
        retires: has_keys,
        fresh: 0,
        seen: BTreeMap::new(),
        open: OpenCalls::default(),
    };
    // Calls that change the state come first. The run itself takes those that only observe to every node.
    let [changing, observing] = [false, true].map(|observes| drawing.finals(observes, conditions));
    let changing = last::until::<Anything>(conditions.settle, changing, |_| true);
    let observing = last::each_once::<Anything>(conditions.settle, observing);
    let last: Boxed<Anything> = Box::new(changing.on(Workers::all(settings.nodes)).then(observing));
    Load {
        calls: Box::new(drawing),
        last,
        watch: None,
    }
}

fn call(f: &str, key: Key, value: &Value, role: Role) -> AnythingCall {
    let value = to_raw_value(value).expect("a value has a JSON form");
    let call = Anything::decode_call(f, Some(key), Some(&value));
    AnythingCall {
        role,
        ..call.expect("an adapter has few functions")
    }
}

/// Returns the question for a program's next call.
fn question(key: Key, rng: &mut Rng, is_read: bool, is_final: bool) -> AnythingCall {
    let value = json!({ "seed": rng.random::<u32>(), "read": is_read, "final": is_final });
    let role = match is_read {
        true => Role::Observes,
        false => Role::Changes,
    };
    call(Anything::NEXT, key, &value, role)
}

struct Drawing {
    functions: Vec<(String, Function)>,
    /// Whether a program chooses the calls.
    asks: bool,
    roles: Roles,
    reads: Reads,
    rng: Rng,
    keys: Keys,
    /// False if the system has only one object.
    retires: bool,
    /// The last fresh value.
    fresh: i64,
    /// For each key in use, the last result of each worker.
    seen: BTreeMap<Key, BTreeMap<Worker, Value>>,
    /// The key of each open call, and whether the call only observes.
    open: OpenCalls<Worker, (Key, bool)>,
}

impl Drawing {
    /// Returns the function that lists the final calls that only observe, or else the others.
    fn finals(
        &self,
        observes: bool,
        conditions: &Conditions,
    ) -> impl FnOnce() -> Vec<AnythingCall> + Send + use<> {
        let (begun, mut rng) = (self.keys.begun(), conditions.seed.derive("finals").rng());
        let (mut functions, roles) = (self.functions.clone(), self.roles.clone());
        functions.retain(|(f, it)| it.r#final && (roles.of(f) == Role::Observes) == observes);
        let asks = self.asks && observes;
        move || {
            let mut all = Vec::new();
            for key in begun.all() {
                all.extend(asks.then(|| question(key.clone(), &mut rng, true, true)));
                for (f, function) in &functions {
                    let value = function.value.draw(&mut rng, &mut 0, &Value::Null);
                    all.push(call(f, key.clone(), &value, roles.of(f)));
                }
            }
            all
        }
    }

    /// Draws a function by its weight. A share of reads other than the default first decides whether it observes.
    fn function(&mut self) -> Option<usize> {
        let observes = (self.reads != Reads::default()).then(|| self.reads.draw(&mut self.rng));
        let weights = |observes: Option<bool>| {
            Vec::from_iter(self.functions.iter().map(|(f, it)| {
                let fits = observes.is_none_or(|it| it == (self.roles.of(f) == Role::Observes));
                it.weight() * u64::from(fits)
            }))
        };
        let mut choices = [observes, None].into_iter().map(weights);
        let weights = choices.find(|all| all.iter().any(|it| *it > 0))?;
        let mut drawn = self.rng.random_range(0..weights.iter().sum());
        weights.iter().position(|weight| {
            let is_it = drawn < *weight;
            drawn = drawn.saturating_sub(*weight);
            is_it
        })
    }
}

impl Generator<Anything> for Drawing {
    fn next(&mut self, cx: &Context) -> Next<AnythingCall> {
        let key = self.keys.read();
        if self.asks {
            let is_read = self.reads.draw(&mut self.rng);
            return Next::Call(question(key, &mut self.rng, is_read, false), cx.workers);
        }
        let Some(at) = self.function() else {
            return Next::Done;
        };
        let (f, function) = &self.functions[at];
        let (mut workers, mut seen) = (cx.workers, &Value::Null);
        if function.value.has_seen() {
            // Prefer a client that has seen the key. The draw is the same for any number of free workers, so that a replay agrees.
            let results = self.seen.get(&key);
            let knows = |it: &Worker| results.is_some_and(|all| all.contains_key(it));
            let mut free = Vec::from_iter(cx.free.iter().filter(knows));
            if free.is_empty() {
                free.extend(cx.free.iter());
            }
            let Some(at) = (self.rng.random::<u32>() as usize).checked_rem(free.len()) else {
                return Next::Pending;
            };
            workers = Workers::one(free[at]);
            seen = results.and_then(|all| all.get(&free[at])).unwrap_or(seen);
        }
        let value = function.value.draw(&mut self.rng, &mut self.fresh, seen);
        Next::Call(call(f, key, &value, self.roles.of(f)), workers)
    }

    fn update(&mut self, cx: &Context, event: &Event<Anything>) {
        let worker = cx.worker(event.process);
        let outcome = match &event.moment {
            Moment::Invoke(call) => {
                // A call from a journal has no role.
                let observes = [call.role, self.roles.of(call.f)].contains(&Role::Observes);
                if let Some(key) = &call.key {
                    self.keys.saw(key);
                    self.open.insert(worker, (key.clone(), observes));
                }
                return;
            }
            Moment::Complete(outcome) => outcome,
        };
        let Some((key, observes)) = self.open.remove(&worker) else {
            return;
        };
        if let (Outcome::Ok(result), false) = (outcome, self.asks) {
            let result = result.0.as_deref().map(serde_json::from_str);
            let result: Value = result.and_then(Result::ok).unwrap_or_default();
            // That a change has worked, or has not, is no value of the key.
            if observes || !(result.is_null() || result.is_boolean()) {
                let of_key = self.seen.entry(key.clone()).or_default();
                of_key.insert(worker, result);
            }
        }
        if self.retires && !observes && !matches!(outcome, Outcome::Fail(_)) {
            self.keys.wrote(&key);
        }
        if !self.keys.is_live(&key) {
            self.seen.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, time::Duration};

    use generator::{Seed, simulate};
    use history::{History, Nodes, Span, ops::AnythingReturn};

    use super::*;
    use crate::{Lacks, own::Declaration};

    fn declared(calls: &str) -> Result<Declaration, String> {
        let text = format!("{{ model: m, keys: 3, observes: [look], calls: {calls} }}");
        let read: Declaration = serde_yaml::from_str(&text).map_err(|e| e.to_string())?;
        let mistake = read.mistake().map(|it| it.1);
        mistake.map_or(Ok(read), Err)
    }

    /// Returns 2,000 calls of four clients on two nodes, and the final calls. Each `look` returns a new number, and all else `true`.
    fn run(calls: &str, lacks: &[&str], reads: Reads) -> [Vec<Span<Anything>>; 2] {
        let mut settings = declared(calls).unwrap().settings();
        settings.nodes = 2;
        let conditions = Conditions {
            seed: Seed(5),
            clients: 4,
            lacks: Lacks::these(lacks.iter().copied()),
            settle: Duration::ZERO,
        };
        let load = load(&settings, &conditions, reads);
        [load.calls.limit(2000).boxed(), load.last].map(|calls| {
            let mut count = 0;
            let system = move |call: &AnythingCall| {
                count += 1;
                let result = match call.f {
                    "look" => count.to_string(),
                    _ => "true".to_owned(),
                };
                (10, Outcome::Ok(AnythingReturn(Some(result.into()))))
            };
            let history = History::new(Nodes::default(), simulate(4, calls, system));
            history.unwrap().into_spans()
        })
    }

    fn values(calls: &[Span<Anything>], f: &str) -> Vec<Value> {
        let own = calls.iter().filter(|it| it.call.f == f);
        own.map(|it| serde_json::from_str(it.call.value.as_deref().unwrap_or("null")).unwrap())
            .collect()
    }

    fn keys(calls: &[Span<Anything>]) -> BTreeSet<Key> {
        calls.iter().filter_map(|it| it.call.key.clone()).collect()
    }

    #[test]
    fn functions_come_by_weight_with_the_values_that_they_declare() {
        let calls = "{ look: , put: { weight: 3, value: { id: [fresh, fresh], n: -1..1, as: { one-of: [a, 7] }, on: true } } }";
        let puts = values(&run(calls, &[], Reads::default())[0], "put");
        assert!((1400..1600).contains(&puts.len()), "{}", puts.len());
        let all = |at: &[&str]| {
            let each = puts
                .iter()
                .flat_map(|it| at.iter().map(|at| it.pointer(at)));
            BTreeSet::from_iter(each.map(|it| it.unwrap().to_string()))
        };
        assert_eq!(all(&["/id/0", "/id/1"]).len(), 2 * puts.len());
        assert_eq!(Vec::from_iter(all(&["/n"])), ["-1", "0", "1"]);
        assert_eq!(Vec::from_iter(all(&["/as", "/on"])), ["\"a\"", "7", "true"]);
        let puts = values(&run(calls, &[], Reads::new(0.9).unwrap())[0], "put");
        assert!((150..250).contains(&puts.len()), "{}", puts.len());
    }

    #[test]
    fn seen_is_the_last_value_that_this_client_got_for_this_key() {
        let [calls, _] = run("{ look: , swap: { value: seen } }", &[], Reads::default());
        let (mut last, mut known) = (BTreeMap::new(), 0);
        for span in &calls {
            let place = (span.process, span.call.key.clone());
            match &span.outcome {
                Outcome::Ok(result) if span.call.f == "look" => drop(last.insert(place, &result.0)),
                _ => {
                    assert_eq!(&span.call.value, *last.get(&place).unwrap_or(&&None));
                    known += usize::from(span.call.value.is_some());
                }
            }
        }
        assert!(known > 300, "{known}");
    }

    #[test]
    fn keys_retire_and_each_gets_the_final_calls_with_changes_first() {
        let declared = "{ put: , look: { final: true }, drain: { final: true, weight: 0 } }";
        let [calls, finals] = run(declared, &[], Reads::default());
        assert!(keys(&calls).len() > 20 && values(&calls, "drain").is_empty());
        let (drains, looks) = finals.split_at(2 * keys(&finals).len());
        assert!(drains.iter().all(|it| it.call.f == "drain"));
        assert!(looks.iter().all(|it| it.call.f == "look"));
        for node in 0..2 {
            let own = Vec::from_iter(drains.iter().filter(|it| it.process.0 == node).cloned());
            assert!(keys(&own).is_superset(&keys(&calls)));
        }
        assert!(keys(looks).is_superset(&keys(&calls)));
        let [calls, finals] = run(declared, &["keys", "drain"], Reads::default());
        assert_eq!(keys(&[calls, finals.clone()].concat()).len(), 1);
        assert!(values(&finals, "drain").is_empty());
    }

    #[test]
    fn a_program_is_asked_for_reads_for_changes_and_for_a_final_read_of_each_key() {
        let [calls, finals] = run("program", &[], Reads::default());
        let reads = values(&calls, "next").into_iter();
        let reads = reads.filter(|it| it["read"] == true && it["final"] == false);
        assert!((900..1100).contains(&reads.count()));
        assert!(keys(&calls).len() > 20 && keys(&finals).is_superset(&keys(&calls)));
        assert!(values(&finals, "next").iter().all(|it| it["final"] == true));
    }

    #[test]
    fn mistakes_in_a_declaration_are_refused() {
        for (calls, told) in [
            ("{ look: { value: frsh } }", "\"frsh\" is not"),
            ("{ look: { value: 5..1 } }", "is empty"),
            ("{ look: { value: { one-of: [] } } }", "not empty"),
            ("{ look: { value: [fresh], final: true } }", "each node"),
            ("{ look: , put: { weight: 0 } }", "never be called"),
            ("{ look: { weight: 0, final: true } }", "above 0"),
            ("{ look: , next: }", "another name"),
            ("{ look: , 'a b': }", "no name"),
            ("{ look: , look: }", "duplicate"),
            ("{ put: }", "`look` is not among"),
            ("progam", "`program`"),
        ] {
            let said = declared(calls).unwrap_err();
            assert!(said.contains(told), "{calls}: {said}");
        }
    }
}
