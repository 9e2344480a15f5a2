//! Random histories of bad records, corrections, changed columns, deletes, versions and replays.
//!
//! The reference applies all written records in the order of their offsets. The table must equal it after
//! every replay, so no replay may undo a later record. A replay must also write every dead letter that is
//! valid and not superseded, unless it has to wait for an earlier one.
//!
//! `ONCESINK_TEST_SEEDS` chooses the seeds, as in `7` or `0..300`. The remainder of a seed divided by three
//! chooses its database, and the quotient chooses its table mapping.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::AssertUnwindSafe;

use futures_util::{FutureExt, StreamExt, stream};
use oncesink_test_support::SeededRandom;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::{Value, json};

use super::corrections::correct_as_in_the_manual;
use super::{pipeline_with_columns, set_content};
use crate::harness::{Mysql, Sqlite, TIMEOUT, TestDatabase, TestPipeline, command_output};
use crate::mapping::random::seeds;

const ROUNDS: u64 = 3;
const RECORDS_PER_ROUND: usize = 40;
const ROWS: u64 = 20;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Mapping {
    Upserts,
    Versions,
    VersionsAndDeletes,
    VersionsAndSoftDeletes,
    Totals,
}

/// A record, as it was produced or corrected.
#[derive(Clone, Copy, Debug)]
struct Change {
    row: u64,
    /// Chooses one of several keys that the database considers equal.
    spelling: usize,
    is_delete: bool,
    /// The value of the column `v`, which no other record has.
    v: i64,
    version: u64,
    /// A further field, whose column exists only at times.
    field: Option<&'static str>,
    fault: Option<Fault>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Currency,
    InvalidJson,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Status {
    Written,
    Pending,
    Discarded,
}

#[derive(Default)]
struct ReferenceRow {
    v: i64,
    version: u64,
    is_deleted: bool,
}

struct History<P: TestDatabase> {
    pipeline: TestPipeline<P>,
    dice: SeededRandom,
    mapping: Mapping,
    has_kafka_keys: bool,
    /// The further fields that have a column.
    columns: BTreeSet<&'static str>,
    /// The records, by offset.
    log: Vec<(Change, Status)>,
    journal: String,
}

impl<P: TestDatabase> History<P> {
    async fn new(seed: u64) -> Self {
        use Mapping::{Totals, Upserts, Versions, VersionsAndDeletes, VersionsAndSoftDeletes};

        let variant = (seed / 3) as usize;
        let mapping = [Upserts, Versions, VersionsAndDeletes, VersionsAndSoftDeletes, Totals][variant % 5];
        let has_kafka_keys = variant % 2 == 1;

        let mut options = vec!["mode = 'upsert'"];
        options.extend(match mapping {
            Upserts => None,
            Totals => Some("columns.v = { add = true }"),
            _ => Some("newer = 'version'"),
        });
        options.push(match mapping {
            VersionsAndSoftDeletes => "delete = 'soft:gone'",
            _ if has_kafka_keys && mapping != Versions => "delete = 'tombstone'",
            _ => "delete = 'none'",
        });
        if !has_kafka_keys {
            options.push("key_from = 'value'");
            options.extend((mapping != Versions).then_some("delete_when = { 'value.op' = 'removed' }"));
        }

        options.push("columns.id.round = true");

        let columns = "id varchar(30) PRIMARY KEY, v bigint, version bigint, gone boolean, dropped bigint";
        let lines = format!("table = {{ {} }}", options.join(", "));
        Self {
            pipeline: pipeline_with_columns("random_replay", 1, columns, &lines).await,
            dice: SeededRandom::new(seed),
            mapping,
            has_kafka_keys,
            columns: BTreeSet::from(["dropped"]),
            log: Vec::new(),
            journal: lines + "\n",
        }
    }

    async fn happen(&mut self) {
        let add_in = self.dice.within(0..ROUNDS);
        let drop_in = self.dice.within(0..ROUNDS);

        for round in 0..ROUNDS {
            self.produce().await;
            if round == add_in {
                self.alter("ADD COLUMN added bigint").await;
                self.columns.insert("added");
            }
            if round == drop_in {
                self.alter("DROP COLUMN dropped").await;
                self.columns.remove("dropped");
            }
            self.correct().await;

            // Some dead letters are replayed before earlier ones, or discarded.
            let some = self.choose_pending(30);
            if self.dice.chance(80) {
                self.replay(some).await;
            } else {
                self.discard(some).await;
            }
            if round == ROUNDS - 1 || self.dice.chance(40) {
                let all = self.choose_pending(100);
                self.replay(all).await;
            }
        }

        let output = self.pipeline.cli("verify --json").await;
        let report: Value = serde_json::from_str(&output.out).expect(&output.err);
        assert_eq!([&report["missing"], &report["extra"], &report["different"]], [0, 0, 0], "{report}");
    }

