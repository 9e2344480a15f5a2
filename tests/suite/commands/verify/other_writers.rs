//! A repair leaves what imports, operators, triggers and other sinks have written.

use oncesink_test_support::postgres::Schema;

use super::*;
use crate::harness::{Mysql, Sqlite, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_trigger_on_another_table_prevents_a_repair
);

/// Writes records with a second sink, which has its own topic and group. Returns the name of both.
pub(super) async fn load_by_another_sink<P: TestDatabase>(
    pipeline: &mut TestPipeline<P>,
    lines: &str,
    records: Vec<Record>,
) -> String {
    let other = pipeline.kafka.topic("verify_other", 1).await;
    let own_topic = std::mem::replace(&mut pipeline.topic, other);
    let own_lines = std::mem::replace(&mut pipeline.sink_lines, format!("into_rows = 'accept'\n{lines}"));
    load(pipeline, records).await;
    pipeline.sink_lines = own_lines;
    std::mem::replace(&mut pipeline.topic, own_topic)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_rows_of_a_retired_sink_remain() {
    let mut pipeline = pipeline::<Sqlite>(1, KEYLESS, INSERT).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    let other = load_by_another_sink(&mut pipeline, INSERT, vec![numbered(0, 1, 1), numbered(0, 2, 2)]).await;
    pipeline.schema.execute(&format!("DELETE FROM kafka_offsets WHERE topic = '{other}'")).await;
    repair_nothing(&pipeline, "exit 4").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_updates_of_a_sink_with_custom_sql_remain() {
    let mut pipeline = pipeline::<Schema>(1, KEYED, INSERT).await;
    load(&pipeline, [numbered(0, 1, 0), numbered(0, 2, 0)]).await;
    let lines = "table = { sql = 'UPDATE t SET n = :n WHERE id = :id' }";
    load_by_another_sink(&mut pipeline, lines, vec![numbered(0, 1, 9)]).await;
    repair_nothing(&pipeline, "exit 4").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn imported_rows_remain_while_a_duplicate_is_deleted() {
    let lines = "start = 'latest'\ntable = { table = 't', columns = { p = 'partition', o = 'offset' } }";
    let pipeline =
        pipeline::<Schema>(1, "CREATE TABLE t (id integer, n integer, p integer, o bigint)", lines).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    load(&pipeline, [numbered(0, 2, 2)]).await;
    pipeline.schema.execute("INSERT INTO t VALUES (1, 1, 0, 0), (2, 2, 0, 1), (3, 3, NULL, NULL)").await;
    repair(&pipeline, &[], "exit 1, repaired 1, no_record 2").await;
    assert_eq!(pairs(&pipeline).await, ["1=1", "2=2", "3=3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_imported_row_is_no_duplicate_of_a_row_with_the_same_content() {
    let pipeline = pipeline::<Sqlite>(1, KEYLESS, &format!("start = 'latest'\n{INSERT}")).await;
    for _ in 0..2 {
        load(&pipeline, [numbered(0, 1, 1)]).await;
    }
    pipeline.schema.execute("INSERT INTO t VALUES (1, 1)").await;
    repair_nothing(&pipeline, "exit 1, ambiguous 1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_imported_value_remains_if_its_record_would_not_overwrite_it() {
    for (options, expected) in [
        ("mode = 'insert-ignore'", "exit 1, no_value 1"),
        ("mode = 'upsert', delete = 'none', columns.n.add = true", "exit 1, no_value 1"),
        ("mode = 'upsert', delete = 'none', newer = 'n'", "exit 1, higher_version 1"),
    ] {
        let pipeline = pipeline::<Sqlite>(1, KEYED, &format!("table = {{ table = 't', {options} }}")).await;
        load(&pipeline, [numbered(0, 1, 1)]).await;
        pipeline.schema.execute("INSERT INTO t VALUES (2, 100)").await;
        load(&pipeline, [numbered(0, 2, 5)]).await;
        repair_nothing(&pipeline, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_skipped_record_that_was_entered_by_hand_remains() {
    for (value, entry) in [("{", "UPDATE t SET n = 2"), (r#"{"n":"two"}"#, "INSERT INTO t VALUES (2, 2)")] {
        let pipeline = pipeline::<Sqlite>(1, KEYED, UPSERT).await;
        pipeline
            .kafka
            .produce(&pipeline.topic, [numbered(0, 1, 1), Record::to(0).key("2").value(value)])
            .await;
        assert_eq!(command(&pipeline, "run --until-end").await.0, 4);
        pipeline.schema.execute(entry).await;
        repair_nothing(
            &pipeline,
            if value == "{" { "exit 1, sink_refused 1" } else { "exit 1, no_record 1" },
        )
        .await;
        succeed(&pipeline, "skip @/0 --expect 1 --reason test").await;
        pipeline.run_until_end().await;
        repair_nothing(&pipeline, "exit 4").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_record_that_was_entered_by_hand_remains() {
    for policy in ["skip", "dead-letter"] {
        let pipeline = pipeline::<Sqlite>(1, KEYED, &format!("on_bad_record = '{policy}'\n{UPSERT}")).await;
        let bad = [1, 2].map(|id| keyed(json!({ "id": id, "n": "two" })));
        load(&pipeline, [numbered(0, 1, 1), tombstone(0, 2), numbered(0, 3, 3)].into_iter().chain(bad)).await;
        pipeline.schema.execute("UPDATE t SET n = 2; INSERT INTO t VALUES (2, 2)").await;
        repair(&pipeline, &[], "exit 1, repaired 1, later_record 2").await;
        assert_eq!(pairs(&pipeline).await, ["1=2", "2=2", "3=3"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_jump_leaves_the_rows_of_its_records_unverified() {
    let pipeline = pipeline::<Schema>(1, KEYED, COPY).await;
    let write = |id: i64, n: i64| change_event(json!({ "id": id, "n": n }));
    load(&pipeline, (1..5).map(|id| write(id, 1))).await;
    let delete = json!({ "op": "d", "before": { "id": 2 }, "after": null, "source": { "lsn": 2 } });
    let delete = Record::to(0).key(r#"{"id":2}"#).value(delete.to_string());
    pipeline.kafka.produce(&pipeline.topic, [write(1, 2), delete, write(3, 2), write(5, 2)]).await;
    pipeline.schema.execute("DELETE FROM t; INSERT INTO t VALUES (1, 2), (3, 2), (4, 1), (5, 2)").await;
    repair_nothing(&pipeline, "exit 1, no_record 1, later_record 3").await;
    succeed(&pipeline, "reset @ --to latest --reason reloaded").await;
    verify(&pipeline, "exit 4, unverified 4, skipped_offsets").await;

    // Row 3 is written after the jump, and row 4 has no skipped record.
    load(&pipeline, [write(3, 3)]).await;
    pipeline.schema.execute("UPDATE t SET n = 0 WHERE id IN (3, 4)").await;
    repair(&pipeline, &[], "exit 4, repaired 2").await;
    assert_eq!(pairs(&pipeline).await, ["1=2", "3=3", "4=1", "5=2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repair_refuses_after_another_program_has_continued_from_the_mirror() {
    let pipeline = pipeline::<Sqlite>(1, KEYED, UPSERT).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    pipeline.kafka.produce(&pipeline.topic, [numbered(0, 2, 2)]).await;
    pipeline.schema.execute("UPDATE t SET n = 2").await;
    pipeline.kafka.commit_offsets(&pipeline.topic, &pipeline.topic, &[(0, 2)]).await;
    pipeline.cli("verify --repair --yes").await.assert_failure(1, "was advanced by another program");
    assert_eq!(pairs(&pipeline).await, ["1=2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_correction_that_a_trigger_consumes_is_not_repeated() {
    let tables = format!(
        "{KEYED}; CREATE TABLE account (balance integer); INSERT INTO account VALUES (0);
         CREATE TRIGGER book AFTER INSERT ON t BEGIN UPDATE account SET balance = balance + NEW.n; DELETE FROM t; END"
    );
    let pipeline = pipeline::<Sqlite>(1, &tables, INSERT).await;
    load(&pipeline, [numbered(0, 1, 100)]).await;
    pipeline.cli("verify --repair --yes").await.assert_failure(1, "repeat their effects: book");
    assert_eq!(pipeline.schema.number("SELECT balance FROM account").await, 100);
    repair(&pipeline, &["--allow-triggers"], "exit 1, repaired 1").await;
    assert_eq!(pipeline.schema.number("SELECT balance FROM account").await, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_a_trigger_masks_stays_masked() {
    let tables = format!(
        "{KEYED}; CREATE FUNCTION mask() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = NEW.n % 10; RETURN NEW; END';
         CREATE TRIGGER mask BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION mask()"
    );
    let pipeline = pipeline::<Schema>(1, &tables, INSERT).await;
    load(&pipeline, [numbered(0, 1, 4111)]).await;
    repair_nothing(&pipeline, "exit 1, triggers 1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mysql_account_that_cannot_see_triggers_does_not_assume_that_there_are_none() {
    let tables =
        format!("{KEYED}; CREATE TRIGGER stamp BEFORE UPDATE ON t FOR EACH ROW SET NEW.n = UNIX_TIMESTAMP()");
    let mut pipeline = pipeline::<Mysql>(1, &tables, UPSERT).await;
    for n in [1, 2] {
        load(&pipeline, [numbered(0, 1, n)]).await;
    }
    repair_nothing(&pipeline, "exit 1, triggers 1").await;
    let database = &pipeline.schema.database;
    let (url, account) = database.unprivileged_account().await;
    let privileges = "SELECT, INSERT, UPDATE, DELETE, CREATE TEMPORARY TABLES";
    database.execute_as_root(&format!("GRANT {privileges} ON {}.* TO {account}", database.name())).await;
    pipeline.url = url;
    repair_nothing(&pipeline, "exit 1, triggers 1").await;
}

/// Returns the DDL of a trigger that runs a statement for each inserted row.
pub(super) fn insert_trigger<P: TestDatabase>(table: &str, statement: &str) -> String {
    let trigger = format!("CREATE TRIGGER on_insert AFTER INSERT ON {table} FOR EACH ROW");
    match P::KIND {
        "postgres" => format!(
            "CREATE FUNCTION on_insert() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {statement}; RETURN NULL; END $$;
             {trigger} EXECUTE FUNCTION on_insert()"
        ),
        _ => format!("{trigger} BEGIN {statement}; END"),
    }
}

async fn a_trigger_on_another_table_prevents_a_repair<P: TestDatabase>() {
    // MySQL lists this code with a single apostrophe in the string.
    let code = "DELETE FROM refunds_log WHERE note = 'it''s'; UPDATE t SET n = 0 WHERE id = NEW.id";
    let trigger = format!("CREATE TABLE refunds_log (note text); {}", insert_trigger::<P>("refunds", code));
    let pipeline =
        pipeline::<P>(1, &format!("{KEYED}; CREATE TABLE refunds (id integer); {trigger}"), INSERT).await;
    load(&pipeline, [numbered(0, 1, 100)]).await;
    pipeline.schema.execute("INSERT INTO refunds VALUES (1)").await;
    repair_nothing(&pipeline, "exit 1, triggers 1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_text_tells_deleted_imported_and_excluded_rows_apart() {
    let pipeline = pipeline::<Sqlite>(1, KEYED, UPSERT).await;
    load(&pipeline, [numbered(0, 1, 1), tombstone(0, 2)]).await;
    pipeline.schema.execute("INSERT INTO t VALUES (2, 2)").await;
    let range = format!("{}/0@0", pipeline.topic);
    let (_, lines) = pipeline.command(&["verify", "--repair", "--offsets", &range]).run(TIMEOUT).await;
    assert!(lines.iter().any(|line| line.text.contains("the rows that differ are excluded")), "{lines:?}");
    pipeline.schema.execute("INSERT INTO t VALUES (3, 3)").await;
    let (_, text) = command(&pipeline, "verify --repair").await;
    assert!(text.contains("id = 2; T/0@1 deletes this row"), "{text}");
    assert!(text.contains("id = 3; no record produces this row"), "{text}");
}
