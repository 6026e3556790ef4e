//! The set workload on Ethereum. Each element is stored in the data field of a payment. The set consists of the confirmed
//! payments on the blockchain. A payment is confirmed when enough other blocks follow its block.

use kit::{CallError, Key, Set};

use crate::{EthereumClient, errors::of_read};

/// The account that gets the payments.
const SHOP: &str = "0x5c4150000000000000000000000000000000c0de";

impl Set for EthereumClient {
    const LACKS: &'static [&'static str] = &["keys"];

    async fn add(&mut self, _: &Key, element: i64) -> Result<(), CallError> {
        self.pay(SHOP, 1, &data(element)).await
    }

    async fn elements(&mut self, _: &Key) -> Result<Vec<i64>, CallError> {
        self.follow().await?;
        let payments = self.chain.stored(&self.node, self.confirmations).await;
        let payments = payments.map_err(|e| of_read(&e))?;
        let elements = payments.iter().map(|payment| {
            let garbage = || {
                format!(
                    "the payment {} has the data {:.100}",
                    payment.hash, payment.input
                )
            };
            element(&payment.input).ok_or_else(|| CallError::corrupt(garbage()))
        });
        elements.collect()
    }
}

/// Returns the data of the payment for an element.
fn data(element: i64) -> String {
    format!("{element:#018x}")
}

/// Returns the element in the data of a payment.
fn element(data: &str) -> Option<i64> {
    let digits = data
        .strip_prefix("0x")
        .filter(|digits| digits.len() == 16)?;
    u64::from_str_radix(digits, 16).ok().map(u64::cast_signed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_element_is_the_data_of_a_payment() {
        assert_eq!(data(31), "0x000000000000001f");
        for n in [0, 1, -1, i64::MAX, i64::MIN] {
            assert_eq!(element(&data(n)), Some(n));
        }
        assert_eq!(element("0x"), None);
    }
}
