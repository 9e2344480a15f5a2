//! Each record is stored once despite repeated kills, most of which interrupt a transaction.

use std::time::Instant;

use oncesink_test_support::kafka::Record;

use super::harness::TRANSACTION_WAIT;
use crate::harness::{Sqlite, TestPipeline, row};

const KILLS: usize = 6;

#[tokio::test(flavor = "multi_thread")]
async fn rows_and_triggers_apply_once_despite_kills_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::create("kill9", 3).await;
    pipeline
        .schema
        .file
        .execute(&format!(
            "CREATE TABLE audit (seq INTEGER);
             CREATE TRIGGER audited AFTER INSERT ON \"{}\" BEGIN INSERT INTO audit VALUES (NEW.seq); END",
            pipeline.topic
        ))
        .await;
    // A static member gets its partitions back immediately, which leaves time for many kills.
    pipeline.kafka_lines = "group.instance.id = \"one\"".to_owned();
    pipeline.sink_lines = "batch = { rows = 100 }".to_owned();
    let mut inside = 0;
    for _ in 0..KILLS {
        pipeline.produce(2_000).await;
        let before = pipeline.count().await;
        let process = pipeline.run();
        pipeline.wait_for_rows(before + 1).await;
        let began = Instant::now();
        while began.elapsed() < TRANSACTION_WAIT {
            if pipeline.is_locked().await {
                inside += 1;
                break;
            }
        }
        process.kill9();
    }
    assert!(inside >= KILLS / 2, "only {inside} kills were inside a transaction");
    pipeline.cli("run --until-end").await.assert_success();
    pipeline.assert_exactly_once().await;
    assert_eq!(
        pipeline.schema.file.count("audit").await,
        pipeline.count().await,
        "one line of the audit for each record"
    );
}

/// Each bad record must have one dead letter, and each valid record one row.
#[tokio::test(flavor = "multi_thread")]
async fn bad_records_are_kept_once_under_kills_on_sqlite() {
    const RECORDS: i64 = 600;
    let mut pipeline = TestPipeline::<Sqlite>::create("kill9bad", 1).await;
    pipeline.kafka_lines = "group.instance.id = \"one\"".to_owned();
    pipeline.sink_lines = "batch = { rows = 50 }\non_bad_record = \"dead-letter\"".to_owned();

    let is_bad = |seq: i64| seq % 37 == 5;
    let records = (0..RECORDS).map(|seq| {
        let good = row(0, seq);
        Record::to(0).value(if is_bad(seq) {
            good.replace("\"seq\":", "\"seq\":\"x\",\"seq2\":")
        } else {
            good
        })
    });
    pipeline.kafka.produce(&pipeline.topic, records).await;

    for _ in 0..2 {
        let before = pipeline.count().await;
        let process = pipeline.run();
        pipeline.wait_for_rows((before + 1).min(RECORDS / 2)).await;
        process.kill9();
    }
    pipeline.cli("run --until-end").await.assert_success();

    let bad = (0..RECORDS).filter(|seq| is_bad(*seq)).count() as i64;
    let good: i64 =
        pipeline.schema.file.value(&format!("SELECT count(DISTINCT seq) FROM \"{}\"", pipeline.topic)).await;
    assert_eq!((pipeline.count().await, good), (RECORDS - bad, RECORDS - bad));

    let kept: Vec<String> = pipeline
        .schema
        .file
        .column("SELECT reason || ' ' || record_offset FROM oncesink_dead_letters ORDER BY record_offset")
        .await;
    let expected: Vec<_> =
        (0..RECORDS).filter(|seq| is_bad(*seq)).map(|seq| format!("unknown_field {seq}")).collect();
    assert_eq!(kept, expected);
    assert_eq!(pipeline.offset_and_state(0).await, format!("{RECORDS} ended"));
}
