//! What people are shown before a table is made, and that its statements do what they say.

use super::*;
use crate::harness::on_all;

on_all!(
    looks_make_nothing_and_a_replay_does,
    plain_json_is_refused_and_gets_a_table_to_read,
    a_misfit_names_the_statement_that_makes_room
);

/// The answer of a verb as JSON.
async fn answer<H: Home>(rig: &Rig<H>, line: &str) -> Value {
    let (code, lines) = rig.command(&Vec::from_iter(line.split(' '))).arg("--json").run(PATIENCE).await;
    let text: String = lines.iter().map(|line| line.text.as_str()).collect();
    assert_eq!(code, 0, "{text}");
    serde_json::from_str(&text).expect(&text)
}

async fn looks_make_nothing_and_a_replay_does<H: Home>() {
    let mut rig = rig::<H>(BOTH).await;
    says(&rig, "check", 0, "created with its first row").await;
    rig.kafka.produce(&rig.topic, [typed(1, &[]), typed(2, &["more"])]).await;
    says(&rig, "check", 0, "2 of 2 fields have a column").await;
    says(&rig, "preview", 0, "made\n       id = 2\n       more = \"x\"").await;
    says(&rig, "migrate --print", 0, "ADD COLUMN").await;
    rig.sink_lines = section("create = true");
    says(&rig, "preview", 0, "bad record (unknown_field)").await;
    rig.sink_lines = section("create = true, when = { 'value.id' = 0 }") + "\non_bad_record = 'dead-letter'";
    rig.run_until_end().await;
    assert_eq!(columns(&rig, "made").await, "");
    rig.sink_lines = section(BOTH);
    says(&rig, "dead-letters replay", 0, "").await;
    assert_eq!(rows(&rig, "made", "id, more").await, "1 2|x");
}

async fn plain_json_is_refused_and_gets_a_table_to_read<H: Home>() {
    const KEYS: &str = "mode = 'upsert', delete = 'none', columns.who = 'value.name'";
    let mut rig = rig::<H>(&format!("create = true, {KEYS}")).await;
    let values = [r#"{"n":1,"id":"a","name":"Oda"}"#, r#"{"n":1.5,"id":"a","tags":[1]}"#];
    rig.kafka.produce(&rig.topic, values.map(|value| Record::to(0).key(r#"{"id":"a"}"#).value(value))).await;
    says(&rig, "run --until-end", 3, "create = true needs a schema, and these records").await;
    rig.schema.execute(answer(&rig, "preview --ddl").await[0]["sql"].as_str().unwrap()).await;
    assert_eq!(columns(&rig, "made").await, "id n tags who");
    rig.sink_lines = section(&format!("unknown_fields = 'add', {KEYS}"));
    says(&rig, "check", 3, "\"add\" needs a schema").await;
    rig.sink_lines = section(KEYS);
    rig.run_until_end().await;
    assert_eq!(rows(&rig, "made WHERE n = 1.5", "id, who").await, "a|Oda");
}

async fn a_misfit_names_the_statement_that_makes_room<H: Home>() {
    let rig = rig::<H>(BOTH).await;
    rig.schema.execute("CREATE TABLE made (a smallint, b varchar(1), c integer)").await;
    let fields = [("a", json!("int64")), ("b", json!("string")), ("c", json!("string"))];
    rig.kafka
        .produce(
            &rig.topic,
            [Record::to(0).value(envelope(&fields, json!({ "a": 70000, "b": "bb", "c": "cc" })))],
        )
        .await;
    for _ in &fields {
        let shown = answer(&rig, "preview").await;
        let message = shown["records"][0]["becomes"]["bad"]["message"].as_str().unwrap();
        assert!(message.contains("To widen the column"), "{message}");
        rig.schema.execute(message.rsplit(": ").next().unwrap()).await;
    }
    rig.run_until_end().await;
    assert_eq!(rows(&rig, "made", "a, b, c").await, "70000|bb|cc");
}
