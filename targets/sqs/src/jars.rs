//! Describes the Java libraries (jars) that an ElasticMQ server needs: their version, their Maven project and their checksums.

use kit::Jars;

/// The jars of an ElasticMQ server.
pub(crate) static JARS: Jars = Jars {
    system: "ElasticMQ",
    kept: "/opt/schism-sqs",
    version: "1.7.1",
    named: &["elasticmq-server_2.13", "elasticmq-server-all"],
    project: include_str!("../jars/pom.xml"),
    checksums: include_str!("../jars/SHA256SUMS"),
};
