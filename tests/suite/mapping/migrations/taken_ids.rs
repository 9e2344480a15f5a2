//! `insert-ignore` without a key drops duplicates, but not a record whose generated ID another row has. That
//! happens if an import has left a sequence behind.

use oncesink::{Part, Reason, TopicPartition};
use oncesink_test_support::kafka::Record;

use super::{connect, rows, write};
use crate::harness::writer::Message;
use crate::harness::{TestDatabase, TestPipeline, on_all};
use crate::mapping::fixture::{Fixture, row_trigger};

on_all!(every_other_conflict_drops_the_record);

const IGNORE: &str = "table = { table = 't', mode = 'insert-ignore' }";
/// A retry draws another number, so the sequence must be far behind.
const IMPORT: &str =
    "INSERT INTO t (id, a, b) OVERRIDING SYSTEM VALUE SELECT n, -n, -n FROM generate_series(1, 5000) n";
const SERIAL: &str = "id serial PRIMARY KEY";
const IDENTITY: &str = "id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY";

/// Writes one batch, and returns the reason of each bad record.
async fn reasons(fixture: &mut Fixture, values: &[&str]) -> Vec<Reason> {
    let messages = values.iter().map(|value| Message {
        place: TopicPartition::new("t", 0),
        key: String::new(),
        value: Some((*value).to_owned()),
        header: None,
    });
    let parts = fixture.writer.write(&Vec::from_iter(messages)).await.unwrap().concat();
    parts.iter().flat_map(Part::bad_records).map(|(_, bad)| bad.reason).collect()
}

