//! Checks a row before it is encoded. It has the rules for keys, nulls, required columns and the unknown
//! fields of the row. [`crate::route::unread`] finds the fields that it cannot see.

use std::borrow::Cow;

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;
use oncesink_engine::{BadRecord, Reason, Record};

use super::{RowBuilder, updates_by_key};
use crate::dialect::mode::Mode;
use crate::map::key_advice::MERGES_EQUAL_KEYS;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::messages;
use crate::map::projection::UnmappedFieldPart;
use crate::map::source::ColumnSource;
use crate::route::step::{RecordResult, RowAction, RowStep};
use crate::row::append_key;
use crate::value::Value;

impl<'b> RowBuilder<'b> {
    /// Checks the current row, and sets `omitted_required`. For a delete, only the key is checked.
    #[inline]
    pub(super) fn check(&mut self, step: &RowStep<'_, 'b>) -> RecordResult {
        let mapping = step.mapping;
        let record = step.input.record;
        let is_write = step.action == RowAction::Write;

        self.omitted_required = None;
        if is_write && !self.fields.unmapped.is_empty() && !self.accepts_unknown_fields {
            self.check_unmapped(step)?;
        }

        let needed = if self.has_only_record_key(step) { &self.record_key } else { &mapping.key };
        for column in needed {
            if let cell @ (None | Some(Value::Null)) = &self.cells[*column] {
                let mut bad = missing_key_error(mapping, record, *column, cell.is_some());
                if cell.is_none() && record.key().is_some() {
                    bad.message += &self.key_advice(mapping, Some(*column));
                }
                return Err(Box::new(bad));
            }
        }

        if is_write || mapping.section.delete_when.is_some() {
            for (column, slot) in &mapping.key_fields_in_value {
                self.check_key_field_in_value(step, *column, *slot)?;
            }
        }

        if !is_write {
            return Ok(());
        }
        mapping.check_parameters(record, self.is_partial, |column| self.carries(column))?;

        for column in &mapping.constrained {
            if !matches!(self.cells[*column], None | Some(Value::Null)) {
                continue;
            }
            if let Some(bad) = self.null_or_missing_error(mapping, record, *column) {
                return Err(Box::new(bad));
            }
            if mapping.mode == Mode::Upsert
                && !self.carries(*column)
                && mapping.table.columns()[*column].required
            {
                self.omitted_required.get_or_insert(*column);
            }
        }
        Ok(())
    }

    /// Returns how key columns can be filled from the value instead of the record's key. The advice is empty
    /// if the value has no field for the `missing` column, or for any of them.
    #[cold]
    pub(super) fn key_advice(&self, mapping: &Mapping, missing: Option<usize>) -> String {
        let mut in_value = mapping.key_fields_in_value.clone();
        in_value.retain(|(column, slot)| {
            mapping.takes_key_by_default(*column) && self.fields.values[*slot].is_some()
        });
        if !in_value.iter().any(|(column, _)| missing.is_none_or(|missing| missing == *column)) {
            return String::new();
        }

        let fields = Vec::from_iter(in_value.iter().map(|(_, slot)| self.fields.name_in(*slot, mapping)));
        let columns = Vec::from_iter(in_value.iter().map(|(column, _)| *column));
        format!(
            "; if the key lacks {}, which the value has, set {}",
            fields.join(", "),
            mapping.options_for_key_in_value(&columns)
        )
    }

    fn check_unmapped(&self, step: &RowStep<'_, 'b>) -> RecordResult {
        match self.unknown_fields_error(step) {
            Some(bad) => Err(Box::new(bad)),
            None if step.mapping.unknown == UnknownFieldPolicy::Ignore => self.check_ignored(step),
            None => Ok(()),
        }
    }

