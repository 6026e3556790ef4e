//! The entry point of `schism run ethereum`: declares the target's options and the workloads that it serves.

use std::sync::Arc;

use control::Node;
use kit::Service;
use workloads::{Counters, Sets};

use crate::{Accounts, Ethereum, Gcmode, Options, chain::Blocks, client::Clients};

/// The target `ethereum`.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    type Options = Options;
    const NAME: &'static str = "ethereum";
    const ABOUT: &'static str =
        "Ethereum: a private chain of geth nodes that all seal blocks, over SSH";

    const DEFAULTS: &'static [(&'static str, &'static str)] = &[("workload", "set")];

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "confirmations",
            "how many blocks must follow the block of a payment before the payment counts",
        ),
        (
            "accounts",
            "own (each node pays from its own account) or shared (all pay from the same one)",
        ),
        (
            "gcmode",
            "what a node writes to its disk for each block: archive (the block and all balances) or full (geth's default)",
        ),
        (
            "binaries",
            "the directory with geth; without it, schism builds geth with Go",
        ),
    ];

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        let confirmations = usize::from(options.confirmations);
        let ethereum = Ethereum::new(nodes, &options)?;
        let clients = Clients {
            access: Arc::clone(&ethereum.access),
            confirmations,
            known: Blocks::default(),
        };
        let set = clients.clone();
        let service = Service::new(ethereum)
            .serves::<Sets, _, _>(move |node| set.clone().open(node))
            .serves::<Counters, _, _>(move |node| clients.clone().open(node))
            // Counters are only eventually consistent, because a new block needs a moment to reach the other nodes.
            .promising::<Counters>("eventual")
            .with_caveat(format!(
                "payments count after {confirmations} confirmations, but clique has no finality: after a partition, nodes can \
                 replace the last blocks of their chains"
            ));
        Ok(match options.gcmode {
            Gcmode::Archive => service,
            Gcmode::Full => service.with_caveat(
                "gcmode is `full`, geth's default: killed nodes go back to an old block, and if all are killed at once, \
                 payments can be lost",
            ),
        })
    }

    fn variant(options: &Options) -> Option<String> {
        let usual = Options::default().confirmations;
        let words = [
            (options.accounts == Accounts::Shared).then(|| "shared".to_owned()),
            (options.confirmations != usual).then(|| format!("after-{}", options.confirmations)),
            (options.gcmode == Gcmode::Full).then(|| "full".to_owned()),
        ];
        let words: Vec<String> = words.into_iter().flatten().collect();
        (!words.is_empty()).then(|| words.join("-"))
    }
}

#[cfg(test)]
mod tests {
    use kit::Product as _;

    use super::*;

    #[test]
    fn the_variant_names_the_options_that_affect_guarantees() {
        let options = Options {
            accounts: Accounts::Shared,
            confirmations: 0,
            ..Options::default()
        };
        assert_eq!(
            Product::variant(&options).as_deref(),
            Some("shared-after-0")
        );
        assert_eq!(Product::variant(&Options::default()), None);
    }
}
