//! Applies the connector's transforms one by one, to find out where each column's value comes from.

use std::collections::{BTreeMap, BTreeSet};

use oncesink::internal::RegexRouter;
use toml::Table;

use super::converters::NULL_DEFAULT;
use super::extract_topic::{self, RENAMED_AGAIN};
use super::settings::ConnectorSettings;
use super::unwrap::{CLASS as UNWRAP, OLD_CLASS as OLD_UNWRAP};
use super::values::replaces_nulls;

const APACHE: &str = "org.apache.kafka.connect.transforms.";
const IS_TOMBSTONE: &str = "org.apache.kafka.connect.transforms.predicates.RecordIsTombstone";
/// Marks the entry of `TransformChain::columns` that holds `__deleted`, under whatever name that field has by
/// then.
pub(super) const SOFT: &str = "soft";

/// What a connector's transforms do to a Debezium delete event.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum DeleteEventHandling {
    /// The event reaches the sink as a delete.
    #[default]
    Applied,
    Dropped,
    /// The event becomes the deleted row, with `__deleted` set to true.
    Rewritten,
}

/// The combined effect of a connector's transforms on its records.
#[derive(Default)]
pub(super) struct TransformChain {
    /// The kind of the target, which determines the dialect of expressions.
    pub(super) database: &'static str,
    pub(super) routers: Vec<RegexRouter>,
    /// The field path from which `ExtractTopic` takes the new name of the topic.
    pub(super) topic_field: Option<String>,
    /// Whether the records are full change events that a transform unwraps.
    pub(super) unwraps: bool,
    pub(super) delete_events: DeleteEventHandling,
    /// Whether the topic's tombstones are dropped before they reach the sink.
    pub(super) drops_tombstones: bool,
    /// Whether a transform has referred to fields of the value, which means that the value is a flat row by
    /// then.
    pub(super) is_flat: bool,
    /// The path of the row within the record's value.
    pub(super) rows: Option<String>,
    /// `from`, `as` and `constant` of the columns that are not simply the field of their name.
    pub(super) columns: BTreeMap<String, Table>,
    /// The fields that were dropped or renamed.
    pub(super) removed_fields: BTreeSet<String>,
    /// Whether only the fields in `columns` are written.
    pub(super) is_allow_list: bool,
    pub(super) changes_headers: bool,
    /// Whether a transform replaces null with the default value of its field.
    pub(super) replaces_nulls: bool,
    /// The delimiter that joins the names of nested fields.
    pub(super) flatten: Option<String>,
    /// The fields of the value from which `ValueToKey` builds the key.
    pub(super) value_key: Vec<String>,
    /// The field that `ExtractField$Key` extracts from the record's key.
    pub(super) key_field: Option<String>,
    /// The key is wrapped in a structure whose only field has this name.
    pub(super) key_wrapper: Option<String>,
}

/// The settings of one transform. Any setting that is never read is refused at the end of the import.
pub(super) struct TransformOptions<'s> {
    pub(super) settings: &'s mut ConnectorSettings,
    pub(super) prefix: String,
}

