//! The same changes of a table of boats, in each form in which a topic can hold them.

use oncesink_test_support::kafka::Record;
use serde_json::{Map, Value, json};

use super::cases::Case;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Half {
    First,
    Second,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// Full change events. A tombstone follows each delete.
    Events,
    /// The same with field names in capitals, as from Oracle.
    Capitals,
    /// Events of two shards in one topic, whose ids overlap.
    Shards,
    /// Rows, and a tombstone for each delete.
    Flat,
    /// The same with keys that are plain strings, some of which look like JSON.
    StringKeys,
    /// Rows that the source has flattened in its `rewrite` mode.
    Marked,
    /// Marked rows of an audit table, which has the columns `op`, `before` and `after`.
    Audit,
    /// Rows within the field `data`, without deletes.
    Nested,
    /// Rows without deletes.
    Log,
    /// Rows of many types, some of whose fields are omitted or null.
    Sparse,
}

/// Operations and ids. Each half ends with a write, because the connector commits no offset for a record that
/// a transform has dropped.
const FIRST: &[(&str, i64)] = &[("c", 1), ("c", 2), ("c", 3), ("c", 6), ("d", 6), ("u", 2)];
const SECOND: &[(&str, i64)] =
    &[("u", 1), ("d", 2), ("c", 4), ("c", 5), ("d", 5), ("d", 3), ("c", 3), ("u", 4)];

/// A field with its schema and its value.
type Field = (String, Value, Value);

fn field(name: &str, of: &str, value: impl Into<Value>) -> Field {
    (name.to_owned(), json!({ "type": of, "optional": true }), value.into())
}

fn structure(name: &str, fields: &[Field]) -> (Value, Value) {
    let schema = |(name, schema, _): &Field| {
        let mut schema = schema.clone();
        schema["field"] = name.as_str().into();
        schema
    };
    let schemas: Vec<Value> = fields.iter().map(schema).collect();
    let payload: Map<String, Value> =
        fields.iter().map(|(name, _, value)| (name.clone(), value.clone())).collect();
    (json!({ "type": "struct", "name": name, "optional": true, "fields": schemas }), payload.into())
}

fn nested(name: &str, of: &str, fields: &[Field], is_present: bool) -> Field {
    let (schema, payload) = structure(of, fields);
    (name.to_owned(), schema, if is_present { payload } else { Value::Null })
}

fn envelope(name: &str, fields: &[Field]) -> String {
    let (schema, payload) = structure(name, fields);
    json!({ "schema": schema, "payload": payload }).to_string()
}

/// Returns one half of the records of the topic with the index `nth`.
pub(super) fn of(case: &Case, topic: &str, nth: usize, half: Half) -> Vec<Record> {
    let (changes, skipped) = if half == Half::First { (FIRST, 0) } else { (SECOND, FIRST.len()) };
    let mut records = Vec::new();
    for (step, (op, id)) in (skipped as i64..).zip(changes) {
        // The ids of different topics are distinct, because they may share a table.
        let change = Change { case, topic, op, id: id + 10 * nth as i64, step };
        let shards: &[&str] = if case.shape == Shape::Shards { &["a", "b"] } else { &[""] };
        // The second shard keeps its rows.
        for shard in shards.iter().filter(|shard| **shard != "b" || *op != "d") {
            let record = || {
                let record = Record::to(0).key(change.key(shard)).timestamp(1_796_000_000_000 + step);
                record.header("tenant", Some(format!("n{}", change.id).as_bytes()))
            };
            records.extend(change.value().map(|value| record().value(value)));
            let has_tombstones =
                !matches!(case.shape, Shape::Marked | Shape::Audit | Shape::Nested | Shape::Log);
            records.extend((*op == "d" && has_tombstones).then(record));
        }
    }
    records
}

struct Change<'c> {
    case: &'c Case,
    topic: &'c str,
    op: &'c str,
    id: i64,
    /// Its position among all changes.
    step: i64,
}

