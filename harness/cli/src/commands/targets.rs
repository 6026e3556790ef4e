//! `schism list targets`: prints every supported system with its workloads, faults, capabilities and settings. If this build of
//! schism lacks a system, the list shows the command that installs a build with that system.

use args::ListArgs;
use control::System;
use exit::{Exit, Failure};
use kit::Service;
use output::terminal::Terminal;
use registry::{RegisteredTarget, placeholders};
use serde_json::{Value, json};
use store::recorded::track_record::{TrackRecord, Tried};

use super::capabilities::Capabilities;

/// A target and its description.
struct Known {
    entry: &'static RegisteredTarget,
    /// The workloads that the target serves, as pairs of a workload's name and the consistency level that the target promises.
    workloads: Vec<(&'static str, &'static str)>,
    /// The parts of the target that faults can act on, such as `its leader`. The network, the machines and the clocks are left
    /// out, because they do not depend on the target.
    faults: Vec<&'static str>,
    /// The settings of the target, each with its default and its description.
    settings: Vec<(String, String, &'static str)>,
    /// A summary of the recorded runs against the real system, from the track record.
    tried: Tried,
    capabilities: Capabilities,
}

/// Lists the targets.
pub(crate) fn list(args: &ListArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let record = TrackRecord::published();
    let known: Result<Vec<Known>, Failure> = registry::targets()
        .iter()
        .filter(|entry| args.target.as_ref().is_none_or(|name| name == entry.name))
        .map(|entry| known(entry, &record))
        .collect();
    let known = known?;
    let lacking = match &args.target {
        Some(name) if known.is_empty() => return Err(Failure::usage(registry::unknown(name))),
        Some(_) => &[],
        None => registry::LACKING,
    };
    terminal.print(&match args.json {
        true => format!("{}\n", as_json(&known, lacking)),
        false => as_text(&known, lacking),
    });
    Ok(Exit::Pass)
}

fn known(entry: &'static RegisteredTarget, record: &TrackRecord) -> Result<Known, Failure> {
    // No node is contacted: a system can describe itself without running.
    let on = |nodes| {
        let service = entry.service(&entry.default_options(), placeholders(nodes));
        service.expect("adapters are not listed as targets")
    };
    // Try three nodes first. Fall back to one node, because some systems consist of a single server.
    let (workloads, faults) = looked_at(&on(3).or_else(|_| on(1))?);
    let settings = entry.described().into_iter();
    Ok(Known {
        entry,
        workloads,
        faults,
        capabilities: Capabilities::of(entry),
        tried: record.tried(entry.name),
        settings: settings
            .map(|(name, usual, about)| {
                let usual = serde_json::to_string(&usual).unwrap_or_default();
                (name, usual.trim_matches('"').to_owned(), about)
            })
            .collect(),
    })
}

type Looked = (Vec<(&'static str, &'static str)>, Vec<&'static str>);

fn looked_at(service: &Service) -> Looked {
    let promised = |name: &'static str| {
        let first = || {
            let subject = analysis::named(name).ok()?;
            (subject.expects)().first().copied()
        };
        let promise = service.promise(name).or_else(first);
        (name, promise.unwrap_or_default())
    };
    let workloads = service.workloads().into_iter().map(promised).collect();
    (workloads, faults(&**service.system()))
}

/// Returns the parts of a system that faults can act on, according to the capabilities that the system declares.
fn faults(system: &dyn System) -> Vec<&'static str> {
    let has = [
        (system.processes().is_some(), "its processes"),
        (system.primaries().is_some(), "its leader"),
        (system.data_files().is_some(), "its files"),
        (system.membership().is_some(), "its members"),
        (system.administration().is_some(), "its maintenance tasks"),
    ];
    let can = has.into_iter().filter(|(can, _)| *can);
    can.map(|(_, what)| what).collect()
}

fn as_json(known: &[Known], lacking: &[&str]) -> Value {
    let here = known.iter().map(|known| {
        let workloads = known.workloads.iter();
        let settings = known.settings.iter();
        json!({
            "target": known.entry.name, "about": known.entry.about, "built": true, "faults_of": known.faults,
            "tried": known.tried, "capabilities": known.capabilities,
            "workloads": workloads.map(|(name, promise)| json!({ "workload": name, "promise": promise })).collect::<Vec<_>>(),
            "settings": settings
                .map(|(name, usual, about)| json!({ "setting": name, "usual": usual, "about": about }))
                .collect::<Vec<_>>(),
        })
    });
    let lacking = lacking
        .iter()
        .map(|name| json!({ "target": name, "built": false, "added_by": registry::adding(name) }));
    here.chain(lacking).collect()
}

fn as_text(known: &[Known], lacking: &[&str]) -> String {
    let is_alone = known.len() == 1;
    let mut page = String::new();
    for known in known {
        page.push_str(&format!("{}: {}\n", known.entry.name, known.entry.about));
        let workloads = known.workloads.iter();
        let workloads: Vec<String> = workloads
            .map(|(name, promise)| format!("{name} ({promise})"))
            .collect();
        page.push_str(&format!("    workloads  {}\n", workloads.join(", ")));
        page.push_str(&format!(
            "    faults     of the network, the machines and the clocks; also of {}\n",
            known.faults.join(", ")
        ));
        let can = &known.capabilities;
        page.push_str(&rows("has", can.line()));
        page.push_str(&format!("    tried      {}\n", known.tried));
        let settings = known.settings.iter();
        page.push_str(&rows(
            "settings",
            settings.map(|(name, usual, about)| format!("{name}={usual}: {about}")),
        ));
        if is_alone {
            page.push_str(&rows("admin", can.chores()));
            page.push_str(&rows("tiny", can.tiny()));
        }
    }
    for name in lacking {
        page.push_str(&format!(
            "{name}: not in this build\n    to add it  {}\n",
            registry::adding(name)
        ));
    }
    page.push_str(
        "\nIn parentheses: the consistency level that the target promises with default settings. It is checked unless --expect \
         names another.\n\
         Tried: the runs against the real system that docs/reference/track-record.md lists.\n\
         To see the admin operations and the tiny values of a target: schism list targets TARGET\n\
         To test your own system: schism new. To list all faults of a target: schism list faults TARGET --lab 3\n",
    );
    page
}

/// Returns indented lines, of which the first has a head.
fn rows(head: &str, lines: impl IntoIterator<Item = String>) -> String {
    let heads = std::iter::once(head).chain(std::iter::repeat(""));
    let rows = heads
        .zip(lines)
        .map(|(head, line)| format!("    {head:<9}  {line}\n"));
    rows.collect()
}
