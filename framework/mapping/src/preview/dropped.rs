//! Warns about a value whose rows are null, if its other fields never make a record bad. That holds for the
//! metadata of a change event, such as a logged statement, and for any field in Redis.

use oncesink_engine::Diagnostic;
use oncesink_engine::internal::manual::{OTHER_CHANGE_EVENTS, RECORDS_WITHOUT_ROWS};
use oncesink_engine::internal::path::Path;

use crate::change::tools::{change_tool, is_change_event};
use crate::config::quoting::toml_string;
use crate::map::mapping::UnknownFieldPolicy;
use crate::route::step::{RowAction, RowStep};

/// Returns the warning if the step belongs to such a value. One record is enough to prove it.
pub(super) fn warning(step: &RowStep<'_, '_>) -> Option<Diagnostic> {
    let (input, mapping) = (step.input, step.mapping);
    let is_ignored = mapping.unknown == UnknownFieldPolicy::Ignore && !mapping.is_selection();
    let value = input.value.filter(|_| step.action == RowAction::Nothing && !is_ignored)?;
    if input.has_rows() || !mapping.has_null_rows(value) {
        return None;
    }

    let (object, rows) = (value.object().ok()?, mapping.section.rows.clone()?);
    let has_other_data =
        object.fields().any(|(name, field)| rows[..1] != [&**name] && !field.value.is_null());
    let is_undecided = mapping.is_selection() && mapping.section.null_rows.is_none() && !mapping.overwrites;
    if !(is_change_event(object) || (is_undecided && has_other_data)) {
        return None;
    }

    let path = toml_string(&Path::Value(rows).to_string());
    let table = mapping.table.display();
    let text = format!("{table}: rows = {path} is null in a sampled record, so that record writes nothing");
    let warning = Diagnostic::warning("null_rows", text).about(format!("{path} of {table}"));
    Some(match change_tool(value.node().raw) {
        Some("Canal") => {
            warning.with_advice("Such an event of Canal can hide a change").with_manual(OTHER_CHANGE_EVENTS)
        }
        _ => warning.with_manual(RECORDS_WITHOUT_ROWS),
    })
}
