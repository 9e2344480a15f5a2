//! From descriptors to the messages that the walks go by, each with the schema that the plan sees.
//!
//! Invariant: a schema has no cycle and a bounded height. Where it would have, a document stands.

use std::collections::HashMap;
use std::sync::Arc;

use prost_reflect::{Cardinality, EnumDescriptor, FieldDescriptor, Kind as Declared, MessageDescriptor};

use super::known::{self, Known};
use super::message::{Count, Field, Message, Of, Shape};
use super::source::Source;
use super::wire::{DELIMITED, GROUP, Names, Scalar};
use crate::decode::schema::{DEPTH_MAX, Kind, Schema, Type};
use crate::value::Unit;

/// All of a source, each at its place.
pub(super) fn messages(source: &Source) -> Vec<Message> {
    let all: Vec<_> = source.file.parent_pool().all_messages().collect();
    let shapes = all.iter().map(known::shape).collect();
    let mut types = Types {
        source,
        shapes,
        made: all.iter().map(|_| None).collect(),
        open: Vec::new(),
        enums: HashMap::new(),
    };
    // Well-known ones first, so that they are values at any depth. Then the file's own, so that a cycle is cut where it comes back to them.
    let known = all.iter().filter(|message| matches!(known::shape(message), Shape::Known(_))).cloned();
    known.chain(source.file.messages()).chain(all.iter().cloned()).for_each(|message| types.make(&message));
    types.made.into_iter().flatten().map(|(message, _)| message).collect()
}

struct Types<'s> {
    source: &'s Source,
    shapes: Vec<Shape>,
    /// With the height of its schema.
    made: Vec<Option<(Message, usize)>>,
    /// Those that are being made.
    open: Vec<usize>,
    enums: HashMap<String, Arc<Names>>,
}

impl Types<'_> {
    fn make(&mut self, declared: &MessageDescriptor) {
        let place = self.source.place(declared);
        if self.made[place].is_some() || self.open.contains(&place) || self.open.len() == DEPTH_MAX {
            return;
        }
        self.open.push(place);
        let mut height = 0;
        let fields: Vec<Field> = in_order(declared).map(|field| self.field(&field, &mut height)).collect();
        self.open.pop();
        let mut numbers: Vec<_> = fields.iter().map(|field| field.number).zip(0..).collect();
        numbers.sort_unstable();
        let shape = self.shapes[place];
        let schema = Arc::new(schema(declared, shape, &fields).named(Some(declared.full_name())));
        self.made[place] = Some((Message { fields, numbers, shape, schema }, height));
    }

    fn field(&mut self, declared: &FieldDescriptor, height: &mut usize) -> Field {
        let (of, value) = self.of(declared.kind());
        let schema = declared.kind().as_message().and_then(|message| self.below(message, height));
        let schema = schema.unwrap_or_else(|| Arc::new(plain(value)));
        let form = match &of {
            Of::Scalar(scalar) => scalar.form(),
            Of::Message(_) if declared.is_group() => GROUP,
            Of::Message(_) => DELIMITED,
        };
        let has_sides = declared.containing_oneof().is_some_and(|oneof| oneof.fields().len() > 1);
        Field {
            name: declared.name().to_owned(),
            number: declared.number(),
            form,
            of,
            count: self.count(declared),
            oneof: has_sides.then(|| declared.field_descriptor_proto().oneof_index().unsigned_abs()),
            schema: self.hinted(declared, &schema).map_or(schema, Arc::new),
        }
    }

    /// The schema of a message within another, whose height grows by it.
    fn below(&mut self, declared: &MessageDescriptor, height: &mut usize) -> Option<Arc<Schema>> {
        self.make(declared);
        let (message, own) =
            self.made[self.source.place(declared)].as_ref().filter(|(_, own)| *own < DEPTH_MAX)?;
        *height = (own + 1).max(*height);
        Some(Arc::clone(&message.schema))
    }

    fn count(&self, field: &FieldDescriptor) -> Count {
        let has_presence = field.containing_oneof().is_some()
            || field.kind().as_message().is_some()
            || !self.source.notes.proto3.contains(field.parent_file().name());
        match field.cardinality() {
            Cardinality::Repeated if field.kind().as_message().is_some_and(is_entry) => Count::Map,
            Cardinality::Repeated => Count::List,
            Cardinality::Required => Count::Required,
            Cardinality::Optional if has_presence && !field.parent_message().is_map_entry() => {
                Count::Optional
            }
            Cardinality::Optional => Count::Implicit,
        }
    }

    /// The narrower type that Connect has noted beside a field.
    fn hinted(&self, field: &FieldDescriptor, schema: &Schema) -> Option<Schema> {
        let hints = self.source.notes.hints.get(field.full_name())?;
        if let Kind::Decimal(_) = schema.kind {
            let precision =
                hints.get("precision").and_then(|digits| digits.parse().ok()).filter(|digits| *digits > 0);
            return Some(Schema::decimal(precision, hints.get("scale")?.parse().ok()?));
        }
        Schema::primitive(hints.get("connect.type")?)
            .filter(|narrow| (schema.of, narrow.of) == (Type::Int32, Type::Int16))
    }

    fn of(&mut self, declared: Declared) -> (Of, Type) {
        let (scalar, value) = match declared {
            Declared::Message(message) => return (Of::Message(self.source.place(&message)), Type::Document),
            Declared::Enum(declared) => (self.enumeration(&declared), Type::Text),
            Declared::Int32 => (Scalar::Int32, Type::Int32),
            Declared::Sint32 => (Scalar::Sint32, Type::Int32),
            Declared::Sfixed32 => (Scalar::Sfixed32, Type::Int32),
            Declared::Int64 => (Scalar::Int64, Type::Int64),
            Declared::Sint64 => (Scalar::Sint64, Type::Int64),
            Declared::Sfixed64 => (Scalar::Sfixed64, Type::Int64),
            Declared::Uint32 => (Scalar::Uint32, Type::Uint32),
            Declared::Fixed32 => (Scalar::Fixed32, Type::Uint32),
            Declared::Uint64 => (Scalar::Uint64, Type::Uint64),
            Declared::Fixed64 => (Scalar::Fixed64, Type::Uint64),
            Declared::Float => (Scalar::Float, Type::Float32),
            Declared::Double => (Scalar::Double, Type::Float64),
            Declared::Bool => (Scalar::Bool, Type::Boolean),
            Declared::String => (Scalar::Text, Type::Text),
            Declared::Bytes => (Scalar::Bytes, Type::Bytes),
        };
        (Of::Scalar(scalar), value)
    }

    fn enumeration(&mut self, declared: &EnumDescriptor) -> Scalar {
        if declared.full_name() == "google.protobuf.NullValue" {
            return Scalar::Null;
        }
        let values = &declared.enum_descriptor_proto().value;
        let names = || Names {
            first: values.first().map(|value| value.name().to_owned()).unwrap_or_default(),
            // Of two names for one number the first counts.
            by_number: values.iter().rev().map(|value| (value.number(), value.name().to_owned())).collect(),
        };
        Scalar::Enum(Arc::clone(
            self.enums.entry(declared.full_name().to_owned()).or_insert_with(|| Arc::new(names())),
        ))
    }
}

