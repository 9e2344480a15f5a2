//! The dialect of MySQL and MariaDB.

use super::capability::{self, Class, Target};
use super::ddl::{ColumnChange, DdlForms, PlainIndex};
use super::names::NameRules;
use super::tokens::LexicalRules;
use super::types::{ColumnType, TypeRules, decimal_size};
use super::{Capabilities, SqlDialect, TextFunctions};

/// The dialect of MySQL and MariaDB.
pub static MYSQL: SqlDialect = SqlDialect {
    target: Some(Target::Mysql),
    json: Some(super::json::mysql::FORMS),
    lexical: LexicalRules {
        has_backslash_escapes: true,
        has_hash_comments: true,
        needs_space_after_dashes: true,
        has_executable_comments: true,
        ..LexicalRules::STANDARD
    },
    names: NameRules {
        quotes: ['`', '`'],
        system_schemas: &["information_schema", "mysql", "performance_schema", "sys"],
        comparison_form: str::to_lowercase,
        error: name_error,
        system_columns: &["db_row_id", "db_trx_id", "db_roll_ptr", "fts_doc_id"],
        ..NameRules::STANDARD
    },
    types: TypeRules {
        in_key: type_in_key,
        // An index is limited to 3,072 bytes.
        key_characters: 760,
        unindexable: &["longtext", "longblob", "json"],
        parameter: |class, _| (class == Class::Untyped).then_some("any"),
        // The type json may change the last digit of a number.
        has_exact_json: false,
        // The server rejects `Z`, and reads a time in the session's zone.
        has_unzoned_instants: true,
        has_long_times: true,
        jdbc: Some(&super::jdbc::MYSQL),
        ..TypeRules::new(type_name)
    },
    ddl: DdlForms {
        table_options: " ENGINE = InnoDB CHARACTER SET utf8mb4",
        copy_statement: Some(|table, template| format!("CREATE TABLE {table} LIKE {template}")),
        plain_index: PlainIndex::Inline,
        index_keywords: &["key", "index", "fulltext", "spatial"],
        generated_key: "bigint NOT NULL AUTO_INCREMENT PRIMARY KEY",
        adds_several_columns: true,
        // The table's default character set may not cover all of Unicode.
        added_column_options: |of| if of == "longtext" { " CHARACTER SET utf8mb4" } else { "" },
        types_without_literal_default: &["longtext", "longblob", "json"],
        widening_statement,
        widening_caveat: Some(super::ddl::LOSES_ATTRIBUTES),
        columns_max: 1017,
        key_columns_max: 16,
        epoch_conversion: Some(super::epoch_columns::mysql),
        ..DdlForms::STANDARD
    },
    expression_probe: |_, _, expression| format!("SELECT 1 FROM DUAL WHERE ({expression}) IS NULL"),
    ignores_any_conflict: true,
    capabilities: Capabilities {
        mode: |mode| capability::mode(mode).on(Target::Mysql),
        option: |option| capability::option(option).on(Target::Mysql),
        written: |class| capability::written(class).on(Target::Mysql),
        as_key: |class| capability::as_key(class).on(Target::Mysql),
        types: types_of_class,
    },
    ..SqlDialect::new("mysql", "MySQL, MariaDB", type_name)
};

/// The SQL with which MySQL and MariaDB compare text versions.
pub const MYSQL_TEXT_FUNCTIONS: TextFunctions = TextFunctions {
    text: |expression| format!("(CONVERT({expression} USING utf8mb4) COLLATE utf8mb4_bin)"),
    // The binary collation ignores trailing spaces.
    bytes: |text| format!("CAST({text} AS BINARY)"),
    days: |date| format!("TO_DAYS({date})"),
    match_operator: "REGEXP",
    replace_flags: "",
    // Each of the two servers executes only one of these comments.
    first_group: "/*!80000 '$', */ /*M! CHAR(92 USING utf8mb4), */ '1'",
};

fn name_error(name: &str) -> Option<&'static str> {
    if name.chars().count() > 64 {
        Some("is longer than 64 characters")
    } else if name.ends_with(' ') {
        Some("ends with a space")
    } else {
        name.contains(|c| c > '\u{ffff}').then_some("contains a character beyond U+FFFF")
    }
}

