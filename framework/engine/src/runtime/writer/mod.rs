//! A writer, which writes any number of partitions over one connection, one transaction at a time.
//!
//! [`state`] makes the decisions and [`run`] carries them out. [`transaction`] is the only module that
//! commits a transaction.

mod attempt;
mod backlog;
mod bad_record_log;
mod batch_builder;
mod buffered;
mod connecting;
mod examination;
pub(crate) mod gaps;
mod gate;
mod inbox;
mod members;
mod new_fields;
mod opening;
mod pacer;
mod reopening;
mod retry_waits;
mod run;
mod schema_wait;
pub(crate) mod state;
mod tables;
mod transaction;
mod warning_log;

pub use attempt::{ConfigSource, EndedAttempt, SinkConnection, WriteAttempt};
#[cfg(test)]
pub(crate) use buffered::BufferedCounts;
pub(crate) use buffered::{FirstRecordTime, SharedBufferedRecords};
pub use gate::CommitGate;
pub use inbox::DedupeState;
pub(crate) use new_fields::NewFieldRecorder;
pub(crate) use opening::{open_erased, open_named_erased};
pub use opening::{open_named_on, open_on};
pub use reopening::Reopening;
pub(crate) use retry_waits::RetryWaits;
pub(crate) use run::{WriterHandle, WriterInstruction, WriterMessage, WriterSettings, start};
pub(crate) use state::{GiveUpReason, ReadInterruption, WriterReport};
pub use transaction::{PhaseDurations, TransactionOutcome};
