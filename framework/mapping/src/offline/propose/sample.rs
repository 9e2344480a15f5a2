//! Reads the rows from a sample of records as a sink would, and detects the records' format.

use std::collections::{BTreeSet, HashMap};

use oncesink_engine::internal::manual::SCHEMA_FILES;
use oncesink_engine::{Record, command_hints};

use crate::change::tools::change_tool;
use crate::change::{Change, Op, debezium};
use crate::config::naming::suggests_identifier;
use crate::decode::arena::RecordArena;
use crate::decode::csv::{CsvFormat, json_number};
use crate::decode::debezium::{SourceDatabase, is_unavailable, source_database};
use crate::decode::document::{Document, DocumentDecoder, JsonNode};
use crate::decode::error::RecordError;
use crate::decode::json::{self};
use crate::decode::key::RecordKey;
use crate::decode::may_be_envelope;
use crate::decode::text::{TextDecoder, TextFormat};
use crate::decode::unsupported::{explain_binary, is_glue_frame, may_need_schema_file};
use crate::value::Value;

/// The rows, keys and format of a sample of records from one topic.
#[derive(Default)]
pub(super) struct RecordSample<'b> {
    /// The record values that are objects.
    pub(super) values: Vec<JsonNode<'b>>,
    /// The rows to write: the values themselves, or the rows inside change events.
    pub(super) rows: Vec<JsonNode<'b>>,
    /// How many of the rows each record has. This does not hold for change events.
    pub(super) row_counts: Vec<usize>,
    /// The `before` rows of delete events.
    pub(super) deleted_rows: Vec<JsonNode<'b>>,
    /// The record key of each written or deleted row of a change event, if the key is an object.
    keys: Vec<Option<JsonNode<'b>>>,
    /// The database, schema and table that each change event comes from.
    sources: BTreeSet<[Option<&'b str>; 3]>,
    pub(super) source_database: Option<SourceDatabase>,
    pub(super) csv: Option<CsvFormat>,
    pub(super) is_debezium: bool,
    pub(super) has_envelopes: bool,
    pub(super) is_registered: bool,
    pub(super) has_tombstones: bool,
}

