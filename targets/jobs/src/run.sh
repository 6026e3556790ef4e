# The first part of a node's start script for a job engine, such as Spark. Argument 1 is the directory with the engine's jars, and
# arguments 2 to 7 set the variables below. The remaining arguments are the command that runs the HDFS server. `$address` is the
# address of this node, and `$first` is the address of the first node.
home=$2 servers=$3 address=$4 first=$5 variant=$6
export NODE_LOG="$7"
shift 7
cd "$home" || exit 1
JAVA_HOME=$(readlink -f "$(command -v java)")
export JAVA_HOME="${JAVA_HOME%/bin/java}"
# These options make Java start quickly. Drivers and tasks inherit them.
export JAVA_TOOL_OPTIONS="-XX:TieredStopAtLevel=1 -XX:-UsePerfData -Djava.net.preferIPv4Stack=true -Djava.io.tmpdir=$home/tmp"

# Runs a Java class of the system under test or of the job.
class() {
  for package in java.lang java.nio java.util sun.nio.ch; do set -- "--add-opens=java.base/$package=ALL-UNNAMED" "$@"; done
  exec java -Xmx256m -XX:+UseSerialGC -XX:+ExitOnOutOfMemoryError -cp "$home:$home/job.jar:$home/jars/*" "$@"
}
