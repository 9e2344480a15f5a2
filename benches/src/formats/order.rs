//! The same orders of ten fields in JSON, Avro and Protobuf.

use crate::data::varint;

pub(super) const COLUMNS: &str = "order_id text, customer_id bigint, quantity integer, amount numeric(12,2), currency text, status text, \
    paid boolean, weight double precision, created_at timestamptz, note text";

pub(super) const AVRO: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "order_id", "type": "string"},
    {"name": "customer_id", "type": "long"},
    {"name": "quantity", "type": "int"},
    {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2}},
    {"name": "currency", "type": "string"},
    {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["created", "confirmed", "shipped", "delivered"]}},
    {"name": "paid", "type": "boolean"},
    {"name": "weight", "type": "double"},
    {"name": "created_at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
    {"name": "note", "type": ["null", "string"]}
]}"#;

pub(super) const PROTOBUF: &str = r#"syntax = "proto3";
import "confluent/type/decimal.proto";
import "google/protobuf/timestamp.proto";
message Order {
    enum Status { created = 0; confirmed = 1; shipped = 2; delivered = 3; }
    string order_id = 1;
    int64 customer_id = 2;
    int32 quantity = 3;
    confluent.type.Decimal amount = 4;
    string currency = 5;
    Status status = 6;
    bool paid = 7;
    double weight = 8;
    google.protobuf.Timestamp created_at = 9;
    optional string note = 10;
}"#;

/// The start of 2026-11-30, in seconds since 1970.
const MIDNIGHT: u64 = 20_787 * 86_400;

pub(super) struct Order {
    id: String,
    customer: u64,
    quantity: u64,
    cents: u64,
    status: u64,
    paid: bool,
    weight: f64,
    second: u64,
    micros: u64,
    note: Option<&'static str>,
}

impl Order {
    pub(super) fn new(n: u64) -> Self {
        Self {
            id: format!("order-{n:010}"),
            customer: 1_000_000 + n * 7919 % 500_000,
            quantity: 1 + n % 5,
            cents: n % 9973 * 100 + n % 100,
            status: n % 4,
            paid: n.is_multiple_of(2),
            weight: (1 + n % 4999) as f64 / 100.0,
            second: n % 86_400,
            micros: n * 7919 % 1_000_000,
            note: n.is_multiple_of(3).then_some("leave at the door"),
        }
    }

    pub(super) fn json(&self) -> Vec<u8> {
        let Self { id, customer, quantity, cents, paid, weight, second, micros, .. } = self;
        let status = ["created", "confirmed", "shipped", "delivered"][self.status as usize];
        let time = format!("{:02}:{:02}:{:02}.{micros:06}", second / 3600, second / 60 % 60, second % 60);
        let (amount, note) = (format!("{}.{:02}", cents / 100, cents % 100), serde_json::json!(self.note));
        format!(
            "{{\"order_id\":\"{id}\",\"customer_id\":{customer},\"quantity\":{quantity},\"amount\":{amount},\"currency\":\"EUR\",\
             \"status\":\"{status}\",\"paid\":{paid},\"weight\":{weight},\"created_at\":\"2026-11-30T{time}Z\",\"note\":{note}}}"
        )
        .into()
    }

    pub(super) fn avro(&self) -> Vec<u8> {
        let long = |number: u64| varint(2 * number);
        let sized = |bytes: &[u8]| [&long(bytes.len() as u64), bytes].concat();
        [
            sized(self.id.as_bytes()),
            long(self.customer),
            long(self.quantity),
            sized(&self.cents.to_be_bytes()[5..]),
            sized(b"EUR"),
            long(self.status),
            vec![self.paid.into()],
            self.weight.to_le_bytes().into(),
            long((MIDNIGHT + self.second) * 1_000_000 + self.micros),
            self.note.map_or(long(0), |note| [long(1), sized(note.as_bytes())].concat()),
        ]
        .concat()
    }

    /// Encodes the order, preceded by its message index.
    pub(super) fn protobuf(&self) -> Vec<u8> {
        let number = |field: u8, value| {
            if value == 0 { Vec::new() } else { [vec![field << 3], varint(value)].concat() }
        };
        let sized = |field: u8, bytes: &[u8]| [&[field << 3 | 2, bytes.len() as u8], bytes].concat();
        [
            vec![0],
            sized(1, self.id.as_bytes()),
            number(2, self.customer),
            number(3, self.quantity),
            sized(4, &[sized(1, &self.cents.to_be_bytes()[5..]), number(3, 2)].concat()),
            sized(5, b"EUR"),
            number(6, self.status),
            number(7, self.paid.into()),
            [&[8 << 3 | 1][..], &self.weight.to_le_bytes()].concat(),
            sized(9, &[number(1, MIDNIGHT + self.second), number(2, self.micros * 1000)].concat()),
            self.note.map(|note| sized(10, note.as_bytes())).unwrap_or_default(),
        ]
        .concat()
    }
}
