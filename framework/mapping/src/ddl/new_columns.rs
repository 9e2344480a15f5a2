//! Decides how columns are added to a copy, so that its existing rows equal those of the source.
//!
//! The source sends no events for the values that these rows get from a default or keep through a rename.
//!
//! Invariant: a copy with rows gets a column without the user's choice only if that column is unlikely to be a
//! renamed one, and if the [value of the old rows](super::old_rows) is known.

use oncesink_engine::internal::manual::COPYING_A_TABLE_AGAIN;
use oncesink_engine::internal::{Decision, names};
use oncesink_engine::{BadRecord, Diagnostic, Reason};

use super::old_rows::OldValue;
use super::renamed_paths::RenamedField;
use super::sql::{NewColumn, TableLayout, comment};
use crate::config::template::TableName;
use crate::config::{FieldPath, TableMappingSection};
use crate::declared::TableFactory;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::decode::schema::{AbsentField, Schema};
use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

/// The columns that a copy lacks for some rows.
pub(super) struct CopyAddition<'m> {
    mapping: &'m Mapping,
    factory: TableFactory,
    columns: Vec<AddedColumn>,
}

struct AddedColumn {
    column: NewColumn,
    old_value: OldValue,
    /// The columns of its kind of type that the event lacks.
    lacking: Vec<usize>,
    /// The one of them whose place it takes, and the name of the new field.
    replaced: Option<(usize, String)>,
}

/// The choice that the user has to make before columns are added.
pub(super) struct Question {
    decision: Decision,
    cause: String,
    /// Each answer as a sentence, and the SQL with which that ends, if it has any.
    answers: Vec<(String, String)>,
    closing: Option<String>,
}

impl Question {
    fn message(&self) -> String {
        let answers =
            self.answers.iter().map(|(sentence, sql)| format!("{sentence} {sql}").trim_end().to_owned());
        let parts = [self.cause.clone()].into_iter().chain(answers).chain(self.closing.clone());
        Vec::from_iter(parts).join(" ").replace('\n', " ")
    }

    /// Returns the question as a part of a SQL script, in which every line is a comment.
    pub(super) fn script(&self) -> String {
        let mut script = comment(&self.decision.label(&self.cause));
        for (sentence, sql) in &self.answers {
            script += &comment(sentence);
            script.extend(sql.lines().map(comment));
        }
        script.extend(self.closing.as_deref().map(comment));
        script
    }
}

