//! What a steady flow asks of the servers: fetch requests and transactions a second must not grow with the records.

use oncesink_test_support::kafka::ApiKey;

use crate::Bound;
use crate::arena::Arena;
use crate::backlog::{COLUMNS, order};

const PARTITIONS: i32 = 4;
const SECONDS: u64 = 5;
/// One for each time that the producer sends.
const LIMIT_FETCHES: f64 = 1000.0;
/// Each of two writers commits once per `batch.interval`.
const LIMIT_TRANSACTIONS: f64 = 25.0;

pub(crate) async fn measure(arena: &Arena) -> Vec<Bound> {
    let (network, mut bounds) = (arena.kafka.network(), Vec::new());
    for a_second in [1_000, 20_000] {
        let topic = arena.kafka.topic("requests", PARTITIONS).await;
        let sink =
            arena.sink(&topic, COLUMNS, "", "").await.with(arena.kafka.bootstrap(), &network.bootstrap());
        let _process = sink.start(&["run"]);
        arena.kafka.fill(&topic, PARTITIONS, 1, order).await;
        sink.has_rows(1).await;
        let (before, begin) = (network.requests("oncesink", ApiKey::Fetch), std::time::Instant::now());
        arena.kafka.produce_steadily(&topic, PARTITIONS, a_second * SECONDS, a_second, order).await;
        let (fetches, seconds) =
            (network.requests("oncesink", ApiKey::Fetch) - before, begin.elapsed().as_secs_f64());
        assert!(fetches > 0, "its fetches are not seen");
        sink.has_rows(1 + a_second * SECONDS).await;
        let transactions: i64 = sink.schema.value("SELECT count(DISTINCT xmin::text) FROM orders").await;
        let what = |of: &str| format!("requests: {of} at {a_second} records a second");
        bounds.push(Bound::at_most(LIMIT_FETCHES, "a second", fetches as f64 / seconds, what("fetches")));
        bounds.push(Bound::at_most(
            LIMIT_TRANSACTIONS,
            "a second",
            transactions as f64 / seconds,
            what("transactions"),
        ));
    }
    bounds
}
