//! Asks a host about its network.

use std::{collections::BTreeSet, net::IpAddr};

use control::{Command, Error, Remote};

/// Not every host has `ip`. The command must not run as root, because sudo removes `SSH_CONNECTION`.
const ASK: &str = r#"
echo "stack $(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/net)"
echo "login ${SSH_CONNECTION-}"
grep -B 1 '/32 host LOCAL' /proc/net/fib_trie; cat /proc/net/if_inet6"#;

/// What a host says about its network.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostNetwork {
    /// The boot of the kernel, and the network namespace.
    stack: String,
    /// Its addresses, except those of loopback and those that are valid only on one link.
    pub addresses: BTreeSet<IpAddr>,
    /// The address from which it sees schism's login come. That may be a jump host.
    pub login_from: Option<IpAddr>,
    /// The address at which that login arrives.
    pub login_at: Option<IpAddr>,
    /// The port at which it arrives.
    pub login_port: Option<u16>,
}

impl HostNetwork {
    /// Asks a host.
    pub fn of(remote: &dyn Remote) -> Result<Self, Error> {
        let ask = Command::script::<&str>(ASK, []).idempotent();
        Ok(Self::parse(&remote.exec(&ask)?.text()))
    }

    /// Reads a host's answer.
    pub fn parse(text: &str) -> Self {
        let after = |word| text.lines().find_map(|line| line.strip_prefix(word));
        let login = |field| {
            let ip: IpAddr = after("login ")?.split(' ').nth(field)?.parse().ok()?;
            Some(ip.to_canonical())
        };
        let address = |line: &str| match line.trim().strip_prefix("|-- ") {
            Some(four) => four.parse().ok(),
            None => {
                let six = line.split(' ').next().filter(|hex| hex.len() == 32)?;
                Some(u128::from_str_radix(six, 16).ok()?.to_be_bytes().into())
            }
        };
        let is_local = |ip: &IpAddr| match ip {
            IpAddr::V4(ip) => ip.is_link_local(),
            IpAddr::V6(ip) => ip.is_unicast_link_local(),
        };
        let all = text.lines().filter_map(address);
        Self {
            stack: after("stack ").unwrap_or_default().to_owned(),
            addresses: all.filter(|ip| is_usable(ip) && !is_local(ip)).collect(),
            login_from: login(0),
            login_at: login(2),
            login_port: after("login ").and_then(|it| it.split(' ').nth(3)?.parse().ok()),
        }
    }

    /// Returns whether both answers are from one host.
    pub fn is_same(&self, other: &Self) -> bool {
        self.stack == other.stack && self.addresses == other.addresses
    }
}

pub(super) fn is_usable(ip: &IpAddr) -> bool {
    !ip.is_loopback() && !ip.is_unspecified()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_has_the_addresses_of_all_its_cards_except_local_ones() {
        let said = "login ::ffff:10.77.1.9 40022 10.77.1.11 22\n     \
                    |-- 10.77.1.11\n        /32 host LOCAL\n--\n     |-- 127.0.0.1\n        /32 host LOCAL\n\
                    fd770001000000000000000000000011 03 40 00 80     eth1\n\
                    fe80000000000000505400fffe770101 03 40 20 80     eth1\n\
                    00000000000000000000000000000001 01 80 10 80       lo\n";
        let meant = ["10.77.1.11", "fd77:1::11"].map(|it| it.parse().unwrap());
        let host = HostNetwork::parse(said);
        assert_eq!(host.addresses, meant.into());
        assert_eq!(host.login_from, "10.77.1.9".parse().ok());
        assert_eq!(host.login_at, Some(meant[0]));
    }
}
