//! Apache Kafka for tests: clusters of our own, and a client for topics and records that works on foreign ones too.

mod acl;
mod broker;
mod client;
mod cluster;
mod connect;
mod fetches;
mod group;
mod iam;
pub(crate) mod install;
mod lasting;
mod log;
mod network;
mod produce;
mod read;
mod scram;
mod secured;
mod snare;
mod topic_id;
mod transaction;

pub use broker::{Broker, FlippedBit};
pub use client::{Kafka, Watermarks};
pub use cluster::{KafkaCluster, KafkaOptions};
pub use connect::Connect;
pub use fetches::Fetches;
pub use group::GroupOffsets;
pub use iam::IamKafka;
pub use install::installed_version;
pub use kafka_protocol::messages::ApiKey;
pub use lasting::{Outcome, Producer};
pub use log::Ended;
pub use network::{Connections, Network};
pub use produce::Record;
pub use read::{Read, Reader};
pub use secured::SecuredKafka;
pub use snare::{Cut, Late, Snare};
pub use transaction::Transaction;
