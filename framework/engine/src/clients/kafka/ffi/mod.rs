//! The engine's only unsafe code. It wraps the features of librdkafka that the safe binding lacks.
//!
//! Invariants: every native object that is created here is also destroyed here, on every path. A queue keeps
//! its client alive, so it is never used after the client is gone. The version of librdkafka is pinned,
//! because the order of calls relies on behaviour that was studied and tested in that version.
//!
//! A queue must never be drained with librdkafka's callback functions. They let stale control records move
//! librdkafka's position, which loses records at the next rebalance.
//!
//! Its batch functions are not safe during a concurrent rebalance, so records are taken one at a time.

#![allow(unsafe_code)]

mod wake_pipe;
pub(super) use wake_pipe::WakePipe;
mod queue;
pub(super) use queue::{ConsumerQueue, NativeQueue, SharedClient};
pub use queue::{WriterQueueReader, WriterWaker};
mod record;
pub use record::QueueItem;
pub(crate) use record::RawRecord;
#[cfg(feature = "testing")]
pub(super) use record::through_native;
mod log_queue;
pub(super) use log_queue::{LogLine, LogQueue};
mod list;
pub(super) use list::set_leader_epoch;
mod conf;
pub(super) mod transaction;
pub(super) use conf::{can_set_fetch_max_bytes, property_names, set_fetch_max_bytes};
mod token;
pub(super) use token::{NativeClient, TokenHandle, WithTokenHandle};
mod mock;
pub(super) use mock::make_usable;
mod group;
pub(super) use group::{
    GroupDescription, broker_setting, describe_group, describe_members, member, topic_setting,
};
mod cluster;
pub(super) use cluster::{broker_ids, cluster_id};
mod admin;
mod main_thread;
pub(super) use admin::{
    AdminError, IncludeAuthorizedOperations, InterruptibleContext, ListedOffset, OffsetQuery,
    describe_topics, list_offsets, serve, wake_leaders,
};
