//! Recognizes a line that may be a header, although its names are not exactly those in `fields`.
//!
//! With `fields = ["name", "city"]`, the line `town,name` is such a line. The lines after it would probably
//! fill the wrong columns.

use std::cmp::Ordering;

use oncesink_engine::internal::Decision;
use oncesink_engine::{Reason, Record};

use super::{CsvFormat, CsvHeaderPolicy};
use crate::decode::document::Document;
use crate::decode::error::RecordError;
use crate::decode::{json, scan};

const ADVICE: &str = "a CSV line may be a header, because at least half of its values are names in fields. If so, put \
    its names into fields in its order, set header = \"skip\", and map the new names in columns. Only if it has the \
    order of fields may a mapping with mode = \"skip\" drop it. If it is data, set header = \"none\"";

/// The names in `fields`, sorted so that a value is found quickly.
pub(crate) struct HeaderNames<'t> {
    format: &'t CsvFormat,
    sorted: Vec<&'t str>,
    /// The [`initial`] of each name, which rules out numbers and times without a search.
    initials: u128,
}

impl<'t> HeaderNames<'t> {
    /// Returns `None` if the format has no header.
    pub(crate) fn new(format: &'t CsvFormat) -> Option<Self> {
        let mut sorted = Vec::from_iter(format.fields.iter().map(String::as_str));
        sorted.sort_unstable_by(|one, other| compare(one, other));
        let initials = sorted.iter().fold(0, |all, name| all | initial(name));
        (format.header != CsvHeaderPolicy::None).then_some(Self { format, sorted, initials })
    }

    /// Returns whether a decoded line may be a header. `nth` is its position, if its record has several
    /// lines.
    #[inline]
    pub(crate) fn may_be_header(&self, record: &Record<'_>, line: &Document<'_>, nth: Option<usize>) -> bool {
        let (None, Ok(object)) = (line.schema, line.object()) else { return false };
        let length = object.names().len();

        let (mut first_name, mut has_several_names, mut others) = (None, false, 0);
        for (_, field) in object.fields() {
            match field.value.as_text().and_then(|text| self.position(text)) {
                Some(name) => has_several_names |= *first_name.get_or_insert(name) != name,
                None if 2 * (others + 1) > length => return false,
                None => others += 1,
            }
        }

        // Data can equal one name by chance, so that counts only where a header would be.
        length > 1 && (has_several_names || self.is_first_line(record, nth))
    }

    /// Returns whether a line has the name of one field as the value of another.
    #[cold]
    pub(crate) fn has_misplaced_name(&self, line: &Document<'_>) -> bool {
        line.object().into_iter().flat_map(|object| object.fields()).any(|(name, field)| {
            let text = field.value.as_text().unwrap_or_default();
            self.position(text).is_some() && !name.eq_ignore_ascii_case(text.trim())
        })
    }

    /// Returns the error for a record with a line that may be a header. If that is its only line, the header
    /// describes the later records, so the record must not be set aside.
    #[cold]
    pub(crate) fn error(&self, record: &Record<'_>) -> RecordError {
        let (_, mut rest) = self.skip_to_first_line(record);
        let is_only_line =
            self.format.line(&mut rest).is_ok() && self.format.skip_blank_lines(rest).is_empty();

        let reason = if is_only_line { Reason::ChangedHeader } else { Decision::CsvHeader.reason() };
        RecordError::explained(reason, Decision::CsvHeader.explain(ADVICE))
    }

    /// Returns the number of blank lines that begin a record, and the text after them.
    fn skip_to_first_line<'r>(&self, record: &Record<'r>) -> (usize, &'r str) {
        let text = json::utf8(record.value().unwrap_or_default()).unwrap_or_default();
        self.format.count_blank_lines(text.strip_prefix('\u{feff}').unwrap_or(text))
    }

    /// Finds a value among the names. One with a quote, a backslash or a control character counts as data.
    #[inline]
    fn position(&self, value: &str) -> Option<usize> {
        let text = value.trim();
        if self.initials & initial(text) == 0 {
            return None;
        }
        self.sorted.binary_search_by(|name| compare(name, text)).ok().filter(|_| !scan::needs_escapes(value))
    }

    /// Returns whether a line begins its partition, or a record with several lines.
    #[cold]
    fn is_first_line(&self, record: &Record<'_>, nth: Option<usize>) -> bool {
        let format = self.format;
        let (blank_lines, mut rest) = self.skip_to_first_line(record);

        // `header = "skip"` has removed such a line before the others were counted.
        let follows_header = format.line(&mut rest).is_ok_and(|first| format.header_order(&first).is_some());
        !follows_header && nth.map_or(record.offset() == 0, |nth| nth == blank_lines)
    }
}

/// Returns a bit for the first byte of a text, without regard to case.
fn initial(text: &str) -> u128 {
    1 << text.bytes().next().map_or(0, |byte| byte.to_ascii_lowercase() % 128)
}

/// Orders texts without regard to case. The lengths come first, which decides most comparisons at once.
fn compare(one: &str, other: &str) -> Ordering {
    let lower = |byte: u8| byte.to_ascii_lowercase();
    one.len().cmp(&other.len()).then_with(|| one.bytes().map(lower).cmp(other.bytes().map(lower)))
}
