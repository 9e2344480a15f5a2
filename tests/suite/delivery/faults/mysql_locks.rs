//! Lock wait timeouts (1205) and deadlocks (1213) while two processes upsert under load. A timeout leaves the
//! transaction open, and a deadlock rolls it back. Neither may lose or duplicate a row.
//!
//! Each write increments a counter row for its partition, which another session locks. For a timeout, that
//! session holds the lock for longer than the sink waits. For a deadlock, it requests the partition's offset
//! row, which the waiting sink holds. It has written more than the sink, so the server aborts the sink's
//! transaction.

use std::time::Duration;

use oncesink::sqlx::{self, AssertSqlSafe, Executor, MySqlConnection};
use oncesink_test_support::eventually_within;
use oncesink_test_support::mysql::{MysqlServer, Transaction};
use oncesink_test_support::process::Process;

use crate::delivery::faults::metric;
use crate::delivery::rebalance::group::SESSION_TIMEOUT;
use crate::delivery::rebalance::load::Load;
use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestPipeline};

const PARTITIONS: i32 = 4;
const ROUNDS: usize = 6;

async fn pipeline(server: &MysqlServer) -> TestPipeline<Mysql> {
    let mut pipeline = TestPipeline::on_server(server, "locks", PARTITIONS).await;
    pipeline.kafka_lines = format!("session.timeout.ms = {}", SESSION_TIMEOUT.as_millis());
    let topic = &pipeline.topic;
    pipeline.schema
        .execute(&format!(
            "ALTER TABLE \"{topic}\" ADD PRIMARY KEY (partition_id, seq);
             CREATE TABLE counts (partition_id int PRIMARY KEY, n bigint NOT NULL);
             INSERT INTO counts VALUES (0, 0), (1, 0), (2, 0), (3, 0);
             CREATE TABLE ballast (n int NOT NULL AUTO_INCREMENT PRIMARY KEY, text varchar(10));
             CREATE TRIGGER count_new AFTER INSERT ON \"{topic}\" FOR EACH ROW UPDATE counts SET n = n + 1 WHERE partition_id = NEW.partition_id;
             CREATE TRIGGER count_old AFTER UPDATE ON \"{topic}\" FOR EACH ROW UPDATE counts SET n = n + 1 WHERE partition_id = NEW.partition_id"
        ))
        .await;
    pipeline.sink_lines = "writers = 2\nbatch = { rows = 200 }\ntable = { mode = \"upsert\", key = [\"partition_id\", \"seq\"], key_from = \"value\", delete = \"none\" }"
        .to_owned();
    pipeline
}

async fn deadlocks(pipeline: &TestPipeline<Mysql>) -> i64 {
    let count =
        "SELECT CAST(count AS SIGNED) FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks'";
    let mut root = pipeline.schema.database.root().await;
    sqlx::query_scalar(count).fetch_one(&mut root).await.expect("the server's count")
}

async fn retries(addresses: &[String], class: &str) -> f64 {
    let mut sum = 0.0;
    for address in addresses {
        sum += metric::sum(address, "oncesink_retries_total", &[&format!("class=\"{class}\"")]).await;
    }
    sum
}

/// Locks the counter row of a partition in a new transaction, and returns its session once the sink waits for
/// the lock. The rows in `ballast` make this transaction the larger one, so that it survives a deadlock.
async fn block_sink(pipeline: &TestPipeline<Mysql>, partition: usize) -> MySqlConnection {
    let mut other_session = pipeline.schema.database.root().await;
    let rows = vec!["('heavy')"; 3_000].join(", ");
    let hold = format!(
        "START TRANSACTION; INSERT INTO ballast (text) VALUES {rows}; SELECT n FROM counts WHERE partition_id = {partition} FOR UPDATE"
    );
    other_session.execute(sqlx::raw_sql(AssertSqlSafe(hold))).await.expect("locking the counter row");

    let waits = |open: &Vec<Transaction>| open.iter().any(|open| open.waits);
    eventually_within(TIMEOUT, || pipeline.schema.database.transactions(), waits).await;
    other_session
}

fn any_logged(processes: &[Process], message: &str) -> bool {
    processes.iter().any(|process| process.text().contains(message))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn lock_timeouts_and_deadlocks_neither_lose_nor_duplicate_upserts() {
    let server = MysqlServer::start().await;
    let mut pipeline = pipeline(&server).await;
    pipeline.produce(200).await;
    let processes = [pipeline.run(), pipeline.run()];
    let mut addresses = Vec::new();
    for process in &processes {
        addresses.push(metric::address(process).await);
    }
    pipeline.wait_until_shared_by(&[&processes[0], &processes[1]]).await;

    let load = Load::start(&pipeline, 20, Duration::from_millis(20));
    let mut timeouts = 0;
    let mut victims = 0;
    for round in 0..10 * ROUNDS {
        let partition = round % PARTITIONS as usize;
        let deadlocks_before = deadlocks(&pipeline).await;
        let retries_before = retries(&addresses, "sick_object").await;
        let mut other_session = block_sink(&pipeline, partition).await;
        if round % 2 == 0 {
            let lock_retries = async || retries(&addresses, "sick_object").await;
            eventually_within(TIMEOUT, lock_retries, |now| *now > retries_before).await;
            timeouts += 1;
        } else {
            let lock_offset_row = format!(
                "SELECT last_offset FROM kafka_offsets
                 WHERE consumer_group = '{topic}' AND topic = '{topic}' AND partition_id = {partition} FOR UPDATE",
                topic = pipeline.topic
            );
            // The test gets the lock if the sink's transaction was the deadlock victim, or had already timed
            // out.
            let got_lock = other_session.execute(AssertSqlSafe(lock_offset_row)).await.is_ok();
            victims += usize::from(got_lock && deadlocks(&pipeline).await > deadlocks_before);
        }
        other_session.execute("ROLLBACK").await.expect("releasing the locks");
        if timeouts >= ROUNDS && victims >= ROUNDS {
            break;
        }
    }

    load.stop(&mut pipeline).await;
    pipeline.wait_for_all_rows().await;

    let context = format!("{timeouts} lock timeouts, {victims} deadlocks: {}", processes[0].text());
    assert!(timeouts >= ROUNDS && victims >= ROUNDS, "{context}");
    assert!(any_logged(&processes, "(error 1205)") && any_logged(&processes, "(error 1213)"), "{context}");
    assert!(retries(&addresses, "transient").await > 0.0, "{context}");

    // The counters show that each record was upserted by exactly one committed transaction.
    let counts: Vec<i64> =
        pipeline.schema.database.column("SELECT n FROM counts ORDER BY partition_id").await;
    assert_eq!(counts, pipeline.produced_per_partition(), "{context}");

    for process in processes {
        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    }
}
