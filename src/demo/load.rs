//! What a demo sends, and into which table: made-up orders, or the records of a file.
//!
//! Invariant: each record that is sent becomes exactly one row, with a number of its own. Without that the count would mean nothing.

use std::path::Path;
use std::sync::Arc;

use oncesink::config::{Config, Environment, Known, Librdkafka};
use oncesink::plan::dry::{self, Proposal, Wish};
use oncesink::{Part, Record, SinkError, SliceBuilder, TopicPartition};
use oncesink_sqlite::DRY;
use serde_json::value::RawValue;

use super::file;
use super::orders::{self, PARTITIONS};
use super::progress::grouped;
use crate::exit::Failed;
use crate::json_file::{self, Entry};

/// The mock keeps 5 MB of a partition, and drops older records in silence.
const PARTITION_BYTES: usize = 4_000_000;
/// What a record has there beside its value: a key, and at worst the head of a batch.
const OVERHEAD: usize = 100;
/// With fewer records there is too little to interrupt.
const RECORDS_MIN: usize = 600;

/// What topic and table are called, and the column that tells records apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Ledger {
    pub(super) name: &'static str,
    pub(super) id: &'static str,
}

pub(super) const ORDERS: Ledger = Ledger { name: "orders", id: "order_id" };
pub(super) const RECORDS: Ledger = Ledger { name: "records", id: "demo_id" };

pub(super) struct Load {
    pub(super) ledger: Ledger,
    pub(super) values: Vec<String>,
    /// `CREATE TABLE` for the sink, and for the naive loop. No key, on purpose: one would hide a duplicate.
    pub(super) tables: [String; 2],
    /// The sink's section for its table.
    pub(super) section: String,
    /// What was made of the file.
    pub(super) notes: Vec<String>,
}

impl Load {
    pub(super) fn orders(count: i64) -> Self {
        let table = "CREATE TABLE orders (order_id TEXT, customer TEXT, amount DECIMAL(12, 2), placed_at TIMESTAMPTZ)";
        Self {
            ledger: ORDERS,
            values: (0..count).map(orders::order).collect(),
            tables: [table; 2].map(str::to_owned),
            section: String::new(),
            notes: Vec::new(),
        }
    }

    /// The records of a file, again and again until they are so many.
    pub(super) fn of_file(path: &Path, count: i64) -> Result<Self, Failed> {
        let wrong = |why| Failed::configuration(format!("{}: {why}", path.display()));
        let count = usize::try_from(count).unwrap_or(0);
        let mut entries: Vec<Entry> =
            json_file::read(path, "--records")?.into_iter().flat_map(elements).collect();
        let all = entries.len();
        entries.truncate(count);
        let part = part(&entries);
        let records: Vec<Record<'_>> = part.records().collect();
        let wish = Wish {
            topic: RECORDS.name,
            taken: &[],
            ledger: Some(RECORDS.id),
            snake_case: false,
            offsets: false,
        };
        let Proposal { sql, keys, format, .. } = DRY.propose(&wish, &records).map_err(wrong)?;
        let section = format!("\n[sinks.{}.table]\n{keys}", RECORDS.name);
        let rows = with_a_row(&entries, &records, &sql, &section)?;
        let values = fitting(rows.iter().copied().cycle().take(count));
        if values.len() < RECORDS_MIN {
            let size = PARTITION_BYTES * PARTITIONS as usize / RECORDS_MIN / 1000;
            return Err(wrong(format!(
                "its records are too large for the embedded broker; use records smaller than {size} kB"
            )));
        }
        let [all, used, sent] =
            [all, rows.len().min(values.len()), values.len()].map(|number| grouped(number as i64));
        let repeated = if used == sent { String::new() } else { format!(", repeated to make {sent}") };
        let mut notes = vec![format!(
            "{}: {format}; {used} of its {all} records{repeated}, numbered in {}",
            path.display(),
            RECORDS.id
        )];
        if rows.len() < entries.len() {
            notes.push(format!(
                "records skipped because they do not produce exactly one row: {}",
                entries.len() - rows.len()
            ));
        }
        Ok(Self {
            ledger: RECORDS,
            values,
            tables: [sql, "CREATE TABLE records (demo_id TEXT, value TEXT)".to_owned()],
            section,
            notes,
        })
    }
}

/// An array is so many records, as in a file that a program exported.
fn elements(entry: Entry) -> Vec<Entry> {
    let Ok(elements) = serde_json::from_str::<Vec<Box<RawValue>>>(entry.json.get()) else {
        return vec![entry];
    };
    (1..)
        .zip(elements)
        .map(|(nth, json)| Entry { place: format!("{}, element {nth}", entry.place), json })
        .collect()
}

fn part(entries: &[Entry]) -> Part {
    let mut slice = SliceBuilder::new(TopicPartition::new(RECORDS.name, 0), 0);
    for (offset, entry) in (0..).zip(entries) {
        slice.push(offset, None, None, Some(b"0"), Some(entry.json.get().as_bytes()), []);
    }
    Part::whole(Arc::new(slice.build()))
}

/// The values that become one row. A bad one would stop the sink half-way, so it is told now.
fn with_a_row<'e>(
    entries: &'e [Entry],
    records: &[Record<'_>],
    sql: &str,
    section: &str,
) -> Result<Vec<&'e str>, Failed> {
    let kinds = crate::Command::bundled().registry.kinds();
    let text = file::configuration("not-yet:1", 1, RECORDS, section);
    let config = Config::parse(
        &text,
        file::CONFIGURATION,
        &Environment::default(),
        &Known { kafka: &Librdkafka, kinds: &kinds },
    )?;
    let tables = dry::tables(sql, file::DATABASE, DRY.target()).map_err(Failed::preflight)?;
    let mut values = Vec::new();
    for (entry, effects) in
        entries.iter().zip(crate::dry::trial(&config.sinks[0], &tables, RECORDS.name, records)?.effects)
    {
        let effects = effects.map_err(|error| {
            let why = match error {
                SinkError::Bad(bad) => bad.into_iter().map(|bad| bad.message).collect(),
                other => other.to_string(),
            };
            Failed::configuration(format!("{}: bad record: {why}. Remove it to run the demo", entry.place))
        })?;
        values.extend((effects.len() == 1).then(|| entry.json.get()));
    }
    Ok(values)
}

/// As many as the partitions hold, which get them in turn.
fn fitting<'v>(values: impl Iterator<Item = &'v str>) -> Vec<String> {
    let mut bytes = [0; PARTITIONS as usize];
    let fit = values.zip((0..bytes.len()).cycle()).take_while(|(value, partition)| {
        bytes[*partition] += value.len() + OVERHEAD;
        bytes[*partition] <= PARTITION_BYTES
    });
    fit.map(|(value, _)| value.to_owned()).collect()
}
