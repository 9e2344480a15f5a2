//! `preview` and `check` show how records are mapped, without writing anything or joining the group.

use std::path::PathBuf;

use oncesink::sqlx::sqlite::SqliteConnectOptions;
use oncesink::sqlx::{AssertSqlSafe, ConnectOptions, Executor};
use oncesink_test_support::kafka::Record;

use super::fixture::{CommandPipeline, PARTITIONS, RECORDS, run};

#[tokio::test]
async fn rows_are_shown_on_postgres_and_nothing_is_written() {
    let fixture = CommandPipeline::new("preview").await;
    let (topic, table) = (&fixture.topic, format!("{}.{}", fixture.schema.name(), fixture.topic));
    let shown = fixture.run("preview --limit 3").await.assert_success();
    let record = |place: &str, n: i64| {
        format!("{topic}/{place}  key none\n  {{\"n\":{n}}}\n  -> {table}\n       n = {n}")
    };
    assert_eq!(shown, [record("0@0", 0), record("0@1", 1), record("1@0", 0)].join("\n"));

    let all: serde_json::Value =
        serde_json::from_str(&fixture.run("preview o --limit 1000 --json").await.assert_success()).unwrap();
    let records = all["records"].as_array().unwrap();
    assert_eq!(records.len() as i64, RECORDS * i64::from(PARTITIONS));
    assert_eq!(records[7]["becomes"]["row"]["n"], 2);
    assert_eq!((&records[7]["offset"], &records[7]["timestamp"]), (&2.into(), &1_002_000.into()));

    assert_eq!(fixture.schema.count(&fixture.topic).await, 0);
    let made: bool = fixture.schema.value("SELECT to_regclass('kafka_offsets') IS NOT NULL").await;
    assert!(!made, "preview must not create the internal tables");
    assert!(!fixture.kafka.has_group(&fixture.group()).await, "a group was joined");
    fixture.run("preview x").await.assert_failure(1, "there is no sink \"x\"");
}

