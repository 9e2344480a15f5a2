//! An option without effect on a record never changes its result: neither its rows, nor its reason code, nor the
//! decision that it needs.
//!
//! No record has a time, a fraction, a null character or the field `absent`, so the options for those are always
//! idle. The generator knows for which records the others are.

use std::sync::Arc;

use oncesink::internal::offline::{self, DeclaredTable};
use oncesink::{Part, SinkError, SliceBuilder, TopicPartition};
use oncesink_test_support::SeededRandom;
use serde_json::{Map, Value, json};

const CASES: u64 = 1500;

/// The columns of a table beside `id text PRIMARY KEY` and `n integer`, and the options that fill them.
const LAYOUTS: [(&str, &str); 10] = [
    ("", ""),
    ("", "columns.id = 'key'"),
    ("", "columns.id = 'key.payload'"),
    (", payload text", ""),
    (", schema jsonb, payload jsonb", ""),
    (", body text", "columns.body = 'value.payload'"),
    (", inner_n integer", "columns.inner_n = 'value.payload.n'"),
    (", doc jsonb", "columns.doc = 'value'"),
    (", k bytea, v bytea", "columns = { k = 'key', v = 'value' }"),
    (", rest jsonb", "unknown_fields = 'column:rest'\ncolumns.rest.optional = true"),
];

/// Further options, of which a mapping has one from each list.
const CHOICES: [&[&str]; 4] = [
    &["", "mode = 'upsert'\ndelete = 'none'", "mode = 'upsert'\ndelete = 'none'\nkey_from = 'value'"],
    &["", "", "unknown_fields = 'ignore'"],
    &["", "", "", "unwrap_key = true", "unwrap_key = false"],
    &["", "", "", "unwrap_value = true", "unwrap_value = false"],
];

const ALWAYS_IDLE: [&str; 16] = [
    "times = 'epoch-ms'",
    "zone = 'Europe/Berlin'",
    "round = true",
    "non_finite = 'null'",
    "null_characters = 'remove'",
    "names = 'ignore-case'",
    "by_name = true",
    "flatten = '__'",
    "harmless_triggers = true",
    "guessed_numbers = ['absent']",
    "ignore_key_fields = ['absent']",
    "when.topic = 't'",
    "when.'value.absent'.exists = false",
    "columns.n.round = true",
    "columns.n.from = ['value.n', 'value.absent']",
    "columns.n.as = 'number'",
];

/// A mapping, and a record for it.
#[derive(Debug)]
struct Example {
    columns: &'static str,
    mapping: Value,
    key: String,
    value: String,
    /// The options that have no effect on the record, in this mapping.
    idle: Vec<&'static str>,
}

impl Example {
    fn generate(random: &mut SeededRandom) -> Self {
        let (columns, options) = random.choose(&LAYOUTS);
        let mut mapping = json!({});
        for options in CHOICES.map(|choice| random.choose(choice)).into_iter().chain([options]) {
            add_options(&mut mapping, options);
        }

        let all_fields = [("id", json!("a")), ("n", json!(7)), ("payload", json!("p")), ("other", json!(1))];
        let fields = Map::from_iter(
            all_fields
                .into_iter()
                .filter(|_| random.chance(55))
                .map(|(name, value)| (name.to_owned(), value)),
        );
        let key = if random.chance(70) { json!("a") } else { json!({ "id": "a" }) };
        let (wraps_key, wraps_value) = (random.chance(60), random.chance(60));

        let is_row_complete = columns.is_empty()
            && fields.contains_key("n")
            && !(wraps_value && mapping["unwrap_value"] == false);
        let sometimes_idle = [
            ("optional = true", is_row_complete && fields.contains_key("id")),
            ("columns.n.optional = true", is_row_complete),
            ("delete_when.'value.absent' = 1", mapping["mode"] == "upsert"),
            ("exclude = ['value.absent']", !columns.contains("bytea")),
            ("unwrap_key = true", !wraps_key),
            ("unwrap_key = false", !wraps_key),
            ("unwrap_value = true", !wraps_value),
            ("unwrap_value = false", !wraps_value),
        ];
        let idle = sometimes_idle.into_iter().filter(|(_, is_idle)| *is_idle).map(|(option, _)| option);

        let mut encode =
            |data: Value, wraps: bool| if wraps { envelope(&data, random) } else { data.to_string() };
        Self {
            columns,
            mapping,
            key: encode(key, wraps_key),
            value: encode(fields.into(), wraps_value),
            idle: ALWAYS_IDLE.into_iter().chain(idle).collect(),
        }
    }

