//! The settings of the HBase servers that schism starts for a run.

use serde::{Deserialize, Serialize};

/// The settings of a run against HBase.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// Whether data reaches the disks of the DataNodes before HBase relies on it. This option sets `hbase.wal.hsync` for the
    /// write-ahead log, and `dfs.datanode.synconclose` for all other files. By default, both are off, and the operating system
    /// decides when data is written to disk.
    pub hsync: bool,
    /// The directory on the nodes that has the jars of another HBase version. The jars may be in the directory itself, or in its
    /// subdirectory `libs` or `lib`. If the setting is empty, Maven downloads the jars.
    pub binaries: String,
}

impl Options {
    /// Returns the settings of HDFS.
    pub(crate) fn of_hdfs(&self) -> hdfs::Options {
        hdfs::Options {
            synconclose: self.hsync,
            ..hdfs::Options::default()
        }
    }
}
