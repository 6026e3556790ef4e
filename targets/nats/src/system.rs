//! Runs NATS on its nodes: one server, or a cluster whose streams have replicas.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Illness, Membership, Node,
    Password, Primaries, Processes, RemoteExt, Replicas, System, Upgrades,
};
use kit::{Complaint, Login, Release, Server, Tls, Unhealthy};
use parking_lot::Mutex;

use crate::{
    Options, administration, configuration,
    connection::Access,
    health::{self, Behind, SPACE},
    monitoring::{Report, SeenStreams},
    options::Group,
    streams::Layout,
};

/// The port at which servers serve clients.
pub(crate) const PORT: u16 = 4222;

pub(crate) const HOME: &str = "/var/lib/schism-nats";
const LOG: &str = "/var/log/schism-nats.log";
const PID_FILE: &str = "/run/schism-nats.pid";
/// The time within which a server must answer.
const ANSWER: Duration = Duration::from_secs(2);

/// Sets `conf` to a configuration that the node's release accepts, or fails. `$1` is the node's directory. Some versions of the server
/// reject the setting `sync_interval` as unknown. They get a copy without it, unless the user chose a value for it (`$2`).
const CONFIGURED: &str = r#"
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
conf=$1/nats.conf
said=$(nats-server -t -c "$conf" 2>&1) || case $2$said in
  nats-server:*'unknown field "sync_interval"'*)
    conf=$1/unsynced.conf
    lines=$(sed '/^ *sync_interval:/d' "$1/nats.conf")
    [ "$lines" = "$(cat "$conf" 2>/dev/null)" ] || (umask 077 && printf '%s\n' "$lines" >"$conf")
    said=$(nats-server -t -c "$conf" 2>&1)
    ;;
  *) false ;;
esac || { printf '%s\n' "$said" >&2; exit 1; }
"#;

/// Starts a server. If its release never changes (`$3`), the choice of [`CONFIGURED`] is kept, which takes as long as a start.
fn serve() -> String {
    format!(
        r#"PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
[ "$1/chosen" -nt "$1/nats.conf" ] && read -r conf <"$1/chosen" || {{{CONFIGURED}[ -z "$3" ] || echo "$conf" >"$1/chosen"; }}
exec nats-server -c "$conf""#
    )
}

/// Creates the directory of a node, with the configuration from the standard input.
const PREPARE: &str =
    r#"umask 077 && mkdir -p "$1/data" && cat >"$1/nats.conf" && sync "$1/nats.conf" "$1""#;

/// Adds the node's release to those of the run, so that chores use only what all of them have. It follows [`CONFIGURED`].
const NOTE_VERSION: &str = r#"nats-server --version >>"$1/versions" && sync "$1/versions" "$1""#;

/// Syncs the data of a node. The server may remove files meanwhile.
const SYNC: &str = r#"find "$1/data" -exec sync -d {} + 2>/dev/null; exit 0"#;

/// NATS servers, one on each node.
pub(crate) struct Nats {
    pub(crate) nodes: Vec<Node>,
    options: Options,
    release: Release,
    pub(crate) layout: Arc<Layout>,
    /// Whether the consumer of [`health::make_witness`] was created.
    witnessed: AtomicBool,
    seen: Mutex<SeenStreams>,
    password: Password,
    pub(crate) access: Arc<Access>,
    /// The access to the system account.
    monitor: Access,
}

impl Nats {
    /// Returns the system with one server on each of these nodes, and with a new random password. Does nothing on the nodes yet.
    pub(crate) fn new(nodes: Vec<Node>, options: &Options, release: Release) -> Self {
        let password = Password::new(control::token());
        let access = |user: &str| {
            let login = Login {
                user: Some(user.to_owned()),
                password: Some(password.clone()),
                tls: Tls::Off,
            };
            let at = Server::on_each(&nodes, PORT);
            Access::new(at, login, None)
        };
        Self {
            access: Arc::new(access(configuration::USER)),
            monitor: access(configuration::MONITOR),
            options: options.clone(),
            layout: Layout::new(SPACE, options.replicas_on(nodes.len()), release.settings()).into(),
            witnessed: AtomicBool::new(false),
            seen: Mutex::default(),
            release,
            nodes,
            password,
        }
    }

    /// Returns the group whose leader counts as the leader.
    pub(crate) fn group(&self) -> Group {
        self.options.leader
    }

    /// Returns the number of replicas of each stream.
    pub(crate) fn replicas_each(&self) -> usize {
        self.layout.replicas
    }

