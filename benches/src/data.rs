//! Generates the order records that most benchmarks use.

use std::sync::LazyLock;

use serde_json::{Value, json};

/// The columns of the table. It has no key, so that index maintenance is not measured.
pub(crate) const COLUMNS: &str = "order_id text, customer_id bigint, amount numeric(12,2), status text, payload jsonb, created_at timestamptz";

/// Returns the n-th order as about 280 bytes of JSON, with its fields in the order of the columns.
pub(crate) fn order(n: u64) -> String {
    let (whole, cents, micros) = (n % 9973, n % 100, n % 1_000_000);
    let (second, minute, hour) = (n % 60, n / 60 % 60, n / 3600 % 24);
    let status = ["created", "confirmed", "shipped", "delivered"][n as usize % 4];
    format!(
        "{{\"order_id\":\"order-{n:010}\",\"customer_id\":{},\"amount\":{whole}.{cents:02},\"status\":\"{status}\",\
         \"payload\":{{\"items\":[{{\"sku\":\"SKU-{:06}\",\"qty\":{},\"price\":\"19.99\"}},{{\"sku\":\"SKU-000002\",\"qty\":1,\"price\":\"5.00\"}}],\
         \"channel\":\"web-store-{}\"}},\"created_at\":\"2026-11-30T{hour:02}:{minute:02}:{second:02}.{micros:06}Z\"}}",
        1_000_000 + n * 7919 % 500_000,
        n % 1_000_000,
        1 + n % 5,
        n % 3,
    )
}

/// Records, and the columns of their table.
#[derive(Clone, Copy)]
pub(crate) struct Orders {
    pub(crate) columns: &'static str,
    pub(crate) record: fn(u64) -> String,
    /// The number of tables, each of which has its own topic.
    pub(crate) tables: u64,
    /// The number of partitions of each topic.
    pub(crate) partitions: i32,
    /// Whether the records are Debezium change events with keys, instead of plain rows.
    pub(crate) are_events: bool,
}

pub(crate) const NESTED: Orders =
    Orders { columns: COLUMNS, record: order, tables: 1, partitions: 6, are_events: false };

/// Orders without a nested object, which a JDBC sink would reject.
pub(crate) const FLAT: Orders = Orders {
    columns: "order_id text, customer_id bigint, amount numeric(12,2), status text, note text, created_at timestamptz",
    record: flat,
    tables: 1,
    partitions: 4,
    are_events: false,
};

/// The flat orders as change events that create them.
pub(crate) const EVENTS: Orders = Orders {
    columns: "order_id text PRIMARY KEY, customer_id bigint, amount numeric(12,2), status text, note text, \
              created_at timestamptz",
    record: event,
    are_events: true,
    ..FLAT
};

/// The same events for a copy of a whole database.
pub(crate) const COPIED_EVENTS: Orders = Orders { tables: 30, partitions: 1, ..EVENTS };

/// Returns the n-th flat order, which has about 187 bytes.
pub(crate) fn flat(n: u64) -> String {
    let order = order(n);
    let (front, rest) = order.split_once("\"payload\"").expect("a payload");
    let (_, back) = rest.rsplit_once("},").expect("its end");
    format!("{front}\"note\":\"parcel {n:08}, to be left at the back door\",{back}")
}

pub(crate) fn order_id(n: u64) -> String {
    format!("order-{n:010}")
}

/// Returns the key of the n-th change event.
pub(crate) fn event_key(n: u64) -> String {
    format!(r#"{{"order_id":"{}"}}"#, order_id(n))
}

/// Returns the n-th flat order as a change event of Debezium's Postgres source.
pub(crate) fn event(n: u64) -> String {
    const ORIGIN: &str =
        r#""version":"3.7.1.Final","connector":"postgresql","name":"shop","snapshot":"false""#;
    let ms = 1_796_026_500_000 + n;
    let times = format!(r#""ts_ms":{ms},"ts_us":{ms}000,"ts_ns":{ms}000000"#);
    let position = format!(r#""sequence":"[\"{n}\",\"{n}\"]","txId":{n},"lsn":{n},"xmin":null"#);
    let source = format!(r#"{{{ORIGIN},"db":"shop","schema":"public","table":"orders",{times},{position}}}"#);
    format!(r#"{{"before":null,"after":{},"source":{source},"transaction":null,"op":"c",{times}}}"#, flat(n))
}

/// Returns the key and the value of the n-th change event, each in an envelope with its schema.
pub(crate) fn event_with_schema(n: u64) -> (Option<String>, String) {
    static SCHEMAS: LazyLock<[String; 2]> =
        LazyLock::new(|| event_schemas().map(|schema| schema.to_string()));
    let envelope = |schema: &str, payload: String| format!(r#"{{"schema":{schema},"payload":{payload}}}"#);
    (Some(envelope(&SCHEMAS[0], event_key(n))), envelope(&SCHEMAS[1], event(n)))
}

/// Returns the fields of a flat order in Kafka Connect's schema language.
pub(crate) fn flat_fields() -> Value {
    let decimal = "org.apache.kafka.connect.data.Decimal";
    json!([
        { "field": "order_id", "type": "string" },
        { "field": "customer_id", "type": "int64" },
        { "field": "amount", "type": "bytes", "name": decimal, "parameters": { "scale": "2" } },
        { "field": "status", "type": "string" },
        { "field": "note", "type": "string" },
        { "field": "created_at", "type": "string", "name": "io.debezium.time.ZonedTimestamp" },
    ])
}

/// Returns Kafka Connect's schemas for the key and the value of a change event.
pub(crate) fn event_schemas() -> [Value; 2] {
    let optional = |of: &str, names: &str| {
        Vec::from_iter(names.split(' ').map(|name| json!({ "field": name, "type": of, "optional": true })))
    };
    let object = |field: &str, name: &str, fields: Value| json!({ "field": field, "type": "struct", "optional": true, "name": name, "fields": fields });
    let source = [
        optional("string", "version connector name snapshot db schema table sequence"),
        optional("int64", "ts_ms ts_us ts_ns txId lsn xmin"),
    ];
    let transaction = [optional("string", "id"), optional("int64", "total_order data_collection_order")];
    let objects = vec![
        object("before", "shop.public.orders.Value", flat_fields()),
        object("after", "shop.public.orders.Value", flat_fields()),
        object("source", "io.debezium.connector.postgresql.Source", source.concat().into()),
        object("transaction", "event.block", transaction.concat().into()),
    ];
    let fields = [objects, optional("string", "op"), optional("int64", "ts_ms ts_us ts_ns")].concat();
    [
        json!({ "type": "struct", "name": "shop.public.orders.Key", "fields": [flat_fields()[0]] }),
        json!({ "type": "struct", "name": "shop.public.orders.Envelope", "fields": fields }),
    ]
}

/// Encodes a number as Avro and Protobuf do, with seven bits in each byte.
pub(crate) fn varint(mut rest: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
    bytes
}
