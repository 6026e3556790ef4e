//! The GitHub workflow that `schism new` writes: where it goes, where it gets schism from, and how it gets the database going.

use std::{
    fs,
    io::{self, Write as _},
    net::IpAddr,
    path::{Path, PathBuf},
};

use adapter::Address;
use args::NewArgs;
use exit::Failure;

use super::{origin, quoted};

/// The workflow for a database `mydb`. The next constants are the parts of it that are replaced.
const TEMPLATE: &str = include_str!("../../../../../examples/ci/github.yml");
const FOLDER: &str = "FOLDER: \"mydb\"";
const SOURCE: &str = "${{ vars.GET_SCHISM_FROM }}";
/// The end of the settings, for a workflow that starts containers.
const ALLOWING: &str = "
  # This job starts the containers for itself, so schism may choose faults for them.
  SCHISM_CLUSTER__ALLOW_FAULTS: \"true\"
jobs:
";
const ADAPTER_STEP: &str = "      - name: test the adapter
        working-directory: ${{ env.FOLDER }}
        run: |
";
const ADAPTER_TEST: &str = "          exec bash as-root.bash schism adapter test mydb.yaml";
const NO_DATABASE: &str = "          \
    echo \"::error::this step of the workflow does not build or start the database yet\"\n          exit 1\n";

/// The names and the texts of the scripts with which the workflow gets schism and runs it.
pub(super) const SCRIPTS: [(&str, &str); 2] = [
    (
        "install-schism.sh",
        include_str!("../../../../../packaging/install.sh"),
    ),
    (
        "as-root.bash",
        include_str!("../../../../../packaging/as-root.bash"),
    ),
];

/// The workflow for a new folder.
pub(super) struct Workflow {
    name: String,
    /// The root of the user's repository, in which the steps run.
    root: PathBuf,
    /// The path of the new folder within the repository.
    folder: PathBuf,
    /// The paths of the Compose files within the repository.
    compose: Vec<PathBuf>,
    /// Whether the workflow starts their containers.
    starts_containers: bool,
    source: Option<String>,
    /// The commands that build or start the database. `None` if it needs some, but they are not known.
    database: Option<String>,
    /// The lines with which it tests the adapter. `None` for a built-in client, and for containers, whose addresses only a run finds.
    adapter_test: Option<String>,
}

impl Workflow {
    /// Plans the workflow for the folder `name` in `parent`. `at` is the address of the database, if it has a server.
    pub(super) fn new(
        args: &NewArgs,
        parent: &Path,
        name: &str,
        at: Option<&Address>,
    ) -> Result<Self, Failure> {
        let parent = fs::canonicalize(parent).map_err(|e| {
            Failure::infrastructure(format!("cannot write to {}: {e}", parent.display()))
        })?;
        let root = parent.ancestors().find(|it| it.join(".git").exists());
        let root = root.unwrap_or(&parent).to_owned();
        let compose = nodes::containers::compose_files(&args.compose)?;
        let compose = compose
            .iter()
            .map(|it| within(&root, "--compose", it))
            .collect::<Result<Vec<_>, _>>()?;
        let source = args
            .schism_from
            .clone()
            .or_else(origin::known)
            .or_else(origin::ask);
        let source = source.map(|it| self::source(&root, &it)).transpose()?;
        let mut commands = Vec::from_iter(args.setup.clone());
        let files = String::from_iter(compose.iter().map(|file| {
            let file = file.to_string_lossy();
            format!(
                " --file {}",
                shlex::try_quote(&file).expect("a path has no NUL")
            )
        }));
        commands.extend((!files.is_empty()).then(|| match args.lab {
            Some(_) => format!("docker compose{files} build"),
            None => format!("docker compose{files} up --detach --build"),
        }));
        if commands.is_empty() && args.launch.is_none() && !at.is_some_and(is_here) {
            commands.push("echo 'nothing to build or start'".to_owned());
        }
        let folder = parent.strip_prefix(&root).unwrap_or(&parent).join(name);
        let adapter_test = match (&args.launch, at) {
            _ if args.client.is_some() || !compose.is_empty() => None,
            (Some(_), _) => Some(format!("{ADAPTER_TEST} --lab {}", args.lab.unwrap_or(3))),
            (None, Some(at)) => shlex::try_quote(&at.to_string())
                .ok()
                .map(|it| format!("{}{ADAPTER_TEST} --at {it}", awaiting(at))),
            (None, None) => Some(ADAPTER_TEST.to_owned()),
        };
        Ok(Self {
            adapter_test,
            name: name.to_owned(),
            database: (!commands.is_empty()).then(|| commands.join("\n")),
            root,
            folder,
            starts_containers: !compose.is_empty() && args.lab.is_none(),
            compose,
            source,
        })
    }

    /// Returns the path of the workflow's file.
    pub(super) fn path(&self) -> PathBuf {
        let file = format!(".github/workflows/schism-{}.yml", self.name);
        self.root.join(file)
    }

    /// Returns the value of `cluster.compose`, as seen from the new folder.
    pub(super) fn compose(&self) -> Option<String> {
        let up = PathBuf::from_iter(self.folder.iter().map(|_| ".."));
        let mut all = Vec::from_iter(
            self.compose
                .iter()
                .map(|it| quoted(&up.join(it).to_string_lossy())),
        );
        match all.len() {
            0 | 1 => all.pop(),
            _ => Some(format!("[{}]", all.join(", "))),
        }
    }

