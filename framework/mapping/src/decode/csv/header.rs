//! Recognizes a line that consists of the names in `fields`, and follows its order.
//!
//! Invariant: an order applies only within its record. A sink can start at any record, so it cannot know an
//! earlier header.

use std::borrow::Cow;

use oncesink_engine::Reason;
use oncesink_engine::internal::{Decision, names};

use super::{CsvFormat, CsvHeaderPolicy, CsvLine};
use crate::decode::document::Document;
use crate::decode::error::RecordError;

pub(super) const IS_HEADER: &str = "is a header; to skip it, set header = \"skip\"";

/// The name of a field, and its value in a line.
pub(super) type NamedValue<'l, 't> = (&'l String, &'l Option<Cow<'t, str>>);

/// For each value of a header, the position of its name in `fields`.
pub(super) struct FieldOrder(Vec<usize>);

impl CsvFormat {
    /// Returns the order of a line that is a header. Text columns would otherwise store it as a row.
    #[inline]
    pub(super) fn header_order(&self, line: &CsvLine<'_>) -> Option<FieldOrder> {
        // A single value may be equal to the name of its field by chance.
        if self.header == CsvHeaderPolicy::None || (line.len() == 1 && self.header != CsvHeaderPolicy::Skip) {
            return None;
        }

        // A header from before the optional fields were added lacks their names.
        let mut order = Vec::new();
        for value in line {
            let text = value.as_deref()?.trim();
            let similar = (0..self.fields.len())
                .filter(|nth| self.fields[*nth].eq_ignore_ascii_case(text) && !order.contains(nth));
            let position = similar.min_by_key(|nth| self.fields[*nth] != text)?;
            order.push(position);
        }
        Some(FieldOrder(order))
    }

    /// Rejects a decoded line if it is a header.
    pub(in crate::decode) fn refuse_header(&self, line: &Document<'_>) -> Result<(), RecordError> {
        let texts = line.object()?.values.iter().map(|value| line.arena().text(*value).ok());
        match self.header_order(&texts.collect()) {
            Some(_) => Err(RecordError::invalid_record(format_args!("a row of the CSV {IS_HEADER}"))),
            None => Ok(()),
        }
    }
}

impl FieldOrder {
    /// Returns whether this is not the order of `fields`.
    pub(super) fn is_changed(&self) -> bool {
        self.0.iter().enumerate().any(|(nth, field)| nth != *field)
    }

    /// Returns the position of a field in the header.
    pub(super) fn position_of(&self, field: usize) -> Option<usize> {
        self.0.iter().position(|other| *other == field)
    }

    /// Returns the values of a line with their names, in the order of `fields`. The line may lack the last
    /// `optional` of those.
    pub(super) fn name_values<'l, 't>(
        &self,
        format: &'l CsvFormat,
        line: &'l CsvLine<'t>,
        optional: usize,
    ) -> Result<Vec<NamedValue<'l, 't>>, String> {
        if line.len() > self.0.len() {
            return Err(format!("has more values than the {} in its header", self.0.len()));
        }

        let mut values = Vec::with_capacity(line.len());
        for (field, name) in format.fields.iter().enumerate() {
            match self.position_of(field).and_then(|nth| line.get(nth)) {
                Some(value) => values.push((name, value)),
                None if field + optional >= format.fields.len() => {}
                None => return Err(format!("has no value for the field {}", names::field(name))),
            }
        }
        Ok(values)
    }
}

/// Returns the error for a header in another order that no line follows in its record.
pub(super) fn changed_order() -> RecordError {
    let message = "this CSV header has another order than fields, so later records would fill the wrong columns. \
                   Put its names into fields in its order, and set header = \"skip\". If the line is data, set \
                   header = \"none\"";
    RecordError::explained(Reason::ChangedHeader, Decision::CsvHeader.explain(message))
}
