//! What a sink runs with.

pub(crate) mod defaults;
mod policies;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub use self::policies::{BadRecordsMax, BatchLimits, GroupProtocol, OnBadRecord, OnExpired};
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::topics::Topics;
use crate::util::secret::Secret;

/// The settings of one sink, from its section of the file and that of Kafka, or made by an embedding program.
///
/// Programs name every field of it, so it has no others: what came later is set on the [`SinkTask`](crate::SinkTask).
#[derive(Clone, Debug)]
pub struct SinkSettings {
    /// The sink's name.
    pub name: Arc<str>,
    /// Kafka group, and `consumer_group` of the stored offsets.
    pub group: Arc<str>,
    /// Topics to read, by name, or by a pattern that begins with `^`: see [`Topics`].
    pub topics: Vec<Arc<str>>,
    /// librdkafka's properties, `bootstrap.servers` among them.
    pub kafka: BTreeMap<String, Secret>,
    /// The rebalance protocol.
    pub protocol: GroupProtocol,
    /// Where a topic begins that has no stored offset.
    pub start: StartPolicy,
    /// Number of writers: connections, one transaction each.
    pub writers: usize,
    /// Caps of a batch.
    pub batch: BatchLimits,
    /// Bytes of records read and not yet committed, all partitions.
    pub memory: u64,
    /// How long a graceful stop waits for the transactions in flight.
    pub drain: Duration,
    /// Of one statement; our own timer waits five seconds longer.
    pub timeout: Duration,
    /// When a stored offset lies below the log start.
    pub on_expired: OnExpired,
    /// What becomes of a record that cannot become a row.
    pub on_bad_record: OnBadRecord,
    /// How long a record may wait for the row that its foreign key refers to.
    pub foreign_key_wait: Duration,
    /// The first claim may begin although the target has rows.
    pub into_rows: bool,
    /// End when the stored offsets have reached the ends that were read at the start.
    pub until_end: bool,
    /// Who we are, for people: host and process id.
    pub owner: Arc<str>,
}

impl SinkSettings {
    /// Settings with the file's defaults, for an embedding program.
    pub fn of(name: &str, brokers: &str, topics: &[&str]) -> Self {
        Self {
            name: name.into(),
            group: format!("oncesink-{name}").into(),
            topics: topics.iter().map(|topic| (*topic).into()).collect(),
            kafka: [("bootstrap.servers".to_owned(), Secret::literal(brokers))].into(),
            protocol: GroupProtocol::default(),
            start: StartPolicy::default(),
            writers: usize::try_from(defaults::WRITERS).unwrap_or(1),
            batch: BatchLimits {
                rows: usize::try_from(defaults::BATCH_ROWS).unwrap_or(1),
                bytes: usize::try_from(defaults::BATCH_BYTES).unwrap_or(usize::MAX),
                linger: defaults::BATCH_LINGER,
            },
            memory: defaults::MEMORY,
            drain: defaults::DRAIN,
            timeout: defaults::TIMEOUT,
            on_expired: OnExpired::default(),
            on_bad_record: OnBadRecord::default(),
            foreign_key_wait: defaults::FOREIGN_KEY_WAIT,
            into_rows: false,
            until_end: false,
            owner: owner().into(),
        }
    }

    /// librdkafka's properties with secrets resolved now.
    pub(crate) fn properties(&self) -> Result<BTreeMap<String, String>, String> {
        let read = |(key, value): (&String, &Secret)| match value.current() {
            Ok(value) => Ok((key.clone(), value)),
            Err(error) => Err(format!("kafka: {key:?}: {error}")),
        };
        self.kafka.iter().map(read).collect()
    }

    /// The list of topics, read.
    pub(crate) fn selection(&self) -> Result<Topics, Failure> {
        let topics = Topics::parse(&self.topics);
        topics.map_err(|message| Failure::fatal(format!("sinks.{}.topics: {message}", self.name)))
    }

    /// A target as the sink names it, made the identity of a row.
    pub(crate) fn with_name(&self, target: &str) -> Arc<str> {
        format!("{}: {target}", self.name).into()
    }

    /// The same for people.
    pub(crate) fn without_name<'t>(&self, identity: &'t str) -> &'t str {
        identity.strip_prefix(&*self.name).and_then(|rest| rest.strip_prefix(": ")).unwrap_or(identity)
    }

    /// Bytes of payload that may wait in a writer's queue, and again in its closed batches; a third share is left for the batch that commits and the
    /// one that is gathered.
    pub(crate) fn payload_share(&self) -> usize {
        let payload = payload_limit(self.memory, i64::try_from(self.writers).unwrap_or(i64::MAX));
        usize::try_from(payload / 3).unwrap_or(usize::MAX)
    }

    pub(crate) fn call_max(&self) -> Duration {
        self.timeout + Duration::from_secs(5)
    }
}

/// `host/pid`.
pub(crate) fn owner() -> String {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let host = if host.trim().is_empty() { "host" } else { host.trim() };
    format!("{host}/{}", std::process::id())
}

/// Resident memory is about three times the payload held.
pub(crate) fn payload_limit(memory: u64, writers: i64) -> u64 {
    memory / u64::try_from(writers).unwrap_or(1).max(1) / 3
}
