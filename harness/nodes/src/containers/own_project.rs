//! Makes a Compose project of schism's own from the user's files. Compose finds containers, networks and volumes by the name of their
//! project, so with another name it never replaces or removes those of the user. The images that it builds get other names too.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    time::Duration,
};

use exit::Failure;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::{compose::Compose, compose_files::ComposeFiles};

/// The time within which all containers must start or stop, and that for building images.
const COMPOSE_TIMEOUT: Duration = Duration::from_secs(180);
const BUILDING: Duration = Duration::from_secs(1800);

const PREFIX: &str = "schism-";

/// Returns whether schism may have given a project this name.
pub(super) fn is_own(name: &str) -> bool {
    name.strip_prefix(PREFIX)
        .is_some_and(|it| it.len() == 12 && it.bytes().all(|it| it.is_ascii_hexdigit()))
}

/// Returns the name of the project for these files. It is the same in each run, so that a run finds what a killed one has left.
pub(super) fn name(files: &ComposeFiles) -> String {
    short_name(&files.to_string())
}

/// Returns a short name of schism's own that stands for a text.
pub(super) fn short_name(text: &str) -> String {
    let sum = Sha256::digest(text);
    format!(
        "{PREFIX}{}",
        String::from_iter(sum[..6].iter().map(|it| format!("{it:02x}")))
    )
}

/// The user's services, as a project of schism's own.
pub(super) struct OwnProject {
    compose: Compose,
    pub(super) name: String,
    folder: String,
    pub(super) file: Resolved,
}

/// A resolved Compose file in which only external things have the names that the user's project has for them.
pub(super) struct Resolved(Value);

fn is_external(thing: &Value) -> bool {
    !matches!(thing["external"], Value::Null | Value::Bool(false))
}

/// Returns the reference of an image with its tag, which may be implied.
fn tagged(image: &str) -> String {
    match image.rsplit('/').next().is_some_and(|it| it.contains(':')) {
        true => image.to_owned(),
        false => format!("{image}:latest"),
    }
}

impl Resolved {
    fn new(mut file: Value, project: &str) -> Self {
        if let Some(name) = file.get_mut("name") {
            *name = project.into();
        }
        for kind in ["volumes", "networks"] {
            let all = file.get_mut(kind).and_then(Value::as_object_mut);
            let own = all
                .into_iter()
                .flat_map(|it| it.values_mut())
                .filter(|it| !is_external(it));
            own.filter_map(Value::as_object_mut)
                .for_each(|it| _ = it.remove("name"));
        }
        let Some(services) = file.get_mut("services").and_then(Value::as_object_mut) else {
            return Self(file);
        };
        let image_of = |service: &Value| service["image"].as_str().map(tagged);
        let builders = services.values().filter(|it| !it["build"].is_null());
        let built = BTreeSet::from_iter(builders.filter_map(image_of));
        for (name, service) in services {
            let image = match image_of(service) {
                Some(image) if built.contains(&image) => image,
                None if !service["build"].is_null() => tagged(name),
                _ => continue,
            };
            let (repository, tag) = image.rsplit_once(':').unwrap_or_default();
            let words = repository.split(|c: char| !c.is_ascii_alphanumeric());
            let words = Vec::from_iter(words.filter(|it| !it.is_empty()));
            service["image"] = format!("{project}-{}:{tag}", words.join("-").to_lowercase()).into();
            if let Some(service) = service.as_object_mut() {
                service.remove("pull_policy");
            }
            if let Some(build) = service.get_mut("build").and_then(Value::as_object_mut) {
                build.remove("tags");
            }
        }
        Self(file)
    }

    fn services(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.0["services"].as_object().into_iter().flatten()
    }

    /// Returns the images that are built, each with a service that builds it.
    pub(super) fn built(&self) -> BTreeMap<&str, &str> {
        let builders = self.services().filter(|it| !it.1["build"].is_null());
        builders
            .filter_map(|(name, it)| Some((it["image"].as_str()?, name.as_str())))
            .collect()
    }

    /// Returns the image of each service.
    pub(super) fn images(&self) -> BTreeMap<&str, &str> {
        self.services()
            .filter_map(|(name, it)| Some((name.as_str(), it["image"].as_str()?)))
            .collect()
    }

    /// Returns the names that the file gives containers, which no project changes.
    pub(super) fn container_names(&self) -> impl Iterator<Item = &str> {
        self.services()
            .filter_map(|it| it.1["container_name"].as_str())
    }

