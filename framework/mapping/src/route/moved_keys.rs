//! Finds the events that may miss their rows, because a key column comes from the row and the event lacks its
//! old value.

use oncesink_engine::Diagnostic;

use super::step::{RowAction, RowStep, StepKind};
use crate::change::Op;
use crate::dialect::capability::OptionalFeature;
use crate::map::unkeyed::PLACEHOLDERS;

/// The message for an event that has not found its row, while another row may be that of its source row.
pub(crate) const MOVED_KEY: &str = "no row has both the key and the record key of this event, but another row \
    has one of them. If each record key has one source row, set moved_rows = \"remove\", which deletes its other \
    rows. If the key holds versions or tenants, set moved_rows = \"keep\"";

impl RowStep<'_, '_> {
    /// Turns a delete that lacks a value for a key column into a lookup of its record key.
    #[inline]
    pub(super) fn unless_key_is_missing(self) -> Self {
        let mapping = self.mapping;
        let has_unfit_blank = || self.key_may_be_placeholder() && self.converted_key().is_none();
        let is_missing = mapping.takes_delete_key_from_before
            && self.action == RowAction::Delete
            && mapping.section.moved_rows.is_none()
            && (!self.has_key_values(self.row().map_or("{}", |row| row.raw)) || has_unfit_blank())
            && self.has_record_key();
        if is_missing { Self { action: RowAction::ExpectNoRow, ..self } } else { self }
    }

    /// Returns whether the step may be meant for an existing row, whose key is not the one in the event. The
    /// columns `record_key` identify its source row.
    pub(crate) fn may_miss_its_row(&self, record_key: &[usize]) -> bool {
        let mapping = self.mapping;
        if self.action == RowAction::Delete {
            return self.kind != StepKind::OldKey || self.key_may_be_placeholder();
        }

        match self.op() {
            Op::Update => {
                let old_row = self.change().and_then(|change| change.old_row(self.input.value?));
                !old_row.is_some_and(|(row, _)| self.has_key_values(row.raw))
            }
            // Every row of a load would be looked up too, which takes far too long without an index.
            Op::Unknown if mapping.has_index_for_record_key(record_key) => true,
            // Only these mappings write the row of a delete event.
            _ => {
                (mapping.section.events.writes_deletes() || mapping.has_column_for_delete_mark())
                    && self.is_for_delete_event()
            }
        }
    }

    /// Returns a warning if the event may be an update that changes a key, and no index lets the sink find
    /// out.
    pub(crate) fn missing_index_warning(&self) -> Option<Diagnostic> {
        let (mapping, table) = (self.mapping, self.mapping.real_table());
        let mut columns = Vec::new();
        mapping.find_record_key_columns(self.input.key.as_ref().ok()?, &mut columns);

        let is_undecided = mapping.is_open() && mapping.section.moved_rows.is_none() && !columns.is_empty();
        if !is_undecided || self.op() != Op::Unknown || mapping.has_index_for_record_key(&columns) {
            return None;
        }

        let names = Vec::from_iter(columns.iter().map(|column| &*mapping.table.columns()[*column].name));
        let (place, list) = (
            format!("table {}", table.display()),
            Vec::from_iter(names.iter().map(|name| table.quoted(name))).join(", "),
        );
        let text = format!(
            "{place}: the sampled events have no __op, and no index begins with the columns of their record key. An \
             update that changes another key column therefore adds a second row"
        );

        // A database without schemas accepts no qualified name in this statement.
        let has_schemas = (table.dialect()?.capabilities.option)(OptionalFeature::Schema).refusal().is_none();
        let advice = format!(
            "To stop at such an update, create this index, which can block writes while it is built, and restart the \
             sink: CREATE INDEX {} ON {} ({list}); To move the row instead, also set moved_rows = \"remove\". If \
             the key holds versions or tenants, set moved_rows = \"keep\", which needs no index",
            table.quoted(&index_name(&table.display())),
            if has_schemas { table.sql() } else { table.quoted(&table.display()) }
        );
        Some(
            Diagnostic::warning("unindexed_record_key", text)
                .about(format!("record key of {place}"))
                .with_advice(advice),
        )
    }

    /// Returns whether a row has a value for each key column that comes from the row.
    pub(super) fn has_key_values(&self, row: &str) -> bool {
        self.mapping.key_values(row).iter().all(|(_, raw)| raw.is_some_and(|raw| raw != "null"))
    }

    /// Returns whether the mapping finds the rows of this event by its record key too.
    pub(super) fn has_record_key(&self) -> bool {
        let mut columns = Vec::new();
        if let Ok(key) = self.input.key {
            self.mapping.find_record_key_columns(key, &mut columns);
        }
        !columns.is_empty()
    }

    /// Returns whether a key column in `before` may hold a placeholder instead of the old value.
    ///
    /// The log of a table without a primary key has whole rows, and its records have no key. For any other
    /// table, only the fields of the record key are certain to be real.
    pub(crate) fn key_may_be_placeholder(&self) -> bool {
        let key = self
            .input
            .key
            .as_ref()
            .ok()
            .filter(|key| self.mapping.takes_delete_key_from_before && key.as_object().is_some());
        // The row of a removal can be the new one, whose values are all real.
        let key = key.filter(|_| self.kind != StepKind::Removal || self.is_for_delete_event());
        let Some((row, key)) = key.and_then(|key| Some((self.row()?, key))) else { return false };
        let is_doubtful = |(name, raw): &(String, Option<&str>)| {
            raw.is_some_and(|raw| PLACEHOLDERS.contains(&raw)) && !key.has_field(name)
        };
        self.mapping.key_values(row.raw).iter().any(is_doubtful)
    }
}

/// Returns a name for the index of a table's record key, which is short enough for every database.
fn index_name(table: &str) -> String {
    const SUFFIX: &str = "_record_key";
    let name = table.rsplit('.').next().unwrap_or(table);
    format!("{}{SUFFIX}", &name[..name.floor_char_boundary(63 - SUFFIX.len())])
}
