//! Reads an adapter file: a YAML file in which users describe how schism calls and starts their database.
//!
//! ```yaml
//! adapter: mydb
//! port: 7000
//! ops:
//!   read:  { get: "/kv/{key}", value: "$.value", absent: 404 }
//!   write: { put: "/kv/{key}", json: { value: "{value}" } }
//!   cas:   { post: "/kv/{key}/cas", json: { from: "{from}", to: "{to}" }, mismatch: 409 }
//! ```
//!
//! `ops` maps each kind of call, such as `read`, to an HTTP request. It may cover the calls of any workload; see [`Ops`]. Instead of
//! `ops`, a file may specify a program that makes the calls: `stdio: python3 adapter.py`. The optional section `launch` says how
//! schism can start a node. The keys `recovers_within`, `leads`, `excuses` and `digest` help to judge the nodes themselves.

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use control::Node;
use serde::{Deserialize, Deserializer, de};
use serde_json::{Value, json};
use serde_json_path::JsonPath;

use crate::{
    Address, Ops, Outcomes,
    health::{Checked, DigestCommand, Health, Pattern},
    rules::OutcomesSection,
    template::Template,
};

/// An adapter, as its file describes it.
#[derive(Debug, Clone)]
pub struct AdapterFile {
    /// The name of the adapter: lower-case letters, digits and hyphens.
    pub name: String,
    /// The port on which nodes serve clients. It is 0 if there is no server, for example if the database is a file. If the user
    /// includes a port in the address of a node, that port is used instead.
    pub port: u16,
    /// The way in which clients call the database.
    pub means: Means,
    /// The way in which schism can start a node.
    pub launch: Option<Launch>,
    /// The way to find out which node leads.
    pub primary: Option<Primary>,
    /// The directory that contains the adapter file. The programs that the file names run in this directory.
    pub dir: PathBuf,
    pub(crate) health: Health,
}

/// The way in which clients call the database.
#[derive(Debug, Clone)]
pub enum Means {
    /// Clients make HTTP requests.
    Http {
        /// The HTTP request for each kind of call.
        ops: Arc<Ops>,
        /// The rules that turn answers into outcomes.
        outcomes: Arc<Outcomes>,
        /// The time limit for an answer. If it is `None`, the deadline of the call applies.
        timeout: Option<Duration>,
    },
    /// Clients talk to a program in JSON Lines, and the program calls the database.
    Stdio(Words),
}

/// An error in an adapter's file.
#[derive(Debug, thiserror::Error)]
pub enum BadAdapter {
    /// The file cannot be read.
    #[error("cannot read {0}: {1}")]
    Read(PathBuf, io::Error),
    /// The file has a mistake at a certain place.
    #[error("{path}: {error}")]
    Yaml {
        /// The path of the file.
        path: PathBuf,
        /// The text of the file.
        text: String,
        /// The mistake and its place.
        error: serde_yaml::Error,
    },
    /// The file can be parsed, but its settings are incomplete or contradict each other.
    #[error("{0}: {1}")]
    Nonsense(PathBuf, String),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Section {
    adapter: Name,
    port: Option<u16>,
    ops: Option<Ops>,
    outcomes: Option<OutcomesSection>,
    timeout: Option<Seconds>,
    stdio: Option<Words>,
    launch: Option<Launch>,
    primary: Option<Primary>,
    recovers_within: Option<Seconds>,
    #[serde(default)]
    leads: Vec<Pattern>,
    #[serde(default)]
    excuses: Vec<Checked>,
    digest: Option<DigestCommand>,
}

impl AdapterFile {
    /// Reads the file of an adapter.
    pub fn read(path: &Path) -> Result<Self, BadAdapter> {
        let text = files::read_yaml(path).map_err(|e| BadAdapter::Read(path.to_owned(), e))?;
        let section: Section = match files::from_yaml(&text) {
            Ok(section) => section,
            Err(error) => {
                let path = path.to_owned();
                return Err(BadAdapter::Yaml { path, text, error });
            }
        };
        let dir = match path.parent() {
            Some(dir) if dir != Path::new("") => dir,
            _ => Path::new("."),
        };
        let dir = dir
            .canonicalize()
            .map_err(|e| BadAdapter::Read(path.to_owned(), e))?;
        Self::of(section, dir).map_err(|why| BadAdapter::Nonsense(path.to_owned(), why))
    }

    /// Returns whether a file is meant to describe an adapter: it has the key `adapter` at its top level.
    pub fn is_meant_by(path: &Path) -> bool {
        #[derive(Deserialize)]
        struct Top {
            #[expect(dead_code, reason = "it is only looked for")]
            adapter: String,
        }
        files::read_yaml(path).is_ok_and(|text| files::from_yaml::<Top>(&text).is_ok())
    }

