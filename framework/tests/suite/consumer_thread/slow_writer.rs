//! Tests that the partitions of a writer take turns when it reads more slowly than Kafka delivers.

use std::time::{Duration, Instant};

use oncesink::internal::kafka::{FetchStart, QueueItem};
use oncesink_test_support::{SeededRandom, Servers, unique};

use crate::member::{DEADLINE, Member};

const PARTITIONS: i32 = 8;
const QUEUE_LIMIT: usize = 500;
const PRODUCER_BATCH: usize = 250;

/// A member whose writers read slowly, with the next expected offset and the writer of each partition.
struct SlowReader {
    member: Member,
    next_offsets: [i64; PARTITIONS as usize],
    writers: [usize; PARTITIONS as usize],
    started_at: Instant,
}

impl SlowReader {
    /// Starts all partitions on the first of two writers. The fetch size is so small that each fetch response
    /// contains one batch of one partition.
    async fn start(records_per_partition: u64) -> Self {
        let kafka = Servers::shared().await.kafka();
        let topic = kafka.topic("turns", PARTITIONS).await;
        let batch = PRODUCER_BATCH.to_string();
        let producer = [("batch.num.messages", batch.as_str()), ("linger.ms", "5000")];
        let records = records_per_partition * PARTITIONS as u64;
        kafka.fill_as(&producer, &topic, PARTITIONS, records, |n| (None, n.to_string())).await;

        let mut member = Member::join_with(kafka.bootstrap(), &topic, &unique("group"), 2, |settings| {
            settings.session_timeout = DEADLINE;
            let properties = [
                ("queued.min.messages", QUEUE_LIMIT),
                ("message.max.bytes", 1000),
                ("fetch.max.bytes", 1000),
                ("fetch.queue.backoff.ms", 50),
            ];
            settings.properties.extend(properties.map(|(key, value)| (key.into(), value.to_string())));
        });

        member.wait_for_assignment(PARTITIONS as usize).await;
        let starts = (0..PARTITIONS).map(|partition| member.fetch_start(partition, 0)).collect();
        member.start_fetching(starts).await;
        Self {
            member,
            next_offsets: Default::default(),
            writers: Default::default(),
            started_at: Instant::now(),
        }
    }

    /// Polls up to `items` items, and asserts that each record is in order and has reached the right writer.
    async fn read(&mut self, writer: usize, items: usize) {
        assert!(self.started_at.elapsed() < DEADLINE, "read only up to {:?}", self.next_offsets);
        for _ in 0..items {
            if let Some(QueueItem::Record(record)) = self.member.queues[writer].poll() {
                let partition = record.partition() as usize;
                let expected = (self.writers[partition], self.next_offsets[partition]);
                assert_eq!((writer, record.offset()), expected, "partition {partition}");
                self.next_offsets[partition] += 1;
            }
        }
        // This simulates the time that a write to the database takes.
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn every_partition_is_read_before_the_first_one_has_caught_up() {
    const RECORDS: i64 = 20_000;
    let mut reader = SlowReader::start(RECORDS as u64).await;

    while reader.next_offsets.contains(&0) {
        let waiting = reader.member.queues[0].waiting();
        assert!(waiting <= 8 * QUEUE_LIMIT, "the queue has grown to {waiting} records");
        reader.read(0, if waiting >= QUEUE_LIMIT { PRODUCER_BATCH } else { 0 }).await;
        assert!(!reader.next_offsets.contains(&RECORDS), "{:?}", reader.next_offsets);
    }

    assert!(reader.member.stop().await);
}

#[tokio::test]
async fn records_stay_in_order_while_overdue_partitions_move_between_writers() {
    const RECORDS: i64 = 5_000;
    let mut random = SeededRandom::new(1);
    let mut reader = SlowReader::start(RECORDS as u64).await;

    while reader.next_offsets.iter().any(|next| *next < RECORDS) {
        reader.read(random.index(2), random.index(QUEUE_LIMIT)).await;
        if random.chance(5) {
            let (partition, writer) = (random.index(PARTITIONS as usize), random.index(2));
            reader.member.unassign([partition as i32], false).await;
            let start = reader.member.fetch_start(partition as i32, reader.next_offsets[partition]);
            reader.member.start_fetching(vec![FetchStart { writer, ..start }]).await;
            reader.writers[partition] = writer;
        }
    }

    assert!(reader.member.stop().await);
}