    /// Returns what the record becomes with a list of mappings.
    fn result(&self, mappings: &Value) -> String {
        let connector = oncesink_postgres::internal::DRY;
        let ddl = format!(
            "CREATE TABLE t (id text PRIMARY KEY, n integer{}); CREATE TABLE u (payload text)",
            self.columns
        );
        let tables: Vec<DeclaredTable> = offline::tables(&ddl, "tables", connector.dialect()).unwrap();
        let options = serde_json::from_str(&json!({ "table": mappings }).to_string()).unwrap();

        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        slice.push(0, Some(0), None, Some(self.key.as_bytes()), Some(self.value.as_bytes()), []);
        let part = Part::whole(Arc::new(slice.build()));

        let run = connector.trial(&options, &tables, "t", &Vec::from_iter(part.records()));
        match run.unwrap_or_else(|why| panic!("{mappings}: {why}")).effects.remove(0) {
            Ok(rows) => format!("{rows:?}"),
            Err(SinkError::Bad(bad)) => {
                format!("{} {:?}", bad[0].code(), bad[0].decision)
            }
            Err(other) => panic!("{other}"),
        }
    }
}

/// Wraps data as Kafka Connect's JSON converter does, with or without a schema.
fn envelope(data: &Value, random: &mut SeededRandom) -> String {
    let type_of = |value: &Value| if value.is_number() { "int32" } else { "string" };
    let schema = match data.as_object() {
        _ if random.chance(30) => Value::Null,
        Some(fields) => {
            let fields = fields.iter().map(|(name, value)| json!({ "field": name, "type": type_of(value) }));
            json!({ "type": "struct", "fields": Vec::from_iter(fields) })
        }
        None => json!({ "type": type_of(data) }),
    };
    format!(r#"{{"schema":{schema},"payload":{data}}}"#)
}

fn add_options(mapping: &mut Value, options: &str) {
    merge(mapping, toml::from_str(options).expect(options));
}

fn merge(into: &mut Value, from: Value) {
    match from {
        Value::Object(members) => members.into_iter().for_each(|(name, value)| merge(&mut into[name], value)),
        value => *into = value,
    }
}

#[test]
fn an_option_without_effect_on_a_record_never_changes_its_result() {
    let (mut rows, mut decisions, mut errors) = (0, 0, 0);

    for seed in 0..CASES {
        let random = &mut SeededRandom::new(seed);
        let example = Example::generate(random);
        let expected = example.result(&json!([example.mapping]));

        let mut mapping = example.mapping.clone();
        for _ in 0..random.within(1..4) {
            add_options(&mut mapping, random.choose(&example.idle));
        }

        // A mapping that does not take the record is idle too. It must decode the record in the same way.
        let mut other = json!({ "table": "u", "when": { "topic": "u" } });
        for option in ["unwrap_key", "unwrap_value"] {
            other[option] = mapping[option].clone();
        }
        let mappings = match random.index(4) {
            0 => json!([other, mapping]),
            1 => json!([{ "mode": "skip", "when": { "topic": "u" } }, mapping]),
            _ => json!([mapping]),
        };
        assert_eq!(example.result(&mappings), expected, "seed {seed}: {mappings} for {example:#?}");

        rows += u64::from(expected.starts_with('['));
        decisions += u64::from(expected.ends_with("Some(Envelope)"));
        errors += u64::from(expected.ends_with("None"));
    }

    assert!(rows > CASES / 5 && errors > CASES / 5 && decisions > CASES / 50, "{rows} {errors} {decisions}");
}
