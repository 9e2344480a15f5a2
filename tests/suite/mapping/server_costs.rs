//! What rare bad records and partial upserts cost a Postgres server.
//!
//! Each test has its own server, because transaction IDs, multixacts and the log belong to the whole server.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::PostgresServer;

use crate::harness::{TestDatabase, TestPipeline};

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
