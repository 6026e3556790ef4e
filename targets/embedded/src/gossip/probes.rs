//! The failure detector of the gossip store: finds out which members are alive. In each period, a node probes the next member
//! on its list. If that member does not answer, the node asks a few helpers to probe the member (an *indirect probe*). If the
//! helpers get no answer either, the node *suspects* the member. A member that does not refute the suspicion in time counts as
//! *failed*.
//!
//! Unlike in the SWIM paper (see `mod.rs`), members that have failed are still probed, so that the sides of a partition find each
//! other again when the partition heals.

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};

use super::{
    Gossip, News,
    members::{Health, Members, Rumour},
    messages::Seen,
};
use crate::{chronicle::Level, peers::Reply};

/// The time between two probes.
const PERIOD: Duration = Duration::from_millis(100);
/// The timeout for the answer to a probe.
const PATIENCE: Duration = Duration::from_millis(150);
/// The number of members that are asked for an indirect probe.
const HELPERS: usize = 3;
/// The time that a suspected member has to refute the suspicion.
const SUSPICION: Duration = Duration::from_millis(500);

impl Gossip {
    /// Probes one member after the other, for ever. Each node begins with the member after itself, so that all members get
    /// equally many probes.
    pub(super) async fn probe_all(self: Arc<Self>) {
        let mut last = self.peers.me;
        loop {
            sleep(PERIOD).await;
            self.note(self.end_suspicions());
            if let Some(next) = self.after(last) {
                last = next;
                // Do not wait for the answer: the next member must get its probe in time.
                tokio::spawn(self.clone().look_after(next));
            }
        }
    }

    /// Returns the next member to probe.
    fn after(&self, last: usize) -> Option<usize> {
        let members: Vec<usize> = self
            .lock()
            .members
            .all()
            .map(|(member, _)| member)
            .collect();
        let mut others = members.iter().filter(|member| **member != self.peers.me);
        let next = others.clone().find(|member| **member > last);
        next.or_else(|| others.next()).copied()
    }

    /// Probes a member directly and, if that fails, through other members. Suspects the member if no probe gets an answer.
    async fn look_after(self: Arc<Self>, member: usize) {
        if self.probe(member).await.is_some() {
            return;
        }
        let alive: Vec<usize> = self.lock().members.alive().collect();
        let others = alive.into_iter();
        let others = others.filter(|other| *other != self.peers.me && *other != member);
        let mut asked = JoinSet::new();
        for helper in others.take(HELPERS) {
            let peers = self.peers.clone();
            asked.spawn(async move {
                let path = "/peer/gossip/probe-for-me";
                let reply = peers.call(helper, path, &member, 2 * PATIENCE).await;
                matches!(reply, Ok(Reply { status: 200, body }) if body == b"true")
            });
        }
        while let Some(answered) = asked.join_next().await {
            if matches!(answered, Ok(true)) {
                return;
            }
        }
        self.note(self.change(|members| members.suspect(member)));
    }

    /// Probes a member, and merges the member's answer into this node's state. Returns the member's own membership list, and the
    /// number of messages that the member has seen from each origin (the node where a message started). Returns `None` if the
    /// member does not answer.
    pub(super) async fn probe(&self, member: usize) -> Option<(Members, Seen)> {
        let ours = self.tell(Vec::new());
        let path = "/peer/gossip/probe";
        let reply = self.peers.call(member, path, &ours, PATIENCE).await;
        let Ok(Reply { status: 200, body }) = reply else {
            return None;
        };
        let news: News = serde_json::from_slice(&body).ok()?;
        let knows = (news.members.clone(), news.seen.clone());
        self.note(self.hear(news));
        Some(knows)
    }

    /// Marks a member as failed if it has been suspected for too long.
    fn end_suspicions(&self) -> io::Result<()> {
        let ended: Vec<(usize, Rumour)> = {
            let mut state = self.lock();
            let suspected = state.members.all();
            let suspected: BTreeMap<usize, Rumour> = suspected
                .filter(|(_, rumour)| rumour.health == Health::Suspected)
                .collect();
            let suspicions = &mut state.suspicions;
            suspicions.retain(|member, (rumour, _)| suspected.get(member) == Some(&*rumour));
            for (member, rumour) in suspected {
                let heard = (rumour, Instant::now());
                suspicions.entry(member).or_insert(heard);
            }
            let old = suspicions.iter();
            let old = old.filter(|(_, (_, heard))| heard.elapsed() > SUSPICION);
            old.map(|(member, (rumour, _))| (*member, *rumour))
                .collect()
        };
        self.change(|members| {
            for (member, rumour) in ended {
                members.give_up(member, rumour);
            }
        })
    }

    fn note(&self, result: io::Result<()>) {
        if let Err(e) = result {
            let words = format!("cannot write to the disk: {e}");
            self.chronicle.tell(Level::Error, &words);
        }
    }
}
