//! Decides what to do when the brokers reject a login. If the secrets have changed since the client was
//! created, a new client is needed.
//!
//! A secret that is rotated on both sides must be picked up without a restart.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::clients::kafka::SecretsFingerprint;

/// The interval at which a persistent login failure is logged.
const LOG_EVERY: Duration = Duration::from_secs(60);

/// The properties and secrets that a Kafka client was created with.
pub(crate) struct ClientCredentials {
    made_with: BTreeMap<String, String>,
    last_logged: Option<Instant>,
    /// A fingerprint of the secrets that also covers the content of the certificate files.
    pub(crate) secrets: SecretsFingerprint,
    pub(crate) lacks_token: bool,
}

/// What to do after the brokers have rejected a login.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum LoginFailureAction {
    /// Create a new client, because the secrets have changed.
    RecreateClient,
    /// Log the failure, because the secrets are unchanged.
    Log,
    /// Log this error, because a secret cannot be read.
    Unreadable(String),
    /// Do nothing, because the failure was logged recently.
    Ignore,
}

impl ClientCredentials {
    pub(crate) fn new(made_with: BTreeMap<String, String>) -> Self {
        Self { secrets: SecretsFingerprint::of(&made_with), made_with, last_logged: None, lacks_token: false }
    }

    /// Decides what to do about a rejected login. `now` has the properties with the current secrets.
    pub(crate) fn refused(
        &mut self,
        now: Result<BTreeMap<String, String>, String>,
        at: Instant,
    ) -> LoginFailureAction {
        let recent =
            self.last_logged.is_some_and(|last_logged| at.saturating_duration_since(last_logged) < LOG_EVERY);
        match now {
            Ok(now) if now != self.made_with => LoginFailureAction::RecreateClient,
            _ if recent => LoginFailureAction::Ignore,
            other => {
                self.last_logged = Some(at);
                other.map_or_else(LoginFailureAction::Unreadable, |_| LoginFailureAction::Log)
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
        let mut credentials = ClientCredentials::new(with("first"));
        assert_eq!(credentials.refused(Ok(with("first")), began), LoginFailureAction::Log);
        assert_eq!(
            credentials.refused(Ok(with("first")), began + Duration::from_secs(59)),
            LoginFailureAction::Ignore
        );
        assert_eq!(
            credentials.refused(Err("gone".into()), began + Duration::from_secs(59)),
            LoginFailureAction::Ignore
        );
        let later = began + LOG_EVERY;
        assert_eq!(
            credentials.refused(Err("gone".into()), later),
            LoginFailureAction::Unreadable("gone".into())
        );
        assert_eq!(credentials.refused(Ok(with("second")), later), LoginFailureAction::RecreateClient);
    }
}
