//! The keys of an adapter's file that help schism to judge the nodes themselves, and not only the answers to calls.
//!
//! ```yaml
//! recovers_within: 30s
//! leads: ["checksum mismatch"]
//! excuses:
//!   - { covers: exit, after: [partition], says: lost the lease, why: a leader ends when it loses its lease }
//! digest: mydb digest --at {address}:{port}
//! catalogue: mydb lists --at {address}:{port}
//! ```

use std::time::Duration;

use control::{Command, Digest, Error, Excuse, Layout, Local, Node, Output, RemoteExt as _};
use regex::Regex;
use serde::Deserialize;

use crate::{
    AdapterFile,
    jinja::{Line, Scope},
    launch::{Each, Site},
};

/// The time limit for the digest command.
const DIGESTING: Duration = Duration::from_secs(20);

/// What an adapter's file says about the health of the nodes.
#[derive(Debug, Clone)]
pub(crate) struct Health {
    pub(crate) recovers_within: Duration,
    pub(crate) leads: Vec<String>,
    pub(crate) excuses: Vec<Excuse>,
    pub(crate) digest: Option<DigestCommand>,
    pub(crate) catalogue: Option<DigestCommand>,
}

/// A regular expression that is known to be valid.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Pattern(pub(crate) String);

impl TryFrom<String> for Pattern {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        match regex(&text)?.is_match("") {
            true => Err(format!(
                "the pattern {text:?} matches an empty line; name words that the line must have"
            )),
            false => Ok(Self(text)),
        }
    }
}

/// Parses a regular expression. An error is one line.
pub(crate) fn regex(text: &str) -> Result<Regex, String> {
    Regex::new(text).map_err(|e| {
        // The error draws the pattern on several lines. Its last line says what is wrong.
        let drawn = e.to_string();
        let why = drawn.lines().last().unwrap_or_default();
        let why = why.trim_start_matches("error: ");
        format!(
            "{text:?} is not a valid regular expression: {why}; to match a sign such as ( or [ itself, put \\ before it"
        )
    })
}

/// An excuse whose pattern is known to be valid.
#[derive(Deserialize)]
#[serde(try_from = "Excuse")]
pub(crate) struct Checked(pub(crate) Excuse);

impl TryFrom<Excuse> for Checked {
    type Error = String;
    fn try_from(excuse: Excuse) -> Result<Self, String> {
        if let Some(says) = &excuse.says {
            Pattern::try_from(says.clone()).map_err(|why| format!("`says`: {why}"))?;
        }
        Ok(Self(excuse))
    }
}

/// Runs a command in the directory `$1`.
pub(crate) const WITHIN: &str = r#"cd "$1" && shift && exec "$@""#;

/// The command that prints the position and the digest of a node's copy of the data.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct DigestCommand(Line);

impl DigestCommand {
    /// Returns whether the command names a folder that only a node has which schism started.
    pub(crate) fn needs_data(&self) -> bool {
        self.0.has("data") || self.0.has("home")
    }

    /// Runs the command for a node that schism did not start: on this machine, in the directory of the file.
    pub(crate) fn run_here(&self, file: &AdapterFile, site: Site<'_>) -> Result<Output, Error> {
        let scope = site.scope(&Each::default(), &file.shared);
        let words = self
            .words("digest", &scope, &file.dir.to_string_lossy())
            .map_err(|reason| Error::Io {
                node: site.node.name.clone(),
                what: "the adapter's file".to_owned(),
                reason,
            })?;
        Local::new(site.node.clone()).run(&limited(Command::script(WITHIN, words)))
    }

    /// Returns the arguments with which the script [`WITHIN`] runs the command in the directory `within`. An error names its `key`.
    pub(crate) fn words(
        &self,
        key: &str,
        scope: &Scope,
        within: &str,
    ) -> Result<Vec<String>, String> {
        let words = self.0.fill(scope).map_err(|why| format!("{key}: {why}"))?;
        Ok([vec![within.to_owned()], words].concat())
    }
}

/// Gives a digest command its time limit.
pub(crate) fn limited(command: Command) -> Command {
    command.idempotent().deadline(DIGESTING)
}

/// Reads a line that a command has printed on a node.
pub(crate) type Reader = fn(&Node, &str) -> Result<Digest, Error>;

/// Collects the digests from the results of the command on each node. A node on which the command failed is left out. If it failed
/// on every node of a role, the command itself is probably wrong, so the error is returned. Each digest gets the group of its node, so
/// that only those of one group are compared.
pub(crate) fn digests(
    (nodes, layout): (&[Node], &Layout),
    each: Vec<Result<Output, Error>>,
    read: Reader,
) -> Result<Vec<Digest>, Error> {
    let role = |node: &Node| layout.group_of(&node.name).map(|it| &it.role);
    let answered = nodes.iter().zip(&each).filter(|it| it.1.is_ok());
    let answered = Vec::from_iter(answered.map(|it| role(it.0)));
    let mut all = Vec::new();
    for (node, output) in nodes.iter().zip(each) {
        let text = match output {
            Err(error) if !answered.contains(&role(node)) => return Err(error),
            output => output.map(|it| it.text()).unwrap_or_default(),
        };
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            let (mut digest, group) = (read(node, line)?, layout.group_of(&node.name));
            digest.of.extend(group.map(|it| format!(" of {}", it.name)));
            all.push(digest);
        }
    }
    Ok(all)
}

