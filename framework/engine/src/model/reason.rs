//! [`Reason`], which says why a record is bad.

use crate::model::rejection_code::RejectionCode;

/// Why a record is bad. Each reason has a stable code. Later versions may add reasons.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Reason {
    /// The value is not valid JSON, or does not have the expected shape.
    InvalidJson,
    /// Some text is not valid UTF-8.
    InvalidUtf8,
    /// The record has no value, and the sink does not accept tombstones.
    Tombstone,
    /// A field has no matching column.
    UnknownField,
    /// A value's type does not match the column's type.
    WrongType,
    /// A string cannot be parsed as a number.
    NotANumber,
    /// A string is not a date or time in the expected format.
    NotATime,
    /// A number is outside the column's range.
    OutOfRange,
    /// The column would lose some digits of the value.
    Inexact,
    /// Some text is longer than the column allows.
    TooLong,
    /// Some text contains U+0000, which the target cannot store.
    NullCharacter,
    /// The value for a NOT NULL column is null.
    NullInNotNull,
    /// The field for a NOT NULL column is missing, and nothing else fills the column.
    MissingField,
    /// The value for a key column is missing.
    NoKey,
    /// The value for a key column is null.
    NullInKey,
    /// The record updates a row that does not exist.
    MissingRow,
    /// The row violates a unique constraint.
    Unique,
    /// The row violates a foreign key.
    ForeignKey,
    /// The row violates a check constraint.
    Check,
    /// A trigger raised an error.
    Trigger,
    /// The server reported some other data error.
    ServerData,
    /// The connector rejected the record with [`Record::reject`](crate::Record::reject).
    Rejected,
    /// The record matches no section of the configuration.
    UnknownRecord,
    /// The record lacks the event ID that `dedupe` names.
    NoId,
    /// The record names a schema that the registry does not have.
    UnknownSchema,
    /// The bytes of the record do not fit their schema or format.
    InvalidRecord,
    /// Nothing reads a field beside the rows, or in an object of which other fields are read.
    UnreadField,
    /// The record can be understood in several ways, and no option says which is meant.
    Ambiguous,
    /// Compaction has removed the delete event before a tombstone, which cannot safely take its place.
    LoneTombstone,
    /// The record's headers are needed, but cannot be read. Such a record never becomes a dead letter.
    UnreadableHeaders,
    /// The record is a CSV header that differs from the configured fields, so later records would fill the wrong
    /// columns. Such a record never becomes a dead letter.
    ChangedHeader,
    /// The record names a table that does not exist. Its partition waits, unless it becomes a dead letter.
    MissingTable,
    /// The record names a table that was dropped or cannot be written. Its partition waits under every
    /// policy.
    UnusableTable,
    /// A handler rejected the record with a code of its own.
    Custom(RejectionCode),
}

impl Reason {
    /// All reasons except [`Reason::Custom`].
    pub const ALL: [Self; 33] = [
        Self::InvalidJson,
        Self::InvalidUtf8,
        Self::Tombstone,
        Self::UnknownField,
        Self::WrongType,
        Self::NotANumber,
        Self::NotATime,
        Self::OutOfRange,
        Self::Inexact,
        Self::TooLong,
        Self::NullCharacter,
        Self::NullInNotNull,
        Self::MissingField,
        Self::NoKey,
        Self::NullInKey,
        Self::MissingRow,
        Self::Unique,
        Self::ForeignKey,
        Self::Check,
        Self::Trigger,
        Self::ServerData,
        Self::Rejected,
        Self::UnknownRecord,
        Self::NoId,
        Self::UnknownSchema,
        Self::InvalidRecord,
        Self::UnreadField,
        Self::Ambiguous,
        Self::LoneTombstone,
        Self::UnreadableHeaders,
        Self::ChangedHeader,
        Self::MissingTable,
        Self::UnusableTable,
    ];

    /// Returns whether `on_bad_record = "skip"` drops a record with this reason. Otherwise, the record may be
    /// valid and only lacks a decision in the configuration, so it stops its partition.
    pub const fn is_skippable(self) -> bool {
        !self.always_stops()
            && !self.waits()
            && !matches!(self, Self::UnreadField | Self::Ambiguous | Self::LoneTombstone)
    }

    /// Returns whether a record with this reason holds its partition under every policy.
    #[doc(hidden)]
    pub const fn always_stops(self) -> bool {
        matches!(self, Self::UnreadableHeaders | Self::ChangedHeader | Self::UnusableTable)
    }

    /// Returns whether a partition that cannot pass a record with this reason retries it, instead of
    /// stopping.
    #[doc(hidden)]
    pub const fn waits(self) -> bool {
        matches!(self, Self::MissingTable | Self::UnusableTable)
    }

