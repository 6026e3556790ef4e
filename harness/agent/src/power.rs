//! Simulates a power loss of one node, from inside the node. The node must belong to a lab, which is a cluster of namespaces on
//! one machine.
//!
//! ```text
//! schism node power check   checks whether this is a node of a lab
//! schism node power off     ends all processes of the node at once; then the lab boots the node again
//! ```
//!
//! In a PID namespace, reboot(2) ends the first process of the namespace, which ends all the others too. The parent of the first
//! process can tell from the terminating signal whether a restart or a halt was requested (pid_namespaces(7)). Here the parent is
//! the lab's supervisor, which boots the node again.
//!
//! In the machine's own PID namespace, reboot(2) restarts the whole machine. So schism first makes sure that it is running on a
//! node of a lab. The PID namespace must differ from the machine's own, and the first process must be schism's init.

use std::{ffi::OsString, fs, process::ExitCode};

use rustix::system::{RebootCommand, reboot};

use crate::answer::{Failure, answer};

/// The number of the machine's own PID namespace. It is fixed in the kernel (`PROC_PID_INIT_INO`).
const MACHINE: &str = "pid:[4026531836]";
/// The arguments with which a lab's supervisor starts the first process of a node.
const INIT: [&str; 2] = ["node", "lab-init"];

/// Runs `schism node power`.
pub(crate) fn main(args: &[OsString]) -> ExitCode {
    let words: Vec<&str> = args.iter().filter_map(|word| word.to_str()).collect();
    answer(match words[..] {
        ["check"] => check().map(|()| "a lab node".into()),
        ["off"] => check().and_then(|()| off()),
        _ => Err(Failure("usage: schism node power check | off".into())),
    })
}

/// Checks that this is a node of a lab.
pub(crate) fn check() -> Result<(), Failure> {
    let namespace = fs::read_link("/proc/1/ns/pid");
    let namespace = namespace.map_err(Failure::io("reading", "/proc/1/ns/pid".as_ref()))?;
    let words = fs::read("/proc/1/cmdline");
    let words = words.map_err(Failure::io("reading", "/proc/1/cmdline".as_ref()))?;
    match is_lab(&namespace.to_string_lossy(), &words) {
        true => Ok(()),
        false => Err(Failure("this is not a lab node".into())),
    }
}

fn is_lab(namespace: &str, cmdline: &[u8]) -> bool {
    let mut words = cmdline.split(|byte| *byte == 0).skip(1);
    let own = namespace.starts_with("pid:[") && namespace != MACHINE;
    own && INIT
        .iter()
        .all(|word| words.next() == Some(word.as_bytes()))
}

fn off() -> Result<String, Failure> {
    reboot(RebootCommand::Restart)
        .map_err(|errno| Failure(format!("the kernel refused to power off the node: {errno}")))?;
    Ok("the node has not stopped yet".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lab_node_needs_its_own_pid_namespace_and_schisms_init() {
        let init = b"/proc/self/exe\0node\0lab-init\0run\0/run/x\x001\0";
        assert!(is_lab("pid:[4026532500]", init));
        assert!(!is_lab(MACHINE, init));
        assert!(!is_lab("", init));
        assert!(!is_lab("pid:[4026532500]", b"/sbin/init\0"));
        assert!(!is_lab(
            "pid:[4026532500]",
            b"schism\0run\0node\0lab-init\0"
        ));
        assert!(!is_lab("pid:[4026532500]", b""));
    }
}
