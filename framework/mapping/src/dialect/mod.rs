//! Describes how the SQL of one database differs from that of others.
//!
//! Invariant: no shared code outside this module asks which database it works for. It reads a [`SqlDialect`].

pub mod capability;
pub(crate) mod command;
pub(crate) mod ddl;
pub(crate) mod epoch_columns;
pub(crate) mod jdbc;
pub(crate) mod json;
pub(crate) mod mode;
pub(crate) mod mysql;
pub(crate) mod names;
pub(crate) mod operands;
pub(crate) mod postgres;
pub(crate) mod sqlite;
pub(crate) mod tokens;
pub(crate) mod types;
pub(crate) mod writes;

use self::capability::{Class, OptionalFeature, Support, Target};
use self::ddl::DdlForms;
use self::names::NameRules;
use self::tokens::LexicalRules;
use self::types::{ColumnType, TypeRules};
use crate::dialect::mode::Mode;

/// The dialects of the bundled databases.
pub(crate) static BUNDLED: [&SqlDialect; 3] = [&postgres::POSTGRES, &mysql::MYSQL, &sqlite::SQLITE];

/// Everything that shared code knows about a database. Start with [`SqlDialect::new`], and assign the fields
/// in which the database differs.
#[derive(Debug)]
#[non_exhaustive]
pub struct SqlDialect {
    /// The value of the option `kind` that selects the database.
    pub kind: &'static str,
    /// The name of the database, for use in messages.
    pub name: &'static str,
    /// How SQL text is split into tokens.
    pub lexical: LexicalRules,
    /// How names are quoted, compared and limited.
    pub names: NameRules,
    /// The names and properties of column types.
    pub types: TypeRules,
    /// The statements that create and alter tables.
    pub ddl: DdlForms,
    /// The supported modes, options and types.
    pub capabilities: Capabilities,
    /// Returns a statement that is prepared to check a column's expression. The names are quoted. In the
    /// position of the expression, the database must reject column names, aggregates and set functions.
    pub expression_probe: fn(table: &str, column: &str, expression: &str) -> String,
    /// Whether `insert-ignore` skips a row that conflicts on any unique index, even if `key` is set.
    pub ignores_any_conflict: bool,
    /// This is present if the connector can merge unknown fields, and move them to their own columns.
    pub(crate) json: Option<json::JsonForms>,
    target: Option<Target>,
}

impl SqlDialect {
    /// Creates a dialect with these type names that otherwise follows standard SQL and has no limits.
    pub const fn new(kind: &'static str, name: &'static str, type_name: fn(ColumnType) -> String) -> Self {
        Self {
            kind,
            name,
            lexical: LexicalRules::STANDARD,
            names: NameRules::STANDARD,
            types: TypeRules::new(type_name),
            ddl: DdlForms::STANDARD,
            capabilities: Capabilities {
                mode: |_| Support::Yes,
                option: |_| Support::Yes,
                written: |_| Support::Yes,
                as_key: |class| match class {
                    Class::FoldedText
                    | Class::Json
                    | Class::Array
                    | Class::Money
                    | Class::Xml
                    | Class::Range
                    | Class::Geometry
                    | Class::Search => Support::No(capability::UNKNOWN_EQUALITY),
                    _ => Support::Yes,
                },
                types: |_| &[],
            },
            expression_probe: |_, _, expression| format!("SELECT 1 WHERE ({expression}) IS NULL"),
            ignores_any_conflict: false,
            json: None,
            target: None,
        }
    }

    /// Returns the bundled database that has this dialect, if there is one.
    pub const fn target(&self) -> Option<Target> {
        self.target
    }
}

impl Target {
    /// Returns the dialect of this database.
    #[doc(hidden)]
    pub const fn dialect(self) -> &'static SqlDialect {
        match self {
            Self::Postgres => &postgres::POSTGRES,
            Self::Mysql => &mysql::MYSQL,
            Self::Sqlite => &sqlite::SQLITE,
        }
    }
}

/// One database's column of the capability matrix.
#[derive(Debug)]
#[non_exhaustive]
pub struct Capabilities {
    /// Returns whether a write mode is supported.
    pub mode: fn(Mode) -> Support,
    /// Returns whether an option is supported.
    pub option: fn(OptionalFeature) -> Support,
    /// Returns whether columns of a class can be written.
    pub written: fn(Class) -> Support,
    /// Returns whether columns of a class can be key columns.
    pub as_key: fn(Class) -> Support,
    /// Returns the names of the types in a class.
    pub types: fn(Class) -> &'static [&'static str],
}

/// The SQL with which a server compares versions that are stored as text. An embedded database needs none,
/// because it can call the comparison as a collation.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct TextFunctions {
    /// Makes an expression independent of the character set and collation of its column.
    pub text: fn(&str) -> String,
    /// Makes the result of `text` compare byte by byte.
    pub bytes: fn(&str) -> String,
    /// Returns the number of days from any fixed day to a date in ISO 8601 text.
    pub days: fn(&str) -> String,
    /// The operator that matches a regular expression.
    pub match_operator: &'static str,
    /// The further arguments with which `REGEXP_REPLACE` replaces all matches.
    pub replace_flags: &'static str,
    /// The arguments of `CONCAT` that spell a reference to the first capture group.
    pub first_group: &'static str,
}