impl Change<'_> {
    fn name(&self, name: &str) -> String {
        if self.case.shape == Shape::Capitals { name.to_uppercase() } else { name.to_owned() }
    }

    fn id(&self) -> Field {
        (self.name("id"), json!({ "type": "int32", "optional": false }), self.id.into())
    }

    fn key(&self, shard: &str) -> String {
        match self.case.shape {
            Shape::StringKeys => match self.id % 3 {
                0 => format!("k{}", self.id / 3),
                1 => format!("\"k{}\"", self.id / 3),
                _ => format!("{{\"code\":\"k{}\"}}", self.id / 3),
            },
            Shape::Shards => {
                envelope("Key", &[self.id(), field("__dbz__physicalTableIdentifier", "string", shard)])
            }
            _ => envelope("Key", &[self.id()]),
        }
    }

    /// A deleted row has only its key, as in a Postgres table with the default replica identity.
    fn row(&self) -> Vec<Field> {
        let step = self.step;
        let mut built = field("builtAt", "int64", 1_796_026_500_123_456 + step);
        built.1["name"] = "io.debezium.time.MicroTimestamp".into();
        let mut price = field("price", "bytes", if step % 2 == 0 { "EJo=" } else { "/w==" });
        price.1["name"] = "org.apache.kafka.connect.data.Decimal".into();
        price.1["parameters"] = json!({ "scale": "2", "connect.decimal.precision": "10" });
        let mut fields = vec![
            field("boatName", "string", format!("Båt {step}")),
            field("secret", "string", format!("pin {step}")),
            field("seen", "int64", 1_796_026_500_000 + step),
            built,
            price,
        ];
        // The source table gains a column after the takeover.
        if let Some(name) = self.case.new_field.filter(|_| step > FIRST.len() as i64) {
            fields.push(field(name, "string", format!("port {step}")));
        }
        let finish = |(name, schema, value): Field| {
            (self.name(&name), schema, if self.op == "d" { Value::Null } else { value })
        };
        [self.id()].into_iter().chain(fields.into_iter().map(finish)).collect()
    }

    fn value(&self) -> Option<String> {
        let (mut row, is_delete) = (self.row(), self.op == "d");
        let name = format!("{}.Value", self.topic);
        match self.case.shape {
            Shape::Events | Shape::Capitals | Shape::Shards => return Some(self.event(&name, &row)),
            Shape::Marked | Shape::Audit => {
                row.push(field("__deleted", "string", is_delete.to_string()));
                row.push(field("__op", "string", self.op));
            }
            _ if is_delete => return None,
            Shape::Sparse => return Some(super::sparse::value(self.id, self.step)),
            Shape::Nested => row = vec![field("kind", "string", "boat"), nested("data", "Boat", &row, true)],
            Shape::Flat | Shape::StringKeys | Shape::Log => {}
        }
        if self.case.shape == Shape::Audit {
            let op = ["d", "m", "u"][self.step as usize % 3];
            row.extend(
                [("op", op), ("before", "a"), ("after", "b")].map(|(name, text)| field(name, "string", text)),
            );
        }
        Some(envelope(&name, &row))
    }

    fn event(&self, name: &str, row: &[Field]) -> String {
        let mut parts = self.topic.rsplit('.');
        let source = [
            field("connector", "string", "postgresql"),
            field("table", "string", parts.next()),
            field("schema", "string", parts.next()),
            field("lsn", "int64", 1000 + self.step),
        ];
        let fields = [
            nested("before", name, row, self.op == "d"),
            nested("after", name, row, self.op != "d"),
            nested("source", "io.debezium.connector.postgresql.Source", &source, true),
            field("op", "string", self.op),
            field("ts_ms", "int64", 1_796_000_000_000 + self.step),
        ];
        envelope(&format!("{}.Envelope", self.topic), &fields)
    }
}
