# The first part of the script that starts a job engine, such as Spark, on a node. system.rs appends the other parts, which use the
# variables and the function that are defined here.
#
# Argument 1 is the directory with the engine's jars. Arguments 2 to 7 are the working directory, the names of the engine's servers
# on this node, the address of this node, the address of the first node, the variant of the job, and the log file. The remaining
# arguments are the command that runs the HDFS server.
home=$2 servers=$3 address=$4 first=$5 variant=$6
export NODE_LOG="$7"
shift 7
cd "$home" || exit 1
# The launcher is a part of schism, so the system under test is not to blame if it exits.
helper=launcher
JAVA_HOME=$(readlink -f "$(command -v java)")
export JAVA_HOME="${JAVA_HOME%/bin/java}"
# These options make Java start quickly. Drivers and tasks inherit them.
export JAVA_TOOL_OPTIONS="-XX:TieredStopAtLevel=1 -XX:-UsePerfData -Djava.net.preferIPv4Stack=true -Djava.io.tmpdir=$home/tmp"

# Runs a Java class of the system under test or of the job.
class() {
  for package in java.lang java.nio java.util sun.nio.ch; do set -- "--add-opens=java.base/$package=ALL-UNNAMED" "$@"; done
  exec_java -Xmx256m -cp "$home:$home/job.jar:$home/jars/*" "$@"
}
