//! The same type reads every format, in values and in keys.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::*;

#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Order {
    id: i64,
    price: String,
    at: String,
    token: Vec<u8>,
    note: Option<String>,
    lines: Vec<Line>,
}

#[derive(Debug, PartialEq, Deserialize)]
struct Line {
    price: String,
}

#[test]
fn one_type_reads_the_same_data_from_every_format() {
    const SECONDS: u64 = 1_796_026_500;
    let id = i64::MAX - 1;
    let expected = Order {
        id,
        price: "42.50".into(),
        at: "2026-11-30T08:15:00.000000Z".into(),
        token: vec![0, 255],
        note: None,
        lines: vec![Line { price: "-0.01".into() }],
    };
    let json = format!(
        r#"{{"id":{id},"price":42.50,"at":"2026-11-30T08:15:00.000000Z","token":[0,255],"lines":[{{"price":-0.01}}]}}"#
    );
    let lines = format!(r#""type":"array","items":{}"#, connect_struct(&[("price", CONNECT_DECIMAL)]));
    let connect = connect_struct(&[
        ("id", r#""type":"int64""#),
        ("price", CONNECT_DECIMAL),
        ("at", r#""type":"int64","name":"org.apache.kafka.connect.data.Timestamp""#),
        ("token", r#""type":"bytes""#),
        ("note", r#""type":"string","optional":true"#),
        ("lines", &lines),
    ]);
    let payload = format!(
        r#"{{"id":{id},"price":"EJo=","at":{SECONDS}000,"token":"AP8=","note":null,"lines":[{{"price":"/w=="}}]}}"#
    );
    let avro = format!(
        r#"{{"type":"record","name":"Order","fields":[{{"name":"id","type":"long"}},
        {{"name":"price","type":{AVRO_DECIMAL}}},
        {{"name":"at","type":{{"type":"long","logicalType":"timestamp-millis"}}}},
        {{"name":"token","type":"bytes"}},{{"name":"note","type":["null","string"]}},
        {{"name":"lines","type":{{"type":"array","items":
            {{"type":"record","name":"Line","fields":[{{"name":"price","type":{AVRO_DECIMAL}}}]}}}}}}]}}"#
    );
    let avro_bytes =
        [&long(id)[..], b"\x04\x10\x9a", &long(SECONDS as i64 * 1000), b"\x04\0\xff\0\x02\x02\xff\0"]
            .concat();
    let protobuf = r#"syntax = "proto3";
        import "google/protobuf/timestamp.proto"; import "confluent/type/decimal.proto";
        message Order { int64 id = 1; confluent.type.Decimal price = 2; google.protobuf.Timestamp at = 3;
            bytes token = 4; optional string note = 5; repeated Line lines = 6; }
        message Line { confluent.type.Decimal price = 1; }"#;
    let protobuf_bytes = [
        [&[8][..], &varint(id as u64)].concat(),
        delimited(2, b"\x0a\x02\x10\x9a\x18\x02"),
        delimited(3, &[&[8][..], &varint(SECONDS)].concat()),
        delimited(4, b"\0\xff"),
        delimited(6, &delimited(1, b"\x0a\x01\xff\x18\x02")),
    ]
    .concat();
    for (format, sample) in [
        ("JSON", Sample::json(&json)),
        ("JSON in a string", Sample::json(&serde_json::to_string(&json).unwrap())),
        ("Connect", Sample::connect(&connect, &payload)),
        ("JSON Schema", Sample::registered(Language::Json, r#"{"type":"object"}"#, json.as_bytes())),
        ("Avro", Sample::avro(&avro, &avro_bytes)),
        ("Protobuf", Sample::registered(Language::Protobuf, protobuf, &protobuf_bytes)),
    ] {
        assert_eq!(sample.value::<Order>(), expected, "{format}");
    }
}

#[test]
fn an_envelope_is_read_with_its_own_schema_whatever_was_read_before() {
    for scale in (0..100).chain(0..100) {
        let schema = format!("{{{}}}", CONNECT_DECIMAL.replace("\"2\"", &format!("\"{scale}\"")));
        let digits: String = Sample::connect(&schema, r#""AQ==""#).value();
        assert_eq!(digits.split_once('.').map_or(0, |(_, fraction)| fraction.len()), scale);
    }
}

#[test]
fn a_tombstone_is_none_or_a_bad_record() {
    for sample in [Sample::new(None, None, &[]), Sample::json("null"), Sample::connect("null", "null")] {
        assert_eq!(sample.value::<Option<Line>>(), None);
        assert_eq!(sample.code::<Line>(), "tombstone");
    }
    assert_eq!(Sample::json(r#"{"price":1}"#).value::<Option<Line>>(), Some(Line { price: "1".into() }));
}

#[test]
fn keys_are_objects_scalars_or_text() {
    fn key<K: DeserializeOwned>(key: Option<&[u8]>) -> Result<K, SinkError> {
        Sample::new(key, None, &[(Language::Avro, r#""long""#)]).record().decode_key()
    }
    assert_eq!(key::<String>(Some(b"abc-1")).unwrap(), "abc-1");
    assert_eq!(key::<String>(Some(b"007")).unwrap(), "007");
    assert_eq!(key::<String>(Some(b"42")).unwrap(), "42");
    assert_eq!(key::<i64>(Some(b"42")).unwrap(), 42);
    assert_eq!(key::<i64>(Some(b"\0\0\0\0\x01\x54")).unwrap(), 42);
    assert_eq!(key::<i64>(Some(br#"{"schema":{"type":"int64"},"payload":42}"#)).unwrap(), 42);
    assert_eq!(key::<BTreeMap<String, u8>>(Some(br#"{"id":1}"#)).unwrap()["id"], 1);
    for absent in [None, Some(&b"null"[..])] {
        assert_eq!(key::<Option<i64>>(absent).unwrap(), None);
        assert_eq!(refusal(key::<String>(absent)).0, "no_key");
    }
    let message = "expected i64, but found a string that is not a number (in the key)";
    assert_eq!(refusal(key::<i64>(Some(b"abc"))), ("not_a_number", message.into()));
}

#[derive(Debug, PartialEq, Deserialize)]
enum Event {
    Paid {
        cents: i64,
    },
    #[serde(rename = "shop.Shipped")]
    Sent,
    #[serde(other)]
    Other,
}

#[test]
fn an_enum_selects_its_variant_by_the_schema_or_by_the_only_field() {
    let union = r#"[{"type":"record","name":"shop.Paid","fields":[{"name":"cents","type":"long"}]},
        {"type":"record","name":"shop.Shipped","fields":[{"name":"by","type":"int"}]},
        {"type":"record","name":"shop.Lost","fields":[{"name":"at","type":"int"}]}]"#;
    assert_eq!(Sample::avro(union, b"\0\x0e").value::<Event>(), Event::Paid { cents: 7 });
    assert_eq!(Sample::avro(union, b"\x02\x0e").value::<Event>(), Event::Sent);
    assert_eq!(Sample::avro(union, b"\x04\x0e").value::<Event>(), Event::Other);
    assert_eq!(Sample::json(r#"{"Paid":{"cents":7}}"#).value::<Event>(), Event::Paid { cents: 7 });
    assert_eq!(Sample::json(r#"{"Paid":{"cents":7},"x":1}"#).code::<Event>(), "wrong_type");
    let oneof = r#"syntax = "proto3"; message Any { oneof kind { P Paid = 1; int32 x = 2; } }
        message P { int64 cents = 1; }"#;
    let sample = Sample::registered(Language::Protobuf, oneof, &delimited(1, b"\x08\x07"));
    assert_eq!(sample.value::<Event>(), Event::Paid { cents: 7 });
    let symbols = r#"{"type":"enum","name":"E","symbols":["Other"]}"#;
    assert_eq!(Sample::avro(symbols, b"\0").value::<Event>(), Event::Other);
}

#[test]
fn the_name_of_a_union_branch_reaches_only_a_type_that_asks_for_it() {
    #[derive(Deserialize)]
    struct Outer<T> {
        event: T,
    }
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Amount {
        cents: i64,
    }
    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(tag = "#type")]
    enum Movement {
        Deposit { cents: i64 },
        Withdrawal { cents: i64 },
    }

    let schema = r#"{"type":"record","name":"Outer","fields":[{"name":"event","type":[
        {"type":"record","name":"Deposit","fields":[{"name":"cents","type":"long"}]},
        {"type":"record","name":"Withdrawal","fields":[{"name":"cents","type":"long"}]}]}]}"#;
    let sample = Sample::avro(schema, b"\x02\x0e");
    assert_eq!(sample.value::<Outer<Amount>>().event.cents, 7);
    assert_eq!(sample.value::<Outer<Movement>>().event, Movement::Withdrawal { cents: 7 });
}

#[derive(Debug, PartialEq, Deserialize)]
struct Envelope {
    event: Event,
}

#[test]
fn an_unknown_type_selects_the_other_variant_in_every_format() {
    let lost = connect_struct(&[("at", r#""type":"int32""#)]);
    let unnamed = connect_struct(&[
        ("Paid", r#""type":"int64","optional":true"#),
        ("Lost", lost.trim_matches(['{', '}'])),
    ]);
    let named = lost.replacen('{', r#"{"name":"shop.Lost","#, 1);
    let oneof = r#"syntax = "proto3"; message Any { oneof kind { L Lost = 1; int32 Paid = 2; } }
        message L { int32 at = 1; }"#;
    let message = r#"syntax = "proto3"; package shop; message Lost { int32 at = 1; }"#;
    let record = r#"{"type":"record","name":"shop.Lost","fields":[{"name":"at","type":"int"}]}"#;
    let json_schema = |schema| Sample::registered(Language::Json, schema, br#"{"Lost":{"at":7}}"#);

    let samples = [
        Sample::json(r#"{"MenuChanged":{"name":"north"}}"#),
        Sample::json(r#"{"Lost":[1,2]}"#),
        Sample::json(r#"{"Lost":7}"#),
        Sample::json(r#"{"Lost":null}"#),
        Sample::json(r#"{"Paid":null,"Lost":{"at":7}}"#),
        Sample::json(r#""Lost""#),
        Sample::connect("null", r#"{"Lost":{"at":7}}"#),
        Sample::connect(&unnamed, r#"{"Paid":null,"Lost":{"at":7}}"#),
        Sample::connect(&named, r#"{"at":7}"#),
        Sample::avro(record, b"\x0e"),
        Sample::avro(r#"{"type":"map","values":"int"}"#, b"\x02\x08Lost\x0e\0"),
        Sample::avro(r#"{"type":"enum","name":"E","symbols":["Lost"]}"#, b"\0"),
        Sample::registered(Language::Protobuf, message, b"\x08\x07"),
        Sample::registered(Language::Protobuf, oneof, &delimited(1, b"\x08\x07")),
        json_schema("{}"),
        json_schema(r#"{"type":"object","properties":{"Lost":{"type":"object"}}}"#),
        json_schema(r#"{"title":"Event","type":"object","properties":{"Lost":{"type":"object"}}}"#),
    ];
    for (index, sample) in samples.iter().enumerate() {
        assert_eq!(sample.record().decode::<Event>().ok(), Some(Event::Other), "sample {index}");
    }

    let nested = r#"{"event":{"Lost":{"at":7}}}"#;
    assert_eq!(Sample::json(nested).value::<Envelope>().event, Event::Other);
    assert_eq!(
        Sample::new(Some(br#"{"Lost":7}"#), None, &[]).record().decode_key::<Event>().ok(),
        Some(Event::Other)
    );
    assert_eq!(
        Sample::json("Lost").record().decode_csv::<Envelope>(',').ok(),
        Some(Envelope { event: Event::Other })
    );
}

#[test]
fn json_in_a_string_selects_its_variant() {
    let schema = connect_struct(&[("event", r#""type":"string","name":"io.debezium.data.Json""#)]);
    for (text, expected) in [
        (r#"{"Paid":{"cents":7}}"#, Event::Paid { cents: 7 }),
        (r#""shop.Shipped""#, Event::Sent),
        (r#"{"Lost":{"at":7}}"#, Event::Other),
        ("{lost}", Event::Other),
    ] {
        let payload = serde_json::json!({ "event": text }).to_string();
        assert_eq!(Sample::connect(&schema, &payload).value::<Envelope>().event, expected);
    }
}

#[derive(Debug, PartialEq, Deserialize)]
struct Child {
    parent: Envelope,
}

#[test]
fn a_known_type_never_selects_the_other_variant() {
    assert_eq!(Sample::json(r#"{"Paid":{"cents":"x"}}"#).code::<Event>(), "not_a_number");
    assert_eq!(Sample::json(r#"{"shop.Shipped":{"by":7}}"#).code::<Event>(), "wrong_type");

    // The branch arrives as `{"cents":7}`, without the name of its type.
    let paid = r#"{"type":"record","name":"Paid","fields":[{"name":"cents","type":"long"}]}"#;
    let record = |name: &str, of: &str| {
        format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"event","type":[{of},"int"]}}]}}"#)
    };
    let envelope = record("Envelope", paid);
    assert_eq!(Sample::avro(&envelope, b"\0\x0e").code::<Envelope>(), "wrong_type");
    let outer = Sample::avro(&record("Outer", &envelope), b"\0\0\x0e");
    assert_eq!(outer.code::<BTreeMap<String, Envelope>>(), "wrong_type");

    // So does a Protobuf message below one that contains itself.
    let tree = r#"syntax = "proto3"; message Tree { Tree parent = 1; Paid event = 2; }
        message Paid { int32 cents = 1; }"#;
    let child = Sample::registered(Language::Protobuf, tree, &delimited(1, &delimited(2, b"\x08\x07")));
    assert_eq!(child.code::<Child>(), "wrong_type");
}

#[derive(Debug, PartialEq, Deserialize)]
struct Cents {
    cents: i64,
}

/// The kind of type that the guide shows for an envelope with further fields.
#[derive(Debug, PartialEq, Deserialize)]
struct WideEnvelope {
    #[serde(rename = "Paid")]
    paid: Option<Cents>,
}

#[test]
fn a_variant_among_several_fields_makes_the_record_bad_in_every_format() {
    let proto = r#"syntax = "proto3"; message Any { oneof kind { P Paid = 1; P Lost = 2; } string trace = 9; }
        message P { int64 cents = 1; }"#;
    let avro = r#"{"type":"record","name":"Any","fields":[
        {"name":"Paid","type":["null",{"type":"record","name":"P","fields":[{"name":"cents","type":"long"}]}]},
        {"name":"Lost","type":["null","P"]},{"name":"trace","type":"string"}]}"#;
    let member = r#""optional":true,"type":"struct","fields":[{"field":"cents","type":"int64"}]"#;
    let connect = connect_struct(&[("Paid", member), ("Lost", member), ("trace", r#""type":"string""#)]);
    let connect = connect.replacen('{', r#"{"name":"shop.Any","#, 1);
    let titled = r#"{"title":"Any","type":"object","properties":{"trace":{"type":"string"}}}"#;

    let known = [
        Sample::registered(Language::Protobuf, proto, &delimited(1, b"\x08\x07")),
        Sample::avro(avro, b"\x02\x0e\0\x02a"),
        Sample::connect(&connect, r#"{"Paid":{"cents":7},"Lost":null,"trace":"a"}"#),
        Sample::registered(Language::Json, titled, br#"{"Paid":{"cents":7},"trace":"a"}"#),
        Sample::json(r#"{"trace":"a","Paid":{"cents":7}}"#),
    ];
    for (index, sample) in known.iter().enumerate() {
        assert_eq!(sample.code::<Event>(), "wrong_type", "sample {index}");
        assert_eq!(sample.value::<WideEnvelope>().paid, Some(Cents { cents: 7 }), "sample {index}");
    }

    let unknown = [
        Sample::registered(Language::Protobuf, proto, &delimited(2, b"\x08\x07")),
        Sample::avro(avro, b"\0\x02\x0e\x02a"),
        Sample::avro(avro, b"\0\0\x02a"),
        Sample::connect(&connect, r#"{"Paid":null,"Lost":{"cents":7},"trace":"a"}"#),
    ];
    for (index, sample) in unknown.iter().enumerate() {
        assert_eq!(sample.value::<Event>(), Event::Other, "sample {index}");
        assert_eq!(sample.value::<WideEnvelope>().paid, None, "sample {index}");
    }
}

#[test]
fn a_null_variant_counts_only_without_a_schema_and_beside_no_object() {
    for beside in [r#""a""#, "7", "true", "[1]"] {
        let sample = Sample::json(&format!(r#"{{"shop.Shipped":null,"trace":{beside}}}"#));
        assert_eq!(sample.code::<Event>(), "wrong_type", "{beside}");
    }

    assert_eq!(Sample::json(r#"{"Paid":null,"Refunded":{"cents":7}}"#).value::<Event>(), Event::Other);
    assert_eq!(Sample::json(r#"{"Lost":null,"trace":"a"}"#).value::<Event>(), Event::Other);
    assert_eq!(Sample::json(r#"{"shop.Shipped":null}"#).value::<Event>(), Event::Sent);
    assert_eq!(
        Sample::json(r#"{"shop.Shipped":null,"Paid":{"cents":7}}"#).value::<Event>(),
        Event::Paid { cents: 7 }
    );
}

#[test]
fn the_name_of_a_schema_selects_its_variant_whatever_its_fields_are_called() {
    let record = r#"{"type":"record","name":"shop.Shipped","fields":[
        {"name":"Paid","type":"int"},{"name":"by","type":"int"}]}"#;
    assert_eq!(Sample::avro(record, b"\x0e\x0e").value::<Event>(), Event::Sent);
}

#[test]
fn maps_have_typed_keys_and_values() {
    let schema = format!(r#"{{"type":"map","keys":{{"type":"int32"}},"values":{{{CONNECT_DECIMAL}}}}}"#);
    let pairs = Sample::connect(&schema, r#"[[7,"EJo="]]"#);
    assert_eq!(pairs.value::<BTreeMap<i32, String>>(), [(7, "42.50".into())].into());
    assert_eq!(pairs.value::<serde_json::Value>(), serde_json::json!({"7": "42.50"}));
    // As a list, the values would keep their encoded form.
    assert_eq!(pairs.code::<Vec<(i32, String)>>(), "wrong_type");
    let repeated = Sample::connect(&schema, r#"[[7,"EJo="],[7,"AQ=="]]"#);
    assert_eq!(repeated.code::<BTreeMap<i32, String>>(), "invalid_json");
    assert_eq!(Sample::json(r#"{"true":1}"#).value::<BTreeMap<bool, u8>>(), [(true, 1)].into());
    assert_eq!(Sample::json(r#"{"\u0037":1}"#).value::<BTreeMap<u8, u8>>(), [(7, 1)].into());
}
