//! Redirects a sink's mappings to scratch tables, and describes how the mappings use their real tables.
//!
//! Invariant: a plan of redirected mappings contains work for scratch tables only. Custom statements are
//! mapped, because they decide which records are valid, but they never run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use oncesink_engine::config::Located;

use super::dry::{DeclaredColumn, DeclaredTable, TableFactory};
use crate::compat::capability::Target;
use crate::config::{ColumnOptions, FieldPath};
use crate::map::mapping::TombstonePolicy;
use crate::map::source::ColumnSource;
use crate::plan::{Changes, EncodedBatch, Mapping, Mode, Path, Table, TableName, TopicMappings};
use crate::route::topic::TableRoute;

/// The columns that a scratch table has after those of its real table. They identify the record that last
/// wrote a row. The topic is stored as a number.
pub(crate) const RECORD_COLUMNS: [&str; 3] = ["oncesink topic", "oncesink partition", "oncesink offset"];

/// A real table and the ways in which a sink writes it.
#[derive(Debug)]
pub(crate) struct DestinationTable<T> {
    pub(crate) table: Arc<T>,
    pub(crate) topics: BTreeSet<String>,
    /// The keys by which single rows are written.
    pub(crate) keys: BTreeSet<Vec<usize>>,
    /// The keys of `mode = "replace"`, which several rows can share.
    pub(crate) replace_keys: BTreeSet<Vec<usize>>,
    pub(crate) sums: BTreeSet<usize>,
    /// The columns that some mapping computes with an expression. They are not compared.
    pub(crate) computed: BTreeSet<usize>,
    /// Records only add rows, so their order does not matter.
    pub(crate) only_inserts: bool,
    /// No record creates a row.
    pub(crate) only_updates: bool,
    /// A record has no effect if a conflicting row exists.
    pub(crate) ignores_conflicts: bool,
    /// Unique indexes other than the key decide what a record does.
    pub(crate) uses_other_unique_indexes: bool,
    pub(crate) has_version: bool,
    /// A row depends only on the last record with its Kafka key, which compaction keeps.
    pub(crate) last_record_wins: bool,
    /// Some mapping deletes rows or marks them as deleted.
    pub(crate) may_delete: bool,
    /// Every mapping removes the row of a tombstone.
    pub(crate) always_deletes: bool,
    /// The real columns in which every mapping stores the topic, the partition and the offset.
    pub(crate) record_columns: [Option<usize>; 3],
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
        let is_mysql = table.target() == Some(Target::Mysql);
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
                (mapping.mode == Mode::InsertIgnore && (mapping.key.is_empty() || is_mysql))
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

/// What the replayed records did with the columns of a table.
#[derive(Clone, Debug, Default)]
pub(crate) struct ColumnUsage {
    /// The columns for which some record had a value or NULL.
    pub(crate) written: BTreeSet<usize>,
    /// The columns that some record omitted from a row that it may have created.
    pub(crate) omitted: BTreeSet<usize>,
    /// The columns that some record set to NULL.
    pub(crate) nulled: BTreeSet<usize>,
    pub(crate) has_deletes: bool,
}

impl ColumnUsage {
    fn add(&mut self, changes: &Changes, mode: Mode, columns: usize) {
        self.has_deletes |= changes.truncate().is_some() || !changes.deletes().is_empty();
        for chosen in changes.groups().filter(|_| mode != Mode::Update) {
            self.omitted.extend((0..columns).filter(|column| !chosen.group.columns.contains(column)));
        }
        for chosen in changes.groups().chain(changes.updates()) {
            let written = &chosen.group.columns;
            self.written.extend(written);
            let mut has_null = vec![false; written.len()];
            for row in 0..chosen.len() {
                has_null.iter_mut().zip(chosen.cells(row)).for_each(|(any, cell)| *any |= cell.is_none());
            }
            self.nulled
                .extend(written.iter().zip(has_null).filter(|(_, any)| *any).map(|(column, _)| column));
        }
    }
}

/// The usage of each scratch table, by its name.
#[derive(Debug)]
pub(crate) struct ColumnUsageByTable(Mutex<BTreeMap<String, ColumnUsage>>);

impl<T: Table> TableFactory<T> {
    /// Returns a table with the [`RECORD_COLUMNS`] appended.
    pub(crate) fn with_record_columns(self, table: &T) -> T {
        let columns = RECORD_COLUMNS.map(|name| DeclaredColumn::new(name, "bigint", self.target));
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

    /// Returns the existing tables that the mappings write, sorted by name.
    pub(crate) fn destinations(&self) -> Vec<DestinationTable<T>> {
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
    pub(crate) fn redirected(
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

    /// If the mappings are redirected, drops all work that is not for a scratch table and records the rest.
    pub(crate) fn confine_to_scratch(&self, mut planned: EncodedBatch) -> EncodedBatch {
        let Some(ColumnUsageByTable(usages)) = &self.usages else { return planned };
        let mut usages = usages.lock().unwrap_or_else(PoisonError::into_inner);
        planned.targets.retain(|(index, changes)| {
            let target = &self.targets()[*index];
            let usage = usages.get_mut(&target.table.sql());
            usage.map(|usage| usage.add(changes, target.mode, target.table.columns().len())).is_some()
        });
        planned
    }

    /// Returns what the records so far did to a scratch table.
    pub(crate) fn usage(&self, scratch: &T) -> ColumnUsage {
        let Some(ColumnUsageByTable(usages)) = &self.usages else { return ColumnUsage::default() };
        let usages = usages.lock().unwrap_or_else(PoisonError::into_inner);
        usages.get(&scratch.sql()).cloned().unwrap_or_default()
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
