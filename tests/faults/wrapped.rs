//! Tests faults on a server that is started by a wrapper script. On the node n1, the server is a child of the script. On n2, it
//! is detached from the script. On n3, it runs in its own network namespace, and the node forwards a port to it. The test sends
//! `PING` to the server to see whether a fault has hit it.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
    time::{Duration, Instant},
};

use control::{Cluster, Command, Daemon, Daemons, Error, Node, Processes, RemoteExt, System};
use nemesis::Faults;

use crate::faults::{
    nodes::{NODES, World, apart, soon},
    root,
};

const PORT: u16 = 7000;

/// The wrapper script. Its arguments are the node's name and the command line of the Redis server. The script starts the server in
/// a different way on each node.
const RUN: &str = r#"
node=$1; shift
case $node in
  # The server is a child of this script. If the script is told to end, it ends without telling the server.
  n1) "$@" & wait ;;
  # The server is not a child of this script, and runs in its own session.
  n2) (setsid "$@" &); while :; do sleep 1; done ;;
  # The server is in a network of its own. The node forwards its port 7000 to the server.
  n3)
    unshare --net "$@" &
    for try in 1 2 3 4 5 6 7 8 9 10; do
      sleep 0.1
      [ "$(readlink /proc/$!/ns/net)" = "$(readlink /proc/self/ns/net)" ] || break
    done
    ip link del inner 2>/dev/null
    ip link add inner type veth peer name eth0 netns $! && ip addr add 10.88.0.1/24 dev inner && ip link set inner up
    nsenter -t $! -n sh -c 'ip addr add 10.88.0.2/24 dev eth0; ip link set eth0 up; ip route add default via 10.88.0.1'
    echo 1 >/proc/sys/net/ipv4/ip_forward
    nft 'add table ip published; delete table ip published; table ip published {
      chain in { type nat hook prerouting priority dstnat; tcp dport 7000 dnat to 10.88.0.2:6379; }
    }'
    wait ;;
esac
"#;

/// An independent Redis server on each node.
struct Wrapped(Vec<Node>);

/// Returns whether a server answers a `PING`.
fn answers(node: &Node) -> bool {
    let ask = || -> std::io::Result<bool> {
        let second = Duration::from_secs(1);
        let address = format!("{}:{PORT}", node.address);
        let address = address.parse().expect("an address");
        let mut stream = TcpStream::connect_timeout(&address, second)?;
        stream.set_read_timeout(Some(second))?;
        stream.write_all(b"PING\r\n")?;
        let mut answer = [0; 5];
        stream.read_exact(&mut answer)?;
        Ok(answer == *b"+PONG")
    };
    ask().unwrap_or(false)
}

impl System for Wrapped {
    fn name(&self) -> &str {
        "wrapped"
    }
    fn version(&self, _: &Cluster) -> Result<String, Error> {
        Ok("redis".to_owned())
    }
    fn install(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        cluster.on_all(&self.0, |node, remote| {
            remote.run(&self.daemon(node).start())
        })
    }
    fn await_healthy(&self, _: &Cluster, within: Duration) -> Result<(), Error> {
        let until = Instant::now() + within;
        while let Some(node) = self.0.iter().find(|node| !answers(node)) {
            if Instant::now() > until {
                return Err(Error::Io {
                    node: node.name.clone(),
                    what: "a sign of life".to_owned(),
                    reason: "none came".to_owned(),
                });
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        Ok(())
    }
    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        cluster.on_all(&self.0, |node, remote| remote.run(&self.kill(node)))
    }
    fn client_port(&self, _: &Node) -> u16 {
        PORT
    }
    fn processes(&self) -> Option<&dyn Processes> {
        Some(self)
    }
}

impl Daemons for Wrapped {
    fn daemon(&self, node: &Node) -> Daemon {
        let port = if node.name == "n3" { 6379 } else { PORT };
        let server = format!("redis-server --port {port} --protected-mode no --save");
        let server = server.split(' ').map(str::to_owned).chain([String::new()]);
        let words = std::iter::once(node.name.clone()).chain(server);
        Daemon {
            argv: Command::script(RUN, words).argv,
            directory: "/var/lib/schism-wrapped".to_owned(),
            log: "/var/log/schism-wrapped.log".to_owned(),
            pid_file: "/run/schism-wrapped.pid".to_owned(),
        }
    }
}

#[test]
#[ignore = "needs root, sshd, nft and redis-server"]
fn faults_strike_the_server_however_it_was_started() {
    let _alone = root::alone(&["redis-server"]);
    apart(faults_strike_the_server_however_it_was_started_in_a_lab);
}

fn faults_strike_the_server_however_it_was_started_in_a_lab() {
    // The list of faults begins with two partitions. After them comes each of the other faults on each node.
    let cuts = ["{ at: [[n3]] }", "{ at: [[n3]], ports: [7000] }"];
    let kinds = ["kill", "terminate", "pause"];
    let struck = NODES.iter().flat_map(|node| kinds.map(|kind| (kind, node)));
    let faults: Vec<String> = cuts
        .iter()
        .map(|cut| format!("partition: {cut}"))
        .chain(struck.map(|(kind, node)| format!("{kind}: {{ at: {node} }}")))
        .collect();
    let mut world = World::of("wrapped", 3, &faults[0], Wrapped);
    for fault in &faults[1..] {
        let more: Faults = serde_yaml::from_str(fault).expect("faults");
        world.faults.0.extend(more.0);
    }
    let nodes = world.cluster.nodes().to_vec();
    let reaches = |from: &str| {
        let ask = "timeout 2 bash -c 'exec 3<>/dev/tcp/10.77.0.3/7000 && echo PING >&3 && head -c5 <&3'; exit 0";
        world.on(from, ask) == "+PONG"
    };
    for (number, fault) in faults.iter().enumerate() {
        soon("n3 is reached", || reaches("n1") && reaches("n2"));
        world.inject(number);
        if number < cuts.len() {
            assert!(!reaches("n1") && !reaches("n2"), "{fault}");
            assert!(answers(&nodes[2]), "{fault}: clients must still reach n3");
        } else {
            let at = (number - cuts.len()) / kinds.len();
            let answer: Vec<bool> = nodes.iter().map(answers).collect();
            let expected: Vec<bool> = (0..nodes.len()).map(|node| node != at).collect();
            assert_eq!(answer, expected, "{fault}: which nodes answer PING");
        }
        world.heal(number);
        world.healthy();
    }
    soon("n3 is reached again", || reaches("n1") && reaches("n2"));
    crate::faults::installs::leave_nothing(&world);
    world.lab.down().expect("the lab is removed");
}
