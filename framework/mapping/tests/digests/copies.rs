//! Writes random change events into copies that filter their rows, have another key, or follow a pattern.

use std::fmt::Write;

use oncesink_engine::schemas::Schemas;
use serde_json::{Value, json};

use crate::mutate::Random;
use crate::transcript::{CONNECTORS, TestRecord, TestSink};
use crate::{Transcripts, rounds};

const COLUMNS: &str = "id integer NOT NULL, region varchar(8) NOT NULL, day integer NOT NULL";
const SHARD: &str = "__dbz__physicalTableIdentifier";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    Whole,
    Flattened,
}

impl Shape {
    /// Returns the paths of the row and of the table's name.
    fn paths(self) -> (&'static str, &'static str) {
        match self {
            Self::Whole => ("value.after", "value.source.table"),
            Self::Flattened => ("value", "header.__table"),
        }
    }
}

/// Returns the name, the primary key and the table mappings of each case.
fn cases(shape: Shape) -> Vec<(&'static str, &'static str, Value)> {
    let (row, table) = shape.paths();
    let (region, pattern) = (format!("{row}.region"), format!("t_${{{table}}}"));
    let skip = json!({"mode": "skip"});

    vec![
        ("filter", "id", json!([{"table": "t_boats", "when": {&region: "eu"}}, skip])),
        ("skip", "id", json!([{"mode": "skip", "when": {&region: "us"}}, {"table": "t_boats"}])),
        (
            "routes",
            "id",
            json!([{"table": "t_boats", "when": {&region: "eu"}}, {"table": "t_berths", "when": {&region: "us"}}]),
        ),
        ("longer-key", "id, day", json!([{"table": "t_boats", "key_from": "value"}])),
        ("pattern", "id", json!([{"table": pattern}])),
        ("pattern-with-filter", "id", json!([{"table": pattern, "when": {&region: "eu"}}, skip])),
        ("pattern-with-longer-key", "id, day", json!([{"table": pattern, "key_from": "value"}])),
        (
            "pattern-with-override",
            "id",
            json!([{"table": "t_boats", "when": {table: "boats", &region: "eu"}}, {"table": pattern}]),
        ),
    ]
}

/// Returns an event or a tombstone. Few keys occur, and some events name a table that is missing, or none.
fn random_event(shape: Shape, random: &mut Random) -> TestRecord {
    let (id, op) = (random.below(4), *random.pick(&["c", "r", "u", "u", "u", "d", "d", "tombstone"]));
    let table = *random.pick(&["boats", "boats", "boats", "boats", "berths", "berths", "docks", ""]);
    let key = match random.below(20) {
        0 => json!({"id": id, SHARD: format!("yard.east.{table}")}),
        _ => json!({"id": id}),
    };

    let mut row = || json!({"id": id, "region": random.pick(&["eu", "eu", "us"]), "day": random.below(2)});
    let (old, new) = (row(), row());
    // Unless the source logs whole rows, an update has no old row, and that of a delete has blanks.
    let old = match (random.below(2) == 0, op) {
        (true, "u" | "d") => old,
        (false, "d") => json!({"id": id, "region": "", "day": 0}),
        _ => Value::Null,
    };

    let value = match (shape, op) {
        (_, "tombstone") => None,
        (Shape::Whole, _) => {
            let after = (op != "d").then_some(new);
            Some(json!({"op": op, "before": old, "after": after, "source": {"lsn": 1, "table": table}}))
        }
        (Shape::Flattened, _) => {
            let mut row = if op == "d" { old } else { new };
            row["__op"] = json!(op);
            row["__deleted"] = json!((op == "d").to_string());
            Some(row)
        }
    };
    TestRecord {
        key: Some(key.to_string().into()),
        value: value.map(|value| value.to_string().into()),
        headers: vec![("__table".into(), Some(table.into()))],
    }
}

/// Makes each mapping that writes a table a copy, with this value of `moved_rows`.
fn as_copies(mut mappings: Value, moved_rows: Option<&str>) -> Value {
    for mapping in mappings.as_array_mut().unwrap().iter_mut().filter(|one| one.get("table").is_some()) {
        mapping["format"] = json!("debezium");
        if let Some(action) = moved_rows {
            mapping["moved_rows"] = json!(action);
        }
    }
    json!({"table": mappings})
}

pub(crate) fn transcripts() -> Transcripts {
    let (mut transcripts, schemas) = (Transcripts::new(), Schemas::default());

    for shape in [Shape::Whole, Shape::Flattened] {
        for (name, key, mappings) in cases(shape) {
            let name = format!("{name}-{shape:?}").to_lowercase();
            let (mut out, mut random) = (String::new(), Random::from_name(&name));
            let create = |table| format!("CREATE TABLE t_{table} ({COLUMNS}, PRIMARY KEY ({key}))");
            let ddl = ["boats", "berths"].map(create).join(";\n");

            for moved_rows in [None, Some("keep"), Some("remove")] {
                let options = as_copies(mappings.clone(), moved_rows);
                for (dialect, connector) in &CONNECTORS[..3] {
                    writeln!(out, "{dialect} {options}").unwrap();
                    let sink = TestSink::new(*connector, &options, &ddl, "t", &schemas);
                    let records =
                        Vec::from_iter((0..40 * rounds()).map(|_| random_event(shape, &mut random)));
                    sink.encode(&records, &mut out);
                    sink.inspect(&records, &mut out);
                }
            }

            assert!(out.contains("\nwrite ") && out.contains("\ndelete "), "{name} changes no rows:\n{out}");
            transcripts.insert(name, out);
        }
    }
    transcripts
}
