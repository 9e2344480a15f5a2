//! The chain of transforms, followed one by one to where each field comes from in the end.

use std::collections::{BTreeMap, BTreeSet};

use regex::Regex;
use toml::Table;

use super::settings::Settings;

const APACHE: &str = "org.apache.kafka.connect.transforms.";
const IS_TOMBSTONE: &str = "org.apache.kafka.connect.transforms.predicates.RecordIsTombstone";
const UNWRAP: &str = "io.debezium.transforms.ExtractNewRecordState";

/// What the transforms come to.
#[derive(Default)]
pub(super) struct Chain {
    /// For whole topics, with their replacements.
    pub(super) routers: Vec<(Regex, String)>,
    /// Records are whole change events.
    pub(super) unwraps: bool,
    pub(super) drops_deletes: bool,
    /// A `Filter` drops the records that have no value.
    pub(super) drops_tombstones: bool,
    /// Fields of the value were named, so it is a flat one by then.
    pub(super) is_flat: bool,
    /// The place of the row in the value.
    pub(super) rows: Option<String>,
    /// `from`, `as` and `constant` of the columns that are not simply the field of their name.
    pub(super) columns: BTreeMap<String, Table>,
    /// Fields that were dropped or renamed.
    pub(super) gone: BTreeSet<String>,
    /// No field but those of `columns` is written.
    pub(super) is_closed: bool,
    pub(super) excludes: bool,
    /// What joins the names of nested fields.
    pub(super) flatten: Option<String>,
    /// The key is made of these fields of the value.
    pub(super) value_key: Vec<String>,
    /// The key is this field of the key.
    pub(super) key_field: Option<String>,
}

/// The settings of one transform. Those that nobody asks for are refused in the end.
struct Options<'s> {
    settings: &'s mut Settings,
    prefix: String,
}

