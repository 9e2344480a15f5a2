//! Advancing an offset checks the epoch, the token and the expected offset. Each test would duplicate a row
//! without its check.

use oncesink::store::{Fence, Step, Store};
use sqlx::{AssertSqlSafe, Executor};
use uuid::Uuid;

use super::{Db, StoreFixture, step};

/// Runs one transaction that advances the offset and inserts a row for each offset of the step. Returns
/// `false`, and writes nothing, if the offset row does not match the step.
async fn try_write(store: &Db, step: &Step) -> bool {
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    if store.advance(&mut tx, std::slice::from_ref(step)).await.unwrap() != [true] {
        store.rollback(tx).await.unwrap();
        return false;
    }

    // The table has no primary key, so a duplicate is inserted and shows in the row count.
    let insert = format!(
        "INSERT INTO copies
         WITH RECURSIVE numbers (n) AS (SELECT {} UNION ALL SELECT n + 1 FROM numbers WHERE n + 1 < {})
         SELECT n FROM numbers",
        step.interval.from, step.interval.to
    );
    tx.sql().execute(AssertSqlSafe(insert)).await.unwrap();
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();
    true
}

/// Returns a fixture with two partitions and the table `copies`.
async fn fixture(name: &str) -> StoreFixture {
    let fixture = StoreFixture::registered(name, 2).await;
    fixture.schema.execute("CREATE TABLE copies (n bigint)").await;
    fixture
}

/// Returns the total and the distinct number of rows in `copies`.
async fn row_counts(fixture: &StoreFixture) -> (i64, i64) {
    (fixture.schema.count("copies").await, fixture.schema.value("SELECT count(DISTINCT n) FROM copies").await)
}

#[tokio::test]
async fn only_batches_starting_at_the_stored_offset_are_applied() {
    let fixture = fixture("fence_ranges").await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;

    // Offsets 10 and 11 are written first, and the later batches overlap in every possible way. The writer
    // drops records that it knows to be stored, but the store must not rely on that.
    for (from, to, applied) in [
        (10, 12, true),
        (9, 12, false),
        (10, 11, false),
        (10, 12, false),
        (11, 13, false),
        (11, 12, false),
        (13, 20, false),
        (12, 21, true),
        (15, 18, false),
        (12, 21, false),
    ] {
        assert_eq!(try_write(&store, &step(0, fence, from, to)).await, applied, "{from}..{to}");
    }

    assert_eq!(row_counts(&fixture).await, (11, 11));
    assert_eq!(fixture.offset(0).await, 21);
}

#[tokio::test]
async fn previous_owner_cannot_advance_the_offset() {
    let fixture = fixture("fence_stale").await;
    let store = fixture.store();

    let old = fixture.claim(&store, 0).await;
    let new = fixture.claim(&store, 0).await;
    assert!(!try_write(&store, &step(0, old.fence, 10, 12)).await);
    assert!(try_write(&store, &step(0, new.fence, 10, 12)).await);
    assert!(!try_write(&store, &step(0, old.fence, 10, 12)).await);
    assert_eq!(row_counts(&fixture).await, (2, 2));
}

#[tokio::test]
async fn older_epoch_with_the_same_token_is_fenced() {
    let fixture = fixture("fence_epoch").await;
    let store = fixture.store();

    let claimed = fixture.claim(&store, 0).await;
    let other = Fence { epoch: claimed.fence.epoch - 1, ..claimed.fence };
    assert!(!try_write(&store, &step(0, other, 10, 12)).await);
    assert!(try_write(&store, &step(0, claimed.fence, 10, 12)).await);
    assert_eq!(row_counts(&fixture).await, (2, 2));
}

#[tokio::test]
async fn same_epoch_with_another_token_is_fenced_after_failover() {
    let fixture = fixture("fence_token").await;
    let store = fixture.store();

    // A failover loses the first claim, so the second claim writes the same epoch.
    let lost = fixture.claim(&store, 0).await;
    fixture.schema.execute("UPDATE kafka_offsets SET owner_epoch = 0").await;
    let owner = fixture.claim(&store, 0).await;
    assert_eq!(lost.fence.epoch, owner.fence.epoch);
    assert!(!try_write(&store, &step(0, lost.fence, 10, 12)).await);
    assert!(try_write(&store, &step(0, owner.fence, 10, 12)).await);
    assert_eq!(row_counts(&fixture).await, (2, 2));
}

