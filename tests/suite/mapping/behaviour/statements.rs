//! The option `sql`, which runs a configured statement for each record.

use super::case::{Case, Database, kv, v};

cases!(
    a_statement_runs_for_each_record_in_order,
    text_of_records_is_only_ever_a_parameter,
    statements_and_tables_keep_the_order_of_the_records,
    a_procedure_is_called_with_exact_amounts but sqlite "SQLite has no stored procedures",
    a_function_takes_arrays_and_documents only postgres "only Postgres has parameters of these types",
    data_error_hidden_by_insert_ignore_is_detected only mysql "only MySQL and MariaDB have statements with IGNORE",
);

fn a_statement_runs_for_each_record_in_order() -> Case {
    Case::new(
        "CREATE TABLE a (id integer PRIMARY KEY, n bigint); INSERT INTO a VALUES (1, 0), (9, 0)",
        r#""sql":"UPDATE a SET n = n * 10 + :digit WHERE id = :id AND :digit >= 0 -- :no""#,
    )
    .records(
        [
            r#"{"id":1,"digit":0}"#,
            r#"{"id":1,"digit":1}"#,
            r#"{"id":2,"digit":5}"#,
            r#"{"id":1,"digit":2}"#,
            r#"{"id":1}"#,
            r#"{"id":1,"digit":3}"#,
        ]
        .map(v),
    )
    .records([v(r#"{"id":1,"digit":null}"#)])
    .rows("SELECT n FROM a WHERE id = 1", ["123"])
    .bad([
        ("t", 0, 2, "missing_row", None),
        ("t", 0, 4, "missing_field", Some("digit")),
        ("t", 0, 6, "missing_field", Some("digit")),
    ])
    .counts([4, 0, 0, 0])
    .fillers([v(r#"{"id":9,"digit":0}"#)], "DELETE FROM a WHERE id = 9")
}

fn text_of_records_is_only_ever_a_parameter() -> Case {
    let texts = [r#"'); DROP TABLE a; -- $oncesink$ \ " {,} :n ? ä😀 "#, "NULL", ""];
    Case::new(
        "CREATE TABLE a (n integer, s varchar(99), at timestamptz)",
        r#""sql":"INSERT INTO a VALUES (:n, :s, :at);","columns":{"n":"offset","s":{"optional":true},"at":{"constant":"2026-11-30T23:30:00-01:00","as":"time"}}"#,
    )
    .records(texts.map(|text| v(&serde_json::json!({"s": text}).to_string())))
    .records([v("{}")])
    .rows("SELECT s FROM a WHERE at > '2026-12-01' ORDER BY n", [texts[0], "NULL", "", "null"])
}

fn statements_and_tables_keep_the_order_of_the_records() -> Case {
    let set = |n| kv("1", &format!(r#"{{"is":"set","n":{n}}}"#));
    let double = v(r#"{"is":"double"}"#);
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, n integer)", "")
        .tables(r#""t":[{"when":{"value.is":"set"},"mode":"upsert","delete":"none"},{"when":{"value.is":"double"},"sql":"UPDATE t SET n = n * 2","missing_row":"ignore"}]"#)
        .records([double.clone(), set(1), double.clone(), set(5), double.clone(), double])
        .rows("SELECT n FROM t", ["20"])
}

fn a_procedure_is_called_with_exact_amounts() -> Case {
    Case::new(
        "CREATE TABLE a (n decimal(22,2)); INSERT INTO a VALUES (0)",
        r#""sql":"CALL book(:amount + 0.01)","columns":{"amount":{"as":"number"}}"#,
    )
    .then_on(
        Database::Postgres,
        "CREATE PROCEDURE book(amount numeric) LANGUAGE sql AS 'UPDATE a SET n = n + amount'",
    )
    .then_on(
        Database::Mysql,
        "CREATE PROCEDURE book(amount decimal(22,2)) BEGIN UPDATE a SET n = n + amount; SELECT 1; END",
    )
    .records([r#"{"amount":1}"#, r#"{"amount":"1234567890123456780.10"}"#, r#"{"amount":"x"}"#].map(v))
    .rows("SELECT n FROM a", ["1234567890123456781.12"])
    .bad([("t", 0, 2, "not_a_number", Some("amount"))])
}

fn a_function_takes_arrays_and_documents() -> Case {
    Case::new(
        "CREATE TABLE a (tags text[], doc jsonb, f float8); CREATE FUNCTION keep(text[], jsonb, float8) RETURNS void LANGUAGE sql AS 'INSERT INTO a VALUES ($1, $2, $3)'",
        r#""sql":"SELECT keep(:tags, :doc, :f)","columns":{"doc":{"optional":true}}"#,
    )
    .records([r#"{"tags":["a,b",null],"doc":{"x":"\""},"f":0.30000000000000004}"#, r#"{"tags":[],"doc":null,"f":1}"#].map(v))
    .rows("SELECT * FROM a ORDER BY f", [r#"{"a,b",NULL}|{"x": "\""}|0.30000000000000004"#, "{}|null|1"])
}

fn data_error_hidden_by_insert_ignore_is_detected() -> Case {
    Case::new("CREATE TABLE a (n tinyint PRIMARY KEY)", r#""sql":"INSERT IGNORE INTO a VALUES (:n)""#)
        .records([r#"{"n":1}"#, r#"{"n":999}"#, r#"{"n":1}"#].map(v))
        .rows("SELECT n FROM a", ["1"])
        .bad([("t", 0, 1, "out_of_range", Some("n"))])
}
