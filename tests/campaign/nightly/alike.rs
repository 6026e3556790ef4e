//! Tests that `schism compare` hardly ever reports a difference between runs with the same settings.

use std::{
    io::Read,
    process::{Child, Stdio},
};

use serde_json::Value;

use crate::support::Shell;

/// The number of times that a group of runs is started.
const TIMES: usize = 2;
/// The number of runs in a group. They run at the same time. Other work on the machine affects simultaneous runs equally, but
/// may differ between groups. So a run is compared only with the other runs of its group.
const AT_ONCE: usize = 10;

#[test]
#[ignore = "long"]
fn at_most_one_in_twenty_pairs_of_identical_runs_is_reported_to_differ() {
    let shell = Shell::new();
    let start = |_| -> Child {
        // The seed is the same, so the calls are the same, and so are the faults and their times.
        let args = [
            "run",
            "embedded",
            "--nodes",
            "3",
            "--keys",
            "4",
            "--rate",
            "30/s",
            "--concurrency",
            "4",
            "--faults",
            "pause",
            "--time",
            "22s",
            "--seed",
            "0x5eed",
            "--progress",
            "none",
            "--quiet",
            "--json",
        ];
        let mut command = shell.command(&args);
        command.stdout(Stdio::piped()).stderr(Stdio::null());
        command.spawn().expect("schism starts")
    };
    let id = |mut child: Child| -> String {
        let mut said = String::new();
        child
            .stdout
            .take()
            .expect("piped")
            .read_to_string(&mut said)
            .expect("text");
        child.wait().expect("schism exits");
        let last: Value =
            serde_json::from_str(said.lines().last().expect("a verdict")).expect("JSON");
        last["run"].as_str().expect("a run").to_owned()
    };
    let compare = |first: &str, second: &str| -> Value {
        let said = shell.schism(&["compare", first, second, "--json"]).code(0);
        serde_json::from_str(&said.out).expect("JSON")
    };
    let (mut pairs, mut told) = (0, Vec::new());
    for _ in 0..TIMES {
        let children: Vec<Child> = (0..AT_ONCE).map(start).collect();
        let runs: Vec<String> = children.into_iter().map(id).collect();
        let all = runs.iter().enumerate();
        for (first, second) in all.flat_map(|(i, one)| runs[..i].iter().map(move |two| (two, one)))
        {
            let said = compare(first, second);
            pairs += 1;
            let changes = said["comparison"]["changes"].as_array().expect("a list");
            // The runs must be long enough to measure their noise. Otherwise the test would show nothing.
            assert_eq!(changes.len(), 4);
            assert!(
                changes.iter().all(|change| change["noise"].is_number()),
                "{said}"
            );
            if said["no_change"] != true {
                told.push(said["comparison"].to_string());
            }
        }
    }
    assert!(
        told.len() * 20 <= pairs,
        "{} of {pairs} pairs were reported to differ:\n{}",
        told.len(),
        told.join("\n")
    );
}
