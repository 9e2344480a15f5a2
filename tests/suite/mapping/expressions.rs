//! Columns that the database computes from a SQL expression.

use std::sync::Arc;

use oncesink::plan::{Cell, Column, ConfiguredTableMappings, Mapping, Table, TableSinkConfig};
use oncesink::value::{ColumnReadOptions, ConversionError};
use oncesink_test_support::kafka::Record;
use serde_json::{Value, json};

use crate::harness::{Folder, TestDatabase, TestPipeline, on_all, on_both};

on_all!(
    #[slow_on(mysql, sqlite)]
    every_write_mode_stores_the_result_and_not_the_field,
    #[ignore = "slow"]
    a_row_has_all_parameters_of_an_expression_or_none,
    #[slow_on(mysql)]
    a_record_for_which_the_expression_fails_is_bad,
    #[ignore = "slow"]
    versions_and_soft_deletes_work_beside_an_expression,
    #[slow_on(mysql)]
    rows_with_different_columns_get_their_own_results,
    #[ignore = "slow"]
    invalid_expressions_are_rejected_at_startup,
    #[ignore = "slow"]
    verify_neither_runs_an_expression_nor_calls_its_table_equal,
);

/// Returns a pipeline with these tables, and these lines in the section of its sink.
async fn pipeline<P: TestDatabase>(tables: &str, lines: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("expression", 1).await;
    pipeline.schema.execute(tables).await;
    pipeline.sink_lines = format!("on_bad_record = 'dead-letter'\ninto_rows = 'accept'\n{lines}");
    pipeline
}

/// Writes records whose key is their field `id`, and returns the log.
async fn load<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    values: impl IntoIterator<Item = Value>,
) -> String {
    let record = |value: Value| Record::to(0).key(value["id"].to_string()).value(value.to_string());
    pipeline.kafka.produce(&pipeline.topic, values.into_iter().map(record).collect::<Vec<_>>()).await;
    folder(pipeline).assert_output("oncesink run --until-end", 0, "").await
}

fn folder<P: TestDatabase>(pipeline: &TestPipeline<P>) -> Folder {
    let folder = Folder::new();
    folder.write("oncesink.toml", pipeline.config());
    folder
}

async fn dead_letters<P: TestDatabase>(pipeline: &TestPipeline<P>) -> Vec<String> {
    let all = "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters ORDER BY record_offset";
    pipeline.schema.texts(all).await
}

async fn every_write_mode_stores_the_result_and_not_the_field<P: TestDatabase>() {
    // This is more than Postgres would otherwise send with COPY.
    const ROWS: i64 = 1100;
    let sql = if P::KIND == "postgres" { "md5(lower(:email))" } else { "hex(lower(:email))" };
    let tables = ["inserted", "upserted", "ignored", "updated"]
        .map(|name| format!("CREATE TABLE {name} (id integer PRIMARY KEY, hash varchar(64))"));
    let more = "CREATE TABLE replaced (id integer, hash varchar(64))";
    let hash = format!("columns.hash = {{ sql = '{sql}' }}");
    let lines = format!(
        "table = [
            {{ table = 'inserted', {hash} }},
            {{ table = 'upserted', mode = 'upsert', delete = 'none', {hash} }},
            {{ table = 'ignored', mode = 'insert-ignore', {hash} }},
            {{ table = 'updated', mode = 'insert-ignore', key = ['id'], by_name = false, columns.id = 'value.id' }},
            {{ table = 'updated', mode = 'update', delete = 'none', {hash} }},
            {{ table = 'replaced', mode = 'replace', key = ['id'], rows = 'value.others', delete = 'none', {hash} }},
        ]"
    );
    let pipeline = pipeline::<P>(&format!("{}; {more}", tables.join("; ")), &lines).await;
    let value = |id| json!({ "id": id, "email": format!("A'); -- ?{id}"), "others": [{ "email": format!("a'); -- ?{id}") }] });
    load(&pipeline, (0..ROWS).map(value)).await;

    assert_eq!(dead_letters(&pipeline).await, [""; 0]);
    let expected = sql.replace(":email", "concat('a''); -- ?', id)");
    for table in ["inserted", "upserted", "ignored", "updated", "replaced"] {
        assert_eq!(pipeline.schema.count(&format!("{table} WHERE hash = {expected}")).await, ROWS, "{table}");
    }
}

