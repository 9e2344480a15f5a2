//! Tests a custom Kafka connector, and runs the conformance kit on it and on the bundled one.

#[path = "../../../../examples/totals.rs"]
#[expect(dead_code, reason = "its main")]
mod totals;

use std::sync::Arc;

use oncesink::kafka::{Kafka, TopicSink};
use oncesink::testing::Kit;
use oncesink::{SinkOutcome, SinkSettings, SinkTask};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::{Servers, topic};

use self::totals::Totals;
use super::Pipe;

fn order(n: u64) -> String {
    format!(r#"{{"customer":"ada","cents":[{n},100]}}"#)
}

#[tokio::test(flavor = "multi_thread")]
async fn it_reads_maps_and_writes() {
    assert!(include_str!("../../../../examples/totals.rs").lines().count() < 80);
    let pipe = Pipe::new("k_totals").await;
    pipe.kafka.produce(&pipe.input, [1, 2].map(|n| Record::to(0).value(order(n)))).await;
    let settings =
        SinkSettings { until_end: true, ..SinkSettings::of(&pipe.input, &pipe.brokers, &[&pipe.input]) };
    let (store, keys) = (Arc::new(Kafka::new(&settings).unwrap()), format!("topic = '{}'", pipe.output));
    let task =
        SinkTask::new::<_, Totals>(settings, store, Arc::new(move || Ok(toml::from_str(&keys).unwrap())));
    let ended = oncesink::run(vec![task], tokio::time::sleep(crate::harness::TIMEOUT)).await;
    assert!(matches!(ended[..], [(_, SinkOutcome::Reached)]), "{ended:?}");
    let all = pipe.decided(&pipe.output).await;
    assert_eq!(
        Vec::from_iter(all.iter().map(|read| (read.key_text(), read.value_text()))),
        [("ada", "101"), ("ada", "102")]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_kit_passes_it() {
    let (kit, output) = (Kit::kafka().brokers(Servers::shared().await.kafka().bootstrap()), topic("totals"));
    let kit = kit.config(&format!("topic = '{output}'")).output(&output).records(order);
    kit.run::<_, Totals>().await.assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_kit_passes_the_bundled_sink() {
    use oncesink::testing::Scenario::OneBadRecord;
    let kit = Kit::kafka().brokers(Servers::shared().await.kafka().bootstrap());
    let kit = kit.config("topic = '${topic}.clean'").output("${topic}.clean");
    kit.differs(OneBadRecord, "any bytes are a record").run::<_, TopicSink>().await.assert_all_passed();
}
