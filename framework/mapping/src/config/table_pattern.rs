//! [`TablePattern`], a table name that has fields of the record in it, such as `ev_${value.type|snake-case}`.
//!
//! Invariant: the text of a field stays within one part of the name, so it can never select a schema.

use std::borrow::Cow;
use std::sync::Arc;

use oncesink_engine::internal::path::Path;

use super::field_path::FieldPath;
use super::quoting::{literal_string, toml_string};
use super::template::{NameFilter, NamePiece, NameTemplate, TableName};
use super::when::FilterInput;
use crate::decode::error::RecordError;

/// The option `table` of a mapping whose records name their tables.
#[derive(Clone, Debug)]
pub(crate) struct TablePattern {
    template: NameTemplate,
    /// The index of the mapping among those of its topic.
    pub(crate) index: usize,
    /// The names of the sink's other mappings.
    others: Vec<NameTemplate>,
    /// The schema of the names that have none, if it is known.
    pub(crate) default_schema: Option<String>,
}

/// How the options of a table mapping arrive at their table.
#[derive(Clone, Debug, Default)]
pub(crate) enum TableChoice {
    /// The topic decides it.
    #[default]
    Fixed,
    /// Each record names one.
    Pattern(Arc<TablePattern>),
    /// This copy of the options applies to one of the tables that records name.
    Member(Arc<TablePattern>, TableName),
}

impl TablePattern {
    /// Returns `None` unless the template has a field.
    pub(super) fn new(
        template: NameTemplate,
        index: usize,
        others: impl FnOnce() -> Vec<NameTemplate>,
    ) -> Option<Self> {
        template.fields().next()?;
        Some(Self { template, index, others: others(), default_schema: None })
    }

    /// Returns the pattern with its placeholders, in the form of a name.
    pub(crate) fn text(&self) -> TableName {
        self.template.text()
    }

    /// Returns the pattern in the form of a name that has `%` in the place of each placeholder.
    pub(crate) fn with_wildcards(&self) -> TableName {
        let text = |pieces: &Vec<NamePiece>| {
            String::from_iter(pieces.iter().map(|piece| match piece {
                NamePiece::Text(text) => text.as_str(),
                NamePiece::Field(..) => "%",
            }))
        };
        TableName { schema: self.template.schema.as_ref().map(text), table: text(&self.template.table) }
    }

    /// Returns whether all tables have the same name in different schemas, as those of tenants do.
    pub(crate) fn varies_only_in_schema(&self) -> bool {
        self.template.table.iter().all(|piece| piece.field().is_none())
    }

    pub(crate) fn field_paths(&self) -> impl Iterator<Item = &FieldPath> {
        self.template.fields().map(|(path, _)| path)
    }

    /// Returns whether the name needs the record's value, which a tombstone does not have.
    pub(crate) fn reads_value(&self) -> bool {
        self.field_paths().any(|path| matches!(path, FieldPath::Record(Path::Value(_)) | FieldPath::Schema))
    }

    /// Returns whether a record lacks a header that the name needs.
    pub(crate) fn lacks_header(&self, input: FilterInput<'_, '_>) -> bool {
        let mut headers =
            self.field_paths().filter(|path| matches!(path, FieldPath::Record(Path::Header(_))));
        headers.any(|path| matches!(input.text_at(path), Ok(None)))
    }

    /// Replaces the content of `name` with the name that a record gives. The inner error says why it gives
    /// none.
    #[inline]
    pub(crate) fn name(
        &self,
        input: FilterInput<'_, '_>,
        name: &mut TableName,
    ) -> Result<Result<(), String>, RecordError> {
        match &self.template.schema {
            None => name.schema = None,
            Some(pieces) => {
                if let Err(why) = fill(pieces, input, true, name.schema.get_or_insert_default())? {
                    return Ok(Err(why));
                }
            }
        }
        fill(&self.template.table, input, false, &mut name.table)
    }

    /// Returns the conditions, as TOML, that select the records which have the same fields in the name as
    /// this one.
    pub(crate) fn conditions_of(&self, input: FilterInput<'_, '_>) -> Option<Vec<String>> {
        let mut conditions = Vec::new();
        for path in self.field_paths() {
            let text = input.text_at(path).ok()??;
            let condition = format!("when.{} = {}", toml_string(&path.to_string()), literal_string(&text));
            conditions.extend(Some(condition).filter(|new| !conditions.contains(new)));
        }
        Some(conditions)
    }

    /// Returns whether a name belongs to another mapping of the sink. That mapping has either this very name,
    /// or a pattern that fits it with more fixed text.
    pub(crate) fn is_name_of_other_mapping(&self, name: &TableName) -> bool {
        let own = self.fixed_length(&self.template, name);
        self.others.iter().any(|other| self.fixed_length(other, name) > own)
    }

    /// Returns whether two names mean the same table.
    pub(crate) fn is_same_table(&self, one: &TableName, other: &TableName) -> bool {
        one.table == other.table && self.schema_of(one) == self.schema_of(other)
    }

