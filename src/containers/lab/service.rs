//! Reads a service in the output of `docker compose config`, which has resolved variables, anchors, `extends` and relative paths. Version 1
//! of Compose prints the short forms of volumes and ports, and version 2 the long ones.

use std::{
    collections::{BTreeMap, VecDeque},
    path::{Path, PathBuf},
};

use files::secrets::{self, spot};
use image::Container;
use serde_json::{Value, json};

use crate::containers::inspect::Found;

/// The keys that are carried over, and those that mean nothing in a lab.
const KNOWN: [&str; 25] = [
    "build",
    "command",
    "configs",
    "container_name",
    "depends_on",
    "deploy",
    "entrypoint",
    "environment",
    "expose",
    "extra_hosts",
    "hostname",
    "image",
    "labels",
    "networks",
    "ports",
    "profiles",
    "pull_policy",
    "scale",
    "secrets",
    "stop_signal",
    "tmpfs",
    "user",
    "volumes",
    "working_dir",
    "platform",
];

/// One container of a service.
#[derive(Debug, Clone)]
pub(super) struct Service {
    pub(super) name: String,
    /// Which of the service's replicas this is, from 1.
    pub(super) number: u64,
    said: Value,
}

/// A file or folder of this machine that a service mounts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Bound {
    pub(super) from: PathBuf,
    pub(super) to: String,
    pub(super) is_writable: bool,
}

impl Bound {
    /// Notes the secrets in a mounted file, or in the files of a mounted folder, such as the SQL that sets a server up.
    pub(super) fn note_secrets(&self) {
        /// The size in bytes above which a file is taken for data.
        const LARGEST: u64 = 1 << 20;
        /// The number of files and folders that are looked at, the outermost first.
        const MOST: usize = 1000;
        let mut left = VecDeque::from([(self.from.clone(), PathBuf::from(&self.to))]);
        for _ in 0..MOST {
            let Some((from, to)) = left.pop_front() else {
                break;
            };
            let within = std::fs::read_dir(&from).into_iter().flatten().flatten();
            left.extend(within.map(|it| (it.path(), to.join(it.file_name()))));
            if from
                .metadata()
                .is_ok_and(|it| it.is_file() && it.len() <= LARGEST)
                && let Ok(bytes) = std::fs::read(&from)
                && !bytes.contains(&0)
            {
                let found = spot::in_mounted(&to, &String::from_utf8_lossy(&bytes));
                found.iter().for_each(|it| secrets::note(it));
            }
        }
    }
}

/// What a lab makes of a service.
#[derive(Debug, Default)]
pub(super) struct Carried {
    pub(super) container: Container,
    pub(super) bound: Vec<Bound>,
    /// The names of its named volumes.
    pub(super) named: Vec<String>,
    /// What is not carried over.
    pub(super) lost: Vec<String>,
}

/// Returns a scalar as text. Compose prints a dollar sign twice.
fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.replace("$$", "$")),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

/// Returns the items of a list, or a single value as the only item.
fn items(value: &Value) -> &[Value] {
    match value {
        Value::Array(all) => all,
        Value::Null => &[],
        one => std::slice::from_ref(one),
    }
}

fn texts(value: &Value) -> Vec<String> {
    items(value).iter().filter_map(text).collect()
}

/// Reads a map, or a list of names and values with one of these characters between them.
fn pairs(value: &Value, between: &[char]) -> BTreeMap<String, String> {
    let split = |it: String| {
        it.split_once(between)
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
    };
    match value.as_object() {
        Some(map) => map
            .iter()
            .filter_map(|(name, it)| Some((name.clone(), text(it)?)))
            .collect(),
        None => texts(value).into_iter().filter_map(split).collect(),
    }
}

fn words(value: &Value) -> Option<Vec<String>> {
    match value {
        Value::Array(_) => Some(texts(value)),
        line => shlex::split(&text(line)?),
    }
}

impl Service {
    /// Returns all containers of a file, in the order of their names.
    pub(super) fn all(file: &Value) -> Vec<Self> {
        let services = file["services"].as_object().into_iter().flatten();
        let each = services.flat_map(|(name, said)| {
            let count = said["deploy"]["replicas"]
                .as_u64()
                .or(said["scale"].as_u64());
            (1..=count.unwrap_or(1).min(u8::MAX.into())).map(|number| Self {
                name: name.clone(),
                number,
                said: said.clone(),
            })
        });
        let mut all = Vec::from_iter(each);
        all.sort_by_key(|it| (it.name.len(), it.name.clone()));
        all
    }

