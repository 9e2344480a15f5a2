//! Converts the consumer's settings into librdkafka properties.
//!
//! Invariant: the properties that exactly-once delivery depends on are forced here and cannot be overridden.
//! The others are defaults that a user's property replaces.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use rdkafka::ClientConfig;

use super::fetch_size::QueueLimits;
use super::ffi;
use super::skips::STATISTICS_INTERVAL;
use crate::model::settings::GroupProtocol;

/// Properties that the framework sets itself; a configuration must not name them.
pub const FORCED_PROPERTIES: &[&str] = &[
    "group.id",
    "group.instance.id",
    "group.protocol",
    "partition.assignment.strategy",
    "session.timeout.ms",
    "heartbeat.interval.ms",
    "max.poll.interval.ms",
    "enable.auto.commit",
    "enable.auto.offset.store",
    "auto.offset.reset",
    "isolation.level",
    "enable.partition.eof",
    "check.crcs",
    "api.version.request",
    "broker.version.fallback",
    "topic.blacklist",
    "allow.auto.create.topics",
    "queued.max.messages.kbytes",
];

/// The default `client.id`.
pub(crate) const CLIENT_ID: &str = "oncesink";

/// The property that sets how often librdkafka looks for new partitions, and how often we look for topics
/// that match a pattern.
pub(crate) const METADATA_INTERVAL: &str = "topic.metadata.refresh.interval.ms";
pub(crate) const METADATA_EVERY: Duration = Duration::from_secs(10);

/// The settings from which a Kafka consumer is created.
#[derive(Clone)]
pub struct ConsumerSettings {
    /// librdkafka properties, including `bootstrap.servers`. They must have passed
    /// [`check_property`](super::check_property).
    pub properties: BTreeMap<String, String>,
    /// The consumer group, which no other program may use.
    pub group_id: String,
    /// The `group.instance.id`, which lets a restarted process get its partitions back without a rebalance.
    pub instance_id: Option<String>,
    /// The rebalance protocol.
    pub protocol: GroupProtocol,
    /// The topics to read.
    pub topics: Vec<String>,
    /// The capacity of one writer's queue, in thousands of payload bytes. It can use up to three times as
    /// much memory.
    pub queue_kilobytes: u32,
    /// The expected number of partitions per writer. Each partition may fetch its share of the queue at once.
    pub partitions_per_writer: usize,
    /// The time without a heartbeat after which the group reassigns our partitions (classic protocol only).
    pub session_timeout: Duration,
    /// The time without a poll after which librdkafka gives up the partitions.
    pub max_poll_interval: Duration,
    /// How long a revocation may wait before the consumer thread answers it by itself. The whole group waits
    /// during this time.
    pub revoke_deadline: Duration,
}

impl fmt::Debug for ConsumerSettings {
    /// Prints only the names of the properties, because many of them can hold a password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConsumerSettings")
            .field("properties", &self.properties.keys())
            .field("group_id", &self.group_id)
            .field("protocol", &self.protocol)
            .field("topics", &self.topics)
            .finish_non_exhaustive()
    }
}

