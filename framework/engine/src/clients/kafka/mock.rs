//! An in-process Kafka cluster for demonstrations, examples and tests. It is librdkafka's mock cluster, which
//! any process on this machine can reach over loopback.
//!
//! It lives until it is dropped and keeps up to 5 MB per partition in memory, discarding the oldest batch
//! first. After a process is killed, wait for its session timeout plus one second before another one joins
//! the group. Members are named after memory addresses, which recur, and two members with the same name crash
//! librdkafka's assignor.
//!
//! It does not support transactions, timestamps, deleting or growing topics, or disk errors.

use std::fmt;
use std::time::{Duration, Instant};

use rdkafka::ClientConfig;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer, ProducerContext};
use rdkafka::types::{RDKafkaApiKey, RDKafkaRespErr};

use super::consumer::ClientError;
use super::ffi;

/// How long to wait for a full queue or a flush. It normally takes milliseconds, because the cluster is in
/// this process.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The versions of the metadata request that have no topic ids, as on brokers before Kafka 2.8.
const METADATA_WITHOUT_IDS: (i16, i16) = (0, 9);
const METADATA_WITH_IDS: (i16, i16) = (10, 12);

struct SilentContext;

impl ClientContext for SilentContext {
    fn log(&self, _level: RDKafkaLogLevel, _facility: &str, _message: &str) {}

    fn error(&self, _error: KafkaError, _reason: &str) {}
}

impl ProducerContext for SilentContext {
    type DeliveryOpaque = ();

    fn delivery(&self, _: &rdkafka::message::DeliveryResult<'_>, (): ()) {}
}

/// An in-process Kafka cluster of two brokers. Dropping it shuts it down.
pub struct MockCluster {
    // The producer owns the cluster, because librdkafka creates both together.
    producer: BaseProducer<SilentContext>,
    brokers: String,
}

impl fmt::Debug for MockCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MockCluster").field("brokers", &self.brokers).finish()
    }
}

impl MockCluster {
    /// Starts a cluster on a free port of 127.0.0.1.
    ///
    /// # Errors
    ///
    /// Fails if no port or thread is available.
    pub fn start() -> Result<Self, ClientError> {
        super::keep_openssl_at_exit();
        let mut config = ClientConfig::new();
        config.set("test.mock.num.brokers", "1").set("linger.ms", "5").set("batch.size", "100000");
        let producer: BaseProducer<SilentContext> =
            config.create_with_context(SilentContext).map_err(|error| ClientError::new(&error))?;
        let brokers = producer.client().mock_cluster().map(|cluster| cluster.bootstrap_servers());
        match brokers {
            Some(brokers) if ffi::make_usable(producer.client()) => Ok(Self { producer, brokers }),
            _ => Err(ClientError("librdkafka could not create a mock cluster".into())),
        }
    }

    /// Returns the value for `bootstrap.servers`.
    pub fn brokers(&self) -> &str {
        &self.brokers
    }

    /// Creates a topic.
    ///
    /// # Errors
    ///
    /// Fails if the topic already exists.
    pub fn create_topic(&self, name: &str, partitions: i32) -> Result<(), ClientError> {
        self.with(|cluster| cluster.create_topic(name, partitions, 1))
    }

    /// Makes the cluster behave like one before Kafka 2.8, whose topics have no ids. Existing connections
    /// break at their next metadata request.
    ///
    /// # Errors
    ///
    /// Fails if librdkafka rejects the change.
    pub fn without_topic_ids(&self) -> Result<(), ClientError> {
        self.metadata_versions(METADATA_WITHOUT_IDS)
    }

    /// Makes the cluster report topic ids again. Existing connections break at their next metadata request.
    ///
    /// # Errors
    ///
    /// Fails if librdkafka rejects the change.
    pub fn with_topic_ids(&self) -> Result<(), ClientError> {
        self.metadata_versions(METADATA_WITH_IDS)
    }

    /// Simulates the recovery of a coordinator that hung. The group forgets a member, and then fences it when
    /// it rejoins, as if another member had its `group.instance.id`.
    ///
    /// # Errors
    ///
    /// Fails if librdkafka rejects the change.
    pub fn mistakes_a_member(&self) -> Result<(), ClientError> {
        self.with(|cluster| {
            cluster.request_errors(
                RDKafkaApiKey::Heartbeat,
                &[RDKafkaRespErr::RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID],
            );
            cluster.request_errors(
                RDKafkaApiKey::JoinGroup,
                &[RDKafkaRespErr::RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID],
            );
            Ok(())
        })
    }

    /// Answers the next requests for a group's offsets with `GroupIdNotFound`, and refuses the next commits.
    ///
    /// # Errors
    ///
    /// Fails if librdkafka rejects the change.
    #[doc(hidden)]
    pub fn fail_group_offsets(&self, requests: usize) -> Result<(), ClientError> {
        self.with(|cluster| {
            let unknown = RDKafkaRespErr::RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND;
            cluster.request_errors(RDKafkaApiKey::OffsetFetch, &vec![unknown; requests]);

            let denied = RDKafkaRespErr::RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED;
            cluster.request_errors(RDKafkaApiKey::OffsetCommit, &vec![denied; requests]);
            Ok(())
        })
    }

    /// Sets the supported versions of the metadata request. A connection keeps its initial version, and the
    /// cluster closes it if that version is not supported. The two ranges therefore do not overlap.
    /// Restarting the brokers would also work, but librdkafka aborts this process if another one takes the
    /// port in between.
    fn metadata_versions(&self, (first, last): (i16, i16)) -> Result<(), ClientError> {
        self.with(|cluster| cluster.apiversion(RDKafkaApiKey::Metadata, Some(first), Some(last)))
    }

    /// Queues one record. [`MockCluster::flush`] waits until all are delivered.
    ///
    /// # Errors
    ///
    /// Fails if librdkafka rejects the record or its queue stays full.
    pub fn produce(
        &self,
        topic: &str,
        partition: i32,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Result<(), ClientError> {
        let began = Instant::now();
        loop {
            let record: BaseRecord<'_, [u8], [u8]> =
                BaseRecord { key, payload: value, ..BaseRecord::to(topic).partition(partition) };
            match self.producer.send(record) {
                Ok(()) => return Ok(()),
                Err((KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull), _))
                    if began.elapsed() < TIMEOUT =>
                {
                    self.producer.poll(Duration::from_millis(10));
                }
                Err((error, _)) => return Err(ClientError::new(&error)),
            }
        }
    }

    /// Waits until the cluster has everything that was produced.
    ///
    /// # Errors
    ///
    /// Fails if that takes longer than 30 seconds.
    pub fn flush(&self) -> Result<(), ClientError> {
        self.producer.flush(TIMEOUT).map_err(|error| ClientError::new(&error))
    }

    fn with(
        &self,
        act: impl FnOnce(&rdkafka::mocking::MockCluster<'_, SilentContext>) -> Result<(), KafkaError>,
    ) -> Result<(), ClientError> {
        match self.producer.client().mock_cluster() {
            Some(cluster) => act(&cluster).map_err(|error| ClientError::new(&error)),
            None => Err(ClientError("the mock cluster is gone".into())),
        }
    }
}
