//! Tests sets on a real etcd cluster.

use kit::{Key, Set};
use workloads::Sets;

use crate::members::{client, on_etcd};

#[test]
#[ignore = "needs etcd"]
fn a_set_has_the_elements_that_were_added_to_it_and_no_others() {
    on_etcd(async |members| {
        let mut one = client::<Sets>(members, 0).await;
        let mut other = client::<Sets>(members, 1).await;
        for element in [3, -1, 12, 3] {
            one.add(&Key::Int(1), element).await.unwrap();
        }
        other.add(&Key::Int(12), 5).await.unwrap();
        let mut elements = other.elements(&Key::Int(1)).await.unwrap();
        elements.sort_unstable();
        assert_eq!(elements, [-1, 3, 12]);
        assert!(one.elements(&Key::Int(2)).await.unwrap().is_empty());
    });
}
