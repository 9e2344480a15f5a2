//! Rewrites the lines of a configuration that read a field which the source has renamed.
//!
//! A condition on the old name would hold for every later event, or for none.

use oncesink_engine::internal::path::Path;
use serde_json::Value;

use crate::config::FieldPath;
use crate::config::quoting::{toml_key, toml_string, toml_value};
use crate::map::mapping::Mapping;
use crate::route::topic::TopicRoutes;

/// A top-level field of a copy's rows that has a new name.
pub(super) struct RenamedField<'r> {
    pub(super) mapping: &'r Mapping,
    /// The slot of the old name.
    pub(super) slot: usize,
    pub(super) new_name: &'r str,
}

impl RenamedField<'_> {
    /// Returns each new line, followed by its mapping if that is another one.
    pub(super) fn new_lines(&self, routes: &TopicRoutes) -> Vec<String> {
        let section = &self.mapping.section;
        let own_source = section.when.only(|path| field_position(path).is_none());

        let mut lines = Vec::new();
        for (index, route) in routes.among(&routes.configured) {
            // Another source table can have a column of the same name.
            if route.when().excludes(&own_source) {
                continue;
            }

            let is_own = route.mapping().is_some_and(|other| other.section.index == section.index);
            let place =
                if is_own { String::new() } else { format!(" in table mapping {}", routes.number_of(index)) };
            let delete_when = section.delete_when.as_ref().filter(|_| is_own);
            for (option, filter) in [("when", Some(route.when())), ("delete_when", delete_when)] {
                for (path, condition) in filter.into_iter().flat_map(|filter| filter.written()) {
                    let line = |path: String| format!("{option}.{} = {condition}{place}", toml_string(&path));
                    lines.extend(self.new_path(path).map(line));
                }
            }
        }

        lines.extend(
            section.columns.iter().filter_map(|(name, options)| self.column_line(name, &options.value.from)),
        );
        lines
    }

    fn column_line(&self, column: &str, from: &[FieldPath]) -> Option<String> {
        from.iter().find_map(|path| self.new_path(path))?;

        let paths =
            Vec::from_iter(from.iter().map(|path| self.new_path(path).unwrap_or_else(|| path.to_string())));
        let paths = match &paths[..] {
            [path] => Value::from(path.as_str()),
            _ => Value::from(paths),
        };
        Some(format!("columns.{}.from = {}", toml_key(column), toml_value(&paths)))
    }

    /// Returns a path with the new name, if it reads the old one.
    fn new_path(&self, path: &FieldPath) -> Option<String> {
        let (position, mut path) = (field_position(path)?, path.clone());
        let (FieldPath::Row(names) | FieldPath::Record(Path::Value(names))) = &mut path else { return None };
        if self.mapping.slot_for(&names[position]) != Some(self.slot) {
            return None;
        }

        self.new_name.clone_into(&mut names[position]);
        Some(path.to_string())
    }
}

/// If a path can lead into the row of a whole or a flattened event, returns which of its names is the column.
fn field_position(path: &FieldPath) -> Option<usize> {
    match path {
        FieldPath::Row(names) => (!names.is_empty()).then_some(0),
        FieldPath::Record(Path::Value(names)) => match names.as_slice() {
            [part, _, ..] if part == "after" || part == "before" => Some(1),
            [part, _, ..] if part == "source" => None,
            [name, ..] if !name.starts_with("__") => Some(0),
            _ => None,
        },
        _ => None,
    }
}
