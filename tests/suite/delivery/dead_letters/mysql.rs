//! Tests the contents of dead letters on MySQL, the transaction that commits them, and how they are reported.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;

use super::{
    dead_letter_offsets, dead_letter_pipeline, read_and_outcome_counts, records_with_bad,
    wait_for_balanced_metrics, wait_for_rows_and_dead_letters, written_rows,
};
use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, row};

const SELECT_DEAD_LETTERS: &str = "SELECT concat_ws(' ', consumer_group = topic, partition_id, record_offset,
    CONVERT(record_key USING utf8mb4), CONVERT(record_value USING utf8mb4), lower(hex(record_headers)),
    CAST(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', record_timestamp) / 1000 AS SIGNED), class, reason, COALESCE(sql_state, '-'), target_table,
    COALESCE(target_column, '-'), attempts, status, first_seen = last_seen)
    FROM oncesink_dead_letters ORDER BY topic, partition_id, record_offset";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn invalid_field_is_dead_lettered_and_logged_without_its_value() {
    let mut pipeline = dead_letter_pipeline::<Mysql>("misfit", 2, "writers = 1").await;
    let mut records = pipeline.records(1, 1_000);
    // This counts the invalid record as produced.
    let _ = pipeline.records(1, 1);
    let value = "{\"partition_id\":1,\"seq\":\"TOP-SECRET-4711\",\"note\":\"n\",\"amount\":1}";
    let invalid = Record::to(1).key("k-1").value(value).header("trace", Some(b"t")).header("none", None);
    records.insert(500, invalid.timestamp(1_700_000_000_123));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let process = pipeline.run();
    let http = Http::of(&process).await;
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 1_001).await;

    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 1_000);
    let table = format!("{}.{}", pipeline.schema.database.name(), pipeline.topic);
    // These are the two encoded headers: `trace` has the value `t`, and `none` has no value.
    let headers = "040a7472616365027408".to_owned() + "6e6f6e6501";
    assert_eq!(
        pipeline.schema.texts(SELECT_DEAD_LETTERS).await,
        [format!("1 1 500 k-1 {value} {headers} 1700000000123 value not_a_number - {table} seq 1 new 1")]
    );

    let reason = [("topic", pipeline.topic.as_str()), ("reason", "not_a_number")];
    assert_eq!(scrape.value("oncesink_records_dead_lettered_total", &reason), Some(1.0));
    assert_eq!(scrape.sum("oncesink_records_written_total", &[]), 1_000.0);

    let line = process.wait_for_line(|line| line.text.contains("dead-lettered: "), TIMEOUT).await.text;
    for expected in
        [&format!("{}/1@500 ", pipeline.topic), "WARN", "field \\\"seq\\\"", "not_a_number", &table]
    {
        assert!(line.contains(expected), "{expected}: {line}");
    }
    assert!(!process.text().contains("TOP-SECRET-4711"), "{}", process.text());

    let (code, lines) = pipeline.command(&["status"]).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    let expected = format!("{}: 1 new dead letter, see: oncesink dead-letters list", pipeline.topic);
    assert!(code == 0 && text.contains(&expected), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn invalid_utf_8_is_dead_lettered_unchanged() {
    let mut pipeline = dead_letter_pipeline::<Mysql>("bytes", 1, "").await;
    let mut records = pipeline.records(0, 99);
    let _ = pipeline.records(0, 1);
    records.insert(50, Record::to(0).value(b"{\"n\":\"\xC3\x28\"}".to_vec()));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    pipeline.run_until_end().await;

    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 99);
    let sql = "SELECT concat(class, lower(hex(record_value))) FROM oncesink_dead_letters";
    assert_eq!(pipeline.schema.texts(sql).await, ["decode7b226e223a22c328227d"]);
}

/// Only the server can detect these two bad records. The search for them must not blame any other record.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_rejected_by_a_check_constraint_are_dead_lettered() {
    let mut pipeline = dead_letter_pipeline::<Mysql>("checked", 3, "writers = 1").await;
    let check = "ADD CONSTRAINT no_such CHECK (NOT (partition_id = 1 AND seq IN (137, 138)))";
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" {check}", pipeline.topic)).await;
    pipeline.produce(300).await;

    let process = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &[(1, 137), (1, 138)]).await;

    let reasons = "SELECT DISTINCT concat_ws(' ', class, reason) FROM oncesink_dead_letters";
    assert_eq!(pipeline.schema.texts(reasons).await, ["constraint check"]);
    assert!(!process.text().contains("stopped: "), "{}", process.text());
}

