//! `preview` and `check` look at the records that the sink reads next.

use oncesink_test_support::kafka::Record;

use crate::harness::{CommandOutput, TIMEOUT, TestPipeline, command_output};

async fn run(pipeline: &TestPipeline, line: &str) -> CommandOutput {
    let line = line.replace('%', &pipeline.topic);
    command_output(pipeline.command(&Vec::from_iter(line.split(' '))).run(TIMEOUT).await)
}

fn bad() -> Record {
    Record::to(0).value("{\"amount\":\"486,34 EUR\"}")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_record_that_stopped_a_partition_is_shown_and_fails_the_check() {
    let mut pipeline = TestPipeline::new("next", 1).await;
    pipeline.produce(100).await;
    pipeline.run_until_end().await;
    let newest = run(&pipeline, "preview --limit 1").await.assert_success();
    assert!(newest.contains("/0@99 ") && newest.contains("no record is waiting"), "{newest}");

    pipeline.kafka.produce(&pipeline.topic, [bad()]).await;
    pipeline.produce(3).await;
    assert_eq!(run(&pipeline, "run --until-end").await.code, 4);
    let next = run(&pipeline, "preview").await.assert_success();
    assert!(next.starts_with(&format!("{}/0@100 ", pipeline.topic)) && next.contains("486,34 EUR"), "{next}");
    run(&pipeline, "check").await.assert_failure(3, "/0 cannot continue, because its next record is bad");

    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    let checked = run(&pipeline, "check").await.assert_success();
    let offsets = checked.lines().find(|line| line.starts_with("offsets")).expect(&checked);
    assert!(offsets.contains(" WARN ") && offsets.contains("1 partition is stopped"), "{checked}");

    for line in ["preview %/0@7", "preview ledger %/0@7"] {
        let one = run(&pipeline, line).await.assert_success();
        assert!(one.contains("seq = 7") && one.matches("/0@").count() == 1, "{one}");
    }
    assert_eq!(run(&pipeline, "preview %/0@7 --limit 3").await.assert_success().matches("/0@").count(), 3);
    run(&pipeline, "preview %/0@104").await.assert_failure(1, "the committed records end before offset 104");
    run(&pipeline, "preview %/1@0").await.assert_failure(1, "the topic has 1 partition");
    run(&pipeline, "preview other/0@0").await.assert_failure(1, "no sink reads topic \"other\"");
    run(&pipeline, "preview %/0").await.assert_failure(2, "Write TOPIC/PARTITION@OFFSET");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_warns_about_bad_records_at_the_end_of_a_backlog() {
    let mut pipeline = TestPipeline::new("next_end", 1).await;
    pipeline.produce(100).await;
    pipeline.kafka.produce(&pipeline.topic, [bad()]).await;
    let checked = run(&pipeline, "check").await.assert_success();
    assert!(
        checked.contains(" WARN ")
            && checked.contains("1 waiting record, at")
            && checked.contains("/0@100: "),
        "{checked}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_fails_before_the_first_run_if_the_first_record_is_bad() {
    let mut pipeline = TestPipeline::new("next_first", 1).await;
    pipeline.kafka.produce(&pipeline.topic, [bad()]).await;
    pipeline.produce(60).await;

    run(&pipeline, "check").await.assert_failure(3, "/0 cannot continue, because its next record is bad");

    for line in ["start = \"latest\"", "on_bad_record = \"dead-letter\""] {
        pipeline.sink_lines = line.to_owned();
        run(&pipeline, "check").await.assert_success();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn check_fails_if_only_skipped_records_precede_a_bad_one() {
    let mut pipeline = TestPipeline::new("next_skipped", 2).await;
    pipeline.sink_lines = "table = [{ when = { 'value.kind' = 'ddl' }, mode = 'skip' }, {}]".to_owned();
    let skipped = (0..15).map(|_| Record::to(0).value("{\"kind\":\"ddl\"}"));
    pipeline.kafka.produce(&pipeline.topic, Vec::from_iter(skipped.chain([bad()]))).await;
    pipeline.produce(30).await;

    let skip = format!("skip ledger {}/0 --expect 15 --reason", pipeline.topic);
    run(&pipeline, "check").await.assert_failure(3, &skip);
    run(&pipeline, &format!("{skip} stray")).await.assert_failure(1, "If the sink has never run, start it");

    assert_eq!(run(&pipeline, "run --until-end").await.code, 4);
    run(&pipeline, &format!("{skip} stray")).await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.count().await, 60);
}

/// Runs `check`, expects it to pass, and returns its last line about the mapping.
async fn mapping_line(pipeline: &TestPipeline) -> String {
    let checked = run(pipeline, "check").await.assert_success();
    checked.lines().rfind(|line| line.starts_with("mapping")).expect(&checked).to_owned()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_filter_without_a_match_fails_the_check_only_before_the_first_run() {
    let mut pipeline = TestPipeline::new("next_filter", 1).await;
    pipeline.sink_lines = "table = [{ when = { 'value.note' = 'refund' } }, { mode = 'skip' }]".to_owned();
    pipeline.produce(30).await;
    run(&pipeline, "check").await.assert_failure(3, "when: no sampled record matches");

    pipeline.run_until_end().await;
    for waiting in [0, 30] {
        pipeline.produce(waiting).await;
        let line = mapping_line(&pipeline).await;
        assert!(line.contains(" WARN ") && line.contains("when: no sampled record matches"), "{line}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_accepts_the_bad_records_that_resume_turns_into_dead_letters() {
    let mut pipeline = TestPipeline::new("next_range", 1).await;
    pipeline.produce(1).await;
    pipeline.kafka.produce(&pipeline.topic, (0..25).map(|_| bad())).await;
    assert_eq!(run(&pipeline, "run --until-end").await.code, 4);
    run(&pipeline, "check").await.assert_failure(3, "cannot continue");

    run(&pipeline, "resume ledger --dead-letter").await.assert_success();
    assert!(mapping_line(&pipeline).await.contains(" WARN "));
    pipeline.run_until_end().await;
    assert!(mapping_line(&pipeline).await.contains(" WARN "));

    pipeline.kafka.produce(&pipeline.topic, [bad()]).await;
    run(&pipeline, "check").await.assert_failure(3, "cannot continue");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_leaves_out_a_skipped_record_until_a_reset_brings_it_back() {
    let mut pipeline = TestPipeline::new("next_after_skip", 1).await;
    pipeline.kafka.produce(&pipeline.topic, [bad()]).await;
    assert_eq!(run(&pipeline, "run --until-end").await.code, 4);
    run(&pipeline, "skip ledger %/0 --expect 0 --reason stray").await.assert_success();

    for more in [0, 3] {
        pipeline.produce(more).await;
        pipeline.run_until_end().await;
        let line = mapping_line(&pipeline).await;
        assert!(line.contains(" ok "), "{line}");
    }

    pipeline.schema.execute(&format!("DELETE FROM \"{}\"", pipeline.topic)).await;
    run(&pipeline, "reset ledger % --to earliest --reason again").await.assert_success();
    run(&pipeline, "check").await.assert_failure(3, "cannot continue");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_suggests_dead_letters_only_if_they_are_not_set() {
    const ADVICE: &str = "use on_bad_record";
    let mut pipeline = TestPipeline::new("next_letters", 1).await;
    pipeline.produce(3).await;
    pipeline.kafka.produce(&pipeline.topic, [bad()]).await;
    assert!(run(&pipeline, "check").await.assert_success().contains(ADVICE));

    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    let checked = run(&pipeline, "check").await.assert_success();
    assert!(!checked.contains(ADVICE) && checked.contains("saves such records as dead letters"), "{checked}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_names_unfilled_columns_only_if_fields_are_unused() {
    const WARNING: &str = "no sampled record fills";
    let mut pipeline = TestPipeline::new("next_unfilled", 1).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"price":1}"#)]).await;

    // The warning does not depend on records that are waiting.
    pipeline.sink_lines = "table.unknown_fields = 'ignore'".to_owned();
    for _ in 0..2 {
        let checked = run(&pipeline, "check").await.assert_success();
        let line = checked.lines().find(|line| line.contains(WARNING)).expect(&checked);
        assert!(line.contains(" WARN ") && line.contains("amount") && line.contains("\"price\""), "{line}");
        run(&pipeline, "run --until-end").await.assert_success();
    }

    for column in ["amount = 'value.price'", "note = { from = 'value', as = 'json-text' }"] {
        pipeline.sink_lines = format!("table.unknown_fields = 'ignore'\ntable.columns.{column}");
        let checked = run(&pipeline, "check").await.assert_success();
        assert!(!checked.contains(WARNING), "{checked}");
    }
}
