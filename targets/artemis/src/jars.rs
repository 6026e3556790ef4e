//! Describes the jars that schism installs on a node to run the Artemis message broker.

use kit::Jars;

/// The jars of an Artemis broker.
pub(crate) static JARS: Jars = Jars {
    system: "Artemis",
    kept: "/opt/schism-artemis",
    version: "2.55.0",
    named: &["artemis-server"],
    project: include_str!("../jars/pom.xml"),
    checksums: include_str!("../jars/SHA256SUMS"),
};
