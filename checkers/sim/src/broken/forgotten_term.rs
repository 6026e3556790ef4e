//! A simulated leader election with a bug: a node writes its term to the disk only now and then. After a crash, the node can go
//! back to an earlier term.

use crate::services::election::Rules;

/// Election rules under which a node writes only every fourth term to the disk.
pub(crate) struct EveryFourth;

impl Rules for EveryFourth {
    fn remembers_term(&self, term: i64) -> i64 {
        term - term % 4
    }
}
