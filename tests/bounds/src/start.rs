//! How long a record waits for a process that starts, and for one that takes over from a killed one.

use std::time::{SystemTime, UNIX_EPOCH};

use oncesink_test_support::eventually;
use oncesink_test_support::scrape::Http;
use rdkafka::consumer::{BaseConsumer, Consumer};

use crate::Bound;
use crate::arena::{Arena, PATIENCE, Sink};
use crate::backlog::{COLUMNS, order};

const PARTITIONS: i32 = 6;
const LIMIT_START: f64 = 0.5;
const LIMIT_HAND_OVER: f64 = 2.0;
const ROUNDS: usize = 3;

pub(crate) async fn measure(arena: &Arena) -> Vec<Bound> {
    let topic = arena.kafka.topic("start", PARTITIONS).await;
    let sink = arena.sink(&topic, COLUMNS, "", "").await;
    let one_each = async || {
        sink.schema.execute("DELETE FROM orders").await;
        arena.kafka.fill(&topic, PARTITIONS, PARTITIONS as u64, order).await;
    };
    one_each().await;
    sink.finish(&sink.start(&["run", "--until-end"])).await;
    let client: BaseConsumer = arena.kafka.client_config().create().expect("a client");
    let members = || {
        client.fetch_group_list(Some(sink.schema.name()), PATIENCE).expect("the group").groups()[0]
            .members()
            .len()
    };
    let (mut start, mut hand_over) = (0.0_f64, 0.0_f64);
    for _ in 0..ROUNDS {
        one_each().await;
        let (begin, first) = (now(), sink.start(&["run"]));
        start = start.max(written_at(&sink).await - begin);

        let second = sink.start(&["run"]);
        let http = Http::of(&second).await;
        let has_some = async || {
            http.scrape().await.of("oncesink_partition_state", &[("state", "running")]).next().map(drop)
        };
        eventually(PATIENCE, has_some).await;
        second.kill9();
        one_each().await;
        // The last moment at which the group is known to have had both.
        let mut word = now();
        while let (asked, 2) = (now(), members()) {
            word = asked;
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
        hand_over = hand_over.max(written_at(&sink).await - word);
        first.terminate();
        sink.finish(&first).await;
    }
    let what = |from: &str| format!("start: from {from} to a row of each partition, the worst of {ROUNDS}");
    vec![
        Bound::at_most(LIMIT_START, "s", start, what("the start")),
        Bound::at_most(LIMIT_HAND_OVER, "s", hand_over, what("the group's giving up a killed member")),
    ]
}

/// When the last partition's row was committed.
async fn written_at(sink: &Sink) -> f64 {
    sink.has_rows(PARTITIONS as u64).await;
    sink.schema
        .value("SELECT extract(epoch FROM max(pg_xact_commit_timestamp(xmin)))::float8 FROM orders")
        .await
}

pub(crate) fn now() -> f64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock after 1970").as_secs_f64()
}
