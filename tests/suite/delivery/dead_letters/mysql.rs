//! The contents of dead letters on MySQL, the transaction that commits them, and how they are reported.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;

use super::{books, dead, each_once_with, pipeline, read, rows, with_spoilt};
use crate::harness::{Mysql, PATIENCE, TestDatabase, TestDatabaseServer, TestPipeline, row};

const LETTER: &str = "SELECT concat_ws(' ', consumer_group = topic, partition_id, record_offset,
    CONVERT(record_key USING utf8mb4), CONVERT(record_value USING utf8mb4), lower(hex(record_headers)),
    CAST(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', record_timestamp) / 1000 AS SIGNED), class, reason, COALESCE(sql_state, '-'), target_table,
    COALESCE(target_column, '-'), attempts, status, first_seen = last_seen)
    FROM oncesink_dead_letters ORDER BY topic, partition_id, record_offset";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn c065_a_field_that_does_not_fit_is_kept_with_its_reason_and_told_without_its_value() {
    let mut pipeline = pipeline::<Mysql>("misfit", 2, "writers = 1").await;
    let mut records = pipeline.records(1, 1_000);
    let _ = pipeline.records(1, 1);
    let value = "{\"partition_id\":1,\"seq\":\"TOP-SECRET-4711\",\"note\":\"n\",\"amount\":1}";
    let misfit = Record::to(1).key("k-1").value(value).header("trace", Some(b"t")).header("none", None);
    records.insert(500, misfit.timestamp(1_700_000_000_123));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    let scrape = read(&http, &pipeline, 1_001).await;

    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 1_000);
    let place = format!("{}.{}", pipeline.schema.database.name(), pipeline.topic);
    // Two headers: trace with t, none without a value.
    let headers = "040a7472616365027408".to_owned() + "6e6f6e6501";
    assert_eq!(
        pipeline.schema.texts(LETTER).await,
        [format!("1 1 500 k-1 {value} {headers} 1700000000123 value not_a_number - {place} seq 1 new 1")]
    );
    let reason = [("topic", pipeline.topic.as_str()), ("reason", "not_a_number")];
    assert_eq!(scrape.value("oncesink_records_dead_lettered_total", &reason), Some(1.0));
    assert_eq!(scrape.sum("oncesink_records_written_total", &[]), 1_000.0);
    let line = process.wait_for_line(|line| line.text.contains("dead-lettered: "), PATIENCE).await.text;
    for told in [&format!("{}/1@500 ", pipeline.topic), "WARN", "field \\\"seq\\\"", "not_a_number", &place] {
        assert!(line.contains(told), "{told}: {line}");
    }
    assert!(!process.text().contains("TOP-SECRET-4711"), "{}", process.text());
    let (code, lines) = pipeline.command(&["status"]).run(PATIENCE).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    let told = format!("{}: 1 new dead letter, see: oncesink dead-letters list", pipeline.topic);
    assert!(code == 0 && text.contains(&told), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn c077_bytes_that_are_no_utf_8_are_kept_as_they_are() {
    let mut pipeline = pipeline::<Mysql>("bytes", 1, "").await;
    let mut records = pipeline.records(0, 99);
    let _ = pipeline.records(0, 1);
    records.insert(50, Record::to(0).value(b"{\"n\":\"\xC3\x28\"}".to_vec()));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 99);
    let kept = "SELECT concat(class, lower(hex(record_value))) FROM oncesink_dead_letters";
    assert_eq!(pipeline.schema.texts(kept).await, ["decode7b226e223a22c328227d"]);
}

/// Found by the server alone: the search for it blames this record and no other.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_record_that_a_check_refuses_is_found_and_kept() {
    let mut pipeline = pipeline::<Mysql>("checked", 3, "writers = 1").await;
    let check = "ADD CONSTRAINT no_such CHECK (NOT (partition_id = 1 AND seq IN (137, 138)))";
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" {check}", pipeline.topic)).await;
    pipeline.produce(300).await;
    let process = pipeline.run();
    each_once_with(&pipeline, &[(1, 137), (1, 138)]).await;
    let told = "SELECT DISTINCT concat_ws(' ', class, reason) FROM oncesink_dead_letters";
    assert_eq!(pipeline.schema.texts(told).await, ["constraint check"]);
    assert!(!process.text().contains("stopped: "), "{}", process.text());
}

