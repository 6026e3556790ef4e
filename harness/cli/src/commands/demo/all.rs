//! `schism demo --all`: runs each design of the built-in store while the network is cut into two sides. It then prints a
//! table that shows which promises each design keeps. Examples of promises are consistency and the availability of each side.

use std::time::Duration;

use args::RunArgs;
use checkers::{
    cap::{Role, SideRow, Tradeoff},
    staleness,
};
use exit::{Exit, Failure};
use reports::{
    Conclusion,
    promises::{self, Promise, Promises},
    text,
};
use store::publish::{
    baseline, index,
    pages::{PAGE, from_here},
};

use super::{
    calls::{lost_writes, stale_reads},
    designs::{DESIGNS, Design, NAMES, PROMISES},
    stage::{Played, Stage},
};

/// The name of the HTML file that shows the table of designs and promises. The file is written to the folder of runs.
const TABLE: &str = "designs.html";
/// A side of the cut network counts as answering if it accepts at least this percentage of its calls. The limit is below 100,
/// because even an available side may refuse some calls while the cut begins or ends.
const ANSWERS: u64 = 40;
/// A side of the cut network counts as refusing if it accepts at most this percentage of its calls. The limit is above 0,
/// because even an unavailable side may accept a few calls while the cut begins or ends.
const REFUSES: u64 = 15;

/// Whether a promise was kept, and what the table says about it.
type Seen = (Conclusion, String);

/// Runs every design and prints the table. Returns `Exit::Pass` if each cell is as expected.
pub(super) fn all(stage: &Stage<'_>) -> Result<Exit, Failure> {
    let terminal = stage.terminal;
    let about = "Five nodes are partitioned into two sides until the run ends. The small side is the leader or, in a store \
                 without a leader, one or two nodes. Clients read and write on both sides.";
    terminal.say(&text::paragraph(about, 0, terminal.news_style()));
    terminal.say("\n");
    let mut designs = Vec::new();
    for (i, design) in DESIGNS.iter().enumerate() {
        terminal.say(&format!(
            "{} of {}: {}\n",
            i + 1,
            DESIGNS.len(),
            design.name
        ));
        match measure(stage, design)? {
            Ok(row) => designs.push(row),
            Err(interrupt) => return Ok(interrupt),
        }
    }
    let table = Promises {
        about: about.to_owned(),
        columns: NAMES.map(str::to_owned).to_vec(),
        designs,
    };
    terminal.say("\n");
    terminal.print(&table.text(terminal.report_style()));
    let store = terminal.store()?;
    let page = store.write_text(TABLE, &table.page())?;
    index::render(&store, &baseline::read(terminal.baseline())?)?;
    let cells = table.designs.iter().flat_map(|design| &design.cells);
    let unexpected = cells.filter(|cell| !cell.expected);
    let exit = unexpected.map(|cell| match cell.kept {
        Conclusion::Fail => Exit::Fail,
        Conclusion::Pass | Conclusion::Unknown => Exit::Unknown,
    });
    let exit = exit.fold(Exit::Pass, Exit::worst);
    terminal.say(&format!(
        "\n{}. This table as a page, with links to the reports of the runs: {}\n",
        match exit {
            Exit::Pass => "All as expected",
            _ => "NOT all as expected; --time 20s gives each run more time",
        },
        from_here(&page),
    ));
    Ok(exit)
}

