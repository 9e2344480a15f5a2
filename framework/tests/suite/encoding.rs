//! Encodes plain JSON for each database without a server, and checks typed values and allocations.

use std::sync::Arc;

use oncesink::plan::{Mapping, Table, TableMappingSection, TopicMappings};
use oncesink::{Batch, Part, SliceBuilder, TopicPartition};
use serde_json::{Value, json};

const TOPIC: &str = "orders";

/// The key and the value of a record.
type KeyAndValue = (Option<String>, Option<String>);

fn batch(records: &[KeyAndValue]) -> Batch {
    let mut slice = SliceBuilder::new(TopicPartition::new(TOPIC, 0), 0);
    for (offset, (key, value)) in (0..).zip(records) {
        let [key, value] = [key, value].map(|text| text.as_deref().map(str::as_bytes));
        slice.push(offset, None, None, key, value, []);
    }
    Batch::new(vec![Part::whole(Arc::new(slice.build()))])
}

fn section(options: &Value) -> TableMappingSection {
    serde_json::from_value(options.clone()).unwrap()
}

/// JSON values at the limits of the column types, and at the limits of what the decoder converts while it
/// reads.
const VALUES: &str = r#"0 -0 1 -1 2 127 128 -129 255 256 2026 32767 32768 8388608 2147483647 -2147483649 4294967296 9999999999
    10000000000 999999999999999999 -999999999999999999 9223372036854775807 9223372036854775808 0.0 -0.0 0.00 1.0 1.50 -1.5 0.1 0.01
    0.001 19.90 19.900 100.00 12300.0 9999999999.99 10000000000.00 0.0000000000000001 1234567890123.456 0.30000000000000004 1e2 1E-2
    true false null "" "a" "äöü" "abcd" "a\u0000" "\"\\" "\ud800" "12" "1.5" "NaN" "null" "true" "YWJj" "2026-11-30" "12:00:00"
    "2026-11-30T12:00:00" "2026-11-30T12:00:00.1234567+01:00" "5B0A1E2C-77d0-4c39-9f1e-0c2a44b1d9e3" [] [1,null] {"a":[1e400]}"#;

/// Returns the cells of the batch's first row, or `None` if the record is rejected.
fn cells<T: Table>(mappings: &TopicMappings<T>, batch: &Batch) -> Option<Vec<Option<Vec<u8>>>> {
    let encoded = mappings.encode(batch).ok()?;
    let group = encoded.targets[0].1.groups().next().unwrap();
    Some(group.cells(0).map(|cell| cell.map(<[u8]>::to_vec)).collect())
}

/// Returns mappings for the same table that give the connector only JSON, and no typed values.
fn untyped<T: Table>(typed: &TopicMappings<T>, options: &Value) -> TopicMappings<T> {
    let mapping =
        Mapping::without_typed_values(section(options), Arc::clone(&typed.targets()[0].table)).unwrap();
    let mut mappings = TopicMappings::default();
    mappings.add(TOPIC, mapping);
    mappings
}

/// Asserts that each of [`VALUES`] is encoded for each column in the same way with and without typed values.
fn assert_typed_equals_json<T: Table>(typed: &TopicMappings<T>, options: &Value) {
    let untyped = untyped(typed, options);
    let mut rows = 0;

    for column in typed.targets()[0].table.columns() {
        for value in VALUES.split_whitespace() {
            let record = format!("{{{}:{value}}}", json!(column.name));
            let batch = batch(&[(None, Some(record.clone()))]);
            // A connector only reports an error for JSON, so a bad record is the same in both cases.
            let Some(row) = cells(typed, &batch) else { continue };
            assert_eq!(Some(row), cells(&untyped, &batch), "{record}");
            rows += 1;
        }
    }

    assert!(rows > 400, "{rows}");
}

/// Returns the `n`th order as JSON. Its fields are named after the types of their columns.
fn order([text, integer, decimal, time, document]: [&str; 5], n: usize) -> String {
    format!(
        r#"{{"{integer}":{n},"{text}":"o\n{}","{decimal}":{n}.95,"{time}":"2026-11-30T12:00:00.{n:06}Z","{document}":{{"items":[{n}]}}}}"#,
        n % 10
    )
}

/// Returns the number of allocations per record. It compares two batch sizes, so that the fixed cost of a
/// batch cancels out.
fn allocations_per_record(record: impl Fn(usize) -> KeyAndValue, encode: impl Fn(&Batch)) -> f64 {
    let [few, many] = [1500, 2500].map(|count| {
        let records = Vec::from_iter((0..count).map(&record));
        allocation_counter::measure(|| encode(&batch(&records))).count_total
    });
    (many as f64 - few as f64) / 1000.0
}

/// The allowance per record for buffers that double in size once more in the larger batch.
const BUFFER_GROWTH: f64 = 0.02;

/// Defines the tests for one connector. `$types` names its text, integer, decimal, timestamp and JSON types.
macro_rules! connector_tests {
    ($database:ident, $connector:ident, $types:expr) => {
        mod $database {
            use super::*;

            #[test]
            fn typed_values_encode_like_json_for_every_column_type() {
                for options in [json!({}), json!({"zone": "Europe/Berlin", "times": "epoch-ms"})] {
                    let sink = $connector::internal::of_every_type(section(&options), TOPIC).unwrap();
                    assert_typed_equals_json(sink.mappings(), &options);
                }
            }

            #[test]
            fn encoding_a_plain_row_does_not_allocate() {
                let key = $types[1];
                let by_key = json!({"mode": "upsert", "key": [key], "delete": "tombstone"});
                let by_value = json!({"mode": "upsert", "key": [key], "key_from": "value", "delete": "none"});
                let with_condition = json!({"when": {"topic": TOPIC}});

                for (options, deletes, limit) in [
                    (&json!({}), false, 0.0),
                    (&by_value, false, 0.0),
                    (&by_key, false, 0.0),
                    (&with_condition, false, 0.0),
                    // A delete allocates, which shows that the counter works.
                    (&by_key, true, 7.0),
                ] {
                    let sink = $connector::internal::of_every_type(section(options), TOPIC).unwrap();
                    let record = |n: usize| (Some(n.to_string()), (!deletes).then(|| order($types, n)));
                    let per_record = allocations_per_record(record, |batch| drop(sink.encode(batch).unwrap()));
                    assert!(per_record <= limit + BUFFER_GROWTH && (limit == 0.0 || per_record >= 1.0), "{per_record} for a record of {options}");
                }
            }

            #[test]
            fn counting_ignored_fields_does_not_allocate() {
                let options = section(&json!({"unknown_fields": "ignore"}));
                let sink = $connector::internal::of_every_type(options, TOPIC).unwrap();
                let record = |n: usize| (None, Some(order($types, n).replacen('{', r#"{"new":1,"newer":[2],"#, 1)));

                let per_record = allocations_per_record(record, |batch| drop(sink.encode(batch).unwrap()));
                assert!(per_record <= BUFFER_GROWTH, "{per_record} for a record");
            }
        }
    };
}

connector_tests!(postgres, oncesink_postgres, ["text", "bigint", "numeric(12,2)", "timestamptz", "jsonb"]);
connector_tests!(mysql, oncesink_mysql, ["text", "bigint", "decimal", "timestamp", "json"]);
connector_tests!(sqlite, oncesink_sqlite, ["TEXT", "BIGINT", "DECIMAL(12,2)", "TIMESTAMPTZ", "JSON"]);