    /// Checks that the durable consumers, and with them their streams, outlive all faults.
    async fn witness(&self, node: &Node) -> Result<(), Complaint> {
        let link = self.access.open(node).await.map_err(String::from)?;
        // A single replica may be on another node, whose damaged files would excuse the loss.
        let replicated = self.replicas_each() > 1 || self.nodes.len() == 1;
        if self.witnessed.load(Ordering::Relaxed) && replicated {
            return health::find_consumers(&link, &self.layout).await;
        }
        health::make_witness(&link, &self.layout).await?;
        self.witnessed.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Asks each server about its own state.
    fn reports(&self) -> Vec<(Node, Result<Report, String>)> {
        let ask = async |node: &Node| Report::of(&self.monitor, node).await;
        let reports = kit::ask_all(&self.nodes, ANSWER, ask);
        for report in reports.iter().flat_map(|it| &it.1) {
            self.seen.lock().note(report);
        }
        reports
    }

    /// Checks that each server runs JetStream, and then asks each whether all streams have all their replicas.
    fn healthy(&self) -> Result<(), Unhealthy> {
        let (mut reports, mut loss) = (Vec::new(), None);
        for (node, report) in self.reports() {
            let report = report.map_err(Unhealthy::at(&node))?;
            // Streams with fewer replicas may move.
            if self.replicas_each() == self.nodes.len()
                && let Some(stream) = self.seen.lock().gone(&report)
            {
                loss = Some(
                    (
                        node,
                        Complaint::loss(format!("it has lost the stream {stream}")),
                    )
                        .into(),
                );
            }
            reports.push(report);
        }
        let checked = Report::checked(&reports);
        let look = async |node: &Node| {
            health::look(&self.access.open(node).await?, &self.layout, &checked).await
        };
        let mut answers = kit::ask_all(&self.nodes, ANSWER, look).into_iter();
        let looked = answers.try_for_each(|(node, answer)| match answer {
            Ok(None) => Ok::<_, Unhealthy>(()),
            Ok(Some(Behind { server, stream })) => {
                let behind = self.nodes.iter().find(|other| other.name == server);
                Err(match behind {
                    Some(behind) => (
                        behind.clone(),
                        format!("it has not caught up with the stream {stream}"),
                    )
                        .into(),
                    None => (
                        node,
                        format!("the server {server} has not caught up with the stream {stream}"),
                    )
                        .into(),
                })
            }
            Err(why) => Err((node, why).into()),
        });
        looked.map_err(|ill| loss.unwrap_or(ill))
    }
}

impl System for Nats {
    fn name(&self) -> &str {
        "nats"
    }

    kit::versions_from!(release);

