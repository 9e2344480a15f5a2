//! Tests cluster IDs that are absent or unusual, or that a released version stored with extra bytes.

use super::{CLIENT, RUN, behind_proxy, copy_command, output_topic, run_successfully, run_to_exit};
use crate::harness::{TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    an_id_that_was_stored_with_extra_bytes_is_accepted_and_corrected
);

async fn stored_id(pipeline: &TestPipeline<impl TestDatabase>) -> String {
    pipeline.schema.texts("SELECT coalesce(cluster_id, 'NULL') FROM kafka_offsets").await.concat()
}

/// Runs `reset --to stored`, with which an operator confirms that the stored offsets are still valid.
async fn keep_offsets(pipeline: &TestPipeline<impl TestDatabase>) {
    run_successfully(pipeline.command(&["reset", &pipeline.topic, "--to", "stored", "--reason", "test"]))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_sink_works_with_any_cluster_id_and_without_one() {
    for (reported, stored) in [(None, "NULL"), (Some(""), "NULL"), (Some("Zürich's 1"), "Zürich's 1")] {
        let mut pipeline = TestPipeline::new("cluster_id", 1).await;
        let network = behind_proxy(&mut pipeline);
        network.replace_cluster_id(CLIENT, &pipeline.kafka.cluster_id().await, reported);
        let text = run_successfully(pipeline.command(&["check"])).await;
        assert!(text.contains("1 broker") && text.contains("no cluster ID") == (stored == "NULL"), "{text}");

        for _ in 0..2 {
            pipeline.produce(5).await;
            pipeline.run_until_end().await;
        }
        pipeline.assert_exactly_once().await;
        run_successfully(pipeline.command(&["verify"])).await;
        assert_eq!(stored_id(&pipeline).await, stored);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_began_without_a_cluster_id_continues_with_one() {
    let mut pipeline = TestPipeline::new("cluster_id", 1).await;
    let network = behind_proxy(&mut pipeline);
    let real_id = pipeline.kafka.cluster_id().await;
    let output = output_topic(&pipeline);
    pipeline.kafka.create_topic(&output, 1, &[]).await;

    for reported in [None, Some(&*real_id)] {
        network.replace_cluster_id(CLIENT, &real_id, reported);
        pipeline.produce(5).await;
        run_successfully(copy_command(&pipeline, RUN)).await;
    }

    pipeline.kafka.wait_decided(&output).await;
    assert_eq!(pipeline.kafka.read_committed(&output).await.len(), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_waits_for_an_operator_when_the_cluster_id_has_disappeared() {
    let mut pipeline = TestPipeline::new("cluster_id", 1).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    let network = behind_proxy(&mut pipeline);
    network.replace_cluster_id(CLIENT, &pipeline.kafka.cluster_id().await, None);
    pipeline.produce(5).await;

    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("cluster unknown"), TIMEOUT).await;
    assert_eq!(pipeline.stored_offset(0).await, 5);

    keep_offsets(&pipeline).await;
    pipeline.wait_for_all_rows().await;
}

async fn an_id_that_was_stored_with_extra_bytes_is_accepted_and_corrected<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("cluster_id", 1).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;

    let real_id = stored_id(&pipeline).await;
    let controller = 1_611_705_428_i32.to_be_bytes();
    let extra = String::from_utf8_lossy(&controller);
    let store_with_extra_bytes =
        |id: &str| format!("UPDATE kafka_offsets SET cluster_id = '{id}{extra}\u{1}'");

    pipeline.schema.execute(&store_with_extra_bytes(&real_id)).await;
    run_successfully(pipeline.command(&["verify"])).await;
    keep_offsets(&pipeline).await;
    pipeline.schema.execute(&store_with_extra_bytes(&real_id)).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
    assert_eq!(stored_id(&pipeline).await, real_id);

    pipeline.schema.execute(&store_with_extra_bytes("another")).await;
    pipeline.produce(5).await;
    let (code, text) = run_to_exit(pipeline.command(RUN)).await;
    assert!(code == 4 && text.contains("cluster differs"), "{text}");
}
