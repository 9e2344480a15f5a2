//! Produces orders of 300 bytes. Each contains its partition and its sequence number, so a row identifies its
//! record. Optionally, one in a hundred is bad. Most of those have an invalid value, and a few violate a
//! constraint.

use std::time::Instant;

use oncesink_test_support::driver::sql;
use oncesink_test_support::kafka::{Kafka, Record};

use crate::accounts;

/// The topic, and the table that gets its name.
pub(crate) const TOPIC: &str = "orders";
/// The number of partitions of the topic.
pub(crate) const PARTITIONS: i32 = 6;
const BYTES: usize = 300;
const STEP: i64 = 5_000;

/// How rows are written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Mode {
    /// Insert each record into a table without a key, so that duplicates are visible.
    #[default]
    Insert,
    /// Upsert each record. A trigger counts the writes of each row, so that duplicates are visible.
    Upsert,
    /// Add each amount to its account, so that a duplicate makes the total wrong.
    Add,
}

impl Mode {
    /// Returns the sections of a sink that writes the orders in this mode, with further `options`.
    pub(crate) fn sink(self, kind: &str, url: &str, options: &str) -> String {
        let table = match self {
            Self::Insert => "",
            Self::Upsert => sql::UPSERT_OPTIONS,
            Self::Add => accounts::KEYS,
        };
        format!(
            "[sinks.orders]
             topics = [{TOPIC:?}]
             target = {{ kind = {kind:?}, url = {url:?} }}
             {options}
             [sinks.orders.table]
             {table}"
        )
    }
}

/// The orders that were produced.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Orders {
    total: i64,
    /// Whether one in a hundred is bad.
    bad: bool,
}

/// What is wrong with an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The amount is not a number.
    InvalidAmount,
    /// The customer ID is negative, which only the table's constraint rejects.
    ViolatesCheck,
}

/// One in `BAD_EVERY` orders is bad, and one in `VIOLATION_EVERY` violates the constraint.
const BAD_EVERY: i64 = 100;
const VIOLATION_EVERY: i64 = 5_000;
/// With this remainder, exactly 1 % of a million orders are bad, including the last of some partitions.
const BAD_REMAINDER: i64 = 66;

impl Orders {
    /// Returns the number of orders in a partition.
    pub(crate) fn of(self, partition: i32) -> i64 {
        share(self.total, partition)
    }

    /// Returns what is wrong with the order that has this sequence number, if anything.
    pub(crate) fn fault(self, seq: i64) -> Option<Fault> {
        match (self.bad, seq % BAD_EVERY, seq % VIOLATION_EVERY) {
            (true, _, BAD_REMAINDER) => Some(Fault::ViolatesCheck),
            (true, BAD_REMAINDER, _) => Some(Fault::InvalidAmount),
            _ => None,
        }
    }

    /// Returns the SQL condition that selects the bad orders.
    pub(crate) fn is_bad(self) -> String {
        format!("{} AND seq % {BAD_EVERY} = {BAD_REMAINDER}", self.bad)
    }

    /// Returns the sequence numbers of the valid orders in a partition.
    pub(crate) fn valid_sequence_numbers(self, partition: i32) -> impl Iterator<Item = i64> {
        (0..self.of(partition)).filter(move |seq| self.fault(*seq).is_none())
    }

    /// Returns the number of valid orders in a partition.
    pub(crate) fn good(self, partition: i32) -> i64 {
        self.valid_sequence_numbers(partition).count() as i64
    }

    /// Returns the sequence number that follows the last valid order of a partition.
    pub(crate) fn end(self, partition: i32) -> i64 {
        self.valid_sequence_numbers(partition).last().map_or(0, |seq| seq + 1)
    }

    /// Returns the total number of valid orders.
    pub(crate) fn total_good(self) -> i64 {
        (0..PARTITIONS).map(|partition| self.good(partition)).sum()
    }

    /// Returns the total number of orders with this fault.
    pub(crate) fn total_of(self, fault: Fault) -> i64 {
        let places = (0..PARTITIONS).flat_map(|partition| 0..self.of(partition));
        places.filter(|seq| self.fault(*seq) == Some(fault)).count() as i64
    }

    /// Returns whether some orders are bad.
    pub(crate) fn with_bad(self) -> bool {
        self.bad
    }

    /// Returns the sum of the amounts of all valid orders, in cents.
    pub(crate) fn cents(self) -> i64 {
        (0..PARTITIONS).flat_map(|partition| self.valid_sequence_numbers(partition).map(cents)).sum()
    }
}

/// Returns how many of `total` items a partition gets in a round-robin distribution.
pub(crate) fn share(total: i64, partition: i32) -> i64 {
    let partitions = i64::from(PARTITIONS);
    total / partitions + i64::from(i64::from(partition) < total % partitions)
}

/// Returns the amount of the order with this sequence number.
pub(crate) fn cents(seq: i64) -> i64 {
    seq % 9_973 + 1
}

fn value(mode: Mode, partition: i32, seq: i64, fault: Option<Fault>) -> Vec<u8> {
    let cents = cents(seq);
    let amount = match fault {
        Some(Fault::InvalidAmount) => "\"much\"".to_owned(),
        _ => format!("{}.{:02}", cents / 100, cents % 100),
    };
    let (customer, times) = match mode {
        Mode::Add => (accounts::of(partition, seq), "\"times\":1,"),
        _ => (seq % 50_021, ""),
    };
    let customer = if fault == Some(Fault::ViolatesCheck) { -1 } else { customer };
    let head = format!(
        "{{\"partition_id\":{partition},\"seq\":{seq},\"customer\":{customer},\"amount\":{amount},{times}\"note\":\""
    );
    let filler = BYTES - head.len() - 2;
    format!("{head}{}\"}}", "o".repeat(filler)).into_bytes()
}

/// Creates the topic, and fills its partitions evenly.
pub(crate) async fn produce(kafka: &Kafka, mode: Mode, total: i64, bad: bool) -> Orders {
    let orders = Orders { total, bad };
    let begin = Instant::now();
    kafka.create_topic(TOPIC, PARTITIONS, &[]).await;
    let longest = orders.of(0);
    for first in (0..longest).step_by(STEP as usize) {
        let records = (0..PARTITIONS).flat_map(|partition| {
            let last = (first + STEP).min(orders.of(partition));
            (first..last)
                .map(move |seq| Record::to(partition).value(value(mode, partition, seq, orders.fault(seq))))
        });
        kafka.produce(TOPIC, records).await;
    }
    eprintln!("produced {total} orders in {:.0} s", begin.elapsed().as_secs_f64());
    orders
}
