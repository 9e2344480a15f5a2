//! How a record becomes a row: converters, mode, key, deletes and columns.

use super::draft::{self, Draft};
use super::settings::Settings;
use super::transforms::{Chain, EXCLUDED, ROUTED, path};
use super::{Maker, registry};

const JSON: &str = "org.apache.kafka.connect.json.JsonConverter";
const COORDINATES: [&str; 3] = ["topic", "partition", "offset"];

struct Rows<'i> {
    settings: &'i mut Settings,
    draft: &'i mut Draft,
    chain: Chain,
    maker: Maker,
    by_key: bool,
    /// Whether a record without a value has a key to delete by.
    reads_key: bool,
}

pub(super) fn translate(settings: &mut Settings, draft: &mut Draft, maker: Maker, chain: Chain) {
    let mode = settings.word("insert.mode", &["insert", "multi", "upsert", "update"]);
    let mode = mode.filter(|mode| *mode != "multi").unwrap_or("insert");
    let (line, by_key) = (draft.rows.set("mode", mode), mode != "insert");
    // Debezium's sink opens change events by itself. Inserted by that format, their deletes would become rows.
    let may_be_whole = maker == Maker::Debezium && !chain.is_flat;
    if may_be_whole && !by_key {
        settings.remark(
            "insert.mode",
            format!(
                "{line}, for flat records. If the topic has full change events, add the transform \
             ExtractNewRecordState and import again"
            ),
        );
    }
    settings.take("insert.mode", line);
    let has_events = chain.unwraps || (may_be_whole && by_key);
    let mut rows = Rows { settings, draft, chain, maker, by_key, reads_key: false };
    rows.format(has_events);
    rows.fields();
    rows.flatten();
    rows.key();
    rows.deletes(has_events);
    rows.converters();
    rows.zone();
    rows.evolution();
    rows.columns();
}

