//! Connects sqlx to a database server that must be verified against a CA file.
//!
//! sqlx reads only the first certificate of such a file, trusts the system's authorities as well, and accepts
//! no connection that somebody else has made. We therefore make the TLS connection ourselves, as an
//! [`UnverifiedServer`]. The driver connects to a [`DriverSocket`] without TLS, and a task [relays](relay)
//! the bytes between the two.
//!
//! Invariant: nothing that is derived from a password reaches a server before it has been verified.

mod placeholder;
mod server;
mod socket;

pub use placeholder::placeholder_authority;
pub use server::{ServerAddress, UnverifiedServer, VerifiedStream};
pub use socket::{DriverSocket, relay};

/// Why a connection to a database could not be opened.
#[derive(Debug)]
#[non_exhaustive]
pub struct ConnectError {
    /// The error of the driver, or one of the kind that the driver would have returned.
    pub error: sqlx::Error,
    /// The cause and the fix, if a TLS file is unusable or does not verify the server.
    pub refusal: Option<String>,
}

impl ConnectError {
    /// Returns the error that the driver has for a server without TLS.
    pub fn no_tls() -> Self {
        Self::tls("server does not support TLS")
    }

    fn tls(error: impl ToString) -> Self {
        sqlx::Error::Tls(error.to_string().into()).into()
    }

    fn refused(reason: String) -> Self {
        Self { refusal: Some(reason.clone()), ..Self::tls(reason) }
    }
}

impl From<sqlx::Error> for ConnectError {
    fn from(error: sqlx::Error) -> Self {
        Self { error, refusal: None }
    }
}

impl From<std::io::Error> for ConnectError {
    fn from(error: std::io::Error) -> Self {
        sqlx::Error::Io(error).into()
    }
}