    /// Returns the error for fields without a column, unless the configuration allows them.
    fn unknown_fields_error(&self, step: &RowStep<'_, 'b>) -> Option<BadRecord> {
        let mapping = step.mapping;
        let unmapped = &self.fields.unmapped;
        let is_error = match mapping.unknown {
            UnknownFieldPolicy::Error => !unmapped.is_empty(),
            // Ignoring all fields of a change event would turn it into an empty row.
            UnknownFieldPolicy::Ignore => {
                messages::is_change_event(unmapped)
                    && self.fields.values.iter().all(Option::is_none)
                    && !mapping.has(&ColumnSource::Value(Vec::new()))
                    && !mapping.has(&ColumnSource::Row)
            }
            UnknownFieldPolicy::Column(_) => false,
        };
        is_error.then(|| {
            mapping.unknown_field_error(
                step.input.record,
                unmapped,
                messages::without_column(unmapped, mapping, &self.cells),
            )
        })
    }

    /// Rejects a field that would be ignored although it differs from an unfilled column only by case.
    fn check_ignored(&self, step: &RowStep<'_, 'b>) -> RecordResult {
        let mapping = step.mapping;
        let values = &self.fields.values;
        if !mapping.matcher.is_exact() || values.iter().all(Option::is_some) {
            return Ok(());
        }

        let separator = mapping.section.flatten.as_deref();
        let is_filled = |slot: usize| values[slot].is_some();
        for (name, rest) in &self.fields.unmapped {
            if let Some((mut path, column)) =
                mapping.matcher.near_miss_within(name, rest, separator, &is_filled)
                && !step.is_field_used_elsewhere(name)
            {
                path.insert(0, name.to_string());
                let field = vec![(Cow::Owned(path.join(".")), UnmappedFieldPart::Whole(""))];
                let message = messages::near_miss(&field[0].0, column, mapping);
                return Err(Box::new(mapping.unknown_field_error(step.input.record, &field, message)));
            }
        }
        Ok(())
    }

    /// Returns the error if a new row leaves out a required column, or if a row sets a NOT NULL column to
    /// null.
    fn null_or_missing_error(
        &self,
        mapping: &Mapping,
        record: &Record<'_>,
        index: usize,
    ) -> Option<BadRecord> {
        let column = &mapping.table.columns()[index];
        match self.cells[index] {
            Some(Value::Null) if column.not_null && mapping.is_statement() => {
                Some(mapping.missing_field_error(record, index))
            }
            Some(Value::Null) if column.not_null => Some(mapping.column_error(
                record,
                index,
                Reason::NullInNotNull,
                "is NOT NULL, but the field is null",
            )),
            // A connector that does not write `Changes::updates` gets only whole rows.
            None if mapping.mode == Mode::Upsert && mapping.table.applies_updates_and_merges() => None,
            None if column.required
                && mapping.mode != Mode::Update
                && !(self.is_partial && updates_by_key(mapping)) =>
            {
                Some(mapping.missing_field_error(record, index))
            }
            _ => None,
        }
    }

    /// Rejects a row in which a field has the name of a key column, but another value than the record's key.
    #[inline]
    fn check_key_field_in_value(
        &mut self,
        step: &RowStep<'_, 'b>,
        column: usize,
        slot: usize,
    ) -> RecordResult {
        let mapping = step.mapping;
        let in_value = self.field_cell(mapping, column, slot, self.conversion_context(step));
        let in_key = self.cells[column];
        let Some((in_value, in_key)) = in_value.zip(in_key).filter(|(one, other)| !one.is_same_as(other))
        else {
            return Ok(());
        };

        // Two different values can still be the same key, so their encoded forms decide.
        let as_key = |value| {
            let mut key = Vec::new();
            append_key(&*mapping.table, column, &self.encode_to_vec(step, column, value)?, &mut key);
            Ok::<_, Box<BadRecord>>(key)
        };
        if as_key(&in_key)? != as_key(&in_value)? || in_value.is_null() {
            let mut bad = differing_key_error(step, column, self.fields.name_in(slot, mapping));
            mapping.blame_replaced_key(&mut bad);
            return Err(Box::new(bad));
        }
        Ok(())
    }

    /// Returns whether the cells and the unmapped fields belong to the row that has caused this error.
    pub(crate) fn is_readable_after(bad: &BadRecord) -> bool {
        concerns_one_field(bad.reason)
    }

