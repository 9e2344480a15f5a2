//! The dialect of Postgres.

use super::capability::{self, Class, Target};
use super::ddl::{ColumnChange, DdlForms, PlainIndex};
use super::names::NameRules;
use super::tokens::LexicalRules;
use super::types::{ColumnType, TypeRules, decimal_size};
use super::{Capabilities, SqlDialect, TextFunctions};

/// The dialect of Postgres.
pub static POSTGRES: SqlDialect = SqlDialect {
    target: Some(Target::Postgres),
    json: Some(super::json::postgres::FORMS),
    lexical: LexicalRules {
        has_escape_strings: true,
        has_dollar_quotes: true,
        has_array_slices: true,
        begins_placeholder: |first, second| first == '$' && second.is_ascii_digit(),
        ..LexicalRules::STANDARD
    },
    names: NameRules {
        unquoted: str::to_ascii_lowercase,
        // Postgres would truncate a long name instead of refusing it.
        error: |name| (name.len() > 63).then_some("is longer than 63 bytes"),
        system_columns: &["tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"],
        system_prefix: Some("pg_"),
        system_schemas: &["information_schema", "pg_catalog", "pg_toast"],
        ..NameRules::STANDARD
    },
    types: TypeRules {
        array: Some(|element| format!("{element}[]")),
        parameter: |class, is_text| (class == Class::Untyped && !is_text).then_some("json"),
        jdbc: Some(&super::jdbc::POSTGRES),
        ..TypeRules::new(type_name)
    },
    ddl: DdlForms {
        copy_statement: Some(|table, template| {
            format!("CREATE TABLE {table} (LIKE {template} INCLUDING ALL)")
        }),
        plain_index: PlainIndex::Unnamed,
        adds_several_columns: true,
        widening_statement,
        converts_to_json: true,
        widens_floats: true,
        columns_max: 1600,
        key_columns_max: 32,
        epoch_conversion: Some(super::epoch_columns::postgres),
        ..DdlForms::STANDARD
    },
    // This also checks that the result can be assigned to the column.
    expression_probe: |table, column, expression| {
        format!("INSERT INTO {table} ({column}) OVERRIDING SYSTEM VALUE VALUES (({expression})), (DEFAULT)")
    },
    capabilities: Capabilities {
        mode: |mode| capability::mode(mode).on(Target::Postgres),
        option: |option| capability::option(option).on(Target::Postgres),
        written: |class| capability::written(class).on(Target::Postgres),
        as_key: |class| capability::as_key(class).on(Target::Postgres),
        types: types_of_class,
    },
    ..SqlDialect::new("postgres", "Postgres", type_name)
};

/// The SQL with which Postgres compares text versions.
pub const POSTGRES_TEXT_FUNCTIONS: TextFunctions = TextFunctions {
    text: |expression| format!("(CAST({expression} AS text) COLLATE \"C\")"),
    bytes: str::to_owned,
    days: |date| format!("(CAST({date} AS date) - DATE '2000-01-01')"),
    match_operator: "~",
    replace_flags: ", 'g'",
    first_group: "CHR(92), '1'",
};

fn widening_statement(change: &ColumnChange<'_>) -> Result<String, String> {
    let ColumnChange { table, column, new_type, .. } = change;
    let clause = match change.old_class {
        _ if change.becomes_json => format!(" USING to_jsonb({column})"),
        Class::Float => format!(" USING {column}::text::{new_type}"),
        // A cast would follow the session's DateStyle.
        Class::Date => format!(" USING to_jsonb({column}) #>> '{{}}'"),
        // Without this clause, the column would get the default collation.
        _ => change
            .attributes
            .collation
            .as_ref()
            .map(|collation| format!(" COLLATE {collation}"))
            .unwrap_or_default(),
    };
    Ok(format!("ALTER TABLE {table} ALTER COLUMN {column} TYPE {new_type}{clause}"))
}

fn type_name(of: ColumnType) -> String {
    let name = match of {
        ColumnType::Scaled(precision, scale) => match decimal_size(precision, scale) {
            (Some(digits @ ..=1000), scale) => return format!("numeric({digits},{scale})"),
            _ => "numeric",
        },
        ColumnType::Bits(length) => return format!("bit({length})"),
        ColumnType::Int16 => "smallint",
        ColumnType::Int32 => "integer",
        ColumnType::Integer => "bigint",
        ColumnType::Uint32 => "bigint",
        ColumnType::Uint64 => "numeric(20)",
        ColumnType::Decimal => "numeric",
        ColumnType::WideDecimal => "numeric",
        ColumnType::AnyDecimal => "numeric",
        ColumnType::Float => "real",
        ColumnType::Double => "double precision",
        ColumnType::Boolean => "boolean",

        ColumnType::Date => "date",
        ColumnType::Time => "time",
        ColumnType::LocalTimestamp => "timestamp",
        ColumnType::Instant => "timestamptz",
        ColumnType::TimeWithOffset => "timetz",
        ColumnType::Year => "integer",
        ColumnType::IsoSpan => "interval",
        ColumnType::CountedSpan => "interval",
        ColumnType::Seconds => "interval",

        ColumnType::Uuid => "uuid",
        ColumnType::Bytes => "bytea",
        ColumnType::Text | ColumnType::JsonText => "text",
        ColumnType::Json => "jsonb",
    };
    name.to_owned()
}

fn types_of_class(class: Class) -> &'static [&'static str] {
    match class {
        Class::Integer => &["smallint", "integer", "bigint"],
        Class::Unsigned => &["oid"],
        Class::Decimal => &["numeric"],
        Class::Float => &["real", "double precision"],
        Class::Boolean => &["boolean"],
        Class::Text => &["text", "varchar", "char", "\"char\"", "name"],
        Class::FoldedText => &["citext"],
        Class::Enum => &["an enum"],
        Class::Uuid => &["uuid"],
        Class::Bytes => &["bytea"],
        Class::Bits => &["bit", "varbit"],
        Class::Json => &["json", "jsonb"],
        Class::Date => &["date"],
        Class::TimeOfDay => &["time"],
        Class::TimeWithOffset => &["timetz"],
        Class::WallTime => &["timestamp"],
        Class::Instant => &["timestamptz"],
        Class::Interval => &["interval"],
        Class::Network => &["inet", "cidr", "macaddr", "macaddr8"],
        Class::Array => &["an array"],
        Class::Domain => &["a domain"],
        Class::Money => &["money"],
        Class::Xml => &["xml"],
        Class::Range => &["int4range", "int8range", "numrange", "tsrange", "tstzrange", "daterange"],
        Class::Geometry => &["point", "line", "lseg", "box", "path", "polygon", "circle"],
        Class::Search => &["tsvector", "tsquery"],
        Class::Set | Class::Year | Class::Untyped | Class::Misread => &[],
    }
}
