//! Questions about the cluster, asked on a client of its own without a group.
//!
//! A consumer's connection answers in order, so a question would wait behind a fetch that itself waits for records; here it takes milliseconds.
//! Invariants: each question blocks a thread of the pool for that purpose, never the caller, and no longer than its timeout; offsets are read with a named
//! isolation level. A client that keeps answering "unknown partition" for one of them is replaced: one was seen to do so for minutes after a broker had come back.

mod advertised;
mod api_versions;
mod group;
mod group_client;
mod log_reader;
mod oversized;
mod read_back;
mod sample;
mod writing;

#[doc(hidden)]
pub use api_versions::Transactions;
pub use group::Holder;
pub(crate) use group_client::GroupClient;
pub(crate) use log_reader::LogReader;
pub use oversized::Oversized;
pub use writing::{IdAnswer, Output};

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::ClientConfig;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::KafkaError;

use super::consumer::ClientError;
use super::ffi::{self, AdminError, OffsetAnswer, OffsetQuery, Patience, Permissions};
use super::login::{self, LoggedIn, NoToken};
use super::silence::Silence;
use super::{ErrorCode, Secrets, context, refusal, settings};
use crate::diagnose::brokers::{self, LastWords};
use crate::record::TopicPartition;
use crate::topics::Topics;

const TIMEOUT: Duration = Duration::from_secs(5);
/// When a connection that does not answer is given up: soon after the question that it got. Each broker in turn may be one that only we still believe in, and claims wait
/// for the one that answers.
const SILENT_MS: &str = "10000";
/// Topics are asked about at the broker that the metadata call the controller. When that one dies, a client that reads no topic learns of another only by the
/// periodic refresh, which by default comes after five minutes; until then no topic could be claimed and no re-creation be noticed.
const METADATA_EVERY_MS: &str = "2000";
/// How long a client may not know a partition before it is replaced.
const UNKNOWN_LASTS: Duration = Duration::from_secs(10);

/// A question without an answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MonitorError {
    /// No broker answered in time, or it could not; another time may do.
    #[error("Kafka does not answer: {0}")]
    Transient(String),
    /// They and we do not come to terms: TLS, certificate, user or password. Has the address, the cause and the key to mend.
    #[error("no connection to Kafka: {0}")]
    Authentication(String),
    /// The brokers know who we are and do not allow the question.
    #[error("Kafka denies access: {0}")]
    Authorization(String),
}

impl MonitorError {
    /// The error of the first question, with what helps; a refusal says that itself.
    pub fn with_remedy(&self, brokers: &str) -> String {
        match self {
            Self::Transient(words) => advertised::misled(words, brokers).unwrap_or_else(|| {
                format!("{self}. Check brokers = {brokers:?} and security.protocol in [kafka]")
            }),
            Self::Authentication(_) | Self::Authorization(_) => self.to_string(),
        }
    }
}

/// What a topic is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicFacts {
    /// Its name.
    pub name: Arc<str>,
    /// Whether it is there.
    pub state: TopicState,
}

/// Whether a topic is there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicState {
    /// It is.
    Exists {
        /// Its id in base64. Never used again once the topic is deleted. None when the brokers tell none, as before Kafka 2.8; that they do not answer is
        /// never told in this way.
        id: Option<String>,
        /// How many partitions it has.
        partitions: i32,
    },
    /// The broker does not know it. So it says for some tens of milliseconds after a topic was made, too: no proof of deletion.
    Unknown,
    /// It could not be asked about, or we may not.
    Error(String),
}

/// The ends of a partition's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ends {
    /// The first offset that is still there.
    pub log_start: i64,
    /// The offset that the next record gets, records of open transactions counted.
    pub high_watermark: i64,
    /// Where the first open transaction begins, or the high watermark: a consumer gets no further.
    pub last_stable: i64,
    /// Leader epoch of the high watermark.
    pub leader_epoch: Option<i32>,
}

