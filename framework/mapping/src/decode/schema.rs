//! [`Schema`], the type of a value in any schema language, and the parser for Kafka Connect's schemas.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::Reason;
use oncesink_engine::internal::path::element_index;
use serde_json::Value;

use super::error::RecordError;
use super::structured;
use crate::value::EpochUnit;

/// The deepest nesting of a schema. Values are converted by recursion along their schema, so this bounds the
/// stack and the time.
pub(crate) const DEPTH_MAX: usize = 32;

/// The parameter that Debezium adds for the columns in `column.propagate.source.type`.
pub(super) const SOURCE_TYPE: &str = "__debezium.source.column.type";

/// The type of a value: what it means, and how it is encoded.
#[derive(Debug)]
pub(crate) struct Schema {
    pub(crate) name: Option<String>,
    pub(crate) encoding: Encoding,
    pub(crate) logical_type: LogicalType,
    /// Whether the value can hold records whose names are lost, as in an Avro union.
    pub(crate) hides_type_names: bool,
    /// Whether this is a Protobuf message with fields. Its null only says that the message is not set.
    pub(crate) is_message: bool,
    /// The label that a proto3 enum has if its field is not set.
    pub(crate) unset_label: Option<String>,
    /// The number of each label, if this is a Protobuf enum.
    pub(crate) enum_numbers: Option<Arc<HashMap<String, i32>>>,
}

/// What a value means, whatever its encoding is. It determines the type of a new column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LogicalType {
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
    /// A decimal in which each value has its own scale.
    VariableDecimal,
    Day,
    TimeOfDay,
    LocalTimestamp,
    Instant,
    TimeWithOffset,
    Year,
    /// A length of time. It is ISO 8601 text if its encoding is plain, and a count otherwise.
    Interval,
    Uuid,
    Bits(usize),
    Document,
    /// An array, whose element type is [`Schema::element`].
    Array,
}

/// The fields of a struct.
#[derive(Debug)]
pub(crate) struct StructFields {
    list: Vec<(String, Arc<Schema>)>,
    by_name: HashMap<String, usize>,
    /// The rule for each field. It is empty if the schema language has none.
    absent: Vec<AbsentField>,
}

/// What a schema says about a field that a record omits or sets to null.
#[derive(Debug, Default)]
pub(crate) struct AbsentField {
    /// The JSON of the default value, unless that is null.
    pub(crate) default: Option<String>,
    /// Whether a record must not omit the field.
    pub(crate) is_required: bool,
    /// Whether the field can be null.
    pub(crate) is_nullable: bool,
    /// The JSON of a default that only the field's type declares, as one side of a choice with null.
    pub(crate) default_of_type: Option<String>,
}

/// How a value is represented in its JSON form.
#[derive(Debug)]
pub(crate) enum Encoding {
    /// The JSON value means what it says.
    Plain,
    /// A 32-bit float, with however many digits Java printed.
    Float32,
    /// Binary data in base64.
    Bytes,
    /// The unscaled value of a decimal with this scale, in base64. It may also be a JSON number.
    Decimal(i32),
    /// An object of `scale` and `value`.
    VariableDecimal,
    /// Days since 1970.
    Day,
    /// A count of this unit since midnight.
    TimeOfDay(EpochUnit),
    /// A count of this unit since 1970, on a clock without a time zone.
    LocalTimestamp(EpochUnit),
    /// A count of this unit since 1970 in UTC.
    Instant(EpochUnit),
    /// ISO 8601 with a trailing `Z`, although the time has no zone.
    Unzoned,
    /// A length of time as a count of this unit. Seconds may have a fraction.
    Duration(EpochUnit),
    /// This many bits in base64, with the least significant byte first.
    Bits(usize),
    /// A string that contains a JSON document.
    Json,
    /// Any JSON, already in the form that a JSON column stores.
    Document,
    Struct(StructFields),
    Array(Arc<Schema>),
    /// A map with these types of keys and values. It is an object, or a list of pairs.
    Map(Arc<Schema>, Arc<Schema>),
}

