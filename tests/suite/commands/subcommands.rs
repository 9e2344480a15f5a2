//! Tests what `migrate`, `check`, `status`, `skip`, `resume` and `reset` change, and what they refuse.

use super::fixture::{CommandPipeline, PARTITIONS, RECORDS};

#[tokio::test]
async fn check_reports_the_missing_offsets_table_and_migrate_creates_it() {
    let fixture = CommandPipeline::new("check").await;
    let schema = fixture.schema.name().to_owned();
    fixture.run("check").await.assert_failure(3, "no such table. Run: oncesink migrate");
    let printed = fixture.run("migrate --print").await.assert_success();
    assert!(printed.contains("CREATE TABLE") && printed.contains("COMMIT;"), "{printed}");
    fixture.run("check").await.assert_failure(3, "no such table");

    let made = fixture.run("migrate").await.assert_success();
    assert!(made.starts_with(&format!("created {schema}.kafka_offsets. ")), "{made}");
    assert!(made.ends_with("See docs/operations/backups.md") && made.lines().count() == 1, "{made}");
    assert!(fixture.run("migrate").await.assert_success().ends_with(": nothing to do"));

    let report = fixture.run("check").await.assert_success();
    let records = RECORDS * i64::from(PARTITIONS);
    assert!(
        report
            .contains(&format!("topic {}: {PARTITIONS} partitions, up to {records} records", fixture.topic)),
        "{report}"
    );
    assert!(report.contains("o: exactly once into "), "{report}");
    assert!(!report.contains("FIX"), "{report}");

    let status = fixture.run("status").await.assert_success();
    assert_eq!(status.matches("  no process  ").count(), PARTITIONS as usize, "{status}");
}

#[tokio::test]
async fn check_names_a_missing_target_table() {
    let fixture = CommandPipeline::migrated("target").await;
    fixture.schema.execute(&format!("DROP TABLE {}", fixture.topic)).await;
    fixture.run("check").await.assert_failure(3, &fixture.topic.clone());
    fixture.run("run --until-end").await.assert_failure(3, &fixture.topic.clone());
}

#[tokio::test]
async fn status_shows_offsets_and_lag() {
    let fixture = CommandPipeline::migrated("status").await;
    fixture.stopped_at(1, 3).await;

    let text = fixture.run("status").await.assert_success();
    let row: Vec<&str> = text.lines().nth(1).unwrap().split_whitespace().collect();
    let place = format!("{}/1", fixture.topic);
    let (before, after) = row.split_at(5);
    assert_eq!(before, ["o", place.as_str(), "3", "2", "stopped"]);
    let [age, "s", "ago", "-", "a", "bad", "record"] = after else { panic!("{row:?}") };
    assert!(age.parse::<u32>().unwrap() < 120, "{age}");

    let remedy = format!("oncesink skip o {place} --expect 3 --reason");
    assert!(text.contains(&remedy), "{remedy} in {text}");

    let json = fixture.run("status --json").await.assert_success();
    for part in ["\"stored_offset\":3", "\"lag_records\":2", "\"state\":\"stopped\"", "\"owner_epoch\":4"] {
        assert!(json.contains(part), "{part} in {json}");
    }
}

#[tokio::test]
async fn skip_requires_the_current_offset() {
    let fixture = CommandPipeline::migrated("skip").await;
    fixture.stopped_at(0, 3).await;

    fixture.run("skip @/0 --expect 2 --reason no").await.assert_failure(1, "is at offset 3, not at 2");
    fixture.run("skip @/1 --expect 2 --reason no").await.assert_failure(1, "has no stored offset");
    fixture
        .run("skip x @/0 --expect 3 --reason no")
        .await
        .assert_failure(1, "there is no sink \"x\". The configured sinks are: o");
    fixture.run("skip @ --expect 3 --reason no").await.assert_failure(2, "specify one partition");
    assert_eq!(fixture.row(0).await, "3 4 stopped");
    assert!(fixture.events().await.is_empty());

    let output = fixture.run("skip o @/0 --expect 3 --reason known").await.assert_success();
    assert!(output.starts_with(&format!("o: skipped {}/0@3", fixture.topic)), "{output}");
    assert_eq!(fixture.row(0).await, "4 5 waiting");
    assert_eq!(fixture.events().await, ["skipped 0 3 4 known"]);
    fixture.run("skip @/0 --expect 3 --reason again").await.assert_failure(1, "is at offset 4, not at 3");
}

#[tokio::test]
async fn resume_applies_only_to_stopped_partitions() {
    let fixture = CommandPipeline::migrated("resume").await;
    fixture.stopped_at(0, 3).await;
    fixture.stopped_at(1, 2).await;

    fixture.run("resume @/0").await.assert_success();
    assert_eq!(fixture.row(0).await, "3 5 waiting");
    fixture.run("resume @/0").await.assert_failure(1, "neither stopped nor paused");

    fixture.run("resume @ --reason fixed").await.assert_success();
    assert_eq!(fixture.row(1).await, "2 5 waiting");
    assert_eq!(fixture.row(0).await, "3 5 waiting");
    fixture.run("resume @").await.assert_failure(1, "is stopped");
    assert_eq!(fixture.events().await, ["resumed 0 3 3 resumed", "resumed 1 2 2 fixed"]);
}

#[tokio::test]
async fn reset_moves_offsets_and_records_the_current_identity() {
    let fixture = CommandPipeline::migrated("reset").await;
    fixture.stopped_at(0, 3).await;
    fixture.stopped_at(1, 2).await;

    for (line, code, expected) in [
        ("reset @/0 --to 1 --expect 2 --reason x", 1, "is at offset 3, not at 2"),
        ("reset @/0 --to 6 --reason x", 1, "offset 6 is out of range; the valid offsets are 0 to 5"),
        ("reset @/2 --to 1 --reason x", 1, "the topic has 2 partitions"),
        ("reset nowhere/0 --to 1 --reason x", 1, "does not read topic \"nowhere\""),
        ("reset @ --expect 3 --reason x", 2, "--expect needs one partition"),
    ] {
        fixture.run(line).await.assert_failure(code, expected);
    }
    assert_eq!((fixture.row(0).await, fixture.row(1).await), ("3 4 stopped".into(), "2 4 stopped".into()));

    fixture.run("reset @/0 --to 1 --expect 3 --reason back").await.assert_success();
    assert_eq!((fixture.row(0).await, fixture.row(1).await), ("1 5 waiting".into(), "2 4 stopped".into()));
    fixture.run("reset @ --to latest --reason on").await.assert_success();
    assert_eq!((fixture.row(0).await, fixture.row(1).await), ("5 6 waiting".into(), "5 5 waiting".into()));
    fixture.run("reset @ --to 1970-01-01T00:16:42Z --reason time").await.assert_success();
    assert_eq!((fixture.row(0).await, fixture.row(1).await), ("2 7 waiting".into(), "2 6 waiting".into()));
    fixture.run("reset o @ --reason policy").await.assert_success();
    assert_eq!(fixture.row(0).await, "0 8 waiting");

    let identity: String = fixture
        .schema
        .value("SELECT DISTINCT cluster_id || '|' || topic_id || '|' || sink FROM kafka_offsets")
        .await;
    let expected = format!(
        "{}|{}|o: {}.{}",
        fixture.kafka.cluster_id().await,
        fixture.kafka.topic_id(&fixture.topic).await,
        fixture.schema.name(),
        fixture.topic
    );
    assert_eq!(identity, expected);
    assert_eq!(fixture.events().await.len(), 1 + 3 * 2);
}
