//! What `verify` expects of the rows that have left a filter or changed their key.

use oncesink_test_support::kafka::Record;
use serde_json::json;

use super::{EQUAL, load, pipeline, verify};
use crate::harness::{TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    removed_rows_are_expected_to_be_gone,
    #[slow_on(mysql, sqlite)]
    written_events_outside_a_filter_are_accepted,
    #[slow_on(mysql, sqlite)]
    delete_of_another_record_key_is_expected_to_change_nothing,
);

fn event(id: i64, day: i64, region: &str, is_deleted: bool) -> Record {
    let value = json!({ "id": id, "day": day, "region": region, "__deleted": is_deleted });
    Record::to(0).key(json!({ "id": id }).to_string()).value(value.to_string())
}

fn filtered(options: &str) -> String {
    format!(
        "table = [{{ table = 't', format = 'debezium', when.'value.region' = 'eu', {options} }}, {{ mode = 'skip' }}]"
    )
}

async fn removed_rows_are_expected_to_be_gone<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer, day integer, region varchar(8), PRIMARY KEY (id, day))";
    let pipeline = pipeline::<P>(1, table, &filtered("key_from = 'value', moved_rows = 'remove'")).await;
    let inserts = [1, 2, 3].map(|id| event(id, 5, "eu", false));
    let changes = [event(1, 6, "eu", false), event(2, 6, "us", false), event(3, 0, "us", true)];
    load(&pipeline, inserts.into_iter().chain(changes)).await;
    assert_eq!(pipeline.schema.count("t").await, 1);
    verify(&pipeline, EQUAL).await;

    pipeline.schema.execute("INSERT INTO t VALUES (1, 5, 'eu'), (2, 5, 'eu'), (3, 5, 'eu')").await;
    verify(&pipeline, "exit 1, extra 3").await;
}

async fn written_events_outside_a_filter_are_accepted<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, day integer, region varchar(8))";
    let mut pipeline = pipeline::<P>(1, table, &filtered("moved_rows = 'keep'")).await;
    let regions = ["eu", "us", "__debezium_unavailable_value"];
    load(&pipeline, regions.map(|region| event(1, 5, region, false))).await;

    pipeline.sink_lines = filtered("mode = 'upsert'");
    verify(&pipeline, EQUAL).await;
    pipeline.sink_lines = filtered("moved_rows = 'remove'");
    verify(&pipeline, "exit 1, extra 1").await;
}

async fn delete_of_another_record_key_is_expected_to_change_nothing<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer, day integer PRIMARY KEY, region varchar(8))";
    let pipeline =
        pipeline::<P>(1, table, "table = { table = 't', format = 'debezium', key_from = 'value' }").await;
    let inserts = [event(1, 1, "eu", false), event(2, 2, "eu", false)];
    load(&pipeline, inserts.into_iter().chain([event(9, 1, "eu", true), event(2, 2, "eu", true)])).await;
    assert_eq!(pipeline.schema.count("t WHERE id = 1").await, 1);
    verify(&pipeline, EQUAL).await;
}
