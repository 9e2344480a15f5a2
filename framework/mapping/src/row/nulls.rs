//! Sets the cells that a record implies to be null. [`crate::map::nulls`] chooses the columns.

use std::ops::Range;

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::path::element_index;

use super::RowBuilder;
use crate::config::FoundField;
use crate::decode::document::JsonNode;
use crate::decode::object::FieldValue;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::value::Value;

/// Why a cell is null although the record has no field for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NullCause {
    /// The table mapping has `optional = true`.
    Optional,
    /// The field path leads through a null.
    NullObject,
}

impl<'b> RowBuilder<'b> {
    /// Fills the missing cells that the record implies to be null, and lists them in `implied_nulls`.
    #[inline]
    pub(super) fn fill_implied_nulls(&mut self, step: &RowStep<'_, 'b>) {
        for column in &step.mapping.covered_by_optional {
            self.imply_null(*column, NullCause::Optional);
        }

        // An expression is evaluated only if it has all of its parameters.
        let mut undecided = Vec::new();
        for group in &step.mapping.null_groups {
            if self.cells[group.clone()].iter().any(Option::is_none)
                && self.is_cleared(step, group)
                && !self.keeps_for_unset_message(step, group, &mut undecided)
            {
                group.clone().for_each(|column| self.imply_null(column, NullCause::NullObject));
            }
        }
        if let Some(first) = undecided.first() {
            step.doubt_column(Decision::UnsetMessage, *first, || {
                format!(
                    "a Protobuf message on its field path is not set. To write NULL, set {}. To keep the stored \
                     values, write optional = false there",
                    entries_with(step.mapping, &undecided, "optional = true")
                )
            });
        }

        let mut undecided = Vec::new();
        for column in &step.mapping.unclearable {
            if self.cells[*column].is_none() && self.is_cleared(step, &(*column..*column + 1)) {
                undecided.push(*column);
            }
        }
        if let Some(first) = undecided.first() {
            step.doubt_column(Decision::NullObject, *first, || {
                format!(
                    "its field path leads through a null, but the column is NOT NULL. To keep the stored values, \
                     set {}",
                    entries_with(step.mapping, &undecided, "optional = false")
                )
            });
        }
    }

    /// Returns whether a group stays as it is, because a Protobuf message on its path is not set. That can
    /// mean a removal or no change, so the option `optional` must decide. With `true`, the cell is null
    /// already. The cells that lack the option are added to `undecided`.
    fn keeps_for_unset_message(
        &self,
        step: &RowStep<'_, 'b>,
        group: &Range<usize>,
        undecided: &mut Vec<usize>,
    ) -> bool {
        let mapping = step.mapping;
        let is_unset = |column: &usize| {
            let mut sources = mapping.sources[*column].iter().flat_map(ColumnSource::each);
            self.cells[*column].is_none()
                && sources.any(|source| self.leads_through_unset_message(step, source))
        };
        // A change event has all values of its row.
        let Some(column) = group.clone().find(is_unset).filter(|_| !mapping.section.is_debezium) else {
            return false;
        };

        let keeps = mapping.own_optional(column) == Some(false);
        if !keeps {
            let others = (column + 1..group.end).filter(is_unset);
            undecided.push(column);
            undecided.extend(others.filter(|cell| mapping.own_optional(*cell).is_none()));
        }
        keeps
    }

    /// A message inside itself has no schema. Neither has an explicit null in a `google.protobuf.Struct`.
    fn leads_through_unset_message(&self, step: &RowStep<'_, 'b>, source: &ColumnSource) -> bool {
        let mut has_messages = false;
        self.objects_on_path(step, source).any(|object| {
            let is_message = object.schema.map_or(has_messages, |schema| schema.is_message);
            has_messages = is_message && object.schema.is_none_or(|schema| schema.hides_type_names);
            is_message && object.value.is_null()
        })
    }

