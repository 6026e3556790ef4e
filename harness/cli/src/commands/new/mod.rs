//! `schism new`: creates a folder for testing the user's own database. The files in the folder work out of the box, and are
//! meant to be edited. With `--node` or `--model`, the command writes a node program or a model program instead.

mod origin;
mod programs;
mod workflow;

use std::{fs, path::Path};

use adapter::{AdapterFile, json_workload::JsonWorkload};
use args::NewArgs;
use config::At;
use exit::{Exit, Failure};
use output::terminal::Terminal;

use self::workflow::{SCRIPTS, Workflow};

/// An example of an adapter program. It has one part for each workload that it serves.
const PROGRAM: &str = include_str!("../../../../../examples/adapters/sqlite.py");
/// The marker that separates the parts of `PROGRAM`. Each part begins with a line such as `# --- bank`, which names its workload.
/// A marker without a name follows the last part.
const PART: &str = "\n# ---";

/// Writes what the arguments ask for: a node, a model, or a folder for testing a database.
pub(crate) fn new(args: &NewArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let named = args.name.as_deref();
    if let Some(language) = args.node {
        return programs::node(named.unwrap_or("node"), language, terminal);
    }
    let named = named.unwrap_or_default();
    if let Some(language) = args.model {
        return programs::model(named, language, terminal);
    }
    let client = adapter::CLIENTS
        .into_iter()
        .find(|it| args.client.as_deref() == Some(it.0));
    let at: At = match (&args.http, &args.at) {
        (Some(url), _) => read("--http", url)?,
        (None, Some(at)) => read("--at", at)?,
        (None, None) => read(
            "--at",
            &format!("localhost:{}", client.map_or(7000, |it| it.1)),
        )?,
    };
    let folder = Path::new(named);
    let name = folder
        .file_name()
        .and_then(|n| n.to_str())
        .unwrap_or_default();
    if folder.exists() {
        return Err(Failure::usage(format!(
            "{} already exists; nothing was written",
            folder.display()
        )));
    }
    let workload = match &args.workload {
        Some(name) => Some(driven(name)?),
        None => None,
    };
    // With neither `--http` nor `--stdio`, a program is created for the user to fill in.
    let program = match (workload, &args.http, &args.stdio) {
        (Some(workload), None, None) if client.is_none() => {
            Some((format!("{name}.py"), program(workload)))
        }
        _ => None,
    };
    let how = match (&program, &args.stdio, workload) {
        (Some((file, _)), ..) => format!("stdio: python3 {file}\n"),
        (None, Some(words), _) => format!("stdio: {}\n", quoted(words)),
        (None, None, Some(workload)) if workload.name != "register" => {
            format!("ops:\n{}{OUTCOMES}", adapter::example(workload))
        }
        (None, None, _) => format!("{OPS}{OUTCOMES}"),
    };
    let how = client.map_or(how, |(it, _)| format!("client: {it}    # or {{ name: {it}, user: …, password: … }}, with options of `schism targets {it}`\n"));
    // The created program uses SQLite, which has no server. So the port is commented out, unless schism is to start a server.
    let served = program.is_none() || args.launch.is_some() || !args.compose.is_empty();
    let unless_served = if served { "" } else { "# " };
    let given = at.address.port;
    let port = match args.compose.is_empty() {
        true => given.to_string(),
        false => match nodes::containers::port_behind(&args.compose, given) {
            Ok(inside) => format!("{}    # inside the containers", inside.unwrap_or(given)),
            // The folder may be written where Compose or the file's variables are missing.
            Err(_) => format!("{given}    # change it to the port inside the containers"),
        },
    };
    let launch = match &args.launch {
        Some(command) => format!(
            "launch:\n  command: {}\n{}",
            quoted(command),
            MORE.replace("NAME", name)
        ),
        None => LAUNCH.replace("NAME", name),
    };
    let first = workload.filter(|it| it.name != "register");
    let first = String::from_iter(first.map(|it| {
        format!(
            "workload: {}    # for `schism run`; a hunt tries all that are served\n",
            it.name
        )
    }));
    let adapter = format!("adapter: {name}\n{unless_served}port: {port}\n{first}{how}{launch}");
    let file = format!("{name}.yaml");
    let failed = |e| Failure::infrastructure(format!("cannot write to {}: {e}", folder.display()));
    // The files are written to a temporary folder first, so that an invalid adapter leaves nothing behind.
    let parent = match folder.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    let workflow = Workflow::new(args, parent, name, served.then_some(&at.address))?;
    let cluster = match (workflow.compose(), &args.launch) {
        (Some(files), _) => format!(
            "cluster: {{ compose: {}{} }}\n",
            files,
            String::from_iter(args.lab.map(|nodes| format!(", lab: {nodes}")))
        ),
        (None, Some(_)) => format!("cluster: {{ lab: {} }}\n", args.lab.unwrap_or(3)),
        (None, None) => ATTACHED.replace("NAME", name).replace(
            "at: [AT]",
            &format!("{unless_served}at: [{}]", quoted(&at.to_string())),
        ),
    };
    let config = format!("{CONFIG}target:\n  adapter: {file}\n{cluster}");
    let made = tempfile::tempdir_in(parent).map_err(failed)?;
    let write = |name: &str, text: &str| fs::write(made.path().join(name), text);
    write(&file, &adapter).map_err(failed)?;
    AdapterFile::read(&made.path().join(&file)).map_err(|e| {
        let said = e.to_string();
        let why = said.split_once(&file).map_or(said.as_str(), |(_, why)| why);
        Failure::usage(format!("{name}{why}"))
    })?;
    if let Some((file, text)) = &program {
        write(file, text).map_err(failed)?;
    }
    write("schism.yaml", &config).map_err(failed)?;
    for (name, text) in SCRIPTS {
        write(name, text).map_err(failed)?;
    }
    write(".gitignore", "/runs\n").map_err(failed)?;
    let readable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    fs::set_permissions(made.path(), readable).map_err(failed)?;
    workflow.write()?;
    fs::rename(made.keep(), folder).map_err(failed)?;
    let shown = folder.display();
    let asks = program.as_ref().map_or(&file, |(file, _)| file);
    let at = match served && args.launch.is_none() {
        true => format!(" --at {at}"),
        false if client.is_some() => " --lab 1    (as root)".to_owned(),
        false => String::new(),
    };
    // The test of the adapter needs running containers, and these get no faults unasked.
    let faults = match !args.compose.is_empty() && args.lab.is_none() {
        true => " --faults kill,pause",
        false => "",
    };
    let sudo = match args.launch.is_some() || !args.compose.is_empty() {
        true => "sudo ",
        false => "",
    };
    terminal.print(&format!(
        "{shown}/{asks}: how schism calls {name}; edit it until this test passes:\n    \
         schism adapter test {shown}/{file}{at}\n\
         {shown}/schism.yaml: the configuration of a run; to start one:\n    cd {shown} && {sudo}schism run{faults}\n{}",
        workflow.report()
    ));
    Ok(Exit::Pass)
}

