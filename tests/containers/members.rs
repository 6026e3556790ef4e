//! Tests that schism finds the members of a system among the other containers of a Compose file.

use crate::containers::Members;

/// Three etcd members on different ports, a proxy that alone publishes a port, and a set-up container that ends at once.
const CROWDED: &str = "
version: '3.8'
x-etcd: &etcd
  image: lab/etcd
  stop_grace_period: 1s
  environment:
    ETCD_INITIAL_CLUSTER: n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_DATA_DIR: /var/lib/etcd
services:
  proxy:
    image: lab/etcd
    stop_grace_period: 1s
    command: etcd gateway start --listen-addr 0.0.0.0:2379 --endpoints n1:2379,n2:2381,n3:2383
    ports: ['42379:2379']
    depends_on: [n1, n2, n3]
  prepare:
    image: lab/etcd
    command: etcd gateway --help
";

pub(crate) fn the_members_are_found_behind_a_proxy(members: &Members) {
    let mut file = CROWDED.to_owned();
    for (name, port) in [("n1", 2379), ("n2", 2381), ("n3", 2383)] {
        file += &format!(
            "  {name}:
    <<: *etcd
    expose: ['{port}']
    command: etcd --name {name} --initial-advertise-peer-urls http://{name}:2380 \
      --listen-client-urls http://0.0.0.0:{port} --advertise-client-urls http://{name}:{port}
"
        );
    }
    members.shell.write("crowded.yml", &file);
    let run = "run etcd --compose crowded.yml --faults none --time 3s --rate 100/s --progress none";
    members
        .schism(&run.split(' ').collect::<Vec<_>>())
        .code(0)
        .says("the nodes are n1, n2, n3; left out: prepare (a set-up container), proxy (a proxy)")
        .says(":2381")
        .says(":2383");
    assert_eq!(members.does("docker", &["ps", "-aq"]), "");
}
