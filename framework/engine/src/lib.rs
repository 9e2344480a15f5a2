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

mod public;

#[cfg(test)]
mod model_check;

#[cfg(test)]
mod layer_check;

// The public paths do not name the layers, so an item can move to another layer without breaking anybody.
pub use model::accounting::{Counts, Written};
pub use model::batch::{Batch, Encoded, Part, RecordIter, Slice, SliceBuilder, SliceEnd};
pub use model::dead_letter::DeadLetter;
pub use model::diagnostic::{Diagnostic, Severity, Shown};
pub use model::error::{BadRecord, Class, CommitFailure, DataError, Failure, Reason, SinkError};
pub use model::preview::{Account, FieldPathMatch, MappingSummary, Origin, Preview, Touches};
pub use model::record::{Headers, Record, TopicPartition};
pub use model::rejection_code::RejectionCode;
pub use model::settings::{BatchLimits, SinkSettings};
pub use model::sink::{Isolation, Sink, Statements};
pub use model::topics::{Pattern, Topics};
pub use public::{
    command_hints, entries, inbox, kafka, letters, metrics, position, relay, schemas, store, tables,
};
pub use runtime::supervisor::{LiveSink, SinkOutcome, SinkTask, StartupCheckReport, check, run};
pub use runtime::writer::ConfigSource;
pub use services::operable::OperableStore;
pub use util::manual::ManualSection;
/// The UUID type that the interface of stores uses.
pub use uuid::Uuid;

#[doc(hidden)]
pub mod internal;

// The model check's store is also a module of the Postgres connector's tests, so it uses this name.
#[cfg(test)]
extern crate self as oncesink_engine;