/// What a cluster is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterFacts {
    /// Its id.
    pub id: String,
    /// How many brokers are up.
    pub brokers: usize,
}

/// Keeps what librdkafka says about connections, for the error of the question that then fails; not a line of it is logged before that.
#[derive(Debug, Default)]
struct Listener {
    words: LastWords,
    /// Whether a question was ever answered: from then on every question is worth waiting for.
    answered: AtomicBool,
}

impl ClientContext for Listener {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, message: &str) {
        if context::is_connection(facility) {
            self.words.note(message);
            tracing::debug!(target: "librdkafka", facility, "{message}");
        } else {
            context::log(level, facility, message);
        }
    }

    fn error(&self, error: KafkaError, reason: &str) {
        if error.rdkafka_error_code() != Some(ErrorCode::AllBrokersDown) {
            self.words.note(reason);
        }
    }
}

impl ConsumerContext for Listener {}

impl Patience for Listener {
    fn hopeless(&self, asked: Instant) -> bool {
        !self.answered.load(Ordering::Relaxed) && self.words.hopeless(asked)
    }
}

type Client = LoggedIn<BaseConsumer<Listener>>;

/// Properties with the secrets as they are now.
pub type PropertySource = Arc<dyn Fn() -> Result<BTreeMap<String, String>, String> + Send + Sync>;

struct Inner {
    /// Read again when a question fails.
    source: Option<PropertySource>,
    properties: Mutex<BTreeMap<String, String>>,
    secrets: Mutex<Secrets>,
    client: Mutex<Arc<Client>>,
    unknown: Mutex<Unknown>,
    /// The topics that we were not allowed to read when their permissions were last checked.
    forbidden: Mutex<HashSet<String>>,
    /// That of a store, and when it was last looked at.
    silence: Option<(Silence, Mutex<Instant>)>,
}

/// Partitions that the client did not know, and since when; whatever it says of others.
#[derive(Default)]
struct Unknown(HashMap<TopicPartition, Instant>);

impl Unknown {
    /// Takes answers in; gives whether one of these partitions has been unknown for too long.
    fn lasts(&mut self, answers: &[OffsetAnswer], now: Instant) -> bool {
        let mut lasts = false;
        for answer in answers {
            if is_unknown(answer) {
                let since = *self.0.entry(answer.place.clone()).or_insert(now);
                lasts |= now.duration_since(since) >= UNKNOWN_LASTS;
            } else {
                self.0.remove(&answer.place);
            }
        }
        lasts
    }
}

pub(super) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The monitor; cheap to clone.
#[derive(Clone)]
pub struct Monitor(Arc<Inner>);

impl std::fmt::Debug for Monitor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Monitor")
    }
}

impl Monitor {
    /// A monitor with librdkafka's properties; what is about groups is left out. Nothing is contacted yet.
    ///
    /// # Errors
    /// When librdkafka refuses the properties.
    pub fn new(properties: &BTreeMap<String, String>) -> Result<Self, ClientError> {
        Self::made_of(properties.clone(), None, None)
    }

    /// The same with properties that are read again when a question fails: a rotated secret makes a new client.
    ///
    /// # Errors
    /// When a secret cannot be read, or librdkafka refuses the properties.
    pub fn renewing(source: PropertySource) -> Result<Self, ClientError> {
        let properties = source().map_err(ClientError)?;
        Self::made_of(properties, Some(source), None)
    }

    /// The same as one of the clients of a store.
    pub(super) fn heeding(source: PropertySource, silence: &Silence) -> Result<Self, ClientError> {
        Self::made_of(source().map_err(ClientError)?, Some(source), Some(silence))
    }

