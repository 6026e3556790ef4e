# Defines how to run the HBase servers of a node. The script supervise.sh of the HDFS target is appended to this file, and starts
# the servers. Code from harness/kit/src/maven.rs is put before this file, and defines `$jars`, `exec_java` and `use_java`.
# The arguments are: $1 the directory of the jars, $2 the directory of HBase, $3 the directory of HDFS, and $4 the names of the
# HBase servers. The remaining arguments are the command that runs the HDFS server.
home=$2 hdfs=$3 servers=$4
shift 4
cd "$home" || exit 1
# The Hadoop inside HBase calls Subject.getSubject, which fails from Java 23 on.
use_java HBase '17|21'
# The log line in which a server says why it ends. The master also logs the aborts of region servers, but not as its own errors.
farewell='ERROR H(Master|RegionServer): .*ABORTING|Failed construction|Master exiting|Region server exiting'

# Runs a class of HBase with its configuration from the directory $1, and with $2 MB of memory. The --add-opens and --add-exports
# options give HBase access to JDK internals that it needs.
hbase() {
  configuration=$1 megabytes=$2
  shift 2
  for package in java.nio sun.nio.ch java.lang java.lang.reflect jdk.internal.ref java.util java.util.concurrent; do
    set -- "--add-opens=java.base/$package=ALL-UNNAMED" "$@"
  done
  exec_java "-Xmx${megabytes}m" -Djava.net.preferIPv4Stack=true \
    --add-exports=java.base/jdk.internal.misc=ALL-UNNAMED -Dorg.apache.hbase.thirdparty.io.netty.tryReflectionSetAccessible=true \
    -Dzookeeper.admin.enableServer=false -cp "$configuration:$home:$hdfs:$jars" "$@"
}

# Runs the server $1.
server() {
  case $1 in
    zookeeper) hbase "$home" 64 org.apache.zookeeper.server.ZooKeeperServerMain 2181 "$home/data" 1000 0 ;;
    master) hbase "$home" 256 org.apache.hadoop.hbase.master.HMaster start ;;
    region) hbase "$home" 256 org.apache.hadoop.hbase.regionserver.HRegionServer start ;;
    rest) hbase "$home/rest" 128 org.apache.hadoop.hbase.rest.RESTServer start ;;
  esac
}
