//! Connects the nemesis, which injects the faults, to the driver. The driver is the code that makes the clients' calls to a
//! target (a system under test). To the driver, the nemesis looks like one more target. Each call to this target is an order to
//! the nemesis, for example to inject or heal a fault. The order is carried out on a thread that is allowed to block.

use std::sync::Arc;

use control::Node;
use history::Outcome;
use nemesis::{Carried, Injector, Nemesis, Order};
use runner::{Client, Target, blocking};

/// The target that receives orders for faults.
pub(crate) struct FaultTarget(pub Arc<Injector>);

/// A client of this target; all clients share the injector.
pub(crate) struct FaultClient(Arc<Injector>);

impl Target<Nemesis> for FaultTarget {
    type Client = FaultClient;
    async fn connect(&self, _: &Node) -> Result<FaultClient, String> {
        Ok(FaultClient(Arc::clone(&self.0)))
    }
}

impl Client<Nemesis> for FaultClient {
    async fn invoke(&mut self, order: &Order) -> Outcome<Carried> {
        let (injector, order) = (Arc::clone(&self.0), order.clone());
        blocking(move || injector.carry_out(&order)).await
    }
}
