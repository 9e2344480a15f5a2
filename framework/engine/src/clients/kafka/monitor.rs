//! Sends metadata requests to the cluster, with a separate client that joins no consumer group.
//!
//! A connection answers in order, so on the consumer's connection a request would wait behind a long-polling
//! fetch.
//!
//! Invariants: each request runs on the blocking thread pool, never blocks the caller, and ends at its
//! timeout. Offsets are read with an explicit isolation level. A client that makes no progress is
//! [replaced](super::watchdog).

mod advertised;
mod api_versions;
mod client;
mod group;
mod group_client;
mod idle;
mod log_reader;
mod members;
mod offsets;
mod oversized;
mod read_back;
mod reader;
mod record_times;
mod sample;
mod shared_request;
mod topics;
mod writing;

pub(crate) use self::writing::TopicCleanup;
pub use api_versions::TransactionContents;
pub use group::MemberAssignment;
pub(crate) use group_client::GroupClient;
pub use log_reader::LogReader;
pub use members::{GroupMember, GroupMembers};
pub use offsets::PartitionBounds;
pub use oversized::OversizedResponse;
pub use record_times::{NextRecord, RecordTimeReader};
pub use topics::{TopicFacts, TopicState};
pub use writing::{TopicWritability, TransactionalIdResponse};

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use self::client::{MonitorClient, MonitorState, client_of, config, create};
use self::shared_request::SharedRequest;
use super::consumer::ClientError;
use super::ffi::{self, AdminError};
use super::last_timeout::LastTimeout;
use super::login::TokenError;
use super::watchdog::Activity;
use super::{ErrorCode, SecretsFingerprint};
use crate::model::record::TopicPartition;
use crate::model::settings::SinkSettings;
use crate::util::secret::Secret;

const TIMEOUT: Duration = Duration::from_secs(5);
/// The time from the first of a series of failed requests until a new client is tried.
const STALLED_MAX: Duration = Duration::from_secs(10);

/// The monitors that the sinks of this process share.
static SHARED: Mutex<Vec<SharedMonitor>> = Mutex::new(Vec::new());

struct SharedMonitor {
    properties: BTreeMap<String, Secret>,
    state: Weak<MonitorState>,
}

/// The requests that the sinks of a process make together. Polls are merged separately, so that a claim never
/// waits for the turn of a poll.
struct SharedRequests {
    cluster_id: SharedRequest<(), String>,
    all_topics: SharedRequest<(), Arc<Vec<(String, i32)>>>,
    topics: SharedRequest<Arc<str>, TopicFacts>,
    polled_topics: SharedRequest<Arc<str>, TopicFacts>,
    ends: SharedRequest<TopicPartition, Result<PartitionBounds, String>>,
    polled_ends: SharedRequest<TopicPartition, Result<PartitionBounds, String>>,
    /// librdkafka lists one consumer group at a time, so these requests can only take turns.
    group_turn: tokio::sync::Mutex<()>,
}

impl SharedRequests {
    fn new() -> Self {
        /// The sinks begin their polls at the same moment, and join within this time.
        const POLL_LINGER: Duration = Duration::from_millis(5);

        Self {
            cluster_id: SharedRequest::new(Duration::ZERO, |_| false),
            all_topics: SharedRequest::new(Duration::ZERO, |_| false),
            topics: SharedRequest::new(Duration::ZERO, |_| false),
            polled_topics: SharedRequest::new(POLL_LINGER, |_| false),
            ends: SharedRequest::new(Duration::ZERO, Result::is_err),
            polled_ends: SharedRequest::new(POLL_LINGER, Result::is_err),
            group_turn: tokio::sync::Mutex::default(),
        }
    }
}

/// The error of a metadata request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MonitorError {
    /// No broker answered in time, or the broker could not answer. A retry may succeed.
    #[error("Kafka does not answer: {0}")]
    Transient(String),
    /// TLS or authentication failed. The text has the broker's address, the cause and the option to fix.
    #[error("no connection to Kafka: {0}")]
    Authentication(String),
    /// The brokers authenticated us, but do not allow the request.
    #[error("Kafka denies access: {0}")]
    Authorization(String),
}

impl MonitorError {
    /// Returns an explanation if the request has failed at an address that the brokers advertise. The cluster's
    /// id and the list of topics can be read without using such an address.
    pub fn advertised_address_remedy(&self, brokers: &str) -> Option<String> {
        let Self::Transient(words) = self else { return None };
        advertised::unreachable_advertised_address(words, brokers)
    }

    /// Returns the message for a failed first request, with a hint on how to fix it.
    pub fn with_remedy(&self, brokers: &str) -> String {
        match self {
            Self::Transient(_) => self.advertised_address_remedy(brokers).unwrap_or_else(|| {
                format!("{self}. Check brokers = {brokers:?} and security.protocol in [kafka]")
            }),
            Self::Authentication(_) | Self::Authorization(_) => self.to_string(),
        }
    }
}

/// The id and size of a Kafka cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterFacts {
    /// The cluster's id. It is empty if the brokers report none.
    pub id: String,
    /// The number of live brokers.
    pub brokers: usize,
}

/// A function that returns the librdkafka properties with the current values of their secrets.
pub(crate) type PropertySource = Arc<dyn Fn() -> Result<BTreeMap<String, String>, String> + Send + Sync>;

