//! The chores of an operator of Cassandra, which `nodetool` does.

use control::{Administration, Chore, Command, Node};

use crate::{
    Cassandra,
    system::{HOME, JAVA, JMX, LOG, SPACE},
};

/// Runs `nodetool` once for each argument after the server's directory and its port for JMX.
const NODETOOL: &str = r#"
cd "$2" || exit 1
port=$3
shift 3
for words; do
  echo "${schism_tells}nodetool $words"
  (exec_java -Xmx96m $opened -Duser.home="$PWD" -cp "$PWD:$jars" org.apache.cassandra.tools.NodeTool -p "$port" $words >&2) || exit
done
"#;
/// Prints the number of lines in the log `$1` that match `$2`.
const COUNT: &str = r#"grep -c -E "$2" "$1" || :"#;
/// Prints a checksum of the names of the files under `$1` whose paths match `$2`.
const FILES: &str = r#"find "$1" -path "$2" 2>/dev/null | sort | cksum"#;

impl Administration for Cassandra {
    fn programs(&self) -> &[&str] {
        &["java"]
    }

    fn chores(&self, _: &Node) -> Vec<Chore> {
        let chore = |name: &str, steps: &[&str], look: Command| {
            let steps = Vec::from_iter(steps.iter().map(|step| format!("{step} {SPACE}")));
            let args = [HOME, JMX]
                .into_iter()
                .chain(steps.iter().map(String::as_str));
            let run = self
                .java
                .script(&format!("{JAVA}{NODETOOL}"), &Vec::from_iter(args));
            Chore {
                name: name.to_owned(),
                run: run.root(),
                look: look.root().idempotent(),
            }
        };
        let logged = |pattern: &str| Command::script(COUNT, [LOG, pattern]);
        let tables = format!("{}/data/{SPACE}", Self::data());
        let files = |pattern: &str| Command::script(FILES, [&tables, pattern]);
        let compacted = || logged(&format!("Compacted .*/data/{SPACE}/"));
        // Only data that was flushed can be compacted or rewritten.
        let mut chores = vec![
            chore("flush", &["flush"], files("*-Data.db")),
            chore("snapshot", &["snapshot"], files("*/snapshots/*")),
            chore("compact", &["flush", "compact"], compacted()),
            chore(
                "rewrite",
                &["flush", "upgradesstables --include-all-sstables"],
                compacted(),
            ),
        ];
        if self.nodes.len() > 1 {
            chores.push(chore(
                "repair",
                &["repair --full"],
                logged("Repair command .* finished"),
            ));
        }
        chores
    }
}
