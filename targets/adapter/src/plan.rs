//! Fills in an adapter's file for one node. This is done before anything is deployed, so no template can fail during a run.

use std::{collections::BTreeMap, time::Duration};

use control::{Chore, Command, Daemon, Node};
use kit::Release;

use crate::{
    AdapterFile, Launch, health,
    jinja::{Scope, Script},
    launch::{self, Site},
    operations::{Changes, JOINED, Member},
    primary::Asking,
    shipment::Shipment,
};

/// The time limit for a step of `setup`, which may install packages.
const SETUP: Duration = Duration::from_secs(300);
/// The time limit for a script that only asks.
const ASKING: Duration = Duration::from_secs(5);
/// The time limit for a node to say whether it is the leader. Faults wait for the answers of all nodes.
const CLAIM: Duration = Duration::from_secs(2);
/// Runs the command line `$2` if the file `$1` exists, and otherwise `$3`.
const EITHER: &str = r#"if [ -e "$1" ]; then eval "exec $2"; else eval "exec $3"; fi"#;

/// Everything that schism can do on one node.
#[derive(Debug, Clone)]
pub(crate) struct Plan {
    /// The user's command, without what schism puts around it.
    pub(crate) command: Vec<String>,
    pub(crate) daemon: Daemon,
    pub(crate) data: String,
    pub(crate) shipment: Shipment,
    /// The command that creates the volumes of an image.
    pub(crate) create: Option<Command>,
    pub(crate) setup: Vec<Command>,
    pub(crate) bootstrap: Vec<Command>,
    pub(crate) healthy: Option<Command>,
    /// The logs besides that of the daemon.
    pub(crate) logs: Vec<String>,
    /// A command that succeeds if the node leads.
    pub(crate) leads: Option<Command>,
    /// The commands that hand the leadership to the nodes of these names.
    pub(crate) moves: BTreeMap<String, Command>,
    pub(crate) chores: Vec<Chore>,
    pub(crate) changes: Option<Changes>,
    pub(crate) digest: Option<Command>,
}

impl Plan {
    pub(crate) fn of(
        file: &AdapterFile,
        (launch, release): (&Launch, &Release),
        node: &Node,
        nodes: &[Node],
    ) -> Result<Self, String> {
        let home = launch::home(&file.name);
        let data = format!("{home}/data");
        let site = Site {
            node,
            nodes,
            ports: (file.port, file.port.wrapping_add(1)),
            home: &home,
            data: &data,
        };
        let scope = launch.scope(site);
        let joining = scope.with("joining", true);
        let script_in = |scope: &Scope, key: &str, script: &Script| {
            let text = script
                .0
                .fill(scope)
                .map_err(|why| format!("{key}: {why}"))?;
            let text = format!("set -e\ncd {home}\n{text}");
            Ok::<_, String>(release.script(&text, [""; 0]).root())
        };
        let script = |key: &str, script: &Script| script_in(&scope, key, script);
        let asks = |key: &str, it: &Script, time| {
            Ok::<_, String>(script(key, it)?.idempotent().deadline(time))
        };
        let setup = |scope: &Scope| -> Result<Vec<Command>, String> {
            let step = |step| Ok(script_in(scope, "launch.setup", step)?.deadline(SETUP));
            launch.setup.iter().map(step).collect()
        };
        let start = |scope: &Scope| match launch.container(scope, &data)? {
            Some(container) => Ok(container.start()),
            None => launch.in_environment(launch.command(scope)?, scope),
        };
        let create = launch.container(&scope, &data)?;
        let create = create.map(|it| release.script(r#"exec "$@""#, it.create()).root());

        let command = launch.command(&scope)?;
        let (mut argv, later) = (start(&scope)?, start(&joining)?);
        if later != argv {
            let line = |words| control::quote(words).map_err(|e| e.to_string());
            let args = [JOINED.to_owned(), line(&later)?, line(&argv)?];
            argv = Command::script(EITHER, args).argv;
        }
        let daemon = Daemon {
            argv: release.daemon(argv),
            directory: home.clone(),
            log: format!("/var/log/schism-{}.log", file.name),
            pid_file: format!("/run/schism-{}.pid", file.name),
        };

        let mut logs: Vec<String> = Vec::new();
        for log in &launch.logs {
            let path = log
                .0
                .fill(&scope)
                .map_err(|why| format!("launch.logs: {why}"))?;
            let path = std::path::Path::new(&home).join(path);
            // A run keeps each log under its name alone.
            let is_namesake =
                |other: &String| std::path::Path::new(other).file_name() == path.file_name();
            if let Some(other) = logs.iter().find(|other| is_namesake(other)) {
                return Err(format!(
                    "launch.logs: {other} and {} have the same name",
                    path.display()
                ));
            }
            logs.push(path.display().to_string());
        }
        let operations = &file.operations;
        let mut moves = BTreeMap::new();
        for (to, moving) in nodes
            .iter()
            .filter_map(|to| Some((to, operations.move_leader.as_ref()?)))
        {
            let scope = scope.with("to", site.described(to));
            moves.insert(to.name.clone(), script_in(&scope, "move_leader", moving)?);
        }
        let mut chores = Vec::new();
        for (name, chore) in &operations.chores {
            let key = format!("chores.{name}");
            chores.push(Chore {
                name: name.clone(),
                run: script(&key, &chore.run)?
                    .telling(&chore.run.0.fill(&scope).unwrap_or_default()),
                look: asks(&key, &chore.look, ASKING)?,
            });
        }
        let member = Member {
            node,
            nodes,
            daemon: &daemon,
            data: &data,
            setup: &Vec::from_iter(create.iter().cloned().chain(setup(&joining)?)),
        };
        let changes = operations.membership.as_ref();
        let changes = changes.map(|it| it.changes(&member, &script)).transpose()?;
        let digest = file.health.digest.as_ref();
        let digest = digest.map(|it| it.words(&scope, &home)).transpose()?;
        let healthy = launch.healthy.as_ref();
        let bootstrap = launch.bootstrap.iter();
        Ok(Self {
            shipment: launch.files.fill(&file.dir, &scope)?,
            create,
            setup: setup(&scope)?,
            bootstrap: bootstrap
                .map(|step| script("launch.bootstrap", step))
                .collect::<Result<_, _>>()?,
            healthy: healthy
                .map(|it| asks("launch.healthy", it, ASKING))
                .transpose()?,
            leads: match file.primary.as_ref().map(|primary| &primary.0) {
                Some(Asking::Command(it)) => Some(asks("primary.command", it, CLAIM)?),
                Some(Asking::Http { .. }) | None => None,
            },
            digest: digest
                .map(|words| health::limited(release.script(health::WITHIN, words).root())),
            command,
            daemon,
            data: data.clone(),
            logs,
            moves,
            chores,
            changes,
        })
    }
}
