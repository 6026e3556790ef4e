//! The errors that keep the web server of `schism serve` from starting, or that stop it.

/// The reason why the server cannot start, or had to stop.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// An option for the address or the token is not valid, or not safe.
    #[error("{0}")]
    Asked(String),
    /// The operating system refused something, for example to listen on a port.
    #[error("{0}")]
    Broken(String),
}
