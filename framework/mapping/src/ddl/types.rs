//! Chooses the SQL type of a new column, for a type in a schema or for the values of a sample.

use crate::decode::schema::{self, Encoding, Schema};
use crate::table::capability::Target;
use crate::value::EpochUnit;

/// The number of characters that fit into one MySQL index, whose limit is 3,072 bytes.
pub(crate) const KEY_CHARACTERS: usize = 760;

/// A column type, independent of the database. Type inference from samples relies on the order of the
/// variants up to `JsonText`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ColumnType {
    Integer,
    /// A decimal that was inferred from a sample, whose values SQLite was checked to store exactly as
    /// numbers.
    Decimal,
    WideDecimal,
    Double,
    Boolean,
    Date,
    Time,
    LocalTimestamp,
    Instant,
    Bytes,
    Text,
    Json,
    /// Text that stores JSON unchanged, and so accepts every value.
    JsonText,
    Int16,
    Int32,
    Uint32,
    Uint64,
    Float,
    /// A decimal with this precision and scale.
    Scaled(Option<u32>, i32),
    AnyDecimal,
    TimeWithOffset,
    Year,
    IsoSpan,
    CountedSpan,
    Seconds,
    Uuid,
    Bits(usize),
}

impl ColumnType {
    /// Returns the type of the column for a field with this schema, and whether it is an array of that type.
    pub(crate) fn for_column(schema: &Schema, is_debezium: bool) -> (Self, bool) {
        let of = Self::from_schema(schema.element().map_or(schema, |element| &**element), is_debezium);
        (of, schema.element().is_some() && of != Self::Json)
    }

    /// Returns the name of this type, or of the type that holds an array of it.
    pub(crate) fn column_name(self, is_array: bool, target: Target) -> String {
        match (is_array, target) {
            (false, _) => self.name(target),
            (true, Target::Postgres) => self.name(target) + "[]",
            (true, _) => Self::Json.name(target),
        }
    }

    /// Returns the type for a value with this schema. An array counts as JSON here.
    pub(crate) fn from_schema(schema: &Schema, is_debezium: bool) -> Self {
        use schema::LogicalType as SchemaType;
        match (schema.logical_type, &schema.encoding) {
            (SchemaType::Int16, _) => Self::Int16,
            (SchemaType::Int32, _) => Self::Int32,
            (SchemaType::Int64, _) => Self::Integer,
            (SchemaType::Uint32, _) => Self::Uint32,
            (SchemaType::Uint64, _) => Self::Uint64,
            (SchemaType::Float32, _) => Self::Float,
            (SchemaType::Float64, _) => Self::Double,
            (SchemaType::Boolean, _) => Self::Boolean,
            (SchemaType::Text, _) => Self::Text,
            (SchemaType::Bytes, _) => Self::Bytes,
            (SchemaType::Decimal { precision, scale }, _) => Self::Scaled(precision, scale),
            (SchemaType::VariableDecimal, _) => Self::AnyDecimal,
            (SchemaType::Day, _) => Self::Date,
            (SchemaType::TimeOfDay, _) => Self::Time,
            (SchemaType::LocalTimestamp, _) => Self::LocalTimestamp,
            // With time.precision.mode=connect, Debezium writes a local timestamp as if it were UTC.
            (SchemaType::Instant, Encoding::Instant(_)) if is_debezium => Self::LocalTimestamp,
            (SchemaType::Instant, _) => Self::Instant,
            (SchemaType::TimeWithOffset, _) => Self::TimeWithOffset,
            (SchemaType::Year, _) => Self::Year,
            (SchemaType::Interval, Encoding::Duration(EpochUnit::Seconds)) => Self::Seconds,
            (SchemaType::Interval, Encoding::Duration(_)) => Self::CountedSpan,
            (SchemaType::Interval, _) => Self::IsoSpan,
            (SchemaType::Uuid, _) => Self::Uuid,
            (SchemaType::Bits(length @ 1..=4096), _) => Self::Bits(length),
            (SchemaType::Bits(_), _) => Self::Bytes,
            (SchemaType::Document | SchemaType::Array, _) => Self::Json,
        }
    }

