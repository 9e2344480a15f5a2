//! Each way to write a table is equal after a load, and different after a change.

use oncesink_test_support::kafka::Record;
use serde_json::json;

use super::{EQUAL, INSERT, UPSERT, load, numbered, pipeline, tombstone, verify};
use crate::harness::{TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    inserts_without_a_key_are_compared_as_whole_rows,
    #[slow_on(mysql, sqlite)]
    upserts_and_deletes_are_compared_by_key,
    #[slow_on(mysql, sqlite)]
    change_events_with_versions_and_soft_deletes_are_compared,
    #[slow_on(mysql, sqlite)]
    sums_are_compared_in_any_order_of_the_partitions,
    #[slow_on(mysql, sqlite)]
    several_mappings_and_topics_are_replayed_together,
    #[slow_on(mysql, sqlite)]
    values_are_compared_exactly_and_defaults_only_if_they_are_constant,
    #[slow_on(mysql, sqlite)]
    updates_are_compared_with_the_rows_that_they_touch,
);

async fn inserts_without_a_key_are_compared_as_whole_rows<P: TestDatabase>() {
    let pipeline = pipeline::<P>(2, "CREATE TABLE t (id integer, n integer)", INSERT).await;
    // Two records are identical, so their two rows are no duplicates.
    let records = (0..500).map(|id| numbered((id % 2) as i32, id, id));
    load(&pipeline, records.chain([numbered(0, 8, 8)])).await;
    assert_eq!(verify(&pipeline, EQUAL).await["records"]["replayed"], 501);

    pipeline.schema.execute("DELETE FROM t WHERE id = 7; INSERT INTO t VALUES (10, 10)").await;
    let report = verify(&pipeline, "exit 1, missing 1, extra 1").await;
    let examples = &report["tables"][0]["examples"];
    assert_eq!(examples[0]["record"], "T/1@3");
    assert_eq!((&examples[1]["record"], &examples[1]["duplicate"]), (&json!("T/0@5"), &json!(true)));
    pipeline.schema.execute("UPDATE t SET n = NULL WHERE id = 20").await;
    verify(&pipeline, "exit 1, missing 2, extra 2").await;
}

async fn upserts_and_deletes_are_compared_by_key<P: TestDatabase>() {
    let pipeline = pipeline::<P>(2, "CREATE TABLE t (id integer PRIMARY KEY, n integer)", UPSERT).await;
    let writes = (0..3000).map(|n| numbered((n % 2) as i32, n % 1500, n));
    load(&pipeline, writes.chain([tombstone(0, 4), tombstone(1, 5), numbered(1, 5, -1)])).await;
    verify(&pipeline, EQUAL).await;

    let changes = "DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (4, 4); UPDATE t SET n = 2 WHERE id = 2";
    pipeline.schema.execute(changes).await;
    let report = verify(&pipeline, "exit 1, missing 1, extra 1, different 1").await;
    let examples = report["tables"][0]["examples"].as_array().unwrap();
    let keys: Vec<_> = examples.iter().map(|example| example["key"]["id"].as_str().unwrap()).collect();
    assert_eq!(keys, ["1", "4", "2"]);
    assert_eq!((&examples[2]["record"], &examples[2]["columns"]), (&json!("T/0@751"), &json!(["n"])));
}

async fn change_events_with_versions_and_soft_deletes_are_compared<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer, gone boolean)";
    let lines = "table = { table = 't', format = 'debezium', delete = 'soft:gone', newer = 'n' }";
    let pipeline = pipeline::<P>(1, table, lines).await;
    let event = |op: &str, id: i64, n: i64| {
        let row = json!({ "id": id, "n": n });
        let (before, after) = if op == "d" { (row, json!(null)) } else { (json!(null), row) };
        let value = json!({ "op": op, "before": before, "after": after, "source": { "lsn": n } });
        Record::to(0).key(json!({ "id": id }).to_string()).value(value.to_string())
    };
    load(&pipeline, [event("c", 1, 5), event("u", 1, 3), event("c", 2, 1), event("d", 2, 2)]).await;
    assert_eq!(pipeline.schema.count("t WHERE (id = 1 AND n = 5) OR (id = 2 AND gone)").await, 2);
    verify(&pipeline, EQUAL).await;
    pipeline.schema.execute("UPDATE t SET n = 3 WHERE id = 1; UPDATE t SET gone = false").await;
    verify(&pipeline, "exit 1, different 2").await;
}

