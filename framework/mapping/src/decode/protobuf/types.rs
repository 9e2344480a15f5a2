//! Builds the message types for decoding from Protobuf descriptors, each with its [`Schema`].
//!
//! Invariant: a [`Schema`] has no cycle and a limited depth. A message that would break this is described as
//! a document.

use std::collections::HashMap;
use std::sync::Arc;

use prost_reflect::{Cardinality, EnumDescriptor, FieldDescriptor, Kind as Declared, MessageDescriptor};

use super::known::{self, WellKnownType};
use super::message::{FieldPresence, FieldType, JsonForm, MessageField, MessageType};
use super::source::ProtoSource;
use super::wire::{DELIMITED, EnumNames, GROUP, ScalarType};
use crate::decode::schema::{AbsentField, DEPTH_MAX, Encoding, LogicalType, SOURCE_TYPE, Schema};
use crate::value::EpochUnit;

/// Builds all message types of a source, in the order of their indices.
pub(super) fn messages(source: &ProtoSource) -> Vec<MessageType> {
    let all: Vec<_> = source.file.parent_pool().all_messages().collect();
    let shapes = all.iter().map(known::shape).collect();
    let mut types = MessageTypeBuilder {
        source,
        shapes,
        made: all.iter().map(|_| None).collect(),
        open: Vec::new(),
        enums: HashMap::new(),
    };
    // Well-known types come first, so that they are single values at any depth. The file's own messages
    // follow, so that a cycle is cut where it returns to them.
    let known = all.iter().filter(|message| matches!(known::shape(message), JsonForm::Known(_))).cloned();
    known.chain(source.file.messages()).chain(all.iter().cloned()).for_each(|message| types.make(&message));
    types.made.into_iter().flatten().map(|(message, _)| message).collect()
}

struct MessageTypeBuilder<'s> {
    source: &'s ProtoSource,
    shapes: Vec<JsonForm>,
    /// The message types that have been built, each with the depth of its schema.
    made: Vec<Option<(MessageType, usize)>>,
    /// The indices of the message types that are being built.
    open: Vec<usize>,
    enums: HashMap<String, Arc<EnumNames>>,
}

