//! Error types, classified by how the framework reacts to them.
//!
//! A connector chooses the class and the framework acts on it. Connectors never retry or sleep.

use std::error::Error;
use std::fmt;

use crate::model::commit_refusal::CommitRefusal;
use crate::model::decision::Decision;
use crate::model::deferred_advice::DeferredAdvice;
pub use crate::model::reason::Reason;
use crate::model::record::TopicPartition;
use crate::model::suspicion::Suspicion;

type BoxedError = Box<dyn Error + Send + Sync>;

/// The class of a failure, which decides how the framework reacts to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Class {
    /// A lost connection, a serialization failure, a deadlock or a server that is out of resources. The same
    /// records are retried with back-off for as long as the problem lasts.
    Transient,
    /// The server is read-only or in recovery. The framework closes the connection, resolves the host name
    /// again, and accepts only a writable session.
    WrongServer,
    /// One database object is unusable, for example after a lock timeout, a dropped table or a revoked grant.
    /// The next attempt is split by partition, so that unaffected partitions continue.
    SickObject,
    /// One of our own timeouts expired on a live session. The transaction is rolled back and retried, and the
    /// log names the statement.
    Timeout,
    /// A table definition has changed. The sink is opened again and the batch is retried once. A second
    /// failure is treated as [`Class::SickObject`].
    StaleCatalog,
    /// The target rejected some data. The framework finds the record that caused it and applies
    /// `on_bad_record`.
    BadRecord,
    /// Retrying cannot help. The sink ends, but the process keeps running.
    Fatal,
}

impl Class {
    /// Returns the label of this class in metrics and logs.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Transient => "transient",
            Self::WrongServer => "wrong_server",
            Self::SickObject => "sick_object",
            Self::Timeout => "timeout",
            Self::StaleCatalog => "stale_catalog",
            Self::BadRecord => "bad_record",
            Self::Fatal => "fatal",
        }
    }
}

/// A failed operation, with its class and its first cause. Errors that followed it are kept in `later`.
#[derive(Debug)]
pub struct Failure {
    /// How the framework should react.
    pub class: Class,
    /// A readable description of what was tried and what went wrong. It never contains a record's content.
    pub message: String,
    /// The SQLSTATE, or the name of SQLite's result code, if the database returned one. A connection reset, a
    /// TLS failure or a DNS failure has none.
    pub sql_state: Option<String>,
    /// What the server rejected, if the class is [`Class::BadRecord`].
    pub data: Option<Box<DataError>>,
    /// Whether the session can still be used after a rollback.
    pub session_alive: bool,
    /// Whether access to the server or to a file was denied. Such a failure prevents a start, but a running
    /// sink waits for it to be fixed.
    pub refused: bool,
    /// The underlying error.
    pub source: Option<BoxedError>,
    /// The errors that occurred while cleaning up after this one.
    pub later: Vec<String>,
    pub(crate) marks: Box<Marks>,
}

/// The facts about a failure on which the framework acts, apart from its class.
#[derive(Clone, Debug, Default)]
pub(crate) struct Marks {
    pub(crate) cause: Option<FailureCause>,
    pub(crate) decision: Option<Decision>,
    pub(crate) suspicion: Option<Suspicion>,
    pub(crate) refusal: Option<CommitRefusal>,
    /// See [`Failure::of_tables`].
    pub(crate) tables: Vec<String>,
    /// Whether only a change of the code that sent the statement can fix the error, as with a forgotten
    /// `bind`.
    is_invalid_statement: bool,
}

/// Why a call failed, for code that has to act on the reason without reading the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FailureCause {
    /// The configuration file has to be changed.
    Configuration,
    /// A statement named a table that does not exist. Set by databases that have no SQLSTATE for this.
    MissingTable,
    /// The error number that a MySQL or MariaDB server sent.
    ErrorNumber(u16),
    /// A query that must return a row returned none.
    RowNotFound,
    /// A connector has continued after one of its statements had failed. It has committed nothing.
    IgnoredError,
    /// Custom code has ended its transaction, and may have committed rows without their offsets.
    StrayCommit,
    /// Starting the sink again could damage data, or disturb another process.
    UnsafeToRestart,
    /// A sink that has never run cannot start before the connector that it replaces has stopped.
    ConnectIsRunning,
}

impl Failure {
    /// The path of a sink's section, as a connector writes it in a message. A connector does not know the
    /// name of its sink, so [`Failure::of_sink`] fills it in.
    #[doc(hidden)]
    pub const SINK_SECTION: &'static str = "sinks.<name>";

    /// Creates a failure that has no SQLSTATE.
    pub fn new(class: Class, message: impl Into<String>) -> Self {
        Self {
            class,
            message: message.into(),
            sql_state: None,
            data: None,
            session_alive: false,
            refused: false,
            source: None,
            later: Vec::new(),
            marks: Box::default(),
        }
    }

    /// Creates a fatal failure, such as an invalid configuration or a violated contract.
    pub fn fatal(message: impl Into<String>) -> Self {
        Self::new(Class::Fatal, message)
    }

