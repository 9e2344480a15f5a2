//! Checks with random schemas and with valid and damaged bytes that decoding accepts and returns the same as
//! `DynamicMessage`.

use base64::prelude::*;
use proptest::prelude::{ProptestConfig, proptest};
use prost_reflect::{
    DescriptorPool, DynamicMessage, FieldDescriptor, Kind, ReflectMessage, Value as Dynamic,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::Value as Json;

use super::*;

/// The scalar types. The first twelve can be the keys of maps.
const TYPES: &str = "int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string float double bytes E A A B B B";

fn schema(random: &mut StdRng) -> String {
    let (version, types) = (random.random_range(2..=3), Vec::from_iter(TYPES.split(' ')));
    let mut text = format!("syntax = 'proto{version}'; enum E {{ X = 0; Y = 1; Z = -1; }}");
    for name in ["A", "B"] {
        let (mut fields, mut sides) = (String::new(), String::new());
        for number in [1, 2, 3, 5, 4, 16, 300, 536_870_911] {
            let (key, of) = (types[random.random_range(0..12)], types[random.random_range(0..types.len())]);
            let field = format!("f{number} = {number};");
            match random.random_range(0..7) {
                0 => fields += &format!("repeated {of} {field}"),
                1 => fields += &format!("map<{key}, {of}> {field}"),
                2 | 3 => sides += &format!("{of} {field}"),
                4 | 5 if version == 3 => fields += &format!("{of} {field}"),
                4 => fields += &format!("optional group G{number} = {number} {{ optional {of} {field} }}"),
                _ => fields += &format!("optional {of} {field}"),
            }
        }
        text += &format!("message {name} {{ {fields} oneof side {{ {sides} bool last = 9; }} }}");
    }
    text
}

/// Encodes fields in any order and any number of times. No serializer does that, but every parser must accept
/// it.
fn message(of: &MessageDescriptor, random: &mut StdRng, room: usize) -> Vec<u8> {
    let fields = Vec::from_iter(of.fields());
    (0..random.random_range(0..=room))
        .flat_map(|_| field(&fields[random.random_range(0..fields.len())], random, room / 2))
        .collect()
}

fn field(of: &FieldDescriptor, random: &mut StdRng, room: usize) -> Vec<u8> {
    let varint = |number| {
        let mut bytes = Vec::new();
        encode_varint(number, &mut bytes);
        bytes
    };
    let tag = |form| varint(u64::from(of.number()) << 3 | form);
    let number = [0, 1, u64::MAX, random.random(), random.random::<u32>().into()][random.random_range(0..5)];
    let (form, bytes) = match of.kind() {
        Kind::Message(inner) if of.is_group() => {
            return [tag(3), message(&inner, random, room), tag(4)].concat();
        }
        Kind::Message(inner) => return delimited(of.number(), &message(&inner, random, room)),
        Kind::String | Kind::Bytes => {
            return delimited(of.number(), ["", "a", "\"å\0\n"][random.random_range(0..3)].as_bytes());
        }
        Kind::Float => (5, [-2.5_f32, 0.0, 1e10][random.random_range(0..3)].to_le_bytes().to_vec()),
        Kind::Double => (1, [-2.5_f64, 0.0, 0.1][random.random_range(0..3)].to_le_bytes().to_vec()),
        Kind::Fixed32 | Kind::Sfixed32 => (5, number.to_le_bytes()[..4].to_vec()),
        Kind::Fixed64 | Kind::Sfixed64 => (1, number.to_le_bytes().to_vec()),
        _ => (0, varint(number)),
    };
    if of.is_list() && random.random() {
        delimited(of.number(), &bytes.repeat(room))
    } else {
        [tag(form), bytes].concat()
    }
}

/// Converts a value to JSON. Returns `None` if it contains a float that is not finite.
fn json(value: &Dynamic, kind: &Kind) -> Option<Json> {
    Some(match value {
        Dynamic::Bool(value) => json!(value),
        Dynamic::I32(value) => json!(value),
        Dynamic::I64(value) => json!(value),
        Dynamic::U32(value) => json!(value),
        Dynamic::U64(value) => json!(value),
        Dynamic::F32(value) => serde_json::to_string(value).ok()?.parse().ok().filter(Json::is_number)?,
        Dynamic::F64(value) => serde_json::to_string(value).ok()?.parse().ok().filter(Json::is_number)?,
        Dynamic::String(value) => json!(value),
        Dynamic::Bytes(value) => json!(BASE64_STANDARD.encode(value)),
        Dynamic::EnumNumber(number) => {
            kind.as_enum().unwrap().get_value(*number).map_or(json!(number), |value| json!(value.name()))
        }
        Dynamic::List(values) => values.iter().map(|value| json(value, kind)).collect::<Option<_>>()?,
        Dynamic::Map(entries) => {
            let kind = &kind.as_message().unwrap().map_entry_value_field().kind();
            let name = |key: Json| key.as_str().map_or(key.to_string(), str::to_owned);
            entries
                .iter()
                .map(|(key, value)| Some((name(json(&key.clone().into(), kind)?), json(value, kind)?)))
                .collect::<Option<_>>()?
        }
        Dynamic::Message(message) => object(message)?,
    })
}

fn object(message: &DynamicMessage) -> Option<Json> {
    let mut object: Json =
        message.unknown_fields().map(|field| (format!("#{}", field.number()), true)).collect();
    for field in message.descriptor().fields() {
        let is_null = field.supports_presence() && !message.has_field(&field);
        object[field.name()] =
            if is_null { Json::Null } else { json(&message.get_field(&field), &field.kind())? };
    }
    Some(object)
}

/// Removes the bytes of unknown fields, because the library does not keep them exactly.
fn without_unknown_bytes(json: &mut Json) {
    json.as_array_mut().into_iter().flatten().for_each(without_unknown_bytes);
    for (name, value) in json.as_object_mut().into_iter().flatten() {
        match name.strip_prefix('#').map(str::parse::<u32>) {
            Some(Ok(_)) => *value = json!(true),
            _ => without_unknown_bytes(value),
        }
    }
}

fn compare(ours: &dyn CompiledSchema, theirs: &MessageDescriptor, bytes: &[u8], is_whole: bool) {
    let decoded = DynamicMessage::decode(theirs.clone(), bytes).map(|message| object(&message));
    if decoded == Ok(None) {
        return;
    }
    match (both_ways(ours, bytes).0, decoded) {
        (Ok(found), Ok(expected)) => {
            let mut found: Json = found.parse().unwrap();
            without_unknown_bytes(&mut found);
            assert_eq!(Some(found), expected, "{}", hex::encode(bytes));
        }
        (Err(_), Err(_)) if !is_whole => {}
        // The library drops an unknown number in a map's entry, and does not look at the wire type of a map.
        (Err(message), Ok(_))
            if !is_whole
                && [known::UNKNOWN_NUMBER, wire::OTHER_TYPE].iter().any(|flaw| message.contains(flaw)) => {}
        different => panic!("{}: {different:?}", hex::encode(bytes)),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ProptestConfig::default().cases / 4))]

    #[test]
    fn damaged_schema_never_causes_a_panic(seed: u64) {
        let random = &mut StdRng::seed_from_u64(seed);
        let text = schema(random);
        let mut descriptor = protox::file::File::from_source("a", &text).unwrap().file_descriptor_proto().clone();
        descriptor.source_code_info = None;
        let [text, descriptor] = [text.into_bytes(), descriptor.encode_to_vec()].map(|mut bytes| {
            let [at, from] = [0; 2].map(|_| random.random_range(0..bytes.len()));
            bytes[at] = bytes[from];
            bytes
        });
        for text in [String::from_utf8(text).unwrap(), BASE64_STANDARD.encode(descriptor)] {
            match compile(&RegisteredSchema::new(Language::Protobuf, text, Vec::new())) {
                Ok(schema) => drop([read(&*schema, ""), read(&*schema, "0a00 1200")]),
                Err(message) => assert!(message.len() < 1000),
            }
        }
    }

    #[test]
    fn decoder_agrees_with_the_reference_library(seed: u64) {
        let random = &mut StdRng::seed_from_u64(seed);
        let (text, mut pool) = (schema(random), DescriptorPool::new());
        pool.add_file_descriptor_proto(protox::file::File::from_source("a", &text).unwrap().into()).unwrap();
        let (ours, theirs) = (compiled(&text), pool.get_message_by_name("A").unwrap());
        for _ in 0..20 {
            let mut bytes = message(&theirs, random, 10);
            compare(&*ours, &theirs, &bytes, true);
            if !bytes.is_empty() {
                let at = random.random_range(0..bytes.len());
                compare(&*ours, &theirs, &bytes[..at], false);
                bytes[at] ^= 1 << random.random_range(0..8);
                compare(&*ours, &theirs, &bytes, false);
            }
        }
    }
}
