//! Lets the kernel record the end of each process of a node. [`control::exits`] reads that record.

use std::{ffi::CString, fs};

use control::exits::FILE;

/// Switches process accounting on. It is a setting of the caller's PID namespace, and ends with it, so only the first process of a node
/// may call this. If the kernel refuses, there is no file, and a run says what it cannot see.
pub(crate) fn begin() {
    let path = CString::new(FILE).expect("the path has no zero byte");
    #[expect(unsafe_code, reason = "rustix has no acct(2)")]
    // SAFETY: the kernel only reads the string, which outlives the call.
    let is_on = fs::write(FILE, "").is_ok() && unsafe { libc::acct(path.as_ptr()) } == 0;
    if !is_on {
        let _ = fs::remove_file(FILE);
    }
}
