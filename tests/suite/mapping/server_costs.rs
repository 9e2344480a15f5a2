//! What rare bad records and partial upserts cost a Postgres server.
//!
//! Each test has its own server, because transaction IDs, multixacts and the log belong to the whole server.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::PostgresServer;

use crate::harness::{Account, TestDatabase, TestPipeline};

const CHECKED_TABLE: &str = "CREATE TABLE t (id integer PRIMARY KEY, n integer CHECK (n >= 0))";
const UPSERT: &str = "table.mode = 'upsert'\ntable.delete = 'none'";

struct Run {
    pipeline: TestPipeline,
    transaction_ids: i64,
    multixacts: i64,
}

async fn server() -> PostgresServer {
    PostgresServer::start_with(&[("autovacuum", "off")]).await
}

/// Writes records to the table `t` of a new schema. Each record is a key and a JSON member.
async fn run(
    server: &PostgresServer,
    setup: &str,
    options: &str,
    records: impl Iterator<Item = (i32, String)>,
) -> Run {
    const TRANSACTION_ID: &str = "SELECT txid_current()";
    const MULTIXACTS: &str = "SELECT mxid_age('1')";
    let mut pipeline = TestPipeline::on_postgres(server, "costs", 1).await;
    pipeline.sink_lines = format!("on_bad_record = 'dead-letter'\ntable.table = 't'\n{options}");
    pipeline.schema.execute(setup).await;
    let records = records
        .map(|(id, member)| Record::to(0).key(id.to_string()).value(format!(r#"{{"id":{id},{member}}}"#)));
    pipeline.send_idempotently(records.collect()).await;
    let first_id = pipeline.schema.number(TRANSACTION_ID).await;
    let earlier_multixacts = pipeline.schema.number(MULTIXACTS).await;
    pipeline.run_until_end().await;
    let transaction_ids = pipeline.schema.number(TRANSACTION_ID).await - first_id;
    let multixacts = pipeline.schema.number(MULTIXACTS).await - earlier_multixacts;
    println!("{options:?}: {transaction_ids} transaction IDs, {multixacts} multixacts");
    Run { pipeline, transaction_ids, multixacts }
}

impl Run {
    async fn dead_letters(&self) -> Vec<i64> {
        self.pipeline.schema.column("SELECT record_offset FROM oncesink_dead_letters ORDER BY 1").await
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn two_bad_records_among_20000_use_at_most_200_transaction_ids() {
    let server = server().await;
    for options in ["", "batch.rows = 1000"] {
        let records =
            (0..20_000).map(|id| (id, format!(r#""n":{}"#, if id % 10_000 == 3333 { -1 } else { 1 })));
        let run = run(&server, CHECKED_TABLE, options, records).await;
        assert_eq!(run.pipeline.schema.count("t").await, 19_998);
        assert_eq!(run.dead_letters().await, [3333, 13_333]);
        assert!(run.transaction_ids <= 200, "{} transaction IDs", run.transaction_ids);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_keys_stay_merged_around_a_bad_record() {
    let server = server().await;
    // A sequence also counts the row versions that are rolled back.
    let setup = format!(
        "{CHECKED_TABLE}; CREATE SEQUENCE versions; ALTER TABLE t ADD CHECK (nextval('versions') > 0)"
    );
    for options in ["", "batch.rows = 500"] {
        let records =
            (0..=2000).map(|n| if n == 777 { (2, r#""n":-1"#.into()) } else { (1, format!(r#""n":{n}"#)) });
        let run = run(&server, &setup, &format!("{UPSERT}\n{options}"), records).await;
        assert_eq!(run.pipeline.schema.texts("SELECT concat(id, ' ', n) FROM t").await, ["1 2000"]);
        assert_eq!(run.dead_letters().await, [777]);
        let versions = run.pipeline.schema.number("SELECT last_value FROM versions").await;
        assert!(versions <= 100, "{versions} row versions");
        assert!(run.multixacts <= 50, "{} multixacts", run.multixacts);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn partial_upserts_under_a_before_trigger_cause_no_server_error() {
    let server = server().await;
    let setup = "CREATE TABLE t (id integer PRIMARY KEY, name text NOT NULL, phone text, updated_at timestamptz);
                 INSERT INTO t SELECT id, 'name' FROM generate_series(1, 1000) AS id;
                 CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.updated_at = now(); RETURN NEW; END';
                 CREATE TRIGGER touch BEFORE INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION touch()";
    for options in ["", "batch.rows = 100"] {
        let records = (1..=1000).map(|id| (id, r#""phone":"SECRET""#.to_owned()));
        let run = run(&server, setup, &format!("{UPSERT}\n{options}"), records).await;
        let updated = "SELECT count(updated_at) FROM t WHERE name = 'name' AND phone IS NOT NULL";
        assert_eq!(run.pipeline.schema.number(updated).await, 1000);
        assert!(run.transaction_ids <= 100, "{} transaction IDs", run.transaction_ids);
    }
    let log = server.log();
    assert!(!log.contains("ERROR") && !log.contains("SECRET"), "{log}");
}

/// These values have several kilobytes, and cannot be compressed.
const LARGE_TEXT: &str = "SELECT string_agg(md5(n::text), '') FROM generate_series(1, 250) AS n";
const LARGE_VECTOR: &str = "SELECT array_agg(sin(n))::public.vector::text FROM generate_series(1, 1536) AS n";

/// Returns the bytes of WAL for each record. Only the first record sets the large column. The role may not
/// use the sequence, so existing rows get a separate UPDATE.
async fn wal_per_record(server: &PostgresServer, column_type: &str, value_query: &str) -> i64 {
    const ROWS: usize = 100;
    const RECORDS: usize = 2000;
    const POSITION: &str = "SELECT pg_current_wal_insert_lsn() - '0/0'";
    let mut pipeline = TestPipeline::on_postgres(server, "large_values", 1).await;
    let account = Account::on_postgres(&pipeline.schema).await;
    pipeline.url = account.url;
    pipeline.sink_lines = "into_rows = 'accept'\nbatch.rows = 10
        table = { table = 't', mode = 'upsert', key = ['ext'], key_from = 'value', delete = 'none' }"
        .into();

    let value = pipeline.schema.texts(value_query).await.remove(0);
    let setup = format!(
        "CREATE TABLE t (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, ext int UNIQUE, a int, b int,
                         large {column_type});
         GRANT SELECT, INSERT, UPDATE ON t TO {};
         INSERT INTO t (ext, large) SELECT n, '{value}' FROM generate_series(0, {ROWS} - 1) AS n",
        account.name
    );
    pipeline.schema.execute(&setup).await;

    let record = |nth: usize| {
        let member = match nth {
            0 => format!(r#""large":"{value}""#),
            _ if nth.is_multiple_of(2) => format!(r#""a":{nth}"#),
            _ => format!(r#""b":{nth}"#),
        };
        Record::to(0).value(format!(r#"{{"ext":{},{member}}}"#, nth % ROWS))
    };
    pipeline.send_idempotently((0..RECORDS).map(record).collect()).await;

    let start = pipeline.schema.number(POSITION).await;
    pipeline.run_until_end().await;
    let bytes = pipeline.schema.number(POSITION).await - start;

    let updated = format!("t WHERE large::text = '{value}' AND coalesce(a, b) = {RECORDS} - {ROWS} + ext");
    assert_eq!(pipeline.schema.count(&updated).await, ROWS as i64, "{column_type}");
    bytes / RECORDS as i64
}

async fn assert_costs_about_as_much_as_text(server: &PostgresServer, column_type: &str, value_query: &str) {
    let with_text = wal_per_record(server, "text", value_query).await;
    let with_modifier = wal_per_record(server, column_type, value_query).await;

    println!("bytes of WAL for each record: {with_modifier} with {column_type}, {with_text} with text");
    assert!(with_modifier < 2 * with_text);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_omitted_varchar_writes_about_as_much_wal_as_text() {
    let server = PostgresServer::start_with(&[("autovacuum", "off")]).await;

    assert_costs_about_as_much_as_text(&server, "varchar(10000)", LARGE_TEXT).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_omitted_vector_writes_about_as_much_wal_as_text() {
    let server = PostgresServer::start_with_extensions(&[("autovacuum", "off")]).await;
    server.schema("vector").await.execute("CREATE EXTENSION vector SCHEMA public").await;

    assert_costs_about_as_much_as_text(&server, "public.vector(1536)", LARGE_VECTOR).await;
}