impl TransformOptions<'_> {
    fn key(&mut self, name: &str) -> String {
        let key = format!("{}{name}", self.prefix);
        self.settings.take(&key, format!("see {}type", self.prefix));
        key
    }

    pub(super) fn get(&mut self, name: &str) -> Option<String> {
        let key = self.key(name);
        self.settings.get(&key)
    }

    pub(super) fn required(&mut self, name: &str) -> Result<String, String> {
        self.get(name).ok_or_else(|| format!("its setting {name} is missing"))
    }

    pub(super) fn list(&mut self, name: &str) -> Vec<String> {
        let key = self.key(name);
        self.settings.list(&key)
    }

    pub(super) fn one_of(&mut self, name: &str, words: &[&'static str]) -> Option<&'static str> {
        let key = self.key(name);
        self.settings.one_of(&key, words)
    }
}

/// The options that replace a transform, or the reason why it cannot be imported.
pub(super) type TransformEquivalent = Result<&'static str, String>;

pub(super) fn read(settings: &mut ConnectorSettings, database: &'static str) -> TransformChain {
    let mut chain = TransformChain { database, ..TransformChain::default() };
    let prefixes: Vec<String> =
        settings.list("transforms").iter().map(|name| format!("transforms.{name}.")).collect();

    for prefix in &prefixes {
        let key = format!("{prefix}type");
        let class = settings.get(&key).unwrap_or_else(|| "a transform without a type".to_owned());
        match chain.follow(&class, &mut TransformOptions { settings, prefix: prefix.clone() }) {
            Ok(equivalent) => {
                settings.replace(&key, equivalent);
                let is_enabled = replaces_nulls(settings, &format!("{prefix}{NULL_DEFAULT}"));
                // A transform applies the defaults when it copies the fields of a row.
                chain.replaces_nulls |= match class.strip_prefix(APACHE).unwrap_or(&class) {
                    "Flatten$Value" => true,
                    "ExtractField$Value" => false,
                    UNWRAP | OLD_UNWRAP => {
                        is_enabled && chain.delete_events == DeleteEventHandling::Rewritten
                    }
                    name => is_enabled && name.ends_with("$Value"),
                };
            }
            Err(why) => {
                settings.refuse(&key, format!("{class}: {why}"));
                settings.replace_all(prefix, "see its type");
            }
        }
    }

    settings.take("transforms", "see the type of each transform");
    for key in settings.unhandled("transforms.") {
        if !prefixes.iter().any(|prefix| key.starts_with(prefix)) {
            settings.replace(&key, "ignored, because this transform is not listed in transforms");
        }
    }
    chain
}

impl TransformChain {
    fn follow(&mut self, class: &str, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        let name = class.strip_prefix(APACHE).unwrap_or(class);
        if let Some(predicate) = options.get("predicate") {
            let key = format!("predicates.{predicate}.type");
            if name == "Filter" && options.settings.get(&key).as_deref() == Some(IS_TOMBSTONE) {
                options.settings.take(&key, format!("see {}type", options.prefix));
                return self.filter_tombstones(options);
            }
            return Err("predicates are not supported, except RecordIsTombstone on a Filter. To filter \
                 records, add a table mapping with when and mode = \"skip\""
                .to_owned());
        }

        if [extract_topic::CONFLUENT, extract_topic::AIVEN].iter().any(|prefix| class.starts_with(prefix)) {
            return self.extract_topic(class, options);
        }

        if name.ends_with("$Value") && !self.value_key.is_empty() {
            return Err(
                "this transform is not supported after ValueToKey; move it before ValueToKey".to_owned()
            );
        }
        if name.ends_with("$Value") && self.flatten.is_some() {
            return Err(
                "this transform is not supported after Flatten; map nested fields in columns after the \
                 import"
                    .to_owned(),
            );
        }

        let equivalent = match name {
            // These transforms leave the value alone, so they return before `is_flat` is set.
            "RegexRouter" => return self.route(options),
            "InsertHeader" | "DropHeaders" => {
                for name in ["header", "headers", "value.literal"] {
                    options.key(name);
                }
                self.changes_headers = true;
                return Ok("ignored, because headers are not written");
            }
            "HoistField$Key" if self.has_original_key() => {
                self.key_wrapper = Some(options.required("field")?);
                return Ok("the key column");
            }
            "ExtractField$Key" if self.key_field.is_none() && self.key_wrapper.is_none() => {
                options.one_of("field.syntax.version", &["V1"]);
                self.key_field = Some(options.required("field")?);
                return Ok("the key's field of that name");
            }

            // These transforms read or change the value.
            UNWRAP | OLD_UNWRAP | "ExtractField$Value" if self.is_flat => {
                Err("this transform is supported only as the first transform of the value".to_owned())
            }
            UNWRAP | OLD_UNWRAP => self.unwrap(name, options),
            "ExtractField$Value" => self.extract(options),
            "ReplaceField$Value" => self.replace_fields(options),
            "InsertField$Value" => self.insert_fields(options),
            "TimestampConverter$Value" => self.convert_time(options),
            "ValueToKey" => {
                self.value_key = options.list("fields");
                self.key_field = None;
                self.key_wrapper = None;
                Ok("key_from = \"value\"")
            }
            "Flatten$Value" => {
                self.flatten = Some(options.get("delimiter").unwrap_or_else(|| ".".to_owned()));
                Ok("flatten")
            }
            "Cast$Value" => self.cast(options),
            "MaskField$Value" => self.mask(options),

            _ => Err("this transform is not supported. You may be able to replace it with the options \
                 columns, when or sql, or with a custom connector"
                .to_owned()),
        };
        self.is_flat = true;
        equivalent
    }

    fn filter_tombstones(&mut self, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        if options.one_of("negate", &["true", "false"]) == Some("true") {
            return Err("a filter that keeps only tombstones is not supported".to_owned());
        }
        if self.rows.is_some() {
            return Err("this transform is not supported after ExtractField$Value, where it also drops \
                        records in which that field is null"
                .to_owned());
        }
        self.drops_tombstones = true;
        // After unwrapping, delete events are tombstones too.
        if self.unwraps && self.delete_events == DeleteEventHandling::Applied {
            self.delete_events = DeleteEventHandling::Dropped;
        }
        Ok("tombstones are skipped; see delete and delete_events")
    }

    fn route(&mut self, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        if self.topic_field.is_some() {
            return Err(RENAMED_AGAIN.to_owned());
        }
        self.routers.push(RegexRouter::new(&options.required("regex")?, &options.required("replacement")?)?);
        Ok("the names in table")
    }

    fn extract(&mut self, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        options.one_of("field.syntax.version", &["V1"]);
        let field = options.required("field")?;
        if field == "after" {
            return Err(format!("deletes would be lost. For change events, use {UNWRAP} instead"));
        }
        self.rows = Some(path("value", &field));
        Ok("rows")
    }

    fn replace_fields(&mut self, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        let excluded = [options.list("exclude"), options.list("blacklist")].concat();
        self.exclude(&excluded);
        self.include(&[options.list("include"), options.list("whitelist")].concat());
        // Apply all renames at once, so that two fields can swap their names.
        let mut renamed = Vec::new();
        for pair in options.list("renames") {
            let (old, new) = pair.split_once(':').ok_or("renames must be a list of old:new")?;
            if self.has(old) {
                let mut column = self.columns.remove(old).unwrap_or_default();
                if !column.contains_key("constant") && !column.contains_key(SOFT) {
                    column.entry("from").or_insert_with(|| path("row", old).into());
                }
                self.removed_fields.insert(old.to_owned());
                renamed.push((new.to_owned(), column));
            }
        }
        self.columns.extend(renamed);
        Ok("columns and exclude")
    }

    fn insert_fields(&mut self, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        for place in ["topic", "partition", "offset", "timestamp", "static"] {
            let Some(name) = options.get(&format!("{place}.field")) else { continue };
            let name = name.trim_end_matches(['!', '?']);
            match place {
                "static" => self.add(name, "constant", options.required("static.value")?),
                "topic" if self.renames_topic() => return Err(ROUTED.to_owned()),
                _ => self.add(name, "from", place.to_owned()),
            }
        }
        Ok("columns")
    }

    pub(super) fn renames_topic(&self) -> bool {
        !self.routers.is_empty() || self.topic_field.is_some()
    }

    fn has_original_key(&self) -> bool {
        self.value_key.is_empty() && self.key_field.is_none() && self.key_wrapper.is_none()
    }

    /// Returns whether a field with this name can still exist after the transforms so far.
    pub(super) fn has(&self, field: &str) -> bool {
        self.columns.contains_key(field) || !(self.is_allow_list || self.removed_fields.contains(field))
    }

    pub(super) fn add(&mut self, column: &str, key: &str, value: impl Into<toml::Value>) {
        self.columns.insert(column.to_owned(), Table::from_iter([(key.to_owned(), value.into())]));
    }

    /// Keeps only these fields. An empty list keeps all fields.
    pub(super) fn include(&mut self, fields: &[String]) {
        if !fields.is_empty() {
            let kept = fields.iter().filter(|field| self.has(field));
            self.columns = kept
                .map(|field| (field.clone(), self.columns.get(field).cloned().unwrap_or_default()))
                .collect();
            self.is_allow_list = true;
        }
    }

    pub(super) fn exclude(&mut self, fields: &[String]) {
        self.columns.retain(|name, _| !fields.contains(name));
        self.removed_fields.extend(fields.iter().cloned());
    }
}

pub(super) const ROUTED: &str =
    "a column can store only the original topic name, not the name that a transform produces";

pub(super) fn path(within: &str, field: &str) -> String {
    if field.contains(['.', '[']) { format!("{within}.\"{field}\"") } else { format!("{within}.{field}") }
}
