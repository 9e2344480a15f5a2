//! Redirects a sink's mappings to scratch tables, and describes how the mappings use their real tables.
//!
//! Invariant: a plan of redirected mappings contains work for scratch tables only. Custom statements are
//! mapped, because they decide which records are valid, but they never run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use oncesink_engine::config::Located;

use crate::batch::encode::TopicMappings;
use crate::batch::usage::{ColumnUsage, ColumnUsageByTable};
use crate::config::template::TableName;
use crate::config::{ColumnOptions, FieldPath};
use crate::declared::{DeclaredColumn, DeclaredTable, TableFactory};
use crate::dialect::types::ColumnType;
use crate::map::mapping::{Mapping, TombstonePolicy};
use crate::map::source::ColumnSource;
use crate::route::topic::TableRoute;
use crate::table::column::Table;
use crate::table::mode::Mode;
use oncesink_engine::path::Path;

/// The columns that a scratch table has after those of its real table. They identify the record that last
/// wrote a row. The topic is stored as a number.
pub const RECORD_COLUMNS: [&str; 3] = ["oncesink topic", "oncesink partition", "oncesink offset"];

/// A real table and the ways in which a sink writes it.
#[derive(Debug)]
#[non_exhaustive]
pub struct DestinationTable<T> {
    /// The real table.
    pub table: Arc<T>,
    /// The topics that write to the table.
    pub topics: BTreeSet<String>,
    /// The keys by which single rows are written.
    pub keys: BTreeSet<Vec<usize>>,
    /// The keys of `mode = "replace"`, which several rows can share.
    pub replace_keys: BTreeSet<Vec<usize>>,
    /// The columns to which records add.
    pub sums: BTreeSet<usize>,
    /// The columns that some mapping computes with an expression. They are not compared.
    pub computed: BTreeSet<usize>,
    /// Records only add rows, so their order does not matter.
    pub only_inserts: bool,
    /// No record creates a row.
    pub only_updates: bool,
    /// A record has no effect if a conflicting row exists.
    pub ignores_conflicts: bool,
    /// Unique indexes other than the key decide what a record does.
    pub uses_other_unique_indexes: bool,
    /// Whether a mapping has the option `newer`.
    pub has_version: bool,
    /// A row depends only on the last record with its Kafka key, which compaction keeps.
    pub last_record_wins: bool,
    /// Some mapping deletes rows or marks them as deleted.
    pub may_delete: bool,
    /// Every mapping removes the row of a tombstone.
    pub always_deletes: bool,
    /// The real columns in which every mapping stores the topic, the partition and the offset.
    pub record_columns: [Option<usize>; 3],
}

impl<T: Table> DestinationTable<T> {
    fn new(mappings: &[(&str, &Mapping<T>)], table: Arc<T>) -> Self {
        let each = || mappings.iter().map(|(_, mapping)| *mapping);
        let keys = |replaces: bool| {
            let keyed = each().filter(|mapping| mapping.replaces() == replaces && !mapping.key.is_empty());
            keyed.map(|mapping| mapping.key.clone()).collect()
        };
        let column_of = |source: ColumnSource| {
            (0..table.columns().len())
                .find(|column| each().all(|mapping| mapping.sources[*column].as_ref() == Some(&source)))
        };
        let ignores_any_conflict = table.dialect().is_some_and(|dialect| dialect.ignores_any_conflict);
        Self {
            topics: mappings.iter().map(|(topic, _)| (*topic).to_owned()).collect(),
            keys: keys(false),
            replace_keys: keys(true),
            sums: each().flat_map(|mapping| mapping.merge.sums.clone()).collect(),
            computed: each().flat_map(|mapping| &mapping.merge.expressions).map(|one| one.column).collect(),
            only_inserts: each().all(|mapping| mapping.mode == Mode::Insert && !mapping.section.deletes()),
            only_updates: each().all(|mapping| mapping.mode == Mode::Update),
            ignores_conflicts: each().any(|mapping| mapping.mode == Mode::InsertIgnore),
            uses_other_unique_indexes: each().any(|mapping| {
                (mapping.mode == Mode::InsertIgnore && (mapping.key.is_empty() || ignores_any_conflict))
                    || !mapping.section.config.accept_unique_indexes.is_empty()
            }),
            has_version: each().any(|mapping| mapping.merge.version.is_some()),
            last_record_wins: each().all(last_record_wins),
            may_delete: each()
                .any(|mapping| mapping.section.deletes() || mapping.tombstones == TombstonePolicy::Delete),
            always_deletes: each().all(|mapping| {
                mapping.tombstones == TombstonePolicy::Delete && mapping.section.soft.is_none()
            }),
            record_columns: [ColumnSource::Topic, ColumnSource::Partition, ColumnSource::Offset]
                .map(column_of),
            table,
        }
    }
}

fn last_record_wins<T: Table>(mapping: &Mapping<T>) -> bool {
    let is_from_key = |column: &usize| {
        matches!(
            mapping.sources[*column],
            Some(ColumnSource::KeyColumn { .. } | ColumnSource::Key(_) | ColumnSource::KeyBytes)
        )
    };
    (mapping.mode == Mode::Upsert || mapping.replaces())
        && mapping.merge.sums.is_empty()
        && mapping.merge.version.is_none()
        && mapping.section.when.is_empty()
        && mapping.key.iter().all(is_from_key)
}

