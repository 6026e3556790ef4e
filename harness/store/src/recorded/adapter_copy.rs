//! Keeps a copy of an adapter's file in the run's directory. An adapter's file describes how schism calls a database. The
//! program that makes the calls and the files for the nodes are copied, too. Anyone who examines the run can then see how the
//! database was called, and can repeat the run on another machine.
//! The copies have no secrets.

use std::{fs, io::Write as _, os::unix::fs::PermissionsExt as _, path::Path};

use adapter::AdapterFile;
use analysis::record::{ADAPTER_COPY, ADAPTER_LEFT_OUT};
use files::{secrets, secrets::spot};
use runner::store::RunDir;
use serde_yaml::Value;

use super::adapter_files;

/// The size in bytes up to which a file is [small](Size::Small).
const SMALL: u64 = 1 << 20;
/// The size in bytes above which a file is never copied.
const LARGEST: u64 = 256 << 20;

/// Why a secret is not copied.
const SECRET: &str = "it looks like a secret";

/// The extensions of configuration files and their templates.
const SETTINGS: [&str; 11] = [
    "cfg",
    "cnf",
    "conf",
    "env",
    "hcl",
    "ini",
    "j2",
    "jinja",
    "properties",
    "tmpl",
    "toml",
];

/// The extensions of files that hold keys or the secrets of a deployment.
const KEY_STORES: [&str; 12] = [
    "key", "p8", "p12", "pfx", "jks", "jceks", "keystore", "keytab", "kdbx", "ppk", "tfstate",
    "tfvars",
];
/// The beginnings of the names of well-known files with credentials.
const CREDENTIALS: [&str; 15] = [
    "credential",
    "secret",
    "client_secret",
    "service-account",
    "service_account",
    "application_default_credentials",
    "kubeconfig",
    "htpasswd",
    ".htpasswd",
    ".netrc",
    ".pgpass",
    ".npmrc",
    ".pypirc",
    ".git-credentials",
    ".dockercfg",
];

/// Which files to copy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Size {
    /// Those that every run keeps.
    Small,
    /// Builds and other large files, which only a run with a finding keeps.
    Large,
}

/// Copies the adapter's files to the run's directory, which is in the folder `runs`. Returns a message for each file that was not
/// copied, and lists those in the directory.
pub fn adapter(
    (dir, runs): (&RunDir, &Path),
    path: &Path,
    file: &AdapterFile,
    size: Size,
) -> Vec<String> {
    let text = match files::read(path) {
        Ok(text) => text,
        Err(e) => return vec![format!("did not keep a copy of {}: {e}", path.display())],
    };
    let described: Value = files::from_yaml(&text).unwrap_or_default();
    let secret_files = secret_files(&described);
    let layout = adapter_files::layout(path, file, runs);
    let left_out = layout.left_out.iter().filter(|_| size == Size::Small);
    let mut missing =
        Vec::from_iter(left_out.map(|(path, why)| format!("{}: {why}", path.display())));
    for (place, path) in layout.files {
        let keep = || -> Result<(), Box<dyn std::error::Error>> {
            let about = fs::metadata(&path)?;
            if (about.len() <= SMALL) != (size == Size::Small) {
                return Ok(());
            }
            if secret_files.iter().any(|it| path == file.dir.join(it)) {
                return Err(SECRET.into());
            }
            copy_file(&path, &dir.path().join(ADAPTER_COPY).join(&place))
        };
        if let Err(why) = keep() {
            missing.push(format!("{}: {why}", path.display()));
        }
    }
    let list = dir.path().join(ADAPTER_LEFT_OUT);
    let _ = list.parent().map(fs::create_dir_all);
    for line in &missing {
        // The run's log has the same lines.
        let _ = (fs::File::options().append(true).create(true).open(&list))
            .and_then(|mut it| writeln!(it, "{}", secrets::text(line)));
    }
    let told = missing
        .iter()
        .map(|it| format!("did not keep a copy of {it}"));
    told.collect()
}

