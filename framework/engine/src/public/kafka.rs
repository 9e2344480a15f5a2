//! Kafka as the target of a sink, and a cluster for tests.
//!
//! A sink that writes to topics uses the store [`Kafka`], and sends [`OutgoingRecord`] records through its
//! [`Tx`]. [`MockCluster`] runs brokers inside the process.

pub use crate::clients::kafka::{
    GroupProtocol, Header, Kafka, MockCluster, OutgoingRecord, Session, SharedGroupMembership, TopicConfig,
    TopicSink, Tx, reload_secrets,
};

/// Creates the topics that oncesink itself needs.
pub mod topics {
    pub use crate::clients::kafka::topics::create;
}
