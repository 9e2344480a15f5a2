//! A value that its schema, its format or the file explains, as its column takes it: base64 as digits, a count of microseconds as a time.
//!
//! Invariant: connectors see JSON and a [`Form`], as for any record, so that every check of theirs holds here too. What can be read in two ways is a fault.

mod times;

use std::borrow::Cow;

use oncesink_engine::Reason;

use super::cell::{RowCell, no_non_finite};
use crate::compat::capability::{Class, Target};
use crate::compat::column::{Detail, NonFinite, Table, Takes};
use crate::config::{EpochUnitOption, ValueConversion};
use crate::decode::debezium::{self, Connector};
use crate::decode::document::{Document, Node};
use crate::decode::json;
use crate::decode::schema::{Kind, Schema, Type};
use crate::value::{self, Decimal, Fault, Form, Reading, Unit, iso, unscaled};

/// A string of this many lowercase hexadecimal digits is base64 of random bytes with a probability of 2^-64.
const HEX_DIGITS_CERTAIN: usize = 32;

/// How the values of one column are read.
#[derive(Clone, Debug)]
pub(crate) struct Converter {
    /// Of the column, or of its elements.
    pub(crate) class: Class,
    pub(crate) detail: Detail,
    pub(crate) form: Form,
    pub(crate) conversion: Option<ValueConversion>,
    pub(crate) times: Option<EpochUnitOption>,
    /// What stands behind an instant that is written as text. MySQL reads no `Z`, and our sessions there are in UTC.
    utc: &'static str,
    /// Whether a time column takes MySQL's range of -838:59:59 to 838:59:59.
    has_long_times: bool,
    /// For a column of times with an offset, the statement that changes it to take times without one.
    without_offset: Option<String>,
    /// `non_finite = "null"`.
    pub(crate) nulls_non_finite: bool,
}

/// Who wrote a value.
#[derive(Clone, Copy)]
pub(crate) enum Writer<'w, 'b> {
    Anybody,
    /// Debezium, for a column of its source; with the event, where there is one.
    Debezium(Option<&'w Document<'b>>),
}

impl Writer<'_, '_> {
    fn is_debezium(self) -> bool {
        matches!(self, Self::Debezium(_))
    }

    /// The database that the change event comes from, if it names one.
    pub(crate) fn connector(self) -> Option<Connector> {
        match self {
            Self::Debezium(event) => event.and_then(debezium::connector),
            Self::Anybody => None,
        }
    }
}

type Converted<'b> = Result<RowCell<'b>, Fault>;

impl Converter {
    pub(crate) fn new<T: Table>(
        table: &T,
        column: usize,
        form: Form,
        times: Option<EpochUnitOption>,
    ) -> Self {
        let detail = table.detail(column);
        let class = detail.element.or(table.target().and_then(|_| table.class(column)));
        let class = class.unwrap_or(match table.columns()[column].takes {
            Takes::Json => Class::Json,
            Takes::Bytes => Class::Bytes,
            _ => Class::Untyped,
        });
        let utc = if class == Class::Untyped && table.target() == Some(Target::Mysql) { "" } else { "Z" };
        let has_long_times = table.target() == Some(Target::Mysql);
        let without_offset = (class == Class::TimeWithOffset).then(|| {
            let name = table.quoted(&table.columns()[column].name);
            let brackets = if detail.element.is_some() { "[]" } else { "" };
            format!("ALTER TABLE {} ALTER COLUMN {name} TYPE time{brackets}", table.sql())
        });
        Self { class, detail, form, times, utc, has_long_times, without_offset, ..Self::of_documents(false) }
    }

    /// For the parts of a document.
    fn of_documents(nulls_non_finite: bool) -> Self {
        Self {
            class: Class::Json,
            detail: Detail::default(),
            form: Form::default(),
            conversion: None,
            times: None,
            utc: "Z",
            has_long_times: false,
            without_offset: None,
            nulls_non_finite,
        }
    }

    pub(crate) fn is_number(&self) -> bool {
        matches!(self.class, Class::Integer | Class::Unsigned | Class::Decimal | Class::Float)
    }

    pub(crate) fn is_moment(&self) -> bool {
        matches!(self.class, Class::WallTime | Class::Instant | Class::Date)
    }

    pub(crate) fn is_time(&self) -> bool {
        self.is_moment() || self.class == Class::TimeOfDay
    }

