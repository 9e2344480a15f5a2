//! A value that its schema, its format or the file explains, as its column takes it: base64 as digits, a count of microseconds as a time.
//!
//! Invariant: connectors see JSON and a [`Form`], as for any record, so that every check of theirs holds here too. What can be read in two ways is a fault.

use std::borrow::Cow;

use oncesink_engine::Reason;

use super::capability::{Class, Target};
use super::cell::RowCell;
use super::column::{Detail, NonFinite, Table, Takes};
use super::keys::{Conversion, Times};
use crate::format::document::{Document, Node};
use crate::format::schema::{Kind, Schema, Type};
use crate::format::{debezium, json};
use crate::value::{self, DAY, Decimal, Fault, Form, Reading, Unit, unscaled};

/// What Postgres' driver for Java has for times without an end. As microseconds they would be days that Postgres can hold. Newer versions of Debezium
/// write the ends of 64 bits instead.
const INFINITY: &str = "9223372036825200000";
const MINUS_INFINITY: &str = "-9223372036832400000";
const DATE: usize = "2026-11-30".len();

/// How the values of one column are read.
#[derive(Clone, Debug)]
pub(super) struct Converter {
    /// Of the column, or of its elements.
    pub(super) class: Class,
    pub(super) detail: Detail,
    pub(super) form: Form,
    pub(super) conversion: Option<Conversion>,
    times: Option<Times>,
    /// What stands behind an instant that is written as text. MySQL reads no `Z`, and our sessions there are in UTC.
    utc: &'static str,
}

/// Who wrote a value.
#[derive(Clone, Copy)]
pub(super) enum Writer<'w, 'b> {
    Anybody,
    /// Debezium, for a column of its source; with the event, where there is one.
    Debezium(Option<&'w Document<'b>>),
}

type Converted<'b> = Result<RowCell<'b>, Fault>;

impl Converter {
    pub(super) fn new<T: Table>(table: &T, column: usize, form: Form, times: Option<Times>) -> Self {
        let detail = table.detail(column);
        let class = detail.element.or(table.target().and_then(|_| table.class(column)));
        let class = class.unwrap_or(match table.columns()[column].takes {
            Takes::Json => Class::Json,
            Takes::Bytes => Class::Bytes,
            _ => Class::Untyped,
        });
        let utc = if class == Class::Untyped && table.target() == Some(Target::Mysql) { "" } else { "Z" };
        Self { class, detail, form, conversion: None, times, utc }
    }

    /// For the parts of a document.
    fn of_documents() -> Self {
        Self {
            class: Class::Json,
            detail: Detail::default(),
            form: Form::default(),
            conversion: None,
            times: None,
            utc: "Z",
        }
    }

    pub(super) fn is_number(&self) -> bool {
        matches!(self.class, Class::Integer | Class::Unsigned | Class::Decimal | Class::Float)
    }

    pub(super) fn is_moment(&self) -> bool {
        matches!(self.class, Class::WallTime | Class::Instant | Class::Date)
    }

    /// Whether the file leaves plain JSON as it is.
    pub(super) fn is_idle(&self) -> bool {
        self.conversion.is_none() && self.times.is_none()
    }

