//! Measures the clock of another process, from outside.
//!
//! Processes read the time with code from the vDSO, a small library that the kernel maps into their memory. To make a clock
//! wrong, schism patches the vDSO. To see the same time as the process, this module copies the process's vDSO, and calls the
//! copied code between two readings of the true time. No other measurement from outside is as exact.

#![allow(unsafe_code)]

use std::{io, ptr};

use super::{
    skew::now,
    vdso::{Condition, Vdso},
};

/// The number of measurements. The one with the smallest uncertainty is used.
const TRIES: usize = 9;

/// The measured error of a clock.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Reading {
    /// The error in nanoseconds. It is positive if the clock is ahead of the true time.
    pub(super) offset: i64,
    /// The largest possible difference between the measured and the real error.
    pub(super) uncertainty: i64,
}

/// Measures the clock error that the code of a vDSO image produces. The error is zero if schism has not changed the image.
pub(super) fn measure(vdso: &Vdso, image: &[u8]) -> io::Result<Reading> {
    match vdso.condition(image) {
        Ok(Condition::Ours(_)) => {}
        Ok(_) => return Ok(Reading::default()),
        Err(why) => return Err(io::Error::other(why)),
    }
    let copy = Executable::new(image)?;
    let mut best: Option<Reading> = None;
    for _ in 0..TRIES {
        let before = now();
        let shown = copy.clock_gettime(vdso.clock_gettime());
        let after = now();
        let reading = Reading {
            offset: shown - (before + after) / 2,
            uncertainty: (after - before) / 2 + 1,
        };
        if best.is_none_or(|best| reading.uncertainty < best.uncertainty) {
            best = Some(reading);
        }
    }
    best.ok_or_else(|| io::Error::other("the clock was not read"))
}

/// A copy of a vDSO image that can be run but not written.
struct Executable {
    begin: *mut libc::c_void,
    length: usize,
}

impl Executable {
    fn new(image: &[u8]) -> io::Result<Self> {
        let length = image.len();
        // SAFETY: this creates a new private mapping at an address that the kernel chooses.
        let begin = unsafe {
            libc::mmap(
                ptr::null_mut(),
                length,
                libc::PROT_READ | libc::PROT_WRITE,
                libc::MAP_PRIVATE | libc::MAP_ANONYMOUS,
                -1,
                0,
            )
        };
        if begin == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        let copy = Self { begin, length };
        // SAFETY: the mapping has this length, is writable, and no other code has a pointer to it. After mprotect, it is readable
        // and executable. On aarch64, mprotect to PROT_EXEC also updates the instruction caches.
        let result = unsafe {
            ptr::copy_nonoverlapping(image.as_ptr(), begin.cast(), length);
            libc::mprotect(begin, length, libc::PROT_READ | libc::PROT_EXEC)
        };
        if result == -1 {
            return Err(io::Error::last_os_error());
        }
        Ok(copy)
    }

    fn clock_gettime(&self, at: usize) -> i64 {
        let mut time = libc::timespec {
            tv_sec: 0,
            tv_nsec: 0,
        };
        // SAFETY: `measure` has checked the image byte by byte. The image is the kernel's, except for our replacement code (the
        // shim) and our jumps into the shim. So a function with this signature begins at offset `at`. That function jumps into
        // the shim and uses no other part of the vDSO.
        let function: extern "C" fn(libc::clockid_t, *mut libc::timespec) -> libc::c_int =
            unsafe { std::mem::transmute(self.begin.byte_add(at)) };
        function(libc::CLOCK_REALTIME, &raw mut time);
        time.tv_sec * 1_000_000_000 + time.tv_nsec
    }
}

impl Drop for Executable {
    fn drop(&mut self) {
        // SAFETY: the mapping belongs to this value, and none of its functions is running, because a call borrows the value
        // until it returns.
        unsafe { libc::munmap(self.begin, self.length) };
    }
}
