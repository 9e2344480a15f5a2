//! Tests of single Protobuf records. The module `reference` compares random records with a library.

mod reference;

use oncesink_engine::schemas::Language;
use prost_reflect::prost::Message as _;
use prost_reflect::prost::encoding::encode_varint;
use serde_json::json;

use super::*;
use crate::decode::arena::RecordArena;
use crate::decode::schema::LogicalType;

fn registered(text: &str, references: &[(&str, &str)]) -> RegisteredSchema {
    let references = references.iter().map(|(name, text)| ((*name).to_owned(), registered(text, &[]).into()));
    let syntax = if text.starts_with("syntax") { "" } else { "syntax = 'proto3'; " };
    RegisteredSchema::new(Language::Protobuf, format!("{syntax}{text}"), references.collect())
}

fn compiled(text: &str) -> Box<dyn CompiledSchema> {
    compile(&registered(text, &[])).unwrap()
}

/// Returns the JSON of the first message, and whether it can also be read as typed fields. Both must agree.
fn both_ways(schema: &dyn CompiledSchema, bytes: &[u8]) -> (Result<String, String>, bool) {
    let (decoder, bytes) = schema.select(bytes, Some(&[0])).unwrap();
    let arena = RecordArena::default();
    let mut out = JsonWriter::new(&arena);
    out.begin(bytes.len(), 4096);
    let json = decoder.json(bytes, &mut out).map(|()| out.since(0).unwrap().to_owned());
    let json = json.map_err(|error| format!("{}: {error}", error.reason.code()));
    assert!(
        json.as_ref()
            .err()
            .is_none_or(|message| message.starts_with("invalid_record: ") || message.contains("NaN")),
        "{json:?}"
    );

    let names = decoder.schema().fields().unwrap();
    let mut values = vec![Value::Text("of the record before"); names.len()];
    out.begin(bytes.len(), 4096);
    if decoder.fields(bytes, &mut values, &mut out).is_none() {
        return (json, false);
    }
    let members =
        names.iter().zip(values).map(|((name, _), value)| format!("{}:{}", json!(name), arena.json(value)));
    assert_eq!(Ok(format!("{{{}}}", members.collect::<Vec<_>>().join(","))), json);
    (json, true)
}

fn read(schema: &dyn CompiledSchema, digits: &str) -> String {
    both_ways(schema, &hex::decode(digits.replace(' ', "")).unwrap()).0.unwrap_or_else(|message| message)
}

fn delimited(number: u32, bytes: &[u8]) -> Vec<u8> {
    let mut field = Vec::new();
    encode_varint(u64::from(number) << 3 | 2, &mut field);
    encode_varint(bytes.len() as u64, &mut field);
    field.extend(bytes);
    field
}

