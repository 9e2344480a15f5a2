//! Decides which key columns must not meet a row whose key is equal only through its collation, as `ab` and
//! `AB` can be. The database makes the comparison, because only it has the stored spelling.

use std::sync::atomic::Ordering;

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::change::binlog::BinlogTool;
use crate::decode::debezium::{SourceDatabase, source_database};
use crate::decode::document::Document;
use crate::dialect::mode::Mode;

impl Mapping {
    /// Returns whether a record can find its row through this column. `insert-ignore` without a key does so
    /// through any unique index.
    pub(super) fn finds_rows_by(&self, column: usize) -> bool {
        if self.mode == Mode::InsertIgnore && self.key.is_empty() {
            let name = &self.table.columns()[column].name;
            return self.table.unique_indexes().iter().any(|index| index.contains(name));
        }
        self.key.contains(&column)
    }

    /// Sets `spelled_columns`. Kafka keeps two spellings of a record key apart, and so may the source of a
    /// copy.
    pub(super) fn choose_spelled_columns(&mut self) {
        let is_from_record_key = |column: usize| {
            let mut sources = self.sources[column].iter().flat_map(ColumnSource::each);
            sources.any(|source| matches!(source, ColumnSource::KeyColumn { .. } | ColumnSource::Key(_)))
        };
        let is_accepted = |column: usize| {
            let entry = self.section.columns.get(&self.table.columns()[column].name);
            entry.is_some_and(|entry| entry.value.round == Some(true))
        };
        let is_spelled = |column: &usize| {
            self.table.merges_spellings(*column)
                && self.finds_rows_by(*column)
                && (self.section.is_copy() || is_from_record_key(*column))
                && !is_accepted(*column)
        };

        self.spelled_columns = (0..self.sources.len()).filter(is_spelled).collect();
    }

    /// Returns whether the source of a record may keep keys apart that the table considers equal. Only the
    /// collations of MySQL merge keys, so a source of that kind is assumed to have the same ones.
    pub(crate) fn must_keep_spellings_apart(&self, value: Option<&Document<'_>>) -> bool {
        if self.spelled_columns.is_empty() {
            return false;
        }

        // A tombstone does not name its source.
        let has_mysql_source = &self.surroundings.has_mysql_source;
        let Some(value) = value else { return !has_mysql_source.load(Ordering::Relaxed) };

        let is_from_mysql =
            source_database(value) == Some(SourceDatabase::Mysql) || BinlogTool::of(value).is_some();
        has_mysql_source.store(is_from_mysql, Ordering::Relaxed);
        !is_from_mysql
    }
}
