//! Tests that several members of an etcd cluster can be replaced at the same time. Afterwards, the cluster must list the new
//! members.

use std::time::Instant;

use etcd::Etcd;

use crate::faults::{
    nodes::{World, apart},
    root,
};

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_minority_of_five_members_leaves_and_comes_back() {
    let _alone = root::alone(&["etcd"]);
    apart(a_minority_of_five_members_leaves_and_comes_back_in_a_lab);
}

fn a_minority_of_five_members_leaves_and_comes_back_in_a_lab() {
    let world = World::of("members", 5, "membership: { at: minority }", Etcd::new);
    let ctl = |node: usize, words: &str| {
        let end = format!("http://10.77.0.{node}:2379");
        let ask = format!("ETCDCTL_API=3 etcdctl --endpoints={end} {words} 2>&1; exit 0");
        world.on("n1", &ask)
    };
    // Returns the longest list of members that any member gives. Each line has the id and the name of a member.
    let members = || {
        let lists = (1..=5).map(|node| ctl(node, "member list | cut -d, -f1,3 | sort"));
        lists.max_by_key(|list| list.lines().count())
    };
    let first = members().expect("five members were queried");
    assert_eq!(first.lines().count(), 5, "{first}");
    world.inject(0);
    let began = Instant::now();
    world.heal(0);
    println!("two members came back within {:?}", began.elapsed());
    world.healthy();
    let again = members().expect("five members were queried");
    assert_eq!(again.lines().count(), 5, "{again}");
    let stayed = first.lines().filter(|line| again.contains(line)).count();
    assert_eq!(stayed, 3, "two members must be new: {first}\n{again}");
    assert_eq!(ctl(1, "put k everywhere"), "OK");
    for node in 1..=5 {
        assert_eq!(ctl(node, "get k --print-value-only"), "everywhere");
    }
    world.lab.down().expect("the lab shuts down");
}