/// The record at offset 10 is too long for its column and exceeds `max_allowed_packet`, so it can become
/// neither a row nor a dead letter. A retry would not help, and the record must not be skipped.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn oversized_dead_letter_stops_partition_until_limit_is_raised() {
    let server = MysqlServer::start_with(&[("max-allowed-packet", "128K")]).await;
    let mut pipeline = TestPipeline::<Mysql>::on_server(&server, "unkept", 2).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"\nwriters = 1".into();
    let mut records = records_with_bad(&mut pipeline, 0, 20, &[3, 15]);
    records.extend(pipeline.records(1, 20));
    let note = "x".repeat(256 << 10);
    records[10] = Record::to(0).value(row(0, 10).replace("\"note\":\"", &format!("\"note\":\"{note}")));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let process = pipeline.run();
    let stopped = process.wait_for_line(|line| line.text.contains("stopped: "), TIMEOUT).await.text;
    let partition = format!("{}/0", pipeline.topic);
    let skip = format!("oncesink skip ledger {partition} --expect 10");
    for expected in [&format!("{partition}@10 stopped"), "cannot be kept", "max_allowed_packet", &skip] {
        assert!(stopped.contains(expected), "{expected}: {stopped}");
    }
    eventually_within(TIMEOUT, || pipeline.stored_offsets(), |stored| stored == &[10, 20]).await;
    assert_eq!(
        (written_rows(&pipeline).await.len(), dead_letter_offsets(&pipeline).await),
        (29, [(0, 3)].into())
    );

    pipeline.schema.database.execute_as_root("SET GLOBAL max_allowed_packet = 1 << 20").await;
    let (code, lines) = pipeline.command(&["resume", "ledger", &partition]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
    wait_for_rows_and_dead_letters(&pipeline, &[(0, 3), (0, 10), (0, 15)]).await;
}

/// Batches fail because their connection is cut, while later batches are already waiting. A trigger copies
/// each row to `latest`, which must end up with the last record of the log.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_stay_in_offset_order_after_a_failed_flush() {
    let mut pipeline = dead_letter_pipeline::<Mysql>("flush", 1, "batch = { rows = 50 }").await;
    let upsert_latest = "INSERT INTO latest VALUES (5, NEW.seq) ON DUPLICATE KEY UPDATE v = VALUES(v);";
    pipeline
        .schema
        .execute(&format!(
            "CREATE TABLE latest (k int PRIMARY KEY, v bigint);
             ALTER TABLE \"{}\" ADD COLUMN arrived bigint NOT NULL AUTO_INCREMENT UNIQUE; {}",
            pipeline.topic,
            Mysql::after_insert("latest", &pipeline.topic, "NEW.seq >= 0", upsert_latest)
        ))
        .await;

    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    for point in [Point::CommitOf(pipeline.topic.clone()), Point::Statement("oncesink_dead_letters".into())] {
        proxy.arm_times(2, point, Action::CutBefore);
    }

    let bad_offsets: Vec<i64> = (0..500).step_by(49).collect();
    let records = records_with_bad(&mut pipeline, 0, 500, &bad_offsets);
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let process = pipeline.run();
    let bad: Vec<(i32, i64)> = bad_offsets.iter().map(|offset| (0, *offset)).collect();
    wait_for_rows_and_dead_letters(&pipeline, &bad).await;

    assert_eq!(proxy.seen().cuts, 4, "all four cuts must have happened: {}", process.text());
    assert_eq!(pipeline.schema.number("SELECT v FROM latest").await, 499);

    let out_of_order = format!(
        "SELECT count(*) FROM (SELECT seq - lag(seq) OVER (ORDER BY arrived) AS step FROM \"{}\") AS s WHERE step <= 0",
        pipeline.topic
    );
    assert_eq!(pipeline.schema.number(&out_of_order).await, 0, "rows must be written in offset order");

    let http = Http::of(&process).await;
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 500).await;
    assert_eq!(read_and_outcome_counts(&scrape, &pipeline.topic), (500.0, 500.0));
}
