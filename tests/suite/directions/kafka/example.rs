//! Tests a custom Kafka connector, and runs the conformance kit on it and on the bundled one.

#[path = "../../../../examples/totals.rs"]
#[expect(dead_code, reason = "the tests do not call the example's main function")]
mod totals;

use std::sync::Arc;

use oncesink::kafka::{Kafka, TopicSink};
use oncesink::testing::Kit;
use oncesink::{SinkOutcome, SinkSettings, SinkTask};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::{Servers, topic};

use self::totals::Totals;
use super::KafkaPipeline;

fn order(n: u64) -> String {
    format!(r#"{{"customer":"ada","cents":[{n},100]}}"#)
}

#[tokio::test(flavor = "multi_thread")]
async fn example_writes_the_total_of_each_order() {
    assert!(include_str!("../../../../examples/totals.rs").lines().count() < 80);
    let pipeline = KafkaPipeline::new("k_totals").await;
    pipeline.kafka.produce(&pipeline.input, [1, 2].map(|n| Record::to(0).value(order(n)))).await;

    let mut settings = SinkSettings::of(&pipeline.input, &pipeline.brokers, &[&pipeline.input]);
    settings.until_end = true;
    let (store, options) =
        (Arc::new(Kafka::new(&settings).unwrap()), format!("topic = '{}'", pipeline.output));
    let task =
        SinkTask::new::<_, Totals>(settings, store, Arc::new(move || Ok(toml::from_str(&options).unwrap())));
    let outcomes = oncesink::run(vec![task], tokio::time::sleep(crate::harness::TIMEOUT)).await;
    assert!(matches!(outcomes[..], [(_, SinkOutcome::Reached)]), "{outcomes:?}");

    let all = pipeline.committed_records(&pipeline.output).await;
    assert_eq!(
        Vec::from_iter(all.iter().map(|read| (read.key_text(), read.value_text()))),
        [("ada", "101"), ("ada", "102")]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn example_passes_the_conformance_kit() {
    let (kit, output) = (Kit::kafka().brokers(Servers::shared().await.kafka().bootstrap()), topic("totals"));
    let kit = kit.config(&format!("topic = '{output}'")).output(&output).records(order);
    kit.run::<_, Totals>().await.assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn bundled_sink_passes_the_conformance_kit() {
    use oncesink::testing::Scenario::OneBadRecord;
    let kit = Kit::kafka().brokers(Servers::shared().await.kafka().bootstrap());
    let kit = kit.config("topic = '${topic}.clean'").output("${topic}.clean");
    kit.differs(OneBadRecord, "any bytes are a record").run::<_, TopicSink>().await.assert_all_passed();
}
