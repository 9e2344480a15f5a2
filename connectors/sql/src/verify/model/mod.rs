//! Works out what the records say about each row of a table, without using the database.

mod apply;
mod cascades;
mod causes;
mod expected;
mod key_state;
mod record_keys;
mod storage;
mod unwritten;

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::config::{OnBadRecord, SinkSection};
use oncesink_mapping::internal::{DestinationTable, EncodedRow};

pub(super) use self::apply::{ReplayedRecord, apply_records};
pub(super) use self::cascades::{cascading_keys, link_cascades};
pub(super) use self::expected::{ExpectedRow, ExpectedRows, RowDoubts, RowNotes};
pub(super) use self::key_state::{RecordId, decimal};
pub(super) use self::storage::{EntryKind, Storage};
pub(super) use self::unwritten::UnwrittenKind;
use super::TableRules;
use super::doubts::{Causes, Doubts};
use crate::plan::{AcceptedValueKind, Table};
use oncesink_mapping::internal::replica::TableObject;

/// One table of the sink, with what the records so far have shown about it.
pub(super) struct TableModel {
    /// The position of the table among those of the sink.
    pub(super) index: usize,
    pub(super) destination: DestinationTable,
    pub(super) rules: TableRules,
    /// The triggers and foreign keys. They are read only for a repair.
    pub(super) objects: Vec<TableObject>,
    column_rules: key_state::ColumnRules,
    /// The columns by which records find their row. If there are none, records only append rows.
    pub(super) key: Vec<usize>,
    /// The other unique indexes, if a conflict on them drops a row without a trace.
    claimed_indexes: Vec<Vec<usize>>,
    pub(super) skips_bad_records: bool,
    references: Vec<cascades::Reference>,
    /// The causes that do not follow from the state of the partitions.
    pub(super) causes: Causes,
    /// The doubts about every row before its first record.
    pub(super) initial: Doubts,
    pub(super) seen: Observations,
    unwritten_records: unwritten::UnwrittenRecords,
    /// What the records have changed since the comparison. It is collected only for a repair.
    pub(super) recent: Option<RecentChanges>,
}

/// What the records have done to a table as a whole.
#[derive(Debug, Default)]
pub(super) struct Observations {
    /// For each column, whether some record had a value for it, and whether some record omitted it.
    pub(super) written: Vec<bool>,
    pub(super) omitted: Vec<bool>,
    /// Whether a record was skipped as bad. The sink may have written it before the table changed.
    pub(super) has_bad_records: bool,
    /// Whether a predecessor has not committed some change other than a plain insert.
    pub(super) has_uncommitted_changes: bool,
    /// The partitions in which the mappings reject a record that a predecessor has not committed.
    pub(super) uncommitted_rejections: BTreeSet<usize>,
    has_keys: bool,
    /// The number of stored lists of appended rows.
    appended_lists: u64,
    has_several_values: bool,
    /// Whether the key of some row does not determine the Kafka key of its record.
    has_unrelated_keys: bool,
    /// The latest time at which a key was in two partitions.
    key_moved_at: Option<i64>,
    /// The offset of the last truncate.
    truncated_at: Option<i64>,
}

/// The keys that records have touched.
#[derive(Debug, Default)]
pub(super) struct RecentChanges {
    /// For each key, its cells and the columns that may have been overwritten.
    pub(super) keys: BTreeMap<Vec<u8>, (EncodedRow, BTreeSet<usize>)>,
    /// Whether a record may have changed rows that cannot be named.
    pub(super) is_unbounded: bool,
}

impl TableModel {
    pub(super) fn new(
        index: usize,
        destination: DestinationTable,
        mut rules: TableRules,
        sink: &SinkSection,
    ) -> Self {
        let columns = destination.table.columns();
        let skips_bad_records = sink.on_bad_record == OnBadRecord::Skip;

        // An expression can fail for a record, and so can a value that the database parses.
        rules.has_other_constraints |= !destination.computed.is_empty()
            || (0..columns.len()).any(|column| destination.table.detail(column).is_parsed);
        if !skips_bad_records || rules.has_other_constraints {
            rules.checks.clear();
        }

        let (key, claimed_indexes) = Self::choose_key(&destination, &mut rules, skips_bad_records);
        let column_rules = Self::rules_for_columns(&destination, &rules, &key, skips_bad_records);

        let none = vec![false; columns.len()];
        let mut model = Self {
            index,
            destination,
            rules,
            objects: Vec::new(),
            column_rules,
            key,
            claimed_indexes,
            skips_bad_records,
            references: Vec::new(),
            causes: Causes::default(),
            initial: Doubts::NONE,
            seen: Observations { written: none.clone(), omitted: none, ..Observations::default() },
            unwritten_records: unwritten::UnwrittenRecords::default(),
            recent: None,
        };
        model.add_causes_of_the_definition();
        model
    }

