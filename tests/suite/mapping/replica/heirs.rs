//! A table and one that inherits from it are both copied, and each event changes only its own table.

use oncesink_test_support::postgres::Schema;
use serde_json::{Value, json};

use super::tombstone;
use crate::harness::{TestDatabase, TestPipeline};

const ROWS: &str = "SELECT concat(tableoid::regclass, ':', id, '=', n) COLLATE \"C\" FROM t ORDER BY 1";

#[tokio::test(flavor = "multi_thread")]
async fn the_events_of_a_parent_spare_a_copied_heir() {
    let mut pipeline = TestPipeline::<Schema>::create("heirs", 1).await;
    let tables = "CREATE TABLE t (id integer PRIMARY KEY, n integer, note text);
                  CREATE TABLE old (PRIMARY KEY (id)) INHERITS (t)";
    pipeline.schema.execute(tables).await;
    let of_heir = pipeline.kafka.topic("heirs", 1).await;
    pipeline.more_topics = format!(", {of_heir:?}");
    let (parent, copy) = (pipeline.topic.clone(), "format = 'debezium', accept_in_copy = ['old']");
    pipeline.sink_lines = format!(
        "tables.{parent:?} = {{ table = 't', {copy} }}\ntables.{of_heir:?} = {{ table = 'old', {copy} }}"
    );

    let change = |op: &str, row: Value| {
        let event = json!({ "op": op, if op == "d" { "before" } else { "after" }: row });
        tombstone(&row["id"]).value(event.to_string())
    };
    pipeline.kafka.produce(&of_heir, (1..=4).map(|id| change("c", json!({ "id": id, "n": 0 })))).await;
    pipeline.run_until_end().await;

    // Row 1 moves to the parent, and its insert is applied first.
    let unchanged = json!({ "id": 3, "n": 2, "note": "__debezium_unavailable_value" });
    let events = [
        change("c", json!({ "id": 1, "n": 1 })),
        change("d", json!({ "id": 2 })),
        change("c", json!({ "id": 3, "n": 1 })),
    ];
    pipeline.kafka.produce(&parent, events).await;
    pipeline.run_until_end().await;

    // The stored offsets show the copied heir as well.
    pipeline.sink_lines = pipeline.sink_lines.replace(", accept_in_copy = ['old']", "");
    pipeline.kafka.produce(&parent, [change("u", unchanged), change("d", json!({ "id": 4 }))]).await;
    pipeline.kafka.produce(&of_heir, [change("d", json!({ "id": 1 }))]).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts(ROWS).await, ["old:2=0", "old:3=0", "old:4=0", "t:1=1", "t:3=2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_events_of_a_parent_reach_an_heir_that_another_group_has_filled() {
    let mut pipeline = TestPipeline::<Schema>::create("heirs", 1).await;
    let tables = "CREATE TABLE t (id integer PRIMARY KEY, n integer);
                  CREATE TABLE old (PRIMARY KEY (id)) INHERITS (t)";
    pipeline.schema.execute(tables).await;

    let (parent, backfill) = (pipeline.topic.clone(), pipeline.kafka.topic("backfill", 1).await);
    let rows = (1..=2).map(|id| tombstone(&json!(id)).value(json!({ "id": id, "n": 0 }).to_string()));
    pipeline.kafka.produce(&backfill, rows).await;
    pipeline.topic = backfill;
    pipeline.sink_lines = "table = { table = 'old', mode = 'upsert', delete = 'none' }".to_owned();
    pipeline.run_until_end().await;

    let events = [
        tombstone(&json!(1)).value(json!({ "op": "u", "after": { "id": 1, "n": 1 } }).to_string()),
        tombstone(&json!(2)).value(json!({ "op": "d", "before": { "id": 2 } }).to_string()),
    ];
    pipeline.kafka.produce(&parent, events).await;
    pipeline.topic = parent;
    pipeline.sink_lines = "into_rows = 'accept'\ntable = { table = 't', format = 'debezium' }".to_owned();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts(ROWS).await, ["old:1=1"]);
}
