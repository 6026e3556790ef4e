//! Reads a service in the output of `docker compose config`, which has resolved variables, anchors, `extends` and relative paths. Version 1
//! of Compose prints the short forms of volumes and ports, and version 2 the long ones.

use std::{
    collections::BTreeMap,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    time::Duration,
};

use image::{Container, Exec};
use serde_json::{Value, json};

use super::{
    keys::{OF_SERVICE, left_out},
    mounts::{Mount, Source},
};
use crate::containers::inspect::Found;

/// One container of a service.
#[derive(Debug, Clone)]
pub(super) struct Service {
    pub(super) name: String,
    /// Which of the service's replicas this is, from 1.
    pub(super) number: u64,
    pub(super) has_replicas: bool,
    /// The name of the Compose project.
    pub(super) project: String,
    said: Value,
}

/// What a container waits for before it starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    Started,
    Healthy,
    Completed,
}

/// A command that tells whether a container is healthy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct HealthCheck {
    pub(super) argv: Vec<String>,
    pub(super) timeout: Duration,
    /// The time after which an engine would call the container unhealthy.
    pub(super) patience: Duration,
}

/// What a lab makes of a service.
#[derive(Debug, Default)]
pub(super) struct Carried {
    pub(super) container: Container,
    pub(super) mounts: Vec<Mount>,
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

fn keys(value: &Value) -> impl Iterator<Item = &String> {
    value.as_object().into_iter().flat_map(|it| it.keys())
}

/// Reads a duration such as `1m30s`, or a number of nanoseconds. Zero stands for the default.
fn duration(value: &Value) -> Option<Duration> {
    let time = match value.as_u64() {
        Some(nanoseconds) => Duration::from_nanos(nanoseconds),
        None => value.as_str()?.parse::<files::duration::Time>().ok()?.0,
    };
    (!time.is_zero()).then_some(time.min(Duration::from_hours(1)))
}

/// Reads a port such as `7000`, or a range such as `7000-7005`.
fn range(text: &str) -> Vec<u16> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    first
        .parse()
        .ok()
        .zip(last.parse().ok())
        .map_or(Vec::new(), |(first, last): (u16, u16)| {
            (first..=last).collect()
        })
}

