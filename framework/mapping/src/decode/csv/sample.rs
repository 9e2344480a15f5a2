//! Recognizes CSV in a sample of records, and finds the fields that hold numbers or booleans.
//!
//! This only guides a proposal that the user reviews. A sink never guesses the format of a record.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashSet};

use oncesink_engine::Record;

use super::header::FieldOrder;
use super::null_markers::MARKERS;
use super::{BLANKS, CsvFormat, CsvHeaderPolicy, CsvLine, ESCAPED_NULL, LINE_ENDS};
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::value;

const DELIMITERS: [char; 4] = [',', '|', ';', '\t'];

#[derive(Clone, PartialEq)]
pub(super) struct SampledValue<'t> {
    text: Option<Cow<'t, str>>,
    pub(super) is_quoted: bool,
    /// Whether blanks around the text are padding.
    has_padding: bool,
}

impl SampledValue<'_> {
    /// Returns the text without its padding, unless nothing is left.
    pub(super) fn non_empty(&self) -> Option<&str> {
        let text = self.text.as_deref()?;
        Some(if self.has_padding { text.trim_matches(BLANKS) } else { text }).filter(|text| !text.is_empty())
    }

    /// Returns whether this is a number such as `14,20` or `1.200,50`. A quoted `"1,200"` is how a file with
    /// decimal points groups its thousands.
    fn has_decimal_comma(&self) -> bool {
        let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        let parts = self.non_empty().and_then(|text| text.trim().trim_start_matches('-').split_once(','));
        parts.is_some_and(|(whole, fraction)| {
            whole.split('.').all(is_digits) && is_digits(fraction) && !(self.is_quoted && fraction.len() == 3)
        })
    }
}

pub(super) type SampledLine<'t> = Vec<SampledValue<'t>>;

/// What all sampled values of a field have in common.
#[derive(Clone, Copy)]
enum FieldKind {
    Empty,
    Number,
    Boolean,
    Text,
}

