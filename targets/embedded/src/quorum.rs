//! The leaderless mode of the embedded store. The node that receives a call coordinates it. To write a value, the coordinator
//! stores it, sends it to all other nodes, and answers once `w` replicas have it. To read a value, the coordinator asks all
//! nodes, waits for the answers of `r` replicas, and merges their values. Its own replica counts as one of the `r`. Before it
//! answers the client, it sends the merged value to each replica whose answer was stale (read repair). Source: G. DeCandia et al.,
//! "Dynamo: Amazon's highly available key-value store", SOSP 2007.
//!
//! Let `n` be the number of replicas of a key. With `r + w > n` and correct clocks, every read in a fault-free run returns the
//! newest value. With `r = w = 1`, or with wrong clocks, reads can be stale.
//!
//! [`Conflicts`](crate::Conflicts) decides how concurrent writes are resolved. With [`Stamped`], each value gets a timestamp
//! from its coordinator's wall clock, and the latest value wins. With [`Siblings`], the store keeps all concurrent values.
//!
//! With *sloppy* quorums ([`Quorums`](crate::Quorums), section 4.6 of the paper), each key is stored on three nodes, called its
//! *homes*. The coordinator asks only the homes. If a home does not answer, another node stands in for it. When the home is
//! back, the stand-in sends it the writes. So both sides of a partition accept writes, and reads can be stale although
//! `r + w > n`.

use std::{io, path::Path, sync::Arc};

use tokio::sync::mpsc;

use crate::{
    homes::{Place, places},
    latest::{Latest, MESSAGE},
    peers::{Peers, Reply},
    replica::Merge,
    siblings::{Context, Siblings},
    stamped::Stamped,
    state::json,
    value::Value,
    wire::{Answer, Op, Request},
};

/// One replica of the store.
pub(crate) struct Quorum<V> {
    r: usize,
    w: usize,
    homes: usize,
    pub(crate) latest: Latest<V>,
}

impl Quorum<Stamped> {
    /// Performs a client's call.
    pub(crate) async fn perform(&self, request: Request) -> Answer {
        match request.op {
            Op::Read => match self.read(&request.key).await {
                Ok(found) => Answer::Value(found.map(|stamped| stamped.value)),
                Err(failed) => failed,
            },
            Op::Write(value) => {
                let stamped = self.latest.stamp(value);
                self.write(&request.key, |_| stamped).await
            }
            Op::Cas { .. } => Answer::Unsupported,
        }
    }
}

impl Quorum<Siblings> {
    /// Performs a client's call. A write replaces only the writes in its context, which lists what the client has seen. A plain
    /// `Op::Write` has no context, so it replaces nothing.
    pub(crate) async fn perform(&self, request: Request) -> Answer {
        match request.op {
            Op::Read => match self.read(&request.key).await {
                Ok(found) => Answer::Json(json(&found.unwrap_or_default().read())),
                Err(failed) => failed,
            },
            Op::Write(value) => self.replace(&request.key, value, &Context::new()).await,
            Op::Cas { .. } => Answer::Unsupported,
        }
    }

    /// Writes a value that replaces all writes that the client has seen (`known`).
    pub(crate) async fn replace(&self, key: &str, value: Value, known: &Context) -> Answer {
        let me = self.latest.peers.me;
        let change = |old: Option<&Siblings>| {
            let mut siblings = old.cloned().unwrap_or_default();
            siblings.write(me, value, known);
            siblings
        };
        self.write(key, change).await
    }
}

impl<V: Merge> Quorum<V> {
    /// Starts the replica with the data in its directory. Each key belongs to `homes` nodes.
    pub(crate) fn open(
        node_dir: &Path,
        peers: Arc<Peers>,
        (r, w): (usize, usize),
        homes: usize,
    ) -> io::Result<Self> {
        let latest = Latest::open(node_dir, peers, homes)?;
        Ok(Self {
            r,
            w,
            homes,
            latest,
        })
    }

    /// Returns the nodes that receive calls on a key, in two parts: this node (if it is one of them), and the other nodes.
    fn places(&self, key: &str) -> (Option<Place>, Vec<Place>) {
        let peers = &self.latest.peers;
        let all = places(key, peers.members().len(), self.homes, |node| {
            peers.answers(node)
        });
        let (here, others): (Vec<Place>, _) =
            all.into_iter().partition(|place| place.node == peers.me);
        (here.first().copied(), others)
    }

    /// Changes the value of a key. The coordinator always stores the new value, even if it is not a home of the key. This is
    /// because a coordinator must remember its own writes when the store uses [`Siblings`].
    async fn write(&self, key: &str, change: impl FnOnce(Option<&V>) -> V + Send) -> Answer {
        let (here, others) = self.places(key);
        // Refuse the write now if too few replicas answer. Once the value is stored, the write may take effect at any time, so
        // it is too late to refuse.
        let own = usize::from(here.is_some());
        let answering = others.iter().filter(|p| self.latest.peers.answers(p.node));
        if own + answering.count() < self.w {
            return Answer::Unavailable(format!("fewer than {} replicas answer", self.w));
        }
        let value = match self.latest.change(key, change) {
            Ok(value) => value,
            Err(e) => return Answer::Lost(e.to_string()),
        };
        if let Some(home) = here.and_then(|place| place.instead_of) {
            self.latest.remind((home, key.to_owned()));
        }
        let needed = self.w - own;
        match self.latest.replicate(key, &value, others, needed).await {
            true => Answer::Done,
            false => Answer::Lost(format!("fewer than {} replicas acknowledged", self.w)),
        }
    }

    async fn read(&self, key: &str) -> Result<Option<V>, Answer> {
        let (here, others) = self.places(key);
        let mut answers: Vec<(Place, Option<V>)> = Vec::new();
        answers.extend(here.map(|place| (place, self.latest.get(key))));
        let (tell, mut told) = mpsc::unbounded_channel();
        if answers.len() < self.r {
            for place in others {
                let (tell, peers, key) = (tell.clone(), self.latest.peers.clone(), key.to_owned());
                tokio::spawn(async move {
                    let reply = peers.call(place.node, "/peer/latest/get", &key, MESSAGE);
                    if let Ok(Reply { status: 200, body }) = reply.await
                        && let Ok(found) = serde_json::from_slice::<Option<V>>(&body)
                    {
                        // An error only means that the coordinator has enough answers and no longer waits.
                        let _: Result<(), _> = tell.send((place, found));
                    }
                });
            }
        }
        drop(tell);
        while answers.len() < self.r {
            let Some(answer) = told.recv().await else {
                let words = format!("fewer than {} replicas answered", self.r);
                return Err(Answer::Unavailable(words));
            };
            answers.push(answer);
        }
        let found = answers.iter().filter_map(|(_, found)| found.clone());
        let together = found.reduce(|mut all, one| {
            all.merge(&one);
            all
        });
        let Some(together) = together else {
            return Ok(None);
        };
        if let Err(e) = self.latest.merge([(&key.to_owned(), &together)]) {
            return Err(Answer::Unavailable(e.to_string()));
        }
        // Update the replicas that are behind (read repair). Otherwise a later read could miss the value that this read returns.
        let behind = answers.into_iter().filter(|(place, found)| {
            place.node != self.latest.peers.me && found.as_ref() != Some(&together)
        });
        let behind: Vec<Place> = behind.map(|(place, _)| place).collect();
        let needed = behind.len();
        match self.latest.replicate(key, &together, behind, needed).await {
            true => Ok(Some(together)),
            false => {
                let words = "a stale replica did not acknowledge the read repair";
                Err(Answer::Unavailable(words.into()))
            }
        }
    }
}