/// Runs a design, and returns its row of the table. If the result is not as expected, tries once more with a run that is twice as
/// long. Returns the exit code instead if the user interrupts a run.
fn measure(stage: &Stage<'_>, design: &Design) -> Result<Result<promises::Design, Exit>, Failure> {
    let mut row = None;
    for time in [stage.whole, stage.whole * 2] {
        let played = stage.play(RunArgs {
            time: Some(files::duration::Time(time).to_string()),
            // Use many keys. A lost write can be seen only if no later write replaced its value, and with many keys, values are
            // replaced less often.
            keys: Some(32),
            set: vec![Stage::until_the_end(design.cut, time)],
            ..(design.run)()
        })?;
        if played.done.exit.is_interrupt() {
            return Ok(Err(played.done.exit));
        }
        let cells: Vec<Promise> = seen(&played)
            .into_iter()
            .zip(design.expects)
            .map(|((kept, seen), (keeps, why))| Promise {
                expected: match kept {
                    Conclusion::Pass => keeps,
                    Conclusion::Fail => !keeps,
                    Conclusion::Unknown => false,
                },
                kept,
                seen,
                why: why.to_owned(),
            })
            .collect();
        let enough = cells.iter().all(|cell| cell.expected);
        let report = played.done.dir.path().join(PAGE);
        let report = report
            .strip_prefix(stage.terminal.store()?.root())
            .unwrap_or(&report)
            .to_owned();
        row = Some(promises::Design {
            name: design.name.to_owned(),
            how: design.how.to_owned(),
            report: report.display().to_string(),
            cells,
        });
        if enough {
            break;
        }
    }
    Ok(Ok(row.expect("there was a run")))
}

/// Returns for each promise whether the run kept it.
fn seen(played: &Played) -> [Seen; PROMISES] {
    let report = &played.done.report;
    let unknown = || (Conclusion::Unknown, "unknown".to_owned());
    let consistent = match played.judged() {
        Conclusion::Pass if played.lacks().is_none() => {
            (Conclusion::Pass, "no violation found".to_owned())
        }
        Conclusion::Fail => (Conclusion::Fail, "violated".to_owned()),
        Conclusion::Pass | Conclusion::Unknown => unknown(),
    };
    let sides = || {
        report
            .cap
            .iter()
            .flat_map(|card| &card.shapes)
            .flat_map(|cut| &cut.sides)
    };
    let answers = |role| {
        let side = sides().find(|side| side.role == role);
        side.and_then(answers).unwrap_or_else(unknown)
    };
    let last = report.meta.phases.final_reads.map(|window| window.from);
    let writes = last.map_or_else(unknown, |last| {
        match lost_writes(&played.history, last).len() {
            0 => (Conclusion::Pass, "none found".to_owned()),
            n => (Conclusion::Fail, n.to_string()),
        }
    });
    [
        consistent,
        answers(Role::Minority),
        answers(Role::Majority),
        writes,
        age(played).unwrap_or_else(unknown),
    ]
}

/// Returns whether this side of the cut network answered its clients, or `None` if that is unclear.
fn answers(side: &SideRow) -> Option<Seen> {
    let share = |it: &Tradeoff| (it.calls.answered * 100).checked_div(it.calls.asked);
    let (reads, writes) = (share(&side.reads)?, share(&side.writes)?);
    match (reads.min(writes), reads.max(writes)) {
        (least, _) if least >= ANSWERS => Some((Conclusion::Pass, "yes".to_owned())),
        (_, most) if most <= REFUSES => Some((Conclusion::Fail, "no".to_owned())),
        _ if reads >= ANSWERS && writes <= REFUSES => {
            Some((Conclusion::Fail, "only reads".to_owned()))
        }
        _ if writes >= ANSWERS && reads <= REFUSES => {
            Some((Conclusion::Fail, "only writes".to_owned()))
        }
        _ => None,
    }
}

/// Returns how old the value of the stalest read was; `None` if that is unclear.
fn age(played: &Played) -> Option<Seen> {
    let keys = staleness(&played.history).into_values();
    let behind = keys
        .map(|key| key.map(|key| key.behind))
        .collect::<Option<Vec<_>>>()?;
    Some(match behind.into_iter().max()? {
        Duration::ZERO if stale_reads(&played.history, |_| true).is_empty() => {
            (Conclusion::Pass, "none found".to_owned())
        }
        behind => (
            Conclusion::Fail,
            format!("up to {:.1} s old", behind.as_secs_f64()),
        ),
    })
}
