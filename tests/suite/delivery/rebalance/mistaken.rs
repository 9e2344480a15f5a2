//! A group forgets its only member, and mistakes it for a duplicate when it rejoins. The member must recover.

use oncesink_test_support::postgres::Schema;

use crate::harness::{MockPipeline, PATIENCE};

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_was_fenced_by_what_it_had_sent_before_joins_again() {
    let mut mocked = MockPipeline::<Schema>::new("mistaken", 0).await;
    mocked.kafka_lines = "group.instance.id = \"one\"";
    mocked.produce(0..100);
    let process = mocked.launch(&["run"]).start();
    mocked.rows_reach(100).await;
    mocked.cluster.mistakes_a_member().expect("the group's mistake");
    process.wait_for_line(|line| line.text.contains("creating a new client"), PATIENCE).await;
    mocked.produce(100..150);
    mocked.rows_reach(150).await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
}
