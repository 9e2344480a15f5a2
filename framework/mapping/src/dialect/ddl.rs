//! The forms and limits of the statements that create and alter tables.

use super::capability::Class;
use super::epoch_columns::EpochColumn;

/// The caveat for SQL that replaces the definition of a column.
pub(super) const LOSES_ATTRIBUTES: &str = "add its default and other attributes, or they are lost";

/// How a database creates and alters tables.
#[derive(Debug)]
#[non_exhaustive]
pub struct DdlForms {
    /// Whether the name of a new table includes its schema.
    pub has_schemas: bool,
    /// The text after the closing parenthesis of `CREATE TABLE`, with a leading space.
    pub table_options: &'static str,
    /// Returns the statement that creates a table with the definition of another, without its semicolon. Both
    /// names are quoted.
    pub(crate) copy_statement: Option<fn(table: &str, template: &str) -> String>,
    /// How an index that is not unique is created.
    pub plain_index: PlainIndex,
    /// The keywords that begin such an index within `CREATE TABLE`.
    pub index_keywords: &'static [&'static str],
    /// The type and constraints of a primary key column that the database fills.
    pub generated_key: &'static str,
    /// Whether one `ALTER TABLE` can add several columns.
    pub adds_several_columns: bool,
    /// Returns the text after the type of an added column, with a leading space.
    pub added_column_options: fn(type_name: &str) -> &'static str,
    /// The types whose default must be an expression in parentheses.
    pub(crate) types_without_literal_default: &'static [&'static str],
    /// Returns the SQL that widens a column, without its last semicolon. If there is none, the error tells the
    /// user what to do, without a full stop.
    pub widening_statement: fn(&ColumnChange<'_>) -> Result<String, String>,
    /// What the user has to add to that SQL if the column's attributes are not known.
    pub widening_caveat: Option<&'static str>,
    /// Whether that SQL can also convert the values of a column to JSON, in one transaction.
    pub converts_to_json: bool,
    /// Whether that SQL turns the 32-bit float 0.1 into the 64-bit float 0.1, and not into 0.10000000149.
    pub widens_floats: bool,
    /// Whether the type of a column can be changed without replacing the column.
    pub(crate) changes_types_in_place: bool,
    /// The maximum number of columns in a table.
    pub columns_max: usize,
    /// The maximum number of columns in a key.
    pub key_columns_max: usize,
    /// Returns the SQL that converts a column of numbers since 1970 to instants.
    pub(crate) epoch_conversion: Option<fn(&EpochColumn<'_>) -> String>,
}

impl DdlForms {
    pub(super) const STANDARD: Self = Self {
        has_schemas: true,
        table_options: "",
        copy_statement: None,
        plain_index: PlainIndex::Named,
        index_keywords: &[],
        generated_key: "bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY",
        adds_several_columns: false,
        added_column_options: |_| "",
        types_without_literal_default: &[],
        widening_statement: |ColumnChange { table, column, new_type, .. }| {
            Ok(format!("ALTER TABLE {table} ALTER COLUMN {column} SET DATA TYPE {new_type}"))
        },
        widening_caveat: None,
        converts_to_json: false,
        widens_floats: false,
        changes_types_in_place: true,
        columns_max: usize::MAX,
        key_columns_max: usize::MAX,
        epoch_conversion: None,
    };
}

/// The ways to create an index that is not unique.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum PlainIndex {
    /// `KEY (...)` within `CREATE TABLE`.
    Inline,
    /// `CREATE INDEX ON ...`, for which the database chooses a name.
    Unnamed,
    /// `CREATE INDEX <table>_by_key ON ...`.
    Named,
}

/// A column that needs another type. All names are quoted.
#[derive(Debug)]
#[non_exhaustive]
pub struct ColumnChange<'c> {
    /// The name of the table.
    pub table: &'c str,
    /// The name of the column.
    pub column: &'c str,
    /// A name for the old column, if its values have to be copied.
    pub old_column: &'c str,
    /// The class of the present type.
    pub old_class: Class,
    /// The type that the column needs.
    pub new_type: &'c str,
    /// What the column must keep.
    pub attributes: &'c ColumnAttributes,
    /// Whether the column is NOT NULL.
    pub not_null: bool,
    /// Whether the existing values have to be converted to JSON.
    pub becomes_json: bool,
}

/// The parts of a column's definition that a change of its type would otherwise drop.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct ColumnAttributes {
    /// The collation with which the values compare as before, unless `changes_keys` is set.
    pub collation: Option<String>,
    /// Whether the user must confirm that collation, because it changes which keys of a unique index are
    /// equal.
    pub changes_keys: bool,
    /// The SQL of NOT NULL, the default and other attributes, each after a space, if they are known.
    pub others: Option<String>,
    /// Whether an index or a default rules out the types for text and bytes that have no length.
    pub needs_length: bool,
}
