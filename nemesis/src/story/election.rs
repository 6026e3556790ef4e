//! Finds the leader, and stops a new one before it has sent anything.

use std::{
    sync::{Arc, mpsc},
    time::{Duration, Instant},
};

use super::{
    interpreter::{FAILOVER, POLL_INTERVAL, StoryInterpreter},
    network::between,
};
use crate::switch::Rule;

/// The number of failover times for which an election is awaited.
const ELECTION_FAILOVERS: u32 = 4;

impl StoryInterpreter<'_> {
    /// Asks which nodes in focus claim to lead. The answer may take long, because a node is paused or has no majority.
    fn ask(&self) -> Option<mpsc::Receiver<Vec<usize>>> {
        let (cluster, system) = self.injector.cluster_and_system();
        system.primaries()?;
        let (cluster, system, (tell, told)) =
            (cluster.clone(), Arc::clone(system), mpsc::channel());
        let focus = self.focus.clone();
        self.injector.aside(move || {
            let said = system
                .primaries()
                .and_then(|it| it.primaries(&cluster).ok());
            let place =
                |node: &control::Node| cluster.nodes().iter().position(|it| it.name == node.name);
            let _ = tell.send(
                said.iter()
                    .flatten()
                    .filter_map(place)
                    .filter(|at| focus.contains(at))
                    .collect(),
            );
        });
        Some(told)
    }

    /// Finds the leader among these nodes, if the system names one.
    pub(super) fn find_leader(&mut self, among: &[usize]) -> Option<usize> {
        let until = Instant::now() + self.failover() * ELECTION_FAILOVERS;
        while let Some(told) = self.ask().filter(|_| self.goes_on(until)) {
            let mut said = told
                .recv_timeout(self.failover() * ELECTION_FAILOVERS)
                .unwrap_or_default();
            said.retain(|at| among.contains(at));
            // Of several, the last one that was known has probably been replaced.
            let rank = |at: &&usize| (Some(**at) == self.leader, self.claims.contains(at));
            if let Some(&leader) = said.iter().min_by_key(rank) {
                let is_news = self.is_news(leader, &said);
                (self.known, self.claims) = (said.clone(), said);
                return Some(self.set_leader(leader, is_news));
            }
            self.sleep(self.failover() / 10);
        }
        None
    }

    /// Returns false if `leader` is only one of several, as in a system with shards, and has led before.
    fn is_news(&self, leader: usize, said: &[usize]) -> bool {
        said.len() == 1 || !self.claims.contains(&leader)
    }

    /// Returns the time of a failover that `began` then, now that a write to one of `nodes` has succeeded. A write that succeeds at once
    /// has gone to the old leader, and with several leaders any write may have gone to another shard. Then this waits up to `within` for the system to name a successor.
    pub fn time_of_failover(&self, nodes: &[usize], began: Instant, within: Duration) -> Duration {
        let written = began.elapsed();
        let is_new_leader = |at: &usize| nodes.contains(at) && !self.claims.contains(at);
        while (written < FAILOVER.1 || self.claims.len() > 1)
            && nodes.iter().any(is_new_leader)
            && self.goes_on(began + within)
            && let Some(told) = self.ask()
        {
            let said = told.recv_timeout(within).unwrap_or_default();
            let was_replaced = !said.is_empty() && said.iter().all(|at| nodes.contains(at));
            if was_replaced || said.iter().any(is_new_leader) {
                return began.elapsed();
            }
            self.sleep(FAILOVER.1);
        }
        written
    }

    /// Takes for the leader the node that keeps sending to the most others during this time. Chance decides between equals.
    pub(super) fn infer(&mut self, among: &[usize], time: Duration) -> usize {
        let (size, switch) = (self.network.names.len(), self.network.switch.clone());
        let sent = |from: &usize| {
            Vec::from_iter((0..size).map(|to| {
                switch
                    .as_ref()
                    .map_or(0, |it| it.lock().pieces((*from, to)))
            }))
        };
        let before = Vec::from_iter(among.iter().map(sent));
        self.sleep(time);
        let reach = |at: &usize, before: &Vec<u64>| {
            sent(at)
                .iter()
                .zip(before)
                .map(|(now, then)| (now - then).isqrt())
                .sum::<u64>()
        };
        let each = among
            .iter()
            .zip(&before)
            .map(|(at, before)| (reach(at, before), self.draw(), *at));
        let leader = each.max().map_or(0, |it| it.2);
        self.set_leader(leader, false)
    }

    fn set_leader(&mut self, leader: usize, is_reported: bool) -> usize {
        (self.leader, self.reported) = (Some(leader), is_reported.then_some(leader));
        leader
    }

    /// Connects a group until one of its nodes newly leads, and returns that node. What it sends from then on is held.
    pub(super) fn elect(&mut self, group: &[usize]) -> Result<usize, String> {
        let voters = self.groups.with_outsiders(group);
        let links = between(&voters, &voters);
        self.focus = self.groups.around(group);
        let (began, is_fair) = (
            Instant::now(),
            self.network.switch.is_some() && !self.has_restarted(),
        );
        let found = self.await_leader(group)?;
        if is_fair && found.is_some_and(|(at, is_news)| is_news && Some(at) != self.leader) {
            self.measured(Some(began.elapsed()));
        }
        let leader = match found {
            Some((leader, is_news)) => self.set_leader(leader, is_news),
            None => {
                self.network.set(&links, Rule::Open, None);
                let is_asked = self.injector.cluster_and_system().1.primaries().is_some();
                self.progress().miss(match is_asked {
                    true => "nobody was elected",
                    false => "the system reports no leader, so no election can be seen",
                });
                self.sleep(self.failover() * u32::from(!is_asked));
                self.infer(group, self.failover() / 2)
            }
        };
        let (held, open): (Vec<_>, Vec<_>) = links
            .iter()
            .partition(|link| link.0 == leader && self.network.switch.is_some());
        self.network.set(&held, Rule::Hold, None);
        self.network.set(&open, Rule::Open, None);
        Ok(leader)
    }

    /// Lets a piece pass only after the system has said that the group has no new leader, so that no race decides what a new one
    /// gets out. If that answer takes so long that it would spoil the election, the pieces pass without it. Returns the leader,
    /// and whether it is [news](Self::is_news).
    fn await_leader(&mut self, group: &[usize]) -> Result<Option<(usize, bool)>, String> {
        let voters = self.groups.with_outsiders(group);
        let (links, switch, time) = (
            between(&voters, &voters),
            self.network.switch.clone(),
            self.failover(),
        );
        let mut old = self
            .ask()
            .and_then(|it| it.recv_timeout(time / 4).ok())
            .unwrap_or_default();
        switch
            .iter()
            .for_each(|it| it.lock().set(&links, Some(Rule::Hold), 0));
        self.network.note(&links, Rule::Open, None);
        self.network.filter()?;
        let pass = |until| {
            switch
                .iter()
                .for_each(|it| links.iter().for_each(|link| it.lock().drain(*link, until)))
        };
        let (began, restarts) = (Instant::now(), self.restart_time());
        let until = began + time * ELECTION_FAILOVERS + restarts;
        while self.goes_on(until) {
            let quiet = Instant::now() + time / 4;
            while self.goes_on(quiet)
                && switch
                    .as_ref()
                    .is_none_or(|it| it.lock().oldest(&links).is_none())
            {
                std::thread::sleep(POLL_INTERVAL);
            }
            let sent = switch.as_ref().map_or(0, |it| it.lock().arrived);
            let Some(told) = self.ask() else {
                break;
            };
            let mut said = told.recv_timeout(time / 8);
            while said == Err(mpsc::RecvTimeoutError::Timeout) && self.goes_on(until) {
                pass(u64::MAX);
                said = told.recv_timeout(POLL_INTERVAL);
            }
            let all = said.unwrap_or_default();
            let said = Vec::from_iter(all.iter().copied().filter(|at| group.contains(at)));
            // A claim that outlasts an election is true.
            let is_new = |at: &&usize| !old.contains(at) || began.elapsed() > time * 2;
            if let Some(leader) = said.iter().find(is_new) {
                let is_news = !old.contains(leader) || self.is_news(*leader, &all);
                if old.contains(leader) && said.iter().all(|it| self.known.contains(it)) {
                    let name = &self.network.names[*leader];
                    self.progress()
                        .miss(format!("nobody was elected: {name} led before"));
                }
                self.known.clone_from(&said);
                return Ok(Some((*leader, is_news)));
            }
            old = said;
            pass(sent);
        }
        Ok(None)
    }
}
