//! The interface between the runner and the system under test, which is called the target. To add a target, implement the
//! traits [`Client`] and [`Target`], usually through the crate `kit`. [`Clients`] is a ready-made `Target` that opens clients of
//! any type.

use std::{fmt, future::Future, pin::Pin, sync::Arc};

use control::Node;
use history::{Operation, Outcome};

/// A client that sends the calls of one process to one node. A process here is not an operating system process, but a logical
/// caller that makes one call after another.
pub trait Client<O: Operation>: Send + 'static {
    /// Performs one call and returns its outcome. If the call takes longer than its deadline, the runner records it as `info`
    /// (outcome unknown), and drops the client.
    fn invoke(&mut self, call: &O::Call) -> impl Future<Output = Outcome<O::Return>> + Send;
    /// Returns the position of the last answer in the system's own order: a revision, an offset, or a commit time. Returns `None`
    /// if the system does not report one.
    fn revision(&self) -> Option<i64> {
        None
    }
    /// Returns the call that is recorded and made in place of this one, if the client chooses its calls itself. Choosing must not
    /// change the system. After an error, nothing is sent, and the client is dropped.
    fn choose<'a>(&'a mut self, _call: &'a O::Call) -> Option<Choice<'a, O>> {
        None
    }
}

/// The system under test. It opens the clients that connect to its nodes.
pub trait Target<O: Operation>: Send + Sync + 'static {
    /// The type of the clients.
    type Client: Client<O>;
    /// Returns a client connected to a node. An error means that nothing was sent: the call that needed the connection ends as
    /// `fail`.
    fn connect(&self, node: &Node) -> impl Future<Output = Result<Self::Client, String>> + Send;
}

/// A boxed future.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A call that a client is choosing.
pub type Choice<'a, O> = BoxFuture<'a, Result<<O as Operation>::Call, String>>;

/// The methods of a [`Client`] in a form that allows trait objects. Every client has them automatically.
pub trait AnyClient<O: Operation>: Send {
    /// Performs one call, as [`Client::invoke`] does.
    fn invoke_boxed<'a>(&'a mut self, call: &'a O::Call) -> BoxFuture<'a, Outcome<O::Return>>;
    /// Returns the position of the last answer, as [`Client::revision`] does.
    fn last_revision(&self) -> Option<i64>;
    /// Returns the call to make in place of this one, as [`Client::choose`] does.
    fn choice<'a>(&'a mut self, call: &'a O::Call) -> Option<Choice<'a, O>>;
}

impl<O: Operation, C: Client<O>> AnyClient<O> for C {
    fn invoke_boxed<'a>(&'a mut self, call: &'a O::Call) -> BoxFuture<'a, Outcome<O::Return>> {
        Box::pin(self.invoke(call))
    }
    fn last_revision(&self) -> Option<i64> {
        self.revision()
    }
    fn choice<'a>(&'a mut self, call: &'a O::Call) -> Option<Choice<'a, O>> {
        self.choose(call)
    }
}

/// A client of any type, in a box.
pub struct BoxedClient<O: Operation>(Box<dyn AnyClient<O>>);

impl<O: Operation> Client<O> for BoxedClient<O> {
    async fn invoke(&mut self, call: &O::Call) -> Outcome<O::Return> {
        self.0.invoke_boxed(call).await
    }
    fn revision(&self) -> Option<i64> {
        self.0.last_revision()
    }
    fn choose<'a>(&'a mut self, call: &'a O::Call) -> Option<Choice<'a, O>> {
        self.0.choice(call)
    }
}

type Open<O> =
    dyn Fn(Node) -> BoxFuture<'static, Result<Box<dyn AnyClient<O>>, String>> + Send + Sync;

/// A target that opens clients of any type. A [`Driver`](crate::Driver) for this target is compiled once for each type of
/// operation, and not again for each system. With fifteen systems, this saves most of the build time.
pub struct Clients<O: Operation>(Arc<Open<O>>);

impl<O: Operation> Clients<O> {
    /// Returns a target that opens each client by calling `open` with the node to connect to.
    pub fn new<C, F>(open: impl Fn(Node) -> F + Send + Sync + 'static) -> Self
    where
        C: Client<O>,
        F: Future<Output = Result<C, String>> + Send + 'static,
    {
        Self(Arc::new(move |node| {
            let opening = open(node);
            Box::pin(async move { Ok(Box::new(opening.await?) as Box<dyn AnyClient<O>>) })
        }))
    }
}

impl<O: Operation> Clone for Clients<O> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<O: Operation> fmt::Debug for Clients<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Clients")
    }
}

impl<O: Operation> Target<O> for Clients<O> {
    type Client = BoxedClient<O>;
    async fn connect(&self, node: &Node) -> Result<BoxedClient<O>, String> {
        (self.0)(node.clone()).await.map(BoxedClient)
    }
}