impl<T: Table> TableFactory<T> {
    /// Returns a table with the [`RECORD_COLUMNS`] appended.
    #[doc(hidden)]
    pub fn with_record_columns(self, table: &T) -> T {
        let integer = ColumnType::Integer.name(self.dialect);
        let columns = RECORD_COLUMNS.map(|name| DeclaredColumn::new(name, &integer, self.dialect));
        let mut declared = DeclaredTable::named(&TableName { schema: None, table: String::new() });
        declared.columns = columns.into();
        (self.extended)(table, (self.table)(&declared))
    }
}

impl<T: Table> TopicMappings<T> {
    fn each_mapping(&self) -> impl Iterator<Item = (&str, &Mapping<T>)> {
        let topics = self.by_topic.iter();
        topics.flat_map(|(name, topic)| topic.mappings().map(move |mapping| (name.as_str(), mapping)))
    }

    /// Returns whether all mappings of a topic only update existing rows.
    #[doc(hidden)]
    pub fn only_updates(&self, topic: &str) -> bool {
        self.all_of(topic).into_iter().flatten().all(|mapping| mapping.mode == Mode::Update)
    }

    /// Returns whether a topic has a mapping with the option `sql`.
    #[doc(hidden)]
    pub fn runs_custom_sql(&self, topic: &str) -> bool {
        self.all_of(topic).into_iter().flatten().any(Mapping::is_statement)
    }

    /// Returns the tables of a topic that have not been created yet.
    #[doc(hidden)]
    pub fn absent_tables(&self, topic: &str) -> Vec<&TableName> {
        self.all_of(topic).into_iter().flatten().filter_map(|mapping| mapping.absent.as_ref()).collect()
    }

    /// Returns the existing tables that the mappings write, sorted by name.
    #[doc(hidden)]
    pub fn destinations(&self) -> Vec<DestinationTable<T>> {
        let mut by_table: BTreeMap<String, Vec<(&str, &Mapping<T>)>> = BTreeMap::new();
        for (topic, mapping) in self.each_mapping() {
            if !mapping.is_statement() && mapping.absent.is_none() {
                by_table.entry(mapping.table.sql()).or_default().push((topic, mapping));
            }
        }
        let destination =
            |all: &Vec<(&str, &Mapping<T>)>| DestinationTable::new(all, Arc::clone(all[0].1.real_table()));
        by_table.values().map(destination).collect()
    }

    /// Returns mappings of some topics that write to scratch tables. `topics` have the numbers by which they
    /// are stored. `scratch` pairs each of their destinations with its scratch table.
    #[doc(hidden)]
    pub fn redirected(
        &self,
        table_factory: TableFactory<T>,
        topics: &[(usize, &str)],
        scratch: &[(&DestinationTable<T>, Arc<T>)],
    ) -> Result<Self, String> {
        let mut redirected = Self::default();
        for (number, name) in topics {
            let topic = self.topic(name).map_err(|failure| failure.message)?;
            let redirect = |section: &TableRoute<T>| match section {
                TableRoute::Skip(when) => Ok(TableRoute::Skip(when.clone())),
                TableRoute::Write(mapping) => redirect(mapping, table_factory, *number, scratch),
            };
            redirected.add_sections(name, topic.sections.iter().map(redirect).collect::<Result<_, _>>()?);
        }
        let usages = scratch.iter().map(|(_, table)| (table.sql(), ColumnUsage::default()));
        redirected.usages = Some(ColumnUsageByTable(Mutex::new(usages.collect())));
        Ok(redirected)
    }
}

fn redirect<T: Table>(
    mapping: &Mapping<T>,
    table_factory: TableFactory<T>,
    topic: usize,
    scratch: &[(&DestinationTable<T>, Arc<T>)],
) -> Result<TableRoute<T>, String> {
    let mut section = mapping.written_section().clone();
    if let Some(name) = &mapping.absent {
        return table_factory.map_absent_table(section, name.clone());
    }
    let found = scratch.iter().find(|(destination, _)| destination.table.sql() == mapping.table.sql());
    let Some((destination, table)) = found.filter(|_| !mapping.is_statement()) else {
        return table_factory.recompile(mapping, section, Arc::clone(mapping.real_table()));
    };
    let from = |path| ColumnOptions { from: vec![FieldPath::Record(path)], ..ColumnOptions::default() };
    let topic = ColumnOptions { constant: Some(topic.to_string()), ..ColumnOptions::default() };
    for (name, value) in RECORD_COLUMNS.into_iter().zip([topic, from(Path::Partition), from(Path::Offset)]) {
        section.columns.insert(name.to_owned(), Located { value, at: None });
    }
    let mut taker = table_factory.recompile(mapping, section, Arc::clone(table))?;
    // An expression can have side effects, and can give another result each time.
    if let TableRoute::Write(mapping) = &mut taker {
        mapping.merge.expressions.iter_mut().for_each(|expression| expression.is_evaluated = false);
    }
    // The scratch table starts without the rows that these records update, so they have to create them.
    if let (TableRoute::Write(mapping), true) = (&mut taker, destination.only_updates) {
        mapping.mode = Mode::Upsert;
    }
    Ok(taker)
}
