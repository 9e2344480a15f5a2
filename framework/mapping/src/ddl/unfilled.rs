//! Warns about columns that no record fills while some fields have no column. Such fields may hold the data for
//! those columns, which would then stay empty if the fields were ignored or got new columns.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::internal::manual::EMPTY_COLUMNS;
use oncesink_engine::internal::names;
use oncesink_engine::{Diagnostic, Record};

use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::map::mapping::UnknownFieldPolicy;
use crate::map::messages;
use crate::map::source::ColumnSource;
use crate::route::router::RecordRouter;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::row::RowBuilder;
use crate::table::column::AcceptedValueKind;

/// What the rows for one table have had.
#[derive(Default)]
struct TableSample {
    /// For each column that expects a field and has no default, whether some row has filled it.
    is_filled: BTreeMap<String, bool>,
    unused_fields: BTreeSet<String>,
}

/// Returns a warning for each table that has both unfilled columns and unused fields.
pub(super) fn warnings(topic: &TopicRoutes, records: &[Record<'_>]) -> Vec<Diagnostic> {
    let arena = RecordArena::default();
    let mut router = RecordRouter::new(topic, &arena);
    let mut builders = BTreeMap::new();
    let mut tables = BTreeMap::<String, TableSample>::new();

    for record in records {
        // Errors are ignored here, because the check of the mapping reports bad records.
        let _ = router.route(record, &mut |step| {
            let mapping = step.mapping;
            if step.action != RowAction::Write || !mapping.is_open() || mapping.is_statement() {
                return Ok(());
            }

            let row = builders.entry(step.section).or_insert_with(|| RowBuilder::new(mapping, &arena));
            match row.build(step) {
                Err(bad) if !RowBuilder::is_readable_after(&bad) => return Err(bad),
                // The error for a change event names the option that it needs.
                Err(bad) if messages::is_change_event(row.unmapped_in_row()) => return Err(bad),
                _ => tables.entry(mapping.table.display()).or_default().add(step, row),
            }
            Ok(())
        });
    }

    tables.iter().filter_map(|(table, sample)| sample.warning(table)).collect()
}

impl TableSample {
    fn add(&mut self, step: &RowStep<'_, '_>, row: &RowBuilder<'_>) {
        let mapping = step.mapping;
        let with_default = &mapping.table.behaviour().columns_with_default;
        for (index, column) in mapping.real_table().columns().iter().enumerate() {
            let expects_field = matches!(mapping.sources[index], Some(ColumnSource::Field(_)));
            let fills_itself = with_default.contains(&index)
                || column.takes == AcceptedValueKind::Generated
                || (column.not_null && !column.required);
            if row.carries(index) || (expects_field && !fills_itself) {
                *self.is_filled.entry(column.name.clone()).or_default() |= row.carries(index);
            }
        }

        if matches!(mapping.unknown, UnknownFieldPolicy::Column(_))
            || mapping.stores_whole_row(step.is_at_top())
        {
            return;
        }

        // The row is read again, because its builder forgets the fields that are ignored.
        let fields = step.row().and_then(|row| json::fields(row.raw).ok()).unwrap_or_default();
        for (name, _) in fields {
            if mapping.slot_for(&name).is_none()
                && !mapping.flattens(&name)
                && !step.is_field_used_elsewhere(&name)
            {
                self.unused_fields.insert(names::field(&name));
            }
        }
    }

    fn warning(&self, table: &str) -> Option<Diagnostic> {
        let unfilled = self.is_filled.iter().filter(|(_, is_filled)| !**is_filled);
        let unfilled = Vec::from_iter(unfilled.map(|(column, _)| column.as_str()));
        if unfilled.is_empty() || self.unused_fields.is_empty() {
            return None;
        }

        let message = format!(
            "no sampled record fills these columns of {table}, which have no default: {}. These fields have no \
             column: {}",
            names::list(unfilled.into_iter()),
            names::list(self.unused_fields.iter().map(String::as_str))
        );
        let advice =
            "If they hold the data for those columns, map them instead of adding columns or ignoring them";
        Some(
            Diagnostic::warning("unfilled_columns", message)
                .about(table)
                .with_advice(advice)
                .with_manual(EMPTY_COLUMNS),
        )
    }
}
