//! `as = "time-array"`, which reads the arrays that Jackson writes for Java's local dates and times.

use oncesink_engine::Reason;

use super::{ColumnConverter, ConversionResult};
use crate::decode::arena::RecordArena;
use crate::dialect::capability::Class;
use crate::value::{self, ColumnReadOptions, ConversionError, iso};

impl ColumnConverter {
    /// Converts an array to ISO 8601. Three numbers are a date, unless the column holds times of day.
    pub(super) fn time_from_array<'b>(&self, raw: &str, arena: &'b RecordArena) -> ConversionResult<'b> {
        let parts: Vec<i64> = serde_json::from_str(raw).unwrap_or_default();
        let (text, what) = match self.class {
            Class::TimeOfDay => (time(&parts), "an array that is not a valid time of the form [23,59,59]"),
            Class::Date if parts.iter().skip(3).any(|part| *part != 0) => {
                (None, "an array with a time of day (use a timestamp column)")
            }
            _ => (
                timestamp(&parts),
                "an array that is not a valid time of the form [2026,11,30] or [2026,11,30,23,59]",
            ),
        };
        Ok(self.iso_time(&text.ok_or(ConversionError::new(Reason::NotATime, what))?, arena))
    }
}

fn timestamp(parts: &[i64]) -> Option<String> {
    let ([year, month, day], rest) = parts.split_first_chunk()?;
    let date = format!("{}-{month:02}-{day:02}", iso::year(*year));
    value::date(&format!("\"{date}\""), &ColumnReadOptions::default()).ok()?;
    Some(if rest.is_empty() { date } else { format!("{date}T{}", time(rest)?) })
}

/// Jackson omits the seconds and the nanoseconds if they are zero.
fn time(parts: &[i64]) -> Option<String> {
    let [hour @ 0..24, minute @ 0..60, rest @ ..] = parts else { return None };
    let seconds = match rest {
        [] => "00".to_owned(),
        [second @ 0..60] => format!("{second:02}"),
        [second @ 0..60, nanos @ 0..1_000_000_000] => format!("{second:02}.{nanos:09}"),
        _ => return None,
    };
    Some(format!("{hour:02}:{minute:02}:{seconds}"))
}
