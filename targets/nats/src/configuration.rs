//! Creates the configuration file of a NATS server.

use control::{Node, Password};

use crate::{Options, PORT};

/// The port at which servers talk to each other.
const ROUTES: u16 = 6222;
/// The user name for clients and servers.
pub(crate) const USER: &str = "schism";
/// The user of the system account, who can ask a server about its own state.
pub(crate) const MONITOR: &str = "monitor";

/// Returns the configuration of the server on a node. The server keeps its data in the directory `data`.
pub(crate) fn text(
    node: &Node,
    all: &[Node],
    options: &Options,
    password: &Password,
    data: &str,
) -> String {
    let password = password.reveal();
    let login = format!("authorization {{ user: {USER}, password: \"{password}\" }}");
    let interval = match &options.sync_interval[..] {
        "" => "always",
        interval => interval,
    };
    let mut text = format!(
        "server_name: \"{}\"\nlisten: \"0.0.0.0:{PORT}\"\nsystem_account: SYS\naccounts {{\n  \
         schism {{ jetstream: enabled, users: [{{ user: {USER}, password: \"{password}\" }}] }}\n  \
         SYS {{ users: [{{ user: {MONITOR}, password: \"{password}\" }}] }}\n}}\n\
         jetstream {{\n  store_dir: \"{data}\"\n  max_mem: 256MB\n  max_file: 8GB\n  sync_interval: \"{interval}\"\n}}\n",
        node.name
    );
    if all.len() > 1 {
        let others = all.iter().filter(|other| *other != node);
        let routes: Vec<String> = others
            .map(|other| {
                format!(
                    "\"nats-route://{USER}:{password}@{}:{ROUTES}\"",
                    other.address
                )
            })
            .collect();
        text.push_str(&format!(
            "cluster {{\n  name: schism\n  listen: \"0.0.0.0:{ROUTES}\"\n  {login}\n  routes: [{}]\n}}\n",
            routes.join(", ")
        ));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(nodes: u8, interval: &str) -> String {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=nodes).map(node).collect();
        let options = Options {
            sync_interval: interval.to_owned(),
            ..Options::default()
        };
        text(&all[0], &all, &options, &Password::new("sesame"), "/data")
    }

    #[test]
    fn servers_know_all_others_and_a_server_alone_has_no_cluster() {
        let three = said(3, "");
        let others = "routes: [\"nats-route://schism:sesame@10.77.0.2:6222\", \"nats-route://schism:sesame@10.77.0.3:6222\"]";
        assert!(three.contains(others), "{three}");
        assert!(!said(1, "").contains("cluster"));
    }

    #[test]
    fn the_sync_interval_defaults_to_always() {
        assert!(said(1, "").contains("\n  sync_interval: \"always\"\n"));
        assert!(said(1, "2m").contains("\n  sync_interval: \"2m\"\n"));
    }
}
