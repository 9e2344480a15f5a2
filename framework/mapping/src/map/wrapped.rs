//! Recognizes a row that is wrapped in an object or an array, as the `data` of a CloudEvent is. The result is
//! only used for advice, and never changes what is written.

use std::collections::BTreeMap;

use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::decode::json;
use crate::route::step::RowStep;
use crate::table::column::Table;

/// The maximum number of fields in a suggested path.
const DEPTH_MAX: usize = 3;

/// The names of the fields that fill columns, by the names of these columns.
type FieldsByColumn = BTreeMap<String, String>;

/// A nested object that fits the table at least as well as the value that contains it.
pub(crate) struct WrappedRow {
    path: Vec<String>,
    /// The columns that only the nested object can fill.
    pub(crate) inner: FieldsByColumn,
    /// The columns that only the value itself can fill.
    outer: FieldsByColumn,
}

impl WrappedRow {
    pub(crate) fn advice(&self) -> String {
        let path = names::field(&Path::Value(self.path.clone()).to_string());
        let columns = names::list(self.inner.keys().map(String::as_str));
        let mut advice = format!("{path} has fields for {columns}; if it is the row, set rows = {path}");

        for (column, field) in &self.outer {
            let source = names::field(&Path::Value(vec![field.clone()]).to_string());
            advice += &format!(" and columns.{column} = {source}");
        }
        advice
    }
}

impl<T: Table> RowStep<'_, '_, T> {
    /// Looks for the row within the fields that this mapping does not use.
    #[cold]
    pub(crate) fn wrapped_row(&self) -> Option<WrappedRow> {
        let mapping = self.mapping;
        let section = &mapping.section;
        if section.rows.is_some() || section.is_debezium || mapping.stores_whole_row(true) {
            return None;
        }

        let members = json::fields(self.row()?.raw).ok()?;
        let mut objects = Vec::new();
        for (name, raw) in &members {
            if mapping.slot_for(name).is_none()
                && !mapping.flattens(name)
                && !self.is_field_used_elsewhere(name)
            {
                collect_objects(vec![name.to_string()], raw, &mut objects);
            }
        }

        let filled = mapping.columns_filled_by(&members);
        let candidates = objects.into_iter().map(|(path, members)| {
            let mut inner = mapping.columns_filled_by(&members);
            let mut outer = filled.clone();
            outer.retain(|column, _| inner.remove(column).is_none());
            WrappedRow { path, inner, outer }
        });
        let best = candidates.max_by_key(|row| row.inner.len())?;

        // A new nested field of a flat record can share a name with a column by chance.
        (best.inner.len() >= filled.len().max(1)).then_some(best)
    }
}

impl<T: Table> Mapping<T> {
    fn columns_filled_by(&self, members: &json::Members<'_>) -> FieldsByColumn {
        let column = |field: &str| {
            let source = Some(ColumnSource::Field(self.slot_for(field)?));
            let index = self.sources.iter().position(|other| *other == source)?;
            Some(self.table.columns()[index].name.clone())
        };
        members.iter().filter_map(|(field, _)| Some((column(field)?, field.to_string()))).collect()
    }
}

/// Collects the objects at and below a path that `rows` can name. An array is represented by its first
/// element.
fn collect_objects<'b>(path: Vec<String>, raw: &'b str, found: &mut Vec<(Vec<String>, json::Members<'b>)>) {
    if raw.starts_with('[') {
        let elements = json::elements(raw).unwrap_or_default();
        if let Some(Ok(members)) = elements.first().map(|first| json::fields(first)) {
            found.push((path, members));
        }
        return;
    }

    let Ok(members) = json::fields(raw) else { return };
    if path.len() < DEPTH_MAX {
        for (name, raw) in &members {
            collect_objects([&path[..], &[name.to_string()]].concat(), raw, found);
        }
    }
    found.push((path, members));
}
