//! Finds records that have their own value for the column of a soft delete, which that column does not store.

use oncesink_engine::internal::path::Path;

use crate::config::FieldPath;
use crate::decode::json;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

const OWN_MARK: &str = "a sampled record has a field of this name, but the column only says whether the sink has \
    applied a delete, and does not store that field. See \"Soft deletes\" in docs/guides/upserts-and-deletes.md";

/// Returns the column of a soft delete, unless a field of the records marks deleted rows for it.
pub(super) fn column<T: Table>(mapping: &Mapping<T>) -> Option<usize> {
    let column = mapping.sources.iter().position(|source| *source == Some(ColumnSource::DeleteMark))?;
    (!mapping.section.is_event_field(&mapping.table.columns()[column].name)).then_some(column)
}

/// Returns that column and its warning, if this row has a value for it that nothing in the mapping reads.
pub(super) fn finding<T: Table>(
    topic: &TopicRoutes<T>,
    step: &RowStep<'_, '_, T>,
) -> Option<(usize, &'static str)> {
    let mapping = step.mapping;
    let column = column(mapping).filter(|_| step.action == RowAction::Write)?;

    let fields = json::fields(step.row()?.raw).ok()?;
    let has_name = |name: &str| mapping.section.naming.matches(name, &mapping.table.columns()[column].name);
    let (name, _) = fields.iter().find(|(name, raw)| has_name(name) && *raw != "null")?;

    let is_field = |place: &FieldPath| match place {
        FieldPath::Record(Path::Value(path)) if step.is_at_top() => *path == [&**name],
        _ => mapping.in_row(place).is_some_and(|path| path == [&**name]),
    };
    // An excluded field has a slot too.
    (mapping.slot_for(name).is_none() && !topic.conditions().any(is_field)).then_some((column, OWN_MARK))
}
