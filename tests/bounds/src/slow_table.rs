//! The length of the transactions on a table that takes 8 ms for each row.

use oncesink_test_support::scrape::Http;

use crate::Bound;
use crate::backlog::{COLUMNS, order};
use crate::testbed::Testbed;

const PARTITIONS: i32 = 2;
/// One transaction with the records of a partition would exceed the default timeout.
const BACKLOG: u64 = 8_000;
const SINGLE_RECORDS: u64 = 20;
const LIMIT_SECONDS: f64 = 3.0;

const SLOW_TRIGGER: &str = "
    CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN PERFORM pg_sleep(0.008); NEW.began = now(); RETURN NEW; END $$;
    CREATE TRIGGER slow BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION slow()";
const LONGEST: &str =
    "SELECT extract(epoch FROM max(pg_xact_commit_timestamp(xmin) - began))::float8 FROM orders";

/// Writes a backlog at the start, then single records, and then another backlog.
pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    let topic = testbed.kafka.topic("slow_table", PARTITIONS).await;
    let sink = testbed.sink(&topic, &format!("{COLUMNS}, began timestamptz"), "", "").await;
    sink.schema.execute(SLOW_TRIGGER).await;
    testbed.kafka.fill(&topic, PARTITIONS, BACKLOG, order).await;
    let process = sink.start(&["run"]);
    sink.wait_for_rows(BACKLOG).await;
    testbed.kafka.produce_steadily(&topic, PARTITIONS, SINGLE_RECORDS, 4, order).await;
    testbed.kafka.fill(&topic, PARTITIONS, BACKLOG, order).await;
    sink.wait_for_rows(2 * BACKLOG + SINGLE_RECORDS).await;
    let timeouts =
        Http::of(&process).await.scrape().await.sum("oncesink_retries_total", &[("class", "timeout")]);
    vec![
        Bound::at_most(
            LIMIT_SECONDS,
            "s",
            sink.schema.value(LONGEST).await,
            "slow table: longest transaction",
        ),
        Bound::at_most(0.0, "times", timeouts, "slow table: timeouts"),
    ]
}