    /// Returns what the services may write outside the project: paths of the engine's machine, and names of external volumes.
    pub(super) fn written_outside(&self) -> BTreeSet<String> {
        let mounts = self
            .services()
            .flat_map(|it| it.1["volumes"].as_array())
            .flatten();
        let outside = |mount: &Value| {
            // Version 1 of Compose prints the short form.
            let (source, is_read_only) = match mount.as_str() {
                Some(short) => {
                    let (source, rest) = short.split_once(':')?;
                    (source, rest.split([':', ',']).any(|it| it == "ro"))
                }
                None => (mount["source"].as_str()?, mount["read_only"] == true),
            };
            let volume = &self.0["volumes"][source];
            let found = match volume["driver_opts"]["device"].as_str() {
                _ if is_read_only => None,
                _ if source.starts_with('/') => Some(source),
                _ if is_external(volume) => volume["name"].as_str().or(Some(source)),
                device => device.filter(|it| *it != "tmpfs"),
            };
            found.map(|it| it.replace("$$", "$"))
        };
        mounts.filter_map(outside).collect()
    }
}

impl OwnProject {
    /// `file` is what [`Compose::resolve`] makes of the files.
    pub(super) fn new(compose: Compose, files: &ComposeFiles, file: Value) -> Self {
        let (name, folder) = (name(files), files.all[0].parent().unwrap_or(Path::new("/")));
        Self {
            compose,
            folder: folder.display().to_string(),
            file: Resolved::new(file, &name),
            name,
        }
    }

    fn run(&self, words: &[&str], within: Duration) -> Result<(), Failure> {
        self.compose
            .run((&self.name, &self.folder, &self.file.0), words, within)
    }

    /// Builds the image of a service from its sources as they are now.
    pub(super) fn build(&self, service: &str) -> Result<(), Failure> {
        self.run(&["build", "--", service], BUILDING)
    }

    pub(super) fn up(&self) -> Result<(), Failure> {
        self.run(&["up", "-d", "--no-build"], COMPOSE_TIMEOUT)
    }

    /// Runs the `pre_stop` hooks, and removes the containers, the networks and the volumes. Compose keeps external ones.
    pub(super) fn down(&self) -> Result<(), Failure> {
        self.run(&["down", "--volumes", "--remove-orphans"], COMPOSE_TIMEOUT)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn resolved(text: &str) -> Resolved {
        Resolved::new(serde_yaml::from_str(text).unwrap(), "own")
    }

    #[test]
    fn only_external_things_and_pulled_images_keep_their_names() {
        let file = resolved(
            "{ name: shop, volumes: { a: { name: shop_a }, b: { name: far, external: true } }, networks: { default: { name: fixed } }, \
               services: { db1: { build: ., image: 'reg:5000/My/db' }, db2: { image: 'reg:5000/My/db:latest' }, \
                 App: { build: { context: ., tags: [app] } }, kv: { image: redis } } }",
        );
        assert_eq!(
            json!([
                file.0["name"],
                file.0["volumes"],
                file.0["networks"],
                file.0["services"]["App"]["build"]
            ]),
            json!(["own", { "a": {}, "b": { "name": "far", "external": true } }, { "default": {} }, { "context": "." }])
        );
        let db = "own-reg-5000-my-db:latest";
        assert_eq!(
            Vec::from_iter(file.images().into_values()),
            ["own-app:latest", db, db, "redis"]
        );
        assert_eq!(Vec::from_iter(file.built().into_values()), ["App", "db1"]);
    }

    #[test]
    fn both_versions_of_compose_show_what_is_written_outside() {
        for mounts in [
            "['/w:/a:rw', '/r:/b:z,ro', 'own:/c:rw', 'ext:/d:rw', 'bound:/e:rw', /f]",
            "[{ source: /w }, { source: /r, read_only: true }, { source: own }, { source: ext }, { source: bound }, { target: /f }]",
        ] {
            let file = resolved(&format!(
                "{{ services: {{ db: {{ volumes: {mounts} }} }}, \
                    volumes: {{ own: {{}}, ext: {{ external: true, name: far }}, bound: {{ driver_opts: {{ device: /srv }} }} }} }}"
            ));
            assert_eq!(
                Vec::from_iter(file.written_outside()),
                ["/srv", "/w", "far"]
            );
        }
    }
}
