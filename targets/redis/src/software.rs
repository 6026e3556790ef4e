//! The releases of Redis and Valkey: where they come from, their tiny settings, and the upgrades between them.

use kit::{Software, Source, Tiny, Version, Way};

/// What the versions of Valkey begin with.
const VALKEY: &str = "valkey-";
/// The last series of Redis whose files and replication stream Valkey reads.
const FORKED: [u64; 2] = [7, 2];

/// The beginning of a script that runs the programs of a release.
pub(crate) const PROGRAMS: &str = include_str!("programs.sh");

/// Prints the version. Valkey 7 calls itself only `Server`.
const VERSION: &str = concat!(
    include_str!("programs.sh"),
    r#"said=$("$family-server" --version) || exit 1
case $said in Valkey* | Server*) printf valkey- ;; esac
echo "$said" | sed 's/.* v=\([^ ]*\).*/\1/'"#
);

/// The server. The tiny settings have the names that all releases since 6.2 accept.
pub(crate) const SOFTWARE: Software = Software {
    name: "redis",
    sources: &[
        Source::conda("redis-server", ""),
        Source::conda("valkey-server", "").prefixed(VALKEY),
    ],
    files: &["redis-server", "valkey-server"],
    version: VERSION,
    tiny: &[
        Tiny::new(
            "auto-aof-rewrite-min-size",
            "4kb",
            "rewrites of a short log",
        ),
        Tiny::new(
            "auto-aof-rewrite-percentage",
            "20",
            "repeated rewrites of the log",
        ),
        Tiny::new("save", "3 1", "snapshots"),
        Tiny::new("repl-backlog-size", "16kb", "full resyncs of replicas"),
        Tiny::new("list-max-ziplist-size", "4", "lists of several nodes"),
        Tiny::new("hash-max-ziplist-entries", "2", "conversions of hashes"),
        Tiny::new("set-max-intset-entries", "8", "conversions of sets"),
        Tiny::new("stream-node-max-entries", "4", "streams of several nodes"),
    ],
    upgrade,
    ..Software::USUAL
};

/// A new series may have a new format for snapshots, and may write settings that the old one does not know.
fn upgrade(from: &Version, to: &Version) -> Result<Way, String> {
    match (from.prefix() == VALKEY, to.prefix() == VALKEY) {
        (true, false) => Err("Redis does not read the data of Valkey".to_owned()),
        (false, true) if from.series() > FORKED => {
            Err("Valkey reads only the data of Redis 7.2 and older".to_owned())
        }
        (false, true) => Ok(Way::OneWay),
        _ => (Software::USUAL.upgrade)(from, to),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_redis_from_before_the_fork_can_become_valkey() {
        let way = |from: &str, to: &str| upgrade(&Version::new(from), &Version::new(to)).ok();
        assert_eq!(way("7.2.3", "7.2.11"), Some(Way::Reversible));
        assert_eq!(way("7.0.12", "7.2.3"), Some(Way::OneWay));
        assert_eq!(way("7.2.11", "valkey-7.2.11"), Some(Way::OneWay));
        assert_eq!(way("7.4.0", "valkey-9.1.0"), None);
        assert_eq!(way("valkey-8.0.0", "8.8.0"), None);
    }
}
