//! Explains a failed database connection. It works for every driver whose URL has the server's address and
//! the client's certificate files.
//!
//! A message must not contain the URL or any part of a private key.

use super::{Files, Keys, Met, Verify};

/// The details of a failed attempt to connect to a database.
pub struct Attempt {
    /// The driver's error message.
    pub said: String,
    /// Whether the connection broke, as opposed to being refused.
    pub broke: bool,
    pub host: String,
    pub port: u16,
    pub files: Files,
    pub verify: Verify,
    pub keys: Keys,
    /// The name of the URL parameter that requires TLS.
    pub mode: &'static str,
    /// Probes the server with a TLS handshake, using the database's protocol.
    pub meet: fn(&str, u16, &Files, Verify) -> Met,
}

/// Returns a message if something is wrong with the client's certificate files.
pub fn flaw(files: &Files, keys: &Keys) -> Option<String> {
    files.flaw(keys).map(|flaw| format!("{flaw}. Fix this in the target's url"))
}

/// Returns the cause and the fix of a TLS problem that retrying cannot solve, or `None` if the failure has
/// another cause.
pub async fn cause(attempt: Attempt) -> Option<String> {
    let Attempt { said, broke, host, port, files, verify, keys, mode, meet } = attempt;
    if said.contains("does not support TLS") {
        return Some(format!(
            "the server does not support TLS. Enable TLS on the server, or change {mode} in the target's url"
        ));
    }
    if let Some(flaw) = flaw(&files, &keys) {
        return Some(flaw);
    }
    if said.contains("PKCS#8") && files.key_is_not_pkcs8() {
        return Some(format!(
            "the private key in {} must be in unencrypted PKCS #8 format. Convert it with: openssl pkcs8 \
             -topk8 -nodes -in KEY",
            keys.key
        ));
    }
    // A server that rejects a client certificate closes the connection, and its alert may be lost.
    if broke && files.certificate.is_none() && !super::refuses_a_certificate(&said) {
        return None;
    }
    let meeting = tokio::task::spawn_blocking(move || {
        let met = meet(&host, port, &files, verify);
        (met, super::words(&met, &host, &files, &keys))
    });
    match meeting.await.ok()? {
        (_, Some(words)) => Some(words),
        (Met::Disagreed, None) => Some(format!("{said}. The TLS handshake with the server failed")),
        // The server may be shutting down or starting.
        (_, None) => None,
    }
}
