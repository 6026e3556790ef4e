//! Describes the Java archives (jars) that a Cassandra server needs: their version, Maven project and checksums.

use kit::Jars;

/// The jars of a Cassandra server.
pub(crate) static JARS: Jars = Jars {
    system: "Cassandra",
    kept: "/opt/schism-cassandra",
    version: "5.0.9",
    named: &["cassandra-all", "apache-cassandra"],
    project: include_str!("../jars/pom.xml"),
    checksums: include_str!("../jars/SHA256SUMS"),
};
