//! The traits through which a SQL store runs a writer's transaction on a connection of the application's own
//! driver. Claims, settlements and operator commands stay on the store's own connections.
//!
//! Drivers differ most in how they bind and decode values. Every parameter is therefore text, and every query
//! returns one text column with the name `value`.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_engine::store::{DeadLetterLimit, Step};
use oncesink_engine::{
    Class, CommitFailure, DeadLetter, Failure, Isolation, OperableStore, SinkError, TopicPartition,
};

use crate::offsets::{QueryParameter, ResultRow, ResultValue, SqlStore};
use crate::outbox::OutboxStore;

/// The fields of an error that the database server has sent. Set all that the driver exposes.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ServerError {
    /// The primary message, without the detail.
    pub message: String,
    /// The SQLSTATE. It decides how an error of Postgres is handled.
    pub sql_state: Option<String>,
    /// The error number. It decides how an error of MySQL is handled.
    pub number: Option<u16>,
    /// The schema that Postgres names.
    pub schema: Option<String>,
    /// The table that Postgres names.
    pub table: Option<String>,
    /// The column that Postgres names.
    pub column: Option<String>,
    /// The constraint that Postgres names.
    pub constraint: Option<String>,
    /// The routine of Postgres that raised the error. It tells a missing partition from a violated check.
    pub routine: Option<String>,
    /// The field "where" of Postgres, which shows that the error comes from a function or a trigger.
    pub context: Option<String>,
    /// Whether Postgres names a position in the statement, as it does for a syntax error.
    pub has_position: bool,
}

/// An open transaction of any driver, including our own.
#[async_trait]
pub trait ScriptConnection: Send {
    /// Runs statements that have no parameters, until one fails.
    async fn execute(&mut self, script: &str) -> Result<(), Failure>;

    /// Returns false if the driver knows, without asking the server, that it has ended the transaction.
    fn is_open(&mut self) -> bool;
}

/// An open transaction of the application's driver.
#[async_trait]
pub trait DriverConnection: ScriptConnection {
    /// Runs one statement, and returns the column `value` of its rows.
    async fn query(&mut self, statement: &str, parameters: &[Option<&str>]) -> Result<Vec<String>, Failure>;
}

/// A database on which handlers can use the application's own driver. It is implemented for Postgres and
/// MySQL.
#[async_trait]
pub trait DriverDatabase: SqlStore + OperableStore + OutboxStore {
    /// What one writer keeps between its transactions.
    #[doc(hidden)]
    type DriverSession: DriverSession<Id = Self::SessionId>;

    /// The placeholders for the five columns of an outbox event.
    #[doc(hidden)]
    const EVENT_PARAMETERS: [&'static str; 5];

    /// Classifies an error. Returns `None` if the driver has not reported its code.
    #[doc(hidden)]
    fn classify_reported(error: &ServerError) -> Option<Failure>;

    /// Reads the facts about the server on one of the store's own connections.
    #[doc(hidden)]
    async fn driver_session(self: Arc<Self>) -> Result<Self::DriverSession, Failure>;
}

/// The statements of one writer. Each of its transactions may run on another connection of the pool.
///
/// The methods correspond to those of `Store`, `SqlStore`, `TransactionProbe` and `HandlerDatabase`. After a
/// successful `commit` or `rollback`, the connection has none of our settings and locks, and the driver's
/// transaction is empty.
#[async_trait]
pub trait DriverSession: Send + Sync + 'static {
    /// The id of a session on the server.
    type Id;

    /// Returns the id by which a connection can be terminated while it has a transaction of this session.
    fn id(&self) -> Self::Id;

    /// Refuses a connection to another database than that of the store. Returns warnings about the pool.
    async fn check(&mut self, db: &mut dyn DriverConnection) -> Result<Vec<String>, Failure>;

    /// Turns the transaction that the driver has begun into one of ours.
    async fn begin(&mut self, db: &mut dyn DriverConnection, isolation: Isolation) -> Result<(), Failure>;

    /// Advances the offsets, and returns whether each step matched.
    async fn advance(&mut self, db: &mut dyn DriverConnection, steps: &[Step]) -> Result<Vec<bool>, Failure>;

    /// Arranges that a COMMIT of a handler would stop the partition of a replay, and returns whether it has.
    async fn prepare_stop(
        &mut self,
        _db: &mut dyn DriverConnection,
        _place: &TopicPartition,
        _reason: &str,
    ) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Returns the qualified name of the outbox, if the pool would not find it otherwise.
    fn outbox(&self) -> Option<Arc<str>> {
        None
    }

