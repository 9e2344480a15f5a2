//! Explains to the user why a connection failed. Nothing here is needed to read or write a record.
//!
//! The modules `brokers`, `kerberos` and `listener_probe` are specific to Kafka. The others deal with TLS,
//! for brokers and databases alike.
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
pub(crate) mod kerberos;
pub(crate) mod listener_probe;
mod tls_probe;

pub use driver::{FailedConnection, cause, flaw, unverified_name};
pub use files::TlsFiles;
pub use tls_probe::{
    TlsProbeResult, TlsVerification, ask, ask_unverified, certificate_flaw, probe_tls, reach,
    refuses_a_certificate,
};

/// The names of the TLS options in the configuration, for use in messages.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)]
pub struct TlsOptionNames {
    /// The option that has the server's address.
    pub address: &'static str,
    pub ca: &'static str,
    pub certificate: &'static str,
    pub key: &'static str,
}

/// What is wrong with the server's certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum CertificateFlaw {
    WrongName,
    Expired,
    NotYetValid,
    /// The certificate is signed by a CA that is not trusted here.
    UnknownCa,
}

/// Returns the cause and the fix for the result of a probe, as a message that follows the server's address.
/// Returns `None` if the probe found nothing wrong.
pub fn explain_probe(
    probe_result: &TlsProbeResult,
    host: &str,
    files: &TlsFiles,
    keys: &TlsOptionNames,
) -> Option<String> {
    let TlsOptionNames { address, ca, certificate, key } = keys;

    Some(match probe_result {
        TlsProbeResult::Unverified(CertificateFlaw::WrongName) => format!(
            "its certificate is not valid for the name {host:?}. Use one of the certificate's host names in \
             {address}, or give the server a certificate for this name"
        ),
        TlsProbeResult::Unverified(CertificateFlaw::Expired) => {
            format!(
                "its certificate has expired. The server needs a new one; changing {ca} or another option \
                 will not help"
            )
        }
        TlsProbeResult::Unverified(CertificateFlaw::NotYetValid) => {
            "its certificate is not valid yet. Compare this machine's clock with the server's".to_owned()
        }
        TlsProbeResult::Unverified(CertificateFlaw::UnknownCa) if files.ca.is_some() => format!(
            "its certificate is signed by a CA that is not in the file named by {ca}. Set that option to a \
             file with the right CA certificate"
        ),
        TlsProbeResult::Unverified(CertificateFlaw::UnknownCa) => format!(
            "its certificate is signed by a CA that this system does not trust. Set {ca} to a file with \
             that CA's certificate"
        ),
        TlsProbeResult::Refused if files.certificate.is_some() => format!(
            "it refuses the client certificate in {certificate}, which must be valid and signed by a CA \
             that the server trusts"
        ),
        TlsProbeResult::Refused => {
            format!(
                "it requires a client certificate. Set {certificate} to the certificate and {key} to its \
                 private key"
            )
        }
        TlsProbeResult::Accepted | TlsProbeResult::ProtocolMismatch | TlsProbeResult::NoAnswer => {
            return None;
        }
    })
}
