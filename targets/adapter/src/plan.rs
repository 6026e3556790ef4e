//! Fills in an adapter's file for one node. This is done before anything is deployed, so no template can fail during a run.

use std::{collections::BTreeMap, time::Duration};

use control::{Chore, Command, Daemon, Layout, Node};
use kit::Release;

use crate::{
    AdapterFile, health,
    jinja::{Scope, Script},
    launch::{self, Site},
    logs::Logs,
    operations::{Changes, JOINED, Member},
    primary::Asking,
    roles::Mistake,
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

/// Makes the files in the data folder `$1` and in the home `$2` durable. The simulated disk sees only the syncs of single files.
const SYNC: &str = r#"find "$1" \( -type f -o -type d \) -exec sync -- {} + && sync -f "$2""#;

/// The names in errors of the two keys that are filled in for a node, but are not those of its role.
const FORMING: &str = "the shared launch.bootstrap";
const OWNER: &str = "owner";

/// Returns the nodes to which a chore of `from` can go: the others of a role or group. Among several groups, it leaves its own.
fn destinations(layout: &Layout, to: Option<&str>, from: &Node, nodes: &[Node]) -> Vec<Node> {
    let mut nodes = Vec::from_iter(nodes.iter().filter(|it| *it != from).cloned());
    if let Some(own) = layout.group_of(&from.name) {
        let groups = layout.named(to.unwrap_or(&own.role));
        nodes.retain(|node| {
            groups
                .iter()
                .any(|it| it.has(&node.name) && (*it != own || groups.len() == 1))
        });
    }
    nodes
}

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
    /// The command that makes durable what those have written.
    pub(crate) sync: Option<Command>,
    /// The steps that form the node's group, if it is the first of it.
    pub(crate) bootstrap: Vec<Command>,
    pub(crate) started: Vec<Command>,
    /// The steps that join the groups, if it is the first of all nodes.
    pub(crate) forming: Vec<Command>,
    pub(crate) port: u16,
    /// Its address, with the port if others share the address.
    pub(crate) known_as: String,
    pub(crate) primary: Option<Asking>,
    pub(crate) owner: Option<Command>,
    pub(crate) healthy: Option<Command>,
    /// The logs besides that of the daemon.
    pub(crate) logs: Logs,
    /// A command that succeeds if the node leads.
    pub(crate) leads: Option<Command>,
    /// The commands that hand the leadership to the nodes of these names.
    pub(crate) moves: BTreeMap<String, Command>,
    pub(crate) chores: Vec<Chore>,
    /// The chores that have an undo, also those with other destinations, each with its undo.
    pub(crate) undos: Vec<(Chore, Command)>,
    /// The chores with a destination, by their names and that node's.
    pub(crate) chores_to: BTreeMap<(String, String), Chore>,
    pub(crate) changes: Option<Changes>,
    pub(crate) digest: Option<Command>,
    pub(crate) catalogue: Option<Command>,
}

impl Plan {
    /// Fills in a file with roles for nodes that do not exist, so that a wrong name in a template is found with its line.
    pub(crate) fn try_roles(file: &AdapterFile) -> Result<(), Mistake> {
        let (layout, Some(release)) = (file.layout(), file.release()) else {
            return Ok(());
        };
        let nodes = Vec::from_iter(layout.nodes().iter().map(|it| Node::new(it, it)));
        layout.groups().iter().try_for_each(|group| {
            let Err(why) = Self::of(file, release, &group.among(&nodes)[0], &nodes) else {
                return Ok(());
            };
            let (key, rest) = why.split_once(": ").unwrap_or(("", &why));
            let keys = match key {
                FORMING => vec!["launch", "bootstrap"],
                OWNER => vec![OWNER],
                _ => ["roles", &group.role]
                    .into_iter()
                    .chain(key.split('.'))
                    .collect(),
            };
            Err((
                keys.into_iter().map(str::to_owned).collect(),
                rest.to_owned(),
            ))
        })
    }

