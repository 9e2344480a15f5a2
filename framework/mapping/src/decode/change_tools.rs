//! Recognizes the change events of tools that write plain JSON.
//!
//! This only selects notes and warnings, and exempts an envelope from the search for unread fields. It never
//! decides which rows a record has.

use super::json;

/// Returns the name of the tool whose envelope this value is.
pub(crate) fn change_tool(value: &str) -> Option<&'static str> {
    let fields = json::fields(value).ok()?;
    let field = |wanted: &str| fields.iter().find(|(name, _)| name == wanted).map(|(_, raw)| *raw);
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
