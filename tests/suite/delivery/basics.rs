//! Tests delivery without any faults: each record is written once, and a clean shutdown is recorded.

use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    records_of_several_partitions_arrive_once,
    #[slow_on(mysql)]
    clean_shutdown_is_recorded_and_next_owner_continues
);

async fn records_of_several_partitions_arrive_once<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("basics", 3).await;
    pipeline.produce(5_000).await;

    pipeline.run_until_end().await;

    pipeline.assert_exactly_once().await;
    for partition in 0..3 {
        assert_eq!(pipeline.stored_offset(partition).await, 5_000);
    }
}

async fn clean_shutdown_is_recorded_and_next_owner_continues<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("stop", 2).await;
    for _ in 0..2 {
        pipeline.produce(10).await;
        let process = pipeline.run();
        pipeline.wait_for_all_rows().await;
        assert_eq!(pipeline.schema.texts("SELECT state FROM kafka_offsets").await, ["running", "running"]);

        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
        let states = "SELECT concat(state, coalesce(state_reason, '')) FROM kafka_offsets";
        assert_eq!(pipeline.schema.texts(states).await, ["ended", "ended"], "{}", process.text());
    }
}
