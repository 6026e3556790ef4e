//! The entries for adapters. Each file gets its own entry, because it declares its own options.

use std::path::{Path, PathBuf};

use adapter::AdapterFile;
use exit::Failure;
use kit::{ClientCertificate, Deployment, Encryption, Servers, Service};
use parking_lot::{Mutex, MutexGuard};

use super::{RegisteredTarget, TargetKind};

/// A file that has been read: its path, its text, and its entry.
type Known = (PathBuf, Vec<u8>, &'static RegisteredTarget);

fn known() -> MutexGuard<'static, Vec<Known>> {
    static KNOWN: Mutex<Vec<Known>> = Mutex::new(Vec::new());
    KNOWN.lock()
}

/// Returns the entry of the adapter in this file, or `None` if the file cannot be read or has a mistake.
/// From then on, the names of the workloads that it declares stand for those.
pub(super) fn entry(path: &Path) -> Option<&'static RegisteredTarget> {
    let entry = read(path)?;
    for workload in entry.file?.declared() {
        analysis::declared::add(workload.name, workload.own?);
    }
    Some(entry)
}

fn read(path: &Path) -> Option<&'static RegisteredTarget> {
    let (whole, text) = (std::path::absolute(path).ok()?, std::fs::read(path).ok()?);
    let mut known = known();
    if let Some((.., entry)) = known.iter().find(|it| it.0 == whole && it.1 == text) {
        return Some(entry);
    }
    // Entries live as long as the program, like those of the built-in targets.
    let file: &'static AdapterFile = Box::leak(Box::new(AdapterFile::read(path).ok()?));
    let mut keys = vec!["adapter"];
    keys.extend(file.options().keys().map(String::as_str));
    if file.software().is_some() {
        keys.extend(Deployment::OPTIONS.iter().map(|option| option.0));
    }
    keys.extend(file.timers().map(|_| kit::Timers::OPTION.0));
    let has_login = file.client().is_some();
    let attached = super::ATTACHED.into_iter();
    keys.extend(attached.filter(|it| has_login || !["user", "password"].contains(it)));
    let entry: &'static RegisteredTarget = Box::leak(Box::new(RegisteredTarget {
        kind: TargetKind::Adapter,
        name: &file.name,
        about: super::adapter().about,
        keys,
        product: None,
        file: Some(file),
    }));
    known.push((whole, text, entry));
    Some(entry)
}

/// Returns true if an adapter that has been looked up declares an option with this name. A part of a configuration, such as a case
/// or a variable, may set such an option without naming the adapter.
pub fn is_declared(option: &str) -> bool {
    let declares = |file: &AdapterFile| file.options().contains_key(option);
    known().iter().any(|it| it.2.file.is_some_and(declares))
}

/// Returns the service of an adapter that names a `client`, for running servers.
pub(super) fn attached(
    file: AdapterFile,
    mut servers: Servers,
    certificate: Option<ClientCertificate>,
) -> Result<Service, Failure> {
    let client = file.client().expect("the file names a client");
    let refused = |key, why: String| Failure::usage(file.mistake_in_client(key, &why));
    let original =
        super::find(&client.name).ok_or_else(|| refused("name", super::unknown(&client.name)))?;
    let mut options = original.default_options();
    for (key, value) in &client.options {
        let name = key.as_str().unwrap_or_default();
        if options.insert(key.clone(), value.clone()).is_none() {
            return Err(refused(
                name,
                format!(
                    "{0} has no option `{name}`; `schism targets {0}` lists them",
                    client.name
                ),
            ));
        }
        original
            .check_option(name, value)
            .map_err(|why| refused(name, why))?;
    }
    let login = &mut servers.login;
    client
        .password
        .iter()
        .for_each(|it| files::secrets::note(it));
    login.user = login.user.take().or(client.user.clone());
    login.password = login
        .password
        .take()
        .or(client.password.as_ref().map(control::Password::new));
    let at = servers.at.iter().map(|it| {
        (
            it.node.name.clone(),
            adapter::Address {
                host: it.node.address.clone(),
                port: it.port,
            },
        )
    });
    let service = original.attached(&options, servers.clone(), certificate.clone())?;
    let tls = servers.login.tls.clone();
    let file = file.encrypting(&Encryption { tls, certificate }, Vec::new());
    let file = file.map_err(Failure::usage)?;
    let system = adapter::Attached::named(file.clone().into(), at);
    Ok(file.adopt(service, system))
}
