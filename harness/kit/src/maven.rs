//! Installs and starts Java servers for which Debian has no packages. The jars are downloaded with Maven, from the
//! repositories configured in Maven's settings.

use std::time::Duration;

use control::{Cluster, Command, Error, Node, RemoteExt as _};

/// The script that downloads missing jars. Only one such script runs at a time, and the directory of a version appears only
/// once it is complete.
const FETCH: &str = include_str!("install/maven.sh");

/// A script that sets `jars` to Java's class path, which covers the jars under the directory `$1`. The script looks in several
/// subdirectories, because each server's archive has its own layout.
const CLASS_PATH: &str = r#"
jars=
for libs in "$1/libs" "$1/lib" "$1/jars" "$1/share/hadoop/common" "$1/share/hadoop/common/lib" "$1/share/hadoop/hdfs" \
  "$1/share/hadoop/hdfs/lib" "$1"; do
  for jar in "$libs"/*.jar; do [ ! -e "$jar" ] || jars=${jars:+$jars:}$libs/*; break; done
done
"#;

/// A script that makes Java keep its temporary files in the working directory, which is removed with the server's data. A killed
/// server would otherwise leave these files in `/tmp`.
const TIDY: &str = r#"export JAVA_TOOL_OPTIONS="-XX:-UsePerfData -Djava.io.tmpdir=$PWD $JAVA_TOOL_OPTIONS"
"#;

/// Defines the shell function `exec_java ARG…`, which replaces the shell with a JVM. The options favour a quick start and little
/// memory over peak speed, because a run is too short to benefit from peak speed. A JVM that runs out of memory ends.
const EXEC_JAVA: &str = r#"exec_java() { exec java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:+ExitOnOutOfMemoryError "$@"; }
"#;

/// A script that prints the version of the system `$2`. It takes the version from a jar called `NAME-VERSION.jar` under the
/// directory `$1`, where NAME is one of the remaining arguments. It fails if there is no such jar.
const VERSION: &str = r#"
from=$1 system=$2
shift 2
for libs in "$from/libs" "$from/lib" "$from/jars" "$from/share/hadoop/hdfs" "$from"; do
  for name; do
    for jar in "$libs/$name"-[0-9]*.jar; do
      [ -e "$jar" ] || continue
      jar=${jar##*/"$name"-}
      jar=${jar%.jar}
      echo "${jar%-tests}"
      exit 0
    done
  done
done
echo "there is no $system in $from on this node" >&2
exit 1
"#;

/// The jars of a server.
#[derive(Debug)]
pub struct Jars {
    /// The name of the system, for messages.
    pub system: &'static str,
    /// The directory that keeps the jars, with one subdirectory for each version. It should be in `/opt`, because the nodes of a
    /// lab (a cluster of namespaces on this machine) see the `/opt` of the machine.
    pub kept: &'static str,
    /// The version of the server.
    pub version: &'static str,
    /// The names (without versions) of jars that only this system has. At least one of these jars must be present.
    pub named: &'static [&'static str],
    /// The text of a `pom.xml` for Maven, which lists the jars of the server as dependencies.
    pub project: &'static str,
    /// The checksums of the jars, as `sha256sum` writes them.
    pub checksums: &'static str,
}

impl Jars {
    /// Returns the server whose jars are in the directory `binaries` of each node. If `binaries` is empty, Maven downloads the
    /// jars.
    pub fn or_in(&'static self, binaries: &str) -> JavaServer {
        JavaServer {
            jars: self,
            binaries: (!binaries.is_empty()).then(|| binaries.to_owned()),
        }
    }
}

/// The jars of a server in their directory on the nodes.
#[derive(Debug, Clone)]
pub struct JavaServer {
    jars: &'static Jars,
    /// The directory that the user named, if any.
    binaries: Option<String>,
}

impl JavaServer {
    /// Creates a command from a shell script. In the script, `$jars` is Java's class path with all jars of the server, and `$1` is
    /// the directory that contains the jars. `args` are passed as `$2`, `$3` and so on. The function `exec_java` is
    /// `exec java` with the options that suit a server under test.
    pub fn script(&self, script: &str, args: &[&str]) -> Command {
        self.command(&format!("{CLASS_PATH}{TIDY}{EXEC_JAVA}{script}"), args)
    }

    fn command(&self, script: &str, args: &[&str]) -> Command {
        let downloaded = || format!("{}/{}", self.jars.kept, self.jars.version);
        let from = self.binaries.clone().unwrap_or_else(downloaded);
        let args = args.iter().map(|&arg| arg.to_owned());
        Command::script(script, [from].into_iter().chain(args))
    }

    /// Installs what the nodes lack: Java, and the jars if the user did not name a directory.
    pub fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let java = crate::install(self.jars.system, "java", &["default-jre-headless"]);
        let commands = match self.binaries {
            Some(_) => vec![java, self.ask_version()],
            None => vec![
                java,
                crate::install("Maven", "mvn", &["maven"]),
                self.download(),
            ],
        };
        cluster.on_all(cluster.nodes(), |_, remote| {
            commands
                .iter()
                .try_for_each(|command| remote.run(command).map(drop))
        })
    }

    fn download(&self) -> Command {
        let jars = self.jars;
        let args = [
            jars.system,
            jars.kept,
            jars.version,
            jars.project,
            jars.checksums,
        ];
        let fetch = Command::script(FETCH, args.map(str::to_owned));
        fetch.root().idempotent().deadline(Duration::from_secs(600))
    }

    /// Returns the version of the jars on a node.
    pub fn version(&self, cluster: &Cluster, node: &Node) -> Result<String, Error> {
        let said = cluster.remote(&node.name).run(&self.ask_version())?;
        Ok(said.text().trim().to_owned())
    }

    fn ask_version(&self) -> Command {
        let args = [&[self.jars.system], self.jars.named].concat();
        self.command(VERSION, &args).root().idempotent()
    }
}
