//! Text and CSV on their way into columns. They have no types, so the column says what a value is.

use oncesink_engine::Reason;

use super::cell::RowCell;
use super::convert::{Converter, Writer};
use super::mapping::Mapping;
use super::source::Source;
use crate::compat::capability::Class;
use crate::compat::column::{Table, Takes};
use crate::decode::document::Node;
use crate::decode::json;
use crate::decode::text::{Text, Texts};
use crate::route::topic::{Taker, Topic};
use crate::value::{self, Decimal, Fault, Reading};

impl<T: Table> Topic<T> {
    /// None where the values say themselves what they are.
    pub(crate) fn texts(&self) -> Option<Texts<'_>> {
        let skips =
            self.sections.iter().any(|section| matches!(section, Taker::Skip(when) if when.reads_value()));
        let are_raw =
            !skips && self.mappings().next().is_some() && self.mappings().all(Mapping::stores_value_raw);
        let written = self.mappings().find_map(|mapping| mapping.section.text.as_ref());
        let text = if are_raw { &Text::Whole } else { written? };
        Some(Texts {
            text,
            are_bytes: *text == Text::Whole && !skips && !self.mappings().any(reads_value),
            skips,
        })
    }
}

/// Whether a section takes a value as anything but its bytes.
fn reads_value<T: Table>(mapping: &Mapping<T>) -> bool {
    let mut sources = mapping.sources.iter().zip(mapping.table.columns());
    mapping.section.when.reads_value()
        || mapping.has(&Source::Row)
        || sources.any(|(source, column)| {
            column.takes != Takes::Bytes
                && source.as_ref().is_some_and(|source| source.each().contains(&Source::Value(Vec::new())))
        })
}

impl Converter {
    /// A value of a CSV line, which is a JSON string or null. Columns of numbers and times read strings anyway.
    pub(crate) fn csv_cell<'b>(&self, raw: &'b str) -> RowCell<'b> {
        let string = || self.cell(&Node { raw, schema: None }, Writer::Anybody);
        let text = match (value::text(raw), self.form.reading) {
            (Ok(text), None) => text,
            (Ok(text), Some(Reading::Epoch(_))) if text.is_empty() => text,
            _ => return string(),
        };
        let bare = || self.cell(&Node { raw: text.trim_ascii(), schema: None }, Writer::Anybody).into_owned();
        let is = |words: [&str; 3]| words.iter().any(|word| word.eq_ignore_ascii_case(&text));
        let has_no_empty_value = self.is_time()
            || self.is_number()
            || self.detail.element.is_some()
            || matches!(
                self.class,
                Class::Boolean | Class::Uuid | Class::Json | Class::Interval | Class::Year
            );
        match self.class {
            // Some programs quote every value, and so write NULL as `""`.
            _ if text.is_empty() && has_no_empty_value => RowCell::Null,
            _ if self.class == Class::Json || self.detail.element.is_some() => match json::is_value(&text) {
                true => bare(),
                false => RowCell::unfit(Fault::new(Reason::WrongType, "text that is not JSON")),
            },
            Class::Boolean if is(["true", "t", "1"]) => RowCell::json("true"),
            Class::Boolean if is(["false", "f", "0"]) => RowCell::json("false"),
            // A count, whose unit `times` tells.
            _ if self.is_time()
                && !self.is_idle()
                && Decimal::parse(&text).is_some()
                && json::is_value(&text) =>
            {
                bare()
            }
            _ => string(),
        }
    }
}
