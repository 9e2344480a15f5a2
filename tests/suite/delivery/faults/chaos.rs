//! Combines faults in a seeded random order. The guarantees are the same as for each fault alone.

use std::collections::BTreeSet;
use std::time::Duration;

use oncesink::TopicPartition;
use oncesink::postgres::Postgres;
use oncesink::sqlx::Row;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::commit::behind_proxy;
use crate::harness::{TIMEOUT, TestPipeline, postgres_config};

const PARTITIONS: i32 = 3;
const ROUNDS: u64 = 12;
/// The offsets of the records that the table rejects in every partition.
const BAD_OFFSETS: [i64; 4] = [0, 37, 38, 411];
const SEED_VARIABLE: &str = "ONCESINK_TEST_SEED";

/// A small random number generator. The same seed gives the same faults on every machine.
struct Rng(u64);

impl Rng {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }

    fn choose<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize].clone()
    }
}

/// Acts as the operator, and skips the record at which each stopped partition stands. Returns the partitions
/// and offsets of the skipped records.
async fn skip_bad_records(pipeline: &TestPipeline, store: &Postgres) -> Vec<(i32, i64)> {
    let stopped = "SELECT partition_id, last_offset FROM kafka_offsets WHERE state = 'stopped'";
    let mut skipped = Vec::new();
    for row in pipeline.schema.rows(stopped).await {
        let (partition, offset): (i32, i64) = (row.get(0), row.get(1));
        let topic_partition = TopicPartition::new(pipeline.topic.as_str(), partition);
        if store.skip(&topic_partition, offset, "chaos").await.is_ok() {
            skipped.push((partition, offset));
        }
    }
    skipped
}

async fn inject_random_fault(rng: &mut Rng, pipeline: &TestPipeline, proxy: &Proxy, process: &mut Process) {
    let cut = rng.choose(&[Action::CutBefore, Action::CutAfter]);
    let statement =
        rng.choose(&["BEGIN", "SET last_offset", "may_defer", "pg_catalog.pg_attribute", "FOR UPDATE OF o"]);

    match rng.below(9) {
        0 | 1 => proxy.arm(Point::CommitOf(pipeline.write_statement_text()), cut),
        2 => proxy.arm(Point::Commit, cut),
        3 => proxy.arm(Point::Statement(statement.into()), cut),
        4 => proxy.cut_sessions(),
        5 => {
            let terminate_sessions = format!(
                "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE application_name = 'oncesink {}'",
                pipeline.topic
            );
            let _: i64 = pipeline.schema.value(&terminate_sessions).await;
        }
        6 => {
            proxy.refuse();
            tokio::time::sleep(Duration::from_millis(50 + rng.below(200))).await;
            proxy.pass();
        }
        7 => {
            process.freeze();
            tokio::time::sleep(Duration::from_millis(50 + rng.below(200))).await;
            process.thaw();
        }
        _ => {
            process.kill9();
            *process = pipeline.run();
        }
    }
}

/// In the end, the operator must have skipped exactly the bad records, and every other record must be in the
/// table once.
#[tokio::test(flavor = "multi_thread")]
async fn random_faults_neither_lose_nor_duplicate_records() {
    let seed = std::env::var(SEED_VARIABLE).ok().and_then(|seed| seed.parse().ok()).unwrap_or(20_261_130);
    let mut rng = Rng(seed);
    let (mut pipeline, proxy) = behind_proxy::<Schema>("chaos", PARTITIONS).await;
    pipeline.kafka_lines = "\"session.timeout.ms\" = 6000".into();
    pipeline.sink_lines = "batch = { rows = 50 }".into();
    let list = BAD_OFFSETS.map(|seq| seq.to_string()).join(", ");
    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq NOT IN ({list}))", pipeline.topic))
        .await;
    let store = Postgres::new(postgres_config(pipeline.schema.url()), &pipeline.topic).expect("a store");

    let mut skipped = BTreeSet::new();
    let mut process = pipeline.run();
    for _ in 0..ROUNDS {
        pipeline.produce(40).await;
        inject_random_fault(&mut rng, &pipeline, &proxy, &mut process).await;
        skipped.extend(skip_bad_records(&pipeline, &store).await);
        tokio::time::sleep(Duration::from_millis(rng.below(150))).await;
    }

    proxy.disarm();
    let expected: BTreeSet<(i32, i64)> =
        (0..PARTITIONS).flat_map(|partition| BAD_OFFSETS.map(|offset| (partition, offset))).collect();
    let sum = "SELECT sum(last_offset)::bigint FROM kafka_offsets";
    let began = std::time::Instant::now();
    while pipeline.schema.value::<Option<i64>>(sum).await.unwrap_or(0) < pipeline.expected_rows() {
        skipped.extend(skip_bad_records(&pipeline, &store).await);
        assert!(began.elapsed() < TIMEOUT, "seed {seed}, skipped {skipped:?}: {}", process.text());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }

    assert_eq!(skipped, expected, "seed {seed}: {}", process.text());
    let rows = format!("SELECT count(*), count(DISTINCT (partition_id, seq)) FROM \"{}\"", pipeline.topic);
    let rows = &pipeline.schema.rows(&rows).await[0];
    let expected_rows = pipeline.expected_rows() - expected.len() as i64;
    assert_eq!((rows.get::<i64, _>(0), rows.get::<i64, _>(1)), (expected_rows, expected_rows), "seed {seed}");
}
