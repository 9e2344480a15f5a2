//! The monitor's client: how it is configured, how its errors are explained, and when it is replaced.

use std::collections::{BTreeMap, HashSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rdkafka::ClientConfig;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::KafkaError;

use super::idle::IdleClient;
use super::{MonitorError, PropertySource, SharedRequests, TIMEOUT, locked};
use crate::clients::diagnose::brokers::{self, LastConnectionError};
use crate::clients::diagnose::kerberos::{KerberosFailure, SILENT_KDC};
use crate::clients::kafka::consumer::ClientError;
use crate::clients::kafka::ffi::{self, AdminError, InterruptibleContext};
use crate::clients::kafka::last_timeout::LastTimeout;
use crate::clients::kafka::login::{self, AuthenticatedClient};
use crate::clients::kafka::skips::{STATISTICS_INTERVAL, SkipDetector};
use crate::clients::kafka::statistics::Statistics;
use crate::clients::kafka::watchdog::{Activity, Overdue, Watchdog};
use crate::clients::kafka::{ErrorCode, SecretsFingerprint, context, settings};

/// The socket timeout, after which an unresponsive connection is closed. It is short because any broker may
/// be gone without our knowing, and claims have to wait for one that answers.
const SILENT_MS: &str = "10000";
/// The metadata refresh interval. Topic requests go to the broker that the metadata names as the controller.
/// If that one dies, a client that reads no topic learns of the next only from this refresh. With the default
/// of five minutes, no topic could be claimed and no recreation detected for that long.
const METADATA_EVERY_MS: &str = "2000";

/// The monitor client's librdkafka context. It keeps the last connection error to explain a failed request,
/// instead of logging it.
#[derive(Debug, Default)]
pub(super) struct MonitorContext {
    pub(super) words: LastConnectionError,
    /// Whether any request has been answered. After that, requests always wait for their full timeout.
    answered: AtomicBool,
    pub(super) skips: SkipDetector,
    /// The text of the last error. The error that a poll returns has only its code.
    pub(super) last_reason: Mutex<String>,
    /// Whether the client has reported that access to its group is denied, which it does only once.
    pub(super) was_group_denied: AtomicBool,
}

impl ClientContext for MonitorContext {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, message: &str) {
        if context::is_connection(facility) {
            self.words.note(message);
            tracing::debug!(target: "librdkafka", facility, "{message}");
        } else {
            context::log(level, facility, message);
        }
    }

    fn stats_raw(&self, json: &[u8]) {
        if let Some(statistics) = Statistics::parse(json) {
            self.skips.observe(statistics);
        }
    }

    fn error(&self, error: KafkaError, reason: &str) {
        reason.clone_into(&mut locked(&self.last_reason));
        if error.rdkafka_error_code() == Some(ErrorCode::GroupAuthorizationFailed) {
            self.was_group_denied.store(true, Ordering::Relaxed);
        }
        if error.rdkafka_error_code() != Some(ErrorCode::AllBrokersDown) {
            self.words.note(reason);
        }
    }
}

impl ConsumerContext for MonitorContext {}

impl InterruptibleContext for MonitorContext {
    fn is_hopeless(&self, asked: Instant) -> bool {
        !self.answered.load(Ordering::Relaxed) && self.words.is_hopeless(asked)
    }
}

pub(super) type MonitorClient = AuthenticatedClient<BaseConsumer<MonitorContext>>;

pub(super) struct MonitorState {
    /// The source from which the properties are read again after a request has failed.
    pub(super) source: Option<PropertySource>,
    pub(super) properties: Mutex<BTreeMap<String, String>>,
    pub(super) secrets: Mutex<SecretsFingerprint>,
    pub(super) client: Mutex<Arc<MonitorClient>>,
    pub(super) watchdog: Mutex<Watchdog>,
    /// The topics that we were not allowed to read when their permissions were last checked.
    pub(super) forbidden: Mutex<HashSet<String>>,
    pub(super) requests: SharedRequests,
    /// The last timeout among the clients of a Kafka store, and when this monitor last checked it.
    pub(super) last_timeout: Option<(LastTimeout, Mutex<Instant>)>,
}

pub(super) fn create(properties: &BTreeMap<String, String>) -> Result<MonitorClient, ClientError> {
    client_of(&config(properties))
}

pub(super) fn client_of(config: &ClientConfig) -> Result<MonitorClient, ClientError> {
    // Check the files first, because librdkafka's error names neither the file nor the cause.
    if let Some(flaw) = brokers::flaw_of_files(config) {
        return Err(ClientError(flaw));
    }
    login::create(config, MonitorContext::default()).map_err(|error| ClientError::new(&error))
}

pub(super) fn config(properties: &BTreeMap<String, String>) -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("client.id", settings::CLIENT_ID).set("socket.timeout.ms", SILENT_MS);
    // Use the consumer's value, because librdkafka's default is too large for a lowered
    // receive.message.max.bytes.
    config.set("fetch.max.bytes", settings::FETCH_MAX.to_string());
    for (key, value) in properties {
        config.set(key, value);
    }
    for key in crate::clients::kafka::FORCED_PROPERTIES {
        config.remove(key);
    }
    // A report is an event, and these could arrive faster than the client is polled.
    config.remove(STATISTICS_INTERVAL);
    settings::fit_message_size(&mut config);
    config.set("allow.auto.create.topics", "false");
    config.set("topic.metadata.refresh.interval.ms", METADATA_EVERY_MS);
    // Some reasons why a broker closes a connection are logged only at this level.
    config.set_log_level(RDKafkaLogLevel::Info);
    config
}

impl IdleClient for MonitorState {
    fn serve_events(&self) {
        let client = Arc::clone(&locked(&self.client));
        ffi::serve(&client);
    }
}

