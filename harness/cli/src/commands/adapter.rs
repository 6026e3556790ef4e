//! `schism adapter`: tries out an adapter, which is a file that tells schism how to call a database. `schism adapter try` makes a
//! single call, and `schism adapter test` checks whether the adapter's results can be trusted.

use std::{path::Path, sync::Arc, time::Duration};

use adapter::{
    AdapterFile, AdapterTarget, Address,
    conformance::{self, ByModel, Checked, Mark, Trial, Understanding},
    json_workload::JsonWorkload,
};
use args::{AdapterCommand, AdapterTestArgs, AdapterTryArgs, Loudness, Progress, RunArgs};
use config::{Config, Layers, read_adapter};
use control::{Cluster, Node, System};
use exit::{Exit, Failure};
use files::duration::Time;
use history::{Key, Outcome};
use kit::Encryption;
use output::{terminal::Terminal, ui::Ui};
use process::signals::Signals;
use registry::RegisteredTarget;
use reports::{
    account::{Sort, State},
    escape::inert,
};
use run::{
    deaths::start_anew,
    idle_monitor::IdleMonitor,
    probe_workloads::{WorkloadProbes, probe_workloads},
    provision, releases,
};
use serde_json::{Value, json};
use store::recorded::{logs, tested_adapters};
use workloads::own::{Declaration, HOW_TO_DECLARE};

/// The most characters that are printed of any text that comes from the database or from the adapter's program.
const SHOWN: usize = 400;

/// How long a single call may take.
const PATIENCE: Duration = Duration::from_secs(5);
/// The namespace in the database for the data that `schism adapter try` writes.
const SPACE: &str = "stry";
/// The function that runs before all calls of a workload.
const PREPARE: &str = "prepare";

/// Runs the subcommand.
pub(crate) fn adapter(command: &AdapterCommand, terminal: &Terminal) -> Result<Exit, Failure> {
    match command {
        // Servers on a lab, and the data of a built-in client, must be removed.
        AdapterCommand::Test(args)
            if args.lab.is_some()
                || !args.compose.is_empty()
                || read_adapter(&args.file)?.client().is_some() =>
        {
            let signals = Signals::preparing()?;
            let tested = test(args, terminal).map_err(Signals::explain)?;
            Ok(signals.exit().unwrap_or(tested))
        }
        AdapterCommand::Test(args) => test(args, terminal),
        AdapterCommand::Try(args) => attempt(args, terminal),
    }
}

/// Returns the flags of a run with these options, at this address.
fn flags(set: &[String], at: Option<&str>) -> RunArgs {
    let at = at.map(|it| format!("target.at={}", json!([it])));
    RunArgs {
        set: set.iter().cloned().chain(at).collect(),
        ..RunArgs::default()
    }
}

/// Returns the flags of a run on the nodes of a test.
fn flags_of(args: &AdapterTestArgs) -> RunArgs {
    let mut flags = flags(&args.set, args.at.as_deref());
    if args.lab.is_none() && !args.compose.is_empty() {
        flags.set.push("faults=none".to_owned());
    }
    RunArgs {
        lab: args.lab.clone(),
        compose: args.compose.clone(),
        members: args.members.clone(),
        ..flags
    }
}

/// Returns the entry and the configuration of the adapter in `file`, with these flags.
fn configured(
    file: &Path,
    flags: &RunArgs,
) -> Result<(&'static RegisteredTarget, Config, Layers), Failure> {
    let (name, mut layers) = (file.display().to_string(), Layers::defaults());
    let entry = registry::find(&name).ok_or_else(|| {
        Failure::usage(format!(
            "{name}: with --lab, --compose, --set or a URL, the file's name must end in .yaml or .yml"
        ))
    })?;
    layers.add_flags(flags, Some(&name))?;
    layers.refuse_foreign_options(entry)?;
    Ok((entry, Config::of(&layers)?, layers))
}