    pub(crate) fn name(self, target: Target) -> String {
        let [postgres, mysql, sqlite] = match self {
            Self::Int16 => ["smallint", "smallint", "SMALLINT"],
            Self::Int32 => ["integer", "int", "INTEGER"],
            Self::Integer => ["bigint", "bigint", "BIGINT"],
            Self::Uint32 => ["bigint", "int unsigned", "BIGINT"],
            Self::Uint64 => ["numeric(20)", "bigint unsigned", "TEXT"],
            Self::Scaled(precision, scale) => return scaled(precision, scale, target),
            Self::Decimal => ["numeric", "decimal(38,9)", "NUMERIC"],
            Self::WideDecimal => ["numeric", "decimal(65,30)", "NUMERIC"],
            Self::AnyDecimal => ["numeric", "decimal(65,30)", "TEXT"],
            Self::Float => ["real", "float", "REAL"],
            Self::Double => ["double precision", "double", "DOUBLE"],
            Self::Boolean => ["boolean", "boolean", "BOOLEAN"],
            Self::Date => ["date", "date", "DATE"],
            Self::Time => ["time", "time(6)", "TIME"],
            Self::LocalTimestamp => ["timestamp", "datetime(6)", "TIMESTAMP"],
            // MySQL's timestamp ends in 2038.
            Self::Instant => ["timestamptz", "datetime(6)", "TIMESTAMPTZ"],
            Self::TimeWithOffset => ["timetz", "varchar(32)", "TEXT"],
            Self::Year => ["integer", "year", "INTEGER"],
            Self::IsoSpan => ["interval", "varchar(64)", "TEXT"],
            Self::CountedSpan => ["interval", "bigint", "BIGINT"],
            Self::Seconds => ["interval", "decimal(21,9)", "TEXT"],
            Self::Uuid => ["uuid", "char(36)", "UUID"],
            Self::Bits(length) if target == Target::Postgres || (target == Target::Mysql && length <= 64) => {
                return format!("bit({length})");
            }
            Self::Bits(_) | Self::Bytes => ["bytea", "longblob", "BLOB"],
            Self::Text | Self::JsonText => ["text", "longtext", "TEXT"],
            Self::Json => ["jsonb", "json", "JSON"],
        };
        match target {
            Target::Postgres => postgres,
            Target::Mysql => mysql,
            Target::Sqlite => sqlite,
        }
        .to_owned()
    }

    /// Returns the name of the type for a key column, which needs a length on MySQL.
    ///
    /// MySQL's usual collations treat `a`, `A` and `a ` as the same key. The collation that does not has
    /// another name on MariaDB, so each server gets its own executable comment.
    pub(crate) fn name_in_key(self, target: Target, length: usize) -> String {
        match (self, target) {
            (Self::Text, Target::Mysql) => format!(
                "varchar({length}) /*!80017 COLLATE utf8mb4_0900_bin */ /*M! COLLATE utf8mb4_nopad_bin */"
            ),
            (Self::Bytes, Target::Mysql) => format!("varbinary({length})"),
            _ => self.name(target),
        }
    }
}

/// Returns the name of a decimal type, or of the text type if no numeric type of the database keeps all
/// digits.
fn scaled(precision: Option<u32>, scale: i32, target: Target) -> String {
    // A negative scale stands for zeros before the decimal point.
    let (zeros, scale) = (scale.min(0).unsigned_abs(), scale.max(0).unsigned_abs());
    let digits = precision.filter(|digits| *digits > 0).map(|digits| digits.saturating_add(zeros).max(scale));
    match (target, digits) {
        (Target::Postgres, Some(digits @ ..=1000)) => format!("numeric({digits},{scale})"),
        (Target::Postgres, _) => "numeric".to_owned(),
        (Target::Mysql, None | Some(..=65)) if scale <= 30 => {
            format!("decimal({},{scale})", digits.unwrap_or(65))
        }
        (Target::Sqlite, Some(digits @ ..=15)) => format!("DECIMAL({digits},{scale})"),
        _ => ColumnType::Text.name(target),
    }
}
