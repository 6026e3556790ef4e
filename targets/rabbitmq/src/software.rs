//! The releases of RabbitMQ: where they come from, their tiny settings, and the upgrades between them.

use std::time::Duration;

use kit::{Software, Source, Tiny, Version, Way};

/// Prints the version, which is part of the name of a plug-in. `rabbitmqctl version` would need seconds.
const VERSION: &str = r#"
if [ -z "$release" ]; then set -- /usr/lib/rabbitmq/lib/*; else set -- "$release/lib/rabbitmq" "$release" "$release/.."; fi
for home; do ls "$home/plugins" 2>/dev/null; done | sed -n 's/\.ez$//; s/^rabbit_common-//p' | tail -n 1
"#;

/// The server.
pub(crate) const SOFTWARE: Software = Software {
    name: "rabbitmq",
    sources: &[Source::conda("rabbitmq-server", "")],
    files: &["rabbitmq-server"],
    version: VERSION,
    tiny: &[
        Tiny::new(
            "raft.wal_max_size_bytes",
            "65536",
            "rolls of the write-ahead log",
        ),
        Tiny::new(
            "raft.segment_max_entries",
            "32",
            "new segments of quorum queues",
        ),
        Tiny::new(
            "raft.snapshot_chunk_size",
            "256",
            "snapshots that are sent in several parts",
        ),
        Tiny::new(
            "advanced.rabbit.quorum_snapshot_interval",
            "32",
            "snapshots of quorum queues",
        ),
        Tiny::new(
            "advanced.rabbit.quorum_min_checkpoint_interval",
            "32",
            "checkpoints of quorum queues",
        ),
        Tiny::new(
            "advanced.osiris.max_segment_size_chunks",
            "32",
            "new segments of streams",
        ),
        Tiny::new(
            "queue_index_embed_msgs_below",
            "0",
            "use of the message store by classic queues",
        ),
        Tiny::new(
            "advanced.rabbit.msg_store_file_size_limit",
            "16384",
            "compactions of the message store",
        ),
    ],
    upgrade,
    restarts_within: Duration::from_secs(15),
    ..Software::USUAL
};

/// RabbitMQ supports no downgrade. An upgrade may not skip a series, except on the way from 3.13 to 4.2 ("Upgrading RabbitMQ").
fn upgrade(from: &Version, to: &Version) -> Result<Way, String> {
    let (old, new) = (from.series(), to.series());
    let next = new <= [old[0], old[1] + 1] || old >= [3, 13] && new <= [4, 2];
    // The series that precedes a future major version is not known.
    match next || old[0] >= 4 && new == [old[0] + 1, 0] {
        true => Ok(Way::OneWay),
        false => Err("it must be upgraded to a series between them first".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upgrade_skips_no_series_except_after_3_13() {
        let way = |from: &str, to: &str| upgrade(&Version::new(from), &Version::new(to)).ok();
        for (from, to) in [
            ("4.2.4", "4.2.5"),
            ("3.12.13", "3.13.7"),
            ("3.13.7", "4.2.5"),
        ] {
            assert_eq!(way(from, to), Some(Way::OneWay), "{from} {to}");
        }
        for (from, to) in [
            ("3.10.8", "3.12.13"),
            ("3.12.13", "4.0.0"),
            ("4.1.3", "4.3.0"),
        ] {
            assert_eq!(way(from, to), None, "{from} {to}");
        }
    }
}
