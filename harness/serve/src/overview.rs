//! The home page of the web server: an overview of all runs. The program that starts the server supplies this page, because
//! the page also shows data from outside the folder of runs. The page is built on request, at most twice a second.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use axum::{
    body::Bytes,
    extract::{Path, State},
    response::Response,
};
use parking_lot::Mutex;
use reports::across;
use runner::blocking;

use crate::{Server, broken, files, not_found};

/// How long the cached page is reused.
const FRESH: Duration = Duration::from_millis(500);

/// The source of the overview page of all runs.
pub trait Overview: Send + 'static {
    /// Returns the current page, or `None` if the runs cannot be read. May block. The page is sent with the content policy
    /// [`across::POLICY`].
    fn html(&mut self) -> Option<String>;

    /// Does the same for the page of a hunt, which has this file name.
    fn hunt(&mut self, id: &str, name: &str) -> Option<String>;
}

/// Sends the page.
pub(crate) async fn overview(State(server): State<Arc<Server>>) -> Response {
    match blocking(move || server.overview.html()).await {
        Some(html) => files::page(html, across::POLICY),
        None => broken(),
    }
}

/// Sends the page of a hunt.
pub(crate) async fn hunt(
    State(server): State<Arc<Server>>,
    Path((id, name)): Path<(String, String)>,
) -> Response {
    match blocking(move || server.overview.0.lock().overview.hunt(&id, &name)).await {
        Some(html) => files::page(html, across::POLICY),
        None => not_found(),
    }
}

/// The cache for the most recent version of the page.
pub(crate) struct Page(Mutex<Made>);

struct Made {
    overview: Box<dyn Overview>,
    at: Option<Instant>,
    html: Bytes,
}

impl Page {
    pub(crate) fn new(overview: impl Overview) -> Self {
        Self(Mutex::new(Made {
            overview: Box::new(overview),
            at: None,
            html: Bytes::new(),
        }))
    }

    /// Returns the page. If several clients request it at the same time, it is created only once.
    fn html(&self) -> Option<Bytes> {
        let mut made = self.0.lock();
        if made.at.is_none_or(|at| at.elapsed() >= FRESH) {
            made.html = made.overview.html()?.into();
            made.at = Some(Instant::now());
        }
        Some(made.html.clone())
    }
}