pub(super) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A Kafka client for metadata and offset requests, which joins no consumer group. It is cheap to clone.
#[derive(Clone)]
pub struct Monitor(Arc<MonitorState>);

impl std::fmt::Debug for Monitor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Monitor")
    }
}

impl Monitor {
    /// Creates a monitor from librdkafka properties, without those of a consumer group. It does not connect
    /// yet.
    ///
    /// # Errors
    /// Fails if librdkafka rejects the properties.
    pub fn new(properties: &BTreeMap<String, String>) -> Result<Self, ClientError> {
        Self::with_properties(properties.clone(), None, None)
    }

    /// Creates a monitor that reads its properties again after a failed request, so that it picks up rotated
    /// secrets.
    ///
    /// # Errors
    /// Fails if a secret cannot be read, or if librdkafka rejects the properties.
    pub fn renewing(source: PropertySource) -> Result<Self, ClientError> {
        let properties = source().map_err(ClientError)?;
        Self::with_properties(properties, Some(source), None)
    }

    /// Returns the renewing monitor of all sinks that have the same Kafka properties, including the login.
    pub(crate) fn shared(settings: &SinkSettings) -> Result<Self, ClientError> {
        let mut shared = locked(&SHARED);
        shared.retain(|monitor| monitor.state.strong_count() > 0);
        let same = shared.iter().find(|monitor| monitor.properties == settings.kafka);
        if let Some(state) = same.and_then(|monitor| monitor.state.upgrade()) {
            return Ok(Self(state));
        }
        let source = settings.clone();
        let monitor = Self::renewing(Arc::new(move || source.properties()))?;
        shared.push(SharedMonitor { properties: settings.kafka.clone(), state: Arc::downgrade(&monitor.0) });
        Ok(monitor)
    }

    /// Creates a renewing monitor for a Kafka store. It reconnects after any client of the store has timed
    /// out.
    pub(super) fn heeding(source: PropertySource, last_timeout: &LastTimeout) -> Result<Self, ClientError> {
        Self::with_properties(source().map_err(ClientError)?, Some(source), Some(last_timeout))
    }

    fn with_properties(
        properties: BTreeMap<String, String>,
        source: Option<PropertySource>,
        last_timeout: Option<&LastTimeout>,
    ) -> Result<Self, ClientError> {
        let secrets = Mutex::new(SecretsFingerprint::of(&properties));
        let client = Mutex::new(Arc::new(create(&properties)?));
        let properties = Mutex::new(properties);
        let last_timeout =
            last_timeout.map(|last_timeout| (last_timeout.clone(), Mutex::new(Instant::now())));
        Ok(Self(idle::keep_served(MonitorState {
            source,
            properties,
            secrets,
            client,
            watchdog: Mutex::default(),
            forbidden: Mutex::default(),
            requests: SharedRequests::new(),
            last_timeout,
        })))
    }

    /// Describes the error of a first request together with its fix.
    pub fn explain(&self, error: &MonitorError, brokers: &str) -> String {
        self.0.with_remedy(error, brokers)
    }

    /// Returns the cluster's id, which is empty if the brokers report none. Only the first call waits for the
    /// brokers. The id then follows the client's metadata.
    ///
    /// # Errors
    /// Fails if the brokers do not answer or deny access.
    pub async fn cluster_id(&self) -> Result<String, MonitorError> {
        let read = |_| async { Ok(vec![self.ask(|client| ffi::cluster_id(client, TIMEOUT)).await?]) };
        Ok(self.0.requests.cluster_id.get(&[()], read).await?.remove(0))
    }

    /// Returns the cluster's id and its number of brokers. The brokers list all topics for this, so it must
    /// not be polled.
    ///
    /// # Errors
    /// Fails if the brokers do not answer.
    pub async fn cluster(&self) -> Result<ClusterFacts, MonitorError> {
        self.ask(|client| {
            let brokers = ffi::broker_ids(client, TIMEOUT)?.len();
            Ok(ClusterFacts { id: ffi::cluster_id(client, TIMEOUT)?, brokers })
        })
        .await
    }

    async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&MonitorClient) -> Result<T, AdminError> + Send + 'static,
    ) -> Result<T, MonitorError> {
        let inner = Arc::clone(&self.0);
        let asked = tokio::task::spawn_blocking(move || {
            let answer = inner.ask(question);
            let is_unanswered = matches!(answer, Err(MonitorError::Transient(_)));
            inner.observe(Activity::Request, is_unanswered, STALLED_MAX);
            answer
        });
        asked.await.unwrap_or_else(|_| Err(MonitorError::Transient("the request was cancelled".into())))
    }
}

fn missing<T>() -> Result<T, AdminError> {
    Err(AdminError { code: ErrorCode::Fail, reason: "it is missing from the broker's response".into() })
}

impl From<TokenError> for MonitorError {
    fn from(lack: TokenError) -> Self {
        if lack.is_refusal {
            Self::Authentication(lack.to_string())
        } else {
            Self::Transient(lack.to_string())
        }
    }
}

impl From<AdminError> for MonitorError {
    fn from(error: AdminError) -> Self {
        use ErrorCode::{ClusterAuthorizationFailed, GroupAuthorizationFailed, TopicAuthorizationFailed};
        match error.code {
            ClusterAuthorizationFailed | GroupAuthorizationFailed | TopicAuthorizationFailed => {
                Self::Authorization(error.reason)
            }
            _ => Self::Transient(error.reason),
        }
    }
}