/// Reads the adapter in `file`, with the options in `set` and in the URL `at`. Also returns the address of that.
fn with_options(
    file: &Path,
    set: &[String],
    at: Option<&str>,
) -> Result<(Arc<AdapterFile>, Option<Address>), Failure> {
    let (usual, address) = (read_adapter(file)?, at.map(str::parse).transpose());
    match address {
        Err(why) if at.is_some_and(|it| !it.contains("://")) => {
            Err(Failure::usage(format!("--at: {why}")))
        }
        Ok(address) if set.is_empty() => {
            let plain = Arc::unwrap_or_clone(usual).encrypting(&Encryption::default(), Vec::new());
            Ok((Arc::new(plain.map_err(Failure::usage)?), address))
        }
        _ => {
            let (_, config, _) = configured(file, &flags(set, at))?;
            let address = config.target.at.first().map(|it| it.address.clone());
            Ok((provision::adapter_file(&config)?, address))
        }
    }
}

/// Returns the address of the first node.
fn first(cluster: &Cluster, system: &dyn System) -> Address {
    Address {
        host: cluster.nodes()[0].address.clone(),
        port: system.client_port(&cluster.nodes()[0]),
    }
}

fn test(args: &AdapterTestArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    if read_adapter(&args.file)?.client().is_some() {
        return test_server(args, terminal);
    }
    if args.lab.is_none() && args.compose.is_empty() {
        let (file, at) = with_options(&args.file, &args.set, args.at.as_deref())?;
        return check(args, (file, at), None, terminal);
    }
    let (entry, mut config, mut layers) = configured(&args.file, &flags_of(args))?;
    let ui = Ui::new(terminal, Progress::None, Loudness::Usual, false);
    releases::fetch_for(&mut config, &mut layers, &ui)?;
    let nodes = provision::provision(entry, &config, &ui)?;
    let file = nodes.adapter.clone().expect("the target is an adapter");
    let (cluster, system) = (&nodes.cluster, nodes.service.system());
    // The containers of an engine may be the user's own, so they are only called.
    if args.lab.is_none() {
        system.await_healthy(cluster, conformance::HEALTHY)?;
        return check(
            args,
            (file, Some(first(cluster, &**system))),
            None,
            terminal,
        );
    }
    system.install(cluster)?;
    let lookout = IdleMonitor::new(&config, &nodes.service, cluster, &ui)?;
    let checked = match start_anew(cluster, &**system) {
        Ok(()) => check(
            args,
            (file, None),
            Some((cluster, system, &lookout)),
            terminal,
        ),
        Err(error) => Err(error.into()),
    };
    control::interrupt::forbid();
    if !matches!(checked, Ok(Exit::Pass)) {
        keep_logs(cluster, &**system, terminal);
    }
    let stopped = system.stop(cluster);
    let exit = checked?;
    stopped?;
    Ok(exit)
}

/// Copies the logs of the nodes to a folder, which the next test of this adapter reuses.
fn keep_logs(cluster: &Cluster, system: &dyn System, terminal: &Terminal) {
    let folder = terminal.runs().join(".adapter-test").join(system.name());
    let _ = std::fs::remove_dir_all(&folder);
    let keep = |node: &Node, log: &str| {
        let bytes = logs::fetch(&**cluster.remote(&node.name), log, 1 << 24).ok()?;
        let file = folder.join(format!("{node}-{}", log.rsplit('/').next()?));
        std::fs::create_dir_all(&folder)
            .and_then(|()| std::fs::write(file, bytes))
            .ok()
    };
    let all = cluster.nodes().iter().flat_map(|node| {
        logs::renewed(system, &**cluster.remote(&node.name))
            .into_iter()
            .filter_map(|log| keep(node, &log))
    });
    if all.count() > 0 {
        terminal.say(&format!(
            "the logs of the nodes are in {}\n",
            folder.display()
        ));
    }
}

