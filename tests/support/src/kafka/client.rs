//! Manages the topics and reads the watermarks of any running cluster.
//!
//! Calls use short-lived clients, because a long-lived one can go stale when brokers are killed.

use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

use rdkafka::admin::{
    AdminClient, AdminOptions, AlterConfig, NewPartitions, NewTopic, ResourceSpecifier, TopicReplication,
};
use rdkafka::client::{ClientContext, DefaultClientContext};
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer, ConsumerContext};
use rdkafka::error::KafkaError;
use rdkafka::metadata::MetadataPartition;
use rdkafka::{ClientConfig, Offset, TopicPartitionList};

use super::topic_id;

pub(super) const DEADLINE: Duration = Duration::from_secs(120);
pub(super) const CALL: Duration = Duration::from_secs(10);

/// The first and last offsets of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Watermarks {
    /// The first offset that still exists.
    pub start: i64,
    /// The high watermark: the offset that the next record gets.
    pub high: i64,
    /// The last stable offset: where the first open transaction begins, or the high watermark.
    pub last_stable: i64,
}

/// A client through which tests inspect and change a cluster.
pub struct Kafka {
    bootstrap: String,
}

impl fmt::Debug for Kafka {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Kafka").field("bootstrap", &self.bootstrap).finish()
    }
}

/// A client context that logs nothing, because these tests expect refused connections.
pub(super) struct Quiet;

impl ClientContext for Quiet {
    fn log(&self, _level: RDKafkaLogLevel, _facility: &str, _message: &str) {}
    fn error(&self, _error: KafkaError, _reason: &str) {}
}

impl ConsumerContext for Quiet {}

/// Returns a random id in Kafka's format, which is 22 characters of base64url.
pub(super) fn random_kafka_id() -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let mut rest = uuid::Uuid::new_v4().as_u128();
    // 128 bits are 21 digits of six bits and one digit of two bits, whose low bits must be zero. The first
    // digit is a letter, because a leading "-" would look like an option on a command line.
    let mut text = String::from("A");
    for _ in 0..20 {
        text.push(char::from(DIGITS[(rest & 63) as usize]));
        rest >>= 6;
    }
    text.push('A');
    text
}

pub(super) fn config(bootstrap: &str) -> ClientConfig {
    // librdkafka would register OpenSSL's exit handler, which crashes the clients that are still open at exit.
    openssl::init();
    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", bootstrap)
        .set("reconnect.backoff.ms", "20")
        .set("reconnect.backoff.max.ms", "200")
        .set("socket.nagle.disable", "true");
    config
}

/// Creates a consumer that belongs to no group, unless `settings` name one.
pub(super) fn plain_consumer(bootstrap: &str, settings: &[(&str, &str)]) -> BaseConsumer<Quiet> {
    let mut config = config(bootstrap);
    for (key, value) in settings {
        config.set(*key, *value);
    }
    config.create_with_context(Quiet).expect("creating a consumer")
}

impl Kafka {
    /// Creates a client for `bootstrap`, a comma-separated list of `host:port`. It does not connect yet.
    pub fn connect(bootstrap: &str) -> Self {
        Self { bootstrap: bootstrap.to_owned() }
    }

    /// Returns the value for `bootstrap.servers`.
    pub fn bootstrap(&self) -> &str {
        &self.bootstrap
    }

    /// Returns a base client configuration with the cluster's addresses and fast reconnects.
    pub fn client_config(&self) -> ClientConfig {
        config(&self.bootstrap)
    }

