//! Predicts which tables and columns a database refuses to create, and says what to change.
//!
//! Invariant: only limits that hold on every server of a database are checked here, because a sink never
//! runs a statement that is refused here. Limits that depend on a server's settings belong to its store.

use std::collections::HashMap;

use oncesink_engine::names;

use super::sql::TableLayout;
use crate::config::template::TableName;
use crate::table::capability::Target;

/// The fix for a table that is too wide.
pub const FEWER_COLUMNS: &str = "create the table yourself with fewer columns and a JSON column for the other \
    fields, and set unknown_fields = \"column:<json column>\"";

/// Returns why the database would refuse these columns, and the fix. `table` is the name of a new table, and
/// `existing` has the columns of a table that is extended.
pub(super) fn refusal(
    layout: &TableLayout,
    table: Option<&TableName>,
    existing: &[&str],
    target: Target,
) -> Option<String> {
    if let Some(why) = table.and_then(|name| table_name_error(name, target)) {
        return Some(why + "; choose another name with table = \"...\"");
    }
    if let Some((name, why)) = column_name_error(layout, existing, target) {
        // The field's name is inserted only where it needs no quotes.
        let is_plain = name.len() < 64 && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let field = if is_plain { name } else { "<field>" };
        return Some(format!(
            "{why}; choose another column name, and map it with columns.<column> = \"row.{field}\""
        ));
    }
    let (columns, most) = (existing.len() + layout.columns.len(), columns_max(target));
    if columns > most {
        return Some(format!(
            "it would have {columns} columns, and the database allows {most}; {FEWER_COLUMNS}"
        ));
    }
    let why = key_error(layout, target)?;
    Some(why + "; list other key columns with key = [\"...\"], or create the table yourself")
}

/// Returns the column names that the database keeps for itself, in lower case.
pub(crate) const fn system_columns(target: Target) -> &'static [&'static str] {
    match target {
        Target::Postgres => &["tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"],
        Target::Mysql => &["db_row_id", "db_trx_id", "db_roll_ptr", "fts_doc_id"],
        Target::Sqlite => &[],
    }
}

const fn columns_max(target: Target) -> usize {
    match target {
        Target::Postgres => 1600,
        Target::Mysql => 1017,
        Target::Sqlite => 2000,
    }
}

/// Returns the form in which the database compares quoted names.
fn comparison_form(name: &str, target: Target) -> String {
    match target {
        Target::Postgres => name.to_owned(),
        Target::Mysql => name.to_lowercase(),
        Target::Sqlite => name.to_ascii_lowercase(),
    }
}

/// Checks the rules for all names. Postgres would truncate a long name instead of refusing it.
fn name_error(name: &str, target: Target) -> Option<String> {
    let why = match target {
        Target::Postgres if name.len() > 63 => "is longer than 63 bytes",
        Target::Mysql if name.chars().count() > 64 => "is longer than 64 characters",
        Target::Mysql if name.ends_with(' ') => "ends with a space",
        Target::Mysql if name.contains(|c| c > '\u{ffff}') => "contains a character beyond U+FFFF",
        _ => return None,
    };
    Some(format!("the name {} {why}", names::field(name)))
}

fn table_name_error(name: &TableName, target: Target) -> Option<String> {
    if target == Target::Sqlite && comparison_form(&name.table, target).starts_with("sqlite_") {
        return Some("SQLite reserves the names that begin with sqlite_".to_owned());
    }
    name.schema.iter().chain([&name.table]).find_map(|name| name_error(name, target))
}

/// Returns the first new column whose name is refused, and why.
fn column_name_error<'l>(
    layout: &'l TableLayout,
    existing: &[&str],
    target: Target,
) -> Option<(&'l str, String)> {
    let mut taken: HashMap<String, String> =
        existing.iter().map(|name| (comparison_form(name, target), (*name).to_owned())).collect();
    layout.columns.iter().find_map(|column| {
        let (name, form) = (column.name.as_str(), comparison_form(&column.name, target));
        let why = if system_columns(target).contains(&form.as_str()) {
            format!("the name {} belongs to a system column", names::field(name))
        } else if let Some(other) = taken.insert(form, name.to_owned()) {
            format!("the names {} and {} differ only in case", names::field(name), names::field(&other))
        } else {
            name_error(name, target)?
        };
        Some((name, why))
    })
}

fn key_error(layout: &TableLayout, target: Target) -> Option<String> {
    let most = match target {
        Target::Postgres => 32,
        Target::Mysql => 16,
        Target::Sqlite => return None,
    };
    if layout.key > most {
        return Some(format!("its key would have {} columns, and the database allows {most}", layout.key));
    }
    (0..layout.key).filter(|_| target == Target::Mysql).find_map(|nth| {
        let (name, of) = (names::field(&layout.columns[nth].name), layout.type_name(nth, target));
        matches!(of.as_str(), "longtext" | "longblob" | "json")
            .then(|| format!("the key column {name} would be {of}, which cannot be indexed"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ddl::sql::NewColumn;
    use crate::ddl::types::ColumnType;

    fn layout(names: &[&str], of: ColumnType, key: usize) -> TableLayout {
        let column = |name: &&str| NewColumn { name: (*name).to_owned(), of, is_array: false };
        TableLayout { columns: names.iter().map(column).collect(), key, is_shared: false }
    }

    /// Returns the initials of the databases that refuse the layout.
    fn refusing(layout: &TableLayout, existing: &[&str]) -> String {
        let refusing =
            Target::ALL.iter().filter(|target| refusal(layout, None, existing, **target).is_some());
        refusing.map(|target| &target.kind()[..1]).collect()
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