/// Finds the workload with this name, if `schism run` supports it.
fn driven(name: &str) -> Result<&'static JsonWorkload, Failure> {
    let workload = JsonWorkload::named(name);
    let workload = workload.filter(|w| analysis::driven().contains(&w.name));
    workload.ok_or_else(|| {
        Failure::usage(format!(
            "schism run has no workload {name:?}; available: {}",
            Vec::from_iter(
                analysis::driven()
                    .iter()
                    .copied()
                    .filter(|it| *it != clients::command::NAME)
            )
            .join(", ")
        ))
    })
}

/// Returns an adapter program for this workload. If `PROGRAM` serves the workload, the result works out of the box with SQLite, and
/// the user replaces SQLite with the real database. Otherwise the result has stub functions for the user to fill in.
fn program(workload: &JsonWorkload) -> String {
    let (parts, end) = PROGRAM.rsplit_once(PART).unwrap_or((PROGRAM, ""));
    let mut parts = parts.split(PART);
    let head = parts.next().unwrap_or_default();
    let head = head.split_once('\n').map_or(head, |(_, rest)| rest);
    let own = parts.find_map(|part| part.strip_prefix(&format!(" {}\n", workload.name)));
    let (own, how) = match own {
        Some(own) => (
            own.to_owned(),
            "It works out of the box with SQLite; replace SQLite with your own database.",
        ),
        None => (
            unwritten(workload),
            "Write its functions for your database.",
        ),
    };
    let (name, about) = (workload.name, workload.about);
    format!("\"\"\"Serves the workload {name}: {about}. {how}\"\"\"\n{head}\n{own}{end}")
}

