//! The entries for adapters. Each file gets its own entry, because it declares its own options.

use std::{
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

use adapter::AdapterFile;
use kit::Deployment;

use super::{RegisteredTarget, TargetKind};

/// A file that has been read: its path, its text, and its entry.
type Known = (PathBuf, Vec<u8>, &'static RegisteredTarget);

fn known() -> MutexGuard<'static, Vec<Known>> {
    static KNOWN: Mutex<Vec<Known>> = Mutex::new(Vec::new());
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the entry of the adapter in this file, or `None` if the file cannot be read or has a mistake.
pub(super) fn entry(path: &Path) -> Option<&'static RegisteredTarget> {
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
    keys.push("at");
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
pub(crate) fn is_declared(option: &str) -> bool {
    let declares = |file: &AdapterFile| file.options().contains_key(option);
    known().iter().any(|it| it.2.file.is_some_and(declares))
}