    pub(crate) fn of(
        file: &AdapterFile,
        release: &Release,
        node: &Node,
        nodes: &[Node],
    ) -> Result<Self, String> {
        let (file, layout, ports) = (&file.for_node(node), file.layout(), file.ports(nodes));
        let launch = file.launch.as_ref().ok_or("`launch` is missing")?;
        let has_company = |node: &Node| {
            !layout.is_empty()
                && nodes
                    .iter()
                    .any(|it| it != node && it.address == node.address)
        };
        let name = if has_company(node) {
            format!("{}-{node}", file.name)
        } else {
            file.name.clone()
        };
        let home = launch::home(&name);
        let data = format!("{home}/data");
        let site = Site {
            node,
            nodes,
            ports: (file.port, file.port.wrapping_add(1)),
            roles: (!layout.is_empty()).then_some((&layout, &ports)),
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

        let sync = Command::script(SYNC, [&data, &home]).root().idempotent();
        let sync = (create.is_some() || !launch.setup.is_empty()).then(|| sync.deadline(SETUP));

        let command = launch.command(&scope)?;
        for words in [&command, &launch.command(&joining)?] {
            files::secrets::refuse_arguments(words).map_err(|why| {
                format!("launch.command: {why}; pass it in `launch.env` or `launch.files`")
            })?;
        }
        let (mut argv, later) = (start(&scope)?, start(&joining)?);
        if later != argv {
            let line = |words| control::quote(words).map_err(|e| e.to_string());
            let args = [JOINED.to_owned(), line(&later)?, line(&argv)?];
            argv = Command::script(EITHER, args).argv;
        }
        let daemon = Daemon {
            argv: release.daemon(argv),
            directory: home.clone(),
            log: format!("/var/log/schism-{name}.log"),
            pid_file: format!("/run/schism-{name}.pid"),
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
        let (mut moves, mates) = (BTreeMap::new(), site.mates(node));
        for (to, moving) in mates
            .iter()
            .filter_map(|to| Some((to, operations.move_leader.as_ref()?)))
        {
            let scope = scope.with("to", site.described(to));
            moves.insert(to.name.clone(), script_in(&scope, "move_leader", moving)?);
        }
        let (mut chores, mut chores_to, mut undos) = (Vec::new(), BTreeMap::new(), Vec::new());
        for (name, chore) in &operations.chores {
            let key = format!("chores.{name}");
            let mut filled = |scope: &Scope| {
                let text = |it: &Script| it.0.fill(scope).unwrap_or_default();
                let undo = chore
                    .undo
                    .as_ref()
                    .map(|it| format!("\n# To undo it:\n{}", text(it)));
                let filled = Chore {
                    name: name.clone(),
                    run: script_in(scope, &key, &chore.run)?
                        .telling(&(text(&chore.run) + &undo.unwrap_or_default())),
                    look: script_in(scope, &key, &chore.look)?
                        .idempotent()
                        .deadline(ASKING),
                };
                if let Some(undo) = &chore.undo {
                    undos.push((
                        filled.clone(),
                        script_in(scope, &format!("{key}.undo"), undo)?,
                    ));
                }
                Ok::<_, String>(filled)
            };
            if chore.to.is_some() && (layout.is_empty() || !chore.run.0.has("to")) {
                return Err(format!(
                    "{key}.to: it needs `roles`, and a `run` that uses the variable `to`"
                ));
            }
            if !chore.run.0.has("to") {
                chores.push(filled(&scope)?);
                continue;
            }
            for (at, to) in destinations(&layout, chore.to.as_deref(), node, nodes)
                .iter()
                .enumerate()
            {
                let chore = filled(&scope.with("to", site.described(to)))?;
                chores.extend((at == 0).then(|| chore.clone()));
                chores_to.insert((name.clone(), to.name.clone()), chore);
            }
        }
        let steps = |scope: &Scope, key: &str, all: &[Script]| {
            all.iter()
                .map(|it| script_in(scope, key, it))
                .collect::<Result<Vec<_>, _>>()
        };
        let known_as = |it: &Node| {
            if has_company(it) {
                format!("{}:{}", it.address, ports[&it.name])
            } else {
                it.address.clone()
            }
        };
        let member = Member {
            node,
            nodes: &mates,
            known_as: &known_as,
            started: &steps(&joining, "launch.started", &launch.started)?,
            daemon: &daemon,
            data: &data,
            setup: &Vec::from_iter(
                create
                    .iter()
                    .cloned()
                    .chain(setup(&joining)?)
                    .chain(sync.clone()),
            ),
        };
        let changes = operations.membership.as_ref();
        let changes = changes.map(|it| it.changes(&member, &script)).transpose()?;
        let digesting = |key: &str, command: &Option<health::DigestCommand>| {
            let words = command.as_ref().map(|it| it.words(key, &scope, &home));
            let limited = |words| health::limited(release.script(health::WITHIN, words).root());
            words.transpose().map(|it| it.map(limited))
        };
        let digest = digesting("digest", &file.health.digest)?;
        let catalogue = digesting("catalogue", &file.health.catalogue)?;
        let healthy = launch.healthy.as_ref();
        Ok(Self {
            shipment: launch.files.fill(&file.dir, &scope)?,
            create,
            setup: setup(&scope)?,
            sync,
            bootstrap: steps(
                &scope,
                "launch.bootstrap",
                if mates[0] == *node {
                    &launch.bootstrap
                } else {
                    &[]
                },
            )?,
            forming: steps(
                &scope,
                FORMING,
                if nodes[0] == *node {
                    &file.roles.bootstrap
                } else {
                    &[]
                },
            )?,
            started: steps(&scope, "launch.started", &launch.started)?,
            owner: file
                .owner
                .as_ref()
                .filter(|_| layout.serves_clients(&node.name))
                .map(|it| asks(OWNER, it, ASKING))
                .transpose()?,
            port: ports[&node.name],
            known_as: known_as(node),
            primary: file.primary.clone().map(|it| it.0),
            chores_to,
            undos,
            healthy: healthy
                .map(|it| asks("launch.healthy", it, ASKING))
                .transpose()?,
            leads: match file.primary.as_ref().map(|primary| &primary.0) {
                Some(Asking::Command(it)) => Some(asks("primary.command", it, CLAIM)?),
                Some(Asking::Http { .. }) | None => None,
            },
            digest,
            catalogue,
            command,
            daemon,
            data: data.clone(),
            logs: Logs::new(logs, &home),
            moves,
            chores,
            changes,
        })
    }
}
