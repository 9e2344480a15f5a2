//! Reads the fields of a step's row into their slots.

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::path::Path;

use super::RowBuilder;
use crate::config::FieldPath;
use crate::decode::document::{JsonNode, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::object::Object;
use crate::decode::schema::Schema;
use crate::decode::text::TextFormat;
use crate::map::declared_fields;
use crate::map::flatten::NameClash;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep, StepKind};

impl<'b> RowBuilder<'b> {
    /// Puts the fields of the step's row into their slots. The slots are left empty if the step has no fields
    /// or does not need them.
    #[inline]
    pub(super) fn read_fields(&mut self, step: &RowStep<'_, 'b>) -> Result<(), RecordError> {
        let mapping = step.mapping;
        let (value, location) = match (step.input.value, step.location, step.input.key) {
            (Some(value), Some(location), _) if needs_fields(step) && !is_stored_whole(step) => {
                (value, location)
            }
            // The record key has fields of the deleted row, under the same names.
            (None, _, Ok(RecordKey::Object(key)))
                if step.kind == StepKind::LoneTombstone && mapping.has_key_in_row() =>
            {
                (key, RowLocation::TopLevel)
            }
            _ => {
                self.fields.clear();
                return Ok(());
            }
        };

        let needs_completion = match location {
            RowLocation::TopLevel if !value.has_typed_objects => {
                let row = value.object()?;
                self.fill_slots(mapping, row, value.schema)?;
                needs_completion_from_schema(step, row, value.schema)
            }
            _ => {
                let schema = if let RowLocation::Nested(row) = location { row.schema } else { value.schema };
                let row = value.read_row(location, &mut self.nested_rows)?;
                self.fill_slots(mapping, &row, schema)?;
                let needs_completion = needs_completion_from_schema(step, &row, schema);
                self.nested_rows.recycle(row);
                needs_completion
            }
        };

        // With the option `convert_like`, a row gets exactly the fields of its schema, as in Kafka Connect.
        // If the schema has `a` and an optional `b`, then `{"a": 1, "c": 2}` becomes `{"a": 1, "b": null}`.
        // Few rows need that, so they are simply read a second time.
        if needs_completion {
            self.reread_with_declared_fields(mapping, value.row(location))?;
        }

        // The option `flatten` turns the fields of nested objects into fields of the row.
        if let Some(flattener) = &mapping.flatten {
            let is_taken = |name: &str| step.is_field_used_elsewhere(name);
            if let Some(clash) = flattener.spread(self.schema, &mut self.fields, self.arena, &is_taken)? {
                step.doubt_column(Decision::FlattenedName, clash.column, || describe_clash(step, &clash));
            }
        }
        Ok(())
    }

    /// Makes an object the current row.
    #[inline]
    fn fill_slots(
        &mut self,
        mapping: &Mapping,
        row: &Object<'b>,
        schema: Option<&'b Schema>,
    ) -> Result<(), RecordError> {
        self.schema = schema;
        self.fields.fill(row, mapping, self.arena)
    }

    /// Fills the slots again, from a copy of the current row that has exactly the fields of its schema.
    #[inline(never)]
    fn reread_with_declared_fields(
        &mut self,
        mapping: &Mapping,
        node: JsonNode<'b>,
    ) -> Result<(), RecordError> {
        // The key fields are saved here and restored below. An omitted one would otherwise become null, and
        // contradict the record key.
        let key_slots = mapping.key_fields_in_value.iter().map(|(_column, slot)| *slot);
        let sent_key_fields: Vec<_> = key_slots.map(|slot| (slot, self.fields.values[slot])).collect();

        let raw = self.arena.keep(&declared_fields::complete(node, &mapping.section)?);
        let row = self.nested_rows.read(JsonNode { raw, ..node })?;
        self.fields.fill(&row, mapping, self.arena)?;
        self.nested_rows.recycle(row);

        for (slot, field) in sent_key_fields {
            self.fields.values[slot] = field;
        }
        Ok(())
    }
}

#[cold]
fn describe_clash(step: &RowStep<'_, '_>, clash: &NameClash<'_>) -> String {
    let names = Vec::from_iter(clash.path.iter().map(|name| name.clone().into_owned()));
    let nested = if step.is_at_top() { FieldPath::Record(Path::Value(names)) } else { FieldPath::Row(names) };
    let entry = step.mapping.entry_name(clash.column);

    if clash.is_for_key {
        return format!(
            "flatten gives its name to {nested} and to another field, which has a different value. Write the \
             path of the one that identifies the row in {entry}"
        );
    }
    format!(
        "its field path names a top-level field, but flatten gives the nested field {nested} the same name. To store \
         the nested field here, write its path in {entry}. Otherwise map it to another column by that path"
    )
}

/// Returns whether a step needs the fields of its row. A delete needs them only if its key or its version can
/// be among them.
#[inline]
fn needs_fields(step: &RowStep<'_, '_>) -> bool {
    let mapping = step.mapping;
    step.action == RowAction::Write
        || mapping.merge.version.is_some()
        || mapping.takes_delete_key_from_before
        || mapping.section.delete_when.is_some()
}

/// Returns whether the row of a step has no fields, because a column takes it whole.
#[inline]
pub(super) fn is_stored_whole(step: &RowStep<'_, '_>) -> bool {
    let mapping = step.mapping;
    // With `format = "text"`, every value is one string.
    if matches!(mapping.section.text, Some(TextFormat::Whole)) {
        return true;
    }
    if step.has_object_row() {
        return false;
    }

    // The row is the record's value, such as `42`. Either a column stores that value, or the mapping reads no
    // field of it.
    let row_is_value = step.is_at_top();
    let is_whole_value = row_is_value
        && (mapping.stores_whole_value() || mapping.takes_any_value())
        && step.row().is_some_and(|row| json::is_value(row.raw));

    // The row is an element of an array such as `["red", "green"]`, and a column stores that element.
    let is_whole_element = step.element.is_some() && mapping.has(&ColumnSource::Row);
    is_whole_value || is_whole_element
}

/// Returns whether a row must have exactly the fields of its schema, but may not have them yet.
#[inline]
fn needs_completion_from_schema(step: &RowStep<'_, '_>, row: &Object<'_>, schema: Option<&Schema>) -> bool {
    let section = &step.mapping.section;
    section.convert_like.is_some()
        && step.action == RowAction::Write
        && schema.is_some_and(|schema| declared_fields::is_incomplete(row, schema, section))
}