/// Tests an adapter with a built-in client. That client is trusted, so the question is which of its workloads the server serves.
fn test_server(args: &AdapterTestArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let (entry, mut config, mut layers) = configured(&args.file, &flags_of(args))?;
    if !layers.is_set("run.op_timeout") {
        config.run.op_timeout = op_timeout(args)?;
    }
    let file = read_adapter(&args.file)?;
    let (asked, ui) = (
        args.workload
            .as_deref()
            .map(|it| workload(&file, it))
            .transpose()?,
        Ui::new(terminal, Progress::None, Loudness::Usual, false),
    );
    releases::fetch_for(&mut config, &mut layers, &ui)?;
    let nodes = provision::provision(entry, &config, &ui)?;
    let mut keep = |_, _: &IdleMonitor| {
        keep_logs(&nodes.cluster, &**nodes.service.system(), terminal);
        Ok(())
    };
    let mut all = nodes.service.workloads();
    if let Some(asked) = asked.filter(|it| !all.contains(&it.name)) {
        return Err(unserved(&file, asked, &all));
    }
    let WorkloadProbes { workloads, crashes } = probe_workloads(&config, &nodes, &mut keep, &ui)?;
    all.retain(|name| asked.is_none_or(|it| it.name == *name) && !crashes.contains_key(name));
    all.sort_unstable();
    let entries = all
        .iter()
        .filter_map(|name| Some((*name, workloads.get(Sort::Workload, name)?)));
    let served = entries
        .clone()
        .filter(|it| it.1.state == State::Done)
        .count();
    let exit = match entries.clone().any(|it| it.1.is_open()) {
        _ if served == 0 || !crashes.is_empty() => Exit::Fail,
        true => Exit::Unknown,
        false => Exit::Pass,
    };
    let checks = entries.map(|(name, it)| {
        let (mark, before, fix) = match it.state {
            State::Done => (Mark::Good, "", ""),
            State::Untried => (Mark::Skipped, "left out: ", ""),
            _ => (
                Mark::Advice,
                "",
                "see whether the server hangs, or raise --op-timeout",
            ),
        };
        Checked {
            name,
            mark,
            saw: format!("{before}{}", it.why),
            fix: fix.to_owned(),
        }
    });
    let lacking = workloads.listed().filter(|it| it.sort == Sort::Feature);
    let checks = checks.chain(lacking.map(|it| Checked {
        name: "left out",
        mark: Mark::Skipped,
        saw: it.to_string(),
        fix: String::new(),
    }));
    let checks = checks.chain(crashes.iter().map(|(name, how)| crashed(name, how)));
    let passed = exit == Exit::Pass;
    terminal.print(&match args.json {
        true => format!("{}\n", json!({ "adapter": entry.name, "passed": passed, "checks": Vec::from_iter(checks.map(|it| as_json(it.name, &it))) })),
        false => format!("{}\n{} serves {served} of {} workloads\n", String::from_iter(checks.map(|it| line(&it, 12))), entry.name, all.len() + crashes.len()),
    });
    Ok(exit)
}

fn op_timeout(args: &AdapterTestArgs) -> Result<Time, Failure> {
    let time = args.op_timeout.parse();
    time.map_err(|e| Failure::usage(format!("--op-timeout: {e}")))
}

fn crashed(name: &'static str, how: &str) -> Checked {
    Checked {
        name,
        mark: Mark::Bad,
        saw: format!("crashed: {how}"),
        fix: "read the log of that node".to_owned(),
    }
}