impl CsvFormat {
    /// Returns the format with which nine out of ten records have the same number of values in each line.
    ///
    /// The fields get the given `names`, or those of a header, or numbered names. A header is skipped unless
    /// the names are numbered.
    pub(crate) fn detect(records: &[Record<'_>], names: &[String]) -> Option<Self> {
        let candidates = DELIMITERS.into_iter().filter_map(|delimiter| {
            let format = Self::with_delimiter(delimiter);
            let width = format.usual_width(records)?;
            (width > 1 && (names.is_empty() || names.len() == width)).then_some((format, width))
        });
        let mut candidates = Vec::from_iter(candidates);
        if candidates.iter().any(|(format, _)| format.takes_tabs_for_padding(records)) {
            candidates.retain(|(format, _)| format.delimiter != '\t');
        }

        let (mut format, width) = candidates.into_iter().max_by_key(|(_, width)| *width)?;
        format.fields = (1..=width).map(|nth| format!("column_{nth}")).collect();
        if !names.is_empty() {
            format.fields = names.to_vec();
            format.header = CsvHeaderPolicy::Skip;
        }

        if let Some(header) = format.find_header(records, !names.is_empty()) {
            if names.is_empty() {
                format.take_names(&header);
            }
            format.header = CsvHeaderPolicy::Skip;
            format.unlisted_header = format.header_order(&header).is_none().then_some(header);
        }

        // A word such as `NA` can be a real text, whatever the sample has.
        let marker = format.find_null_marker(records);
        format.null_in_text = marker.is_none_or(|marker| marker == ESCAPED_NULL);
        format.null = marker.map(str::to_owned);
        Some(format)
    }

    /// Returns whether every tab stands beside another delimiter, as in `1,<tab>5`, or at the edge of its
    /// line.
    fn takes_tabs_for_padding(&self, records: &[Record<'_>]) -> bool {
        let mut values = records.iter().filter_map(|record| self.sampled_lines(record)).flatten().flatten();
        self.delimiter != '\t'
            && !values.any(|value| value.non_empty().is_some_and(|text| text.contains('\t')))
    }

    /// Returns whether a record has a value, and that value has more than blank lines.
    fn has_data(&self, record: &Record<'_>) -> bool {
        record.value().is_some() && self.sampled_lines(record).is_none_or(|lines| !lines.is_empty())
    }

    /// Names the fields after a header. A field whose name is empty keeps its number.
    fn take_names(&mut self, header: &CsvLine<'_>) {
        for (field, name) in self.fields.iter_mut().zip(header) {
            if let Some(name) = name.as_deref().map(str::trim).filter(|name| !name.is_empty()) {
                name.clone_into(field);
            }
        }
    }

    /// Returns whether a decoded row is the [unlisted header](Self::unlisted_header).
    pub(crate) fn is_unlisted_header(&self, row: &JsonNode<'_>) -> bool {
        self.unlisted_header.as_ref().is_some_and(|header| {
            let members = json::fields(row.raw).unwrap_or_default();
            members.iter().map(|(_, raw)| value::text(raw).ok()).eq(header.iter().cloned())
        })
    }

    fn usual_width(&self, records: &[Record<'_>]) -> Option<usize> {
        let mut counts = BTreeMap::<usize, usize>::new();
        for lines in records.iter().filter_map(|record| self.sampled_lines(record)) {
            let Some(first) = lines.first() else { continue };
            let is_broken_json = first[0].non_empty().is_some_and(|text| text.starts_with(['{', '[']));
            if !is_broken_json && lines.iter().all(|line| line.len() == first.len()) {
                *counts.entry(first.len()).or_default() += 1;
            }
        }
        let (width, count) = counts.into_iter().max_by_key(|(_, count)| *count)?;
        (10 * count >= 9 * records.iter().filter(|record| self.has_data(record)).count()).then_some(width)
    }

    /// Returns a header. Skipping a line of data would lose it, so a header must begin its partition, and
    /// consist of distinct words. The first name may be empty, and so may that of a field which is always
    /// empty. One of the words must be the name of its field, or stand above a field that otherwise has only
    /// numbers or dates. If the user has named the fields, the latter counts only beside an empty first name.
    fn find_header(&self, records: &[Record<'_>], has_names: bool) -> Option<CsvLine<'static>> {
        let lines = self.complete_lines(records);
        let is_word = |text: &str| {
            text.starts_with(|first: char| first.is_alphabetic() || first == '_') && !MARKERS.contains(&text)
        };
        let mut partitions = HashSet::new();
        let is_first = |record: &&Record<'_>| self.has_data(record) && partitions.insert(record.partition());
        records.iter().filter(is_first).find_map(|record| {
            let first = self.sampled_lines(record)?.into_iter().next()?;
            let names = first.iter().filter_map(SampledValue::non_empty).map(str::trim);
            let words: HashSet<&str> = names.filter(|name| is_word(name)).collect();
            let has_no_other_word = |nth: usize| {
                let others = lines.iter().filter(|line| **line != first);
                let mut values = others.filter_map(|line| line[nth].non_empty()).peekable();
                values.peek().is_some() && !values.any(|text| is_word(text.trim()))
            };
            let begins_empty = first.first()?.non_empty().is_none();
            let is_name = |nth: usize| {
                let word = first[nth].non_empty().map(str::trim);
                word.is_some_and(|word| {
                    word.eq_ignore_ascii_case(&self.fields[nth])
                        || ((begins_empty || !has_names) && has_no_other_word(nth))
                })
            };

            let width = self.fields.len();
            let is_unused = |nth: &usize| {
                first[*nth].non_empty().is_none() && lines.iter().all(|line| line[*nth].non_empty().is_none())
            };
            let has_words = first.len() == width
                && words.len() + usize::from(begins_empty) + (1..width).filter(is_unused).count() == width;
            let owned = |value: &SampledValue<'_>| value.text.as_deref().map(|text| text.to_owned().into());
            (has_words && (0..width).any(is_name)).then(|| first.iter().map(owned).collect())
        })
    }

    /// Splits a record's value into lines of any length. Returns `None` if it is not CSV.
    fn sampled_lines<'t>(&self, record: &Record<'t>) -> Option<Vec<SampledLine<'t>>> {
        let text = str::from_utf8(record.value()?).ok().filter(|text| !text.contains('\0'))?;
        let mut rest =
            self.skip_blank_lines(text.trim_start_matches('\u{feff}').trim_start_matches(LINE_ENDS));
        let mut lines = Vec::new();
        let mut line = Vec::new();
        while !(rest.is_empty() && line.is_empty()) {
            let is_quoted = rest.starts_with('"');
            let text = self.value(&mut rest).ok()?;
            line.push(SampledValue { text, is_quoted, has_padding: self.has_padding() });
            if let Some(after) = rest.strip_prefix(self.delimiter) {
                rest = after;
            } else if rest.is_empty() || rest.starts_with(LINE_ENDS) {
                rest = self.skip_blank_lines(rest.trim_start_matches(LINE_ENDS));
                lines.push(std::mem::take(&mut line));
            } else {
                return None;
            }
        }
        Some(lines)
    }

    /// Returns the lines that have a value for each required field, except for headers. Their values are in the
    /// order of `fields`.
    pub(super) fn complete_lines<'t>(&self, records: &[Record<'t>]) -> Vec<SampledLine<'t>> {
        let required = self.fields.len() - Self::optional_values(std::iter::once(self));

        let mut complete = Vec::new();
        for lines in records.iter().filter_map(|record| self.sampled_lines(record)) {
            let mut order = None;
            for mut line in lines {
                let texts: CsvLine<'_> = line.iter().map(|value| value.text.clone()).collect();
                if let Some(header) = self.header_order(&texts) {
                    order = Some(header).filter(FieldOrder::is_changed);
                    continue;
                }
                if let Some(order) = &order {
                    let value = |field| line.get(order.position_of(field)?).cloned();
                    line = (0..self.fields.len()).map_while(value).collect();
                }

                let is_unlisted_header = self.unlisted_header.as_ref() == Some(&texts);
                if (required..=self.fields.len()).contains(&line.len()) && !is_unlisted_header {
                    complete.push(line);
                }
            }
        }
        complete
    }

