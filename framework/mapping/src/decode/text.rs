//! Decodes the formats that only the configuration can name: `format = "text"` and `format = "csv"`.

use oncesink_engine::Record;

use super::csv::{CsvFormat, DecodedCsv, LineBuilder};
use super::document::{Document, DocumentDecoder, JsonNode};
use super::error::RecordError;
use super::json;
use crate::value::Value;

/// The configured format of record values that are text.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum TextFormat {
    /// The whole value is one string.
    Whole,
    Csv(CsvFormat),
}

impl TextFormat {
    pub(crate) fn csv(&self) -> Option<&CsvFormat> {
        match self {
            Self::Csv(csv) => Some(csv),
            Self::Whole => None,
        }
    }
}

/// Decodes the record values of a topic as text or CSV.
pub(crate) struct TextDecoder<'t> {
    pub(crate) format: &'t TextFormat,
    /// The values only go to binary columns, so they need not be valid text.
    pub(crate) is_binary: bool,
    /// A table mapping skips records by their value, which may be how a CSV header is skipped.
    pub(crate) skips_by_value: bool,
    /// The number of values that may be absent at the end of a CSV line.
    pub(crate) optional_values: usize,
    /// The lines of CSV are routed separately, so a blank line leaves a `null` that keeps its index.
    pub(crate) marks_blank_lines: bool,
}

impl TextDecoder<'_> {
    /// Returns a record's value, or `None` for a tombstone. A value that names a schema is not text, and is
    /// decoded with that schema.
    pub(crate) fn decode_value<'b>(
        &self,
        record: &Record<'b>,
        decoder: &mut DocumentDecoder<'b>,
    ) -> Option<Result<Document<'b>, RecordError>> {
        let bytes = record.value()?;
        match record.framed_value() {
            _ if self.is_binary => Some(Ok(decoder.document(JsonNode { raw: "\"\"", schema: None }))),
            Ok(None) => Some(self.decode_text(record, bytes, decoder)),
            _ => decoder.decode_value_keeping_string(record),
        }
    }

    /// Returns whether a value is neither JSON nor written with a schema, and this decoder can take it.
    pub(crate) fn is_needed(&self, record: &Record<'_>) -> bool {
        if !matches!(record.framed_value(), Ok(None)) {
            return self.is_binary && !record.has_registry();
        }
        match record.value().map(|bytes| json::utf8(bytes.trim_ascii())) {
            Some(Ok(text)) => {
                !(json::is_value(text) || (text.starts_with('{') && json::split_concatenated(text).is_some()))
            }
            _ => self.is_binary,
        }
    }

    /// Rejects a CSV header that was left for a `skip` mapping, and that no such mapping has matched.
    pub(crate) fn refuse_header(&self, line: &Document<'_>) -> Result<(), RecordError> {
        match self.format {
            TextFormat::Csv(csv) if self.skips_by_value && line.schema.is_none() => csv.refuse_header(line),
            _ => Ok(()),
        }
    }

    fn decode_text<'b>(
        &self,
        record: &Record<'b>,
        bytes: &'b [u8],
        decoder: &mut DocumentDecoder<'b>,
    ) -> Result<Document<'b>, RecordError> {
        let text = json::utf8(bytes)
            .map_err(|error| error.with_suffix("; configure the producer to write UTF-8"))?;
        let arena = decoder.context.arena;
        let TextFormat::Csv(csv) = self.format else {
            return Ok(decoder.document(JsonNode { raw: arena.json(Value::Text(text)), schema: None }));
        };

        // Such a record means something even without data. It may be meant as a delete, or may carry the ID
        // of an event.
        let has_key_or_header = || record.key().is_some() || record.headers().iter().next().is_some();
        if csv.has_only_empty_lines(text) && has_key_or_header() {
            return Err(RecordError::invalid_record(
                "the CSV is empty, but the record has a key or a header; to delete a row, send a tombstone",
            ));
        }

        let builder = LineBuilder { names: decoder.csv_names.of(csv, arena), out: &mut decoder.registry.out };
        let Self { marks_blank_lines, skips_by_value, optional_values, .. } = *self;
        let decoded =
            csv.decode(text, has_key_or_header, marks_blank_lines, skips_by_value, optional_values, builder)?;
        Ok(match decoded {
            DecodedCsv::Line(line) => Document::from_typed_object(line, &decoder.context),
            DecodedCsv::Lines(lines) => Document::from_lines(&lines, &decoder.context),
        })
    }
}
