//! `schism list faults`: prints what each fault does and needs, how it is verified and how it is healed. If a target is
//! given, the command also prints which faults that target supports, and why it does not support the others.

use args::{ListArgs, Loudness, Progress, RunArgs};
use config::Config;
use exit::{Exit, Failure};
use nemesis::{Kind, Refusal};
use output::{terminal::Terminal, ui::Ui};
use run::refuse::possible;
use serde_json::json;

/// A target, with its supported and unsupported faults.
struct Looked {
    target: &'static str,
    possible: Vec<Kind>,
    refused: Vec<Refusal>,
}

/// Lists the faults.
pub(crate) fn list(args: &ListArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let looked = match &args.target {
        Some(what) => Some(look(what, args, terminal)?),
        None if args.lab.is_some() || !args.node.is_empty() => {
            return Err(Failure::usage(
                "specify a target too, as in: schism list faults etcd --lab 3",
            ));
        }
        None => None,
    };
    let text = match args.json {
        true => format!("{}\n", as_json(looked.as_ref())),
        false => as_text(looked.as_ref()),
    };
    terminal.print(&text);
    Ok(Exit::Pass)
}

fn look(what: &str, args: &ListArgs, terminal: &Terminal) -> Result<Looked, Failure> {
    let said = RunArgs {
        what: vec![what.to_owned()],
        lab: args.lab.clone(),
        node: args.node.clone(),
        compose: args.compose.clone(),
        ssh_user: args.ssh_user.clone(),
        ssh_key: args.ssh_key.clone(),
        known_hosts: args.known_hosts.clone(),
        ..RunArgs::default()
    };
    let (config, _) = Config::resolve(&said)?;
    let entry = registry::find(&config.target.adapter)
        .ok_or_else(|| Failure::usage(registry::unknown(&config.target.adapter)))?;
    let ui = Ui::new(terminal, Progress::None, Loudness::Quiet, false);
    let (possible, refused) = possible(entry, &config, &ui)?;
    Ok(Looked {
        target: entry.name,
        possible,
        refused,
    })
}

fn as_text(looked: Option<&Looked>) -> String {
    let mut page = String::new();
    for kind in Kind::ALL {
        let about = kind.about();
        let mark = match looked {
            None => "",
            Some(looked) if looked.possible.contains(kind) => "✔ ",
            Some(_) => "✘ ",
        };
        page.push_str(&format!("{mark}{kind}: {}\n", about.does));
        let refusals = looked.iter().flat_map(|looked| &looked.refused);
        let refusals: Vec<&Refusal> = refusals.filter(|r| r.fault == *kind).collect();
        for Refusal { why, instead, .. } in &refusals {
            let why = reports::escape::inert(why, 300);
            page.push_str(&format!(
                "    not possible here: {why}\n    instead: {instead}\n"
            ));
        }
        if refusals.is_empty() {
            page.push_str(&format!(
                "    needs: {}\n    verified by: {}\n    healed by: {}\n    explains: {}\n",
                about.needs,
                about.verified,
                about.healed,
                nemesis::FaultSpec::of(*kind).excuses()
            ));
        }
    }
    page.push_str(match looked {
        Some(_) => "\n`schism run … --faults all` uses all possible faults\n",
        None => "\nTo see which faults a target supports: schism list faults TARGET [--lab N | --node HOST …]\n",
    });
    page
}

fn as_json(looked: Option<&Looked>) -> serde_json::Value {
    let faults: Vec<_> = Kind::ALL
        .iter()
        .map(|kind| {
            let mut fault = json!({ "fault": kind, "about": kind.about() });
            if let Some(looked) = looked {
                let refusals = looked.refused.iter().filter(|r| r.fault == *kind);
                fault["possible"] = json!(looked.possible.contains(kind));
                fault["refused"] = refusals
                    .map(|r| json!({ "why": r.why, "instead": r.instead }))
                    .collect();
            }
            fault
        })
        .collect();
    json!({ "target": looked.map(|l| l.target), "faults": faults })
}
