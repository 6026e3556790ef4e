//! Installs and starts Java servers for which Debian has no packages. The jars are downloaded with Maven, from the
//! repositories configured in Maven's settings.

use std::time::Duration;

use control::{Cluster, Command, Error, Node, RemoteExt as _};

use crate::Release;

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

/// Defines the shell function `use_java SYSTEM RELEASES`, such as `use_java HBase '17|21'`. If the default Java is none of these
/// releases, it puts one that is installed on `PATH`.
const USE_JAVA: &str = r#"use_java() {
  default=$(readlink -f "$(command -v java)")
  for jdk in "${default%/bin/java}" /usr/lib/jvm/*; do
    if [ -x "$jdk/bin/java" ] && grep -Eqs "^JAVA_VERSION=\"($2)[.\"]" "$jdk/release"; then
      PATH=$jdk/bin:$PATH
      return
    fi
  done
  echo "this $1 needs Java $2, which is neither the default nor in /usr/lib/jvm" >&2
}
"#;

/// Expands to a script that prints the version of a Java server, for [`Software::version`](crate::Software::version). The arguments
/// are the name of the system, the directory with the jars of its usual release, and names that are separated by spaces. The
/// script takes the version from a jar called `NAME-VERSION.jar`, and fails if there is none.
#[macro_export]
macro_rules! jar_version {
    ($system:expr, $usual:expr, $names:expr) => {
        concat!(
            "system=\"",
            $system,
            "\" from=${release:-",
            $usual,
            "} names=\"",
            $names,
            "\"",
            r#"
for libs in "$from/libs" "$from/lib" "$from/jars" "$from/share/hadoop/hdfs" "$from"; do
  for name in $names; do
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
"#
        )
    };
}

/// A script that prints the version of the system `$2`, whose jars are under the directory `$1`. `$3` has the names of jars.
const VERSION: &str = concat!("release=\n", jar_version!("$2", "$1", "$3"));

/// A script that replaces `$1` with the directory of the node's release, unless the node runs the usual one.
const RELEASED: &str = r#"from=${release:-$1}
shift
set -- "$from" "$@"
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
        let origin = match binaries {
            "" => Origin::Pinned,
            folder => Origin::Folder(folder.to_owned()),
        };
        JavaServer { jars: self, origin }
    }

    /// Returns the server that runs the release which each node has selected. These jars are the usual release.
    pub fn or_release(&'static self, release: &Release) -> JavaServer {
        let origin = Origin::Release(release.clone());
        JavaServer { jars: self, origin }
    }
}

/// The jars of a server in their directory on the nodes.
#[derive(Debug, Clone)]
pub struct JavaServer {
    jars: &'static Jars,
    origin: Origin,
}

/// The place from which a server gets its jars.
#[derive(Debug, Clone)]
enum Origin {
    /// The download that [`Jars`] describes.
    Pinned,
    /// A directory that the user named.
    Folder(String),
    /// The release that the node has selected.
    Release(Release),
}

impl JavaServer {
    /// Creates a command from a shell script. In the script, `$jars` is Java's class path with all jars of the server, and `$1` is
    /// the directory that contains the jars. `args` are passed as `$2`, `$3` and so on. The function `exec_java` is
    /// `exec java` with the options that suit a server under test, and `use_java SYSTEM '17|21'` chooses its release.
    pub fn script(&self, script: &str, args: &[&str]) -> Command {
        let script = format!("{CLASS_PATH}{TIDY}{EXEC_JAVA}{USE_JAVA}{script}");
        self.command(&script, args)
    }

    /// Returns the words that start a server with a [`script`](Self::script). See [`Release::daemon`].
    pub fn daemon(&self, script: &str, args: &[&str]) -> Vec<String> {
        let argv = self.script(script, args).argv;
        match &self.origin {
            Origin::Release(release) => release.daemon(argv),
            Origin::Pinned | Origin::Folder(_) => argv,
        }
    }

    fn command(&self, script: &str, args: &[&str]) -> Command {
        let from = match &self.origin {
            Origin::Folder(folder) => folder.clone(),
            Origin::Pinned | Origin::Release(_) => {
                format!("{}/{}", self.jars.kept, self.jars.version)
            }
        };
        let args = [&[from.as_str()], args].concat();
        match &self.origin {
            Origin::Release(release) => release.script(&format!("{RELEASED}{script}"), args),
            Origin::Pinned | Origin::Folder(_) => Command::script(script, args),
        }
    }

    /// Installs what the nodes lack: Java, and the jars if the user chose no others.
    pub fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let java = crate::install(self.jars.system, "java", &["default-jre-headless"]);
        let commands = match &self.origin {
            Origin::Folder(folder) => {
                let jars = ["*.jar", "jars/*.jar", "share/hadoop/hdfs/*.jar"];
                Release::refuse_other_build(cluster, folder, &jars)?;
                vec![java, self.ask_version()]
            }
            Origin::Release(release) if !release.is_usual() => vec![java],
            Origin::Pinned | Origin::Release(_) => vec![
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
        let args = [self.jars.system, &self.jars.named.join(" ")];
        self.command(VERSION, &args).root().idempotent()
    }
}