    fn made_of(
        properties: BTreeMap<String, String>,
        source: Option<PropertySource>,
        silence: Option<&Silence>,
    ) -> Result<Self, ClientError> {
        let secrets = Mutex::new(Secrets::of(&properties));
        let client = Mutex::new(Arc::new(create(&properties)?));
        let properties = Mutex::new(properties);
        let silence = silence.map(|silence| (silence.clone(), Mutex::new(Instant::now())));
        let (unknown, forbidden) = (Mutex::default(), Mutex::default());
        Ok(Self(Arc::new(Inner { source, properties, secrets, client, unknown, forbidden, silence })))
    }

    /// Describes the error of a first request together with its fix. If the client has no token to log in
    /// with, that is the cause, and the address of the brokers is not to blame.
    pub fn explain(&self, error: &MonitorError, brokers: &str) -> String {
        let missing_token = locked(&self.0.client).tokens.lack();
        match (error, missing_token) {
            (MonitorError::Transient(_), Some(missing_token)) => missing_token.to_string(),
            _ => error.with_remedy(brokers),
        }
    }

    /// The cluster's id.
    ///
    /// # Errors
    /// As [`MonitorError`] says.
    pub async fn cluster_id(&self) -> Result<String, MonitorError> {
        self.cluster().await.map(|cluster| cluster.id)
    }

    /// The cluster's id and size.
    ///
    /// # Errors
    /// As [`MonitorError`] says.
    pub async fn cluster(&self) -> Result<ClusterFacts, MonitorError> {
        let (id, brokers) = self.ask(|client| ffi::describe_cluster(client, TIMEOUT)).await?;
        Ok(ClusterFacts { id, brokers: brokers.len() })
    }

    /// Describes these topics in one request, and checks that we may read them. The results are in the same
    /// order.
    ///
    /// # Errors
    /// As [`MonitorError`] says, when there is no answer at all.
    pub async fn topics(&self, names: &[Arc<str>]) -> Result<Vec<TopicFacts>, MonitorError> {
        self.describe_topics(names, Permissions::Check).await
    }

    /// Like [`topics`](Self::topics), for callers that poll. Permissions are checked only while one of the
    /// topics is known to be forbidden. A revoked permission fails the next fetch, and the claim that follows
    /// checks it.
    pub(crate) async fn poll_topics(&self, names: &[Arc<str>]) -> Result<Vec<TopicFacts>, MonitorError> {
        let any_forbidden = {
            let forbidden = locked(&self.0.forbidden);
            names.iter().any(|name| forbidden.contains(&**name))
        };
        self.describe_topics(names, if any_forbidden { Permissions::Check } else { Permissions::Skip }).await
    }

    async fn describe_topics(
        &self,
        names: &[Arc<str>],
        permissions: Permissions,
    ) -> Result<Vec<TopicFacts>, MonitorError> {
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let asked = names.to_vec();
        let answers = self
            .ask(move |client| {
                let names: Vec<&str> = asked.iter().map(|name| &**name).collect();
                ffi::describe_topics(client, &names, permissions, TIMEOUT)
            })
            .await?;
        for answer in &answers {
            let mut forbidden = locked(&self.0.forbidden);
            match &answer.found {
                Err(error) if error.code == ErrorCode::TopicAuthorizationFailed => {
                    forbidden.insert(answer.name.clone());
                }
                _ if permissions == Permissions::Check => {
                    forbidden.remove(&answer.name);
                }
                _ => {}
            }
        }
        let mut found: HashMap<String, Result<(Option<String>, i32), AdminError>> =
            answers.into_iter().map(|answer| (answer.name, answer.found)).collect();
        let properties = locked(&self.0.properties).clone();
        Ok(names.iter().map(|name| topic_facts(name, found.remove(&**name), &properties)).collect())
    }

