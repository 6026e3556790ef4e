//! The members of the cluster that a node knows by gossip, and the rumours about them. A rumour says that a member is alive, is
//! suspected or has failed.
//!
//! Each member has an *incarnation*, a number that only the member itself increases. If a member hears that it is suspected, or
//! that it has failed, it starts its next incarnation, and so contradicts the rumour. If two rumours about a member conflict,
//! the later incarnation wins. Within one incarnation, the worse state wins. So all nodes come to the same result, in whatever
//! order they hear the rumours.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The state of a member, from the best to the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Health {
    Alive,
    /// The member did not answer. It still counts as alive, and has some time to contradict the rumour.
    Suspected,
    /// The member did not contradict the suspicion in time.
    Failed,
}

/// A rumour about a member. Rumours are ordered by incarnation and then by health, and a greater rumour replaces a smaller one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Rumour {
    incarnation: u64,
    pub(super) health: Health,
}

/// One node's view of the cluster: for each known member, the latest rumour that the node has heard. The key is the member's
/// position in the cluster's list of nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Members(BTreeMap<usize, Rumour>);

impl Members {
    /// Adds these members and marks them as alive. Members that are already known stay unchanged.
    pub(super) fn with(mut self, members: impl IntoIterator<Item = usize>) -> Self {
        for member in members {
            self.0.entry(member).or_insert(Rumour {
                incarnation: 0,
                health: Health::Alive,
            });
        }
        self
    }

    /// Merges in the rumours that another node knows. If a rumour says that this node (`me`) is suspected or has failed, this
    /// node contradicts the rumour by starting its next incarnation.
    pub(super) fn hear(&mut self, others: &Self, me: usize) {
        for (member, rumour) in &others.0 {
            let known = self.0.entry(*member).or_insert(*rumour);
            *known = (*known).max(*rumour);
        }
        if let Some(own) = self.0.get_mut(&me)
            && own.health != Health::Alive
        {
            own.incarnation += 1;
            own.health = Health::Alive;
        }
    }

    /// Suspects a member that did not answer.
    pub(super) fn suspect(&mut self, member: usize) {
        if let Some(known) = self.0.get_mut(&member) {
            known.health = known.health.max(Health::Suspected);
        }
    }

    /// Marks a suspected member as failed, unless a newer rumour has replaced the suspicion.
    pub(super) fn give_up(&mut self, member: usize, suspicion: Rumour) {
        if let Some(known) = self.0.get_mut(&member)
            && *known == suspicion
        {
            known.health = Health::Failed;
        }
    }

    /// Returns all members, each with the latest rumour about it.
    pub(super) fn all(&self) -> impl Iterator<Item = (usize, Rumour)> + '_ {
        self.0.iter().map(|(member, rumour)| (*member, *rumour))
    }

    /// Returns the members that have not failed, in the order of their positions.
    pub(super) fn alive(&self) -> impl Iterator<Item = usize> + '_ {
        let alive = self
            .all()
            .filter(|(_, rumour)| rumour.health != Health::Failed);
        alive.map(|(member, _)| member)
    }

    /// Returns the members whose health differs from that in `before`.
    pub(super) fn changed_since(&self, before: &Self) -> Vec<(usize, Health)> {
        let was = |member: &usize| before.0.get(member).map(|rumour| rumour.health);
        let changed = self.0.iter();
        let changed = changed.filter(|(member, rumour)| was(member) != Some(rumour.health));
        changed
            .map(|(member, rumour)| (*member, rumour.health))
            .collect()
    }

    /// Returns the election term. This number never decreases, and it grows whenever the node hears that a member joined, failed or
    /// returned. A node's leader is the member with the lowest position among those that have not failed. Two nodes can name
    /// different leaders in the same term only if each node has heard a rumour that the other has missed.
    pub(super) fn term(&self) -> i64 {
        let changes = self.all().map(|(_, rumour)| {
            1 + 2 * rumour.incarnation + u64::from(rumour.health == Health::Failed)
        });
        i64::try_from(changes.sum::<u64>()).unwrap_or(i64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn five() -> Members {
        Members::default().with(0..5)
    }

    /// Marks `member` as failed in the view of one node.
    fn lose(members: &mut Members, member: usize) {
        members.suspect(member);
        let suspicion = members.0[&member];
        members.give_up(member, suspicion);
    }

    #[test]
    fn a_suspected_member_contradicts_and_stays() {
        let (mut one, mut other) = (five(), five());
        one.suspect(3);
        let suspicion = one.0[&3];
        assert_eq!(
            one.alive().count(),
            5,
            "a suspected member still counts as alive"
        );
        other.hear(&one, 3);
        one.hear(&other, 0);
        assert_eq!(one, other);
        one.give_up(3, suspicion);
        assert_eq!(one, other, "the suspicion is out of date");
    }

    #[test]
    fn a_member_that_failed_returns_in_a_later_term() {
        let mut members = five();
        let mut terms = vec![members.term()];
        lose(&mut members, 0);
        assert_eq!(members.alive().next(), Some(1));
        terms.push(members.term());
        let mut back = five();
        back.hear(&members, 0);
        members.hear(&back, 1);
        assert_eq!(members.alive().next(), Some(0));
        terms.push(members.term());
        assert!(terms.is_sorted_by(|a, b| a < b), "{terms:?}");
    }

    #[test]
    fn two_leaders_in_one_term_require_each_node_to_have_missed_a_rumour() {
        // Build every possible view of a cluster with three members, for the incarnations 0 and 1.
        let heard = |member: usize| {
            let mut all = vec![Members::default()];
            for incarnation in 0..2 {
                for health in [Health::Alive, Health::Suspected, Health::Failed] {
                    let rumour = Rumour {
                        incarnation,
                        health,
                    };
                    all.push(Members(BTreeMap::from([(member, rumour)])));
                }
            }
            all
        };
        let mut views = vec![Members::default()];
        for member in 0..3 {
            let each = views.iter().flat_map(|view| {
                heard(member).into_iter().map(|more| {
                    let mut view = view.clone();
                    view.hear(&more, usize::MAX);
                    view
                })
            });
            views = each.collect();
        }
        let mut split = 0;
        for one in &views {
            for other in &views {
                if one.term() != other.term() || one.alive().next() == other.alive().next() {
                    continue;
                }
                let mut both = one.clone();
                both.hear(other, usize::MAX);
                assert!(both != *one && both != *other, "{one:?} {other:?}");
                split += 1;
            }
        }
        assert!(split > 0);
    }
}
