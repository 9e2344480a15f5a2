//! Describes how the mappings of a sink use each of their tables.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::internal::tables::TargetTable;

use crate::batch::encode::SinkMappings;
use crate::config::template::TableName;
use crate::dialect::mode::Mode;
use crate::map::collected::CollectingColumn;
use crate::map::mapping::{Mapping, TombstonePolicy, check_key_column};
use crate::map::source::ColumnSource;
use crate::row::append_key;
use crate::table::column::Table;
use crate::verify::access::mapping_access;
use crate::verify::row_change::EncodedRow;

/// A real table and the ways in which a sink writes it.
#[derive(Debug)]
#[non_exhaustive]
pub struct DestinationTable {
    /// The real table.
    pub table: Arc<dyn Table>,
    /// The topics that write to the table.
    pub topics: BTreeSet<String>,
    /// The keys of the mappings, each with its columns in ascending order.
    pub keys: BTreeSet<Vec<usize>>,
    /// The columns to which records add.
    pub sums: BTreeSet<usize>,
    /// The columns for unknown fields, by their index.
    pub collecting: BTreeMap<usize, CollectingColumn>,
    /// The columns that some mapping computes with an expression. They are not compared.
    pub computed: BTreeSet<usize>,
    /// The columns that a record can fill.
    pub mapped: BTreeSet<usize>,
    /// The columns that some mapping can fill with a constant from the configuration.
    pub constants: BTreeSet<usize>,
    /// The columns that some mapping sets to NULL if a record lacks their field.
    pub optional: BTreeSet<usize>,
    /// The names of the triggers with unknown code that fire again if a change is written twice.
    pub repeated_triggers: BTreeSet<String>,
    /// Some mapping copies a table of another database.
    pub is_copy: bool,
    /// The columns of the option `newer`.
    pub versions: BTreeSet<usize>,
    /// The most rows that one value can write or delete, or `None` if there is no limit.
    pub rows_per_value: Option<u64>,
    /// A mapping has `mode = "replace"`, so several rows can share a key.
    pub replaces: bool,
    /// No record changes or deletes an existing row.
    pub only_creates: bool,
    /// No record creates a row.
    pub only_updates: bool,
    /// Unique indexes other than the key decide what a record does.
    pub uses_other_unique_indexes: bool,
    /// All records of a row have the same Kafka key, so compaction removes them in their order.
    pub follows_kafka_key: bool,
    /// The last record with a Kafka key shows whether the row exists, and its values are the latest.
    pub last_record_wins: bool,
    /// Some mapping deletes rows.
    pub may_delete: bool,
    /// By default, the sink refuses its first start if the table has rows.
    pub must_start_empty: bool,
    /// The real columns in which every mapping stores the topic, the partition and the offset.
    pub record_columns: [Option<usize>; 3],
}

impl DestinationTable {
    fn new(mappings: &[(&str, &Mapping)], table: Arc<dyn Table>) -> Self {
        let (each, columns) = (|| mappings.iter().map(|(_, mapping)| *mapping), 0..table.columns().len());
        let column_of = |source: ColumnSource| {
            let mut columns = columns.clone();
            columns.find(|column| each().all(|mapping| mapping.sources[*column].as_ref() == Some(&source)))
        };

        let ignores_any_conflict = table.dialect().is_some_and(|dialect| dialect.ignores_any_conflict);
        let may_delete = each().any(|mapping| {
            (mapping.section.deletes() || mapping.tombstones == TombstonePolicy::Delete)
                && mapping.section.soft.is_none()
        });

        // A change event that changes a key deletes one row and writes another.
        let rows_of_topic = |mappings: &[(&str, &Mapping)]| {
            mappings.iter().map(|(_, mapping)| 1 + u64::from(mapping.takes_delete_key_from_before)).sum()
        };
        let most_rows = mappings.chunk_by(|one, next| one.0 == next.0).map(rows_of_topic).max();
        // If mappings share a column, one that merges decides how it is compared.
        let mut collecting = Vec::from_iter(each().filter_map(Mapping::collecting_column));
        collecting.sort_by_key(|column| column.is_merged);

        Self {
            topics: mappings.iter().map(|(topic, _)| (*topic).to_owned()).collect(),
            keys: each()
                .filter(|mapping| !mapping.key.is_empty())
                .map(|mapping| Vec::from_iter(BTreeSet::from_iter(mapping.key.iter().copied())))
                .collect(),
            sums: each().flat_map(|mapping| mapping.merge.sums.clone()).collect(),
            collecting: collecting.into_iter().map(|column| (column.index, column)).collect(),
            computed: each().flat_map(|mapping| &mapping.merge.expressions).map(|one| one.column).collect(),
            mapped: columns
                .clone()
                .filter(|column| each().any(|mapping| mapping.sources[*column].is_some()))
                .collect(),
            constants: columns
                .clone()
                .filter(|column| each().any(|mapping| has_constant(mapping, *column)))
                .collect(),
            optional: each()
                .flat_map(|mapping| mapping.optional.iter().chain(&mapping.covered_by_optional).copied())
                .collect(),
            repeated_triggers: each()
                .flat_map(Mapping::repeated_triggers)
                .map(|one| one.name.clone())
                .collect(),
            is_copy: each().any(|mapping| mapping.section.is_copy()),
            versions: each().filter_map(|mapping| mapping.merge.version).collect(),
            rows_per_value: most_rows.filter(|_| each().all(|mapping| mapping.section.rows.is_none())),
            replaces: each().any(Mapping::replaces),
            only_creates: !may_delete && each().all(|mapping| !mapping.mode.folds() && !mapping.replaces()),
            only_updates: each().all(|mapping| mapping.mode == Mode::Update),
            uses_other_unique_indexes: each().any(|mapping| {
                (mapping.mode == Mode::InsertIgnore && (mapping.key.is_empty() || ignores_any_conflict))
                    || !mapping.section.accept_unique_indexes.is_empty()
            }),
            follows_kafka_key: each().all(follows_kafka_key),
            last_record_wins: each().all(last_record_wins),
            may_delete,
            must_start_empty: each().any(must_start_empty),
            record_columns: [ColumnSource::Topic, ColumnSource::Partition, ColumnSource::Offset]
                .map(column_of),
            table,
        }
    }

