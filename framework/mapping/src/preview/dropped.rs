//! Words the warnings about the data that [`RowStep::unread_fields`] finds to be dropped without an error.

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;

use crate::config::FieldPath;
use crate::config::quoting::toml_string;
use crate::decode::change_tools::change_tool;
use crate::map::messages::NamedWarning;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

/// Returns the warning for a step that drops these fields. One record is enough to prove it.
pub(super) fn warning<T: Table>(
    topic: &TopicRoutes<T>,
    step: &RowStep<'_, '_, T>,
    fields: &[String],
) -> Option<NamedWarning> {
    let list = (!fields.is_empty()).then(|| names::list(fields.iter().map(String::as_str)));
    if step.action == RowAction::Nothing && (list.is_none() || !step.input.has_rows()) {
        return without_rows(topic, step, list);
    }

    let table = step.mapping.table.display();
    let object = fields.first()?.split('.').next()?;
    let text = format!(
        "{table}: the data in {} is dropped, because the mappings and conditions read only other parts of \
         that object. See \"Partly read objects\" in docs/guides/columns.md",
        list?
    );
    Some(NamedWarning { name: format!("unread data in {object} of {table}"), text })
}

/// Returns the warning for a value that has no rows for the mapping of a step.
fn without_rows<T: Table>(
    topic: &TopicRoutes<T>,
    step: &RowStep<'_, '_, T>,
    fields: Option<String>,
) -> Option<NamedWarning> {
    let (input, mapping) = (step.input, step.mapping);
    let path = FieldPath::Record(Path::Value(mapping.section.rows.clone()?));
    let rows = input.rows_of(mapping);
    let state = rows.map_or("missing", |rows| if rows == "null" { "null" } else { "empty" });

    // Redis ignores the fields beside an array whether or not it is empty.
    let is_redis = mapping.is_selection();
    // This filter says that only records with rows are wanted, but an empty array passes it.
    let is_filtered =
        topic.skips_the_rest() && mapping.section.when.field_paths().any(|tested| *tested == path);
    if (is_redis && state == "empty") || is_filtered {
        return None;
    }

    let loss = match (fields, input.changes_nothing()) {
        (None, _) if !is_redis || rows.is_some() => return None,
        (None, true) => "the whole record is dropped".to_owned(),
        (None, false) => "this operation does nothing".to_owned(),
        (Some(fields), true) => format!("the whole record is dropped, with its data in {fields}"),
        (Some(fields), false) => format!("the data in {fields} is dropped"),
    };
    let manual = match change_tool(input.value?.node().raw) {
        Some("Canal") => "Such an event of Canal can hide a change. See docs/guides/other-change-events.md",
        _ => "See \"Records without rows\" in docs/guides/filtering-and-routing.md",
    };

    let (table, path) = (mapping.table.display(), toml_string(&path.to_string()));
    Some(NamedWarning {
        name: format!("{state} {path} of {table}"),
        text: format!("{table}: rows = {path} is {state} in a sampled record, so {loss}. {manual}"),
    })
}
