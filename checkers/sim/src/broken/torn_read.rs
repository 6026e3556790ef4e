//! A simulated bank with a bug: it reads the accounts one at a time while transfers are running, so a read can see half of a
//! transfer.

use crate::services::bank::Rules;

/// The rules of a bank that reads account by account.
pub(crate) struct AccountByAccount;

impl Rules for AccountByAccount {
    fn reads_at_once(&self) -> bool {
        false
    }
}
