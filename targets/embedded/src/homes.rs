//! Finds the *homes* of a key: the nodes that should store it. Every node calculates the homes from the same hashes, so no node
//! needs a list of the keys (D. Thaler and C. Ravishankar, "Using name-based mappings to increase hit rates", 1998).

use std::{
    cmp::Reverse,
    hash::{DefaultHasher, Hash, Hasher},
};

/// A node that receives the calls on a key: a home, or a substitute for a home.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) node: usize,
    /// The unreachable home that this node replaces, if any.
    pub(crate) instead_of: Option<usize>,
}

impl Place {
    /// Returns the place for a node that replaces no other node.
    pub(crate) fn own(node: usize) -> Self {
        let instead_of = None;
        Self { node, instead_of }
    }
}

/// Returns all nodes in the key's order of preference: the node with the highest hash of node and key comes first.
pub(crate) fn preferred(key: &(impl Hash + ?Sized), nodes: usize) -> Vec<usize> {
    let weight = |node: &usize| {
        let mut hasher = DefaultHasher::new();
        (node, key).hash(&mut hasher);
        Reverse(hasher.finish())
    };
    let mut order: Vec<usize> = (0..nodes).collect();
    order.sort_by_cached_key(weight);
    order
}

/// Returns the nodes that receive a call on a key. `homes` is the number of homes, which are the first nodes in the key's order
/// of preference. If a home does not answer, it is replaced by the next unused node that does answer. If there is no such node,
/// the home stays in the result.
pub(crate) fn places(
    key: &str,
    nodes: usize,
    homes: usize,
    answers: impl Fn(usize) -> bool,
) -> Vec<Place> {
    let order = preferred(key, nodes);
    let (homes, others) = order.split_at(homes.min(nodes));
    let mut others = others.iter().copied().filter(|node| answers(*node));
    let place = |home: &usize| match answers(*home) {
        true => Place::own(*home),
        false => others.next().map_or(Place::own(*home), |node| Place {
            node,
            instead_of: Some(*home),
        }),
    };
    homes.iter().map(place).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_spread_evenly_over_the_nodes() {
        let mut keys = [0; 5];
        for key in 0..1000 {
            let order = preferred(&format!("{key}"), 5);
            keys[order[0]] += 1;
            let mut all = order;
            all.sort_unstable();
            assert_eq!(all, [0, 1, 2, 3, 4]);
        }
        assert!(keys.iter().all(|n| (150..250).contains(n)), "{keys:?}");
    }

    #[test]
    fn the_next_nodes_replace_homes_that_do_not_answer() {
        let order = preferred("x", 5);
        let [a, b, c, d, e] = order[..] else {
            panic!("{order:?}");
        };
        let without = |gone: &[usize]| places("x", 5, 3, |node| !gone.contains(&node));
        let instead = |node, of| Place {
            node,
            instead_of: Some(of),
        };
        assert_eq!(without(&[]), [a, b, c].map(Place::own));
        assert_eq!(without(&[d]), [a, b, c].map(Place::own));
        assert_eq!(without(&[b]), [Place::own(a), instead(d, b), Place::own(c)]);
        assert_eq!(
            without(&[a, b, d]),
            [instead(e, a), Place::own(b), Place::own(c)]
        );
        let strict = places("x", 5, 5, |node| node == a);
        assert_eq!(strict, [a, b, c, d, e].map(Place::own));
    }
}
