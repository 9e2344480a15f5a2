//! The same rows of 30 columns in every format, alone and in Debezium's change events.

use serde_json::{Value as Json, json};

use crate::data::{order_id, varint};

const ZONED_TIMESTAMP: &str = "io.debezium.time.ZonedTimestamp";

/// The type of a field.
#[derive(Clone, Copy)]
enum Kind {
    Long,
    Text,
    /// A decimal with two places.
    Amount,
    Flag,
    /// An instant, which Debezium sends as text in every format.
    Time,
}

enum Value {
    Null,
    Long(u64),
    Text(String),
    Cents(u64),
    Flag(bool),
    Object(Object),
}

struct Field {
    name: String,
    kind: Kind,
    value: Value,
}

/// A row, a key or a change event.
pub(super) struct Object(Vec<Field>);

/// After the key and the status, each of these groups has the columns of [`GROUP`].
const GROUPS: [&str; 4] = ["customer", "shipping", "billing", "payment"];
/// The name and the type of a column, and whether it is null in about 30 % of the rows.
const GROUP: [(&str, Kind, bool); 7] = [
    ("id", Kind::Long, false),
    ("name", Kind::Text, false),
    ("count", Kind::Long, true),
    ("amount", Kind::Amount, false),
    ("note", Kind::Text, true),
    ("checked", Kind::Flag, false),
    ("at", Kind::Time, true),
];

fn field(name: &str, kind: Kind, value: Value) -> Field {
    Field { name: name.to_owned(), kind, value }
}

fn text(name: &str, text: &str) -> Field {
    field(name, Kind::Text, Value::Text(text.to_owned()))
}

fn long(name: &str, number: u64) -> Field {
    field(name, Kind::Long, Value::Long(number))
}

fn object(name: &str, object: Object) -> Field {
    field(name, Kind::Text, Value::Object(object))
}

/// Returns the fields of one group, whose names begin with `prefix`.
fn group(prefix: &str, seed: u64) -> impl Iterator<Item = Field> {
    (0..).zip(GROUP).map(move |(column, (name, kind, is_optional))| {
        let mixed = (seed * 8 + column).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let random = (mixed ^ mixed >> 32).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 32;
        let number = random / 10;

        let value = match kind {
            _ if is_optional && random % 10 < 3 => Value::Null,
            Kind::Long => Value::Long(number % 10_000_000),
            Kind::Text => Value::Text(format!("{name} number {}", number % 1_000_000)),
            Kind::Amount => Value::Cents(number % 1_000_000),
            Kind::Flag => Value::Flag(number.is_multiple_of(2)),
            Kind::Time => {
                Value::Text(format!("2026-11-30T12:00:{:02}.{:06}Z", number % 60, number % 1_000_000))
            }
        };
        field(&format!("{prefix}{name}"), kind, value)
    })
}

impl Object {
    pub(super) fn key(n: u64) -> Self {
        Self(vec![text("order_id", &order_id(n))])
    }

    pub(super) fn row(n: u64) -> Self {
        Self::row_with(n, "shipped")
    }

    fn row_with(n: u64, status: &str) -> Self {
        let mut fields = vec![text("order_id", &order_id(n)), text("status", status)];
        for (nth, name) in (0..).zip(GROUPS) {
            fields.extend(group(&format!("{name}_"), 4 * n + nth));
        }
        Self(fields)
    }

    /// Returns the row with each group in an object of its own.
    pub(super) fn nested_row(n: u64) -> Self {
        let mut fields = vec![text("order_id", &order_id(n)), text("status", "shipped")];
        for (nth, name) in (0..).zip(GROUPS) {
            fields.push(object(name, Self(group("", 4 * n + nth).collect())));
        }
        Self(fields)
    }

