//! Finds the lab that an address belongs to. A lab is a cluster of namespaces on this machine, and its addresses exist only in
//! its own network. Outside of this network, the machine would send packets for these addresses to the default gateway. So if a
//! user names such an address as a host, schism refuses it and names the lab.

use std::fs;

use crate::Lab;

impl Lab {
    /// Returns the names of the lab and the node that have this address; `None` if no lab has it, or if this process is in that
    /// lab's network.
    pub fn whose(address: &str) -> Option<(String, String)> {
        let network = |pid: &str| fs::read_link(format!("/proc/{pid}/ns/net")).ok();
        let own = network("self");
        // If this user has no permission to list labs, no lab is found.
        let labs = Self::list().unwrap_or_default();
        labs.iter().find_map(|lab| {
            let nodes = lab.nodes();
            let node = nodes.iter().find(|node| node.address == address)?;
            let elsewhere = network(&lab.supervisor_pid().to_string()) != own;
            elsewhere.then(|| (lab.config().name.clone(), node.name.clone()))
        })
    }
}
