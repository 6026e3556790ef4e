//! Keeps concurrent writes to a key side by side: a write replaces only the values that its writer has read. If several clients
//! write a key at the same time, the store cannot know which value is right. It keeps all of them as *siblings*. A read returns
//! all siblings, together with a *context* that says which writes the reader has now seen. When the reader writes a merged value
//! with this context, the new value replaces exactly these writes.
//!
//! The store counts the writes that each node receives. A context is a version vector: it says how many of each node's writes the
//! client has seen. Storing only a version vector with each value would not be enough. If two clients wrote through the same
//! node, the second value would get a higher count than the first. The second value would then replace the first, even if its
//! writer had never seen the first. So each value also has its own sequence number among the writes of its node.
//!
//! These are *dotted version vectors* (N. Preguiça, C. Baquero, P. S. Almeida, V. Fonte, R. Gonçalves, "Efficient causality
//! tracking in distributed storage systems with dotted version vectors", PODC 2012). This file has their compact form, the *DVVSet*,
//! in which all siblings of a key share one vector.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{replica::Merge, value::Value};

/// The writes that a client has seen, as a count for each node. A count of 3 stands for the first three writes of that node.
pub(crate) type Context = BTreeMap<usize, u64>;

/// The result of a read.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Found {
    pub(crate) values: Vec<Value>,
    pub(crate) context: Context,
}

/// The siblings of one key, by the node that received them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Siblings(BTreeMap<usize, Written>);

/// The writes of a key that one node received, in their order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Written {
    /// How many writes, counted from the first one, have been replaced by later writes.
    replaced: u64,
    /// The values of the remaining writes, which have not been replaced.
    values: Vec<Value>,
}

impl Written {
    fn count(&self) -> u64 {
        self.replaced.saturating_add(self.values.len() as u64)
    }

    /// Merges `other` into `self`, keeping only the values that neither side has replaced.
    fn merge(&mut self, other: &Self) {
        let replaced = self.replaced.max(other.replaced);
        let longer = match other.count() > self.count() {
            true => other,
            false => &*self,
        };
        let gone = usize::try_from(replaced - longer.replaced).unwrap_or(usize::MAX);
        let values = longer.values.iter().skip(gone).cloned().collect();
        *self = Self { replaced, values };
    }
}

impl Siblings {
    /// Returns all siblings and their context.
    pub(crate) fn read(&self) -> Found {
        let values = self.0.values().flat_map(|written| &written.values);
        let counts = self
            .0
            .iter()
            .map(|(node, written)| (*node, written.count()));
        Found {
            values: values.cloned().collect(),
            context: counts.collect(),
        }
    }

    /// Adds a value that `node` received from a client. Removes the writes in `known`, which that client has seen. A node must
    /// never forget the writes that it received. Otherwise it would give two different writes the same number, and other nodes
    /// would lose one of the two.
    pub(crate) fn write(&mut self, node: usize, value: Value, known: &Context) {
        let known = known.iter().map(|(node, count)| {
            let written = Written {
                replaced: *count,
                values: Vec::new(),
            };
            (*node, written)
        });
        self.merge(&Self(known.collect()));
        self.0.entry(node).or_default().values.push(value);
    }
}

impl Merge for Siblings {
    fn merge(&mut self, other: &Self) {
        for (node, written) in &other.0 {
            self.0.entry(*node).or_default().merge(written);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn merged(a: &Siblings, b: &Siblings) -> Siblings {
        let mut all = a.clone();
        all.merge(b);
        all
    }

    fn numbers(siblings: &Siblings) -> Vec<i64> {
        let number = |value: &Value| match value {
            Value::Number(n) => *n,
            Value::List(list) => panic!("{list:?}"),
        };
        siblings.read().values.iter().map(number).collect()
    }

    #[test]
    fn a_write_replaces_only_what_its_client_has_read() {
        let mut at_0 = Siblings::default();
        // Two clients with empty contexts write through the same node.
        at_0.write(0, Value::Number(1), &Context::new());
        let first = at_0.read().context;
        at_0.write(0, Value::Number(2), &Context::new());
        assert_eq!(numbers(&at_0), [1, 2]);

        let mut at_1 = at_0.clone();
        at_1.write(1, Value::Number(3), &first);
        assert_eq!(numbers(&at_1), [2, 3]);
        let both = at_0.read().context;
        at_0.write(0, Value::Number(4), &both);
        assert_eq!(numbers(&at_0), [4]);
        assert_eq!(numbers(&merged(&at_0, &at_1)), [4, 3]);
    }

    /// A model in which two clients add elements to a set through three nodes, as `clients/joining.rs` does.
    #[derive(Clone, Default)]
    struct World {
        nodes: [Siblings; 3],
        clients: [(BTreeSet<i64>, Context); 2],
        added: i64,
    }

    fn elements(siblings: &Siblings) -> BTreeSet<i64> {
        let lists = siblings.read().values.into_iter().map(|value| match value {
            Value::List(list) => list,
            Value::Number(n) => vec![n],
        });
        lists.flatten().collect()
    }

    impl World {
        /// Lets a client add an element to the set that it last read, write the set through `node`, and read it back.
        fn add(&self, client: usize, node: usize) -> Self {
            let mut next = self.clone();
            next.added += 1;
            let (mut set, known) = next.clients[client].clone();
            set.insert(next.added);
            let set = Value::List(set.into_iter().collect());
            let there = &mut next.nodes[node];
            there.write(node, set, &known);
            next.clients[client] = (elements(there), there.read().context);
            next
        }

        /// Merges the data of node `node + 1` (modulo 3) into `node`.
        fn hear(&self, node: usize) -> Self {
            let mut next = self.clone();
            next.nodes[node].merge(&self.nodes[(node + 1) % 3]);
            next
        }

        fn check(&self) {
            let [a, b, c] = &self.nodes;
            let (ab, bc) = (merged(a, b), merged(b, c));
            let all = merged(&ab, c);
            let expected: BTreeSet<i64> = (1..=self.added).collect();
            assert_eq!(elements(&all), expected, "nothing is lost");
            assert_eq!(all, merged(a, &bc), "associative");
            assert_eq!(ab, merged(b, a), "commutative");
            assert_eq!(merged(&all, a), all, "idempotent");
        }

        /// Checks this state, and every state that can be reached from it in at most `steps` steps.
        fn check_all(&self, steps: usize) {
            self.check();
            if steps == 0 {
                return;
            }
            for node in 0..3 {
                self.hear(node).check_all(steps - 1);
                for client in 0..2 {
                    self.add(client, node).check_all(steps - 1);
                }
            }
        }
    }

    #[test]
    fn concurrent_additions_are_never_lost_and_the_order_of_merges_does_not_matter() {
        // All clients and nodes are alike, so it does not matter who begins.
        World::default().add(0, 0).check_all(4);
    }
}