async fn a_row_has_all_parameters_of_an_expression_or_none<P: TestDatabase>() {
    let table =
        "CREATE TABLE t (id integer PRIMARY KEY, n integer, name varchar(20), total integer, one integer)";
    let lines = "table.table = 't'
        table.mode = 'upsert'
        table.delete = 'none'
        table.names = 'snake-case'
        table.columns.name = { sql = 'upper(:first_name)' }
        table.columns.total = { sql = '(:n + 0) * :price' }
        table.columns.price = 'value.item.price'
        table.columns.one = { sql = '3 - 2 -- a comment' }";
    let pipeline = pipeline::<P>(table, lines).await;
    let whole = |id| json!({ "id": id, "firstName": "ada", "n": 2, "item": { "price": 5 } });
    load(&pipeline, (1..=4).map(whole)).await;
    let changes = [
        json!({ "id": 1 }),
        json!({ "id": 2, "firstName": null }),
        json!({ "id": 3, "firstName": "__debezium_unavailable_value", "n": 3, "item": { "price": 5 } }),
        // Folding must not combine the parameters of these two.
        json!({ "id": 4, "n": 7 }),
        json!({ "id": 4, "item": { "price": 7 } }),
    ];
    load(&pipeline, changes).await;
    let rows = "SELECT concat(coalesce(name, 'null'), ' ', n, ' ', total, ' ', one) FROM t ORDER BY id";
    assert_eq!(pipeline.schema.texts(rows).await, ["ADA 2 10 1", "null 2 10 1", "ADA 3 15 1", "ADA 2 10 1"]);
    assert_eq!(dead_letters(&pipeline).await, ["7 missing_field", "8 missing_field"]);
}

async fn a_record_for_which_the_expression_fails_is_bad<P: TestDatabase>() {
    let sql = match P::KIND {
        "postgres" => ":code::text::integer",
        "mysql" => "CAST(:code AS SIGNED)",
        _ => "json(:code)",
    };
    let lines = format!("table = {{ table = 't', columns.n = {{ sql = '{sql}' }} }}");
    let pipeline = pipeline::<P>("CREATE TABLE t (id integer, n integer NOT NULL)", &lines).await;
    let codes = [json!("1"), json!("hunter2"), json!("3"), Value::Null];
    let values = codes.into_iter().enumerate().map(|(id, code)| json!({ "id": id, "code": code }));
    let log = load(&pipeline, values.chain([json!({ "id": 4 })])).await;
    assert_eq!(pipeline.schema.texts("SELECT concat(id, ' ', n) FROM t ORDER BY id").await, ["0 1", "2 3"]);
    let letters = dead_letters(&pipeline).await;
    assert!(letters[0].starts_with("1 "), "{letters:?}");
    assert_eq!(letters[1..], ["3 null_in_not_null", "4 missing_field"]);
    assert!(!log.contains("hunter2"), "{log}");
}

async fn versions_and_soft_deletes_work_beside_an_expression<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, v integer, name varchar(20), gone boolean)";
    let lines = "table.table = 't'
        table.format = 'debezium'
        table.newer = 'v'
        table.delete = 'soft:gone'
        table.columns.v = 'value.source.lsn'
        table.columns.name = { sql = 'upper(:name)' }";
    let pipeline = pipeline::<P>(table, lines).await;
    let event = |id: i64, op: &str, lsn: i64, name: &str| {
        let row = json!({ "id": id, "name": name });
        let (before, after) = if op == "d" { (row, Value::Null) } else { (Value::Null, row) };
        json!({ "id": id, "op": op, "before": before, "after": after, "source": { "lsn": lsn } })
    };
    load(&pipeline, (1..=3).map(|id| event(id, "c", 5, "first"))).await;
    load(&pipeline, [event(1, "u", 4, "older"), event(2, "u", 6, "newer"), event(3, "d", 6, "")]).await;
    assert_eq!(dead_letters(&pipeline).await, [""; 0]);
    let rows = "SELECT concat(name, ' ', v) FROM t ORDER BY id";
    assert_eq!(pipeline.schema.texts(rows).await, ["FIRST 5", "NEWER 6", "FIRST 6"]);
    assert_eq!(pipeline.schema.count("t WHERE gone").await, 1);
}

