//! Resolves the paths in a configuration. A path is relative to the file that names it. A run's folder has a copy of its adapter,
//! which stands in where the original is missing.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use adapter::{AdapterFile, BadAdapter};
use analysis::record::ADAPTER_COPY;
use exit::Failure;
use runner::store::safe_name;
use serde_yaml::Value;

use super::{Layers, checker_key, explain};

/// The keys that name a file or a folder of this machine, apart from the adapter.
const PATHS: [&str; 12] = [
    "workloads.command.directory",
    "schedule.crashes.state",
    "target.binaries",
    "target.image",
    "target.upgrade_to",
    "target.ca",
    "target.cert",
    "target.key",
    "cluster.compose",
    "cluster.engine_host.key",
    "cluster.ssh.key",
    "cluster.ssh.known_hosts",
];

/// Returns those keys, and the ones that name the hosts' keys and the checkers of this configuration.
fn path_keys(tree: &Value) -> Vec<String> {
    let hosts = tree["cluster"]["nodes"].as_sequence().map_or(0, Vec::len);
    let of_hosts = Vec::from_iter((0..hosts).map(|at| format!("cluster.nodes.{at}.key")));
    [
        PATHS.map(str::to_owned).into(),
        of_hosts,
        checker_key::keys_in(tree),
    ]
    .concat()
}

/// Reads an adapter's file.
pub fn read_adapter(path: &Path) -> Result<Arc<AdapterFile>, Failure> {
    files::passwords::note_adapter(path);
    match AdapterFile::read(path) {
        Ok(file) => Ok(Arc::new(file)),
        Err(BadAdapter::Yaml { path, text, error }) => {
            Err(Failure::usage(explain(&path, &text, &error)))
        }
        Err(other) => Err(Failure::usage(other.to_string())),
    }
}

/// Resolves the paths of a file in the folder `dir`, also in its cases and profiles. Returns the adapters that it names. A path at
/// which there is nothing stays as it is, and so is relative to the current directory.
pub(super) fn resolve(dir: &Path, tree: &mut Value) -> Vec<String> {
    let mut adapters = Vec::new();
    let named = match tree.get_mut("target") {
        Some(Value::Mapping(target)) => target.get_mut("adapter"),
        name => name,
    };
    if let Some(Value::String(name)) = named
        && registry::is_yaml(Path::new(name))
    {
        let file = dir.join(&*name).canonicalize().ok();
        if let Some(whole) = file
            .or_else(|| copy_in(dir, name))
            .or_else(|| above(dir, name))
        {
            *name = whole.display().to_string();
        }
        adapters.push(name.clone());
    }
    for key in path_keys(tree).iter().filter(|_| dir != Path::new("")) {
        for path in paths_at(tree, key) {
            // Without a slash, `upgrade_to` is a version.
            if (key != "target.upgrade_to" || path.contains('/') || image::is_path(path))
                && (key != "target.image" || image::is_path(path))
                && let Ok(whole) = std::path::absolute(dir.join(&*path))
                && !path.is_empty()
                && whole.exists()
            {
                *path = whole.display().to_string();
            }
        }
    }
    if let Some(Value::Sequence(cases)) = tree.get_mut("cases") {
        adapters.extend(cases.iter_mut().flat_map(|case| resolve(dir, case)));
    }
    if let Some(Value::Mapping(profiles)) = tree.get_mut("profiles") {
        adapters.extend(profiles.values_mut().flat_map(|it| resolve(dir, it)));
    }
    adapters
}