    /// Sets the cells to null whose fields have a placeholder that stands for no value.
    #[inline(always)]
    pub(super) fn clear_placeholders(&mut self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        for (column, is_typed) in &mapping.placeholder_columns {
            let sources = mapping.sources[*column].iter().flat_map(ColumnSource::each);
            let found = sources.filter_map(|source| self.field_of(step, source)).find_map(|field| {
                FoundField::of_node(JsonNode { raw: self.arena.json(field.value), schema: field.schema })
            });

            if found.is_some_and(|found| found.is_absent(*is_typed, mapping.section.is_debezium)) {
                self.cells[*column] = Some(Value::Null);
            }
        }
    }

    /// Returns the field that a source finds in the value, before it is converted.
    pub(super) fn field_of(&self, step: &RowStep<'_, 'b>, source: &ColumnSource) -> Option<FieldValue<'b>> {
        match source {
            ColumnSource::Field(slot) => self.fields.values[*slot],
            ColumnSource::Below(slot, path) => self.fields.values[*slot]?.below(path),
            ColumnSource::Value(path) => step.input.value?.printed_at(path).ok()?,
            _ => None,
        }
    }

    #[inline]
    fn imply_null(&mut self, column: usize, cause: NullCause) {
        if self.cells[column].is_none() && !self.unchanged_columns.contains(&column) {
            self.cells[column] = Some(Value::Null);
            self.implied_nulls.push((column, cause));
        }
    }

    /// Returns whether each missing cell of a group has a field path that leads through a null.
    fn is_cleared(&mut self, step: &RowStep<'_, 'b>, group: &Range<usize>) -> bool {
        group.clone().all(|column| match &step.mapping.sources[column] {
            _ if self.cells[column].is_some() => true,
            _ if self.unchanged_columns.contains(&column) => false,
            // The first part without a value decides about a joined text.
            Some(ColumnSource::Joined(parts, _)) => {
                let missing =
                    parts.iter().find(|part| matches!(self.find_cell(step, column, part), Ok(None)));
                missing.is_some_and(|part| self.leads_through_null(step, part))
            }
            source => {
                source.iter().flat_map(ColumnSource::each).any(|one| self.leads_through_null(step, one))
            }
        })
    }

    fn leads_through_null(&self, step: &RowStep<'_, 'b>, source: &ColumnSource) -> bool {
        self.objects_on_path(step, source).any(|object| object.value.is_null())
    }

    /// Returns the objects and the null that a source's path leads through. An array that is too short for
    /// the path counts as null, because an update replaces all of its elements.
    pub(crate) fn objects_on_path<'s>(
        &self,
        step: &RowStep<'_, 'b>,
        source: &'s ColumnSource,
    ) -> impl Iterator<Item = FieldValue<'b>> + use<'s, 'b> {
        // The parts of a change event outside its row, such as `before`, are null for other reasons.
        let is_debezium = step.mapping.section.is_debezium;
        let (first, rest) = match source {
            ColumnSource::Below(slot, path) => (self.fields.values[*slot], path.as_slice()),
            ColumnSource::Value(path) if path.len() > 1 && (!is_debezium || step.is_at_top()) => {
                (step.input.value.and_then(|value| value.value_at(&path[..1]).ok()?), &path[1..])
            }
            ColumnSource::Key(path) if path.len() > 1 && !is_debezium => {
                let key = step.input.key.as_ref().ok();
                (key.and_then(|key| key.at(&path[..1])).map(FieldValue::from), &path[1..])
            }
            _ => (None, &[][..]),
        };

        (0..rest.len()).map_while(move |depth| {
            let object = first?.below(&rest[..depth])?;
            let is_too_short = object.value.is_array()
                && element_index(&rest[depth]).is_some()
                && object.below(&rest[depth..=depth]).is_none();
            Some(if is_too_short { FieldValue { value: Value::Null, ..object } } else { object })
        })
    }
}

/// Returns the lines that give these columns or parameters an option. Expressions can share a parameter.
#[cold]
fn entries_with(mapping: &Mapping, columns: &[usize], option: &str) -> String {
    let mut lines = Vec::new();
    for line in columns.iter().map(|column| mapping.entry_with(*column, option)) {
        if !lines.contains(&line) {
            lines.push(line);
        }
    }
    lines.join("; ")
}
