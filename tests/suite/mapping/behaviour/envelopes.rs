//! A Kafka Connect envelope is unwrapped, unless an option says otherwise or the mapping fits only the envelope.

use super::case::{Case, Database, kv, v};

cases!(
    whole_key_is_unwrapped_unless_the_option_is_false,
    whole_value_is_unwrapped_unless_the_option_is_false,
    binary_columns_keep_their_envelopes,
    outbox_reads_the_inner_field_named_payload,
    mapping_that_fits_only_the_envelope_of_a_value_needs_a_decision,
    mapping_that_fits_only_the_envelope_of_a_key_needs_a_decision,
    envelope_without_a_schema_or_a_payload_is_a_tombstone,
);

const KEY: &str = r#"{"schema":{"type":"string"},"payload":"A"}"#;

fn whole_key_is_unwrapped_unless_the_option_is_false() -> Case {
    const SCHEMALESS: &str = r#"{"schema":null,"payload":"B"}"#;
    const OBJECT: &str = r#"{"schema":{"type":"struct","fields":[]},"payload":{"c":1}}"#;
    let mapping = |options: &str| format!("{{ columns.id = 'key'{options} }}");
    let records =
        (1..).zip([KEY, SCHEMALESS, OBJECT, "D"]).map(|(n, key)| kv(key, &format!(r#"{{"n":{n}}}"#)));

    Case::variants(
        "CREATE TABLE {t} (id varchar(99), n integer)",
        &[
            ("unsaid", &mapping("")),
            ("opened", &mapping(", unwrap_key = true")),
            ("closed", &mapping(", unwrap_key = false")),
        ],
        &Vec::from_iter(records),
    )
    .rows("SELECT id FROM unsaid ORDER BY n", ["A", "B", r#"{"c":1}"#, "D"])
    .rows("SELECT id FROM opened ORDER BY n", ["A", "B", r#"{"c":1}"#, "D"])
    .rows("SELECT id FROM closed ORDER BY n", [KEY, SCHEMALESS, OBJECT, "D"])
}

fn whole_value_is_unwrapped_unless_the_option_is_false() -> Case {
    const VALUE: &str = r#"{"schema":null,"payload":{"other":1}}"#;
    let mapping =
        |options: &str| format!("{{ columns.doc = {{ from = 'value', as = 'json-text' }}{options} }}");

    Case::variants(
        "CREATE TABLE {t} (doc varchar(99))",
        &[
            ("unsaid", &mapping("")),
            ("ignoring", &mapping(", unknown_fields = 'ignore'")),
            ("closed", &mapping(", unwrap_value = false")),
        ],
        &[v(VALUE)],
    )
    .rows("SELECT doc FROM unsaid", [r#"{"other":1}"#])
    .rows("SELECT doc FROM ignoring", [r#"{"other":1}"#])
    .rows("SELECT doc FROM closed", [VALUE])
}

fn binary_columns_keep_their_envelopes() -> Case {
    let tables = |binary: &str| {
        format!(
            "CREATE TABLE raw (k {binary}, v {binary}); CREATE TABLE mixed (k {binary}, v {binary}, n integer)"
        )
    };
    let columns = r#""columns":{"k":"key","v":"value"}"#;
    let record = kv(KEY, r#"{"schema":null,"payload":{"n":1}}"#);

    Case::new("CREATE TABLE unused (n integer)", "")
        .then_on(Database::Postgres, &tables("bytea"))
        .then_on(Database::Mysql, &tables("blob"))
        .then_on(Database::Sqlite, &tables("blob"))
        .tables(&format!(r#""raw":{{"by_name":false,{columns}}},"mixed":{{{columns}}}"#))
        .records([record.clone().at("raw", 0), record.at("mixed", 0)])
        .rows("SELECT length(k), length(v) FROM raw", ["42|33"])
        .rows("SELECT length(k), length(v), n FROM mixed", ["42|33|1"])
}

fn outbox_reads_the_inner_field_named_payload() -> Case {
    Case::variants(
        "CREATE TABLE {t} (n integer, body varchar(9), payload varchar(9))",
        &[("by_path", "{ columns.body = 'value.payload' }"), ("by_name", "{}")],
        &[
            v(r#"{"schema":null,"payload":{"n":1,"payload":"text"}}"#),
            v(r#"{"schema":null,"payload":{"n":2}}"#),
        ],
    )
    .rows("SELECT n, coalesce(body, '-') FROM by_path ORDER BY n", ["1|text", "2|-"])
    .rows("SELECT n, coalesce(payload, '-') FROM by_name ORDER BY n", ["1|text", "2|-"])
}

fn mapping_that_fits_only_the_envelope_of_a_value_needs_a_decision() -> Case {
    let mapping =
        |options: &str| format!("{{ unknown_fields = 'ignore', columns.n = 'value.payload.a'{options} }}");

    Case::variants(
        "CREATE TABLE {t} (n integer)",
        &[
            ("unsaid", &mapping("")),
            ("with_times", &mapping(", times = 'epoch-ms'")),
            ("strict", "{ columns.n = 'value.payload.a' }"),
            ("with_rows", "{ rows = 'value.payload', columns.n = 'row.a' }"),
            ("opened", "{ unknown_fields = 'ignore', columns.n = { from = 'value.payload.a', optional = true }, unwrap_value = true }"),
            ("closed", "{ columns.n = 'value.payload.a', unwrap_value = false, exclude = ['schema'] }"),
        ],
        &[v(r#"{"schema":null,"payload":{"a":1}}"#)],
    )
    .bad(["unsaid", "with_times", "strict", "with_rows"].map(|topic| (topic, 0, 0, "ambiguous", None)))
    .advice([r#"unwrap_value = false, and add "schema" to exclude"#, "unwrap_value = true"])
    .rows("SELECT count(*), count(n) FROM opened", ["1|0"])
    .rows("SELECT n FROM closed", ["1"])
}

fn mapping_that_fits_only_the_envelope_of_a_key_needs_a_decision() -> Case {
    let mapping = |options: &str| format!("{{ columns.id = 'key.payload'{options} }}");

    Case::variants(
        "CREATE TABLE {t} (id varchar(9), n integer)",
        &[
            ("unsaid", &mapping("")),
            ("closed", &mapping(", unwrap_key = false, ignore_key_fields = ['schema']")),
        ],
        &[kv(KEY, r#"{"n":1}"#), kv(r#"{"payload":"B"}"#, r#"{"n":2}"#)],
    )
    .bad([("unsaid", 0, 0, "ambiguous", None)])
    .advice([r#"unwrap_key = false, and add "schema" to ignore_key_fields"#, "unwrap_key = true"])
    .rows("SELECT id FROM unsaid", ["B"])
    .rows("SELECT id FROM closed ORDER BY n", ["A", "B"])
}

fn envelope_without_a_schema_or_a_payload_is_a_tombstone() -> Case {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, payload varchar(9))";
    let row = r#"{"schema":null,"payload":{"payload":"a"}}"#;

    Case::new(table, r#""mode":"upsert","delete":"tombstone""#)
        .records([kv("1", row), kv("2", row), kv("1", r#"{"schema":null,"payload":null}"#)])
        .rows("SELECT id, payload FROM t", ["2|a"])
}
