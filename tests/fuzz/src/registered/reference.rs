//! Our reader against Apache's library, for random schemas and values.

use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::types::Value as Avro;
use apache_avro::writer::datum::GenericDatumWriter;
use apache_avro::{Schema, Uuid};
use base64::prelude::{BASE64_STANDARD, Engine};
use oncesink::value::{DAY, written};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::{Language, TOPIC, batch, cells, schemas, section, untyped};

type Maker = Box<dyn Fn(&mut StdRng) -> Avro>;

/// A type that is no union, and what makes its values.
fn any(rng: &mut StdRng, depth: u32) -> (Value, Maker) {
    let name = format!("n{}.T{}", rng.random_range(0..3), rng.random::<u64>());
    match if depth == 0 { 0 } else { rng.random_range(0..5) } {
        0 => scalar(rng, &name),
        1 => {
            let (items, item) = member(rng, depth - 1);
            (json!({"type": "array", "items": items}), Box::new(move |rng| Avro::Array(some(rng, &item))))
        }
        2 => {
            let (values, value) = member(rng, depth - 1);
            (
                json!({"type": "map", "values": values}),
                Box::new(move |rng| Avro::Map(some(rng, |rng| (text(rng), value(rng))))),
            )
        }
        _ => {
            let members: Vec<_> =
                some(rng, |rng| (format!("f{}", rng.random::<u64>()), member(rng, depth - 1)));
            let fields: Value =
                members.iter().map(|(name, (of, _))| json!({"name": name, "type": of})).collect();
            let make = move |rng: &mut StdRng| {
                Avro::Record(members.iter().map(|(name, (_, make))| (name.clone(), make(rng))).collect())
            };
            (json!({"type": "record", "name": name, "fields": fields}), Box::new(make))
        }
    }
}

/// Any type, alone or in a union.
fn member(rng: &mut StdRng, depth: u32) -> (Value, Maker) {
    let mut branches: Vec<(Value, Maker)> = vec![any(rng, depth), (json!("null"), Box::new(|_| Avro::Null))];
    match rng.random_range(0..5) {
        0 | 1 => return branches.remove(0),
        2 => branches.reverse(),
        3 if branches[0].0 != "boolean" => {
            branches.push((json!("boolean"), Box::new(|_| Avro::Boolean(true))))
        }
        _ => {}
    }
    let union = branches.iter().map(|(of, _)| of.clone()).collect();
    let make = move |rng: &mut StdRng| {
        let nth = rng.random_range(0..branches.len());
        Avro::Union(nth as u32, Box::new(branches[nth].1(rng)))
    };
    (union, Box::new(make))
}

