//! Builds the messages about fields that have no column, and the warnings about a table or a column.
//!
//! A message names fields, but never quotes a value.

use std::borrow::Cow;

use oncesink_engine::internal::Explanation;
use oncesink_engine::internal::manual::CHANGING_A_PIPELINE;
use oncesink_engine::internal::names;
use oncesink_engine::{Diagnostic, command_hints};

use super::mapping::Mapping;
use super::projection::{UnmappedFieldPart, UnmappedFields, paths};
use super::source::ColumnSource;
use crate::config::UnknownFields;
use crate::config::naming::FieldNaming;
use crate::config::quoting::toml_key;
use crate::decode::debezium::DELETED;
use crate::decode::json;
use crate::value::Value;

impl Mapping {
    /// Creates a warning whose subject is the table, for its definition.
    pub(crate) fn table_warning(&self, code: &'static str, message: impl Into<Explanation>) -> Diagnostic {
        Diagnostic::explained(code, message.into()).about(self.table.display())
    }

    /// Returns a text such as `column public.orders.id`.
    pub(crate) fn describe_column(&self, column: usize) -> String {
        format!("column {}.{}", self.table.display(), self.table.columns()[column].name)
    }

    /// Creates a warning whose message begins with a column.
    pub(crate) fn column_warning(&self, code: &'static str, column: usize, finding: &str) -> Diagnostic {
        Diagnostic::warning(code, format!("{}: {finding}", self.describe_column(column)))
    }
}

/// Describes fields that have no column, and suggests a fix if the cause can be recognized.
pub(crate) fn without_column(
    left: &UnmappedFields<'_>,
    mapping: &Mapping,
    cells: &[Option<Value<'_>>],
) -> String {
    let places = paths(left);
    let (what, has) = listed(&places, ("field", "fields"), ("has", "have"));
    if mapping.is_statement() && !is_change_event(left) {
        return format!(
            "{what} {has} no parameter in sql (use such fields in sql or in columns, or set unknown_fields = \
             \"ignore\" to drop them all)"
        );
    }

    let message = format!("{what} {has} no column in {}", mapping.table.display());
    if is_change_event(left) {
        return format!("{message}: this is a Debezium change event; set format = \"debezium\"");
    }
    if left.iter().any(|(name, _)| name == DELETED) {
        return format!(
            "{message}: this is a flattened Debezium event; set format = \"debezium\", or its deletes are \
             written as rows"
        );
    }
    if let Some(column) = left.iter().find_map(|(name, rest)| flattened_column(name, rest, mapping, cells)) {
        return message + &flatten_advice(column);
    }
    if mapping.section.rows.is_some() && left.iter().all(|(name, _)| name.starts_with("value.")) {
        return format!(
            "{message} (the option rows leaves this out; map it in columns, or, if it is \
             not needed, set unknown_fields = \"ignore\", which drops all such fields and every record that \
             lacks the rows)"
        );
    }
    let explanation = alike(&places, mapping);
    if !explanation.is_empty() || mapping.table_factory.is_none() || mapping.section.adds_columns {
        return message + &explanation;
    }

    if mapping.section.by_name == Some(false) {
        return message
            + " (map it in columns; the option unknown_fields can also keep or ignore all such fields)";
    }
    format!(
        "{message} (if it is new, {} prints the SQL for waiting records; to map or ignore it, see \
         {CHANGING_A_PIPELINE})",
        command_hints::command("check")
    )
}

/// Returns a column that the row's `cells` leave empty, and that `flatten = "_"` would fill from this field.
pub(crate) fn flattened_column<'m>(
    field: &str,
    rest: &UnmappedFieldPart<'_>,
    mapping: &'m Mapping,
    cells: &[Option<Value<'_>>],
) -> Option<&'m str> {
    let section = &mapping.section;
    let UnmappedFieldPart::Whole(raw) = rest else { return None };
    if section.flatten.is_some() || section.by_name == Some(false) {
        return None;
    }

    let members = json::fields(raw).ok()?;
    let is_filled_by_member = |column: &&str| {
        members.iter().any(|(name, _)| section.naming.matches(&format!("{field}_{name}"), column))
    };
    let empty = mapping.table.columns().iter().zip(cells).filter(|(_, cell)| cell.is_none());
    empty.map(|(column, _)| column.name.as_str()).find(is_filled_by_member)
}

fn flatten_advice(columns: &str) -> String {
    format!(" (it has {columns}; to fill such columns from nested fields, set flatten = \"_\")")
}