/// Copies a file without its secrets.
pub(super) fn copy_file(path: &Path, to: &Path) -> Result<(), Box<dyn std::error::Error>> {
    let about = fs::metadata(path)?;
    if about.len() > LARGEST {
        return Err(format!("it is larger than {} MB", LARGEST >> 20).into());
    }
    // Secrets could not be found in UTF-16.
    let mut bytes = Vec::new();
    std::io::Read::read_to_end(&mut files::in_utf8(fs::File::open(path)?), &mut bytes)?;
    let is_key = str::from_utf8(&bytes).is_ok_and(|it| it.contains("PRIVATE KEY-----"));
    if is_key || is_named_secret(path) {
        return Err(SECRET.into());
    }
    let bytes = without_secrets(path, &bytes);
    let bytes = bytes.ok_or("it contains a secret that cannot be removed")?;
    fs::create_dir_all(to.parent().unwrap_or(to))?;
    fs::write(to, bytes)?;
    let mode = about.permissions().mode() & 0o755 | 0o600;
    Ok(fs::set_permissions(to, fs::Permissions::from_mode(mode))?)
}

/// Returns whether the name of a file says that all of it is a secret. A program such as `auth.py` is none.
fn is_named_secret(path: &Path) -> bool {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_known = CREDENTIALS
        .iter()
        .any(|it| stem.to_lowercase().starts_with(it));
    match path.extension().and_then(|it| it.to_str()) {
        _ if name.starts_with(".env") => true,
        Some(extension) if KEY_STORES.contains(&extension) => true,
        None | Some("txt") => is_known || secrets::is_name(&stem),
        // An adapter may well be called `auth.yaml`, and its secrets can be replaced.
        Some("json" | "yaml" | "yml" | "toml" | "ini" | "xml" | "csv" | "conf" | "properties") => {
            is_known
        }
        Some(_) => false,
    }
}

/// Returns the files for the nodes that are secrets themselves, as in `password.txt: { copy: mine.txt }`.
fn secret_files(described: &Value) -> Vec<&str> {
    let mut found = Vec::new();
    for (name, value) in described.as_mapping().into_iter().flatten() {
        let is_secret = name
            .as_str()
            .is_some_and(|name| is_named_secret(Path::new(name)));
        found.extend(value["copy"].as_str().filter(|_| is_secret));
        found.extend(secret_files(value));
    }
    found
}

/// Notes the secrets in a file, and replaces all known secrets. Returns `None` if one might still be in the file afterwards.
fn without_secrets(path: &Path, bytes: &[u8]) -> Option<Vec<u8>> {
    let Ok(text) = std::str::from_utf8(bytes) else {
        // A binary program would no longer run.
        return (*secrets::in_file(path, bytes) == *bytes).then(|| bytes.to_vec());
    };
    let is_yaml = path.extension().is_some_and(|e| e == "yaml" || e == "yml");
    let spotted = |text: &str| match files::from_yaml(text) {
        Ok(value) if is_yaml => spot::in_yaml(&value),
        _ if SETTINGS
            .iter()
            .any(|it| path.extension().is_some_and(|e| e == *it)) =>
        {
            spot::in_settings(text)
        }
        _ => spot::in_source(text),
    };
    let found = spotted(text);
    found.iter().for_each(|secret| secrets::note(secret));
    let clean = secrets::text(text);
    // YAML has escapes that can hide a secret from the replacement.
    let is_clean = !spotted(&clean).iter().any(|left| found.contains(left));
    is_clean.then(|| clean.as_bytes().to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_not_copied_if_a_secret_cannot_be_redacted() {
        let copy = |name: &str, bytes: &[u8]| without_secrets(Path::new(name), bytes);
        assert_eq!(copy("x.yaml", b"password: \"hunt\\x65r23\"\n"), None);
        assert_eq!(copy("x", b"\xffhunter23"), None);
        assert_eq!(copy("x", b"\xff"), Some(vec![0xff]));
        assert_eq!(
            copy("db.conf", b"requirepass quinces\n").unwrap(),
            b"requirepass [redacted]\n"
        );
        let names = [
            "a/.env",
            "password.txt",
            "tls.key",
            ".env.local",
            "credentials.json",
            "client.p12",
            "secrets.py",
            "auth.py",
        ];
        assert_eq!(
            names.map(|it| is_named_secret(Path::new(it))),
            [true, true, true, true, true, true, false, false]
        );
        let clean = copy("x.py", b"TOKEN = 'hunter24' # not hunter23\n").unwrap();
        assert_eq!(clean, b"TOKEN = '[redacted]' # not [redacted]\n");
    }
}