#[tokio::test]
async fn batch_that_repeats_or_skips_offsets_is_rejected() {
    let fixture = fixture("fence_offset").await;
    let store = fixture.store();

    let claimed = fixture.claim(&store, 0).await;
    let batch = step(0, claimed.fence, 10, 12);
    assert!(try_write(&store, &batch).await);
    assert!(!try_write(&store, &batch).await);

    // A batch must not leave a gap either.
    assert!(!try_write(&store, &step(0, claimed.fence, 13, 14)).await);
    assert_eq!(row_counts(&fixture).await, (2, 2));
}

#[tokio::test]
async fn another_group_has_offsets_of_its_own() {
    let fixture = fixture("fence_group").await;
    let store = fixture.store();

    let claimed = fixture.claim(&store, 0).await;
    let other = StoreFixture { schema: fixture.schema.clone(), group: "another".into() };
    other.store().register(&other.identity("o"), &super::starts("t", 2, 10)).await.unwrap();
    fixture
        .schema
        .execute(&format!(
            "UPDATE kafka_offsets SET owner_epoch = 1, owner_token = '{}'",
            claimed.fence.token
        ))
        .await;
    assert!(try_write(&store, &step(0, claimed.fence, 10, 12)).await);

    let other_offset: i64 = fixture
        .schema
        .value("SELECT last_offset FROM kafka_offsets WHERE consumer_group = 'another' AND partition_id = 0")
        .await;
    assert_eq!(other_offset, 10);
}

#[tokio::test]
async fn advance_moves_owned_partitions_and_reports_the_others() {
    let fixture = StoreFixture::registered("fence_many", 50).await;
    let store = fixture.store();

    // Every third partition gets a fence that no claim has written.
    let mut steps = Vec::new();
    for partition in 0..50 {
        let fence = if partition % 3 == 0 {
            Fence { epoch: 1, token: Uuid::new_v4() }
        } else {
            fixture.claim(&store, partition).await.fence
        };
        steps.push(step(partition, fence, 10, 20 + i64::from(partition)));
    }

    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    let matched = store.advance(&mut tx, &steps).await.unwrap();
    let expected: Vec<bool> = (0..50).map(|partition| partition % 3 != 0).collect();
    assert_eq!(matched, expected);

    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();
    assert_eq!((fixture.offset(0).await, fixture.offset(49).await), (10, 69));
}

#[tokio::test]
async fn offset_row_keeps_leader_epoch_and_timestamp_of_last_record() {
    let fixture = fixture("fence_beside").await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;

    let epoch = "SELECT COALESCE(leader_epoch || '', '-') FROM kafka_offsets WHERE partition_id = 0";
    let stored_timestamp = async || store.status(None).await.unwrap()[0].record_timestamp;
    assert!(try_write(&store, &step(0, fence, 10, 11)).await);
    assert_eq!(
        (fixture.schema.value::<String>(epoch).await.as_str(), stored_timestamp().await),
        ("7", Some(1_700_000_000_123))
    );

    // A step without a record, as at the end of a partition, clears the leader epoch and keeps the timestamp.
    let mut end = step(0, fence, 11, 12);
    end.end = oncesink::SliceEnd::default();
    assert!(try_write(&store, &end).await);
    assert_eq!(
        (fixture.schema.value::<String>(epoch).await.as_str(), stored_timestamp().await),
        ("-", Some(1_700_000_000_123))
    );

    // A timestamp that no column can hold must not keep the offset from advancing.
    let mut extreme = step(0, fence, 12, 13);
    extreme.end.timestamp = Some(i64::MAX);
    assert!(try_write(&store, &extreme).await);

    extreme.interval = oncesink::position::Interval { from: 13, to: 14 };
    extreme.end.timestamp = Some(253_402_207_199_999);
    assert!(try_write(&store, &extreme).await);
    assert_eq!(
        stored_timestamp().await,
        extreme.end.timestamp,
        "a timestamp in the year 9999 must be stored"
    );

    extreme.interval = oncesink::position::Interval { from: 14, to: 15 };
    extreme.end.timestamp = Some(-210_866_803_200_000);
    assert!(try_write(&store, &extreme).await);
}