    /// Returns whether [`Self::append_key`] can compare the values of these columns.
    pub fn can_be_key(&self, columns: &[usize]) -> bool {
        let is_comparable = |column: &usize| {
            !self.computed.contains(column)
                && self.table.dialect().is_some_and(|of| check_key_column(&*self.table, of, *column).is_ok())
        };
        columns.iter().all(is_comparable) && self.table.check_key(columns).is_ok()
    }

    /// Appends the values of some columns in the form in which keys are compared. Returns `None` if the row
    /// lacks one of the values.
    pub fn append_key(&self, row: &EncodedRow, columns: &[usize], mut key: Vec<u8>) -> Option<Vec<u8>> {
        for column in columns {
            append_key(&*self.table, *column, row.cells().nth(*column)?.value()?, &mut key);
        }
        Some(key)
    }
}

fn has_constant(mapping: &Mapping, column: usize) -> bool {
    let mut sources = mapping.sources[column].iter().flat_map(ColumnSource::each);
    sources.any(|source| matches!(source, ColumnSource::Constant(_)))
}

fn must_start_empty(mapping: &Mapping) -> bool {
    mapping.doubles() && mapping.mode != Mode::Update
}

fn follows_kafka_key(mapping: &Mapping) -> bool {
    let is_from_key = |column: &usize| match mapping.sources[*column] {
        Some(ColumnSource::KeyColumn { .. } | ColumnSource::Key(_)) => mapping.identity.is_some(),
        Some(ColumnSource::KeyBytes) => true,
        _ => false,
    };
    !mapping.key.is_empty() && mapping.key.iter().all(is_from_key)
}

fn last_record_wins(mapping: &Mapping) -> bool {
    follows_kafka_key(mapping)
        && mapping.mode == Mode::Upsert
        && mapping.merge.sums.is_empty()
        && mapping.merge.version.is_none()
        && mapping.section.when.is_empty()
        && mapping.section.rows.is_none()
        && mapping.section.soft.is_none()
        && mapping.tombstones != TombstonePolicy::Skip
}

pub(crate) fn target_table(mapping: &Mapping) -> TargetTable {
    let sql = mapping.is_open().then(|| mapping.table.sql());
    let mut table = TargetTable::new(mapping.table.display(), sql, must_start_empty(mapping));
    table.can_duplicate = mapping.doubles() || mapping.may_double();
    table.repeats_triggers = mapping.repeated_triggers().next().is_some();
    table.access = mapping_access(mapping);
    table
}

#[doc(hidden)]
impl SinkMappings {
    /// Returns the statements of a topic's mappings with the option `sql`.
    pub fn custom_sql(&self, topic: &str) -> Vec<&str> {
        let mappings = self.all_of(topic).into_iter().flatten();
        mappings.filter_map(|mapping| Some(mapping.section.sql.as_ref()?.value.as_str())).collect()
    }

    /// Returns the tables of a topic that have not been created yet.
    pub fn absent_tables(&self, topic: &str) -> Vec<&TableName> {
        self.all_of(topic).into_iter().flatten().filter_map(|mapping| mapping.unopened_table()).collect()
    }

    pub(crate) fn target_tables(&self, topic: &str) -> Vec<TargetTable> {
        self.all_of(topic).into_iter().flatten().map(target_table).collect()
    }

    /// Returns the existing tables that the mappings write, sorted by name.
    pub fn destinations(&self) -> Vec<DestinationTable> {
        let mut by_table: BTreeMap<String, Vec<(&str, &Mapping)>> = BTreeMap::new();
        for (name, topic) in &self.by_topic {
            for mapping in topic.mappings().filter(|one| !one.is_statement() && one.is_open()) {
                by_table.entry(mapping.table.sql()).or_default().push((name, mapping));
            }
        }
        let destination =
            |all: &Vec<(&str, &Mapping)>| DestinationTable::new(all, Arc::clone(all[0].1.real_table()));
        by_table.values().map(destination).collect()
    }
}
