//! Finds the lab that an address belongs to. A lab is a cluster of namespaces on this machine, and its addresses exist only in
//! its own network. From outside this network, packets for these addresses would go to the default gateway and miss the lab. So
//! if a user gives a lab's address as a host, schism refuses the address and says which lab it belongs to.

use std::fs;

use crate::Lab;

impl Lab {
    /// Returns the names of the lab and the node that have this address. Returns `None` if no lab has the address, or if this
    /// process is already inside the lab's network.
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