    fn admin(&self) -> AdminClient<DefaultClientContext> {
        let mut config = config(&self.bootstrap);
        config.set("log_level", "0").create().expect("creating an admin client")
    }

    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(Self) -> T + Send + 'static,
    ) -> T {
        let own = Self::connect(&self.bootstrap);
        tokio::task::spawn_blocking(move || work(own)).await.expect("a blocking call to Kafka")
    }

    /// Creates a topic with a unique name that starts with `prefix`, and returns the name.
    pub async fn topic(&self, prefix: &str, partitions: i32) -> String {
        let name = crate::topic(prefix);
        self.create_topic(&name, partitions, &[]).await;
        name
    }

    /// Creates a topic with the cluster's replication factor and waits until the metadata show a leader for
    /// every partition. `config` holds topic settings such as `("retention.ms", "1000")`.
    pub async fn create_topic(&self, name: &str, partitions: i32, config: &[(&str, &str)]) {
        // A replication factor of -1 selects the cluster's default.
        let mut topic = NewTopic::new(name, partitions, TopicReplication::Fixed(-1));
        for (key, value) in config {
            topic = topic.set(key, value);
        }
        self.create(&topic).await;
    }

    /// Creates several topics in one request. The map holds the number of partitions of each.
    pub async fn create_topics(&self, topics: &BTreeMap<String, i32>, config: &[(&str, &str)]) {
        let new = topics.iter().map(|(name, partitions)| NewTopic {
            config: config.to_vec(),
            ..NewTopic::new(name, *partitions, TopicReplication::Fixed(-1))
        });
        let new: Vec<NewTopic<'_>> = new.collect();
        for result in self.admin().create_topics(&new, &options()).await.expect("asking for topics") {
            result.unwrap_or_else(|(name, e)| panic!("creating {name}: {e}"));
        }

        // All topics of a request appear in the metadata together.
        if let Some((name, partitions)) = topics.last_key_value() {
            self.wait_for_partitions(name, *partitions).await;
        }
    }

    /// Creates a topic with one partition on these brokers. The first one is its leader.
    pub async fn create_topic_on(&self, name: &str, brokers: &[i32]) {
        self.create(&NewTopic::new(name, 1, TopicReplication::Variable(&[brokers]))).await;
    }

    async fn create(&self, topic: &NewTopic<'_>) {
        let NewTopic { name, num_partitions, .. } = *topic;
        let results = self.admin().create_topics([topic], &options()).await.expect("asking for a topic");
        results
            .into_iter()
            .next()
            .expect("a result")
            .unwrap_or_else(|(name, e)| panic!("creating {name}: {e}"));

        self.wait_for_partitions(name, num_partitions).await;
    }

    /// Waits until the metadata show this many partitions, each with a leader.
    pub async fn wait_for_partitions(&self, name: &str, partitions: i32) {
        let wanted = usize::try_from(partitions).expect("a count of partitions");
        let name = name.to_owned();
        self.blocking(move |kafka| {
            let consumer = plain_consumer(&kafka.bootstrap, &[]);
            poll_until(&format!("{wanted} partitions of {name}"), || {
                let metadata = consumer.fetch_metadata(Some(&name), CALL).ok()?;
                let found = metadata.topics().iter().find(|topic| topic.name() == name)?.partitions();
                let with_leader = found.iter().filter(|p| p.leader() > 0 && p.error().is_none()).count();
                (found.len() == wanted && with_leader == wanted).then_some(())
            });

            // DescribeTopics may trail the metadata by some milliseconds.
            poll_until(&format!("the id of {name}"), || topic_id::describe(&consumer, &name));
        })
        .await;
    }

    /// Deletes a topic and waits until the metadata no longer show it.
    pub async fn delete_topic(&self, name: &str) {
        let results =
            self.admin().delete_topics(&[name], &options()).await.expect("asking to delete a topic");
        results
            .into_iter()
            .next()
            .expect("a result")
            .unwrap_or_else(|(name, e)| panic!("deleting {name}: {e}"));

        let name = name.to_owned();
        self.blocking(move |kafka| {
            let consumer = plain_consumer(&kafka.bootstrap, &[]);
            poll_until(&format!("the deletion of {name}"), || {
                let metadata = consumer.fetch_metadata(Some(&name), CALL).ok()?;
                let topic = metadata.topics().iter().find(|topic| topic.name() == name);
                topic.is_none_or(|topic| topic.error().is_some()).then_some(())
            });
        })
        .await;
    }

    /// Raises the number of partitions to `total` and waits until the metadata show them.
    pub async fn grow(&self, name: &str, total: i32) {
        let count = usize::try_from(total).expect("a count of partitions");
        let growth = NewPartitions::new(name, count);
        let results =
            self.admin().create_partitions([&growth], &options()).await.expect("asking to grow a topic");
        results
            .into_iter()
            .next()
            .expect("a result")
            .unwrap_or_else(|(name, e)| panic!("growing {name}: {e}"));

        self.wait_for_partitions(name, total).await;
    }

    /// Resets every setting of a topic to the broker's default.
    pub async fn clear_topic_config(&self, name: &str) {
        self.replace_topic_config(name, &[]).await;
    }

    /// Gives a topic these settings, and resets all others.
    pub async fn replace_topic_config(&self, name: &str, settings: &[(&str, &str)]) {
        let empty = AlterConfig::new(ResourceSpecifier::Topic(name));
        let config = settings.iter().fold(empty, |config, (key, value)| config.set(key, value));
        let results =
            self.admin().alter_configs([&config], &options()).await.expect("asking to alter a topic");
        assert!(results.iter().all(Result::is_ok), "altering {name}: {results:?}");
    }

    /// Deletes the partition's records below `before`, as retention would.
    pub async fn delete_records(&self, topic: &str, partition: i32, before: i64) {
        let mut list = TopicPartitionList::new();
        list.add_partition_offset(topic, partition, Offset::Offset(before)).expect("an offset");

        let result = self.admin().delete_records(&list, &options()).await.expect("asking to delete records");
        let element = result.find_partition(topic, partition).expect("a result for the partition");
        element.error().expect("deleting records");
    }

    /// Returns the current watermarks from the partition's leader.
    pub async fn watermarks(&self, topic: &str, partition: i32) -> Watermarks {
        let topic = topic.to_owned();
        self.blocking(move |kafka| {
            let ends = |isolation| {
                let consumer = plain_consumer(&kafka.bootstrap, &[("isolation.level", isolation)]);
                poll_until(&format!("watermarks of {topic}/{partition}"), || {
                    consumer.fetch_watermarks(&topic, partition, CALL).ok()
                })
            };
            let (start, high) = ends("read_uncommitted");
            let (_, last_stable) = ends("read_committed");
            Watermarks { start, high, last_stable }
        })
        .await
    }

    /// Returns the high watermark.
    pub async fn high_watermark(&self, topic: &str, partition: i32) -> i64 {
        self.watermarks(topic, partition).await.high
    }

    /// Returns the last stable offset of each partition. The map holds each topic's number of partitions.
    pub async fn end_offsets(&self, topics: &BTreeMap<String, i32>) -> BTreeMap<String, Vec<i64>> {
        let topics = topics.clone();
        self.blocking(move |kafka| {
            let consumer = plain_consumer(&kafka.bootstrap, &[("isolation.level", "read_committed")]);
            let end = |topic: &str, partition| {
                poll_until("an end offset", || consumer.fetch_watermarks(topic, partition, CALL).ok()).1
            };

            let ends = |topic: &str, count| (0..count).map(|partition| end(topic, partition)).collect();
            topics.iter().map(|(topic, count)| (topic.clone(), ends(topic, *count))).collect()
        })
        .await
    }

    /// Whether the coordinator knows a consumer group of this name.
    pub async fn has_group(&self, group: &str) -> bool {
        let group = group.to_owned();
        self.blocking(move |kafka| {
            let consumer = plain_consumer(&kafka.bootstrap, &[]);
            poll_until("its groups", || {
                let list = consumer.fetch_group_list(None, CALL).ok()?;
                Some(list.groups().iter().any(|known| known.name() == group && known.state() != "Dead"))
            })
        })
        .await
    }

    /// Commits offsets for a group without a member, as another tool may have left them.
    pub async fn commit_offsets(&self, group: &str, topic: &str, offsets: &[(i32, i64)]) {
        let group = group.to_owned();
        let mut list = TopicPartitionList::new();
        for (partition, offset) in offsets {
            list.add_partition_offset(topic, *partition, Offset::Offset(*offset)).expect("an offset");
        }

        self.blocking(move |kafka| {
            let consumer = plain_consumer(&kafka.bootstrap, &[("group.id", &group)]);
            consumer.commit(&list, CommitMode::Sync).expect("committing offsets");
        })
        .await;
    }

    /// Returns the topic's id in Kafka's base64 form. It changes when a topic is deleted and created again.
    pub async fn topic_id(&self, topic: &str) -> String {
        let topic = topic.to_owned();
        self.blocking(move |kafka| {
            let consumer = plain_consumer(&kafka.bootstrap, &[]);
            poll_until(&format!("the id of {topic}"), || topic_id::describe(&consumer, &topic))
        })
        .await
    }

    /// Returns the cluster's id.
    pub async fn cluster_id(&self) -> String {
        self.blocking(|kafka| {
            let consumer = plain_consumer(&kafka.bootstrap, &[]);
            poll_until("the cluster's id", || consumer.client().fetch_cluster_id(CALL))
        })
        .await
    }

    /// Whether every replica of the topic is in sync. Returns false if no broker answers.
    pub async fn is_in_sync(&self, topic: &str) -> bool {
        let topic = topic.to_owned();
        self.blocking(move |kafka| is_in_sync(&kafka, &topic) == Some(true)).await
    }

    /// Returns the id of the partition's current leader.
    pub async fn leader(&self, topic: &str, partition: i32) -> i32 {
        let topic = topic.to_owned();
        self.blocking(move |kafka| {
            let leads = || leader(&kafka, &topic, partition).filter(|leader| *leader > 0);
            poll_until(&format!("the leader of {topic}/{partition}"), leads)
        })
        .await
    }

    /// Waits until the cluster knows that the partition has no leader.
    pub async fn wait_leaderless(&self, topic: &str, partition: i32) {
        let topic = topic.to_owned();
        self.blocking(move |kafka| {
            let none = || leader(&kafka, &topic, partition).filter(|leader| *leader < 0).map(drop);
            poll_until(&format!("that {topic}/{partition} has no leader"), none)
        })
        .await;
    }

    /// Returns the ids of the brokers that follow the partition's leader.
    pub async fn followers(&self, topic: &str, partition: i32) -> Vec<i32> {
        let leader = self.leader(topic, partition).await;
        let topic = topic.to_owned();
        self.blocking(move |kafka| {
            let consumer = plain_consumer(&kafka.bootstrap, &[]);
            poll_until(&format!("the replicas of {topic}/{partition}"), || {
                let metadata = consumer.fetch_metadata(Some(&topic), CALL).ok()?;
                let partitions = metadata.topics().first()?.partitions();
                let replicas = partitions.iter().find(|p| p.id() == partition)?.replicas();
                Some(replicas.iter().copied().filter(|replica| *replica != leader).collect())
            })
        })
        .await
    }

    /// With each group protocol, joins a new group, reads a record of the topic and leaves.
    pub(super) async fn join_and_leave(&self, topic: &str) {
        let topic = topic.to_owned();
        self.blocking(move |kafka| {
            for protocol in ["classic", "consumer"] {
                let group = crate::unique("exercise");
                let settings =
                    [("group.id", &*group), ("group.protocol", protocol), ("auto.offset.reset", "earliest")];
                let consumer = plain_consumer(&kafka.bootstrap, &settings);
                consumer.subscribe(&[&topic]).expect("subscribing");
                poll_until("a record", || consumer.poll(Duration::from_millis(100))?.ok().map(drop));
            }
        })
        .await;
    }

    /// Waits until this many brokers are in the metadata.
    pub(super) fn wait_for_brokers(&self, count: usize) {
        let consumer = plain_consumer(&self.bootstrap, &[]);
        poll_until(&format!("{count} brokers"), || {
            let metadata = consumer.fetch_metadata(None, CALL).ok()?;
            (metadata.brokers().len() == count).then_some(())
        });
    }
}