/// As the text has them; the library goes by their numbers.
fn in_order(message: &MessageDescriptor) -> impl Iterator<Item = FieldDescriptor> {
    message.descriptor_proto().field.iter().filter_map(|field| message.get_field_by_name(field.name()))
}

/// Connect does not mark the entries of its maps, but by the name that it gives them.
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

fn plain(of: Type) -> Schema {
    let kind = match of {
        Type::Float32 => Kind::Float32,
        Type::Bytes => Kind::Bytes,
        Type::Document => Kind::Document,
        _ => Kind::Plain,
    };
    Schema::new(kind, of)
}

fn schema(declared: &MessageDescriptor, shape: Shape, fields: &[Field]) -> Schema {
    let parts = fields.iter().map(|field| (field.name.as_str(), field.schema.of));
    match shape {
        Shape::Inner => Schema::document(),
        Shape::Known(Known::Wrapper) if declared.name() == "Decimal" => plain(Type::VariableDecimal),
        Shape::Known(Known::Wrapper) => plain(fields[0].schema.of),
        Shape::Known(Known::Timestamp) => Schema::new(Kind::Instant(Unit::Microseconds), Type::Instant),
        Shape::Known(Known::Duration) => Schema::new(Kind::Duration(Unit::Seconds), Type::Span),
        Shape::Known(Known::Date) => Schema::new(Kind::Day, Type::Day),
        Shape::Known(Known::TimeOfDay) => Schema::new(Kind::TimeOfDay(Unit::Microseconds), Type::TimeOfDay),
        Shape::Known(Known::Decimal) => Schema::new(Kind::Decimal(0), Type::VariableDecimal),
        // Debezium's, of whose name Connect keeps the last part.
        Shape::Object
            if declared.name() == "VariableScaleDecimal"
                && parts.eq([("scale", Type::Int32), ("value", Type::Bytes)]) =>
        {
            Schema::new(Kind::VariableDecimal, Type::VariableDecimal)
        }
        Shape::Object => {
            Schema::structure(fields.iter().map(|field| (field.name.clone(), of_all(field))).collect())
        }
    }
}

/// Of all values of a field together.
fn of_all(field: &Field) -> Arc<Schema> {
    match (field.count, field.schema.fields()) {
        (Count::List, _) => Arc::new(Schema::array(Arc::clone(&field.schema))),
        (Count::Map, Some([(_, key), (_, value)])) => {
            Arc::new(Schema::map(Arc::clone(key), Arc::clone(value)))
        }
        _ => Arc::clone(&field.schema),
    }
}
