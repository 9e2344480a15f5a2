//! Recognizes the change events of tools that write plain JSON.
//!
//! This only selects notes and warnings, and exempts an envelope from the search for unread fields. It never
//! decides which rows a record has.

use super::debezium::has_event_objects;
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

/// `field` returns the JSON of a top-level field.
fn tool<'b>(field: impl Fn(&str) -> Option<&'b str>) -> Option<&'static str> {
    let has_all = |names: &[&str]| names.iter().all(|name| field(name).is_some());

    if has_all(&["database", "table", "type", "isDdl"]) {
        return Some("Canal");
    }
    if has_all(&["database", "table", "type", "ts", "data"]) {
        return Some("Maxwell");
    }

    let metadata = field("metadata")?;
    let is_in_metadata = |name: &str| json::below(metadata, &[name]).is_some();
    (is_in_metadata("record-type") && is_in_metadata("operation")).then_some("AWS DMS")
}
