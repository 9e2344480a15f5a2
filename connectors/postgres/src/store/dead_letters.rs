//! Stores bad records as dead letters, in the transaction that advances the offset past them.
//!
//! Invariants: all dead letters are stored on the transaction's own connection, or the call fails. No error
//! contains any part of a record. The server's messages about data are replaced before they get here.

use oncesink_engine::store::DeadLetterLimit;
use oncesink_engine::{Class, DeadLetter, Failure};
use oncesink_sql::internal::bookkeeping;
use sqlx::AssertSqlSafe;

use super::guard::blame_connector;
use super::tx::{RECORD_TIMESTAMP, Tx, storable};

/// The target size of the keys and values in one statement. A larger dead letter gets a statement of its own.
const CHUNK_BYTES: usize = 1 << 20;
/// The maximum number of dead letters in one statement.
const CHUNK_LETTERS: usize = 1000;

/// The size limit for one dead letter. A protocol message or a value of 1 GiB or more ends the session. The
/// limit leaves some room for the other columns.
pub(super) const ROOM: DeadLetterLimit = DeadLetterLimit {
    bytes: (1 << 30) - (64 << 10),
    limit: "Postgres's message size limit, which cannot be raised",
};

/// Stores dead letters, using statements of bounded size.
pub(super) async fn store(tx: &mut Tx, group: &str, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
    for chunk in chunks(letters) {
        upsert(tx, group, chunk).await?;
    }
    Ok(())
}

/// Divides dead letters into those of one statement each.
pub(super) fn chunks<'l, 'b>(letters: &'l [DeadLetter<'b>]) -> Vec<&'l [DeadLetter<'b>]> {
    bookkeeping::dead_letter_chunks(letters, CHUNK_LETTERS, CHUNK_BYTES)
}

pub(super) fn statement(table: &str) -> String {
    format!(
        "INSERT INTO {table} AS d (consumer_group, topic, partition_id, record_offset, record_timestamp, record_key, record_value, record_headers,
                              class, reason, sql_state, target_table, target_column)
         SELECT $1, w.topic, w.partition_id, w.record_offset, {RECORD_TIMESTAMP},
                w.record_key, w.record_value, w.record_headers, w.class, w.reason, w.sql_state, w.target_table, w.target_column
         FROM UNNEST($2::text[], $3::integer[], $4::bigint[], $5::bigint[], $6::bytea[], $7::bytea[], $8::bytea[], $9::text[], $10::text[],
                     $11::text[], $12::text[], $13::text[])
              AS w (topic, partition_id, record_offset, milliseconds, record_key, record_value, record_headers, class, reason, sql_state,
                    target_table, target_column)
         ON CONFLICT (consumer_group, topic, partition_id, record_offset) DO UPDATE
         SET record_timestamp = EXCLUDED.record_timestamp,
             record_key = EXCLUDED.record_key,
             record_value = EXCLUDED.record_value,
             record_headers = EXCLUDED.record_headers,
             class = EXCLUDED.class,
             reason = EXCLUDED.reason,
             sql_state = EXCLUDED.sql_state,
             target_table = EXCLUDED.target_table,
             target_column = EXCLUDED.target_column,
             last_seen = CURRENT_TIMESTAMP,
             attempts = d.attempts + 1,
             status = 'new'"
    )
}

async fn upsert(tx: &mut Tx, group: &str, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
    let names = tx.names();
    let statement = statement(&names.dead_letters);

    let texts = |of: fn(&DeadLetter<'_>) -> &'static str| letters.iter().map(of).collect::<Vec<_>>();
    let table = names.shown(bookkeeping::DEAD_LETTERS);
    let kept = sqlx::query(AssertSqlSafe(statement.as_str()))
        .persistent(!tx.is_pooled())
        .bind(group)
        .bind(letters.iter().map(|letter| &*letter.topic_partition().topic).collect::<Vec<_>>())
        .bind(letters.iter().map(|letter| letter.topic_partition().partition).collect::<Vec<_>>())
        .bind(letters.iter().map(DeadLetter::offset).collect::<Vec<_>>())
        .bind(letters.iter().map(|letter| letter.timestamp().and_then(storable)).collect::<Vec<_>>())
        .bind(letters.iter().map(DeadLetter::key).collect::<Vec<_>>())
        .bind(letters.iter().map(DeadLetter::value).collect::<Vec<_>>())
        .bind(letters.iter().map(DeadLetter::headers).collect::<Vec<_>>())
        .bind(texts(|letter| letter.reason().class()))
        .bind(texts(|letter| letter.code()))
        .bind(letters.iter().map(DeadLetter::sql_state).collect::<Vec<_>>())
        .bind(letters.iter().map(DeadLetter::table).collect::<Vec<_>>())
        .bind(letters.iter().map(DeadLetter::column).collect::<Vec<_>>())
        .execute(tx.sql())
        .await
        .map_err(|error| blame_connector(error.into()).context(&table))?
        .rows_affected();

    require_all(&table, kept, letters.len())
}

/// Fails unless a statement has stored all of its dead letters.
pub(super) fn require_all(table: &str, kept: u64, sent: usize) -> Result<(), Failure> {
    if kept != sent as u64 {
        let message = format!(
            "{table}: stored only {kept} of {sent} dead letters; check whether a trigger or a rule on it \
             drops rows"
        );
        let mut failure = Failure::new(Class::SickObject, message);
        failure.session_alive = true;
        return Err(failure);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use oncesink_engine::{BadRecord, Batch, Part, Reason, SliceBuilder, TopicPartition};

    use super::*;

    /// Builds a batch of bad records whose values have these lengths.
    fn batch(lengths: &[usize]) -> Batch {
        let place = TopicPartition::new("t", 0);
        let mut builder = SliceBuilder::new(place.clone(), 0);
        for (offset, length) in (0..).zip(lengths) {
            builder.push(offset, None, None, None, Some(&vec![0; *length]), []);
        }
        let mut part = Part::whole(Arc::new(builder.build()));
        for offset in 0..lengths.len() as i64 {
            assert!(part.set_aside(BadRecord::new(place.clone(), offset, Reason::Check, "")));
        }
        Batch::new(vec![part])
    }

    fn chunks(lengths: &[usize]) -> Vec<usize> {
        let batch = batch(lengths);
        super::chunks(&batch.dead_letters()).iter().map(|chunk| chunk.len()).collect()
    }

    #[test]
    fn dead_letters_are_chunked_by_size_and_count() {
        assert_eq!(chunks(&[10; 3]), [3]);
        assert_eq!(chunks(&[0; 2500]), [1000, 1000, 500]);
        assert_eq!(chunks(&[3 * CHUNK_BYTES, 1, CHUNK_BYTES / 2, CHUNK_BYTES / 2, 5]), [1, 2, 2]);
        assert_eq!(chunks(&[1, 3 * CHUNK_BYTES, 1]), [1, 1, 1]);
    }
}
