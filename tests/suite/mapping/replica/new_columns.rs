//! A column that is added to a copy is right in the old rows too, or the sink asks first.

use oncesink_test_support::kafka::Record;
use serde_json::{Value, json};

use super::tombstone;
use crate::harness::{Sqlite, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql)]
    a_constant_default_fills_the_old_rows,
    #[slow_on(mysql, postgres)]
    a_rename_waits_for_the_rows_before_it,
    #[slow_on(mysql, postgres)]
    check_prints_a_certain_default_and_only_proposes_a_doubtful_one
);

const ADDS: &str = "table.unknown_fields = 'add'\n";

async fn copy<P: TestDatabase>(columns: &str, options: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("new_columns", 1).await;
    pipeline.schema.execute(&format!("CREATE TABLE t (id integer PRIMARY KEY, {columns})")).await;
    pipeline.sink_lines = format!("table.table = 't'\ntable.format = 'debezium'\n{options}");
    pipeline
}

fn optional(name: &str, of: &str) -> Value {
    json!({ "field": name, "type": of, "optional": true })
}

fn required(name: &str, of: &str, default: Value) -> Value {
    json!({ "field": name, "type": of, "optional": false, "default": default })
}

fn logical(name: &str, mut field: Value) -> Value {
    field["name"] = format!("io.debezium.{name}").into();
    field
}

/// Returns an insert whose schema has `id` and these fields.
fn event(fields: &[Value], row: &Value) -> Record {
    let fields = [&[json!({ "field": "id", "type": "int32" })], fields].concat();
    let after = json!({ "field": "after", "type": "struct", "fields": fields });
    let schema = json!({ "type": "struct", "fields": [after, { "field": "op", "type": "string" }] });
    tombstone(&row["id"])
        .value(json!({ "schema": schema, "payload": { "op": "c", "after": row } }).to_string())
}

/// Returns the first `ALTER TABLE` in a text that has this clause.
fn statement(text: &str, clause: &str) -> String {
    let statements = text.split("ALTER TABLE ").skip(1).filter_map(|rest| Some(rest.split_once(';')?.0));
    format!("ALTER TABLE {}", statements.into_iter().find(|sql| sql.contains(clause)).expect(text))
}

/// Runs the sink until it stops at a decision, and returns the reason that `status` shows.
async fn stop<P: TestDatabase>(pipeline: &TestPipeline<P>, decision: &str) -> String {
    let label = format!("decision {decision}: ");
    pipeline.cli("run --until-end").await.assert_failure(4, &label);
    let reasons = pipeline.schema.texts("SELECT state_reason FROM kafka_offsets").await;
    assert!(reasons[0].contains(&label), "{reasons:?}");
    reasons[0].clone()
}

async fn a_constant_default_fills_the_old_rows<P: TestDatabase>() {
    let pipeline = copy::<P>("name text", ADDS).await;
    let mut price = required("price", "bytes", json!("EJo="));
    price["name"] = "org.apache.kafka.connect.data.Decimal".into();
    price["parameters"] = json!({ "scale": "2", "connect.decimal.precision": "10" });
    let fields = [
        optional("name", "string"),
        required("tier", "string", json!("bäsic 🚤 ä")),
        required("seats", "int32", json!(-4)),
        required("is_sold", "boolean", json!(false)),
        price,
        logical("time.Date", required("day", "int32", json!(20787))),
        logical("time.MicroTimestamp", required("since", "int64", json!(1_796_026_500_000_000_i64))),
        logical("data.Json", required("tags", "string", json!("[]"))),
        optional("note", "string"),
    ];
    let with_defaults = |id: i32| {
        let defaults =
            fields.iter().map(|field| (field["field"].as_str().unwrap(), field["default"].clone()));
        event(&fields, &Value::from_iter(defaults.chain([("id", id.into())])))
    };

    // Row 1 is in the table before the columns are added, and row 2 is written afterwards.
    pipeline.schema.execute("INSERT INTO t VALUES (1, NULL)").await;
    let old = event(&fields[..1], &json!({ "id": 2, "name": null }));
    pipeline.kafka.produce(&pipeline.topic, [old, with_defaults(3)]).await;
    let log = pipeline.cli("run --until-end").await.err;
    for assumption in
        ["is added with -4 in the old rows", "is added with NULL in the old rows", "copy the table again"]
    {
        assert_eq!(log.matches(assumption).count(), 1, "{log}");
    }

    let columns = ["tier", "seats", "is_sold", "price", "day", "since", "tags"];
    let equal = columns.map(|column| format!("old.{column} = sent.{column}")).join(" AND ");
    let like_the_event = format!("t old JOIN t sent ON sent.id = 3 AND {equal} AND old.note IS NULL");
    assert_eq!(pipeline.schema.count(&like_the_event).await, 3);
    assert_eq!(pipeline.schema.texts("SELECT tier FROM t WHERE id = 1").await, ["bäsic 🚤 ä"]);
}

