//! Decides which changes to a table must keep the order of their records.
//!
//! Invariant: changes are reordered or merged across other records only if the table cannot tell. Running
//! totals are the one exception, because the partitions of a topic usually share their keys.

use crate::map::mapping::Mapping;
use crate::route::topic::TopicRoutes;
use crate::table::column::{AcceptedValueKind, Table};

/// The place of a change among all changes of its batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BatchPlace {
    /// The number of the record value, counted from 1. Each object in an array of values has its own.
    pub(crate) value: u32,
    /// The number of the change, counted over all values.
    pub(crate) change: u32,
}

/// The order in which the changes of a stage are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteOrder {
    /// Deletes come first, and then the rows in the order of their keys. Transactions that write the same keys
    /// then wait for each other instead of deadlocking.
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
    /// Whether the first row of a key can be postponed. It cannot if it may draw an ID, or if other rows may
    /// refer to it.
    pub(crate) first_row_can_move: bool,
    /// Whether a change can be merged with a later one of its key. It cannot if a trigger may need both.
    pub(crate) may_merge_rows: bool,
}

impl OrderRules {
    pub(crate) fn new<T: Table>(topic: &TopicRoutes<T>, mapping: &Mapping<T>) -> Self {
        let has_sums = |mapping: &Mapping<T>| !mapping.merge.sums.is_empty();
        let observes_all = |mapping: &Mapping<T>| {
            let behaviour = mapping.table.behaviour();
            // Tables are otherwise written in the order of their mappings, which suits only earlier parents.
            let mut not_earlier = topic.mappings().skip_while(|other| !std::ptr::eq(*other, mapping));
            behaviour.has_row_triggers() || not_earlier.any(|other| behaviour.may_refer_to(&*other.table))
        };
        // The deletes of a table run before the other tables, and its rows after them. They can be brought
        // into one order only if the totals between them give up theirs.
        let overrides_sums = |mapping: &Mapping<T>| !has_sums(mapping) && mapping.section.deletes();
        let topic_has_sums = topic.mappings().any(has_sums);
        let topic_observes_all =
            topic.mappings().any(|other| observes_all(other) && (!topic_has_sums || overrides_sums(other)));
        let related_columns = related_columns(mapping);
        let order = if has_sums(mapping) && !topic_observes_all {
            WriteOrder::ByKey
        } else if observes_all(mapping) || topic_observes_all {
            WriteOrder::AllByRecord
        } else if !related_columns.is_empty() || !mapping.is_folded() {
            WriteOrder::RowsByRecord
        } else {
            WriteOrder::ByKey
        };
        let first_row_can_move = related_columns.is_empty() && topic.mappings().nth(1).is_none();
        // The trigger of one table may read the other tables of the topic.
        let may_merge_rows = has_sums(mapping)
            || order != WriteOrder::AllByRecord
            || !topic.mappings().any(Mapping::needs_each_record);

        Self { order, related_columns, first_row_can_move, may_merge_rows }
    }
}

/// Returns the columns of an encoded row, besides its key, that decide how it relates to other rows.
fn related_columns<T: Table>(mapping: &Mapping<T>) -> Vec<usize> {
    let behaviour = mapping.table.behaviour();
    let columns = mapping.table.columns();
    let mut related = behaviour.related_columns.clone();
    if related.iter().any(|column| columns[*column].takes == AcceptedValueKind::Generated) {
        related.extend(&behaviour.checked_columns);
    }
    let mut related = mapping.merge.bound_columns(&related).into_owned();
    related.retain(|column| !mapping.key.contains(column));
    related
}
