//! Names the tool whose change event a value of plain JSON is.
//!
//! This selects notes and warnings, and exempts an event from the search for unread fields. It never decides
//! which rows a record has.

use super::binlog::BinlogTool;
use super::whole;
use crate::decode::json;
use crate::decode::object::Object;

/// Returns whether a value is the envelope of Debezium or of one of these tools.
pub(crate) fn is_change_event(value: &Object<'_>) -> bool {
    let field = |name: &str| Some(value.get(name)?.value.existing_json().unwrap_or_default());
    whole::is_certain(value) || tool(field).is_some()
}

/// Returns the name of the tool whose envelope this value is.
pub(crate) fn change_tool(value: &str) -> Option<&'static str> {
    let fields = json::fields(value).ok()?;
    tool(|name| json::member(&fields, name))
}

/// `field` returns the JSON of a top-level field.
fn tool<'b>(field: impl Fn(&str) -> Option<&'b str>) -> Option<&'static str> {
    match BinlogTool::with_fields(|name| field(name).is_some()) {
        Some(BinlogTool::Maxwell) => return Some("Maxwell"),
        Some(BinlogTool::Canal) => return Some("Canal"),
        None => {}
    }

    let metadata = field("metadata")?;
    let is_in_metadata = |name: &str| json::below(metadata, &[name]).is_some();
    (is_in_metadata("record-type") && is_in_metadata("operation")).then_some("AWS DMS")
}
