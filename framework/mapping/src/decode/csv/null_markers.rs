//! Finds the text with which a sample of CSV marks its missing values, such as `NA`.
//!
//! Invariant: apart from `\N`, a proposed marker does not cover text columns, because it could be a value
//! there, as `NA` is in a list of countries. A note quotes no text from a record other than the well-known
//! markers.

use oncesink_engine::Record;

use super::sample::{SampledLine, is_boolean, json_number};
use super::{CsvFormat, ESCAPED_NULL};
use crate::decode::json;
use crate::value::{self, ColumnReadOptions};

pub(super) const MARKERS: [&str; 14] = [
    ESCAPED_NULL,
    "NULL",
    "null",
    "(null)",
    "NA",
    "N/A",
    "n/a",
    "#N/A",
    "None",
    "nil",
    "NaN",
    "nan",
    "-",
    "?",
];

/// The sampled values of one field, without the empty ones.
#[derive(Default)]
struct FieldValues<'s> {
    name: &'s str,
    markers: Vec<&'s str>,
    others: Vec<&'s str>,
    /// How many of the other values are in quotes.
    quoted: usize,
}

impl FieldValues<'_> {
    /// Returns whether the values other than markers are all numbers, all booleans or all times.
    fn has_type(&self) -> bool {
        let all = |is_kind: fn(&str) -> bool| self.others.iter().all(|text| is_kind(text));
        !self.others.is_empty() && (all(is_number) || all(is_boolean) || all(begins_with_date))
    }

    /// Returns whether the field becomes text although at least half of its values are numbers.
    fn has_numbers_as_text(&self) -> bool {
        let numbers = self.others.iter().filter(|text| is_number(text)).count();
        let is_text = self.quoted > 0 || !self.others.iter().all(|text| is_number(text));
        is_text && 2 * numbers >= self.others.len()
    }
}

impl CsvFormat {
    /// Returns the value for the option `null`. Of several markers, the one in the most fields is chosen.
    pub(super) fn find_null_marker(&self, records: &[Record<'_>]) -> Option<&'static str> {
        let lines = self.complete_lines(records);
        let fields = self.field_values(&lines);
        let fields_with =
            |marker: &'static str| fields.iter().filter(move |field| field.markers.contains(&marker));

        let means_null = |marker: &&'static str| {
            fields_with(marker).any(|field| *marker == ESCAPED_NULL || field.has_type())
        };
        MARKERS.into_iter().filter(means_null).max_by_key(|marker| fields_with(marker).count())
    }

    /// Returns the notes about the chosen marker, and about the fields that another marker may have made text.
    pub(crate) fn null_notes(&self, records: &[Record<'_>]) -> Vec<String> {
        let lines = self.complete_lines(records);
        let fields = self.field_values(&lines);
        let names = |is_listed: &dyn Fn(&FieldValues<'_>) -> bool| {
            let listed = fields.iter().filter(|field| is_listed(field));
            Some(Vec::from_iter(listed.map(|field| json::string(field.name))).join(", "))
                .filter(|list| !list.is_empty())
        };

        let mut notes = Vec::from_iter(self.null.iter().map(|marker| {
            if self.null_in_text {
                format!(
                    "{marker} seems to mark missing values, so it becomes NULL in every column unless it is \
                     quoted. If it can be a real value, remove the option null and use text columns"
                )
            } else {
                format!(
                    "{marker} seems to mark missing values, so it becomes NULL in the columns that are not \
                     text. If it is never a real text either, remove the option null_in_text"
                )
            }
        }));

        for marker in MARKERS.into_iter().filter(|marker| self.null.as_deref() != Some(*marker)) {
            let Some(names) = names(&|field| field.markers.contains(&marker)) else { continue };
            let advice = match self.null {
                Some(_) => "The option null can name only one marker".to_owned(),
                None => format!(
                    "If it always marks a missing value, set null = {marker:?} and review their types"
                ),
            };
            notes.push(format!("these fields contain {marker}, and are stored as text: {names}. {advice}"));
        }

        let has_other_marker = |field: &FieldValues<'_>| {
            field.markers.iter().any(|marker| self.null.as_deref() != Some(*marker))
        };
        notes.extend(names(&|field| !has_other_marker(field) && field.has_numbers_as_text()).map(|names| {
            format!(
                "these fields are stored as text, because not all of their values are plain numbers without \
                 quotes: {names}. To sort them as numbers, use numeric columns, and set null to any text that \
                 marks a missing value"
            )
        }));
        notes
    }

    fn field_values<'s>(&'s self, lines: &'s [SampledLine<'_>]) -> Vec<FieldValues<'s>> {
        let mut fields =
            Vec::from_iter(self.fields.iter().map(|name| FieldValues { name, ..FieldValues::default() }));
        for line in lines {
            for (field, value) in fields.iter_mut().zip(line) {
                let Some(text) = value.non_empty() else { continue };
                if !value.is_quoted && MARKERS.contains(&text) {
                    field.markers.push(text);
                } else {
                    field.others.push(text);
                    field.quoted += usize::from(value.is_quoted);
                }
            }
        }
        fields
    }
}

fn is_number(text: &str) -> bool {
    json_number(text).is_some()
}

fn begins_with_date(text: &str) -> bool {
    let is_date = |date| value::date(&json::string(date), &ColumnReadOptions::default()).is_ok();
    text.get(.."2026-11-30".len()).is_some_and(is_date)
}
