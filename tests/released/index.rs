//! Tests that the folder of each release gets a right index.

use std::fs;

use super::folders::{ALL, V0_4_0, list, text};
use crate::across::pages::{Index, all_are_linked, commands};

#[test]
fn the_index_has_each_run_and_each_bug_as_the_baseline_judges_it() {
    for release in ALL {
        let folder = release.unpack();
        let runs = folder.shell.path().join("runs");
        folder.shell.schism(&["index"]).code(0);
        all_are_linked(&runs);
        let (index, accepted) = (Index::read(&runs), folder.baseline());
        for id in folder.ids(&["fail"]) {
            let fails = !release.accepted.contains(&id);
            assert_eq!(index.outcomes[id] == "fail", fails, "{id}");
        }
        for hunt in &folder.hunts {
            let bugs = list(&hunt["bugs"])
                .iter()
                .filter(|it| it["standing"] == "new");
            let ids = Vec::from_iter(bugs.map(|it| text(&it["id"]).to_owned()));
            let fails = ids.iter().any(|it| !accepted.contains(it));
            assert_eq!(
                index.outcomes[text(&hunt["id"])] == "fail",
                fails,
                "{ids:?}"
            );
            for id in ids {
                assert_eq!(index.bugs[&id] == "known", accepted.contains(&id), "{id}");
            }
        }
        // The lines of the release were renewed, which changes nothing.
        folder.shell.schism(&["index"]).code(0);
        assert_eq!(Index::read(&runs).html, index.html, "{}", release.version);
    }
}

#[test]
fn the_commands_and_links_of_hunts_outlive_their_runs() {
    let folder = V0_4_0.unpack();
    let (shell, runs) = (&folder.shell, folder.shell.path().join("runs"));
    for run in folder.runs.values() {
        let path = ["case", "faults", "id"]
            .map(|it| text(&run.entry[it]))
            .join("/");
        fs::remove_dir_all(runs.join(path)).expect("writable");
    }
    shell.schism(&["index"]).code(0);
    all_are_linked(&runs);
    let index = Index::read(&runs);
    assert!(index.outcomes.values().any(|it| it == "killed"));
    assert!(commands(&index.html, "schism show ").is_empty());
    for hunt in &folder.hunts {
        let page = || {
            let page = runs.join("hunts").join(text(&hunt["id"])).join("hunt.html");
            fs::read_to_string(page).expect("a page")
        };
        for command in commands(&page(), "schism accept ") {
            shell
                .schism(&Vec::from_iter(command.split(' ').skip(1)))
                .code(0);
        }
        assert!(commands(&page(), "schism accept ").is_empty());
    }
    // The other bugs need an adapter that the archive lacks.
    let command = "schism repro 2de83ed485a2";
    assert!(commands(&index.html, command).contains(command));
    shell
        .schism(&["repro", "2de83ed485a2", "--write", "again.yaml"])
        .code(0);
    let again = fs::read_to_string(shell.path().join("again.yaml")).expect("written");
    assert!(again.contains("node.py crash"), "{again}");
}
