//! Dead letters commit in the transaction that advances past their records, with one row for each record.

use std::sync::Arc;

use oncesink::store::Store;
use oncesink::{BadRecord, Batch, Part, Reason, SliceBuilder, TopicPartition};

use super::{Db, StoreFixture, step};

/// The key, value, timestamp and header of a record.
type RecordContent<'c> =
    (Option<&'c [u8]>, Option<&'c [u8]>, Option<i64>, Option<(&'c [u8], Option<&'c [u8]>)>);

/// Returns a part of topic `t` that starts at offset 10 and contains only bad records.
fn bad_part(partition: i32, reason: Reason, contents: &[RecordContent<'_>]) -> Part {
    let place = TopicPartition::new("t", partition);
    let mut builder = SliceBuilder::new(place.clone(), 10);
    for (offset, (key, value, timestamp, header)) in (10..).zip(contents) {
        builder.push(offset, *timestamp, None, *key, *value, *header);
    }

    let mut part = Part::whole(Arc::new(builder.build()));
    for offset in 10..10 + contents.len() as i64 {
        let sql_state = Some("23514".into());
        let column = Some("amount".into());
        let place = place.clone();
        let mut bad = BadRecord::new(place, offset, reason, "words");
        (bad.sql_state, bad.table, bad.column) = (sql_state, Some("public.rows".into()), column);
        assert!(part.set_aside(bad));
    }

    part
}

/// Advances the offsets past these parts and stores their dead letters in one transaction. It is rolled back
/// unless `commit` is set.
async fn write_dead_letters(fixture: &StoreFixture, store: &Db, parts: Vec<Part>, commit: bool) {
    let batch = Batch::new(parts);
    let mut steps = Vec::new();
    for part in batch.parts() {
        let partition = part.topic_partition().partition;
        let fence = fixture.claim(store, partition).await.fence;
        steps.push(step(partition, fence, part.interval().from, part.interval().to));
    }

    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &steps).await.unwrap(), vec![true; steps.len()]);

    store.dead_letters(&mut tx, &batch.dead_letters()).await.unwrap();
    if !commit {
        return drop(store.rollback(tx).await);
    }
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();
}

/// Returns one line per dead letter. It has the partition, the offset, the lengths of key, value and headers
/// (`-` for NULL), the details of the error, the number of attempts and the status.
async fn stored_dead_letters(fixture: &StoreFixture) -> Vec<String> {
    let sql = "SELECT partition_id || ' ' || record_offset || ' ' || COALESCE(length(record_key) || '', '-') || ' '
                      || COALESCE(length(record_value) || '', '-') || ' ' || COALESCE(length(record_headers) || '', '-') || ' '
                      || class || ' ' || reason || ' ' || sql_state || ' ' || target_table || ' ' || target_column || ' ' || attempts || ' ' || status
               FROM oncesink_dead_letters ORDER BY partition_id, record_offset";
    fixture.schema.column(sql).await
}

#[tokio::test]
async fn dead_letters_commit_with_their_offset_or_not_at_all() {
    const YEAR_9999: i64 = 253_402_207_199_999;
    let fixture = StoreFixture::registered("letters_with", 2).await;
    let store = fixture.store();
    let empty: &[u8] = b"";
    let first = [
        (Some(&b"key"[..]), Some(&b"\x00\xFF"[..]), Some(YEAR_9999), Some((&b"h"[..], Some(&b"v"[..])))),
        (None, None, None, None),
        // An empty key or value must not become NULL. The timestamp is too large for any column.
        (Some(empty), Some(empty), Some(i64::MAX), Some((empty, None))),
    ];
    let parts = || vec![bad_part(0, Reason::Check, &first), bad_part(1, Reason::Check, &first[..1])];
    write_dead_letters(&fixture, &store, parts(), false).await;
    assert_eq!(
        (stored_dead_letters(&fixture).await.len(), fixture.offset(0).await, fixture.offset(1).await),
        (0, 10, 10)
    );

    write_dead_letters(&fixture, &store, parts(), true).await;
    let common_columns = "constraint check 23514 public.rows amount 1 new";
    let expected = ["0 10 3 2 5", "0 11 - - -", "0 12 0 0 3", "1 10 3 2 5"]
        .map(|letter| format!("{letter} {common_columns}"));
    assert_eq!(stored_dead_letters(&fixture).await, expected);
    assert_eq!((fixture.offset(0).await, fixture.offset(1).await), (13, 11));

    let without_timestamp = "SELECT count(*) FROM oncesink_dead_letters WHERE record_timestamp IS NULL";
    assert_eq!(fixture.schema.value::<i64>(without_timestamp).await, 2);

    let new_per_partition: Vec<(i32, i64)> = store
        .status(None)
        .await
        .unwrap()
        .iter()
        .map(|row| (row.place.partition, row.new_dead_letters))
        .collect();
    assert_eq!(new_per_partition, [(0, 3), (1, 1)]);
}

#[tokio::test]
async fn repeated_dead_letter_counts_the_attempt_and_becomes_new() {
    let fixture = StoreFixture::registered("letters_again", 1).await;
    let store = fixture.store();

    let content = (None, Some(&b"value"[..]), None, None);
    write_dead_letters(&fixture, &store, vec![bad_part(0, Reason::Check, &[content, content])], true).await;

    // Discard and backdate both dead letters, and rewind the partition. The first record then fails again.
    let group = &fixture.group;
    fixture
        .schema
        .execute(&format!(
            "UPDATE oncesink_dead_letters SET status = 'discarded', first_seen = '2001-01-01T00:00:00Z', last_seen = '2001-01-01T00:00:00Z';
             INSERT INTO oncesink_events (who, consumer_group, topic, partition_id, kind, old_offset, new_offset, reason)
             VALUES ('a test', '{group}', 't', 0, 'reset', 12, 10, 'a second pass');
             UPDATE kafka_offsets SET last_offset = 10"
        ))
        .await;
    write_dead_letters(&fixture, &store, vec![bad_part(0, Reason::TooLong, &[content])], true).await;
    assert_eq!(
        stored_dead_letters(&fixture).await,
        [
            "0 10 - 5 - value too_long 23514 public.rows amount 2 new",
            "0 11 - 5 - constraint check 23514 public.rows amount 1 discarded"
        ]
    );

    let seen_again = "SELECT count(*) FROM oncesink_dead_letters WHERE first_seen < '2002-01-01T00:00:00Z' AND last_seen > '2002-01-01T00:00:00Z'";
    assert_eq!(fixture.schema.value::<i64>(seen_again).await, 1);

    // Another consumer group gets its own dead letter for the same record.
    let other = StoreFixture { schema: fixture.schema.clone(), group: "another".into() };
    let other_store = other.store();
    other_store.register(&other.identity("o"), &super::starts("t", 1, 10)).await.unwrap();
    write_dead_letters(&other, &other_store, vec![bad_part(0, Reason::Check, &[content])], true).await;
    assert_eq!(fixture.schema.count("oncesink_dead_letters").await, 3);
}

#[tokio::test]
async fn thousands_of_dead_letters_are_stored_in_one_transaction() {
    let fixture = StoreFixture::registered("letters_many", 1).await;
    let store = fixture.store();

    let value = vec![b'v'; 1_000];
    let content = (None, Some(&value[..]), None, None);
    write_dead_letters(&fixture, &store, vec![bad_part(0, Reason::Check, &vec![content; 2_500])], true).await;
    assert_eq!(fixture.schema.count("oncesink_dead_letters").await, 2_500);
    assert_eq!(fixture.offset(0).await, 2_510);
}
