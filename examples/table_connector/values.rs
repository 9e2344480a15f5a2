//! Converts a value for its column without changing it, and binds the result to a statement.
//!
//! The functions in `oncesink::value` do the conversions. An encoded value begins with one byte that says how
//! to bind the rest.

use oncesink::Reason;
use oncesink::plan::capability::Class;
use oncesink::plan::{AcceptedValueKind, Cell, ColumnTypeDetail, EncodedCellIter};
use oncesink::sqlx::Sqlite;
use oncesink::sqlx::query::Query;
use oncesink::sqlx::sqlite::SqliteArguments;
use oncesink::value::{self, ColumnReadOptions, ConversionError, TextColumnLimits, time_text};

const INTEGER: u8 = b'i';
const REAL: u8 = b'r';
const TEXT: u8 = b't';
const BLOB: u8 = b'b';

/// The number of significant digits that a 64-bit float keeps.
const REAL_DIGITS: i64 = 15;

/// A declared type such as `decimal(10,2)`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ColumnType {
    pub(crate) class: Class,
    /// The length of a text, the precision of a decimal, or the fractional digits of a time.
    size: Option<u32>,
    scale: Option<u32>,
}

impl ColumnType {
    pub(crate) fn parse(declared: &str) -> Option<Self> {
        let declared = declared.to_ascii_lowercase();
        let mut words = declared.split(['(', ',', ')']).map(str::trim);
        let class = match words.next()? {
            "integer" | "int" | "bigint" => Class::Integer,
            "real" | "double" => Class::Float,
            "decimal" | "numeric" => Class::Decimal,
            "text" | "varchar" | "char" => Class::Text,
            "blob" => Class::Bytes,
            "boolean" => Class::Boolean,
            "date" => Class::Date,
            "time" => Class::TimeOfDay,
            "timestamp" => Class::WallTime,
            "timestamptz" => Class::Instant,
            "uuid" => Class::Uuid,
            "json" => Class::Json,
            _ => return None,
        };

        let mut arguments = words.filter_map(|word| word.parse().ok());
        Some(Self { class, size: arguments.next(), scale: arguments.next() })
    }

    pub(crate) fn takes(self) -> AcceptedValueKind {
        match self.class {
            Class::Date | Class::TimeOfDay | Class::WallTime | Class::Instant => AcceptedValueKind::Time,
            Class::Text => AcceptedValueKind::Text,
            Class::Bytes => AcceptedValueKind::Bytes,
            Class::Json => AcceptedValueKind::Json,
            _ => AcceptedValueKind::Plain,
        }
    }

    pub(crate) fn detail(self) -> ColumnTypeDetail {
        let mut detail = ColumnTypeDetail::default();
        match self.class {
            Class::TimeOfDay | Class::WallTime | Class::Instant => {
                detail.digits = self.size.unwrap_or(6).min(6) as u8
            }
            Class::Decimal => detail.scale = self.size.map(|_| self.scale.unwrap_or(0).into()),
            _ => {}
        }
        detail
    }

    pub(crate) fn encode(
        self,
        cell: Cell<'_>,
        options: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        let raw = match cell {
            Cell::Json(raw) => raw,
            Cell::Bytes(bytes) => return append(out, BLOB, bytes),
        };

        match self.class {
            Class::Integer => {
                append(out, INTEGER, &value::integer::<i64>(&value::number(raw)?)?.to_be_bytes())
            }
            Class::Boolean => append(out, INTEGER, &i64::from(value::boolean(raw)?).to_be_bytes()),
            Class::Float => append(out, REAL, &value::double(&value::number(raw)?)?.to_be_bytes()),
            Class::Decimal => self.encode_decimal(raw, out),
            Class::Bytes => append(out, BLOB, &value::bytes(raw, options)?),
            Class::Uuid => {
                append(out, TEXT, oncesink::Uuid::from_bytes(value::uuid(raw)?).to_string().as_bytes())
            }
            // SQLite would round a document that is only a number.
            Class::Json if value::Decimal::parse(raw).is_some() => self.encode_decimal(raw, out),
            Class::Json => append(out, TEXT, raw.as_bytes()),
            Class::Text => {
                out.push(TEXT);
                TextColumnLimits { limit: self.size, null_character: true }.append(raw, options.reading, out)
            }
            _ => self.encode_time(raw, options, out),
        }
    }

    fn encode_decimal(self, raw: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
        let text = value::number(raw)?;
        let number = value::decimal(&text)?;
        if let (Some(precision), Some(scale)) = (self.size, self.detail().scale) {
            number.within(i64::from(precision) - scale, scale)?;
        }

        match number.integer_digits().zip(number.fraction_digits()) {
            None | Some((_, ..=0)) => append(out, INTEGER, &value::integer::<i64>(&text)?.to_be_bytes()),
            Some((before, after)) if before.saturating_add(after) <= REAL_DIGITS => {
                append(out, REAL, &value::double(&text)?.to_be_bytes())
            }
            Some(_) => {
                Err(ConversionError::new(Reason::Inexact, "a number with more digits than a real keeps"))
            }
        }
    }

    fn encode_time(
        self,
        raw: &str,
        options: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        let digits = self.detail().digits;

        out.push(TEXT);
        let written = match self.class {
            Class::Date => time_text::date(value::date(raw, options)?, out),
            Class::WallTime => {
                time_text::date_and_time(value::wall(raw, digits, options)?, b'T', digits, out)
            }
            Class::Instant => {
                time_text::date_and_time(value::instant(raw, digits, options)?, b'T', digits, out)
                    .map(|()| out.push(b'Z'))
            }
            _ => {
                time_text::time_of_day(value::time_of_day(raw, digits, options)?, digits, out);
                Some(())
            }
        };
        written.ok_or_else(|| ConversionError::new(Reason::OutOfRange, "a time outside the years 1 to 9999"))
    }
}

fn append(out: &mut Vec<u8>, kind: u8, bytes: &[u8]) -> Result<(), ConversionError> {
    out.push(kind);
    out.extend_from_slice(bytes);
    Ok(())
}

type SqliteQuery<'q> = Query<'q, Sqlite, SqliteArguments>;

/// Binds the cells of a row, in the order of their columns.
pub(crate) fn bind_all<'q>(query: SqliteQuery<'q>, cells: EncodedCellIter<'q>) -> SqliteQuery<'q> {
    let number = |bytes: &[u8]| bytes.try_into().unwrap_or_default();
    cells.fold(query, |query, cell| match cell.and_then(<[u8]>::split_first) {
        None => query.bind(None::<i64>),
        Some((&INTEGER, bytes)) => query.bind(i64::from_be_bytes(number(bytes))),
        Some((&REAL, bytes)) => query.bind(f64::from_be_bytes(number(bytes))),
        Some((&TEXT, bytes)) => query.bind(String::from_utf8_lossy(bytes)),
        Some((_, bytes)) => query.bind(bytes),
    })
}
