//! Reads the status of a ZooKeeper server from its answer to `srvr`, the only four-letter command that servers allow by default.

/// The status of a server, as the server itself reports it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Status {
    /// The version of the server.
    pub(crate) version: String,
    /// Whether the server says that it is the leader, or that it runs standalone.
    pub(crate) leads: bool,
    /// Whether the server runs without an ensemble.
    pub(crate) standalone: bool,
    /// The epoch of the last change that the server has seen. Each new leader increases the epoch by one.
    pub(crate) epoch: u64,
}

impl Status {
    /// Reads the answer. Returns `None` if the server is looking for a leader, or refuses to answer.
    pub(crate) fn read(said: &str) -> Option<Self> {
        let line = |name: &str| {
            let found = said.lines().find_map(|line| line.strip_prefix(name));
            found.map(str::trim)
        };
        let version = line("Zookeeper version:")?;
        let zxid = line("Zxid: 0x")?;
        Some(Self {
            version: version.split(['-', ',']).next()?.to_owned(),
            leads: matches!(line("Mode:")?, "leader" | "standalone"),
            standalone: line("Mode:")? == "standalone",
            epoch: u64::from_str_radix(zxid, 16).ok()? >> 32,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_has_the_version_the_role_and_the_epoch() {
        let said = |mode: &str| {
            format!(
                "Zookeeper version: 3.8.0-${{mvngit.commit.id}}, built on 2024-12-29 17:54 UTC\n\
                 Latency min/avg/max: 0/0.0/0\nZxid: 0x30000002a\nMode: {mode}\nNode count: 5\n"
            )
        };
        let status = |leads| Status {
            version: "3.8.0".to_owned(),
            leads,
            standalone: false,
            epoch: 3,
        };
        assert_eq!(Status::read(&said("leader")), Some(status(true)));
        assert_eq!(Status::read(&said("follower")), Some(status(false)));
        let waits = "This ZooKeeper instance is not currently serving requests\n";
        assert_eq!(Status::read(waits), None);
    }
}
