//! Explains a failed database connection. It works for every driver whose URL has the server's address and
//! the client's certificate files.
//!
//! A message must not contain the URL or any part of a private key.

use super::{TlsFiles, TlsOptionNames, TlsProbeResult, TlsVerification};

/// The details of a failed attempt to connect to a database.
#[allow(missing_docs)]
pub struct FailedConnection {
    /// The driver's error message.
    pub driver_message: String,
    /// Whether the connection broke, as opposed to being refused.
    pub broke: bool,
    pub host: String,
    pub port: u16,
    pub files: TlsFiles,
    pub verify: TlsVerification,
    pub keys: TlsOptionNames,
    /// The name of the URL parameter that requires TLS.
    pub mode: &'static str,
    /// Probes the server with a TLS handshake, using the database's protocol.
    pub probe_tls: fn(&str, u16, &TlsFiles, TlsVerification) -> TlsProbeResult,
}

/// Returns a message if something is wrong with the client's certificate files.
pub fn flaw(files: &TlsFiles, keys: &TlsOptionNames) -> Option<String> {
    files.flaw(keys).map(|flaw| format!("{flaw}. Fix this in the target's url"))
}

/// Describes whom a client trusts if it verifies only the CA. `mode` is the setting that verifies the name
/// too.
pub fn unverified_name(files: &TlsFiles, keys: &TlsOptionNames, mode: &str) -> String {
    let accepted = match files.ca {
        Some(_) => format!("any certificate from a CA in {}", keys.ca),
        None => "any public certificate".to_owned(),
    };
    format!("the server's host name is not verified, so {accepted} could impersonate the server. Set {mode}")
}

/// Returns the cause and the fix of a TLS problem that retrying cannot solve, or `None` if the failure has
/// another cause.
pub async fn cause(attempt: FailedConnection) -> Option<String> {
    let FailedConnection { driver_message, broke, host, port, files, verify, keys, mode, probe_tls } =
        attempt;
    if driver_message.contains("does not support TLS") {
        return Some(format!(
            "the server does not support TLS. Enable TLS on the server, or change {mode} in the target's url"
        ));
    }

    if let Some(flaw) = flaw(&files, &keys) {
        return Some(flaw);
    }
    if driver_message.contains("PKCS#8") && files.key_is_not_pkcs8() {
        return Some(format!(
            "the private key in {} must be in unencrypted PKCS #8 format. Convert it with: openssl pkcs8 \
             -topk8 -nodes -in KEY",
            keys.key
        ));
    }

    // A server that rejects a client certificate closes the connection, and its alert may be lost.
    if broke && files.certificate.is_none() && !super::refuses_a_certificate(&driver_message) {
        return None;
    }

    let probe_task = tokio::task::spawn_blocking(move || {
        let probe_result = probe_tls(&host, port, &files, verify);
        (probe_result, super::explain_probe(&probe_result, &host, &files, &keys))
    });
    match probe_task.await.ok()? {
        (_, Some(error_text)) => Some(error_text),
        (TlsProbeResult::ProtocolMismatch, None) => {
            Some(format!("{driver_message}. The TLS handshake with the server failed"))
        }
        // The server may be shutting down or starting.
        (_, None) => None,
    }
}