    /// Returns the general reason of which this one is a special case, or else this reason.
    pub(crate) const fn general(self) -> Self {
        match self {
            Self::UnknownRecord => Self::UnknownField,
            Self::NoId => Self::NoKey,
            Self::UnknownSchema | Self::InvalidRecord => Self::InvalidJson,
            Self::Custom(_) => Self::Rejected,
            _ => self,
        }
    }

    /// Begins a message with the code, for the reasons that operators find by their code in the log and in
    /// the stored state of a partition.
    pub(crate) fn introduce(self, message: String) -> String {
        match self {
            Self::UnknownRecord | Self::NoId | Self::UnknownSchema | Self::InvalidRecord => {
                format!("{}: {message}", self.code())
            }
            _ => message,
        }
    }

    /// Returns the category that is stored with a dead letter. It is `decode` if the payload cannot be read,
    /// `value` if a field does not fit its column, `constraint` if the row breaks a rule of the target, and
    /// `mapping` if the fields do not match the columns. It is unrelated to the [`Class`](crate::Class) of a
    /// failure.
    pub const fn class(self) -> &'static str {
        match self {
            Self::InvalidJson
            | Self::InvalidUtf8
            | Self::Tombstone
            | Self::NoKey
            | Self::NullInKey
            | Self::NoId
            | Self::UnknownSchema
            | Self::InvalidRecord
            | Self::UnreadableHeaders
            | Self::ChangedHeader => "decode",
            Self::WrongType
            | Self::NotANumber
            | Self::NotATime
            | Self::OutOfRange
            | Self::Inexact
            | Self::TooLong
            | Self::NullCharacter
            | Self::ServerData
            | Self::Rejected
            | Self::Custom(_) => "value",
            Self::NullInNotNull
            | Self::MissingField
            | Self::MissingRow
            | Self::Unique
            | Self::ForeignKey
            | Self::Check
            | Self::Trigger => "constraint",
            Self::UnknownField
            | Self::UnknownRecord
            | Self::UnreadField
            | Self::Ambiguous
            | Self::LoneTombstone
            | Self::MissingTable
            | Self::UnusableTable => "mapping",
        }
    }

    /// Returns the code that appears in metrics, logs and dead letters.
    pub const fn code(self) -> &'static str {
        match self {
            Self::InvalidJson => "invalid_json",
            Self::InvalidUtf8 => "invalid_utf8",
            Self::Tombstone => "tombstone",
            Self::UnknownField => "unknown_field",
            Self::WrongType => "wrong_type",
            Self::NotANumber => "not_a_number",
            Self::NotATime => "not_a_time",
            Self::OutOfRange => "out_of_range",
            Self::Inexact => "inexact",
            Self::TooLong => "too_long",
            Self::NullCharacter => "null_character",
            Self::NullInNotNull => "null_in_not_null",
            Self::MissingField => "missing_field",
            Self::NoKey => "no_key",
            Self::NullInKey => "null_in_key",
            Self::MissingRow => "missing_row",
            Self::Unique => "unique",
            Self::ForeignKey => "foreign_key",
            Self::Check => "check",
            Self::Trigger => "trigger",
            Self::ServerData => "server_data",
            Self::Rejected => "rejected",
            Self::UnknownRecord => "unknown_record",
            Self::NoId => "no_id",
            Self::UnknownSchema => "unknown_schema",
            Self::InvalidRecord => "invalid_record",
            Self::UnreadField => "unread_field",
            Self::Ambiguous => "ambiguous",
            Self::LoneTombstone => "lone_tombstone",
            Self::UnreadableHeaders => "unreadable_headers",
            Self::ChangedHeader => "changed_header",
            Self::MissingTable => "missing_table",
            Self::UnusableTable => "unusable_table",
            Self::Custom(code) => code.as_str(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_reason_has_a_code_of_its_own_and_one_of_four_classes() {
        let codes: BTreeSet<&str> = Reason::ALL.map(Reason::code).into();
        assert_eq!(codes.len(), Reason::ALL.len());

        // The dead-letter table accepts no other classes.
        let classes: BTreeSet<&str> = Reason::ALL.map(Reason::class).into();
        assert_eq!(classes, BTreeSet::from(["constraint", "decode", "mapping", "value"]));
    }

    #[test]
    fn the_specific_reasons_keep_the_classes_of_stored_dead_letters() {
        let custom = Reason::custom("over_limit").unwrap();
        let reasons =
            [Reason::UnknownRecord, Reason::NoId, Reason::UnknownSchema, Reason::InvalidRecord, custom];

        assert_eq!(reasons.map(Reason::class), ["mapping", "decode", "decode", "decode", "value"]);
    }
}
