//! Splits a value into steps: the rows that each table mapping writes or deletes for it.

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;
use oncesink_engine::{BadRecord, Reason};

use super::changed_keys::OldRows;
use super::doubt::Doubt;
use super::step::{ActionWithRow, Inference, RecordResult, RoutedValue, RowAction, RowStep};
use super::tombstones::deletes_by_tombstone;
use crate::config::NullRowsAction;
use crate::decode::document::{Document, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::map::excluded::Cutter;
use crate::map::mapping::{Mapping, TombstonePolicy, UnknownFieldPolicy};
use crate::map::projection;

impl<'b> RoutedValue<'_, 'b> {
    #[inline(never)]
    pub(super) fn for_each_step(
        &self,
        on_step: &mut dyn FnMut(&RowStep<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        if self.matched.is_empty() && !self.misses.iter().any(|miss| self.settles_event(miss)) {
            return self.handle_unmatched();
        }

        for (position, (section, mapping)) in self.mappings().enumerate() {
            // Such a mapping has taken the whole event together with its first row.
            if self
                .tested
                .single_row
                .is_some_and(|single| single.position > 0 && !mapping.takes_single_rows())
            {
                continue;
            }

            let deletes = position < self.delete_count;
            let mut step = |action, element| on_step(&self.step(section, mapping, action, element));
            let reject = |error| Box::new(mapping.reject(self.record, error, None));
            match (self.value, &mapping.section.rows) {
                (None, _) if mapping.tombstones == TombstonePolicy::Write => {
                    step((RowAction::Write, None), None)?
                }
                (None, _)
                    if self.inference == Inference::UnnamedTombstone
                        && mapping.may_skip_unnamed(self.tested) => {}
                (None, _) => {
                    if deletes_by_tombstone(mapping).map_err(reject)? {
                        step((RowAction::Delete, None), None)?;
                    } else if let Some(step) = self.step_of_lone_tombstone(section, mapping) {
                        on_step(&step)?;
                    }
                }
                (Some(_), _) if mapping.section.is_debezium => {
                    let Some(action) = self.action_of_event(mapping).map_err(reject)? else { continue };
                    let step = self.step(section, mapping, action, None).unless_key_is_missing();
                    step.take_after_old_key(&self.old_rows(mapping), on_step)?
                }
                (Some(_), None) => {
                    let action = if deletes { RowAction::Delete } else { RowAction::Write };
                    step((action, Some(RowLocation::TopLevel)), None)?
                }
                (Some(value), Some(path)) => {
                    let old_rows = if deletes { OldRows::None } else { self.old_rows(mapping) };
                    let mut step = |action, element| {
                        self.step(section, mapping, action, element).take_after_old_key(&old_rows, on_step)
                    };

                    let action = if deletes { RowAction::Delete } else { RowAction::Write };
                    match self.single_row_for(mapping) {
                        Some(single) => step(
                            (action, Some(RowLocation::Nested(single.row.into()))),
                            Some(single.position),
                        )?,
                        None if deletes => self.for_each_delete(mapping, value, path, &mut step)?,
                        None => self.for_each_nested_row(mapping, value, path, &mut step)?,
                    }
                }
            }
        }

        // Child rows must be deleted before their parents.
        for miss in self.misses.iter().rev() {
            let Some(mapping) = self.topic.sections[miss.section].mapping() else { continue };
            let step =
                self.step_of_miss(miss, mapping).map_err(|error| mapping.reject(self.record, error, None))?;
            step.map_or(Ok(()), |step| on_step(&step))?;
        }
        Ok(())
    }

    /// Returns the decision that each mapping needs before it can take a step, as for a tombstone. Routing
    /// itself ends at the first one.
    pub(crate) fn undecided_mappings(&self) -> Vec<BadRecord> {
        let doubt = Doubt::default();
        let error_of = |(position, section): (usize, &usize)| {
            let (matched, delete_count) =
                (std::slice::from_ref(section), usize::from(position < self.delete_count));
            RoutedValue { matched, delete_count, doubt: &doubt, ..*self }.for_each_step(&mut |_| Ok(())).err()
        };

        let errors = self.matched.iter().enumerate().filter_map(error_of).map(|bad| *bad);
        errors.filter(|bad| bad.decision.is_some()).collect()
    }

    /// Takes the steps for the option `rows`, which names an object or an array of objects.
    fn for_each_nested_row(
        &self,
        mapping: &Mapping,
        value: &Document<'b>,
        path: &[String],
        step: &mut dyn FnMut(ActionWithRow<'b>, Option<usize>) -> RecordResult,
    ) -> RecordResult {
        let reject = |error| Box::new(mapping.reject(self.record, error, None));
        let Some(rows) = value.value_at(path).map_err(reject)? else {
            self.note_null_rows(mapping, path);
            step((RowAction::Nothing, None), None)?;
            return self.check_nothing_is_lost(mapping, value, path);
        };

        let is_null = rows.value.is_null();
        if mapping.replaces() && !(is_null && mapping.section.null_rows == Some(NullRowsAction::Keep)) {
            step((RowAction::Clear, None), None)?;
        } else if is_null {
            self.note_null_rows(mapping, path);
        }

        let write = |row| (RowAction::Write, Some(row));
        if rows.value.is_object() {
            let row = if path.is_empty() { RowLocation::TopLevel } else { RowLocation::Nested(rows) };
            return step(write(row), None);
        }

        let rows = value.row(RowLocation::Nested(rows));
        match rows.raw.as_bytes() {
            _ if json::is_null_or_empty_array(rows.raw) => step((RowAction::Nothing, None), None),
            [b'[', ..] => {
                let mut elements = rows.elements().map_err(reject)?.into_iter().enumerate();
                elements.try_for_each(|(nth, row)| step(write(RowLocation::Nested(row.into())), Some(nth)))
            }
            _ => Err(reject(not_rows(path))),
        }
    }

    /// Takes the steps of a value that meets `delete_when`, which delete the rows that it would write.
    fn for_each_delete(
        &self,
        mapping: &Mapping,
        value: &Document<'b>,
        path: &[String],
        step: &mut dyn FnMut(ActionWithRow<'b>, Option<usize>) -> RecordResult,
    ) -> RecordResult {
        let reject = |error| Box::new(mapping.reject(self.record, error, None));
        let delete = |row| (RowAction::Delete, row);

        // A value without rows still deletes by a key from elsewhere. If it has none, it is a bad record.
        let rows = value.json_at(path).map_err(reject)?;
        let Some(rows) = rows.filter(|rows| rows.raw != "null" && !mapping.replaces()) else {
            return step(delete(None), None);
        };
        match rows.raw.as_bytes() {
            [b'{', ..] if path.is_empty() => step(delete(Some(RowLocation::TopLevel)), None),
            [b'{', ..] => step(delete(Some(RowLocation::Nested(rows.into()))), None),
            [b'[', ..] => {
                let elements = rows.elements().map_err(reject)?;
                if elements.is_empty() && !mapping.has_key_in_row() {
                    return step(delete(None), None);
                }
                let mut elements = elements.into_iter().enumerate();
                elements
                    .try_for_each(|(nth, row)| step(delete(Some(RowLocation::Nested(row.into()))), Some(nth)))
            }
            _ => Err(reject(not_rows(path))),
        }
    }

    /// Rejects a value that has unmapped fields but no rows for any mapping. Its rows may be under another
    /// name, and the whole record would be lost.
    fn check_nothing_is_lost(
        &self,
        mapping: &Mapping,
        value: &Document<'b>,
        path: &[String],
    ) -> RecordResult {
        let may_be_lost = mapping.unknown != UnknownFieldPolicy::Ignore && self.lacks_paths_of_rows();
        let outer = self.outer_projection().filter(|_| may_be_lost);
        let mut unmapped =
            outer.and_then(|outer| outer.unmapped_of(value.members().ok()?).ok()).unwrap_or_default();
        let cut = Cutter::new(Vec::new(), &|path| self.exclusion(path)).unmapped(
            &mut unmapped,
            false,
            value.arena(),
        );
        cut.map_err(|fault| mapping.reject(self.record, fault.into(), None))?;

        // The array of a position in the path remains even if nothing is left in it.
        unmapped.retain(|(name, part)| path.first().is_none_or(|first| first != name) || !part.is_hollow());
        if unmapped.is_empty() {
            return Ok(());
        }

        let fields: Vec<String> =
            projection::paths(&unmapped).iter().map(|path| names::field(path)).collect();
        let message = format!(
            "rows = \"{}\" is missing, and no column is mapped to {} (check the path; if such records have \
             no data that you need, unknown_fields = \"ignore\" drops them and all fields without a column)",
            Path::Value(path.to_vec()),
            names::list(fields.iter().map(String::as_str))
        );
        Err(Box::new(mapping.unknown_field_error(self.record, &unmapped, message)))
    }
}

fn not_rows(path: &[String]) -> RecordError {
    let path = Path::Value(path.to_vec());
    RecordError::new(
        Reason::WrongType,
        format!("rows = \"{path}\": that field is neither an object nor an array"),
    )
}
