//! The web server of `schism serve`, which shows a folder of runs in a browser. It changes nothing in the folder.
//!
//! ```text
//! /                              the current overview page, with the runs in progress
//! /hunts/HUNT/hunt.html          the current page of a hunt
//! /files/RUN                     the list of a run's files
//! /CASE/FAULTS/RUN/FILE          a file of a run
//! /live/RUN  /live/RUN/events    a run in progress: a page, and its server-sent events
//! /history/RUN                   a page with parts of a history that is too large for its report
//! /api/RUN/history               those parts as JSON: ?from=&to=&limit=&after=
//! /download/RUN.tar.gz           a whole run
//! ```
//!
//! The server defends against two attackers:
//!
//! - *A page of another site in the same browser* (`guard.rs`). No request changes anything, and no page can be shown in a frame.
//!   Other sites may link to pages here, but may not make any other kind of request. To prevent DNS rebinding, a server that
//!   listens on loopback also refuses any request whose `Host` is not a name of this machine.
//! - *A hostile system under test*, whose output may appear in any file. Files are sent as `text/plain`, or as pages whose
//!   content security policy allows only the script with a known hash. In addition, the kernel ensures that no request opens a
//!   file outside the folder (`jail.rs`).
//!
//! The server limits its use of memory, threads and sockets, so that even a thousand slow clients do not delay other clients.
//! Slow clients do not affect test runs either, because those are separate processes.

mod address;
mod download;
mod error;
mod files;
mod follow;
mod guard;
mod jail;
mod listener;
mod listing;
mod live;
mod overview;
mod picture;
mod window;
mod wire;

use std::sync::Arc;

pub use address::{Address, Token};
use axum::{
    Router,
    http::{StatusCode, header},
    middleware,
    response::{IntoResponse, Response},
    routing::get,
};
pub use error::Error;
pub use listener::Listener;
pub use overview::Overview;
use runner::store::{RunEntry, Store};
use tokio::sync::{Semaphore, watch};

/// The greatest number of clients that can watch runs in progress at the same time.
const STREAMS: usize = 32;
/// The greatest number of archives packed at the same time.
const DOWNLOADS: usize = 2;
/// The greatest number of history parts read at the same time.
const WINDOWS: usize = 4;

/// The state that all requests share.
struct Server {
    store: Store,
    jail: jail::Jail,
    address: Address,
    overview: overview::Page,
    streams: Arc<Semaphore>,
    downloads: Arc<Semaphore>,
    windows: Arc<Semaphore>,
    /// Becomes true when the server stops.
    ending: watch::Receiver<bool>,
}

impl Server {
    /// Creates a server for a store. `address` decides who may use the server. The server ends when `ending` becomes
    /// true.
    fn new(
        store: Store,
        overview: impl Overview,
        address: Address,
        ending: watch::Receiver<bool>,
    ) -> Result<Self, Error> {
        let jail = jail::Jail::open(store.root())
            .map_err(|e| Error::Broken(format!("cannot open {}: {e}", store.root().display())))?;
        Ok(Self {
            overview: overview::Page::new(overview),
            store,
            jail,
            address,
            streams: Arc::new(Semaphore::new(STREAMS)),
            downloads: Arc::new(Semaphore::new(DOWNLOADS)),
            windows: Arc::new(Semaphore::new(WINDOWS)),
            ending,
        })
    }

    /// Finds a run by its id. Blocks the thread while it reads the folder.
    fn run(&self, id: &str) -> Option<RunEntry> {
        self.store.find(id).ok().flatten()
    }
}

/// Returns the routes of the server.
fn router(server: Server) -> Router {
    let server = Arc::new(server);
    Router::new()
        .route("/", get(overview::overview))
        .route("/index.html", get(overview::overview))
        .route("/hunts/{hunt}/{page}", get(overview::hunt))
        .route("/files/{run}", get(listing::page))
        .route("/live/{run}", get(live::page))
        .route("/live/{run}/events", get(live::events))
        .route("/history/{run}", get(window::page))
        .route("/api/{run}/history", get(window::window))
        .route("/download/{name}", get(download::download))
        .fallback(files::file)
        .layer(middleware::from_fn_with_state(
            Arc::clone(&server),
            guard::guard,
        ))
        .with_state(server)
}

/// Refuses a request with a short reason. The text repeats nothing from the request.
fn refusal(status: StatusCode, why: &'static str) -> Response {
    let plain = [(header::CONTENT_TYPE, "text/plain; charset=utf-8")];
    (status, plain, format!("{why}\n")).into_response()
}

fn not_found() -> Response {
    refusal(StatusCode::NOT_FOUND, "Not found in this folder.")
}

fn busy(why: &'static str) -> Response {
    let mut response = refusal(StatusCode::SERVICE_UNAVAILABLE, why);
    let wait = header::HeaderValue::from_static("5");
    response.headers_mut().insert(header::RETRY_AFTER, wait);
    response
}

fn broken() -> Response {
    refusal(
        StatusCode::INTERNAL_SERVER_ERROR,
        "The server could not read this file.",
    )
}
