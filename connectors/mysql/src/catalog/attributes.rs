//! Reads the attributes of a column that `MODIFY COLUMN` has to repeat, because it replaces the whole
//! definition.

use oncesink_sql::internal::definition;
use oncesink_sql::internal::dialect::{ColumnAttributes, MYSQL};

use super::Table;
use super::unique::exact_collation;
use crate::types::{Collation, ColumnType};

/// Returns no attributes for a table that was only declared in a file.
pub(super) fn of(table: &Table, column: usize) -> ColumnAttributes {
    let mut attributes = ColumnAttributes::default();
    let items = definition::items(&table.definition, &MYSQL);
    // The columns come first, in their order.
    let Some([_name, type_name, words @ ..]) = items.get(column).map(Vec::as_slice) else {
        return attributes;
    };

    let others = after_type(words);
    let is_indexed = items[table.columns.len().min(items.len())..].iter().any(|item| {
        let mut lists = item.iter().filter(|word| item.contains(&"KEY") && word.starts_with('('));
        lists.next().is_some_and(|list| MYSQL.columns_named_in(list, &table.columns).contains(&column))
    });
    let is_large = type_name.ends_with("text") || type_name.ends_with("blob");

    attributes.needs_length = !is_large && (is_indexed || others.contains(&"DEFAULT"));
    if let Some(ColumnType::Text(text)) = table.kind(column)
        && let Some(present) = &text.collation
    {
        let name = &table.columns[column].name;
        let is_unique =
            table.unique.iter().any(|index| index.columns.iter().flatten().any(|other| other == name));
        let has_equivalent =
            present.charset == "utf8mb4" || present.name == format!("{}_bin", present.charset);

        attributes.changes_keys = is_unique && !has_equivalent;
        let collation =
            if attributes.changes_keys { exact_collation(table) } else { closest_collation(present) };
        attributes.collation = Some(collation.to_owned());
    }
    attributes.others =
        Some(others.iter().flat_map(|word| [if word.starts_with('(') { "" } else { " " }, word]).collect());
    attributes
}

/// Skips the rest of the type, the character set, the collation and the default NULL.
fn after_type<'w>(mut words: &'w [&'w str]) -> &'w [&'w str] {
    loop {
        words = match words {
            [size, rest @ ..] if size.starts_with('(') => rest,
            ["unsigned" | "zerofill" | "NULL", rest @ ..]
            | ["COLLATE", _, rest @ ..]
            | ["DEFAULT", "NULL", rest @ ..]
            | ["CHARACTER", "SET", _, rest @ ..] => rest,
            _ => return words,
        };
    }
}

/// Returns the collation of utf8mb4 that is most like this one.
fn closest_collation(Collation { name, charset, .. }: &Collation) -> &str {
    match charset.as_str() {
        "utf8mb4" => name,
        _ if name.ends_with("_unicode_ci") => "utf8mb4_unicode_ci",
        _ if name.ends_with("_ci") => "utf8mb4_general_ci",
        _ => "utf8mb4_bin",
    }
}
