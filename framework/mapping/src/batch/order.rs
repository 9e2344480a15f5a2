//! Decides which changes to a table must keep the order of their records.
//!
//! Invariant: changes are reordered or merged across other records only if the table cannot tell. Running
//! totals are the one exception, because the partitions of a topic usually share their keys. They keep the
//! order of their keys, but are not merged if a trigger must see each record.
//!
//! A timestamp trigger needs no order between different rows. It can only tell which records of one key are
//! merged, so the order does not decide that.

use std::collections::HashSet;

use super::encode::table_address;
use crate::map::mapping::Mapping;
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

/// When a change occurs among all changes of its batch, in the order of the records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ChangeSequence {
    /// The number of the record value, counted from 1. Each object in an array of values has its own.
    pub(crate) value_number: u32,
    /// The number of the change, counted from 1 over all values.
    pub(crate) change_number: u32,
}

impl ChangeSequence {
    /// Precedes every change of a batch.
    pub(crate) const START_OF_BATCH: Self = Self { value_number: 0, change_number: 0 };

    /// Returns the moment just before the first change of the same record value.
    pub(crate) fn start_of_value(self) -> Self {
        Self { change_number: 0, ..self }
    }

    /// Moves on to the next change, which may belong to a new record value.
    #[inline]
    pub(crate) fn advance(&mut self, is_new_value: bool) {
        self.value_number += u32::from(is_new_value);
        self.change_number += 1;
    }
}

/// The order in which the changes of a stage are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteOrder {
    /// Deletes come first, and then the rows in the order of their keys. Transactions that write the same
    /// keys then wait for each other instead of deadlocking.
    ByKey,
    /// Deletes come first, and then the rows in the order of their records.
    RowsByRecord,
    /// Deletes and rows are in the order of their records, across all tables that have this order.
    AllByRecord,
}

/// The order of one target, and the merges that it allows.
#[derive(Debug)]
pub(crate) struct OrderRules {
    pub(crate) order: WriteOrder,
    /// A change to one of these columns can depend on the records before it, and later records on it.
    pub(crate) related_columns: Vec<usize>,
    /// Whether a write can be [pinned](super::fold). That is needed if the table observes the order of all
    /// changes, or if merging would hide an update from a timestamp trigger.
    pub(crate) pins_writes: bool,
    /// Whether the first write of each key is pinned, because it may draw an ID or create a row that other
    /// rows refer to.
    pub(crate) pins_first_writes: bool,
    /// Whether a change can be merged with a later one of its key. It cannot if a trigger may need both.
    pub(crate) may_merge_rows: bool,
}

/// What the mappings of a topic mean for each other's order. It takes time in proportion to their number.
#[derive(Debug, Default)]
pub(crate) struct TopicOrder {
    /// The trigger of one table may read the other tables of the topic.
    needs_each_record: bool,
    /// For each section, whether its table observes the order of all changes.
    observes_all: Vec<bool>,
    /// Whether that order applies to all tables.
    is_ordered_by_record: bool,
    has_several_mappings: bool,
    /// Whether two mappings may write the same rows.
    pub(crate) has_common_rows: bool,
    /// Whether all tables belong to one pattern, and none refers to another.
    pub(crate) has_only_unrelated_tables: bool,
}