impl Options<'_> {
    fn key(&mut self, name: &str) -> String {
        let key = format!("{}{name}", self.prefix);
        self.settings.take(&key, format!("see {}type", self.prefix));
        key
    }

    fn get(&mut self, name: &str) -> Option<String> {
        let key = self.key(name);
        self.settings.get(&key)
    }

    fn required(&mut self, name: &str) -> Result<String, String> {
        self.get(name).ok_or_else(|| format!("its setting {name} is missing"))
    }

    fn list(&mut self, name: &str) -> Vec<String> {
        let key = self.key(name);
        self.settings.list(&key)
    }

    fn word(&mut self, name: &str, words: &[&'static str]) -> Option<&'static str> {
        let key = self.key(name);
        self.settings.word(&key, words)
    }
}

/// What stands for a transform, or why nothing does.
type Like = Result<&'static str, String>;

pub(super) fn read(settings: &mut Settings) -> Chain {
    let mut chain = Chain::default();
    let prefixes: Vec<String> =
        settings.list("transforms").iter().map(|name| format!("transforms.{name}.")).collect();
    for prefix in &prefixes {
        let key = format!("{prefix}type");
        let class = settings.get(&key).unwrap_or_else(|| "a transform without a type".to_owned());
        match chain.follow(&class, &mut Options { settings, prefix: prefix.clone() }) {
            Ok(like) => settings.replace(&key, like),
            Err(why) => {
                settings.refuse(&key, format!("{class}: {why}"));
                settings.replace_all(prefix, "see its type");
            }
        }
    }
    settings.take("transforms", "see the type of each transform");
    for key in settings.open("transforms.") {
        if !prefixes.iter().any(|prefix| key.starts_with(prefix)) {
            settings.replace(&key, "ignored, because this transform is not listed in transforms");
        }
    }
    chain
}

impl Chain {
    fn follow(&mut self, class: &str, options: &mut Options<'_>) -> Like {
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
        let like = match name {
            "RegexRouter" => return self.route(options),
            "ExtractField$Key" if self.key_field.is_none() => {
                self.key_field = Some(options.required("field")?);
                return Ok("the key's field of that name");
            }
            UNWRAP | "ExtractField$Value" if self.is_flat => {
                Err("this transform is supported only as the first transform of the value".to_owned())
            }
            UNWRAP => self.unwrap(options),
            "ExtractField$Value" => self.extract(options),
            "ReplaceField$Value" => self.replace_fields(options),
            "InsertField$Value" => self.insert_fields(options),
            "TimestampConverter$Value" => self.convert_time(options),
            "ValueToKey" => {
                (self.value_key, self.key_field) = (options.list("fields"), None);
                Ok("key_from = \"value\"")
            }
            "Flatten$Value" => {
                self.flatten = Some(options.get("delimiter").unwrap_or_else(|| ".".to_owned()));
                Ok("flatten")
            }
            "Cast$Value" => {
                Err("this transform is not supported. oncesink converts each field to the type of its \
                 column, and rejects a record whose value does not fit"
                    .to_owned())
            }
            _ => Err("this transform is not supported. You may be able to replace it with the options \
                 columns, when or sql, or with a custom connector"
                .to_owned()),
        };
        self.is_flat = true;
        like
    }

    fn filter_tombstones(&mut self, options: &mut Options<'_>) -> Like {
        if options.word("negate", &["true", "false"]) == Some("true") {
            return Err("a filter that keeps only tombstones is not supported".to_owned());
        }
        if self.rows.is_some() {
            return Err("this transform is not supported after ExtractField$Value, where it also drops \
                        records in which that field is null"
                .to_owned());
        }
        self.drops_tombstones = true;
        // After unwrapping, delete events are tombstones too.
        self.drops_deletes |= self.unwraps;
        Ok("delete = \"none\", unless the sink receives full change events, whose deletes still apply")
    }

    fn route(&mut self, options: &mut Options<'_>) -> Like {
        let regex = Regex::new(&format!("^(?:{})$", options.required("regex")?));
        let regex =
            regex.map_err(|_| "its regex is not valid. Look-around and backreferences are not supported")?;
        // Java ends `$1_x` behind the digit.
        let numbered = |text: String, group| text.replace(&format!("${group}"), &format!("${{{group}}}"));
        let replacement = (0..10).fold(options.required("replacement")?.replace('\\', ""), numbered);
        self.routers.push((regex, replacement));
        Ok("the names in table")
    }

    fn unwrap(&mut self, options: &mut Options<'_>) -> Like {
        if self.drops_tombstones {
            return Err(
                "this transform is not supported after a Filter of tombstones, because the version of \
                        Debezium then decides whether rows are deleted. Remove the Filter to apply deletes, \
                        or move it after this transform to skip them"
                    .to_owned(),
            );
        }
        let mode = options.word(
            "delete.tombstone.handling.mode",
            &["drop", "tombstone", "delete-to-tombstone", "rewrite", "rewrite-with-tombstone"],
        );
        let older = options.word("delete.handling.mode", &["drop", "none", "rewrite"]);
        let drops_tombstones = options.word("drop.tombstones", &["true", "false"]);
        self.unwraps = true;
        self.drops_deletes = match (mode, older, drops_tombstones) {
            (Some("rewrite" | "rewrite-with-tombstone"), ..) | (None, Some("rewrite"), _) => {
                return Err(
                    "rewriting deletes is not supported. Use delete = \"soft:COLUMN\" to mark deleted \
                     rows in a boolean or timestamp column"
                        .to_owned(),
                );
            }
            (Some("drop"), ..) | (None, Some("drop"), None) | (None, Some("drop") | None, Some("true")) => {
                true
            }
            _ => false,
        };
        let is_set =
            options.settings.open(&options.prefix).iter().any(|key| key.ends_with("add.fields.prefix"));
        let prefix =
            options.get("add.fields.prefix").unwrap_or_else(|| if is_set { "" } else { "__" }.to_owned());
        for field in options.list("add.fields") {
            let (field, name) = field.split_once(':').unwrap_or((&field, &field));
            let within = match field {
                "op" | "ts_ms" | "ts_us" | "ts_ns" => "",
                "id" | "total_order" | "data_collection_order" => "transaction.",
                _ if field.contains('.') => "",
                _ => "source.",
            };
            self.add(
                &format!("{prefix}{}", name.replace('.', "_")),
                "from",
                format!("value.{within}{field}"),
            );
        }
        Ok("format = \"debezium\"")
    }

    fn extract(&mut self, options: &mut Options<'_>) -> Like {
        let field = options.required("field")?;
        if field == "after" {
            return Err(format!("deletes would be lost. For change events, use {UNWRAP} instead"));
        }
        self.rows = Some(path("value", &field));
        Ok("rows")
    }

    fn replace_fields(&mut self, options: &mut Options<'_>) -> Like {
        let excluded = [options.list("exclude"), options.list("blacklist")].concat();
        self.exclude(&excluded);
        self.include(&[options.list("include"), options.list("whitelist")].concat());
        // All at once, so that two fields can swap their names.
        let mut renamed = Vec::new();
        for pair in options.list("renames") {
            let (old, new) = pair.split_once(':').ok_or("renames must be a list of old:new")?;
            if self.has(old) {
                let mut column = self.columns.remove(old).unwrap_or_default();
                if !column.contains_key("constant") {
                    column.entry("from").or_insert_with(|| self.place(old).into());
                }
                self.gone.insert(old.to_owned());
                renamed.push((new.to_owned(), column));
            }
        }
        self.columns.extend(renamed);
        Ok(if excluded.is_empty() { "columns" } else { EXCLUDED })
    }

    fn insert_fields(&mut self, options: &mut Options<'_>) -> Like {
        for place in ["topic", "partition", "offset", "timestamp", "static"] {
            let Some(name) = options.get(&format!("{place}.field")) else { continue };
            let name = name.trim_end_matches(['!', '?']);
            match place {
                "static" => self.add(name, "constant", options.required("static.value")?),
                "topic" if !self.routers.is_empty() => return Err(ROUTED.to_owned()),
                _ => self.add(name, "from", place.to_owned()),
            }
        }
        Ok("columns")
    }

    fn convert_time(&mut self, options: &mut Options<'_>) -> Like {
        if options.required("target.type")? != "Timestamp" || options.get("format").is_some() {
            return Err("only the conversion of numbers to Timestamp is supported. Date and time columns \
                 accept ISO 8601 strings without a transform"
                .to_owned());
        }
        let unit = match options
            .word("unix.precision", &["seconds", "milliseconds", "microseconds", "nanoseconds"])
        {
            Some("seconds") => "epoch-s",
            Some("microseconds") => "epoch-us",
            Some("nanoseconds") => "epoch-ns",
            _ => "epoch-ms",
        };
        let field = options.required("field")?;
        if self.has(&field) {
            self.columns.entry(field).or_default().insert("as".to_owned(), unit.into());
        }
        Ok("the unit in columns")
    }

    /// Whether a field of this name can have come this far.
    fn has(&self, field: &str) -> bool {
        self.columns.contains_key(field) || !(self.is_closed || self.gone.contains(field))
    }

    pub(super) fn place(&self, field: &str) -> String {
        path(if self.unwraps || self.rows.is_some() { "row" } else { "value" }, field)
    }

    pub(super) fn add(&mut self, column: &str, key: &str, value: impl Into<toml::Value>) {
        self.columns.insert(column.to_owned(), Table::from_iter([(key.to_owned(), value.into())]));
    }

    /// An empty list includes all.
    pub(super) fn include(&mut self, fields: &[String]) {
        if !fields.is_empty() {
            let kept = fields.iter().filter(|field| self.has(field));
            self.columns = kept
                .map(|field| (field.clone(), self.columns.get(field).cloned().unwrap_or_default()))
                .collect();
            self.is_closed = true;
        }
    }

    pub(super) fn exclude(&mut self, fields: &[String]) {
        self.columns.retain(|name, _| !fields.contains(name));
        self.gone.extend(fields.iter().cloned());
        self.excludes |= !fields.is_empty();
    }
}

pub(super) const EXCLUDED: &str = "unknown_fields = \"ignore\": every field without a column is dropped, but an excluded field that \
     has a column is still written";
pub(super) const ROUTED: &str =
    "a column can store only the original topic name, not the name that a router produces";

pub(super) fn path(within: &str, field: &str) -> String {
    if field.contains(['.', '[']) { format!("{within}.\"{field}\"") } else { format!("{within}.{field}") }
}