    /// Returns an update from Debezium's Postgres source, with the whole old row.
    pub(super) fn event(n: u64) -> Self {
        let ms = 1_796_026_500_000 + n;
        let times = || [long("ts_ms", ms), long("ts_us", ms * 1000), long("ts_ns", ms * 1_000_000)];

        let mut source = vec![
            text("version", "3.7.1.Final"),
            text("connector", "postgresql"),
            text("name", "shop"),
            text("snapshot", "false"),
            text("db", "shop"),
            text("sequence", &format!(r#"["{n}","{n}"]"#)),
            text("schema", "public"),
            text("table", "orders"),
            long("txId", n),
            long("lsn", n),
        ];
        source.extend(times());

        let mut fields = vec![
            object("before", Self::row_with(n, "confirmed")),
            object("after", Self::row(n)),
            object("source", Self(source)),
            text("op", "u"),
        ];
        fields.extend(times());
        Self(fields)
    }

    pub(super) fn without_nulls(mut self) -> Self {
        self.0.retain(|field| !matches!(field.value, Value::Null));
        self
    }

    pub(super) fn names(&self) -> Vec<&str> {
        self.0.iter().map(|field| field.name.as_str()).collect()
    }

    /// Returns the definitions of the columns for a row.
    pub(super) fn columns(&self) -> String {
        let column = |Field { name, kind, .. }: &Field| match kind {
            Kind::Long => format!("{name} bigint"),
            Kind::Text => format!("{name} text"),
            Kind::Amount => format!("{name} numeric(12,2)"),
            Kind::Flag => format!("{name} boolean"),
            Kind::Time => format!("{name} timestamptz"),
        };
        Vec::from_iter(self.0.iter().map(column)).join(", ")
    }

    pub(super) fn csv(&self) -> String {
        Vec::from_iter(self.0.iter().map(|field| field.value.text())).join(",")
    }

    pub(super) fn json(&self) -> String {
        let member = |Field { name, value, .. }: &Field| match value {
            Value::Null => format!("\"{name}\":null"),
            Value::Text(text) => format!("\"{name}\":{}", json!(text)),
            other => format!("\"{name}\":{}", other.text()),
        };
        format!("{{{}}}", Vec::from_iter(self.0.iter().map(member)).join(","))
    }

    /// Returns the schema that Kafka Connect's JSON converter writes.
    pub(super) fn connect_schema(&self) -> Json {
        let field = |Field { name, kind, value }: &Field| {
            let mut schema = match (value, kind) {
                (Value::Object(object), _) => object.connect_schema(),
                (_, Kind::Long) => json!({"type": "int64"}),
                (_, Kind::Text) => json!({"type": "string"}),
                (_, Kind::Amount) => json!({"type": "bytes", "name": "org.apache.kafka.connect.data.Decimal",
                    "version": 1, "parameters": {"scale": "2", "connect.decimal.precision": "12"}}),
                (_, Kind::Flag) => json!({"type": "boolean"}),
                (_, Kind::Time) => json!({"type": "string", "name": ZONED_TIMESTAMP, "version": 1}),
            };
            (schema["field"], schema["optional"]) = (json!(name), json!(true));
            schema
        };
        json!({"type": "struct", "fields": Vec::from_iter(self.0.iter().map(field))})
    }

    /// Returns an Avro schema in which every field can be null.
    pub(super) fn avro_schema(&self, name: &str) -> Json {
        let field = |Field { name, kind, value }: &Field| {
            let of = match (value, kind) {
                (Value::Object(object), _) => object.avro_schema(&name.to_uppercase()),
                (_, Kind::Long) => json!("long"),
                (_, Kind::Text) => json!("string"),
                (_, Kind::Amount) => {
                    json!({"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2})
                }
                (_, Kind::Flag) => json!("boolean"),
                (_, Kind::Time) => json!({"type": "string", "connect.name": ZONED_TIMESTAMP}),
            };
            json!({"name": name, "type": ["null", of], "default": null})
        };
        json!({"type": "record", "name": name, "fields": Vec::from_iter(self.0.iter().map(field))})
    }

    pub(super) fn avro(&self) -> Vec<u8> {
        let sized = |bytes: &[u8]| [&varint(2 * bytes.len() as u64), bytes].concat();
        let mut bytes = Vec::new();
        for Field { value, .. } in &self.0 {
            bytes.push(if matches!(value, Value::Null) { 0 } else { 2 });
            bytes.extend(match value {
                Value::Null => Vec::new(),
                Value::Long(number) => varint(2 * number),
                Value::Text(text) => sized(text.as_bytes()),
                Value::Cents(cents) => sized(&cents.to_be_bytes()[5..]),
                Value::Flag(flag) => vec![u8::from(*flag)],
                Value::Object(object) => object.avro(),
            });
        }
        bytes
    }

    /// Returns a Protobuf schema in which every field is optional.
    pub(super) fn protobuf_schema(&self, name: &str) -> String {
        format!("syntax = \"proto3\";\nimport \"confluent/type/decimal.proto\";\n{}", self.message(name))
    }

    fn message(&self, name: &str) -> String {
        let field = |(number, Field { name, kind, value }): (u64, &Field)| match (value, kind) {
            (Value::Object(object), _) => {
                let of = name.to_uppercase();
                format!("{}{of} {name} = {number};\n", object.message(&of))
            }
            (_, Kind::Long) => format!("optional int64 {name} = {number};\n"),
            (_, Kind::Text | Kind::Time) => format!("optional string {name} = {number};\n"),
            (_, Kind::Amount) => format!("confluent.type.Decimal {name} = {number};\n"),
            (_, Kind::Flag) => format!("optional bool {name} = {number};\n"),
        };
        format!("message {name} {{\n{}}}\n", String::from_iter((1..).zip(&self.0).map(field)))
    }

    /// Encodes the message, without its index.
    pub(super) fn protobuf(&self) -> Vec<u8> {
        let plain = |number: u64, value| [varint(number << 3), varint(value)].concat();
        let sized = |number: u64, bytes: &[u8]| {
            [&varint(number << 3 | 2), &varint(bytes.len() as u64), bytes].concat()
        };
        let field = |(number, Field { value, .. }): (u64, &Field)| match value {
            Value::Null => Vec::new(),
            Value::Long(value) => plain(number, *value),
            Value::Text(text) => sized(number, text.as_bytes()),
            Value::Cents(cents) => {
                sized(number, &[sized(1, &cents.to_be_bytes()[5..]), plain(3, 2)].concat())
            }
            Value::Flag(flag) => plain(number, u64::from(*flag)),
            Value::Object(object) => sized(number, &object.protobuf()),
        };
        (1..).zip(&self.0).flat_map(field).collect()
    }
}

impl Value {
    /// Returns the value as CSV has it. Only a null and a text have another form in JSON.
    fn text(&self) -> String {
        match self {
            Self::Null => String::new(),
            Self::Long(number) => number.to_string(),
            Self::Text(text) => text.clone(),
            Self::Cents(cents) => format!("{}.{:02}", cents / 100, cents % 100),
            Self::Flag(flag) => flag.to_string(),
            Self::Object(object) => object.json(),
        }
    }
}
