//! Stores bad records as dead letters, in the transaction that advances the offset past them.
//!
//! Invariants: all dead letters are stored on the transaction's own connection, or the call fails. No error
//! contains any part of a record.

use oncesink_engine::store::DeadLetterLimit;
use oncesink_engine::{Class, DeadLetter, Failure};
use sqlx::AssertSqlSafe;

use super::NOW;
use super::tx::Tx;

/// The size limit for one dead letter. It is `SQLITE_MAX_LENGTH` of our build, which limits both a value and
/// a row, minus some room for the other columns.
pub(super) const ROOM: DeadLetterLimit = DeadLetterLimit {
    bytes: 1_000_000_000 - (64 << 10),
    limit: "SQLite's row size limit, which cannot be raised",
};

/// Stores dead letters with one statement each, which takes only microseconds in process.
pub(super) async fn store(tx: &mut Tx, group: &str, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
    let table = tx.names.dead_letters.clone();
    let statement = format!(
        "INSERT INTO {table} AS d (consumer_group, topic, partition_id, record_offset, record_timestamp, record_key, record_value,
                                   record_headers, class, reason, sql_state, target_table, target_column)
         VALUES (?1, ?2, ?3, ?4, strftime('%Y-%m-%dT%H:%M:%fZ', ?5 / 1000.0, 'unixepoch'), ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13)
         ON CONFLICT (consumer_group, topic, partition_id, record_offset) DO UPDATE
         SET record_timestamp = excluded.record_timestamp,
             record_key = excluded.record_key,
             record_value = excluded.record_value,
             record_headers = excluded.record_headers,
             class = excluded.class,
             reason = excluded.reason,
             sql_state = excluded.sql_state,
             target_table = excluded.target_table,
             target_column = excluded.target_column,
             last_seen = {NOW},
             attempts = d.attempts + 1,
             status = 'new'"
    );

    for letter in letters {
        let kept = sqlx::query(AssertSqlSafe(statement.as_str()))
            .bind(group)
            .bind(&*letter.topic_partition().topic)
            .bind(letter.topic_partition().partition)
            .bind(letter.offset())
            .bind(letter.timestamp())
            .bind(letter.key())
            .bind(letter.value())
            .bind(letter.headers())
            .bind(letter.reason().class())
            .bind(letter.code())
            .bind(letter.sql_state())
            .bind(letter.table())
            .bind(letter.column())
            .execute(tx.sql())
            .await
            .map_err(|error| blame_table(error.into()))?;
        if kept.rows_affected() != 1 {
            let message =
                "oncesink_dead_letters did not store a dead letter; check whether a trigger on it drops rows";
            return Err(Failure::new(Class::SickObject, message).with_live_session());
        }
    }
    Ok(())
}

/// Reclassifies an error of the dead letter table, so that no record is blamed for it.
fn blame_table(failure: Failure) -> Failure {
    let class = match failure.class {
        Class::BadRecord => Class::SickObject,
        class => class,
    };
    let mut failure = failure.with_class(class).context("oncesink_dead_letters");
    failure.data = None;
    failure
}