    fn draw_change(&mut self, offset: usize) -> Change {
        let is_delete = self.mapping != Mapping::Versions && self.dice.chance(15);
        let field = self.dice.choose(&[None, None, Some("added"), Some("dropped")]);
        let faults = [None, None, None, Some(Fault::Currency), Some(Fault::InvalidJson)];
        let fault = self.dice.choose(&faults);

        Change {
            row: self.dice.within(0..ROWS),
            spelling: if P::KIND == "mysql" { self.dice.index(3) } else { 0 },
            is_delete,
            v: 1000 + offset as i64,
            version: self.dice.within(1..4) + offset as u64 / 30,
            field: field.filter(|_| !is_delete),
            fault: fault.filter(|_| !is_delete),
        }
    }

    /// Returns the key and the value of a record.
    fn encode(&self, change: &Change) -> (Option<String>, Option<String>) {
        let name = ["user", "User", "üser"][change.spelling];
        let id = json!({ "id": format!("{name}@{:02}.example", change.row) });
        let key = self.has_kafka_keys.then(|| id.to_string());
        let mut value = if self.has_kafka_keys { json!({}) } else { id };

        if change.is_delete {
            value["op"] = json!("removed");
            return (key, (!self.has_kafka_keys).then(|| value.to_string()));
        }

        value["v"] = match change.fault {
            None => json!(change.v),
            Some(Fault::Currency) => json!(format!("{} EUR", change.v)),
            Some(Fault::InvalidJson) => return (key, Some("{".to_owned())),
        };
        if self.has_versions() {
            value["version"] = json!(change.version);
        }
        if let Some(field) = change.field {
            value[field] = json!(1);
        }
        (key, Some(value.to_string()))
    }

    fn has_versions(&self) -> bool {
        !matches!(self.mapping, Mapping::Upserts | Mapping::Totals)
    }

    fn is_valid(&self, change: &Change) -> bool {
        change.fault.is_none() && change.field.is_none_or(|field| self.columns.contains(field))
    }

    async fn produce(&mut self) {
        let mut records = Vec::new();
        for offset in self.log.len()..self.log.len() + RECORDS_PER_ROUND {
            let change = self.draw_change(offset);
            let status = if self.is_valid(&change) { Status::Written } else { Status::Pending };
            self.log.push((change, status));

            let (key, value) = self.encode(&change);
            self.journal += &format!("{offset}: {key:?} {value:?} {status:?}\n");
            let record = key.into_iter().fold(Record::to(0), Record::key);
            records.push(value.into_iter().fold(record, Record::value));
        }

        self.pipeline.kafka.produce(&self.pipeline.topic, records).await;
        self.pipeline.run_until_end().await;
        self.compare().await;
    }

    async fn alter(&mut self, change: &str) {
        self.journal += &format!("{change}\n");
        self.pipeline.schema.execute(&format!("ALTER TABLE \"{}\" {change}", self.pipeline.topic)).await;
    }

    fn choose_pending(&mut self, percent: u64) -> Vec<usize> {
        let pending = (0..self.log.len()).filter(|offset| self.log[*offset].1 == Status::Pending);
        pending.filter(|_| self.dice.chance(percent)).collect()
    }

    /// Removes the currencies, and gives some dead letters a new content, which may concern another row.
    async fn correct(&mut self) {
        // The manual's statement selects dead letters by their reason, which an unknown field may have given.
        let query = "SELECT concat(record_offset, '') FROM oncesink_dead_letters
                     WHERE status = 'new' AND reason = 'not_a_number'";
        correct_as_in_the_manual(&self.pipeline).await;
        for offset in self.pipeline.schema.texts(query).await {
            self.log[offset.parse::<usize>().unwrap()].0.fault = None;
        }
        self.journal += "corrected the currencies\n";

        for offset in self.choose_pending(50) {
            let drawn = self.draw_change(offset);
            let row = if self.dice.chance(30) { drawn.row } else { self.log[offset].0.row };
            let change = Change { row, is_delete: false, field: None, fault: None, ..drawn };
            self.log[offset].0 = change;

            let (key, value) = self.encode(&change);
            self.journal += &format!("corrected {offset} to {key:?} {value:?}\n");
            for (column, content) in [("record_key", key), ("record_value", value)] {
                if let Some(content) = content {
                    set_content(&self.pipeline, offset as i64, column, &content).await;
                }
            }
        }
    }

    /// Returns whether a later record that was written prevents the replay of a dead letter.
    fn is_superseded(&self, offset: usize) -> bool {
        let letter = &self.log[offset].0;
        let only_adds = |change: &Change| {
            !change.is_delete && change.field.is_none_or(|field| !self.columns.contains(field))
        };

        let later = self.log[offset + 1..].iter();
        later.filter(|(later, status)| *status == Status::Written && later.row == letter.row).any(
            |(later, _)| match self.mapping {
                Mapping::Versions => later.version >= letter.version,
                Mapping::Totals => !only_adds(letter) || !only_adds(later),
                _ => true,
            },
        )
    }

    /// Returns the offsets of the pending dead letters of the same row that precede one, and are still bad.
    fn earlier_bad_letters(&self, offset: usize) -> impl Iterator<Item = usize> {
        (0..offset).filter(move |earlier| {
            let (change, status) = &self.log[*earlier];
            *status == Status::Pending && change.row == self.log[offset].0.row && !self.is_valid(change)
        })
    }

