//! Generates the reference page of the workloads, and checks each example on it with the workload's codec.

use analysis::calls;
use history::{Codec, Key};
use serde_json::value::RawValue;
use workloads::{Settings as _, Workload};

use super::generated::assert_page;

const HEAD: &str = "\
The operations and settings of every workload. [The guide](../guides/workloads.md) says which one to run, and
[Your database](../guides/adapters.md) how an adapter gets the operations.

An operation has a function `f`, and may have a `key` and a `value`. The tables show an example of each, in the JSON of an adapter's program
and of `history.jsonl`. An empty cell means that the field is missing or null. Settings go under `workloads.NAME`, and an adapter gets
them as the value of its first operation, `prepare`. The first level under `--expect` is the default, unless the target promises another.

Each workload is tested on a simulated system that is sabotaged, in mid-run and at the end: all its data is gone, or the oldest, the
newest or one element; it goes back to an earlier state; it applies a write twice, or acknowledges writes and drops them; one key, queue or
watch is silent (it shows nothing) or dead (it gives no answer). The run must fail at the weakest and the strongest level. What is silent or
dead may also make it `unknown`. The exceptions stand under each workload.
";

/// Cells of the table of sabotage that may pass.
#[derive(serde::Deserialize)]
struct Unseen {
    workloads: Vec<String>,
    ways: Vec<String>,
    when: Option<String>,
    except: Option<Vec<String>>,
    why: String,
}

fn unseen(workload: &str) -> String {
    let table = include_str!("../../../workloads/src/flawed/sabotage/unseen.yaml");
    let mut table: Vec<Unseen> = serde_yaml::from_str(table).unwrap();
    table.retain(|it| it.workloads.iter().any(|name| name == workload));
    let row = |it: Unseen| {
        let except = it
            .except
            .map(|levels| format!("but not at `{}`", levels.join("` or `")));
        let cells = Vec::from_iter(it.ways.into_iter().chain(it.when).chain(except));
        format!("| {} | {} |\n", cells.join(", "), it.why)
    };
    match String::from_iter(table.into_iter().map(row)) {
        rows if rows.is_empty() => rows,
        rows => format!("\n| sabotage that can pass | why |\n|---|---|\n{rows}"),
    }
}

/// Checks that the codec reads the example of a function, and writes it back as the same function with the same key and result.
fn check<W: Workload>(f: &str, example: &calls::Call) {
    let raw = |text: &'static str| {
        (!text.is_empty()).then(|| serde_json::from_str::<&RawValue>(text).unwrap())
    };
    let place = format!("{} {f}", W::NAME);
    let key = example.keyed.then_some(Key::Int(1));
    let call = W::Op::decode_call(f, key.clone(), raw(example.value)).expect(&place);
    let fields = W::Op::encode_call(&call);
    assert_eq!((fields.f, fields.key), (f, key), "{place}");
    assert_eq!(fields.value.unwrap_or_default(), example.value, "{place}");
    let result = W::Op::decode_return(&call, raw(example.result)).expect(&place);
    let written = W::Op::encode_return(&call, &result);
    assert_eq!(written.unwrap_or_default(), example.result, "{place}");
}

fn code(text: &str) -> String {
    match text {
        "" => String::new(),
        text => format!("`{text}`"),
    }
}

fn list(words: &[&str]) -> String {
    Vec::from_iter(words.iter().map(|it| code(it))).join(", ")
}

fn section<W: Workload>() -> String {
    let mut text = format!("\n## {}\n\n{}", W::NAME, W::ASKS);
    if !W::ALSO.is_empty() {
        text += &format!(" Also called {}.", list(W::ALSO));
    }
    let driven = analysis::driven().contains(&W::NAME);
    if !driven {
        text += " Only for `schism check`.";
    }
    text += &format!("\n\n`--expect`: {}\n\n", list(&W::expects()));
    text += "| `f` | `key` | `value` | result | what it does |\n|---|---|---|---|---|\n";
    for f in W::FUNCTIONS {
        let call = calls::of(W::NAME, f);
        let call =
            call.unwrap_or_else(|| panic!("harness/subject/src/calls.rs lacks {} {f}", W::NAME));
        check::<W>(f, call);
        let key = if call.keyed { "1" } else { "" };
        let cells = [*f, key, call.value, call.result].map(code).join(" | ");
        text += &format!("| {cells} | {} |\n", call.does);
    }
    let defaults = serde_json::to_value(W::Settings::default()).unwrap();
    if driven && !W::Settings::KEYS.is_empty() {
        text += "\n| setting | default | meaning |\n|---|---|---|\n";
        for (name, about) in W::Settings::KEYS {
            text += &format!("| `{name}` | `{}` | {about} |\n", defaults[*name]);
        }
    }
    text + &unseen(W::NAME)
}

macro_rules! sections {
    ($($workload:ident),*) => { [$(section::<workloads::$workload>()),*].concat() };
}

#[test]
fn the_reference_page_has_every_call_of_every_workload() {
    let sections = workloads::every_workload!(sections);
    assert_page("workloads.md", "Workloads", &format!("{HEAD}{sections}"));
}
