# Builds job.jar from the Java files in the directory $2, and symlinks all jars of the system under test into $2/jars. `$jars` is
# the class path of that system; `JavaServer::script` sets it. This script runs the compiler as a Java module, because Debian's
# Java has that module even if the javac command is missing.
cd "$2" && mkdir -p classes data jars tmp || exit 1
[ -n "$jars" ] && (IFS=: && ln -sf $jars jars/) || exit 1
unset JAVA_TOOL_OPTIONS
tool() { java -XX:-UsePerfData -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -m "$@"; }
tool jdk.compiler/com.sun.tools.javac.Main -nowarn -proc:none -cp "$(printf %s: jars/*.jar)" -d classes ./*.java >&2 || {
  echo "the job could not be compiled: it needs Java 17 or newer, with its compiler" >&2
  exit 1
}
tool jdk.jartool/sun.tools.jar.Main cf job.jar -C classes .
