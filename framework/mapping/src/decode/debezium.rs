//! Reads Debezium's change events, whole or flattened, from a document of any format.
//!
//! Invariant: a record is only skipped if it has exactly the form of a record that Debezium writes about
//! something other than a row.

use oncesink_engine::Reason;

use super::document::{Document, RowLocation};
use super::error::RecordError;
use super::key::RecordKey;
use super::object::Object;
use super::{json, json_merge};
use crate::value::Value;

/// The advice that makes Postgres log whole rows, with the case in which it would stop the source's writes.
pub(crate) const FULL_IDENTITY: &str = "REPLICA IDENTITY FULL on the source table (on Postgres 18, not if it has a \
    virtual or unpublished generated column, because its updates would then fail)";

/// The field that says whether a flattened event is a delete.
pub(crate) const DELETED: &str = "__deleted";

/// The placeholder for a large value that an update did not change.
pub(crate) const PLACEHOLDER: &str = "__debezium_unavailable_value";
/// How the usual forms of that placeholder begin.
const PREFIXES: [&str; 5] = ["__debezi", "X19kZWJl", "5f5f6465", "b68a35a7", "95,95,10"];

/// What a record of a Debezium topic says about its source table.
#[derive(Debug)]
pub(crate) enum ChangeEvent<'b> {
    /// The current state of a row.
    Row(RowLocation<'b>),
    /// The current state of a row, from a source that flattens its events without marking deletes. Such a
    /// source signals a delete only with a tombstone, if at all.
    Bare(RowLocation<'b>),
    /// A row was deleted. The event may contain what the source still knew about it.
    Delete(Option<RowLocation<'b>>),
    /// All rows were deleted.
    Truncate,
    /// A logical message, a transaction boundary, a heartbeat or a schema change.
    Other,
}

impl<'b> ChangeEvent<'b> {
    pub(crate) fn read(value: &Document<'b>, key: Option<&RecordKey<'b>>) -> Result<Self, RecordError> {
        Self::read_for_table(value, key, &|_| false)
    }

    /// `is_column` returns whether the target table has a column for a field.
    pub(crate) fn read_for_table(
        value: &Document<'b>,
        key: Option<&RecordKey<'b>>,
        is_column: &dyn Fn(&str) -> bool,
    ) -> Result<Self, RecordError> {
        let object = value.object()?;
        let field = |name| Ok::<_, RecordError>(value.field(name)?.map(|node| node.raw));
        let has_rows = object.has("before") && object.has("after");
        let op = field("op")?;
        // A flattened row may have a column called op.
        let is_whole = match op {
            Some(_) => has_rows || has_event_objects(object),
            None => has_rows && object.get("source").is_some_and(|source| source.value.is_object()),
        };
        if is_whole && !is_audit_row(object, is_column) {
            let row = |name| Ok(object.get(name).filter(|row| !row.value.is_null()).map(RowLocation::Nested));
            return Self::from_op(op.unwrap_or_default(), row);
        }

        if object.has("iodebeziumop") && object.has("specversion") {
            let message = "a change event from Debezium's CloudEvents converter, which is not supported; configure \
                 another converter on the source connector. If deletes do not matter, remove format and set \
                 rows = \"value.data.after\", with which deleted rows stay in the table";
            return Err(RecordError::new(Reason::Rejected, message));
        }

        let row = RowLocation::TopLevel;
        match (field(DELETED)?, field("__op")?) {
            (Some("true" | "\"true\""), _) => Ok(Self::Delete(Some(row))),
            (Some("false" | "\"false\""), None) => Ok(Self::Row(row)),
            (Some("false" | "\"false\""), Some(op)) => Self::from_op(op, |_| Ok(Some(row))),
            (None | Some("null"), Some(op)) => {
                Self::from_op(op, |_| Ok(Some(row))).map(|event| match event {
                    Self::Row(row) => Self::Bare(row),
                    event => event,
                })
            }
            (None, None) if is_about_no_row(object, key) => Ok(Self::Other),
            (None | Some("null"), None) => Ok(Self::Bare(row)),
            (Some(_), _) => Err(invalid_delete_mark()),
        }
    }

    /// `row` returns the row for the field `before` or `after`.
    fn from_op(
        op: &str,
        row: impl Fn(&'static str) -> Result<Option<RowLocation<'b>>, RecordError>,
    ) -> Result<Self, RecordError> {
        let malformed =
            |what: &str| Err(RecordError::new(Reason::InvalidJson, format!("a change event {what}")));
        match op {
            "\"c\"" | "\"r\"" | "\"u\"" => match row("after")? {
                Some(RowLocation::Nested(after)) if after.value.is_string() => malformed(
                    "whose after field is a string, as with MongoDB; flatten the events in the source \
                     connector (ExtractNewDocumentState)",
                ),
                Some(RowLocation::TopLevel) => Ok(Self::Row(RowLocation::TopLevel)),
                Some(row @ RowLocation::Nested(after)) if after.value.is_object() => Ok(Self::Row(row)),
                _ => malformed("without a row in its after field"),
            },
            "\"d\"" => Ok(Self::Delete(row("before")?)),
            "\"t\"" => Ok(Self::Truncate),
            "\"m\"" => Ok(Self::Other),
            _ => malformed("whose op is not c, r, u, d, t or m"),
        }
    }
}

/// Returns the error for a field `__deleted` that is not a boolean.
pub(crate) fn invalid_delete_mark() -> RecordError {
    RecordError::new(Reason::WrongType, "field \"__deleted\" is neither true nor false")
}

/// Returns whether `source`, `after` or `before` is an object. A row can have columns with these names, but
/// only an event has objects in them.
pub(crate) fn has_event_objects(object: &Object<'_>) -> bool {
    ["source", "after", "before"]
        .into_iter()
        .filter_map(|name| object.get(name))
        .any(|field| field.value.is_object())
}

/// Returns whether a value with the fields of a whole event is really a flattened row of a table that has
/// columns such as `op`, `before` and `after`.
fn is_audit_row(object: &Object<'_>, is_column: &dyn Fn(&str) -> bool) -> bool {
    let is_of_row = |name: &str| match name {
        "op" | "before" | "after" | "source" | "transaction" | "ts_ms" | "ts_us" | "ts_ns" => false,
        DELETED | "__op" => true,
        _ => is_column("op") && is_column(name),
    };
    let names_connector = || object.get("source").and_then(|source| source.below(&["connector"])).is_some();
    object.names().iter().any(|name| is_of_row(name)) && !names_connector()
}

/// Returns whether a value is a transaction boundary, a schema change or a heartbeat.
fn is_about_no_row(object: &Object<'_>, key: Option<&RecordKey<'_>>) -> bool {
    let has = |names: &[&str]| names.iter().all(|name| object.has(name));
    has(&["status", "id", "event_count", "data_collections"])
        || has(&["ddl", "databaseName", "tableChanges"])
        || (object.values.len() == 1 && has(&["ts_ms"]) && key.is_some_and(|key| key.has_field("serverName")))
}

/// The kind of database that a change event comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SourceDatabase {
    Postgres,
    /// MySQL or MariaDB.
    Mysql,
    SqlServer,
    Other,
}

/// Returns the database that an event names. A flattened event names it only if `add.fields` says so.
pub(crate) fn source_database(value: &Document<'_>) -> Option<SourceDatabase> {
    let at = |path: &[&str]| value.json_at(path).ok()?;
    let name = at(&["source", "connector"])
        .or_else(|| at(&["__source_connector"]))
        .or_else(|| at(&["__connector"]))?;
    Some(match name.raw {
        "\"postgresql\"" => SourceDatabase::Postgres,
        "\"mysql\"" | "\"mariadb\"" => SourceDatabase::Mysql,
        "\"sqlserver\"" => SourceDatabase::SqlServer,
        _ => SourceDatabase::Other,
    })
}

/// Returns whether a value begins like one of the usual forms of the placeholder for an unchanged large
/// value. This is cheap enough to call for every field.
#[inline]
pub(crate) fn may_be_unavailable(value: &Value<'_>) -> bool {
    let bytes = match *value {
        Value::Text(text) | Value::Quoted(text) | Value::Json(text) => text.as_bytes(),
        Value::Bytes(bytes) => bytes,
        _ => return false,
    };
    if bytes.len() < PLACEHOLDER.len() {
        return false;
    }
    let start = bytes.iter().take(4).take_while(|byte| matches!(byte, b'"' | b'[' | b'{' | b'\\')).count();
    PREFIXES.iter().any(|prefix| prefix.as_bytes() == &bytes[start..start + 8])
}

/// Returns whether a text has one of the usual forms of that placeholder anywhere. It parses nothing.
#[inline]
pub(crate) fn mentions_unavailable(text: &str) -> bool {
    text.len() >= PLACEHOLDER.len() && PREFIXES.iter().any(|prefix| text.contains(prefix))
}

/// Returns the path of the first placeholder in JSON text. It is empty if the text is the placeholder itself.
pub(crate) fn find_unavailable(raw: &str) -> Option<Vec<String>> {
    fn find(raw: &str, depth: usize) -> Option<Vec<String>> {
        match raw.as_bytes().first()? {
            _ if depth > json_merge::DEPTH_MAX || !mentions_unavailable(raw) => None,
            _ if is_unavailable(raw) => Some(Vec::new()),
            b'[' => json::elements(raw).ok()?.into_iter().find_map(|element| find(element, depth + 1)),
            b'{' => json::fields(raw).ok()?.into_iter().find_map(|(name, raw)| {
                find(raw, depth + 1).map(|below| [vec![name.into_owned()], below].concat())
            }),
            _ => None,
        }
    }
    find(raw.trim_ascii(), 0)
}

/// Returns whether JSON text is the placeholder for a large value that an update did not change. The
/// placeholder has several forms, depending on the type of the source's column.
pub(crate) fn is_unavailable(raw: &str) -> bool {
    const STRINGS: [&str; 5] = [
        PLACEHOLDER,
        // A binary column has its bytes in base64 or in hexadecimal digits.
        "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==",
        "5f5f646562657a69756d5f756e617661696c61626c655f76616c7565",
        // A UUID array has the version 3 UUID of its bytes.
        "b68a35a7-17ad-35b3-af2a-ae46edb4545a",
        // An hstore column has it in the text of a JSON document.
        r#"{\"__debezium_unavailable_value\":\"__debezium_unavailable_value\"}"#,
    ];
    const LONGEST: usize = 1024;

    if !(PLACEHOLDER.len()..LONGEST).contains(&raw.len()) {
        return false;
    }

    let is_string = |raw: &str| {
        raw.strip_prefix('"')
            .and_then(|raw| raw.strip_suffix('"'))
            .is_some_and(|text| STRINGS.contains(&text))
    };
    match raw.as_bytes().first() {
        Some(b'[') => match json::elements(raw).unwrap_or_default().as_slice() {
            [one] => is_string(one),
            codes => codes
                .iter()
                .map(|code| code.parse::<f64>().ok())
                .eq(PLACEHOLDER.bytes().map(|code| Some(f64::from(code)))),
        },
        Some(b'{') => {
            let fields = json::fields(raw).unwrap_or_default();
            matches!(fields.as_slice(), [(name, value)] if name == PLACEHOLDER && is_string(value))
        }
        _ => is_string(raw),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decode::arena::RecordArena;
    use crate::decode::document::{DocumentDecoder, JsonNode};

    #[test]
    fn a_cloud_event_is_not_taken_for_a_flattened_row() {
        let raw = r#"{"id":"1","specversion":"1.0","iodebeziumop":"d","data":{"before":{"id":1}}}"#;
        let arena = RecordArena::default();
        let value = DocumentDecoder::new(true, &arena).document(JsonNode { raw, schema: None });
        assert!(ChangeEvent::read(&value, None).unwrap_err().message.contains("CloudEvents converter"));
    }
}
