//! Tests the shutdown of the consumer thread.

use std::time::{Duration, Instant};

use oncesink::internal::kafka::{ConsumerCommand, ConsumerEvent};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::{Servers, unique};

use crate::member::{Member, PolledItem};

#[tokio::test]
async fn stop_waits_for_writers_and_closes_with_queued_records() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("stop", 2).await;
    kafka.produce(&topic, (0..2000).map(|n| Record::to(n % 2).value("v"))).await;
    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(2).await;
    let starts = vec![member.fetch_start(0, 0), member.fetch_start(1, 0)];
    member.start_fetching(starts).await;

    // Poll one item. Most records then remain queued, and the reader still holds the polled item.
    let started_at = Instant::now();
    while member.queues[0].poll().is_none() {
        assert!(started_at.elapsed() < Duration::from_secs(60), "no item arrived");
        member.queues[0].wait(Duration::from_millis(50));
        member.queues[0].clear_wake();
    }

    member.handle.send(ConsumerCommand::Stop { deadline: Duration::from_secs(30) });
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert_eq!(member.try_next_event(), None, "the client closed while a writer held its queue");

    member.queues.clear();
    assert_eq!(
        member.next_event().await,
        ConsumerEvent::Stopped { clean: true },
        "the client must close in time"
    );
    member.handle.join();
}

#[tokio::test]
async fn stop_times_out_if_a_writer_keeps_its_queue() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("stuck", 1).await;
    kafka.produce(&topic, (0..10).map(|_| Record::to(0).value("v"))).await;
    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;
    member.read_until(|item| matches!(item, PolledItem::Record { .. })).await;

    member.handle.send(ConsumerCommand::Stop { deadline: Duration::from_millis(300) });
    assert_eq!(member.next_event().await, ConsumerEvent::Stopped { clean: false });

    // The queue must remain usable after the thread has stopped.
    member.drain();
    let Member { handle, queues, .. } = member;
    handle.join();
    drop(queues);
}

#[tokio::test]
async fn dropping_the_handle_stops_the_thread() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("dropped", 1).await;
    let settings =
        oncesink::internal::kafka::ConsumerSettings::new(kafka.bootstrap(), &unique("group"), vec![topic]);
    let (sender, mut events) = tokio::sync::mpsc::unbounded_channel();
    let (handle, queues) =
        oncesink::internal::kafka::start(&settings, 2, sender).expect("starting a consumer");

    drop((handle, queues));
    let ended = async {
        while let Some(event) = events.recv().await {
            if event == (ConsumerEvent::Stopped { clean: true }) {
                return true;
            }
        }
        false
    };
    assert!(tokio::time::timeout(Duration::from_secs(60), ended).await.expect("the thread must stop"));
}