    /// The topics that belong to a pattern of this list and are not named there, with their partition counts, sorted. One that the brokers cannot tell about now
    /// is left out: it comes with a later question.
    ///
    /// # Errors
    /// As [`MonitorError`] says, when there is no answer at all.
    pub async fn matching(&self, topics: &Topics) -> Result<Vec<(Arc<str>, i32)>, MonitorError> {
        if topics.patterns().is_empty() {
            return Ok(Vec::new());
        }
        let all = self.ask(all_topics).await?;
        let mut matching: Vec<(Arc<str>, i32)> = all
            .into_iter()
            .filter(|(name, _)| !topics.is_named(name) && topics.pattern_of(name).is_some())
            .map(|(name, partitions)| (name.into(), partitions))
            .collect();
        matching.sort();
        Ok(matching)
    }

    /// The ends of these partitions, in their order.
    ///
    /// # Errors
    /// As [`MonitorError`] says, when there is no answer at all; for a single partition, the reason.
    pub async fn ends(&self, places: &[TopicPartition]) -> Result<Vec<Result<Ends, String>>, MonitorError> {
        let queries = [OffsetQuery::LogStart, OffsetQuery::HighWatermark, OffsetQuery::LastStable];
        let answers = self.offsets(places, queries.to_vec()).await?;
        Ok(places.iter().map(|place| ends_of(place, &answers)).collect())
    }

    /// The offset of the first record at or after this time (milliseconds since the epoch), records of open transactions counted; none when there is no
    /// record that late. In the order of the partitions.
    ///
    /// # Errors
    /// As [`MonitorError`] says, also when it fails for a single partition: a start must not be guessed.
    pub async fn at_time(
        &self,
        places: &[TopicPartition],
        timestamp_ms: i64,
    ) -> Result<Vec<Option<i64>>, MonitorError> {
        let answers = self.offsets(places, vec![OffsetQuery::AtTime(timestamp_ms.max(0))]).await?;
        let offset_of = |place: &TopicPartition| {
            let (offset, _) = answers
                .first()
                .and_then(|found| found.get(place))
                .cloned()
                .unwrap_or_else(missing)
                .map_err(|error| {
                    MonitorError::from(AdminError { reason: format!("{place}: {}", error.reason), ..error })
                })?;
            Ok((offset >= 0).then_some(offset))
        };
        places.iter().map(offset_of).collect()
    }

    async fn offsets(
        &self,
        places: &[TopicPartition],
        queries: Vec<OffsetQuery>,
    ) -> Result<Vec<Found>, MonitorError> {
        if places.is_empty() {
            return Ok(queries.iter().map(|_| Found::new()).collect());
        }
        let asked = places.to_vec();
        let answers = self.ask(move |client| ffi::list_offsets(client, &asked, &queries, TIMEOUT)).await?;
        // All queries of one question are answered from the same knowledge.
        if let Some(answers) = answers.first() {
            let mut unknown = locked(&self.0.unknown);
            if unknown.lasts(answers, Instant::now()) {
                unknown.0.clear();
                self.0.replace_client(
                    "a partition has been missing from the monitoring client's metadata for too long; \
                         replacing the client",
                );
            }
        }
        let by_place = |list: Vec<OffsetAnswer>| list.into_iter().map(|a| (a.place, a.found)).collect();
        Ok(answers.into_iter().map(by_place).collect())
    }

    async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&Client) -> Result<T, AdminError> + Send + 'static,
    ) -> Result<T, MonitorError> {
        let inner = Arc::clone(&self.0);
        let asked = tokio::task::spawn_blocking(move || inner.ask(question));
        asked.await.unwrap_or_else(|_| Err(MonitorError::Transient("the request was cancelled".into())))
    }
}

/// Every topic that we may see, with its partition count.
fn all_topics(client: &Client) -> Result<Vec<(String, i32)>, AdminError> {
    let metadata = client.fetch_metadata(None, TIMEOUT).map_err(|error| AdminError {
        code: error.rdkafka_error_code().unwrap_or(ErrorCode::Fail),
        reason: error.to_string(),
    })?;
    let there = metadata.topics().iter().filter(|topic| topic.error().is_none());
    Ok(there
        .map(|topic| (topic.name().to_owned(), i32::try_from(topic.partitions().len()).unwrap_or(i32::MAX)))
        .filter(|(_, partitions)| *partitions > 0)
        .collect())
}

