//! No row is committed after `pause` has returned, while records keep arriving for two processes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use oncesink_test_support::kafka::Record;

use super::*;
use crate::harness::{on_all, row};

on_all!(
    #[slow_on(mysql, sqlite)]
    no_row_is_committed_after_a_pause_in_three_tries,
    #[ignore = "slow"]
    a_hundred_tries_commit_no_row_after_a_pause
);

const PARTITIONS: i32 = 4;
/// The producer sends this many records to each partition, and then waits for `SEND_INTERVAL`.
const BURST: i64 = 10;
const SEND_INTERVAL: Duration = Duration::from_millis(20);

async fn no_row_is_committed_after_a_pause_in_three_tries<P: TestDatabase>() {
    pause_under_load::<P>(3).await;
}

async fn a_hundred_tries_commit_no_row_after_a_pause<P: TestDatabase>() {
    pause_under_load::<P>(100).await;
}

async fn pause_under_load<P: TestDatabase>(tries: usize) {
    let mut pipeline = TestPipeline::<P>::create("pause_load", PARTITIONS).await;
    // Only one process can write to a SQLite file.
    let processes = Vec::from_iter((0..if P::KIND == "sqlite" { 1 } else { 2 }).map(|_| pipeline.run()));
    let (kafka, topic, is_done) = (pipeline.kafka, pipeline.topic.clone(), Arc::new(AtomicBool::new(false)));
    let done = Arc::clone(&is_done);
    let producer = tokio::task::spawn_blocking(move || {
        let (producer, mut sent) = (kafka.producer(TIMEOUT), 0);
        // The test holds the other reference. If it fails, this thread must end too.
        while !done.load(Ordering::Relaxed) && Arc::strong_count(&done) > 1 {
            let burst = |partition| {
                (sent..sent + BURST).map(move |seq| Record::to(partition).value(row(partition, seq)))
            };
            let records = Vec::from_iter((0..PARTITIONS).flat_map(burst));
            assert!(producer.send(&topic, &records).iter().all(Result::is_ok));
            sent += BURST;
            std::thread::sleep(SEND_INTERVAL);
        }
        sent
    });
    let owners = || pipeline.schema.number("SELECT count(DISTINCT owner) FROM kafka_offsets");
    eventually_within(TIMEOUT, owners, |owners| *owners == processes.len() as i64).await;

    for attempt in 0..tries {
        for partition in 0..PARTITIONS {
            let before = pipeline.stored_offset(partition).await;
            eventually_within(TIMEOUT, || pipeline.stored_offset(partition), |stored| *stored > before).await;
        }
        let target = ["@", "ledger", "@/0 @/1 @/2 @/3"][attempt % 3];
        output(&pipeline, &format!("pause {target} --reason try-{attempt}")).await;
        let rows = pipeline.schema.count(&pipeline.topic).await;
        // A process logs the pause only after it has withdrawn the partition from its writer.
        logged(&Vec::from_iter(&processes), &format!(": try-{attempt}. "), PARTITIONS as usize).await;
        assert_eq!(
            pipeline.schema.count(&pipeline.topic).await,
            rows,
            "rows were committed after pause {attempt}"
        );
        output(&pipeline, &format!("resume {target}")).await;
    }

    is_done.store(true, Ordering::Relaxed);
    pipeline.add_produced(producer.await.unwrap());
    pipeline.wait_for_all_rows().await;
    for process in processes {
        assert!(!process.text().contains("\"level\":\"ERROR\""), "{}", process.text());
        end(process).await;
    }
}