    /// Returns the key of the table and the other unique indexes whose conflicts are modelled. Notes in
    /// `rules` whether further indexes can cause conflicts.
    fn choose_key(
        destination: &DestinationTable,
        rules: &mut TableRules,
        skips_bad_records: bool,
    ) -> (Vec<usize>, Vec<Vec<usize>>) {
        let columns = destination.table.columns();
        let mut indexes = rules.unique_indexes.clone();
        indexes.iter_mut().for_each(|index| index.sort_unstable());
        // Records are less likely to have a value for a column that the database can fill.
        indexes.sort_by_key(|index| index.iter().any(|column| !columns[*column].required));

        let drops_conflicts = skips_bad_records || destination.uses_other_unique_indexes;
        let unique = indexes.iter().find(|index| drops_conflicts && destination.can_be_key(index));
        let key = destination.keys.first().or(unique).cloned().unwrap_or_default();

        indexes.retain(|index| drops_conflicts && *index != key);
        let all = indexes.len();
        indexes.retain(|index| destination.only_creates && destination.can_be_key(index));
        rules.has_other_unique_indexes =
            drops_conflicts && (rules.has_other_unique_indexes || indexes.len() < all);
        (key, indexes)
    }

    /// Returns which columns keep their first value, and which ones the database fills.
    fn rules_for_columns(
        destination: &DestinationTable,
        rules: &TableRules,
        key: &[usize],
        skips_bad_records: bool,
    ) -> key_state::ColumnRules {
        let columns = destination.table.columns();
        let is_fixed = |column: &usize| key.contains(column) || columns[*column].insert_only;
        let starts_empty = |column: &usize| {
            destination.collecting.contains_key(column)
                && rules
                    .definitions
                    .get(*column)
                    .is_some_and(|definition| definition.replace('\\', "").contains("'{}'"))
        };

        key_state::ColumnRules {
            fixed: (0..columns.len()).filter(is_fixed).collect(),
            skips_conflicts: skips_bad_records,
            automatic: rules.set_on_update.clone(),
            with_default: rules
                .constant_defaults
                .union(&rules.generated_defaults)
                .copied()
                .filter(|column| !starts_empty(column))
                .collect(),
        }
    }

    pub(super) fn table(&self) -> &dyn Table {
        &*self.destination.table
    }

    /// Returns whether every row that records have written belongs to a key.
    pub(super) fn is_keyed(&self) -> bool {
        !self.key.is_empty() && self.seen.appended_lists == 0
    }

    pub(super) fn is_compared(&self, column: usize) -> bool {
        (self.seen.written[column] || (self.is_keyed() && self.key.contains(&column)))
            && !self.destination.computed.contains(&column)
    }

    /// Returns the columns that neither the replayed records nor the database have filled. Removed records or
    /// other programs may have.
    pub(super) fn unwritten_columns(&self) -> Vec<usize> {
        let is_unwritten = |column: &usize| {
            !self.is_compared(*column)
                && !self.destination.computed.contains(column)
                && !self.rules.generated_defaults.contains(column)
                && self.table().columns()[*column].takes != AcceptedValueKind::Generated
        };
        (0..self.table().columns().len()).filter(is_unwritten).collect()
    }

    /// Returns whether the database may consider two keys equal that are different here.
    fn has_inexact_key(&self) -> bool {
        self.key.iter().any(|column| !self.table().knows_equal_keys(*column))
    }

    /// Returns the most rows that this many records can have changed.
    pub(super) fn rows_of(&self, records: u64) -> Option<u64> {
        let each = self.destination.rows_per_value.filter(|_| !self.seen.has_several_values)?;
        Some(each.saturating_mul(records))
    }
}
