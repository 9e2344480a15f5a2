//! A former owner commits nothing for a partition that the group has reassigned. The new owner has not
//! claimed it yet in these tests, so the stored fence does not help, but it may already have read its start
//! offset.

use std::time::Duration;

use oncesink::kafka::GroupProtocol::{Consumer, Cooperative};
use oncesink::store::{Claim, Store, Wanted};

use super::by_hand::Hand;
use super::{CLASSIC, CONSUMER, Pipe, end, says};

#[tokio::test(flavor = "multi_thread")]
async fn lost_and_joined() {
    let under = async |protocol| {
        let mut pipe = Pipe::new("k_lost").await;
        let (mut old, new) = (Hand::new(&pipe, protocol), Hand::new(&pipe, protocol));
        // Each revoke is overdue, and so a loss.
        old.consumer.revoke_deadline = Duration::ZERO;
        let mut client = old.join();
        let mut steps = old.claim(&client.assigned().await).await;
        let tx = old.open(&steps).await.expect("its own partitions");

        let mut other = new.join();
        let moved = other.assigned().await;
        let present = new.generation(Option::is_some).await;
        old.generation(|generation| *generation >= present).await;
        let late = old.commit(tx).await;
        assert!(late.as_ref().is_err_and(|why| why.contains("has rebalanced")), "{protocol:?}: {late:?}");

        steps.retain(|step| !moved.contains(&step.place));
        old.write(&steps).await.expect("what it has kept");
        new.write(&new.claim(&moved).await).await.expect("what has moved");
        pipe.produced = 1;
        pipe.all_once().await;
    };
    tokio::join!(under(Cooperative), under(Consumer));
}

/// Offsets that were sent in time commit whatever the generation is by then.
#[tokio::test(flavor = "multi_thread")]
async fn a_claim_waits_for_offsets_that_are_held_and_ends_a_frozen_holder() {
    let pipe = Pipe::new("k_held").await;
    let (old, new) = (Hand::new(&pipe, Cooperative), Hand::new(&pipe, Cooperative));
    new.store.take_possession().await.expect("its clients");
    let mut client = old.join();
    let mut tx = old.open(&old.claim(&client.assigned().await).await).await.expect("its own partitions");
    old.store.guard(&mut tx).await.expect("offsets that are sent");
    drop(client);

    let (mut other, (identity, topic)) = (new.join(), new.identities());
    let wanted = Wanted { place: other.assigned().await.remove(0), topic };
    assert_eq!(new.store.claim_waiting(&identity, &wanted, true).await.expect("an answer"), Claim::Busy);
    assert!(old.store.commit(tx).await.is_err());
    assert_eq!(pipe.decided(&pipe.output).await, []);
}

mod joins {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_writer_that_outlives_the_answer_to_its_revoke_commits_nothing() {
        let under = async |protocol| {
            let pipe = Pipe::new("k_outlives").await;
            let (old, new) = (Hand::new(&pipe, protocol), Hand::new(&pipe, protocol));
            let mut client = old.join();
            let steps = old.claim(&client.assigned().await).await;

            let mut other = new.join();
            other.assigned().await;
            let present = new.generation(Option::is_some).await;
            old.generation(|generation| *generation >= present).await;
            assert_eq!(old.write(&steps).await, Err("not mine".to_owned()), "{protocol:?}");
        };
        tokio::join!(under(Cooperative), under(Consumer));
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "slow"]
    async fn processes_come_and_go_under_load() {
        let under = async |lines: &str| {
            let mut pipe = Pipe { kafka_lines: lines.to_owned(), ..Pipe::new("k_joins").await };
            let mut running = pipe.run("oncesink");
            says(&running, "claimed").await;
            for _ in 0..3 {
                let next = pipe.run("oncesink");
                let load = async {
                    while !next.text().contains("claimed") {
                        pipe.produce(20).await;
                    }
                };
                tokio::join!(load, says(&next, "claimed"));
                tokio::join!(pipe.produce(500), end(std::mem::replace(&mut running, next)));
            }
            pipe.all_once().await;
        };
        tokio::join!(under(CLASSIC), under(CONSUMER));
    }
}
