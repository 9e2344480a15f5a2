//! The checks by which Postgres transactions notice a migration do no harm without one.

use std::time::Duration;

use oncesink_test_support::Servers;
use oncesink_test_support::database::Session;
use oncesink_test_support::postgres::{Pooler, Schema};
use oncesink_test_support::proxy::DelayProxy;

use super::{connect, rows, write};
use crate::harness::{TestDatabase, schema_in_new_database};
use crate::mapping::fixture::Fixture;

const ONE: [(&str, &str); 1] = [("1", r#"{"a":1}"#)];

async fn schema_with(setup: &str) -> Schema {
    let schema = Schema::make("checks").await;
    schema.execute(setup).await;
    schema
}

#[tokio::test]
async fn a_locked_table_does_not_delay_a_batch_that_does_not_use_it() {
    let schema = schema_with("CREATE TABLE t (a integer, v integer); CREATE TABLE other (n integer)").await;
    let mappings = "columns.v.sql = '(SELECT max(n) FROM other WHERE n < :b)'
        [[table]]
        when.'value.a' = 2
        sql = 'INSERT INTO other VALUES (:a)'";
    let mut writer = connect(schema.url(), mappings).await.unwrap();

    let mut locker = Session::open(schema.url()).await.unwrap();
    locker.execute("BEGIN; LOCK TABLE other").await.unwrap();
    assert_eq!(write(&mut writer, &ONE).await, Ok(Vec::new()));
    assert_eq!(rows(&schema).await, ["1 null"]);
}

#[tokio::test]
async fn a_role_without_plpgsql_can_write_a_computed_column() {
    let setup = "REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC; CREATE TABLE t (ext integer, v integer)";
    let mut fixture = Fixture::on_postgres(setup, "table.columns.v.sql = ':a + 1'").await;

    assert!(fixture.write([(1, r#""a":2"#)]).await.is_empty());
    assert_eq!(fixture.query("SELECT * FROM t").await, "1 3");
}

#[tokio::test]
async fn a_statement_may_change_the_search_path_and_the_role_of_its_transaction() {
    let schema = schema_with(
        "CREATE TABLE t (a integer);
         CREATE FUNCTION leave() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
             PERFORM set_config('search_path', 'nowhere', true), set_config('role', 'pg_monitor', true);
             RETURN NULL;
         END $$;
         CREATE TRIGGER leave AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION leave()",
    )
    .await;
    let mut writer = connect(schema.url(), "sql = 'INSERT INTO t VALUES (:a)'").await.unwrap();

    assert_eq!(write(&mut writer, &ONE).await, Ok(Vec::new()));
    assert_eq!(rows(&schema).await, ["1"]);
}

#[tokio::test]
async fn all_parameters_are_checked_in_one_round_trip() {
    let mut round_trips = Vec::new();
    for parameter in ["1", ":a"] {
        let schema = schema_with("CREATE TABLE t (a integer, v integer, w integer)").await;
        let proxy = DelayProxy::start(schema.url(), Duration::ZERO);
        let mapping = format!("columns.v.sql = '{parameter} + 1'\ncolumns.w.sql = '{parameter} + 2'");
        let mut writer = connect(proxy.url(), &mapping).await.unwrap();
        write(&mut writer, &ONE).await.unwrap();

        let before = proxy.round_trips();
        write(&mut writer, &ONE).await.unwrap();
        round_trips.push(proxy.round_trips() - before);
    }
    assert_eq!(round_trips[1], round_trips[0] + 1);
}

/// The server evaluates the domain's constraint whenever it parses the statement.
#[tokio::test(flavor = "multi_thread")]
async fn a_pooler_gets_no_statement_twice_and_no_prepare_outside_of_a_block() {
    let schema = schema_with(
        "CREATE TABLE t (a integer); CREATE SEQUENCE descriptions; CREATE SEQUENCE blocks; CREATE SEQUENCE others;
         CREATE FUNCTION count_query() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
             IF current_query() ~ '^/\\* [0-9a-f-]{36} \\*/ INSERT' THEN PERFORM nextval('descriptions');
             ELSIF current_query() ~ '; *(PREPARE|DEALLOCATE)' THEN PERFORM nextval('others');
             ELSIF current_query() ~ 'DO [^;]*PREPARE' THEN PERFORM nextval('blocks');
             END IF;
             RETURN true;
         END $$;
         CREATE DOMAIN watched AS integer CHECK (count_query())",
    )
    .await;
    let settings = "ignore_startup_parameters = extra_float_digits, options";
    let pooler = Pooler::start_with(Servers::shared().await.postgres(), 1, settings, &[]).await;
    let mapping = r#"sql = '''INSERT INTO t SELECT :a + 0 WHERE '{1}'::watched[] IS NOT NULL AND '$$ \' <> '' -- It's a comment.'''"#;

    let mut writer = connect(&pooler.url(schema.url()), mapping).await.unwrap();
    assert_eq!(write(&mut writer, &[("1", r#"{"a":1}"#)]).await, Ok(Vec::new()));
    assert_eq!(rows(&schema).await, ["1"]);

    for (sequence, expected) in [("descriptions", 1), ("blocks", 1), ("others", 0)] {
        let count = format!("SELECT CASE WHEN is_called THEN last_value ELSE 0 END FROM {sequence}");
        assert_eq!(schema.number(&count).await, expected, "{sequence}");
    }
}

/// The server evaluates the domain's constraint while it prepares the second statement.
#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_check_does_not_block_its_session_in_a_pooler() {
    let schema = schema_with(
        "CREATE TABLE t (a integer);
         CREATE SEQUENCE checks;
         CREATE FUNCTION cancel_first_check() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
             IF starts_with(current_query(), 'SAVEPOINT oncesink_check') THEN
                 IF nextval('checks') = 1 THEN PERFORM pg_cancel_backend(pg_backend_pid()), pg_sleep(100); END IF;
             END IF;
             RETURN true;
         END $$;
         CREATE DOMAIN trap AS integer CHECK (cancel_first_check())",
    )
    .await;
    let settings = "ignore_startup_parameters = extra_float_digits, options";
    let pooler = Pooler::start_with(Servers::shared().await.postgres(), 1, settings, &[]).await;
    let url = pooler.url(schema.url());
    let mappings = "sql = 'INSERT INTO t VALUES (:a)'\n[[table]]\nsql = \"SELECT :a + 0, '{1}'::trap[]\"";

    let mut writer = connect(&url, mappings).await.unwrap();
    let error = write(&mut writer, &ONE).await.unwrap_err();
    assert!(error.contains("checking the types of parameters"), "{error}");
    let mut neighbour = Session::open(&url).await.unwrap();
    let left = "SELECT name FROM pg_prepared_statements WHERE from_sql";
    assert_eq!(neighbour.texts(left).await.len(), 1);

    let mut writer = connect(&url, mappings).await.unwrap();
    assert_eq!(write(&mut writer, &ONE).await, Ok(Vec::new()));
    assert_eq!(schema.count("t").await, 1);
    assert_eq!(neighbour.texts(left).await.len(), 0);
}

#[tokio::test]
async fn maintenance_of_indexes_and_partitions_causes_no_reload() {
    // A concurrent rebuild waits for all older transactions in its database.
    let schema = schema_in_new_database("maintenance").await;
    schema
        .execute(
            "CREATE TABLE parent (id integer PRIMARY KEY) PARTITION BY LIST (id);
         CREATE TABLE parent_1 PARTITION OF parent FOR VALUES IN (1);
         INSERT INTO parent VALUES (1);
         CREATE TABLE t (id integer PRIMARY KEY, a integer REFERENCES parent ON DELETE CASCADE, v text);
         CREATE UNIQUE INDEX by_v ON t (lower(v)) WHERE a > 0 AND v IN ('x', 'y')",
        )
        .await;
    let mut writer = connect(schema.url(), "mode = 'upsert'\ndelete = 'none'").await.unwrap();

    for maintenance in [
        "REINDEX TABLE CONCURRENTLY t",
        "CREATE UNIQUE INDEX again ON t  (lower(v))  WHERE a > 0 AND v IN ('x', 'y'); DROP INDEX by_v",
        "CREATE INDEX ON t (a)",
        "CREATE TABLE parent_2 PARTITION OF parent FOR VALUES IN (2)",
    ] {
        schema.execute(maintenance).await;
        assert_eq!(write(&mut writer, &ONE).await, Ok(Vec::new()), "{maintenance}");
    }
}