    /// A fatal failure that only a change of the configuration file can fix. When
    /// [`Sink::open`](crate::Sink::open) returns it at startup, the sink is refused. For any other fatal
    /// failure of `open`, such as a missing table, the sink waits.
    pub fn configuration(message: impl Into<String>) -> Self {
        Self::fatal(message).with_cause(FailureCause::Configuration)
    }

    /// Changes the class of the failure.
    #[must_use]
    pub fn with_class(self, class: Class) -> Self {
        Self { class, ..self }
    }

    /// Declares that the session can still be used after a rollback.
    #[must_use]
    pub fn with_live_session(self) -> Self {
        Self { session_alive: true, ..self }
    }

    /// Sets the cause, and replaces any earlier one.
    #[doc(hidden)]
    #[must_use]
    pub fn with_cause(mut self, cause: FailureCause) -> Self {
        self.marks.cause = Some(cause);
        self
    }

    /// Returns whether this is the cause of the failure.
    #[doc(hidden)]
    pub fn has_cause(&self, cause: FailureCause) -> bool {
        self.marks.cause == Some(cause)
    }

    /// Sets the decision that the message asks for.
    #[doc(hidden)]
    #[must_use]
    pub fn with_decision(mut self, decision: Option<Decision>) -> Self {
        self.marks.decision = decision;
        self
    }

    /// Returns the decision that the message asks for.
    #[doc(hidden)]
    pub fn decision(&self) -> Option<Decision> {
        self.marks.decision
    }

    /// Names the tables whose outdated definitions could have caused the failure, as messages name them.
    #[doc(hidden)]
    #[must_use]
    pub fn of_tables(mut self, tables: impl IntoIterator<Item = String>) -> Self {
        self.marks.tables.extend(tables);
        self
    }

    /// Returns the bad record for this rejection of data, once it is known which record has caused it.
    #[doc(hidden)]
    pub fn into_bad_record(self, place: TopicPartition, offset: i64) -> BadRecord {
        let mut bad = BadRecord::new(place, offset, Reason::ServerData, self.message);
        (bad.sql_state, bad.decision) = (self.sql_state, self.marks.decision);
        if let Some(data) = self.data {
            (bad.reason, bad.table, bad.column) = (data.reason, data.table, data.column);
        }
        bad
    }

    /// Notes that the statement itself is wrong. That matters only if a custom sink or a handler has sent it.
    #[doc(hidden)]
    #[must_use]
    pub fn of_invalid_statement(mut self) -> Self {
        self.marks.is_invalid_statement = true;
        self
    }

    /// Returns whether the statement itself is wrong.
    #[doc(hidden)]
    pub fn is_invalid_statement(&self) -> bool {
        self.marks.is_invalid_statement
    }

    /// Returns whether a statement named a table that does not exist.
    #[doc(hidden)]
    pub fn is_missing_table(&self) -> bool {
        matches!(self.sql_state.as_deref(), Some("42P01" | "42S02"))
            || self.has_cause(FailureCause::MissingTable)
    }

    /// Returns whether only a change of the configuration file can fix the failure.
    pub(crate) fn is_configuration_error(&self) -> bool {
        self.has_cause(FailureCause::Configuration)
    }

    /// Prefixes the message with the operation that failed.
    #[must_use]
    pub fn context(mut self, operation: &str) -> Self {
        self.message = format!("{operation}: {}", self.message);
        self
    }

    /// Replaces the placeholder `[sinks.<name>` in the message with the sink's name, which a connector does
    /// not know.
    #[must_use]
    pub fn of_sink(mut self, name: &str) -> Self {
        self.message = self.message.replace(&format!("[{}", Self::SINK_SECTION), &format!("[sinks.{name}"));
        self
    }

    /// Sets the underlying error, and replaces any earlier one. The framework treats the failure as before.
    #[must_use]
    pub fn with_source(mut self, source: impl Into<BoxedError>) -> Self {
        self.source = Some(source.into());
        self
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        match &self.sql_state {
            // A SQLSTATE has five characters. Any other code has a name that already identifies its database.
            Some(code) if code.len() != 5 => write!(f, " ({code})"),
            Some(state) => write!(f, " (SQLSTATE {state})"),
            None => Ok(()),
        }
    }
}

impl Error for Failure {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.source.as_deref().map(|source| source as &(dyn Error + 'static))
    }
}

/// The details that the server gave when it rejected a record's data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataError {
    /// Why the data was rejected.
    pub reason: Reason,
    /// The affected table, if known.
    pub table: Option<String>,
    /// The affected column, if known.
    pub column: Option<String>,
}

/// The outcome of a COMMIT that did not clearly succeed.
#[derive(Debug)]
pub enum CommitFailure {
    /// The transaction was definitely rolled back. Either the server said so (SQLSTATE class 23, 40001, 40P01
    /// or P0001), or SQLite left the transaction open and we rolled it back.
    RolledBack(Failure),
    /// The transaction may or may not have committed. Only the stored offset can show which.
    InDoubt(Failure),
}

