//! Words on records that are not what the file expects: fields without a column, and what other programs put around a row.
//!
//! Must not: quote a value. Names of fields are told.

use oncesink_engine::names;

use super::column::Table;
use super::mapping::Mapping;
use super::used::{LeftFields, places};

/// What is wrong with fields that have no column, and what helps, where it can be seen.
pub(super) fn without_column<T: Table>(left: &LeftFields<'_>, mapping: &Mapping<T>) -> String {
    let places = places(left);
    let (what, has) = listed(&places, ("field", "fields"), ("has", "have"));
    if mapping.is_statement() && !is_change(left) {
        return format!("{what} {has} no parameter in sql (unknown_fields = \"ignore\" drops such fields)");
    }
    let message = format!("{what} {has} no column in {}", mapping.table.display());
    if is_change(left) {
        return format!("{message}: this is a Debezium change event; set format = \"debezium\"");
    }
    message
        + &alike(
            &places,
            &*mapping.table,
            if mapping.section.rows.is_some() || mapping.section.is_debezium { "row" } else { "value" },
        )
}

/// The same for fields of the key.
pub(super) fn without_key_column(left: &LeftFields<'_>) -> String {
    let places = places(left);
    match places.as_slice() {
        [one] => format!("the key's field {} is not mapped to any column", names::field(one)),
        _ => {
            let (what, _) = listed(&places, ("", "fields"), ("", ""));
            format!("the key's {what} are not mapped to any column")
        }
    }
}

/// `field "a"`, or `fields "a", "b"`, and the verb that goes with it.
fn listed<'w>(places: &[String], noun: (&str, &str), verb: (&'w str, &'w str)) -> (String, &'w str) {
    let shown: Vec<String> = places.iter().map(|place| names::field(place)).collect();
    let (noun, verb) = if shown.len() == 1 { (noun.0, verb.0) } else { (noun.1, verb.1) };
    (format!("{noun} {}", names::list(shown.iter().map(String::as_str))), verb)
}

/// Columns that bear the same name in another spelling, as where a database folds the case of what is not quoted.
fn alike<T: Table>(places: &[String], table: &T, root: &str) -> String {
    let found: Vec<(&String, &str)> = places
        .iter()
        .filter_map(|place| {
            let column = table.columns().iter().find(|column| folded(&column.name) == folded(place))?;
            Some((place, column.name.as_str()))
        })
        .collect();
    let Some((place, column)) = found.first() else { return String::new() };
    let columns = names::list(found.iter().map(|(_, column)| *column));
    // A dot may stand in a name, or between two.
    if place.contains(['.', '"']) {
        return format!(" (it has {columns})");
    }
    format!(" (it has {columns}; names are compared exactly: write columns.{column} = \"{root}.{place}\")")
}

fn folded(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Whether these are the fields of a change event.
pub(super) fn is_change(left: &LeftFields<'_>) -> bool {
    ["before", "after", "op"].iter().all(|wanted| left.iter().any(|(name, _)| name == wanted))
}