    /// Adds the errors in all other fields of the current row to one that was found, so that the user can fix
    /// them together. Returns the columns whose cells cannot be encoded, if the row is readable.
    #[cold]
    pub(super) fn add_other_errors(
        &self,
        step: &RowStep<'_, 'b>,
        found: &mut BadRecord,
    ) -> Vec<(usize, Reason)> {
        if !concerns_one_field(found.reason) {
            return Vec::new();
        }

        let mut unfit = Vec::new();
        let errors = self.field_errors(step, |column, bad| unfit.push((column, bad.reason)));

        let mut messages = vec![std::mem::take(&mut found.message)];
        for other in errors {
            if messages.len() == names::SHOWN {
                messages.push("and more".to_owned());
                break;
            }
            if !messages.contains(&other.message) {
                messages.push(other.message);
                found.decision = found.decision.or(other.decision);
            }
        }
        found.message = messages.join("; ");
        unfit
    }

    /// Returns the error of each field of the current row. A delete needs only its key. `on_unfit` is called
    /// for each column whose cell cannot be encoded.
    pub(super) fn field_errors(
        &self,
        step: &RowStep<'_, 'b>,
        mut on_unfit: impl FnMut(usize, &BadRecord),
    ) -> Vec<BadRecord> {
        let (mapping, record) = (step.mapping, step.input.record);
        let mut errors = Vec::new();

        if step.action == RowAction::Write {
            errors.extend(self.unknown_fields_error(step));
            let constrained = mapping.constrained.iter();
            errors.extend(
                constrained.filter_map(|column| self.null_or_missing_error(mapping, record, *column)),
            );
        }

        let mut buffer = Vec::new();
        for (column, cell) in self.cells.iter().enumerate() {
            let Some(cell) = cell.as_ref().filter(|cell| !cell.is_null()) else { continue };
            buffer.clear();
            if let Err(bad) = self.encode_value(mapping, record, column, cell, &mut buffer) {
                on_unfit(column, &bad);
                errors.push(*bad);
            }
        }
        errors
    }
}

/// Returns the error for a key column whose field in the value differs from the record key.
#[cold]
fn differing_key_error(step: &RowStep<'_, '_>, column: usize, field: &str) -> BadRecord {
    let mapping = step.mapping;
    let key = step.input.key.as_ref().ok().and_then(|key| key.as_object());
    let member = key.and_then(|key| mapping.member_for_key(column, key.names().ok()?).ok()?);
    let key_path = Path::Key(Vec::from_iter(member.map(str::to_owned))).to_string();

    let choice = mapping.choice_of_key(column, field, Some(&key_path));
    let why = format!("comes from the record key, but the field in the value differs. {choice}");
    mapping.column_error(step.input.record, column, Reason::Rejected, &why)
}

#[cold]
fn missing_key_error(mapping: &Mapping, record: &Record<'_>, column: usize, is_null: bool) -> BadRecord {
    let (reason, why) = if is_null {
        (Reason::NullInKey, "a key cannot be null".to_owned())
    } else if record.key().is_none() && mapping.reads_key {
        let mut columns = mapping.key.clone();
        columns.retain(|key| *key == column || mapping.takes_key_by_default(*key));
        let why = format!(
            "the record has no key. If its value identifies the row, set {}. Records that agree in the key \
             columns are then written to the same row",
            mapping.options_for_key_in_value(&columns)
        );
        (Reason::NoKey, why)
    } else if mapping.takes_key_by_default(column) {
        let why = format!(
            "the record's key has no field for it; if that field has another name, set columns.<column> = \
             \"key.<field>\", {MERGES_EQUAL_KEYS}"
        );
        (Reason::NoKey, why)
    } else {
        (Reason::NoKey, "the record has no value for it".to_owned())
    };
    let message =
        format!("key column {}.{}: {why}", mapping.table.display(), mapping.table.columns()[column].name);
    mapping.bad_record(record, reason, message, Some(column))
}

/// Returns whether an error with this reason leaves the other fields of the row readable.
fn concerns_one_field(reason: Reason) -> bool {
    matches!(
        reason,
        Reason::UnknownField
            | Reason::UnreadField
            | Reason::WrongType
            | Reason::NotANumber
            | Reason::NotATime
            | Reason::OutOfRange
            | Reason::Inexact
            | Reason::TooLong
            | Reason::NullCharacter
            | Reason::NullInNotNull
            | Reason::MissingField
    )
}