fn create(properties: &BTreeMap<String, String>) -> Result<Client, ClientError> {
    client_of(&config(properties))
}

fn client_of(config: &ClientConfig) -> Result<Client, ClientError> {
    // Before librdkafka looks, which names neither file nor cause.
    if let Some(flaw) = brokers::flaw_of_files(config) {
        return Err(ClientError(flaw));
    }
    login::create(config, Listener::default()).map_err(|error| ClientError::new(&error))
}

fn config(properties: &BTreeMap<String, String>) -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("client.id", settings::CLIENT_ID).set("socket.timeout.ms", SILENT_MS);
    // As the consumer has it: librdkafka's own default is more than a lowered receive.message.max.bytes may be.
    config.set("fetch.max.bytes", settings::FETCH_MAX.to_string());
    for (key, value) in properties {
        config.set(key, value);
    }
    for key in super::FORCED_PROPERTIES {
        config.remove(key);
    }
    config.set("allow.auto.create.topics", "false");
    config.set("topic.metadata.refresh.interval.ms", METADATA_EVERY_MS);
    // Some of what a broker's closing of a connection may mean is said at this level only.
    config.set_log_level(RDKafkaLogLevel::Info);
    config
}

impl Inner {
    fn ask<T>(&self, question: impl FnOnce(&Client) -> Result<T, AdminError>) -> Result<T, MonitorError> {
        self.heed_silence();
        if locked(&self.secrets).is_look_due() {
            self.renew();
        }
        let client = Arc::clone(&locked(&self.client));
        let listener = client.context();
        if !listener.answered.load(Ordering::Relaxed)
            && let Some(lack) = client.tokens.lack_when_tried()
        {
            self.renew();
            return Err(lack.into());
        }
        let began = Instant::now();
        let answer = question(&client);
        if let (Err(_), Some((silence, _))) = (&answer, &self.silence) {
            silence.failed(began);
        }
        ffi::serve(&client);
        answer
            .inspect(|_| {
                listener.answered.store(true, Ordering::Relaxed);
                listener.words.forget();
            })
            .map_err(|error| {
                self.renew();
                match client.tokens.lack() {
                    Some(lack) => MonitorError::Transient(lack.to_string()),
                    None => self.explained(MonitorError::from(error), listener),
                }
            })
    }

    fn heed_silence(&self) {
        let Some((silence, looked)) = &self.silence else { return };
        // Held until the new client is there, or another question would get the old one.
        let mut looked = locked(looked);
        if silence.came_after(std::mem::replace(&mut *looked, Instant::now())) {
            self.replace_client("a request to Kafka got no response; reconnecting");
        }
    }

    /// A question without an answer, by what was said about the connections meanwhile.
    fn explained(&self, error: MonitorError, listener: &Listener) -> MonitorError {
        let MonitorError::Transient(said) = &error else { return error };
        let words = listener.words.get();
        // While a sink runs, brokers are waited for whatever they say, and asked every second.
        let refusal = if listener.answered.load(Ordering::Relaxed) {
            None
        } else {
            brokers::refusal(words.as_deref(), &config(&locked(&self.properties)))
        };
        match refusal {
            Some(refusal) => MonitorError::Authentication(refusal),
            None => MonitorError::Transient(brokers::plain(words.as_ref().unwrap_or(said)).to_owned()),
        }
    }

    /// Where the secrets have changed, the next question is asked with those of now.
    fn renew(&self) {
        let Some(Ok(now)) = self.source.as_ref().map(|source| source()) else { return };
        let mut secrets = locked(&self.secrets);
        if secrets.differ_from(&now) == Ok(true) {
            *secrets = Secrets::of(&now);
            *locked(&self.properties) = now;
            self.replace_client("the secrets in [kafka] have changed; replacing the monitoring client");
        }
    }