    fn of(said: Section, dir: PathBuf) -> Result<Self, String> {
        if said.port.is_none() && (said.ops.is_some() || said.launch.is_some()) {
            return Err("`port` is missing: add the port on which nodes serve clients".to_owned());
        }
        let means = match (said.ops, said.stdio) {
            (Some(ops), None) => Means::Http {
                ops: Arc::new(ops),
                outcomes: Arc::new(Outcomes::of(said.outcomes.unwrap_or_default())?),
                timeout: said.timeout.map(|t| t.0),
            },
            (None, Some(words)) if said.outcomes.is_some() || said.timeout.is_some() => {
                return Err(format!(
                    "`outcomes` and `timeout` apply only to `ops`; {} handles outcomes and timeouts itself",
                    words.0.join(" ")
                ));
            }
            (None, Some(words)) => Means::Stdio(words),
            (Some(_), Some(_)) => return Err("use either `ops` or `stdio`, not both".to_owned()),
            (None, None) => {
                return Err(
                    "the file does not say how to make calls: add `ops` for HTTP, or `stdio: python3 adapter.py`"
                        .to_owned(),
                );
            }
        };
        Ok(Self {
            name: said.adapter.0,
            port: said.port.unwrap_or(0),
            means,
            launch: said.launch,
            primary: said.primary,
            dir,
            health: Health {
                recovers_within: said.recovers_within.map(|time| time.0).unwrap_or_default(),
                leads: said.leads.into_iter().map(|pattern| pattern.0).collect(),
                excuses: said.excuses.into_iter().map(|excuse| excuse.0).collect(),
                digest: said.digest,
            },
        })
    }

    /// Returns the default address of a node.
    pub fn here(&self) -> Address {
        Address {
            host: "localhost".to_owned(),
            port: self.port,
        }
    }
}

/// A name that can be part of a path.
struct Name(String);

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let name = String::deserialize(from)?;
        let good = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
        match (1..=40).contains(&name.len()) && name.bytes().all(good) && !name.starts_with('-') {
            true => Ok(Self(name)),
            false => Err(de::Error::custom(format!(
                "{name:?} is not a valid name: use up to 40 lowercase letters, digits and hyphens, as in my-db"
            ))),
        }
    }
}

/// A duration, written as `2s` or `500ms`.
struct Seconds(Duration);

impl<'de> Deserialize<'de> for Seconds {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = String::deserialize(from)?;
        let bad = || de::Error::custom(format!("{text:?} is not a duration; write 2s or 500ms"));
        let read = |digits: &str| digits.parse::<u64>().ok().filter(|n| *n > 0);
        let time = match text.strip_suffix("ms") {
            Some(ms) => read(ms).map(Duration::from_millis),
            None => text
                .strip_suffix('s')
                .and_then(read)
                .map(Duration::from_secs),
        };
        time.map(Self).ok_or_else(bad)
    }
}

/// A program and its arguments. The file gives them as a list or as one string. A string is split into words as a shell would
/// split it, but nothing is expanded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Words(pub Vec<String>);

impl<'de> Deserialize<'de> for Words {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(
            untagged,
            expecting = "write a program and its arguments, as a string or a list of strings"
        )]
        enum Written {
            Text(String),
            List(Vec<String>),
        }
        let words = match Written::deserialize(from)? {
            Written::List(words) => Some(words),
            Written::Text(text) => shlex::split(&text),
        };
        match words {
            None => Err(de::Error::custom("the command has an unclosed quote")),
            Some(words) if words.is_empty() => Err(de::Error::custom("the command is empty")),
            Some(words) => Ok(Self(words)),
        }
    }
}

