//! The three runs of `schism demo`. The first run tests a store that uses Raft, and passes. The second run tests a store in which
//! a node may answer a read or a write without waiting for other nodes. This run finds a violation and explains it. The third run
//! tests a bank on the second store, and shows that the bank loses money.

use args::{EmbeddedFlags, RunArgs};
use exit::{Exit, Failure};
use files::duration::Time;
use run::FinishedRun;

use super::stage::Stage;

/// One run of the demo.
struct Scene {
    /// The text that is printed before the run.
    says: &'static str,
    mode: &'static str,
    workload: &'static str,
    faults: &'static str,
    /// The divisor of the duration: this run lasts for `Stage::whole / divisor`.
    divisor: u32,
    /// The exit code that the run must end with.
    ends: Exit,
}

const SCENES: [Scene; 3] = [
    Scene {
        says: "The demo starts five processes of a small store on this machine. Clients read and write while it cuts\n\
               network links and kills processes. Then it checks whether any order of the operations explains all answers.\n\n\
               1. Raft. Expected: no violation found.\n\n",
        mode: "consensus",
        workload: "register",
        faults: "partition,kill",
        divisor: 1,
        ends: Exit::Pass,
    },
    Scene {
        says: "\n2. No leader: one node acknowledges a write (W=1), and one node answers a read (R=1). While the network is\n   \
               cut, nodes answer with whatever they have. Expected: a violation.\n\n",
        mode: "quorum",
        workload: "register",
        faults: "partition",
        divisor: 1,
        ends: Exit::Fail,
    },
    Scene {
        says: "\n3. A bank on the same store. To move money, a client reads two balances and writes both back. This fails\n   \
               even without faults, as soon as two clients do it at once. Expected: a violation.\n\n",
        mode: "quorum",
        workload: "bank",
        faults: "none",
        divisor: 2,
        ends: Exit::Fail,
    },
];

/// Makes the three runs, and returns `Exit::Pass` if each ended as expected.
pub(super) fn three(stage: &Stage<'_>) -> Result<Exit, Failure> {
    let terminal = stage.terminal;
    let mut done = Vec::new();
    for scene in &SCENES {
        terminal.say(scene.says);
        let run = go(stage, scene)?;
        if run.exit.is_interrupt() {
            return Ok(run.exit);
        }
        done.push(run);
    }
    let results = || SCENES.iter().zip(&done);
    let as_expected = results().all(|(scene, run)| run.exit == scene.ends);
    let words: Vec<String> = results()
        .map(|(scene, run)| {
            let of = match scene.workload {
                "register" => String::new(),
                other => format!(" {other}"),
            };
            format!("{}{of} {}", scene.mode, run.report.conclusion.loud())
        })
        .collect();
    let reports = done.iter().map(|run| run.dir.path().join("report.html"));
    let reports: String = reports
        .map(|page| format!("  {}\n", page.display()))
        .collect();
    terminal.say(&format!(
        "\n{}: {}. Reports:\n{reports}Next steps: schism show {}/1   ·   schism run --help   ·   schism doctor\n",
        words.join(", "),
        match as_expected {
            true => "as expected",
            false => "NOT as expected",
        },
        done[1].dir.id(),
    ));
    Ok(match (as_expected, done[0].exit) {
        (true, _) => Exit::Pass,
        (false, Exit::Fail) => Exit::Fail,
        // The second and the third run may be too short to show their violations. In that case, the demo's result is unknown
        // rather than a pass.
        (false, raft) => raft.worst(Exit::Unknown),
    })
}

fn go(stage: &Stage<'_>, scene: &Scene) -> Result<FinishedRun, Failure> {
    stage.run(RunArgs {
        embedded: EmbeddedFlags::mode(scene.mode),
        workload: Some(scene.workload.to_owned()),
        faults: Some(scene.faults.to_owned()),
        time: Some(Time(stage.whole / scene.divisor).to_string()),
        // Inject one fault at a time. Simultaneous faults can hide each other, and a short run would then have too little
        // evidence.
        set: vec!["schedule=one-at-a-time".to_owned()],
        ..RunArgs::default()
    })
}