impl MonitorState {
    pub(super) fn ask<T>(
        &self,
        question: impl FnOnce(&MonitorClient) -> Result<T, AdminError>,
    ) -> Result<T, MonitorError> {
        self.reconnect_after_timeout();
        if locked(&self.secrets).is_look_due() {
            self.renew();
        }

        let client = Arc::clone(&locked(&self.client));
        let listener = client.context();
        if !listener.answered.load(Ordering::Relaxed)
            && let Some(lack) = client.tokens.error_after_first_attempt()
        {
            self.renew();
            return Err(lack.into());
        }

        let began = Instant::now();
        let answer = question(&client);
        if let (Err(_), Some((last_timeout, _))) = (&answer, &self.last_timeout) {
            last_timeout.failed(began);
        }
        ffi::serve(&client);

        answer
            .inspect(|_| {
                listener.answered.store(true, Ordering::Relaxed);
                listener.words.forget();
            })
            .map_err(|error| {
                self.renew();
                match client.tokens.error() {
                    Some(lack) => MonitorError::Transient(lack.to_string()),
                    None => self.explained(MonitorError::from(error), listener),
                }
            })
    }

    fn reconnect_after_timeout(&self) {
        let Some((last_timeout, looked)) = &self.last_timeout else { return };
        // The lock is held until the new client exists, so that no other request uses the old one.
        let mut looked = locked(looked);
        if last_timeout.came_after(std::mem::replace(&mut *looked, Instant::now())) {
            self.replace_client("a request to Kafka got no response; reconnecting");
        }
    }

    /// Explains an unanswered request with the last connection error.
    fn explained(&self, error: MonitorError, listener: &MonitorContext) -> MonitorError {
        let MonitorError::Transient(message) = &error else { return error };
        let words = listener.words.get();
        // Once the brokers have answered, every error is transient, because a running sink keeps retrying.
        let refusal = if listener.answered.load(Ordering::Relaxed) {
            None
        } else {
            let config = config(&locked(&self.properties));
            brokers::refusal(words.as_deref(), &config)
        };
        match refusal {
            Some(refusal) => MonitorError::Authentication(refusal),
            None => MonitorError::Transient(brokers::describe(words.as_ref().unwrap_or(message))),
        }
    }

    /// Describes the error of a first request together with its fix. If the client has no token or ticket to
    /// log in with, that is the cause, and the address of the brokers is not to blame.
    pub(super) fn with_remedy(&self, error: &MonitorError, brokers: &str) -> String {
        let general = error.with_remedy(brokers);
        if !matches!(error, MonitorError::Transient(_)) {
            return general;
        }

        let client = Arc::clone(&locked(&self.client));
        if let Some(missing_token) = client.tokens.error() {
            return missing_token.to_string();
        }

        let properties = locked(&self.properties);
        let uses_kerberos = login::uses_kerberos(&|key| properties.get(key).map(String::as_str));
        match client.context().words.get() {
            Some(words) => KerberosFailure::parse(&words).map_or(general, |failure| failure.to_string()),
            None if uses_kerberos => format!("{general}. {SILENT_KDC}"),
            None => general,
        }
    }

    /// Replaces the client if the secrets have changed, so that the next request uses the current ones.
    fn renew(&self) {
        let Some(Ok(now)) = self.source.as_ref().map(|source| source()) else { return };
        let mut secrets = locked(&self.secrets);
        if secrets.differ_from(&now) == Ok(true) {
            *secrets = SecretsFingerprint::of(&now);
            *locked(&self.properties) = now;
            self.replace_client("the secrets in [kafka] have changed; replacing the monitoring client");
        }
    }

    /// Tells the watchdog whether an activity has failed, and tries a new client in the background if that has
    /// lasted for `limit`.
    pub(super) fn observe(self: &Arc<Self>, activity: Activity, is_stalled: bool, limit: Duration) {
        if let Some(overdue) = locked(&self.watchdog).observe(activity, is_stalled, limit, Instant::now()) {
            let state = Arc::clone(self);
            std::thread::spawn(move || state.replace_if_reachable(&overdue));
        }
    }

    /// During an outage, the old client is kept. It may know more brokers than the configuration names.
    fn replace_if_reachable(&self, overdue: &Overdue) {
        let stalled = Arc::clone(&locked(&self.client));
        let Some(fresh) = self.new_client() else { return };
        if ffi::broker_ids(&fresh, TIMEOUT).is_err() {
            return;
        }
        let mut current = locked(&self.client);
        // A client that was installed meanwhile may have newer secrets.
        if Arc::ptr_eq(&current, &stalled) {
            tracing::info!("{overdue}");
            *current = Arc::new(fresh);
        }
    }

    fn replace_client(&self, why: &str) {
        if self.reconnect() {
            tracing::warn!("{why}");
        }
    }

    /// Replaces the client, which discards its pending requests. Returns whether a new one could be created.
    pub(super) fn reconnect(&self) -> bool {
        let Some(fresh) = self.new_client() else { return false };
        let old = std::mem::replace(&mut *locked(&self.client), Arc::new(fresh));
        // Destroying a client may wait for its connections.
        std::thread::spawn(move || drop(old));
        true
    }

    fn new_client(&self) -> Option<MonitorClient> {
        let properties = locked(&self.properties).clone();
        let fresh = create(&properties)
            .inspect_err(|error| tracing::warn!(%error, "the monitoring client could not be replaced"))
            .ok()?;
        // Otherwise a later refusal would count as one at startup, which ends the sink.
        let answered = locked(&self.client).context().answered.load(Ordering::Relaxed);
        fresh.context().answered.store(answered, Ordering::Relaxed);
        Some(fresh)
    }
}
