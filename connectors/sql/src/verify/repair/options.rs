//! What the user has chosen for a repair.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;

use oncesink_engine::TopicPartition;

use crate::verify::VerifiableDatabase;
use crate::verify::doubts::list;
use crate::verify::run::Verification;

/// The rows that a repair may change, and where it saves the SQL that reverses it.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct RepairOptions {
    /// The tables to repair, with or without their schemas. If there are none, all tables are repaired.
    pub tables: Vec<String>,
    /// The records whose rows are repaired. If there are none, all rows are repaired.
    pub offsets: Vec<OffsetRange>,
    /// Whether to repair tables that have triggers.
    pub allows_triggers: bool,
    /// The directory for the reverse script. By default, the first writable one of several is used.
    pub reverse_directory: Option<PathBuf>,
}

impl RepairOptions {
    pub(super) fn selects_table(&self, table: &str) -> bool {
        self.tables.is_empty() || self.tables.iter().any(|name| is_name_of(name, table))
    }
}

fn is_name_of(name: &str, table: &str) -> bool {
    name == table || table.split_once('.').is_some_and(|(_, unqualified)| name == unqualified)
}

/// Some offsets of a partition, written as `TOPIC/PARTITION@FIRST-LAST`.
#[derive(Clone, Debug)]
pub struct OffsetRange {
    pub(super) place: TopicPartition,
    pub(super) offsets: RangeInclusive<i64>,
}

impl FromStr for OffsetRange {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parse = || {
            let (place, offsets) = text.split_once('@')?;
            let (topic, partition) = place.split_once('/')?;
            let (first, last) = offsets.split_once('-').unwrap_or((offsets, offsets));
            let last = if last.is_empty() { i64::MAX } else { last.parse().ok()? };
            Some(Self {
                place: TopicPartition::new(topic, partition.parse().ok()?),
                offsets: first.parse().ok()?..=last,
            })
        };
        match parse() {
            None => {
                Err("write TOPIC/PARTITION@FIRST-LAST, as in orders/0@100-199, orders/0@100- or orders/0@7")
            }
            Some(range) if range.offsets.is_empty() => Err("the last offset is lower than the first"),
            Some(range) => Ok(range),
        }
    }
}

impl<D: VerifiableDatabase> Verification<'_, D> {
    /// Checks that the sink has the tables and partitions to which the repair is limited.
    ///
    /// # Errors
    /// Returns a message that lists the valid choices.
    pub fn check_selection(&self) -> Result<(), String> {
        let Some(options) = self.request.repair else { return Ok(()) };
        let choices = |names: &[String]| list(names).unwrap_or_else(|| "none".to_owned());
        let tables = Vec::from_iter(self.tables.iter().map(|model| model.table().display()));
        for name in &options.tables {
            let problem = match tables.iter().filter(|table| is_name_of(name, table)).count() {
                0 => "the sink has no usable table with this name",
                1 => continue,
                _ => "several schemas have such a table",
            };
            return Err(format!("--table {name:?}: {problem}. The sink's tables are: {}", choices(&tables)));
        }
        if let Some(range) = options.offsets.iter().find(|range| self.sources.index_of(&range.place).is_err())
        {
            let places =
                Vec::from_iter(self.sources.partitions.iter().map(|partition| partition.place.to_string()));
            return Err(format!(
                "--offsets: the sink has not read {}. Its partitions are: {}",
                range.place,
                choices(&places)
            ));
        }
        Ok(())
    }
}
