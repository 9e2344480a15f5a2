//! Detects whether secrets or certificates have changed since a client was created. librdkafka reads them
//! only once, so new ones need a new client.
//!
//! Invariant: a client is not replaced if nothing has changed, or if the new files are found to be unusable.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::atomic::{AtomicU64, Ordering};

use super::login::{self, TokenLogin};
use crate::clients::diagnose::brokers::flaw_of_files;

type Properties = BTreeMap<String, String>;

/// The number of times that a check of the secrets has been requested.
static ROUND: AtomicU64 = AtomicU64::new(0);

/// Makes all sinks of this process read the secrets and certificates of `[kafka]` again and fetch new tokens.
/// If something has changed, their clients are replaced. This function returns immediately. The `oncesink`
/// command calls it on SIGHUP.
pub fn reload_secrets() {
    request_check();
    login::renew_all();
}

/// Requests a check of the secrets, without fetching new tokens.
pub(super) fn request_check() {
    ROUND.fetch_add(1, Ordering::Relaxed);
}

/// A hash of the properties and certificate files from which a client was created.
pub(crate) struct SecretsFingerprint {
    digest: u64,
    /// The value of [`ROUND`] at the last check.
    round: AtomicU64,
}

impl SecretsFingerprint {
    /// Hashes the current secrets. Call this before creating the client, so that a file that changes in
    /// between counts as changed.
    pub(crate) fn of(properties: &Properties) -> Self {
        Self { digest: digest(properties), round: AtomicU64::new(0) }
    }

    /// Returns whether a check was requested since the last call.
    pub(crate) fn is_look_due(&self) -> bool {
        let round = ROUND.load(Ordering::Relaxed);
        self.round.swap(round, Ordering::Relaxed) != round
    }

    /// Returns whether the secrets have changed. Fails with an explanation if the new ones are unusable.
    pub(crate) fn differ_from(&self, now: &Properties) -> Result<bool, String> {
        if digest(now) == self.digest {
            return Ok(false);
        }
        TokenLogin::read(&|key| now.get(key).map(String::as_str)).map_err(|mistake| mistake.to_string())?;
        flaw_of_files(&now.clone().into_iter().collect()).map_or(Ok(true), Err)
    }

    /// Returns whether there are new, usable secrets. It ignores errors, which the supervisor reports.
    pub(super) fn are_outdated(&self, source: &super::PropertySource) -> bool {
        source().and_then(|now| self.differ_from(&now)) == Ok(true)
    }
}

fn digest(properties: &Properties) -> u64 {
    let mut hasher = DefaultHasher::new();
    properties.hash(&mut hasher);
    for (_, path) in
        properties.iter().filter(|(key, _)| key.starts_with("ssl.") && key.ends_with(".location"))
    {
        std::fs::read(path).ok().hash(&mut hasher);
    }
    hasher.finish()
}