fn scalar(rng: &mut StdRng, name: &str) -> (Value, Maker) {
    let logical = |of, word| json!({"type": of, "logicalType": word});
    let (of, make): (Value, fn(&mut StdRng) -> Avro) = match rng.random_range(0..15) {
        0 => (json!("boolean"), |rng| Avro::Boolean(rng.random())),
        1 => (json!("int"), |rng| Avro::Int(number(rng, 32) as i32)),
        2 => (json!("long"), |rng| Avro::Long(number(rng, 64))),
        3 => (json!("float"), |rng| Avro::Float(number(rng, 64) as f32 / 7.0)),
        4 => (json!("double"), |rng| Avro::Double(number(rng, 64) as f64 / 7.0)),
        5 => (json!("string"), |rng| Avro::String(text(rng))),
        6 => (json!("bytes"), |rng| Avro::Bytes(some(rng, StdRng::random::<u8>))),
        7 => (json!({"type": "fixed", "name": name, "size": 2}), |rng| Avro::Fixed(2, vec![rng.random(), 0])),
        8 => {
            (json!({"type": "enum", "name": name, "symbols": ["A", "B"]}), |_| Avro::Enum(1, "B".to_owned()))
        }
        9 => (json!({"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2}), |rng| {
            Avro::Decimal(apache_avro::Decimal::new((number(rng, 32) as i32).to_be_bytes()).unwrap())
        }),
        10 => (json!({"type": "fixed", "name": name, "size": 16, "logicalType": "uuid"}), |rng| {
            Avro::Uuid(Uuid::from_bytes(rng.random()))
        }),
        11 => (logical("int", "date"), |rng| Avro::Date(number(rng, 20) as i32)),
        12 => (logical("long", "time-micros"), |rng| Avro::TimeMicros(rng.random_range(0..DAY))),
        13 => (logical("long", "timestamp-nanos"), |rng| Avro::TimestampNanos(number(rng, 64))),
        _ => (logical("long", "local-timestamp-millis"), |rng| Avro::LocalTimestampMillis(number(rng, 46))),
    };
    (of, Box::new(make))
}

fn number(rng: &mut StdRng, bits: u32) -> i64 {
    rng.random::<i64>() >> rng.random_range(64 - bits..64)
}

fn text(rng: &mut StdRng) -> String {
    some(rng, |rng| if rng.random() { rng.random() } else { rng.random_range('\0'..'a') })
}

fn some<T, C: FromIterator<T>>(rng: &mut StdRng, one: impl Fn(&mut StdRng) -> T) -> C {
    (0..rng.random_range(0..5)).map(|_| one(rng)).collect()
}

/// Formats a date of any year, which a damaged record can contain. The calendar repeats every 400 years.
fn date(days: i64) -> String {
    const DAYS_OF_400_YEARS: i64 = 146_097;
    let nearby = written(days.rem_euclid(DAYS_OF_400_YEARS) * DAY, 0).unwrap();
    let year = nearby[..4].parse::<i64>().unwrap() + 400 * days.div_euclid(DAYS_OF_400_YEARS);
    let year = if (1..=9999).contains(&year) { format!("{year:04}") } else { format!("{year:+05}") };
    year + &nearby[4..10]
}

fn time(micros: i64) -> String {
    written(micros, 6).unwrap()[11..].to_owned()
}

fn timestamp(micros: i64) -> String {
    format!("{}T{}", date(micros.div_euclid(DAY)), time(micros.rem_euclid(DAY)))
}

/// Returns the value as the manual says that it is written to a JSON column.
fn document(value: &Avro) -> Value {
    let parsed = |digits: serde_json::Result<String>| serde_json::from_str(&digits.unwrap()).unwrap();
    match value {
        Avro::Null => Value::Null,
        Avro::Boolean(truth) => json!(truth),
        Avro::Int(number) => json!(number),
        Avro::Long(number) => json!(number),
        Avro::Float(number) => parsed(serde_json::to_string(number)),
        Avro::Double(number) => parsed(serde_json::to_string(number)),
        Avro::String(text) | Avro::Enum(_, text) => json!(text),
        Avro::Bytes(bytes) | Avro::Fixed(_, bytes) => json!(BASE64_STANDARD.encode(bytes)),
        Avro::Decimal(number) => {
            parsed(Ok(apache_avro::BigDecimal::new(number.clone().into(), 2).to_plain_string()))
        }
        Avro::Uuid(uuid) => json!(uuid.to_string()),
        Avro::Date(days) => json!(date(i64::from(*days))),
        Avro::TimeMicros(micros) => json!(time(*micros)),
        Avro::TimestampNanos(nanos) => json!(timestamp(nanos.div_euclid(1000)) + "Z"),
        Avro::LocalTimestampMillis(millis) => json!(timestamp(millis * 1000)),
        Avro::Union(_, value) => document(value),
        Avro::Array(items) => items.iter().map(document).collect(),
        Avro::Map(entries) => entries.iter().map(|(key, value)| (key, document(value))).collect(),
        Avro::Record(fields) => fields.iter().map(|(name, value)| (name, document(value))).collect(),
        other => panic!("not made: {other:?}"),
    }
}

#[test]
fn avro_decoder_agrees_with_the_reference_library() {
    let sink = oncesink_postgres::internal::of_every_type(section(&json!({})), TOPIC).unwrap();
    let json_only = untyped(sink.mappings(), &json!({}));
    for seed in 0..2000 {
        let rng = &mut StdRng::seed_from_u64(seed);
        let (of, make) = member(rng, 3);
        let text =
            json!({"type": "record", "name": "R", "fields": [{"name": "json", "type": of}]}).to_string();
        let (schema, schemas) = (Schema::parse_str(&text).unwrap(), schemas(Language::Avro, &text));
        let ours = |bytes: &[u8]| {
            let [typed, json] =
                [sink.mappings(), &json_only].map(|mappings| cells(mappings, &batch(&schemas, bytes)));
            assert_eq!(typed, json, "seed {seed}");
            typed.map(|cells| json!({"json": cells[0].as_ref().map(|cell| serde_json::from_slice::<Value>(cell).unwrap())}))
        };
        let value = Avro::Record(vec![("json".to_owned(), make(rng))]);
        let bytes =
            GenericDatumWriter::builder(&schema).build().unwrap().write_value_to_vec(value.clone()).unwrap();
        assert_eq!(ours(&bytes), Ok(document(&value)), "seed {seed}");
        assert!(ours(&[&bytes[..], &[0]].concat()).unwrap_err().starts_with("invalid_record"), "seed {seed}");
        let reader = GenericDatumReader::builder(&schema).build().unwrap();
        for at in 0..bytes.len() {
            assert!(
                ours(&bytes[..at]).unwrap_err().starts_with("invalid_record"),
                "seed {seed}, cut at {at}"
            );
            let mut flipped = bytes.clone();
            flipped[at] ^= 1 << rng.random_range(0..8);
            if let Ok(read) = ours(&flipped) {
                assert_eq!(
                    read,
                    document(&reader.read_value(&mut &flipped[..]).unwrap()),
                    "seed {seed}, flipped at {at}"
                );
            }
        }
    }
}
