//! Why a connection did not come about, in words for people. Nothing here is needed to read or to write a record.
//!
//! This file and those beside `brokers` and `greeting` are about TLS, for brokers and databases alike.
//!
//! Both drivers speak to their servers by themselves and say little when it fails: one calls a wrong name, a strange authority and an expired certificate
//! by the same words. So, after a failure and never before one, the client's files are looked at and the server is met once more, for its certificate.
//!
//! Must not: decide whether a connection may be used (the drivers do), send anything that the drivers would not, or put a key or a password into words.

pub(crate) mod brokers;
mod driver;
mod files;
pub(crate) mod greeting;
mod meeting;

pub use driver::flaw;
pub use driver::{Attempt, cause};
pub use files::Files;
pub use meeting::{Met, Verify, ask, ask_unverified, meet, reach, refuses_a_certificate};

/// What the configuration calls the things that a person may have to mend.
#[derive(Clone, Copy, Debug)]
pub struct Keys {
    /// Where the server's address stands.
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
    /// Signed by an authority that is not trusted here.
    Stranger,
}

/// The cause and the key to mend, to stand behind the server's address; none when the meeting shows nothing wrong.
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