/// The lower limit for one partition's share of a fetch response. A larger record batch arrives truncated
/// and is discarded, unless it is first in the response. With this limit, at least a quarter of each
/// response is useful.
const FETCH_SHARE_MIN: usize = 262_144;
/// The maximum size of a fetch response with the default memory. It is small, because a response can exceed
/// the queue's limit by its whole size. A running sink [chooses](super::fetch_size) a size up to this one.
pub(super) const FETCH_MAX: u64 = 1_048_576;
/// The maximum size of a fetch response with any amount of memory.
const LARGE_FETCH_MAX: usize = 8 << 20;
/// Queues allow a response above [`FETCH_MAX`] if they are this many times larger.
const QUEUE_BYTES_PER_FETCHED_BYTE: usize = 8;
/// The bytes that librdkafka reserves for the framing of a fetch response.
const RESPONSE_OVERHEAD: u64 = 512;
const RECEIVE_MAX_DEFAULT: u64 = 100_000_000;
/// The size of a fetch response with a version of librdkafka in which it cannot be changed later.
const FETCH_FIXED: u64 = 262_144;
/// The largest queue size that librdkafka accepts.
pub(crate) const QUEUE_KILOBYTES_MAX: u32 = 2_097_151;
/// The approximate number of bytes of librdkafka's overhead per record.
pub(super) const RECORD_OVERHEAD: u64 = 400;
const MESSAGE_MAX_DEFAULT: u64 = 1_000_000;
const MESSAGE_MAX_LOWEST: u64 = 1000;
/// The time without a response after which a connection is closed, in milliseconds, as in the Java clients.
/// librdkafka's default is a minute. A broker's partitions stall for that long when a connection is dropped
/// silently, for example by a firewall.
const ANSWER_MAX: u64 = 30_000;
/// The range for how long a broker may hold a fetch that finds no records, in milliseconds. The upper limit
/// is librdkafka's default.
const FETCH_WAIT_MIN: usize = 50;
const FETCH_WAIT_MAX: usize = 500;
/// The longest heartbeat interval, in milliseconds. A member learns only from its next heartbeat that the
/// group has removed another member.
const HEARTBEAT_MAX: u128 = 1000;
/// librdkafka also waits this long for the reply to a join, so its default of five minutes would be the cost
/// of one lost reply. The consumer thread never waits for a writer for longer than the revoke deadline.
const POLL_INTERVAL_DEFAULT: Duration = Duration::from_secs(30);

impl ConsumerSettings {
    /// Creates default settings for these brokers, this group and these topics.
    pub fn new(brokers: &str, group_id: &str, topics: Vec<String>) -> Self {
        Self {
            properties: BTreeMap::from([("bootstrap.servers".into(), brokers.into())]),
            group_id: group_id.into(),
            instance_id: None,
            protocol: GroupProtocol::default(),
            topics,
            queue_kilobytes: 8_192,
            partitions_per_writer: 8,
            session_timeout: Duration::from_secs(10),
            max_poll_interval: POLL_INTERVAL_DEFAULT,
            revoke_deadline: Duration::from_secs(5),
        }
    }

    /// Moves the group properties that have their own fields out of `properties` and into those fields.
    pub fn take_group_properties(&mut self) {
        let mut take = |key: &str| self.properties.remove(key);
        take("group.protocol");
        let instance = take("group.instance.id");
        let session = take("session.timeout.ms").and_then(|value| value.parse().ok());
        let poll = take("max.poll.interval.ms").and_then(|value| value.parse().ok());
        self.instance_id = instance.or(self.instance_id.take());
        self.session_timeout = session.map_or(self.session_timeout, Duration::from_millis);
        self.max_poll_interval = poll.map_or(self.max_poll_interval, Duration::from_millis);
    }

    pub(crate) fn client_config(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        self.set_defaults(&mut config);
        for (key, value) in &self.properties {
            config.set(key, value);
        }
        self.set_forced(&mut config);
        self.set_group(&mut config);
        fit_message_size(&mut config);
        config
    }

    fn set_defaults(&self, config: &mut ClientConfig) {
        let fetch_max = if ffi::can_set_fetch_max_bytes() { FETCH_MAX } else { FETCH_FIXED };
        let fetch_max = fetch_max.max(self.number("message.max.bytes", 0));
        config
            .set("client.id", CLIENT_ID)
            .set("socket.timeout.ms", ANSWER_MAX.to_string())
            .set(METADATA_INTERVAL, METADATA_EVERY.as_millis().to_string())
            .set("fetch.queue.backoff.ms", "5")
            .set("fetch.max.bytes", fetch_max.to_string())
            .set("fetch.wait.max.ms", self.fetch_wait().to_string())
            .set("queued.min.messages", self.queue_records().to_string());
        // This is librdkafka's alias for the same property. If both were set, either might win.
        if !self.properties.contains_key("max.partition.fetch.bytes") {
            config.set("fetch.message.max.bytes", self.fetch_share().to_string());
        }
        let fetch_max = self.number("fetch.max.bytes", fetch_max);
        if fetch_max + RESPONSE_OVERHEAD > RECEIVE_MAX_DEFAULT {
            config.set("receive.message.max.bytes", (fetch_max + RESPONSE_OVERHEAD).to_string());
        }
    }

