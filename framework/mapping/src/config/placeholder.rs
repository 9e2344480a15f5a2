//! Recognizes the values that producers send in place of a missing one, such as Go's zero time.
//!
//! Where the mere presence of a field deletes or skips, a *certain* placeholder counts as absent. A
//! *doubtful* one may also be a real value, so it makes its record bad.

use super::condition::FoundField;
use crate::convert::csv_boolean;
use crate::decode::json;
use crate::decode::schema::Encoding;
use crate::value::{self, ColumnReadOptions, Decimal};

const ZERO_DATES: [&str; 2] = ["0001-01-01", "0000-00-00"];
/// The first digits of the time 0001-01-01 as an epoch number, in any unit.
const ZERO_TIME_AS_NUMBER: &str = "-62135596800";
const NIL_UUID: &str = "00000000-0000-0000-0000-000000000000";

impl FoundField<'_> {
    /// Returns whether this is a certain placeholder. `is_typed` says that its columns cannot store `""`.
    pub(crate) fn is_absent(&self, is_typed: bool, is_debezium: bool) -> bool {
        let is_zero_time = |text: &str| ZERO_DATES.iter().any(|date| text.trim_start().starts_with(date));
        self.has_text(is_debezium, |text| is_zero_time(text) || (is_typed && text.is_empty()))
    }

    /// Describes this value if it is a doubtful placeholder.
    pub(super) fn doubt(&self, is_debezium: bool) -> Option<&'static str> {
        let is = |test: &dyn Fn(&str) -> bool| self.has_text(is_debezium, |text| test(text.trim()));
        let (raw, schema) = match self {
            Self::Json(node) => (node.raw, node.schema),
            _ => ("", None),
        };

        let is_map = schema.is_some_and(|schema| matches!(schema.encoding, Encoding::Map(..)));
        let is_empty = json::is_null_or_empty_array(raw) || (is_map && raw == "{}");
        let is_false = |text: &str| match self {
            Self::Csv { .. } => csv_boolean(text) == Some(false),
            _ => text.eq_ignore_ascii_case("false"),
        };
        let is_epoch = |text: &str| {
            let instant = || value::instant(&json::string(text), 6, &ColumnReadOptions::default());
            text.starts_with("1970-01-01") || (text.starts_with("1969-12-31") && instant() == Ok(0))
        };

        let kinds = [
            (is_empty || is(&str::is_empty), "blank"),
            (
                is(&|text| Decimal::parse(text).is_some_and(|number| number.is_zero()) || text == NIL_UUID),
                "zero",
            ),
            (is(&is_false), "false"),
            (is(&is_epoch), "the date 1970-01-01"),
            (is(&|text| text.starts_with(ZERO_TIME_AS_NUMBER)), "the epoch number of the year 1"),
            (is(&|text| text.eq_ignore_ascii_case("null") || text == "\\N"), "a marker for NULL"),
            (
                is(&|text| schema.and_then(|of| of.unset_label.as_deref()) == Some(text)),
                "the default of its enum",
            ),
        ];
        kinds.into_iter().find_map(|(applies, kind)| applies.then_some(kind))
    }
}