/// Fetches the metadata of the topic's partitions and passes it to `read`.
fn with_metadata<T>(
    kafka: &Kafka,
    topic: &str,
    read: impl Fn(&[MetadataPartition]) -> Option<T>,
) -> Option<T> {
    // Each call uses a new client, because a client can keep asking a suspended broker.
    let metadata = plain_consumer(&kafka.bootstrap, &[]).fetch_metadata(Some(topic), CALL).ok()?;
    read(metadata.topics().first()?.partitions())
}

/// Returns the partition's leader according to the metadata, or -1 if it has none.
fn leader(kafka: &Kafka, topic: &str, partition: i32) -> Option<i32> {
    with_metadata(kafka, topic, |all| Some(all.iter().find(|p| p.id() == partition)?.leader()))
}

fn is_in_sync(kafka: &Kafka, topic: &str) -> Option<bool> {
    with_metadata(kafka, topic, |all| {
        Some(!all.is_empty() && all.iter().all(|p| p.isr().len() == p.replicas().len()))
    })
}

fn options() -> AdminOptions {
    // The operation timeout makes the broker answer only when the change is done.
    AdminOptions::new().operation_timeout(Some(DEADLINE)).request_timeout(Some(DEADLINE))
}

/// Calls `check` until it returns a value, and panics after [`DEADLINE`].
pub(super) fn poll_until<T>(what: &str, mut check: impl FnMut() -> Option<T>) -> T {
    let begin = Instant::now();
    loop {
        if let Some(found) = check() {
            return found;
        }
        assert!(begin.elapsed() < DEADLINE, "Kafka did not show {what} within {DEADLINE:?}");
        std::thread::sleep(Duration::from_millis(20));
    }
}
