//! Kafka by way of librdkafka: one consumer thread, one queue for each writer, and a monitor without a group.
//!
//! But for [`Kafka`] and its [`Tx`], for sinks that write to topics, this is the framework's inner part; it is public for the command and for tests. Data flows in the order of the modules: settings make a client,
//! its thread turns rebalances into [`Event`]s and carries out [`Command`]s, records reach a writer through its own [`DrainQueue`] and never through
//! the thread. The [`Monitor`] asks about topics and offsets on a client of its own, since a consumer's connection answers only behind its fetches.
//!
//! Invariants: every start is an absolute offset, only the store [`Kafka`] keeps its positions in the group, and unsafe code stands in one module.

mod settings;
pub(crate) use settings::{ANSWER_MAX, CLIENT_ID, METADATA_EVERY, METADATA_INTERVAL, QUEUE_KILOBYTES_MAX};
pub use settings::{ConsumerSettings, FORCED_PROPERTIES, GroupProtocol};
mod properties;
pub use properties::{PropertyError, check_property, known_properties};
pub(crate) mod login;
mod secrets;
pub(crate) use secrets::Secrets;
pub use secrets::reload_secrets;
mod events;
pub use events::{ClaimNumber, Command, Event, FatalKind, Start, Tenure};
mod consumer;
mod context;
mod membership;
pub use consumer::{ClientError, ConsumerHandle, start, start_seated};
mod mirror;
pub(crate) use consumer::start_mirrored;
pub(crate) use mirror::{MIRRORED, Mirror};
mod seat;
pub use seat::Seat;
mod close;
mod ffi;
pub(crate) mod refusal;
pub use refusal::Right;
mod silence;
mod starts;
pub use ffi::{DrainQueue, Item, RawHeaders, RawRecord, WriterWake};
mod mock;
pub mod producer;
pub(crate) mod receipt;
pub mod topics;
pub use mock::MockCluster;
mod monitor;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod offline;
pub(crate) use login::http::proxy_for;
pub use monitor::{
    ClusterFacts, Ends, Holder, IdAnswer, Monitor, MonitorError, Output, Oversized, PropertySource,
    TopicFacts, TopicState,
};
pub(crate) use monitor::{GroupClient, LogReader};
#[doc(hidden)]
pub use monitor::{GroupMember, GroupMembers, Transactions};
mod store;
pub use producer::Outgoing;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub use store::trial::Trial;
pub(crate) use store::{GROUP_OFFSETS, ONLY_EARLIEST, PARTIAL_COMMIT};
pub use store::{
    Kafka, Session, TopicConfig, TopicSink, Tx, dead_letter_topic, target_topics, transactional_prefix,
};

/// librdkafka's error codes.
pub use rdkafka::types::RDKafkaErrorCode as ErrorCode;
