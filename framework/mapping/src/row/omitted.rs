//! Restores the nulls of change events from AWS Glue, whose JSON converter leaves out every null field.
//!
//! Other producers omit a field to leave its column unchanged, so their records are not affected.

use super::RowBuilder;
use super::read::is_stored_whole;
use crate::decode::schema::Schema;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::value::Value;

/// The first byte of a record that is framed for AWS Glue.
const GLUE_VERSION: u8 = 3;

impl<'b> RowBuilder<'b> {
    /// Sets a nullable column to null if the schema declares its field as optional and the row omits it.
    #[inline]
    pub(super) fn restore_omitted_nulls(&mut self, step: &RowStep<'_, 'b>) {
        let is_from_glue =
            step.input.record.value().is_some_and(|value| value.first() == Some(&GLUE_VERSION));
        let has_fields = || step.location.is_some() && !is_stored_whole(step);

        if is_from_glue
            && step.mapping.section.convert_like.is_none()
            && has_fields()
            && let Some(schema) = self.schema
        {
            self.fill_declared_columns(step.mapping, schema);
        }
    }

    #[inline(never)]
    fn fill_declared_columns(&mut self, mapping: &Mapping, schema: &Schema) {
        let mut declared = None;
        for (column, source) in mapping.sources.iter().enumerate() {
            if let Some(ColumnSource::Field(slot)) = source
                && self.fields.values[*slot].is_none()
                && is_plain_and_nullable(mapping, column)
                && declared.get_or_insert_with(|| optional_slots(mapping, schema)).contains(slot)
            {
                self.cells[column] = Some(Value::Null);
            }
        }
    }
}

fn is_plain_and_nullable(mapping: &Mapping, column: usize) -> bool {
    !mapping.constrained.contains(&column)
        && !mapping.merge.is_parameter(column)
        && !mapping.table.columns()[column].insert_only
}

/// Returns the slots of the fields that a schema declares as optional.
fn optional_slots(mapping: &Mapping, schema: &Schema) -> Vec<usize> {
    let is_optional = |name: &&str| schema.absent_field(name).is_some_and(|field| !field.is_required);
    let similar_slot = |name: &str| match mapping.matcher.matches(name) {
        [slot] if !mapping.matcher.is_exact() => Some(*slot),
        _ => None,
    };

    let names = schema.fields().unwrap_or_default().iter().map(|(name, _)| name.as_str());
    let slots =
        names.filter(is_optional).filter_map(|name| mapping.slot(name).or_else(|| similar_slot(name)));
    slots.filter(|slot| mapping.delete_marker_slot != Some(*slot)).collect()
}
