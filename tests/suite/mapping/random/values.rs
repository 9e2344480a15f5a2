//! The column types of a scenario. A value is kept as the text that [`Type::select`] returns for it on every
//! database.

use oncesink::plan::capability::Target;
use oncesink_test_support::SeededRandom;
use serde_json::json;

/// Text that has a meaning in SQL, JSON, array literals or COPY.
pub(super) const AWKWARD_TEXTS: &[&str] = &[
    "",
    " ",
    "trailing ",
    "it's",
    "''",
    "\"quoted\"",
    "\\",
    "\\'",
    "\\N",
    "\\u0041",
    "NULL",
    "null",
    "DEFAULT",
    "'); SELECT 1; --",
    "/* `a` #",
    "$$ $1 ? :id @a",
    "%s %1$I _",
    "{a,\"b\"}",
    "(1,)",
    "[1]",
    "007",
    "true",
    "a\tb\r\nc",
    "\n\\.\n",
    "\u{1}\u{1a}",
    "Åsa ß 日本 🚤",
];

/// Binary values in hexadecimal and in Base64.
const BYTES: &[(&str, &str)] = &[("", ""), ("00", "AA=="), ("275c00ff", "J1wA/w=="), ("c328", "wyg=")];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Integer,
    BigInteger,
    Decimal,
    Double,
    Boolean,
    Varchar,
    Text,
    Date,
    Timestamp,
    Json,
    Bytes,
}

impl Type {
    pub(super) fn name(self, database: Target) -> &'static str {
        match (self, database) {
            (Self::Integer, _) => "integer",
            (Self::BigInteger, _) => "bigint",
            (Self::Decimal, _) => "decimal(12,2)",
            (Self::Double, _) => "double precision",
            (Self::Boolean, _) => "boolean",
            (Self::Varchar, _) => "varchar(60)",
            (Self::Text, _) => "text",
            (Self::Date, _) => "date",
            (Self::Timestamp, Target::Mysql) => "datetime(6)",
            (Self::Timestamp, _) => "timestamp",
            (Self::Json, Target::Postgres) => "jsonb",
            (Self::Json, _) => "json",
            (Self::Bytes, Target::Postgres) => "bytea",
            (Self::Bytes, _) => "blob",
        }
    }

    pub(super) fn draw(self, dice: &mut SeededRandom) -> String {
        let values: &[&str] = match self {
            Self::Integer => return dice.within(0..100).to_string(),
            Self::BigInteger => {
                &["0", "-1", "9007199254740993", "9223372036854775807", "-9223372036854775808"]
            }
            Self::Decimal => &["0.00", "-0.01", "19.90", "9999999999.99"],
            Self::Double => &["0.1", "-1.25", "123456.789012345"],
            Self::Boolean => &["true", "false"],
            Self::Text if dice.chance(3) => return "long ".repeat(600),
            Self::Varchar | Self::Text => AWKWARD_TEXTS,
            Self::Date => &["1969-12-31", "2000-02-29", "9999-12-31"],
            Self::Timestamp => &["1969-12-31 23:59:59.999999", "2016-03-27 02:30:00.000001"],
            Self::Json => &["{}", "[]", "[null]", "[[1.5]]", r#"["it's \"å\" \\"]"#],
            Self::Bytes => return dice.choose(BYTES).0.to_owned(),
        };
        dice.choose(values).to_owned()
    }

    /// Returns JSON that the type does not accept, and the reason code.
    pub(super) fn invalid(self) -> Option<(&'static str, &'static str)> {
        match self {
            Self::Integer | Self::Decimal => Some((r#""many""#, "not_a_number")),
            Self::BigInteger => Some(("9223372036854775808", "out_of_range")),
            Self::Double | Self::Boolean => Some(("[1]", "wrong_type")),
            Self::Date | Self::Timestamp => Some((r#""soon""#, "not_a_time")),
            Self::Varchar | Self::Text | Self::Json | Self::Bytes => None,
        }
    }

    pub(super) fn json(self, value: &str) -> String {
        match self {
            Self::Varchar | Self::Text | Self::Date => json!(value).to_string(),
            Self::Timestamp => json!(value.replace(' ', "T")).to_string(),
            Self::Bytes => json!(BYTES.iter().find(|(hex, _)| *hex == value).unwrap().1).to_string(),
            _ => value.to_owned(),
        }
    }

    pub(crate) fn literal(self, value: &str, database: Target) -> String {
        match (self, database) {
            (Self::Integer | Self::BigInteger | Self::Decimal | Self::Double | Self::Boolean, _) => {
                value.to_owned()
            }
            (Self::Bytes, Target::Postgres) => format!("'\\x{value}'"),
            (Self::Bytes, _) => format!("x'{value}'"),
            (_, Target::Mysql) => format!("'{}'", value.replace('\\', "\\\\").replace('\'', "''")),
            _ => format!("'{}'", value.replace('\'', "''")),
        }
    }

    /// Returns the expression that reads a column.
    pub(super) fn select(self, column: &str, database: Target) -> String {
        let unless_null = |value: String| format!("CASE WHEN {column} IS NOT NULL THEN {value} END");
        match (self, database) {
            (Self::Boolean, _) => unless_null(format!("CASE WHEN {column} THEN 'true' ELSE 'false' END")),
            (Self::Decimal, Target::Sqlite) => unless_null(format!("printf('%.2f', {column})")),
            (Self::Timestamp, Target::Sqlite) => format!("replace({column}, 'T', ' ')"),
            (Self::Bytes, Target::Postgres) => format!("encode({column}, 'hex')"),
            (Self::Bytes, _) => unless_null(format!("lower(hex({column}))")),
            _ => column.to_owned(),
        }
    }
}
