//! The dialect of SQLite.

use super::capability::{self, Class, Target};
use super::ddl::{ColumnChange, DdlForms};
use super::names::NameRules;
use super::tokens::LexicalRules;
use super::types::{ColumnType, TypeRules, decimal_size};
use super::{Capabilities, SqlDialect};

/// The dialect of SQLite.
pub static SQLITE: SqlDialect = SqlDialect {
    target: Some(Target::Sqlite),
    json: Some(super::json::sqlite::FORMS),
    lexical: LexicalRules {
        has_bracket_quotes: true,
        reads_unknown_names_as_strings: true,
        begins_placeholder: |first, second| {
            matches!((first, second), ('?' | '$' | '@', _) | (':', '0'..='9'))
        },
        ..LexicalRules::STANDARD
    },
    names: NameRules {
        comparison_form: str::to_ascii_lowercase,
        // A column with this name would hide the row's own id.
        avoided_columns: &["rowid"],
        system_prefix: Some("sqlite_"),
        reserves_system_prefix: true,
        ..NameRules::STANDARD
    },
    types: TypeRules {
        parameter: |class, _| (class == Class::Untyped).then_some("any"),
        jdbc: Some(&super::jdbc::SQLITE),
        ..TypeRules::new(type_name)
    },
    ddl: DdlForms {
        has_schemas: false,
        generated_key: "INTEGER PRIMARY KEY",
        widening_statement,
        widening_caveat: Some(super::ddl::LOSES_ATTRIBUTES),
        converts_to_json: true,
        changes_types_in_place: false,
        columns_max: 2000,
        epoch_conversion: Some(super::epoch_columns::sqlite),
        ..DdlForms::STANDARD
    },
    capabilities: Capabilities {
        mode: |mode| capability::mode(mode).on(Target::Sqlite),
        option: |option| capability::option(option).on(Target::Sqlite),
        written: |class| capability::written(class).on(Target::Sqlite),
        as_key: |class| capability::as_key(class).on(Target::Sqlite),
        types: types_of_class,
    },
    ..SqlDialect::new("sqlite", "SQLite", type_name)
};

fn widening_statement(change: &ColumnChange<'_>) -> Result<String, String> {
    let ColumnChange { table, column, old_column: old, new_type, .. } = change;
    if change.not_null || change.attributes.others.is_some() {
        return Err(format!(
            "SQLite cannot change a column's type; copy {table} into a table with {column} {new_type}"
        ));
    }
    let alter = format!("ALTER TABLE {table}");
    let copy = if change.becomes_json {
        format!("json_quote({old}) WHERE {old} IS NOT NULL")
    } else {
        (*old).to_owned()
    };
    Ok(format!(
        "BEGIN; {alter} RENAME COLUMN {column} TO {old}; {alter} ADD COLUMN {column} {new_type}; \
         UPDATE {table} SET {column} = {copy}; {alter} DROP COLUMN {old}; COMMIT"
    ))
}

fn type_name(of: ColumnType) -> String {
    let name = match of {
        ColumnType::Scaled(precision, scale) => match decimal_size(precision, scale) {
            (Some(digits @ ..=15), scale) => return format!("DECIMAL({digits},{scale})"),
            _ => "TEXT",
        },
        ColumnType::Int16 => "SMALLINT",
        ColumnType::Int32 => "INTEGER",
        ColumnType::Integer => "BIGINT",
        ColumnType::Uint32 => "BIGINT",
        ColumnType::Uint64 => "TEXT",
        ColumnType::Decimal => "NUMERIC",
        ColumnType::WideDecimal => "NUMERIC",
        ColumnType::AnyDecimal => "TEXT",
        ColumnType::Float => "REAL",
        ColumnType::Double => "DOUBLE",
        ColumnType::Boolean => "BOOLEAN",

        ColumnType::Date => "DATE",
        ColumnType::Time => "TIME",
        ColumnType::LocalTimestamp => "TIMESTAMP",
        ColumnType::Instant => "TIMESTAMPTZ",
        ColumnType::TimeWithOffset => "TEXT",
        ColumnType::Year => "INTEGER",
        ColumnType::IsoSpan => "TEXT",
        ColumnType::CountedSpan => "BIGINT",
        ColumnType::Seconds => "TEXT",

        ColumnType::Uuid => "UUID",
        ColumnType::Bits(_) | ColumnType::Bytes => "BLOB",
        ColumnType::Text | ColumnType::JsonText => "TEXT",
        ColumnType::Json => "JSON",
    };
    name.to_owned()
}

fn types_of_class(class: Class) -> &'static [&'static str] {
    match class {
        Class::Integer => {
            &["INTEGER", "INT", "BIGINT", "INT8", "INT4", "MEDIUMINT", "SMALLINT", "INT2", "TINYINT"]
        }
        Class::Unsigned => &["UNSIGNED BIG INT"],
        Class::Decimal => &["NUMERIC", "DECIMAL"],
        Class::Float => &["REAL", "DOUBLE", "DOUBLE PRECISION", "FLOAT"],
        Class::Boolean => &["BOOLEAN", "BOOL"],
        Class::Text => &[
            "TEXT",
            "CLOB",
            "CHAR",
            "CHARACTER",
            "NCHAR",
            "NATIVE CHARACTER",
            "VARCHAR",
            "CHARACTER VARYING",
            "VARYING CHARACTER",
            "NVARCHAR",
        ],
        Class::Uuid => &["UUID"],
        Class::Bytes => &["BLOB", "BINARY", "VARBINARY"],
        Class::Json => &["JSON", "JSONB"],
        Class::Date => &["DATE"],
        Class::TimeOfDay => &["TIME"],
        Class::WallTime => &["DATETIME", "TIMESTAMP", "TIMESTAMP WITHOUT TIME ZONE"],
        Class::Instant => &["TIMESTAMPTZ", "TIMESTAMP WITH TIME ZONE"],
        Class::Untyped => &["ANY", "no type"],
        Class::Misread => &["STRING", "ANY"],
        Class::FoldedText
        | Class::Enum
        | Class::Set
        | Class::Bits
        | Class::TimeWithOffset
        | Class::Year
        | Class::Interval
        | Class::Network
        | Class::Array
        | Class::Domain
        | Class::Money
        | Class::Xml
        | Class::Range
        | Class::Geometry
        | Class::Search => &[],
    }
}
