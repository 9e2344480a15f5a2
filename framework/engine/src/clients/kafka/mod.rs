//! Kafka as the target of a sink, and a cluster for tests.
//!
//! [`crate::kafka`] describes what users see of it.

// The other items of this module are the clients that are built on librdkafka. The command and the tests
// import them from `internal::kafka`.
//
// The consumer thread turns rebalances into `ConsumerEvent`s and carries out `ConsumerCommand`s. Records
// reach a writer through its own `WriterQueueReader`, and never pass through that thread. The `Monitor`
// queries topics and offsets with a separate client, because on a consumer's connection a request has to wait
// for earlier fetches.
//
// Invariants: every partition starts at an absolute offset. Only the `Kafka` store keeps its positions in
// the consumer group. All unsafe code is in one module.

pub(crate) mod settings;
pub(crate) use settings::{CLIENT_ID, METADATA_EVERY, METADATA_INTERVAL, QUEUE_KILOBYTES_MAX};
pub(crate) mod login;
pub(crate) mod properties;
mod secrets;
pub(crate) use secrets::SecretsFingerprint;
pub use secrets::reload_secrets;
pub(crate) mod events;
pub(crate) use events::{AssignmentEpoch, ConsumerCommand, ConsumerEvent, FatalErrorKind, FetchStart};
pub(crate) mod consumer;
mod context;
pub(crate) mod decompression;
mod membership;
mod mirror;
pub(crate) use consumer::start_with_membership_and_mirror;
pub use mirror::GroupProgress;
pub(crate) use mirror::{MIRRORED, MirroredOffsets, TAKEN};
mod close;
mod fetch_size;
pub(crate) mod ffi;
pub(crate) mod refusal;
mod skips;
mod statistics;
mod topic_ids;
pub(crate) use topic_ids::{ConsumerTopicIds, ExpectedTopicId};
mod turns;
mod validation;
pub(crate) mod watchdog;
pub(crate) mod writer_queue;
pub(crate) use refusal::ProducerPermission;
mod assignment;
mod last_timeout;
pub(crate) use ffi::{QueueItem, WriterQueueReader};
mod mock;
pub mod producer;
pub(crate) mod receipt;
pub(crate) mod topics;
pub use mock::MockCluster;
pub(crate) mod monitor;
#[cfg(feature = "testing")]
pub(crate) mod offline;
pub(crate) use self::monitor::TopicCleanup;
pub(crate) use monitor::{GroupClient, LogReader};
pub(crate) use monitor::{GroupMember, GroupMembers, NextRecord, TransactionContents};
pub(crate) use monitor::{MemberAssignment, OversizedResponse, PartitionBounds, TopicWritability};
pub(crate) mod store;
pub use producer::{Header, OutgoingRecord};
pub(crate) use store::{GROUP_OFFSETS, ONLY_EARLIEST};
pub use store::{Kafka, Session, TopicConfig, TopicSink, Tx};

pub use crate::model::settings::GroupProtocol;
pub use crate::model::store::membership::SharedGroupMembership;

pub(crate) use consumer::{ClientError, ConsumerHandle, start};
pub(crate) use events::ClaimNumber;
pub(crate) use ffi::RawRecord;
pub(crate) use monitor::{Monitor, MonitorError, PropertySource, TopicFacts, TopicState};
pub(crate) use properties::{PropertyError, check_property, known_properties};
pub(crate) use rdkafka::types::RDKafkaErrorCode as ErrorCode;
pub(crate) use settings::{ConsumerSettings, FORCED_PROPERTIES};
pub(crate) use store::dead_letter_topic;

/// Initializes OpenSSL without its exit handler. This has no effect after the first use of OpenSSL.
///
/// The threads of librdkafka take random numbers from OpenSSL even without TLS, and a client may still be
/// closing when the process exits. The exit handler would free the state that those threads use.
pub(super) fn keep_openssl_at_exit() {
    openssl::init();
}
