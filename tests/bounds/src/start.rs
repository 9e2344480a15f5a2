//! Measures the time to the first rows after a process starts, and after it takes over from a killed one.

use std::time::{SystemTime, UNIX_EPOCH};

use oncesink_test_support::eventually;
use oncesink_test_support::scrape::Http;
use rdkafka::consumer::{BaseConsumer, Consumer};

use crate::Bound;
use crate::backlog::{COLUMNS, order};
use crate::testbed::{Sink, TIMEOUT, Testbed};

const PARTITIONS: i32 = 6;
const LIMIT_START: f64 = 0.5;
const LIMIT_HAND_OVER: f64 = 2.0;
const ROUNDS: usize = 3;

pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    let topic = testbed.kafka.topic("start", PARTITIONS).await;
    let sink = testbed.sink(&topic, COLUMNS, "", "").await;
    let produce_to_each_partition = async || {
        sink.schema.execute("DELETE FROM orders").await;
        testbed.kafka.fill(&topic, PARTITIONS, PARTITIONS as u64, order).await;
    };
    produce_to_each_partition().await;
    sink.wait_for_success(&sink.start(&["run", "--until-end"])).await;

    let client: BaseConsumer = testbed.kafka.client_config().create().expect("a client");
    let members = || {
        client.fetch_group_list(Some(sink.schema.name()), TIMEOUT).expect("the group").groups()[0]
            .members()
            .len()
    };

    let mut start = 0.0_f64;
    let mut hand_over = 0.0_f64;
    for _ in 0..ROUNDS {
        produce_to_each_partition().await;
        let started = now();
        let first = sink.start(&["run"]);
        start = start.max(last_commit_time(&sink).await - started);

        let second = sink.start(&["run"]);
        let http = Http::of(&second).await;
        let has_running_partition = async || {
            http.scrape().await.of("oncesink_partition_state", &[("state", "running")]).next().map(drop)
        };
        eventually(TIMEOUT, has_running_partition).await;
        second.kill9();
        produce_to_each_partition().await;

        // Find the last time at which the group is known to have had both members.
        let mut last_seen_together = now();
        while let (asked_at, 2) = (now(), members()) {
            last_seen_together = asked_at;
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
        hand_over = hand_over.max(last_commit_time(&sink).await - last_seen_together);
        first.terminate();
        sink.wait_for_success(&first).await;
    }

    let what = |from: &str| format!("start: from {from} to a row of each partition, the worst of {ROUNDS}");
    vec![
        Bound::at_most(LIMIT_START, "s", start, what("the start")),
        Bound::at_most(LIMIT_HAND_OVER, "s", hand_over, what("the group's giving up a killed member")),
    ]
}

/// Waits for a row from each partition, and returns the time of the last commit.
async fn last_commit_time(sink: &Sink) -> f64 {
    sink.wait_for_rows(PARTITIONS as u64).await;
    sink.schema
        .value("SELECT extract(epoch FROM max(pg_xact_commit_timestamp(xmin)))::float8 FROM orders")
        .await
}

pub(crate) fn now() -> f64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock after 1970").as_secs_f64()
}
