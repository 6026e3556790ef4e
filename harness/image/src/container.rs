//! How the entry point of an image is started.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{Image, list, node::SELF};

/// What differs from the image's own settings, as the flags of `docker run` would say it. All paths are absolute.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Container {
    /// The entry point. Setting it also drops the image's command.
    pub entrypoint: Option<Vec<String>>,
    /// The command, which follows the entry point.
    pub command: Option<Vec<String>>,
    /// Further variables.
    pub env: BTreeMap<String, String>,
    /// `USER[:GROUP]`.
    pub user: Option<String>,
    /// The working directory.
    pub directory: Option<String>,
    /// The host name, in place of the node's.
    pub hostname: Option<String>,
    /// The addresses of further host names, with spaces between those of one name.
    pub hosts: BTreeMap<String, String>,
    /// Its address in the `hosts` of the other containers, if its names should end with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The names in `hosts` that have the address of a container only while that runs.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub fleeting: BTreeSet<String>,
    /// The node's data directory. Each volume is a folder in it.
    pub data: String,
    /// Volumes besides those of the image.
    pub volumes: Vec<String>,
    /// The files and folders of the node that appear in the image, by their paths there.
    pub binds: BTreeMap<String, String>,
    /// The folders that are empty at each start.
    pub tmpfs: Vec<String>,
    /// The paths of the mounts that cannot be written.
    #[serde(default)]
    pub read_only: Vec<String>,
}

/// A further program in a running container, as the flags of `docker exec` would say it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exec {
    /// The program and its arguments.
    pub argv: Vec<String>,
    /// Further variables.
    pub env: BTreeMap<String, String>,
    /// `USER[:GROUP]`, in place of the container's.
    pub user: Option<String>,
    /// The working directory, in place of the container's.
    pub directory: Option<String>,
    /// Whether it keeps all capabilities of the node.
    pub is_privileged: bool,
}

impl Exec {
    /// Returns the words that run it, and their standard input, like [`Container::create_privately`].
    pub fn privately(&self) -> (Vec<String>, String) {
        let json = serde_json::to_string(self).expect("all keys are texts");
        (vec![SELF.to_owned(), "exec".to_owned()], json)
    }
}

impl Container {
    /// Returns the words that create the volumes. They run on a node, with the image's `bin` on the `PATH`.
    pub fn create(&self) -> Vec<String> {
        self.words("create")
    }

    /// Returns the words that start the entry point, which keeps their process ID. They run like those of [`create`](Self::create).
    pub fn start(&self) -> Vec<String> {
        self.words("start")
    }

    /// Returns words like those of [`create`](Self::create), and their standard input. Unlike a command line, it may hold secrets.
    pub fn create_privately(&self) -> (Vec<String>, String) {
        let mut words = self.create();
        let json = words.pop().unwrap_or_default();
        (words, json)
    }

    /// Returns the words that start the container which was created last.
    pub fn start_created() -> Vec<String> {
        vec![SELF.to_owned(), "start".to_owned()]
    }

    /// Returns the program and its arguments.
    pub fn argv(&self, image: &Image) -> Vec<String> {
        let (entrypoint, command) = match &self.entrypoint {
            Some(own) => (&own[..], &[][..]),
            None => (list(image.config.entrypoint()), list(image.config.cmd())),
        };
        [entrypoint, self.command.as_deref().unwrap_or(command)].concat()
    }

    /// Returns the folder of each volume on the node, by its path in the image.
    pub fn all_volumes(&self, image: &Image) -> BTreeMap<String, String> {
        let all = image.volumes().iter().chain(&self.volumes);
        let all = all.map(|it| format!("/{}", it.trim_matches('/')));
        let is_covered = |path: &String| self.binds.contains_key(path) || self.tmpfs.contains(path);
        let folder = |path: &str| {
            let name = path[1..].replace('-', "--").replace('/', "-");
            format!("{}/{}", self.data, name.replace("..", "__"))
        };
        all.filter(|it| it.len() > 1 && !is_covered(it))
            .map(|path| (path.clone(), folder(&path)))
            .collect()
    }

    /// Returns its `/etc/hosts`, given that of the node. Its own name comes first, because that is what a reverse lookup finds.
    pub fn hosts_file(&self, of_node: &str) -> String {
        let mut all = Vec::from_iter(&self.hosts);
        all.sort_by_key(|it| {
            (
                Some(it.0) != self.hostname.as_ref(),
                it.1.contains(' '),
                it.0.len(),
            )
        });
        let own = all
            .into_iter()
            .flat_map(|(name, at)| at.split(' ').map(move |at| format!("{at} {name}\n")));
        let is_free = |line: &&str| {
            !line
                .split_whitespace()
                .any(|it| it != "localhost" && self.hosts.contains_key(it))
        };
        own.chain(of_node.lines().filter(is_free).map(|it| format!("{it}\n")))
            .collect()
    }

    fn words(&self, verb: &str) -> Vec<String> {
        let json = serde_json::to_string(self).expect("all keys are texts");
        vec![SELF.to_owned(), verb.to_owned(), json]
    }
}
