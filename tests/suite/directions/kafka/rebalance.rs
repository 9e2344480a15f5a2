//! A former owner commits nothing for a partition that the group has reassigned. The new owner has not
//! claimed it yet in these tests, so the stored fence does not help, but it may already have read its start
//! offset.

use std::time::Duration;

use oncesink::kafka::GroupProtocol::{Consumer, Cooperative};
use oncesink::store::{Claim, Store, Wanted};

use super::manual_writer::ManualWriter;
use super::{CLASSIC, CONSUMER, KafkaPipeline, stop, wait_for_log};

#[tokio::test(flavor = "multi_thread")]
async fn transaction_from_before_a_lost_assignment_cannot_commit() {
    let with_protocol = async |protocol| {
        let mut pipeline = KafkaPipeline::new("k_lost").await;
        let (mut old, new) = (ManualWriter::new(&pipeline, protocol), ManualWriter::new(&pipeline, protocol));
        // Every revocation misses this deadline, so it counts as a loss of the partitions.
        old.consumer.revoke_deadline = Duration::ZERO;
        let mut client = old.join();
        let mut steps = old.claim(&client.assigned().await).await;
        let tx = old.open(&steps).await.expect("the owner should be able to advance its offsets");

        let mut other = new.join();
        let moved = other.assigned().await;
        let current = new.generation(Option::is_some).await;
        old.generation(|generation| *generation >= current).await;
        let late = old.commit(tx).await;
        assert!(late.as_ref().is_err_and(|why| why.contains("has rebalanced")), "{protocol:?}: {late:?}");

        steps.retain(|step| !moved.contains(&step.place));
        old.write(&steps).await.expect("the old owner should write its remaining partitions");
        new.write(&new.claim(&moved).await).await.expect("the new owner should write the moved partitions");
        pipeline.produced = 1;
        pipeline.assert_copied_once().await;
    };

    tokio::join!(with_protocol(Cooperative), with_protocol(Consumer));
}

/// Offsets that were sent before a rebalance can still commit in a later generation.
#[tokio::test(flavor = "multi_thread")]
async fn claim_waits_for_pending_offsets_and_fences_their_frozen_producer() {
    let pipeline = KafkaPipeline::new("k_held").await;
    let (old, new) = (ManualWriter::new(&pipeline, Cooperative), ManualWriter::new(&pipeline, Cooperative));
    new.store.take_possession().await.expect("the store's clients should start");

    let mut client = old.join();
    let mut tx = old
        .open(&old.claim(&client.assigned().await).await)
        .await
        .expect("the owner should be able to advance its offsets");
    old.store.guard(&mut tx).await.expect("the offsets should be sent");
    drop(client);

    let (mut other, (identity, topic)) = (new.join(), new.identities());
    let wanted = Wanted { place: other.assigned().await.remove(0), topic };
    assert_eq!(new.store.claim_waiting(&identity, &wanted, true).await.expect("an answer"), Claim::Busy);
    assert!(old.store.commit(tx).await.is_err());
    assert_eq!(pipeline.committed_records(&pipeline.output).await, []);
}

mod joins {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn writer_commits_nothing_after_its_revocation_was_acknowledged() {
        let with_protocol = async |protocol| {
            let pipeline = KafkaPipeline::new("k_outlives").await;
            let (old, new) = (ManualWriter::new(&pipeline, protocol), ManualWriter::new(&pipeline, protocol));
            let mut client = old.join();
            let steps = old.claim(&client.assigned().await).await;

            let mut other = new.join();
            other.assigned().await;
            let current = new.generation(Option::is_some).await;
            old.generation(|generation| *generation >= current).await;
            assert_eq!(old.write(&steps).await, Err("not the owner".to_owned()), "{protocol:?}");
        };

        tokio::join!(with_protocol(Cooperative), with_protocol(Consumer));
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "slow"]
    async fn records_are_copied_once_while_processes_join_and_leave() {
        let with_protocol = async |lines: &str| {
            let mut pipeline =
                KafkaPipeline { kafka_lines: lines.to_owned(), ..KafkaPipeline::new("k_joins").await };
            let mut running = pipeline.run("oncesink");
            wait_for_log(&running, "claimed").await;

            for _ in 0..3 {
                let next = pipeline.run("oncesink");
                let load = async {
                    while !next.text().contains("claimed") {
                        pipeline.produce(20).await;
                    }
                };
                tokio::join!(load, wait_for_log(&next, "claimed"));
                tokio::join!(pipeline.produce(500), stop(std::mem::replace(&mut running, next)));
            }

            pipeline.assert_copied_once().await;
        };

        tokio::join!(with_protocol(CLASSIC), with_protocol(CONSUMER));
    }
}