impl<'m> CopyAddition<'m> {
    /// Judges each column by the first of `rows` that has its field. Returns `None` without any column.
    pub(super) fn new(mapping: &'m Mapping, rows: &[JsonNode<'_>], columns: Vec<NewColumn>) -> Option<Self> {
        let factory = mapping.table_factory.filter(|_| !columns.is_empty())?;
        let layout = TableLayout { columns, ..TableLayout::default() };
        let name = TableName { schema: None, table: mapping.table.display() };
        let added = (factory.table)(&layout.declared(&name, factory.dialect));

        let section = &mapping.section;
        let rows = Vec::from_iter(rows.iter().map(|row| (row.schema, field_names(*row))));
        let judge = |(nth, column): (usize, NewColumn)| {
            let declaration = rows.iter().find_map(|(row, _)| {
                let is_document = (*row)?.field("_id").is_some();
                Some((declaration(section, (*row)?, "", &column.name)?, is_document))
            });
            let old_value = declaration.map_or_else(OldValue::unknown, |((field, schema), is_document)| {
                OldValue::of_field(field, schema, is_document, column.of, factory.dialect)
            });

            let is_its_field = |field: &String| section.naming.column_name(field) == column.name;
            let found =
                rows.iter().find_map(|(_, fields)| Some((fields, fields.iter().position(is_its_field)?)));
            let Some((fields, position)) = found else {
                return AddedColumn { column, old_value, lacking: Vec::new(), replaced: None };
            };

            let places = Places::new(mapping, fields);
            let mut lacking = places.lacking_columns();
            lacking.retain(|old| TypeKind::of(&*mapping.table, *old) == TypeKind::of(&*added, nth));
            let replaced =
                places.replaced_column(position, &lacking, matches!(old_value, OldValue::Certain(_)));
            AddedColumn {
                column,
                old_value,
                replaced: replaced.map(|old| (old, fields[position].clone())),
                lacking,
            }
        };
        let columns = Vec::from_iter(layout.columns.into_iter().enumerate().map(judge));
        Some(Self { mapping, factory, columns })
    }

    /// Returns the columns with the defaults that are certain.
    pub(super) fn into_certain_columns(self) -> Vec<NewColumn> {
        let certain = |AddedColumn { column, old_value, .. }| match old_value {
            OldValue::Certain(literal) => NewColumn { default: Some(literal), ..column },
            OldValue::Null | OldValue::Doubtful(_) => column,
        };
        self.columns.into_iter().map(certain).collect()
    }

    /// Returns whether the user has something to decide if the copy has rows.
    pub(super) fn needs_decision(&self) -> bool {
        self.columns
            .iter()
            .any(|added| added.replaced.is_some() || matches!(added.old_value, OldValue::Doubtful(_)))
    }

    /// Returns what that is.
    pub(super) fn question(&self, routes: &TopicRoutes) -> Option<Question> {
        let table = &self.mapping.table;
        if let Some(question) = self.columns.iter().find_map(|added| self.rename_question(added, routes)) {
            return Some(question);
        }

        let doubtful = self.columns.iter().find(|added| matches!(added.old_value, OldValue::Doubtful(_)))?;
        Some(Question {
            decision: Decision::NewColumn,
            cause: format!(
                "{}: the event does not show what the old rows have in the new column {}.",
                table.display(),
                names::field(&doubtful.column.name)
            ),
            answers: vec![("Confirm that in the source, and run:".to_owned(), self.statement(&self.columns))],
            closing: Some(format!(
                "For NULL, omit the DEFAULT. If the rows differ, see {COPYING_A_TABLE_AGAIN}"
            )),
        })
    }

    fn rename_question(&self, added: &AddedColumn, routes: &TopicRoutes) -> Option<Question> {
        let (mapping, (column, new_name)) = (self.mapping, added.replaced.as_ref()?);
        let Some(ColumnSource::Field(slot)) = mapping.sources[*column] else { return None };
        let (table, new) = (&mapping.table, &added.column.name);
        let old = &table.columns()[*column].name;

        let lines = RenamedField { mapping, slot, new_name }.new_lines(routes).join(", and ");
        let begin = "If it was renamed, let all partitions catch up or stop";
        let rename = format!(
            "ALTER TABLE {} RENAME COLUMN {} TO {};",
            table.sql(),
            table.quoted(old),
            table.quoted(new)
        );
        let has_path = mapping.section.columns.get(old).is_some_and(|options| options.value.has_source());
        let renamed = match (has_path, lines.is_empty()) {
            (true, _) => (format!("{begin}, and replace the old name with {lines}."), String::new()),
            (false, true) => (format!("{begin}, and run:"), rename),
            (false, false) => (format!("{begin}, replace the old name with {lines}, and run:"), rename),
        };

        let exclude = mapping.section.excluded.line_with(&[FieldPath::Row(vec![old.clone()]).to_string()]);
        let own_column = format!("If the source never had {}, set {exclude}", names::field(old));
        Some(Question {
            decision: Decision::RenamedColumn,
            cause: format!(
                "{}: {} takes the place of {}.",
                table.display(),
                names::field(new),
                names::field(old)
            ),
            answers: vec![
                renamed,
                (
                    "If it is new, confirm its value in the old rows, and run:".to_owned(),
                    self.statement([added]),
                ),
            ],
            closing: (!has_path).then_some(own_column),
        })
    }

    /// Returns the SQL that adds these columns with their likely defaults.
    fn statement<'c>(&self, columns: impl IntoIterator<Item = &'c AddedColumn>) -> String {
        let with_default = |added: &AddedColumn| NewColumn {
            default: added.old_value.literal().map(str::to_owned),
            ..added.column.clone()
        };
        let layout = TableLayout {
            columns: columns.into_iter().map(with_default).collect(),
            ..TableLayout::default()
        };
        layout.add(&self.mapping.table.sql(), self.factory.dialect)
    }

    /// Returns the warning that says what the old rows are assumed to have, if no decision is needed.
    pub(super) fn warning(&self) -> Diagnostic {
        let table = &self.mapping.table;
        let assumption = |added: &AddedColumn| {
            let value = added.old_value.literal().unwrap_or("NULL");
            let lacking = added.lacking.last().map(|old| names::field(&table.columns()[*old].name));
            let lacking = lacking.map(|old| format!(" for an event that lacks {old},")).unwrap_or_default();
            format!(
                "column {} is added{lacking} with {value} in the old rows",
                names::field(&added.column.name)
            )
        };
        let assumptions = Vec::from_iter(self.columns.iter().map(assumption));
        let message = format!("table {}: {}", table.display(), assumptions.join("; "));

        let may_be_renamed = self.columns.iter().any(|added| !added.lacking.is_empty());
        let code = if may_be_renamed { "possible_rename" } else { "assumed_value" };
        let advice = "No event shows these rows. If the source has other values there, as after a rename, a computed \
                      default or a changed one, copy the table again";
        self.mapping.table_warning(code, message).with_advice(advice).with_manual(COPYING_A_TABLE_AGAIN)
    }
}

