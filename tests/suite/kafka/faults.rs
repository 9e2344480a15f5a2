//! Processes that are killed or frozen at each request of a transaction, and commits without an answer.

use oncesink_test_support::kafka::ApiKey::{EndTxn, Produce, TxnOffsetCommit};
use oncesink_test_support::kafka::{Cut, KafkaCluster, KafkaOptions};

use super::{CLASSIC, CONSUMER, Pipe, end, says};
use crate::harness::PATIENCE;

async fn replaced_at_each_request(cluster: &KafkaCluster, lines: &str, thaws: bool) {
    let mut pipe = Pipe { kafka_lines: lines.to_owned(), ..Pipe::across(cluster, "k_fault").await };
    let client = pipe.input.clone();
    let mut running = pipe.run(&client);
    for request in [Produce, TxnOffsetCommit, EndTxn] {
        pipe.produce(10).await;
        pipe.all_once().await;
        let snare = cluster.network().hold(&client, request);
        pipe.produce(10).await;
        snare.caught().await;
        if thaws {
            running.freeze()
        } else {
            running.kill9()
        }

        let old = std::mem::replace(&mut running, pipe.run(&client));
        says(&running, "claimed").await;
        snare.release();
        if thaws {
            let before = old.lines().len();
            old.thaw();
            old.wait_for_line_after(before, |line| line.text.contains("partitions claimed"), PATIENCE).await;
            pipe.produce(10).await;
            pipe.all_once().await;
            end(old).await;
        }
    }
    pipe.produce(10).await;
    pipe.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn kills() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let under = |lines| replaced_at_each_request(&cluster, lines, false);
    tokio::join!(under(CLASSIC), under(CONSUMER));
}

#[tokio::test(flavor = "multi_thread")]
async fn freezes() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let under = |lines| replaced_at_each_request(&cluster, lines, true);
    tokio::join!(under(CLASSIC), under(CONSUMER));
}

#[tokio::test(flavor = "multi_thread")]
async fn commits_without_an_answer() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let (mut pipe, network) = (Pipe::across(&cluster, "k_doubt").await, cluster.network());
    let process = pipe.run("doubt");
    says(&process, "claimed").await;
    for cut in [Cut::BeforeBroker, Cut::AfterBroker] {
        let snare = network.cut_end("doubt", cut);
        pipe.produce(10).await;
        snare.over().await;
        pipe.all_once().await;
    }

    let snare = network.hold("doubt", EndTxn);
    pipe.produce(10).await;
    snare.caught().await;
    network.silence("doubt");
    snare.release();
    says(&process, "in doubt").await;
    network.pass("doubt");
    pipe.produce(10).await;
    pipe.all_once().await;
}