    /// Whether the file leaves plain JSON as it is.
    pub(crate) fn is_idle(&self) -> bool {
        self.conversion.is_none() && self.times.is_none() && self.without_offset.is_none()
    }

    pub(crate) fn cell<'b>(&self, node: &Node<'b>, writer: Writer<'_, '_>) -> RowCell<'b> {
        self.cell_of(node.raw, node.schema.as_deref(), writer)
    }

    pub(crate) fn cell_of<'b>(
        &self,
        raw: &'b str,
        schema: Option<&Schema>,
        writer: Writer<'_, '_>,
    ) -> RowCell<'b> {
        if schema.is_none() && self.is_idle() && matches!(writer, Writer::Anybody) {
            return RowCell::json(raw);
        }
        let converted = match self.form.reading {
            Some(Reading::JsonText) => self.part(raw, schema).map(RowCell::json),
            _ if self.detail.is_parsed => self.parsed(raw, schema, writer),
            _ if self.detail.element.is_some() && raw.starts_with('[') => self.array(raw, schema, writer),
            _ => self.one(raw, schema, writer),
        };
        converted.unwrap_or_else(RowCell::unfit)
    }

    /// Each element as a column of its type would take it.
    fn array<'b>(&self, raw: &'b str, schema: Option<&Schema>, writer: Writer<'_, '_>) -> Converted<'b> {
        let schema = schema.and_then(Schema::element).map(|element| &**element);
        let (mut texts, mut form) = (Vec::new(), self.form.clone());
        for raw in json::elements(raw).map_err(malformed)? {
            let is_dimension = self.class != Class::Json
                && raw.starts_with('[')
                && schema.and_then(Schema::element).is_some();
            let cell =
                if is_dimension { self.array(raw, schema, writer) } else { self.one(raw, schema, writer) };
            texts.push(match cell? {
                RowCell::Json(text) => text,
                RowCell::Read(read) => {
                    form = read.1;
                    read.0
                }
                RowCell::Null => "null".into(),
                RowCell::NonFinite(value) => value.as_element().into(),
                RowCell::Unfit(fault) => return Err(*fault),
                RowCell::Bytes(_) => return Err(value::wrong_type(raw)),
            });
        }
        Ok(RowCell::read(format!("[{}]", texts.join(",")), form))
    }

    fn one<'b>(&self, raw: &'b str, schema: Option<&Schema>, writer: Writer<'_, '_>) -> Converted<'b> {
        let is_no_number = raw.starts_with('"') && schema.is_some_and(|schema| is_no_number(raw, schema));
        let cell = match self.non_finite(raw, schema).filter(|_| writer.is_debezium() || schema.is_some()) {
            _ if value::is_null(raw) => RowCell::Null,
            _ if is_no_number && self.nulls_non_finite => RowCell::Null,
            Some(value) => self.not_finite(value),
            None if is_no_number => return Err(no_non_finite()),
            None => match self.special_time(raw, schema, writer) {
                Some(cell) => cell?,
                None => self.ordinary(raw, schema, writer)?,
            },
        };
        self.day_only(cell)
    }

    fn ordinary<'b>(&self, raw: &'b str, schema: Option<&Schema>, writer: Writer<'_, '_>) -> Converted<'b> {
        let is_debezium = writer.is_debezium();
        let is_string = raw.starts_with('"');
        match (self.conversion, schema.map(|schema| &schema.kind)) {
            (Some(ValueConversion::Decimal(scale)), None | Some(Kind::Plain | Kind::Bytes)) => {
                self.typed(raw, &Kind::Decimal(scale))
            }
            (Some(ValueConversion::Number), None | Some(Kind::Plain)) => digits(raw),
            (Some(ValueConversion::Unsigned), None | Some(Kind::Plain)) => match raw.parse::<i64>() {
                Ok(signed) => Ok(RowCell::json(signed.cast_unsigned().to_string())),
                Err(_) => digits(raw),
            },
            _ if self.form.reading.is_some() => Ok(RowCell::json(raw)),
            // With time.precision.mode=connect a wall time is written as if it were UTC.
            (_, Some(Kind::Instant(unit))) if is_debezium => self.typed(raw, &Kind::Wall(*unit)),
            (_, None | Some(Kind::Plain)) => match (self.class, raw) {
                _ if self.is_time() && is_count(raw) => self.counted(raw, writer),
                _ if !is_debezium => Ok(RowCell::json(raw)),
                (Class::Boolean, "0" | "1") => Ok(RowCell::json(if raw == "1" { "true" } else { "false" })),
                (Class::Bits, "true" | "false") => {
                    Ok(RowCell::json(if raw == "true" { "\"1\"" } else { "\"0\"" }))
                }
                // The binary log stores a year as an offset from 1900, and the year 0000 as 0.
                (_, "1900") if self.class == Class::Year || schema.is_some_and(|of| of.of == Type::Year) => {
                    Ok(RowCell::json("0"))
                }
                (Class::Unsigned, _) if raw.starts_with('-') => Err(Fault::new(
                    Reason::OutOfRange,
                    "a negative number (set as = \"unsigned\" if the source's column is a bigint unsigned)",
                )),
                (Class::Json, _) if is_string => self.typed(raw, &Kind::Json),
                (Class::Float, _) if self.detail.is_single && is_single(raw) => {
                    self.typed(raw, &Kind::Float32)
                }
                _ if schema.is_some() => Ok(RowCell::json(raw)),
                (Class::Bytes, _) if is_certainly_hex(raw) => Err(Fault::new(
                    Reason::WrongType,
                    "a string of hexadecimal digits (set as = \"hex\" if the source has \
                     binary.handling.mode=hex, and as = \"base64\" otherwise)",
                )),
                (Class::Bytes, _) => self.typed(raw, &Kind::Bytes),
                (Class::Bits, _) if is_string && !self.is_bit_string(raw) => {
                    self.typed(raw, &Kind::Bits(self.detail.bits as usize))
                }
                (Class::Interval, _) if is_count(raw) => self.interval(raw, writer),
                _ if self.is_number() && raw.starts_with('{') => self.typed(raw, &Kind::VariableDecimal),
                (Class::Text, _) if raw.starts_with('{') => {
                    Ok(variable(raw).map_or(RowCell::json(raw), RowCell::json))
                }
                _ if self.is_number() && is_string => no_base64(raw),
                _ => Ok(RowCell::json(raw)),
            },
            (_, Some(kind)) => self.typed(raw, kind),
        }
    }

    /// Whether a string consists of the digits 0 and 1, and has a length that the column accepts.
    fn is_bit_string(&self, raw: &str) -> bool {
        let digits = raw.trim_matches('"');
        digits.bytes().all(|digit| matches!(digit, b'0' | b'1'))
            && (self.detail.is_varying || digits.len() == self.detail.bits as usize)
    }

    /// Recognizes the words for infinity and NaN in a numeric column.
    fn non_finite(&self, raw: &str, schema: Option<&Schema>) -> Option<NonFinite> {
        let is_word = || {
            self.conversion == Some(ValueConversion::Number)
                || schema.is_some_and(|schema| matches!(schema.kind, Kind::Plain | Kind::Float32))
        };
        match raw {
            _ if !matches!(self.class, Class::Float | Class::Decimal) => None,
            // For a decimal it is base64 as well.
            "\"Infinity\"" if self.class == Class::Float || is_word() => Some(NonFinite::Infinity),
            "\"POSITIVE_INFINITY\"" => Some(NonFinite::Infinity),
            "\"-Infinity\"" | "\"NEGATIVE_INFINITY\"" => Some(NonFinite::MinusInfinity),
            "\"NaN\"" | "\"NAN\"" => Some(NonFinite::NaN),
            _ => None,
        }
    }

    fn not_finite(&self, value: NonFinite) -> RowCell<'static> {
        if self.nulls_non_finite { RowCell::Null } else { RowCell::NonFinite(value) }
    }

    fn typed<'b>(&self, raw: &'b str, kind: &Kind) -> Converted<'b> {
        let read = |reading, zone| RowCell::read(raw, Form { reading: Some(reading), zone });
        let text = |text: &str| RowCell::json(json::string(text));
        Ok(match (kind, self.class) {
            (Kind::Decimal(scale), _) if raw.starts_with('"') => {
                RowCell::json(unscaled::decimal(raw, *scale)?)
            }
            (Kind::VariableDecimal, _) => RowCell::json(variable(raw)?),
            (Kind::Float32, _) if self.detail.is_single => {
                raw.parse().ok().and_then(value::shortest).map_or(RowCell::json(raw), RowCell::json)
            }
            (Kind::Bytes | Kind::Bits(_), Class::Bytes) => read(Reading::Base64, None),
            (Kind::Bytes, class) if class != Class::Json => {
                return Err(Fault::new(Reason::WrongType, "a binary value"));
            }
            (Kind::Bits(length), Class::Bits) => {
                const LENGTH_MAX: usize = 4096;
                if self.detail.is_varying || *length > LENGTH_MAX {
                    return Err(Fault::new(
                        Reason::Inexact,
                        "a bit string whose length the source does not specify (use a numeric column, \
                         which stores it as a number)",
                    ));
                }
                text(&format!("{:0length$b}", unscaled::bits(raw)?))
            }
            (Kind::Bits(_), _) => RowCell::json(unscaled::bits(raw)?.to_string()),
            // A column of numbers keeps what a time counts.
            _ if self.is_number() => RowCell::json(raw),
            (Kind::Day, Class::Date) => read(Reading::Epoch(Unit::Days), None),
            (Kind::Day, _) => {
                let date = iso::date(value::integer(&value::number(raw)?)?);
                text(&if self.is_moment() { date + "T00:00:00" } else { date })
            }
            (Kind::TimeOfDay(unit), Class::TimeOfDay) | (Kind::Wall(unit), Class::WallTime | Class::Date) => {
                read(Reading::Epoch(*unit), None)
            }
            (Kind::TimeOfDay(unit) | Kind::Duration(unit), Class::Interval) => {
                text(&format!("PT{}S", unscaled::scaled(&value::micros(raw, *unit)?.to_string(), 6)))
            }
            (Kind::TimeOfDay(unit), _) => {
                let form = Form { reading: Some(Reading::Epoch(*unit)), zone: None };
                text(&iso::time(value::time_of_day(raw, 6, &form)?))
            }
            (Kind::Wall(unit), _) => text(&iso::timestamp(value::micros(raw, *unit)?)),
            (Kind::Instant(unit), _) if self.is_moment() => {
                read(Reading::Epoch(*unit), self.form.zone.clone())
            }
            (Kind::Instant(unit), _) => text(&(iso::timestamp(value::micros(raw, *unit)?) + self.utc)),
            (Kind::Unzoned, _) => text(value::text(raw)?.trim_end_matches('Z')),
            (Kind::Json, Class::Json) => match value::text(raw)? {
                // The document `null` is no NULL.
                inner if json::is_value(&inner) => RowCell::Json(inner.trim_ascii().to_owned().into()),
                _ => return Err(Fault::new(Reason::InvalidJson, "a string that is not a JSON document")),
            },
            (Kind::Struct(_) | Kind::Array(_) | Kind::Map(..), Class::Json) => {
                RowCell::json(compound(self, raw, kind)?)
            }
            _ => RowCell::json(raw),
        })
    }

    /// Converts a value that becomes a part of a JSON document in this column.
    fn part<'b>(&self, raw: &'b str, schema: Option<&Schema>) -> Result<Cow<'b, str>, Fault> {
        match Self::of_documents(self.nulls_non_finite).one(raw, schema, Writer::Anybody)? {
            RowCell::Json(text) => Ok(text),
            RowCell::Null => Ok("null".into()),
            _ => Ok(raw.into()),
        }
    }
}

