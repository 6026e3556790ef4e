//! Carries the hooks of services past version 1 of Compose, which Debian 12 has, and which refuses a file with any. It reads copies
//! without them. Their texts stand in a further service meanwhile, so that it fills in the variables.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

const KEYS: [&str; 2] = ["post_start", "pre_stop"];
const CARRIER: &str = "schism-hooks";

/// Copies of Compose files, and the hooks that they lack.
pub(super) struct Unhooked {
    pub(super) files: Vec<PathBuf>,
    _folder: tempfile::TempDir,
    /// Each hook with its service and its key, in the order in which Compose merges them.
    hooks: Vec<(String, &'static str, Value)>,
}

/// Returns all texts within a value.
fn texts(value: &mut Value) -> Vec<&mut Value> {
    match value {
        Value::String(_) => vec![value],
        Value::Array(all) => all.iter_mut().flat_map(texts).collect(),
        Value::Object(all) => all.values_mut().flat_map(texts).collect(),
        _ => Vec::new(),
    }
}

fn read(path: &Path) -> Option<Value> {
    let mut file: serde_yaml::Value = files::from_yaml(&files::read_yaml(path).ok()?).ok()?;
    file.apply_merge().ok()?;
    serde_json::to_value(file).ok()
}

impl Unhooked {
    /// Returns `None` if these files have no hooks, or cannot be copied.
    pub(super) fn of(originals: &[PathBuf]) -> Option<Self> {
        let mut all = originals
            .iter()
            .map(|it| read(it))
            .collect::<Option<Vec<_>>>()?;
        let mut hooks = Vec::new();
        let services = all
            .iter_mut()
            .filter_map(|it| it.get_mut("services")?.as_object_mut());
        for (name, service) in services.flatten() {
            for key in KEYS {
                if let Some(Value::Array(own)) = service.as_object_mut()?.remove(key) {
                    hooks.extend(own.into_iter().map(|it| (name.clone(), key, it)));
                }
            }
        }
        hooks.first()?;
        let carried = hooks
            .iter_mut()
            .flat_map(|it| texts(&mut it.2))
            .map(|it| it.clone());
        let carried = Vec::from_iter(carried);
        let carrier = json!({ "image": CARRIER, "command": carried });
        let services = all.first_mut()?.get_mut("services")?.as_object_mut()?;
        services.insert(CARRIER.to_owned(), carrier);
        let folder = tempfile::tempdir().ok()?;
        let write = |(at, file): (usize, &Value)| {
            let path = folder.path().join(format!("{at}.yaml"));
            std::fs::write(&path, file.to_string()).ok().map(|()| path)
        };
        Some(Self {
            files: all.iter().enumerate().map(write).collect::<Option<_>>()?,
            _folder: folder,
            hooks,
        })
    }

    /// Puts the hooks back into what Compose has made of the copies.
    pub(super) fn restore(mut self, file: &mut Value) -> Option<()> {
        let services = file.get_mut("services")?.as_object_mut()?;
        let carrier = services.remove(CARRIER)?;
        let places = self.hooks.iter_mut().flat_map(|it| texts(&mut it.2));
        for (place, text) in places.zip(carrier["command"].as_array()?) {
            place.clone_from(text);
        }
        for (name, key, hook) in self.hooks {
            // A service of a profile that is not active may be missing.
            if let Some(service) = services.get_mut(&name).and_then(Value::as_object_mut) {
                service
                    .entry(key)
                    .or_insert(json!([]))
                    .as_array_mut()?
                    .push(hook);
            }
        }
        Some(())
    }
}
