//! The jars that a Kafka server needs.

use kit::Jars;

/// The jars of a Kafka server and of its logging library. Without that library, the server cannot write log messages.
pub(crate) static JARS: Jars = Jars {
    system: "Kafka",
    kept: "/opt/schism-kafka",
    version: "4.4.0",
    named: &["kafka-clients"],
    project: include_str!("../jars/pom.xml"),
    checksums: include_str!("../jars/SHA256SUMS"),
};
