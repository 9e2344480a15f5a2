//! `test` and `verify` cover a mapping with `delete_when`. The mapping is the manual's one for Maxwell.

use oncesink_test_support::kafka::Record;
use serde_json::json;

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, command_output, on_all};

on_all!(
    #[ignore = "slow"]
    verify_follows_maxwells_deletes_and_notices_damage
);

const PAGE: &str = include_str!("../../../docs/guides/other-change-events.md");
const TABLE: &str = "CREATE TABLE boats (id integer PRIMARY KEY, name varchar(20))";

/// Returns the pipeline's configuration with the first mappings of the page.
fn configuration<P: TestDatabase>(pipeline: &TestPipeline<P>) -> String {
    let mappings = PAGE.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
    pipeline.config() + &mappings.replace("sinks.shop", "sinks.ledger")
}

fn event(kind: &str, id: i64, old_id: Option<i64>) -> String {
    let mut event =
        json!({ "database": "shop", "table": "boats", "type": kind, "data": { "id": id, "name": kind } });
    if let Some(old_id) = old_id {
        event["old"] = json!({ "id": old_id });
    }
    event.to_string()
}

async fn verify_follows_maxwells_deletes_and_notices_damage<P: TestDatabase>() {
    let pipeline = TestPipeline::<P>::create("maxwell", 1).await;
    pipeline.schema.execute(TABLE).await;
    let events = (0..300)
        .map(|id| event("insert", id, None))
        .chain((0..100).map(|id| event("delete", id, None)))
        .chain((100..150).map(|id| event("update", id + 1_000, Some(id))));
    pipeline.kafka.produce(&pipeline.topic, events.map(|event| Record::to(0).value(event))).await;
    let run = async |arguments: &[&str]| {
        command_output(
            pipeline.command(arguments).file("oncesink.toml", &configuration(&pipeline)).run(TIMEOUT).await,
        )
    };

    run(&["run", "--until-end"]).await.assert_success();
    assert_eq!(pipeline.schema.count("boats").await, 200);
    assert_eq!(pipeline.schema.count("boats WHERE id < 150").await, 0);
    assert!(run(&["verify"]).await.assert_success().contains("equal"));

    for damage in ["UPDATE boats SET name = 'x' WHERE id = 1100", "INSERT INTO boats VALUES (7, 'insert')"] {
        pipeline.schema.execute(damage).await;
        run(&["verify"]).await.assert_failure(1, "different");
        run(&["verify", "--repair", "--yes"]).await.assert_success();
    }
    assert_eq!(pipeline.schema.count("boats WHERE id = 7 OR name = 'x'").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn test_prints_the_deletes() {
    let pipeline = TestPipeline::new("maxwell", 1).await;
    let records = [event("delete", 1, None), event("update", 3, Some(2))].join("\n");
    let command = pipeline.command(&["test", "--records", "records.jsonl", "--print"]);
    let command = command.file("oncesink.toml", &configuration(&pipeline)).file("oncesink.sql", TABLE);

    let printed = command_output(command.file("records.jsonl", &records).run(TIMEOUT).await).assert_success();

    let effects = Vec::from_iter(printed.lines().map(|line| line.parse::<serde_json::Value>().unwrap()));
    assert_eq!(effects[0]["delete"], json!({ "id": 1 }), "{printed}");
    assert_eq!(effects[1][0]["delete"], json!({ "id": 2 }), "{printed}");
    assert_eq!(effects[1][1]["upsert"]["id"], 3, "{printed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_warns_about_a_field_that_no_record_has() {
    let pipeline = TestPipeline::new("misspelled", 1).await;
    pipeline.schema.execute(TABLE).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"id":1,"name":"Alma"}"#)]).await;

    for (field, is_misspelled) in [("nmae", true), ("name", false)] {
        let mapping = format!(
            "\n[sinks.ledger.table]\ntable = 'boats'\nkey_from = 'value'\ndelete_when.'value.{field}'.exists = false"
        );
        let check = pipeline.command(&["check"]).file("oncesink.toml", &(pipeline.config() + &mapping));

        let printed = command_output(check.run(TIMEOUT).await).assert_success();
        assert_eq!(printed.contains("delete_when: no sampled record has"), is_misspelled, "{printed}");
    }
}
