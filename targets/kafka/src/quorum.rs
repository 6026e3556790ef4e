//! Asks a controller whether it leads the others. The driver talks only to brokers, so this file sends its own request.

use kit::Node;

use crate::{
    configuration::CONTROLLERS,
    replica::{connect, exchange, take},
};

/// DescribeQuorum in version 0, without a client ID, for partition 0 of the metadata log.
const DESCRIBE: &[u8] = b"\0\x37\0\0\0\0\0\0\xff\xff\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0";

/// What a controller says of itself.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// It is the active controller. The voters with these IDs lack committed records.
    Leads(Vec<i32>),
    Follows,
}

/// Returns `None` if the controller does not answer.
pub(crate) fn ask(node: &Node) -> Option<Standing> {
    read(&exchange(&mut connect(node, CONTROLLERS)?, DESCRIBE)?)
}

fn read(mut answer: &[u8]) -> Option<Standing> {
    let rest = &mut answer;
    // Skip the header, an error that leaves no topic, the topic's name, and the partition's number.
    take::<32>(rest)?;
    if i16::from_be_bytes(take(rest)?) != 0 {
        return Some(Standing::Follows);
    }
    // Skip the leader's ID and epoch.
    take::<8>(rest)?;
    let committed = i64::from_be_bytes(take(rest)?);
    let mut behind = Vec::new();
    for _ in 1..u8::from_be_bytes(take(rest)?) {
        let id = i32::from_be_bytes(take(rest)?);
        // An offset that is not known yet is -1.
        if i64::from_be_bytes(take(rest)?) < committed.max(0) {
            behind.push(id);
        }
        take::<1>(rest)?;
    }
    Some(Standing::Leads(behind))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_leader_names_the_voters_that_lag() {
        let voter = |id: i32, end: i64| [&id.to_be_bytes()[..], &end.to_be_bytes(), &[0]].concat();
        let answer = |error| {
            [
                &[0; 33][..],
                &[error],
                &[0; 15],
                &[7, 4],
                &voter(4, 8),
                &voter(5, 6),
                &voter(6, 7),
            ]
            .concat()
        };
        assert_eq!(read(&answer(0)), Some(Standing::Leads(vec![5])));
        assert_eq!(read(&answer(6)), Some(Standing::Follows));
        assert_eq!(read(&answer(0)[..60]), None);
    }
}