    fn number(&self, key: &str, default: u64) -> u64 {
        self.properties.get(key).and_then(|value| value.parse().ok()).unwrap_or(default)
    }

    pub(crate) fn socket_timeout(&self) -> Duration {
        Duration::from_millis(self.number("socket.timeout.ms", ANSWER_MAX))
    }

    /// Returns the limits for each queue of a consumer with this many writers.
    pub(super) fn queue_limits(&self, writers: usize) -> QueueLimits {
        QueueLimits {
            records: self.number("queued.min.messages", self.queue_records()) as usize,
            value_bytes: self.queue_bytes(),
            fetch_max: self.fetch_max_for(self.queue_bytes().saturating_mul(writers)),
        }
    }

    fn queue_bytes(&self) -> usize {
        usize::try_from(self.queue_kilobytes).unwrap_or(usize::MAX).saturating_mul(1000)
    }

    /// Returns the most that may be fetched at once for queues of this size. A broker delivers one response
    /// in each round trip, so this limits the throughput from a distant one.
    fn fetch_max_for(&self, queue_bytes: usize) -> usize {
        let receive_max = self.number("receive.message.max.bytes", RECEIVE_MAX_DEFAULT);
        // The size does not count the header and the list of aborted transactions that each partition adds.
        let receivable = (receive_max as usize / 2).max(FETCH_SHARE_MIN);

        let affordable = queue_bytes / QUEUE_BYTES_PER_FETCHED_BYTE;
        affordable.clamp(FETCH_MAX as usize, LARGE_FETCH_MAX).min(receivable)
    }

    /// Returns the limit on the number of queued records. The limit in bytes counts only values, so small
    /// records and especially tombstones use far more memory than it suggests.
    fn queue_records(&self) -> u64 {
        (u64::from(self.queue_kilobytes) * 1000 / RECORD_OVERHEAD).max(1000)
    }

    /// Returns how much one partition may fetch at once. If these shares add up to more than the queue, some
    /// partitions starve.
    fn fetch_share(&self) -> usize {
        let queue = self.queue_bytes();
        (queue / self.partitions_per_writer.max(1)).clamp(FETCH_SHARE_MIN, self.fetch_max_for(queue))
    }

    /// Lets a partition fetch as much as with a larger queue, for the times when the sink uses the memory of
    /// idle ones. At other times, the size of the whole response limits it.
    pub(crate) fn use_fetch_share_of(&mut self, larger: &Self) {
        if !self.properties.contains_key("max.partition.fetch.bytes") {
            let share = larger.fetch_share().to_string();
            self.properties.entry("fetch.message.max.bytes".into()).or_insert(share);
        }
    }

    /// Returns how long a broker may hold an empty fetch. We have one fetch per broker at a time. While one
    /// writer's queue is full, that fetch asks only for the other writers' partitions. If those have no new
    /// records, the first writer gets nothing until the fetch returns, even if its queue has emptied. Its
    /// closed batches are enough to bridge the shortest wait. Each fetch lists every partition, so the wait
    /// grows with their number.
    fn fetch_wait(&self) -> usize {
        self.partitions_per_writer.clamp(FETCH_WAIT_MIN, FETCH_WAIT_MAX)
    }

    /// Returns how often librdkafka reports its fetch positions. The cost of a report grows with the number
    /// of partitions.
    pub(crate) fn statistics_interval(&self) -> Duration {
        Duration::from_millis(self.partitions_per_writer.saturating_mul(50).clamp(1000, 10_000) as u64)
    }

    /// Returns `max.poll.interval.ms`. With the classic protocol, librdkafka requires it to be at least the
    /// session timeout.
    pub(crate) fn poll_interval(&self) -> Duration {
        match self.protocol {
            GroupProtocol::Cooperative => self.max_poll_interval.max(self.session_timeout),
            GroupProtocol::Consumer => self.max_poll_interval,
        }
    }