/// Returns the source of functions that refuse every call, until the user writes them.
fn unwritten(workload: &JsonWorkload) -> String {
    let function = |f: &&str| {
        let about = analysis::calls::of(workload.name, f).map(|call| {
            let (does, example) = (call.does, call.example());
            format!("    \"\"\"{does}\n\n    Example: {example}\n    \"\"\"\n")
        });
        format!(
            "@of({:?})\ndef {}(sql, key, value):\n{}    raise Refused(\"not written yet\")\n",
            workload.name,
            f.replace('-', "_"),
            about.unwrap_or_default()
        )
    };
    let all: Vec<_> = workload.functions.iter().map(function).collect();
    all.join("\n\n") + "\n"
}

fn read(option: &str, text: &str) -> Result<At, Failure> {
    text.parse()
        .map_err(|e| Failure::usage(format!("{option}: {e}")))
}

/// Quotes a text for YAML. JSON strings are valid YAML.
fn quoted(text: &str) -> String {
    serde_json::to_string(text).expect("text always has a JSON form")
}

const OPS: &str = r#"ops:                    # all options: schism man adapter.yaml
  read:  { get: "/kv/{key}", value: "$.value", absent: 404 }
  write: { put: "/kv/{key}", json: { value: "{value}" } }
  cas:   { post: "/kv/{key}/cas", json: { from: "{from}", to: "{to}" }, mismatch: [409, 412] }
"#;

const OUTCOMES: &str = r#"outcomes:               # the defaults; any other result counts as info: the operation may have taken effect
  ok: 2xx
  fail: [refused, 400, 401, 403, 405]
  info: [timeout, reset, 202, 429, 5xx]
"#;

const LAUNCH: &str = r#"# With a command that starts a node, schism can start the database itself and inject faults:
# launch:
#   command: NAME --id {node} --listen {address}:{port} --data {data} --peers {others}
#   image: NAME:latest       # if that is where the program is
"#;

const MORE: &str = r#"#   healthy: NAME status --at {address}:{port}       # succeeds once the node serves
# A hunt finds more with each of these; see schism man adapter.yaml.
# primary: { command: "NAME status --at {address}:{port} | grep -q leader" }       # lets faults aim at the leader
# tiny: { snapshot-every: { value: 50, causes: snapshots } }       # makes rare work common; the command must use `settings`
# chores: { compact: { run: "NAME compact --at {address}:{port}", look: "ls -i {data}" } }       # work for faults to interrupt
"#;

const CONFIG: &str = r#"# For `schism run` and `schism hunt`. A hunt varies whatever this file does not set, such as the workload and the faults.
version: 1
"#;

const ATTACHED: &str = r#"  at: [AT]   # running nodes: schism calls them, but cannot inject faults
# Once NAME.yaml has a `launch` section, remove `at` and add:
# cluster: { lab: 5 }            # five nodes on this machine, as root; or { nodes: [db1, db2, db3] }
"#;