/// Describes a field that is not ignored because it differs from an unfilled column only by case.
pub(crate) fn near_miss(place: &str, column: &str, mapping: &Mapping) -> String {
    format!(
        "field {} differs only by case from column {}.{column}, which the record does not fill, so it is not \
         ignored; set names = \"ignore-case\", or set columns.{column} to the field path to use",
        names::field(place),
        mapping.table.display()
    )
}

/// Returns the value of `names` with which a field would match a column that it does not match exactly.
pub(crate) fn naming_option(field: &str, column: &str) -> Option<&'static str> {
    let options = [(FieldNaming::IgnoreCase, "ignore-case"), (FieldNaming::SnakeCase, "snake-case")];
    options
        .into_iter()
        .find(|(naming, _)| field != column && naming.matches(field, column))
        .map(|(_, word)| word)
}

/// Returns `field "a"` or `fields "a", "b"`, and the form of the verb that agrees with it.
fn listed<'w>(places: &[String], noun: (&str, &str), verb: (&'w str, &'w str)) -> (String, &'w str) {
    let shown: Vec<String> = places.iter().map(|place| names::field(place)).collect();
    let (noun, verb) = if shown.len() == 1 { (noun.0, verb.0) } else { (noun.1, verb.1) };
    (format!("{noun} {}", names::list(shown.iter().map(String::as_str))), verb)
}

/// Explains why fields do not go to columns that have the same name, or another spelling of it.
fn alike(places: &[String], mapping: &Mapping) -> String {
    let section = &mapping.section;
    let found: Vec<(&String, &str)> = places
        .iter()
        .filter_map(|place| {
            let columns = || mapping.table.columns().iter().map(|column| column.name.as_str());
            let same = columns().find(|column| column == place);
            Some((place, same.or_else(|| columns().find(|column| folded(column) == folded(place)))?))
        })
        .collect();
    let Some(&(place, column)) = found.first() else { return String::new() };

    let columns = names::list(found.iter().map(|(_, column)| *column));
    let root = if section.rows.is_some() || section.is_debezium { "row" } else { "value" };
    let filled_by = if section.columns.get(column).is_some_and(|keys| keys.value.has_source()) {
        Some(format!("columns.{column}"))
    } else if section.soft.as_ref().is_some_and(|soft| soft.value == column) {
        Some("the option delete".to_owned())
    } else {
        matches!(&section.unknown_fields, UnknownFields::Column(rest) if rest == column)
            .then(|| "the option unknown_fields".to_owned())
    };

    let is_from_record_key = |key: &&usize| {
        mapping.table.columns()[**key].name == column
            && matches!(mapping.sources[**key], Some(ColumnSource::Key(_) | ColumnSource::KeyBytes))
    };
    if let Some(key) = mapping.key.iter().find(is_from_record_key) {
        let choice = mapping.choice_of_key(*key, place, None);
        return format!(", because columns.{column} takes the record key. {choice}");
    }

    let exclude = section.excluded.line_with(std::slice::from_ref(place));
    if section.soft.as_ref().is_some_and(|soft| soft.value == column) && !section.writes_tombstones() {
        let store = match naming_option(place, column).filter(|_| place != column) {
            Some(option) => format!("To write it there, set names = {option:?}"),
            None => "To store it, name another column in that option".to_owned(),
        };
        return format!(
            ", and column {column} is filled by the option delete. {store}. To drop it, set {exclude}, which \
             writes such rows as not deleted"
        );
    }

    let other_use = format!("map the field to another column, or set {exclude} to drop it");
    let entry = format!("columns.{} = \"{root}.{place}\"", toml_key(column));
    match filled_by {
        Some(option) => format!(" (column {column} is filled by {option} instead; {other_use})"),
        None if section.flatten.is_none() && place != column && place.replace('.', "_") == column => {
            flatten_advice(&columns)
        }
        // No field path can be suggested, because a dot may be part of a name or separate two names.
        None if place.contains(['.', '"']) => format!(" (it has {columns})"),
        None if section.by_name == Some(false) => {
            format!(" (it has {columns}, but by_name is false: write {entry})")
        }
        None if section.naming.matches(place, column) => {
            format!(" (column {column} is filled by another field; {other_use})")
        }
        None => {
            let or_option = naming_option(place, column).map(|option| format!(", or set names = {option:?}"));
            let why = if mapping.matcher.is_exact() { "names are compared exactly: " } else { "" };
            format!(" (it has {columns}; {why}write {entry}{})", or_option.unwrap_or_default())
        }
    }
}

fn folded(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns whether these are the fields of a Debezium change event.
pub(crate) fn is_change_event(left: &[(Cow<'_, str>, UnmappedFieldPart<'_>)]) -> bool {
    ["before", "after", "op"].iter().all(|wanted| left.iter().any(|(name, _)| name == wanted))
}
