//! [`OperationMapping`], which says where the parts of an operation come from in a record.

use std::sync::Arc;

use oncesink_engine::internal::config::parse_duration;
use oncesink_engine::internal::path::Path;
use oncesink_mapping::internal::extract::{Selection, ValueKind};
use serde_json::{Map, Value, json};

use super::{Command, DeleteOption, OperationOptions, Template};
use crate::operation::{EXPIRY_MAX, FIELDS_MAX, RESERVED_PREFIX};

/// One configured operation, compiled for a topic. The indices refer to the values of `selection`.
#[derive(Debug)]
pub(crate) struct OperationMapping {
    /// The command and the key template, such as `incrby views:${value.page}`.
    pub(crate) name: Arc<str>,
    pub(crate) command: Command,
    pub(crate) key: Template,
    /// The hash field or the member. It is empty for commands that have neither.
    pub(crate) member: Template,
    /// The index of the value, the amount or the score. It is 0 for commands that have none.
    pub(crate) operand: usize,
    /// The name and the index of each entry of `fields`.
    pub(crate) fields: Vec<(String, usize)>,
    pub(crate) takes_all_fields: bool,
    pub(crate) has_exclusions: bool,
    pub(crate) max_length: Option<u32>,
    pub(crate) expiry_ms: Option<u64>,
    /// The index of the record's time to live, in seconds.
    pub(crate) expire_seconds: Option<usize>,
    /// The index of the record's time of expiry, in epoch milliseconds.
    pub(crate) expire_at: Option<usize>,
    /// Whether a record may lack its expiry, although there is no default.
    pub(crate) is_expiry_optional: bool,
    /// Whether a null as the record's expiry removes the key's expiry.
    pub(crate) persists: bool,
    /// Whether tombstones, delete events or null rows delete something.
    pub(crate) deletes: bool,
    pub(crate) selection: Selection,
}

/// The values that an operation reads, as the entries of `columns` in a table mapping.
#[derive(Default)]
struct ValueList {
    kinds: Vec<(String, ValueKind)>,
    columns: Map<String, Value>,
}

impl ValueList {
    /// Adds a value, and returns its index. `default` is the field path to read if `source` names none.
    fn add(
        &mut self,
        name: &str,
        source: &Value,
        mut kind: ValueKind,
        default: &str,
    ) -> Result<usize, String> {
        let mut options = match source {
            Value::Object(options) => options.clone(),
            Value::Number(_) | Value::Bool(_) => Map::from_iter([("constant".to_owned(), source.clone())]),
            _ => Map::from_iter([("from".to_owned(), source.clone())]),
        };
        const KNOWN: [&str; 7] = ["from", "as", "constant", "join", "coalesce", "optional", "keep"];
        if let Some(unknown) = options.keys().find(|option| !KNOWN.contains(&option.as_str())) {
            return Err(format!("{name}: unknown option {unknown:?}; expected one of: {}", KNOWN.join(", ")));
        }

        if !options.contains_key("from") && !options.contains_key("constant") {
            if default.is_empty() {
                return Err(format!("{name} needs from or constant"));
            }
            options.insert("from".to_owned(), default.into());
        }

        if let Some(word @ ("bytes" | "base64" | "hex" | "utf8")) = options.get("as").and_then(Value::as_str)
        {
            kind = ValueKind::Bytes;
            if word == "bytes" {
                options.remove("as");
            }
        }

        if let Some(index) = self.kinds.iter().position(|(known, _)| known == name) {
            return Ok(index);
        }
        self.kinds.push((name.to_owned(), kind));
        self.columns.insert(name.to_owned(), options.into());
        Ok(self.kinds.len() - 1)
    }