async fn sums_are_compared_in_any_order_of_the_partitions<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, total decimal(12,2), rough double precision)";
    let lines = "batch = { rows = 7 }
        table = { table = 't', mode = 'upsert', delete = 'none', columns = { \
        total = { from = 'value.n', add = true }, rough = { from = 'value.n', add = true } } }";
    let pipeline = pipeline::<P>(3, table, lines).await;
    let record = |n: i32| Record::to(n % 3).key((n % 2).to_string()).value(format!(r#"{{"n":{n}.1}}"#));
    load(&pipeline, (0..100).map(record)).await;
    verify(&pipeline, EQUAL).await;
    pipeline.schema.execute("UPDATE t SET total = total + 0.01 WHERE id = 1").await;
    verify(&pipeline, "exit 1, different 1").await;
}

async fn several_mappings_and_topics_are_replayed_together<P: TestDatabase>() {
    let tables = "CREATE TABLE orders (id integer PRIMARY KEY, guest varchar(20));
        CREATE TABLE items (id integer, nr integer, item text, PRIMARY KEY (id, nr),
                            FOREIGN KEY (id) REFERENCES orders (id))";
    let lines = "table = [
        { table = 'orders', mode = 'upsert', delete = 'tombstone' },
        { table = 'items', mode = 'replace', rows = 'value.items', key = ['id'], delete = 'tombstone', \
          columns = { nr = 'index' } }]";
    let mut pipeline = pipeline::<P>(1, tables, lines).await;
    let second = pipeline.kafka.topic("verify_second", 1).await;
    pipeline.more_topics = format!(", \"{second}\"");
    let order = |id: i64, items: &[&str]| {
        let items: Vec<_> = items.iter().map(|item| json!({ "item": item })).collect();
        Record::to(0).key(id.to_string()).value(json!({ "guest": "ann", "items": items }).to_string())
    };
    pipeline.kafka.produce(&second, [order(3, &["tea", "jam"])]).await;
    load(&pipeline, [order(1, &["a", "b", "c"]), order(2, &["d"]), order(1, &["e", "f"]), tombstone(0, 2)])
        .await;
    let report = verify(&pipeline, EQUAL).await;
    assert_eq!((&report["tables"][0]["rows"], &report["tables"][1]["rows"]), (&json!(4), &json!(2)));

    pipeline
        .schema
        .execute("DELETE FROM items WHERE item = 'jam'; INSERT INTO items VALUES (1, 2, 'c')")
        .await;
    let report = verify(&pipeline, "exit 1, missing 1, extra 1").await;
    assert_eq!(report["tables"][0]["examples"][0]["record"], format!("{second}/0@0"));
    assert_eq!(report["tables"][1]["result"], "equal");
}

async fn values_are_compared_exactly_and_defaults_only_if_they_are_constant<P: TestDatabase>() {
    let (word, more) = match P::KIND {
        "postgres" => ("varchar(20)", "serial serial, place point"),
        "mysql" => ("varchar(20) COLLATE utf8mb4_general_ci", "serial serial, place point"),
        _ => ("varchar(20) COLLATE NOCASE", "serial integer DEFAULT (random()), place text"),
    };
    let table = format!(
        "CREATE TABLE t (id integer PRIMARY KEY, word {word}, document json, ratio float, \
         state varchar(9) DEFAULT 'it''s new', at timestamp DEFAULT CURRENT_TIMESTAMP, \
         twice integer GENERATED ALWAYS AS (id * 2) STORED, {more})"
    );
    let pipeline = pipeline::<P>(1, &table, INSERT).await;
    let record = |id: i64| {
        let mut value = json!({ "id": id, "word": "a", "document": { "b": [id] }, "ratio": 1.25 });
        if id == 0 {
            (value["state"], value["at"]) = (json!("old"), json!("2020-01-02T03:04:05"));
            value["word"] = json!(null);
        }
        if id == 0 && P::KIND == "mysql" {
            value["at"] = json!("2020-01-02T03:04:05Z");
        }
        Record::to(0).value(value.to_string())
    };
    load(&pipeline, (0..8).map(record)).await;
    let report = verify(&pipeline, EQUAL).await;
    assert_eq!(report["tables"][0]["unwritten_columns"], json!(["twice", "serial", "place"]));

    let changes = [
        "word = ''",
        "word = 'A'",
        "word = 'a '",
        "document = '{\"b\":[0]}'",
        "ratio = 1.2500002",
        "state = 'old'",
    ];
    for (id, change) in changes.iter().enumerate() {
        pipeline.schema.execute(&format!("UPDATE t SET {change} WHERE id = {id}")).await;
    }
    verify(&pipeline, "exit 1, different 6").await;
}

async fn updates_are_compared_with_the_rows_that_they_touch<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer, name varchar(9) NOT NULL);
                 INSERT INTO t VALUES (1, 0, 'a'), (2, 0, 'b'), (3, 0, 'c'), (4, 0, 'd')";
    let pipeline = pipeline::<P>(1, table, "table = { table = 't', mode = 'update', delete = 'none' }").await;
    let renamed = Record::to(0).key("3").value(r#"{"name":"z"}"#);
    load(&pipeline, [numbered(0, 1, 1), numbered(0, 2, 2), numbered(0, 1, 3), renamed]).await;
    verify(&pipeline, EQUAL).await;
    pipeline.schema.execute("UPDATE t SET n = 1; DELETE FROM t WHERE id = 2").await;
    verify(&pipeline, "exit 1, missing 1, different 1").await;
}
