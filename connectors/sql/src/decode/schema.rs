//! The type of a value, in whichever language its schema was written; read here from what Kafka Connect writes in front of a value.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::Reason;
use serde_json::Value;

use super::json::Refusal;
use super::structured;
use crate::value::Unit;

/// Values are read by recursion along their schema, so this bounds stack and time.
pub(crate) const DEPTH_MAX: usize = 32;

/// The type of a value.
#[derive(Debug)]
pub(crate) struct Schema {
    pub(crate) name: Option<String>,
    pub(crate) kind: Kind,
    pub(crate) of: Type,
}

/// What a value is, however it is written: what a column for it must hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Int16,
    Int32,
    Int64,
    Uint32,
    Uint64,
    Float32,
    Float64,
    Boolean,
    Text,
    Bytes,
    Decimal {
        precision: Option<u32>,
        scale: i32,
    },
    /// Each value has its own scale.
    VariableDecimal,
    Day,
    TimeOfDay,
    Wall,
    Instant,
    TimeWithOffset,
    Year,
    /// ISO 8601 where its kind is plain, else a count.
    Span,
    Uuid,
    Bits(usize),
    Document,
    /// Of [`Schema::element`].
    Array,
}

/// The fields of a struct.
#[derive(Debug)]
pub(crate) struct Fields {
    list: Vec<(String, Arc<Schema>)>,
    by_name: HashMap<String, usize>,
}

/// How a value is written.
#[derive(Debug)]
pub(crate) enum Kind {
    /// As JSON says.
    Plain,
    /// A float of 32 bits, in however many digits Java printed it.
    Float32,
    /// Base64.
    Bytes,
    /// Base64 of an unscaled number with this scale, or a number.
    Decimal(i32),
    /// An object of `scale` and `value`.
    VariableDecimal,
    /// Days since 1970.
    Day,
    /// Since midnight.
    TimeOfDay(Unit),
    /// Since 1970 on a clock without a zone.
    Wall(Unit),
    /// Since 1970 in UTC.
    Instant(Unit),
    /// ISO 8601 with a `Z` that is no zone.
    Unzoned,
    /// A span of time. Seconds may have a fraction.
    Duration(Unit),
    /// Base64 of so many bits, lowest byte first.
    Bits(usize),
    /// A string that holds a document.
    Json,
    /// Any JSON, as it is to stand in a document.
    Document,
    Struct(Fields),
    Array(Arc<Schema>),
    /// Keys and values: an object, or a list of pairs.
    Map(Arc<Schema>, Arc<Schema>),
}

impl Kind {
    /// The type of a field.
    pub(crate) fn field(&self, name: &str) -> Option<&Arc<Schema>> {
        match self {
            Self::Struct(fields) => fields.by_name.get(name).map(|nth| &fields.list[*nth].1),
            Self::Map(_, values) => Some(values),
            _ => None,
        }
    }
}

impl Schema {
    /// Reads the member `schema`; none where it has none of Connect's types, and so is somebody's own field.
    pub(crate) fn read(raw: &str) -> Result<Option<Arc<Self>>, Refusal> {
        let refused = |what: &str| (Reason::InvalidJson, format!("the schema in the envelope {what}"));
        let tree: Value = serde_json::from_str(raw).map_err(|_| refused("cannot be read"))?;
        if type_of(&tree).is_none() {
            return Ok(None);
        }
        Self::of(&tree, 0).map(Some).map_err(refused)
    }

