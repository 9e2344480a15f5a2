//! Tests that a partition starts exactly at its offset, whatever its writers do at the same time.
//!
//! Each test pauses one thread at the worst moment, and lets the other one overtake it if it can.

use std::sync::Mutex;
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;

use oncesink::internal::kafka::{ConsumerCommand, ConsumerEvent, QueueItem, RacePoint, WriterQueueReader};
use oncesink::kafka::GroupProtocol;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::{Servers, eventually_within, unique};

use crate::member::{DEADLINE, Member, PolledItem, offsets};

const RECORDS: i64 = 100;
/// How long a paused thread waits to be overtaken. A correct client lets this time run out.
const OVERTAKE_MAX: Duration = Duration::from_secs(1);

/// Pauses the first thread that reaches a point in a writer's queue.
struct Pause {
    reached: Receiver<()>,
    resume: Sender<()>,
}

impl Pause {
    fn at(queue: &WriterQueueReader, wanted: RacePoint) -> Self {
        let (has_reached, reached) = mpsc::channel();
        let (resume, resumed) = mpsc::channel();
        let once = Mutex::new(Some((has_reached, resumed)));

        queue.set_race_hook(move |point| {
            let ends = once.lock().unwrap().take_if(|_| point == wanted);
            if let Some((has_reached, resumed)) = ends {
                has_reached.send(()).unwrap();
                let _ = resumed.recv();
            }
        });
        Self { reached, resume }
    }

    fn wait_until_reached(&self) {
        self.reached.recv_timeout(DEADLINE).expect("a thread reaches the pause");
    }

    fn resume(self) {
        self.resume.send(()).unwrap();
    }
}

/// Returns a member with two writers that has both partitions of a filled topic, and the name of its group.
async fn member(protocol: GroupProtocol) -> (Member, String) {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("starts", 2).await;
    kafka.produce(&topic, (0..2 * RECORDS).map(|n| Record::to(n as i32 % 2).value("v"))).await;

    let group = unique("group");
    let mut member =
        Member::join_with(kafka.bootstrap(), &topic, &group, 2, |settings| settings.protocol = protocol);
    member.wait_for_assignment(2).await;
    (member, group)
}

/// Each writer takes a record just after its partition was unassigned. With `overtakes`, the partitions are
/// first started for the other writers, if the client allows that. A rebalance then pauses and resumes the
/// remaining partition before anything new has been polled.
async fn assert_late_take_skips_no_record(protocol: GroupProtocol, overtakes: bool) {
    let (mut first, group) = member(protocol).await;
    for partition in [0, 1] {
        let mut start = first.fetch_start(partition, 50);
        start.writer = partition as usize;
        first.start_fetching(vec![start]).await;
        eventually_within(
            DEADLINE,
            || async { first.queues[partition as usize].waiting() },
            |waiting| *waiting >= 50,
        )
        .await;
    }

    let (mut pauses, mut writers) = (Vec::new(), Vec::new());
    for mut queue in std::mem::take(&mut first.queues) {
        let pause = Pause::at(&queue, RacePoint::BeforeTake);
        writers.push(std::thread::spawn(move || {
            assert!(matches!(queue.poll(), Some(QueueItem::Record(record)) if record.offset() == 50));
            queue
        }));
        pause.wait_until_reached();
        pauses.push(pause);
    }
    first.unassign([0, 1], false).await;

    let mut starts = vec![first.fetch_start(0, 10), first.fetch_start(1, 10)];
    starts[0].writer = 1;
    let take = || {
        pauses.into_iter().for_each(Pause::resume);
        Vec::from_iter(writers.into_iter().map(|writer| writer.join().unwrap()))
    };
    first.queues = if overtakes {
        let mut starting = std::pin::pin!(first.start_fetching(starts));
        let has_started = tokio::time::timeout(OVERTAKE_MAX, &mut starting).await.is_ok();
        let queues = take();
        if !has_started {
            starting.await;
        }
        queues
    } else {
        let queues = take();
        first.start_fetching(starts).await;
        queues
    };

    let bootstrap = Servers::shared().await.kafka().bootstrap();
    let second =
        Member::join_with(bootstrap, &first.topic, &group, 1, |settings| settings.protocol = protocol);
    let revoked = first.wait_for_revocation().await;
    let kept = 1 - revoked[0].partition;
    first.send_unassign(revoked, true).await;

    let items = first.read_until(|item| item.is_end(kept, RECORDS)).await;
    assert_eq!(offsets(&items, kept), Vec::from_iter(10..RECORDS));
    assert!(first.stop().await && second.stop().await);
}

#[tokio::test]
async fn a_record_taken_after_the_unassign_does_not_move_the_next_start() {
    assert_late_take_skips_no_record(GroupProtocol::Cooperative, false).await;
}

#[tokio::test]
async fn a_record_taken_while_its_partition_changes_writers_does_not_move_the_start() {
    assert_late_take_skips_no_record(GroupProtocol::Cooperative, true).await;
}

#[tokio::test]
async fn a_record_taken_while_its_partition_changes_writers_does_not_move_the_start_with_kip_848() {
    assert_late_take_skips_no_record(GroupProtocol::Consumer, true).await;
}

#[tokio::test]
async fn no_record_is_delivered_before_the_leader_epoch_is_checked() {
    let (mut member, _) = member(GroupProtocol::Cooperative).await;
    let pause = Pause::at(&member.queues[0], RacePoint::BeforeSeek);

    // The log does not know this epoch, as after a truncation.
    let mut start = member.fetch_start(0, 10);
    start.leader_epoch = Some(7);
    member.handle.send(ConsumerCommand::Assign(vec![start]));
    pause.wait_until_reached();
    eventually_within(DEADLINE, || async { member.queues[0].waiting() }, |waiting| *waiting > 0).await;

    let (has_polled, polled) = mpsc::channel();
    let mut queue = member.queues.remove(0);
    let writer = std::thread::spawn(move || {
        // The assign itself puts an event into the queue, before any record has been fetched.
        let deadline = std::time::Instant::now() + DEADLINE;
        let mut first = None;
        while first.is_none() && std::time::Instant::now() < deadline {
            std::thread::yield_now();
            first = queue.poll().and_then(PolledItem::copy_of);
        }
        has_polled.send(()).unwrap();
        (queue, first)
    });
    let _ = polled.recv_timeout(OVERTAKE_MAX);
    pause.resume();
    let (queue, first) = writer.join().unwrap();
    member.queues.insert(0, queue);
    assert!(matches!(member.next_event().await, ConsumerEvent::Positioned { .. }));

    let mut items = Vec::from_iter(first);
    if !items.iter().any(PolledItem::is_broken) {
        items.extend(member.read_until(PolledItem::is_broken).await);
    }
    assert!(matches!(items[..], [PolledItem::Broken { truncated: true, .. }]), "{items:?}");
    assert!(member.stop().await);
}
