//! Explains to the user why a connection failed. Nothing here is needed to read or write a record.
//!
//! The modules `brokers` and `greeting` are specific to Kafka. The others deal with TLS, for brokers and
//! databases alike.
//!
//! The drivers make their own connections and say little when one fails. One of them has the same message for
//! a wrong host name, an unknown CA and an expired certificate. After a failure, and never before, this
//! module therefore checks the client's files and probes the server's certificate.
//!
//! It must not decide whether a connection may be used, send anything that the drivers would not, or put a
//! key or a password into a message.

pub(crate) mod brokers;
mod driver;
mod files;
pub(crate) mod greeting;
mod meeting;

pub use driver::flaw;
pub use driver::{Attempt, cause};
pub use files::Files;
pub use meeting::{Met, Verify, ask, ask_unverified, meet, reach, refuses_a_certificate};

/// The names of the TLS options in the configuration, for use in messages.
#[derive(Clone, Copy, Debug)]
pub struct Keys {
    /// The option that has the server's address.
    pub address: &'static str,
    pub ca: &'static str,
    pub certificate: &'static str,
    pub key: &'static str,
}

/// What is wrong with the server's certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    WrongName,
    Expired,
    NotYetValid,
    /// The certificate is signed by a CA that is not trusted here.
    Stranger,
}

/// Returns the cause and the fix for the result of a probe, as a message that follows the server's address.
/// Returns `None` if the probe found nothing wrong.
pub fn words(met: &Met, host: &str, files: &Files, keys: &Keys) -> Option<String> {
    let Keys { address, ca, certificate, key } = keys;
    Some(match met {
        Met::Unverified(Flaw::WrongName) => format!(
            "its certificate is not valid for the name {host:?}. Use one of the certificate's host names in \
             {address}, or give the server a certificate for this name"
        ),
        Met::Unverified(Flaw::Expired) => {
            format!(
                "its certificate has expired. The server needs a new one; changing {ca} or another option \
                 will not help"
            )
        }
        Met::Unverified(Flaw::NotYetValid) => {
            "its certificate is not valid yet. Compare this machine's clock with the server's".to_owned()
        }
        Met::Unverified(Flaw::Stranger) if files.ca.is_some() => format!(
            "its certificate is signed by a CA that is not in the file named by {ca}. Set that option to a \
             file with the right CA certificate"
        ),
        Met::Unverified(Flaw::Stranger) => format!(
            "its certificate is signed by a CA that this system does not trust. Set {ca} to a file with \
             that CA's certificate"
        ),
        Met::Refused if files.certificate.is_some() => format!(
            "it refuses the client certificate in {certificate}, which must be valid and signed by a CA \
             that the server trusts"
        ),
        Met::Refused => {
            format!(
                "it requires a client certificate. Set {certificate} to the certificate and {key} to its \
                 private key"
            )
        }
        Met::Fine | Met::Disagreed | Met::Silent => return None,
    })
}
