//! The common parts of systems that keep their data in HDFS, such as HBase and Spark. On each node, one daemon runs both the HDFS
//! server and the system's own servers, so that faults hit all of them.

/// The last part of the daemon's shell script. Each system supplies the first part, which must define the variable `servers` and
/// the function `server` (see the comment at the top of `supervise.sh`).
pub const SUPERVISE: &str = include_str!("supervise.sh");

/// Generates the methods of `impl control::System` that are the same for all systems built on HDFS. The implementing type needs
/// the fields `nodes`, `java` and `hdfs`. The system's master must run on the same node as the NameNode.
///
/// A file that uses this macro must import the types and traits of `control` that the methods name.
#[macro_export]
macro_rules! above_hdfs {
    () => {
        fn version(&self, cluster: &Cluster) -> Result<String, Error> {
            self.java.version(cluster, &self.nodes[0])
        }

        fn install(&self, cluster: &Cluster) -> Result<(), Error> {
            self.hdfs.install(cluster)?;
            self.java.install(cluster)
        }

        fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
            kit::clear(cluster, self, &self.nodes)?;
            self.hdfs.stop(cluster)
        }

        fn processes(&self) -> Option<&dyn Processes> {
            Some(self)
        }

        fn primaries(&self) -> Option<&dyn Primaries> {
            Some(&self.hdfs)
        }

        fn data_files(&self) -> Option<&dyn DataFiles> {
            Some(self)
        }

        fn log_files(&self, node: &Node) -> Vec<String> {
            vec![self.daemon(node).log]
        }
    };
}
