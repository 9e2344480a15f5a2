//! Logins that the brokers refuse: with other secrets than the client was made with, a new client is due.
//!
//! Must not: hold a login for good. A secret that is rotated on both sides is picked up without a restart.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::clients::kafka::SecretsFingerprint;

/// A refusal that lasts is said this often.
const SAID_EVERY: Duration = Duration::from_secs(60);

/// What a client was made with.
pub(crate) struct Credentials {
    made_with: BTreeMap<String, String>,
    said: Option<Instant>,
    /// The same with the content of the certificates.
    pub(crate) secrets: SecretsFingerprint,
    pub(crate) lacks_token: bool,
}

/// What follows from a refusal.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The secrets are others by now.
    Renew,
    /// They are the same; people should know.
    Say,
    /// One of them cannot be read; why.
    Unreadable(String),
    /// It was said a short while ago.
    Silence,
}

impl Credentials {
    pub(crate) fn new(made_with: BTreeMap<String, String>) -> Self {
        Self { secrets: SecretsFingerprint::of(&made_with), made_with, said: None, lacks_token: false }
    }

    /// A login was refused; `now` are the properties with the secrets as they are now.
    pub(crate) fn refused(&mut self, now: Result<BTreeMap<String, String>, String>, at: Instant) -> Verdict {
        let recent = self.said.is_some_and(|said| at.saturating_duration_since(said) < SAID_EVERY);
        match now {
            Ok(now) if now != self.made_with => Verdict::Renew,
            _ if recent => Verdict::Silence,
            other => {
                self.said = Some(at);
                other.map_or_else(Verdict::Unreadable, |_| Verdict::Say)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_secret_makes_a_new_client_and_an_unchanged_one_is_told_once_a_minute() {
        let with = |password: &str| -> BTreeMap<String, String> {
            [("sasl.password".to_owned(), password.to_owned())].into()
        };
        let began = Instant::now();
        let mut credentials = Credentials::new(with("first"));
        assert_eq!(credentials.refused(Ok(with("first")), began), Verdict::Say);
        assert_eq!(credentials.refused(Ok(with("first")), began + Duration::from_secs(59)), Verdict::Silence);
        assert_eq!(
            credentials.refused(Err("gone".into()), began + Duration::from_secs(59)),
            Verdict::Silence
        );
        let later = began + SAID_EVERY;
        assert_eq!(credentials.refused(Err("gone".into()), later), Verdict::Unreadable("gone".into()));
        assert_eq!(credentials.refused(Ok(with("second")), later), Verdict::Renew);
    }
}