async fn a_rename_waits_for_the_rows_before_it<P: TestDatabase>() {
    let pipeline = copy::<P>("email varchar(40), n integer", &format!("{ADDS}on_bad_record = 'skip'")).await;
    let insert = |name: &str, id: i32| {
        event(&[optional(name, "string"), optional("n", "int32")], &json!({ "id": id, name: name, "n": 1 }))
    };
    pipeline.kafka.produce(&pipeline.topic, [insert("email", 1), insert("mail", 2)]).await;

    let reason = stop(&pipeline, "renamed_column").await;
    pipeline.schema.execute(&statement(&reason, "RENAME")).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT mail FROM t ORDER BY id").await, ["email", "mail"]);
}

async fn check_prints_a_certain_default_and_only_proposes_a_doubtful_one<P: TestDatabase>() {
    let pipeline = copy::<P>("name text", "").await;
    pipeline.schema.execute("INSERT INTO t VALUES (1, NULL)").await;
    let fields = [
        optional("name", "string"),
        required("tier", "string", json!("basic")),
        required("n", "int32", json!(0)),
    ];
    let printed_sql = async || {
        let report = pipeline.cli("check").await.out;
        report[report.find("-- Sink ").expect(&report)..].to_owned()
    };

    pipeline.kafka.produce(&pipeline.topic, [event(&fields[..2], &json!({ "id": 2, "tier": "gold" }))]).await;
    let sql = printed_sql().await;
    assert!(sql.contains("\nALTER TABLE "), "{sql}");
    pipeline.schema.execute(&statement(&sql, "tier")).await;
    pipeline.run_until_end().await;

    pipeline
        .kafka
        .produce(&pipeline.topic, [event(&fields, &json!({ "id": 3, "tier": "gold", "n": 7 }))])
        .await;
    let sql = printed_sql().await;
    assert!(sql.contains("-- decision new_column: ") && !sql.contains("\nALTER TABLE "), "{sql}");
    pipeline.schema.execute(&statement(&sql, "DEFAULT 0")).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT tier FROM t WHERE n = 0 ORDER BY id").await, ["basic", "gold"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_copy_gets_any_column_without_a_decision() {
    let pipeline = copy::<Sqlite>("email text", ADDS).await;
    let fields = [optional("mail", "string"), required("n", "int32", json!(0))];
    pipeline.kafka.produce(&pipeline.topic, [event(&fields, &json!({ "id": 1, "mail": "a", "n": 7 }))]).await;

    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT mail || n FROM t").await, ["a7"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_sink_notices_that_its_copy_has_got_rows() {
    let pipeline = copy::<Sqlite>("name text", ADDS).await;
    let fields = [optional("name", "string"), required("n", "int32", json!(0))];
    let process = pipeline.run();
    pipeline.kafka.produce(&pipeline.topic, [event(&fields[..1], &json!({ "id": 1, "name": "a" }))]).await;
    pipeline.wait_for_rows_in("t", 1).await;

    pipeline.kafka.produce(&pipeline.topic, [event(&fields, &json!({ "id": 2, "name": "b", "n": 7 }))]).await;
    pipeline.wait_for_rows_in("kafka_offsets WHERE state_reason LIKE '%decision new_column: %'", 1).await;
    let reasons = pipeline.schema.texts("SELECT state_reason FROM kafka_offsets").await;
    pipeline.schema.execute(&statement(&reasons[0], "DEFAULT 0")).await;
    pipeline.cli(&format!("resume {}", pipeline.topic)).await.assert_success();

    pipeline.wait_for_rows_in("t", 2).await;
    assert_eq!(pipeline.schema.texts("SELECT name || n FROM t ORDER BY id").await, ["a0", "b7"]);
    drop(process);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn only_a_column_of_the_same_type_and_place_counts_as_renamed() {
    let fields = [optional("a", "int32"), optional("new", "string"), optional("b", "int32")];
    let last = [fields[0].clone(), fields[2].clone(), fields[1].clone()];

    // Each case has the columns, the fields, and whether the sink stops or warns.
    for (columns, fields, (code, text)) in [
        ("a integer, old text DEFAULT 'x', b integer", &fields, (4, "decision renamed_column: ")),
        (
            "a integer, b integer, old text, loaded text DEFAULT 'x'",
            &last,
            (4, r#"takes the place of \"old\""#),
        ),
        ("a integer, old integer, b integer", &fields, (0, "ran ALTER TABLE")),
        ("old text, a integer, b integer", &fields, (0, r#"is added for an event that lacks \"old\""#)),
        ("a integer, b integer, loaded text DEFAULT 'x'", &last, (0, "ran ALTER TABLE")),
    ] {
        let pipeline = copy::<Sqlite>(columns, ADDS).await;
        pipeline.schema.execute("INSERT INTO t (id) VALUES (1)").await;
        pipeline.kafka.produce(&pipeline.topic, [event(fields, &json!({ "id": 2, "new": "n" }))]).await;
        pipeline.cli("run --until-end").await.assert_failure(code, text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_default_that_the_event_may_hide_gives_no_statement_that_runs() {
    let mut array = optional("new", "array");
    array["items"] = json!({ "type": "string" });
    let mut decimal = logical("data.VariableScaleDecimal", optional("new", "struct"));
    decimal["fields"] = json!([{ "field": "scale", "type": "int32" }, { "field": "value", "type": "bytes" }]);
    let now = logical("time.MicroTimestamp", required("new", "int64", json!(0)));

    for field in [array.clone(), decimal, optional("new", "bytes"), now] {
        let pipeline = copy::<Sqlite>("n integer", ADDS).await;
        pipeline.schema.execute("INSERT INTO t (id) VALUES (1)").await;
        let row = json!({ "id": 2, "new": field["default"] });
        pipeline.kafka.produce(&pipeline.topic, [event(&[optional("n", "int32"), field], &row)]).await;

        let reason = stop(&pipeline, "new_column").await;
        assert!(statement(&reason, "ADD").ends_with("DEFAULT <value>"), "{reason}");
    }

    // A document of MongoDB has no defaults.
    let pipeline = copy::<Sqlite>("_id text", ADDS).await;
    pipeline.schema.execute("INSERT INTO t (id) VALUES (1)").await;
    let document = event(&[optional("_id", "string"), array], &json!({ "id": 2, "_id": "a", "new": ["b"] }));
    pipeline.kafka.produce(&pipeline.topic, [document]).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t WHERE (id = 1) = (new IS NULL)").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_renamed_last_column_keeps_its_values() {
    let pipeline = copy::<Sqlite>("tier text DEFAULT 'basic'", ADDS).await;
    pipeline.schema.execute("INSERT INTO t VALUES (1, 'gold')").await;
    let renamed = event(&[required("plan", "string", json!("basic"))], &json!({ "id": 2, "plan": "free" }));
    pipeline.kafka.produce(&pipeline.topic, [renamed]).await;

    let reason = stop(&pipeline, "renamed_column").await;
    pipeline.schema.execute(&statement(&reason, "RENAME")).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT plan FROM t ORDER BY id").await, ["gold", "free"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_answer_to_a_rename_keeps_a_filter() {
    const OLD_LINE: &str = r#"when."value.after.back" = { exists = false }"#;
    let mut pipeline =
        copy::<Sqlite>("back text", &format!("{ADDS}\ntable.moved_rows = 'remove'\ntable.{OLD_LINE}")).await;
    let change = |name: &str, id: i32, value: Value| {
        event(&[optional(name, "string")], &json!({ "id": id, name: value }))
    };
    let events =
        [change("back", 1, Value::Null), change("back", 2, Value::Null), change("returned", 1, json!("now"))];
    pipeline.kafka.produce(&pipeline.topic, events).await;

    let reason = stop(&pipeline, "renamed_column").await;
    let line = reason.split_once("the old name with ").and_then(|(_, rest)| rest.split_once(", and run"));
    pipeline.sink_lines = pipeline.sink_lines.replace(OLD_LINE, line.expect(&reason).0);
    pipeline.schema.execute(&statement(&reason, "RENAME")).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT concat(id) FROM t").await, ["2"]);

    let report = pipeline.cli("check").await.assert_success();
    assert!(!report.contains("RENAME"), "{report}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_answer_to_a_rename_keeps_the_column_of_a_path() {
    let mut pipeline = copy::<Sqlite>("contact text", "table.columns.contact.from = 'row.email'").await;
    let insert = |name: &str, id: i32| event(&[optional(name, "string")], &json!({ "id": id, name: name }));
    pipeline.sink_lines += &format!("\n{ADDS}");
    pipeline.kafka.produce(&pipeline.topic, [insert("email", 1), insert("mail", 2)]).await;

    let reason = stop(&pipeline, "renamed_column").await;
    assert!(
        reason.contains(r#"with columns.contact.from = "row.mail"."#) && !reason.contains("RENAME"),
        "{reason}"
    );
    pipeline.sink_lines = pipeline.sink_lines.replace("row.email", "row.mail");
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT contact FROM t ORDER BY id").await, ["email", "mail"]);
}
