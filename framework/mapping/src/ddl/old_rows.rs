//! Concludes from the schema of a new field what the existing rows of its source table have in that column.
//!
//! Debezium sends no events for these rows. Its schema has the column's current default, or a stand-in if that
//! default is a function. It omits each default that it cannot parse, and sends only the first literal of an
//! expression. A nullable column often gets its default only after it was added.

use crate::convert::convert_for_document;
use crate::decode::arena::RecordArena;
use crate::decode::schema::{AbsentField, Encoding, Schema};
use crate::dialect::SqlDialect;
use crate::dialect::types::ColumnType;
use crate::value::{self, Decimal};

/// The texts that Debezium sends for a function, and the functions without parentheses, which it takes for
/// texts.
const STAND_INS: [&str; 9] = [
    "",
    "{}",
    "CURRENT_USER",
    "CURRENT_ROLE",
    "CURRENT_SCHEMA",
    "CURRENT_CATALOG",
    "SESSION_USER",
    "SYSTEM_USER",
    "USER",
];

/// What Debezium sends for a function that returns a UUID.
const NIL_UUID: &str = "00000000-0000-0000-0000-000000000000";

/// Takes the place of a literal that only the user knows.
const UNKNOWN: &str = "<value>";

/// What the existing rows have in a new column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum OldValue {
    Null,
    /// They have this literal.
    Certain(String),
    /// The user has to confirm this literal, or to supply one.
    Doubtful(String),
}

impl OldValue {
    pub(super) fn unknown() -> Self {
        Self::Doubtful(UNKNOWN.to_owned())
    }

    /// Returns `None` for NULL.
    pub(super) fn literal(&self) -> Option<&str> {
        match self {
            Self::Null => None,
            Self::Certain(literal) | Self::Doubtful(literal) => Some(literal),
        }
    }

    /// Returns the value for a field with this declaration and schema, whose column has the type `of`. The
    /// documents of MongoDB have no defaults.
    pub(super) fn of_field(
        field: &AbsentField,
        schema: &Schema,
        is_document: bool,
        of: ColumnType,
        dialect: &SqlDialect,
    ) -> Self {
        let Some(raw) = field.default.as_ref().or(field.default_of_type.as_ref()) else {
            let is_null = field.is_nullable && (is_document || !hides_default(schema));
            return if is_null { Self::Null } else { Self::unknown() };
        };

        // This gives a decimal as a number, and a time in ISO 8601.
        let plain = convert_for_document(raw, Some(schema), &RecordArena::default());
        let plain = plain.ok().filter(|_| schema.element().is_none());
        match plain.and_then(|plain| literal(&plain, of, dialect)) {
            Some((literal, true)) if !field.is_nullable => Self::Certain(literal),
            Some((literal, _)) => Self::Doubtful(literal),
            None => Self::unknown(),
        }
    }
}

/// Returns whether Debezium omits even an ordinary default of this type, such as `'{}'` or 0.
fn hides_default(schema: &Schema) -> bool {
    match schema.encoding {
        Encoding::Array(_) | Encoding::VariableDecimal => true,
        Encoding::Bytes => schema.name.is_none(),
        _ => false,
    }
}

/// Returns the SQL for a JSON value, and whether that value is certain to be a constant of the source.
fn literal(json: &str, of: ColumnType, dialect: &SqlDialect) -> Option<(String, bool)> {
    use ColumnType as Type;

    let text = match of {
        Type::Json | Type::JsonText => json.into(),
        _ if json.starts_with('"') => value::text(json).ok()?,
        _ => json.into(),
    };
    // A statement with one of these stand-ins must not run as it is.
    if is_epoch(&text) || text == NIL_UUID {
        return None;
    }

    let number = Decimal::parse(&text);
    let is_zero = number.as_ref().is_some_and(|number| number.integer_digits().is_none());

    match of {
        Type::Boolean => matches!(json, "true" | "false").then(|| (json.to_uppercase(), true)),
        Type::Int16
        | Type::Int32
        | Type::Integer
        | Type::Uint32
        | Type::Year
        | Type::Float
        | Type::Double => number.map(|_| (text.to_string(), !is_zero)),
        // The quotes keep all digits in a database that stores such a number as text.
        Type::Uint64 | Type::Scaled(..) | Type::AnyDecimal | Type::Decimal | Type::WideDecimal => {
            number.map(|_| (format!("'{text}'"), !is_zero))
        }
        Type::Text | Type::Uuid | Type::Json | Type::JsonText => {
            // Debezium passes an expression with a cast on as it is, and takes `'usr_' || ...` for `'usr_'`.
            let is_doubtful = is_zero
                || STAND_INS.contains(&&*text)
                || (of == Type::Text && !text.ends_with(char::is_alphanumeric))
                || text.contains(['\'', '"'])
                || text.contains("::");
            Some((quoted(&text)?, !is_doubtful))
        }
        Type::Date => Some((quoted(&text)?, true)),
        Type::Time | Type::LocalTimestamp | Type::Instant => {
            let has_offset = of == Type::Instant && !dialect.types.has_unzoned_instants;
            let time = with_microseconds(text.trim_end_matches('Z'))?;
            let is_doubtful = time == "00:00:00.000000"
                // The zone in which such a column has its instants is a matter of the configuration.
                || (of == Type::Instant && !has_offset);
            Some((quoted(&(time + if has_offset { "Z" } else { "" }))?, !is_doubtful))
        }
        _ => None,
    }
}