/// The way in which schism can start a node.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "LaunchSection")]
pub struct Launch {
    command: Vec<Template>,
    each: Template,
    version: Option<Words>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LaunchSection {
    command: Words,
    each: Option<String>,
    version: Option<Words>,
}

impl TryFrom<LaunchSection> for Launch {
    type Error = String;
    fn try_from(said: LaunchSection) -> Result<Self, String> {
        const PLACES: [&str; 7] = ["node", "address", "port", "peer", "data", "all", "others"];
        let word = |word: &String| Template::parse(word, &PLACES);
        let each = said.each.as_deref().unwrap_or("{address}:{port}");
        Ok(Self {
            command: said.command.0.iter().map(word).collect::<Result<_, _>>()?,
            each: Template::parse(each, &PLACES[..4])?,
            version: said.version,
        })
    }
}

impl Launch {
    /// Returns the command that starts `node`, which is one of `nodes`. `port` is the port for clients, `peer` is the port for
    /// the other nodes, and `data` is the node's data directory.
    pub fn argv(
        &self,
        node: &Node,
        nodes: &[Node],
        (port, peer): (u16, u16),
        data: &str,
    ) -> Vec<String> {
        let own = |node: &Node| {
            [
                ("node", json!(node.name)),
                ("address", json!(bracketed(&node.address))),
                ("port", json!(port)),
                ("peer", json!(peer)),
            ]
        };
        let list = |nodes: &mut dyn Iterator<Item = &Node>| {
            let each: Vec<_> = nodes.map(|n| self.each.text(&own(n))).collect();
            each.join(",")
        };
        let all = list(&mut nodes.iter());
        let others = list(&mut nodes.iter().filter(|n| n.name != node.name));
        let more = [
            ("data", json!(data)),
            ("all", json!(all)),
            ("others", json!(others)),
        ];
        let places: Vec<_> = own(node).into_iter().chain(more).collect();
        self.command.iter().map(|word| word.text(&places)).collect()
    }

    /// Returns whether the command contains the placeholder `{data}`, which stands for the node's data directory.
    pub fn keeps_data(&self) -> bool {
        self.command.iter().any(|word| word.has("data"))
    }