/// Makes the checks, on `lab` if there is one.
fn check(
    args: &AdapterTestArgs,
    (file, at): (Arc<AdapterFile>, Option<Address>),
    lab: Option<(&Cluster, &Arc<dyn System>, &IdleMonitor)>,
    terminal: &Terminal,
) -> Result<Exit, Failure> {
    let deadline = op_timeout(args)?;
    let complaints = tempfile::tempdir().map_err(|e| {
        Failure::infrastructure(format!("cannot create a temporary directory: {e}"))
    })?;
    let asked = args
        .workload
        .as_deref()
        .map(|it| workload(&file, it))
        .transpose()?;
    let first = lab.map(|(cluster, system, _)| first(cluster, &**system));
    if let Some((cluster, system, _)) = lab {
        system.await_healthy(cluster, conformance::HEALTHY)?;
    }
    let served = served(&file, at.as_ref().or(first.as_ref()));
    let is_known = served.is_ok();
    let workloads: Vec<&JsonWorkload> = match (asked, served) {
        (Some(asked), Ok(served)) if !served.contains(&asked.name) => {
            return Err(unserved(&file, asked, &served));
        }
        (Some(asked), _) => vec![asked],
        (None, Ok(served)) => served
            .iter()
            .filter_map(|name| file.workload_named(name))
            .collect(),
        // If the adapter does not start, the first check of any workload reports why.
        (None, Err(_)) => vec![workload(&file, file.workload().unwrap_or("register"))?],
    };
    // A program that forgets to list a declared workload would otherwise pass.
    let is_left_out = |it: &&&JsonWorkload| workloads.iter().all(|other| other.name != it.name);
    if let Some(lacking) = file
        .declared()
        .iter()
        .find(is_left_out)
        .filter(|_| asked.is_none() && is_known)
    {
        return Err(unserved(
            &file,
            lacking,
            &Vec::from_iter(workloads.iter().map(|it| it.name)),
        ));
    }
    let is_running = lab.is_none() && (at.is_some() || file.launch.is_none());
    if let Some(why) = (workloads.iter()).find_map(|it| file.refusal(it.name, is_running)) {
        return Err(Failure::usage(why));
    }
    let mut all = Vec::new();
    for workload in &workloads {
        let trial = Trial {
            file: Arc::clone(&file),
            workload,
            own: workload.own.map(understand).transpose()?,
            at: at.clone(),
            deadline: deadline.0,
            complaints: complaints.path().to_owned(),
        };
        let names = conformance::names(&file, workload).iter();
        let width = names.map(|n| n.len()).max().unwrap_or_default();
        if workloads.len() > 1 && !args.json {
            terminal.print(&format!("{}\n", workload.name));
        }
        let mut tell = |checked: &Checked| {
            if !args.json {
                terminal.print(&line(checked, width));
            }
        };
        let checks = match lab {
            Some((cluster, system, _)) => {
                conformance::conduct_on(&trial, cluster, system, &mut tell)
            }
            None => conformance::conduct(&trial, &mut tell),
        };
        let is_last = checks.is_err()
            || control::interrupt::is_due()
            || workloads.last().is_some_and(|it| it.name == workload.name);
        let crash = lab
            .filter(|_| is_last)
            .map(|it| it.2.conclude())
            .transpose()?;
        let crash = crash
            .flatten()
            .map(|how| crashed("processes", &how))
            .inspect(tell);
        let checks = match checks {
            Err(why) if crash.is_none() => return Err(Failure::infrastructure(why)),
            checks => checks.into_iter().flatten().chain(crash),
        };
        all.extend(checks.map(|checked| (workload.name, checked)));
        if is_last {
            break;
        }
    }
    if control::interrupt::is_due() {
        return Err(Failure::infrastructure(
            "stopped before the end of the test",
        ));
    }
    let bad = all.iter().filter(|(_, c)| c.mark == Mark::Bad).count();
    let exit = if bad == 0 { Exit::Pass } else { Exit::Fail };
    if bad == 0 {
        tested_adapters::note(terminal.runs(), &args.file, &file, asked.map(|it| it.name))?;
    }
    if args.json {
        let checks: Vec<_> = all.iter().map(|(name, c)| as_json(name, c)).collect();
        let page = json!({ "adapter": file.name, "passed": bad == 0, "checks": checks });
        terminal.print(&format!("{page}\n"));
        return Ok(exit);
    }
    if bad > 0 {
        for words in complained(complaints.path()) {
            terminal.say(&format!("last line of its standard error: {words}\n"));
        }
    }
    let looked = all.iter().filter(|(_, c)| c.mark != Mark::Skipped).count();
    // The check `lie drill` tests whether the adapter reports outcomes truthfully. It ends with `Mark::Advice` if it could not
    // judge all of its calls.
    let unsure = |(_, c): &(_, Checked)| c.name == "lie drill" && c.mark == Mark::Advice;
    let as_far = match all.iter().any(unsure) {
        true => ", but some operations could not be judged",
        false => "",
    };
    let untested = all
        .iter()
        .filter(|(_, c)| c.saw.starts_with(conformance::NOT_TESTED));
    terminal.print(&match (bad, untested.count()) {
        (0, 0) => format!("\n{}: all {looked} checks passed{as_far}\n", file.name),
        (0, untested) => format!(
            "\n{}: {looked} checks passed{as_far}, {untested} not tested: see for yourself that an operation whose answer is lost is \
             reported as info, and is not sent again\n",
            file.name
        ),
        _ => format!(
            "\n{}: {bad} of {looked} checks failed: do not trust verdicts from this adapter\n",
            file.name
        ),
    });
    Ok(exit)
}

