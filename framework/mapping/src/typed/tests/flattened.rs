//! Enums that are flattened into a struct.

use serde::Deserialize;

use super::*;

#[derive(Debug, PartialEq, Deserialize)]
struct Sum {
    cents: i64,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    Sold(Sum),
    Refunded(Sum),
}

#[derive(Debug, PartialEq, Deserialize)]
struct Event<K> {
    till: i64,
    #[serde(flatten)]
    kind: K,
}

const REFUND: Event<Option<Kind>> = Event { till: 1, kind: Some(Kind::Refunded(Sum { cents: 7 })) };

#[test]
fn a_flattened_enum_gets_the_member_that_is_set_in_every_format() {
    let proto = r#"syntax = "proto3";
        message Event { int64 till = 1; oneof kind { Sum sold = 3; Sum refunded = 4; } }
        message Sum { int64 cents = 1; }"#;
    let avro = r#"{"type":"record","name":"Event","fields":[{"name":"till","type":"long"},
        {"name":"sold","type":["null",{"type":"record","name":"Sum","fields":[{"name":"cents","type":"long"}]}]},
        {"name":"refunded","type":["null","Sum"]}]}"#;
    let member = r#""optional":true,"type":"struct","fields":[{"field":"cents","type":"int64"}]"#;
    let connect = connect_struct(&[("till", r#""type":"int64""#), ("sold", member), ("refunded", member)]);
    let json_schema = r#"{"type":"object","properties":{"till":{"type":"integer"},
        "sold":{"type":["object","null"]},"refunded":{"type":["object","null"]}}}"#;
    let with_null = r#"{"till":1,"sold":null,"refunded":{"cents":7}}"#;

    let samples = [
        Sample::registered(
            Language::Protobuf,
            proto,
            &[b"\x08\x01", &delimited(4, b"\x08\x07")[..]].concat(),
        ),
        Sample::avro(avro, b"\x02\0\x02\x0e"),
        Sample::connect(&connect, with_null),
        Sample::registered(Language::Json, json_schema, with_null.as_bytes()),
        Sample::json(r#"{"till":1,"refunded":{"cents":7}}"#),
    ];
    for (index, sample) in samples.iter().enumerate() {
        assert_eq!(sample.value::<Event<Option<Kind>>>(), REFUND, "sample {index}");
    }

    let without_member = Sample::registered(Language::Protobuf, proto, b"\x08\x01");
    assert_eq!(without_member.value::<Event<Option<Kind>>>(), Event { till: 1, kind: None });
}

#[test]
fn a_flattened_enum_gets_the_member_that_is_set_in_a_recursive_type() {
    #[derive(Deserialize)]
    struct Child {
        parent: Event<Option<Kind>>,
    }
    let avro = r#"{"type":"record","name":"Event","fields":[{"name":"till","type":"long"},
        {"name":"sold","type":["null",{"type":"record","name":"Sum","fields":[{"name":"cents","type":"long"}]}]},
        {"name":"refunded","type":["null","Sum"]},{"name":"parent","type":["null","Event"]}]}"#;

    let sample = Sample::avro(avro, b"\x04\0\0\x02\x02\0\x02\x0e\0");
    assert_eq!(sample.value::<Child>().parent, REFUND);
}

#[test]
fn an_empty_message_selects_its_own_unit_variant() {
    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Switch {
        Enable,
        Disable,
    }
    let proto = r#"syntax = "proto3";
        message Event { int64 till = 1; oneof kind { Empty enable = 3; Empty disable = 4; } }
        message Empty {}"#;

    for (number, expected) in [(3, Switch::Enable), (4, Switch::Disable)] {
        let sample = Sample::registered(Language::Protobuf, proto, &delimited(number, b""));
        assert_eq!(sample.value::<Event<Switch>>().kind, expected);
    }
}

#[test]
fn a_record_that_is_read_as_a_map_keeps_its_null_fields() {
    let connect = connect_struct(&[("a", r#""type":"int64","optional":true"#), ("b", r#""type":"int64""#)]);
    let map: serde_json::Value = Sample::connect(&connect, r#"{"a":null,"b":1}"#).value();
    assert_eq!(map, serde_json::json!({"a": null, "b": 1}));
}