/// Postgres sends such rows as one VALUES list, in which each row has an expression or a default.
async fn rows_with_different_columns_get_their_own_results<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, name varchar(20) DEFAULT 'none')";
    let lines =
        "table = { table = 't', mode = 'insert-ignore', columns.name = { sql = 'concat(upper(:a), :a)' } }";
    let pipeline = pipeline::<P>(table, lines).await;
    load(&pipeline, [json!({ "id": 1, "a": "x" }), json!({ "id": 2 }), json!({ "id": 3, "a": "y" })]).await;
    assert_eq!(pipeline.schema.texts("SELECT name FROM t ORDER BY id").await, ["Xx", "none", "Yy"]);
}

async fn invalid_expressions_are_rejected_at_startup<P: TestDatabase>() {
    let mut pipeline =
        pipeline::<P>("CREATE TABLE t (id integer PRIMARY KEY, n integer, v integer)", "").await;
    let upsert = "mode = 'upsert', delete = 'none'";
    for (options, expected) in [
        (format!("{upsert}, columns.id = {{ sql = ':a + 1' }}"), "a key column cannot have an expression"),
        (format!("{upsert}, newer = 'v', columns.v = {{ sql = ':a + 1' }}"), "the column of newer cannot"),
        (format!("{upsert}, newer = 'value.a', columns.n = {{ sql = ':a + 1' }}"), "newer = \"value.a\": "),
        ("columns.n = { sql = ':a', add = true }".to_owned(), "sql and add cannot be used together"),
        ("create = true, columns.n = { sql = ':a' }".to_owned(), "no schema gives the type"),
        ("columns.n = { sql = ':a + 1', from = 'value.b' }".to_owned(), "describe the parameter :n"),
        ("columns.n = { sql = 'v + 1' }".to_owned(), "columns.n: the database rejects the expression"),
        ("columns.n = { sql = 'count(*)' }".to_owned(), "columns.n: the database rejects the expression"),
        ("columns.n = { sql = '1), (2' }".to_owned(), "not balanced"),
    ] {
        pipeline.sink_lines = format!("table = {{ table = 't', {options} }}");
        folder(&pipeline).assert_output("! oncesink check", 0, expected).await;
    }
    // In MySQL, double quotes enclose a string.
    if P::KIND != "mysql" {
        pipeline.sink_lines = r#"table = { table = 't', columns.n = { sql = 'abs("v")' } }"#.to_owned();
        folder(&pipeline).assert_output("! oncesink check", 0, "the database rejects the expression").await;
    }

    pipeline.kafka.produce(&pipeline.topic, vec![Record::to(0).value(r#"{"id":1,"amount":2}"#)]).await;
    pipeline.sink_lines =
        "table = { table = 't', exclude = ['amount'], columns.n = { sql = ':amuont + 1' } }".into();
    folder(&pipeline).assert_output("! oncesink check", 0, "amuont is in none of 1 record").await;
}

async fn verify_neither_runs_an_expression_nor_calls_its_table_equal<P: TestDatabase>() {
    let tables = "CREATE TABLE t (id integer PRIMARY KEY, n integer, label varchar(20) NOT NULL);
        CREATE TABLE labels (n integer, label varchar(20)); INSERT INTO labels VALUES (1, 'one')";
    let lines = "table.table = 't'
        table.mode = 'upsert'
        table.delete = 'none'
        table.columns.label = { sql = '(SELECT label FROM labels WHERE labels.n = :n)' }";
    let pipeline = pipeline::<P>(tables, lines).await;
    load(&pipeline, (0..3).map(|id| json!({ "id": id, "n": 1 }))).await;
    let folder = folder(&pipeline);
    folder.assert_output("oncesink check", 0, "computes label").await;
    folder.assert_output("oncesink preview", 0, "label(:n)").await;
    folder.write("oncesink.sql", tables).write("records.json", r#"{"value":{"n":1},"key":7}"#);
    folder.assert_output("oncesink test --print --whole --records records.json", 0, "label(:n)").await;

    // Running the expression again would give NULL.
    pipeline.schema.execute("DELETE FROM labels").await;
    let report = folder.assert_output("oncesink verify --json 2> /dev/null", 4, "column_expression").await;
    let report: Value = serde_json::from_str(&report).unwrap();
    let table = &report["sinks"][0]["tables"][0];
    assert_eq!((&table["result"], &table["columns"]), (&json!("incomplete"), &json!(["id", "n"])));
    pipeline.schema.execute("UPDATE t SET n = 2 WHERE id = 1").await;
    folder.assert_output("oncesink verify", 1, "1 different").await;
}

mod imported {
    use super::*;

    on_both!(a_cast_truncates_and_a_mask_keeps_null);

    async fn a_cast_truncates_and_a_mask_keeps_null<P: TestDatabase>() {
        let connector = format!(
            "name=c\nconnector.class=io.debezium.connector.jdbc.JdbcSinkConnector\ntopics=t\n\
             connection.url=jdbc:{}://db/shop\nconnection.username=app\ntransforms=cast,mask\n\
             transforms.cast.type=@Cast$Value\ntransforms.cast.spec=small:int8,large:int64\n\
             transforms.mask.type=@MaskField$Value\ntransforms.mask.fields=pin\ntransforms.mask.replacement=it's\n",
            P::KIND.replace("postgres", "postgresql")
        );
        let folder = Folder::new();
        folder.write("c.properties", connector.replace('@', "org.apache.kafka.connect.transforms."));
        folder.assert_output("oncesink import c.properties --brokers k:9092", 0, "sql in columns").await;
        let file = folder.read("oncesink.toml");
        let columns = file.lines().filter(|line| line.starts_with("columns."));
        let lines: Vec<String> = columns.chain(["table = 't'"]).map(|line| format!("table.{line}")).collect();

        let table = "CREATE TABLE t (id integer, small integer, large bigint, pin varchar(9))";
        let pipeline = pipeline::<P>(table, &lines.join("\n")).await;
        let values = [
            json!({ "id": 0, "small": -128.9, "large": "9007199254740993", "pin": "1234" }),
            json!({ "id": 1, "small": 127.5, "large": -0.7, "pin": null }),
            json!({ "id": 2, "small": 128, "large": 0, "pin": "1234" }),
        ];
        load(&pipeline, values).await;
        let rows = "SELECT concat(small, ' ', large, ' ', coalesce(pin, 'null')) FROM t ORDER BY id";
        assert_eq!(pipeline.schema.texts(rows).await, ["-128 9007199254740993 it's", "127 0 null"]);
        assert_eq!(dead_letters(&pipeline).await, ["2 out_of_range"]);
    }
}

/// A table of a connector that knows nothing of expressions.
#[derive(Debug)]
struct ForeignTable;

impl Table for ForeignTable {
    fn display(&self) -> String {
        "t".to_owned()
    }

    fn columns(&self) -> &[Column] {
        &[]
    }

    fn encode(
        &self,
        _: usize,
        _: Cell<'_>,
        _: &ColumnReadOptions,
        _: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        Ok(())
    }

    fn check_key(&self, _: &[usize]) -> Result<(), String> {
        Ok(())
    }

    fn json_types(&self) -> &'static str {
        "json"
    }
}

#[test]
fn mapping_of_another_connector_refuses_the_options_that_it_would_ignore() {
    for (options, expected) in [
        (r#"{"sql":"UPDATE t SET n = :n"}"#, "does not support sql"),
        (r#"{"mode":"skip"}"#, "does not support mode"),
        (r#"{"newer":"n"}"#, "does not support newer"),
        (r#"{"columns":{"n":{"add":true}}}"#, "does not support add"),
    ] {
        let error = Mapping::of(serde_json::from_str(options).unwrap(), Arc::new(ForeignTable)).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn other_connectors_reject_an_expression() {
    let options = r#"{"table":{"columns":{"n":{"sql":":a"}}}}"#;
    let (_, section) =
        serde_json::from_str::<ConfiguredTableMappings>(options).unwrap().sections("t").remove(0);

    let error = Mapping::of(section, Arc::new(ForeignTable)).unwrap_err();
    assert!(error.contains("does not support a SQL expression"), "{error}");
}
