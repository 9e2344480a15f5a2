//! Finds the data beside the option `rows` that no row receives, and that the check of a row does not see.
//!
//! A *parent* is a mapping whose row is the value itself. There are two cases:
//!
//! - No mapping has a row, because each path in `rows` is missing, null or an empty array.
//! - A parent leaves the object `cart` to a mapping that reads only a part of it, such as `cart.lines`.

use std::collections::BTreeSet;

use oncesink_engine::internal::names;

use super::step::{RecordResult, RoutedValue, RowAction, RowStep};
use crate::decode::document::Document;
use crate::decode::json;
use crate::decode::schema::Schema;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::{self, Projection, UnmappedFieldPart, UnmappedFields};
use crate::table::column::Table;

impl<T: Table> Mapping<T> {
    pub(crate) fn is_parent(&self) -> bool {
        self.section.rows.as_ref().is_none_or(Vec::is_empty)
    }

    /// Returns whether the mapping has an explicit `unknown_fields = "error"`.
    #[inline]
    fn is_strict(&self) -> bool {
        self.section.unknown_fields_is_set && self.unknown == UnknownFieldPolicy::Error
    }
}

impl<'i, 'b, T: Table> RoutedValue<'i, 'b, T> {
    /// Returns the JSON at a mapping's path in `rows`, unless that path is missing.
    pub(crate) fn rows_of(&self, mapping: &Mapping<T>) -> Option<&'b str> {
        Some(self.value?.json_at(mapping.section.rows.as_ref()?).ok()??.raw)
    }

    fn has_rows_for(&self, mapping: &Mapping<T>) -> bool {
        mapping.is_parent() || self.rows_of(mapping).is_some_and(|rows| !json::is_null_or_empty_array(rows))
    }

    /// Returns whether the value neither writes nor deletes a row.
    pub(crate) fn changes_nothing(&self) -> bool {
        let clears = |mapping: &Mapping<T>| mapping.replaces() && self.rows_of(mapping).is_some();
        self.delete_count == 0
            && !self.mappings().any(|(_, mapping)| self.has_rows_for(mapping) || clears(mapping))
    }

    /// Returns the mapping whose `unknown_fields` says to reject or to ignore the data beside the rows. A
    /// parent takes precedence, and otherwise a rejection does.
    pub(crate) fn deciding_mapping(&self) -> Option<&'i Mapping<T>> {
        self.mappings()
            .map(|(_, mapping)| mapping)
            .filter(|mapping| mapping.is_strict() || mapping.unknown == UnknownFieldPolicy::Ignore)
            .min_by_key(|mapping| (!mapping.is_parent(), !mapping.is_strict()))
    }

    /// Returns the unmapped fields beside the rows that hold data. A delete has none, because it needs only
    /// its key.
    pub(crate) fn data_beside_rows(&self) -> UnmappedFields<'b> {
        let Some(value) = self.value.filter(|_| self.delete_count == 0) else { return Vec::new() };
        let mappings = || self.mappings().map(|(_, mapping)| mapping);

        // An error in the value is reported when a row is read.
        let mut members = Vec::new();
        if mappings().any(Mapping::is_parent) {
            let objects = mappings().flat_map(|mapping| mapping.outer_projection.partly_read_fields());
            let member = |name: &str| Some((name.to_owned().into(), value.field(name).ok()??.raw));
            members.extend(BTreeSet::from_iter(objects).into_iter().filter_map(member));
        } else if !mappings().any(|mapping| self.has_rows_for(mapping)) {
            members = value.members().unwrap_or_default();
        }

        // The columns of a table that does not exist yet are unknown, and a change event has its row elsewhere.
        let may_store_all = |mapping: &Mapping<T>| {
            mapping.absent.is_some()
                || mapping.section.is_debezium
                || (mapping.stores_whole_row(true) && mapping.is_parent())
                || (mapping.stores_whole_value() && self.has_rows_for(mapping))
        };
        members.retain(|(name, _)| {
            !mappings().any(|mapping| mapping.section.excluded.iter().any(|excluded| excluded == name))
        });
        if members.is_empty() || mappings().any(may_store_all) {
            return Vec::new();
        }

        // A condition on an object around the rows only tests whether it exists.
        let rows = || mappings().filter_map(|mapping| mapping.section.rows.as_ref());
        let mut read = self.read_outside_rows(|tested| !rows().any(|path| path.starts_with(tested)));
        for parent in mappings().filter(|mapping| mapping.is_parent()) {
            for (name, _) in &members {
                let Some(slot) = parent.slot_for(name) else { continue };
                let parts = parent.projections.iter().find(|(other, _)| *other == slot);
                let parts = parts.map_or(Projection::All, |(_, parts)| parts.clone());
                read.merge(&Projection::Below([(name.to_string(), parts)].into()));
            }
        }

        let mut unmapped = read.unmapped_of(members).unwrap_or_default();
        self.retain_dropped_data(value, &[], &mut unmapped);
        unmapped
    }

    /// Removes the fields below a path that hold no data, and those that a parent's `flatten` writes.
    fn retain_dropped_data(&self, value: &Document<'b>, above: &[String], fields: &mut UnmappedFields<'b>) {
        fields.retain_mut(|(name, part)| {
            let path = [above, &[name.to_string()]].concat();

            for (_, parent) in self.mappings().filter(|(_, mapping)| mapping.is_parent()) {
                let Some(separator) = &parent.section.flatten else { continue };
                let joined = path.join(separator);
                if !above.is_empty() && parent.slot_for(&joined).is_some() {
                    return false;
                }
                if let UnmappedFieldPart::Whole(raw) = *part
                    && parent.flattens(&joined)
                    && let Ok(Some(opened)) = Projection::default().unmapped(raw)
                {
                    *part = opened;
                }
            }

            match part {
                UnmappedFieldPart::Whole(raw) => holds_data(value, &path, raw),
                UnmappedFieldPart::Fields(inner) => {
                    self.retain_dropped_data(value, &path, inner);
                    !inner.is_empty()
                }
            }
        });
    }
}

