//! Creates the genesis block of a private Ethereum chain, and the network settings of its geth nodes.

use std::{collections::BTreeMap, time::SystemTime};

use control::Node;
use kit::host_port;
use serde_json::{Value, json};

use crate::accounts::Identity;

/// The port at which nodes talk to each other.
const PEERS: u16 = 30303;
/// The chain ID, which distinguishes this chain from others.
pub(crate) const CHAIN: u32 = 4242;
/// The seconds between two blocks. Clique, the consensus protocol, supports no shorter period.
const PERIOD: u32 = 1;
/// The money that every account has at first: more than a run can spend.
const RICH: &str = "0xffffffffffffffffffff";

/// Returns the genesis block, which names the accounts that may seal (sign) blocks (EIP-225). Its timestamp is `begins`, so
/// the nodes seal no block before that time.
pub(crate) fn genesis(all: &[Identity], begins: SystemTime) -> String {
    let begins = begins.duration_since(SystemTime::UNIX_EPOCH);
    let begins = begins.unwrap_or_default().as_secs();
    let mut signers: Vec<String> = all
        .iter()
        .map(|of| of.signer.trim_start_matches("0x").to_lowercase())
        .collect();
    signers.sort_unstable();
    let accounts = all.iter().flat_map(|of| [&of.signer, &of.payer]);
    let balances: BTreeMap<&String, Value> = accounts
        .map(|account| (account, json!({ "balance": RICH })))
        .collect();
    let mut config = json!({ "chainId": CHAIN, "clique": { "period": PERIOD, "epoch": 30000 } });
    for rules in [
        "homestead",
        "eip150",
        "eip155",
        "eip158",
        "byzantium",
        "constantinople",
        "petersburg",
        "istanbul",
        "berlin",
        "london",
    ] {
        config[format!("{rules}Block")] = json!(0);
    }
    let genesis = json!({
        "config": config,
        "timestamp": format!("{begins:#x}"),
        "difficulty": "1",
        "gasLimit": "30000000",
        // The field has three parts: 32 unused bytes, then the addresses of the signers, then 65 bytes for a signature. In the
        // genesis block, the signature is all zeros.
        "extraData": format!("0x{}{}{}", "0".repeat(64), signers.concat(), "0".repeat(130)),
        "alloc": balances,
    });
    genesis.to_string()
}

/// Returns a node's configuration file, with the address at which the node listens and the list of its peers. Geth has no command
/// line options for these settings.
pub(crate) fn network(node: &Node, all: &[Identity]) -> String {
    let others = all.iter().filter(|other| other.node.name != node.name);
    let others = others.map(|other| {
        let (key, address) = (&other.peer, host_port(&other.node.address, PEERS));
        format!("\"enode://{key}@{address}?discport=0\"")
    });
    format!(
        "[Node.P2P]\nListenAddr = \"{}\"\nStaticNodes = [{}]\n",
        host_port(&node.address, PEERS),
        others.collect::<Vec<_>>().join(", ")
    )
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn identities() -> Vec<Identity> {
        let identity = |n: u8, signer: &str| Identity {
            node: Node::new(format!("n{n}"), format!("10.77.0.{n}")),
            signer: signer.to_owned(),
            payer: "0xee".to_owned(),
            peer: format!("{n}{n}"),
        };
        vec![identity(1, "0xBb"), identity(2, "0xaa")]
    }

    #[test]
    fn the_first_block_names_the_signers_in_order_and_every_account_has_money() {
        let begins = SystemTime::UNIX_EPOCH + Duration::from_secs(10);
        let genesis = genesis(&identities(), begins);
        let genesis: Value = serde_json::from_str(&genesis).unwrap();
        let extra = genesis["extraData"].as_str().unwrap();
        assert_eq!(&extra[66..70], "aabb");
        assert_eq!(genesis["alloc"].as_object().unwrap().len(), 3);
        assert_eq!(genesis["timestamp"], "0xa");
    }

    #[test]
    fn a_node_listens_at_its_own_address_and_knows_the_others() {
        let all = identities();
        assert_eq!(
            network(&all[0].node, &all),
            "[Node.P2P]\nListenAddr = \"10.77.0.1:30303\"\nStaticNodes = [\"enode://22@10.77.0.2:30303?discport=0\"]\n"
        );
    }
}