/// Lets the commands of the workload `command` run beside their file, unless it names a directory. Call it before [`resolve`].
pub(super) fn place_commands(tree: &mut Value) {
    fn has_load(tree: &Value) -> bool {
        let cases = tree["cases"].as_sequence().into_iter().flatten();
        let profiles = tree["profiles"].as_mapping().into_iter().flatten();
        let run = tree["workloads"]["command"]["run"].as_str();
        run.is_some_and(|it| !it.is_empty()) || cases.chain(profiles.map(|it| it.1)).any(has_load)
    }
    let is_open = |it: &Value| it.is_null() || it.is_mapping();
    let own = &tree["workloads"]["command"];
    let is_unnamed = own["directory"].is_null() || own["directory"] == "";
    if has_load(tree) && is_unnamed && is_open(&tree["workloads"]) && is_open(own) {
        tree["workloads"]["command"]["directory"] = ".".into();
    }
}

/// Returns the path under a key, or those of its list.
fn paths_at<'a>(tree: &'a mut Value, key: &str) -> impl Iterator<Item = &'a mut String> {
    let step = |tree: &'a mut Value, name: &str| match name.parse::<usize>() {
        Ok(at) if tree.is_sequence() => tree.get_mut(at),
        _ => tree.get_mut(name),
    };
    let all = match key.split('.').try_fold(tree, step) {
        Some(Value::Sequence(all)) => Vec::from_iter(all),
        one => Vec::from_iter(one),
    };
    all.into_iter().filter_map(|it| match it {
        Value::String(path) => Some(path),
        _ => None,
    })
}

/// Finds an adapter for the file of a bug that was moved from its run's folder to another one of the project.
fn above(dir: &Path, name: &str) -> Option<PathBuf> {
    let (name, dir) = (
        name.strip_prefix("../../../../")?,
        Path::new(".").join(dir).canonicalize().ok()?,
    );
    // An adapter has commands, so one outside the project is not taken.
    let here = std::env::current_dir().ok()?;
    let own = dir
        .ancestors()
        .filter(|it| *it == dir || it.starts_with(&here));
    own.map(|it| it.join(name))
        .find_map(|it| it.canonicalize().ok())
}

/// Finds the copy of the adapter's file `name` in a run's directory. It is in a subfolder if the file names paths with `..`.
fn copy_in(run: &Path, name: &str) -> Option<PathBuf> {
    let name = Path::new(name).file_name()?.to_str()?;
    let mut folders = std::collections::VecDeque::from([run.join(ADAPTER_COPY)]);
    while let Some(folder) = folders.pop_front() {
        let files = [folder.join(name), folder.join(safe_name(name))];
        if let Some(file) = files.iter().find(|file| AdapterFile::is_meant_by(file)) {
            return file.canonicalize().ok();
        }
        let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
        let inner = entries.filter(|it| it.file_type().is_ok_and(|kind| kind.is_dir()));
        folders.extend(inner.map(|it| it.path()));
    }
    None
}

/// Returns the way from the folder `from` to `to`. Both are absolute. If they share only the root, returns `to`.
fn way(from: &Path, to: &Path) -> PathBuf {
    let mut around = from
        .ancestors()
        .enumerate()
        .filter(|(_, it)| it.parent().is_some());
    let found = around.find_map(|(up, it)| Some((up, to.strip_prefix(it).ok()?)));
    found.map_or_else(
        || to.to_owned(),
        |(up, rest)| Path::new(&"../".repeat(up)).join(rest),
    )
}

impl Layers {
    /// Returns the path of the adapter's file, if the target is one.
    fn adapter_path(&self) -> Option<&str> {
        let name = self.tree["target"]["adapter"].as_str();
        name.filter(|name| registry::is_yaml(Path::new(name)))
    }

    fn with_adapter(&self, path: Option<PathBuf>) -> Self {
        let mut layers = self.clone();
        if let Some(path) = path {
            layers.tree["target"]["adapter"] = path.display().to_string().into();
        }
        layers
    }

    /// Returns the layers with paths that mean the same in any directory, for the record of a run.
    pub fn anchored(&self) -> Self {
        let mut layers = self.clone();
        if let Ok(here) = std::env::current_dir() {
            place_commands(&mut layers.tree);
            resolve(&here, &mut layers.tree);
        }
        layers
    }