#[tokio::test]
async fn each_record_shows_its_row_its_delete_or_why_it_is_bad() {
    let fixture = CommandPipeline::new("becomes").await;
    fixture.schema.execute(&format!("ALTER TABLE {} ADD PRIMARY KEY (n)", fixture.topic)).await;
    let secret = "hunter2";
    let records = [
        Record::to(1).key("7").value("{}").header("h", Some(b"x")),
        Record::to(1).key("8"),
        Record::to(1).key("9").value(format!(r#"{{"n":9,"x":"{secret}"}}"#)),
        Record::to(1).key("10").value(b"\xff".to_vec()),
    ];
    fixture.kafka.produce(&fixture.topic, records).await;

    let file = fixture.file().replace(
        "[sinks.o]\n",
        "[sinks.o]\ntable = { mode = \"upsert\", key = [\"n\"], delete = \"tombstone\" }\n",
    );
    let ended = run(&file, "preview --limit 100").await;
    assert!(!ended.err.contains(secret), "a value reached the log: {}", ended.err);
    let shown = ended.assert_success();

    let table = format!("{}.{}", fixture.schema.name(), fixture.topic);
    for expected in [
        format!("{}/0@0  key none\n  {{\"n\":0}}\n  -> bad record (no_key): key column", fixture.topic),
        format!("/1@5  key 7  header h x\n  {{}}\n  -> {table}\n       n = 7\n"),
        format!("/1@6  key 8\n  no value\n  -> {table}: deletes the rows with\n       n = 8\n"),
        format!(
            "/1@7  key 9\n  {{\"n\":9,\"x\":\"{secret}\"}}\n  -> bad record (unknown_field): field \"x\""
        ),
        "/1@8  key 10\n  \\xff\n  -> bad record (invalid_utf8)".to_owned(),
    ] {
        assert!(shown.contains(&expected), "{expected}\nin\n{shown}");
    }

    let skipping = run(&file.replace("tombstone", "none"), "preview --limit 100").await.assert_success();
    assert!(skipping.contains("  no value\n  -> skipped"), "{skipping}");
}

#[tokio::test]
async fn sum_is_shown_as_an_addition_only_in_the_mapping_that_adds() {
    let fixture = CommandPipeline::new("sums").await;
    fixture
        .schema
        .execute(&format!("ALTER TABLE {} ADD PRIMARY KEY (n), ADD total integer", fixture.topic))
        .await;
    let section = |add| {
        format!(
            "{{ mode = 'upsert', delete = 'none', key_from = 'value', columns.total = {{ constant = 2, add = {add} }} }}"
        )
    };
    let file =
        |table: String| fixture.file().replace("[sinks.o]\n", &format!("[sinks.o]\ntable = {table}\n"));

    let shown = run(&file(format!("[{}, {}]", section(false), section(true))), "preview --limit 1")
        .await
        .assert_success();
    assert!(
        shown.contains("n = 0\n       total = 2\n") && shown.ends_with("n = 0\n       total += 2"),
        "{shown}"
    );

    let shown = run(&file(section(true)), "preview --limit 1 --json").await.assert_success();
    assert!(shown.contains(r#""becomes":{"row":{"n":0,"total":2}},"adds":["total"]"#), "{shown}");
}

#[tokio::test]
async fn rows_are_shown_on_sqlite() {
    let fixture = CommandPipeline::new("previewfile").await;
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("{}.db", fixture.topic));
    let mut file =
        SqliteConnectOptions::new().filename(&path).create_if_missing(true).connect().await.unwrap();
    file.execute(AssertSqlSafe(format!("CREATE TABLE {} (n integer)", fixture.topic))).await.unwrap();

    let target = format!("kind = \"sqlite\", url = \"sqlite://{}\"", path.display());
    let config = fixture.file();
    let (before, _) = config.split_once("kind = ").unwrap();
    let shown = run(&format!("{before}{target} }}\n"), "preview --limit 1").await.assert_success();
    assert!(shown.ends_with(&format!("  -> {}\n       n = 0", fixture.topic)), "{shown}");
    let _ = std::fs::remove_file(path);
}

#[tokio::test]
#[ignore = "slow"]
async fn check_reports_how_records_fit_their_table() {
    let fixture = CommandPipeline::migrated("mapping").await;
    let (topic, schema) = (&fixture.topic, fixture.schema.name());
    let report = fixture.run("check").await.assert_success();
    let line = report.lines().find(|line| line.starts_with("mapping")).expect("a line on the mapping");
    let words: Vec<&str> = line.split_whitespace().collect();
    assert_eq!(words[1..5].join(" "), format!("{topic} -> {schema}.{topic} ok"));
    assert!(
        line.ends_with("10 records sampled; 1 of 1 fields have a column; mode insert, no key needed"),
        "{line}"
    );
    assert!(!fixture.kafka.has_group(&fixture.group()).await, "a group was joined");

    // A stray record causes a warning. If all are bad, the table is probably the wrong one, and `check` fails.
    fixture.kafka.produce(topic, [Record::to(0).value("{\"n\":\"x\"}")]).await;
    let report = fixture.run("check").await.assert_success();
    assert!(report.contains("WARN  11 records sampled, 1 of them bad"), "{report}");

    fixture.schema.execute(&format!("ALTER TABLE {topic} RENAME n TO k")).await;
    let bad = fixture.run("check").await;
    let line =
        bad.out.lines().find(|line| line.starts_with("mapping")).expect("a line on the mapping").to_owned();
    assert!(line.contains(" FIX "), "{line}");
    bad.assert_failure(3, &format!("11 waiting records, such as {topic}/0@0: field \"n\" has no column"));
}

#[tokio::test]
async fn a_change_event_is_shown_without_its_schema() {
    let fixture = CommandPipeline::new("envelope").await;
    let (key, event) = (r#"{"n":7}"#, r#"{"op":"c","before":null,"after":{"n":7}}"#);
    let envelope = |payload| {
        format!(r#"{{"schema":{{"type":"struct","name":"Outer","fields":[]}},"payload":{payload}}}"#)
    };
    fixture.kafka.produce(&fixture.topic, [Record::to(1).key(envelope(key)).value(envelope(event))]).await;
    let shown = fixture.run("preview --limit 100").await.assert_success();
    assert!(shown.contains(&format!("/1@5  key {key}\n  {event}\n")) && !shown.contains("Outer"), "{shown}");

    let json = fixture.run("preview --limit 100 --json").await.assert_success();
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    let (plain, last) = (&json["records"][0], &json["records"][10]);
    assert_eq!([&last["value"], &last["decoded_value"]], [envelope(event).as_str(), event]);
    assert!(plain.get("decoded_value").is_none(), "{plain}");
}

#[tokio::test]
async fn decimals_and_dates_are_shown_as_their_schema_defines_them() {
    let fixture = CommandPipeline::new("logical").await;
    let value = r#"{"schema":{"type":"struct","fields":[
        {"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},
        {"field":"day","type":"int32","name":"org.apache.kafka.connect.data.Date"}]},
        "payload":{"price":"EJo=","day":20787}}"#;
    fixture.kafka.produce(&fixture.topic, [Record::to(1).value(value)]).await;
    let shown = fixture.run("preview --limit 100").await.assert_success();
    assert!(shown.contains(r#"{"price":42.50,"day":"2026-11-30"}"#), "{shown}");
}
