//! Answers what the options of a column do to its values, for code that must predict a conversion.
//!
//! Invariant: no pattern in this file uses `..`. A new field of [`ColumnConverter`] therefore does not
//! compile until it is listed here, and a new option does not compile until every answer has considered it.
//! Two of the answers guard SQL that changes stored data.

use super::ColumnConverter;
use crate::dialect::capability::Class;
use crate::value::ColumnReadOptions;

/// Which of the options that transform a value are set for a column.
struct ActiveOptions {
    /// The option `as` names a reading, such as `base64`, which the connector applies.
    reading: bool,
    /// The option `as` names a conversion, such as `number`, which the converter applies.
    conversion: bool,
    times: bool,
    time_format: bool,
    round: bool,
    convert_like: bool,
    timestamp_converter: bool,
}

impl ColumnConverter {
    #[inline(always)]
    fn active_options(&self) -> ActiveOptions {
        let Self {
            form: ColumnReadOptions { reading, zone: _ },
            conversion,
            times,
            time_format,
            rounds,
            jdbc,
            timestamp_converter,
            // This option needs a conversion.
            labels: _,
            // Every CSV value is converted.
            binds_csv_numbers: _,
            // Like `zone`, these options concern only times and non-finite numbers.
            connector_zone: _,
            nulls_non_finite: _,
            // These fields describe the column and its database, or are derived from other fields.
            class: _,
            detail: _,
            utc_suffix: _,
            session_zone: _,
            has_long_times: _,
            is_idle: _,
            keeps_plain_values: _,
            reads_spellings: _,
            takes_typed: _,
            takes_any: _,
            is_signed_column: _,
        } = self;

        ActiveOptions {
            reading: reading.is_some(),
            conversion: conversion.is_some(),
            times: times.is_some(),
            time_format: time_format.is_some(),
            round: *rounds,
            convert_like: jdbc.is_some(),
            timestamp_converter: timestamp_converter.is_some(),
        }
    }

    /// Returns whether the options leave a JSON value of the column's own kind unchanged, so that a cast in
    /// SQL can reproduce it. The caller must still consider the precision and the zone of a time.
    pub(crate) fn stores_value_unchanged(&self) -> bool {
        let ActiveOptions {
            reading,
            conversion,
            time_format,
            round,
            convert_like,
            timestamp_converter,
            // This applies only to a number in a time column.
            times: _,
        } = self.active_options();

        !(reading || conversion || time_format || round || convert_like || timestamp_converter)
    }

    /// Returns whether `as` or `time_format` translates the values from another notation. The stored values
    /// then differ from the text of their records, so the column cannot be converted to text or JSON.
    pub(crate) fn translates_notation(&self) -> bool {
        let ActiveOptions {
            conversion,
            time_format,
            times: _,
            round: _,
            convert_like: _,
            timestamp_converter: _,
            // Each converted value carries its own reading, which the caller checks.
            reading: _,
        } = self.active_options();

        conversion || time_format
    }

    /// Returns whether a value may have a second valid reading, such as another encoding or another unit.
    pub(crate) fn has_second_reading(&self, is_debezium: bool) -> bool {
        let ActiveOptions {
            reading,
            conversion,
            times,
            time_format,
            timestamp_converter,
            round: _,
            convert_like: _,
        } = self.active_options();
        let has_unit = times || self.form.unit().is_some();
        let is_guessed = is_debezium && !reading && !conversion;

        match self.class {
            _ if timestamp_converter || time_format => false,
            Class::Bytes | Class::Decimal => is_guessed,
            Class::TimeOfDay => is_guessed && has_unit,
            _ => self.is_moment() && has_unit,
        }
    }

    /// Returns whether a time column reads the digits in a key or a header as a number instead of a string.
    #[inline]
    pub(crate) fn reads_digits_as_count(&self) -> bool {
        let ActiveOptions {
            time_format,
            reading: _,
            round: _,
            convert_like: _,
            timestamp_converter: _,
            // `is_idle` accounts for these two.
            times: _,
            conversion: _,
        } = self.active_options();

        !self.is_idle && !time_format
    }
}