    /// Returns the command that prints the version of the database.
    pub fn version(&self) -> Option<&[String]> {
        self.version.as_ref().map(|words| &words.0[..])
    }
}

/// An HTTP request that asks a node whether it is the leader.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "PrimarySection")]
pub struct Primary {
    /// The path of the request.
    pub(crate) path: String,
    /// The port of the request, if it is not the port for clients.
    pub(crate) port: Option<u16>,
    at: JsonPath,
    is: Value,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PrimarySection {
    get: String,
    when: String,
    port: Option<u16>,
}

impl TryFrom<PrimarySection> for Primary {
    type Error = String;
    fn try_from(said: PrimarySection) -> Result<Self, String> {
        let bad = || {
            let when = &said.when;
            format!(
                "`when`: {when:?} should be a JSONPath, == and a value, such as $.role == 'leader'"
            )
        };
        if !said.get.starts_with('/') {
            return Err(format!(
                "{:?} is not a path: it must begin with a slash",
                said.get
            ));
        }
        let (at, is) = said.when.split_once("==").ok_or_else(bad)?;
        let is = is.trim();
        let quoted = is
            .strip_prefix('\'')
            .and_then(|rest| rest.strip_suffix('\''));
        let is = match quoted {
            Some(text) => json!(text),
            None => serde_json::from_str(is).map_err(|_| bad())?,
        };
        let at = JsonPath::parse(at.trim()).map_err(|e| format!("{}: {e}", bad()))?;
        Ok(Self {
            path: said.get,
            port: said.port,
            at,
            is,
        })
    }
}

impl Primary {
    /// Returns whether a node's answer says that the node is the leader.
    pub(crate) fn is_said_by(&self, answer: &str) -> bool {
        let json = serde_json::from_str::<Value>(answer);
        json.is_ok_and(|json| self.at.query(&json).all() == [&self.is])
    }
}

/// Returns an address that can be followed by a colon and a port. An IPv6 address gets brackets.
pub(crate) fn bracketed(address: &str) -> String {
    match address.contains(':') {
        true => format!("[{address}]"),
        false => address.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(crate) fn read(yaml: &str) -> Result<AdapterFile, String> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("x.yaml");
        std::fs::write(&path, yaml).unwrap();
        let said = AdapterFile::read(&path).map_err(|e| e.to_string());
        said.map_err(|e| e.replace(dir.path().to_str().unwrap(), "DIR"))
    }

    const GOOD: &str = "
adapter: mydb
port: 7000
ops:
  read:  { get: '/kv/{key}', value: '$.value', absent: 404 }
  write: { put: '/kv/{key}', json: { value: '{value}' } }
  cas:   { post: '/kv/{key}/cas', json: { from: '{from}', to: '{to}' }, mismatch: [409, 412] }
launch:
  command: mydb --id {node} --listen {address}:{port} --data {data} --peers '{others}' --all={all}
  each: '{node}@{address}:{peer}'
";

    #[test]
    fn the_file_of_the_guide_is_read() {
        let file = read(GOOD).unwrap();
        let Means::Http { ops, .. } = &file.means else {
            panic!("{:?}", file.means)
        };
        assert_eq!(
            (file.name.as_str(), file.port, ops.workloads()),
            ("mydb", 7000, vec!["register"])
        );
        let nodes = [Node::new("n1", "10.0.0.1"), Node::new("n2", "fe80::1")];
        let argv = file
            .launch
            .unwrap()
            .argv(&nodes[1], &nodes, (7000, 7001), "/data dir");
        let expected = [
            "mydb",
            "--id",
            "n2",
            "--listen",
            "[fe80::1]:7000",
            "--data",
            "/data dir",
            "--peers",
            "n1@10.0.0.1:7001",
            "--all=n1@10.0.0.1:7001,n2@[fe80::1]:7001",
        ];
        assert_eq!(argv, expected);
    }

    #[test]
    fn the_keys_about_health_are_read_and_checked() {
        let keys = "
recovers_within: 30s
leads: ['bad checksum \\d+']
excuses: [{ covers: exit, after: [pause], says: lost the lease, why: it ends without a lease }]
digest: mydb digest {address}:{port} {data}
";
        let health = read(&format!("{GOOD}{keys}")).unwrap().health;
        assert_eq!(health.recovers_within, Duration::from_secs(30));
        assert_eq!(health.leads, [r"bad checksum \d+"]);
        let excuse = control::Excuse::new(control::Excused::Exit, "it ends without a lease");
        assert_eq!(
            health.excuses,
            [excuse.after(&["pause"]).saying("lost the lease")]
        );
        let command = health
            .digest
            .unwrap()
            .of(&Node::new("n1", "::1"), 7000, "/d", "/");
        assert!(
            command
                .argv
                .ends_with(&["mydb", "digest", "[::1]:7000", "/d"].map(String::from))
        );
        for (from, to, told) in [
            (
                "bad checksum",
                "bad (checksum",
                "not a valid regular expression: unclosed group",
            ),
            ("bad checksum", "|bad checksum", "matches an empty line"),
            (
                "says: lost",
                "says: lost)",
                "`says`: \"lost) the lease\" is not a valid",
            ),
            ("covers: exit", "covers: crash", "unknown variant `crash`"),
            ("{data}", "{dir}", "unknown placeholder {dir}"),
        ] {
            let said = read(&format!("{GOOD}{}", keys.replace(from, to))).unwrap_err();
            assert!(said.contains(told), "{said}");
        }
    }

    #[test]
    fn a_node_leads_only_if_its_answer_has_exactly_the_expected_value() {
        let with = |when: &str| {
            let text = format!("{GOOD}primary: {{ get: /status, when: \"{when}\" }}\n");
            read(&text).map(|file| file.primary.unwrap())
        };
        let word = with("$.role == 'leader'").unwrap();
        assert!(word.is_said_by(r#"{"role": "leader"}"#));
        for other in [
            r#"{"role": "follower"}"#,
            "{}",
            "",
            r#"{"role": ["leader"]}"#,
        ] {
            assert!(!word.is_said_by(other), "{other}");
        }
        assert!(
            with("$.leads == true")
                .unwrap()
                .is_said_by(r#"{"leads": true}"#)
        );
        for bad in ["$.role", "$.role == leader", "role == 'leader'"] {
            let said = with(bad).unwrap_err();
            assert!(said.contains("such as $.role == 'leader'"), "{said}");
        }
    }

    #[test]
    fn an_error_names_the_line_and_says_how_to_fix_it() {
        for (from, to, told) in [
            (
                "'/kv/{key}', value",
                "'/kv/{kye}', value",
                "unknown placeholder {kye}",
            ),
            ("value: '$.value'", "value: 'value'", "not a valid JSONPath"),
            ("put:", "puut:", "unknown field `puut`"),
            ("put: '/kv/{key}'", "put: 'kv/{key}'", "begin with a slash"),
            (", mismatch: [409, 412]", "", "`mismatch` is missing"),
            ("absent: 404", "mismatch: 404", "applies only to `cas`"),
            ("absent: 404", "absent: 4o4", "a status such as 409"),
            ("adapter: mydb", "adapter: ../mydb", "not a valid name"),
        ] {
            let said = read(&GOOD.replace(from, to)).unwrap_err();
            assert!(said.contains(told) && said.contains(" at line "), "{said}");
        }
        let neither = read("adapter: x\nport: 1\n").unwrap_err();
        assert!(
            neither.contains("DIR/x.yaml: the file does not say how to make calls"),
            "{neither}"
        );
        let both = read(&format!("{GOOD}stdio: python3 a.py\n")).unwrap_err();
        assert!(both.contains("not both"), "{both}");
        let quoted = read("adapter: x\nport: 1\nstdio: 'python3 \"a.py'\n").unwrap_err();
        assert!(quoted.contains("unclosed quote"), "{quoted}");
    }
}