    pub(super) fn cell<'b>(&self, node: &Node<'b>, writer: Writer<'_, '_>) -> RowCell<'b> {
        self.cell_of(node.raw, node.schema.as_deref(), writer)
    }

    pub(super) fn cell_of<'b>(
        &self,
        raw: &'b str,
        schema: Option<&Schema>,
        writer: Writer<'_, '_>,
    ) -> RowCell<'b> {
        if schema.is_none() && self.is_idle() && matches!(writer, Writer::Anybody) {
            return RowCell::json(raw);
        }
        let converted = match self.form.reading {
            Some(Reading::JsonText) => document(raw, schema).map(RowCell::json),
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
                _ => return Err(Fault::new(Reason::OutOfRange, "an array with infinity or NaN")),
            });
        }
        Ok(RowCell::read(format!("[{}]", texts.join(",")), form))
    }

    fn one<'b>(&self, raw: &'b str, schema: Option<&Schema>, writer: Writer<'_, '_>) -> Converted<'b> {
        let is_debezium = matches!(writer, Writer::Debezium(_));
        let is_string = raw.starts_with('"');
        if value::is_null(raw) {
            return Ok(RowCell::Null);
        }
        if is_string && self.class != Class::Float && schema.is_some_and(|schema| is_no_number(raw, schema)) {
            return Err(Fault::new(Reason::OutOfRange, "infinity or NaN"));
        }
        if let Some(value) = self.non_finite(raw).filter(|_| is_debezium || schema.is_some()) {
            return Ok(RowCell::NonFinite(value));
        }
        match (self.conversion, schema.map(|schema| &schema.kind)) {
            (Some(Conversion::Decimal(scale)), None | Some(Kind::Plain | Kind::Bytes)) => {
                self.typed(raw, &Kind::Decimal(scale))
            }
            (Some(Conversion::Number), None | Some(Kind::Plain)) => digits(raw),
            _ if self.form.reading.is_some() => Ok(RowCell::json(raw)),
            // With time.precision.mode=connect a wall time is written as if it were UTC.
            (_, Some(Kind::Instant(unit))) if is_debezium => self.typed(raw, &Kind::Wall(*unit)),
            (_, None | Some(Kind::Plain)) => match (self.class, raw) {
                (Class::Date, _) if is_debezium && is_count(raw) => self.typed(raw, &Kind::Day),
                (Class::Date | Class::WallTime | Class::Instant | Class::TimeOfDay, _) if is_count(raw) => {
                    self.counted(raw, writer)
                }
                _ if !is_debezium => Ok(RowCell::json(raw)),
                (Class::Boolean, "0" | "1") => Ok(RowCell::json(if raw == "1" { "true" } else { "false" })),
                (Class::Bits, "true" | "false") => {
                    Ok(RowCell::json(if raw == "true" { "\"1\"" } else { "\"0\"" }))
                }
                (Class::Json, _) if is_string => self.typed(raw, &Kind::Json),
                (Class::Float, _) if self.detail.is_single && is_single(raw) => {
                    self.typed(raw, &Kind::Float32)
                }
                _ if schema.is_some() => Ok(RowCell::json(raw)),
                (Class::Bytes, _) => self.typed(raw, &Kind::Bytes),
                (Class::Interval, _) if is_count(raw) => self.typed(raw, &Kind::Duration(Unit::Microseconds)),
                _ if self.is_number() && raw.starts_with('{') => self.typed(raw, &Kind::VariableDecimal),
                _ if self.is_number() && is_string => no_base64(raw),
                _ => Ok(RowCell::json(raw)),
            },
            (_, Some(kind)) => self.typed(raw, kind),
        }
    }

    fn non_finite(&self, raw: &str) -> Option<NonFinite> {
        let is_number = matches!(self.class, Class::Float | Class::Decimal);
        match raw {
            "\"infinity\"" | INFINITY | "9223372036854775807" if self.is_moment() => {
                Some(NonFinite::Infinity)
            }
            "\"-infinity\"" | MINUS_INFINITY | "-9223372036854775808" if self.is_moment() => {
                Some(NonFinite::MinusInfinity)
            }
            // For a decimal it is base64 as well.
            "\"Infinity\"" if self.class == Class::Float => Some(NonFinite::Infinity),
            "\"POSITIVE_INFINITY\"" if is_number => Some(NonFinite::Infinity),
            "\"-Infinity\"" | "\"NEGATIVE_INFINITY\"" if is_number => Some(NonFinite::MinusInfinity),
            "\"NaN\"" | "\"NAN\"" if is_number => Some(NonFinite::NaN),
            _ => None,
        }
    }

    /// A number for a time column, of which only `times` can say what it counts.
    fn counted<'b>(&self, raw: &'b str, writer: Writer<'_, '_>) -> Converted<'b> {
        let unknown = |what| Err(Fault::new(Reason::WrongType, what));
        let unit = match (self.times, writer) {
            (Some(Times::EpochS), _) => Unit::Seconds,
            (Some(Times::EpochMs), _) => Unit::Milliseconds,
            (Some(Times::EpochUs), _) => Unit::Microseconds,
            (Some(Times::EpochNs), _) => Unit::Nanoseconds,
            (_, Writer::Anybody) => return Ok(RowCell::json(raw)),
            (None, _) => {
                return unknown(
                    "a number (its unit is unknown without a schema; set times = \"adaptive\" if the \
                     columns have the source's types, or a unit such as \"epoch-us\")",
                );
            }
            _ if self.detail.digits > 3 => Unit::Microseconds,
            _ if self.class != Class::TimeOfDay => Unit::Milliseconds,
            (_, Writer::Debezium(event)) => match event.and_then(debezium::is_of_mysql) {
                Some(true) => Unit::Microseconds,
                Some(false) => Unit::Milliseconds,
                None => {
                    return unknown(
                        "a number (its unit depends on the source database, which the record does not name; \
                         set as = \"epoch-ms\" or \"epoch-us\")",
                    );
                }
            },
        };
        match (self.class, writer) {
            (Class::TimeOfDay, _) => self.typed(raw, &Kind::TimeOfDay(unit)),
            (_, Writer::Debezium(_)) => self.typed(raw, &Kind::Wall(unit)),
            (_, Writer::Anybody) => self.typed(raw, &Kind::Instant(unit)),
        }
    }

    fn typed<'b>(&self, raw: &'b str, kind: &Kind) -> Converted<'b> {
        let read = |reading, zone| RowCell::read(raw, Form { reading: Some(reading), zone });
        let text = |text: &str| RowCell::json(json::string(text));
        let written =
            |micros| value::written(micros, 6).ok_or(Fault::new(Reason::OutOfRange, "a time out of range"));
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
                        "a bit string whose length the source does not specify",
                    ));
                }
                text(&format!("{:0length$b}", unscaled::bits(raw)?))
            }
            (Kind::Bits(_), _) => RowCell::json(unscaled::bits(raw)?.to_string()),
            // A column of numbers keeps what a time counts.
            _ if self.is_number() => RowCell::json(raw),
            (Kind::Day, Class::Date) => read(Reading::Epoch(Unit::Days), None),
            (Kind::Day, _) => {
                let midnight = written(value::integer::<i64>(&value::number(raw)?)?.saturating_mul(DAY))?;
                text(if self.is_moment() { &midnight } else { &midnight[..DATE] })
            }
            (Kind::TimeOfDay(unit), Class::TimeOfDay) | (Kind::Wall(unit), Class::WallTime | Class::Date) => {
                read(Reading::Epoch(*unit), None)
            }
            (Kind::TimeOfDay(unit) | Kind::Duration(unit), Class::Interval) => {
                text(&format!("PT{}S", unscaled::scaled(&value::micros(raw, *unit)?.to_string(), 6)))
            }
            (Kind::TimeOfDay(unit), _) => {
                let form = Form { reading: Some(Reading::Epoch(*unit)), zone: None };
                text(&written(value::time_of_day(raw, 6, &form)?)?[DATE + 1..])
            }
            (Kind::Wall(unit), _) => text(&written(value::micros(raw, *unit)?)?),
            (Kind::Instant(unit), _) if self.is_moment() => {
                read(Reading::Epoch(*unit), self.form.zone.clone())
            }
            (Kind::Instant(unit), _) => text(&(written(value::micros(raw, *unit)?)? + self.utc)),
            (Kind::Unzoned, _) => text(value::text(raw)?.trim_end_matches('Z')),
            (Kind::Json, Class::Json) => match value::text(raw)? {
                // The document `null` is no NULL.
                inner if json::is_value(&inner) => RowCell::Json(inner.trim_ascii().to_owned().into()),
                _ => return Err(Fault::new(Reason::InvalidJson, "a string that is not a JSON document")),
            },
            (Kind::Struct(_) | Kind::Array(_) | Kind::Map(..), Class::Json) => {
                RowCell::json(compound(raw, kind)?)
            }
            _ => RowCell::json(raw),
        })
    }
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
    match (is_base64, Decimal::parse(&text)) {
        (false, _) => Ok(RowCell::json(raw)),
        (true, Some(_)) => Err(Fault::new(
            Reason::WrongType,
            "a string that could be a number or base64 (set as = \"number\" or as = \"decimal:<scale>\")",
        )),
        (true, None) => Err(Fault::new(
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
    match Converter::of_documents().one(raw, schema, Writer::Anybody)? {
        RowCell::Json(text) => Ok(text),
        _ => Ok(raw.into()),
    }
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

fn compound(raw: &str, kind: &Kind) -> Result<String, Fault> {
    let field = |name: &str, raw, schema| Ok(format!("{}:{}", json::string(name), document(raw, schema)?));
    let parts: Result<Vec<String>, Fault> = match kind {
        Kind::Array(element) => json::elements(raw)
            .map_err(malformed)?
            .into_iter()
            .map(|raw| Ok(document(raw, Some(element))?.into_owned()))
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
