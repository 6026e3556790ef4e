//! Lends the clients to the thread that tells a story. They either obey a client control, or do one job while the story waits.

use std::{cell::RefCell, pin::Pin, sync::mpsc};

use clients::{ClientPool, controlled::ClientControl};
use exit::Failure;
use runner::StopToken;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use crate::context::RunContext;

type Work<'a, T> = Pin<Box<dyn Future<Output = Result<T, Failure>> + Send + 'a>>;
type Job = Box<dyn for<'a> FnOnce(&'a RunContext, &'a mut dyn ClientPool) -> Work<'a, ()> + Send>;

/// The clients, as the thread of a story has them.
pub(crate) struct Clients {
    jobs: UnboundedSender<Job>,
    /// The client control that they obey now.
    client_control: RefCell<Option<ClientControl>>,
    nodes: usize,
    enough: StopToken,
    /// Stops the calls under a client control. It follows `enough`.
    halt: StopToken,
}

/// Returns the handle, and the work that serves it until it is dropped. The first error ends the story.
pub(super) fn lend<'a>(
    context: &'a RunContext,
    clients: &'a mut dyn ClientPool,
) -> (Clients, Work<'a, ()>) {
    let (jobs, mut due) = unbounded_channel::<Job>();
    let serving = async move {
        while let Some(job) = due.recv().await {
            let done = job(context, &mut *clients).await;
            done.inspect_err(|_| context.enough.stop())?;
        }
        Ok(())
    };
    let handle = Clients {
        jobs,
        client_control: RefCell::default(),
        nodes: context.monitor.cluster.members().len(),
        enough: context.enough.clone(),
        halt: StopToken::new(),
    };
    (handle, Box::pin(serving))
}

impl Clients {
    /// Returns the client control, and makes the clients obey one if they do not.
    pub(crate) fn client_control(&self) -> ClientControl {
        let begin = || {
            let client_control = ClientControl::new(self.nodes);
            let (own, halt) = (client_control.clone(), self.halt.clone());
            self.order(Box::new(move |context, clients| {
                Box::pin(async move {
                    let calling = clients.steered(&halt, own);
                    Ok(context.passing_on(&halt, calling).await.map(drop)?)
                })
            }));
            client_control
        };
        self.client_control
            .borrow_mut()
            .get_or_insert_with(begin)
            .clone()
    }

    /// Waits for the calls that are open, and then for a job that has the clients to itself. Returns `None` if the run is ending
    /// with an error.
    pub(crate) fn alone<T: Send + 'static>(
        &self,
        work: impl for<'a> FnOnce(&'a RunContext, &'a mut dyn ClientPool) -> Work<'a, T>
        + Send
        + 'static,
    ) -> Option<T> {
        self.let_go();
        let (sender, receiver) = mpsc::channel();
        self.order(Box::new(move |context, clients| {
            Box::pin(async move { work(context, clients).await.map(|it| _ = sender.send(it)) })
        }));
        receiver.recv().inspect_err(|_| self.enough.stop()).ok()
    }

    /// Ends the calls for good, without waiting as long as patient clients would.
    pub(super) fn halt(&self) {
        self.halt.stop();
    }

    fn order(&self, job: Job) {
        if self.jobs.send(job).is_err() {
            self.enough.stop();
        }
    }

    fn let_go(&self) {
        if let Some(client_control) = self.client_control.take() {
            client_control.end();
        }
    }
}

impl Drop for Clients {
    fn drop(&mut self) {
        self.let_go();
    }
}