/// Whether a string consists of pairs of hexadecimal digits.
pub(crate) fn is_hex(raw: &str) -> bool {
    let digits = raw.strip_prefix('"').and_then(|raw| raw.strip_suffix('"'));
    digits.is_some_and(|digits| digits.len() % 2 == 0 && digits.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Debezium writes hexadecimal digits in lower case, and pads base64 to a multiple of four characters.
fn is_certainly_hex(raw: &str) -> bool {
    let digits = raw.len().saturating_sub(2);
    (digits >= HEX_DIGITS_CERTAIN || !digits.is_multiple_of(4))
        && is_hex(raw)
        && !raw.bytes().any(|byte| byte.is_ascii_uppercase())
}

/// Whether a float is one of those that come as strings. Text and documents would take it for one.
fn is_no_number(raw: &str, schema: &Schema) -> bool {
    matches!(schema.of, Type::Float32 | Type::Float64)
        && matches!(raw, "\"NaN\"" | "\"Infinity\"" | "\"-Infinity\"")
}

fn is_count(raw: &str) -> bool {
    matches!(raw.as_bytes().first(), Some(b'-' | b'0'..=b'9'))
}

/// Whether a number is a float of 32 bits, printed with however many digits.
fn is_single(raw: &str) -> bool {
    let (Ok(single), Some(number)) = (raw.parse::<f32>(), Decimal::parse(raw)) else { return false };
    let digits = number
        .integer_digits()
        .zip(number.fraction_digits())
        .map_or(0, |(high, low)| high.saturating_add(low).clamp(1, 17) as usize - 1);
    raw.parse() == Ok(f64::from(single)) || Decimal::parse(&format!("{single:.digits$e}")) == Some(number)
}

fn malformed((reason, _): json::Refusal) -> Fault {
    Fault::new(reason, "a value that does not match its schema")
}

/// `as = "number"`.
fn digits(raw: &str) -> Converted<'_> {
    let text = value::number(raw)?;
    value::decimal(&text)?;
    // JSON's numbers begin with a digit or a minus.
    Ok(RowCell::json(if is_count(&text) {
        text
    } else {
        format!("0{}", text.trim_start_matches('+')).into()
    }))
}

/// Without a schema a decimal is base64, or digits where the source was told so; `1234` is both.
fn no_base64(raw: &str) -> Converted<'_> {
    let text = value::text(raw)?;
    let is_base64 = text.len() % 4 == 0
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte));
    match (is_base64, Decimal::parse(&text).is_some() || text == "Infinity") {
        (false, _) => Ok(RowCell::json(raw)),
        (true, true) => Err(Fault::new(
            Reason::WrongType,
            "a string that could be a number or base64 (set as = \"number\" or as = \"decimal:<scale>\")",
        )),
        (true, false) => Err(Fault::new(
            Reason::NotANumber,
            "base64 without a schema (set as = \"decimal:<scale>\", with the scale of the source's column)",
        )),
    }
}

