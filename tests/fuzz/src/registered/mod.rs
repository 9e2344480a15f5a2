//! Decodes any bytes with any schema of a registry, for each database. Typed values and JSON must give the
//! same rows and the same bad records.
//!
//! An input's first line is a schema, whose fields are named after the types of columns. The rest is a value.

#[cfg(all(test, feature = "apache-avro"))]
mod reference;

use std::sync::Arc;

use oncesink::plan::{Mapping, Table, TableMappingSection, TopicMappings};
use oncesink::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use oncesink::{Batch, Part, SinkError, SliceBuilder, TopicPartition};
use serde_json::{Value, json};

use crate::SECRET;

const TOPIC: &str = "orders";

pub(crate) fn run(language: Language, input: &[u8]) {
    let mut lines = input.splitn(2, |byte| *byte == b'\n');
    let (Some(Ok(schema)), Some(value)) = (lines.next().map(str::from_utf8), lines.next()) else { return };
    let (batch, options) = (batch(&schemas(language, schema), value), json!({"unknown_fields": "ignore"}));
    let outcomes = [
        both(
            oncesink_postgres::internal::of_every_type(section(&options), TOPIC).unwrap().mappings(),
            &options,
            &batch,
        ),
        both(
            oncesink_mysql::internal::of_every_type(section(&options), TOPIC).unwrap().mappings(),
            &options,
            &batch,
        ),
        both(
            oncesink_sqlite::internal::of_every_type(section(&options), TOPIC).unwrap().mappings(),
            &options,
            &batch,
        ),
    ];
    // The keys of a map or an object are names, so a message may contain them.
    let is_name =
        String::from_utf8_lossy(value).split_once(SECRET).is_some_and(|(_, behind)| behind.contains(':'));
    let may_reveal = [SECRET, "map", "struct"].iter().any(|word| schema.contains(word))
        || (language == Language::Json && is_name);
    for [typed, untyped] in outcomes {
        assert_eq!(typed, untyped);
        let message = typed.err().unwrap_or_default();
        assert!(message.len() < 4096 && (may_reveal || !message.contains(SECRET)), "{message}");
    }
}

fn section(options: &Value) -> TableMappingSection {
    serde_json::from_value(options.clone()).unwrap()
}

/// Returns mappings for the same table that give the connector only JSON, and no typed values.
fn untyped<T: Table>(typed: &TopicMappings<T>, options: &Value) -> TopicMappings<T> {
    let mapping =
        Mapping::without_typed_values(section(options), Arc::clone(&typed.targets()[0].table)).unwrap();
    let mut mappings = TopicMappings::default();
    mappings.add(TOPIC, mapping);
    mappings
}

/// Encodes a batch with typed values, and again with JSON only.
fn both<T: Table>(
    typed: &TopicMappings<T>,
    options: &Value,
    batch: &Batch,
) -> [Result<EncodedCells, String>; 2] {
    [cells(typed, batch), cells(&untyped(typed, options), batch)]
}

type EncodedCells = Vec<Option<Vec<u8>>>;

fn schemas(language: Language, text: &str) -> Schemas {
    Schemas::fixed([(SchemaId::Number(1), RegisteredSchema::new(language, text, Vec::new()))])
}

fn batch(schemas: &Schemas, value: &[u8]) -> Batch {
    let mut slice = SliceBuilder::new(TopicPartition::new(TOPIC, 0), 0);
    slice.push(0, None, None, None, Some(&[&[0, 0, 0, 0, 1], value].concat()), []);
    let batch = Batch::new(vec![Part::whole(Arc::new(slice.build()))]);
    schemas.serve(batch.parts());
    batch
}

/// Those of all rows, or why the record is bad.
fn cells<T: Table>(mappings: &TopicMappings<T>, batch: &Batch) -> Result<EncodedCells, String> {
    let planned = mappings.encode(batch).map_err(|error| match error {
        SinkError::Bad(bad) => bad[0].message.clone(),
        SinkError::Failed(failure) => panic!("no record's fault: {failure}"),
    })?;
    assert_eq!(planned.written.total().total(), 1, "the record is accounted for once");
    let groups = planned.targets.iter().flat_map(|(_, changes)| changes.groups());
    let cells = groups.flat_map(|chosen| (0..chosen.len()).flat_map(move |nth| chosen.cells(nth)));
    Ok(cells.map(|cell| cell.map(<[u8]>::to_vec)).collect())
}

#[cfg(test)]
mod tests {
    use oncesink::plan::AcceptedValueKind;

    use super::*;

