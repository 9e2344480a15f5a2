//! Who writes the topics, all the time: plain records with now and then a burst, transactions that commit or abort, and some that are left open; to the small topic
//! plain ones only, and none while somebody holds its ledger's pen.
//!
//! Where a partition had no leader, the brokers may leave a transaction open that has ended (see [`Broker::ended`](oncesink_test_support::kafka::Broker::ended)), and nothing
//! behind it can be read until its producer ends another one there. Whoever writes transactions does so before he goes, as a producer does that comes back.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use oncesink_test_support::SeededRandom;
use oncesink_test_support::kafka::{Kafka, Outcome, Producer, Record};

use crate::ledger::Ledger;
use crate::run::Direction;

/// All brokers may be down for a while.
const PATIENCE: Duration = Duration::from_secs(180);
const TICK: Duration = Duration::from_millis(100);
/// Records of a partition in a tick, and in a tick with a burst, of which a backlog comes that fills batches.
const STEADY: i64 = 3;
const BURST: i64 = 300;
const BURST_EVERY: u32 = 50;
/// A transaction that is left open keeps everything behind it from being read for so long.
const HANGS: Duration = Duration::from_secs(4);
const HANG_EVERY: Duration = Duration::from_secs(20);
/// For an inbox one plain record in so many is sent again, so many ticks later, and another one to two partitions at once.
const REPEAT_ONE_IN: i64 = 20;
const REPEAT_AFTER: usize = 60;
const FILLER: &str =
    "oooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooo";

/// The running producers.
pub(crate) struct Producers {
    stop: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

/// What each of them works with.
#[derive(Clone)]
struct Desk {
    kafka: Arc<Kafka>,
    ledger: Arc<Ledger>,
    second: Arc<Ledger>,
    stop: Arc<AtomicBool>,
}

impl Producers {
    pub(crate) fn start(bootstrap: &str, [ledger, second]: [Arc<Ledger>; 2]) -> Self {
        let stop = Arc::<AtomicBool>::default();
        let kafka = Arc::new(Kafka::connect(bootstrap));
        let desk = Desk { kafka, ledger, second, stop: Arc::clone(&stop) };
        let work: [fn(&Desk); 4] = [plain, small, transactions, hanging];
        let threads = work.into_iter().map(|work| {
            let desk = desk.clone();
            thread::spawn(move || work(&desk))
        });
        Self { threads: threads.collect(), stop }
    }

