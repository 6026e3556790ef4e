//! The sessions of one node. A command takes a session that is open, and only waits for a login if no session becomes free sooner.

use std::{sync::Arc, time::Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};

use super::{Endpoint, session::Session, turn::Turn};
use crate::Error;

/// The largest number of unused sessions that are kept.
const KEPT: usize = 16;

/// The sessions to one endpoint.
pub(super) struct Pool {
    pub(super) endpoint: Endpoint,
    state: Mutex<State>,
    /// Notified when a session is given back, and when a login ends.
    changed: Condvar,
}

#[derive(Default)]
struct State {
    /// The sessions that nobody uses. The one that was used last is at the end.
    idle: Vec<Session>,
    /// The number of sessions that commands use.
    busy: usize,
}

/// The result of a login, for the command that has started it. Only touched while the state is locked.
type Login = Arc<Mutex<Option<Result<Session, Error>>>>;

impl Pool {
    /// Returns a pool with its first session.
    pub(super) fn new(endpoint: Endpoint, first: Session) -> Arc<Self> {
        Arc::new(Self {
            endpoint,
            state: Mutex::new(State {
                idle: vec![first],
                busy: 0,
            }),
            changed: Condvar::new(),
        })
    }

    /// Logs in until so many sessions are open, or a login fails.
    pub(super) fn fill(&self, sessions: usize) {
        let state = self.state.lock();
        let missing = sessions.saturating_sub(state.idle.len() + state.busy);
        drop(state);
        std::thread::scope(|scope| {
            for _ in 0..missing {
                scope.spawn(|| log_in(&self.endpoint).map(|new| self.keep(self.state.lock(), new)));
            }
        });
    }

    /// Takes a session, and says whether it was open before. The caller must call [`give_back`](Self::give_back).
    pub(super) fn take(self: &Arc<Self>) -> Result<(Session, bool), Error> {
        let mut state = self.state.lock();
        if let Some(session) = state.idle.pop() {
            state.busy += 1;
            return Ok((session, true));
        }
        let (login, until) = (self.begin_login(), Instant::now() + self.endpoint.patience);
        let mut refusal = None;
        let taken = loop {
            match login.lock().take() {
                Some(Ok(session)) => break Ok((session, false)),
                Some(Err(error)) => refusal = Some(error),
                None => {}
            }
            if let Some(session) = state.idle.pop() {
                break Ok((session, true));
            }
            // A server that takes no more logins may still serve the open sessions.
            let left = until.saturating_duration_since(Instant::now());
            if let Some(error) = refusal.take_if(|_| state.busy == 0 || left.is_zero()) {
                break Err(error);
            }
            // The login has a time limit of its own.
            let wait = refusal.as_ref().map_or(self.endpoint.patience, |_| left);
            self.changed.wait_for(&mut state, wait);
        };
        drop(login);
        state.busy += usize::from(taken.is_ok());
        taken
    }

    /// Ends the use of a session. `None` stands for one that has broken.
    pub(super) fn give_back(&self, session: Option<Session>) {
        let mut state = self.state.lock();
        state.busy -= 1;
        match session {
            Some(session) => self.keep(state, session),
            None => _ = self.changed.notify_all(),
        }
    }

    /// Closes the unused sessions, and takes a new one. The caller must call [`give_back`](Self::give_back).
    pub(super) fn take_new(&self) -> Result<Session, Error> {
        let old = std::mem::take(&mut self.state.lock().idle);
        drop(old);
        log_in(&self.endpoint).inspect(|_| self.state.lock().busy += 1)
    }

    /// Logs in on another thread. If nobody waits for the result any more, the session joins the pool.
    fn begin_login(self: &Arc<Self>) -> Login {
        let login = Login::default();
        let (pool, wanted) = (Arc::clone(self), Arc::downgrade(&login));
        std::thread::spawn(move || {
            let opened = log_in(&pool.endpoint);
            let state = pool.state.lock();
            match (wanted.upgrade(), opened) {
                (Some(login), opened) => {
                    *login.lock() = Some(opened);
                    pool.changed.notify_all();
                }
                (None, Ok(session)) => pool.keep(state, session),
                (None, Err(_)) => {}
            }
        });
        login
    }

    fn keep(&self, mut state: MutexGuard<'_, State>, session: Session) {
        if state.idle.len() < KEPT {
            state.idle.push(session);
        }
        self.changed.notify_all();
    }
}

/// Opens a session. Waits first if too many logins to the same server are in progress.
pub(super) fn log_in(endpoint: &Endpoint) -> Result<Session, Error> {
    let _turn = Turn::take(endpoint.first_server(), endpoint.patience);
    Session::open(endpoint)
}
