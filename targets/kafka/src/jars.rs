//! The jars that a Kafka server needs: those of the usual release, and where other releases come from.

use std::time::Duration;

use kit::{Jars, Software, Source, Tiny};

/// The jars of a Kafka server and of its logging library. Without that library, the server cannot write log messages.
pub(crate) static JARS: Jars = Jars {
    system: "Kafka",
    kept: "/opt/schism-kafka",
    version: "4.4.0",
    named: &["kafka-clients"],
    project: include_str!("../jars/pom.xml"),
    checksums: include_str!("../jars/SHA256SUMS"),
};

/// Refuses a release that is not meant to run without ZooKeeper.
const SUPPORTED: &str =
    r#"case $1 in 2.* | 3.[0-2].*) echo "schism needs Kafka 3.3 or later" >&2; exit 1 ;; esac"#;

pub(crate) const SOFTWARE: Software = Software {
    name: "kafka",
    sources: &[Source::maven(
        "org.apache.kafka:kafka_2.13",
        include_str!("../jars/release.xml"),
    )
    .arranged(SUPPORTED)],
    files: &["kafka_2.1*.jar"],
    version: kit::jar_version!("Kafka", "/opt/schism-kafka/4.4.0", "kafka-clients"),
    tiny: &[
        Tiny::new("log.roll.ms", "2000", "log rolls"),
        Tiny::new("log.index.interval.bytes", "64", "entries in the indexes"),
        Tiny::new(
            "log.cleaner.backoff.ms",
            "1000",
            "compactions of the internal topics",
        ),
        Tiny::new(
            "log.cleaner.min.cleanable.ratio",
            "0.01",
            "compactions of the internal topics",
        ),
        Tiny::new(
            "log.flush.offset.checkpoint.interval.ms",
            "1000",
            "checkpoints",
        ),
        Tiny::new(
            "replica.fetch.max.bytes",
            "1024",
            "followers that catch up in many steps",
        ),
        Tiny::new(
            "metadata.log.max.record.bytes.between.snapshots",
            "2048",
            "snapshots of the metadata",
        ),
        Tiny::new(
            "metadata.log.segment.ms",
            "5000",
            "rolls of the metadata log",
        ),
        Tiny::new(
            "metadata.max.retention.bytes",
            "4096",
            "controllers that catch up from a snapshot",
        ),
    ],
    restarts_within: Duration::from_secs(15),
    ..Software::USUAL
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_is_read_from_the_usual_jars() {
        assert!(
            SOFTWARE
                .version
                .contains(&format!("{}/{}}}", JARS.kept, JARS.version))
        );
    }
}