impl<'b> RecordSample<'b> {
    /// Reads a sample, and skips the records that cannot be read. If no record has a row, the error says why.
    /// `csv_fields` may name the values in a line of CSV.
    pub(super) fn read(
        records: &[Record<'b>],
        csv_fields: &[String],
        arena: &'b RecordArena,
    ) -> Result<Self, String> {
        Self::read_documents(records, arena).or_else(|why| match CsvFormat::detect(records, csv_fields) {
            Some(csv) => Self::read_csv(csv, records, arena),
            None => Err(explain_unreadable(why, records, csv_fields)),
        })
    }

    fn read_csv(csv: CsvFormat, records: &[Record<'b>], arena: &'b RecordArena) -> Result<Self, String> {
        let format = TextFormat::Csv(csv.clone());
        let text = TextDecoder {
            format: &format,
            is_binary: false,
            skips_by_value: false,
            optional_values: 0,
            marks_blank_lines: false,
        };
        let mut decoder = DocumentDecoder::new(false, arena);
        let (mut rows, mut row_counts) = (Vec::new(), Vec::new());
        for record in records {
            let mut lines = match text.decode_value(record, &mut decoder) {
                Some(Ok(value)) if value.starts_with(b'[') => value.node().elements().unwrap_or_default(),
                Some(Ok(value)) => vec![value.node()],
                _ => Vec::new(),
            };
            lines.retain(|row| !csv.is_unlisted_header(row));
            row_counts.push(lines.len());
            rows.extend(lines);
        }
        if rows.is_empty() {
            return Err("its CSV has no line with data".to_owned());
        }
        csv.add_types(&mut rows, records, suggests_identifier, arena);
        let has_tombstones = records.iter().any(|record| record.value().is_none());
        Ok(Self { rows, row_counts, csv: Some(csv), has_tombstones, ..Self::default() })
    }

    fn read_documents(records: &[Record<'b>], arena: &'b RecordArena) -> Result<Self, String> {
        let (mut sample, mut envelopes) = (Self::default(), DocumentDecoder::new(true, arena));
        let (mut read, mut refusal) = (Vec::new(), None);
        for record in records {
            let objects = sample.objects(record, &mut envelopes);
            sample.row_counts.push(objects.as_ref().map_or(0, Vec::len));
            match objects {
                Ok(objects) => read.push((
                    objects,
                    record.key().and_then(|_| RecordKey::decode(record, &mut envelopes).ok()),
                )),
                Err(error) => refusal = refusal.or(Some(error)),
            }
        }
        let all =
            || read.iter().flat_map(|(objects, key)| objects.iter().map(move |value| (value, key.as_ref())));
        let verdicts: Vec<bool> = all().filter_map(|(value, key)| is_event(value, key)).collect();
        sample.is_debezium = 2 * verdicts.iter().filter(|is| **is).count() > verdicts.len();
        all().for_each(|(value, key)| sample.add(value, key));
        if fields(&sample.rows).is_empty() {
            return Err(refusal.map_or("no record has a row with fields".to_owned(), |why| {
                format!("its values are {why}")
            }));
        }
        Ok(sample)
    }

    fn objects(
        &mut self,
        record: &Record<'b>,
        envelopes: &mut DocumentDecoder<'b>,
    ) -> Result<Vec<Document<'b>>, RecordError> {
        let bytes = record.value().unwrap_or(b"null");
        let node = envelopes
            .decode_value(record)
            .transpose()?
            .map_or(JsonNode { raw: "null", schema: None }, |value| value.node());

        self.has_envelopes |= record.framed_value() == Ok(None)
            && may_be_envelope(bytes)
            && node.raw.len() < bytes.trim_ascii().len();
        self.is_registered |= matches!(record.framed_value(), Ok(Some(_)));
        self.has_tombstones |= node.raw == "null";

        let nodes = match json::split_concatenated(node.raw) {
            Some(several) => several.into_iter().map(|raw| JsonNode { raw, schema: None }).collect(),
            None if node.raw == "null" => Vec::new(),
            None if node.raw.starts_with('[') => node.elements()?,
            None => vec![node],
        };
        let object = |node: JsonNode<'b>| {
            let object =
                envelopes.open_envelope(node.raw.as_bytes())?.unwrap_or_else(|| envelopes.document(node));
            object.object()?;
            Ok(object)
        };
        nodes.into_iter().map(object).collect()
    }

    fn add(&mut self, value: &Document<'b>, key: Option<&RecordKey<'b>>) {
        self.values.push(value.node());
        if !self.is_debezium {
            return self.rows.push(value.node());
        }
        match debezium::read(value, key) {
            Ok(Change { op: Op::Delete, row, .. }) => self.deleted_rows.extend(row.map(|row| value.row(row))),
            Ok(Change { row: Some(row), .. }) => self.rows.push(value.row(row)),
            _ => return,
        }
        self.source_database = self.source_database.or_else(|| source_database(value));
        self.keys.push(key.filter(|key| key.members().is_some()).and_then(|key| key.at(&[])));
        self.sources.insert(["db", "schema", "table"].map(|name| {
            let whole = json::below(value.node().raw, &["source".to_owned(), name.to_owned()]);
            whole.or_else(|| json::below(value.node().raw, &[format!("__{name}")]))
        }));
    }

    /// Returns whether the records are full change events, which have their row in `after`, rather than
    /// flattened ones.
    pub(super) fn is_whole(&self) -> bool {
        self.rows.first().is_some_and(|row| !self.values.iter().any(|value| std::ptr::eq(value.raw, row.raw)))
    }

    /// Returns whether the schemas of the rows have different names.
    pub(super) fn has_several_types(&self) -> bool {
        BTreeSet::from_iter(self.rows.iter().filter_map(|row| row.schema?.name.as_deref())).len() > 1
    }

    /// Returns the tool other than Debezium whose change events most of the values are.
    pub(super) fn change_tool(&self) -> Option<&'static str> {
        let tools = Vec::from_iter(self.values.iter().filter_map(|value| change_tool(value.raw)));
        tools.first().copied().filter(|_| 2 * tools.len() > self.values.len())
    }

    /// Returns the key fields that all change events have. The error says why writing by key could merge
    /// distinct rows.
    pub(super) fn key(&self) -> Result<Vec<SampledField<'b>>, &'static str> {
        if self.sources.len() > 1 {
            return Err("they come from several tables");
        }
        let key = fields(&self.keys.iter().flatten().copied().collect::<Vec<_>>());
        if key.is_empty() || key.iter().any(|field| field.present().count() < self.keys.len()) {
            return Err("their keys are not all objects with the same fields");
        }
        Ok(key)
    }
}

