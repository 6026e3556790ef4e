//! Puts releases on nodes. A node that already has a release gets no copy.

use std::{path::Path, sync::OnceLock, time::Duration};

use control::{Command, Error, Remote, RemoteExt as _};

/// Succeeds if the folder `$1` holds one of the files whose patterns follow.
const HOLDS: &str = r#"
folder=$1
shift
for pattern; do
  for file in "$folder"/$pattern "$folder"/bin/$pattern "$folder"/sbin/$pattern "$folder"/lib/$pattern "$folder"/libs/$pattern; do
    [ ! -f "$file" ] || exit 0
  done
done
exit 1
"#;

/// Unpacks the archive `$1` as the folder `$2`, which appears only when it is complete.
const UNPACK: &str = r#"
trap 'rm -rf "$1" "$2.new"' EXIT
umask 022
rm -rf "$2.new" && mkdir -p "$2.new" && tar -xf "$1" -C "$2.new" && chown -Rh 0:0 "$2.new" && chmod -R a+rX "$2.new" &&
  rm -rf "$2" && mv "$2.new" "$2" && sync -f "$2"
"#;

/// Returns whether a folder of a node holds one of these files; see [`Software::files`](super::Software::files).
pub(super) fn holds(remote: &dyn Remote, folder: &str, files: &[&str]) -> Result<bool, Error> {
    let look = Command::script(HOLDS, [&[folder], files].concat()).idempotent();
    // Only this machine may be one on which the user cannot become root.
    let said = remote
        .exec(&look.clone().root())
        .or_else(|_| remote.exec(&look))?;
    Ok(said.success())
}

/// A folder of this machine, which is packed when the first node needs it.
pub(super) struct Parcel<'a> {
    folder: &'a Path,
    archive: OnceLock<Result<Vec<u8>, String>>,
}

impl<'a> Parcel<'a> {
    pub(super) fn new(folder: &'a Path) -> Self {
        Self {
            folder,
            archive: OnceLock::new(),
        }
    }

    /// Copies the folder to a node, where it replaces the folder `to`.
    pub(super) fn send(&self, remote: &dyn Remote, to: &str) -> Result<(), Error> {
        let error = |reason: String| Error::Io {
            node: remote.node().name.clone(),
            what: format!("cannot copy {} to this node", self.folder.display()),
            reason,
        };
        let theirs = remote
            .run(&Command::new(["uname", "-m"]).idempotent())?
            .text();
        if theirs != std::env::consts::ARCH {
            return Err(error(format!(
                "its processor is {theirs}, unlike this machine's; put a build for it on the nodes, and use --set target.binaries=DIR"
            )));
        }
        let archive = self.archive.get_or_init(|| self.pack());
        let archive = archive.as_ref().map_err(|why| error(why.clone()))?;
        let make = Command::new(["mktemp", "-d", "/var/tmp/schism-release-XXXXXX"]);
        let private = remote.run(&make)?.text();
        let path = format!("{private}/release.tar");
        let unpack = Command::script(UNPACK, [&path, to]).root();
        let sent = remote.upload(archive, &path, 0o600);
        let sent = sent.and_then(|()| remote.run(&unpack.deadline(Duration::from_secs(300))));
        let removed = remote.run(&Command::new(["rm", "-rf", &private]).root().idempotent());
        sent.and(removed).map(drop)
    }

    fn pack(&self) -> Result<Vec<u8>, String> {
        let mut tar = std::process::Command::new("tar");
        let packed = tar
            .arg("-C")
            .arg(self.folder)
            .args(["-cf", "-", "."])
            .output();
        let packed = packed.map_err(|e| format!("tar: {e}"))?;
        match packed.status.success() {
            true => Ok(packed.stdout),
            false => Err(String::from_utf8_lossy(&packed.stderr).trim().to_owned()),
        }
    }
}