    pub(super) fn text(&self, key: &str) -> Option<String> {
        text(&self.said[key]).filter(|it| !it.is_empty())
    }

    /// Returns the signal that asks the server to end, such as `INT`.
    pub(super) fn stop_signal(&self) -> Option<&str> {
        Some(self.said["stop_signal"].as_str()?.trim_start_matches("SIG"))
    }

    pub(super) fn has(&self, key: &str) -> bool {
        !self.said[key].is_null()
    }

    /// Returns the host names under which the other containers reach this one.
    pub(super) fn host_names(&self) -> Vec<String> {
        let networks = self.said["networks"].as_object().into_iter().flatten();
        let aliases = networks.flat_map(|(_, network)| texts(&network["aliases"]));
        let own = ["hostname", "container_name"]
            .into_iter()
            .filter_map(|key| self.text(key));
        own.chain([self.name.clone()]).chain(aliases).collect()
    }

    /// Describes the container as an engine would, for the choice of the members. One that waits for others and publishes no port may
    /// be there to prepare them, and so counts as ended.
    pub(super) fn found(&self) -> Found {
        let inside = |port: &Value| {
            let said = text(&port["target"]).or_else(|| text(port))?;
            let number = said.rsplit(':').next()?.split('/').next()?;
            Some((format!("{number}/tcp"), json!([{}])))
        };
        let ports =
            |key| serde_json::Map::from_iter(items(&self.said[key]).iter().filter_map(inside));
        let argv = ["entrypoint", "command"]
            .map(|key| words(&self.said[key]).unwrap_or_default())
            .concat();
        let ends = self.has("depends_on") && !self.has("ports");
        let labels = json!({ "com.docker.compose.service": self.name, "com.docker.compose.container-number": self.number.to_string() });
        let found = json!({
            "Id": format!("{} {}", self.name, self.number),
            "Name": self.name,
            "State": { "Status": if ends { "exited" } else { "running" } },
            "Path": String::from_iter(argv.first().cloned()),
            "Args": argv.get(1..),
            "Config": { "Image": self.text("image").unwrap_or(self.name.clone()), "ExposedPorts": ports("expose"), "Labels": labels },
            "HostConfig": { "PortBindings": ports("ports") },
            "NetworkSettings": { "Ports": ports("ports") },
        });
        serde_json::from_value(found).expect("it has the form of an engine's answer")
    }

    /// Translates the service. `file` is the whole configuration.
    pub(super) fn carried(&self, file: &Value) -> Carried {
        let (said, mut all) = (&self.said, Carried::default());
        let container = &mut all.container;
        (container.entrypoint, container.command) =
            (words(&said["entrypoint"]), words(&said["command"]));
        (container.user, container.directory) = (self.text("user"), self.text("working_dir"));
        container.hostname = self.host_names().into_iter().next();
        container.env = pairs(&said["environment"], &['=']);
        container.hosts = pairs(&said["extra_hosts"], &['=', ':']);
        let paths = texts(&said["tmpfs"]).into_iter();
        container.tmpfs = paths
            .filter_map(|it| Some(it.split(':').next()?.to_owned()))
            .collect();
        items(&said["volumes"]).iter().for_each(|it| all.mount(it));
        for (key, folder) in [("secrets", "/run/secrets"), ("configs", "/")] {
            for entry in items(&said[key]) {
                let name = text(&entry["source"])
                    .or_else(|| text(entry))
                    .unwrap_or_default();
                let to = Path::new(folder).join(text(&entry["target"]).unwrap_or(name.clone()));
                match text(&file[key][&name]["file"]) {
                    Some(from) => all.bind(from, to.display().to_string(), false),
                    None => all.lost.push(format!("{key}: {name}, which is not a file")),
                }
            }
        }
        let keys = |value: &Value| {
            Vec::from_iter(
                value
                    .as_object()
                    .into_iter()
                    .flat_map(|it| it.keys().cloned()),
            )
        };
        all.lost.extend(
            keys(said)
                .into_iter()
                .filter(|it| !KNOWN.contains(&it.as_str())),
        );
        let deploy = keys(&said["deploy"])
            .into_iter()
            .filter(|it| it != "replicas");
        all.lost.extend(deploy.map(|it| format!("deploy.{it}")));
        let networks = said["networks"].as_object().into_iter().flatten();
        all.lost.extend(
            networks
                .flat_map(|(_, it)| keys(it))
                .filter(|it| it != "aliases"),
        );
        all
    }
}