/// Asks the model of a declared workload what the tests need to know.
fn understand(declaration: &Declaration) -> Result<Understanding, Failure> {
    let (settings, model) = analysis::declared::consult(declaration)?;
    let judge = |model| {
        Box::new(move |history: &_| analysis::declared::objection(&model, history)) as ByModel
    };
    Ok(Understanding {
        settings,
        judge: model.map(judge),
    })
}

/// Finds the workload with this name.
fn workload(file: &AdapterFile, name: &str) -> Result<&'static JsonWorkload, Failure> {
    file.workload_named(name).ok_or_else(|| {
        let all: Vec<_> = file.known_workloads().map(|w| w.name).collect();
        Failure::usage(format!(
            "no workload {name:?}; available: {}\n{HOW_TO_DECLARE}",
            all.join(", ")
        ))
    })
}

/// Returns the names of the workloads that an adapter serves. Starts the adapter's program to ask for them.
fn served(file: &Arc<AdapterFile>, at: Option<&Address>) -> Result<Vec<&'static str>, Failure> {
    let at = at.cloned().unwrap_or_else(|| file.here());
    let target = AdapterTarget::new(Arc::clone(file), [("n1".to_owned(), at)], PATIENCE);
    let served = runtime()?.block_on(target.workloads());
    served.map_err(Failure::infrastructure)
}

fn unserved(file: &AdapterFile, asked: &JsonWorkload, served: &[&str]) -> Failure {
    Failure::usage(format!(
        "{} does not serve the workload {}; it serves {}",
        file.name,
        asked.name,
        served.join(", ")
    ))
}

fn runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|e| Failure::infrastructure(format!("cannot start threads: {e}")))
}

fn line(checked: &Checked, width: usize) -> String {
    let Checked {
        name,
        mark,
        saw,
        fix,
    } = checked;
    let glyph = match mark {
        Mark::Good => "✔",
        Mark::Advice => "!",
        Mark::Bad => "✘",
        Mark::Skipped => "·",
    };
    let mut text = format!("{glyph} {name:<width$}  {}\n", inert(saw, SHOWN));
    if !fix.is_empty() {
        text.push_str(&format!("    → {fix}\n"));
    }
    text
}

fn as_json(workload: &str, checked: &Checked) -> Value {
    let mark = match checked.mark {
        Mark::Good => "good",
        Mark::Advice => "advice",
        Mark::Bad => "bad",
        Mark::Skipped => "skipped",
    };
    json!({
        "workload": workload, "name": checked.name, "mark": mark, "saw": checked.saw, "fix": checked.fix,
    })
}

/// Returns the last non-blank line of each file in `dir`. These files hold the standard error of the adapter's program.
fn complained(dir: &Path) -> Vec<String> {
    let files = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let last = |file: std::fs::DirEntry| {
        let bytes = std::fs::read(file.path()).ok()?;
        let text = String::from_utf8_lossy(&bytes).into_owned();
        text.lines()
            .rev()
            .find(|l| !l.trim().is_empty())
            .map(|l| inert(l, SHOWN))
    };
    files.filter_map(last).collect()
}