impl RowStep<'_, '_> {
    /// Turns the error for unknown fields into the decision for which the sink does not add their columns.
    pub(super) fn ask_about_new_columns(&self, bad: &mut BadRecord) {
        if bad.reason == Reason::UnknownField
            && self.mapping.section.is_copy()
            && let Some((Ok(columns), row)) = self.columns_to_add().zip(self.row())
            && let Some(question) = CopyAddition::new(self.mapping, &[row], columns)
                .and_then(|addition| addition.question(self.input.topic))
        {
            bad.message = question.message();
            question.decision.blame(bad);
        }
    }
}

/// Returns the names of a row's fields in the order of the source's columns.
fn field_names(row: JsonNode<'_>) -> Vec<String> {
    match row.schema.and_then(Schema::fields) {
        Some(fields) => fields.iter().map(|(name, _)| name.clone()).collect(),
        None => {
            json::fields(row.raw).unwrap_or_default().into_iter().map(|(name, _)| name.into_owned()).collect()
        }
    }
}

/// Finds the field for a column in an object, whose flattened names begin with `prefix`.
fn declaration<'s>(
    section: &TableMappingSection,
    object: &'s Schema,
    prefix: &str,
    column: &str,
) -> Option<(&'s AbsentField, &'s Schema)> {
    object.fields()?.iter().find_map(|(name, schema)| {
        let joined = format!("{prefix}{name}");
        if section.naming.column_name(&joined) == column {
            return Some((object.absent_field(name)?, &**schema));
        }

        // Other objects are not entered, because a small schema can have millions of paths.
        let leads_there = column.starts_with(&section.naming.column_name(&joined));
        let separator = section.flatten.as_ref().filter(|_| leads_there)?;
        declaration(section, schema, &(joined + separator), column)
    })
}

/// Compares the order of an event's fields with that of the table's columns. Key columns are left out, because
/// a table that the sink has created begins with them.
struct Places<'m> {
    mapping: &'m Mapping,
    /// The column that each field fills, if there is one.
    filled: Vec<Option<usize>>,
}

impl<'m> Places<'m> {
    fn new(mapping: &'m Mapping, fields: &[String]) -> Self {
        let column_of = |field: &String| {
            let source = Some(ColumnSource::Field(mapping.slot_for(field)?));
            Self::plain_columns(mapping).find(|column| mapping.sources[*column] == source)
        };
        Self { mapping, filled: fields.iter().map(column_of).collect() }
    }

    /// Returns the columns outside the key that take a field of the row.
    fn plain_columns(mapping: &Mapping) -> impl Iterator<Item = usize> {
        (0..mapping.real_table().columns().len()).filter(|column| {
            matches!(mapping.sources[*column], Some(ColumnSource::Field(_))) && !mapping.key.contains(column)
        })
    }

    fn lacking_columns(&self) -> Vec<usize> {
        let has_field = |column: &usize| {
            self.filled
                .iter()
                .flatten()
                .any(|other| self.mapping.sources[*other] == self.mapping.sources[*column])
        };
        Self::plain_columns(self.mapping).filter(|column| !has_field(column)).collect()
    }

    /// Returns the first of the `lacking` columns that has the same neighbours as the field at `position`.
    fn replaced_column(
        &self,
        position: usize,
        lacking: &[usize],
        has_certain_default: bool,
    ) -> Option<usize> {
        let (before, after) = self.filled.split_at(position);
        let neighbours = (before.iter().flatten().next_back(), after.iter().flatten().next());

        let behaviour = self.mapping.table.behaviour();
        lacking.iter().copied().find(|column| {
            let present = self.filled.iter().flatten();
            let previous = present.clone().filter(|other| *other < column).max();
            let next = present.filter(|other| *other > column).min();

            // Such a column is likely to be the copy's own, like the time at which a row was loaded. The
            // newest column of the source looks the same, and its new default would hide that its values are
            // lost.
            let is_trailing_default = next.is_none()
                && !has_certain_default
                && behaviour.columns_with_default.contains(column)
                && !behaviour.typed_null_defaults.contains(column);
            (previous, next) == neighbours && !is_trailing_default
        })
    }
}

/// What a column holds, as far as the type of its field can tell. A copy may have a wider or a more specific
/// type than the sink would choose, such as an enum for a string.
#[derive(PartialEq, Eq)]
enum TypeKind {
    Integer,
    Timestamp,
    Text,
    Other(Class),
}

impl TypeKind {
    fn of(table: &dyn Table, column: usize) -> Self {
        match table.class(column) {
            Some(Class::Integer | Class::Unsigned | Class::Year) => Self::Integer,
            // MySQL's boolean is a small integer, and arrives as one.
            Some(Class::Boolean) if table.detail(column).is_integer => Self::Integer,
            Some(Class::Instant | Class::WallTime) => Self::Timestamp,
            Some(Class::Money) => Self::Other(Class::Decimal),
            Some(
                Class::Text
                | Class::FoldedText
                | Class::Enum
                | Class::Set
                | Class::Network
                | Class::Xml
                | Class::Range,
            )
            | None => Self::Text,
            Some(class) => Self::Other(class),
        }
    }
}
