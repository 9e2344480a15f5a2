//! The recovery from Metadata responses that list no brokers, which a rolling upgrade of Kafka can cause.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually;

use crate::Bound;
use crate::backlog::{COLUMNS, order};
use crate::testbed::{TIMEOUT, Testbed};

const CLIENT: &str = "oncesink";
const SINKS: usize = 15;
const PARTITIONS: i32 = 3;
const RECORDS: u64 = 30;
const FAULT_LASTS: Duration = Duration::from_secs(10);
const RECOVERS_WITHIN: Duration = Duration::from_secs(60);

pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    let network = testbed.kafka.network();
    let topic = testbed.kafka.topic("metadata", PARTITIONS).await;
    testbed.kafka.fill(&topic, PARTITIONS, RECORDS, order).await;
    let mut running = Vec::new();
    for number in 0..SINKS {
        let protocol = if number % 3 == 0 { "group.protocol = 'consumer'" } else { "" };
        let sink = testbed.sink(&topic, COLUMNS, "", protocol).await;
        let sink = sink.with_replacement(testbed.kafka.bootstrap(), &network.bootstrap());
        let process = sink.start(&["run"]);
        sink.wait_for_rows(RECORDS).await;
        running.push((sink, process));
    }

    network.hide_brokers(CLIENT, true);
    network.cut(CLIENT);
    tokio::time::sleep(FAULT_LASTS).await;
    network.hide_brokers(CLIENT, false);
    let began = Instant::now();
    testbed.kafka.fill(&topic, PARTITIONS, RECORDS, order).await;
    let mut recovered = 0;
    for (sink, process) in &running {
        let has_recovered = eventually(TIMEOUT, async || {
            let is_complete = sink.schema.count("orders").await as u64 == 2 * RECORDS;
            (is_complete || began.elapsed() >= RECOVERS_WITHIN).then_some(is_complete)
        });
        if has_recovered.await {
            recovered += 1;
        } else {
            eprintln!("{}", process.text());
        }
    }
    let what = format!("metadata: recovered {} s after responses without brokers", began.elapsed().as_secs());
    vec![Bound::at_least(SINKS as f64, "sinks", f64::from(recovered), what)]
}