#[tokio::test]
async fn a_taken_id_makes_the_record_bad_whatever_the_other_indexes_are_on_postgres() {
    const TWO_INDEXES: &str = "ALTER TABLE t ADD UNIQUE (a), ADD UNIQUE (b)";
    let suppressing = row_trigger("BEFORE INSERT", "IF NEW.a = 9 THEN RETURN NULL; END IF;");
    let policy = "ALTER TABLE t ADD UNIQUE (a), ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t FOR INSERT WITH CHECK (true)";

    for (id, indexes, expected) in [
        (SERIAL, "SELECT 1", "1 1 2 9"),
        (SERIAL, "ALTER TABLE t ADD UNIQUE (a)", "1 2 9"),
        (SERIAL, TWO_INDEXES, "1 9"),
        (IDENTITY, TWO_INDEXES, "1 9"),
        (IDENTITY, &format!("{suppressing} {TWO_INDEXES}"), "1"),
        (SERIAL, "CREATE UNIQUE INDEX ON t (abs(a)) WHERE a > 0", "1 2 9"),
        (SERIAL, "ALTER TABLE t ADD EXCLUDE (a WITH =)", "1 2 9"),
        (SERIAL, policy, "1 2 9"),
    ] {
        let grant = if id == SERIAL { "GRANT USAGE ON t_id_seq TO @role" } else { "SELECT 1" };
        let setup = format!("CREATE TABLE t ({id}, a integer, b integer); {IMPORT}; {grant}; {indexes}");
        let mut fixture = Fixture::on_postgres(&setup, IGNORE).await;

        // A conflict on an ID from the record is an ordinary duplicate.
        let batch = [r#"{"a":1,"b":1}"#, r#"{"id":7,"a":7}"#, r#"{"a":2,"b":2}"#];
        assert_eq!(reasons(&mut fixture, &batch).await, [Reason::Ambiguous; 2], "{id}: {indexes}");
        assert_eq!(reasons(&mut fixture, &batch[..1]).await, [Reason::Ambiguous], "{id}: {indexes}");

        fixture.query("SELECT setval('t_id_seq', 5000)").await;
        let batch = [r#"{"a":1,"b":1}"#, r#"{"a":1,"b":2}"#, r#"{"a":2,"b":1}"#, r#"{"a":9,"b":9}"#];
        assert_eq!(reasons(&mut fixture, &batch).await, [], "{id}: {indexes}");
        assert_eq!(
            fixture.query("SELECT a FROM t WHERE a > 0 ORDER BY a").await,
            expected,
            "{id}: {indexes}"
        );
    }
}

#[tokio::test]
async fn a_taken_id_in_a_partition_makes_the_record_bad_on_postgres() {
    let setup = format!(
        "CREATE TABLE t ({SERIAL}, a integer, b integer) PARTITION BY RANGE (id);
         CREATE TABLE p PARTITION OF t DEFAULT; {IMPORT}; GRANT USAGE ON t_id_seq TO @role"
    );
    let mut fixture = Fixture::on_postgres(&setup, IGNORE).await;
    assert_eq!(reasons(&mut fixture, &[r#"{"a":1}"#]).await, [Reason::Ambiguous]);
}

#[tokio::test]
async fn an_index_with_a_column_from_the_record_or_a_trigger_drops_duplicates_on_postgres() {
    let from_trigger = row_trigger("BEFORE INSERT", "NEW.id := NEW.a;");
    for (primary, trigger) in [("id, a", ""), ("id", &*from_trigger)] {
        let setup = format!(
            "CREATE TABLE t (id serial, a integer, PRIMARY KEY ({primary})); INSERT INTO t VALUES (1, 1);
             {trigger} GRANT USAGE ON t_id_seq TO @role"
        );
        let mut fixture = Fixture::on_postgres(&setup, IGNORE).await;

        assert_eq!(reasons(&mut fixture, &[r#"{"a":1}"#]).await, []);
        assert_eq!(fixture.query("SELECT id, a FROM t").await, "1 1");
    }
}

#[tokio::test]
async fn a_taken_id_makes_the_record_bad_on_mysql() {
    let columns = "PRIMARY KEY, a integer UNIQUE); INSERT INTO t VALUES (127, -1)";
    let mut fixture =
        Fixture::on_mysql(&format!("CREATE TABLE t (id tinyint AUTO_INCREMENT {columns}"), IGNORE).await;
    let mut widen = "ALTER TABLE t MODIFY id integer AUTO_INCREMENT, AUTO_INCREMENT = 128";

    // MariaDB reports an exhausted counter itself, but has sequences.
    if fixture.query("SELECT version()").await.contains("MariaDB") {
        let setup = format!(
            "CREATE SEQUENCE s START 127 MINVALUE 127 MAXVALUE 128 CYCLE NOCACHE;
             CREATE TABLE t (id integer DEFAULT nextval(s) {columns}, (128, -2)"
        );
        fixture = Fixture::on_mysql(&setup, IGNORE).await;
        widen = "ALTER SEQUENCE s MAXVALUE 999 RESTART 200";
    }
    let batch = [r#"{"id":127,"a":7}"#, r#"{"a":1}"#];
    assert_eq!(reasons(&mut fixture, &batch).await, [Reason::Ambiguous]);

    fixture.session.execute(widen).await.unwrap();
    fixture.writer.follows_migrations = true;
    assert_eq!(reasons(&mut fixture, &batch).await, []);
    assert_eq!(fixture.query("SELECT a FROM t WHERE a > 0").await, "1");
}

async fn every_other_conflict_drops_the_record<P: TestDatabase>() {
    let id = match P::KIND {
        "postgres" => SERIAL,
        "mysql" => "id integer AUTO_INCREMENT PRIMARY KEY",
        _ => "id INTEGER PRIMARY KEY",
    };
    let database = P::make("taken_ids").await;
    database.execute(&format!("CREATE TABLE t ({id}, a integer UNIQUE, b integer UNIQUE)")).await;
    let mut writer = connect(database.url(), "mode = 'insert-ignore'").await.unwrap();

    let batch = [r#"{"a":1,"b":1}"#, r#"{"a":1,"b":2}"#, r#"{"a":2,"b":1}"#, r#"{"id":1,"a":3,"b":3}"#];
    assert_eq!(write(&mut writer, &batch.map(|value| ("", value))).await, Ok(Vec::new()));
    assert_eq!(rows(&database).await, ["1 1 1"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_taken_id_is_never_skipped_and_moving_the_sequence_ends_the_stop() {
    let mut pipeline = TestPipeline::new("taken_ids", 1).await;
    pipeline
        .schema
        .execute(&format!("CREATE TABLE t ({SERIAL}, a integer UNIQUE, b integer); {IMPORT}"))
        .await;
    pipeline.sink_lines = format!("on_bad_record = 'skip'\n{IGNORE}");
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"a":1}"#)]).await;

    pipeline.cli("check").await.assert_failure(3, "t.id is behind");
    let stopped = pipeline.cli("run --until-end").await;
    assert!(
        stopped.code != 0 && stopped.err.contains("Move the sequence past the highest ID"),
        "{}",
        stopped.err
    );

    pipeline.schema.execute("SELECT setval(pg_get_serial_sequence('t', 'id'), max(id)) FROM t").await;
    pipeline.cli("resume @").await.assert_success();
    pipeline.cli("check").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t WHERE a = 1").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sequence_may_be_behind_if_the_records_fill_its_column() {
    let mut pipeline = TestPipeline::new("taken_ids", 1).await;
    pipeline.schema.execute(&format!("CREATE TABLE t ({SERIAL}, a integer, b integer); {IMPORT}")).await;
    pipeline.sink_lines = IGNORE.to_owned();
    let records = [r#"{"id":1,"a":1}"#, r#"{"id":9000,"a":1}"#].map(|value| Record::to(0).value(value));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    pipeline.cli("check").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT id::text FROM t WHERE a = 1").await, ["9000"]);
}
