//! The commands that pass records to a sink also fetch their schemas.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::registry::{Registry, RegistryMode, framed};

use super::{RegistryPipeline, new_schema, records, section};
use crate::harness::Folder;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_and_preview_use_the_registry_and_report_its_failures() {
    let registry = Registry::shared().await;
    let mut fixture = RegistryPipeline::new(registry, 1).await;
    let schema = new_schema(registry).await;
    fixture.send(schema).await;
    fixture
        .assert_command_output(
            "check",
            true,
            &format!("schema {schema} (Avro); 3 records sampled; 2 of 2 fields"),
        )
        .await;
    fixture.assert_command_output("preview", true, "partition_id = 0\n       seq = 2").await;
    fixture.assert_command_output("preview", true, r#"{"partition_id":0,"seq":2}"#).await;

    fixture.front.set_mode(RegistryMode::Unavailable);
    fixture.assert_command_output("check", false, "cannot be fetched").await;
    fixture.assert_command_output("preview", false, "HTTP 503").await;

    fixture.pipeline.kafka_lines = section(&format!("{},{}", fixture.front.url(), registry.url()));
    fixture.assert_command_output("check", true, "WARN  is not available").await;

    for wrong in [registry.url().replace("/apis/ccompat/v7", ""), registry.url().replace("v7", "v0")] {
        fixture.pipeline.kafka_lines = section(&wrong);
        fixture.assert_command_output("check", false, "Check schema_registry.url").await;
    }

    fixture.pipeline.kafka_lines.clear();
    fixture.assert_command_output("check", false, "[schema_registry]").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn wrong_registry_does_not_turn_a_whole_topic_into_dead_letters() {
    let registry = Registry::shared().await;
    let fixture = RegistryPipeline::new(registry, 1).await;
    new_schema(registry).await;
    fixture
        .pipeline
        .kafka
        .produce(&fixture.pipeline.topic, Vec::from_iter(records(1_000_000, 0, 0..20)))
        .await;
    fixture.assert_command_output("run --until-end", false, "would reject the whole topic").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn replay_decodes_dead_letters_and_newer_records_with_their_schemas() {
    let registry = Registry::shared().await;
    let mut fixture = RegistryPipeline::new(registry, 1).await;
    let topic = fixture.pipeline.topic.clone();
    fixture.pipeline.schema.execute(&format!("ALTER TABLE {topic} ADD PRIMARY KEY (seq)")).await;
    fixture.pipeline.sink_lines += "table = { mode = \"upsert\", key_from = \"value\", delete = \"none\" }";

    let registry_section = std::mem::take(&mut fixture.pipeline.kafka_lines);
    fixture.send(new_schema(registry).await).await;
    fixture.pipeline.run_until_end().await;
    assert_eq!(fixture.dead_letters().await, 3);

    fixture.pipeline.kafka_lines = registry_section;
    fixture
        .pipeline
        .kafka
        .produce(&topic, Vec::from_iter(records(new_schema(registry).await, 0, 1..2)))
        .await;
    fixture.pipeline.run_until_end().await;

    fixture.front.set_mode(RegistryMode::Unavailable);
    fixture.assert_command_output("dead-letters replay", false, "HTTP 503").await;

    fixture.front.set_mode(RegistryMode::Healthy);
    fixture.assert_command_output("dead-letters replay", false, "2 replayed, 1 left (superseded)").await;
    fixture.assert_command_output("dead-letters replay --force", true, "1 replayed").await;
    fixture.pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn init_contacts_the_registry_and_test_does_not() {
    let registry = Registry::shared().await;
    let mut fixture = RegistryPipeline::new(registry, 1).await;
    let folder = Folder::new();
    fixture.send(new_schema(registry).await).await;

    let init =
        format!("oncesink init {} --brokers {} --create", fixture.pipeline.topic, fixture.pipeline.brokers);
    folder.assert_output(&format!("! {init}"), 0, "--registry").await;
    folder.assert_output(&format!("{init} --registry {}", registry.url()), 0, "3 records sampled").await;
    folder.assert_output("oncesink preview", 0, "seq = 2").await;

    let record = r#"echo '{"value":"\u0000\u0000\u0000\u0000\u0001"}' > records"#;
    folder
        .assert_output(
            &format!("{record}; oncesink test --records records --whole --print"),
            2,
            "does not contact the schema registry",
        )
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn init_uses_the_schemas_of_key_and_value() {
    let registry = Registry::shared().await;
    let pipeline = RegistryPipeline::new(registry, 1).await.pipeline;
    let folder = Folder::new();
    let note = r#"{"type":"record","name":"Note","fields":[{"name":"note","type":"string"}]}"#;
    let key = framed(registry.register("note-key", "AVRO", "\"long\"", &[]).await, &[0xa0, 0x9c, 0x01]);
    let value = framed(registry.register("note-value", "AVRO", note, &[]).await, b"\x142026-01-01");
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key(key).value(value)]).await;

    let init = format!(
        "oncesink init {} --brokers {} --create --registry {}",
        pipeline.topic,
        pipeline.brokers,
        registry.url()
    );
    folder.assert_output(&format!("{init} && cat oncesink.sql"), 0, "\"note\" TEXT").await;
    let shown = folder.assert_output("oncesink preview", 0, "kafka_key = 10000").await;
    assert!(shown.contains("key 10000\n  {\"note\":\"2026-01-01\"}\n"), "{shown}");
}
