//! Warns about a change event that has no rows, such as a delete or a logged statement. It has only metadata,
//! which never makes a record bad.

use oncesink_engine::internal::path::Path;

use crate::config::quoting::toml_string;
use crate::decode::change_tools::{change_tool, is_change_event};
use crate::map::mapping::UnknownFieldPolicy;
use crate::map::messages::NamedWarning;
use crate::route::step::{RowAction, RowStep};
use crate::table::column::Table;

/// Returns the warning if the step belongs to such an event. One record is enough to prove it.
pub(super) fn warning<T: Table>(step: &RowStep<'_, '_, T>) -> Option<NamedWarning> {
    let (input, mapping) = (step.input, step.mapping);
    let is_ignored = mapping.unknown == UnknownFieldPolicy::Ignore && !mapping.is_selection();
    let value = input.value.filter(|_| step.action == RowAction::Nothing && !is_ignored)?;
    if input.has_rows() || !mapping.has_null_rows(value) || !is_change_event(value.object().ok()?) {
        return None;
    }

    let manual = match change_tool(value.node().raw) {
        Some("Canal") => "Such an event of Canal can hide a change. See docs/guides/other-change-events.md",
        _ => "See \"Records without rows\" in docs/guides/filtering-and-routing.md",
    };
    let path = toml_string(&Path::Value(mapping.section.rows.clone()?).to_string());
    let table = mapping.table.display();
    Some(NamedWarning {
        name: format!("null {path} of {table}"),
        text: format!(
            "{table}: rows = {path} is null in a sampled change event, so it writes no row. {manual}"
        ),
    })
}