impl MessageTypeBuilder<'_> {
    fn make(&mut self, declared: &MessageDescriptor) {
        let place = self.source.place(declared);
        if self.made[place].is_some() || self.open.contains(&place) || self.open.len() == DEPTH_MAX {
            return;
        }
        self.open.push(place);
        let mut height = 0;
        let fields: Vec<MessageField> =
            in_order(declared).map(|field| self.field(&field, &mut height)).collect();
        self.open.pop();
        let mut numbers: Vec<_> = fields.iter().map(|field| field.number).zip(0..).collect();
        numbers.sort_unstable();
        let names = fields.iter().map(|field| field.name.clone()).collect();
        let shape = self.shapes[place];
        let is_message = !matches!(shape, JsonForm::Known(_));
        let schema = schema(declared, shape, &fields).named(Some(declared.full_name()));
        let schema = Arc::new(Schema { is_message, ..schema });
        self.made[place] = Some((MessageType { fields, names, numbers, shape, schema }, height));
    }

    fn field(&mut self, declared: &FieldDescriptor, height: &mut usize) -> MessageField {
        let (of, value) = self.of(declared.kind());
        let schema = declared.kind().as_message().and_then(|message| self.below(message, height));
        // A message inside itself has no schema, so the names of its types are lost.
        let hides_type_names = matches!(of, FieldType::Message(_));
        let unset_label = match (&of, self.count(declared)) {
            (FieldType::Scalar(ScalarType::Enum(names)), FieldPresence::Implicit) => {
                Some(names.first.clone())
            }
            _ => None,
        };
        let enum_numbers = match &of {
            FieldType::Scalar(ScalarType::Enum(names)) => Some(Arc::clone(&names.numbers)),
            _ => None,
        };
        let schema = schema.unwrap_or_else(|| {
            let is_message = hides_type_names;
            Arc::new(Schema { hides_type_names, is_message, unset_label, enum_numbers, ..plain(value) })
        });
        let form = match &of {
            FieldType::Scalar(scalar) => scalar.form(),
            FieldType::Message(_) if declared.is_group() => GROUP,
            FieldType::Message(_) => DELIMITED,
        };
        let has_sides = declared.containing_oneof().is_some_and(|oneof| oneof.fields().len() > 1);
        MessageField {
            name: declared.name().to_owned(),
            number: declared.number(),
            form,
            of,
            count: self.count(declared),
            oneof: has_sides.then(|| declared.field_descriptor_proto().oneof_index().unsigned_abs()),
            schema: self.hinted(declared, &schema).map_or(schema, Arc::new),
        }
    }

    /// Returns the schema of a nested message, and raises the `height` of the enclosing one accordingly.
    fn below(&mut self, declared: &MessageDescriptor, height: &mut usize) -> Option<Arc<Schema>> {
        self.make(declared);
        let (message, own) =
            self.made[self.source.place(declared)].as_ref().filter(|(_, own)| *own < DEPTH_MAX)?;
        *height = (own + 1).max(*height);
        Some(Arc::clone(&message.schema))
    }

    fn count(&self, field: &FieldDescriptor) -> FieldPresence {
        let has_presence = field.containing_oneof().is_some()
            || field.kind().as_message().is_some()
            || !self.source.notes.proto3.contains(field.parent_file().name());
        match field.cardinality() {
            Cardinality::Repeated if field.kind().as_message().is_some_and(is_entry) => FieldPresence::Map,
            Cardinality::Repeated => FieldPresence::List,
            Cardinality::Required => FieldPresence::Required,
            Cardinality::Optional if has_presence && !field.parent_message().is_map_entry() => {
                FieldPresence::Optional
            }
            Cardinality::Optional => FieldPresence::Implicit,
        }
    }

    /// Returns the more exact type that Kafka Connect has noted in the options of a field.
    fn hinted(&self, field: &FieldDescriptor, schema: &Schema) -> Option<Schema> {
        let hints = self.source.notes.hints.get(field.full_name())?;
        if let Encoding::Decimal(_) = schema.encoding {
            let precision =
                hints.get("precision").and_then(|digits| digits.parse().ok()).filter(|digits| *digits > 0);
            return Some(Schema::decimal(precision, hints.get("scale")?.parse().ok()?));
        }
        if schema.logical_type == LogicalType::Int64 {
            let source_type = hints.get(SOURCE_TYPE)?;
            return Some(plain(LogicalType::Int64).with_source_type_named(Some(source_type)));
        }
        Schema::primitive(hints.get("connect.type")?).filter(|narrow| {
            (schema.logical_type, narrow.logical_type) == (LogicalType::Int32, LogicalType::Int16)
        })
    }

    fn of(&mut self, declared: Declared) -> (FieldType, LogicalType) {
        let (scalar, value) = match declared {
            Declared::Message(message) => {
                return (FieldType::Message(self.source.place(&message)), LogicalType::Document);
            }
            Declared::Enum(declared) => (self.enumeration(&declared), LogicalType::Text),
            Declared::Int32 => (ScalarType::Int32, LogicalType::Int32),
            Declared::Sint32 => (ScalarType::Sint32, LogicalType::Int32),
            Declared::Sfixed32 => (ScalarType::Sfixed32, LogicalType::Int32),
            Declared::Int64 => (ScalarType::Int64, LogicalType::Int64),
            Declared::Sint64 => (ScalarType::Sint64, LogicalType::Int64),
            Declared::Sfixed64 => (ScalarType::Sfixed64, LogicalType::Int64),
            Declared::Uint32 => (ScalarType::Uint32, LogicalType::Uint32),
            Declared::Fixed32 => (ScalarType::Fixed32, LogicalType::Uint32),
            Declared::Uint64 => (ScalarType::Uint64, LogicalType::Uint64),
            Declared::Fixed64 => (ScalarType::Fixed64, LogicalType::Uint64),
            Declared::Float => (ScalarType::Float, LogicalType::Float32),
            Declared::Double => (ScalarType::Double, LogicalType::Float64),
            Declared::Bool => (ScalarType::Bool, LogicalType::Boolean),
            Declared::String => (ScalarType::Text, LogicalType::Text),
            Declared::Bytes => (ScalarType::Bytes, LogicalType::Bytes),
        };
        (FieldType::Scalar(scalar), value)
    }

    fn enumeration(&mut self, declared: &EnumDescriptor) -> ScalarType {
        if declared.full_name() == "google.protobuf.NullValue" {
            return ScalarType::Null;
        }
        let values = &declared.enum_descriptor_proto().value;
        let names = || EnumNames {
            first: values.first().map(|value| value.name().to_owned()).unwrap_or_default(),
            // If two names have the same number, the first one is used.
            by_number: values.iter().rev().map(|value| (value.number(), value.name().to_owned())).collect(),
            numbers: Arc::new(values.iter().map(|value| (value.name().to_owned(), value.number())).collect()),
        };
        ScalarType::Enum(Arc::clone(
            self.enums.entry(declared.full_name().to_owned()).or_insert_with(|| Arc::new(names())),
        ))
    }
}

