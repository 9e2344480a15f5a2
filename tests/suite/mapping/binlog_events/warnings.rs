//! `check` warns about what would silently differ, and each remedy ends its warning.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::Tool::{Canal, Maxwell};
use super::{pipeline_with, run};
use crate::harness::{CommandOutput, TestDatabase, TestPipeline};

async fn assert_warnings<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    wrong: &str,
    right: &str,
    warnings: &[&str],
) {
    let before = run(pipeline, wrong, "check").await.assert_success();
    let after = run(pipeline, right, "check").await.assert_success();

    for warning in warnings {
        assert!(before.contains(warning), "{warning}: {before}");
        assert!(!after.contains(warning), "{warning}: {after}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn canals_notations_are_reported() {
    let row = r#"{"id":"a","doc":"{\"a\": 1}","kind":"2","gear":"1","pic":"ÿØ"}"#;
    let types = r#","mysqlType":{"id":"binary(16)","doc":"json","kind":"enum('a','b')","gear":"SET('a','b')","pic":"blob"}"#;
    let columns = "id bytea PRIMARY KEY, doc jsonb, kind text, gear text, pic bytea";
    let pipeline = pipeline_with::<Schema>(columns, &[Canal.event("insert", row, types)]).await;

    let wrong = Canal.recipe("columns.id.as = 'latin1'\ncolumns.pic.as = 'utf8'");
    let options =
        [("id", "`binary"), ("doc", "`json"), ("kind", "`enum"), ("gear", "`set"), ("pic", "`varbinary")];
    let right = Canal
        .recipe(&options.map(|(column, source_type)| Canal.column_options(column, source_type)).concat());

    let warnings = ["pad_to = 16", "as = \"json\"", "as = \"enum\"", "as = \"set\"", "as = \"latin1\""];
    assert_warnings(&pipeline, &wrong, &right, &warnings).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn canals_change_without_data_stops_and_another_table_is_skipped() {
    let statement = |table: &str, kind: &str| {
        format!(r#"{{"database":"shop","table":"{table}","isDdl":false,"type":"{kind}","data":null}}"#)
    };

    for kind in ["INSERT", "UPDATE", "DELETE"] {
        let events = [statement("sessions", kind), statement("boats", kind)];
        let pipeline = pipeline_with::<Schema>("id integer PRIMARY KEY", &events).await;
        let output = run(&pipeline, &Canal.recipe(""), "run --until-end").await;
        assert!(
            output.err.contains("can hide a change") && !output.err.contains("drops them all"),
            "{}",
            output.err
        );
        output.assert_failure(4, "/0@1");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn maxwells_binary_keys_and_empty_sets_are_reported() {
    let event = Maxwell.event("bootstrap-insert", r#"{"id":"AQ==","gear":[""]}"#, "");
    let pipeline = pipeline_with::<Schema>("id bytea PRIMARY KEY, gear text[]", &[event]).await;

    let wrong = Maxwell.recipe("columns.id.as = 'base64'");
    let right = Maxwell.recipe("columns.id = { as = 'base64', pad_to = 0 }\ncolumns.gear.as = 'set'");
    assert_warnings(&pipeline, &wrong, &right, &["one key can get two rows", "as = \"set\""]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_set_for_a_text_column_gets_only_the_advice_for_sets() {
    let event = Maxwell.event("insert", r#"{"id":1,"gear":["oar"]}"#, "");
    let pipeline = pipeline_with::<Schema>("id integer PRIMARY KEY, gear text", &[event]).await;

    let CommandOutput { out, .. } = run(&pipeline, &Maxwell.recipe(""), "preview").await;
    assert!(out.contains("set as = \"set\" for gear") && !out.contains("json"), "{}", out);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_without_events_is_reported_only_if_other_events_are_skipped() {
    let event = Maxwell.event("insert", r#"{"id":1}"#, "");
    let pipeline = pipeline_with::<Schema>("id integer PRIMARY KEY", &[event]).await;
    pipeline.schema.execute("CREATE TABLE crew (id integer)").await;

    let crew = "[[sinks.ledger.table]]\ntable = 'crew'\nwhen.'value.table' = 'crwe'\nrows = 'value.data'\n";
    let strict = Maxwell.recipe("") + crew;
    let skipping = format!("{strict}[[sinks.ledger.table]]\nmode = 'skip'");
    assert_warnings(&pipeline, &skipping, &strict, &["no sampled record matches table mapping 4 ("]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn documents_in_strings_are_reported_unless_the_column_has_other_values() {
    let records = [r#"{"a":"[1]","b":"[1]","c":"[1]"}"#, r#"{"a":null,"b":"word","c":[1]}"#];
    let pipeline = pipeline_with::<Schema>("a jsonb, b jsonb, c jsonb", &records.map(str::to_owned)).await;

    let wrong = "table.table = 'boats'\n";
    let right = format!("{wrong}table.columns.a.as = 'json'");
    assert_warnings(&pipeline, wrong, &right, &["boats.a:", "hold JSON documents"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn changed_key_in_the_first_of_two_partitions_waits_for_the_option() {
    let update = Canal.event("update", r#"{"id":"2"}"#, r#","old":[{"id":"1"}]"#);
    let events = [Canal.event("insert", r#"{"id":"1"}"#, ""), update];
    let pipeline = pipeline_with::<Schema>("id integer PRIMARY KEY", &events).await;
    let option = "partitioned_by_table = true";

    run(&pipeline, &Canal.recipe("").replace(option, ""), "run --until-end").await.assert_failure(4, option);
    run(&pipeline, &Canal.recipe(""), "run --until-end").await.assert_success();
    assert_eq!(pipeline.schema.texts("SELECT concat(id) FROM boats").await, ["2"]);
    run(&pipeline, &Canal.recipe(""), "verify").await.assert_success();

    pipeline
        .kafka
        .produce(&pipeline.topic, [0, 1].map(|partition| Record::to(partition).value(events[0].clone())))
        .await;
    let printed = run(&pipeline, &Canal.recipe(""), "check").await.assert_success();
    assert!(printed.contains("can leave an obsolete row"), "{printed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_key_with_a_cascade_is_found_by_check_and_written_in_replica_mode() {
    const CREW: &str = "CREATE TABLE crew (boat integer REFERENCES boats ON DELETE CASCADE);
        INSERT INTO boats VALUES (1); INSERT INTO crew VALUES (1)";
    let update = Maxwell.event("update", r#"{"id":2}"#, r#","old":{"id":1}"#);
    let mut pipeline = pipeline_with::<Schema>("id integer PRIMARY KEY", &[update]).await;
    pipeline.schema.execute(CREW).await;
    let recipe = Maxwell.recipe("");

    let CommandOutput { out, .. } = run(&pipeline, &recipe, "check").await;
    assert!(out.contains("crew_boat_fkey") && out.contains("replica = true"), "{out}");

    pipeline.target_options = ", replica = true".to_owned();
    run(&pipeline, &recipe, "run --until-end").await.assert_success();
    assert_eq!(pipeline.schema.texts("SELECT concat(id, boat) FROM boats, crew").await, ["21"]);
}