impl Service {
    /// Returns all containers of a file, in the order of their names. `profiles` are the active ones.
    pub(super) fn all(file: &Value, project: &str, profiles: &[&str]) -> Vec<Self> {
        let services = file["services"].as_object().into_iter().flatten();
        let is_active = |own: Vec<String>| {
            own.is_empty()
                || profiles
                    .iter()
                    .any(|it| *it == "*" || own.iter().any(|own| own == it))
        };
        let each = services
            .filter(|it| is_active(texts(&it.1["profiles"])))
            .flat_map(|(name, said)| {
                let count = said["deploy"]["replicas"]
                    .as_u64()
                    .or(said["scale"].as_u64());
                (1..=count.unwrap_or(1).min(u8::MAX.into())).map(move |number| Self {
                    has_replicas: count > Some(1),
                    project: project.to_owned(),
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

    /// Returns the name that tells this container from all others.
    pub(super) fn label(&self) -> String {
        match self.has_replicas {
            true => format!("{}-{}", self.name, self.number),
            false => self.name.clone(),
        }
    }

    /// Returns the names of its networks.
    pub(super) fn networks(&self) -> Vec<String> {
        let all = Vec::from_iter(
            keys(&self.said["networks"])
                .cloned()
                .chain(texts(&self.said["networks"])),
        );
        if all.is_empty() {
            vec!["default".to_owned()]
        } else {
            all
        }
    }

    fn on_networks(&self, key: &str) -> Vec<String> {
        self.networks()
            .iter()
            .flat_map(|it| texts(&self.said["networks"][it][key]))
            .collect()
    }

    /// Returns the addresses that the file gives it.
    pub(super) fn addresses(&self) -> Vec<Ipv4Addr> {
        self.on_networks("ipv4_address")
            .iter()
            .filter_map(|it| it.parse().ok())
            .collect()
    }

    /// Returns the host names under which the other containers reach this one. The first is its own.
    pub(super) fn host_names(&self) -> Vec<String> {
        let Self {
            name,
            number,
            project,
            ..
        } = self;
        let mut all = Vec::from_iter(
            ["hostname", "container_name"]
                .into_iter()
                .filter_map(|key| self.text(key)),
        );
        all.extend((!self.has_replicas).then(|| name.clone()));
        all.extend(["-", "_"].map(|it| format!("{project}{it}{name}{it}{number}")));
        all.extend(self.has_replicas.then(|| name.clone()));
        all.extend(self.text("domainname").map(|it| format!("{}.{it}", all[0])));
        all.extend(self.on_networks("aliases"));
        all
    }

    /// Returns the services that it links to, each with the name that it uses for that.
    pub(super) fn links(&self) -> Vec<(String, String)> {
        let split = |it: String| {
            it.split_once(':')
                .map_or((it.clone(), it.clone()), |(name, alias)| {
                    (name.to_owned(), alias.to_owned())
                })
        };
        texts(&self.said["links"]).into_iter().map(split).collect()
    }

    /// Returns the services that it waits for.
    pub(super) fn dependencies(&self) -> BTreeMap<String, Condition> {
        let said = &self.said["depends_on"];
        let names = keys(said)
            .cloned()
            .chain(texts(said))
            .chain(self.links().into_iter().map(|it| it.0))
            .chain(self.lenders().into_iter().map(|it| it.0));
        let condition = |name: String| match said[&name]["condition"].as_str() {
            Some("service_healthy") => (name, Condition::Healthy),
            Some("service_completed_successfully") => (name, Condition::Completed),
            _ => (name, Condition::Started),
        };
        names.map(condition).collect()
    }

    /// Returns whether it starts only if this dependency meets its condition.
    pub(super) fn requires(&self, name: &str) -> bool {
        self.said["depends_on"][name]["required"] != false
    }

    /// Lets it wait only for the start of a dependency that has a condition.
    pub(super) fn drop_condition(&mut self, name: &str) {
        self.said["depends_on"][name]["condition"].take();
    }

    /// Returns the names under `volumes_from`, each with whether it may write their volumes.
    pub(super) fn lenders(&self) -> Vec<(String, bool)> {
        let one = |said: String| {
            let name = said.trim_end_matches(":ro").trim_end_matches(":rw");
            (
                name.trim_start_matches("service:").to_owned(),
                !said.ends_with(":ro"),
            )
        };
        texts(&self.said["volumes_from"])
            .into_iter()
            .map(one)
            .collect()
    }

    /// Returns a name that all containers with the same loopback interface have.
    pub(super) fn loopback(&self) -> String {
        self.text("network_mode")
            .filter(|it| it == "host" || it.contains(':'))
            .unwrap_or_else(|| format!("service:{}", self.label()))
    }

    /// Returns whether an engine would start it again after a failure.
    pub(super) fn restarts(&self) -> bool {
        let policy = &self.said["deploy"]["restart_policy"];
        self.text("restart")
            .map_or(policy.is_object() && policy["condition"] != "none", |it| {
                it != "no"
            })
    }

    /// Returns its health check. What the file leaves out is taken from that `of_image`.
    pub(super) fn health_check(&self, of_image: &Value) -> Option<HealthCheck> {
        let own = Some(&self.said["healthcheck"]).filter(|it| it["disable"] != true)?;
        let test: Vec<String> = match &own["test"] {
            Value::Null => serde_json::from_value(of_image["Test"].clone()).ok()?,
            line @ Value::String(_) => vec!["CMD-SHELL".to_owned(), text(line)?],
            list => texts(list),
        };
        let time = |key, theirs, usual| {
            duration(&own[key])
                .or(duration(&of_image[theirs]))
                .unwrap_or(Duration::from_secs(usual))
        };
        let retries = own["retries"]
            .as_u64()
            .or(of_image["Retries"].as_u64())
            .unwrap_or(3)
            .min(1000) as u32;
        Some(HealthCheck {
            argv: match test.first()?.as_str() {
                "CMD" => test[1..].to_vec(),
                "CMD-SHELL" => [&["/bin/sh", "-c"].map(str::to_owned), &test[1..]].concat(),
                _ => return None,
            },
            timeout: time("timeout", "Timeout", 30),
            patience: time("start_period", "StartPeriod", 0)
                + time("interval", "Interval", 30) * retries,
        })
    }

    /// Returns the hooks of `post_start`, in their order.
    pub(super) fn hooks(&self) -> Vec<Exec> {
        let hook = |said: &Value| Exec {
            argv: words(&said["command"]).unwrap_or_default(),
            env: pairs(&said["environment"], &['=']),
            user: text(&said["user"]).filter(|it| !it.is_empty()),
            directory: text(&said["working_dir"]).filter(|it| !it.is_empty()),
            is_privileged: text(&said["privileged"]).is_some_and(|it| it == "true"),
        };
        items(&self.said["post_start"]).iter().map(hook).collect()
    }

    /// Returns the TCP ports under `ports` or `expose`, each with the port of this machine that leads to it.
    pub(super) fn ports(&self, key: &str) -> Vec<(u16, Option<u16>)> {
        let each = items(&self.said[key])
            .iter()
            .filter(|it| it["protocol"] != "udp")
            .flat_map(|port| {
                let long = || {
                    ["published", "target"]
                        .map(|it| text(&port[it]).unwrap_or_default())
                        .join(":")
                };
                let short = text(port).unwrap_or_else(long);
                let mut parts = short.trim_end_matches("/tcp").rsplit(':').map(range);
                let (inside, outside) = (
                    parts.next().unwrap_or_default(),
                    parts.next().unwrap_or_default(),
                );
                // Replicas take the ports of a range in turn.
                (self.number as usize - 1..)
                    .zip(inside)
                    .map(move |(at, it)| (it, outside.get(at).copied()))
            });
        each.collect()
    }

    /// Describes the container as an engine would, for the choice of the members.
    pub(super) fn found(&self, ends: bool) -> Found {
        let ports = |key| {
            serde_json::Map::from_iter(
                self.ports(key)
                    .iter()
                    .map(|it| (format!("{}/tcp", it.0), json!([{}]))),
            )
        };
        let argv = ["entrypoint", "command"]
            .map(|key| words(&self.said[key]).unwrap_or_default())
            .concat();
        let labels = json!({ "com.docker.compose.service": self.name, "com.docker.compose.container-number": self.number.to_string() });
        let found = json!({
            "Id": format!("{} {}", self.name, self.number),
            "Name": self.name,
            "State": { "Status": if ends { "exited" } else { "running" } },
            "Path": String::from_iter(argv.first().cloned()),
            "Args": argv.get(1..),
            // Services with the same `build` get the same image.
            "Image": String::from_iter(self.said.get("build").map(Value::to_string)),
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
        for entry in texts(&said["tmpfs"]) {
            let (path, options) = entry.split_once(':').unwrap_or((&entry, ""));
            all.container.tmpfs.push(path.to_owned());
            all.drop_options("tmpfs", options, "rw exec nosuid nodev");
        }
        items(&said["volumes"])
            .iter()
            .for_each(|it| all.mount(it, file));
        for (key, folder) in [("secrets", "/run/secrets"), ("configs", "/")] {
            for entry in items(&said[key]) {
                let name = text(&entry["source"])
                    .or_else(|| text(entry))
                    .unwrap_or_default();
                let to = Path::new(folder).join(text(&entry["target"]).unwrap_or(name.clone()));
                let (to, said) = (to.display().to_string(), &file[key][&name]);
                let content = text(&said["content"])
                    .or_else(|| std::env::var(text(&said["environment"])?).ok());
                match (text(&said["file"]), content) {
                    (Some(from), _) => {
                        // Compose cannot apply these to a file of the machine either.
                        let dropped = ["mode", "uid", "gid"]
                            .into_iter()
                            .filter(|it| !entry[it].is_null());
                        all.lost.extend(dropped.map(|it| format!("{key}.{it}")));
                        all.bind(from, &to, false);
                    }
                    (None, Some(content)) => {
                        let number = |key: &str, radix| {
                            entry[key]
                                .as_u64()
                                .and_then(|it| it.try_into().ok())
                                .or_else(|| {
                                    u32::from_str_radix(
                                        entry[key].as_str()?.trim_start_matches("0o"),
                                        radix,
                                    )
                                    .ok()
                                })
                        };
                        let usual = if content.starts_with("#!") {
                            0o555
                        } else {
                            0o444
                        };
                        let access = [("mode", 8, usual), ("uid", 10, 0), ("gid", 10, 0)].map(
                            |(name, radix, usual)| {
                                number(name, radix).unwrap_or_else(|| {
                                    all.lost.extend(
                                        (!entry[name].is_null()).then(|| format!("{key}.{name}")),
                                    );
                                    usual
                                })
                            },
                        );
                        all.mounts
                            .push(Mount::new(Source::Text(content, access), &to, false));
                    }
                    (None, None) => all.lost.push(format!("{key}: {name}, which is not a file")),
                }
            }
        }
        all.lost.extend(left_out(said, OF_SERVICE));
        if texts(&said["ports"])
            .iter()
            .any(|it| it.contains('/') && !it.ends_with("/tcp"))
        {
            all.lost.push("ports.protocol".to_owned());
        }
        all
    }
}

impl Carried {
    /// Names the options of a list with commas that are not `carried`.
    fn drop_options(&mut self, key: &str, options: &str, carried: &str) {
        let names = options.split(',').filter_map(|it| it.split('=').next());
        let dropped =
            names.filter(|name| !name.is_empty() && carried.split(' ').all(|it| it != *name));
        self.lost.extend(dropped.map(|it| format!("{key}.{it}")));
    }

    /// Adds an entry of `volumes`. `file` is the whole configuration.
    fn mount(&mut self, said: &Value, file: &Value) {
        let [source, target, options] = match text(said) {
            Some(short) => match Vec::from_iter(short.splitn(3, ':'))[..] {
                [source, target, options] => [source, target, options],
                [source, target] if target.starts_with('/') => [source, target, ""],
                [target, options] => ["", target, options],
                _ => ["", &short, ""],
            }
            .map(str::to_owned),
            None => {
                [text(&said["source"]), text(&said["target"]), None].map(Option::unwrap_or_default)
            }
        };
        let target = format!("/{}", target.trim_matches('/'));
        self.drop_options("volumes", &options, "ro rw");
        let is_writable = said["read_only"] != true && options.split(',').all(|it| it != "ro");
        self.container
            .read_only
            .extend((!is_writable).then(|| target.clone()));
        if said["type"] == "tmpfs" {
            self.container.tmpfs.push(target);
        } else if source.starts_with('/') {
            self.bind(source, &target, is_writable);
        } else if source.is_empty() {
            self.container.volumes.push(target);
        } else {
            let (volume, key) = (
                &file["volumes"][&source],
                format!("volumes.{source}.driver_opts"),
            );
            let (driver, within) = (&volume["driver_opts"], text(&said["volume"]["subpath"]));
            let (options, is_memory) = (
                text(&driver["o"]).unwrap_or_default(),
                driver["type"] == "tmpfs" || driver["type"] == "ramfs",
            );
            let folder = text(&driver["device"])
                .filter(|it| it.starts_with('/') && options.split(',').any(|it| it == "bind"));
            let carried: &[&str] = if is_memory || folder.is_some() {
                self.drop_options(&format!("{key}.o"), &options, "bind rw");
                &["type|device|o"]
            } else {
                &[]
            };
            self.lost.extend(
                left_out(driver, carried)
                    .iter()
                    .map(|it| format!("{key}.{it}")),
            );
            let path = |whole: String| PathBuf::from_iter([whole].into_iter().chain(within));
            match folder {
                Some(folder) => self.bind(path(folder).display().to_string(), &target, is_writable),
                None => self.mounts.push(Mount {
                    is_memory,
                    ..Mount::new(
                        Source::Volume(path(text(&volume["name"]).unwrap_or(source))),
                        &target,
                        is_writable,
                    )
                }),
            }
        }
    }

    /// Adds a file or folder of this machine.
    fn bind(&mut self, from: String, to: &str, is_writable: bool) {
        let from = PathBuf::from(from);
        let is_special = ["/dev", "/proc", "/sys"]
            .iter()
            .any(|it| from.starts_with(it) && !from.starts_with("/dev/shm"));
        if is_special
            || from.exists() && !from.is_file() && !from.is_dir()
            || from.ends_with("docker.sock")
        {
            self.lost.push(format!("the mount of {}", from.display()));
        } else {
            let is_writable = is_writable && !from.is_file();
            self.mounts
                .push(Mount::new(Source::Path(from), to, is_writable));
        }
    }
}
