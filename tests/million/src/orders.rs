//! The topic: orders of 300 bytes whose partition and place in it are in the record, so that each row tells which record it is. On demand one in a hundred
//! is bad, most of them for whoever reads them, a few for the table alone.

use std::time::Instant;

use oncesink_test_support::kafka::{Kafka, Record};

use crate::accounts;

/// The topic, and the table that gets its name.
pub(crate) const TOPIC: &str = "orders";
/// Partitions of the topic.
pub(crate) const PARTITIONS: i32 = 6;
const BYTES: usize = 300;
const STEP: i64 = 5_000;

/// How rows are written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Mode {
    /// Every record a new row: no key could hide a duplicate.
    #[default]
    Insert,
    /// Each record's row by its key: a trigger counts how often a row was written, so that a duplicate shows all the same.
    Upsert,
    /// Each record's amount is added to the row of its account: a duplicate is money that nobody paid.
    Add,
}

impl Mode {
    /// The table in a SQLite file, and the view `written` that tells how often each order was.
    pub(crate) const fn file_tables(self) -> &'static str {
        match self {
            Self::Add => accounts::TABLE,
            Self::Insert => {
                "CREATE TABLE orders (partition_id INTEGER, seq INTEGER, customer INTEGER, amount DECIMAL(12, 2), note TEXT);
                 CREATE VIEW written AS SELECT partition_id, seq, COUNT(*) AS times, SUM(amount) AS amount FROM orders GROUP BY partition_id, seq;"
            }
            Self::Upsert => {
                "CREATE TABLE orders (partition_id INTEGER NOT NULL, seq INTEGER NOT NULL, customer INTEGER, amount DECIMAL(12, 2), note TEXT,
                                      times INTEGER NOT NULL DEFAULT 1, PRIMARY KEY (partition_id, seq));
                 CREATE TRIGGER again AFTER UPDATE OF note ON orders FOR EACH ROW
                 BEGIN UPDATE orders SET times = OLD.times + 1 WHERE rowid = NEW.rowid; END;
                 CREATE VIEW written AS SELECT partition_id, seq, times, amount FROM orders;"
            }
        }
    }

    /// The command's keys for it.
    pub(crate) const fn keys(self) -> &'static str {
        match self {
            Self::Insert => "",
            Self::Add => accounts::KEYS,
            Self::Upsert => {
                "[sinks.orders.table]\nmode = \"upsert\"\nkey = [\"partition_id\", \"seq\"]\nkey_from = \"value\"\ndelete = \"none\"\n"
            }
        }
    }
}

/// What was produced.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Orders {
    total: i64,
    /// One in a hundred is bad.
    bad: bool,
}

/// What is wrong with an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// Its amount is a word.
    Spoilt,
    /// Its customer is below zero, which only the table refuses.
    Refused,
}

/// Places of bad orders, in turns of so many; one in `REFUSED_EVERY` is for the table.
const BAD_EVERY: i64 = 100;
const REFUSED_EVERY: i64 = 5_000;
/// One in a hundred of a million, exactly; the last order of some partitions is one of them.
const BAD_PLACE: i64 = 66;

impl Orders {
    /// Orders of one partition.
    pub(crate) fn of(self, partition: i32) -> i64 {
        share(self.total, partition)
    }

    /// What is wrong with the order in this place of a partition, if anything.
    pub(crate) fn fault(self, seq: i64) -> Option<Fault> {
        match (self.bad, seq % BAD_EVERY, seq % REFUSED_EVERY) {
            (true, _, BAD_PLACE) => Some(Fault::Refused),
            (true, BAD_PLACE, _) => Some(Fault::Spoilt),
            _ => None,
        }
    }

    /// The same as a condition on the place, for the database.
    pub(crate) fn is_bad(self) -> String {
        format!("{} AND seq % {BAD_EVERY} = {BAD_PLACE}", self.bad)
    }

    /// Places of a partition whose orders are good.
    pub(crate) fn good_places(self, partition: i32) -> impl Iterator<Item = i64> {
        (0..self.of(partition)).filter(move |seq| self.fault(*seq).is_none())
    }

    /// Good orders of one partition.
    pub(crate) fn good(self, partition: i32) -> i64 {
        self.good_places(partition).count() as i64
    }

    /// The place behind the last good order of a partition.
    pub(crate) fn end(self, partition: i32) -> i64 {
        self.good_places(partition).last().map_or(0, |seq| seq + 1)
    }

    /// All good orders.
    pub(crate) fn total_good(self) -> i64 {
        (0..PARTITIONS).map(|partition| self.good(partition)).sum()
    }

    /// All orders with this fault.
    pub(crate) fn total_of(self, fault: Fault) -> i64 {
        let places = (0..PARTITIONS).flat_map(|partition| 0..self.of(partition));
        places.filter(|seq| self.fault(*seq) == Some(fault)).count() as i64
    }

    /// Whether there are bad ones.
    pub(crate) fn with_bad(self) -> bool {
        self.bad
    }

    /// The sum of the amounts of all good orders, in hundredths.
    pub(crate) fn cents(self) -> i64 {
        (0..PARTITIONS).flat_map(|partition| self.good_places(partition).map(cents)).sum()
    }
}

/// What a partition gets of so many things that are dealt out in turns.
pub(crate) fn share(total: i64, partition: i32) -> i64 {
    let partitions = i64::from(PARTITIONS);
    total / partitions + i64::from(i64::from(partition) < total % partitions)
}

/// The amount of the order in this place.
pub(crate) fn cents(seq: i64) -> i64 {
    seq % 9_973 + 1
}

fn value(mode: Mode, partition: i32, seq: i64, fault: Option<Fault>) -> Vec<u8> {
    let cents = cents(seq);
    let amount = match fault {
        Some(Fault::Spoilt) => "\"much\"".to_owned(),
        _ => format!("{}.{:02}", cents / 100, cents % 100),
    };
    let (customer, times) = match mode {
        Mode::Add => (accounts::of(partition, seq), "\"times\":1,"),
        _ => (seq % 50_021, ""),
    };
    let customer = if fault == Some(Fault::Refused) { -1 } else { customer };
    let head = format!(
        "{{\"partition_id\":{partition},\"seq\":{seq},\"customer\":{customer},\"amount\":{amount},{times}\"note\":\""
    );
    let filler = BYTES - head.len() - 2;
    format!("{head}{}\"}}", "o".repeat(filler)).into_bytes()
}

/// Makes the topic and writes all orders, round after round over the partitions.
pub(crate) async fn produce(kafka: &Kafka, mode: Mode, total: i64, bad: bool) -> Orders {
    let (orders, begin) = (Orders { total, bad }, Instant::now());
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