/// Returns whether a time is the start of 1970 in some time zone.
fn is_epoch(text: &str) -> bool {
    text.starts_with("1970-01-01") || text.starts_with("1969-12-31")
}

/// Gives a time six fractional digits, as a sink does where times are text. Fails if it has more, or an offset.
fn with_microseconds(time: &str) -> Option<String> {
    let (whole, fraction) = time.split_once('.').unwrap_or((time, ""));
    let fraction = fraction.trim_end_matches('0');
    let clock = whole.rsplit('T').next()?;

    let is_plain =
        clock.len() == 8 && fraction.len() <= 6 && fraction.bytes().all(|byte| byte.is_ascii_digit());
    is_plain.then(|| format!("{whole}.{fraction:0<6}"))
}

/// Returns a string literal, unless the meaning of one of its characters depends on the session.
fn quoted(text: &str) -> Option<String> {
    (!text.contains(|next: char| next == '\\' || next.is_control()))
        .then(|| format!("'{}'", text.replace('\'', "''")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dialect::mysql::MYSQL;
    use crate::dialect::postgres::POSTGRES;

    /// Returns the literal for a field of a Kafka Connect schema, with a question mark if it is doubtful.
    fn old_value(members: &str, dialect: &SqlDialect) -> String {
        let row = format!(r#"{{"type":"struct","fields":[{{"field":"f",{members}}}]}}"#);
        let row = Schema::from_connect_json(&row).unwrap().unwrap();
        let schema = row.field("f").unwrap();
        let (of, _) = ColumnType::for_column(schema, true);

        match OldValue::of_field(row.absent_field("f").unwrap(), schema, false, of, dialect) {
            OldValue::Null => "NULL".to_owned(),
            OldValue::Certain(literal) => literal,
            OldValue::Doubtful(literal) => literal + "?",
        }
    }

    #[test]
    fn only_a_constant_of_a_required_field_is_certain() {
        const DECIMAL: &str =
            r#""type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}"#;
        let of = |base: &str, default: &str| format!(r#""type":"{base}","default":{default}"#);
        let named =
            |base, name: &str, default| format!(r#"{},"name":"io.debezium.{name}""#, of(base, default));

        for (members, expected) in [
            (r#""type":"string","optional":true"#.to_owned(), "NULL"),
            (r#""type":"string""#.to_owned(), "<value>?"),
            (r#""type":"int32","optional":true,"default":3"#.to_owned(), "3?"),
            (r#""type":"bytes","optional":true"#.to_owned(), "<value>?"),
            (r#""type":"array","items":{"type":"string"},"optional":true"#.to_owned(), "<value>?"),
            (format!(r#"{DECIMAL},"optional":true"#), "NULL"),
            (of("string", r#""usr_""#), "'usr_'?"),
            (of("boolean", "false"), "FALSE"),
            (of("int32", "-3"), "-3"),
            (of("int64", "0"), "0?"),
            (of("double", "0.0"), "0.0?"),
            (format!(r#"{DECIMAL},"default":"EJo=""#), "'42.50'"),
            (format!(r#"{DECIMAL},"default":"AA==""#), "'0.00'?"),
            (of("string", r#""basic""#), "'basic'"),
            (of("string", r#""""#), "''?"),
            (of("string", r#""0.00""#), "'0.00'?"),
            (of("string", r#""CURRENT_USER""#), "'CURRENT_USER'?"),
            (of("string", r#""(CURRENT_DATE)::text""#), "'(CURRENT_DATE)::text'?"),
            (of("string", r#""it's""#), "'it''s'?"),
            (of("string", r#""a\\""#), "<value>?"),
            (of("string", r#""a\nb""#), "<value>?"),
            (of("bytes", r#""AQ==""#), "<value>?"),
            (r#""type":"array","items":{"type":"string"},"default":["a"]"#.to_owned(), "<value>?"),
            (named("string", "data.Json", r#""{}""#), "'{}'?"),
            (named("string", "data.Json", r#""[]""#), "'[]'"),
            (named("string", "data.Uuid", r#""00000000-0000-0000-0000-000000000000""#), "<value>?"),
            (named("int32", "time.Date", "0"), "<value>?"),
            (named("int32", "time.Date", "20787"), "'2026-11-30'"),
            (named("int64", "time.MicroTime", "0"), "'00:00:00.000000'?"),
            (named("int64", "time.MicroTimestamp", "0"), "<value>?"),
            (named("int64", "time.Timestamp", "1796026500250"), "'2026-11-30T08:15:00.250000'"),
            (named("string", "time.ZonedTimestamp", r#""1970-01-01T00:00:00.000000Z""#), "<value>?"),
            (
                named("string", "time.ZonedTimestamp", r#""2026-11-30T08:15:00Z""#),
                "'2026-11-30T08:15:00.000000Z'",
            ),
            (named("int64", "time.MicroDuration", "5"), "<value>?"),
        ] {
            assert_eq!(old_value(&members, &POSTGRES), expected, "{members}");
        }

        let instant = named("string", "time.ZonedTimestamp", r#""2026-11-30T08:15:00Z""#);
        assert_eq!(old_value(&instant, &MYSQL), "'2026-11-30T08:15:00.000000'?");
    }
}