fn attempt(args: &AdapterTryArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let (file, at) = with_options(&args.file, &args.set, args.at.as_deref())?;
    if let Some(client) = file.client() {
        return Err(Failure::usage(format!(
            "{} uses schism's own client for {}, so it has no operations to try; use `schism adapter test`",
            file.name, client.name
        )));
    }
    let workload = meant(args, &file, at.as_ref())?;
    let (key, value) = argument(workload, &args.call, &args.with)?;
    let at = at.unwrap_or_else(|| file.here());
    let node = Node::new("n1", &at.host);
    let complaints = tempfile::tempdir().map_err(|e| {
        Failure::infrastructure(format!("cannot create a temporary directory: {e}"))
    })?;
    // Other settings than those of the user's own `prepare` could add to the data.
    let kept = terminal
        .runs()
        .join(format!(".prepared-{}-{}.json", file.name, workload.name));
    let settings = std::fs::read(&kept)
        .ok()
        .and_then(|it| serde_json::from_slice(&it).ok());
    let may_prepare = !file.prepares_others_data(workload.name);
    let target = AdapterTarget::new(file, [(node.name.clone(), at.clone())], PATIENCE)
        .in_space(SPACE)
        .complaining_into(complaints.path().to_owned());
    let asked = runtime()?.block_on(async {
        let mut client = target
            .open_for(&node, workload.name)
            .await
            .map_err(|why| Failure::infrastructure(format!("{at}: {why}")))?;
        if args.call == PREPARE {
            // In a folder that cannot be written, later calls use the usual settings.
            let _ = std::fs::create_dir_all(terminal.runs())
                .and_then(|()| std::fs::write(&kept, value.to_string()));
            let prepared = workload.prepare(&mut client, value).await;
            return prepared.map(|_| None).map_err(Failure::infrastructure);
        }
        // If it fails, the call shows why.
        if may_prepare
            && workload
                .prepare(&mut client, settings.unwrap_or_else(|| workload.settings()))
                .await
                .is_err()
        {
            client = target
                .open_for(&node, workload.name)
                .await
                .map_err(Failure::infrastructure)?;
        }
        let asked = workload.ask(&mut client, &args.call, key, value);
        match tokio::time::timeout(PATIENCE, asked).await {
            Ok(asked) => asked.map(Some).map_err(Failure::usage),
            Err(_) => Err(Failure::infrastructure(format!(
                "no answer within {PATIENCE:?}; a run would record this operation as info"
            ))),
        }
    });
    for words in complained(complaints.path()) {
        terminal.say(&format!("standard error: {words}\n"));
    }
    let Some(asked) = asked? else {
        terminal.print(&format!("prepared the workload {}\n", workload.name));
        return Ok(Exit::Pass);
    };
    let outcome = match &asked.outcome {
        Outcome::Ok(Value::Null) if args.call == "read" => "ok, absent".to_owned(),
        Outcome::Ok(Value::Null) => "ok".to_owned(),
        Outcome::Ok(value) => format!("ok {value}"),
        Outcome::Fail(why) => format!("fail: the operation did not take effect ({why})"),
        Outcome::Info(why) => format!("info: the operation may have taken effect ({why})"),
    };
    for (name, text) in [
        ("request", &asked.request),
        ("answer", &asked.response),
        ("outcome", &outcome),
        ("rule", &asked.rule),
    ] {
        // A transaction has a line for each of its requests.
        for line in text.split('\n') {
            terminal.print(&format!("{name:<8} {}\n", inert(line, SHOWN)));
        }
    }
    Ok(Exit::Pass)
}