    /// Stores all dead letters, or fails.
    async fn dead_letters(
        &self,
        db: &mut dyn DriverConnection,
        all: &[DeadLetter<'_>],
    ) -> Result<(), Failure>;

    /// Returns the size limit for one dead letter.
    fn letter_room(&self) -> DeadLetterLimit;

    /// Inserts event ids, and returns how many were stored.
    async fn insert_event_ids(
        &self,
        db: &mut dyn DriverConnection,
        rows: &[(&EventIdEntry, &str)],
    ) -> Result<u64, Failure>;

    /// Runs a statement that all SQL stores share, and returns the number of changed rows.
    async fn execute(
        &self,
        db: &mut dyn DriverConnection,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<u64, Failure>;

    /// Runs a query that all SQL stores share.
    async fn fetch(
        &self,
        db: &mut dyn DriverConnection,
        query: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure>;

    /// Checks that the handlers have left the transaction intact.
    async fn guard(&mut self, db: &mut dyn DriverConnection) -> Result<(), Failure>;

    /// Sends COMMIT exactly once.
    async fn commit(&mut self, db: &mut dyn DriverConnection) -> Result<(), CommitFailure>;

    /// Rolls back. If that fails, the connection must be closed.
    async fn rollback(&self, db: &mut dyn DriverConnection) -> Result<(), Failure>;

    /// Prepares a transaction that holds the locks of several calls, so that a deadlock ends quickly.
    async fn shorten_lock_waits(&self, _db: &mut dyn DriverConnection) -> Result<(), Failure> {
        Ok(())
    }

    /// If a rejection needs a confirmation, begins the transaction for it and returns true.
    async fn restart_without_conflicts(
        &mut self,
        _db: &mut dyn DriverConnection,
        _patience: Duration,
    ) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Fails if a call that has just ended may have hidden a conflict, or has lost its transaction.
    async fn check_after_call(
        &mut self,
        db: &mut dyn DriverConnection,
        error: Option<&SinkError>,
        took: Duration,
    ) -> Result<(), Failure>;
}

/// Returns the failure for a pool that leads to another database than the consumer's URL.
pub fn other_database(difference: &str) -> Failure {
    Failure::configuration(format!(
        "the application's pool and the consumer's URL lead to different databases: {difference}. The rows and \
         the offsets must be in one database, so give both the URL of the same primary"
    ))
}

/// Rewrites one of our queries so that it has a single column. `pack` receives the selected expressions, and
/// returns one that makes a JSON array of their texts.
pub fn with_packed_columns(query: &str, pack: impl Fn(&[&str]) -> String) -> String {
    let list = query.trim_start().trim_start_matches("SELECT ");
    let mut columns = Vec::new();
    let mut start = 0;
    let mut depth = 0;

    for (at, character) in list.char_indices() {
        let is_end = list[at..].starts_with(" FROM ");
        match character {
            '(' => depth += 1,
            ')' => depth -= 1,
            _ if depth == 0 && (character == ',' || is_end) => {
                columns.push(list[start..at].trim());
                start = at + 1;
                if is_end {
                    break;
                }
            }
            _ => {}
        }
    }

    format!("SELECT {} AS value {}", pack(&columns), &list[start..])
}

/// Decodes the result of a query from [`with_packed_columns`].
pub fn unpack(rows: &[String]) -> Result<Vec<ResultRow>, Failure> {
    let unpack_row = |row: &String| {
        let texts: Vec<Option<String>> = serde_json::from_str(row).map_err(|_| unexpected_result())?;
        let values = texts.into_iter().map(|text| text.map_or(ResultValue::Null, ResultValue::Untyped));
        Ok(ResultRow(values.collect()))
    };
    rows.iter().map(unpack_row).collect()
}

/// Decodes the result of a query that returns one number.
pub fn number(rows: &[String]) -> Result<u64, Failure> {
    rows.first().and_then(|row| row.parse().ok()).ok_or_else(unexpected_result)
}

/// Returns the failure for rows that one of our queries cannot have returned.
pub fn unexpected_result() -> Failure {
    Failure::new(Class::SickObject, "Driver::query must return the first column of each row, in order")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_outermost_select_list_is_packed() {
        let query =
            "SELECT id, (EXTRACT(EPOCH FROM e.at) * 1000)::bigint, f(a, b)\n FROM t WHERE x IN (1, 2)";
        assert_eq!(
            with_packed_columns(query, |columns| columns.join("|")),
            "SELECT id|(EXTRACT(EPOCH FROM e.at) * 1000)::bigint|f(a, b) AS value FROM t WHERE x IN (1, 2)"
        );
    }

    #[test]
    fn a_packed_value_can_be_read_as_text_or_as_a_number() {
        let rows = unpack(&[r#"["12", null, "x"]"#.to_owned()]).unwrap();

        assert_eq!(rows[0].int(0).unwrap(), 12);
        assert_eq!(rows[0].text(0).unwrap(), "12");
        assert_eq!(rows[0].maybe_int(1).unwrap(), None);
        assert!(rows[0].int(2).is_err());
    }
}
