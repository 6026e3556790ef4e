//! Runs container images on the nodes of a lab, without a container engine.
//!
//! [`Image::get`] unpacks an image once, into `CACHE`. A node gets it through [`Image::placement`]: an overlay for what the server
//! writes, and a folder `bin` whose programs lead into the image. A [`Container`] says how the entry point is started.
//!
//! A program of the image has its own view of the files, but shares the node's network and processes. So every fault reaches it as it
//! reaches any other server.

mod accounts;
mod archive;
mod container;
mod layers;
mod node;
mod programs;
mod source;

use std::{
    fmt, fs, io,
    path::{Path, PathBuf},
};

use oci_spec::image::{Config, ImageConfiguration};

pub use self::{
    container::{Container, Exec},
    node::node_main,
    source::is_path,
};

/// The folder of the unpacked images. Only root may enter it, because images have setuid programs. `harness/lab/src/root.rs` must use
/// the same path.
pub(crate) const CACHE: &str = "/var/cache/schism/images";
/// The folder that all nodes of a lab share. A missing folder in it that a container binds begins as a volume does.
pub const SHARED: &str = "/usr/lib/schism/shared";
/// The folder with the `/etc/hosts` of the containers that have an [`address`](Container::address).
pub const NAMES: &str = "/usr/lib/schism/shared/names";
/// While that folder has this file, a container loses its names when it ends.
pub const NAMES_FOLLOW: &str = "follow";
/// The profiles that AppArmor has loaded.
const PROFILES: &str = "/sys/kernel/security/apparmor/profiles";
/// The files of an image, in its folder.
const ROOT: &str = "root";
/// The configuration of an image, in its folder.
const CONFIG: &str = "config.json";
/// The search path of an image that names none.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The reason why an image cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The image does not exist, is damaged, or does not fit.
    #[error("{0}")]
    Refused(String),
    /// This machine or one of its tools has failed.
    #[error("{0}")]
    Failed(String),
}

/// Returns a function that adds to an error what was being done, and to which file.
fn failed(doing: &str, path: &Path) -> impl Fn(io::Error) -> Error + use<> {
    let what = format!("cannot {doing} {}", path.display());
    move |e| Error::Failed(format!("{what}: {e}"))
}

/// An unpacked image.
#[derive(Debug, Clone)]
pub struct Image {
    name: String,
    folder: PathBuf,
    config: Config,
}

impl Image {
    /// Returns the image at a [path](is_path) or with a reference, after unpacking it if the cache lacks it. `tell` hears of work that
    /// takes time.
    pub fn get(source: &str, tell: &dyn Fn(&str)) -> Result<Self, Error> {
        Self::get_into(Path::new(CACHE), source, tell)
    }

    fn get_into(cache: &Path, source: &str, tell: &dyn Fn(&str)) -> Result<Self, Error> {
        let about = |why| format!("the image {source}: {why}");
        let name = match is_path(source) {
            true => source.trim_end_matches('/').rsplit('/').next(),
            false => None,
        };
        let image = source::unpacked(cache, source, tell)
            .and_then(|folder| Self::at(folder, name.unwrap_or(source)));
        if let Ok(image) = &image {
            image
                .confinements(&fs::read_to_string(PROFILES).unwrap_or_default())
                .iter()
                .for_each(|it| tell(it));
            let variables = std::collections::BTreeMap::from_iter(image.environment());
            files::secrets::note_containers(&(
                variables,
                image.config.entrypoint(),
                image.config.cmd(),
            ));
        }
        image.map_err(|error| match error {
            Error::Refused(why) => Error::Refused(about(why)),
            Error::Failed(why) => Error::Failed(about(why)),
        })
    }

    fn at(folder: PathBuf, name: &str) -> Result<Self, Error> {
        let file = folder.join(CONFIG);
        let whole: ImageConfiguration =
            archive::parse(&fs::read(&file).map_err(failed("read", &file))?, CONFIG)?;
        Ok(Self {
            name: name.to_owned(),
            folder,
            config: whole.config().clone().unwrap_or_default(),
        })
    }

    /// Returns the digest of the image's configuration, which covers all layers. It is the same in every format, and engines call it
    /// the image's ID.
    pub(crate) fn digest(&self) -> String {
        let hex = self.folder.file_name().unwrap_or_default();
        format!("sha256:{}", hex.to_string_lossy())
    }

    /// Returns the paths that the image declares as volumes.
    pub fn volumes(&self) -> &[String] {
        list(self.config.volumes())
    }

    /// Returns the ports that the image declares, such as `5432/tcp`.
    pub fn ports(&self) -> &[String] {
        list(self.config.exposed_ports())
    }

    /// Returns the signal that asks the server to end, such as `INT`, if the image names one.
    pub fn stop_signal(&self) -> Option<&str> {
        let signal = self.config.stop_signal().as_deref()?;
        Some(signal.strip_prefix("SIG").unwrap_or(signal)).filter(|it| !it.is_empty())
    }

    /// Returns the command that gives a node of a lab this image, as the new folder `folder`. The folder's `bin` gets the programs that
    /// belong to the server, and `in-image`, which runs any other. `server` has shell patterns for the server's file. If `is_needed`,
    /// the image must have it.
    pub fn placement(
        &self,
        folder: &str,
        server: &[&str],
        is_needed: bool,
    ) -> Result<Vec<String>, Error> {
        let programs = programs::of(self, server);
        if is_needed && !programs.has_server {
            let (name, server) = (&self.name, server.join(" or "));
            return Err(Error::Refused(format!("the image {name} has no {server}")));
        }
        Ok(node::placement(self, folder, programs))
    }

    /// Returns the image's `Healthcheck`, as Docker writes it, or null.
    pub fn health_check(&self) -> serde_json::Value {
        let text = fs::read(self.folder.join(CONFIG)).unwrap_or_default();
        let whole: serde_json::Value = serde_json::from_slice(&text).unwrap_or_default();
        whole["config"]["Healthcheck"].clone()
    }

    /// Explains each of these profiles of AppArmor that attaches to the image's server by its path. An engine would use its own profile.
    fn confinements(&self, profiles: &str) -> Vec<String> {
        let programs = std::cell::LazyCell::new(|| programs::of(self, &[]).paths);
        let enforced = profiles
            .lines()
            .filter_map(|it| it.strip_suffix(" (enforce)"));
        let attached = enforced.filter(|name| {
            programs
                .iter()
                .any(|it| it.0 == name || it.1 == Path::new(name))
        });
        let explain = |name: &str| {
            let file = name.trim_start_matches('/').replace('/', ".");
            format!(
                "this machine's AppArmor profile {name} also confines that program of the image {}. If it fails with \
                 “Permission denied”, unload the profile: apparmor_parser -R /etc/apparmor.d/{file}",
                self.name
            )
        };
        attached.map(explain).collect()
    }

    /// Returns the variables of the image, each with its value.
    fn environment(&self) -> impl Iterator<Item = (&str, &str)> {
        let all = list(self.config.env()).iter();
        std::iter::once(("PATH", PATH)).chain(all.filter_map(|it| it.split_once('=')))
    }

    fn root(&self) -> PathBuf {
        self.folder.join(ROOT)
    }
}

/// Names the image and its digest.
impl fmt::Display for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.digest())
    }
}

fn list(words: &Option<Vec<String>>) -> &[String] {
    words.as_deref().unwrap_or_default()
}

#[cfg(test)]
mod tests;
