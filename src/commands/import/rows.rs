//! Converts the settings that determine how a record becomes a row: converters, mode, key, deletes and
//! columns.

use super::ConnectorVendor;
use super::converters::{self, is_number, is_string};
use super::draft::{self, ConfigDraft};
use super::expressions::name_parameter;
use super::settings::ConnectorSettings;
use super::times;
use super::transforms::{DeleteEventHandling, ROUTED, SOFT, TransformChain, path};

const COORDINATES: [&str; 3] = ["topic", "partition", "offset"];

/// Converts a connector's row settings into the options of a table mapping.
struct RowSettingsTranslator<'i> {
    settings: &'i mut ConnectorSettings,
    draft: &'i mut ConfigDraft,
    chain: TransformChain,
    vendor: ConnectorVendor,
    by_key: bool,
    /// Whether a record without a value has a key to delete by.
    reads_key: bool,
}

pub(super) fn translate(
    settings: &mut ConnectorSettings,
    draft: &mut ConfigDraft,
    vendor: ConnectorVendor,
    chain: TransformChain,
) {
    let mode = settings.one_of("insert.mode", &["insert", "multi", "upsert", "update"]);
    let mode = mode.filter(|mode| *mode != "multi").unwrap_or("insert");
    let (line, by_key) = (draft.rows.set("mode", mode), mode != "insert");
    settings.take("insert.mode", line);

    // Debezium's sink unwraps change events without a transform.
    let has_events = chain.unwraps || (vendor == ConnectorVendor::Debezium && !chain.is_flat);
    let mut rows = RowSettingsTranslator { settings, draft, chain, vendor, by_key, reads_key: false };
    rows.fields();
    rows.format(has_events);
    rows.flatten();
    rows.key();
    rows.deletes(has_events);
    rows.converters();

    times::translate_zone(rows.settings, rows.draft, vendor);
    if vendor == ConnectorVendor::Confluent {
        times::translate_epoch_fields(rows.settings, &mut rows.chain);
    }

    rows.evolution();
    rows.columns();
}