/// Returns whether the field at a path holds data. An empty object does only if its schema declares a record,
/// such as a member of a `oneof` that has no fields.
fn holds_data(value: &Document<'_>, path: &[String], raw: &str) -> bool {
    if json::fields(raw).is_ok_and(|fields| fields.is_empty()) {
        return value
            .json_at(path)
            .ok()
            .flatten()
            .and_then(|node| node.schema)
            .and_then(Schema::fields)
            .is_some();
    }
    !json::is_null_or_empty_array(raw)
}

impl<T: Table> RowStep<'_, '_, T> {
    /// Rejects a value that has data beside its rows, if the mapping of this step says so.
    #[inline]
    pub(crate) fn check_data_beside_rows(&self) -> RecordResult {
        let (input, mapping) = (self.input, self.mapping);
        let may_have_data = mapping.is_strict()
            && (self.action == RowAction::Nothing || (self.action == RowAction::Write && input.is_shared()))
            && self.is_first_row();
        if may_have_data { self.reject_data_beside_rows() } else { Ok(()) }
    }

    fn reject_data_beside_rows(&self) -> RecordResult {
        let (input, mapping) = (self.input, self.mapping);
        let mappings = || input.mappings().map(|(_, mapping)| mapping);
        let has_parent = mappings().any(Mapping::is_parent);

        // A parent decides about all other objects, even if only the columns of a child read them.
        let mut unmapped = input.data_beside_rows();
        if has_parent && !mapping.is_parent() {
            let around_rows = || mappings().filter_map(|mapping| mapping.section.rows.as_ref()?.first());
            unmapped.retain(|(name, _)| around_rows().any(|object| object == name));
        }
        if unmapped.is_empty() || !input.deciding_mapping().is_some_and(|other| std::ptr::eq(other, mapping))
        {
            return Ok(());
        }

        // A column for the whole value maps every field. If all paths are missing, the router has an error.
        if mappings().any(Mapping::stores_whole_value)
            || mappings().all(|mapping| !mapping.is_parent() && input.rows_of(mapping).is_none())
        {
            return Ok(());
        }

        let fields = Vec::from_iter(projection::paths(&unmapped).iter().map(|path| names::field(path)));
        let fields = names::list(fields.iter().map(String::as_str));
        let message = if has_parent {
            format!(
                "no column is mapped to {fields}, which the option rows leaves out (map it in columns; if it is \
                 not needed, name the whole object in exclude, which drops all its unmapped fields)"
            )
        } else {
            format!(
                "the record has no rows, and no column is mapped to {fields} (give this data its own mapping; \
                 if it is not needed, test it in when, or set unknown_fields = \"ignore\", which drops all \
                 fields without a column and every record without rows)"
            )
        };
        Err(Box::new(mapping.unknown_field_error(input.record, &unmapped, message)))
    }
}
