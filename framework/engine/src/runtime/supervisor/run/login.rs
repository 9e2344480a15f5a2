//! Keeps a running Kafka client authenticated. It reports a missing token or a refused login, and finds out
//! when changed secrets need a new client.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::clients::diagnose::kerberos::KerberosFailure;
use crate::clients::kafka::{self, ConsumerHandle};
use crate::config::SinkConfig;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::watchers::credentials::{ClientCredentials, LoginFailureAction};

/// How long a login failure counts as ongoing. The client repeats the error every 30 s, and does not report
/// when a login succeeds.
const FAILURE_LASTS: Duration = Duration::from_secs(45);

pub(super) struct Login {
    credentials: ClientCredentials,
}

impl Login {
    /// Remembers the properties that the client was created with.
    pub(super) fn new(properties: BTreeMap<String, String>) -> Self {
        Self { credentials: ClientCredentials::new(properties) }
    }

    pub(super) fn report_missing_token(&mut self, consumer: &ConsumerHandle, live: &LiveSink) {
        let problem = consumer.token_error();
        let lacked_token = std::mem::replace(&mut self.credentials.lacks_token, problem.is_some());

        match problem {
            Some(reason) => {
                live.raise_stall(StallScope::Sink, StallCause::Login, "token", &reason, "; trying again")
            }
            None if lacked_token => live.clear_stall(&StallScope::Sink, StallCause::Login),
            None => {}
        }
    }

    /// Reads the secrets again if that is due. Returns whether they have changed, so that a new client is
    /// needed.
    pub(super) fn check_secrets(&mut self, settings: &SinkConfig) -> bool {
        if !self.credentials.secrets.is_look_due() {
            return false;
        }

        let name = &settings.name;
        let has_changed = settings.properties().and_then(|now| self.credentials.secrets.differ_from(&now));
        match &has_changed {
            Ok(false) => {}
            Ok(true) => {
                tracing::info!(
                    "{name}: secrets or certificates of [kafka] have changed: creating a new client"
                )
            }
            Err(error) => tracing::warn!("{name}: {error}; the Kafka client keeps its current credentials"),
        }
        has_changed.unwrap_or(false)
    }

    /// Reports a refused login. Returns whether a new client is needed, because librdkafka keeps retrying
    /// with its original secrets.
    pub(super) fn on_refused(&mut self, reason: &str, settings: &SinkConfig, live: &LiveSink) -> bool {
        let problem = match KerberosFailure::parse(reason) {
            Some(failure) => failure.to_string(),
            None => format!("Kafka refuses the login: {reason}"),
        };
        live.stall_table().raise_expiring_stall(
            FAILURE_LASTS,
            StallScope::Sink,
            StallCause::Login,
            "",
            &problem,
            Instant::now(),
        );

        // A token may have been revoked, or a certificate replaced.
        kafka::reload_secrets();

        let name = &settings.name;
        let action = self.credentials.refused(settings.properties(), Instant::now());
        match &action {
            LoginFailureAction::RecreateClient => tracing::warn!(
                "{name}: Kafka refuses the login, and the secrets have changed: creating a new client \
                 ({reason})"
            ),
            LoginFailureAction::Log => {
                tracing::warn!("{name}: {problem}; secrets from files are read again at each attempt")
            }
            LoginFailureAction::Unreadable(error) => tracing::warn!("{name}: {error}; trying again"),
            LoginFailureAction::Ignore => {}
        }
        action == LoginFailureAction::RecreateClient
    }
}
