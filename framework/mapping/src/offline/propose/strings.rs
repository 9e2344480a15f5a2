//! Recognizes the fields whose strings are times or numbers. Their columns stay text, and get a note.
//!
//! Invariant: a type or a pattern is suggested only if it accepts every sampled value.

use std::borrow::Cow;

use super::hints;
use super::sample::SampledField;
use super::types::{choose, takes_all};
use crate::config::naming::suggests_identifier;
use crate::convert::ValueProducerKind;
use crate::declared::TableFactory;
use crate::decode::csv::json_number;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::dialect::types::ColumnType;
use crate::value;
use crate::value::time_format::TimeFormat;

/// The patterns of dates. `~` stands for one of [`TIMES`].
const DATES: [&str; 19] = [
    "M/d/yyyy~",
    "d/M/yyyy~",
    "M/d/yy~",
    "d/M/yy~",
    "M-d-yyyy~",
    "d-M-yyyy~",
    "d.M.yyyy~",
    "M.d.yyyy~",
    "yyyy/M/d~",
    "yyyy-M-d~",
    "d MMM yyyy~",
    "d-MMM-yyyy~",
    "d-MMM-yy~",
    "d/MMM/yyyy~",
    "MMM d[,] yyyy~",
    "yyyy MMM d~",
    "EEE, d MMM yyyy~",
    "EEE, MMM d, yyyy~",
    "EEE MMM d~ yyyy",
];

/// Identifiers and versions can match these patterns too, so the field's name must suggest a time.
const DOUBTFUL_DATES: [&str; 4] = ["yyyyMMdd~", "yyyyMMddHHmmss~", "yyyy.M.d~", "d.M.yy~"];

const TIMES: [&str; 8] = [
    "",
    " H:mm[:ss]",
    " h:mm[:ss] a",
    "[,] H:mm[:ss][.SSS]",
    "[,] h:mm[:ss][.SSS][ ]a",
    " H:mm[:ss][.SSS][ ]X",
    " h:mm[:ss] a X",
    ":HH:mm:ss X",
];

/// What all sampled strings of a field contain.
#[derive(PartialEq)]
pub(super) enum StringContent {
    Numbers,
    Times {
        of: ColumnType,
        pattern: String,
        /// A second pattern that fits, with the day and the month in the other order.
        alternative: Option<String>,
    },
}

pub(super) fn content(table_factory: &TableFactory, field: &SampledField<'_>) -> Option<StringContent> {
    let name = field.path.last()?;
    let texts: Vec<_> = field.present().map(|node| value::text(node.raw).ok()).collect::<Option<_>>()?;
    if !texts.first()?.contains(|character: char| character.is_ascii_digit()) {
        return None;
    }

    let doubtful = DOUBTFUL_DATES.iter().filter(|_| hints::suggests_time(name));
    let mut fitting = DATES.iter().chain(doubtful).filter_map(|date| {
        let mut patterns = TIMES.iter().map(|time| date.replace('~', time));
        patterns.find_map(|pattern| Some((time_type(table_factory, &pattern, &texts)?, pattern)))
    });
    if let Some((of, pattern)) = fitting.next() {
        let alternative = fitting.next().map(|(_, pattern)| pattern);
        return Some(StringContent::Times { of, pattern, alternative });
    }

    let decimal = ColumnType::WideDecimal.name(table_factory.dialect);
    let are_numbers = !suggests_identifier(name)
        && texts.iter().all(|text| json_number(text).is_some())
        && takes_all(table_factory, &decimal, field, ValueProducerKind::Generic);
    are_numbers.then_some(StringContent::Numbers)
}

/// Returns the type that holds all these texts if they are read with this `time_format`.
fn time_type(table_factory: &TableFactory, pattern: &str, texts: &[Cow<'_, str>]) -> Option<ColumnType> {
    let format = TimeFormat::try_from(pattern.to_owned()).ok()?;
    let times: Vec<String> = texts.iter().map(|text| format.to_iso(text).ok()).collect::<Option<_>>()?;
    // Every pattern accepts ISO 8601.
    if times == texts {
        return None;
    }

    let strings = Vec::from_iter(times.iter().map(|time| json::string(time)));
    let values = strings.iter().map(|raw| JsonNode { raw, schema: None }).collect();
    let field = SampledField { path: Vec::new(), values };
    let of = choose(table_factory, &field, ValueProducerKind::Generic).of;
    matches!(of, ColumnType::Date | ColumnType::LocalTimestamp | ColumnType::Instant).then_some(of)
}
