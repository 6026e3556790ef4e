//! `schism new`: creates a folder for testing the user's own database. The files in the folder work out of the box, and are
//! meant to be edited. With `--node` or `--model`, the command writes a node program or a model program instead.

use std::{fs, path::Path};

use adapter::{AdapterFile, Address, spoken::Spoken};

use crate::{
    args::{ModelIn, NewArgs, NodeIn},
    exit::{Exit, Failure},
    output::terminal::Terminal,
    subject,
};

/// A GitHub Actions workflow that runs the test every night.
const WORKFLOW: &str = include_str!("../../examples/ci/github.yml");
/// Where the CI service looks for the workflow.
const WORKFLOW_PLACE: &str = ".github/workflows/nightly.yml";

/// An example of an adapter program. It has one part for each workload that it serves.
const PROGRAM: &str = include_str!("../../examples/adapters/sqlite.py");
/// The marker that separates the parts of `PROGRAM`. Each part begins with a line such as `# --- bank`, which names its workload.
/// A marker without a name follows the last part.
const PART: &str = "\n# ---";

/// A model program, which decides which answers are correct.
const MODEL: &str = include_str!("../../examples/models/register.py");

/// Writes a single file for the user to edit. `text` receives the file's base name and returns the content. Returns the file's
/// name, and the path with which a shell can run the file.
fn file(
    name: &str,
    extension: &str,
    text: impl Fn(&str) -> String,
) -> Result<(String, String), Failure> {
    let file = match name.ends_with(extension) {
        true => name.to_owned(),
        false => format!("{name}{extension}"),
    };
    let failed = |e: std::io::Error| match e.kind() {
        std::io::ErrorKind::AlreadyExists => {
            Failure::usage(format!("{file} already exists; nothing was written"))
        }
        _ => Failure::infrastructure(format!("cannot write {file}: {e}")),
    };
    let own = Path::new(&file).file_name().unwrap_or_default();
    let text = text(&own.to_string_lossy());
    let mut to = fs::File::create_new(&file).map_err(failed)?;
    std::io::Write::write_all(&mut to, text.as_bytes()).map_err(failed)?;
    let place = match file.contains('/') {
        true => file.clone(),
        false => format!("./{file}"),
    };
    Ok((file, place))
}

/// A node program that was generated for the user to edit.
struct Written {
    /// The file to edit.
    file: String,
    /// The command that builds the program, followed by `&&`. It is empty if nothing has to be built.
    build: String,
    /// The path of the program.
    program: String,
}

/// Writes a node program as the starting point for a user's own distributed system.
fn node(name: &str, language: NodeIn, terminal: &Terminal) -> Result<Exit, Failure> {
    let Written {
        file,
        build,
        program,
    } = match language {
        NodeIn::Python => node_in_python(name)?,
        NodeIn::Go => node_in_go(name)?,
        NodeIn::Rust => node_in_rust(name)?,
    };
    terminal.print(&format!(
        "created {file}, a node that answers `echo`; to run five such nodes:\n    {build}schism run --program {program} --workload echo\n"
    ));
    Ok(Exit::Pass)
}

fn node_in_python(name: &str) -> Result<Written, Failure> {
    let text = include_str!("../../examples/nodes/echo.py");
    let (file, program) = file(name, ".py", |own| text.replace("THIS", own))?;
    let runs = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    fs::set_permissions(&file, runs)
        .map_err(|e| Failure::infrastructure(format!("cannot make {file} executable: {e}")))?;
    Ok(Written {
        file,
        build: String::new(),
        program,
    })
}

fn node_in_go(name: &str) -> Result<Written, Failure> {
    let text = include_str!("../../examples/nodes/echo.go");
    let program = |file: &str| file.trim_end_matches(".go").to_owned();
    let (file, place) = file(name, ".go", |own| text.replace("THIS", &program(own)))?;
    let program = program(&place);
    Ok(Written {
        file,
        build: format!("go build -o {program} {place} && "),
        program,
    })
}

/// Writes a Rust package. A single source file is not enough: the program needs a dependency to read JSON, which Rust's standard
/// library does not support.
fn node_in_rust(name: &str) -> Result<Written, Failure> {
    let folder = Path::new(name);
    let own = folder.file_name().unwrap_or_default().to_string_lossy();
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if !own.starts_with(|c: char| c.is_ascii_alphabetic()) || !own.chars().all(plain) {
        return Err(Failure::usage(format!(
            "{own:?} is not a valid crate name: it must begin with a letter and contain only letters, digits, - and _"
        )));
    }
    fs::create_dir_all(folder.join("src"))
        .map_err(|e| Failure::infrastructure(format!("cannot create {name}: {e}")))?;
    let program = format!("target/release/{own}");
    // Schism's own lints warn about macros such as `println!`, so the example has an attribute that allows them. The user's
    // program does not need this attribute, so the copy leaves it out.
    let main = include_str!("../../examples/nodes/rust/src/main.rs").replace(
        "#![allow(clippy::print_stdout, clippy::print_stderr)]\n\n",
        "",
    );
    let path = |inside: &str| folder.join(inside).to_string_lossy().into_owned();
    let (source, _) = file(&path("src/main.rs"), ".rs", |_| {
        main.replace("THIS", &program)
    })?;
    let manifest = include_str!("../../examples/nodes/rust/Cargo.toml");
    let (_, manifest) = file(&path("Cargo.toml"), ".toml", |_| {
        manifest.replace("NAME", &own)
    })?;
    Ok(Written {
        file: source,
        build: format!("cargo build --release --manifest-path {manifest} && "),
        program: manifest.replace("Cargo.toml", &program),
    })
}

