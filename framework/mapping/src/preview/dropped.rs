//! Warns about the records, and the data beside the option `rows`, that are dropped without an error.

use oncesink_engine::Record;
use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;

use crate::config::FieldPath;
use crate::config::quoting::toml_string;
use crate::decode::arena::RecordArena;
use crate::decode::change_tools::change_tool;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::messages::NamedWarning;
use crate::map::projection::paths;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::{RecordRouter, TopicRoutes};
use crate::table::column::Table;

/// Returns the first warning of each kind for each table mapping. One record is enough to prove it.
pub(super) fn warnings<T: Table>(topic: &TopicRoutes<T>, records: &[Record<'_>]) -> Vec<NamedWarning> {
    let mut warnings = Vec::<NamedWarning>::new();
    if topic.mappings().all(Mapping::is_parent) {
        return warnings;
    }

    let arena = RecordArena::default();
    let mut router = RecordRouter::new(topic, &arena);
    for record in records {
        let known = warnings.len();
        let outcome = router.route(record, &mut |step| {
            let warning = match step.action {
                RowAction::Nothing => without_rows(topic, step),
                RowAction::Write if step.is_at_top() => beside_nested_path(step),
                _ => None,
            };
            let warning = warning.filter(|new| warnings.iter().all(|known| known.name != new.name));
            warnings.extend(warning);
            step.check_data_beside_rows()
        });

        // A bad record is reported when it is written.
        if outcome.is_err() {
            warnings.truncate(known);
        }
    }
    warnings
}

/// Returns the warning for a value that has no rows for the mapping of a step.
fn without_rows<T: Table>(topic: &TopicRoutes<T>, step: &RowStep<'_, '_, T>) -> Option<NamedWarning> {
    let (input, mapping) = (step.input, step.mapping);
    let path = FieldPath::Record(Path::Value(mapping.section.rows.clone()?));
    let rows = input.rows_of(mapping);
    let state = rows.map_or("missing", |rows| if rows == "null" { "null" } else { "empty" });

    // Redis has no option `unknown_fields`, and ignores the fields beside an array whether or not it is empty.
    let is_redis = mapping.is_selection();
    let is_ignored = if is_redis { state == "empty" } else { mapping.unknown == UnknownFieldPolicy::Ignore };
    // An empty array meets the condition that this warning advises.
    let has_followed_advice =
        topic.skips_the_rest() && mapping.section.when.field_paths().any(|tested| *tested == path);
    if is_ignored || has_followed_advice {
        return None;
    }

    // The data beside the row of a parent has its own warning.
    let has_parent = input.mappings().any(|(_, mapping)| mapping.is_parent());
    let fields = if has_parent { None } else { list_data(step) };
    let loss = match (fields, input.changes_nothing()) {
        (None, _) if !is_redis || rows.is_some() => return None,
        (None, true) => "the whole record is dropped".to_owned(),
        (None, false) => "this operation does nothing".to_owned(),
        (Some(fields), true) => format!("the whole record is dropped, with its data in {fields}"),
        (Some(fields), false) => format!("the data in {fields} is dropped"),
    };

    let (table, path) = (mapping.table.display(), toml_string(&path.to_string()));
    let condition = format!("when.{path} = {{ exists = true }}");
    let skip = if is_redis { "operation with command = \"skip\"" } else { "mapping with mode = \"skip\"" };
    let own = if is_redis { "operation" } else { "mapping" };
    let cost = if mapping.replaces() { ". A null then no longer deletes the rows" } else { "" };
    let advice = match change_tool(input.value?.node().raw) {
        Some("Canal") => {
            "Such an event of Canal can hide a change. See docs/guides/other-change-events.md".to_owned()
        }
        _ => format!(
            "If you need this data, give it its own {own}. If such records are unwanted, add {condition} and a \
             final {skip}, which drop them without a warning{cost}"
        ),
    };
    Some(NamedWarning {
        name: format!("{state} {path} of {table}"),
        text: format!("{table}: rows = {path} is {state} in a sampled record, so {loss}. {advice}"),
    })
}

/// Returns the warning for the unread parts of an object that the parent of a step leaves to other mappings.
fn beside_nested_path<T: Table>(step: &RowStep<'_, '_, T>) -> Option<NamedWarning> {
    if step.input.deciding_mapping().is_some_and(|mapping| mapping.unknown == UnknownFieldPolicy::Ignore) {
        return None;
    }

    let (fields, table) = (list_data(step)?, step.mapping.table.display());
    let text = format!(
        "{table}: the data in {fields} is dropped, because the mapping with rows reads only another part of \
         that object. Map it in columns, or name the whole object in exclude to drop it without this warning"
    );
    Some(NamedWarning { name: format!("data beside the rows of {table}"), text })
}

/// Lists the fields beside the rows whose data is dropped, if there are any.
fn list_data<T: Table>(step: &RowStep<'_, '_, T>) -> Option<String> {
    let fields = Vec::from_iter(paths(&step.input.data_beside_rows()).iter().map(|path| names::kept(path)));
    (!fields.is_empty()).then(|| names::list(fields.iter().map(String::as_str)))
}
