//! Makes sure that the server which answers is the one that schism starts. Otherwise a run would write to somebody's cluster, and
//! strike it.

use std::{
    io::ErrorKind,
    net::{TcpStream, ToSocketAddrs},
    time::Duration,
};

use config::Config;
use control::{Cluster, Node, Remote, RemoteExt as _, Socket, Sockets, System};
use exit::Failure;
use reports::escape::inert;
use store::recorded::logs;

/// What a user can do about a server of somebody else.
const INSTEAD: &str = "stop it, or test it as it is: with `cluster.supervised` (operations and faults), or with --at (operations only)";
/// How long a server has to accept a connection, and how long the connection must stay open.
const CONNECT_TIME: Duration = Duration::from_millis(500);

/// Returns whether schism is to start servers on nodes that exist without the run, and so may have servers already.
pub fn is_in_question(config: &Config) -> bool {
    config.nodes.starts_servers && !config.nodes.has_own_lab()
}

/// Refuses nodes on which the clients' port is taken. The server of an earlier run does not count, because a start replaces it.
pub fn vacant(cluster: &Cluster, system: &dyn System) -> Result<(), Failure> {
    let taken = each(cluster, system, |node, _, sockets| {
        let port = system.client_port(node);
        let listeners = sockets.listeners().filter(|it| it.local.port() == port);
        match listeners.min_by_key(|it| it.is_servers) {
            Some(listener) => (!listener.is_servers).then(|| words(node, listener)),
            // The port may be forwarded.
            None => answers(cluster.called_at(node, port)).then(|| {
                format!("{node}: a server that schism did not start answers at port {port}")
            }),
        }
    })?;
    refuse(&taken, "nothing was changed")
}

/// Refuses a cluster that seems healthy although a server has ended, because another has taken its port since [`vacant`].
pub fn ours(cluster: &Cluster, system: &dyn System) -> Result<(), Failure> {
    let taken = each(cluster, system, |node, remote, sockets| {
        let is_theirs =
            |it: &&Socket| !it.is_servers && it.local.port() == system.client_port(node);
        let listener = sockets.listeners().find(is_theirs)?;
        // A launch command may leave the listening to a process that is not its descendant, as `docker run` does.
        let state = remote.run(&system.processes()?.state(node)).ok()?;
        (state.text() == "gone").then(|| words(node, listener))
    })?;
    refuse(&taken, "no operation was sent")
}

/// Adds a likely cause to the failure of a start: another process listens at a port that the server names in its command or its log.
pub fn explain(mut failure: Failure, cluster: &Cluster, system: &dyn System) -> Failure {
    if failure.exit.is_interrupt() {
        return failure;
    }
    let taken = each(cluster, system, |node, remote, sockets| {
        let daemon = system.processes()?.as_daemon(node)?;
        let log = logs::fetch(remote, &daemon.log, 8 << 10).unwrap_or_default();
        let text = format!(
            "{} {}",
            daemon.argv.join(" "),
            String::from_utf8_lossy(&log)
        );
        let is_meant = |it: &&Socket| !it.is_servers && names(&text, it.local.port());
        sockets.listeners().find(is_meant).map(|it| words(node, it))
    });
    if let Err(cause) = refuse(&taken.unwrap_or_default(), "the server may need that port") {
        failure.message = format!("{}\n{}", failure.message, cause.message);
    }
    failure
}

/// Returns whether a text has this port as a number of its own. Low numbers are more likely to be parts of times.
fn names(text: &str, port: u16) -> bool {
    let mut numbers = text.split(|c: char| !c.is_ascii_alphanumeric());
    port >= 100 && numbers.any(|number| number.parse() == Ok(port))
}

/// Returns what a function says about the sockets of each node.
fn each(
    cluster: &Cluster,
    system: &dyn System,
    look: impl Fn(&Node, &dyn Remote, &Sockets) -> Option<String> + Sync,
) -> Result<Vec<String>, Failure> {
    let said = cluster.on_each(cluster.nodes(), |node, remote| {
        Ok(look(node, remote, &Sockets::of(remote, system)?))
    });
    let said = said.into_iter().filter_map(Result::transpose);
    Ok(said.collect::<Result<_, _>>()?)
}

fn words(node: &Node, listener: &Socket) -> String {
    let holder = match &listener.holder {
        Some((id, name)) => format!("process {id} ({})", inert(name, 40)),
        None => "a server".to_owned(),
    };
    let port = listener.local.port();
    format!("{node}: port {port} is taken by {holder}, which schism did not start")
}

fn refuse(taken: &[String], outcome: &str) -> Result<(), Failure> {
    match taken {
        [] => Ok(()),
        _ => Err(Failure::infrastructure(format!(
            "{}\n{outcome}; {INSTEAD}",
            taken.join("\n")
        ))),
    }
}

/// Returns whether a server is behind a port. A tunnel to nowhere accepts a connection too, but closes it at once.
fn answers(at: (String, u16)) -> bool {
    let is_open = |to| {
        let stream = TcpStream::connect_timeout(&to, CONNECT_TIME).ok()?;
        stream.set_read_timeout(Some(CONNECT_TIME)).ok()?;
        Some(match stream.peek(&mut [0]) {
            Ok(bytes) => bytes > 0,
            Err(error) => error.kind() == ErrorKind::WouldBlock,
        })
    };
    let addresses = at.to_socket_addrs();
    addresses.is_ok_and(|mut all| all.any(|to| is_open(to) == Some(true)))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_port_is_named_only_as_a_whole_number() {
        assert!(names("listen tcp 10.0.0.1:2380: bind", 2380));
        assert!(!names("pid 123805, id a2380f", 2380));
        assert!(!names("at 06:22:10", 22));
    }

    #[test]
    fn a_silent_server_answers_and_a_closed_port_does_not() {
        let server = TcpListener::bind("127.0.0.1:0");
        let port = server.as_ref().unwrap().local_addr().unwrap().port();
        assert!(answers(("127.0.0.1".to_owned(), port)));
        drop(server);
        assert!(!answers(("127.0.0.1".to_owned(), port)));
    }
}