    fn server(&self) -> Option<&str> {
        self.release.is_usual().then_some("nats-server")
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        if !self.release.is_usual() {
            return Ok(());
        }
        let install = kit::install("NATS", "nats-server", &["nats-server"]);
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install))
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        self.witnessed.store(false, Ordering::Relaxed);
        *self.seen.lock() = SeenStreams::default();
        self.layout.consumers().clear();
        let check = self
            .release
            .script(
                &[CONFIGURED, NOTE_VERSION].concat(),
                [HOME, &self.options.sync_interval],
            )
            .root()
            .idempotent();
        cluster.on_all(&self.nodes, |node, remote| {
            let text = configuration::text(
                node,
                &self.nodes,
                &self.options,
                self.release.settings(),
                &self.password,
            );
            remote.run(
                &Command::script(PREPARE, [HOME])
                    .root()
                    .idempotent()
                    .stdin(text),
            )?;
            remote.run(&administration::install())?;
            // A setting that the second release refuses must not look like a failed upgrade.
            if let Some(upgrades) = self.upgrades() {
                remote.run(&upgrades.select(node, true))?;
                remote.run(&check)?;
                remote.run(&upgrades.select(node, false))?;
            }
            remote.run(&check)?;
            remote.run(&Processes::start(self, node))
        })
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.clear(cluster)
    }

    fn client_port(&self, _: &Node) -> u16 {
        PORT
    }

    control::capabilities!(processes, primaries, data_files, administration);

    fn membership(&self) -> Option<&dyn Membership> {
        // A stream with fewer replicas has no quorum without the server that leaves.
        (self.nodes.len() < 3 || self.replicas_each() >= 3).then_some(self)
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![LOG.to_owned()]
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        self.check_health(cluster, within)
            .map_err(Illness::into_error)
    }

    fn check_health(&self, cluster: &Cluster, within: Duration) -> Result<(), Illness> {
        let runs = || kit::all_run(cluster, self, &self.nodes);
        let is_new = !self.witnessed.load(Ordering::Relaxed);
        let healthy = || {
            self.healthy()?;
            let witness = async |node: &Node| self.witness(node).await;
            let mut answers = kit::ask_all(&self.nodes[..1], ANSWER, witness).into_iter();
            answers
                .try_for_each(|(node, answer)| answer.map_err(|why| Unhealthy::from((node, why))))
        };
        kit::check_health("NATS", LOG, within, healthy, runs)?;
        // A server that syncs late may lose the new consumer in a power failure, by design.
        let sync = Command::script(SYNC, [HOME]).root().idempotent();
        match is_new {
            true => Ok(cluster.on_all(&self.nodes, |_, remote| remote.run(&sync))?),
            false => Ok(()),
        }
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        (self.replicas_each() > 1).then_some(self)
    }

    fn catalogues(&self, _: &Cluster) -> Option<Result<Vec<Digest>, Error>> {
        self.replicas()?;
        let has_all = self.replicas_each() == self.nodes.len();
        let ask = async |node: &Node| Report::ask(&self.monitor, node, true).await;
        let reports = kit::ask_all(&self.nodes, ANSWER, ask).into_iter();
        let reports = Vec::from_iter(reports.filter_map(|(node, it)| Some((node, it.ok()?))));
        let mut checked = Report::checked(reports.iter().map(|it| &it.1));
        // A server that has missed a deletion may keep the stream for half a minute.
        if !checked.is_empty() {
            let ask = async |node: &Node| {
                let link = self.access.open(node).await?;
                link.streams().await.map_err(|ended| ended.text)
            };
            let mut answers = kit::ask_all(&self.nodes, ANSWER, ask).into_iter();
            let names = answers.find_map(|it| it.1.ok()).unwrap_or_default();
            checked.retain(|it| names.contains(it));
        }
        let each = reports
            .iter()
            .flat_map(|(node, it)| it.catalogue(node, has_all, &checked));
        Some(Ok(each.collect()))
    }
}

impl Replicas for Nats {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        let reports = self.reports().into_iter();
        let digests = reports.filter_map(|(node, report)| Some(report.ok()?.digests(&node)));
        Ok(digests.flatten().collect())
    }
}

impl Daemons for Nats {
    fn daemon(&self, _: &Node) -> Daemon {
        let stays = self.upgrades().map_or("stays", |_| "");
        let run = Command::script(&serve(), [HOME, &self.options.sync_interval, stays]);
        Daemon {
            argv: self.release.daemon(run.argv),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Nats {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/data")]
    }
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/nats.conf")]
    }
}

impl Primaries for Nats {
    /// Returns the leader of the stream that the clients use. If the servers disagree, returns the leader that most servers report.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        if self.nodes.len() == 1 {
            return Ok(self.nodes.clone());
        }
        if self.group() == Group::Stream {
            let said = kit::ask_all(&self.nodes, ANSWER, async |node| {
                Report::of(&self.monitor, node).await
            });
            let said = Vec::from_iter(
                said.into_iter()
                    .filter_map(|(node, it)| Some((node, it.ok()?.stream_leader()?))),
            );
            let used = said.iter().map(|(_, it)| &it.0).min();
            let leaders = said.iter().filter(|(node, (stream, leader))| {
                Some(stream) == used && leader.as_ref() == Some(&node.name)
            });
            return Ok(leaders.map(|it| it.0.clone()).collect());
        }
        let ask = async |node: &Node| match self.group() {
            Group::Metadata => Report::of(&self.monitor, node).await?.leader(),
            group => health::leader(&self.access.open(node).await?, group == Group::Consumer).await,
        };
        let named = kit::ask_all(&self.nodes, ANSWER, ask);
        let named: Vec<String> = named
            .into_iter()
            .filter_map(|(_, name)| name.ok())
            .collect();
        Ok(kit::most_named(&self.nodes, &named, |name, node| {
            *name == node.name
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_command_has_the_password_in_it() {
        let node = Node::new("n1", "10.77.0.1");
        let nats = Nats::new(
            vec![node],
            &Options::default(),
            Release::usual(&crate::software::NATS),
        );
        let words = nats.daemon(&nats.nodes[0]).argv.join(" ");
        assert!(!words.contains(nats.password.reveal()));
    }
}