    /// Returns the layers for a configuration that is written to `file`. Its paths are then relative to that file, so that all can be
    /// committed together.
    pub fn for_file(&self, file: &Path) -> Self {
        let relative = |path: &str| {
            let from = std::path::absolute(file)
                .ok()?
                .parent()?
                .canonicalize()
                .ok()?;
            Some(way(&from, &Path::new(path).canonicalize().ok()?))
        };
        let mut layers = self.with_adapter(self.adapter_path().and_then(relative));
        for key in &path_keys(&self.tree) {
            for path in paths_at(&mut layers.tree, key) {
                if path.starts_with('/')
                    && let Some(way) = relative(path)
                {
                    // Without a slash, `upgrade_to` would be a version.
                    *path = Path::new(".").join(way).display().to_string();
                }
            }
        }
        layers
    }

    /// Takes the program, the paths and the secrets of another configuration. A record lacks them, or has those of its own day.
    pub fn relocate_to(&mut self, other: &Self) {
        fn restore(tree: &mut Value, other: &Value) {
            match tree {
                Value::Mapping(map) => map
                    .iter_mut()
                    .for_each(|(key, it)| restore(it, &other[key])),
                Value::String(text) if text.contains(files::secrets::BLOT) => {
                    tree.clone_from(other)
                }
                _ => {}
            }
        }
        restore(&mut self.tree, &other.tree);
        for key in path_keys(&other.tree)
            .iter()
            .map(String::as_str)
            .chain(["target.adapter", "target.version"])
        {
            match key.split('.').try_fold(&other.tree, Value::get) {
                Some(value) => {
                    *key.split('.')
                        .fold(&mut self.tree, |tree, key| &mut tree[key]) = value.clone()
                }
                None => self.unset(&Vec::from_iter(key.split('.'))),
            }
        }
    }

    /// Changes the adapter to its copy in a run's directory, unless the recorded path still leads to the adapter `name`. Returns the
    /// path of the copy if it is used.
    pub fn fall_back_on_copy(&mut self, run: &Path, name: &str) -> Option<PathBuf> {
        let path = self.adapter_path()?;
        // A file with a mistake is still the original. Its error is more useful than a silent change to the copy.
        let is_other = AdapterFile::read(Path::new(path)).is_ok_and(|file| file.name != name);
        let copy = copy_in(run, path).filter(|_| is_other || !registry::is_adapter(path))?;
        *self = self.with_adapter(Some(copy.clone()));
        Some(copy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_relative_to_their_file_also_in_cases_and_profiles() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path().canonicalize().unwrap();
        for name in ["a.yaml", "build", "17"] {
            std::fs::write(dir.join(name), "").unwrap();
        }
        let yaml = "{ cases: [{ target: ATa.yaml, cluster: { compose: [ATa.yaml, ATbuild] } }, { target: { binaries: ATbuild, upgrade_to: '17', ca: none.pem } }], \
                    profiles: { p: { target: { adapter: ATa.yaml }, cluster: { compose: ATa.yaml } } } }";
        let read = |at: &str| serde_yaml::from_str::<Value>(&yaml.replace("AT", at)).unwrap();
        let mut tree = read("");
        assert_eq!(resolve(&dir, &mut tree).len(), 2);
        assert_eq!(tree, read(&format!("{}/", dir.display())));
    }

    #[test]
    fn a_way_leads_up_only_within_a_shared_folder() {
        let way = |from, to| way(Path::new(from), Path::new(to));
        assert_eq!(
            way("/p/tests/a", "/p/db/x.yaml"),
            Path::new("../../db/x.yaml")
        );
        assert_eq!(way("/p", "/p/x.yaml"), Path::new("x.yaml"));
        assert_eq!(way("/tmp", "/p/x.yaml"), Path::new("/p/x.yaml"));
    }
}
