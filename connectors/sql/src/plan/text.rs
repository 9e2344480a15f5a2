//! Text and CSV on their way into columns. They have no types, so the column says what a value is.

use oncesink_engine::Reason;

use super::capability::Class;
use super::cell::RowCell;
use super::column::{Table, Takes};
use super::convert::{Converter, Writer};
use super::mapping::Mapping;
use super::source::Source;
use super::topic::{Taker, Topic};
use crate::format::document::Node;
use crate::format::json;
use crate::format::text::{Text, Texts};
use crate::value::{self, Decimal, Fault};

impl<T: Table> Topic<T> {
    /// None where the values say themselves what they are.
    pub(super) fn texts(&self) -> Option<Texts<'_>> {
        let text = self.mappings().find_map(|mapping| mapping.section.text.as_ref())?;
        let skips =
            self.sections.iter().any(|section| matches!(section, Taker::Skip(when) if when.reads_value()));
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
    pub(super) fn csv_cell<'b>(&self, raw: &'b str) -> RowCell<'b> {
        let string = || self.cell(&Node { raw, schema: None }, Writer::Anybody);
        let (Ok(text), None) = (value::text(raw), self.form.reading) else { return string() };
        let bare = || self.cell(&Node { raw: text.trim_ascii(), schema: None }, Writer::Anybody).into_owned();
        let is = |words: [&str; 3]| words.iter().any(|word| word.eq_ignore_ascii_case(&text));
        match self.class {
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