    /// Ends them; every record's fate is known then.
    ///
    /// # Errors
    /// When one of them had given up.
    pub(crate) async fn end(self) -> Result<(), String> {
        self.stop.store(true, Ordering::SeqCst);
        let join = || self.threads.into_iter().filter_map(|thread| thread.join().err()).count();
        match tokio::task::spawn_blocking(join).await.expect("joining the producers") {
            0 => Ok(()),
            failed => Err(format!("{failed} producers gave up, see above: the ledger is not whole")),
        }
    }
}

impl Desk {
    /// Sleeps in small steps; false when it is time to end.
    fn goes_on(&self, pause: Duration) -> bool {
        let mut left = pause;
        while !left.is_zero() && !self.stop.load(Ordering::SeqCst) {
            let step = left.min(TICK);
            thread::sleep(step);
            left -= step;
        }
        !self.stop.load(Ordering::SeqCst)
    }
}

/// New records of a partition, with their numbers.
pub(crate) fn records(ledger: &Ledger, partition: i32, count: i64) -> Vec<(i32, i64, Record)> {
    let numbers = ledger.numbers(partition, count);
    numbers.map(|seq| (partition, seq, record(ledger, partition, seq, partition))).collect()
}

/// A partition's record, to be sent to that partition or another.
fn record(ledger: &Ledger, partition: i32, seq: i64, to: i32) -> Record {
    let record = Record::to(to).value(value(partition, seq));
    match ledger.direction {
        Direction::Inbox => record.key(format!("{}/{partition}/{seq}", ledger.topic)),
        // One key a partition: its copies stay together, and have an order.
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

/// How far from the end of the record's value the last digit of its number is.
pub(crate) fn behind_the_number(partition: i32, seq: i64) -> u64 {
    let value = value(partition, seq);
    let end = value.find(",\"customer\"").expect("the field behind the number");
    (value.len() - end + 1) as u64
}

fn plain(desk: &Desk) {
    let producer = desk.kafka.producer(PATIENCE);
    let (mut tick, mut later) = (0, VecDeque::new());
    while desk.goes_on(TICK) {
        tick += 1;
        let count = if tick % BURST_EVERY == 0 { BURST } else { STEADY };
        let made = for_all(&desk.ledger, count);
        let mut repeats = Vec::new();
        if desk.ledger.direction == Direction::Inbox {
            repeats = again(&desk.ledger, &made, 1);
            later.push_back(again(&desk.ledger, &made, 0));
            repeats.extend(later.drain(..later.len().saturating_sub(REPEAT_AFTER)).flatten());
        }
        write(&producer, &desk.ledger, &made, repeats);
    }
}

fn small(desk: &Desk) {
    let mut producer = None;
    while desk.goes_on(2 * TICK) {
        let Some(_pen) = desk.second.pen() else {
            // The topic may be made anew: whoever has seen that it was gone refuses its records for a while.
            producer = None;
            continue;
        };
        write(
            producer.get_or_insert_with(|| desk.kafka.producer(PATIENCE)),
            &desk.second,
            &for_all(&desk.second, 1),
            Vec::new(),
        );
    }
}

/// So many records for each partition.
fn for_all(ledger: &Ledger, count: i64) -> Vec<(i32, i64, Record)> {
    (0..ledger.partitions()).flat_map(|partition| records(ledger, partition, count)).collect()
}

/// Some of these once more, each for the partition so many behind its own.
fn again(ledger: &Ledger, made: &[(i32, i64, Record)], behind: i32) -> Vec<Record> {
    let some = made.iter().filter(|(_, seq, _)| seq % REPEAT_ONE_IN == i64::from(behind));
    let repeat = |&(partition, seq, _): &(i32, i64, Record)| {
        ledger.repeated(partition, seq);
        record(ledger, partition, seq, (partition + behind) % ledger.partitions())
    };
    some.map(repeat).collect()
}

fn write(producer: &Producer, ledger: &Ledger, made: &[(i32, i64, Record)], repeats: Vec<Record>) {
    let records: Vec<Record> = made.iter().map(|(.., record)| record.clone()).chain(repeats).collect();
    for ((partition, seq, _), offset) in made.iter().zip(producer.send(ledger.topic, &records)) {
        ledger.committed(*partition, offset.expect("a record that is sent until it is there"), *seq);
    }
}

fn transactions(desk: &Desk) {
    let producer = desk.kafka.transactional("steady", PATIENCE, PATIENCE);
    let mut dice = SeededRandom::new(1);
    while desk.goes_on(TICK) {
        producer.begin().expect("beginning a transaction");
        let mut sent = Vec::new();
        for _ in 0..dice.within(1..4) {
            let partition = dice.index(desk.ledger.partitions() as usize) as i32;
            let made = records(&desk.ledger, partition, dice.within(1..20) as i64);
            let records: Vec<Record> = made.iter().map(|(.., record)| record.clone()).collect();
            let offsets = producer.send(desk.ledger.topic, &records);
            sent.extend(
                made.iter().zip(offsets).map(|((partition, seq, _), offset)| (*partition, *seq, offset)),
            );
            desk.goes_on(Duration::from_millis(dice.within(0..200)));
        }
        let wanted = if dice.index(3) == 0 { Outcome::Aborted } else { Outcome::Committed };
        let outcome = producer.end(wanted).expect("the end of a transaction");
        for (partition, seq, offset) in sent {
            match (outcome, offset) {
                (Outcome::Committed, offset) => {
                    desk.ledger.committed(partition, offset.expect("an offset of what was committed"), seq);
                }
                (Outcome::Aborted, _) => desk.ledger.aborted(partition, seq),
            }
        }
    }
    end_all(desk, &producer);
}

/// An aborted transaction with a record for each partition: whatever this producer had left open there ends with it.
fn end_all(desk: &Desk, producer: &Producer) {
    producer.begin().expect("beginning a transaction");
    for partition in 0..desk.ledger.partitions() {
        send_in_vain(desk, producer, partition, 1);
    }
    producer.end(Outcome::Aborted).expect("the end of a transaction");
}

/// Records that never count, whether they arrive or not.
fn send_in_vain(desk: &Desk, producer: &Producer, partition: i32, count: i64) {
    let made = records(&desk.ledger, partition, count);
    for (partition, seq, _) in &made {
        desk.ledger.aborted(*partition, *seq);
    }
    let records: Vec<Record> = made.into_iter().map(|(.., record)| record).collect();
    let _ = producer.send(desk.ledger.topic, &records);
}

/// As a producer leaves them that is killed again and again.
fn hanging(desk: &Desk) {
    let mut dice = SeededRandom::new(2);
    loop {
        let goes_on = desk.goes_on(HANG_EVERY);
        end_all(desk, &desk.kafka.transactional("hanging", PATIENCE, PATIENCE));
        if !goes_on {
            return;
        }
        let producer = desk.kafka.transactional("hanging", HANGS, PATIENCE);
        producer.begin().expect("beginning a transaction");
        let partition = dice.index(desk.ledger.partitions() as usize) as i32;
        send_in_vain(desk, &producer, partition, 5);
    }
}
