//! Runs a private Ethereum chain, with geth on each node. The nodes take turns to seal (create and sign) blocks. Each node has the
//! whole chain.

use std::{
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Node, Processes, RemoteExt as _,
    Replicas, System,
};
use kit::Server;

use crate::{
    Accounts, Options,
    access::Access,
    accounts::{self, Identity},
    balances,
    configuration::{self, CHAIN},
    health::{self, Growth, View},
    program::Program,
    replaced::Replaced,
};

/// The port at which nodes serve clients.
pub(crate) const PORT: u16 = 8545;

const HOME: &str = "/var/lib/schism-ethereum";
const LOG: &str = "/var/log/schism-ethereum.log";
const PID_FILE: &str = "/run/schism-ethereum.pid";
/// The time within which a node must answer.
const TOLD: Duration = Duration::from_secs(3);

/// The shortest and the longest time between the start of the nodes and the first block that they seal. All nodes must be
/// connected to each other before this block is due. If several nodes seal the block before they are connected, each of these
/// nodes keeps its own block, and waits for the others forever (go-ethereum, issue 18402).
const QUIET: [Duration; 2] = [Duration::from_secs(10), Duration::from_secs(40)];

/// Writes the genesis block of the chain, and the settings of the network.
const PREPARE: &str = r#"cd "$1" && printf %s "$2" >genesis.json && printf %s "$3" >network.toml"#;

/// Runs a node. If there is no chain, perhaps because a fault removed it, the script first creates one from the genesis block.
const RUN: &str = r#"
program "$1" && cd "$2" || exit 1
export HOME="$2"
[ -e data/geth/chaindata ] || "$geth" init --datadir data genesis.json || exit 1
exec "$geth" --config network.toml --datadir data --keystore keystore --nodekey nodekey --networkid "$5" \
  --syncmode full --gcmode "$4" --cache 64 --nodiscover --nat none --ipcdisable \
  --http --http.addr "$3" --http.vhosts "$3" --http.api eth,net \
  --mine --miner.etherbase "$(cat signer)" --unlock "$(cat unlocked)" --password password --allow-insecure-unlock
"#;

/// A private chain with a geth node on each machine.
pub(crate) struct Ethereum {
    nodes: Vec<Node>,
    options: Options,
    program: Program,
    pub(crate) access: Arc<Access>,
    replaced: Replaced,
}

impl Ethereum {
    /// Returns the chain on these nodes. Does nothing on the nodes yet.
    pub(crate) fn new(nodes: Vec<Node>, options: &Options) -> Result<Self, String> {
        let at = Server::on_each(&nodes, PORT);
        Ok(Self {
            access: Arc::new(Access::new(&at)?),
            program: Program::or_in(&options.binaries),
            options: options.clone(),
            nodes,
            replaced: Replaced::default(),
        })
    }

    /// Creates the accounts of all nodes.
    fn identities(&self, cluster: &Cluster) -> Result<Vec<Identity>, Error> {
        let failed = |node: &Node, reason: String| Error::Io {
            node: node.name.clone(),
            what: "its accounts".to_owned(),
            reason,
        };
        let wallet = match self.options.accounts {
            Accounts::Own => None,
            Accounts::Shared => {
                let key = accounts::new_key();
                Some(key.map_err(|e| failed(&self.nodes[0], e.to_string()))?)
            }
        };
        let create = accounts::create(&self.program, HOME, wallet.as_ref());
        let created = cluster.on_each(&self.nodes, |node, remote| {
            let said = remote.run(&create)?.text();
            let strange = || failed(node, "geth did not print its public key".to_owned());
            Identity::read(node, &said).ok_or_else(strange)
        });
        created.into_iter().collect()
    }

    /// Checks that the chains of all nodes grow and agree. An error has the node at fault, and the reason.
    fn healthy(&self, growth: &mut Growth) -> Result<(), (Node, String)> {
        let mark = growth.mark;
        let look = async |node: &Node| {
            let view = health::look(self.access.rpc(node)?, mark).await;
            view.map_err(|e| e.to_string())
        };
        let told = kit::ask_all(&self.nodes, TOLD, look).into_iter();
        let views: Result<Vec<(Node, View)>, _> = told
            .map(|(node, view)| match view {
                Ok(view) => Ok((node, view)),
                Err(why) => Err((node, why)),
            })
            .collect();
        growth.check(&views?)
    }
}

impl System for Ethereum {
    kit::one_server_each!(PORT, LOG);

    fn name(&self) -> &str {
        "ethereum"
    }

    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        let ask = self
            .program
            .script(r#"program "$1" && "$geth" --version"#, &[]);
        let said = cluster.remote(&self.nodes[0].name).run(&ask)?.text();
        let said = said.trim_start_matches("geth version ");
        Ok(said.trim_end_matches("-stable").to_owned())
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        if let Some(folder) = &self.program.0 {
            kit::Release::refuse_other_build(cluster, folder, &["geth"])?;
        }
        let install = self.program.install();
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install))
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        let began = Instant::now();
        let identities = self.identities(cluster)?;
        // A machine that creates accounts slowly also starts the nodes slowly. So delay the first block by as long as it took to
        // create the accounts, within the limits of `QUIET`.
        let quiet = began.elapsed().clamp(QUIET[0], QUIET[1]);
        self.access.pay_from(&identities);
        let genesis = configuration::genesis(&identities, SystemTime::now() + quiet);
        cluster.on_all(&self.nodes, |node, remote| {
            let network = configuration::network(node, &identities);
            let prepare = Command::script(PREPARE, [HOME, &genesis, &network]);
            remote.run(&prepare.root().idempotent())?;
            remote.run(&Processes::start(self, node))
        })
    }

    /// Returns the time that a recovery may take. A node needs up to 30 seconds to notice that a connection is dead. After a failed
    /// attempt to connect to a peer, the node waits 35 seconds before it tries that peer again (geth, p2p/server.go and
    /// p2p/dial.go). Then the chain must grow by the confirmations, one block a second.
    fn recovers_within(&self) -> Duration {
        Duration::from_secs(60 + u64::from(self.options.confirmations))
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let mut growth = Growth::new(self.options.confirmations.into());
        let runs = || kit::all_run(cluster, self, &self.nodes);
        let awaited = kit::check_health("geth", LOG, within, || self.healthy(&mut growth), runs)
            .map_err(control::Illness::into_error);
        self.replaced.read(cluster, &self.nodes, LOG);
        awaited
    }

    control::capabilities!(replicas);

    fn leads(&self) -> Vec<String> {
        // A node has computed another result for a block than the node that sealed it, or cannot go on.
        let leads = ["invalid (merkle root|receipt root hash|gas used)", "^CRIT "];
        leads.map(str::to_owned).into()
    }

    fn remarks(&self) -> Vec<String> {
        let remark = self.replaced.remark(self.options.gcmode);
        remark.into_iter().collect()
    }
}

impl Daemons for Ethereum {
    fn daemon(&self, node: &Node) -> Daemon {
        let (gcmode, chain) = (self.options.gcmode.word(), CHAIN.to_string());
        let run = self
            .program
            .script(RUN, &[HOME, &node.address, gcmode, &chain]);
        Daemon {
            argv: run.argv,
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }

    fn bypasses_libc(&self) -> bool {
        true
    }
}

impl Replicas for Ethereum {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(balances::digests(&self.access, &self.nodes))
    }
}

impl DataFiles for Ethereum {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/data")]
    }
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/network.toml")]
    }
}
