//! The conversions of times for a target without column types, where `as` names the form of the result.

use oncesink_engine::Reason;

use super::ValueKind;
use crate::config::ColumnOptions;
use crate::convert::options::{EpochUnitOption, ValueConversion};
use crate::convert::{ColumnConverter, ValueProducerKind};
use crate::value::{
    self, ColumnReadOptions, ConversionError, DAY, Decimal, EpochUnit, TIMESTAMP_UNITS, ValueInterpretation,
    iso,
};

/// The form in which a time is written.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum TimeOutput {
    /// The day in the configured zone, as in `2026-11-30`.
    Date,
    /// ISO 8601 in UTC.
    Instant,
    Epoch(EpochUnit),
}

impl TimeOutput {
    /// Removes the option `as` from a value if it asks for a time, and returns the form of that time.
    pub(super) fn take(options: &mut ColumnOptions, kind: ValueKind) -> Option<Self> {
        let output = match (options.reading, options.conversion, kind) {
            (Some(ValueInterpretation::Epoch(unit)), ..) => Self::Epoch(unit),
            (_, Some(ValueConversion::Time), ValueKind::Number) => Self::Epoch(EpochUnit::Milliseconds),
            (_, Some(ValueConversion::TimeArray), ValueKind::Number) => {
                return Some(Self::Epoch(EpochUnit::Milliseconds));
            }
            (_, Some(ValueConversion::Time), _) => Self::Instant,
            (_, Some(ValueConversion::Date), ValueKind::Any) => Self::Date,
            _ => return None,
        };
        (options.reading, options.conversion) = (None, None);
        Some(output)
    }

    /// Returns the unit of a number that `as` says is an epoch number already.
    pub(super) fn unit_of_numbers(options: &ColumnOptions) -> Option<EpochUnitOption> {
        match options.reading? {
            ValueInterpretation::Epoch(EpochUnit::Seconds) => Some(EpochUnitOption::EpochS),
            ValueInterpretation::Epoch(EpochUnit::Milliseconds) => Some(EpochUnitOption::EpochMs),
            ValueInterpretation::Epoch(EpochUnit::Microseconds) => Some(EpochUnitOption::EpochUs),
            ValueInterpretation::Epoch(EpochUnit::Nanoseconds) => Some(EpochUnitOption::EpochNs),
            _ => None,
        }
    }

    /// Prints the JSON of a converted time.
    pub(super) fn print(
        self,
        raw: &str,
        mut form: ColumnReadOptions,
        converter: &ColumnConverter,
    ) -> Result<String, ConversionError> {
        let text = value::number(raw)?;
        if form.unit().is_none() && Decimal::parse(&text).is_some() {
            let Some(unit) = converter.unit(raw, ValueProducerKind::Generic)? else {
                let what = format!("a number (set the option times to its unit: {TIMESTAMP_UNITS})");
                return Err(ConversionError::new(Reason::WrongType, what));
            };
            form.reading = Some(ValueInterpretation::Epoch(unit));
        }

        let midnight = value::wall_time::date(text.as_bytes()).map(|_| format!("\"{text}T00:00\""));
        let raw = midnight.as_deref().unwrap_or(raw);
        let day = || value::wall(raw, 6, &form).map(|micros| micros.div_euclid(DAY));
        let instant = || value::instant(raw, 6, &form);

        Ok(match self {
            // The days of any 64-bit number of microseconds fit in 32 bits.
            Self::Date => iso::date(day()? as i32),
            Self::Instant => iso::timestamp(instant()?) + "Z",
            Self::Epoch(EpochUnit::Days) => day()?.to_string(),
            Self::Epoch(EpochUnit::Seconds) => instant()?.div_euclid(1_000_000).to_string(),
            Self::Epoch(EpochUnit::Milliseconds) => instant()?.div_euclid(1000).to_string(),
            Self::Epoch(EpochUnit::Microseconds) => instant()?.to_string(),
            Self::Epoch(EpochUnit::Nanoseconds) => {
                let nanos = match form.unit() {
                    Some(unit) => value::dropped_nanos(raw, unit).map_or(0, i64::from),
                    None => value::wall_time::fraction_nanos(&text) % 1000,
                };
                (i128::from(instant()?) * 1000 + i128::from(nanos)).to_string()
            }
        })
    }
}