/// Returns the error for records that are neither documents nor CSV, given `why` they are not documents.
fn explain_unreadable(why: String, records: &[Record<'_>], csv_fields: &[String]) -> String {
    let is_tombstone = |record: &Record<'_>| record.value().is_none_or(|value| value.trim_ascii() == b"null");
    if !records.is_empty() && records.iter().all(is_tombstone) {
        return "all sampled records are tombstones (they have no value), so they show no fields; produce a \
                record with a value first"
            .to_owned();
    }

    let unframed = records.iter().filter(|record| record.framed_value() == Ok(None));
    if unframed.filter_map(Record::value).any(is_glue_frame) {
        return "its records refer to schemas in the AWS Glue Schema Registry; use --registry \
                https://glue.REGION.amazonaws.com"
            .to_owned();
    }

    let first = records.iter().find_map(Record::value).unwrap_or_default();
    if may_need_schema_file(first) {
        format!(
            "{why}. init cannot use that option, so write the configuration yourself, as \
             {SCHEMA_FILES} shows. Then {} proposes the table",
            command_hints::command("preview --ddl")
        )
    } else if explain_binary(first).is_some() {
        // The error for such a value has its own advice.
        why
    } else if csv_fields.is_empty() {
        format!(
            "{why}, and they do not look like CSV. Write a table mapping with format = \"csv\" or \"text\" \
             yourself, and preview --ddl proposes its table"
        )
    } else if let Some(csv) = CsvFormat::detect(records, &[]) {
        format!(
            "its CSV has {} values in a line, but --csv-fields names {}; give one name for each value",
            csv.fields.len(),
            csv_fields.len()
        )
    } else {
        format!("{why}, and they are not CSV with the {} values of --csv-fields", csv_fields.len())
    }
}

/// Returns whether a value is a change event. Returns `None` for heartbeats and similar messages, which may
/// outnumber the other records.
fn is_event<'b>(value: &Document<'b>, key: Option<&RecordKey<'b>>) -> Option<bool> {
    Some(match debezium::read(value, key) {
        Ok(Change { op: Op::Other, .. }) => return None,
        // Only its schema can tell such an event from any other record.
        Ok(Change { op: Op::Unknown, notation, .. }) if !notation.marks_deletes => {
            let name = value.schema.and_then(|schema| schema.name.as_deref());
            name.is_some_and(|name| name.ends_with(".Value")) && key.and_then(RecordKey::members).is_some()
        }
        event => event.is_ok(),
    })
}

/// A field path with the values that the sampled rows have there.
#[derive(Clone)]
pub(super) struct SampledField<'b> {
    pub(super) path: Vec<String>,
    pub(super) values: Vec<JsonNode<'b>>,
}

impl<'b> SampledField<'b> {
    /// Returns the values other than nulls and Debezium's placeholders for unavailable values.
    pub(super) fn present(&self) -> impl Iterator<Item = &JsonNode<'b>> {
        self.values.iter().filter(|node| node.raw != "null" && !is_unavailable(node.raw))
    }

    /// Returns the values without their quotes, if they are all numbers without a schema and some have no
    /// quotes. A code such as `"007"` is no number.
    pub(super) fn numbers(&self) -> Option<Vec<&'b str>> {
        let number =
            |node: &JsonNode<'b>| match node.raw.strip_prefix('"').and_then(|raw| raw.strip_suffix('"')) {
                _ if node.schema.is_some() => None,
                Some(text) => json_number(text).map(|_| text),
                None => Value::Json(node.raw).is_number().then_some(node.raw),
            };
        let has_unquoted = self.present().any(|node| !node.raw.starts_with('"'));
        self.present().map(number).collect::<Option<_>>().filter(|_| has_unquoted)
    }
}

/// Returns the fields of some objects in the order in which they first appear. The fields of a schema are
/// included even if no object has a value for them.
pub(super) fn fields<'b>(objects: &[JsonNode<'b>]) -> Vec<SampledField<'b>> {
    let (mut fields, mut places) = (Vec::<SampledField<'b>>::new(), HashMap::<String, usize>::new());
    let mut add = |name: &str, raw, schema| {
        let at = places.get(name).copied().unwrap_or(fields.len());
        if at == fields.len() {
            places.insert(name.to_owned(), at);
            fields.push(SampledField { path: vec![name.to_owned()], values: Vec::new() });
        }
        fields[at].values.push(JsonNode { raw, schema });
    };

    let mut last_schema = None;
    for object in objects {
        let schema = object.schema;
        if last_schema != schema.map(std::ptr::from_ref) {
            last_schema = schema.map(std::ptr::from_ref);
            for (name, of) in schema.and_then(|schema| schema.fields()).unwrap_or_default() {
                add(name, "null", Some(&**of));
            }
        }
        for (name, raw) in json::fields(object.raw).unwrap_or_default() {
            add(&name, raw, schema.and_then(|schema| schema.field(&name)));
        }
    }
    fields
}
