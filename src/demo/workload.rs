//! The records that the demo produces, and the tables for them. The records are generated orders or come from
//! a file.
//!
//! Invariant: each record has a unique number and becomes exactly one row. Counting the rows would otherwise
//! prove nothing.

use std::path::Path;
use std::sync::Arc;

use oncesink::config::{Config, Environment, LibrdkafkaValidator, SupportedKindsAndProperties};
use oncesink::internal::offline::{self, ProposalRequest, TableProposal};
use oncesink::{Part, Record, SinkError, SliceBuilder, TopicPartition};
use oncesink_sqlite::internal::DRY;
use serde_json::value::RawValue;

use super::file;
use super::orders::{self, PARTITIONS};
use crate::exit::CliError;
use crate::json_file::{self, JsonFileEntry};
use crate::output::grouped;

/// The most bytes that are produced to one partition. The mock broker keeps 5 MB, and silently drops older
/// records.
const PARTITION_BYTES: usize = 4_000_000;
/// The bytes that a record takes in a partition besides its value: its key and, at worst, a batch header.
const OVERHEAD: usize = 100;
/// The fewest records for a demo. With fewer, a consumer finishes before it can be killed often enough.
const RECORDS_MIN: usize = 600;

/// The name of the demo's topic and table, and the column that identifies each record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DemoTable {
    pub(super) name: &'static str,
    pub(super) id: &'static str,
}

pub(super) const ORDERS: DemoTable = DemoTable { name: "orders", id: "order_id" };
pub(super) const RECORDS: DemoTable = DemoTable { name: "records", id: "demo_id" };

/// The records that the demo produces, with the tables and the mapping that fit them.
pub(super) struct DemoWorkload {
    pub(super) demo_table: DemoTable,
    pub(super) values: Vec<String>,
    /// The `CREATE TABLE` statements for the sink and for the naive consumer. The tables have no key, because
    /// a key would hide duplicates.
    pub(super) tables: [String; 2],
    /// The `table` section of the sink's configuration.
    pub(super) section: String,
    /// Messages that tell the user which records of the file are used.
    pub(super) notes: Vec<String>,
}

impl DemoWorkload {
    pub(super) fn orders(count: i64) -> Self {
        let table = "CREATE TABLE orders (order_id TEXT, customer TEXT, amount DECIMAL(12, 2), placed_at TIMESTAMPTZ)";
        Self {
            demo_table: ORDERS,
            values: (0..count).map(orders::order).collect(),
            tables: [table; 2].map(str::to_owned),
            section: String::new(),
            notes: Vec::new(),
        }
    }

    /// Reads the records of a file, and repeats them until there are `count` records.
    pub(super) fn from_file(path: &Path, count: i64) -> Result<Self, CliError> {
        let wrong = |why| CliError::configuration(format!("{}: {why}", path.display()));
        let count = usize::try_from(count).unwrap_or(0);
        let mut entries: Vec<JsonFileEntry> =
            json_file::read(path, "--records")?.into_iter().flat_map(elements).collect();
        let all = entries.len();
        entries.truncate(count);

        let part = part(&entries);
        let records: Vec<Record<'_>> = part.records().collect();
        let request = ProposalRequest {
            topic: RECORDS.name,
            ledger: Some(RECORDS.id),
            offsets: Some(false),
            ..ProposalRequest::default()
        };
        let TableProposal { sql, keys, format, .. } = DRY.propose(&request, &records).map_err(wrong)?;
        let section = format!("\n[sinks.{}.table]\n{keys}", RECORDS.name);

        let rows = single_row_values(&entries, &records, &sql, &section)?;
        let values = take_while_fitting(rows.iter().copied().cycle().take(count));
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
            demo_table: RECORDS,
            values,
            tables: [sql, "CREATE TABLE records (demo_id TEXT, value TEXT)".to_owned()],
            section,
            notes,
        })
    }
}

/// Splits a JSON array into one record per element, since exported files often consist of one array.
fn elements(entry: JsonFileEntry) -> Vec<JsonFileEntry> {
    let Ok(elements) = serde_json::from_str::<Vec<Box<RawValue>>>(entry.json.get()) else {
        return vec![entry];
    };
    (1..)
        .zip(elements)
        .map(|(nth, json)| JsonFileEntry { location: format!("{}, element {nth}", entry.location), json })
        .collect()
}

fn part(entries: &[JsonFileEntry]) -> Part {
    let mut slice = SliceBuilder::new(TopicPartition::new(RECORDS.name, 0), 0);
    for (offset, entry) in (0..).zip(entries) {
        slice.push(offset, None, None, Some(b"0"), Some(entry.json.get().as_bytes()), []);
    }
    Part::whole(Arc::new(slice.build()))
}

/// Returns the values that produce exactly one row. A bad record is reported now, because it would stop the
/// sink in the middle of the demo.
fn single_row_values<'e>(
    entries: &'e [JsonFileEntry],
    records: &[Record<'_>],
    sql: &str,
    section: &str,
) -> Result<Vec<&'e str>, CliError> {
    let registry = crate::Command::bundled().registry;
    let kinds = registry.kinds();
    let text = file::configuration("not-yet:1", 1, RECORDS, section);
    let config = Config::parse(
        &text,
        file::CONFIGURATION,
        &Environment::default(),
        &SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds },
    )?;
    let tables = offline::tables(sql, file::DATABASE, DRY.dialect()).map_err(CliError::preflight)?;

    let mut values = Vec::new();
    for (entry, effects) in
        entries.iter().zip(registry.trial(&config.sinks[0], &tables, RECORDS.name, records)?.effects)
    {
        let effects = effects.map_err(|error| {
            let why = match error {
                SinkError::Bad(bad) => bad.into_iter().map(|bad| bad.message).collect(),
                other => other.to_string(),
            };
            CliError::configuration(format!(
                "{}: bad record: {why}. Remove it to run the demo",
                entry.location
            ))
        })?;
        values.extend((effects.len() == 1).then(|| entry.json.get()));
    }
    Ok(values)
}

/// Returns as many of the values as fit into the partitions when they are distributed round-robin.
fn take_while_fitting<'v>(values: impl Iterator<Item = &'v str>) -> Vec<String> {
    let mut bytes = [0; PARTITIONS as usize];
    let fit = values.zip((0..bytes.len()).cycle()).take_while(|(value, partition)| {
        bytes[*partition] += value.len() + OVERHEAD;
        bytes[*partition] <= PARTITION_BYTES
    });
    fit.map(|(value, _)| value.to_owned()).collect()
}
