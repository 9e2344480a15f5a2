//! Finds the columns that would store the notation of a value instead of the value, such as the position of a
//! label, or a string that holds a JSON document.
//!
//! Invariant: this only warns, and never changes how a value is read.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::Diagnostic;

use super::ambiguous::{find, slots};
use crate::change::binlog::BinlogTool;
use crate::convert::ColumnConverter;
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::decode::schema::Encoding;
use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::value;

/// The number of rows that are examined for one mapping. It is small because a running sink asks repeatedly.
const ROWS_MAX: usize = 20;

const DOCUMENTS: &str = "its sampled strings hold JSON documents, but are stored as JSON strings. To store the \
    documents, set as = \"json\" for this column";
const EMPTY_SET: &str = "Maxwell sends an empty set as [\"\"], which is stored as it is. If the source's column \
    is a set, set as = \"set\" for this column";
const SHORT_KEY: &str = "Maxwell omits the trailing zero bytes of a binary(n), so one key can get two rows. Set \
    pad_to to n for this column in each mapping, or to 0 if the source's column is a varbinary";
const NOT_LATIN1: &str = "Canal sends one character for each byte. Set as = \"latin1\" for this column";

/// Collects the evidence about the columns of one table mapping.
#[derive(Default)]
pub(super) struct NotationDetector {
    rows: usize,
    findings: BTreeMap<usize, String>,
    /// The JSON columns that have received an object or an array in a string.
    with_documents: BTreeSet<usize>,
    /// The JSON columns that have received a real document, or a string that holds none.
    with_other_values: BTreeSet<usize>,
}

impl NotationDetector {
    /// Adds the values of one row.
    pub(super) fn note<'b>(&mut self, step: &RowStep<'_, 'b>, arena: &'b RecordArena) {
        let mapping = step.mapping;
        let section = &mapping.section;
        let has_own_rules = section.is_debezium || section.text.is_some() || section.convert_like.is_some();
        if self.rows == ROWS_MAX || has_own_rules || mapping.is_statement() || mapping.is_selection() {
            return;
        }
        self.rows += 1;

        let tool = step.binlog_tool();
        let mut row = None;
        for (column, converter) in mapping.converters.iter().enumerate() {
            if (tool.is_none() && converter.class != Class::Json) || is_computed(mapping, column) {
                continue;
            }
            let row = row.get_or_insert_with(|| slots(step, arena).unwrap_or_default());
            let mut sources = mapping.sources[column].iter().flat_map(ColumnSource::each);
            let Some(node) = sources.find_map(|source| find(step, row, column, source)) else { continue };

            if converter.class == Class::Json && converter.conversion.is_none() {
                self.note_string(column, node);
            }
            let finding = match tool {
                Some(BinlogTool::Maxwell) => from_maxwell(converter, node.raw, mapping.key.contains(&column)),
                Some(BinlogTool::Canal) => {
                    step.source_type(column).and_then(|name| from_canal(converter, &name))
                }
                None => None,
            };
            self.findings.extend(finding.map(|text| (column, text)));
        }
    }

    fn note_string(&mut self, column: usize, node: JsonNode<'_>) {
        if node.raw.starts_with(['{', '[']) {
            self.with_other_values.insert(column);
        }

        let is_plain = node.schema.is_none_or(|schema| matches!(schema.encoding, Encoding::Plain));
        let Some(text) = value::text(node.raw).ok().filter(|_| is_plain) else { return };

        if !json::is_value(&text) {
            self.with_other_values.insert(column);
        } else if text.trim_ascii_start().starts_with(['{', '[']) {
            self.with_documents.insert(column);
        }
    }

    /// Returns a warning for each affected column.
    pub(super) fn warnings(&self, mapping: &Mapping) -> Vec<Diagnostic> {
        let documents =
            self.with_documents.difference(&self.with_other_values).map(|column| (column, DOCUMENTS));
        let findings = self.findings.iter().map(|(column, text)| (column, text.as_str()));

        let warning =
            |(column, text): (&usize, &str)| super::ambiguous::misread_column(mapping, *column, text);
        documents.chain(findings).map(warning).collect()
    }
}

/// Returns whether a SQL expression receives the value, and may translate it.
fn is_computed(mapping: &Mapping, column: usize) -> bool {
    let options = mapping.section.columns.get(&mapping.table.columns()[column].name);
    options.is_some_and(|options| options.value.field.is_some() || options.value.sql.is_some())
}

fn from_maxwell(converter: &ColumnConverter, raw: &str, is_key: bool) -> Option<String> {
    match converter.class {
        Class::Bytes if is_key && converter.pad_to().is_none() => Some(SHORT_KEY.to_owned()),
        Class::Set | Class::Json => None,
        _ => (raw == "[\"\"]" && converter.conversion.is_none()).then(|| EMPTY_SET.to_owned()),
    }
}

fn from_canal(converter: &ColumnConverter, source_type: &str) -> Option<String> {
    let mut parts = source_type.split(['(', ')']);
    let name = parts.next()?;
    let is_binary = converter.class == Class::Bytes && (name.ends_with("binary") || name.ends_with("blob"));

    match name {
        "enum" | "set" if converter.conversion.is_none() && !converter.is_number() => Some(format!(
            "Canal sends a number instead of the labels. Set as = {name:?} and labels = [...] for this column"
        )),
        _ if is_binary && !converter.reads_latin1() => Some(NOT_LATIN1.to_owned()),
        "binary" if is_binary && converter.pad_to().is_none() => {
            let length: u8 = parts.next()?.parse().ok()?;
            Some(format!("Canal omits trailing zero bytes. Set pad_to = {length} for this column"))
        }
        _ => None,
    }
}
