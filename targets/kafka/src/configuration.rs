//! Creates the configuration of a Kafka server, `server.properties`.

use std::collections::BTreeMap;

use control::Node;

use crate::{Options, PORT, roles};

/// The port at which the servers elect a controller. The controller decides which server leads each partition.
pub(crate) const CONTROLLERS: u16 = 9093;

/// The settings that are the same on all nodes. The internal topics have few partitions, because each partition costs files and
/// time. The timeouts are shorter than Kafka's defaults:
///
/// - A lost server is noticed after 3 seconds instead of 9.
/// - A lagging replica is noticed after 5 seconds instead of 30.
/// - A transaction that has timed out is aborted within 1 second instead of 10.
/// - A lost consumer is noticed after 5 seconds instead of 45.
/// - If a client does not acknowledge a message from a queue, another client gets the message after 2 seconds instead of 30.
///
/// Messages never expire, because a wrong clock would otherwise delete them. A server that starts while it is cut off waits for
/// the controller for a day. By default, it would end after a minute.
const SHARED: &str = "\
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
auto.create.topics.enable=false
num.partitions=1
log.retention.hours=-1
initial.broker.registration.timeout.ms=86400000
offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
share.coordinator.state.topic.num.partitions=1
broker.session.timeout.ms=3000
broker.heartbeat.interval.ms=500
controller.quorum.election.timeout.ms=500
controller.quorum.fetch.timeout.ms=1000
replica.lag.time.max.ms=5000
transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
group.initial.rebalance.delay.ms=0
group.consumer.min.heartbeat.interval.ms=1000
group.consumer.heartbeat.interval.ms=1000
group.consumer.min.session.timeout.ms=5000
group.consumer.session.timeout.ms=5000
group.consumer.assignment.interval.ms=0
group.share.min.heartbeat.interval.ms=500
group.share.heartbeat.interval.ms=500
group.share.min.session.timeout.ms=5000
group.share.session.timeout.ms=5000
group.share.initialize.retry.interval.ms=1000
group.share.assignment.interval.ms=0
group.share.min.record.lock.duration.ms=1000
group.share.record.lock.duration.ms=2000
group.share.delivery.count.limit=10
";

/// Returns the number by which the other servers know a node.
pub(crate) fn number(all: &[Node], node: &Node) -> usize {
    let at = all.iter().position(|other| other == node);
    at.map_or(0, |at| at + 1)
}

/// Formats an address as the host part of `host:port`: an IPv6 address is put in brackets.
fn host(address: &str) -> String {
    match address.contains(':') {
        true => format!("[{address}]"),
        false => address.to_owned(),
    }
}

/// Returns the configuration of the server on a node, with its data in `data`. The user's `settings` come last, and so override the others.
pub(crate) fn text(
    node: &Node,
    all: &[Node],
    options: &Options,
    data: &str,
    settings: &BTreeMap<String, String>,
) -> String {
    let voter = |other: &Node| {
        format!(
            "{}@{}:{CONTROLLERS}",
            number(all, other),
            host(&other.address)
        )
    };
    let (brokers, controllers) = roles::split(all);
    let voters = if controllers.is_empty() {
        all
    } else {
        controllers
    };
    let voters: Vec<String> = voters.iter().map(voter).collect();
    let (replicas, in_sync) = options.replicas_on(brokers.len());
    let (number, host) = (number(all, node), host(&node.address));
    let (serves, votes) = (
        format!("PLAINTEXT://{host}:{PORT}"),
        format!("CONTROLLER://{host}:{CONTROLLERS}"),
    );
    let role = match controllers {
        [] => {
            format!("broker,controller\nlisteners={serves},{votes}\nadvertised.listeners={serves}")
        }
        _ if controllers.contains(node) => format!("controller\nlisteners={votes}"),
        _ => format!("broker\nlisteners={serves}\nadvertised.listeners={serves}"),
    };
    let mut text = format!(
        "node.id={number}\ncontroller.quorum.voters={}\nprocess.roles={role}\nlog.dirs={data}\n{SHARED}",
        voters.join(",")
    );
    for topics in [
        "default",
        "offsets.topic",
        "transaction.state.log",
        "share.coordinator.state.topic",
    ] {
        text.push_str(&format!("{topics}.replication.factor={replicas}\n"));
    }
    // The internal topics for transactions and for share groups (Kafka's queues) keep schism's default minimum of in-sync replicas,
    // even if the user chose another minimum for the run's topics.
    let (_, safe) = Options::default().replicas_on(brokers.len());
    text.push_str(&format!(
        "min.insync.replicas={in_sync}\ntransaction.state.log.min.isr={safe}\nshare.coordinator.state.topic.min.isr={safe}\n"
    ));
    text.extend(
        settings
            .iter()
            .map(|(name, value)| format!("{name}={value}\n")),
    );
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separate_controllers_are_the_only_voters_and_have_no_replicas() {
        let all = Vec::from_iter(
            roles::layout(2, 1)
                .nodes()
                .iter()
                .map(|it| Node::new(it, it)),
        );
        for (node, role) in all.iter().zip(["broker", "broker", "controller"]) {
            let text = text(node, &all, &Options::default(), "/data", &BTreeMap::new());
            assert!(
                text.contains(&format!("voters=3@controller:9093\nprocess.roles={role}\n")),
                "{text}"
            );
            assert!(text.contains("default.replication.factor=2\n"));
        }
    }

    #[test]
    fn servers_know_all_voters_and_have_numbers_of_their_own() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=3).map(node).collect();
        let text = text(
            &all[1],
            &all,
            &Options::default(),
            "/data",
            &BTreeMap::new(),
        );
        for line in [
            "node.id=2",
            "process.roles=broker,controller",
            "controller.quorum.voters=1@10.77.0.1:9093,2@10.77.0.2:9093,3@10.77.0.3:9093",
            "advertised.listeners=PLAINTEXT://10.77.0.2:9092",
            "default.replication.factor=3",
            "min.insync.replicas=2",
        ] {
            assert!(text.lines().any(|said| said == line), "{line}\n{text}");
        }
    }
}
