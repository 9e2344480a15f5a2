//! Whether a client was made of other secrets and certificates than those of now. librdkafka reads them once, so new ones need a new client.
//!
//! Invariant: a client is not given up where nothing has changed, nor for files that are seen to be of no use.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::atomic::{AtomicU64, Ordering};

use super::login::{self, Login};
use crate::diagnose::brokers::flaw_of_files;

type Properties = BTreeMap<String, String>;

/// How often a look at the files was called for.
static ROUND: AtomicU64 = AtomicU64::new(0);

/// Has all sinks of this process read the secrets and certificates of `[kafka]` again, and get new tokens. Returns at once. Where something has changed, their
/// clients are replaced. The command calls this at SIGHUP.
pub fn reload_secrets() {
    look_again();
    login::renew_all();
}

/// The same without new tokens.
pub(super) fn look_again() {
    ROUND.fetch_add(1, Ordering::Relaxed);
}

/// What a client was made of.
pub(crate) struct Secrets {
    digest: u64,
    /// The last round that was looked into.
    round: AtomicU64,
}

impl Secrets {
    /// To be taken before the client is made: a file that changes in between then counts as changed.
    pub(crate) fn of(properties: &Properties) -> Self {
        Self { digest: digest(properties), round: AtomicU64::new(0) }
    }

    /// Whether a look was called for since this was asked last.
    pub(crate) fn is_look_due(&self) -> bool {
        let round = ROUND.load(Ordering::Relaxed);
        self.round.swap(round, Ordering::Relaxed) != round
    }

    /// Fails with what is wrong with the new ones.
    pub(crate) fn differ_from(&self, now: &Properties) -> Result<bool, String> {
        if digest(now) == self.digest {
            return Ok(false);
        }
        Login::read(&|key| now.get(key).map(String::as_str)).map_err(|mistake| mistake.to_string())?;
        flaw_of_files(&now.clone().into_iter().collect()).map_or(Ok(true), Err)
    }

    /// For those who leave it to the supervisor to say what is wrong.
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