fn widening_statement(change: &ColumnChange<'_>) -> Result<String, String> {
    let ColumnChange { table, column, new_type, .. } = change;
    let null = if change.not_null { " NOT NULL" } else { "" };
    let definition = match &change.attributes.collation {
        // The type of a key column is followed by the collation for a new key.
        Some(collation) => format!("{} COLLATE {collation}", new_type.split(' ').next().unwrap_or(new_type)),
        None => format!("{new_type}{}", (MYSQL.ddl.added_column_options)(new_type)),
    };
    let others = change.attributes.others.as_deref().unwrap_or(null);

    let statement = format!("ALTER TABLE {table} MODIFY COLUMN {column} {definition}{others}");
    if change.attributes.changes_keys {
        return Err(format!(
            "choose a collation of utf8mb4 for this unique column. None compares exactly like its present one, and \
             some treat different emoji or accented letters as one key. This one also keeps keys apart that \
             differ in case or trailing spaces: {statement}"
        ));
    }
    Ok(statement)
}

/// MySQL's usual collations treat `a`, `A` and `a ` as the same key. The collation that does not has another
/// name on MariaDB, so each server gets its own executable comment.
fn type_in_key(of: ColumnType, length: usize) -> Option<String> {
    match of {
        ColumnType::Text => Some(format!(
            "varchar({length}) /*!80017 COLLATE utf8mb4_0900_bin */ /*M! COLLATE utf8mb4_nopad_bin */"
        )),
        ColumnType::Bytes => Some(format!("varbinary({length})")),
        _ => None,
    }
}

fn type_name(of: ColumnType) -> String {
    let name = match of {
        ColumnType::Scaled(precision, scale) => match decimal_size(precision, scale) {
            (digits @ (None | Some(..=65)), scale @ ..=30) => {
                return format!("decimal({},{scale})", digits.unwrap_or(65));
            }
            _ => "longtext",
        },
        ColumnType::Bits(length @ ..=64) => return format!("bit({length})"),
        ColumnType::Int16 => "smallint",
        ColumnType::Int32 => "int",
        ColumnType::Integer => "bigint",
        ColumnType::Uint32 => "int unsigned",
        ColumnType::Uint64 => "bigint unsigned",
        ColumnType::Decimal => "decimal(38,9)",
        ColumnType::WideDecimal => "decimal(65,30)",
        ColumnType::AnyDecimal => "decimal(65,30)",
        ColumnType::Float => "float",
        ColumnType::Double => "double",
        ColumnType::Boolean => "boolean",

        ColumnType::Date => "date",
        ColumnType::Time => "time(6)",
        ColumnType::LocalTimestamp => "datetime(6)",
        // The type timestamp ends in 2038.
        ColumnType::Instant => "datetime(6)",
        ColumnType::TimeWithOffset => "varchar(32)",
        ColumnType::Year => "year",
        ColumnType::IsoSpan => "varchar(64)",
        ColumnType::CountedSpan => "bigint",
        ColumnType::Seconds => "decimal(21,9)",

        ColumnType::Uuid => "char(36)",
        ColumnType::Bits(_) | ColumnType::Bytes => "longblob",
        ColumnType::Text | ColumnType::JsonText => "longtext",
        ColumnType::Json => "json",
    };
    name.to_owned()
}

fn types_of_class(class: Class) -> &'static [&'static str] {
    match class {
        Class::Integer => &["tinyint", "smallint", "mediumint", "int", "bigint"],
        Class::Unsigned => &[
            "tinyint unsigned",
            "smallint unsigned",
            "mediumint unsigned",
            "int unsigned",
            "bigint unsigned",
        ],
        Class::Decimal => &["decimal"],
        Class::Float => &["float", "double"],
        Class::Boolean => &["tinyint(1)"],
        Class::Text => &["char", "varchar", "tinytext", "text", "mediumtext", "longtext"],
        Class::Enum => &["enum"],
        Class::Set => &["set"],
        Class::Uuid => &["uuid"],
        Class::Bytes => &["binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob"],
        Class::Bits => &["bit"],
        Class::Json => &["json"],
        Class::Date => &["date"],
        Class::TimeOfDay => &["time"],
        Class::WallTime => &["datetime"],
        Class::Instant => &["timestamp"],
        Class::Year => &["year"],
        Class::Network => &["inet4", "inet6"],
        Class::Geometry => &[
            "geometry",
            "point",
            "linestring",
            "polygon",
            "multipoint",
            "multilinestring",
            "multipolygon",
            "geometrycollection",
        ],
        Class::FoldedText
        | Class::TimeWithOffset
        | Class::Interval
        | Class::Array
        | Class::Domain
        | Class::Untyped
        | Class::Money
        | Class::Xml
        | Class::Range
        | Class::Search
        | Class::Misread => &[],
    }
}