    /// Returns the name by which a record would reach a table, if there is one. `table` has the form that
    /// messages use.
    pub(crate) fn name_of(&self, table: &str, has_schema: bool) -> Option<TableName> {
        let name = |schema: Option<&str>, table: &str| TableName {
            schema: schema.filter(|_| self.template.schema.is_some()).map(str::to_owned),
            table: table.to_owned(),
        };
        let is_own = |name: &TableName| {
            self.fixed_length(&self.template, name).is_some() && !self.is_name_of_other_mapping(name)
        };

        if !has_schema {
            return Some(name(self.text().schema.as_deref(), table)).filter(is_own);
        }
        table.match_indices('.').map(|(dot, _)| name(Some(&table[..dot]), &table[dot + 1..])).find(is_own)
    }

    /// Returns how much of a name is the fixed text of a template, or `None` if the name does not fit it.
    fn fixed_length(&self, template: &NameTemplate, name: &TableName) -> Option<usize> {
        let schema = self.schema_of(name);
        let of_schema = match &template.schema {
            Some(pieces) => fixed_length(pieces, schema?)?,
            None if schema == self.default_schema.as_deref() => schema.map_or(0, str::len),
            None => return None,
        };
        Some(of_schema + fixed_length(&template.table, &name.table)?)
    }

    fn schema_of<'n>(&'n self, name: &'n TableName) -> Option<&'n str> {
        name.schema.as_deref().or(self.default_schema.as_deref())
    }
}

impl NameTemplate {
    /// Returns whether this name can stand for a table. `needs_no_schema` says that the database finds that
    /// table by its unqualified name.
    pub(crate) fn can_name(&self, table: &TableName, needs_no_schema: bool) -> bool {
        let fits_schema = match (&self.schema, &table.schema) {
            (Some(pieces), Some(schema)) => fixed_length(pieces, schema).is_some(),
            _ => needs_no_schema,
        };
        fits_schema && fixed_length(&self.table, &table.table).is_some()
    }
}

/// Replaces the content of `part` with one part of a name. The inner error says why there is none.
fn fill(
    pieces: &[NamePiece],
    input: FilterInput<'_, '_>,
    is_schema: bool,
    part: &mut String,
) -> Result<Result<(), String>, RecordError> {
    part.clear();
    for piece in pieces {
        let (path, filters) = match piece {
            NamePiece::Text(text) => {
                part.push_str(text);
                continue;
            }
            NamePiece::Field(path, filters) => (path, filters),
        };

        let text = input.text_at(path)?.unwrap_or_default();
        let text = filters.iter().fold(text, |text, filter| Cow::Owned(NameFilter::apply(*filter, &text)));

        // Bytes that are not UTF-8 have become replacement characters, which would merge different values.
        let problem = if text.is_empty() {
            "is missing, null, empty, an object or an array"
        } else if text.contains(|next: char| next.is_control() || next == char::REPLACEMENT_CHARACTER) {
            "has a control character, or is not valid UTF-8"
        } else if is_schema && text.contains('.') {
            "has a dot, which cannot be part of a schema's name"
        } else {
            part.push_str(&text);
            continue;
        };
        return Ok(Err(format!("{path} {problem}")));
    }
    Ok(Ok(()))
}

/// Returns the length of the fixed text in some pieces, if a text fits them.
fn fixed_length(pieces: &[NamePiece], text: &str) -> Option<usize> {
    match pieces {
        [] => text.is_empty().then_some(0),
        [NamePiece::Text(fixed), rest @ ..] => {
            Some(fixed.len() + fixed_length(rest, text.strip_prefix(fixed.as_str())?)?)
        }
        [NamePiece::Field(..), rest @ ..] => {
            text.char_indices().find_map(|(at, last)| fixed_length(rest, &text[at + last.len_utf8()..]))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::template::PlaceholderValues;

    fn pattern(own: &str, others: &[&str]) -> TablePattern {
        let parse = |text: &str| PlaceholderValues::of("t").parse(text).unwrap();
        let others = || others.iter().map(|other| parse(other)).collect();
        let pattern = TablePattern::new(parse(own), 0, others).unwrap();
        TablePattern { default_schema: Some("public".to_owned()), ..pattern }
    }

    #[test]
    fn a_table_belongs_to_the_name_with_the_most_fixed_text() {
        let others = ["ev_${value.type}_lines", "public.ev_audit", "archive.ev_old", "ev_${key}", "orders"];
        for (own, table, expected) in [
            ("ev_${value.type}", "public.ev_paid", Some("ev_paid")),
            ("ev_${value.type}", "public.ev_a.b", Some("ev_a.b")),
            ("ev_${value.type}", "public.ev_old", Some("ev_old")),
            ("ev_${value.type}", "public.ev_", None),
            ("ev_${value.type}", "public.ev_audit", None),
            ("ev_${value.type}", "public.ev_paid_lines", None),
            ("ev_${value.type}_lines", "public.ev_paid_lines", Some("ev_paid_lines")),
            ("t_${header.tenant}.orders", "t_acme.orders", Some("t_acme.orders")),
            ("t_${header.tenant}.orders", "public.orders", None),
            ("${header.tenant}.orders", "public.orders", None),
        ] {
            let name = pattern(own, &others).name_of(table, true);
            assert_eq!(name.map(|name| name.display()).as_deref(), expected, "{own} {table}");
        }
    }
}
