//! Getting past many bad records: `resume --dead-letter`, `reset`, and `skip --dry-run`.

use oncesink_test_support::kafka::Record;

use super::*;
use crate::harness::{on_all, row};

on_all!(
    #[ignore = "slow"]
    one_command_saves_a_range_of_bad_records_and_writes_the_good_ones,
);

/// Returns records with these offsets. The timestamp of each is a minute plus its offset in seconds.
fn records(offsets: std::ops::Range<i64>, is_bad: impl Fn(i64) -> bool) -> Vec<Record> {
    let value = |offset| if is_bad(offset) { "not JSON".to_owned() } else { row(0, offset) };
    offsets.map(|offset| Record::to(0).value(value(offset)).timestamp((60 + offset) * 1000)).collect()
}

async fn pipeline<P: TestDatabase>(stem: &str, sink_lines: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(stem, 1).await;
    let topic = format!("{}_old", pipeline.topic);
    // Retention must not delete the records because of their old timestamps.
    pipeline.kafka.create_topic(&topic, 1, &[("retention.ms", "-1")]).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" RENAME TO \"{topic}\"", pipeline.topic)).await;
    (pipeline.topic, pipeline.sink_lines) = (topic, sink_lines.to_owned());
    pipeline
}

async fn wait_for_stop_at<P: TestDatabase>(pipeline: &TestPipeline<P>, state: &str, offset: i64) {
    let row = format!("kafka_offsets WHERE state = '{state}' AND last_offset = {offset}");
    eventually_within(TIMEOUT, || pipeline.schema.count(&row), |rows| *rows == 1).await;
}

/// Returns the number of rows and of dead letters.
async fn counts<P: TestDatabase>(pipeline: &TestPipeline<P>) -> (i64, i64) {
    (pipeline.schema.count(&pipeline.topic).await, pipeline.schema.count("oncesink_dead_letters").await)
}

async fn one_command_saves_a_range_of_bad_records_and_writes_the_good_ones<P: TestDatabase>() {
    let pipeline = pipeline::<P>("range", "bad_records_max = 5\nbatch.rows = 16").await;
    // Of the offsets 3 to 59, only the multiples of ten are good.
    pipeline
        .kafka
        .produce(&pipeline.topic, records(0..62, |offset| (3..60).contains(&offset) && offset % 10 != 0))
        .await;
    let process = pipeline.run();
    wait_for_stop_at(&pipeline, "stopped", 3).await;
    logged(&[&process], &format!("run: oncesink resume ledger {}/0 --dead-letter", pipeline.topic), 1).await;

    let printed = output(&pipeline, "skip @/0 --expect 3 --dry-run").await;
    assert!(
        printed.starts_with("ledger: would skip @/0@3 (") && printed.ends_with("nothing was changed"),
        "{printed}"
    );
    command(&pipeline, "skip @/0 --expect 4 --reason try --dry-run")
        .await
        .assert_failure(1, "is at offset 3, not at 4");
    command(&pipeline, "resume @ --dead-letter --until 9").await.assert_failure(2, "needs one partition");
    command(&pipeline, "resume @/0 --dead-letter --until 3")
        .await
        .assert_failure(1, "has no record before --until");
    command(&pipeline, "resume @/0 --dead-letter --until 63").await.assert_failure(1, "ends at offset 62");
    assert_eq!(pipeline.schema.count("oncesink_events").await, 0);

    let printed = output(&pipeline, "resume @/0 --dead-letter --until 25").await;
    assert_eq!(
        printed,
        "ledger: @/0 resumes at offset 3, and saves its bad records before offset 25 as dead letters"
    );
    wait_for_stop_at(&pipeline, "stopped", 25).await;
    assert_eq!(counts(&pipeline).await, (5, 20));
    output(&pipeline, "resume @ --dead-letter --until 1970-01-01T00:01:35Z").await;
    wait_for_stop_at(&pipeline, "stopped", 35).await;
    end(process).await;

    // The range is stored, so it also applies to a process that starts later. It ends where the topic ended.
    output(&pipeline, "resume --dead-letter").await;
    pipeline.kafka.produce(&pipeline.topic, records(62..63, |_| true)).await;
    command(&pipeline, "run --until-end").await.assert_failure(4, "/0@62 stopped");
    assert_eq!(counts(&pipeline).await, (10, 52));

    // A reset ends the range.
    output(&pipeline, "reset @/0 --to 51 --write-again --reason again").await;
    command(&pipeline, "run --until-end").await.assert_failure(4, "/0@51 stopped");
}

#[tokio::test(flavor = "multi_thread")]
async fn too_many_bad_records_are_passed_by_a_reset_or_as_dead_letters() {
    let pipeline: TestPipeline =
        pipeline("range_flood", "on_bad_record = \"skip\"\nbad_records_max = 5").await;
    pipeline.kafka.produce(&pipeline.topic, records(0..40, |offset| (2..38).contains(&offset))).await;
    let process = pipeline.run();
    wait_for_stop_at(&pipeline, "paused", 2).await;
    let status = output(&pipeline, "status").await;
    assert!(status.contains("@/0 is stopped.") && status.contains("@/0 --dead-letter"), "{status}");
    assert!(!status.contains("paused"), "the log and the metric say stopped: {status}");

    assert_eq!(
        output(&pipeline, "reset @/0 --to 10 --reason garbage").await,
        "ledger: @/0: from offset 2 to 10"
    );
    wait_for_stop_at(&pipeline, "paused", 10).await;
    // The two bad records after the range are skipped, as the policy says.
    output(&pipeline, "resume @/0 --dead-letter --until 36").await;
    pipeline.wait_for_rows(4).await;
    assert_eq!(counts(&pipeline).await, (4, 26));
    end(process).await;
}
