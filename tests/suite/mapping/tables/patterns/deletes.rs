//! A delete reaches only the table that it names.

use super::*;
use crate::harness::{Mysql, Sqlite, on_all};

on_all!(
    #[slow_on(mysql)]
    tombstone_deletes_only_from_its_table
);

async fn tombstone_deletes_only_from_its_table<H: TestDatabase>() {
    let lines = "table = { table = 'ev_${header.kind}', mode = 'upsert', delete = 'tombstone' }";
    let pipeline = with_tables::<H>(1, lines, &["ev_a", "ev_b"]).await;
    let delete = |kind: &str| Record::to(0).key("1").header("kind", Some(kind.as_bytes()));
    let write = |kind: &str| delete(kind).value(r#"{"note":"n"}"#);
    send(&pipeline, [write("a"), write("b"), delete("a"), delete("later")]).await;

    let _sink = pipeline.run();
    wait_until_consumed(&pipeline, 4).await;
    assert_eq!((ids(&pipeline, "ev_a").await, ids(&pipeline, "ev_b").await), ("".into(), "1".into()));

    // The sink must not remember that the table was missing.
    create_table(&pipeline, "ev_later").await;
    pipeline.schema.execute("INSERT INTO ev_later VALUES (1, 'n'), (2, 'n')").await;
    send(&pipeline, [delete("later")]).await;
    wait_until_consumed(&pipeline, 5).await;
    assert_eq!(ids(&pipeline, "ev_later").await, "2");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delete_waits_for_the_grant_of_a_hidden_table_on_mysql() {
    let lines = "table = { table = 'ev_${header.kind}', mode = 'upsert', delete = 'tombstone' }";
    let mut pipeline = with_tables::<Mysql>(1, lines, &["ev_a"]).await;
    pipeline.schema.execute("INSERT INTO ev_a (id) VALUES (1), (2)").await;
    let delete = |kind: &str| Record::to(0).key("1").header("kind", Some(kind.as_bytes()));
    send(&pipeline, [delete("a"), delete("never")]).await;

    let database = &pipeline.schema.database;
    let (url, account) = database.unprivileged_account().await;
    let others = "SELECT concat(table_name) FROM information_schema.tables
                  WHERE table_schema = DATABASE() AND table_name <> 'ev_a'";
    for table in pipeline.schema.texts(others).await {
        database.execute_as_root(&format!("GRANT ALL ON `{table}` TO {account}")).await;
    }
    pipeline.url = url;
    assert_waits(&pipeline, 0, "or is not visible to this user").await;

    database.execute_as_root(&format!("GRANT ALL ON {}.* TO {account}", database.name())).await;
    pipeline.run_until_end().await;
    assert_eq!(ids(&pipeline, "ev_a").await, "2");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pattern_whose_deletes_name_no_table_is_refused() {
    for options in [
        "table = 'ev_${value.type}', mode = 'upsert', delete = 'tombstone'",
        "table = 'ev_${schema}', mode = 'upsert', delete = 'tombstone'",
        "table = 'ev_${value.after.type}', format = 'debezium'",
    ] {
        let pipeline = with_tables::<Sqlite>(1, &format!("table = {{ {options} }}"), &[]).await;
        pipeline.cli("run --until-end").await.assert_failure(3, "which a delete may lack");
    }
}

fn change(table: &str, op: &str, id: i32, note: &str) -> Record {
    let row = json!({ "id": id, "note": note });
    let (before, after) = if op == "d" { (row, json!(null)) } else { (json!(null), row) };
    let source = json!({ "connector": "postgresql", "table": table });
    let event = json!({ "before": before, "after": after, "source": source, "op": op });
    after_change(id).value(event.to_string())
}

fn after_change(id: i32) -> Record {
    Record::to(0).key(json!({ "id": id }).to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn change_events_name_their_source_table() {
    let lines = "table = { table = 'ev_${value.source.table}', format = 'debezium', moved_rows = 'remove', \
                 when.'value.after.note' = 'in' }";
    let pipeline = with_tables::<Sqlite>(1, lines, &["ev_a", "ev_b"]).await;
    let heartbeat = Record::to(0).key(r#"{"serverName":"s"}"#).value(r#"{"ts_ms":1}"#);
    let created = [("a", 1), ("a", 2), ("b", 1), ("b", 2)].map(|(table, id)| change(table, "c", id, "in"));
    send(&pipeline, created.into_iter().chain([heartbeat])).await;
    pipeline.run_until_end().await;

    // In a new process, a removal is the first to need each table.
    send(&pipeline, [change("a", "d", 1, ""), after_change(1), change("b", "u", 2, "out")]).await;
    pipeline.run_until_end().await;
    assert_eq!((ids(&pipeline, "ev_a").await, ids(&pipeline, "ev_b").await), ("2".into(), "1".into()));
    pipeline.cli("verify").await.assert_success();
}

fn flattened(id: i32, is_deleted: bool, mut fields: Value) -> Record {
    (fields["id"], fields["__deleted"]) = (json!(id), json!(is_deleted.to_string()));
    after_change(id).value(fields.to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn flattened_events_name_their_source_table() {
    for field in ["__table", "__source_table"] {
        let lines = format!("table = {{ table = 'ev_${{value.{field}}}', format = 'debezium' }}");
        let pipeline = with_tables::<Sqlite>(1, &lines, &["ev_a", "ev_b"]).await;
        let event = |table: &str, is_deleted| flattened(1, is_deleted, json!({ field: table }));
        send(&pipeline, [event("a", false), event("b", false), event("a", true), after_change(1)]).await;
        pipeline.run_until_end().await;
        assert_eq!((ids(&pipeline, "ev_a").await, ids(&pipeline, "ev_b").await), ("".into(), "1".into()));

        // Such a source would signal its deletes only with tombstones.
        send_values(&pipeline, [json!({ "id": 2, field: "a" })]).await;
        pipeline.cli("run --until-end").await.assert_failure(4, "a flattened event without __deleted");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tombstone_without_its_header_is_skipped_only_directly_after_its_delete() {
    for rows in [1, 100] {
        let lines = format!(
            "on_bad_record = 'dead-letter'\nbad_records_max = 'none'\nbatch.rows = {rows}
             table = {{ table = 'ev_${{header.__table}}', format = 'debezium' }}"
        );
        let pipeline = with_tables::<Sqlite>(1, &lines, &["ev_a"]).await;
        let event = |id, is_deleted| flattened(id, is_deleted, json!({})).header("__table", Some(b"a"));

        let after_its_delete = [event(1, false), event(1, true), after_change(1)];
        let after_others = [event(2, false), after_change(2), event(3, true), after_change(2)];
        send(&pipeline, after_its_delete.into_iter().chain(after_others)).await;
        pipeline.cli("run --until-end").await;

        assert_eq!(letters(&pipeline).await, "4:unknown_record 6:unknown_record");
        assert_eq!(ids(&pipeline, "ev_a").await, "2");
        pipeline.cli("verify").await.assert_success();
    }
}
