//! Writes random orders with every combination of a write mode and a layout of the records.

use oncesink_engine::schemas::Schemas;
use serde_json::{Value, json};

use crate::mutate::Random;
use crate::transcript::{CONNECTORS, TestRecord, TestSink};
use crate::{Transcripts, rounds};

const SCHEMA: &str = r#"{"type":"struct","name":"Order","fields":[{"field":"id","type":"int32"},
    {"field":"at","type":"int64","name":"org.apache.kafka.connect.data.Timestamp"},
    {"field":"place","type":"struct","fields":[{"field":"city","type":"string"}]}]}"#;

fn ddl(dialect: &str) -> String {
    let time = if dialect == "mysql" { "datetime(6)" } else { "timestamptz" };
    format!(
        "CREATE TABLE t (id integer PRIMARY KEY, version bigint, amount decimal(12,2), note text, at {time}, \
         place_city varchar(9), rest json, gone boolean)"
    )
}

fn write_modes() -> [(&'static str, Value); 8] {
    [
        ("insert", json!({"mode": "insert"})),
        ("ignore", json!({"mode": "insert-ignore"})),
        ("upsert", json!({"mode": "upsert", "delete": "tombstone"})),
        ("update", json!({"mode": "update", "delete": "tombstone"})),
        ("by-value", json!({"mode": "upsert", "key_from": "value", "delete": "none"})),
        ("newer", json!({"mode": "upsert", "delete": "tombstone", "newer": "version"})),
        ("newer-soft", json!({"mode": "upsert", "delete": "soft:gone", "newer": "at"})),
        ("sums", json!({"mode": "upsert", "delete": "none", "columns": {"amount": {"add": true}}})),
    ]
}

/// Returns options, each with the template of a record value in which `ROW` stands for an order.
fn layouts() -> [(&'static str, Value, String); 11] {
    let event = r#"{"before":BEFORE,"after":ROW,"source":{"connector":"postgresql"},"op":"OP"}"#;
    let nested = json!({"place_city": "value.place.city", "note": ["value.note", "header.h", "topic"]});
    let joined = json!({"note": {"from": ["value.note", "offset", "value.amount"], "join": ":"}});
    [
        ("ignored", json!({"unknown_fields": "ignore"}), "ROW".into()),
        (
            "kept",
            json!({"unknown_fields": "column:rest", "columns": {"rest": {"optional": false}}, "names": "ignore-case"}),
            "ROW".into(),
        ),
        ("nested", json!({"columns": nested}), "ROW".into()),
        ("joined", json!({"columns": joined, "unknown_fields": "ignore"}), "ROW".into()),
        ("flatten", json!({"flatten": "_", "names": "snake-case"}), "ROW".into()),
        ("when", json!({"flatten": "_", "when": {"value.version": [1, 2, 3, 1.5]}}), "ROW".into()),
        ("rows", json!({"flatten": "_", "rows": "value.items"}), r#"{"items":[ROW, ROW]}"#.into()),
        (
            "several",
            json!({"unknown_fields": "column:rest", "columns": {"rest": {"optional": false}}}),
            "[ROW,ROW]".into(),
        ),
        ("envelope", json!({"flatten": "_"}), format!(r#"{{"schema":{SCHEMA},"payload":ROW}}"#)),
        ("debezium", json!({"format": "debezium", "unknown_fields": "column:rest"}), event.into()),
        ("flattened", json!({"format": "debezium", "unknown_fields": "ignore"}), "ROW".into()),
    ]
}

fn record(template: &str, random: &mut Random) -> TestRecord {
    let id = random.below(4);
    let mut value = template.replace("OP", random.pick::<&str>(&["c", "u", "u", "r", "d"]));
    value = value.replace("BEFORE", random.pick::<&str>(&["null", "ROW"]));
    while value.contains("ROW") {
        let second = random.below(9);
        let at = match template.contains("schema") {
            true => format!("179602650{second}000"),
            false => format!("\"2026-11-30T12:00:0{second}Z\""),
        };
        let fields = [
            format!(r#""id":{id}"#),
            format!(r#""version":{}"#, random.below(5)),
            format!(r#""amount":{}.{}0"#, random.below(20), random.below(9)),
            format!(r#""note":"n{}""#, random.below(9)),
            format!(r#""at":{at}"#),
            r#""place":{"city":"Ulm"}"#.to_owned(),
        ];
        let fields = Vec::from_iter(fields.into_iter().filter(|_| random.below(12) > 0));
        value = value.replacen("ROW", &format!("{{{}}}", fields.join(",")), 1);
    }
    let key = random.pick(&[format!(r#"{{"id":{id}}}"#), id.to_string()]).clone();
    let headers = vec![(b"h".to_vec(), Some(b"header".to_vec()))];
    let record =
        TestRecord { key: Some(key.into()), value: (random.below(10) > 0).then(|| value.into()), headers };
    if random.below(2) == 0 { random.mutated(&record) } else { record }
}

pub(crate) fn transcripts() -> Transcripts {
    let (mut transcripts, no_registry) = (Transcripts::new(), Schemas::default());
    for (layout, options, template) in layouts() {
        for (mode, mut section) in write_modes() {
            for (name, option) in options.as_object().unwrap() {
                match (section[name].as_object_mut(), option.as_object()) {
                    (Some(columns), Some(more)) => columns.extend(more.clone()),
                    _ => section[name] = option.clone(),
                }
            }
            let (name, options) = (format!("{layout}-{mode}"), json!({"table": section}));
            if serde_json::from_value::<oncesink_mapping::plan::ConfiguredTableMappings>(options.clone())
                .is_err()
            {
                continue;
            }
            let (mut random, mut out) = (Random::from_name(&name), String::new());
            for (dialect, connector) in CONNECTORS.repeat(rounds()) {
                let records = Vec::from_iter((0..40).map(|_| record(&template, &mut random)));
                TestSink::new(connector, &options, &ddl(dialect), "t", &no_registry)
                    .encode(&records, &mut out);
            }
            transcripts.insert(name, out);
        }
    }
    transcripts
}