/// Writes a model for the user to edit.
fn model(name: &str, ModelIn::Python: ModelIn, terminal: &Terminal) -> Result<Exit, Failure> {
    let (file, place) = file(name, ".py", |own| MODEL.replace("register.py", own))?;
    terminal.print(&format!(
        "created {file}, a model of a register; edit it, then run\n    schism check HISTORY --model {place}\n"
    ));
    Ok(Exit::Pass)
}

/// Writes what the arguments ask for: a node, a model, or a folder for testing a database.
pub(crate) fn new(args: &NewArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let named = args.name.as_deref();
    if let Some(language) = args.node {
        return node(named.unwrap_or("node"), language, terminal);
    }
    let named = named.unwrap_or_default();
    if let Some(language) = args.model {
        return model(named, language, terminal);
    }
    let at: Address = match (&args.http, &args.at) {
        (Some(url), _) => read("--http", url)?,
        (None, Some(at)) => read("--at", at)?,
        (None, None) => read("--at", "localhost:7000")?,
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
        (Some(workload), None, None) => Some((format!("{name}.py"), program(workload))),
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
    // The created program uses SQLite, which has no server. So the port is commented out.
    let unless_served = if program.is_some() { "# " } else { "" };
    let port = at.port;
    let adapter = format!("adapter: {name}\n{unless_served}port: {port}\n{how}{LAUNCH}");
    let adapter = adapter.replace("NAME", name);
    let asked = match workload {
        Some(workload) if workload.name != "register" => {
            format!(
                "workload: {}\nrun: {{ time: 30s, rate: 200/s }}\n",
                workload.name
            )
        }
        _ => REGISTER.to_owned(),
    };
    let config = format!("{CONFIG}{asked}").replace("NAME", name).replace(
        "  at: [AT]",
        &format!("  {unless_served}at: [{}]", quoted(&at.to_string())),
    );
    let file = format!("{name}.yaml");
    let failed = |e| Failure::infrastructure(format!("cannot write to {}: {e}", folder.display()));
    // The files are written to a temporary folder first, so that an invalid adapter leaves nothing behind.
    let parent = match folder.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    let made = tempfile::tempdir_in(parent).map_err(failed)?;
    let write = |name: &str, text: &str| -> std::io::Result<()> {
        let path = made.path().join(name);
        fs::create_dir_all(path.parent().unwrap_or(made.path()))?;
        fs::write(path, text)
    };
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
    // The workflow runs in the root of the repository, which is probably the parent of the new folder. So the path to schism.yaml
    // must include the new folder's name.
    let own = folder.file_name().unwrap_or_default().to_string_lossy();
    let workflow = WORKFLOW.replace("run schism.yaml", &format!("run {own}/schism.yaml"));
    write(WORKFLOW_PLACE, &workflow).map_err(failed)?;
    let readable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    fs::set_permissions(made.path(), readable).map_err(failed)?;
    fs::rename(made.keep(), folder).map_err(failed)?;
    let shown = folder.display();
    let (asks, at) = match &program {
        Some((file, _)) => (file, String::new()),
        None => (&file, format!(" --at {at}")),
    };
    terminal.print(&format!(
        "{shown}/{asks}: how schism calls {name}; edit it until this test passes:\n    \
         schism adapter test {shown}/{file}{at}\n\
         {shown}/schism.yaml: the configuration of a run; to start one:\n    cd {shown} && schism run\n\
         {shown}/{WORKFLOW_PLACE}: a workflow that starts a run every night\n"
    ));
    Ok(Exit::Pass)
}

/// Finds the workload with this name, if `schism run` supports it.
fn driven(name: &str) -> Result<&'static Spoken, Failure> {
    let workload = Spoken::named(name);
    let workload = workload.filter(|w| subject::driven().contains(&w.name));
    workload.ok_or_else(|| {
        Failure::usage(format!(
            "schism run has no workload {name:?}; available: {}",
            subject::driven().join(", ")
        ))
    })
}

/// Returns an adapter program for this workload. If `PROGRAM` serves the workload, the result works out of the box with SQLite, and
/// the user replaces SQLite with the real database. Otherwise the result has stub functions for the user to fill in.
fn program(workload: &Spoken) -> String {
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
fn unwritten(workload: &Spoken) -> String {
    let function = |f: &&str| {
        format!(
            "@of({:?})\ndef {}(sql, key, value):\n    raise Refused(\"not written yet\")\n",
            workload.name,
            f.replace('-', "_")
        )
    };
    let all: Vec<_> = workload.functions.iter().map(function).collect();
    all.join("\n\n") + "\n"
}

fn read(option: &str, text: &str) -> Result<Address, Failure> {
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

const OUTCOMES: &str = r#"outcomes:               # the defaults; any other result counts as info: the call may have taken effect
  ok: 2xx
  fail: [refused, 400, 401, 403, 405]
  info: [timeout, reset, 202, 429, 5xx]
"#;

const LAUNCH: &str = r#"# With a command that starts a node, schism can start the database itself and inject faults:
# launch:
#   command: NAME --id {node} --listen {address}:{port} --data {data} --peers {others}
"#;

const CONFIG: &str = r#"version: 1
target:
  adapter: NAME.yaml
  at: [AT]   # running nodes: schism calls them, but cannot inject faults
# Once NAME.yaml has a `launch` section, remove `at` and add:
# cluster: { lab: 5 }            # five nodes on this machine, as root; or { nodes: [db1, db2, db3] }
# faults: [partition, kill, pause]
"#;

const REGISTER: &str = r#"workloads:
  register: { keys: 16 }
run: { time: 30s, rate: 200/s }
"#;