    /// Adds the value, the amount or the score, and returns its index. It is 0 if the command has none.
    fn add_operand(&mut self, options: &OperationOptions) -> Result<usize, String> {
        match (options.command, &options.score) {
            (Command::Set, _) => {
                let whole = if options.is_debezium() || options.rows.is_some() { "row" } else { "value" };
                self.add("value", options.value.as_ref().unwrap_or(&json!(whole)), ValueKind::Any, whole)
            }
            (Command::Incrby | Command::Hincrby | Command::Zincrby, _) => {
                self.add("amount", options.amount.as_ref().unwrap_or(&json!(1)), ValueKind::Number, "")
            }
            // Taking the value as bytes means that it is not parsed. An empty array would otherwise stand for
            // no records at all, and its key would not be deleted.
            (Command::Del, _) if options.format.is_none() && options.rows.is_none() => {
                self.add("value", &json!({ "from": "value", "optional": true }), ValueKind::Bytes, "")
            }
            (_, Some(score)) => self.add("score", score, ValueKind::Number, ""),
            _ => Ok(0),
        }
    }

    /// Adds the entries of `fields`, and returns the name and the index of each.
    fn add_fields(&mut self, options: &OperationOptions) -> Result<Vec<(String, usize)>, String> {
        if options.fields.len() > FIELDS_MAX {
            return Err(format!("fields can have at most {FIELDS_MAX} entries"));
        }

        let mut fields = Vec::new();
        for (name, source) in &options.fields {
            let own_field = Path::Value(vec![name.clone()]).to_string().replacen("value", "row", 1);
            fields.push((
                name.clone(),
                self.add(&format!("fields.{name}"), source, ValueKind::Any, &own_field)?,
            ));
        }
        Ok(fields)
    }

    /// Adds a number if its option is set, and returns its index.
    fn add_optional_number(&mut self, name: &str, source: Option<&Value>) -> Result<Option<usize>, String> {
        source.map(|source| self.add(name, source, ValueKind::Number, "")).transpose()
    }

    /// Adds `expire_at` as a time if it is set, and returns its index.
    fn add_expire_at(&mut self, options: &OperationOptions) -> Result<Option<usize>, String> {
        let index = self.add_optional_number("expire_at", options.expire_at.as_ref())?;
        if let Some(Value::Object(source)) = self.columns.get_mut("expire_at")
            && !matches!(source.entry("as").or_insert("time".into()).as_str(), Some("time" | "time-array"))
        {
            return Err(
                "expire_at is always read as a time; remove as, and give the unit of a number with the \
                 option times"
                    .to_owned(),
            );
        }
        Ok(index)
    }
}

impl OperationMapping {
    pub(super) fn new(options: &OperationOptions, topic: Option<&str>) -> Result<Self, String> {
        let command = options.command;
        let is_debezium = options.is_debezium();
        let deletes = match options.delete {
            Some(delete) => delete == DeleteOption::Tombstone,
            None => is_debezium && !command.accumulates() && command != Command::Skip,
        };

        let mut values = ValueList::default();
        // A table mapping needs at least one key column, even if the key is constant.
        values.add("key", &json!(0), ValueKind::Any, "")?;

        let mut template = |option: &str, text: &Option<String>| {
            let register = |path: &str, conversion: Option<&str>| {
                if deletes && !is_known_for_deletes(path, is_debezium) {
                    return Err(format!(
                        "a delete has no value for ${{{path}}}; use a path in the record key{}. To ignore \
                         deletes, which keeps the deleted data, set delete = \"none\"",
                        if is_debezium { " or in the row" } else { "" }
                    ));
                }
                let (name, source) = match conversion {
                    Some(word) => (format!("${{{path}|{word}}}"), json!({ "from": path, "as": word })),
                    None => (format!("${{{path}}}"), json!(path)),
                };
                values.add(&name, &source, ValueKind::Any, "")
            };
            Template::parse(text.as_deref().unwrap_or_default(), topic, register)
                .map_err(|why| format!("{option}: {why}"))
        };
        let key = template("key", &options.key)?;
        let member = match command {
            Command::Hincrby => template("field", &options.field)?,
            _ => template("member", &options.member)?,
        };
        if key.prefix.starts_with(RESERVED_PREFIX) {
            return Err(format!(
                "key: the prefix {RESERVED_PREFIX:?} is reserved for oncesink; choose another"
            ));
        }

        let identity: Vec<String> = values.kinds.iter().map(|(name, _)| name.clone()).collect();
        let operand = values.add_operand(options)?;
        let fields = values.add_fields(options)?;
        let expire_seconds = values.add_optional_number("expire_seconds", options.expire_seconds.as_ref())?;
        let expire_at = values.add_expire_at(options)?;

        let expiry_index = expire_at.or(expire_seconds);
        let expiry_source = options.expire_at.as_ref().or(options.expire_seconds.as_ref());

        let name = format!("{} {}", command.name(), options.key.as_deref().unwrap_or_default());
        let section = table_mapping(options, deletes, identity, values.columns);
        Ok(Self {
            name: name.as_str().into(),
            command,
            key,
            member,
            operand,
            fields,
            takes_all_fields: options.takes_all_fields(),
            has_exclusions: !options.exclude.is_empty(),
            max_length: options.max_length,
            expiry_ms: options.expire.as_deref().map(expiry_ms).transpose()?,
            expire_seconds,
            expire_at,
            is_expiry_optional: expiry_source.is_some_and(|source| source["optional"] == true),
            persists: command == Command::Hset && expiry_index.is_some() && options.expire.is_none(),
            deletes: deletes || options.null_rows.as_deref() == Some("delete"),
            selection: Selection {
                name,
                section: serde_json::from_value(section).map_err(|error| error.to_string())?,
                values: values.kinds,
                unlisted_csv_fields: options.unlisted_csv_fields(),
                reads_through_null: command == Command::Hset,
                stays_missing: expiry_index,
                optional_time: expire_at,
                overwrites: matches!(command, Command::Set | Command::Hset | Command::Zadd),
                rejects_tombstones: options.delete.is_none() && !is_debezium,
            },
        })
    }