fn variable(raw: &str) -> Result<String, Fault> {
    let members = json::members(raw).map_err(malformed)?;
    match (
        members.len(),
        json::member(&members, "scale").and_then(|scale| scale.parse().ok()),
        json::member(&members, "value"),
    ) {
        (2, Some(scale), Some(value)) => unscaled::decimal(value, scale),
        _ => Err(value::wrong_type(raw)),
    }
}

/// A value as it stands in a document, where it is read without its schema.
pub(crate) fn document<'b>(raw: &'b str, schema: Option<&Schema>) -> Result<Cow<'b, str>, Fault> {
    Converter::of_documents(false).part(raw, schema)
}

/// Key and value of a map's entry: a pair, or with JSON Schema an object.
fn entry(raw: &str) -> Result<Vec<&str>, json::Refusal> {
    match json::fields(raw) {
        Ok(members) if members.len() == 2 => {
            Ok(["key", "value"].iter().filter_map(|name| json::member(&members, name)).collect())
        }
        _ => json::elements(raw),
    }
}

fn compound(column: &Converter, raw: &str, kind: &Kind) -> Result<String, Fault> {
    let field = |name: &str, raw, schema| Ok(format!("{}:{}", json::string(name), column.part(raw, schema)?));
    let parts: Result<Vec<String>, Fault> = match kind {
        Kind::Array(element) => json::elements(raw)
            .map_err(malformed)?
            .into_iter()
            .map(|raw| Ok(column.part(raw, Some(element))?.into_owned()))
            .collect(),
        Kind::Map(keys, values) if raw.starts_with('[') => {
            let pair = |raw| match entry(raw).map_err(malformed)?[..] {
                [key, value] => {
                    let key = document(key, Some(keys))?;
                    // Keys that are maps themselves would double their escapes at each level.
                    if key.starts_with(['{', '[']) {
                        return Err(Fault::new(Reason::WrongType, "a map whose keys are objects or arrays"));
                    }
                    field(&value::text(&key).unwrap_or(Cow::Borrowed(&key)), value, Some(&**values))
                }
                _ => Err(Fault::new(Reason::WrongType, "a map that is not a list of pairs")),
            };
            json::elements(raw).map_err(malformed)?.into_iter().map(pair).collect()
        }
        _ => {
            let members = json::members(raw).map_err(malformed)?;
            members
                .iter()
                .map(|(name, raw)| field(name, raw, kind.field(name).map(|schema| &**schema)))
                .collect()
        }
    };
    let parts = parts?.join(",");
    Ok(if matches!(kind, Kind::Array(_)) { format!("[{parts}]") } else { format!("{{{parts}}}") })
}
