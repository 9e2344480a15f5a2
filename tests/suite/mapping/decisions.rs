//! What happens around a record that needs a decision: the refusals at startup, the policies for bad records,
//! and the commands that find it. The rules themselves have their cases in `behaviour`.

use oncesink::SinkError;
use oncesink::internal::offline::{self, DryRun, ProposalRequest};
use oncesink_test_support::kafka::Record;

use super::formats::datum::Datum;
use super::formats::encode::{Format, TOPIC};
use crate::harness::{Sqlite, TestDatabase, TestPipeline};

/// Tries a mapping without a server. Fails if the mapping is refused.
fn trial(ddl: &str, mapping: &str, format: Format, values: &[Datum]) -> Result<DryRun, String> {
    let options: serde_json::Value = toml::from_str(&format!("table = {{ {mapping} }}")).expect(mapping);
    let options = serde_json::from_str(&options.to_string()).map_err(|error| error.to_string())?;

    let connector = oncesink_postgres::internal::DRY;
    let tables = offline::tables(ddl, "tables", connector.dialect()).unwrap();
    connector.trial(&options, &tables, TOPIC, &Vec::from_iter(format.batch(values).records()))
}

/// Returns the cells of the first row as `column=value`, or the reason code and the message.
fn outcome(run: &DryRun) -> String {
    match &run.effects[0] {
        Ok(rows) => {
            Vec::from_iter(rows[0].cells.iter().map(|(name, value)| format!("{name}={value}"))).join(" ")
        }
        Err(SinkError::Bad(bad)) => format!("{}: {}", bad[0].code(), bad[0].message),
        Err(other) => panic!("{other:?}"),
    }
}

fn text(text: &str) -> Datum {
    Datum::Text(text.to_owned())
}

#[test]
fn an_unclear_mapping_is_refused_until_its_advice_is_followed() {
    let ddl = "CREATE TABLE t (id bigint PRIMARY KEY, made bigint DEFAULT 7, doc json, raw bytea)";

    for (mapping, advice, decided) in [
        (
            "exclude = ['made'], columns.doc.from = 'value'",
            r#"keep = ["made"]"#,
            "exclude = ['made'], columns.doc = { from = 'value', keep = ['made'] }",
        ),
        (
            "exclude = ['made'], columns.doc = 'value'",
            r#""row.made""#,
            "exclude = ['row.made'], columns.doc = 'value'",
        ),
        (
            "exclude = ['card'], columns.raw = 'value'",
            r#"keep = ["card"]"#,
            "exclude = ['card'], columns.raw = { from = 'value', keep = ['card'] }",
        ),
        (
            "mode = 'upsert', delete = 'none', unknown_fields = 'column:doc'",
            r#"unknown_fields = "merge:doc""#,
            "mode = 'upsert', delete = 'none', unknown_fields = 'merge:doc'",
        ),
        (
            "mode = 'update', delete = 'none', unknown_fields = 'column:doc'",
            "optional = true in columns.doc",
            "mode = 'update', delete = 'none', unknown_fields = 'column:doc', columns.doc.optional = true",
        ),
    ] {
        let refusal = trial(ddl, mapping, Format::Json, &[]).unwrap_err();
        assert!(refusal.contains(advice), "{mapping}: {refusal}");

        trial(ddl, decided, Format::Json, &[]).expect(decided);
    }

    trial(ddl, "format = 'debezium', unknown_fields = 'column:doc'", Format::Json, &[]).unwrap();
}

#[test]
fn an_unset_protobuf_message_needs_a_decision_in_an_update() {
    let ddl = "CREATE TABLE t (id bigint PRIMARY KEY, town text)";
    let record = [Datum::record([
        ("id", Datum::Integer(1)),
        ("address", Datum::record([("town", text("Ulm"))]).unset()),
    ])];
    let written = |format, mode: &str, option: &str| {
        let mapping = format!("{mode} columns.town = {{ from = 'value.address.town'{option} }}");
        outcome(&trial(ddl, &mapping, format, &record).unwrap())
    };
    let upsert = "mode = 'upsert', delete = 'none', key_from = 'value',";

    let stop = written(Format::Protobuf, upsert, "");
    let line = r#"columns.town = { from = "value.address.town", optional = true }"#;
    assert!(stop.starts_with("ambiguous") && stop.contains(line), "{stop}");
    assert_eq!(written(Format::Protobuf, upsert, ", optional = true"), "id=1 town=null");
    assert_eq!(written(Format::Protobuf, upsert, ", optional = false"), "id=1");

    assert_eq!(written(Format::Protobuf, "", ""), "id=1");
    assert_eq!(written(Format::Avro, upsert, ""), "id=1 town=null");
}

#[test]
fn the_default_of_a_proto3_number_does_not_delete() {
    let record = [Datum::record([("id", Datum::Integer(1)), ("gone", Datum::Integer(0))])];
    let mapping = "mode = 'upsert', key_from = 'value', delete_when.'value.gone'.exists = true";

    let stop = outcome(
        &trial("CREATE TABLE t (id bigint PRIMARY KEY)", mapping, Format::Protobuf, &record).unwrap(),
    );
    assert!(stop.starts_with("ambiguous") && stop.contains("is zero"), "{stop}");
}

