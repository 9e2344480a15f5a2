//! The settings that a sink runs with.

pub(crate) mod defaults;
mod policies;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub use self::policies::{BadRecordsMax, BatchLimits, GroupProtocol, OnBadRecord, OnExpired};
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::store::StoredSinkName;
use crate::model::topics::Topics;
use crate::util::secret::Secret;

/// The settings of one sink. They come from the configuration file, or are built by an embedding program.
///
/// Begin with [`SinkSettings::of`], and assign the fields that should differ. Other settings are made on the
/// [`SinkTask`](crate::SinkTask).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SinkSettings {
    /// Returns the sink's name.
    pub name: Arc<str>,
    /// The Kafka consumer group, which is also the `consumer_group` of the stored offsets.
    pub group: Arc<str>,
    /// The topics to read. Each entry is a name, or a pattern that begins with `^`. See [`Topics`].
    pub topics: Vec<Arc<str>>,
    /// The librdkafka properties, including `bootstrap.servers`.
    pub kafka: BTreeMap<String, Secret>,
    /// The rebalance protocol.
    pub protocol: GroupProtocol,
    /// Where to start reading a topic that has no stored offsets.
    pub start: StartPolicy,
    /// Whether the sink has `start = "none"`. Its start policy is then `Earliest`, which applies to added
    /// partitions and to the later matches of a pattern.
    pub(crate) requires_offsets: bool,
    /// The number of writers. Each has its own connection and runs one transaction at a time.
    pub writers: usize,
    /// The limits on the size of a batch.
    pub batch: BatchLimits,
    /// The value of [`Self::batch_interval()`], unless that follows from the linger time.
    pub(crate) batch_interval: Option<Duration>,
    /// The memory limit in bytes for the records of all partitions that are read but not yet committed.
    /// The sinks of a process that keep the default of 64 MiB share that amount.
    pub memory: u64,
    /// How long a graceful stop waits for the transactions in flight.
    pub drain: Duration,
    /// The timeout of one statement. A whole call of [`Sink::write`](crate::Sink::write) may take five
    /// seconds longer.
    pub timeout: Duration,
    /// What to do if a stored offset is below the log start offset.
    pub on_expired: OnExpired,
    /// What to do with a record that cannot be written.
    pub on_bad_record: OnBadRecord,
    /// How long a record may wait for the row that its foreign key refers to.
    pub foreign_key_wait: Duration,
    /// Whether the first claim may proceed although the target already has rows.
    pub into_rows: bool,
    /// Whether the sink ends once the stored offsets reach the end offsets that were read at the start.
    pub until_end: bool,
    /// The host and process id of this process, for display only.
    pub owner: Arc<str>,
}

impl SinkSettings {
    /// Creates settings with the defaults of the configuration file, for an embedding program.
    pub fn of(name: &str, brokers: &str, topics: &[&str]) -> Self {
        Self {
            name: name.into(),
            group: format!("oncesink-{name}").into(),
            topics: topics.iter().map(|topic| (*topic).into()).collect(),
            kafka: [("bootstrap.servers".to_owned(), Secret::literal(brokers))].into(),
            protocol: GroupProtocol::default(),
            start: StartPolicy::default(),
            requires_offsets: false,
            writers: usize::try_from(defaults::WRITERS).unwrap_or(1),
            batch: BatchLimits {
                rows: usize::try_from(defaults::BATCH_ROWS).unwrap_or(1),
                bytes: usize::try_from(defaults::BATCH_BYTES).unwrap_or(usize::MAX),
                linger: defaults::BATCH_LINGER,
            },
            batch_interval: None,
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

    /// Returns the minimum time between two transactions of a writer that are not full. A program that has
    /// chosen its own linger time gets no interval by default.
    pub(crate) fn batch_interval(&self) -> Duration {
        let has_own_timing = self.batch.linger != defaults::BATCH_LINGER;
        self.batch_interval.unwrap_or(if has_own_timing { Duration::ZERO } else { defaults::BATCH_INTERVAL })
    }

    /// Returns the librdkafka properties, with the current values of their secrets.
    pub(crate) fn properties(&self) -> Result<BTreeMap<String, String>, String> {
        let read = |(key, value): (&String, &Secret)| match value.current() {
            Ok(value) => Ok((key.clone(), value)),
            Err(error) => Err(format!("kafka: {key:?}: {error}")),
        };
        self.kafka.iter().map(read).collect()
    }

    /// Checks that a store was created for the consumer group of these settings.
    #[doc(hidden)]
    pub fn require_group(&self, group_of_store: &str) -> Result<(), Failure> {
        if *self.group == *group_of_store {
            return Ok(());
        }
        Err(Failure::configuration(format!(
            "sinks.{}.group is {:?}, but the store was created for group {group_of_store:?}; create the store \
             with settings.group",
            self.name, self.group
        )))
    }

    /// Parses the list of topics and patterns.
    pub(crate) fn selection(&self) -> Result<Topics, Failure> {
        let topics = Topics::parse(&self.topics);
        topics.map_err(|message| Failure::fatal(format!("sinks.{}.topics: {message}", self.name)))
    }

    /// Prefixes a target with the sink's name, which gives the form that offset rows store.
    pub(crate) fn stored_target_name(&self, target: &str) -> Arc<str> {
        StoredSinkName::new(&self.name, target).to_string().into()
    }

    /// Removes the sink's name from a stored target, for use in messages.
    pub(crate) fn displayed_target_name<'t>(&self, identity: &'t str) -> &'t str {
        StoredSinkName::without_name(identity, &self.name)
    }

    /// Returns a third of a writer's payload limit in bytes. One third is for its queue, one for its closed
    /// batches, and one for the batches that are being committed and collected.
    pub(crate) fn payload_share(&self) -> usize {
        let payload = payload_limit(self.memory, i64::try_from(self.writers).unwrap_or(i64::MAX));
        usize::try_from(payload / 3).unwrap_or(usize::MAX)
    }

    pub(crate) fn call_max(&self) -> Duration {
        self.timeout + Duration::from_secs(5)
    }
}

/// Returns the name of this process as `host/pid`.
pub(crate) fn owner() -> String {
    let host = crate::util::host::host_name().unwrap_or_else(|| "host".to_owned());
    format!("{host}/{}", std::process::id())
}

/// Returns the payload in bytes that one writer may hold. Resident memory is about three times the payload.
pub(crate) fn payload_limit(memory: u64, writers: i64) -> u64 {
    memory / u64::try_from(writers).unwrap_or(1).max(1) / 3
}
