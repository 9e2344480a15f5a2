//! Stores bad records as dead letters, in the transaction that advances the offset past them.
//!
//! Invariants: all dead letters are stored on the transaction's own connection, or the call fails. No error
//! contains any part of a record. The server's messages about data are replaced before they get here.

use oncesink_engine::store::DeadLetterLimit;
use oncesink_engine::{Class, DeadLetter, Failure};
use oncesink_sql::internal::bookkeeping;
use oncesink_sql::internal::offsets::OwnTableNames;
use sqlx::{MySql, QueryBuilder};

use super::advance::storable;
use super::tx::Tx;

/// The target size of the keys and values in one statement. A larger dead letter gets a statement of its own.
const CHUNK_BYTES: usize = 1 << 20;
/// The maximum number of dead letters in one statement.
const CHUNK_LETTERS: usize = 500;
/// The bytes that are reserved for a dead letter in addition to its key and value.
const LETTER_BESIDE: usize = 8 << 10;

/// Returns the size limit for one dead letter, which must fit into a single packet.
pub(super) fn room(packet: usize) -> DeadLetterLimit {
    DeadLetterLimit {
        bytes: packet.saturating_sub(LETTER_BESIDE),
        limit: "the server's max_allowed_packet, which can be raised",
    }
}

/// Stores dead letters, using statements of bounded size.
pub(super) async fn store(tx: &mut Tx, group: &str, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
    // A later rollback to its savepoint would also undo the dead letters.
    tx.sql().finish_pending_rollback().await?;
    let packet = tx.server().max_allowed_packet;
    let table = tx.names.shown(bookkeeping::DEAD_LETTERS);
    for chunk in chunks(letters, packet) {
        upsert(tx, group, &table, chunk).await?;
    }
    Ok(())
}

/// Divides dead letters into those of one statement each.
pub(super) fn chunks<'l, 'b>(letters: &'l [DeadLetter<'b>], packet: usize) -> Vec<&'l [DeadLetter<'b>]> {
    bookkeeping::dead_letter_chunks(letters, CHUNK_LETTERS, CHUNK_BYTES.min(packet / 2))
}

/// Returns the part of the upsert that precedes its rows.
pub(super) fn insert_into(names: &OwnTableNames) -> String {
    format!(
        "INSERT INTO {} (consumer_group, topic, partition_id, record_offset, record_timestamp, record_key, record_value, record_headers,
                         class, reason, sql_state, target_table, target_column, first_seen, last_seen) ",
        names.dead_letters
    )
}

/// The part of the upsert that follows its rows.
pub(super) const ON_DUPLICATE: &str = " ON DUPLICATE KEY UPDATE
             record_timestamp = VALUES(record_timestamp),
             record_key = VALUES(record_key),
             record_value = VALUES(record_value),
             record_headers = VALUES(record_headers),
             class = VALUES(class),
             reason = VALUES(reason),
             sql_state = VALUES(sql_state),
             target_table = VALUES(target_table),
             target_column = VALUES(target_column),
             last_seen = UTC_TIMESTAMP(6),
             attempts = attempts + 1,
             status = 'new'";

async fn upsert(tx: &mut Tx, group: &str, table: &str, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
    let mut insert: QueryBuilder<MySql> = QueryBuilder::new(insert_into(&tx.names));
    insert.push_values(letters, |mut row, letter| {
        row.push_bind(group.as_bytes())
            .push_bind(letter.topic_partition().topic.as_bytes())
            .push_bind(letter.topic_partition().partition)
            .push_bind(letter.offset())
            .push_bind(letter.timestamp().and_then(storable))
            .push_bind(letter.key())
            .push_bind(letter.value())
            .push_bind(letter.headers())
            .push_bind(letter.reason().class())
            .push_bind(letter.code())
            .push_bind(letter.sql_state())
            .push_bind(letter.table())
            .push_bind(letter.column())
            .push("UTC_TIMESTAMP(6), UTC_TIMESTAMP(6)");
    });
    insert.push(ON_DUPLICATE);

    let kept = insert
        .build()
        .persistent(false)
        .execute(tx.connection())
        .await
        .map_err(|error| Failure::from(error).context(table))?
        .rows_affected();

    // The server counts 1 for each inserted row and 2 for each updated row.
    if kept < letters.len() as u64 {
        let message = format!(
            "{table}: stored only {kept} of {} dead letters; check whether a trigger on it drops rows",
            letters.len()
        );
        return Err(Failure::new(Class::SickObject, message).with_live_session());
    }
    Ok(())
}
