//! Lets the retry of a client overtake its first request. Clients do not pass the switch, so a node drops the packets of their present
//! connections. TCP sends them again later, even if the client has closed the connection by then.

use control::{Cluster, Command, RemoteExt as _};

use super::interpreter::StoryInterpreter;

/// Arguments: the addresses of all nodes, the port for clients, and perhaps a flag for `nft`.
const DETAIN: &str = r#"
nft ${3:-} -f - <<END
table ip schism_detained {
  set fresh { type inet_service; flags dynamic; size 65535; }
  chain input {
    type filter hook input priority 0;
    ip saddr { 127.0.0.0/8, $1 } accept
    tcp dport $2 tcp flags & syn == syn add @fresh { tcp sport }
    tcp dport $2 tcp sport != @fresh counter drop
  }
}
END
"#;
/// Prints the number of packets that were dropped.
const ADMIT: &str = r#"
nft list table ip schism_detained | sed -n 's/.*counter packets \([0-9]*\).*/\1/p'
nft delete table ip schism_detained
"#;

/// Returns whether the nodes of a lab, which are all alike, take these rules.
pub(super) fn can_detain(lab: &Cluster) -> bool {
    let check = Command::script(DETAIN, ["192.0.2.1", "1", "--check"]).root();
    lab.nodes()
        .first()
        .is_some_and(|node| lab.remote(&node.name).run(&check).is_ok())
}

impl StoryInterpreter<'_> {
    /// Begins to delay the requests to a node.
    pub(super) fn detain(&mut self, at: usize) -> Result<(), String> {
        if self.detained.contains_key(&at) {
            return Ok(());
        }
        let (cluster, system) = self.injector.cluster_and_system();
        let node = &cluster.nodes()[at];
        let peers = Vec::from_iter(cluster.nodes().iter().map(|it| it.address.as_str())).join(", ");
        let command = Command::script(DETAIN, [peers, system.client_port(node).to_string()]);
        cluster
            .remote(&node.name)
            .run(&command.root())
            .map_err(|e| e.to_string())?;
        let what = format!("the clients' connections to {} are delayed", node.name);
        self.detained
            .insert(at, self.network.event(what, &[at], &[]));
        Ok(())
    }

    /// Ends that, and records it as a fault if it has met a packet.
    pub(super) fn admit(&mut self, at: usize) -> Result<(), String> {
        let Some(event) = self.detained.remove(&at) else {
            return Ok(());
        };
        let remote = self
            .injector
            .cluster_and_system()
            .0
            .remote(&self.network.names[at]);
        let said = remote
            .run(&Command::script(ADMIT, [""; 0]).root())
            .map_err(|e| e.to_string())?;
        if let Ok(count @ 1_u64..) = said.text().parse() {
            self.injector
                .record(event, format!("it stopped {count} of the clients' packets"));
        }
        Ok(())
    }
}
