//! The engine of `oncesink`: records from Kafka, and one transaction for their rows and the offset. It knows no database; authors use the crate `oncesink`.
//!
//! The modules stand in the order in which data flows: the consumer reads, a writer gathers records into slices, one transaction writes rows and
//! offset together, and the supervisor moves partitions between claimed, running and stopped.

pub mod config;
pub mod kafka;
pub mod metrics;
mod partition_log;
mod plural;
pub mod position;

#[doc(hidden)]
pub mod names;
#[doc(hidden)]
pub mod path;
mod topics;
pub use topics::{Pattern, Topics};
mod back_off;
pub mod command_hints;
mod record;
#[doc(hidden)]
pub use command_hints as remedy;
pub use record::{Headers, Record, TopicPartition};
mod batch;
pub use batch::{Batch, Encoded, Part, Records, Slice, SliceBuilder, SliceEnd};
mod error;
#[doc(hidden)]
pub use error::FailureCause;
pub use error::{BadRecord, Class, CommitFailure, DataError, Failure, Reason, SinkError};
mod suspicion;
#[doc(hidden)]
pub use suspicion::Suspicion;
mod dead_letter;
pub use dead_letter::DeadLetter;
mod answers;
pub use answers::{Account, Met, Origin, Outlook, Preview, Touches};
mod sink;
pub use sink::{Sink, Statements};
mod accounting;
pub use accounting::{Counts, Written};

#[doc(hidden)]
pub mod diagnose;
pub mod inbox;
pub mod letters;
pub mod relay;
pub mod schemas;
pub mod store;
pub mod tables;
#[doc(hidden)]
pub mod verify;

mod writer;
pub use writer::{BatchLimits, ConfigSource};
/// What a writer runs, for the conformance kit.
#[doc(hidden)]
pub mod attempt {
    pub use crate::writer::{Attempt, Connection, EndedAttempt, Gate, Inbox, Outcome, Took, open_on};
}
mod supervisor;
pub use supervisor::{Checked, Ended, LiveSink, Promise, SinkSettings, SinkTask, TopicIds, check, run};
#[doc(hidden)]
pub use supervisor::{refuse_swapped, rehearse};

/// By this name the twin of the stores is a module of the Postgres connector's tests as well.
#[cfg(test)]
extern crate self as oncesink_engine;
#[cfg(test)]
mod model_check;

/// In the interface of stores.
pub use uuid::Uuid;
