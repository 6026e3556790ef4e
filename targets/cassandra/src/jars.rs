//! The Java archives (jars) that a Cassandra server needs: those of the usual release, and where other releases come from.

use std::time::Duration;

use kit::{Jars, Software, Source, Tiny};

/// The jars of a Cassandra server.
pub(crate) static JARS: Jars = Jars {
    system: "Cassandra",
    kept: "/opt/schism-cassandra",
    version: "5.0.9",
    named: &["cassandra-all", "apache-cassandra"],
    project: include_str!("../jars/pom.xml"),
    checksums: include_str!("../jars/SHA256SUMS"),
};

/// Refuses a release that has other names for its settings.
const SUPPORTED: &str =
    r#"case $1 in [0-3].* | 4.0*) echo "schism needs Cassandra 4.1 or later" >&2; exit 1 ;; esac"#;

pub(crate) const SOFTWARE: Software = Software {
    name: "cassandra",
    sources: &[Source::maven(
        "org.apache.cassandra:cassandra-all",
        include_str!("../jars/release.xml"),
    )
    .arranged(SUPPORTED)],
    files: &["cassandra-all-*.jar", "apache-cassandra-*.jar"],
    version: kit::jar_version!(
        "Cassandra",
        "/opt/schism-cassandra/5.0.9",
        "cassandra-all apache-cassandra"
    ),
    tiny: &[
        Tiny::new("memtable_heap_space", "4MiB", "flushes and compactions"),
        Tiny::new(
            "memtable_cleanup_threshold",
            "0.02",
            "flushes and compactions",
        ),
        Tiny::new(
            "memtable_allocation_type",
            "unslabbed_heap_buffers",
            "flushes by the size of the data",
        ),
        Tiny::new("commitlog_segment_size", "1MiB", "rolls of the commit log"),
        Tiny::new("column_index_size", "1KiB", "indexes within partitions"),
        Tiny::new("hints_flush_period", "500ms", "writes of hints"),
        Tiny::new("key_cache_save_period", "5s", "saves of the key cache"),
    ],
    restarts_within: Duration::from_secs(30),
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
