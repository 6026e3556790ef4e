//! Runs NATS on its nodes: one server, or a cluster whose streams have replicas.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Excuse, Node, Password, Primaries,
    Processes, RemoteExt, Replicas, System,
};
use kit::{Login, Server, Tls, Unhealthy};

use crate::{
    Options, caveats, configuration,
    connection::Access,
    health::{self, Behind},
    monitoring::Report,
};

/// The port at which servers serve clients.
pub const PORT: u16 = 4222;

const HOME: &str = "/var/lib/schism-nats";
const LOG: &str = "/var/log/schism-nats.log";
const PID_FILE: &str = "/run/schism-nats.pid";
/// The time within which a server must answer.
const ANSWER: Duration = Duration::from_secs(2);

/// Defines the shell function `program`, which sets `server` to the path of `nats-server`. Its argument is the directory from
/// the option `binaries`. If the argument is empty, the function looks for the distribution's `nats-server` in `PATH`.
const PROGRAM: &str = r#"
program() {
  PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
  if [ -z "$1" ]; then server=$(command -v nats-server); return; fi
  for server in "$1/bin/nats-server" "$1/nats-server"; do [ -x "$server" ] && return 0; done
  echo "there is no $1/nats-server on this node" >&2
  return 1
}
"#;

/// Creates the directory of a node. The script reads the configuration from its standard input, and checks it with
/// `nats-server -t`. Some versions of the server reject the setting `sync_interval` as unknown. In that case the script removes
/// the setting, unless the user chose a value for it (`$3`).
const PREPARE: &str = r#"
program "$1" && umask 077 && mkdir -p "$2/data" && cat >"$2/nats.conf" || exit 1
said=$("$server" -t -c "$2/nats.conf" 2>&1) && exit 0
case $3$said in
  nats-server:*'unknown field "sync_interval"'*)
    sed -i '/^ *sync_interval:/d' "$2/nats.conf"
    said=$("$server" -t -c "$2/nats.conf" 2>&1) && exit 0
    ;;
esac
printf '%s\n' "$said" >&2
exit 1
"#;

const RUN: &str = r#"program "$1" && exec "$server" -c "$2/nats.conf""#;

/// NATS servers, one on each node.
pub struct Nats {
    nodes: Vec<Node>,
    options: Options,
    password: Password,
    pub(crate) access: Arc<Access>,
    /// The access to the system account.
    monitor: Access,
}

impl Nats {
    /// Returns the system with one server on each of these nodes, and with a new random password. Does nothing on the nodes yet.
    pub fn new(nodes: Vec<Node>, options: &Options) -> Self {
        let password = Password::new(format!("{:032x}", rand::random::<u128>()));
        let access = |user: &str| {
            let login = Login {
                user: Some(user.to_owned()),
                password: Some(password.clone()),
                tls: Tls::Off,
            };
            let at = Server::on_each(&nodes, PORT);
            Access::new(at, login)
        };
        Self {
            access: Arc::new(access(configuration::USER)),
            monitor: access(configuration::MONITOR),
            options: options.clone(),
            nodes,
            password,
        }
    }

    /// Creates a command from a script that may call the shell function `program`.
    fn script(script: &str, args: &[&str]) -> Command {
        let args = args.iter().map(|&arg| arg.to_owned());
        Command::script(&format!("{PROGRAM}{script}"), args)
            .root()
            .idempotent()
    }

    /// Asks each server about its own state.
    fn reports(&self) -> Vec<(Node, Result<Report, String>)> {
        let ask = async |node: &Node| Report::of(&self.monitor, node).await;
        kit::ask_all(&self.nodes, ANSWER, ask)
    }

    /// Checks that each server runs JetStream, and then asks each whether all streams have all their replicas.
    fn healthy(&self) -> Result<(), Unhealthy> {
        for (node, report) in self.reports() {
            report.map_err(Unhealthy::at(&node))?;
        }
        let replicas = self.options.replicas_on(self.nodes.len());
        let look = async |node: &Node| health::look(&self.access.open(node).await?, replicas).await;
        let mut answers = kit::ask_all(&self.nodes, ANSWER, look).into_iter();
        answers.try_for_each(|(node, answer)| match answer {
            Ok(None) => Ok(()),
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
        })
    }
}

impl System for Nats {
    kit::one_server_each!(PORT, LOG, Primaries);

    fn name(&self) -> &str {
        "nats"
    }

    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        let ask = r#"program "$1" && "$server" --version"#;
        let ask = Self::script(ask, &[&self.options.binaries]);
        let said = cluster.remote(&self.nodes[0].name).run(&ask)?.text();
        Ok(said.trim().trim_start_matches("nats-server: v").to_owned())
    }

    fn server(&self) -> Option<&str> {
        self.options.binaries.is_empty().then_some("nats-server")
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let install = match &self.options.binaries[..] {
            "" => kit::install("NATS", "nats-server", &["nats-server"]),
            directory => Self::script(r#"program "$1""#, &[directory]),
        };
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install))
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        let data = format!("{HOME}/data");
        cluster.on_all(&self.nodes, |node, remote| {
            let Options {
                binaries,
                sync_interval,
                ..
            } = &self.options;
            let prepare = Self::script(PREPARE, &[binaries, HOME, sync_interval]);
            let text = configuration::text(node, &self.nodes, &self.options, &self.password, &data);
            remote.run(&prepare.stdin(text))?;
            remote.run(&Processes::start(self, node))
        })
    }

    /// Returns the time that a recovery may take. The followers need four to nine seconds to notice that there is no leader.
    fn recovers_within(&self) -> Duration {
        Duration::from_secs(if self.nodes.len() > 1 { 30 } else { 10 })
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::await_all_healthy("NATS", LOG, within, || self.healthy(), runs)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        (self.options.replicas_on(self.nodes.len()) > 1).then_some(self)
    }

    fn excuses(&self) -> Vec<Excuse> {
        caveats::excuses()
    }

    fn leads(&self) -> Vec<String> {
        caveats::leads()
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
        Daemon {
            argv: Self::script(RUN, &[&self.options.binaries, HOME]).argv,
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
}

impl Primaries for Nats {
    /// Returns the leader of the stream that the clients use. If the servers disagree, returns the leader that most servers report.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        if self.nodes.len() == 1 {
            return Ok(self.nodes.clone());
        }
        let ask = async |node: &Node| health::leader(&self.access.open(node).await?).await;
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
        let nats = Nats::new(vec![node], &Options::default());
        let words = nats.daemon(&nats.nodes[0]).argv.join(" ");
        assert!(!words.contains(nats.password.reveal()));
    }
}
