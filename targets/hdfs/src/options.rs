//! The options that a user can set for the HDFS servers under test.

use serde::{Deserialize, Serialize};

/// The number of replicas that HDFS makes by default.
const USUAL: usize = 3;

/// The settings of a run against HDFS.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// Whether a DataNode syncs a block to its disk before the file is closed (`dfs.datanode.synconclose`). By default, HDFS
    /// leaves this to the operating system.
    pub synconclose: bool,
    /// The number of DataNodes that store each file (`dfs.replication`); 0 means three. If there are fewer DataNodes, all of
    /// them store each file.
    pub replicas: u8,
    /// The directory on the nodes that has the jars of another Hadoop version. The jars may be in the directory itself, in its
    /// subdirectory `libs`, or laid out as in Hadoop's release archive. If the setting is empty, Maven downloads the jars.
    pub binaries: String,
}

impl Options {
    /// Returns how many replicas each file has in a cluster with `datanodes` DataNodes.
    pub(crate) fn replicas_on(&self, datanodes: usize) -> usize {
        let wanted = match self.replicas {
            0 => USUAL,
            wanted => wanted.into(),
        };
        datanodes.clamp(1, wanted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_no_more_replicas_than_there_are_datanodes() {
        let options = Options::default();
        assert_eq!(
            [0, 1, 2, 3, 5].map(|n| options.replicas_on(n)),
            [1, 1, 2, 3, 3]
        );
        let two = Options {
            replicas: 2,
            ..Options::default()
        };
        assert_eq!([1, 3].map(|n| two.replicas_on(n)), [1, 2]);
    }
}
