//! Finds an image: in a file or a folder, in a local engine, or in a registry. Remembers what each source turned out to be, so that
//! later runs neither read nor download it again.

use std::{
    fs::{self, DirBuilder, File},
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::{Error, archive, failed, layers};

const ENGINES: [&str; 2] = ["docker", "podman"];
/// The time limits in seconds: for a question to an engine, and for a download.
const ASKING: &str = "20";
const COPYING: &str = "1800";
/// The exit status of `timeout` if the program does not exist.
const NO_PROGRAM: i32 = 127;

/// Returns whether `source` names a file or a folder, and is not a reference such as `postgres:17`.
pub fn is_path(source: &str) -> bool {
    let endings = [".tar", ".tar.gz", ".tgz", ".tar.zst"];
    source.starts_with(['/', '.']) || endings.iter().any(|it| source.ends_with(it))
}

/// Returns the folder of the unpacked image.
pub(crate) fn unpacked(cache: &Path, source: &str, tell: &dyn Fn(&str)) -> Result<PathBuf, Error> {
    let cache = Cache::open(cache, source, tell)?;
    if is_path(source) {
        let path = Path::new(source);
        let about = fs::metadata(path).map_err(|e| Error::Refused(e.to_string()))?;
        if about.is_dir() {
            return archive::unpack(path, cache.folder, &|| cache.announce("unpacking"));
        }
        let stamp = (about.dev(), about.ino(), about.len());
        let key = format!("{stamp:?} {}.{}", about.ctime(), about.ctime_nsec());
        return cache.or_else(&key, "unpacking", |_| Ok(path.to_owned()));
    }
    let plain = |c: char| c.is_ascii_alphanumeric() || "._-/:@".contains(c);
    if !source.starts_with(char::is_alphanumeric) || !source.chars().all(plain) {
        return Err(Error::Refused(
            "write a reference such as postgres:17, or a path such as ./db.tar".to_owned(),
        ));
    }
    if let Some(found) = from_engine(&cache, source) {
        return found;
    }
    let mut complaints = Vec::new();
    let pulled = cache.or_else(source, "pulling", |scratch| {
        let to = scratch.join("pulled");
        let (from, layout) = (
            format!("docker://{source}"),
            format!("oci:{}:it", to.display()),
        );
        let copy = run(COPYING, &["skopeo", "copy", "--quiet", &from, &layout]);
        copy.map(|_| to).map_err(|said| {
            complaints.extend(said);
            Error::Refused(String::new())
        })
    });
    if pulled != Err(Error::Refused(String::new())) {
        return pulled;
    }
    for engine in ENGINES {
        match run(COPYING, &[engine, "pull", "--quiet", source]) {
            Ok(_) => match from_engine(&cache, source) {
                Some(found) => return found,
                None => continue,
            },
            Err(said) => complaints.extend(said),
        }
    }
    Err(Error::Refused(match complaints.is_empty() {
        true => "there is no skopeo, docker or podman to pull it; install one, or name an archive such as ./db.tar".to_owned(),
        false => format!("no local engine has it, and it cannot be pulled: {}", complaints.join("; ")),
    }))
}

/// Returns whether an engine of this machine has the image with this reference.
pub fn is_in_engine(reference: &str) -> bool {
    ENGINES
        .iter()
        .any(|engine| id_in(engine, reference).is_some())
}

fn id_in(engine: &str, reference: &str) -> Option<String> {
    run(
        ASKING,
        &[
            engine, "image", "inspect", "--format", "{{.Id}}", "--", reference,
        ],
    )
    .ok()
}

/// Takes the image from the first engine that has it.
fn from_engine(cache: &Cache<'_>, source: &str) -> Option<Result<PathBuf, Error>> {
    ENGINES.into_iter().find_map(|engine| {
        let id = id_in(engine, source)?;
        Some(cache.or_else(&id, "unpacking", |scratch| {
            let file = scratch.join("saved.tar");
            // A name without a tag would stand for all its tags.
            let save = [engine, "save", "--output", &file.to_string_lossy(), &id];
            run(COPYING, &save).map_err(|said| Error::Failed(said.unwrap_or_default()))?;
            Ok(file)
        }))
    })
}

/// Runs a tool, and returns its output. An error has its complaint, or `None` if the tool is not installed.
fn run(seconds: &str, words: &[&str]) -> Result<String, Option<String>> {
    let mut command = Command::new("timeout");
    command.args(["--foreground", seconds]).args(words);
    let said = command.stdin(Stdio::null()).output();
    let said = said.map_err(|e| Some(format!("timeout: {e}")))?;
    let text = |bytes| String::from_utf8_lossy(bytes).trim().to_owned();
    match said.status.code() {
        Some(0) => Ok(text(&said.stdout)),
        Some(NO_PROGRAM) => Err(None),
        _ => Err(Some(match text(&said.stderr).lines().last() {
            Some(line) => format!("{}: {line}", words[0]),
            None => format!("{} did not finish", words[0]),
        })),
    }
}

/// The cache, which no other process changes while this value exists.
struct Cache<'a> {
    folder: &'a Path,
    source: &'a str,
    tell: &'a dyn Fn(&str),
    _lock: File,
}

impl<'a> Cache<'a> {
    fn open(folder: &'a Path, source: &'a str, tell: &'a dyn Fn(&str)) -> Result<Self, Error> {
        let lock = folder.parent().map_or(Ok(()), fs::create_dir_all);
        let lock = lock
            .and_then(|()| DirBuilder::new().recursive(true).mode(0o700).create(folder))
            .and_then(|()| File::open(folder))
            .and_then(|lock| lock.lock().map(|()| lock));
        let needs_root =
            |e| Error::Failed(format!("unpacking needs root: {}: {e}", folder.display()));
        Ok(Self {
            folder,
            source,
            tell,
            _lock: lock.map_err(needs_root)?,
        })
    }

    fn announce(&self, doing: &str) {
        let (source, folder) = (self.source, self.folder.display());
        (self.tell)(&format!(
            "{doing} the image {source}; it will be kept in {folder}"
        ));
    }

    /// Returns the image that is remembered under `key`. Otherwise unpacks the archive or folder that `get` returns, which may use an
    /// empty folder.
    fn or_else(
        &self,
        key: &str,
        doing: &str,
        get: impl FnOnce(&Path) -> Result<PathBuf, Error>,
    ) -> Result<PathBuf, Error> {
        let link = self
            .folder
            .join(format!(".{}", layers::sum(key.as_bytes())));
        if let Some(known) = fs::read_link(&link).ok().filter(|it| it.is_dir()) {
            return Ok(known);
        }
        self.announce(doing);
        // A killed process may have left it.
        let scratch = self.folder.join(".scratch");
        let _ = fs::remove_dir_all(&scratch);
        fs::create_dir(&scratch).map_err(failed("create", &scratch))?;
        let unpacked = get(&scratch).and_then(|mut found| {
            if !found.is_dir() {
                let to = scratch.join("opened");
                archive::open(&found, &to)?;
                found = to;
            }
            archive::unpack(&found, self.folder, &|| ())
        });
        let _ = (fs::remove_dir_all(&scratch), fs::remove_file(&link));
        let unpacked = unpacked?;
        std::os::unix::fs::symlink(&unpacked, &link).map_err(failed("create", &link))?;
        Ok(unpacked)
    }
}
