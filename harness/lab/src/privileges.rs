//! Drops the Linux capabilities with which a lab node's root user could affect the host. Also raises the limit on open files. A lab
//! node is only a set of namespaces on this machine, and namespaces do not isolate the clock, kernel modules, devices, the kernel's
//! log or auditing. If root had all capabilities, a program in a node could, for example, set the clock of the host. Root keeps the
//! capabilities that database tests need: those for network rules, mounts, tracing and niceness.

use rustix::{
    io,
    process::{Resource, Rlimit, getrlimit, setrlimit},
    thread::{
        CapabilitySet, CapabilitySets, capabilities, remove_capability_from_bounding_set,
        set_capabilities,
    },
};

/// The capabilities that are given up.
const FORBIDDEN: CapabilitySet = CapabilitySet::SYS_TIME
    .union(CapabilitySet::SYS_MODULE)
    .union(CapabilitySet::SYS_RAWIO)
    .union(CapabilitySet::MKNOD)
    .union(CapabilitySet::SYSLOG)
    .union(CapabilitySet::AUDIT_CONTROL)
    .union(CapabilitySet::WAKE_ALARM);
/// The desired minimum for the open-file limit of a node's processes.
const OPEN_FILES: u64 = 65_536;

/// Raises the limit on open files to what servers expect, or as far as this machine allows.
pub(crate) fn raise_limits() -> io::Result<()> {
    let now = getrlimit(Resource::Nofile);
    let raise = |maximum: Option<u64>| {
        let current = now
            .current
            .map(|current| current.max(maximum.map_or(OPEN_FILES, |most| most.min(OPEN_FILES))));
        setrlimit(Resource::Nofile, Rlimit { current, maximum })
    };
    // Raising the hard limit needs CAP_SYS_RESOURCE, which many containers lack. If that fails, raise only the soft limit.
    raise(now.maximum.map(|most| most.max(OPEN_FILES))).or_else(|_| raise(now.maximum))
}

/// Gives up the forbidden capabilities, permanently, for this process and all its children.
pub(crate) fn give_up() -> io::Result<()> {
    for capability in FORBIDDEN.iter() {
        remove_capability_from_bounding_set(capability)?;
    }
    let now = capabilities(None)?;
    set_capabilities(
        None,
        CapabilitySets {
            effective: now.effective - FORBIDDEN,
            permitted: now.permitted - FORBIDDEN,
            inheritable: CapabilitySet::empty(),
        },
    )
}
