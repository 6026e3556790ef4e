//! Tells a client when its sentinel names another primary. Without this, a client stays with a primary that is cut off from the
//! sentinels, and nobody calls the new one.

use std::{sync::Arc, time::Duration};

use kit::Node;
use tokio::{sync::watch, task::JoinHandle};

use crate::{connection::Access, slots::Place};

/// The time between two questions to a sentinel.
const PERIOD: Duration = Duration::from_millis(500);

/// Asks in the background, so that a sentinel which hangs delays no call.
pub(crate) struct FailoverWatch {
    primary: watch::Receiver<Option<Place>>,
    task: JoinHandle<()>,
}

impl FailoverWatch {
    /// Starts to ask the sentinel of a node.
    pub(crate) fn start(access: Arc<Access>, node: Node) -> Self {
        let (sender, primary) = watch::channel(None);
        let task = tokio::spawn(async move {
            loop {
                tokio::time::sleep(PERIOD).await;
                if let Ok(named) = access.leader(&node).await {
                    sender.send_replace(Some(named));
                }
            }
        });
        Self { primary, task }
    }

    /// Returns the primary, if the sentinel has answered since the last call of this function.
    pub(crate) fn news(&mut self) -> Option<Place> {
        let is_new = self.primary.has_changed().unwrap_or(false);
        is_new.then(|| self.primary.borrow_and_update().clone())?
    }
}

impl Drop for FailoverWatch {
    fn drop(&mut self) {
        self.task.abort();
    }
}
