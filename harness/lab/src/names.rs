//! Lets a process resolve the host names that the servers of a lab announce.

use std::path::Path;

use rustix::{
    mount::{MountPropagationFlags, mount_bind, mount_change},
    thread::UnshareFlags,
};

use crate::{LabError, launch};

/// Makes a file the `/etc/hosts` of this thread, and of the threads and processes that it starts from now on. The machine's own file
/// is not changed.
pub fn use_hosts(file: &Path) -> Result<(), LabError> {
    let cover = || {
        launch::leave(UnshareFlags::NEWNS)?;
        mount_change(
            "/",
            MountPropagationFlags::DOWNSTREAM | MountPropagationFlags::REC,
        )?;
        std::io::Result::Ok(mount_bind(file, "/etc/hosts")?)
    };
    cover().map_err(LabError::io("making a private", "/etc/hosts"))
}
