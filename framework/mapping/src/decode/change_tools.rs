//! Recognizes the change events of tools that write plain JSON.
//!
//! This selects notes and warnings, and exempts an event from the search for unread fields and from the
//! comparison of spellings. It never decides which rows a record has.

use super::debezium::has_event_objects;
use super::document::Document;
use super::json;
use super::object::Object;

/// Returns whether a value is the envelope of Debezium or of one of these tools.
pub(crate) fn is_change_event(value: &Object<'_>) -> bool {
    let field = |name: &str| Some(value.get(name)?.value.existing_json().unwrap_or_default());
    (value.has("op") && has_event_objects(value)) || tool(field).is_some()
}

/// Returns the name of the tool whose envelope this value is.
pub(crate) fn change_tool(value: &str) -> Option<&'static str> {
    let fields = json::fields(value).ok()?;
    tool(|name| json::member(&fields, name))
}

/// Returns whether a value is the envelope of a tool that reads MySQL's binary log.
pub(crate) fn is_from_binlog(value: &Document<'_>) -> bool {
    binlog_tool(|name| matches!(value.field(name), Ok(Some(_)))).is_some()
}

/// `has` returns whether the value has a top-level field.
fn binlog_tool(has: impl Fn(&str) -> bool) -> Option<&'static str> {
    if !["database", "table", "type"].into_iter().all(&has) {
        return None;
    }
    if has("isDdl") { Some("Canal") } else { (has("ts") && has("data")).then_some("Maxwell") }
}

/// `field` returns the JSON of a top-level field.
fn tool<'b>(field: impl Fn(&str) -> Option<&'b str>) -> Option<&'static str> {
    if let Some(name) = binlog_tool(|name| field(name).is_some()) {
        return Some(name);
    }

    let metadata = field("metadata")?;
    let is_in_metadata = |name: &str| json::below(metadata, &[name]).is_some();
    (is_in_metadata("record-type") && is_in_metadata("operation")).then_some("AWS DMS")
}
