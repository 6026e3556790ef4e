//! Tests the default settings of Spark, MapReduce and Storm, and runs Spark jobs in a lab. A lab is a cluster that schism creates
//! on this machine. Creating a lab needs root. Schism downloads what Spark needs.

use crate::{support::Shell, targets::root};

#[test]
#[cfg(all(feature = "mapreduce", feature = "storm"))]
fn a_system_for_jobs_has_its_own_defaults() {
    for system in ["spark", "mapreduce", "storm"] {
        let shown = Shell::new().schism(&["config", "show", system]);
        shown
            .code(0)
            .says(r#"workload: "job""#)
            .says(r#"rate: "3/s""#);
    }
}

#[test]
#[ignore = "needs root, sshd, nft, java and Spark's jars"]
fn killed_workers_double_side_effects_but_not_committed_output() {
    let _alone = root::alone(&["java"]);
    let shell = Shell::new();
    shell.write(
        "spark.yaml",
        include_str!("../../examples/nightly/spark.yaml"),
    );
    shell
        .judged(&["run", "spark.yaml", "side-effects"])
        .code(1)
        .says("[doubled-record]");
    shell.judged(&["run", "spark.yaml", "committed"]).code(0);
    root::assert_nothing_left(shell.path());
}