    fn of(tree: &Value, depth: usize) -> Result<Arc<Self>, &'static str> {
        if depth > DEPTH_MAX {
            return Err("is nested more than 32 levels deep");
        }
        let name = tree["name"].as_str();
        let below = |tree: &Value| Self::of(tree, depth + 1);
        let base = type_of(tree).ok_or("has an unknown type")?;
        let schema = match (Self::logical(name.unwrap_or_default(), &tree["parameters"])?, base) {
            (Some(schema), _) => schema,
            (_, "struct") => {
                let field = |tree: &Value| {
                    Ok((tree["field"].as_str().ok_or("has a field without a name")?.to_owned(), below(tree)?))
                };
                let fields = tree["fields"].as_array().ok_or("has a struct without fields")?;
                Self::structure(fields.iter().map(field).collect::<Result<_, &str>>()?)
            }
            (_, "array") => Self::array(below(&tree["items"])?),
            (_, "map") => Self::map(below(&tree["keys"])?, below(&tree["values"])?),
            _ => Self::primitive(base).ok_or("has an unknown type")?,
        };
        Ok(Arc::new(schema.named(name)))
    }

    pub(crate) fn new(kind: Kind, of: Type) -> Self {
        Self { name: None, kind, of }
    }

    pub(crate) fn named(self, name: Option<&str>) -> Self {
        // A structured time stays a struct, so that field paths and JSON columns can use its fields.
        let of = name.filter(|_| self.fields().is_some()).and_then(structured::type_of).unwrap_or(self.of);
        Self { name: name.map(ToOwned::to_owned), of, ..self }
    }

    pub(crate) fn structure(fields: Vec<(String, Arc<Self>)>) -> Self {
        let by_name = fields.iter().enumerate().map(|(nth, (name, _))| (name.clone(), nth)).collect();
        Self::new(Kind::Struct(Fields { list: fields, by_name }), Type::Document)
    }

    pub(crate) fn array(element: Arc<Self>) -> Self {
        Self::new(Kind::Array(element), Type::Array)
    }

    pub(crate) fn map(keys: Arc<Self>, values: Arc<Self>) -> Self {
        Self::new(Kind::Map(keys, values), Type::Document)
    }

    /// Of a value that has no one type: a union, or a type within itself.
    pub(crate) fn document() -> Self {
        Self::new(Kind::Document, Type::Document)
    }

    /// By Connect's word for it, such as `int32`.
    pub(crate) fn primitive(word: &str) -> Option<Self> {
        let (kind, of) = match word {
            "string" => (Kind::Plain, Type::Text),
            "bytes" => (Kind::Bytes, Type::Bytes),
            "boolean" => (Kind::Plain, Type::Boolean),
            "int8" | "int16" => (Kind::Plain, Type::Int16),
            "int32" => (Kind::Plain, Type::Int32),
            "int64" => (Kind::Plain, Type::Int64),
            "float" | "float32" => (Kind::Float32, Type::Float32),
            "double" | "float64" => (Kind::Plain, Type::Float64),
            _ => return None,
        };
        Some(Self::new(kind, of))
    }

    pub(crate) fn decimal(precision: Option<u32>, scale: i32) -> Self {
        Self::new(Kind::Decimal(scale), Type::Decimal { precision, scale })
    }

    /// What a name of Connect or Debezium stands for; none for one that adds nothing to the type that bears it.
    pub(crate) fn logical(name: &str, parameters: &Value) -> Result<Option<Self>, &'static str> {
        use Unit::{Microseconds, Milliseconds, Nanoseconds};
        let parameter = |name: &str| parameters[name].to_string().trim_matches('"').to_owned();
        let Some(short) =
            name.strip_prefix("org.apache.kafka.").or_else(|| name.strip_prefix("io.debezium."))
        else {
            return Ok(None);
        };
        let (kind, of) = match short {
            "connect.data.Decimal" => {
                let scale = parameter("scale").parse().map_err(|_| "has a decimal without a scale")?;
                (
                    Kind::Decimal(scale),
                    Type::Decimal { precision: parameter("connect.decimal.precision").parse().ok(), scale },
                )
            }
            "data.VariableScaleDecimal" => (Kind::VariableDecimal, Type::VariableDecimal),
            "connect.data.Date" | "time.Date" => (Kind::Day, Type::Day),
            "connect.data.Time" | "time.Time" => (Kind::TimeOfDay(Milliseconds), Type::TimeOfDay),
            "time.MicroTime" => (Kind::TimeOfDay(Microseconds), Type::TimeOfDay),
            "time.NanoTime" => (Kind::TimeOfDay(Nanoseconds), Type::TimeOfDay),
            "connect.data.Timestamp" => (Kind::Instant(Milliseconds), Type::Instant),
            "time.Timestamp" => (Kind::Wall(Milliseconds), Type::Wall),
            "time.MicroTimestamp" => (Kind::Wall(Microseconds), Type::Wall),
            "time.NanoTimestamp" => (Kind::Wall(Nanoseconds), Type::Wall),
            "time.IsoDate" => (Kind::Unzoned, Type::Day),
            "time.IsoTime" => (Kind::Unzoned, Type::TimeOfDay),
            "time.IsoTimestamp" => (Kind::Unzoned, Type::Wall),
            "time.ZonedTimestamp" => (Kind::Plain, Type::Instant),
            "time.ZonedTime" => (Kind::Plain, Type::TimeWithOffset),
            "time.Year" => (Kind::Plain, Type::Year),
            "time.Interval" => (Kind::Plain, Type::Span),
            "time.MicroDuration" => (Kind::Duration(Microseconds), Type::Span),
            "time.NanoDuration" => (Kind::Duration(Nanoseconds), Type::Span),
            "data.Bits" => {
                let length = parameter("length").parse().map_err(|_| "has a Bits type without a length")?;
                (Kind::Bits(length), Type::Bits(length))
            }
            "data.Json" => (Kind::Json, Type::Document),
            "data.Uuid" => (Kind::Plain, Type::Uuid),
            _ => return Ok(None),
        };
        Ok(Some(Self::new(kind, of).named(Some(name))))
    }

    /// The fields of a struct, in their order.
    pub(crate) fn fields(&self) -> Option<&[(String, Arc<Self>)]> {
        match &self.kind {
            Kind::Struct(fields) => Some(&fields.list),
            _ => None,
        }
    }

    /// The type of an element.
    pub(crate) fn element(&self) -> Option<&Arc<Self>> {
        match &self.kind {
            Kind::Array(element) => Some(element),
            _ => None,
        }
    }
}

fn type_of(tree: &Value) -> Option<&'static str> {
    const TYPES: [&str; 14] = [
        "struct", "array", "map", "string", "bytes", "boolean", "int8", "int16", "int32", "int64", "float",
        "double", "float32", "float64",
    ];
    TYPES.into_iter().find(|name| tree["type"] == *name)
}