    /// Writes the file, unless it exists.
    pub(super) fn write(&self) -> Result<(), Failure> {
        let path = self.path();
        let made = path.parent().map_or(Ok(()), fs::create_dir_all);
        let file = made.and_then(|()| fs::File::create_new(&path));
        let written = file.and_then(|mut file| file.write_all(self.text().as_bytes()));
        written.map_err(|e| match e.kind() {
            io::ErrorKind::AlreadyExists => Failure::usage(format!(
                "{} already exists; nothing was written",
                path.display()
            )),
            _ => Failure::infrastructure(format!("cannot write {}: {e}", path.display())),
        })
    }

    fn text(&self) -> String {
        let folder = format!("FOLDER: {}", quoted(&self.folder.to_string_lossy()));
        let test = self.adapter_test.iter();
        let test = String::from_iter(test.map(|lines| format!("{ADAPTER_STEP}{lines}\n")));
        let template = TEMPLATE.replace(&format!("{ADAPTER_STEP}{ADAPTER_TEST}\n"), &test);
        let lines = template.lines().filter(|it| !it.contains("`schism new`"));
        let named = |line: &str| match line.contains(FOLDER) {
            true => line.replace(FOLDER, &folder) + "\n",
            false => line.replace("mydb", &self.name) + "\n",
        };
        let mut text = String::from_iter(lines.map(named));
        if let Some(source) = &self.source {
            text = text.replace(SOURCE, &quoted(source));
        }
        if self.starts_containers {
            text = text.replacen("\njobs:\n", ALLOWING, 1);
        }
        if let Some(commands) = &self.database {
            let lines = commands.trim().lines();
            let lines = lines.map(|line| format!("          {line}\n"));
            text = text.replace(NO_DATABASE, &String::from_iter(lines));
        }
        text
    }

    /// Tells the user where the workflow is, and what it still lacks.
    pub(super) fn report(&self) -> String {
        let (path, name) = (self.path(), &self.name);
        let here = std::env::current_dir().unwrap_or_default();
        let path = path.strip_prefix(here).unwrap_or(&path).display();
        let mut text = format!("{path}: a workflow that runs and hunts every night\n");
        text.push_str(&match &self.source {
            Some(source) => format!("    it gets schism from {source}\n"),
            None => "    TO DO: it does not know where to get schism. Set GET_SCHISM_FROM, in the file or as a variable of your\n    \
                     repository, to the URL of schism's repository (--schism-from does that)\n"
                .to_owned(),
        });
        if self.database.is_none() {
            text.push_str(&format!(
                "    TO DO: it does not know how to get {name} going. Fill in its step \"build or start the database\"\n    \
                 (--setup or --compose does that)\n"
            ));
        }
        text
    }
}

/// Returns a line that waits up to a minute for a server which the job has started in the background.
fn awaiting(at: &Address) -> String {
    let (host, port) = (at.host.trim_matches(['[', ']']), at.port);
    String::from_iter(is_here(at).then(|| {
        format!("          for _ in $(seq 60); do (: </dev/tcp/{host}/{port}) 2>/dev/null && break; sleep 1; done\n")
    }))
}

/// Returns whether an address is on the machine that uses it.
fn is_here(at: &Address) -> bool {
    let ip = at.host.trim_matches(['[', ']']).parse::<IpAddr>();
    at.host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback() || ip.is_unspecified())
}

/// Returns the path of a file within the repository. The workflow has no other files.
fn within(root: &Path, flag: &str, file: &Path) -> Result<PathBuf, Failure> {
    let bad = |why: &str| Failure::usage(format!("{flag}: {} {why}", file.display()));
    let real = fs::canonicalize(file).ok().filter(|it| it.is_file());
    let real = real.ok_or_else(|| bad("is not a file"))?;
    let inside = real.strip_prefix(root).map(Path::to_owned);
    inside.map_err(|_| {
        bad(&format!(
            "is outside of {}, so the workflow would not have it",
            root.display()
        ))
    })
}

/// Checks the place from which the workflow gets schism, and returns it as the installer takes it.
fn source(root: &Path, said: &str) -> Result<String, Failure> {
    let Some((scheme, rest)) = said.split_once("://") else {
        let file = within(root, "--schism-from", Path::new(said));
        return file
            .map(|it| it.to_string_lossy().into_owned())
            .map_err(|e| {
                let hint = "name the URL of schism's repository, or the program in your repository";
                Failure::usage(format!("{}; {hint}", e.message))
            });
    };
    let host = rest.split('/').next().unwrap_or_default();
    let why = if !["https", "http", "file"].contains(&scheme) || rest.is_empty() {
        "the URL must begin with https://, http:// or file://, and name a repository"
    } else if host.contains('@') {
        "the URL has a login, which would be committed with the workflow"
    } else if said.contains(char::is_whitespace) {
        "the URL contains a space"
    } else {
        return Ok(said.to_owned());
    };
    Err(Failure::usage(format!("--schism-from: {why}")))
}