impl Rows<'_> {
    fn format(&mut self, has_events: bool) {
        let truncates = self.settings.flag("truncate.enabled") == Some(true);
        if has_events {
            self.draft.rows.set("format", "debezium");
            self.draft.skips_deletes = !self.by_key;
            // The transform drops these events before the sink sees them.
            let word = if truncates && !self.chain.unwraps { "apply" } else { "skip" };
            self.settings.take("truncate.enabled", self.draft.rows.set("truncate", word));
        }
        self.settings.replace("truncate.enabled", "ignored, because flat records have no truncate events");
        if let Some(rows) = &self.chain.rows {
            self.draft.rows.set("rows", rows.as_str());
        }
    }

    /// The name that this maker has for a setting. Another maker's has no effect in Connect, and must have none here.
    fn named(&self, debezium: &'static str, others: &'static str) -> &'static str {
        if self.maker == Maker::Debezium { debezium } else { others }
    }

    fn fields(&mut self) {
        let (include, exclude) = (self.named("field.include.list", "fields.whitelist"), "field.exclude.list");
        for key in [include, exclude] {
            if self.settings.get(key).is_some_and(|list| list.contains(':')) {
                self.settings.refuse(
                    key,
                    "per-topic field lists are not supported; list the fields in each topic's table \
                     mapping after the import",
                );
            }
        }
        if self.maker == Maker::Debezium {
            self.chain.exclude(&self.settings.list(exclude));
            self.settings.replace(exclude, EXCLUDED);
        }
        if self.settings.has(include) {
            let key = self.settings.list(self.named("primary.key.fields", "pk.fields"));
            self.chain.include(&[self.settings.list(include), key].concat());
            self.settings.take(include, "columns, with by_name = false");
        }
    }

    fn flatten(&mut self) {
        let Some(delimiter) = &self.chain.flatten else { return };
        // A name in such a list may stand for an object, or for a field within one.
        if self.chain.is_closed || !self.chain.gone.is_empty() {
            self.settings.refuse(
                "transforms",
                "Flatten is not supported when fields are listed or renamed; map them in columns after \
                 the import",
            );
        }
        self.draft.rows.set("flatten", delimiter.as_str());
    }

    fn key(&mut self) {
        let (mode_key, fields_key) =
            (self.named("primary.key.mode", "pk.mode"), self.named("primary.key.fields", "pk.fields"));
        let mut fields = self.settings.list(fields_key);
        let from = match self
            .settings
            .word(mode_key, &["none", "kafka", "record_key", "record_value", "record_header"])
        {
            Some("kafka") => self.coordinates(&mut fields),
            Some("record_key") => self.record_key(&mut fields),
            Some("record_value") => Ok(self.value_key()),
            Some("record_header") if fields.is_empty() => Err(format!("name the headers in {fields_key}")),
            Some("record_header") => {
                fields.iter().for_each(|field| self.chain.add(field, "from", format!("header.{field}")));
                Ok("columns from headers")
            }
            _ if self.by_key => Err("upsert and update need a key".to_owned()),
            _ => Ok("no key is needed"),
        };
        if self.by_key && !fields.is_empty() {
            self.settings.take(fields_key, self.draft.rows.set("key", fields));
        }
        self.settings.take(fields_key, format!("see {mode_key}"));
        match from {
            Ok(says) => self.settings.take(mode_key, says),
            Err(why) => self.settings.refuse(mode_key, why),
        }
    }

    fn value_key(&mut self) -> &'static str {
        if self.by_key {
            self.draft.rows.set("key_from", "value");
        }
        "the key columns come from the value"
    }

    fn coordinates(&mut self, fields: &mut Vec<String>) -> Result<&'static str, String> {
        if fields.is_empty() || self.maker == Maker::Debezium {
            *fields = COORDINATES.map(|place| format!("__connect_{place}")).into();
        }
        if fields.len() != COORDINATES.len() {
            return Err("kafka needs three key fields, or none".to_owned());
        }
        fields.iter().zip(COORDINATES).for_each(|(field, place)| self.chain.add(field, "from", place));
        if self.chain.routers.is_empty() {
            Ok("columns from topic, partition and offset")
        } else {
            Err(ROUTED.to_owned())
        }
    }

    fn record_key(&mut self, fields: &mut Vec<String>) -> Result<&'static str, String> {
        if self.chain.key_field.as_ref().is_some_and(|field| *fields != [field.as_str()]) {
            return Err(
                "after ExtractField$Key, the key column must have the same name as the extracted field"
                    .to_owned(),
            );
        }
        if !self.chain.value_key.is_empty() {
            if fields.is_empty() {
                fields.clone_from(&self.chain.value_key);
            }
            return Ok(self.value_key());
        }
        self.reads_key = true;
        let converter = self.settings.get("key.converter").unwrap_or_default();
        if fields.is_empty() && (is_number(&converter) || !self.by_key) {
            return Err("list the key columns in pk.fields or primary.key.fields".to_owned());
        }
        for field in fields.iter().filter(|_| is_number(&converter) || !self.by_key) {
            if is_number(&converter) {
                self.chain.add(field, "from", "key");
                self.chain
                    .columns
                    .entry(field.clone())
                    .or_default()
                    .insert("as".to_owned(), "big-endian".into());
            } else {
                // The value's field is named so that it counts as known.
                let bare = (fields.len() == 1).then(|| "key".to_owned());
                let places = [path("key", field)].into_iter().chain(bare).chain([self.chain.place(field)]);
                self.chain.add(field, "from", places.collect::<Vec<_>>());
            }
        }
        Ok("the key columns come from the record's key")
    }

    fn deletes(&mut self, has_events: bool) {
        const KEY: &str = "delete.enabled";
        // A delete event that reaches the sink deletes its row even if the tombstone after it is dropped.
        let are_dropped = self.chain.drops_deletes || (self.chain.drops_tombstones && !has_events);
        let deletes = self.settings.flag(KEY) == Some(true) && !are_dropped;
        if deletes && !(self.by_key && self.reads_key) {
            self.settings.refuse(KEY, "deletes need insert.mode upsert or update, and the record's own key");
        }
        self.settings.take(KEY, self.draft.rows.set("delete", if deletes { "tombstone" } else { "none" }));
    }

    fn converters(&mut self) {
        for key in ["key.converter", "value.converter"] {
            let is_key = key == "key.converter";
            match self.settings.get(key).as_deref() {
                _ if is_key && !self.reads_key => self.settings.replace(key, "ignored, because the key is not read"),
                None => self.settings.remark(
                    key,
                    "set in the worker's properties, which were not given (see --worker); Avro and \
                     Protobuf need [schema_registry]",
                ),
                Some(JSON) => self.settings.replace(
                    key,
                    "JSON is detected automatically, with or without a schema; null is not replaced by \
                     the field's default",
                ),
                Some(class) if is_key && (is_number(class) || class.ends_with(".StringConverter")) => {
                    self.settings.take(key, "the key is a single value")
                }
Some(class) if class.ends_with(".StringConverter") => self.text(key),
Some(class) if registry::is_converter(class) => registry::translate(self.settings, self.draft, key),
Some(class) => self.settings.refuse(key, format!("{class}: this converter is not supported. The supported converters are JsonConverter, \
     StringConverter, and Confluent's converters for Avro, Protobuf and JSON Schema")),
}
            self.settings.replace_all(key, &format!("see {key}"));
        }
    }

    fn text(&mut self, key: &str) {
        const COLUMN: &str = "string.output.value.column.name";
        if self.maker != Maker::Confluent || self.chain.is_flat {
            return self.settings.refuse(
                key,
                "string values can be imported only from Confluent's sink, and only without value \
                 transforms",
            );
        }
        let Some(column) = self.settings.get(COLUMN) else {
            return self.settings.refuse(COLUMN, "is missing; set it to the column that stores the strings");
        };
        self.chain.add(&column, "from", "value");
        self.settings.take(COLUMN, "the column of the whole value");
        self.settings.take(key, self.draft.rows.set("format", "text"));
    }

    fn zone(&mut self) {
        let key = self.named(self.settings.either("use.time.zone", "database.time_zone"), "db.timezone");
        if self.settings.get(key).is_some_and(|zone| !["UTC", "Etc/UTC", "GMT"].contains(&zone.as_str())) {
            self.settings.refuse(
                key,
                "the connector converts times to this zone, but oncesink uses zone only to interpret \
                 times that have no offset, so new rows could be hours off. Import without this \
                 setting, and compare the output of oncesink preview with existing rows",
            );
        }
        self.settings.take(key, self.draft.rows.set("zone", "UTC"));
    }

    fn evolution(&mut self) {
        let (create, evolve) =
            (self.named("schema.evolution", "auto.create"), self.named("schema.evolution", "auto.evolve"));
        let [creates, adds] = match self.maker {
            Maker::Debezium => {
                [self.settings.word(create, &["none", "validate-only", "basic"]) == Some("basic"); 2]
            }
            _ => [create, evolve].map(|key| self.settings.flag(key) == Some(true)),
        };
        let is_text =
            self.settings.get("value.converter").is_some_and(|class| class.ends_with(".StringConverter"));
        if adds && self.chain.is_closed && !self.chain.excludes {
            self.settings.replace(
                evolve,
                "add columns yourself: with a list of fields, no column is added to an existing table",
            );
        }
        let mut lines = Vec::new();
        if !self.chain.excludes && !is_text {
            lines.extend(creates.then(|| self.draft.rows.set("create", true)));
            lines.extend(
                (adds && !self.chain.is_closed).then(|| self.draft.rows.set("unknown_fields", "add")),
            );
        }
        for key in [creates.then_some(create), adds.then_some(evolve)].into_iter().flatten() {
            if is_text {
                self.settings.replace(key, "create and alter tables yourself: strings have no schema");
            } else if lines.is_empty() {
                self.settings.replace(
                    key,
                    "create and alter tables yourself: otherwise, excluded fields would get columns too",
                );
            } else {
                self.settings.take(key, lines.join(", "));
            }
        }
        for key in ["auto.create", "auto.evolve", "schema.evolution"] {
            self.settings.take(key, "no effect");
        }
    }

    fn columns(self) {
        let lines = &mut self.draft.rows;
        if self.chain.is_closed {
            lines.set("by_name", false);
        }
        if self.chain.is_closed || self.chain.excludes {
            lines.set("unknown_fields", "ignore");
        }
        for (name, mut column) in self.chain.columns {
            // Names the column without a place, which would keep a key column from the record's key.
            if column.is_empty() {
                column.insert("optional".to_owned(), false.into());
            }
            let only_place = column.get("from").filter(|_| column.len() == 1).cloned();
            lines.set(&format!("columns.{}", draft::key(&name)), only_place.unwrap_or_else(|| column.into()));
        }
    }
}

fn is_number(converter: &str) -> bool {
    [".LongConverter", ".IntegerConverter", ".ShortConverter"].iter().any(|end| converter.ends_with(end))
}
