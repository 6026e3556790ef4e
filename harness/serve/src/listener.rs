//! Runs the web server: listens on its address, answers requests, and shuts down when interrupted.

use std::{future::IntoFuture, net::SocketAddr, pin::pin, time::Duration};

use runner::store::Store;
use tokio::{sync::watch, time::timeout};

use crate::{
    Address, Error, Overview, Server, router,
    wire::{self, Wire},
};

/// How long open requests may continue after the shutdown has begun.
const LAST_WORDS: Duration = Duration::from_secs(3);

/// A server that is bound to its address. It answers requests once [`serve`](Self::serve) is called.
pub struct Listener {
    wire: Wire,
    socket: SocketAddr,
    server: Server,
    /// The signal that tells open streams that the server is shutting down.
    end: watch::Sender<bool>,
}

impl Listener {
    /// Listens on `address`, to show the runs of `store`. If `address` has a token, only visitors who know the token
    /// may see them.
    pub async fn bind(
        address: Address,
        store: Store,
        overview: impl Overview,
    ) -> Result<Self, Error> {
        let wire = wire::listen(&address).await?;
        let socket = wire
            .address()
            .map_err(|e| Error::Broken(format!("cannot read the server's address: {e}")))?;
        let address = Address { socket, ..address };
        let (end, ending) = watch::channel(false);
        Ok(Self {
            wire,
            socket,
            server: Server::new(store, overview, address, ending)?,
            end,
        })
    }

    /// Returns the address of the server. If port 0 was requested, the address has the free port that the system chose.
    pub fn socket(&self) -> SocketAddr {
        self.socket
    }

    /// Answers requests until `interrupted` completes. Then ends all streams, and cuts off downloads that are still
    /// running three seconds later.
    pub async fn serve(self, interrupted: impl Future<Output = ()>) -> Result<(), Error> {
        let mut ending = self.end.subscribe();
        let serving =
            axum::serve(self.wire, router(self.server)).with_graceful_shutdown(async move {
                // An error means that the sender was dropped. No shutdown signal can arrive after that, so shut down now.
                let _ = ending.wait_for(|end| *end).await;
            });
        let mut serving = pin!(serving.into_future());
        tokio::select! {
            ended = &mut serving => return ended.map_err(|e| Error::Broken(format!("the server failed: {e}"))),
            () = interrupted => {}
        }
        self.end.send_replace(true);
        let _ = timeout(LAST_WORDS, serving).await;
        Ok(())
    }
}