impl Encoding {
    /// Returns the type of a struct's field, or of a map's values.
    pub(crate) fn field(&self, name: &str) -> Option<&Schema> {
        self.shared_field(name).map(|schema| &**schema)
    }

    /// Returns the types of the keys and values, if a list of this type is a map in a document.
    ///
    /// Amazon's Avro converter writes some maps as arrays of entries. Their type stays an array, so that
    /// `rows` and array columns receive the entries.
    pub(crate) fn map_types(&self) -> Option<(&Schema, &Schema)> {
        const AMAZON_ENTRY: &str = "com.amazonaws.services.schemaregistry.kafkaconnect.avrodata.MapEntry";

        match self {
            Self::Map(keys, values) => Some((keys, values)),
            Self::Array(entry) if entry.name.as_deref() == Some(AMAZON_ENTRY) => {
                let keys = entry.field("key")?;
                let is_scalar = !matches!(keys.logical_type, LogicalType::Document | LogicalType::Array);
                is_scalar.then_some((keys, entry.field("value")?))
            }
            _ => None,
        }
    }

    /// Like [`Encoding::field`], for a caller that builds another schema from the result.
    pub(super) fn shared_field(&self, name: &str) -> Option<&Arc<Schema>> {
        match self {
            Self::Struct(fields) => fields.by_name.get(name).map(|nth| &fields.list[*nth].1),
            Self::Map(_, values) => Some(values),
            _ => None,
        }
    }
}

impl Schema {
    /// Parses the member `schema` of an envelope. Returns `None` if it has none of Kafka Connect's types,
    /// because it is then an ordinary field.
    pub(crate) fn from_connect_json(raw: &str) -> Result<Option<Arc<Self>>, RecordError> {
        let refused =
            |what: &str| RecordError::new(Reason::InvalidJson, format!("the schema in the envelope {what}"));
        let tree: Value = serde_json::from_str(raw).map_err(|_| refused("cannot be read"))?;
        if type_of(&tree).is_none() {
            return Ok(None);
        }
        Self::from_connect_tree(&tree, 0).map(Some).map_err(refused)
    }

    fn from_connect_tree(tree: &Value, depth: usize) -> Result<Arc<Self>, &'static str> {
        if depth > DEPTH_MAX {
            return Err("is nested more than 32 levels deep");
        }