impl RowSettingsTranslator<'_> {
    fn format(&mut self, has_events: bool) {
        let is_debezium = self.vendor == ConnectorVendor::Debezium;
        let truncates = is_debezium && self.settings.flag("truncate.enabled") == Some(true);
        if has_events {
            self.draft.rows.set("format", "debezium");
            // No sink gives `__deleted` or `__op` a meaning in a record that was flattened by its source.
            self.draft.rows.set("flattened", "row");
            // The transform drops these events before the sink sees them.
            let word = if truncates && !self.chain.unwraps { "apply" } else { "skip" };
            let line = self.draft.rows.set("truncate", word);
            if is_debezium {
                self.settings.take("truncate.enabled", line);
            }
        } else if is_debezium {
            self.settings
                .replace("truncate.enabled", "ignored, because flat records have no truncate events");
        }
        if let Some(rows) = &self.chain.rows {
            self.draft.rows.set("rows", rows.as_str());
        }
    }

    /// Returns the name that this vendor uses for a setting. Connect ignores another vendor's name, so the
    /// import must ignore it too.
    fn named(&self, debezium: &'static str, others: &'static str) -> &'static str {
        if self.vendor == ConnectorVendor::Debezium { debezium } else { others }
    }

    fn fields(&mut self) {
        let (include, exclude) = (self.named("field.include.list", "fields.whitelist"), "field.exclude.list");
        let is_debezium = self.vendor == ConnectorVendor::Debezium;
        for key in [include, exclude].into_iter().filter(|_| is_debezium) {
            if self.settings.get(key).is_some_and(|list| list.contains(':')) {
                self.settings.refuse(
                    key,
                    "per-topic field lists are not supported; list the fields in each topic's table \
                     mapping after the import",
                );
            }
        }
        if is_debezium && self.settings.has(exclude) {
            self.chain.exclude(&self.settings.list(exclude));
            self.settings.take(exclude, "exclude");
            return self.settings.replace(include, format!("ignored, because {exclude} takes precedence"));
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
        if self.chain.is_allow_list || !self.chain.removed_fields.is_empty() {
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
            .one_of(mode_key, &["none", "kafka", "record_key", "record_value", "record_header"])
        {
            Some("kafka") => self.coordinates(&mut fields),
            Some("record_key") => self.record_key(&mut fields),
            Some("record_value") => Ok(self.value_key()),
            Some("record_header") if fields.is_empty() => Err(format!("name the headers in {fields_key}")),
            Some("record_header") if self.chain.changes_headers || self.converts_headers() => {
                Err("the headers are changed by a transform or by header.converter".to_owned())
            }
            Some("record_header") => {
                self.chain.removed_fields.extend(fields.iter().cloned());
                fields.iter().for_each(|field| self.chain.add(field, "from", format!("header.{field}")));
                Ok("columns from headers")
            }
            _ if self.by_key => Err("upsert and update need a key".to_owned()),
            _ => Ok("no key is needed"),
        };

        if let Some(field) = self.chain.computed_fields().find(|field| self.by_key && fields.contains(field))
        {
            self.settings.refuse(fields_key, format!("the key column {field} cannot be masked or cast"));
        } else if self.by_key && !fields.is_empty() {
            self.settings.take(fields_key, self.draft.rows.set("key", fields));
        }

        self.settings.take(fields_key, format!("see {mode_key}"));
        match from {
            Ok(says) => self.settings.take(mode_key, says),
            Err(why) => self.settings.refuse(mode_key, why),
        }
    }

    fn converts_headers(&self) -> bool {
        let class = self.settings.get("header.converter");
        class.is_some_and(|class| !is_string(&class) && !class.ends_with(".SimpleHeaderConverter"))
    }

    fn value_key(&mut self) -> &'static str {
        if self.by_key {
            self.draft.rows.set("key_from", "value");
        }
        "the key columns come from the value"
    }

    fn coordinates(&mut self, fields: &mut Vec<String>) -> Result<&'static str, String> {
        if fields.is_empty() || self.vendor == ConnectorVendor::Debezium {
            *fields = COORDINATES.map(|place| format!("__connect_{place}")).into();
        }
        if fields.len() != COORDINATES.len() {
            return Err("kafka needs three key fields, or none".to_owned());
        }
        fields.iter().zip(COORDINATES).for_each(|(field, place)| self.chain.add(field, "from", place));
        if self.chain.renames_topic() {
            Err(ROUTED.to_owned())
        } else {
            Ok("columns from topic, partition and offset")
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
        let wrapper = self.chain.key_wrapper.clone();
        let is_single = is_number(&converter) || is_string(&converter) || wrapper.is_some();
        if fields.is_empty() {
            fields.extend(wrapper);
        }

        if is_single && fields.len() != 1 {
            return Err(
                "the key is a single value, so pk.fields or primary.key.fields must name exactly one \
                        column"
                    .to_owned(),
            );
        }
        if fields.is_empty() && !self.by_key {
            return Err("list the key columns in pk.fields or primary.key.fields".to_owned());
        }

        for field in fields.iter().filter(|_| is_single || !self.by_key) {
            if is_single {
                // The path `key` takes the text as it is, even if it looks like JSON.
                self.chain.add(field, "from", "key");
                let column = self.chain.columns.entry(field.clone()).or_default();
                column.extend(is_number(&converter).then(|| ("as".to_owned(), "big-endian".into())));
            } else {
                let bare = (fields.len() == 1).then(|| "key".to_owned());
                self.chain.add(field, "from", Vec::from_iter([path("key", field)].into_iter().chain(bare)));
            }
            // The connector ignores a field of the value that has the name of a key column.
            self.chain.removed_fields.insert(field.clone());
        }
        Ok("the key columns come from the record's key")
    }

    fn deletes(&mut self, has_events: bool) {
        const KEY: &str = "delete.enabled";
        let enabled = self.settings.flag(KEY) == Some(true);
        let events = self.chain.delete_events;
        let by_event = enabled && has_events && events == DeleteEventHandling::Applied;
        let by_tombstone = enabled && !self.chain.drops_tombstones;
        if (by_event || by_tombstone) && !(self.by_key && self.reads_key) {
            self.settings.refuse(KEY, "deletes need insert.mode upsert or update, and the record's own key");
        }
        let is_in_row = |field: &String| field.starts_with("value") && !field.starts_with("value.source.");
        if (by_event || by_tombstone) && self.chain.topic_field.as_ref().is_some_and(is_in_row) {
            let why = "ExtractTopic reads a field of the value, which a delete may lack. Let it read the key or \
                       a header, or set this option to false, which leaves deleted rows in the table";
            self.settings.refuse(KEY, why);
        }

        let mark = self.chain.columns.iter().find(|(_, column)| column.contains_key(SOFT));
        let mark = mark.map(|(name, _)| name.clone());
        self.chain.columns.retain(|name, _| Some(name) != mark.as_ref());

        let mut delete = if by_event || by_tombstone { "tombstone" } else { "none" }.to_owned();
        let delete_events = match (events, mark) {
            // The tombstone after the event removes the marked row at once.
            (DeleteEventHandling::Rewritten, mark) if by_tombstone => {
                mark.iter().for_each(|name| self.chain.add(name, "constant", "false"));
                None
            }
            (DeleteEventHandling::Rewritten, Some(mark)) if self.by_key => {
                delete = format!("soft:{mark}");
                Some("write")
            }
            (DeleteEventHandling::Rewritten, mark) => {
                self.draft.deleted_column = mark;
                self.by_key.then_some("write")
            }
            _ if by_event && !by_tombstone => Some("apply-only"),
            _ => (has_events && !self.by_key).then_some("skip"),
        };

        self.settings.take(KEY, self.draft.rows.set("delete", delete));
        // `ExtractField$Value` turns a record whose field is null into a tombstone.
        if self.chain.rows.is_some() && self.by_key {
            self.draft.rows.set("null_rows", if by_tombstone { "delete" } else { "keep" });
        }
        if let Some(word) = delete_events {
            self.draft.rows.set("delete_events", word);
        }
    }

    fn converters(&mut self) {
        if self.reads_key {
            converters::translate(self.settings, self.draft, "key.converter");
        } else {
            self.settings.replace_all("key.converter", "ignored, because the key is not read");
        }
        if self.has_text_values() {
            self.text("value.converter");
        }
        converters::translate(self.settings, self.draft, "value.converter");
    }

    fn has_text_values(&self) -> bool {
        self.settings.get("value.converter").is_some_and(|class| is_string(&class))
    }

    fn text(&mut self, key: &str) {
        const COLUMN: &str = "string.output.value.column.name";
        if self.vendor != ConnectorVendor::Confluent || self.chain.is_flat {
            return self.settings.refuse(
                key,
                "string values can be imported only from Confluent's sink, and only without value \
                 transforms",
            );
        }
        let column = self.settings.get(COLUMN).unwrap_or_else(|| "record_value".to_owned());
        self.chain.add(&column, "from", "value");
        self.settings.take(COLUMN, "the column of the whole value");
        self.settings.take(key, self.draft.rows.set("format", "text"));
    }

    fn evolution(&mut self) {
        let (create, evolve) =
            (self.named("schema.evolution", "auto.create"), self.named("schema.evolution", "auto.evolve"));
        let [creates, adds] = match self.vendor {
            ConnectorVendor::Debezium => {
                [self.settings.one_of(create, &["none", "validate-only", "basic"]) == Some("basic"); 2]
            }
            _ => [create, evolve].map(|key| self.settings.flag(key) == Some(true)),
        };

        let obstacle = if self.has_text_values() {
            Some("strings have no schema")
        } else {
            self.chain.computed_fields().next().map(|_| "no schema gives the type of an expression")
        };
        if let Some(why) = obstacle {
            for key in [creates.then_some(create), adds.then_some(evolve)].into_iter().flatten() {
                self.settings.replace(key, format!("create and alter tables yourself: {why}"));
            }
        } else {
            let mut lines = Vec::from_iter(creates.then(|| self.draft.rows.set("create", true)));
            if adds && self.chain.is_allow_list {
                let says =
                    "add columns yourself: with a list of fields, no column is added to an existing table";
                self.settings.replace(evolve, says);
            } else if adds {
                lines.push(self.draft.rows.set("unknown_fields", "add"));
            }
            for key in [creates.then_some(create), adds.then_some(evolve)].into_iter().flatten() {
                self.settings.take(key, lines.join(", "));
            }
        }

        for key in [create, evolve] {
            self.settings.take(key, "tables are not created or altered");
        }
    }

    fn columns(self) {
        if self.chain.is_allow_list {
            self.draft.rows.set("by_name", false);
            self.draft.rows.set("unknown_fields", "ignore");
        } else if !self.has_text_values() {
            // `ExtractField$Value` drops everything around its field.
            let around = self.chain.rows.as_ref().map(|_| "value.*".to_owned());
            let removed = self.chain.removed_fields.iter().map(|field| path("row", field));
            let excluded = Vec::from_iter(removed.chain(around));
            if !excluded.is_empty() {
                self.draft.rows.set("exclude", excluded);
            }
        }
        for (name, mut column) in self.chain.columns {
            if let Err(why) = name_parameter(&name, &mut column) {
                self.settings.refuse("transforms", why);
            }
            // List the column without a path, which would keep a key column from being read from the key.
            if column.is_empty() {
                column.insert("optional".to_owned(), false.into());
            }
            let only_place = column.get("from").filter(|_| column.len() == 1).cloned();
            let value = only_place.unwrap_or_else(|| column.into());
            self.draft.rows.set(&format!("columns.{}", draft::key(&name)), value);
        }
    }
}
