//! `migrate` adopts an existing three-column offsets table only when told what its offsets mean.

use super::fixture::CommandPipeline;

async fn with_legacy_table(stem: &str) -> CommandPipeline {
    let fixture = CommandPipeline::new(stem).await;
    fixture
        .schema
        .execute(&format!(
            "CREATE TABLE kafka_offsets (topic text, partition_id int, last_offset bigint, PRIMARY KEY (topic, partition_id));
             INSERT INTO kafka_offsets VALUES ('{0}', 0, 3), ('{0}', 1, 4)",
            fixture.topic
        ))
        .await;
    fixture
}

#[tokio::test]
async fn legacy_offsets_table_is_never_overwritten() {
    let fixture = with_legacy_table("recipe").await;
    for line in ["migrate", "check", "run --until-end"] {
        fixture.run(line).await.assert_failure(3, "oncesink migrate --adopt next|processed --group G");
    }
    fixture
        .run("migrate --adopt next --group nobody")
        .await
        .assert_failure(1, "no sink has group \"nobody\"");
    assert_eq!(fixture.schema.count("kafka_offsets").await, 2);
}

#[tokio::test]
async fn adopting_as_processed_adds_one_to_each_offset() {
    for (meaning, offsets) in [("next", ["3", "4"]), ("processed", ["4", "5"])] {
        let fixture = with_legacy_table(meaning).await;
        let line = format!("migrate --adopt {meaning} --group {}", fixture.group());
        let output = fixture.run(&line).await.assert_success();
        assert!(output.contains("copied 2 rows"), "{output}");
        let stored: Vec<String> =
            fixture.schema.column("SELECT last_offset::text FROM kafka_offsets ORDER BY partition_id").await;
        assert_eq!(stored, offsets, "{meaning}");
        assert_eq!(fixture.schema.count("kafka_offsets_before_oncesink").await, 2);
    }
}