        let name = tree["name"].as_str();
        let below = |tree: &Value| Self::from_connect_tree(tree, depth + 1);
        let base = type_of(tree).ok_or("has an unknown type")?;
        let schema = match (Self::from_logical_name(name.unwrap_or_default(), &tree["parameters"])?, base) {
            (Some(schema), _) => schema,
            (_, "struct") => {
                let field = |tree: &Value| {
                    Ok((tree["field"].as_str().ok_or("has a field without a name")?.to_owned(), below(tree)?))
                };
                let fields = tree["fields"].as_array().ok_or("has a struct without fields")?;
                let absent = |tree: &Value| AbsentField {
                    default: (!tree["default"].is_null()).then(|| tree["default"].to_string()),
                    is_required: tree["optional"] != true,
                    is_nullable: tree["optional"] == true,
                    default_of_type: None,
                };
                Self::structure(fields.iter().map(field).collect::<Result<_, &str>>()?)
                    .with_absent_fields(fields.iter().map(absent).collect())
            }
            (_, "array") => Self::array(below(&tree["items"])?),
            (_, "map") => Self::map(below(&tree["keys"])?, below(&tree["values"])?),
            _ => Self::primitive(base).ok_or("has an unknown type")?.with_source_type(&tree["parameters"]),
        };
        Ok(Arc::new(schema.named(name)))
    }

    pub(crate) fn new(encoding: Encoding, logical_type: LogicalType) -> Self {
        Self {
            name: None,
            encoding,
            logical_type,
            hides_type_names: false,
            is_message: false,
            unset_label: None,
            enum_numbers: None,
        }
    }

    pub(crate) fn named(self, name: Option<&str>) -> Self {
        // A structured time stays a struct, so that field paths and JSON columns can use its fields.
        let logical_type = name
            .filter(|_| self.fields().is_some())
            .and_then(structured::type_of)
            .unwrap_or(self.logical_type);
        Self { name: name.map(ToOwned::to_owned), logical_type, ..self }
    }

    /// Applies the type of the source's column, if Debezium names it among the parameters of a field.
    pub(super) fn with_source_type(self, parameters: &Value) -> Self {
        self.with_source_type_named(parameters[SOURCE_TYPE].as_str())
    }

    /// By default, Debezium sends the bits of MySQL's `bigint unsigned` as a signed number.
    pub(super) fn with_source_type_named(self, name: Option<&str>) -> Self {
        let is_unsigned = name.is_some_and(|name| name.to_ascii_uppercase().starts_with("BIGINT UNSIGNED"));
        match self.logical_type {
            LogicalType::Int64 if is_unsigned => Self { logical_type: LogicalType::Uint64, ..self },
            _ => self,
        }
    }

    pub(crate) fn structure(fields: Vec<(String, Arc<Self>)>) -> Self {
        let by_name = fields.iter().enumerate().map(|(nth, (name, _))| (name.clone(), nth)).collect();
        Self::new(
            Encoding::Struct(StructFields { list: fields, by_name, absent: Vec::new() }),
            LogicalType::Document,
        )
    }

    /// Adds a rule for each field of a struct, in the order of the fields.
    pub(super) fn with_absent_fields(mut self, absent: Vec<AbsentField>) -> Self {
        if let Encoding::Struct(fields) = &mut self.encoding {
            fields.absent = absent;
        }
        self
    }

    /// Returns the rule for a field of a struct that has no value.
    pub(crate) fn absent_field(&self, name: &str) -> Option<&AbsentField> {
        let Encoding::Struct(fields) = &self.encoding else { return None };
        fields.absent.get(*fields.by_name.get(name)?)
    }

    pub(crate) fn is_debezium_type(&self) -> bool {
        self.name.as_ref().is_some_and(|name| name.starts_with("io.debezium."))
    }

    /// Returns whether Connect's converters read this type as a `Date`, a `Time` or a `Timestamp`.
    pub(crate) fn is_connect_time(&self) -> bool {
        match self.encoding {
            Encoding::Day
            | Encoding::TimeOfDay(EpochUnit::Milliseconds)
            | Encoding::Instant(EpochUnit::Milliseconds) => !self.is_debezium_type(),
            Encoding::TimeOfDay(_) | Encoding::Instant(_) => {
                self.name.as_ref().is_some_and(|name| name.starts_with("google."))
            }
            _ => false,
        }
    }

    pub(crate) fn array(element: Arc<Self>) -> Self {
        Self::new(Encoding::Array(element), LogicalType::Array)
    }

    pub(crate) fn map(keys: Arc<Self>, values: Arc<Self>) -> Self {
        Self::new(Encoding::Map(keys, values), LogicalType::Document)
    }

    /// Returns the schema for a value that has no single type, such as a union or a recursive type.
    pub(crate) fn document() -> Self {
        Self::new(Encoding::Document, LogicalType::Document)
    }

    /// Returns the schema for one of Kafka Connect's primitive types, such as `int32`.
    pub(crate) fn primitive(word: &str) -> Option<Self> {
        let (encoding, logical_type) = match word {
            "string" => (Encoding::Plain, LogicalType::Text),
            "bytes" => (Encoding::Bytes, LogicalType::Bytes),
            "boolean" => (Encoding::Plain, LogicalType::Boolean),
            "int8" | "int16" => (Encoding::Plain, LogicalType::Int16),
            "int32" => (Encoding::Plain, LogicalType::Int32),
            "int64" => (Encoding::Plain, LogicalType::Int64),
            "float" | "float32" => (Encoding::Float32, LogicalType::Float32),
            "double" | "float64" => (Encoding::Plain, LogicalType::Float64),
            _ => return None,
        };
        Some(Self::new(encoding, logical_type))
    }

    pub(crate) fn decimal(precision: Option<u32>, scale: i32) -> Self {
        Self::new(Encoding::Decimal(scale), LogicalType::Decimal { precision, scale })
    }

    /// Returns the schema for a logical type of Kafka Connect or Debezium. Returns `None` for a name that
    /// adds nothing to the underlying type.
    pub(crate) fn from_logical_name(name: &str, parameters: &Value) -> Result<Option<Self>, &'static str> {
        use EpochUnit::{Microseconds, Milliseconds, Nanoseconds};

        let parameter = |name: &str| parameters[name].to_string().trim_matches('"').to_owned();
        let Some(short) =
            name.strip_prefix("org.apache.kafka.").or_else(|| name.strip_prefix("io.debezium."))
        else {
            return Ok(None);
        };

        let (encoding, logical_type) = match short {
            "connect.data.Decimal" => {
                let scale = parameter("scale").parse().map_err(|_| "has a decimal without a scale")?;
                (
                    Encoding::Decimal(scale),
                    LogicalType::Decimal {
                        precision: parameter("connect.decimal.precision").parse().ok(),
                        scale,
                    },
                )
            }
            "data.VariableScaleDecimal" => (Encoding::VariableDecimal, LogicalType::VariableDecimal),
            "connect.data.Date" | "time.Date" => (Encoding::Day, LogicalType::Day),
            "connect.data.Time" | "time.Time" => (Encoding::TimeOfDay(Milliseconds), LogicalType::TimeOfDay),
            "time.MicroTime" => (Encoding::TimeOfDay(Microseconds), LogicalType::TimeOfDay),
            "time.NanoTime" => (Encoding::TimeOfDay(Nanoseconds), LogicalType::TimeOfDay),
            "connect.data.Timestamp" => (Encoding::Instant(Milliseconds), LogicalType::Instant),
            "time.Timestamp" => (Encoding::LocalTimestamp(Milliseconds), LogicalType::LocalTimestamp),
            "time.MicroTimestamp" => (Encoding::LocalTimestamp(Microseconds), LogicalType::LocalTimestamp),
            "time.NanoTimestamp" => (Encoding::LocalTimestamp(Nanoseconds), LogicalType::LocalTimestamp),
            "time.IsoDate" => (Encoding::Unzoned, LogicalType::Day),
            "time.IsoTime" => (Encoding::Unzoned, LogicalType::TimeOfDay),
            "time.IsoTimestamp" => (Encoding::Unzoned, LogicalType::LocalTimestamp),
            "time.ZonedTimestamp" => (Encoding::Plain, LogicalType::Instant),
            "time.ZonedTime" => (Encoding::Plain, LogicalType::TimeWithOffset),
            "time.Year" => (Encoding::Plain, LogicalType::Year),
            "time.Interval" => (Encoding::Plain, LogicalType::Interval),
            "time.MicroDuration" => (Encoding::Duration(Microseconds), LogicalType::Interval),
            "time.NanoDuration" => (Encoding::Duration(Nanoseconds), LogicalType::Interval),
            "data.Bits" => {
                let length = parameter("length").parse().map_err(|_| "has a Bits type without a length")?;
                (Encoding::Bits(length), LogicalType::Bits(length))
            }
            "data.Json" => (Encoding::Json, LogicalType::Document),
            "data.Uuid" => (Encoding::Plain, LogicalType::Uuid),
            _ => return Ok(None),
        };

        Ok(Some(Self::new(encoding, logical_type).named(Some(name))))
    }

    /// Returns the fields of a struct in their order.
    pub(crate) fn fields(&self) -> Option<&[(String, Arc<Self>)]> {
        match &self.encoding {
            Encoding::Struct(fields) => Some(&fields.list),
            _ => None,
        }
    }

    /// Returns the type of a struct's field, or of a map's values.
    pub(crate) fn field(&self, name: &str) -> Option<&Self> {
        self.encoding.field(name)
    }

    /// Returns the type at one step of a field path, which is a name or the position of an element.
    pub(crate) fn child(&self, step: &str) -> Option<&Self> {
        self.field(step).or_else(|| element_index(step).and(self.element()).map(|element| &**element))
    }

    /// Returns the type of an array's elements.
    pub(crate) fn element(&self) -> Option<&Arc<Self>> {
        match &self.encoding {
            Encoding::Array(element) => Some(element),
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
