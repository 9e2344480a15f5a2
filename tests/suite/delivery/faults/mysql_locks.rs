//! Lock wait timeouts (1205) and deadlocks (1213) while two processes upsert under load. A timeout leaves the
//! transaction open, and a deadlock rolls it back. Neither may lose or duplicate a row.
//!
//! Each write increments a counter row for its partition, which another session locks. For a timeout, that
//! session holds the lock for longer than the sink waits. For a deadlock, it requests the partition's offset
//! row, which the waiting sink holds. It has written more than the sink, so the server aborts the sink's
//! transaction.

use std::time::Duration;

use oncesink::sqlx::{self, Executor, MySqlConnection};
use oncesink_test_support::eventually_within;
use oncesink_test_support::mysql::{MysqlServer, Transaction};
use oncesink_test_support::process::Process;

use crate::delivery::faults::metric;
use crate::delivery::rebalance::group::SESSION;
use crate::delivery::rebalance::load::Load;
use crate::harness::{Mysql, PATIENCE, TestDatabase, TestPipeline};

const PARTITIONS: i32 = 4;
const ROUNDS: usize = 6;

async fn pipeline(server: &MysqlServer) -> TestPipeline<Mysql> {
    let mut pipeline = TestPipeline::on_server(server, "locks", PARTITIONS).await;
    pipeline.kafka_lines = format!("session.timeout.ms = {}", SESSION.as_millis());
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

/// Begins, and holds the count of a partition until a transaction of the sink waits for it.
async fn met(pipeline: &TestPipeline<Mysql>, partition: usize) -> MySqlConnection {
    let mut foreign = pipeline.schema.database.root().await;
    let rows = vec!["('heavy')"; 3_000].join(", ");
    let hold = format!(
        "START TRANSACTION; INSERT INTO ballast (text) VALUES {rows}; SELECT n FROM counts WHERE partition_id = {partition} FOR UPDATE"
    );
    foreign.execute(sqlx::raw_sql(&hold)).await.expect("the lock");
    let waits = |open: &Vec<Transaction>| open.iter().any(|open| open.waits);
    eventually_within(PATIENCE, || pipeline.schema.database.transactions(), waits).await;
    foreign
}

fn has_said(processes: &[Process], words: &str) -> bool {
    processes.iter().any(|process| process.text().contains(words))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn c167_lock_timeouts_and_deadlocks_under_load_neither_lose_nor_double_upserts_on_mysql() {
    let server = MysqlServer::start().await;
    let mut pipeline = pipeline(&server).await;
    pipeline.produce(200).await;
    let processes = [pipeline.run(), pipeline.run()];
    let mut addresses = Vec::new();
    for process in &processes {
        addresses.push(metric::address(process).await);
    }
    pipeline.shared_by(&[&processes[0], &processes[1]]).await;
    let load = Load::start(&pipeline, 20, Duration::from_millis(20));
    let (mut timeouts, mut victims) = (0, 0);
    for round in 0..10 * ROUNDS {
        let partition = round % PARTITIONS as usize;
        let before = (deadlocks(&pipeline).await, retries(&addresses, "sick_object").await);
        let mut foreign = met(&pipeline, partition).await;
        if round % 2 == 0 {
            let longer = async || retries(&addresses, "sick_object").await;
            eventually_within(PATIENCE, longer, |now| *now > before.1).await;
            timeouts += 1;
        } else {
            let offset = format!(
                "SELECT last_offset FROM kafka_offsets
                 WHERE consumer_group = '{topic}' AND topic = '{topic}' AND partition_id = {partition} FOR UPDATE",
                topic = pipeline.topic
            );
            // Ours goes on: the other transaction was rolled back, or had waited for too long before.
            let went_on = foreign.execute(&*offset).await.is_ok();
            victims += usize::from(went_on && deadlocks(&pipeline).await > before.0);
        }
        foreign.execute("ROLLBACK").await.expect("letting go");
        if timeouts >= ROUNDS && victims >= ROUNDS {
            break;
        }
    }
    load.stop(&mut pipeline).await;
    pipeline.all_once().await;
    let both = format!("{timeouts} lock timeouts, {victims} deadlocks: {}", processes[0].text());
    assert!(timeouts >= ROUNDS && victims >= ROUNDS, "{both}");
    assert!(has_said(&processes, "(error 1205)") && has_said(&processes, "(error 1213)"), "{both}");
    assert!(retries(&addresses, "transient").await > 0.0, "{both}");
    // Nothing was written that was not rolled back with its offset.
    let counts: Vec<i64> =
        pipeline.schema.database.column("SELECT n FROM counts ORDER BY partition_id").await;
    assert_eq!(counts, pipeline.produced_each(), "{both}");
    for process in processes {
        process.terminate();
        assert_eq!(process.wait_exit(PATIENCE).await, 0);
    }
}
