//! Checks that a typed object gives the same rows and the same messages as its JSON.
//!
//! Each case is sent twice, with random but seeded options. The second form has the same meaning, but is so
//! unusual that its decoder prints it. `ONCESINK_DIGEST_ROUNDS` multiplies the number of tries.

use oncesink_engine::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use serde_json::{Value, json};

use crate::mutate::{EDGE_VALUES, Random};
use crate::rounds;
use crate::transcript::{CONNECTORS, TestRecord, TestSink};
use crate::types::{avro_bytes, avro_long, avro_types, column_types, with_random_options};

/// One form of a case.
struct Form {
    schemas: Schemas,
    records: Vec<TestRecord>,
    /// The options that this form adds to the table mapping.
    options: Value,
}

impl Form {
    fn framed(language: Language, schema: String, values: impl Iterator<Item = Vec<u8>>) -> Self {
        let record = |(nth, value): (usize, Vec<u8>)| TestRecord {
            key: Some(format!(r#"{{"id":{nth}}}"#).into()),
            ..TestRecord::with_value([&[0, 0, 0, 0, 1], &value[..]].concat())
        };
        Self {
            schemas: Schemas::fixed([(SchemaId::Number(1), RegisteredSchema::new(language, schema, vec![]))]),
            records: values.enumerate().map(record).collect(),
            options: json!({}),
        }
    }
}

fn merged(mut section: Value, more: &Value) -> Value {
    section.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    section
}

/// Writes both forms into this many random tables of each connector. They have the columns `id` and `v`.
fn assert_same_outcomes(name: &str, forms: &[Form; 2], sections: &[Value], tables: usize) {
    let extras = [
        json!({}),
        json!({}),
        json!({"round": true}),
        json!({"null_characters": "remove"}),
        json!({"flatten": "_"}),
        json!({"convert_like": "debezium-jdbc", "schema_defaults": true}),
    ];
    let (mut random, mut has_rows) = (Random::from_name(name), false);

    for (dialect, connector) in CONNECTORS {
        for _ in 0..tables * rounds() {
            let column = *random.pick(&column_types(dialect));
            let section = merged(random.pick(sections).clone(), random.pick(&extras));
            let section = with_random_options(section, &mut random);
            let ddl = format!("CREATE TABLE t (id bigint PRIMARY KEY, v {column})");

            let [typed, printed] = forms.each_ref().map(|form| {
                let options = json!({"table": merged(section.clone(), &form.options)});
                TestSink::new(connector, &options, &ddl, "t", &form.schemas)
                    .outcome_with_messages(&form.records)
            });
            let difference = typed.iter().zip(&printed).find(|(one, other)| one != other);
            assert!(typed == printed, "{name} into {column} of {dialect} with {section}: {difference:#?}");
            has_rows |= typed.iter().any(|line| line.starts_with("write"));
        }
    }
    assert!(has_rows, "no record of {name} was written");
}

fn event_sections() -> Vec<Value> {
    let from = |path: &str| {
        let columns = json!({"v": {"from": path}});
        json!({"format": "debezium", "mode": "insert", "unknown_fields": "ignore", "columns": columns})
    };
    vec![
        json!({"format": "debezium"}),
        json!({"format": "debezium"}),
        json!({"format": "debezium", "mode": "insert"}),
        json!({"format": "debezium", "key_from": "value"}),
        json!({"rows": "value.after", "unknown_fields": "ignore"}),
        from("value.before.v"),
        from("value.after"),
    ]
}

/// Returns the Avro types that the digests lack, each with some encoded values.
fn further_avro_types() -> Vec<(String, Value, Vec<Vec<u8>>)> {
    let texts = EDGE_VALUES.split_whitespace().filter_map(|json| serde_json::from_str::<String>(json).ok());
    let texts =
        texts.chain(["2026-11-30\t12:00:00", "2026-11-30T12:00:00\n", "-0", "007"].map(str::to_owned));
    let doubles = [1.0, 1.005, 19.9, 1e15, 9_007_199_254_740_994.0, 1e21, 1.5e-7];
    let variable = json!({"type": "record", "name": "io.debezium.data.VariableScaleDecimal",
        "fields": [{"name": "scale", "type": "int"}, {"name": "value", "type": "bytes"}]});

    let types = [
        (
            "texts",
            json!(["null", "string"]),
            texts.map(|text| [vec![2], avro_bytes(text.as_bytes())].concat()).collect(),
        ),
        ("doubles", json!("double"), doubles.map(|number: f64| number.to_le_bytes().to_vec()).into()),
        ("floats", json!("float"), doubles.map(|number| (number as f32).to_le_bytes().to_vec()).into()),
        ("default", json!(["int", "null"]), vec![vec![0, 2], vec![2], vec![4]]),
        (
            "enum",
            json!({"type": "enum", "name": "E", "symbols": ["a", "true"]}),
            vec![vec![0], vec![2], vec![4]],
        ),
        ("uuid", json!({"type": "fixed", "name": "U", "size": 16, "logicalType": "uuid"}), vec![vec![7; 16]]),
        (
            "map",
            json!({"type": "map", "values": "double"}),
            vec![vec![0], [&[2, 2, b'k'][..], &[0x3f; 8], &[0]].concat()],
        ),
        ("variable", variable, vec![vec![2, 2, 123], vec![0, 0]]),
    ];
    types.into_iter().map(|(name, of, values)| (name.to_owned(), of, values)).collect()
}

#[test]
fn change_events_in_avro_give_the_rows_and_messages_of_their_json() {
    for (name, of, values) in avro_types().into_iter().chain(further_avro_types()) {
        let mut field = json!({"name": "v", "type": of});
        if name == "default" {
            field["default"] = json!(7);
        }
        let row = json!({"type": "record", "name": "Row", "fields": [{"name": "id", "type": "long"}, field]});
        let source =
            json!({"type": "record", "name": "Source", "fields": [{"name": "connector", "type": "string"}]});

        let event = |(nth, value): (usize, &Vec<u8>)| {
            let row = [&[2][..], &avro_long(nth as i64), value].concat();
            let (after, op) = if nth % 4 == 3 { (&[0][..], b"d") } else { (&row[..], b"u") };
            [&row[..], after, &[2], &avro_bytes(b"mysql"), &avro_bytes(op)].concat()
        };
        let mut events = Vec::from_iter(values.iter().enumerate().map(event));
        // These end within the source, and within the first row.
        events.extend([events[0].len() - 3, 2].map(|length| events[0][..length].to_vec()));

        // A union with a second null is not read as a typed object.
        let forms = [0, 1].map(|nulls| {
            let union = |of: &Value| [vec![json!("null"), of.clone()], vec![json!("null"); nulls]].concat();
            let schema = json!({"type": "record", "name": "Envelope", "fields": [
                {"name": "before", "type": union(&row)},
                {"name": "after", "type": union(&json!("Row"))},
                {"name": "source", "type": union(&source)},
                {"name": "op", "type": "string"},
            ]});
            Form::framed(Language::Avro, schema.to_string(), events.iter().cloned())
        });
        assert_same_outcomes(&name, &forms, &event_sections(), 5);
    }
}

/// Types of the Protobuf field 2, each with some of its encodings in hexadecimal digits.
const PROTOBUF_TYPES: [(&str, &str); 14] = [
    ("optional int32", "1000 1001 10ec0e 10ffffffffffffffffff01 1201"),
    ("uint64", "1001 1081808080808080f001 10ffffffffffffffffff01 1080c0cefbc9f2cd03"),
    ("float", "15cdcccc3d 150000c07f 1500000080 150400004c"),
    ("double", "119a9999999999b93f 11000000000000f0ff 11000000000000f03f 110100000000004043"),
    ("string", "12023132 1203610022 12034e614e 1201ff 120161120162"),
    ("bytes", "1201ff 12023132"),
    ("Color", "1001 1009 1001f00101"),
    ("google.protobuf.Timestamp", "1200 120908a49cb8d80610e807 12020801120210ff"),
    ("google.protobuf.Duration", "12020805 120708051080c2d72f"),
    ("google.type.Date", "120708ea0f100b181e 12020801"),
    ("confluent.type.Decimal", "12060a0204d21802 12030a017b 120d0a090000000000000000011802 1200"),
    ("repeated int32", "12020102 10011002"),
    ("map<string, int32>", "12050a016b1001"),
    ("Source", "1200 12030a0161"),
];

#[test]
fn change_events_in_protobuf_give_the_rows_and_messages_of_their_json() {
    let message = |number: u8, bytes: &[u8]| [&[number << 3 | 2, bytes.len() as u8], bytes].concat();

    for (of, values) in PROTOBUF_TYPES {
        let schema = format!(
            "syntax = 'proto3'; import 'google/protobuf/timestamp.proto'; \
             import 'google/protobuf/duration.proto'; \
             import 'google/type/date.proto'; import 'confluent/type/decimal.proto'; \
             message Envelope {{ Row before = 1; Row after = 2; Source source = 3; string op = 4; }} \
             message Row {{ int64 id = 1; {of} v = 2; }} message Source {{ string connector = 1; }} \
             enum Color {{ RED = 0; BLUE = 1; }}"
        );

        // A message that occurs a second time, although without fields, is not read as a typed object.
        let forms = [0, 1].map(|repeats| {
            let part = |number, bytes: &[u8]| {
                [message(number, bytes), message(number, &[]).repeat(repeats)].concat()
            };
            let event = |(nth, value): (u8, &str)| {
                let row = [vec![8, nth], hex::decode(value).unwrap()].concat();
                [vec![0], part(1, &row), part(2, &row), part(3, &message(1, b"mysql")), message(4, b"u")]
                    .concat()
            };
            Form::framed(
                Language::Protobuf,
                schema.clone(),
                (0..).zip(values.split(' ').chain([""])).map(event),
            )
        });
        assert_same_outcomes(of, &forms, &event_sections(), 7);
    }
}

#[test]
fn lines_of_csv_give_the_rows_and_messages_of_their_json() {
    let texts =
        EDGE_VALUES.split_whitespace().map(|json| serde_json::from_str(json).unwrap_or(json.to_owned()));
    let unusual =
        [" 12 ", "\t1.5", "+1", "007", "1.", "a\nb", "NA", " NA", "v", "\tid", "2026-11-30\t12:00:00"];
    let texts: Vec<String> = texts.chain(unusual.map(str::to_owned)).collect();

    // Only the lines of a record that has several can be printed.
    let record = |(nth, text): (usize, &String)| {
        let cell = if text.contains([',', '"', '\n']) {
            format!("\"{}\"", text.replace('"', "\"\""))
        } else {
            text.clone()
        };
        TestRecord::with_value(format!("x,{},{cell}\n,,\nx,{},", 2 * nth, 2 * nth + 1))
    };

    // A line whose first field has this name may be an envelope, so it is printed.
    let forms = ["nothing", "payload"].map(|first| Form {
        schemas: Schemas::default(),
        records: texts.iter().enumerate().map(record).collect(),
        options: json!({"format": "csv", "fields": [first, "id", "v"], "unknown_fields": "ignore"}),
    });
    let sections =
        [json!({}), json!({"null": "NA"}), json!({"mode": "upsert", "key_from": "value", "delete": "none"})];
    assert_same_outcomes("csv", &forms, &sections, 20);
}
