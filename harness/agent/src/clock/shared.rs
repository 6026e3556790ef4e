//! Creates the objects that libfaketime shares between processes: a semaphore and some memory. libfaketime is a library that
//! shows a wrong time to the processes that load it. It needs these objects for fake clocks that advance by a fixed step
//! each time they are read.
//!
//! Schism does not use such clocks, but version 0.9.10 of libfaketime creates the objects anyway. This causes two
//! problems. First, only the user who created the objects may open them. A process that changes its user (`su`, `setpriv`) loses
//! access, and libfaketime then ends the process. Second, killed processes leave the objects behind. So schism creates the
//! objects itself in `/dev/shm`, in advance and accessible to all users, and removes them afterwards.

#![allow(unsafe_code)]

use std::{ffi::CString, fs, io, os::unix::fs::PermissionsExt, path::Path};

/// The initial value of the semaphore. Each process decreases the semaphore by one when it starts, and increases it again
/// immediately. A process that is killed in between lowers the value for good. The value is large so that it never drops to
/// zero, which would block every new process.
const COUNT: libc::c_uint = 1_000_000;
const ALL: libc::c_uint = 0o666;

/// Returns the name that both objects share, without the leading `/`. `environment` is the path of the file with the environment
/// variables that make a server load libfaketime (see `library.rs`).
fn name(environment: &Path) -> String {
    let name = environment.file_name().unwrap_or_default();
    format!("schism-clock-{}", name.to_string_lossy())
}

/// Returns the paths of both objects (sem_overview(7), shm_overview(7)).
fn files(environment: &Path) -> [String; 2] {
    let name = name(environment);
    [format!("/dev/shm/sem.{name}"), format!("/dev/shm/{name}")]
}

/// Returns the value of the variable `FAKETIME_SHARED`, which tells libfaketime the names of both objects.
pub(super) fn words(environment: &Path) -> String {
    let name = name(environment);
    format!("/{name} /{name}")
}

/// Creates the objects, and replaces earlier ones.
pub(super) fn make(environment: &Path) -> io::Result<()> {
    remove(environment)?;
    let [semaphore, memory] = files(environment);
    let name = CString::new(format!("/{}", name(environment)))?;
    // SAFETY: the name is NUL-terminated, and the call passes the two arguments that O_CREAT needs.
    let made = unsafe { libc::sem_open(name.as_ptr(), libc::O_CREAT | libc::O_EXCL, ALL, COUNT) };
    if made == libc::SEM_FAILED {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the semaphore is open, and nobody uses it.
    unsafe { libc::sem_close(made) };
    // The memory holds two counters, followed by the start times of four clocks. Each start time consists of seconds and
    // nanoseconds. A clock that has not started yet has 0 seconds and -1 nanoseconds.
    let [zero, none] = [0_i64, -1].map(i64::to_ne_bytes);
    let starts = [zero, none].concat().repeat(4);
    io::Write::write_all(
        &mut fs::File::create_new(&memory)?,
        &[zero.repeat(2), starts].concat(),
    )?;
    for file in [semaphore, memory] {
        fs::set_permissions(file, fs::Permissions::from_mode(ALL))?;
    }
    Ok(())
}

/// Removes the objects if they exist.
pub(super) fn remove(environment: &Path) -> io::Result<()> {
    for file in files(environment) {
        match fs::remove_file(file) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}
