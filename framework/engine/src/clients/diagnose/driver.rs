//! What a database driver's failed connection comes to: the same for every driver that gives the client's files and the server's address in a url.
//!
//! Must not: put the url or anything of a key into words.

use super::{Files, Keys, Met, Verify};

/// A connection that failed.
pub struct Attempt {
    /// The driver's words.
    pub said: String,
    /// Whether the connection broke, instead of being refused.
    pub broke: bool,
    pub host: String,
    pub port: u16,
    pub files: Files,
    pub verify: Verify,
    pub keys: Keys,
    /// The parameter by which TLS is demanded.
    pub mode: &'static str,
    /// Meets the server once more, by its protocol.
    pub meet: fn(&str, u16, &Files, Verify) -> Met,
}

/// What is wrong with the client's files, for people.
pub fn flaw(files: &Files, keys: &Keys) -> Option<String> {
    files.flaw(keys).map(|flaw| format!("{flaw}. Fix this in the target's url"))
}

/// What cannot be mended by waiting; none when the reason is another one.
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
    // A server that refuses a certificate closes the connection, and its words may be lost in that.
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
        // It may be on its way down, or up.
        (_, None) => None,
    }
}