/// Reads a line of the command `digest`.
pub(crate) fn digest(node: &Node, line: &str) -> Result<Digest, Error> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        [position, digest] => Ok(part(node, "the data", Some(position), digest)),
        [of, position, digest] => Ok(part(node, of, Some(position), digest)),
        _ => Err(misprint(node, ("digest", "POSITION DIGEST"), line)),
    }
}

/// Reads a line of the command `catalogue`.
pub(crate) fn catalogue(node: &Node, line: &str) -> Result<Digest, Error> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        [of, digest] => Ok(part(node, of, None, digest)),
        [of, position, digest] => Ok(part(node, of, Some(position), digest)),
        _ => Err(misprint(node, ("catalogue", "NAME DIGEST"), line)),
    }
}

fn part(node: &Node, of: &str, position: Option<&str>, digest: &str) -> Digest {
    Digest {
        node: node.name.clone(),
        of: of.to_owned(),
        position: String::from_iter(position.map(|it| format!("position {it}"))),
        digest: digest.to_owned(),
    }
}

fn misprint(node: &Node, (key, short): (&str, &str), line: &str) -> Error {
    Error::Io {
        node: node.name.clone(),
        what: format!("the adapter's `{key}` command"),
        reason: format!(
            "each line must be {short} or NAME POSITION DIGEST, but it printed {line:?}"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Collects the digests of nodes that printed these texts. `None` stands for a command that failed.
    fn collected(printed: &[Option<&str>]) -> Result<Vec<String>, String> {
        collected_in(&Layout::default(), printed, digest)
    }

    fn collected_in(
        layout: &Layout,
        printed: &[Option<&str>],
        read: Reader,
    ) -> Result<Vec<String>, String> {
        let node = |n| Node::new(format!("n{n}"), "127.0.0.1");
        let nodes: Vec<Node> = (1..=printed.len()).map(node).collect();
        let each = printed.iter().map(|text| match text {
            Some(text) => Ok(Output {
                stdout: text.as_bytes().to_vec(),
                ..Output::default()
            }),
            None => Err(Error::Io {
                node: "n1".to_owned(),
                what: "mydb".to_owned(),
                reason: "not found".to_owned(),
            }),
        });
        let all = digests((&nodes, layout), each.collect(), read).map_err(|e| e.to_string())?;
        let line = |d: &Digest| format!("{}, {}, {}, {}", d.node, d.of, d.position, d.digest);
        Ok(all.iter().map(line).collect())
    }

    #[test]
    fn a_node_that_fails_or_prints_nothing_is_left_out() {
        let printed = [
            Some("7 ab\n"),
            None,
            Some(""),
            Some("users 7 cd\n\norders 9 ef"),
        ];
        let expected = [
            "n1, the data, position 7, ab",
            "n4, users, position 7, cd",
            "n4, orders, position 9, ef",
        ];
        assert_eq!(collected(&printed).unwrap(), expected);
    }

    #[test]
    fn the_digests_of_one_role_do_not_hide_that_those_of_another_all_fail() {
        let group = |name, nodes: [&str; 2]| {
            control::Group::new(name, name, nodes.map(str::to_owned).into())
        };
        let layout = Layout::from_iter([group("a", ["n1", "n2"]), group("b", ["n3", "n4"])]);
        let with = |last| collected_in(&layout, &[Some("7 x"), None, None, last], digest);
        assert!(with(None).unwrap_err().contains("not found"));
        let both = [
            "n1, the data of a, position 7, x",
            "n4, the data of b, position 1, y",
        ];
        assert_eq!(with(Some("1 y")).unwrap(), both);
    }

    #[test]
    fn a_list_of_the_catalogue_has_a_name_and_needs_no_position() {
        let read = |text| collected_in(&Layout::default(), &[Some(text)], catalogue);
        let lists = ["n1, tables, , a,b", "n1, members, position 7, 3"];
        assert_eq!(read("tables a,b\nmembers 7 3").unwrap(), lists);
        assert!(read("tables").unwrap_err().contains("NAME DIGEST"));
    }

    #[test]
    fn a_wrong_command_is_an_error() {
        assert!(collected(&[None, None]).unwrap_err().contains("not found"));
        let said = collected(&[Some("7 ab"), Some("ab")]).unwrap_err();
        assert!(said.contains("POSITION DIGEST"), "{said}");
    }
}
