//! Decodes CSV, quoted as in RFC 4180, into objects of texts.
//!
//! Invariant: an empty unquoted value is null, and `""` is an empty text. CSV libraries do not distinguish
//! the two, and they silently repair wrong quotes.

mod header;
mod header_names;
mod lines;
mod null_markers;
mod sample;

use std::borrow::Cow;

use oncesink_engine::Reason;
use serde::Deserialize;

use self::header::{FieldOrder, IS_HEADER, changed_order};
pub(crate) use self::header_names::HeaderNames;
pub(super) use self::lines::{CsvNames, DecodedCsv, LineBuilder};
pub(crate) use self::sample::json_number;
use super::error::RecordError;
use crate::value::Value;

const LINE_ENDS: [char; 2] = ['\r', '\n'];
const BLANKS: [char; 2] = [' ', '\t'];

/// The marker for NULL in the exports of MySQL and Postgres, which has no other meaning.
const ESCAPED_NULL: &str = "\\N";

type CsvLine<'t> = Vec<Option<Cow<'t, str>>>;

/// The option `header`: what to do with a line that consists of the names in `fields`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum CsvHeaderPolicy {
    #[default]
    Error,
    Skip,
    /// The records have no header, so every line is data.
    None,
}

/// The options of `format = "csv"`.
#[derive(Clone, Debug)]
pub(crate) struct CsvFormat {
    pub(crate) fields: Vec<String>,
    pub(crate) delimiter: char,
    pub(crate) header: CsvHeaderPolicy,
    /// An additional text that stands for NULL.
    pub(crate) null: Option<String>,
    /// Whether that text is NULL in a text column too. If it is not, each column decides for itself.
    pub(crate) null_in_text: bool,
    /// The fields whose columns have `optional = true`.
    pub(crate) optional: Vec<String>,
    /// The header of a sample, if its names are not those in `fields`. Only a proposal has one.
    pub(crate) unlisted_header: Option<CsvLine<'static>>,
}

/// Formats are equal if they find the same values in a line. The table mappings of one topic must have equal
/// formats, but each has its own optional fields.
impl PartialEq for CsvFormat {
    fn eq(&self, other: &Self) -> bool {
        let Self { fields, delimiter, header, null, null_in_text, optional: _, unlisted_header: _ } = self;
        (fields, delimiter, header) == (&other.fields, &other.delimiter, &other.header)
            && (null, null_in_text) == (&other.null, &other.null_in_text)
    }
}

impl CsvFormat {
    fn with_delimiter(delimiter: char) -> Self {
        Self {
            fields: Vec::new(),
            delimiter,
            header: CsvHeaderPolicy::Error,
            null: None,
            null_in_text: true,
            optional: Vec::new(),
            unlisted_header: None,
        }
    }

