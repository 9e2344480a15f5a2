//! A repair leaves the results of migrations, and the rows of earlier mappings.

use oncesink_test_support::postgres::Schema;

use super::compaction::CompactedTopic;
use super::*;
use crate::harness::{Sqlite, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_backfilled_column_keeps_its_values
);

const BACKFILL: &str = "ALTER TABLE t ADD currency varchar(3); UPDATE t SET currency = 'EUR'";

async fn a_backfilled_column_keeps_its_values<P: TestDatabase>() {
    let pipeline = pipeline::<P>(1, KEYED, UPSERT).await;
    load(&pipeline, [numbered(0, 1, 1), numbered(0, 2, 2)]).await;
    pipeline.schema.execute(BACKFILL).await;
    load(&pipeline, [keyed(json!({ "id": 3, "n": 3, "currency": null }))]).await;
    pipeline.schema.execute("UPDATE t SET n = 0, currency = 'EUR' WHERE id > 1").await;
    repair(&pipeline, &[], "exit 1, repaired 2, no_value 2").await;
    let rows = pipeline.schema.texts("SELECT concat(n, COALESCE(currency, '-')) FROM t ORDER BY id").await;
    assert_eq!(rows, ["1EUR", "2EUR", "3-"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn backfilled_rows_without_a_key_are_neither_replaced_nor_inserted_again() {
    for (id, expected) in [(2, "exit 1, no_record 1, ambiguous 1"), (1, "exit 1, ambiguous 2")] {
        let pipeline = pipeline::<Sqlite>(1, KEYLESS, INSERT).await;
        load(&pipeline, [numbered(0, 1, 1)]).await;
        pipeline.schema.execute(BACKFILL).await;
        load(&pipeline, [keyed(json!({ "id": id, "n": 1, "currency": "EUR" }))]).await;
        repair_nothing(&pipeline, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn older_rows_keep_their_default() {
    let pipeline =
        pipeline::<Schema>(1, "CREATE TABLE t (id integer PRIMARY KEY, n integer DEFAULT 19)", INSERT).await;
    load(&pipeline, [keyed(json!({ "id": 1 })), numbered(0, 2, 7)]).await;
    pipeline.schema.execute("ALTER TABLE t ALTER n SET DEFAULT 21").await;
    repair_nothing(&pipeline, "exit 1, no_value 1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_rows_of_an_earlier_mapping_remain() {
    let mut pipeline = pipeline::<Sqlite>(1, KEYED, INSERT).await;
    load(&pipeline, [numbered(0, 1, 1), numbered(0, 2, 2)]).await;
    pipeline.schema.execute(BACKFILL).await;
    for (mappings, expected) in [
        (
            "{ table = 't', when = { 'value.n' = 1 } }, { mode = 'skip', when = { 'value.n' = 2 } }",
            "exit 1, no_record 1",
        ),
        ("{ table = 't', columns.currency.constant = 'USD' }", "exit 1, no_value 2"),
        ("{ table = 't', columns.currency.optional = true }", "exit 1, no_value 2"),
    ] {
        pipeline.sink_lines = format!("table = [{mappings}]");
        repair_nothing(&pipeline, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_are_older_than_the_offset_columns_are_not_inserted_again() {
    let mut pipeline = pipeline::<Sqlite>(1, KEYLESS, INSERT).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    pipeline.schema.execute("ALTER TABLE t ADD p integer; ALTER TABLE t ADD o bigint").await;
    pipeline.sink_lines = "table = { table = 't', columns = { p = 'partition', o = 'offset' } }".to_owned();
    repair_nothing(&pipeline, "exit 1, no_record 1, ambiguous 1").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_rows_of_a_formerly_compacted_topic_remain() {
    let mut pipeline = pipeline::<Sqlite>(1, KEYLESS, INSERT).await;
    let mut topic = CompactedTopic::replace(&mut pipeline).await;
    for records in [vec![numbered(0, 1, 1), numbered(0, 1, 2), numbered(0, 1, 2)], vec![numbered(0, 2, 2)]] {
        topic.produce(&pipeline, records).await;
        pipeline.run_until_end().await;
    }
    pipeline.kafka.clear_topic_config(&pipeline.topic).await;
    repair_nothing(&pipeline, "exit 1, no_record 1, ambiguous 1").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_column_that_the_events_of_a_copy_lack_is_unverified() {
    for migration in [
        "ALTER TABLE t ADD mail text; UPDATE t SET mail = email",
        "ALTER TABLE t RENAME email TO mail",
        "ALTER TABLE t ADD mail text DEFAULT 'free'; ALTER TABLE t ALTER mail DROP DEFAULT",
        "ALTER TABLE t ADD mail text DEFAULT 'free'; ALTER TABLE t ALTER mail SET DEFAULT 'trial'",
    ] {
        let pipeline = pipeline::<Schema>(1, &format!("{KEYED}; ALTER TABLE t ADD email text"), COPY).await;
        load(&pipeline, (0..3).map(|id| change_event(json!({ "id": id, "n": 1, "email": "old" })))).await;
        pipeline.schema.execute(migration).await;
        load(&pipeline, [change_event(json!({ "id": 0, "n": 1, "mail": "new" }))]).await;
        verify(&pipeline, "exit 4, unverified 2, omitted_field").await;
        let right = contents(&pipeline, "t").await;
        pipeline.schema.execute("UPDATE t SET n = 0 WHERE id = 1").await;
        repair(&pipeline, &[], "exit 4, repaired 1").await;
        assert_eq!(contents(&pipeline, "t").await, right, "{migration}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_other_columns_are_compared_after_one_was_dropped() {
    let pipeline = pipeline::<Schema>(1, &format!("{KEYED}; ALTER TABLE t ADD old integer"), COPY).await;
    load(&pipeline, (1..3).map(|id| change_event(json!({ "id": id, "n": id, "old": 3 })))).await;
    pipeline.schema.execute("ALTER TABLE t DROP old").await;
    verify(&pipeline, EQUAL).await;
    // The column might have been renamed instead, and an inserted row would then lack its value.
    pipeline.schema.execute("DELETE FROM t WHERE id = 1; UPDATE t SET n = 0").await;
    repair(&pipeline, &[], "exit 1, repaired 1, incomplete_row 1").await;
    assert_eq!(pairs(&pipeline).await, ["2=2"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn decimals_are_equal_after_their_column_is_widened() {
    for (key, mapping, after_change) in
        [("PRIMARY KEY", UPSERT, "exit 1, different 1"), ("", INSERT, "exit 1, missing 1, extra 1")]
    {
        let table = format!("CREATE TABLE t (n numeric(10,2), id integer {key})");
        let pipeline = pipeline::<Schema>(1, &table, mapping).await;
        let price =
            |id: i64, n: &str| Record::to(0).key(id.to_string()).value(format!(r#"{{"id":{id},"n":{n}}}"#));
        load(&pipeline, [price(1, "19.9"), price(2, "100"), price(3, "19.9")]).await;

        pipeline.schema.execute("ALTER TABLE t ALTER n TYPE numeric").await;
        load(&pipeline, [price(4, "0.125"), price(5, "19.9"), price(6, "10")]).await;
        verify(&pipeline, EQUAL).await;

        pipeline.schema.execute("UPDATE t SET n = 10 WHERE id = 2").await;
        verify(&pipeline, after_change).await;
    }
}
