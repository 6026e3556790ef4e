//! The tactics that need many writes.

use super::EpisodeGenerator;

/// The number of writes in a row that a follower misses. With those of the flood, that is more than a log with tiny values keeps.
const MISSED: u32 = 20;

impl EpisodeGenerator {
    pub(super) fn behind(&mut self, leader: &str) {
        let follower = self.but(leader, 1);
        let others = self.but(&follower, usize::MAX);
        self.say(&format!("flood {others}"));
        let ways = [Self::lose_leader_again, Self::bursts, Self::succession];
        let ways = &ways[..if self.must_crash { 2 } else { 3 }];
        self.pick(ways)(self, leader, &follower);
    }

    /// A follower with a slow disk loses its leader again and again, while it still has work from before. A leader that has just sent
    /// a snapshot may keep its log for a while, so the others take turns.
    fn lose_leader_again(&mut self, leader: &str, follower: &str) {
        let (others, second) = (
            self.but(follower, usize::MAX),
            self.but(&format!("{leader}+{follower}"), 1),
        );
        self.say(&format!("stall {follower}; calls {MISSED} {leader}"));
        for (turn, missed) in [MISSED, MISSED, 0].into_iter().enumerate() {
            self.say(&format!("cut {follower}; reset {follower}"));
            self.maybe(f64::from(turn == 1), &format!("lead {second}"));
            let present = self.pick(&[0.5, 1.0, 2.0]);
            self.say(&format!("calls {missed} {others}; send 16 {follower}; reset {follower}; heal; wait {present}T"));
        }
    }

    /// A follower gets what it has missed in bursts, while it has clients. It may crash on the way.
    fn bursts(&mut self, leader: &str, follower: &str) {
        self.say(&format!(
            "load; hold {follower}; reset {follower}; calls {MISSED} {leader}; reset {follower}; heal {follower} to all"
        ));
        for _ in 0..4 {
            let pieces = self.pick(&[2, 5, 20]);
            self.say(&format!("release {pieces} all to {follower}; wait 0.2T"));
        }
        let struck = self.pick(&[follower, follower, leader]);
        let crash = self.crash(struck);
        self.maybe(0.4, &format!("{crash} {struck}; start"));
        self.say("heal; wait 0.5T");
    }

    /// A follower catches up from a new leader, and gets the messages of the old one in between.
    fn succession(&mut self, leader: &str, follower: &str) {
        let rest = self.but(leader, usize::MAX);
        let next = self.but(&format!("{leader}+{follower}"), 1);
        self.say(&format!(
            "hold {leader} to {follower}; wait 0.3T; hold {leader}; elect {next} among {rest}"
        ));
        for _ in 0..8 {
            self.say(&format!("release 1 {next} to {rest}; wait 0.03T; release 1 {leader} to {follower}; wait 0.02T"));
        }
        self.say(&format!("heal {rest} and {rest}; try {rest}"));
    }

    pub(super) fn handover(&mut self, leader: &str) {
        let next_leader = self.but(leader, 1);
        let links = self.pick(&[
            format!("busiest {next_leader} to all"),
            format!("{next_leader} to {leader}"),
            format!("{leader} to {next_leader}"),
            format!("all to {leader}"),
        ]);
        self.say(&format!("load; hold {links}; lead {next_leader}"));
        // An operator's tools do not go by the pace of the servers.
        for _ in 0..3 {
            self.say("wait 0.3T; wait 300ms; read all");
        }
        self.maybe(0.5, &format!("heal; lead {leader}; wait 0.5T"));
    }

    /// The times are those of drivers and of TCP, which sends a packet for the fifth time after three seconds.
    pub(super) fn retry(&mut self, leader: &str) {
        let other = self.but(leader, 1);
        let node = self.pick(&[leader, &other]);
        self.say(&format!(
            "flood all; wait 200ms; detain {node}; wait 2s; restore; wait 1500ms"
        ));
    }
}