    fn replace_client(&self, why: &str) {
        let properties = locked(&self.properties).clone();
        match create(&properties) {
            Ok(fresh) => {
                tracing::warn!("{why}");
                // Or a refusal would be taken for one at the start, which ends a sink.
                let answered = locked(&self.client).context().answered.load(Ordering::Relaxed);
                fresh.context().answered.store(answered, Ordering::Relaxed);
                let old = std::mem::replace(&mut *locked(&self.client), Arc::new(fresh));
                // Destroying a client may wait for its connections.
                std::thread::spawn(move || drop(old));
            }
            Err(error) => tracing::warn!(%error, "the monitoring client could not be replaced"),
        }
    }
}

type Found = HashMap<TopicPartition, Result<(i64, Option<i32>), AdminError>>;

fn missing<T>() -> Result<T, AdminError> {
    Err(AdminError { code: ErrorCode::Fail, reason: "it is missing from the broker's response".into() })
}

fn is_unknown(answer: &OffsetAnswer) -> bool {
    use ErrorCode::{UnknownPartition, UnknownTopic, UnknownTopicOrPartition};
    let code = answer.found.as_ref().err().map(|error| error.code);
    matches!(code, Some(UnknownPartition | UnknownTopic | UnknownTopicOrPartition))
}

fn topic_facts(
    name: &Arc<str>,
    found: Option<Result<(Option<String>, i32), AdminError>>,
    properties: &BTreeMap<String, String>,
) -> TopicFacts {
    let state = match found.unwrap_or_else(missing) {
        Ok((id, partitions)) => TopicState::Exists { id, partitions },
        Err(AdminError { code: ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopic, .. }) => {
            TopicState::Unknown
        }
        Err(AdminError { code: ErrorCode::TopicAuthorizationFailed, .. }) => {
            TopicState::Error(refusal::of_topic(name, properties))
        }
        Err(error) => TopicState::Error(error.reason),
    };
    TopicFacts { name: Arc::clone(name), state }
}

fn ends_of(place: &TopicPartition, answers: &[Found]) -> Result<Ends, String> {
    let of = |index: usize| {
        let found = answers.get(index).and_then(|found| found.get(place)).cloned();
        found.unwrap_or_else(missing).map_err(|error| error.reason)
    };
    let ((log_start, _), (high_watermark, leader_epoch), (last_stable, _)) = (of(0)?, of(1)?, of(2)?);
    Ok(Ends { log_start, high_watermark, last_stable, leader_epoch })
}

impl From<NoToken> for MonitorError {
    fn from(lack: NoToken) -> Self {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(partition: i32, code: Option<ErrorCode>) -> OffsetAnswer {
        let found = code.map_or(Ok((7, None)), |code| Err(AdminError { code, reason: String::new() }));
        OffsetAnswer { place: TopicPartition::new("orders", partition), found }
    }

    #[test]
    fn a_partition_that_stays_unknown_beside_others_that_are_known_needs_another_client() {
        let (mut unknown, begin) = (Unknown::default(), Instant::now());
        let at = |seconds| begin + Duration::from_secs(seconds);
        let new = || [answer(2, Some(ErrorCode::UnknownPartition))];
        assert!(!unknown.lasts(&new(), at(0)));
        assert!(!unknown.lasts(&[answer(0, None), answer(1, None)], at(5)), "others are known");
        assert!(!unknown.lasts(&new(), at(9)));
        assert!(unknown.lasts(&new(), at(10)));
        assert!(!unknown.lasts(&[answer(2, None)], at(11)));
        assert!(!unknown.lasts(&new(), at(30)), "it was known meanwhile");
        assert!(
            !unknown.lasts(&[answer(0, Some(ErrorCode::BrokerTransportFailure))], at(50)),
            "no answer is none"
        );
    }
}
