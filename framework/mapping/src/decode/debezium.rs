//! The marks and placeholders that Debezium puts into its events, and the database that an event names.
//! [`crate::change`] reads the events themselves.

use oncesink_engine::Reason;

use super::document::Document;
use super::error::RecordError;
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

/// Returns the error for a field `__deleted` that is not a boolean.
pub(crate) fn invalid_delete_mark() -> RecordError {
    RecordError::new(Reason::WrongType, "field \"__deleted\" is neither true nor false")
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