/// Returns the fields in the order of their declaration. The library sorts them by number.
fn in_order(message: &MessageDescriptor) -> impl Iterator<Item = FieldDescriptor> {
    message.descriptor_proto().field.iter().filter_map(|field| message.get_field_by_name(field.name()))
}

/// Returns whether a message is the entry of a map. Kafka Connect marks its entries only by their name.
fn is_entry(message: &MessageDescriptor) -> bool {
    let is_of_connect = message.name().starts_with("ConnectDefault") && message.name().ends_with("Entry");
    let [key, value] = &in_order(message).take(3).collect::<Vec<_>>()[..] else { return false };
    let is_name = !matches!(
        key.kind(),
        Declared::Message(_) | Declared::Enum(_) | Declared::Bytes | Declared::Float | Declared::Double
    );
    let are_single = [key, value].iter().all(|field| field.cardinality() != Cardinality::Repeated);
    (message.is_map_entry() || is_of_connect)
        && (key.name(), value.name()) == ("key", "value")
        && is_name
        && are_single
}

fn plain(logical_type: LogicalType) -> Schema {
    let encoding = match logical_type {
        LogicalType::Float32 => Encoding::Float32,
        LogicalType::Bytes => Encoding::Bytes,
        LogicalType::Document => Encoding::Document,
        _ => Encoding::Plain,
    };
    Schema::new(encoding, logical_type)
}

fn schema(declared: &MessageDescriptor, shape: JsonForm, fields: &[MessageField]) -> Schema {
    let parts = fields.iter().map(|field| (field.name.as_str(), field.schema.logical_type));
    match shape {
        JsonForm::Inner => Schema::document(),
        JsonForm::Known(WellKnownType::Wrapper) if declared.name() == "Decimal" => {
            plain(LogicalType::VariableDecimal)
        }
        JsonForm::Known(WellKnownType::Wrapper) => plain(fields[0].schema.logical_type),
        JsonForm::Known(WellKnownType::Timestamp) => {
            Schema::new(Encoding::Instant(EpochUnit::Microseconds), LogicalType::Instant)
        }
        JsonForm::Known(WellKnownType::Duration) => {
            Schema::new(Encoding::Duration(EpochUnit::Seconds), LogicalType::Interval)
        }
        JsonForm::Known(WellKnownType::Date) => Schema::new(Encoding::Day, LogicalType::Day),
        JsonForm::Known(WellKnownType::TimeOfDay) => {
            Schema::new(Encoding::TimeOfDay(EpochUnit::Microseconds), LogicalType::TimeOfDay)
        }
        JsonForm::Known(WellKnownType::Decimal) => {
            Schema::new(Encoding::Decimal(0), LogicalType::VariableDecimal)
        }
        // This is Debezium's decimal type. Kafka Connect keeps only the last part of its name.
        JsonForm::Object
            if declared.name() == "VariableScaleDecimal"
                && parts.eq([("scale", LogicalType::Int32), ("value", LogicalType::Bytes)]) =>
        {
            Schema::new(Encoding::VariableDecimal, LogicalType::VariableDecimal)
        }
        JsonForm::Object => {
            let absent = |field: &MessageField| AbsentField {
                is_nullable: field.count == FieldPresence::Optional,
                ..AbsentField::default()
            };
            Schema::structure(fields.iter().map(|field| (field.name.clone(), of_all(field))).collect())
                .with_absent_fields(fields.iter().map(absent).collect())
        }
    }
}

/// Returns the schema of a whole field, which is an array or a map if the field is repeated.
fn of_all(field: &MessageField) -> Arc<Schema> {
    match (field.count, field.schema.fields()) {
        (FieldPresence::List, _) => Arc::new(Schema::array(Arc::clone(&field.schema))),
        (FieldPresence::Map, Some([(_, key), (_, value)])) => {
            Arc::new(Schema::map(Arc::clone(key), Arc::clone(value)))
        }
        _ => Arc::clone(&field.schema),
    }
}