    /// Returns how many of the last fields a line may lack, because one of these equal formats makes them
    /// optional.
    pub(crate) fn optional_values<'f>(formats: impl Iterator<Item = &'f Self>) -> usize {
        let formats = Vec::from_iter(formats);
        let is_optional = |field: &&String| formats.iter().any(|format| format.optional.contains(field));
        formats.first().map_or(0, |first| first.fields.iter().rev().take_while(is_optional).count())
    }

    /// Checks the options. The error is a message for the user.
    pub(crate) fn new(fields: Vec<String>, delimiter: Option<&str>) -> Result<Self, String> {
        if fields.is_empty() {
            return Err(
                "format = \"csv\" needs the names of the values in a line, in order; write for instance \
                 fields = [\"id\", \"name\"]"
                    .to_owned(),
            );
        }
        if let Some((_, name)) = fields.iter().enumerate().find(|(nth, name)| fields[..*nth].contains(name)) {
            return Err(format!("fields lists {name:?} twice; give each value a unique name"));
        }
        match delimiter.unwrap_or(",").parse() {
            Ok('"' | '\r' | '\n') | Err(_) => {
                Err("delimiter must be one character other than a quote or a line break; write a tab as \
                     \"\\t\""
                    .to_owned())
            }
            Ok(delimiter) => Ok(Self { fields, ..Self::with_delimiter(delimiter) }),
        }
    }

    /// Returns whether blanks beside a delimiter can only be padding. With a single field, or between spaces,
    /// a tab may be the real delimiter.
    fn has_padding(&self) -> bool {
        self.fields.len() != 1 && self.delimiter != ' '
    }

    /// Removes the blanks around a value, as a column for numbers, times, booleans or UUIDs does.
    pub(crate) fn unpadded<'t>(&self, text: &'t str) -> &'t str {
        if self.has_padding() { text.trim_matches(BLANKS) } else { text.trim_matches(' ') }
    }

    /// Returns whether a decoded value is the marker of the option `null`, which is left to the columns
    /// because of `null_in_text = false`.
    #[inline]
    pub(crate) fn is_typed_null(&self, text: &str) -> bool {
        !self.null_in_text && self.null.as_deref() == Some(text)
    }

    /// Returns whether a decoded value is the marker of the option `null` between blanks, as in `1, NA`.
    pub(crate) fn is_padded_null(&self, text: &str) -> bool {
        self.null.as_deref().is_some_and(|marker| marker != text && marker == self.unpadded(text))
    }

    /// Returns the marker that is NULL whatever its column is.
    fn null_of_every_column(&self) -> Option<&str> {
        self.null.as_deref().filter(|_| self.null_in_text)
    }

    /// Returns an object for each line. If the configuration `skips` some records by their value, a header is
    /// returned like any line; see [`CsvFormat::refuse_header`]. A line may lack its last `optional` values.
    /// A header gives the order of the lines after it.
    ///
    /// With `marks_blank_lines`, a blank line that is not empty becomes a null among the lines, so that it
    /// keeps its index. If such a line is the whole text, `has_key_or_header` decides whether it is data.
    pub(super) fn decode<'b>(
        &self,
        text: &'b str,
        has_key_or_header: impl FnOnce() -> bool,
        marks_blank_lines: bool,
        skips: bool,
        optional: usize,
        mut builder: LineBuilder<'_, 'b>,
    ) -> Result<DecodedCsv<'b>, RecordError> {
        builder.out.begin(text.len(), self.fields.iter().map(String::len).sum());
        // Spreadsheets begin a file with a byte order mark.
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let (mut blank_lines, mut rest) = self.count_blank_lines(text);
        if rest.is_empty() && self.fields.len() > 1 {
            // If a key or a header identifies a row, the line `,,` says that all its fields are null.
            if blank_lines != 1 || !has_key_or_header() {
                return Ok(DecodedCsv::Lines(Vec::new()));
            }
            (blank_lines, rest) = (0, text.trim_matches(LINE_ENDS));
        }

        let (mut lines, mut nth) = (Vec::new(), 0_usize);
        let mut order: Option<FieldOrder> = None;
        loop {
            let marks = if marks_blank_lines { blank_lines } else { 0 };
            for _ in 0..marks {
                lines.push(Value::Null);
                builder.out.raw(",null");
            }
            // Even an empty text has one line here, which is a null for a single field.
            if nth > 0 && rest.is_empty() {
                break;
            }

            nth += blank_lines + 1;
            let invalid = |why| RecordError::invalid_record(format_args!("row {nth} of the CSV {why}"));
            let line = self.complete_line(&mut rest, optional).map_err(invalid)?;
            (blank_lines, rest) = self.count_blank_lines(rest);

            if let Some(header) = self.header_order(&line) {
                order = Some(header).filter(FieldOrder::is_changed);
                match self.header {
                    _ if order.is_some() && rest.is_empty() => return Err(changed_order()),
                    CsvHeaderPolicy::Skip => continue,
                    _ if !skips => return Err(invalid(IS_HEADER.to_owned())),
                    _ => {}
                }
            }

            let is_only_line = nth == 1 && blank_lines == 0 && rest.is_empty();
            if !is_only_line {
                builder.out.raw(",");
            }
            let object = match &order {
                None => builder.in_order(&line)?,
                Some(order) => {
                    builder.reordered(&order.name_values(self, &line, optional).map_err(invalid)?)?
                }
            };
            if is_only_line {
                return Ok(DecodedCsv::Line(object));
            }
            lines.push(Value::Object(object));
        }

        // The punctuation is written only because it counts towards the limit on the size.
        builder.out.raw("]");
        builder.out.check().map(|()| DecodedCsv::Lines(lines))
    }

    /// Returns the values of a text that consists of one line.
    pub(crate) fn only_line<'t>(&self, text: &'t str) -> Result<CsvLine<'t>, RecordError> {
        let invalid = |why: &str| RecordError::invalid_record(format_args!("the CSV {why}"));
        let mut rest = self.skip_empty_lines(text.strip_prefix('\u{feff}').unwrap_or(text));
        let line = self.complete_line(&mut rest, 0).map_err(|why| invalid(&why))?;

        match self.header_order(&line) {
            _ if !self.skip_empty_lines(rest).is_empty() => Err(invalid("has more than one line")),
            Some(order) if order.is_changed() => Err(RecordError::new(
                Reason::ChangedHeader,
                "the CSV is a header whose order differs from that of the struct's fields",
            )),
            Some(_) => Err(invalid("is a header")),
            None => Ok(line),
        }
    }

    /// Returns whether a text has only empty lines that are skipped.
    pub(super) fn has_only_empty_lines(&self, text: &str) -> bool {
        self.fields.len() > 1
            && self.skip_empty_lines(text.strip_prefix('\u{feff}').unwrap_or(text)).is_empty()
    }

    /// Skips empty lines, unless there is only one field. An empty line is then a null.
    fn skip_empty_lines<'t>(&self, text: &'t str) -> &'t str {
        if self.fields.len() == 1 { text } else { text.trim_start_matches(LINE_ENDS) }
    }

    /// Like [`Self::skip_empty_lines`], but also skips lines of only blanks and delimiters. A spreadsheet
    /// writes an empty row as `,,,`.
    fn skip_blank_lines<'t>(&self, text: &'t str) -> &'t str {
        if self.fields.len() == 1 {
            return text;
        }

        match text
            .find(|next| next != self.delimiter && !BLANKS.contains(&next) && !LINE_ENDS.contains(&next))
        {
            Some(data) => &text[text[..data].rfind(LINE_ENDS).map_or(0, |end| end + 1)..],
            None => "",
        }
    }

    /// Returns how many of the blank lines that begin a text are not empty, and the text after them.
    fn count_blank_lines<'t>(&self, text: &'t str) -> (usize, &'t str) {
        let rest = self.skip_blank_lines(text);
        let skipped = &text[..text.len() - rest.len()];
        (skipped.split(LINE_ENDS).filter(|line| !line.is_empty()).count(), rest)
    }

    fn line<'t>(&self, rest: &mut &'t str) -> Result<CsvLine<'t>, String> {
        let mut line = Vec::with_capacity(self.fields.len());
        while line.len() < self.fields.len() {
            let nth = line.len() + 1;
            line.push(self.value(rest).map_err(|what| format!("has {what} in value {nth}"))?);
            if let Some(after) = rest.strip_prefix(self.delimiter) {
                *rest = after;
                continue;
            }

            let after =
                rest.strip_prefix("\r\n").or(rest.strip_prefix(LINE_ENDS)).or(rest.is_empty().then_some(""));
            *rest = after.ok_or_else(|| {
                format!(
                    "has no delimiter = {:?} after the closing quote of value {nth}; a quote inside a \
                     quoted value must be doubled",
                    self.delimiter.to_string()
                )
            })?;
            return Ok(line);
        }

        Err(format!(
            "has more values than the {} listed in fields; a value that contains the delimiter must be \
             quoted, and a new last field must be added to fields and made optional",
            self.fields.len()
        ))
    }

    fn value<'t>(&self, rest: &mut &'t str) -> Result<Option<Cow<'t, str>>, &'static str> {
        let Some(quoted) = rest.strip_prefix('"') else {
            let (value, after) = rest.split_at(self.end_of_unquoted(rest));
            let may_begin_with_space = !value.as_bytes().first().is_some_and(u8::is_ascii_graphic);
            if may_begin_with_space && value.trim_start().starts_with('"') {
                return Err("a space before the opening quote");
            }
            *rest = after;
            let is_marker = self.null_of_every_column().is_some_and(|marker| {
                marker == value
                    || (marker == ESCAPED_NULL && self.has_padding() && self.is_padded_null(value))
            });
            return Ok((!value.is_empty() && !is_marker).then_some(value.into()));
        };
        let (mut end, mut has_quotes) = (0, false);
        loop {
            end += quoted[end..].find('"').ok_or("a quote that is not closed")?;
            *rest = &quoted[end + 1..];
            if !rest.starts_with('"') {
                let is_null = end == 0 && self.null_of_every_column() == Some("");
                let text = &quoted[..end];
                return Ok((!is_null)
                    .then(|| if has_quotes { text.replace("\"\"", "\"").into() } else { text.into() }));
            }
            (end, has_quotes) = (end + 2, true);
        }
    }

    /// Returns the index of the first delimiter or line break, or else the length of the text.
    #[inline]
    fn end_of_unquoted(&self, text: &str) -> usize {
        let end = match u8::try_from(self.delimiter).ok().filter(u8::is_ascii) {
            Some(delimiter) => {
                text.bytes().position(|byte| byte == delimiter || matches!(byte, b'\r' | b'\n'))
            }
            None => text.find([self.delimiter, '\r', '\n']),
        };
        end.unwrap_or(text.len())
    }

    /// Reads a line that lacks at most `optional` values.
    fn complete_line<'t>(&self, rest: &mut &'t str, optional: usize) -> Result<CsvLine<'t>, String> {
        let line = self.line(rest)?;
        if line.len() < self.fields.len() {
            self.check_short_line(&line, optional)?;
        }
        Ok(line)
    }

    /// Rejects a line that lacks more than its last `optional` values.
    fn check_short_line(&self, line: &CsvLine<'_>, optional: usize) -> Result<(), String> {
        let (found, wanted) = (line.len(), self.fields.len());
        let count =
            |other: &str| line.iter().flatten().map(|value| value.matches(other).count()).sum::<usize>();
        let other_delimiter = || {
            [";", "\t", "|", ","]
                .into_iter()
                .find(|other| !other.starts_with(self.delimiter) && count(other) + 1 == wanted)
        };

        // An empty record and a line with another delimiter also look like a single value.
        let is_misread = found == 1 && (line[0].is_none() || other_delimiter().is_some());
        if found + optional >= wanted && !is_misread {
            return Ok(());
        }

        let advice = match other_delimiter() {
            Some(other) => format!("; delimiter = {other:?} would fit"),
            None if is_misread => String::new(),
            None => {
                "; in a table mapping, the last fields may be absent if their columns have optional = true"
                    .to_owned()
            }
        };
        Err(format!("has {found} of the {wanted} values listed in fields{advice}"))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::decode::arena::RecordArena;
    use crate::decode::json_writer::JsonWriter;

    fn read(text: &str, delimiter: &str) -> Result<serde_json::Value, String> {
        read_with_optional(text, delimiter, 0)
    }

    fn read_with_optional(text: &str, delimiter: &str, optional: usize) -> Result<serde_json::Value, String> {
        let csv = CsvFormat::new(vec!["id".into(), "note".into()], Some(delimiter))?;
        let arena = RecordArena::default();
        let builder = LineBuilder { names: &csv.fields, out: &mut JsonWriter::new(&arena) };
        let decoded = csv.decode(text, || false, false, false, optional, builder);

        let parse = |line| serde_json::from_str::<serde_json::Value>(arena.json(line)).unwrap();
        Ok(match decoded.map_err(|error| format!("{}: {error}", error.reason.code()))? {
            DecodedCsv::Line(line) => parse(Value::Object(line)),
            DecodedCsv::Lines(lines) => lines.into_iter().map(parse).collect(),
        })
    }

    #[test]
    fn byte_order_mark_line_endings_and_quoting_do_not_change_a_row() {
        for text in ["1,5\" nail", "\u{feff}1,5\" nail\r\n", "\n\"1\",\"5\"\" nail\"\r", "1,5\" nail\n\n"] {
            assert_eq!(read(text, ","), Ok(json!({"id": "1", "note": "5\" nail"})), "{text:?}");
        }
    }

    #[test]
    fn ambiguous_csv_is_rejected_with_its_position() {
        for (text, expected) in [
            ("1", "row 1 of the CSV has 1 of the 2 values"),
            (
                "1,a\n2;b",
                "row 2 of the CSV has 1 of the 2 values listed in fields; delimiter = \";\" would fit",
            ),
            (",\n\n1", "row 2 of the CSV has 1 of the 2 values"),
            ("1,a,", "more values than the 2"),
            ("1,\"a", "a quote that is not closed in value 2"),
            ("1,\"a\\\"b\"", "after the closing quote of value 2"),
            ("1, \"a\"", "a space before the opening quote in value 2"),
            ("ID, Note\n1,a", "is a header; to skip it"),
            ("note,id\na,1", "is a header; to skip it"),
        ] {
            let message = read(text, ",").unwrap_err();
            assert!(
                message.starts_with("invalid_record: ") && message.contains(expected),
                "{text:?}: {message}"
            );
        }
    }

    #[test]
    fn a_record_of_blank_lines_has_no_row() {
        for text in ["", "\n", "\r\n\r\n", "\u{feff}", ",", "\u{feff},,,\r\n \t\n , "] {
            assert_eq!(read(text, ","), Ok(json!([])), "{text:?}");
        }
    }

    #[test]
    fn lines_that_would_expand_to_too_much_json_are_rejected() {
        let csv = CsvFormat::new(vec!["n".repeat(1000)], None).unwrap();
        let arena = RecordArena::default();

        for (count, is_accepted) in [(8, true), (9, false)] {
            let text = "1\n".repeat(count);
            let builder = LineBuilder { names: &csv.fields, out: &mut JsonWriter::new(&arena) };
            let decoded = csv.decode(&text, || false, false, false, 0, builder);
            assert_eq!(decoded.is_ok(), is_accepted, "{count} lines");
        }
    }

    #[test]
    fn an_optional_field_does_not_hide_a_wrong_delimiter() {
        for (text, is_accepted) in [("1", true), ("1;a", false)] {
            assert_eq!(read_with_optional(text, ",", 1).is_ok(), is_accepted, "{text:?}");
        }
    }

    proptest! {
        #[test]
        fn quoted_values_and_nulls_round_trip(
            rows in prop::collection::vec(
                prop::array::uniform2(prop::option::of("[a\"\r\n,;§\t ]{0,4}"))
                    .prop_filter("a row of nulls is skipped", |row| row.iter().any(Option::is_some)),
                2..4,
            ),
            delimiter in "[,;§\t ]",
        ) {
            let quoted = |value: Option<String>| value.map(|text| format!("\"{}\"", text.replace('"', "\"\""))).unwrap_or_default();
            let lines: Vec<String> = rows.iter().map(|row| row.clone().map(quoted).join(&delimiter)).collect();
            let expected = rows.iter().map(|[id, note]| json!({"id": id, "note": note})).collect();
            prop_assert_eq!(read(&lines.join("\r\n"), &delimiter), Ok(expected));
        }
    }
}