    fn long(number: i64) -> Vec<u8> {
        let (mut rest, mut bytes) = ((number << 1 ^ number >> 63) as u64, Vec::new());
        while rest >= 0x80 {
            bytes.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        [bytes, vec![rest as u8]].concat()
    }

    fn sized(bytes: &[u8]) -> Vec<u8> {
        [&long(bytes.len() as i64), bytes].concat()
    }

    /// Each type with values at the edges of columns.
    fn types() -> Vec<(Value, Vec<Vec<u8>>)> {
        let powers = [0, 7, 15, 23, 31]
            .map(|bits| 1 << bits)
            .into_iter()
            .chain([2, 4, 10, 12, 15, 18].map(|digits| 10_i64.pow(digits)));
        let edges = powers.chain([86_400_000, 1_796_026_500_123_456, 9_223_372_036_825_200_000, i64::MAX]);
        let numbers: Vec<i64> = edges.flat_map(|edge| [edge, edge - 1, -edge, -edge - 1]).collect();
        let floats = [
            0.0,
            -0.0,
            0.1,
            -1.5,
            1e-45,
            5e-324,
            33_554_450.0,
            3.4e38,
            f64::MAX,
            f64::NAN,
            f64::NEG_INFINITY,
        ];
        let texts = [
            "",
            "a",
            "äöü",
            "abcd",
            "a\0",
            "\"\\",
            "12",
            "NaN",
            "null",
            "2026-11-30",
            "5B0A1E2C-77d0-4c39-9f1e-0c2a44b1d9e3",
        ];
        let longs: Vec<_> = numbers.iter().copied().map(long).collect();
        let unscaled = numbers.iter().map(|number| i128::from(*number)).chain([1 << 63, i128::MIN]);
        let unscaled: Vec<_> =
            unscaled.map(|number| sized(&number.to_be_bytes())).chain([sized(&[]), sized(&[0x80])]).collect();
        let mut types = vec![
            (json!("long"), longs.clone()),
            (json!(["null", "boolean"]), vec![vec![0], vec![2, 0], vec![2, 1]]),
            (json!("float"), floats.map(|number| (number as f32).to_le_bytes().to_vec()).into()),
            (json!("double"), floats.map(|number| number.to_le_bytes().to_vec()).into()),
        ];
        types.extend(
            ["string", "bytes"].map(|of| (json!(of), texts.map(|text| sized(text.as_bytes())).into())),
        );
        types.extend([0, 1, 2, 7, 18].map(|scale| {
            (json!({"type": "bytes", "logicalType": "decimal", "scale": scale}), unscaled.clone())
        }));
        types.extend(
            ["date", "time-millis"].map(|word| (json!({"type": "int", "logicalType": word}), longs.clone())),
        );
        let times = [
            "time-micros",
            "timestamp-millis",
            "timestamp-micros",
            "timestamp-nanos",
            "local-timestamp-micros",
        ];
        types.extend(times.map(|word| (json!({"type": "long", "logicalType": word}), longs.clone())));
        types
    }

    fn agree<T: Table>(only_times: bool, typed: &TopicMappings<T>, options: &Value) {
        let (types, untyped, mut rows) = (types(), untyped(typed, options), 0);
        // One array stands for all, and only times depend on the keys that differ.
        let columns = typed.targets()[0]
            .table
            .columns()
            .iter()
            .filter(|column| !column.name.ends_with("[]") || column.name == "bigint[]");
        for column in columns.filter(|column| !only_times || column.takes == AcceptedValueKind::Time) {
            for (of, values) in &types {
                let schema =
                    json!({"type": "record", "name": "R", "fields": [{"name": column.name, "type": of}]});
                let schemas = schemas(Language::Avro, &schema.to_string());
                for value in values {
                    let batch = batch(&schemas, value);
                    // A connector only reports an error for JSON, so a bad record is the same in both cases.
                    let Ok(row) = cells(typed, &batch) else { continue };
                    assert_eq!(Ok(row), cells(&untyped, &batch), "{schema} {value:x?}");
                    rows += 1;
                }
            }
        }
        assert!(rows > 200, "{rows}");
    }

    #[test]
    fn typed_values_and_their_json_give_the_same_rows() {
        for (only_times, keys) in
            [(false, json!({})), (true, json!({"zone": "Europe/Berlin", "times": "epoch-ms"}))]
        {
            agree(
                only_times,
                oncesink_postgres::internal::of_every_type(section(&keys), TOPIC).unwrap().mappings(),
                &keys,
            );
            agree(
                only_times,
                oncesink_mysql::internal::of_every_type(section(&keys), TOPIC).unwrap().mappings(),
                &keys,
            );
            agree(
                only_times,
                oncesink_sqlite::internal::of_every_type(section(&keys), TOPIC).unwrap().mappings(),
                &keys,
            );
        }
    }
}
