//! Creates the configuration file of an ActiveMQ Artemis broker, `broker.xml`.

use control::Node;

use crate::{Options, PORT};

/// The port at which brokers talk to each other. A broker stops writing to its journal while it finishes copying its data to a new
/// backup. During that pause, all threads of the clients' acceptor (listener) may be blocked on the journal. So the traffic between
/// brokers needs its own port and acceptor.
const BROKERS: u16 = 61617;

/// The settings that all brokers share. The journal uses Java NIO, so it needs no native library for asynchronous I/O. A message
/// is delivered again as often as necessary, so none ever moves to the queue `DLQ`.
const SHARED: &str = "\
    <security-enabled>false</security-enabled>
    <journal-type>NIO</journal-type>
    <journal-file-size>1M</journal-file-size>
    <journal-min-files>2</journal-min-files>
    <max-disk-usage>99</max-disk-usage>
    <address-settings>
      <address-setting match=\"#\">
        <dead-letter-address>DLQ</dead-letter-address>
        <expiry-address>ExpiryQueue</expiry-address>
        <auto-delete-queues>false</auto-delete-queues>
        <auto-delete-addresses>false</auto-delete-addresses>
        <max-delivery-attempts>-1</max-delivery-attempts>
      </address-setting>
    </address-settings>
";

/// The settings of the connections between brokers. A broker that is silent for five seconds is considered lost. By default,
/// Artemis would wait for a minute.
const CONNECTIONS: &str = "\
        <check-period>1000</check-period>
        <connection-ttl>5000</connection-ttl>
        <call-timeout>5000</call-timeout>
        <retry-interval>500</retry-interval>
        <message-load-balancing>OFF</message-load-balancing>
";

/// The role of a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    /// The broker is the only one.
    Alone,
    /// The broker serves clients, and replicates its messages to the backup.
    Primary,
    /// The broker has a copy of all messages, and serves clients once the primary is gone.
    Backup,
    /// The broker has no messages. It only votes on which broker of the pair may serve.
    Voter,
}

impl Role {
    fn of(at: usize, brokers: usize) -> Self {
        match at {
            0 if brokers == 1 => Self::Alone,
            0 => Self::Primary,
            1 => Self::Backup,
            _ => Self::Voter,
        }
    }

    /// Returns the broker's part of `ha-policy`. A backup pairs with a primary only if both have the same group name.
    fn policy(self, vote: bool) -> String {
        match self {
            Self::Alone => String::new(),
            Self::Primary => format!(
                "<primary><group-name>pair</group-name><check-for-active-server>true</check-for-active-server>\
                 <vote-on-replication-failure>{vote}</vote-on-replication-failure></primary>"
            ),
            Self::Backup => {
                "<backup><group-name>pair</group-name><allow-failback>true</allow-failback></backup>"
                    .to_owned()
            }
            Self::Voter => "<primary><group-name>voter</group-name></primary>".to_owned(),
        }
    }
}

/// Returns the configuration of the broker on a node. The first node in `all` is the primary, the second is its backup, and the
/// others vote.
pub(crate) fn text(node: &Node, all: &[Node], options: &Options) -> String {
    let at = all.iter().position(|other| other == node).unwrap_or(0);
    let role = Role::of(at, all.len());
    // Three brokers are needed for a vote.
    let vote = options.vote && all.len() > 2;
    let (datasync, address) = (options.datasync, address(node, PORT));
    let mut text = format!(
        "<configuration xmlns=\"urn:activemq\">\n  <core xmlns=\"urn:activemq:core\">\n    <name>{}</name>\n{SHARED}    \
         <journal-datasync>{datasync}</journal-datasync>\n    \
         <acceptors>\n      <acceptor name=\"clients\">{address}?protocols=AMQP;amqpIdleTimeout=4000</acceptor>\n",
        name(at)
    );
    if role == Role::Alone {
        text.push_str("    </acceptors>\n");
    } else {
        let (mut connectors, mut peers) = (String::new(), String::new());
        for (n, other) in all.iter().enumerate() {
            let (name, address) = (name(n), self::address(other, BROKERS));
            connectors.push_str(&format!("<connector name=\"{name}\">{address}</connector>"));
            if n != at {
                peers.push_str(&format!("<connector-ref>{name}</connector-ref>"));
            }
        }
        text.push_str(&format!(
            "      <acceptor name=\"brokers\">{}?protocols=CORE</acceptor>\n    </acceptors>\n    \
             <connectors>{connectors}</connectors>\n    \
             <cluster-user>schism</cluster-user>\n    <cluster-password>schism</cluster-password>\n    \
             <cluster-connections>\n      <cluster-connection name=\"schism\">\n        \
             <connector-ref>{}</connector-ref>\n{CONNECTIONS}        \
             <static-connectors>{peers}</static-connectors>\n      \
             </cluster-connection>\n    </cluster-connections>\n    \
             <ha-policy><replication>{}</replication></ha-policy>\n",
            self::address(node, BROKERS),
            name(at),
            role.policy(vote)
        ));
    }
    text.push_str("  </core>\n</configuration>\n");
    text
}

/// Returns the name by which the other brokers know the broker at this position.
fn name(at: usize) -> String {
    format!("broker{}", at + 1)
}

/// Returns the `tcp://` URL of a port on a node. Puts an IPv6 address in brackets.
fn address(node: &Node, port: u16) -> String {
    format!("tcp://{}", kit::host_port(&node.address, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(brokers: usize) -> Vec<String> {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=brokers).map(node).collect();
        let text = |node| text(node, &all, &Options::default());
        all.iter().map(text).collect()
    }

    #[test]
    fn a_single_broker_looks_for_no_others() {
        let text = &texts(1)[0];
        assert!(text.contains("<acceptor name=\"clients\">tcp://10.77.0.1:61616?"));
        assert!(
            !text.contains("61617") && !text.contains("cluster") && !text.contains("ha-policy")
        );
    }

    #[test]
    fn a_pair_votes_only_if_others_can_answer() {
        let vote = |text: &str| text.contains("<vote-on-replication-failure>true<");
        assert!(!vote(&texts(2)[0]) && vote(&texts(4)[0]));
        let four = texts(4);
        assert!(four[1].contains("<backup><group-name>pair<"));
        assert!(
            four[2..]
                .iter()
                .all(|text| text.contains("<primary><group-name>voter<"))
        );
        assert!(four[3].contains(
            "<connector-ref>broker1</connector-ref><connector-ref>broker2</connector-ref><connector-ref>broker3</connector-ref></static"
        ));
    }
}
