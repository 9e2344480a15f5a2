//! Converts a header, a whole key or a whole value for a binary column, which stores its bytes unless the option
//! `as` decodes them.
//!
//! Invariant: a key column gets decoded bytes only if it cannot hold undecoded ones, or if the user has
//! confirmed that it has none. Released versions have stored them undecoded, so one key could otherwise get
//! two rows.

use oncesink_engine::internal::{Decision, Explanation};
use uuid::fmt::Hyphenated;

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::decode::arena::RecordArena;
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::dialect::mode::Mode;
use crate::table::column::{AcceptedValueKind, Cell};
use crate::value::{self, ColumnReadOptions, Value, ValueInterpretation};

/// The greatest length of a binary column whose values must have that length.
const FIXED_LENGTH_MAX: usize = 255;

impl Mapping {
    /// Returns the cell of a binary column for a part of a record.
    #[inline]
    pub(crate) fn raw_cell<'b>(
        &self,
        column: usize,
        bytes: &'b [u8],
        arena: &'b RecordArena,
    ) -> Result<Value<'b>, RecordError> {
        let converter = &self.converters[column];
        if converter.decodes_text() {
            return self.decoded_cell(column, bytes, arena);
        }

        // An archive stores the text of a UUID like any other, and must not be asked about it.
        let is_uuid = || {
            bytes.len() == Hyphenated::LENGTH && str::from_utf8(bytes).is_ok_and(value::is_hyphenated_uuid)
        };
        if converter.form.reading.is_none() && is_uuid() && !self.holds_length(column, bytes.len()) {
            return Ok(arena.invalid(value::uuid_for_bytes()));
        }
        Ok(converter.raw_bytes(bytes, arena))
    }

    #[inline(never)]
    fn decoded_cell<'b>(
        &self,
        column: usize,
        bytes: &[u8],
        arena: &'b RecordArena,
    ) -> Result<Value<'b>, RecordError> {
        let converter = &self.converters[column];
        // Neither encoding has quotes, so they can only be those of a JSON string.
        let text = String::from_utf8_lossy(bytes);
        let is_string = text.starts_with('"') && json::is_value(&text);
        let raw = if is_string { text } else { json::string(&text).into() };

        match value::bytes(&raw, &converter.form) {
            Ok(decoded) => Ok(converter.padded(&decoded, arena)),
            Err(fault) if self.confirms_decoding(column) => Ok(arena.invalid(fault)),
            Err(_) => {
                let (encoding, entry) = (self.encoding_name(column), self.entry_name(column));
                Err(RecordError::undecided(
                    Decision::UndecodedBytes,
                    format!(
                        "its bytes are not text in {encoding}. To store them as they are, remove as from {entry}. \
                         If such a record is invalid, set as = \"decoded-{encoding}\""
                    ),
                ))
            }
        }
    }

    /// Refuses to decode the values of a key column that may have undecoded ones.
    pub(super) fn check_decoded_keys(&self) -> Result<(), Explanation> {
        let Some(column) = (0..self.sources.len()).find(|column| self.may_have_undecoded_keys(*column))
        else {
            return Ok(());
        };

        let encoding = self.encoding_name(column);
        let why = Decision::UndecodedBytes.explain(format_args!(
            "{}: the stored keys may be undecoded {encoding}, so decoding could give a key a second row. To keep \
             such keys, remove as. If the table is new or its keys are decoded, set as = \"decoded-{encoding}\"",
            self.entry_name(column)
        ));
        let entry = self.section.columns.get(&self.table.columns()[column].name);
        Err(why.embedded(|text| entry.map_or(text.to_owned(), |entry| entry.mistake(text))))
    }

    fn may_have_undecoded_keys(&self, column: usize) -> bool {
        let converter = &self.converters[column];
        let is_raw = |source: &ColumnSource| match source {
            ColumnSource::Value(path) => path.is_empty(),
            _ => matches!(source, ColumnSource::KeyBytes | ColumnSource::Header(_)),
        };

        let holds =
            |length: usize| self.holds_length(column, length.max(converter.pad_to().unwrap_or(0).into()));
        let holds_both_forms = |length: usize| {
            let is_hex = converter.form.reading == Some(ValueInterpretation::Hex);
            holds(length) && holds(if is_hex { 2 * length } else { (4 * length).div_ceil(3) })
        };

        converter.decodes_text()
            && self.table.columns()[column].takes == AcceptedValueKind::Bytes
            && !self.confirms_decoding(column)
            && self.sources[column].iter().flat_map(ColumnSource::each).any(is_raw)
            && self.may_identify_rows(column)
            && (1..=FIXED_LENGTH_MAX).any(holds_both_forms)
    }

    /// A statement can use any of its parameters as a key.
    fn may_identify_rows(&self, column: usize) -> bool {
        let name = &self.table.columns()[column].name;
        let is_unique = || {
            self.table.primary_key().contains(name)
                || self.table.unique_indexes().iter().any(|index| index.contains(name))
        };
        self.key.contains(&column) || self.is_statement() || (self.mode == Mode::InsertIgnore && is_unique())
    }

    fn holds_length(&self, column: usize, length: usize) -> bool {
        let cell = Cell::Bytes(&vec![b'0'; length]);
        self.table.encode(column, cell, &ColumnReadOptions::default(), &mut Vec::new()).is_ok()
    }

    fn confirms_decoding(&self, column: usize) -> bool {
        let entry = self.section.columns.get(&self.table.columns()[column].name);
        entry.is_some_and(|entry| entry.value.confirms_decoding)
    }

    fn encoding_name(&self, column: usize) -> &'static str {
        self.converters[column].form.reading.map_or("", ValueInterpretation::name)
    }
}