/// Longer than its column, and than any packet: no row, and no dead letter either. Waiting would not make it smaller, and it is not passed over.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_record_too_large_to_be_kept_stops_its_partition_until_the_limit_is_raised() {
    let server = MysqlServer::start_with(&[("max-allowed-packet", "128K")]).await;
    let mut pipeline = TestPipeline::<Mysql>::on_server(&server, "unkept", 2).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"\nwriters = 1".into();
    let mut records = with_spoilt(&mut pipeline, 0, 20, &[3, 15]);
    records.extend(pipeline.records(1, 20));
    let note = "x".repeat(256 << 10);
    records[10] = Record::to(0).value(row(0, 10).replace("\"note\":\"", &format!("\"note\":\"{note}")));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let process = pipeline.run();
    let stopped = process.wait_for_line(|line| line.text.contains("stopped: "), PATIENCE).await.text;
    let place = format!("{}/0", pipeline.topic);
    let skip = format!("oncesink skip ledger {place} --expect 10");
    for told in [&format!("{place}@10 stopped"), "cannot be kept", "max_allowed_packet", &skip] {
        assert!(stopped.contains(told), "{told}: {stopped}");
    }
    eventually_within(PATIENCE, || pipeline.stored_all(), |stored| stored == &[10, 20]).await;
    assert_eq!((rows(&pipeline).await.len(), dead(&pipeline).await), (29, [(0, 3)].into()));

    pipeline.schema.database.execute_as_root("SET GLOBAL max_allowed_packet = 1 << 20").await;
    let (code, lines) = pipeline.command(&["resume", "ledger", &place]).run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:?}");
    each_once_with(&pipeline, &[(0, 3), (0, 10), (0, 15)]).await;
}

/// A first batch fails by the loss of its connection while the second one waits: last in the log is last in the table.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn c089_after_a_failed_flush_the_order_holds() {
    let mut pipeline = pipeline::<Mysql>("flush", 1, "batch = { rows = 50 }").await;
    let latest = "INSERT INTO latest VALUES (5, NEW.seq) ON DUPLICATE KEY UPDATE v = VALUES(v);";
    pipeline
        .schema
        .execute(&format!(
            "CREATE TABLE latest (k int PRIMARY KEY, v bigint);
             ALTER TABLE \"{}\" ADD COLUMN arrived bigint NOT NULL AUTO_INCREMENT UNIQUE; {}",
            pipeline.topic,
            Mysql::after_insert("latest", &pipeline.topic, "NEW.seq >= 0", latest)
        ))
        .await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    for point in [Point::CommitOf(pipeline.topic.clone()), Point::Statement("oncesink_dead_letters".into())] {
        proxy.arm_times(2, point, Action::CutBefore);
    }
    let places: Vec<i64> = (0..500).step_by(49).collect();
    let records = with_spoilt(&mut pipeline, 0, 500, &places);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let process = pipeline.run();
    let bad: Vec<(i32, i64)> = places.iter().map(|place| (0, *place)).collect();
    each_once_with(&pipeline, &bad).await;
    assert_eq!(proxy.seen().cuts, 4, "the flushes failed: {}", process.text());
    assert_eq!(pipeline.schema.number("SELECT v FROM latest").await, 499);
    let order = format!(
        "SELECT count(*) FROM (SELECT seq - lag(seq) OVER (ORDER BY arrived) AS step FROM \"{}\") AS s WHERE step <= 0",
        pipeline.topic
    );
    assert_eq!(pipeline.schema.number(&order).await, 0, "rows were written in the order of their offsets");
    let http = Http::of(&process).await;
    let scrape = read(&http, &pipeline, 500).await;
    assert_eq!(books(&scrape, &pipeline.topic), (500.0, 500.0));
}