/// Finds the workload of a call. Without `--workload`, picks the first of the adapter's workloads that has the called function.
fn meant(
    args: &AdapterTryArgs,
    file: &Arc<AdapterFile>,
    at: Option<&Address>,
) -> Result<&'static JsonWorkload, Failure> {
    let served = served(file, at)?;
    // Every workload has the function `prepare`. So for `prepare`, choose a workload that knows every setting in the arguments.
    let names = |settings: &Value| {
        let mut words = args.with.iter().filter_map(|word| word.split_once('='));
        words.all(|(name, _)| settings.get(name).is_some())
    };
    let has = |w: &JsonWorkload| match &*args.call {
        PREPARE => names(&w.settings()),
        // A program that chooses its calls may have any function.
        f => w.functions.contains(&f) || w.own.is_some() && w.functions.is_empty(),
    };
    let candidates: Vec<_> = match &args.workload {
        Some(name) => {
            let asked = workload(file, name)?;
            if !served.contains(&asked.name) {
                return Err(unserved(file, asked, &served));
            }
            vec![asked]
        }
        None => served
            .iter()
            .filter_map(|name| file.workload_named(name))
            .collect(),
    };
    let unnamed = candidates.first().filter(|_| args.call == PREPARE);
    let found = candidates.iter().find(|w| has(w)).or(unnamed);
    found.copied().ok_or_else(|| {
        let all = candidates.iter().map(|w| match w.functions {
            [rest @ .., last] if !rest.is_empty() => {
                format!("{} and {last} of {}", rest.join(", "), w.name)
            }
            all => format!("{} of {}", all.join(", "), w.name),
        });
        let all: Vec<_> = all.collect();
        Failure::usage(format!(
            "no operation {:?}; available: {}\n{HOW_TO_DECLARE}",
            args.call,
            all.join(", ")
        ))
    })
}

/// Parses the key and the value of a call from its arguments.
fn argument(
    workload: &JsonWorkload,
    f: &str,
    with: &[String],
) -> Result<(Option<Key>, Value), Failure> {
    if workload.name == "register" && f != PREPARE {
        return of_register(f, with);
    }
    let (mut key, mut value, mut members) = (None, None, serde_json::Map::new());
    for word in with {
        let (name, text) = word.split_once('=').ok_or_else(|| {
            Failure::usage(format!(
                "{word:?}: expected NAME=VALUE, such as key=1 or value=93"
            ))
        })?;
        let said = serde_json::from_str(text).unwrap_or_else(|_| Value::from(text));
        match name {
            "key" => {
                let number = text.parse().map(Key::Int);
                key = Some(number.unwrap_or_else(|_| Key::Text(text.into())));
            }
            "value" => value = Some(said),
            name => drop(members.insert(name.to_owned(), said)),
        }
    }
    if f == PREPARE {
        let mut settings = workload.settings();
        for (name, said) in members {
            match settings.get_mut(&name) {
                Some(setting) => *setting = said,
                None => {
                    return Err(Failure::usage(format!(
                        "{} has no setting {name:?}; its settings are {settings}",
                        workload.name
                    )));
                }
            }
        }
        return Ok((None, settings));
    }
    let value = match (value, members.is_empty()) {
        (Some(_), false) => {
            return Err(Failure::usage(
                "give either value=… or its members (such as from=0 to=1), not both",
            ));
        }
        (Some(value), true) => value,
        (None, false) => Value::Object(members),
        (None, true) => Value::Null,
    };
    Ok((key, value))
}

/// Parses the arguments of a call to a register, whose keys and values are numbers.
fn of_register(f: &str, with: &[String]) -> Result<(Option<Key>, Value), Failure> {
    let needs: &[&str] = match f {
        "read" => &["key"],
        "write" => &["key", "value"],
        _ => &["key", "from", "to"],
    };
    let usage = || {
        let words: Vec<_> = needs.iter().map(|n| format!("{n}=NUMBER")).collect();
        Failure::usage(format!("expected: {f} {}", words.join(" ")))
    };
    let mut numbers = Vec::new();
    for need in needs {
        let mut said = with
            .iter()
            .filter_map(|w| w.strip_prefix(need)?.strip_prefix('='));
        let (Some(text), None) = (said.next(), said.next()) else {
            return Err(usage());
        };
        numbers.push(text.parse::<i64>().map_err(|_| usage())?);
    }
    if with.len() != needs.len() {
        return Err(usage());
    }
    let value = match numbers[..] {
        [_, from, to] => json!([from, to]),
        [_, value] => json!(value),
        _ => Value::Null,
    };
    Ok((Some(Key::Int(numbers[0])), value))
}
