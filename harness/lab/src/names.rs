//! Lets a process resolve the host names that the servers of a lab announce.

use std::path::Path;

use rustix::{
    mount::{MountPropagationFlags, UnmountFlags, mount_bind, mount_change, unmount},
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
        let bound = mount_bind(file, "/etc/hosts").or_else(|errno| match errno {
            // Nothing can be mounted over the file of an earlier call, once that is deleted.
            rustix::io::Errno::NOENT if file.exists() => {
                unmount("/etc/hosts", UnmountFlags::DETACH)
                    .and_then(|()| mount_bind(file, "/etc/hosts"))
            }
            _ => Err(errno),
        });
        std::io::Result::Ok(bound?)
    };
    cover().map_err(LabError::io("making a private", "/etc/hosts"))
}