/// A record that cannot be written, and the reason why. [`Record::bad_record`](crate::Record::bad_record)
/// creates one.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct BadRecord {
    /// The record's topic and partition.
    pub place: TopicPartition,
    /// The record's offset.
    pub offset: i64,
    /// Why the record is bad.
    pub reason: Reason,
    /// A readable explanation. It never quotes the value.
    pub message: String,
    /// The SQLSTATE, if the server rejected the record.
    pub sql_state: Option<String>,
    /// The affected table, if known.
    pub table: Option<String>,
    /// The affected column, if known.
    pub column: Option<String>,
    /// The first decision that the message asks for.
    #[doc(hidden)]
    pub decision: Option<Decision>,
    /// The position in the message at which the advice on values begins.
    pub(crate) advice_start: Option<usize>,
    /// The advice that belongs at that position, if the message does not have it.
    pub(crate) deferred_advice: Option<DeferredAdvice>,
}

impl BadRecord {
    /// The code of a record that names a schema which the registry does not have.
    pub const UNKNOWN_SCHEMA: &'static str = Reason::UnknownSchema.code();

    /// The code of a record whose bytes do not fit their schema or format.
    pub const INVALID_RECORD: &'static str = Reason::InvalidRecord.code();

    /// The code of a record without the event id that `dedupe` names.
    pub const NO_ID: &'static str = Reason::NoId.code();

    /// The code of a record that matches no section of the configuration.
    pub const UNKNOWN_RECORD: &'static str = Reason::UnknownRecord.code();

    /// Describes the record at this offset as bad, if only its position is at hand. `message` must not quote
    /// the value.
    pub fn new(place: TopicPartition, offset: i64, reason: Reason, message: impl Into<String>) -> Self {
        Self {
            place,
            offset,
            reason,
            message: message.into(),
            sql_state: None,
            table: None,
            column: None,
            decision: None,
            advice_start: None,
            deferred_advice: None,
        }
    }

    /// Iterates over every code that [`BadRecord::code`] can return, except those that handlers define.
    pub fn codes() -> impl Iterator<Item = &'static str> {
        Reason::ALL.into_iter().map(Reason::code)
    }

    /// Returns the code that appears in metrics, logs and dead letters.
    pub fn code(&self) -> &'static str {
        self.reason.code()
    }

    /// Appends advice on the values of the record to the message.
    #[doc(hidden)]
    pub fn append_advice(&mut self, advice: &str) {
        self.advice_start.get_or_insert(self.message.len());
        self.message += advice;
    }

    /// Returns the message without the advice on values, for a report that prints that separately.
    #[doc(hidden)]
    pub fn cause(&self) -> &str {
        self.advice_start.and_then(|start| self.message.get(..start)).unwrap_or(&self.message)
    }

    pub(crate) fn prepend(&mut self, text: &str) {
        self.message.insert_str(0, text);
        self.advice_start = self.advice_start.map(|start| start + text.len());
    }
}

impl fmt::Display for BadRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}: {}", self.place, self.offset, self.shown_message())
    }
}

/// An error that a sink returns.
#[derive(Debug)]
pub enum SinkError {
    /// These records are known to be bad, so no search is needed. The list is never empty.
    Bad(Vec<BadRecord>),
    /// Any other failure. The class [`Class::BadRecord`] means that some record of the batch is bad, and the
    /// framework searches for it.
    Failed(Failure),
}

impl fmt::Display for SinkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bad(records) => match records.first() {
                Some(first) if records.len() == 1 => write!(f, "bad record {first}"),
                Some(first) => write!(f, "{} bad records, the first is {first}", records.len()),
                None => f.write_str("no bad record"),
            },
            Self::Failed(failure) => failure.fmt(f),
        }
    }
}

impl Error for SinkError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Bad(_) => None,
            Self::Failed(failure) => failure.source(),
        }
    }
}

impl From<BadRecord> for SinkError {
    fn from(record: BadRecord) -> Self {
        Self::Bad(vec![record])
    }
}

impl From<Failure> for SinkError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_configuration_error_is_recognized_whatever_its_message_says() {
        assert!(Failure::configuration("any text").context("while opening").is_configuration_error());
        assert!(!Failure::fatal("no table orders").is_configuration_error());
        let third_party = Failure::fatal("[sinks.<name>.target]: hook is empty");
        assert!(!third_party.is_configuration_error());
        assert_eq!(third_party.of_sink("s").message, "[sinks.s.target]: hook is empty");
    }

    #[test]
    fn a_configuration_error_remains_one_with_a_source() {
        let failure = Failure::configuration("hook is empty").with_source(fmt::Error);

        assert!(failure.is_configuration_error());
        assert!(failure.source().is_some_and(|source| source.is::<fmt::Error>()));
    }

    #[test]
    fn the_code_of_a_bad_record_does_not_depend_on_its_message() {
        let bad = |reason, message: &str| BadRecord::new(TopicPartition::new("t", 0), 0, reason, message);

        assert_eq!(bad(Reason::NoKey, "no_id is missing").code(), "no_key");
        assert_eq!(bad(Reason::NoId, "the header is missing").code(), "no_id");
        assert_eq!(bad(Reason::custom("over_limit").unwrap(), "too much").code(), "rejected:over_limit");
    }
}
