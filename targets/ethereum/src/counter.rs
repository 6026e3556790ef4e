//! The counter workload on Ethereum. Each counter is an account, and its value is the account's balance at the newest block
//! that has enough confirmations.

use std::sync::atomic::Ordering;

use kit::{CallError, Counter, Key};
use serde_json::json;

use crate::{
    EthereumClient,
    errors::{NEGATIVE, of_read},
};

impl Counter for EthereumClient {
    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, CallError> {
        if amount < 0 {
            return Err(CallError::unsent(
                NEGATIVE.name,
                "a payment cannot be negative",
            ));
        }
        // Two payments with the same account, nonce and amount would be one and the same transaction, and both callers would
        // see it confirmed. A serial number in the data keeps them apart.
        let serial = self.serials.fetch_add(1, Ordering::Relaxed);
        self.pay(&account(counter), amount, &format!("{serial:#018x}"))
            .await
            .map(|()| None)
    }

    async fn sum(&mut self, counter: &Key) -> Result<i64, CallError> {
        self.follow().await?;
        let Some(block) = self.chain.confirmed(self.confirmations).last() else {
            return Ok(0);
        };
        let asked = json!([account(counter), { "blockHash": block.hash }]);
        let balance = self.node.number("eth_getBalance", asked).await;
        let balance = balance.map_err(|e| of_read(&e))?;
        i64::try_from(balance).map_err(|_| {
            CallError::corrupt(format!(
                "the account of the counter {counter} has the balance {balance}"
            ))
        })
    }
}

/// Returns the address of a counter's account. The address contains the counter's name in hexadecimal.
fn account(counter: &Key) -> String {
    let name = counter.to_string();
    let digits: String = name.bytes().map(|byte| format!("{byte:02x}")).collect();
    format!("0xc0de{digits:0<36}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_counter_has_an_account_of_its_own() {
        let one = account(&Key::Int(1));
        assert_eq!(one, "0xc0de310000000000000000000000000000000000");
        assert_ne!(one, account(&Key::Int(10)));
        assert_eq!(account(&Key::Int(i64::from(u32::MAX))).len(), one.len());
    }
}
