//! Brokers that split a transaction (KAFKA-21349) or forget its markers (KAFKA-20734).

use std::collections::BTreeSet;

use oncesink_test_support::kafka::{ApiKey, KafkaCluster, KafkaOptions, Marker, Record};
use oncesink_test_support::process::Process;

use super::{CLASSIC, Pipe, end, says};

/// The partitions that receive a marker before the coordinator has decided.
#[derive(Clone, Copy, Debug)]
enum Where {
    AllRecords,
    OneOutputPartition,
    Offsets,
}

async fn pipe_on(cluster: &KafkaCluster) -> Pipe {
    // With one writer and some patience, the records of a round share a transaction.
    let sink_lines = "writers = 1\nbatch.linger = '500ms'";
    Pipe { kafka_lines: CLASSIC.to_owned(), sink_lines, ..Pipe::across(cluster, "k_bugs").await }
}

/// Holds the commit of the records that `produce` writes, and writes the markers. After an abort marker the
/// commit passes. After a commit marker the process is killed, and the rest is aborted.
async fn split(
    cluster: &KafkaCluster,
    pipe: &mut Pipe,
    (marker, place): (Marker, Where),
    produce: impl AsyncFnOnce(&mut Pipe),
) -> Process {
    let (broker, client) = (&cluster.brokers()[0], pipe.input.clone());
    let mut process = pipe.run(&client);
    // A slow first transaction would make the writer divide the next batch, so a second one follows it.
    for records in [1, 9] {
        pipe.produce(records).await;
        pipe.all_once().await;
    }

    let first = cluster.network().hold(&client, ApiKey::Produce);
    produce(pipe).await;
    first.wait_until_caught().await;
    let commit = cluster.network().hold(&client, ApiKey::EndTxn);
    first.release();
    commit.wait_until_caught().await;
    let mut open = broker.open_transactions(&pipe.output);
    match place {
        Where::AllRecords => {}
        Where::OneOutputPartition => {
            assert!(open.len() > 1, "{open:?}");
            open.truncate(1);
        }
        Where::Offsets => {
            let producer = open[0].producer;
            open = broker.open_transactions("__consumer_offsets");
            open.retain(|open| open.producer == producer);
        }
    }
    assert!(!open.is_empty());
    open.iter().for_each(|open| broker.write_marker(open, marker));
    if marker == Marker::Commit {
        process.kill9();
        process = pipe.run(&client);
    }
    // The client sends the commit again, as it does after a change of the coordinator.
    commit.discard();
    process
}

async fn repaired(cluster: &KafkaCluster, how: (Marker, Where), warning: &'static str) {
    let mut pipe = pipe_on(cluster).await;
    let process = split(cluster, &mut pipe, how, async |pipe| pipe.produce(10).await).await;
    says(&process, warning).await;
    pipe.produce(10).await;
    pipe.all_once().await;
}

async fn paused(cluster: &KafkaCluster) {
    let mut pipe = pipe_on(cluster).await;
    let many_keys = async |pipe: &mut Pipe| {
        let records = (10..40).map(|number| Record::to(0).key(format!("k{number}")).value("x"));
        pipe.kafka.produce(&pipe.input, records).await;
    };
    let process = split(cluster, &mut pipe, (Marker::Abort, Where::OneOutputPartition), many_keys).await;
    let range = "the copies of offsets 10 to 39 are missing from some output partitions";
    says(&process, range).await;
    let reset = format!("reset {}/0 --to 10 --expect 40 --write-again --reason", pipe.input);
    assert!(process.text().contains(&reset), "{}", process.text());
    end(process).await;
    let keys = async || {
        let copies = pipe.decided(&pipe.output).await.into_iter().filter(|copy| copy.value_text() == "x");
        BTreeSet::from_iter(copies.map(|copy| copy.key)).len()
    };
    assert!(keys().await < 30);

    let restarted = pipe.run("again");
    says(&restarted, range).await;
    end(restarted).await;
    pipe.expect(&format!("{reset} repair"), 0, "to 10").await;
    pipe.expect("run --until-end", 0, "").await;
    assert_eq!(keys().await, 30);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_split_transaction_is_repaired_or_pauses_its_partition() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    tokio::join!(
        repaired(&cluster, (Marker::Abort, Where::AllRecords), "so they are copied again"),
        repaired(&cluster, (Marker::Commit, Where::Offsets), "so they are copied again"),
        repaired(&cluster, (Marker::Abort, Where::Offsets), "aborted the offset of committed records"),
        paused(&cluster),
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ten_kills_of_the_only_broker_during_transactions() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let mut pipes = [Pipe::across(&cluster, "k_kills").await, Pipe::across(&cluster, "k_kills").await];
    let processes = pipes.each_ref().map(|pipe| pipe.run(&pipe.input));
    for _ in 0..10 {
        let mut held = Vec::new();
        for pipe in &mut pipes {
            pipe.produce(10).await;
            pipe.all_once().await;
        }
        // The first sink is stopped before its commit, and the second before it sends its offsets.
        for (pipe, request) in pipes.iter_mut().zip([ApiKey::EndTxn, ApiKey::AddOffsetsToTxn]) {
            let snare = cluster.network().hold(&pipe.input, request);
            pipe.produce(10).await;
            snare.wait_until_caught().await;
            held.push(snare);
        }
        crate::harness::restart_during_transactions(&cluster, &held).await;
    }
    for (pipe, process) in pipes.iter_mut().zip(&processes) {
        pipe.produce(10).await;
        pipe.all_once().await;
        let sweeps = process.text().matches("is aborted once").count();
        println!("{}: {sweeps} transactions were aborted to remove leftover records", pipe.input);
    }
}
