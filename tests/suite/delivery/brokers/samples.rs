//! Tests the sample of records that a sink reads and checks when it starts.

use oncesink_test_support::kafka::{ApiKey, Record};

use super::{CLIENT, RUN, behind_proxy, run_successfully, run_to_exit};
use crate::harness::{TIMEOUT, TestPipeline};

const SKIPPED: &str = "the check of the first records was skipped";

async fn sampling_pipeline(partitions: i32) -> TestPipeline {
    let mut pipeline = TestPipeline::new("samples", partitions).await;
    pipeline.sink_lines = "on_bad_record = 'dead-letter'".to_owned();
    pipeline
}

/// The sample has 20 records from each of the 8 partitions.
#[tokio::test(flavor = "multi_thread")]
async fn every_partition_is_sampled_despite_the_backlog_of_the_others() {
    let pipeline = sampling_pipeline(8).await;
    pipeline.kafka.fill(&pipeline.topic, 8, 20_000, |n| format!("not JSON {n:3000}")).await;

    let (code, text) = run_to_exit(pipeline.command(RUN)).await;
    assert!(code == 3 && text.contains("the first 160 records"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_joins_its_group_while_no_fetch_is_answered() {
    let mut pipeline = sampling_pipeline(1).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    pipeline.produce(5).await;

    let network = behind_proxy(&mut pipeline);
    // These are the fetches of the sample, of its retry, of the consumer and of the lookup of the lag.
    let _held = [(); 4].map(|()| network.hold(CLIENT, ApiKey::Fetch));

    let process = pipeline.run();
    let warning = process.wait_for_line(|line| line.text.contains(SKIPPED), TIMEOUT).await;
    assert!(warning.text.contains("WARN"), "{warning:?}");
    assert!(network.requests(CLIENT, ApiKey::Heartbeat) > 2, "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_short_restart_still_warns_about_its_sample() {
    let mut pipeline = sampling_pipeline(1).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    pipeline.kafka.produce(&pipeline.topic, (0..30).map(|_| Record::to(0).value("not JSON"))).await;

    let text = run_successfully(pipeline.command(RUN)).await;
    assert!(text.contains("all of its next 20 records are bad") && !text.contains(SKIPPED), "{text}");
}
