//! Reads the two formats in which images are stored: the OCI image layout, and what `docker save` writes.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    path::{Path, PathBuf},
};

use oci_spec::image::{Arch, Descriptor, ImageConfiguration, ImageIndex, ImageManifest, Os};
use serde::{Deserialize, de::DeserializeOwned};

use crate::{CONFIG, Error, ROOT, failed, layers};

/// The deepest nesting of indexes that is followed.
const DEPTH: u8 = 4;

/// The files of one image, relative to the folder.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Parts {
    config: PathBuf,
    layers: Vec<PathBuf>,
}

pub(crate) fn parse<T: DeserializeOwned>(bytes: &[u8], name: &str) -> Result<T, Error> {
    serde_json::from_slice(bytes).map_err(|e| Error::Refused(format!("{name} is damaged: {e}")))
}

/// Unpacks the outer archive of an image into the new folder `to`.
pub(crate) fn open(archive: &Path, to: &Path) -> Result<(), Error> {
    let file = File::open(archive).map_err(failed("read", archive))?;
    fs::create_dir(to).map_err(failed("create", to))?;
    let unpacked = layers::apply(file, to);
    unpacked
        .map(drop)
        .map_err(|e| Error::Refused(format!("it is not a whole tar archive: {e}")))
}

/// Unpacks the image in `folder` into the cache, unless it is there. Returns its folder, which appears only when it is complete.
pub(crate) fn unpack(folder: &Path, cache: &Path, begins: &dyn Fn()) -> Result<PathBuf, Error> {
    let parts = parts(folder)?;
    let text = read(folder, &parts.config)?;
    let config: ImageConfiguration = parse(&text, "its configuration")?;
    let (os, arch, ours) = (config.os(), config.architecture(), Arch::default());
    if (os, arch) != (&Os::Linux, &ours) {
        return Err(Error::Refused(format!(
            "it is for {os}/{arch}, and this machine is linux/{ours}"
        )));
    }
    let (done, new) = (cache.join(layers::sum(&text)), cache.join(".new"));
    if done.is_dir() {
        return Ok(done);
    }
    let sums = config.rootfs().diff_ids();
    if sums.len() != parts.layers.len() {
        return Err(Error::Refused(
            "its manifest and its configuration list different layers".to_owned(),
        ));
    }
    begins();
    let _ = fs::remove_dir_all(&new);
    let root = new.join(ROOT);
    let fill = || {
        for made in [&new, &root] {
            layers::directory(made).map_err(failed("create", made))?;
        }
        for (number, (layer, sum)) in (1..).zip(parts.layers.iter().zip(sums)) {
            let bad = |why: String| Error::Refused(format!("layer {number}: {why}"));
            let found = layers::inside(folder, layer).and_then(File::open);
            let found = found.and_then(|file| layers::apply(file, &root));
            if format!("sha256:{}", found.map_err(|e| bad(e.to_string()))?) != *sum {
                return Err(bad(format!("it is damaged: its digest is not {sum}")));
            }
        }
        fs::write(new.join(CONFIG), &text)
            .and_then(|()| Ok(rustix::fs::syncfs(File::open(&new)?)?))
            .and_then(|()| fs::rename(&new, &done))
            .map_err(failed("write", &done))
    };
    let filled = fill();
    let _ = fs::remove_dir_all(&new);
    filled.map(|()| done)
}

fn read(folder: &Path, file: &Path) -> Result<Vec<u8>, Error> {
    let bytes = layers::inside(folder, file).and_then(fs::read);
    bytes.map_err(|e| Error::Refused(format!("{}: {e}", file.display())))
}

/// Finds the one image for this machine.
fn parts(folder: &Path) -> Result<Parts, Error> {
    let (docker, oci) = ("manifest.json", "index.json");
    let mut all = BTreeSet::new();
    match [docker, oci].map(|name| read(folder, Path::new(name))) {
        [Ok(text), _] => all = parse(&text, docker)?,
        [_, Ok(text)] => follow(folder, &parse(&text, oci)?, DEPTH, &mut all)?,
        _ => {
            return Err(Error::Refused(format!(
                "it has neither {oci} nor {docker}; write it with `docker save` or `podman save`, not with `export`"
            )));
        }
    }
    match (all.len(), all.pop_first()) {
        (1, Some(only)) => Ok(only),
        (0, _) => Err(Error::Refused(format!(
            "it holds no image for linux/{}",
            Arch::default()
        ))),
        (n, _) => Err(Error::Refused(format!(
            "it holds {n} images; save only one"
        ))),
    }
}

/// Adds the images of an index that are for this machine.
fn follow(
    folder: &Path,
    index: &ImageIndex,
    depth: u8,
    all: &mut BTreeSet<Parts>,
) -> Result<(), Error> {
    let blob = |it: &Descriptor| PathBuf::from(format!("blobs/{}", it.digest()).replace(':', "/"));
    for entry in index.manifests() {
        let mut platform = entry.platform().iter();
        if platform.any(|it| (it.os(), it.architecture()) != (&Os::Linux, &Arch::default())) {
            continue;
        }
        let text = read(folder, &blob(entry))?;
        match parse::<ImageIndex>(&text, "an index") {
            Ok(inner) if depth > 0 => follow(folder, &inner, depth - 1, all)?,
            _ => {
                let manifest: ImageManifest = parse(&text, "a manifest")?;
                all.insert(Parts {
                    config: blob(manifest.config()),
                    layers: manifest.layers().iter().map(blob).collect(),
                });
            }
        }
    }
    Ok(())
}
