//! Serves the files of a run for `schism serve`. The report is sent as an HTML page. Any other text file is sent as
//! `text/plain`, whatever its name. A binary file is sent as a download, which browsers save and do not show.
//!
//! A report is sent with this program's own content security policy, not with the one in the file, because a forged
//! report could contain a forged policy. The program's policy allows only one script: the one that this version of
//! schism puts into reports. So if another version wrote the report, the report's interactive timeline does not work
//! until `schism check RUN` writes the report again.

use std::{
    fs::File,
    io::{self, Read, Seek},
    sync::Arc,
};

use axum::{
    body::{Body, Bytes},
    extract::State,
    http::{HeaderName, HeaderValue, Uri, header},
    response::{IntoResponse, Response},
};
use runner::{blocking, store::REPORT};

use crate::{Server, jail, not_found};

/// The number of bytes to read at a time.
const CHUNK: usize = 64 * 1024;
/// The number of bytes at the beginning of a file that are examined to decide whether the file is text.
const LOOK: usize = 8 * 1024;
/// The content type of text.
pub(crate) const TEXT: &str = "text/plain; charset=utf-8";

/// Sends a file.
pub(crate) async fn file(State(server): State<Arc<Server>>, uri: Uri) -> Response {
    let Some(names) = jail::parse(uri.path()) else {
        return not_found();
    };
    let opened = blocking(move || {
        let mut file = server.jail.file(&names)?;
        let kind = Kind::of(&names, &mut file).ok()?;
        let length = file.metadata().ok()?.len();
        Some((file, kind, length))
    });
    let Some((file, kind, length)) = opened.await else {
        return not_found();
    };
    let mut headers = kind.headers();
    headers.push((header::CONTENT_LENGTH, HeaderValue::from(length)));
    let mut response = body(file, length).into_response();
    response.headers_mut().extend(headers);
    response
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Report,
    /// A page beside the index, which runs no script.
    Page,
    Text,
    Other,
}

impl Kind {
    /// Determines the kind of an open file, and moves back to its beginning.
    fn of(names: &[String], file: &mut File) -> io::Result<Self> {
        // Only CASE/FAULTS/RUN/report.html is a report. A file with that name among a node's logs is not.
        if names.len() == 4 && names[3] == REPORT {
            return Ok(Self::Report);
        }
        if let [name] = names
            && name.ends_with(".html")
        {
            return Ok(Self::Page);
        }
        let mut start = Vec::with_capacity(LOOK);
        file.by_ref().take(LOOK as u64).read_to_end(&mut start)?;
        file.rewind()?;
        Ok(match start.contains(&0) {
            true => Self::Other,
            false => Self::Text,
        })
    }

    fn headers(self) -> Vec<(HeaderName, HeaderValue)> {
        match self {
            Self::Report => page_headers(&reports::html::policy()),
            Self::Page => page_headers(reports::across::POLICY),
            Self::Text => vec![(header::CONTENT_TYPE, HeaderValue::from_static(TEXT))],
            Self::Other => vec![
                (
                    header::CONTENT_TYPE,
                    HeaderValue::from_static("application/octet-stream"),
                ),
                (
                    header::CONTENT_DISPOSITION,
                    HeaderValue::from_static("attachment"),
                ),
            ],
        }
    }
}

/// Returns the headers of a page. They contain the page's content security policy, and forbid showing the page in a
/// frame. Only a header can forbid frames; a policy in the HTML cannot.
pub(crate) fn page_headers(policy: &str) -> Vec<(HeaderName, HeaderValue)> {
    let policy = format!("{policy}; frame-ancestors 'none'");
    vec![
        (
            header::CONTENT_TYPE,
            HeaderValue::from_static("text/html; charset=utf-8"),
        ),
        (
            header::CONTENT_SECURITY_POLICY,
            HeaderValue::from_str(&policy).expect("a policy is ASCII"),
        ),
    ]
}

/// Sends a page.
pub(crate) fn page(html: impl Into<Body>, policy: &str) -> Response {
    let mut response = html.into().into_response();
    response.headers_mut().extend(page_headers(policy));
    response
}

/// Returns the first `length` bytes of a file as the body of an answer. The file is read no faster than the client
/// receives it.
fn body(file: File, length: u64) -> Body {
    Body::from_stream(futures::stream::unfold(
        Some((file, length)),
        |left| async move {
            let (mut file, left) = left.filter(|(_, left)| *left > 0)?;
            let read = blocking(move || {
                let mut chunk = vec![0; CHUNK.min(usize::try_from(left).unwrap_or(CHUNK))];
                let n = file.read(&mut chunk)?;
                chunk.truncate(n);
                match n {
                    0 => Err(io::Error::from(io::ErrorKind::UnexpectedEof)),
                    _ => Ok((Bytes::from(chunk), file)),
                }
            });
            Some(match read.await {
                Ok((chunk, file)) => {
                    let left = left - chunk.len() as u64;
                    (Ok(chunk), Some((file, left)))
                }
                Err(error) => (Err(error), None),
            })
        },
    ))
}