    fn set_forced(&self, config: &mut ClientConfig) {
        config
            .set("enable.auto.commit", "false")
            .set("enable.auto.offset.store", "false")
            .set("auto.offset.reset", "error")
            .set("isolation.level", "read_committed")
            .set("enable.partition.eof", "true")
            .set("check.crcs", "true")
            .set(STATISTICS_INTERVAL, self.statistics_interval().as_millis().to_string())
            .set("allow.auto.create.topics", "false")
            .set("max.poll.interval.ms", self.poll_interval().as_millis().to_string())
            .set("queued.max.messages.kbytes", self.queue_kilobytes.to_string());
        // By default a client negotiates its protocol version. One that is forced to an old version also
        // receives aborted records.
        for key in ["api.version.request", "broker.version.fallback", "topic.blacklist"] {
            config.remove(key);
        }
    }

    fn set_group(&self, config: &mut ClientConfig) {
        config.set("group.id", &self.group_id);
        if let Some(instance) = &self.instance_id {
            config.set("group.instance.id", instance);
        }

        match self.protocol {
            GroupProtocol::Cooperative => {
                config
                    .set("group.protocol", "classic")
                    .set("partition.assignment.strategy", "cooperative-sticky")
                    .set("session.timeout.ms", self.session_timeout.as_millis().to_string())
                    .set(
                        "heartbeat.interval.ms",
                        (self.session_timeout.as_millis() / 4).clamp(1, HEARTBEAT_MAX).to_string(),
                    );
            }
            GroupProtocol::Consumer => {
                // With this protocol the broker decides these settings, and librdkafka rejects them.
                for key in ["session.timeout.ms", "heartbeat.interval.ms", "partition.assignment.strategy"] {
                    config.remove(key);
                }
                config.set("group.protocol", "consumer");
            }
        }
    }
}

/// Lowers a consumer's `message.max.bytes` to its `fetch.max.bytes`, as librdkafka requires. That does not
/// limit the size of the records that it can read.
pub(super) fn fit_message_size(config: &mut ClientConfig) {
    let number = |key| config.get(key).and_then(|value| value.parse::<u64>().ok());
    let Some(fetch_max) = number("fetch.max.bytes") else { return };

    if fetch_max < number("message.max.bytes").unwrap_or(MESSAGE_MAX_DEFAULT) {
        let size = fetch_max.max(MESSAGE_MAX_LOWEST).to_string();
        config.set("message.max.bytes", &size).set("fetch.max.bytes", size);
    }
}

#[cfg(test)]
mod tests {
    use rdkafka::consumer::BaseConsumer;

    use super::*;

    fn settings() -> ConsumerSettings {
        ConsumerSettings::new("127.0.0.1:1", "group", vec!["topic".into()])
    }

    #[test]
    fn forced_properties_cannot_be_overridden() {
        let mut settings = settings();
        for key in FORCED_PROPERTIES {
            settings.properties.insert((*key).into(), "from the user".into());
        }
        for protocol in [GroupProtocol::Cooperative, GroupProtocol::Consumer] {
            settings.protocol = protocol;
            settings.instance_id = Some("one".into());
            let config = settings.client_config();
            for key in FORCED_PROPERTIES {
                assert_ne!(config.get(key), Some("from the user"), "{key}");
            }
            assert_eq!(config.get("auto.offset.reset"), Some("error"));
        }
    }

    #[test]
    fn librdkafka_accepts_both_group_protocols() {
        for protocol in [GroupProtocol::Cooperative, GroupProtocol::Consumer] {
            let settings = ConsumerSettings { protocol, ..settings() };
            settings.client_config().create::<BaseConsumer>().expect("a client");
        }
    }

    #[test]
    fn shortest_session_timeout_gives_a_valid_heartbeat_interval() {
        let settings = ConsumerSettings { session_timeout: Duration::from_millis(1), ..settings() };
        settings.client_config().create_native_config().expect("settings");
    }

    #[test]
    fn a_session_longer_than_the_poll_interval_raises_it() {
        let mut settings = settings();
        settings.properties.insert("session.timeout.ms".into(), "600000".into());
        settings.take_group_properties();
        let config = settings.client_config();
        assert_eq!(config.get("max.poll.interval.ms"), Some("600000"));
        config.create::<BaseConsumer>().expect("a client");
    }

