//! The neighbours that the workload `broadcast` suggests to each node. The shapes and their names are Maelstrom's.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The shape in which nodes are neighbours. A node may ignore it and talk to any other node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Topology {
    /// A square grid, filled row by row.
    #[default]
    Grid,
    /// A line.
    Line,
    /// A tree in which each node has up to two children, filled level by level.
    #[serde(alias = "tree")]
    Tree2,
    /// A tree in which each node has up to three children.
    Tree3,
    /// A tree in which each node has up to four children.
    Tree4,
    /// Every node is a neighbour of every other node.
    Total,
}

impl Topology {
    /// Returns the field `topology` of the request `topology`: the neighbours of each node.
    pub(crate) fn of(self, nodes: &[String]) -> Value {
        let neighbours = |at: usize| {
            let places = self.around(at, nodes.len()).into_iter();
            Value::from_iter(places.filter_map(|at| nodes.get(at)).cloned())
        };
        let all = nodes.iter().enumerate();
        all.map(|(at, node)| (node.clone(), neighbours(at)))
            .collect()
    }

    /// Returns the places around the node at `at`. Some may lie beyond the last of the `count` nodes.
    fn around(self, at: usize, count: usize) -> Vec<usize> {
        let tree = |children: usize| -> Vec<usize> {
            let parent = at.checked_sub(1).map(|before| before / children);
            let below = (1..=children).map(|child| at * children + child);
            parent.into_iter().chain(below).collect()
        };
        match self {
            Self::Grid => {
                let side = (1..).find(|side| side * side >= count).unwrap_or(1);
                let column = at % side;
                let places = [
                    at.checked_sub(side),
                    (column > 0).then(|| at - 1),
                    (column + 1 < side).then(|| at + 1),
                    Some(at + side),
                ];
                places.into_iter().flatten().collect()
            }
            Self::Line => tree(1),
            Self::Tree2 => tree(2),
            Self::Tree3 => tree(3),
            Self::Tree4 => tree(4),
            Self::Total => (0..count).filter(|other| *other != at).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Topology::*, *};

    fn nodes(count: usize) -> Vec<String> {
        (0..count).map(|n| format!("n{n}")).collect()
    }

    #[test]
    fn every_shape_is_connected_and_symmetric() {
        for shape in [Grid, Line, Tree2, Tree3, Tree4, Total] {
            for count in 1..=26 {
                let all = shape.of(&nodes(count));
                let mut reached = vec!["n0".to_owned()];
                let mut at = 0;
                while let Some(node) = reached.get(at).cloned() {
                    for next in all[&node].as_array().expect("neighbours") {
                        let next = next.as_str().expect("a name").to_owned();
                        let back = all[&next].as_array().expect("neighbours");
                        assert!(next != node && back.iter().any(|b| *b == node), "{all}");
                        if !reached.contains(&next) {
                            reached.push(next);
                        }
                    }
                    at += 1;
                }
                assert_eq!(reached.len(), count, "{all}");
            }
        }
    }

    #[test]
    fn each_shape_has_its_own_neighbours() {
        let second = |shape: Topology| shape.of(&nodes(9))["n1"].clone();
        assert_eq!(second(Grid), json!(["n0", "n2", "n4"]));
        assert_eq!(second(Line), json!(["n0", "n2"]));
        assert_eq!(second(Tree2), json!(["n0", "n3", "n4"]));
        assert_eq!(second(Tree3), json!(["n0", "n4", "n5", "n6"]));
        assert_eq!(second(Tree4), json!(["n0", "n5", "n6", "n7", "n8"]));
        assert_eq!(second(Total).as_array().map(Vec::len), Some(8));
    }
}