    /// Returns whether the operation can give its key an expiry.
    pub(crate) fn expires(&self) -> bool {
        self.expiry_ms.is_some() || self.expire_seconds.is_some() || self.expire_at.is_some()
    }

    /// Returns the name of a value in messages, such as `amount` or `${value.page}`.
    pub(crate) fn value_name(&self, index: usize) -> &str {
        &self.selection.values[index].0
    }
}

/// Returns whether a tombstone or a delete event has a value at this field path.
fn is_known_for_deletes(path: &str, is_debezium: bool) -> bool {
    let is_in_row = path.starts_with("row.") || path.starts_with("value.after.");
    (is_debezium && is_in_row)
        || !["value", "row", "index", "schema"].iter().any(|root| path.starts_with(root))
}

fn expiry_ms(text: &str) -> Result<u64, String> {
    match parse_duration(text).map_err(|why| format!("expire: {why}"))? {
        expiry if expiry.is_zero() || expiry > EXPIRY_MAX => {
            Err("expire must be between 1 ms and 36500 days".to_owned())
        }
        expiry => Ok(expiry.as_millis() as u64),
    }
}

/// Returns the table mapping that reads the values of an operation. `identity` has the values that make up
/// the key and the member.
fn table_mapping(
    options: &OperationOptions,
    deletes: bool,
    identity: Vec<String>,
    columns: Map<String, Value>,
) -> Value {
    let mut mapping = json!({
        "when": options.when,
        "rows": options.rows,
        "null_rows": options.null_rows,
        "moved_rows": options.moved_rows,
        "format": options.format,
        "flattened": options.flattened,
        "delete_events": options.delete_events,
        "non_finite": options.non_finite,
        "zone": options.zone,
        "times": options.times,
        "fields": options.csv_fields,
        "delimiter": options.delimiter,
        "header": options.header,
        "null": options.null,
        "ignore_key_fields": options.ignore_key_fields,
        "mode": "skip",
    });

    if options.command != Command::Skip {
        mapping["columns"] = columns.into();
        mapping["by_name"] = false.into();
        mapping["exclude"] = options.exclude.clone().into();
        mapping["unknown_fields"] = "ignore".into();
        mapping["delete"] = if deletes { "tombstone" } else { "none" }.into();
        if options.command.accumulates() {
            mapping["mode"] = "insert".into();
        } else {
            mapping["mode"] = "upsert".into();
            mapping["key"] = identity.into();
        }
        // With "apply", a truncate event reaches the encoder, which explains why it is bad.
        mapping["truncate"] = match options.truncate {
            Some(_) => "skip".into(),
            None => options.is_debezium().then_some("apply").into(),
        };
    }

    if let Value::Object(options) = &mut mapping {
        options.retain(|_, value| !value.is_null());
    }
    mapping
}
