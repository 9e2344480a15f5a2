//! Kafka as the target of a sink, and a cluster for tests.
//!
//! A sink that writes to topics uses the store [`Kafka`], and sends [`OutgoingRecord`] records through its
//! [`Tx`]. [`MockCluster`] runs brokers inside the process.

// The other items of this module are the clients that are built on librdkafka. They are hidden, and are
// public only for the command and for tests.
//
// The consumer thread turns rebalances into `ConsumerEvent`s and carries out `ConsumerCommand`s. Records
// reach a writer through its own `WriterQueueReader`, and never pass through that thread. The `Monitor`
// queries topics and offsets with a separate client, because on a consumer's connection a request has to wait
// for earlier fetches.
//
// Invariants: every partition starts at an absolute offset. Only the `Kafka` store keeps its positions in
// the consumer group. All unsafe code is in one module.

mod settings;
pub(crate) use settings::{CLIENT_ID, METADATA_EVERY, METADATA_INTERVAL, QUEUE_KILOBYTES_MAX};
#[doc(hidden)]
pub use settings::{ConsumerSettings, FORCED_PROPERTIES};
mod properties;
#[doc(hidden)]
pub use properties::{PropertyError, check_property, known_properties};
pub(crate) mod login;
mod secrets;
pub(crate) use secrets::SecretsFingerprint;
pub use secrets::reload_secrets;
mod events;
#[doc(hidden)]
pub use events::{AssignmentEpoch, ClaimNumber, ConsumerCommand, ConsumerEvent, FatalErrorKind, FetchStart};
mod consumer;
mod context;
mod membership;
#[doc(hidden)]
pub use consumer::{ClientError, ConsumerHandle, start, start_seated};
mod mirror;
pub(crate) use consumer::start_mirrored;
pub(crate) use mirror::{MIRRORED, MirroredOffsets};
mod close;
mod fetch_size;
mod ffi;
pub(crate) mod refusal;
pub(crate) mod watchdog;
#[doc(hidden)]
pub use refusal::ProducerPermission;
mod assignment;
mod last_timeout;
#[doc(hidden)]
pub use ffi::{QueueItem, RawHeaders, RawRecord, WriterQueueReader, WriterWaker};
mod mock;
#[doc(hidden)]
pub mod producer;
pub(crate) mod receipt;
pub mod topics;
pub use mock::MockCluster;
mod monitor;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod offline;
pub(crate) use login::http::proxy_for;
#[doc(hidden)]
pub use monitor::{
    ClusterFacts, MemberAssignment, Monitor, MonitorError, OversizedResponse, PartitionBounds,
    PropertySource, TopicFacts, TopicState, TopicWritability, TransactionalIdResponse,
};
pub(crate) use monitor::{GroupClient, LogReader};
#[doc(hidden)]
pub use monitor::{GroupMember, GroupMembers, NextRecord, RecordTimeReader, TransactionContents};
mod store;
pub use producer::{Header, OutgoingRecord};
#[cfg(feature = "testing")]
#[doc(hidden)]
pub use store::trial::{ConformanceFixture, ConformanceFixture as Trial};
pub(crate) use store::{GROUP_OFFSETS, ONLY_EARLIEST};
pub use store::{Kafka, Session, TopicConfig, TopicSink, Tx};
#[doc(hidden)]
pub use store::{dead_letter_topic, target_topics, transactional_prefix};

pub use crate::model::settings::GroupProtocol;
pub use crate::model::store::membership::SharedGroupMembership;

/// librdkafka's error codes.
#[doc(hidden)]
pub use rdkafka::types::RDKafkaErrorCode as ErrorCode;

// These names were released, and must keep working.
#[doc(hidden)]
pub use self::{
    AssignmentEpoch as Tenure, ConsumerCommand as Command, ConsumerEvent as Event,
    FatalErrorKind as FatalKind, FetchStart as Start, MemberAssignment as Holder, OutgoingRecord as Outgoing,
    OversizedResponse as Oversized, PartitionBounds as Ends, ProducerPermission as Right, QueueItem as Item,
    SharedGroupMembership as Seat, TopicWritability as Output, TransactionalIdResponse as IdAnswer,
    WriterQueueReader as DrainQueue, WriterWaker as WriterWake,
};

/// Initializes OpenSSL without its exit handler. This has no effect after the first use of OpenSSL.
///
/// The threads of librdkafka take random numbers from OpenSSL even without TLS, and a client may still be
/// closing when the process exits. The exit handler would free the state that those threads use.
fn keep_openssl_at_exit() {
    openssl::init();
}
