//! Generates the keys and values of account bookings, as plain JSON and as change events of Debezium's
//! Postgres source.

use std::sync::LazyLock;

/// This is a multiple of the number of partitions, so that each account stays in one partition.
pub(crate) const ACCOUNTS: u64 = 12_000;

/// This definition works on all databases.
pub(crate) const TABLE: &str =
    "CREATE TABLE accounts (account bigint PRIMARY KEY, amount decimal(14,2), note varchar(40))";

/// Returns the amount of the n-th booking.
pub(crate) fn cents(n: u64) -> u64 {
    n % 9973 + 1
}

pub(crate) fn plain(n: u64) -> (String, String) {
    let (account, whole, rest) = (n % ACCOUNTS, cents(n) / 100, cents(n) % 100);
    (
        format!(r#"{{"account":{account}}}"#),
        format!(r#"{{"account":{account},"amount":"{whole}.{rest:02}","note":"booking {n:010}"}}"#),
    )
}

pub(crate) fn event(n: u64) -> (String, String) {
    let (key, after) = plain(n);
    let ms = 1_796_026_500_000 + n;
    let times = format!(r#""ts_ms":{ms},"ts_us":{ms}000,"ts_ns":{ms}000000"#);
    let origin = r#""version":"3.7.1.Final","connector":"postgresql","name":"bank","snapshot":"false","db":"bank","schema":"public","table":"accounts""#;
    let source =
        format!(r#"{{{origin},"sequence":"[\"{n}\",\"{n}\"]",{times},"txId":{n},"lsn":{n},"xmin":null}}"#);
    (
        key,
        format!(r#"{{"before":null,"after":{after},"source":{source},"transaction":null,"op":"u",{times}}}"#),
    )
}

pub(crate) fn event_with_schema(n: u64) -> (String, String) {
    static SCHEMAS: LazyLock<(String, String)> = LazyLock::new(schemas);
    let wrapped = |schema, payload| format!(r#"{{"schema":{{{schema}}},"payload":{payload}}}"#);
    let (key, value) = event(n);
    (wrapped(&SCHEMAS.0, key), wrapped(&SCHEMAS.1, value))
}

/// Returns the JSON members of the key's schema and of the value's schema.
fn schemas() -> (String, String) {
    let fields = |members: &str, names: &str| {
        names
            .split(' ')
            .map(|name| format!(r#"{{{members},"field":"{name}"}}"#))
            .collect::<Vec<_>>()
            .join(",")
    };
    let numbers = |names| fields(r#""type":"int64","optional":true"#, names);
    let texts = |names| fields(r#""type":"string","optional":true"#, names);
    let object = |name: &str, fields: &[String]| {
        format!(r#""type":"struct","fields":[{}],"optional":true,"name":"{name}""#, fields.join(","))
    };

    let row = [numbers("account"), texts("amount note")];
    let source = [
        texts("version connector name snapshot db schema table sequence"),
        numbers("ts_ms ts_us ts_ns txId lsn xmin"),
    ];
    let envelope = [
        fields(&object("bank.public.accounts.Value", &row), "before after"),
        fields(&object("io.debezium.connector.postgresql.Source", &source), "source"),
        fields(
            &object("event.block", &[texts("id"), numbers("total_order data_collection_order")]),
            "transaction",
        ),
        texts("op"),
        numbers("ts_ms ts_us ts_ns"),
    ];
    (
        object("bank.public.accounts.Key", &[numbers("account")]),
        object("bank.public.accounts.Envelope", &envelope),
    )
}