#[test]
fn omitted_fields_are_null_or_zero() {
    let three = compiled(
        "message M { int32 n = 2; optional int32 o = 1; M m = 3; oneof x { string s = 4; } E e = 5; enum E { A = 0; } }",
    );
    assert_eq!(
        both_ways(&*three, &[]),
        (Ok(r#"{"n":0,"o":null,"m":null,"s":null,"e":"A"}"#.to_owned()), true)
    );
    let two = compiled(
        "syntax = 'proto2'; message M { required int32 r = 1; optional int32 o = 2 [default = 7]; }",
    );
    assert_eq!(read(&*two, "0801"), r#"{"r":1,"o":null}"#);
    assert_eq!(
        read(&*two, "1001"),
        "invalid_record: Protobuf with no value for a required field, in field \"r\""
    );
}

#[test]
fn unknown_field_number_is_not_dropped() {
    let schema = compiled(
        "import 'google/type/date.proto'; message M { map<int32, M> m = 1; google.type.Date d = 2; }",
    );
    assert_eq!(read(&*schema, "3801 3802"), r##"{"m":{},"d":null,"#7":"OAE4Ag=="}"##);
    assert!(read(&*schema, "0a04 1202 3801").contains("#7"));
    for digits in ["0a02 3801", "1202 3801"] {
        assert!(read(&*schema, digits).contains("a field number that is not in its type"), "{digits}");
    }
}

#[test]
fn message_indexes_follow_the_order_in_the_source() {
    let schema = compiled(
        "package p; enum E { Z = 0; } message A { map<int32, int32> m = 1; message B {} }
         message C { repeated MEntry m = 1; message MEntry { option map_entry = true; int32 key = 1; int32 value = 2; } message D {} }",
    );
    let name = |bytes, header| {
        schema.select(bytes, header).ok().map(|(decoder, _)| decoder.schema().name.clone().unwrap())
    };
    for (indexes, expected) in [
        (&[0][..], Some("p.A")),
        (&[2, 0], Some("p.A")),
        (&[4, 0, 0], Some("p.A.B")),
        (&[4, 2, 2], Some("p.C.D")),
        (&[], None),
        (&[1, 1], None),
        (&[2, 4], None),
        (&[0xfe, 0xff, 0xff, 0xff, 0x0f, 0, 0], None),
    ] {
        assert_eq!(name(indexes, None).as_deref(), expected, "{indexes:?}");
        assert_eq!(name(&[], Some(indexes)).as_deref(), expected, "{indexes:?}");
    }
    assert_eq!(
        schema.select(&[2, 2], None).unwrap().0.schema().field("m").unwrap().logical_type,
        LogicalType::Document
    );
}

#[test]
fn well_known_types_are_decoded_as_single_values() {
    const MINUS_ONE: &str = "ffffffffffffffffff01";
    let minus = format!("08{MINUS_ONE} 10e807");
    for (name, file, digits, expected) in [
        ("protobuf.Timestamp", "timestamp", &*minus, ":-999999}"),
        ("protobuf.Timestamp", "timestamp", "", ":0}"),
        ("protobuf.Timestamp", "timestamp", "08ffffffffffffffff7f", "out of range"),
        ("protobuf.Duration", "duration", &format!("10{MINUS_ONE}"), ":-0.000000001}"),
        ("protobuf.Duration", "duration", "08808080808001 1001", ":34359738368.000000001}"),
        ("protobuf.Duration", "duration", &minus, "differ in sign"),
        ("protobuf.BytesValue", "wrappers", "", ":\"\"}"),
        ("protobuf.Value", "struct", "3208 0a022001 0a022a00", ":[true,{}]}"),
        ("type.Date", "date", "08b10f 100c 181f", ":-1}"),
        ("type.Date", "date", "100c 181f", "not a valid calendar day"),
        ("type.TimeOfDay", "timeofday", "0801 1001 1801 20e807", ":3661000001}"),
        ("type.Decimal", "decimal", "0a03 312e35", ":\"1.5\"}"),
    ] {
        let folder = name.split('.').next().unwrap();
        let schema =
            compiled(&format!("import 'google/{folder}/{file}.proto'; message M {{ google.{name} v = 1; }}"));
        let found = read(&*schema, &format!("0a{:02x}{digits}", digits.replace(' ', "").len() / 2));
        assert!(found.contains(expected), "{name} {digits}: {found}");
    }
    let schema =
        compiled("import 'confluent/type/decimal.proto'; message M { confluent.type.Decimal v = 1; }");
    assert_eq!(read(&*schema, "0a04 0a02ff01 0a02 1802"), r#"{"v":-2.55}"#);
    assert_eq!(read(&*schema, "0a0d 0a09010000000000000000 1801"), r#"{"v":1844674407370955161.6}"#);
    let own = compiled(
        "package google.protobuf; message M { Timestamp v = 1; } message Timestamp { string s = 1; }",
    );
    assert_eq!(read(&*own, "0a00"), r#"{"v":{"s":""}}"#);
}

#[test]
fn recursive_message_is_decoded_as_a_document() {
    let schema = compiled(
        "import 'google/type/date.proto'; message M { google.type.Date d = 1; map<bool, M> m = 2; }",
    );
    assert_eq!(
        read(&*schema, "120b 1209 0a07 08b10f100c181f"),
        r#"{"d":null,"m":{"false":{"d":"1969-12-31","m":{}}}}"#
    );
}

#[test]
fn connect_types_in_a_schema_are_recognized() {
    let schema = compiled(
        r#"package io.confluent.x; import "confluent/type/decimal.proto"; option (undeclared) = 1;
        message M {
          int32 op = 1 [(confluent.field_meta) = { params: [{ value: "int16", key: "connect.type" }] }];
          .confluent.type.Decimal __op = 2 [(confluent.field_meta) = { params: [{ value: "9", key: "precision" }, { value: "2", key: "scale" }] }];
          .confluent.type.Decimal any = 3;
          VariableScaleDecimal own = 4;
          repeated ConnectDefault1Entry map = 5;
          repeated LogEntry log = 6;
          message VariableScaleDecimal { int32 scale = 1; bytes value = 2; }
          message ConnectDefault1Entry { string key = 1; optional string value = 2; }
          message LogEntry { string key = 1; string value = 2; }
        }"#,
    );
    let fields = schema.select(&[0], None).unwrap().0.schema().fields().unwrap();
    let (fixed, any) = (LogicalType::Decimal { precision: Some(9), scale: 2 }, LogicalType::VariableDecimal);
    assert_eq!(
        fields.iter().map(|(_, schema)| schema.logical_type).collect::<Vec<_>>(),
        [LogicalType::Int16, fixed, any, any, LogicalType::Document, LogicalType::Array]
    );
    assert!(read(&*schema, "2a03 0a0161").contains(r#""map":{"a":null}"#));
}

#[test]
fn imports_are_references_or_bundled() {
    let google = "calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text money month \
                  phone_number postal_address quaternion timeofday";
    let imports: String =
        google.split(' ').map(|file| format!("import 'google/type/{file}.proto';")).collect();
    let other = imports
        + "import 'confluent/meta.proto'; import 'confluent/type/variant.proto'; message M { google.type.Month m = 1; }";
    let schema = compile(&registered("import public 'a/b.proto';", &[("a/b.proto", &other)])).unwrap();
    assert_eq!(read(&*schema, "080c"), r#"{"m":"DECEMBER"}"#);
    for (text, expected) in [
        ("import 'Cargo.toml';", "lacks a reference"),
        ("\nmessage M { X x = 1; }", "(schema):2:"),
        ("\nmessage {", "(schema):2:"),
        ("", "declares no message"),
    ] {
        let message = compile(&registered(text, &[])).err().unwrap();
        assert!(message.contains(expected), "{text}: {message}");
    }
}

#[test]
fn confluent_types_can_be_imported_by_either_path() {
    for folders in [&["types"][..], &["type", "types"]] {
        let import = |folder| {
            format!("import 'confluent/{folder}/decimal.proto'; import 'confluent/{folder}/variant.proto';")
        };
        let imports = String::from_iter(folders.iter().map(import));
        let schema = compiled(&format!(
            "{imports} message M {{ confluent.type.Decimal d = 1; confluent.type.Variant v = 2; }}"
        ));

        assert_eq!(read(&*schema, "0a06 0a02ff01 1802"), r#"{"d":-2.55,"v":null}"#, "{folders:?}");
    }
}

#[test]
fn a_reserved_statement_may_list_both_numbers_and_names() {
    for statement in [
        r#"reserved 2, "old";"#,
        r#"reserved "old", 2;"#,
        r#"reserved 2, 4 to 6, 0x1F, 100 to max, "old", 'older'; reserved 7;"#,
        "reserved /* 1; **/ 2, // it's gone;\n 'old' ;",
    ] {
        let text = format!(
            "message M {{ {statement} E e = 1; N n = 3; message N {{ bool b = 1; {statement} }} }}
             enum E {{ A = 0; {statement} B = 1; reserved -3 to -1, 'C'; }}"
        );
        let importing = registered("import public 'm.proto';", &[("m.proto", &text)]);

        for schema in [compiled(&text), compile(&importing).unwrap()] {
            assert_eq!(read(&*schema, "0801 1a020801"), r#"{"e":"B","n":{"b":true}}"#, "{statement}");
        }
    }
}

#[test]
fn only_reserved_statements_are_ignored() {
    let schema = compiled(
        r#"package p.reserved ; message M {
          // It was reserved 2,
          int32 reserved = 1 [(note) = "reserved 3, ", (other) = ";"];
          /* reserved 2, " */ reserved 9, "old"; int32 unreserved = 2; /* "; */
          int32 max = 3 [(note) = "http://host"]; reserved 8, "older"; // reserved 4,
        }"#,
    );
    assert_eq!(read(&*schema, "0801 1002 1803"), r#"{"reserved":1,"unreserved":2,"max":3}"#);

    for mistake in ["reserved 3, 'x' int32 a = 1;", "int32 = 1;"] {
        let text = format!("message M {{ reserved 2,\n'old';\n{mistake} }}");
        let message = compile(&registered(&text, &[])).err().unwrap();
        assert!(message.starts_with("has a syntax error: (schema):3:"), "{message}");
    }
}

#[test]
fn a_schema_may_be_a_descriptor_in_base64() {
    let file =
        protox::file::File::from_source("m", "syntax = 'proto3'; message M { map<int32, bool> m = 1; }")
            .unwrap();
    let text = base64::Engine::encode(
        &base64::prelude::BASE64_STANDARD,
        file.file_descriptor_proto().encode_to_vec(),
    );
    let schema = compile(&RegisteredSchema::new(Language::Protobuf, text, Vec::new())).unwrap();
    assert_eq!(read(&*schema, "0a00"), json!({"m": {"0": false}}).to_string());
    let of_an_edition = RegisteredSchema::new(Language::Protobuf, "YghlZGl0aW9ucw==", Vec::new());
    assert!(compile(&of_an_edition).err().unwrap().ends_with("has the syntax \"editions\""));
}

#[test]
fn record_cannot_cause_excessive_stack_or_memory_use() {
    let schema = compiled(&format!(
        "message M {{ repeated M m = 1; oneof x {{ M a = 2; bool {} = 3; }} }}",
        "b".repeat(600)
    ));
    let nested = |number, depth| (1..depth).fold(Vec::new(), |inner, _| delimited(number, &inner));
    assert!(both_ways(&*schema, &nested(1, DEPTH_MAX)).0.is_ok());
    for (bytes, expected) in [
        (nested(1, DEPTH_MAX + 1), "levels deep"),
        ([nested(2, 1000), vec![0x18, 1]].concat(), "levels deep"),
        (vec![0x3b; 100_000], "levels deep"),
        ([0x0a, 0].repeat(200), "too much for a record of its size"),
        (b"\x0a\xff\xff\xff\xff\xff\xff\xff\xff\x7f".to_vec(), "truncated"),
    ] {
        assert!(both_ways(&*schema, &bytes).0.is_err_and(|message| message.contains(expected)), "{expected}");
    }
}

#[test]
fn schema_cannot_cause_excessive_stack_use_or_time() {
    let chain: String =
        (0..200).map(|nth| format!("message M{nth} {{ M{0} a = 1; M{0} b = 2; }}", nth + 1)).collect();
    let option = format!("{}{}", "a{".repeat(5000), "}".repeat(5000));
    let schema = compiled(&format!(
        "{chain} message M200 {{ bool b = 1 [(confluent.field_meta) = {{ {option} }}]; }}"
    ));
    let top = schema.select(&[0], None).unwrap().0.schema();
    assert_eq!(std::iter::successors(Some(&**top), |schema| schema.field("a")).count(), 33);
}

#[test]
fn a_missing_import_matters_only_if_a_field_uses_one_of_its_types() {
    const IMPORT: &str = "import 'buf/validate/validate.proto';";
    let validated = compiled(&format!(
        "{IMPORT} message User {{ string mail = 1 [(buf.validate.field).string.email = true]; }}"
    ));
    assert_eq!(read(&*validated, "0a 01 61"), r#"{"mail":"a"}"#);
    for (import, expected) in [
        (IMPORT, "lacks a reference: it imports \"buf/validate/validate.proto\""),
        ("", "or in a file that it imports"),
    ] {
        let text = format!("{import} message User {{ buf.validate.Rule rule = 1; }}");
        let message = compile(&registered(&text, &[])).err().unwrap();
        assert!(message.contains(expected) && message.contains("buf.validate.Rule"), "{message}");
    }
}
