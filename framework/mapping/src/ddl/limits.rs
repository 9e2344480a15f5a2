//! Predicts which tables and columns a database refuses to create, and says what to change.
//!
//! Invariant: only limits that hold on every server of a database are checked here, because a sink never
//! runs a statement that is refused here. Limits that depend on a server's settings belong to its store.

use std::collections::HashMap;

use oncesink_engine::internal::names;

use super::sql::TableLayout;
use crate::config::template::TableName;
use crate::dialect::SqlDialect;

/// The fix for a table that is too wide.
pub const FEWER_COLUMNS: &str = "create the table yourself with fewer columns and a JSON column for the other \
    fields, and set unknown_fields = \"merge:<json column>\"";

/// Returns why the database would refuse these columns, and the fix. `table` is the name of a new table, and
/// `existing` has the columns of a table that is extended.
pub(super) fn refusal(
    layout: &TableLayout,
    table: Option<&TableName>,
    existing: &[&str],
    dialect: &SqlDialect,
) -> Option<String> {
    if let Some(why) = table.and_then(|name| table_name_error(name, dialect)) {
        return Some(why + "; choose another name with table = \"...\"");
    }

    if let Some((name, why)) = column_name_error(layout, existing, dialect) {
        // The field's name is inserted only where it needs no quotes.
        let is_plain = name.len() < 64 && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let field = if is_plain { name } else { "<field>" };
        return Some(format!(
            "{why}; choose another column name, and map it with columns.<column> = \"row.{field}\""
        ));
    }

    let (columns, most) = (existing.len() + layout.columns.len(), dialect.ddl.columns_max);
    if columns > most {
        return Some(format!(
            "it would have {columns} columns, and the database allows {most}; {FEWER_COLUMNS}"
        ));
    }

    let why = key_error(layout, dialect)?;
    Some(why + "; list other key columns with key = [\"...\"], or create the table yourself")
}

/// Returns the [`refusal`] as a line of SQL comment, or an empty text.
pub(super) fn refusal_comment(
    layout: &TableLayout,
    table: Option<&TableName>,
    existing: &[&str],
    dialect: &SqlDialect,
) -> String {
    let refusal = refusal(layout, table, existing, dialect);
    refusal.map(|why| format!("-- This statement will not work: {why}.\n")).unwrap_or_default()
}

/// Checks the rules for all names.
fn name_error(name: &str, dialect: &SqlDialect) -> Option<String> {
    let why = (dialect.names.error)(name)?;
    Some(format!("the name {} {why}", names::field(name)))
}

fn table_name_error(name: &TableName, dialect: &SqlDialect) -> Option<String> {
    if let Some(prefix) = dialect.names.system_prefix
        && dialect.names.reserves_system_prefix
        && name.table.to_ascii_lowercase().starts_with(prefix)
    {
        return Some(format!("{} reserves the names that begin with {prefix}", dialect.name));
    }
    name.schema.iter().chain([&name.table]).find_map(|name| name_error(name, dialect))
}

/// Returns the first new column whose name is refused, and why.
fn column_name_error<'l>(
    layout: &'l TableLayout,
    existing: &[&str],
    dialect: &SqlDialect,
) -> Option<(&'l str, String)> {
    let mut taken: HashMap<String, String> =
        existing.iter().map(|name| (dialect.comparison_form(name), (*name).to_owned())).collect();
    layout.columns.iter().find_map(|column| {
        let (name, form) = (column.name.as_str(), dialect.comparison_form(&column.name));
        let why = if dialect.names.system_columns.contains(&form.as_str()) {
            format!("the name {} belongs to a system column", names::field(name))
        } else if let Some(other) = taken.insert(form, name.to_owned()) {
            format!("the names {} and {} differ only in case", names::field(name), names::field(&other))
        } else {
            name_error(name, dialect)?
        };
        Some((name, why))
    })
}

fn key_error(layout: &TableLayout, dialect: &SqlDialect) -> Option<String> {
    let most = dialect.ddl.key_columns_max;
    if layout.key > most {
        return Some(format!("its key would have {} columns, and the database allows {most}", layout.key));
    }
    (0..layout.key).find_map(|nth| {
        let (name, of) = (names::field(&layout.columns[nth].name), layout.type_name(nth, dialect));
        dialect
            .types
            .unindexable
            .contains(&of.as_str())
            .then(|| format!("the key column {name} would be {of}, which cannot be indexed"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ddl::sql::NewColumn;
    use crate::dialect::types::ColumnType;

    fn layout(names: &[&str], of: ColumnType, key: usize) -> TableLayout {
        let column = |name: &&str| NewColumn::new((*name).to_owned(), of, false);
        TableLayout { columns: names.iter().map(column).collect(), key, is_shared: false }
    }

    /// Returns the initials of the databases that refuse the layout.
    fn refusing(layout: &TableLayout, existing: &[&str]) -> String {
        let refusing = crate::dialect::BUNDLED
            .iter()
            .filter(|dialect| refusal(layout, None, existing, dialect).is_some());
        refusing.map(|dialect| &dialect.kind[..1]).collect()
    }

    #[test]
    fn each_database_refuses_its_own_names() {
        for (names, existing, expected) in [
            (&["xmin"][..], &[][..], "p"),
            (&["XMIN", "rowid"], &[], ""),
            (&["DB_ROW_ID"], &[], "m"),
            (&["a "], &[], "m"),
            (&["🦀"], &[], "m"),
            (&["a", "A"], &[], "ms"),
            (&["boatName"], &["boatname"], "ms"),
            (&["é", "É"], &[], "m"),
        ] {
            assert_eq!(refusing(&layout(names, ColumnType::Text, 0), existing), expected, "{names:?}");
        }
    }

    #[test]
    fn wide_tables_and_keys_are_refused() {
        let names: Vec<String> = (0..1601).map(|nth| format!("c{nth}")).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        for (columns, of, key, expected) in [
            (1017, ColumnType::Boolean, 16, ""),
            (1018, ColumnType::Boolean, 0, "m"),
            (1601, ColumnType::Boolean, 0, "pm"),
            (17, ColumnType::Int32, 17, "m"),
            (33, ColumnType::Int32, 33, "pm"),
            (4, ColumnType::Text, 4, ""),
            (1, ColumnType::Scaled(Some(70), 0), 1, "m"),
        ] {
            assert_eq!(
                refusing(&layout(&names[..columns], of, key), &[]),
                expected,
                "{columns} {of:?} {key}"
            );
        }
        assert_eq!(refusing(&layout(&names[..1], ColumnType::Boolean, 0), &names[1..1018]), "m");
    }
}
