//! The schema that Kafka Connect writes in front of a value, as far as it says how the value is to be read.

use std::collections::HashMap;
use std::rc::Rc;

use oncesink_engine::Reason;
use serde_json::Value;

use super::json::Refusal;
use crate::value::Unit;

/// Values are read by recursion along their schema, so this bounds stack and time.
const DEPTH_MAX: usize = 32;

/// The type of a value.
#[derive(Debug)]
pub(crate) struct Schema {
    pub(crate) name: Option<String>,
    pub(crate) kind: Kind,
    /// Connect's own type, such as `int32`.
    pub(crate) base: &'static str,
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
    /// A span of time.
    Duration(Unit),
    /// Base64 of so many bits, lowest byte first.
    Bits(usize),
    /// A string that holds a document.
    Json,
    Struct(HashMap<String, Rc<Schema>>),
    Array(Rc<Schema>),
    /// Keys and values: an object, or a list of pairs.
    Map(Rc<Schema>, Rc<Schema>),
}

impl Kind {
    /// The type of a field.
    pub(crate) fn field(&self, name: &str) -> Option<&Rc<Schema>> {
        match self {
            Self::Struct(fields) => fields.get(name),
            Self::Map(_, values) => Some(values),
            _ => None,
        }
    }
}

impl Schema {
    /// Reads the member `schema`; none where it has none of Connect's types, and so is somebody's own field.
    pub(crate) fn read(raw: &str) -> Result<Option<Rc<Self>>, Refusal> {
        let refused =
            |what: &str| (Reason::InvalidJson, format!("the schema in front of the payload {what}"));
        let tree: Value = serde_json::from_str(raw).map_err(|_| refused("cannot be read"))?;
        if type_of(&tree).is_none() {
            return Ok(None);
        }
        Self::of(&tree, 0).map(Some).map_err(refused)
    }

    fn of(tree: &Value, depth: usize) -> Result<Rc<Self>, &'static str> {
        if depth > DEPTH_MAX {
            return Err("is nested more than 32 levels deep");
        }
        let name = tree["name"].as_str();
        let below = |tree: &Value| Self::of(tree, depth + 1);
        let base = type_of(tree).ok_or("has an unknown type")?;
        let kind = match (logical(name.unwrap_or_default(), tree)?, base) {
            (Some(kind), _) => kind,
            (_, "struct") => {
                let field = |tree: &Value| {
                    Ok((tree["field"].as_str().ok_or("has a field without a name")?.to_owned(), below(tree)?))
                };
                let fields = tree["fields"].as_array().ok_or("has a struct without fields")?;
                Kind::Struct(fields.iter().map(field).collect::<Result<_, &str>>()?)
            }
            (_, "array") => Kind::Array(below(&tree["items"])?),
            (_, "map") => Kind::Map(below(&tree["keys"])?, below(&tree["values"])?),
            (_, "bytes") => Kind::Bytes,
            (_, "float" | "float32") => Kind::Float32,
            _ => Kind::Plain,
        };
        Ok(Rc::new(Self { name: name.map(ToOwned::to_owned), kind, base }))
    }

    /// The type of an element.
    pub(crate) fn element(&self) -> Option<&Rc<Self>> {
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

/// The kind that a type's name stands for; none for a name that changes nothing in how the value is written.
fn logical(name: &str, tree: &Value) -> Result<Option<Kind>, &'static str> {
    use Unit::{Microseconds, Milliseconds, Nanoseconds};
    let parameter = |name: &str| tree["parameters"][name].to_string().trim_matches('"').to_owned();
    let Some(name) = name.strip_prefix("org.apache.kafka.").or_else(|| name.strip_prefix("io.debezium."))
    else {
        return Ok(None);
    };
    Ok(Some(match name {
        "connect.data.Decimal" => {
            Kind::Decimal(parameter("scale").parse().map_err(|_| "has a decimal without a scale")?)
        }
        "data.VariableScaleDecimal" => Kind::VariableDecimal,
        "connect.data.Date" | "time.Date" => Kind::Day,
        "connect.data.Time" | "time.Time" => Kind::TimeOfDay(Milliseconds),
        "time.MicroTime" => Kind::TimeOfDay(Microseconds),
        "time.NanoTime" => Kind::TimeOfDay(Nanoseconds),
        "connect.data.Timestamp" => Kind::Instant(Milliseconds),
        "time.Timestamp" => Kind::Wall(Milliseconds),
        "time.MicroTimestamp" => Kind::Wall(Microseconds),
        "time.NanoTimestamp" => Kind::Wall(Nanoseconds),
        "time.IsoDate" | "time.IsoTime" | "time.IsoTimestamp" => Kind::Unzoned,
        "time.MicroDuration" => Kind::Duration(Microseconds),
        "time.NanoDuration" => Kind::Duration(Nanoseconds),
        "data.Bits" => Kind::Bits(parameter("length").parse().map_err(|_| "has bits without a length")?),
        "data.Json" => Kind::Json,
        _ => return Ok(None),
    }))
}
