//! Chooses the columns that become NULL although a record has no field for them.
//!
//! - With `columns.city = "value.address.city"`, the record `{"address": null}` *clears* the column `city`.
//! - With `optional = true` in the table mapping, so does a record that omits the field.
//!
//! Invariant: this never applies to a key, a version, a total or a `NOT NULL` column.

use std::ops::Range;

use super::mapping::{Mapping, UnknownFieldPolicy};
use super::source::ColumnSource;
use crate::config::quoting::toml_key;
use crate::table::column::AcceptedValueKind;

impl Mapping {
    /// Sets `null_groups`, `unclearable` and `covered_by_optional`. The sources and the expressions must be
    /// known.
    pub(crate) fn choose_nullable_cells(&mut self) {
        let stored = (0..self.sources.len()).filter(|column| !self.merge.is_parameter(*column));
        let (not_null, nullable): (Vec<usize>, Vec<usize>) =
            stored.filter(|column| self.is_ordinary(*column)).partition(|column| self.is_not_null(*column));

        // An insert gives the column its default, which leaves no outdated value behind.
        let clears = self.mode.folds();
        let groups = nullable.iter().map(|column| self.cells_of(*column));
        let groups = groups.filter(|cells| clears && cells.clone().any(|cell| self.has_nested_path(cell)));
        self.null_groups = groups.collect();

        let undecided = not_null.iter().filter(|column| clears && self.own_optional(**column).is_none());
        let cells = undecided.flat_map(|column| self.cells_of(*column));
        self.unclearable =
            cells.filter(|cell| self.has_nested_path(*cell) && self.own_optional(*cell).is_none()).collect();

        let covered = nullable.iter().filter(|column| self.is_covered_by_optional(**column));
        let cells = covered.flat_map(|column| self.cells_of(*column));
        let cells = cells.filter(|cell| self.sources[*cell].is_some() && self.own_optional(*cell).is_none());
        self.covered_by_optional = cells.collect();
    }

    /// Returns the cells from which a column gets its value: the parameters of its expression, or its own.
    fn cells_of(&self, column: usize) -> Range<usize> {
        self.merge.expression(column).map_or(column..column + 1, |expression| expression.parameters.clone())
    }

    fn is_not_null(&self, column: usize) -> bool {
        let definition = &self.real_table().columns()[column];
        definition.not_null
            || definition.required
            || self.table.behaviour().not_null_columns.contains(&column)
    }

    fn is_ordinary(&self, column: usize) -> bool {
        let has_special_role = self.key.contains(&column)
            || self.merge.version == Some(column)
            || self.merge.sums.contains(&column)
            || self.unknown == UnknownFieldPolicy::Column(column);

        !has_special_role && self.real_table().columns()[column].takes != AcceptedValueKind::Unsupported
    }

    fn has_nested_path(&self, cell: usize) -> bool {
        self.sources[cell].iter().flat_map(ColumnSource::each).any(|source| match source {
            ColumnSource::Below(..) => true,
            ColumnSource::Value(path) | ColumnSource::Key(path) => path.len() > 1,
            _ => false,
        })
    }

    /// Returns whether the mapping's option `optional` applies to a nullable column.
    fn is_covered_by_optional(&self, column: usize) -> bool {
        let section = &self.section;
        let name = &self.table.columns()[column].name;
        let is_named_elsewhere =
            || section.columns_of_others.iter().any(|(naming, other)| naming.matches(other, name));

        let behaviour = self.table.behaviour();
        let has_default = behaviour.columns_with_default.contains(&column)
            && !behaviour.typed_null_defaults.contains(&column);

        section.optional && !has_default && self.own_optional(column) != Some(false) && !is_named_elsewhere()
    }

    /// Returns the name of a column's or a parameter's entry in `columns`, for use in a message.
    pub(crate) fn entry_name(&self, column: usize) -> String {
        let name = &self.table.columns()[column].name;
        match self.section.columns.get(name).and_then(|entry| entry.value.field.as_ref()) {
            // A value of a target without tables is named after its own option.
            _ if self.is_selection() => name.clone(),
            parameter => format!("columns.{}", toml_key(parameter.unwrap_or(name))),
        }
    }

    /// Returns the line that gives the entry of a column or a parameter a further option, such as
    /// `optional = true`. It repeats the other options, because it replaces the entry.
    pub(crate) fn entry_with(&self, column: usize, option: &str) -> String {
        let entry = self.entry_name(column);
        let options = self.section.columns.get(&self.table.columns()[column].name).map(|entry| &entry.value);
        let is_unprintable =
            options.is_some_and(|options| options.written.is_empty() && options.describes_value());
        if is_unprintable || self.is_selection() {
            return format!("{option} in {entry}");
        }

        let name = option.split_inclusive('=').next().unwrap_or(option);
        let written = options.iter().flat_map(|options| &options.written).map(String::as_str);
        let written = written.filter(|other| !other.starts_with(name));
        format!("{entry} = {{ {} }}", Vec::from_iter(written.chain([option])).join(", "))
    }

    /// Returns the option `optional` in the entry of a column or a parameter.
    pub(crate) fn own_optional(&self, column: usize) -> Option<bool> {
        let name = &self.table.columns()[column].name;
        // The entry of a computed column is only in the section that the user wrote.
        let mut computed =
            self.written_section().columns.iter().filter(|(_, entry)| entry.value.sql.is_some());
        let computed = computed.find(|(written, _)| self.section.naming.matches(written, name));

        self.section.columns.get(name).or(computed.map(|(_, entry)| entry))?.value.optional
    }
}
