//! Reads the rows from a sample of records as a sink would, and detects the records' format.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use oncesink_engine::Record;

use crate::decode::arena::Arena;
use crate::decode::debezium::{Event, is_unavailable};
use crate::decode::document::{Document, Envelopes, Node, may_be_envelope};
use crate::decode::json::{self, Refusal};
use crate::decode::key::Key;

/// The rows, keys and format of a sample of records from one topic.
#[derive(Default)]
pub(super) struct RecordSample<'b> {
    /// The record values that are objects.
    pub(super) values: Vec<Node<'b>>,
    /// The rows to write: the values themselves, or the rows inside change events.
    pub(super) rows: Vec<Node<'b>>,
    /// The `before` rows of delete events.
    pub(super) deleted_rows: Vec<Node<'b>>,
    /// The record key of each written or deleted row of a change event, if the key is an object.
    keys: Vec<Option<Node<'b>>>,
    /// The database, schema and table that each change event comes from.
    sources: BTreeSet<[Option<&'b str>; 3]>,
    pub(super) is_debezium: bool,
    pub(super) has_envelopes: bool,
    pub(super) is_registered: bool,
    pub(super) has_tombstones: bool,
}

impl<'b> RecordSample<'b> {
    /// Reads a sample, and skips the records that cannot be read. If no record has a row, the error says why.
    pub(super) fn read(records: &[Record<'b>], arena: &'b Arena) -> Result<Self, String> {
        let (mut sample, mut envelopes) = (Self::default(), Envelopes::new(true, arena));
        let (mut read, mut refusal) = (Vec::new(), None);
        for record in records {
            match sample.objects(record, &mut envelopes) {
                Ok(objects) => {
                    read.push((objects, record.key().and_then(|_| Key::of(record, &mut envelopes).ok())))
                }
                Err((_, why)) => refusal = refusal.or(Some(why)),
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
        envelopes: &mut Envelopes<'b>,
    ) -> Result<Vec<Document<'b>>, Refusal> {
        let bytes = record.value().unwrap_or(b"null");
        let node = envelopes
            .value_of(record)
            .transpose()?
            .map_or(Node { raw: "null", schema: None }, |value| value.node);
        self.has_envelopes |= record.framed_value() == Ok(None)
            && may_be_envelope(bytes)
            && node.raw.len() < bytes.trim_ascii().len();
        self.is_registered |= matches!(record.framed_value(), Ok(Some(_)));
        self.has_tombstones |= node.raw == "null";
        let nodes = match json::several(node.raw) {
            Some(several) => several.into_iter().map(|raw| Node { raw, schema: None }).collect(),
            None if node.raw == "null" => Vec::new(),
            None if node.raw.starts_with('[') => node.elements()?,
            None => vec![node],
        };
        let object = |node: Node<'b>| {
            let object = envelopes.payload(node.raw.as_bytes())?.unwrap_or(Document::new(node));
            object.members()?;
            Ok(object)
        };
        nodes.into_iter().map(object).collect()
    }

    fn add(&mut self, value: &Document<'b>, key: Option<&Key<'b>>) {
        self.values.push(value.node.clone());
        if !self.is_debezium {
            return self.rows.push(value.node.clone());
        }
        match Event::read(value, key) {
            Ok(Event::Row(row) | Event::Bare(row)) => self.rows.push(row),
            Ok(Event::Delete(before)) => self.deleted_rows.extend(before),
            _ => return,
        }
        self.keys.push(key.filter(|key| key.members().is_some()).and_then(|key| key.at(&[])));
        self.sources.insert(["db", "schema", "table"].map(|name| {
            let whole = json::below(value.node.raw, &["source".to_owned(), name.to_owned()]);
            whole.or_else(|| json::below(value.node.raw, &[format!("__{name}")]))
        }));
    }

    /// Returns whether the records are full change events, which have their row in `after`, rather than
    /// flattened ones.
    pub(super) fn is_whole(&self) -> bool {
        self.rows.first().is_some_and(|row| !self.values.iter().any(|value| std::ptr::eq(value.raw, row.raw)))
    }

    /// Returns the key fields that all change events have. The error says why writing by key could merge
    /// distinct rows.
    pub(super) fn key(&self) -> Result<Vec<SampledField<'b>>, &'static str> {
        if self.sources.len() > 1 {
            return Err("they come from several tables");
        }
        let key = fields(&self.keys.iter().flatten().cloned().collect::<Vec<_>>());
        if key.is_empty() || key.iter().any(|field| field.present().count() < self.keys.len()) {
            return Err("their keys are not all objects with the same fields");
        }
        Ok(key)
    }
}

/// Returns whether a value is a change event. Returns `None` for heartbeats and similar messages, which may
/// outnumber the other records.
fn is_event<'b>(value: &Document<'b>, key: Option<&Key<'b>>) -> Option<bool> {
    Some(match Event::read(value, key) {
        Ok(Event::Other) => return None,
        Ok(Event::Bare(row)) => {
            let name = row.schema.as_ref().and_then(|schema| schema.name.as_deref());
            let is_named =
                name.is_some_and(|name| name.ends_with(".Value")) && key.and_then(Key::members).is_some();
            is_named || matches!(value.field("__op"), Ok(Some(_)))
        }
        event => event.is_ok(),
    })
}

/// A field path with the values that the sampled rows have there.
#[derive(Clone)]
pub(super) struct SampledField<'b> {
    pub(super) path: Vec<String>,
    pub(super) values: Vec<Node<'b>>,
}

impl<'b> SampledField<'b> {
    /// Returns the values other than nulls and Debezium's placeholders for unavailable values.
    pub(super) fn present(&self) -> impl Iterator<Item = &Node<'b>> {
        self.values.iter().filter(|node| node.raw != "null" && !is_unavailable(node.raw))
    }
}

/// Returns the fields of some objects in the order in which they first appear. The fields of a schema are
/// included even if no object has a value for them.
pub(super) fn fields<'b>(objects: &[Node<'b>]) -> Vec<SampledField<'b>> {
    let (mut fields, mut places) = (Vec::<SampledField<'b>>::new(), HashMap::<String, usize>::new());
    let mut add = |name: &str, raw, schema| {
        let at = places.get(name).copied().unwrap_or(fields.len());
        if at == fields.len() {
            places.insert(name.to_owned(), at);
            fields.push(SampledField { path: vec![name.to_owned()], values: Vec::new() });
        }
        fields[at].values.push(Node { raw, schema });
    };
    let mut last_schema = None;
    for object in objects {
        let schema = object.schema.as_ref();
        if last_schema != schema.map(Arc::as_ptr) {
            last_schema = schema.map(Arc::as_ptr);
            for (name, of) in schema.and_then(|schema| schema.fields()).unwrap_or_default() {
                add(name, "null", Some(Arc::clone(of)));
            }
        }
        for (name, raw) in json::fields(object.raw).unwrap_or_default() {
            add(&name, raw, schema.and_then(|schema| schema.kind.field(&name)).cloned());
        }
    }
    fields
}