impl TopicOrder {
    pub(crate) fn new(topic: &TopicRoutes) -> Self {
        let needs_record_order = topic.mappings().any(|other| other.needs_each_record() && !has_sums(other));
        let keeps_order_for_timestamp_trigger = |mapping: &Mapping| {
            needs_record_order || trigger_sets_version(mapping) || early_deletes_can_deadlock(mapping)
        };

        // Tables are otherwise written in the order of their mappings, which suits only earlier parents.
        let has_parents = topic.mappings().any(|mapping| !mapping.table.behaviour().parents.is_empty());
        let (mut observes_all, mut not_earlier) = (vec![false; topic.sections.len()], TableNames::default());
        for (section, route) in topic.sections.iter().enumerate().rev() {
            let Some(mapping) = route.mapping() else { continue };
            let behaviour = mapping.table.behaviour();
            if has_parents {
                not_earlier.add(&*mapping.table);
            }

            observes_all[section] = behaviour.triggers_observe_order(mapping.table.columns())
                || (behaviour.has_row_triggers() && keeps_order_for_timestamp_trigger(mapping))
                || not_earlier.has_parent_of(mapping);
        }

        // The deletes of a table run before the other tables, and its rows after them. They can be brought
        // into one order only if the totals between them give up theirs.
        let topic_has_sums = topic.mappings().any(has_sums);
        let overrides_sums = |mapping: &Mapping| !has_sums(mapping) && mapping.section.deletes();
        let mut observers = topic.sections.iter().zip(&observes_all).filter(|(_, observes)| **observes);
        let is_ordered_by_record =
            observers.any(|(route, _)| !topic_has_sums || route.mapping().is_some_and(overrides_sums));

        let has_several_mappings = topic.mappings().nth(1).is_some();
        let mut tables = HashSet::new();
        let has_common_rows = has_several_mappings
            && topic
                .mappings()
                .any(|mapping| mapping.is_statement() || !tables.insert(table_address(mapping)));
        let has_only_unrelated_tables = topic.patterns.len() == 1
            && topic.configured_mappings().nth(1).is_none()
            && !topic.mappings().any(|mapping| not_earlier.has_parent_of(mapping));

        Self {
            needs_each_record: topic.mappings().any(Mapping::needs_each_record),
            observes_all,
            is_ordered_by_record,
            has_several_mappings,
            has_common_rows,
            has_only_unrelated_tables,
        }
    }
}

/// The names by which foreign keys can refer to some tables, in lower case.
#[derive(Default)]
struct TableNames(HashSet<String>);

impl TableNames {
    fn add(&mut self, table: &dyn Table) {
        let name = table.display().to_lowercase();
        self.0.extend(name.match_indices('.').map(|(dot, _)| name[dot + 1..].to_owned()));
        self.0.insert(name);
    }

    fn has_parent_of(&self, mapping: &Mapping) -> bool {
        mapping.table.behaviour().parents.iter().any(|parent| self.0.contains(&parent.to_lowercase()))
    }
}

fn has_sums(mapping: &Mapping) -> bool {
    !mapping.merge.sums.is_empty()
}

impl OrderRules {
    /// Returns the rules for the mapping that has the index `section` in its topic.
    pub(crate) fn new(topic: &TopicOrder, section: usize, mapping: &Mapping) -> Self {
        let TopicOrder { needs_each_record, is_ordered_by_record, has_several_mappings, .. } = *topic;

        let related_columns = related_columns(mapping);
        let order = if has_sums(mapping) && !is_ordered_by_record {
            WriteOrder::ByKey
        } else if topic.observes_all[section] || is_ordered_by_record {
            WriteOrder::AllByRecord
        } else if !related_columns.is_empty() || !mapping.is_folded() {
            WriteOrder::RowsByRecord
        } else {
            WriteOrder::ByKey
        };

        let pins_writes = order == WriteOrder::AllByRecord
            || (mapping.table.behaviour().has_row_triggers() && !has_sums(mapping));
        let pins_first_writes = pins_writes && (!related_columns.is_empty() || has_several_mappings);
        let may_merge_rows =
            if order == WriteOrder::AllByRecord { !needs_each_record } else { !mapping.needs_each_record() };

        Self { order, related_columns, pins_writes, pins_first_writes, may_merge_rows }
    }
}

/// Returns whether a timestamp trigger sets the column of `newer`. The moment at which a row is written then
/// decides which later records are ignored.
fn trigger_sets_version(mapping: &Mapping) -> bool {
    let Some(version) = mapping.merge.version else { return false };
    let name = &mapping.table.columns()[version].name;
    mapping.table.behaviour().triggers.iter().any(|trigger| trigger.is_timestamp && trigger.sets(name))
}

/// Returns whether running all deletes first makes deadlocks with an application more likely. For example,
/// we delete key 110, the application waits for that row, and our insert of key 109 then waits for it.
fn early_deletes_can_deadlock(mapping: &Mapping) -> bool {
    mapping.table.behaviour().locks_gaps && mapping.section.deletes() && mapping.section.soft.is_none()
}

/// Returns the columns of an encoded row, besides its key, that decide how it relates to other rows.
fn related_columns(mapping: &Mapping) -> Vec<usize> {
    let related = mapping.table.behaviour().related_columns_with_inputs(mapping.table.columns());
    let mut related = mapping.merge.bound_columns(&related).into_owned();
    related.retain(|column| !mapping.key.contains(column));
    related
}