    #[test]
    fn a_large_message_raises_the_limits_that_librdkafka_ties_to_it() {
        let mut settings = settings();
        settings.properties.insert("message.max.bytes".into(), "200000000".into());
        let config = settings.client_config();
        assert_eq!(config.get("fetch.max.bytes"), Some("200000000"));
        assert_eq!(config.get("receive.message.max.bytes"), Some("200000512"));
        config.create::<BaseConsumer>().expect("a client");
    }

    #[test]
    fn the_partitions_of_a_writer_share_its_queue() {
        let share = |queue_kilobytes, partitions_per_writer| {
            ConsumerSettings { queue_kilobytes, partitions_per_writer, ..settings() }.fetch_share()
        };
        assert_eq!(share(8192, 1), FETCH_MAX as usize);
        assert_eq!(share(60_000, 1), 7_500_000);
        assert_eq!(share(8192, 16), 512_000);
        assert_eq!(share(1024, 1000), FETCH_SHARE_MIN);
        assert_eq!(share(1024, 0), 1_024_000);
    }

    #[test]
    fn only_more_than_the_default_memory_allows_larger_responses() {
        let fetch_max = |memory_mib: u32, writers: u32, receive_max: &str| {
            let mut settings = settings();
            settings.queue_kilobytes = (memory_mib << 20) / writers / 9 / 1000;
            settings.properties.insert("receive.message.max.bytes".into(), receive_max.into());
            settings.queue_limits(writers as usize).fetch_max
        };

        for writers in [1, 2, 8] {
            assert_eq!(fetch_max(64, writers, "100000000"), FETCH_MAX as usize);
            assert_eq!(fetch_max(1024, writers, "100000000"), LARGE_FETCH_MAX);
            assert_eq!(fetch_max(1024, writers, "5000000"), 2_500_000);
            assert_eq!(fetch_max(64, writers, "1050000"), 525_000);
        }
    }

    #[test]
    fn fetch_wait_grows_with_the_number_of_partitions() {
        let wait = |partitions_per_writer| {
            let config = ConsumerSettings { partitions_per_writer, ..settings() }.client_config();
            config.get("fetch.wait.max.ms").map(str::to_owned)
        };
        assert_eq!(wait(3).as_deref(), Some("50"));
        assert_eq!(wait(200).as_deref(), Some("200"));
        assert_eq!(wait(5000).as_deref(), Some("500"));
    }

    #[test]
    fn a_queue_of_small_records_is_bounded_by_their_number() {
        let records = |queue_kilobytes| {
            let config = ConsumerSettings { queue_kilobytes, ..settings() }.client_config();
            config.get("queued.min.messages").map(str::to_owned)
        };
        assert_eq!(records(8000).as_deref(), Some("20000"));
        assert_eq!(records(1).as_deref(), Some("1000"));
    }

    #[test]
    fn default_heartbeat_interval_is_one_second() {
        assert_eq!(settings().client_config().get("heartbeat.interval.ms"), Some("1000"));
    }

    #[test]
    fn a_small_share_of_the_memory_does_not_limit_the_fetch_of_a_partition() {
        let mut small = ConsumerSettings { queue_kilobytes: 300, ..settings() };
        small.use_fetch_share_of(&settings());
        assert_eq!(small.client_config().get("fetch.message.max.bytes"), Some("1024000"));
    }

    #[test]
    fn a_users_value_replaces_a_default() {
        let mut settings = settings();
        settings.properties.insert("fetch.queue.backoff.ms".into(), "7".into());
        settings.properties.insert("max.partition.fetch.bytes".into(), "70000".into());
        assert_eq!(settings.client_config().get("socket.timeout.ms"), Some("30000"));
        settings.properties.insert("socket.timeout.ms".into(), "90000".into());
        let config = settings.client_config();
        assert_eq!(config.get("socket.timeout.ms"), Some("90000"));
        assert_eq!(config.get("fetch.queue.backoff.ms"), Some("7"));
        assert_eq!(config.get("fetch.message.max.bytes"), None);
    }
}
