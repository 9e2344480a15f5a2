//! A stalled broker does not crash the process, however its threads are scheduled.

use std::process::Command;

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::{ApiKey, Network};
use tokio::task::JoinSet;

use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ten_processes_survive_a_stall_while_their_threads_are_paused() {
    let folder = tempfile::tempdir().unwrap();
    let library = folder.path().join("pause.so");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/suite/operations/stalled_broker.c");
    let compiled = Command::new("cc").args(["-shared", "-fPIC", source, "-o"]).arg(&library).status();
    assert!(compiled.unwrap().success());

    let mut trials = JoinSet::new();
    for _ in 0..10 {
        let mut pipeline = TestPipeline::new("stalled_broker", 1).await;
        pipeline.library = Some(library.clone());
        trials.spawn(survives(pipeline));
    }

    assert_eq!(trials.join_all().await, [true; 10]);
}

async fn survives(mut pipeline: TestPipeline) -> bool {
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    // The leaders must be missing from the client's cache. With the default, that is so only right after a
    // stall.
    pipeline.kafka_lines = "metadata.max.age.ms = 500".to_owned();
    pipeline.produce(1).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let marker = process.folder().join("pause");
    std::fs::write(&marker, "").unwrap();
    network.silence("oncesink");
    let has_noticed = || process.text().contains("Kafka does not answer");
    eventually(TIMEOUT, async || (has_noticed() || !process.is_running()).then_some(())).await;

    let requests = || network.requests("oncesink", ApiKey::ListOffsets);
    let enough = requests() + 12;
    network.pass("oncesink");
    eventually(3 * TIMEOUT, async || (requests() >= enough || !process.is_running()).then_some(())).await;
    std::fs::remove_file(&marker).unwrap();

    if process.is_running() {
        pipeline.produce(1).await;
        pipeline.wait_for_all_rows().await;
    }
    process.is_running()
}