/// A quadratic search would need minutes, and so exceed the time limit of the test run.
#[test]
fn twenty_thousand_unread_fields_give_one_short_message() {
    let names = Vec::from_iter((0..20_000).map(|nth| format!("f{nth}")));
    let many = || names.iter().map(|name| (name.as_str(), Datum::Integer(1)));
    let lines = ("lines", Datum::List(vec![Datum::record([("n", Datum::Integer(1))]); 100]));

    for (mapping, record) in [
        ("columns.n = 'value.o.f0'", Datum::record([("o", Datum::record(many()))])),
        ("rows = 'value.lines'", Datum::record(many().chain([lines]))),
    ] {
        let stop = outcome(&trial("CREATE TABLE t (n bigint)", mapping, Format::Json, &[record]).unwrap());
        assert!(stop.starts_with("unread_field") && stop.len() < 1000, "{mapping}: {stop}");
    }
}

#[test]
fn an_exclusion_that_misses_a_nested_field_of_its_name_causes_a_warning() {
    let record = [Datum::record([("card", Datum::record([("number", text("4111"))]))])];

    for (entry, warns) in [("number", true), ("cart.number", true), ("card.number", false), ("pin", false)] {
        let mapping = format!("columns.doc = 'value', exclude = ['{entry}']");
        let remarks =
            trial("CREATE TABLE t (doc json)", &mapping, Format::Json, &record).unwrap().account.remarks();
        assert_eq!(remarks.iter().any(|(_, text)| text.contains("row.card.number")), warns, "{remarks:?}");
    }
}

#[test]
fn init_writes_the_path_of_a_field_that_looks_nested() {
    let record =
        Datum::record([("user_agent", text("curl")), ("user", Datum::record([("name", text("Oda"))]))]);
    let batch = Format::Json.batch(&[record]);
    let request = ProposalRequest { topic: TOPIC, ..ProposalRequest::default() };

    let keys =
        oncesink_postgres::internal::DRY.propose(&request, &Vec::from_iter(batch.records())).unwrap().keys;
    assert!(
        keys.contains(r#"columns.user_agent = "value.user_agent""#) && !keys.contains("user_name"),
        "{keys}"
    );
}

/// The first record has a definite fault as well as an unread field, and the third one only has the latter.
async fn pipeline_with_policy(policy: &str) -> TestPipeline<Sqlite> {
    let mut pipeline = TestPipeline::<Sqlite>::create("decisions", 1).await;
    pipeline.schema.execute("CREATE TABLE t (id integer)").await;
    pipeline.sink_lines =
        format!("on_bad_record = '{policy}'\ntable.table = 't'\ntable.columns.id = 'value.o.id'");

    let values = [
        r#"{"o":{"id":1,"a":1},"b":1}"#,
        r#"{"o":{"id":2}}"#,
        r#"{"o":{"id":3,"a":"hunter2"}}"#,
        r#"{"o":{"id":4}}"#,
    ];
    pipeline.kafka.produce(&pipeline.topic, values.map(|value| Record::to(0).value(value))).await;
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn the_policy_skip_stops_at_a_record_that_only_needs_a_decision() {
    let mut pipeline = pipeline_with_policy("skip").await;
    let advice = r#"exclude = ["value.o.a"]"#;

    let checked = pipeline.cli("check").await.out;
    assert!(checked.contains(advice) && !checked.contains("hunter2"), "{checked}");

    pipeline.cli("run --until-end").await.assert_failure(4, "value.o.a");
    assert_eq!(pipeline.schema.texts("SELECT concat(id) FROM t").await, ["2"]);
    assert_eq!(pipeline.stored_offset(0).await, 2);

    pipeline.sink_lines += &format!("\ntable.{advice}");
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT concat(id) FROM t ORDER BY id").await, ["2", "3", "4"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_policy_dead_letter_saves_such_a_record() {
    let pipeline = pipeline_with_policy("dead-letter").await;
    pipeline.run_until_end().await;

    let letters =
        "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters ORDER BY record_offset";
    assert_eq!(pipeline.schema.texts(letters).await, ["0 unknown_field", "2 unread_field"]);
    assert_eq!(pipeline.cli("verify").await.code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn verify_does_not_assume_that_such_a_record_was_skipped() {
    let mut pipeline = pipeline_with_policy("skip").await;
    let undecided = pipeline.sink_lines.clone();
    pipeline.sink_lines += "\ntable.exclude = ['o.a']";
    pipeline.run_until_end().await;

    pipeline.sink_lines = undecided;
    let output = pipeline.cli("verify").await;
    assert!(!output.out.contains("extra"), "{}", output.out);

    pipeline.schema.execute("DELETE FROM t WHERE id = 3").await;
    let output = pipeline.cli("verify").await;
    assert_ne!(output.code, 0, "{}", output.out);
}
