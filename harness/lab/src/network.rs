//! Sets up the network of a lab (a cluster of namespaces on this machine). The network consists of one veth pair for each node,
//! and one bridge. The bridge is in the namespace of the supervisor, the lab's first process. Pure functions here generate the
//! commands, and a single `ip -batch` runs them. The program `ip` is available on every system that has a network.

use std::{
    io::Write,
    net::Ipv4Addr,
    process::{Command, Stdio},
};

use crate::{
    LabError,
    config::{CONTROL, address},
    preflight::find_program,
};

/// Returns the commands that create the bridge, in the supervisor's namespace. The bridge forwards packets immediately: it has no
/// spanning tree and no listening phase. Its MAC address is fixed. Otherwise the bridge would use the lowest of its ports' MAC
/// addresses, and the lowest address changes when nodes start and stop.
pub(crate) fn bridge() -> String {
    format!(
        "link set lo up\n\
         link add br0 address {} type bridge stp_state 0 forward_delay 0\n\
         addr add {CONTROL}/24 dev br0\n\
         link set br0 up\n",
        hardware(CONTROL)
    )
}

/// Returns the commands that create a node's interface, inside the node's namespace. The other end of the link must be in the
/// supervisor's namespace. `netns 1` means the namespace of PID 1. PID 1 is the supervisor, because the caller is still in the
/// supervisor's PID namespace.
pub(crate) fn interface(number: u8) -> String {
    format!(
        "link set lo up\n\
         link add eth0 address {} type veth peer name v{number} netns 1\n\
         addr add {}/24 dev eth0\n\
         link set eth0 up\n\
         neigh replace {CONTROL} lladdr {} dev eth0 nud reachable\n",
        hardware(address(number)),
        address(number),
        hardware(CONTROL),
    )
}

/// Returns the commands that connect the supervisor's end of a node's link to the bridge. They run in the supervisor's namespace.
///
/// These commands also add the node's MAC address to the bridge's neighbour table. Likewise, the commands of [`interface`] add the
/// bridge's MAC address to the node's table. Otherwise, each side would ask for the other's address by ARP. The request would be
/// lost during the few milliseconds that a port needs to come up, and ARP retries only after a whole second.
pub(crate) fn plug(number: u8) -> String {
    let address = address(number);
    format!(
        "link set v{number} master br0 up\n\
         neigh replace {address} lladdr {} dev br0 nud reachable\n",
        hardware(address)
    )
}

/// Returns the MAC address for an IP address. The MAC address is in the locally administered range. It is the same at every
/// start, because the neighbours of a restarted node still remember its old address.
fn hardware(address: Ipv4Addr) -> String {
    let [a, b, c, d] = address.octets();
    format!("02:00:{a:02x}:{b:02x}:{c:02x}:{d:02x}")
}

/// Returns the commands that remove the supervisor's end of a node's link. The kernel would remove the link together with the
/// node's namespace, but too late if the node is restarted immediately.
pub(crate) fn unplug(number: u8) -> String {
    format!("link del v{number}\n")
}

/// Runs a batch of commands.
pub(crate) fn ip(batch: &str) -> Result<(), LabError> {
    let failed = |reason: String| LabError::Tool { tool: "ip", reason };
    let program = find_program("ip").ok_or_else(|| failed("not found".into()))?;
    let mut child = Command::new(&program)
        .args(["-batch", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(LabError::io("starting", program))?;
    if let Some(mut stdin) = child.stdin.take() {
        stdin
            .write_all(batch.as_bytes())
            .map_err(|error| failed(error.to_string()))?;
    }
    let output = child
        .wait_with_output()
        .map_err(|error| failed(error.to_string()))?;
    if output.status.success() {
        return Ok(());
    }
    Err(failed(format!(
        "{} (commands: {})",
        String::from_utf8_lossy(&output.stderr).trim(),
        batch.trim().replace('\n', "; ")
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_has_its_own_addresses() {
        let batch = interface(17);
        assert!(
            batch.contains(
                "link add eth0 address 02:00:0a:4d:00:11 type veth peer name v17 netns 1"
            )
        );
        assert!(batch.contains("addr add 10.77.0.17/24 dev eth0"));
    }

    #[test]
    fn the_control_side_is_on_the_bridge() {
        assert!(bridge().contains("addr add 10.77.0.254/24 dev br0"));
        assert!(plug(3).starts_with("link set v3 master br0 up\n"));
    }

    #[test]
    fn a_refused_batch_is_quoted_in_the_error() {
        let error = ip("no such command\n").unwrap_err().to_string();
        assert!(
            error.starts_with("ip: ") && error.contains("no such command"),
            "{error}"
        );
    }
}