    /// Rewrites decoded rows, which have only strings, as the JSON from which column types can be chosen. The
    /// rows must come from these records. `is_identifier` recognizes names such as `version`.
    pub(crate) fn add_types<'b>(
        &self,
        rows: &mut [JsonNode<'b>],
        records: &[Record<'_>],
        is_identifier: fn(&str) -> bool,
        arena: &'b RecordArena,
    ) {
        let lines = self.complete_lines(records);
        let has_decimal_commas = lines.iter().flatten().any(SampledValue::has_decimal_comma);

        let mut kinds = BTreeMap::new();
        for (nth, name) in self.fields.iter().enumerate() {
            // Beside `14,20`, the value `1.200` is twelve hundred. The version `1.10` is not `1.1`.
            let is_point_text = has_decimal_commas || is_identifier(name);
            kinds.insert(name.as_str(), kind_of(&lines, nth, self.null.as_deref(), is_point_text));
        }

        for row in rows.iter_mut().filter(|row| row.schema.is_none()) {
            let mut members = Vec::new();
            for (name, raw) in json::fields(row.raw).unwrap_or_default() {
                let written = value::text(raw).unwrap_or_default();
                let text = if self.has_padding() { self.unpadded(&written) } else { &*written };
                let is_null =
                    text.is_empty() || self.is_typed_null(&written) || self.is_padded_null(&written);
                let typed = match kinds.get(&*name) {
                    // A field without any value gets a text column, which accepts whatever comes later.
                    Some(FieldKind::Empty) => "\"\"".to_owned(),
                    _ if is_null => "null".to_owned(),
                    Some(FieldKind::Number) => json_number(text).unwrap_or_else(|| raw.to_owned()),
                    Some(FieldKind::Boolean) if is_boolean(text) => text.to_ascii_lowercase(),
                    // This may be a time. If it is a text, its blanks do not change the type of its column.
                    _ => json::string(text),
                };
                members.push(format!("{}:{typed}", json::string(&name)));
            }
            row.raw = arena.keep(&format!("{{{}}}", members.join(",")));
        }
    }
}

/// `null` is the marker for a missing value. With `is_point_text`, a value that has a point is no number.
fn kind_of(lines: &[SampledLine<'_>], nth: usize, null: Option<&str>, is_point_text: bool) -> FieldKind {
    let is_present = |value: &&SampledValue<'_>| {
        value.non_empty().is_some_and(|text| value.is_quoted || null != Some(text))
    };
    let values = || lines.iter().filter_map(|line| line.get(nth)).filter(is_present);
    let texts = || values().filter_map(SampledValue::non_empty);
    if values().next().is_none() {
        FieldKind::Empty
    } else if values().any(|value| value.is_quoted)
        || (is_point_text && texts().any(|text| text.contains('.')))
    {
        FieldKind::Text
    } else if texts().all(|text| json_number(text).is_some()) {
        FieldKind::Number
    } else if texts().all(is_boolean) {
        FieldKind::Boolean
    } else {
        FieldKind::Text
    }
}

pub(super) fn is_boolean(text: &str) -> bool {
    text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false")
}

/// Returns a number as JSON. Codes such as `007`, `+49` and `12E3` are not numbers.
pub(crate) fn json_number(text: &str) -> Option<String> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let number = match digits.bytes().next()? {
        b'.' => text.replacen('.', "0.", 1),
        b'0'..=b'9' => text.to_owned(),
        _ => return None,
    };
    (number.trim() == number && json::is_value(&number) && !value::looks_like_code(text)).then_some(number)
}
