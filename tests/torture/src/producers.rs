//! The producers, which write throughout a run. The main topic receives plain records with occasional bursts,
//! and transactions that commit, abort or stay open. The small topic receives only plain records, and none
//! while its ledger is paused.
//!
//! If a partition had no leader, the brokers may leave a finished transaction open there. Later records
//! cannot be read until the same producer ends another transaction in that partition. Each transactional
//! producer therefore does so before it stops, as a restarted producer would.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use oncesink_test_support::SeededRandom;
use oncesink_test_support::kafka::{Kafka, Outcome, Producer, Record};

use crate::ledger::Ledger;
use crate::run::Direction;

/// This is long, because all brokers may be down for a while.
const TIMEOUT: Duration = Duration::from_secs(180);
const TICK: Duration = Duration::from_millis(100);
/// The number of records for each partition in an ordinary tick.
const STEADY: i64 = 3;
/// The number in a burst, whose backlog fills whole batches.
const BURST: i64 = 300;
const BURST_EVERY: u32 = 50;
/// How long an abandoned transaction blocks the records after it.
const ABANDONED_TIMEOUT: Duration = Duration::from_secs(4);
const ABANDON_EVERY: Duration = Duration::from_secs(20);
/// For an inbox, one in this many plain records is sent again `REPEAT_AFTER` ticks later. Another one is sent
/// to two partitions at once.
const REPEAT_ONE_IN: i64 = 20;
const REPEAT_AFTER: usize = 60;
const FILLER: &str =
    "oooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooo";

/// The running producers.
pub(crate) struct Producers {
    stop: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

/// The state that the producers share.
#[derive(Clone)]
struct Shared {
    kafka: Arc<Kafka>,
    ledger: Arc<Ledger>,
    second: Arc<Ledger>,
    stop: Arc<AtomicBool>,
}

impl Producers {
    pub(crate) fn start(bootstrap: &str, [ledger, second]: [Arc<Ledger>; 2]) -> Self {
        let stop = Arc::<AtomicBool>::default();
        let kafka = Arc::new(Kafka::connect(bootstrap));
        let shared = Shared { kafka, ledger, second, stop: Arc::clone(&stop) };

        let work: [fn(&Shared); 4] =
            [produce_plain, produce_to_small_topic, produce_transactions, abandon_transactions];
        let threads = work.into_iter().map(|work| {
            let shared = shared.clone();
            thread::spawn(move || work(&shared))
        });
        Self { threads: threads.collect(), stop }
    }