    /// Returns whether writing a dead letter would certainly supersede an earlier one that could still be
    /// fixed.
    fn must_wait(&self, offset: usize) -> bool {
        let shows_row =
            |earlier: usize| self.has_kafka_keys || self.log[earlier].0.fault != Some(Fault::InvalidJson);
        self.mapping != Mapping::Totals
            && self
                .earlier_bad_letters(offset)
                .any(|earlier| shows_row(earlier) && !self.is_superseded(earlier))
    }

    async fn replay(&mut self, offsets: Vec<usize>) {
        if offsets.is_empty() {
            return;
        }
        let output = self.run("replay", &offsets).await;

        let left = output["left"].as_array().unwrap_or_else(|| panic!("{output}")).iter();
        let left = BTreeMap::from_iter(
            left.map(|left| (left["offset"].as_u64().unwrap() as usize, left["obstacle"].as_str().unwrap())),
        );
        let mut wrong = Vec::new();
        for offset in offsets {
            let obstacle = left.get(&offset).copied();
            let is_waiting =
                obstacle == Some("earlier_letter") && self.earlier_bad_letters(offset).next().is_some();
            let is_right = match (self.is_valid(&self.log[offset].0), self.is_superseded(offset)) {
                (true, false) if obstacle.is_some() => is_waiting,
                (true, false) => !self.must_wait(offset),
                (true, true) => obstacle == Some("superseded"),
                (false, _) => is_waiting || matches!(obstacle, Some("still_bad" | "superseded")),
            };
            wrong.extend((!is_right).then_some((offset, obstacle)));
            if obstacle.is_none() {
                self.log[offset].1 = Status::Written;
            }
        }

        self.compare().await;
        assert!(wrong.is_empty(), "these dead letters have the wrong outcome: {wrong:?}");
    }

    async fn discard(&mut self, offsets: Vec<usize>) {
        if !offsets.is_empty() {
            self.run("discard --reason test", &offsets).await;
        }
        offsets.into_iter().for_each(|offset| self.log[offset].1 = Status::Discarded);
    }

    async fn run(&mut self, subcommand: &str, offsets: &[usize]) -> Value {
        self.journal += &format!("{subcommand} {offsets:?}\n");
        let places = offsets.iter().map(|offset| format!("{}/0@{offset}", self.pipeline.topic));
        let places = Vec::from_iter(places);
        let arguments = ["--json", "dead-letters"].into_iter().chain(subcommand.split(' '));
        let arguments = Vec::from_iter(arguments.chain(places.iter().map(String::as_str)));

        let output = command_output(self.pipeline.command(&arguments).run(TIMEOUT).await);
        serde_json::from_str(&output.out).expect(&output.err)
    }

    /// Applies the written records in the order of their offsets, and returns the rows as `row=v`.
    fn reference(&self) -> Vec<String> {
        let mut rows = BTreeMap::<u64, ReferenceRow>::new();
        for (change, _) in self.log.iter().filter(|(_, status)| *status == Status::Written) {
            let row = rows.entry(change.row).or_default();
            if change.is_delete && self.mapping == Mapping::VersionsAndSoftDeletes {
                row.is_deleted = true;
            } else if change.is_delete {
                rows.remove(&change.row);
            } else if self.mapping == Mapping::Totals {
                row.v += change.v;
            } else if !self.has_versions() || change.version >= row.version {
                *row = ReferenceRow { v: change.v, version: change.version, is_deleted: false };
            }
        }

        rows.iter().filter(|(_, row)| !row.is_deleted).map(|(id, row)| format!("{id:02}={}", row.v)).collect()
    }

    async fn compare(&self) {
        let table = &self.pipeline.topic;
        let query =
            format!("SELECT concat(substr(id, 6, 2), '=', v) FROM \"{table}\" WHERE gone IS NOT TRUE");
        let mut rows = self.pipeline.schema.texts(&query).await;
        rows.sort();

        assert_eq!(rows, self.reference(), "the table differs from the reference");
    }
}

async fn check<P: TestDatabase>(remainder: u64, default_seeds: &str) {
    let run = async |seed: u64| {
        let mut history = History::<P>::new(seed).await;
        let has_failed = AssertUnwindSafe(history.happen()).catch_unwind().await.is_err();
        if has_failed {
            println!("seed {seed} failed after:\n{}", history.journal);
        }

        history.pipeline.kafka.delete_topic(&history.pipeline.topic).await;
        has_failed.then(|| seed.to_string())
    };

    let seeds = seeds(default_seeds).into_iter().filter(|seed| seed % 3 == remainder);
    let results: Vec<_> = stream::iter(seeds).map(run).buffer_unordered(2).collect().await;
    let failed = Vec::from_iter(results.into_iter().flatten());
    assert!(failed.is_empty(), "ONCESINK_TEST_SEEDS={} failed", failed.join(","));
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres() {
    check::<Schema>(0, "0..6").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn mysql() {
    check::<Mysql>(1, "0..15").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sqlite() {
    check::<Sqlite>(2, "15..30").await;
}
