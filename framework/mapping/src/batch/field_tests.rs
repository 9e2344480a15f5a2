//! Tests that what a reader remembers about the fields of earlier records changes no row and no error.
//!
//! A fresh reader parses its record, matches all of its names to the columns and joins the nested ones. The
//! records here vary so much that a reader which is kept takes the fast paths instead.

use std::sync::Arc;

use oncesink_engine::{Batch, Part, Record, SliceBuilder, TopicPartition};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::batch::encode::SinkMappings;
use crate::decode::arena::RecordArena;
use crate::decode::varying::NAMES_MAX;
use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::row::records::RecordReader;
use crate::table::column::{AcceptedValueKind, Cell, Column, Table};
use crate::value::{ColumnReadOptions, ConversionError};

const SEED: u64 = 1;
const RECORDS: usize = 300;

/// The column `a_b_c` has four paths, and `id` and `ID` differ only by case.
const COLUMNS: &[&str] = &["id", "ID", "a_id", "a_x", "a_b_c", "a_b_x", "b", "big_x", "gone", "rest"];
/// The columns of a second table mapping.
const OTHER_COLUMNS: &[&str] = &["x", "a_c", "rest"];

/// The names of an object as JSON, each with its probability in percent.
type Names = &'static [(&'static str, u32)];

/// The names at each depth.
const NAMES: [Names; 3] = [
    &[
        ("id", 90),
        ("a", 70),
        ("b", 50),
        ("big_x", 50),
        ("bigX", 10),
        ("BIG_X", 5),
        ("Id", 3),
        ("A", 5),
        ("a_b", 8),
        ("a_id", 10),
        ("a_b_c", 8),
        ("x", 8),
        ("gone", 5),
        (r"\u0062", 5),
        (r"\u0061", 3),
        ("b", 2),
    ],
    &[("id", 60), ("x", 50), ("b", 50), ("b_c", 8), ("X", 5), ("c", 8), (r"\u0078", 5), ("id", 2)],
    &[("c", 60), ("x", 50), ("C", 5), ("y", 5), (r"\u0063", 5)],
];

const SCALARS: &[&str] = &["1", "1", "2", "1.50", "true", "null", r#""t""#, r#""\n""#, "[1, {}]", "{}"];

#[derive(Debug)]
struct AnyValueTable(Vec<Column>);

impl Table for AnyValueTable {
    fn display(&self) -> String {
        format!("t{}", self.0.len())
    }

    fn columns(&self) -> &[Column] {
        &self.0
    }

    fn encode(
        &self,
        _: usize,
        _: Cell<'_>,
        _: &ColumnReadOptions,
        _: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        Ok(())
    }

    fn check_key(&self, _: &[usize]) -> Result<(), String> {
        Ok(())
    }

    fn class(&self, column: usize) -> Option<Class> {
        (self.0[column].name == "gone").then_some(Class::Boolean)
    }

    fn applies_updates_and_merges(&self) -> bool {
        true
    }

    fn json_types(&self) -> &'static str {
        "none"
    }
}

fn compile(sections: &[Value]) -> SinkMappings {
    let column = |name: &&str| Column {
        name: (*name).to_owned(),
        type_name: "any".to_owned(),
        takes: if *name == "rest" { AcceptedValueKind::Json } else { AcceptedValueKind::Plain },
        not_null: false,
        required: false,
        insert_only: false,
        insertable: true,
        updatable: true,
    };
    let route = |(section, columns): (&Value, &[&str])| {
        let table = Arc::new(AnyValueTable(columns.iter().map(column).collect()));
        Mapping::compile(serde_json::from_value(section.clone()).unwrap(), table).unwrap().into()
    };

    let mut mappings = SinkMappings::default();
    mappings.add_sections("t", sections.iter().zip([COLUMNS, OTHER_COLUMNS]).map(route).collect());
    mappings
}

/// Returns the table mappings of each configuration, with and without `flatten`.
fn configurations() -> Vec<Vec<Value>> {
    let upsert = |key: &str, mut section: Value| {
        (section["mode"], section["key"]) = (json!("upsert"), json!([key]));
        section["key_from"] = json!("value");
        vec![section]
    };
    let replaced = json!({"rest": {"optional": true}});

    let plain = [
        vec![json!({})],
        vec![json!({"unknown_fields": "ignore"})],
        vec![json!({"unknown_fields": "column:rest", "names": "ignore-case"})],
        vec![json!({"unknown_fields": "ignore", "names": "snake-case"})],
        vec![json!({"unknown_fields": "ignore", "names": "snake-case", "columns": {"b": "value.bigX"}})],
        vec![json!({"unknown_fields": "column:rest", "columns": {"b": "value.a.b.c", "a_id": "value.a_id"}})],
        vec![json!({"columns": {"b": "value.a.id", "big_x": "value.a_id"}})],
        vec![json!({"unknown_fields": "ignore", "rows": "value.a"})],
        upsert("a_id", json!({"unknown_fields": "column:rest", "columns": replaced, "delete": "none"})),
        upsert(
            "id",
            json!({"unknown_fields": "ignore", "delete": "soft:gone", "delete_when": {"value.b": 2}}),
        ),
        vec![json!({}), json!({})],
        vec![json!({}), json!({"unknown_fields": "column:rest"})],
    ];

    let mut flattened = plain.clone();
    flattened.iter_mut().flatten().for_each(|section| section["flatten"] = json!("_"));
    plain.into_iter().chain(flattened).collect()
}

