//! After the stored offsets are lost, `reset` gives one partition after another its position.

use crate::harness::{TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(postgres, mysql)]
    other_partitions_wait_for_their_own_position,
);

/// Removes everything that the internal tables know about the sink, as dropping and creating them does.
async fn lose_offsets<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    for table in ["kafka_offsets", "oncesink_topics", "oncesink_events", "oncesink_completeness"] {
        pipeline.schema.execute(&format!("DELETE FROM {table}")).await;
    }
}

async fn other_partitions_wait_for_their_own_position<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("position", 3).await;
    let topic = pipeline.topic.clone();
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    lose_offsets(&pipeline).await;
    pipeline.produce(5).await;

    // Neither a dry run nor a refused reset records the topic.
    let planned = pipeline.cli("reset ledger @/1 --to 10 --dry-run").await.assert_success();
    assert!(planned.contains(&format!("{topic}/1")), "{planned}");
    pipeline
        .cli("reset ledger @/1 --to 10 --expect 3 --reason lost")
        .await
        .assert_failure(1, "no stored offset");
    assert_eq!(pipeline.schema.count("oncesink_topics").await, 0);

    pipeline.cli("reset ledger @/1 --to 10 --reason lost").await.assert_success();
    let status = pipeline.cli("status").await.out;
    let checked = pipeline.cli("check").await.assert_success();
    assert!(checked.contains("are not read until they have one: 0, 2. "), "{checked}");
    for partition in [0, 2] {
        assert!(status.contains(&format!("{topic}/{partition} --to OFFSET")), "{status}");
    }

    // No other command gives them a position.
    pipeline.cli("resume ledger @/0").await.assert_failure(1, "only a reset gives it a position");
    pipeline
        .cli("skip ledger @/0 --expect 0 --reason test")
        .await
        .assert_failure(1, "only a reset gives it a position");
    for command in ["pause ledger --reason test", "resume ledger", "reset ledger @ --to stored --reason test"]
    {
        pipeline.cli(command).await.assert_success();
    }

    for start in ["start = 'earliest'\ninto_rows = 'accept'", "start = 'latest'"] {
        pipeline.sink_lines = start.to_owned();
        pipeline.cli("run --until-end").await.assert_failure(4, &format!("{topic}/2"));
        assert_eq!(pipeline.count().await, 35);
        assert_eq!(pipeline.schema.count("kafka_offsets").await, 1);
    }

    // A running sink takes up the others as soon as they have their positions.
    let _process = pipeline.run();
    pipeline.cli("reset ledger @/0 @/2 --to 10 --reason lost").await.assert_success();
    pipeline.wait_for_all_rows().await;
    let checked = pipeline.cli("check").await.assert_success();
    assert!(!checked.contains("no stored offset"), "{checked}");
}
