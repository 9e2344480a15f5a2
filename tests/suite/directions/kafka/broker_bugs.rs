//! Brokers that split a transaction (KAFKA-21349) or forget its markers (KAFKA-20734).

use std::collections::BTreeSet;

use oncesink_test_support::kafka::{ApiKey, KafkaCluster, KafkaOptions, Marker, Record};
use oncesink_test_support::process::Process;

use super::{CLASSIC, KafkaPipeline, stop, wait_for_log};

/// The partitions that receive a marker before the coordinator has decided.
#[derive(Clone, Copy, Debug)]
enum MarkerTarget {
    AllRecords,
    OneOutputPartition,
    Offsets,
}

async fn pipeline_on(cluster: &KafkaCluster) -> KafkaPipeline {
    // With one writer and a long linger, the records of a round share a transaction.
    let sink_lines = "writers = 1\nbatch.linger = '500ms'";
    KafkaPipeline {
        kafka_lines: CLASSIC.to_owned(),
        sink_lines,
        ..KafkaPipeline::behind_proxy(cluster, "k_bugs").await
    }
}

/// Holds the commit of the records that `produce` writes, and writes the markers. After an abort marker the
/// commit passes. After a commit marker the process is killed, and the rest is aborted.
async fn split(
    cluster: &KafkaCluster,
    pipeline: &mut KafkaPipeline,
    (marker, place): (Marker, MarkerTarget),
    produce: impl AsyncFnOnce(&mut KafkaPipeline),
) -> Process {
    let (broker, client) = (&cluster.brokers()[0], pipeline.input.clone());
    let mut process = pipeline.run(&client);
    // A slow first transaction would make the writer divide the next batch, so a second one follows it.
    for records in [1, 9] {
        pipeline.produce(records).await;
        pipeline.assert_copied_once().await;
    }

    let first = cluster.network().hold(&client, ApiKey::Produce);
    produce(pipeline).await;
    first.wait_until_caught().await;
    let commit = cluster.network().hold(&client, ApiKey::EndTxn);
    first.release();
    commit.wait_until_caught().await;

    let mut open = broker.open_transactions(&pipeline.output);
    match place {
        MarkerTarget::AllRecords => {}
        MarkerTarget::OneOutputPartition => {
            assert!(open.len() > 1, "{open:?}");
            open.truncate(1);
        }
        MarkerTarget::Offsets => {
            let producer = open[0].producer;
            open = broker.open_transactions("__consumer_offsets");
            open.retain(|open| open.producer == producer);
        }
    }
    assert!(!open.is_empty());
    open.iter().for_each(|open| broker.write_marker(open, marker));

    if marker == Marker::Commit {
        process.kill9();
        process = pipeline.run(&client);
    }
    // The client sends the commit again, as it does after a change of the coordinator.
    commit.discard();
    process
}

async fn assert_split_is_repaired(
    cluster: &KafkaCluster,
    how: (Marker, MarkerTarget),
    warning: &'static str,
) {
    let mut pipeline = pipeline_on(cluster).await;
    let process = split(cluster, &mut pipeline, how, async |pipeline| pipeline.produce(10).await).await;
    wait_for_log(&process, warning).await;
    pipeline.produce(10).await;
    pipeline.assert_copied_once().await;
}

async fn assert_split_pauses_partition(cluster: &KafkaCluster) {
    const MISSING: &str = "are missing from some output partitions";

    let mut pipeline = pipeline_on(cluster).await;
    let many_keys = async |pipeline: &mut KafkaPipeline| {
        let records = (10..40).map(|number| Record::to(0).key(format!("k{number}")).value("x"));
        pipeline.kafka.produce(&pipeline.input, records).await;
    };

    let process =
        split(cluster, &mut pipeline, (Marker::Abort, MarkerTarget::OneOutputPartition), many_keys).await;
    wait_for_log(&process, MISSING).await;

    // If the broker is slow, the writer divides the batch, and the transaction has only its first records.
    let range_until = |last: i64| format!("the copies of offsets 10 to {last} {MISSING}");
    let last = (10..40).find(|last| process.text().contains(&range_until(*last)));
    let last = last.unwrap_or_else(|| panic!("{}", process.text()));
    let reset = format!("reset {}/0 --to 10 --expect {} --write-again --reason", pipeline.input, last + 1);
    assert!(process.text().contains(&reset), "{}", process.text());
    stop(process).await;

    let keys = async || {
        let copies = pipeline
            .committed_records(&pipeline.output)
            .await
            .into_iter()
            .filter(|copy| copy.value_text() == "x");
        BTreeSet::from_iter(copies.map(|copy| copy.key)).len()
    };
    assert!(keys().await < usize::try_from(last - 9).unwrap());

    let restarted = pipeline.run("again");
    wait_for_log(&restarted, MISSING).await;
    assert!(restarted.text().contains(&range_until(last)), "{}", restarted.text());
    stop(restarted).await;

    pipeline.assert_command_output(&format!("{reset} repair"), 0, "to 10").await;
    pipeline.assert_command_output("run --until-end", 0, "").await;
    assert_eq!(keys().await, 30);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_split_transaction_is_repaired_or_pauses_its_partition() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    tokio::join!(
        assert_split_is_repaired(
            &cluster,
            (Marker::Abort, MarkerTarget::AllRecords),
            "so they are copied again"
        ),
        assert_split_is_repaired(
            &cluster,
            (Marker::Commit, MarkerTarget::Offsets),
            "so they are copied again"
        ),
        assert_split_is_repaired(
            &cluster,
            (Marker::Abort, MarkerTarget::Offsets),
            "aborted the offset of committed records"
        ),
        assert_split_pauses_partition(&cluster),
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ten_kills_of_the_only_broker_during_transactions() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let mut pipelines = [
        KafkaPipeline::behind_proxy(&cluster, "k_kills").await,
        KafkaPipeline::behind_proxy(&cluster, "k_kills").await,
    ];
    let processes = pipelines.each_ref().map(|pipeline| pipeline.run(&pipeline.input));

    for _ in 0..10 {
        let mut held = Vec::new();
        for pipeline in &mut pipelines {
            pipeline.produce(10).await;
            pipeline.assert_copied_once().await;
        }

        // The first sink is stopped before its commit, and the second before it sends its offsets.
        for (pipeline, request) in pipelines.iter_mut().zip([ApiKey::EndTxn, ApiKey::AddOffsetsToTxn]) {
            let fault = cluster.network().hold(&pipeline.input, request);
            pipeline.produce(10).await;
            fault.wait_until_caught().await;
            held.push(fault);
        }
        crate::harness::restart_during_transactions(&cluster, &held).await;
    }

    for (pipeline, process) in pipelines.iter_mut().zip(&processes) {
        pipeline.produce(10).await;
        pipeline.assert_copied_once().await;
        let sweeps = process.text().matches("is aborted once").count();
        println!("{}: {sweeps} transactions were aborted to remove leftover records", pipeline.input);
    }
}
