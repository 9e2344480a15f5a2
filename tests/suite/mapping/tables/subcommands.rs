//! The commands show the DDL before a table is created, and that DDL works.

use super::*;
use crate::harness::on_all;

on_all!(
    #[ignore = "slow"]
    read_only_commands_create_no_table_but_a_replay_does,
    #[slow_on(postgres, mysql)]
    plain_json_cannot_create_a_table_but_preview_prints_one,
    #[ignore = "slow"]
    value_that_does_not_fit_is_reported_with_an_alter_statement
);

/// Runs a command with `--json`, and returns its parsed output.
async fn json_output<H: TestDatabase>(pipeline: &TestPipeline<H>, line: &str) -> Value {
    let (code, lines) = pipeline.command(&Vec::from_iter(line.split(' '))).arg("--json").run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| line.text.as_str()).collect();
    assert_eq!(code, 0, "{text}");
    serde_json::from_str(&text).expect(&text)
}

async fn read_only_commands_create_no_table_but_a_replay_does<H: TestDatabase>() {
    let mut pipeline = pipeline::<H>(BOTH).await;
    assert_command_output(&pipeline, "check", 0, "created with its first row").await;

    pipeline.kafka.produce(&pipeline.topic, [typed(1, &[]), typed(2, &["more"])]).await;
    assert_command_output(&pipeline, "check", 0, "2 of 2 fields have a column").await;
    assert_command_output(&pipeline, "preview", 0, "made\n       id = 2\n       more = \"x\"").await;
    assert_command_output(&pipeline, "migrate --print", 0, "ADD COLUMN").await;

    pipeline.sink_lines = section("create = true");
    assert_command_output(&pipeline, "preview", 0, "bad record (unknown_field)").await;

    pipeline.sink_lines =
        section("create = true, when = { 'value.id' = 0 }") + "\non_bad_record = 'dead-letter'";
    pipeline.run_until_end().await;
    assert_eq!(columns(&pipeline, "made").await, "");

    pipeline.sink_lines = section(BOTH);
    assert_command_output(&pipeline, "dead-letters replay", 0, "").await;
    assert_eq!(rows(&pipeline, "made", "id, more").await, "1 2|x");
}

async fn plain_json_cannot_create_a_table_but_preview_prints_one<H: TestDatabase>() {
    const KEYS: &str = "mode = 'upsert', delete = 'none', columns.who = 'value.name'";
    let mut pipeline = pipeline::<H>(&format!("create = true, {KEYS}")).await;
    let values = [r#"{"n":1,"id":"a","name":"Oda"}"#, r#"{"n":1.5,"id":"a","tags":[1]}"#];
    pipeline
        .kafka
        .produce(&pipeline.topic, values.map(|value| Record::to(0).key(r#"{"id":"a"}"#).value(value)))
        .await;
    assert_command_output(&pipeline, "run --until-end", 3, "create = true needs a schema, and these records")
        .await;

    pipeline.schema.execute(json_output(&pipeline, "preview --ddl").await[0]["sql"].as_str().unwrap()).await;
    assert_eq!(columns(&pipeline, "made").await, "id n tags who");

    pipeline.sink_lines = section(&format!("unknown_fields = 'add', {KEYS}"));
    assert_command_output(&pipeline, "check", 3, "\"add\" needs a schema").await;

    pipeline.sink_lines = section(KEYS);
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline, "made WHERE n = 1.5", "id, who").await, "a|Oda");
}

async fn value_that_does_not_fit_is_reported_with_an_alter_statement<H: TestDatabase>() {
    let pipeline = pipeline::<H>(BOTH).await;
    pipeline.schema.execute("CREATE TABLE made (a smallint, b varchar(1), c integer)").await;
    let fields = [("a", json!("int64")), ("b", json!("string")), ("c", json!("string"))];
    pipeline
        .kafka
        .produce(
            &pipeline.topic,
            [Record::to(0).value(envelope(&fields, json!({ "a": 70000, "b": "bb", "c": "cc" })))],
        )
        .await;

    for _ in &fields {
        let shown = json_output(&pipeline, "preview").await;
        let message = shown["records"][0]["becomes"]["bad"]["message"].as_str().unwrap();
        assert!(message.contains("ALTER TABLE"), "{message}");
        pipeline.schema.execute(message.rsplit(": ").next().unwrap()).await;
    }

    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline, "made", "a, b, c").await, "70000|bb|cc");
}