    /// Stops the producers. Afterwards, the ledger has the outcome of every record.
    ///
    /// # Errors
    /// Fails if a producer has panicked.
    pub(crate) async fn end(self) -> Result<(), String> {
        self.stop.store(true, Ordering::SeqCst);
        let join = || self.threads.into_iter().filter_map(|thread| thread.join().err()).count();
        match tokio::task::spawn_blocking(join).await.expect("joining the producers") {
            0 => Ok(()),
            failed => {
                Err(format!("{failed} producers failed with the errors above, so the ledger is incomplete"))
            }
        }
    }
}

impl Shared {
    /// Sleeps in short steps. Returns `false` as soon as the producer should stop.
    fn sleep_unless_stopped(&self, pause: Duration) -> bool {
        let mut left = pause;
        while !left.is_zero() && !self.stop.load(Ordering::SeqCst) {
            let step = left.min(TICK);
            thread::sleep(step);
            left -= step;
        }
        !self.stop.load(Ordering::SeqCst)
    }
}

/// Creates records for a partition, and returns each with its partition and sequence number.
pub(crate) fn records(ledger: &Ledger, partition: i32, count: i64) -> Vec<(i32, i64, Record)> {
    let numbers = ledger.numbers(partition, count);
    numbers.map(|seq| (partition, seq, record(ledger, partition, seq, partition))).collect()
}

/// Creates a record that belongs to `partition`, and is sent to the partition `to`.
fn record(ledger: &Ledger, partition: i32, seq: i64, to: i32) -> Record {
    let record = Record::to(to).value(value(partition, seq));
    match ledger.direction {
        Direction::Inbox => record.key(format!("{}/{partition}/{seq}", ledger.topic)),
        // All records of a partition share a key, so their copies stay in one partition and in order.
        Direction::Kafka => record.key(partition.to_string()),
        Direction::Sink | Direction::Outbox => record,
    }
}

fn value(partition: i32, seq: i64) -> String {
    let (customer, cents) = (seq % 50_021, seq % 9_973 + 1);
    format!(
        "{{\"partition_id\":{partition},\"seq\":{seq},\"customer\":{customer},\"amount\":{}.{:02},\"note\":\"{FILLER}\"}}",
        cents / 100,
        cents % 100
    )
}

/// Returns the distance of the sequence number's last digit from the end of the record's value.
pub(crate) fn sequence_digit_from_end(partition: i32, seq: i64) -> u64 {
    let value = value(partition, seq);
    let end = value.find(",\"customer\"").expect("the field after the sequence number");
    (value.len() - end + 1) as u64
}

fn produce_plain(shared: &Shared) {
    let producer = shared.kafka.producer(TIMEOUT);
    let (mut tick, mut later) = (0, VecDeque::new());
    while shared.sleep_unless_stopped(TICK) {
        tick += 1;
        let count = if tick % BURST_EVERY == 0 { BURST } else { STEADY };
        let batch = records_for_all_partitions(&shared.ledger, count);

        let mut repeats = Vec::new();
        if shared.ledger.direction == Direction::Inbox {
            repeats = duplicates(&shared.ledger, &batch, 1);
            later.push_back(duplicates(&shared.ledger, &batch, 0));
            repeats.extend(later.drain(..later.len().saturating_sub(REPEAT_AFTER)).flatten());
        }
        write(&producer, &shared.ledger, &batch, repeats);
    }
}

fn produce_to_small_topic(shared: &Shared) {
    let mut producer = None;
    while shared.sleep_unless_stopped(2 * TICK) {
        let Some(_guard) = shared.second.write_lock() else {
            // The topic may be recreated. A producer that has seen it missing rejects its records for a
            // while.
            producer = None;
            continue;
        };
        write(
            producer.get_or_insert_with(|| shared.kafka.producer(TIMEOUT)),
            &shared.second,
            &records_for_all_partitions(&shared.second, 1),
            Vec::new(),
        );
    }
}

/// Creates `count` records for each partition.
fn records_for_all_partitions(ledger: &Ledger, count: i64) -> Vec<(i32, i64, Record)> {
    (0..ledger.partitions()).flat_map(|partition| records(ledger, partition, count)).collect()
}

/// Duplicates some of the records. Each duplicate goes to the partition that is `shift` after its own.
fn duplicates(ledger: &Ledger, batch: &[(i32, i64, Record)], shift: i32) -> Vec<Record> {
    let some = batch.iter().filter(|(_, seq, _)| seq % REPEAT_ONE_IN == i64::from(shift));
    let repeat = |&(partition, seq, _): &(i32, i64, Record)| {
        ledger.repeated(partition, seq);
        record(ledger, partition, seq, (partition + shift) % ledger.partitions())
    };
    some.map(repeat).collect()
}

fn write(producer: &Producer, ledger: &Ledger, batch: &[(i32, i64, Record)], repeats: Vec<Record>) {
    let records: Vec<Record> = batch.iter().map(|(.., record)| record.clone()).chain(repeats).collect();
    for ((partition, seq, _), offset) in batch.iter().zip(producer.send(ledger.topic, &records)) {
        ledger.committed(*partition, offset.expect("a record should be retried until it is delivered"), *seq);
    }
}

fn produce_transactions(shared: &Shared) {
    let producer = shared.kafka.transactional("steady", TIMEOUT, TIMEOUT);
    let mut random = SeededRandom::new(1);
    while shared.sleep_unless_stopped(TICK) {
        producer.begin().expect("beginning a transaction");
        let mut sent = Vec::new();
        for _ in 0..random.within(1..4) {
            let partition = random.index(shared.ledger.partitions() as usize) as i32;
            let batch = records(&shared.ledger, partition, random.within(1..20) as i64);
            let records: Vec<Record> = batch.iter().map(|(.., record)| record.clone()).collect();
            let offsets = producer.send(shared.ledger.topic, &records);
            sent.extend(
                batch.iter().zip(offsets).map(|((partition, seq, _), offset)| (*partition, *seq, offset)),
            );
            shared.sleep_unless_stopped(Duration::from_millis(random.within(0..200)));
        }

        let wanted = if random.index(3) == 0 { Outcome::Aborted } else { Outcome::Committed };
        let outcome = producer.end(wanted).expect("the end of a transaction");
        for (partition, seq, offset) in sent {
            match (outcome, offset) {
                (Outcome::Committed, offset) => {
                    shared.ledger.committed(
                        partition,
                        offset.expect("a committed record should have an offset"),
                        seq,
                    );
                }
                (Outcome::Aborted, _) => shared.ledger.aborted(partition, seq),
            }
        }
    }

    end_open_transactions(shared, &producer);
}

/// Aborts a transaction with a record in each partition, which ends whatever this producer has left open
/// there.
fn end_open_transactions(shared: &Shared, producer: &Producer) {
    producer.begin().expect("beginning a transaction");
    for partition in 0..shared.ledger.partitions() {
        send_uncommitted(shared, producer, partition, 1);
    }
    producer.end(Outcome::Aborted).expect("the end of a transaction");
}

/// Sends records that will never be committed, so it does not matter whether they arrive.
fn send_uncommitted(shared: &Shared, producer: &Producer, partition: i32, count: i64) {
    let batch = records(&shared.ledger, partition, count);
    for (partition, seq, _) in &batch {
        shared.ledger.aborted(*partition, *seq);
    }

    let records: Vec<Record> = batch.into_iter().map(|(.., record)| record).collect();
    let _ = producer.send(shared.ledger.topic, &records);
}

/// Leaves transactions open, like a producer that is killed repeatedly.
fn abandon_transactions(shared: &Shared) {
    let mut random = SeededRandom::new(2);
    loop {
        let is_running = shared.sleep_unless_stopped(ABANDON_EVERY);
        end_open_transactions(shared, &shared.kafka.transactional("hanging", TIMEOUT, TIMEOUT));
        if !is_running {
            return;
        }

        let producer = shared.kafka.transactional("hanging", ABANDONED_TIMEOUT, TIMEOUT);
        producer.begin().expect("beginning a transaction");
        let partition = random.index(shared.ledger.partitions() as usize) as i32;
        send_uncommitted(shared, &producer, partition, 5);
    }
}
