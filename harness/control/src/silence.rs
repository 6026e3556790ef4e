//! How a node of a lab falls silent, as a machine without power is. Its packets go to a neighbour that does not exist, so no sender on
//! the node gets an error. Only sshd and the resident still reach schism.

/// The port from which a node's resident connects.
pub const RESIDENT_PORT: u16 = 922;

/// A node that boots with this file is silent from its first packet.
pub const NOTE: &str = "etc/schism-silent";

/// Returns the input of `ip -batch` that begins the silence. It ends with the removal of the rules 1 to 3.
pub fn rules() -> String {
    format!(
        "neigh replace 10.77.0.253 lladdr 02:00:00:00:00:00 dev eth0 nud permanent\n\
         route replace default via 10.77.0.253 dev eth0 table 77\n\
         rule add pref 1 ipproto tcp sport 22 lookup main\n\
         rule add pref 2 ipproto tcp sport {RESIDENT_PORT} lookup main\n\
         rule add pref 3 lookup 77\n"
    )
}
