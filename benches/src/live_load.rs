//! The CPU time that a modest live stream costs Postgres, with and without an open snapshot.
//!
//! The baseline is the earlier build if one is given, and otherwise this build without pacing.

use std::path::Path;
use std::time::Instant;

use oncesink::sqlx::{Connection, Executor};
use oncesink_test_support::eventually;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::postgres::PostgresServer;

use crate::data::FLAT;
use crate::report::Figure;
use crate::{cost, process};

pub(crate) const NAME: &str = "live_load";
const RECORDS_PER_SECOND: u64 = 1000;
const PARTITIONS: i32 = 12;
const MEASURED_SECONDS: u64 = 10;
const ROUNDS: usize = 3;
const SNAPSHOT_SECONDS: u64 = 120;

struct Load {
    postgres_cores: f64,
    description: String,
}

pub(crate) async fn measure(kafka: &Kafka, postgres: &PostgresServer, base: Option<&Path>) -> Vec<Figure> {
    eprintln!("{NAME}: this takes six minutes ...");
    let built = process::built();
    let baseline = run(kafka, postgres, base.unwrap_or(&built), "batch.linger = '5 ms'").await;
    let paced = run(kafka, postgres, &built, "").await;
    let figures = [(NAME, "<= 0.25"), ("live_load_snapshot", "<= 0.1")].into_iter().zip(paced).zip(baseline);
    figures
        .map(|(((name, target), paced), baseline)| Figure {
            name,
            against: "the CPU time of Postgres without pacing",
            ratios: vec![paced.postgres_cores / baseline.postgres_cores],
            target,
            base: false,
            note: format!("paced: {}\nbaseline: {}", paced.description, baseline.description),
        })
        .collect()
}

/// Returns the load before a snapshot is taken, and after it has been open for two minutes.
async fn run(kafka: &Kafka, postgres: &PostgresServer, binary: &Path, options: &str) -> [Load; 2] {
    let (topic, schema) = (kafka.topic(NAME, PARTITIONS).await, postgres.schema(NAME).await);
    schema.execute(&format!("CREATE TABLE orders (sent float8, {})", FLAT.columns)).await;
    let config = format!(
        "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.orders]\ntopics = [{topic:?}]\n\
         group = {topic:?}\ntarget = {{ kind = 'postgres', url = {:?} }}\ntable.table = 'orders'\n{options}\n",
        kafka.bootstrap(),
        schema.url()
    );
    process::run(binary, &config, &["migrate"]).await;
    let sink = process::start_build(binary, &config).await;

    let stream = async |seconds: u64| {
        schema.execute("TRUNCATE orders").await;
        let cpu = || [postgres.pid(), sink.pid()].map(cost::cpu_with_children);
        let (before, began, records) = (cpu(), Instant::now(), seconds * RECORDS_PER_SECOND);
        let record = |n| format!("{{\"sent\":{:.6},{}", cost::now(), &(FLAT.record)(n)[1..]);
        kafka.produce_steadily(&topic, PARTITIONS, records, RECORDS_PER_SECOND, record).await;
        let (after, seconds) = (cpu(), began.elapsed().as_secs_f64());
        let [postgres_cores, sink_cores] = [0, 1].map(|nth| (after[nth] - before[nth]) / seconds);

        eventually(process::TIMEOUT, async || (schema.count("orders").await as u64 == records).then_some(()))
            .await;
        let latency = "SELECT unnest(percentile_cont(ARRAY[0.5, 0.99]) WITHIN GROUP (
            ORDER BY 1000 * (extract(epoch FROM pg_xact_commit_timestamp(xmin))::float8 - sent))) FROM orders";
        let latency: Vec<f64> = schema.column(latency).await;
        let transactions: i64 = schema.value("SELECT count(DISTINCT xmin::text) FROM orders").await;
        let description = format!(
            "Postgres {postgres_cores:.3} cores, sink {sink_cores:.3}; {:.0} transactions per second; \
             latency {latency:.0?} ms (p50, p99)",
            transactions as f64 / seconds
        );
        Load { postgres_cores, description }
    };

    let median_round = async || {
        let mut loads = Vec::new();
        for _ in 0..ROUNDS {
            loads.push(stream(MEASURED_SECONDS).await);
        }
        loads.sort_by(|one, other| one.postgres_cores.total_cmp(&other.postgres_cores));
        loads.swap_remove(ROUNDS / 2)
    };

    // The first records warm up the broker and the connections.
    stream(5).await;
    let ordinary = median_round().await;

    let mut backup = schema.connection().await;
    backup.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await.expect("a snapshot");
    stream(SNAPSHOT_SECONDS).await;
    let during_backup = median_round().await;
    backup.close().await.expect("the end of the snapshot");
    [ordinary, during_backup]
}
