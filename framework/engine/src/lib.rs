//! The engine of `oncesink`. It reads records from Kafka, and writes their rows and their offsets in one
//! transaction. It knows no particular database. Connector authors use the crate `oncesink` instead.

// The layers, from the lowest to the highest. A module imports only from its own layer and from those that
// are declared before it. `layer_check` reads the order from these lines.
mod util;

mod model;

mod clients;

pub mod config;

mod runtime;

mod services;

#[cfg(test)]
mod model_check;

#[cfg(test)]
mod layer_check;

// The public paths do not name the layers, so an item can move to another layer without breaking anybody.
#[cfg(feature = "sqlx")]
#[doc(hidden)]
pub use clients::ca_file;
#[doc(hidden)]
pub use clients::diagnose;
pub use clients::{kafka, schemas};
pub use model::accounting::{Counts, Written};
pub use model::batch::{Batch, Encoded, Part, RecordIter, Slice, SliceBuilder, SliceEnd};
#[doc(hidden)]
pub use model::custom_sink;
pub use model::dead_letter::DeadLetter;
#[doc(hidden)]
pub use model::error::FailureCause;
pub use model::error::{BadRecord, Class, CommitFailure, DataError, Failure, Reason, SinkError};
pub use model::preview::{Account, FieldPathMatch, MappingSummary, Origin, Preview, Touches};
#[doc(hidden)]
pub use model::preview::{FieldPathMatch as Met, MappingSummary as Outlook};
pub use model::record::{Headers, Record, TopicPartition};
pub use model::settings::{BatchLimits, SinkSettings};
pub use model::sink::{Isolation, Sink, Statements};
#[doc(hidden)]
pub use model::suspicion::SuspectedCause;
pub use model::topics::{Pattern, Topics};
pub use model::{inbox, position, store, tables};
pub use runtime::metrics;
#[doc(hidden)]
pub use runtime::supervisor::{DeliveryGuarantee, TopicIdSupport};
pub use runtime::supervisor::{LiveSink, SinkOutcome, SinkTask, StartupCheckReport, check, run};
#[doc(hidden)]
pub use runtime::supervisor::{refuse_swapped, rehearse};
pub use runtime::writer::ConfigSource;
pub use services::operable::OperableStore;
#[doc(hidden)]
pub use services::operable::observer;
pub use services::{dead_letters as letters, entries, relay};
#[doc(hidden)]
pub use services::{id_paths, verify};
pub use util::command_hints;
#[doc(hidden)]
pub use util::host::host_name;
#[doc(hidden)]
pub use util::{command_hints as remedy, names, path};
/// The UUID type that the interface of stores uses.
pub use uuid::Uuid;

// These names were released, and must keep working.
#[doc(hidden)]
pub use self::{
    DeliveryGuarantee as Promise, RecordIter as Records, SinkOutcome as Ended, StartupCheckReport as Checked,
    TopicIdSupport as TopicIds,
};

/// The parts of a writer that the conformance kit runs.
#[doc(hidden)]
pub mod attempt {
    pub use crate::runtime::writer::{
        CommitGate, DedupeState, EndedAttempt, PhaseDurations, SinkConnection, TransactionOutcome,
        WriteAttempt, open_on,
    };
}

// The model check's store is also a module of the Postgres connector's tests, so it uses this name.
#[cfg(test)]
extern crate self as oncesink_engine;