fn object(random: &mut StdRng, depth: usize) -> String {
    let mut names = NAMES[depth].to_vec();
    names.retain(|(_, percent)| random.random_ratio(*percent, 100));
    if random.random_ratio(1, 5) {
        names.shuffle(random);
    }

    let space = if random.random_ratio(1, 10) { " " } else { "" };
    let fields = names.iter().map(|(name, _)| {
        let is_parent = matches!((depth, *name), (0, "a" | "A" | r"\u0061" | "a_b") | (1, "b"));
        let value = match is_parent && random.random_ratio(4, 5) {
            true => object(random, if *name == "a_b" { 2 } else { depth + 1 }),
            false if is_parent && random.random() => "null".to_owned(),
            false => (*SCALARS.choose(random).unwrap()).to_owned(),
        };
        format!("{space}\"{name}\"{space}:{space}{value}{space}")
    });
    format!("{{{}}}", Vec::from_iter(fields).join(","))
}

/// Returns a value that may have one of two schemas, or be invalid.
fn value(random: &mut StdRng) -> String {
    let object = object(random, 0);
    let with_schema = |field_name: &str, type_name: &str| {
        let field = |name: &str| json!({"field": name, "type": type_name, "optional": true});
        let nested = json!({"field": "a", "type": "struct", "optional": true, "fields": [field(field_name)]});
        format!(
            r#"{{"schema":{},"payload":{object}}}"#,
            json!({"type": "struct", "fields": [nested, field("b")]})
        )
    };

    match random.random_range(0..30) {
        0 | 1 => with_schema("id", "int32"),
        2 | 3 => with_schema("x", "boolean"),
        4 => format!("{object}{object}"),
        5 => object[..random.random_range(1..object.len())].to_owned(),
        _ => object,
    }
}

fn batch(values: impl Iterator<Item = String>) -> Batch {
    let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
    for (offset, value) in (0..).zip(values) {
        slice.push(offset, None, None, None, Some(value.as_bytes()), []);
    }
    Batch::new(vec![Part::whole(Arc::new(slice.build()))])
}

/// Returns everything that a reader says about the rows of a record, and its error.
fn read<'b>(reader: &mut RecordReader<'_, 'b>, record: &Record<'b>) -> (Vec<String>, Option<String>) {
    let mut rows = Vec::new();
    let outcome = reader.read(record, |step, row| {
        let unknown = row.unknown_fields(step);
        let ignorable = unknown.ignorable.map(|(list, indices)| (&list.names, &list.schemas, indices));
        let partly_read = row.partly_read().iter().map(|part| (&part.name, part.field, part.projection));
        let partly_read = Vec::from_iter(partly_read);

        rows.push(format!("{:?}", (step.section, &row.cells, unknown.collected, ignorable, partly_read)));
        Ok(())
    });
    (rows, outcome.err().map(|bad| format!("{bad:?}")))
}

/// Compares a reader that is kept with a fresh one for each record. Returns the error of each record.
fn compare(sections: &[Value], batch: &Batch) -> Vec<Option<String>> {
    let (mappings, arena) = (compile(sections), RecordArena::default());
    let topic = mappings.topic("t").unwrap();
    let mut kept = RecordReader::new(topic, &arena);

    let errors = batch.records().map(|record| {
        let expected = read(&mut RecordReader::new(topic, &arena), &record);
        let text = String::from_utf8_lossy(record.value().unwrap());

        assert_eq!(
            read(&mut kept, &record),
            expected,
            "{text} at {} with {}",
            record.offset(),
            json!(sections)
        );
        expected.1
    });
    errors.collect()
}

#[test]
fn omitted_reordered_repeated_escaped_and_clashing_names_give_the_rows_and_errors_of_a_fresh_reader() {
    let (mut random, mut errors) = (StdRng::seed_from_u64(SEED), Vec::new());
    for sections in configurations() {
        errors.extend(compare(&sections, &batch((0..RECORDS).map(|_| value(&mut random)))));
    }

    // The records must reach each rule.
    assert!(errors.iter().filter(|error| error.is_none()).count() > errors.len() / 4);
    for rule in [
        "occurs twice",
        "ends too early",
        "both match column",
        "matches both of the columns",
        "flatten gives two fields the name",
        "flatten gives its name to",
        "names a top-level field",
    ] {
        assert!(errors.iter().flatten().any(|error| error.contains(rule)), "{rule}");
    }
}

#[test]
fn more_names_than_a_reader_remembers_give_the_rows_of_a_fresh_reader() {
    let value = |nth: usize| {
        let new = String::from_iter((0..NAMES_MAX / 40).map(|field| format!(r#","f{nth}_{field}":1"#)));
        format!(r#"{{"id":{nth},"a":{{"x":2{new}}}{new}}}"#)
    };

    let sections = [json!({"flatten": "_", "unknown_fields": "column:rest"})];
    assert!(compare(&sections, &batch((0..90).map(value))).iter().all(Option::is_none));
}
