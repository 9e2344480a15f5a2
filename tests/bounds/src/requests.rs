//! At a steady load, the rates of fetch requests and transactions must not grow with the rate of records.

use oncesink_test_support::kafka::ApiKey;

use crate::Bound;
use crate::backlog::{COLUMNS, order};
use crate::testbed::Testbed;

const PARTITIONS: i32 = 4;
const SECONDS: u64 = 5;
/// This allows one fetch for each batch that the producer sends.
const LIMIT_FETCHES: f64 = 1000.0;
/// Each of two writers commits once per `batch.interval`.
const LIMIT_TRANSACTIONS: f64 = 25.0;

pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    let network = testbed.kafka.network();
    let mut bounds = Vec::new();
    for records_per_second in [1_000, 20_000] {
        let topic = testbed.kafka.topic("requests", PARTITIONS).await;
        let sink = testbed
            .sink(&topic, COLUMNS, "", "")
            .await
            .with_replacement(testbed.kafka.bootstrap(), &network.bootstrap());
        let _process = sink.start(&["run"]);
        testbed.kafka.fill(&topic, PARTITIONS, 1, order).await;
        sink.wait_for_rows(1).await;

        let before = network.requests("oncesink", ApiKey::Fetch);
        let started = std::time::Instant::now();
        testbed
            .kafka
            .produce_steadily(&topic, PARTITIONS, records_per_second * SECONDS, records_per_second, order)
            .await;
        let fetches = network.requests("oncesink", ApiKey::Fetch) - before;
        let seconds = started.elapsed().as_secs_f64();
        assert!(fetches > 0, "the proxy saw no fetch requests");

        sink.wait_for_rows(1 + records_per_second * SECONDS).await;
        let transactions: i64 = sink.schema.value("SELECT count(DISTINCT xmin::text) FROM orders").await;
        let what = |quantity: &str| format!("requests: {quantity} at {records_per_second} records a second");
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
