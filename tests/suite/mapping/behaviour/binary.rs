//! UUIDs and encoded text in binary columns, and binary data in UUID columns.

use super::case::{Case, Database, kv, tombstone, v};

cases!(
    uuid_becomes_bytes_only_with_an_option but postgres "has no type blob",
    sixteen_declared_or_decoded_bytes_fit_a_uuid,
    headers_keys_and_values_are_decoded only postgres "prints bytes differently",
    confirmed_key_is_decoded only postgres "prints bytes differently",
    key_of_fixed_length_needs_no_confirmation only mysql "alone has such a type",
    uuid_key_is_stored_as_text_if_it_fits only mysql "alone limits the length",
);

const UUID: &str = "7b1f0c52-3d4e-4a6b-9c8d-0e1f2a3b4c5d";
const DIGITS: &str = "7B1F0C523D4E4A6B9C8D0E1F2A3B4C5D";
const BASE64: &str = "ex8MUj1OSmucjQ4fKjtMXQ==";

fn uuid_becomes_bytes_only_with_an_option() -> Case {
    let mapping = |options: &str| format!("{{ mode = 'upsert', delete = 'none', {options} }}");
    let variants = [
        ("plain", mapping("")),
        ("events", mapping("format = 'debezium'")),
        ("padded", mapping("columns.b.pad_to = 16")),
        ("decoded", mapping("format = 'debezium', columns.b.as = 'hex'")),
        ("earlier", mapping("format = 'debezium', columns.b.as = 'base64'")),
    ];

    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, b blob)",
        &variants.each_ref().map(|(name, mapping)| (*name, mapping.as_str())),
        &[kv(r#"{"id":1}"#, &format!(r#"{{"id":1,"b":"{UUID}"}}"#))],
    )
    .bad(["plain", "events", "padded"].map(|topic| (topic, 0, 0, "ambiguous", Some("b"))))
    .advice(["decision binary_uuid", "UUID_TO_BIN(:b, 1)"])
    .rows("SELECT hex(b) FROM decoded", [DIGITS])
    .rows("SELECT length(b) FROM earlier", ["27"])
}

fn sixteen_declared_or_decoded_bytes_fit_a_uuid() -> Case {
    let declared = |base64: &str| {
        let schema = r#"{"type":"struct","fields":[{"field":"u","type":"bytes"}]}"#;
        v(&format!(r#"{{"schema":{schema},"payload":{{"u":"{base64}"}}}}"#)).at("declared", 0)
    };
    let variants = [
        ("declared", "{}"),
        ("field", "{ columns.u.as = 'base64' }"),
        ("of_header", "{ columns.u = { from = 'header.u', as = 'hex' } }"),
    ];

    Case::variants("CREATE TABLE {t} (u uuid)", &variants, &[])
        .needs("uuid")
        .records([declared(BASE64), declared("AP8="), v(&format!(r#"{{"u":"{BASE64}"}}"#)).at("field", 0)])
        .records([DIGITS, UUID].map(|text| v("{}").header("u", Some(text)).at("of_header", 0)))
        .bad([("declared", 0, 1, "wrong_type", Some("u"))])
        .rows(
            "SELECT u FROM declared UNION ALL SELECT u FROM field UNION ALL SELECT u FROM of_header",
            [UUID; 4],
        )
}

fn headers_keys_and_values_are_decoded() -> Case {
    let mapping = |encoding: &str| {
        format!(
            "{{ by_name = false, columns.h = {{ from = 'header.h', as = '{encoding}' }}, \
               columns.k = {{ from = 'key', as = 'base64' }}, columns.v = {{ from = 'value', as = 'hex' }} }}"
        )
    };
    let records = [("AP8=", "00ff"), (r#""AAE=""#, UUID), ("AP8=", "no hex")];

    Case::variants(
        "CREATE TABLE {t} (h bytea, k bytea, v bytea)",
        &[("unsaid", &mapping("hex")), ("confirmed", &mapping("decoded-hex"))],
        &records.map(|(key, header)| kv(key, "01").header("h", Some(header))),
    )
    .bad([("unsaid", 0, 2, "ambiguous", Some("h")), ("confirmed", 0, 2, "wrong_type", Some("h"))])
    .advice(["decision undecoded_bytes", "remove as from columns.h"])
    .rows("SELECT length(h), k, v FROM unsaid ORDER BY 1", ["2|\\x00ff|\\x01", "16|\\x0001|\\x01"])
}

fn confirmed_key_is_decoded() -> Case {
    Case::variants(
        "CREATE TABLE t (id bytea PRIMARY KEY)",
        &[(
            "t",
            "{ mode = 'upsert', delete = 'tombstone', columns.id = { from = 'key', as = 'decoded-hex' } }",
        )],
        &[kv("00ff", "{}"), kv("00FF", "{}"), kv("01", "{}"), tombstone("01")],
    )
    .rows("SELECT id FROM t", ["\\x00ff"])
}

fn key_of_fixed_length_needs_no_confirmation() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id binary(16) PRIMARY KEY)",
        &[
            ("whole", "{ mode = 'upsert', delete = 'none', columns.id = { from = 'key', as = 'hex' } }"),
            ("by_default", "{ mode = 'upsert', delete = 'none', columns.id.as = 'hex' }"),
        ],
        &[kv(UUID, "{}"), kv(DIGITS, "{}")],
    )
    .rows("SELECT hex(id) FROM whole UNION ALL SELECT hex(id) FROM by_default", [DIGITS; 2])
}

fn uuid_key_is_stored_as_text_if_it_fits() -> Case {
    let mapping = "{ columns.k = 'key' }";
    Case::variants(
        "CREATE TABLE {t} (k blob)",
        &[("archive", mapping), ("narrow", mapping)],
        &[kv(UUID, "{}")],
    )
    .then_on(Database::Mysql, "ALTER TABLE narrow MODIFY k binary(16)")
    .bad([("narrow", 0, 0, "ambiguous", Some("k"))])
    .rows("SELECT length(k) FROM archive", ["36"])
}