impl Carried {
    /// Adds an entry of `volumes`.
    fn mount(&mut self, said: &Value) {
        let (source, target, is_writable) = match text(said) {
            Some(short) => match Vec::from_iter(short.splitn(3, ':'))[..] {
                [source, target, mode] => (
                    source.to_owned(),
                    target.to_owned(),
                    !mode.split(',').any(|it| it == "ro"),
                ),
                [source, target] if target.starts_with('/') => {
                    (source.to_owned(), target.to_owned(), true)
                }
                _ => (
                    String::new(),
                    String::from_iter(short.split(':').next()),
                    true,
                ),
            },
            None => {
                let [source, target] =
                    ["source", "target"].map(|key| text(&said[key]).unwrap_or_default());
                (source, target, said["read_only"] != true)
            }
        };
        if said["type"] == "tmpfs" {
            self.container.tmpfs.push(target);
        } else if source.starts_with('/') {
            self.bind(source, target, is_writable);
        } else {
            self.named.extend(Some(source).filter(|it| !it.is_empty()));
            self.container.volumes.push(target);
        }
    }

    /// Adds a file or folder of this machine. An engine would create an empty folder for one that is missing.
    fn bind(&mut self, from: String, to: String, is_writable: bool) {
        let (from, to) = (PathBuf::from(from), format!("/{}", to.trim_matches('/')));
        let is_special = ["/dev", "/proc", "/sys"]
            .iter()
            .any(|it| from.starts_with(it) && !from.starts_with("/dev/shm"));
        if is_special || from.exists() && !from.is_file() && !from.is_dir() {
            self.lost.push(format!("the mount of {}", from.display()));
        } else if from.exists() {
            let is_writable = is_writable && from.is_dir();
            self.bound.push(Bound {
                from,
                to,
                is_writable,
            });
        } else {
            self.container.volumes.push(to);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn carried(service: &str) -> Carried {
        let file = format!(
            "{{ services: {{ db: {service} }}, secrets: {{ key: {{ file: /etc/passwd }}, far: {{ external: true }} }} }}"
        );
        let file: Value = serde_yaml::from_str(&file).unwrap();
        Service::all(&file)[0].carried(&file)
    }

    #[test]
    fn both_versions_of_compose_say_the_same() {
        let short = carried(
            "{ command: 'db --name \"a b\" $$HOME', environment: { A: 1, B: null }, extra_hosts: ['far:10.0.0.9'], secrets: [key], \
               volumes: ['data:/data:rw', /scratch, '/etc:/conf:ro', '/not/there:/new:rw'], tmpfs: '/run:size=1m' }",
        );
        let long = carried(
            "{ command: [db, --name, a b, $$HOME], environment: { A: '1' }, extra_hosts: [far=10.0.0.9], \
               secrets: [{ source: key, target: /run/secrets/key }], \
               volumes: [{ type: volume, source: data, target: /data }, { type: volume, target: /scratch }, \
                 { type: bind, source: /etc, target: /conf, read_only: true }, { type: bind, source: /not/there, target: /new }, \
                 { type: tmpfs, target: /run }] }",
        );
        assert_eq!(
            (&short.container, &short.bound),
            (&long.container, &long.bound)
        );
        assert_eq!(
            long.container.command.unwrap(),
            ["db", "--name", "a b", "$HOME"]
        );
        assert_eq!(long.container.volumes, ["/data", "/scratch", "/new"]);
        let bound = Vec::from_iter(long.bound.iter().map(|it| (it.to.as_str(), it.is_writable)));
        assert_eq!(bound, [("/conf", false), ("/run/secrets/key", false)]);
        assert_eq!(
            (long.named, long.lost),
            (vec!["data".to_owned()], Vec::new())
        );
    }

    #[test]
    fn what_a_lab_cannot_do_is_named() {
        let all = carried(
            "{ restart: always, volumes: ['/dev/null:/x'], secrets: [far], deploy: { replicas: 1, resources: {} }, \
               networks: { net: { aliases: [a], ipv4_address: 10.0.0.2 } } }",
        );
        let expected = [
            "the mount of /dev/null",
            "secrets: far, which is not a file",
            "restart",
            "deploy.resources",
            "ipv4_address",
        ];
        assert_eq!(all.lost, expected);
    }
}
