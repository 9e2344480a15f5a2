//! What a pause covers: transactions in progress, restarts, partitions without a stored offset, resets and
//! replays.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::json;

use super::*;
use crate::harness::{OpenTransaction, TestDatabaseServer, on_all, on_both, row};

on_all!(
    #[slow_on(postgres, mysql)]
    a_pause_covers_partitions_that_get_their_offset_later,
    #[slow_on(mysql)]
    a_pause_written_by_hand_stops_a_running_process,
    #[ignore = "slow"]
    a_pause_does_not_hide_a_stop,
);

mod servers {
    use super::{
        a_pause_waits_for_a_transaction_that_stores_first_offsets, a_pause_waits_for_the_commit_in_progress,
    };

    super::on_both!(
        a_pause_waits_for_the_commit_in_progress,
        a_pause_waits_for_a_transaction_that_stores_first_offsets
    );
}

async fn a_pause_waits_for_the_commit_in_progress<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("pause_commit", 1).await;
    pipeline.schema.execute(&P::after_insert("slow", &pipeline.topic, "NEW.seq = 0", &P::wait(2))).await;
    pipeline.produce(1).await;
    let process = pipeline.run();
    eventually_within(TIMEOUT, || pipeline.schema.waiting(&pipeline.topic), |sessions| *sessions > 0).await;
    assert!(
        output(&pipeline, "pause @/0 --reason migration")
            .await
            .starts_with("ledger: @/0 is paused at offset 1")
    );
    assert_eq!(
        pipeline.schema.count(&pipeline.topic).await,
        1,
        "the transaction ended before the command did"
    );
    end(process).await;
}

/// The other transaction read the events before the pause was among them, so its row is not paused.
async fn a_pause_waits_for_a_transaction_that_stores_first_offsets<P: TestDatabaseServer>() {
    let pipeline = TestPipeline::<P>::create("pause_first", 1).await;
    let (topic, mut other) = (&pipeline.topic, pipeline.schema.foreign().await);
    let register = format!(
        "BEGIN; INSERT INTO oncesink_topics (consumer_group, topic, partition_count, start_policy)
         VALUES ('{topic}', '{topic}', 1, 'earliest')"
    );
    P::run(&mut other, &register).await;
    let finish = async {
        eventually_within(TIMEOUT, || pipeline.schema.count("oncesink_events"), |events| *events == 1).await;
        let waits = |open: &Vec<OpenTransaction>| open.iter().any(|open| open.state == "waiting");
        eventually_within(TIMEOUT, || pipeline.schema.transactions(topic), waits).await;
        let insert = format!(
            "INSERT INTO kafka_offsets (consumer_group, topic, partition_id, last_offset)
             VALUES ('{topic}', '{topic}', 0, 0); COMMIT"
        );
        P::run(&mut other, &insert).await;
    };
    tokio::join!(output(&pipeline, "pause --reason race"), finish);
    assert_eq!(pipeline.schema.count("kafka_offsets WHERE state = 'paused'").await, 1);
}

async fn a_pause_covers_partitions_that_get_their_offset_later<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("pause_later", 2).await;
    pipeline.produce(5).await;
    command(&pipeline, "pause @/2 --reason typo").await.assert_failure(1, "the topic has 2 partitions");
    command(&pipeline, "pause other --reason typo").await.assert_failure(1, "does not read topic \"other\"");
    let printed = output(&pipeline, "pause @ --reason migration").await;
    assert_eq!(
        printed,
        "ledger: topic @ is paused before its first run\nTo continue, run: oncesink resume @"
    );
    assert_eq!(members(&pipeline, "status", "effective_state").await, json!(["paused", "paused"]));
    let status = output(&pipeline, "status").await;
    assert!(status.contains("ledger: topic @ is paused.\n"), "{status}");
    command(&pipeline, "run --until-end").await.assert_failure(4, "paused: requested by");
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);

    // One partition is resumed. The pause still holds for the other, and for one that is added.
    output(&pipeline, "resume @/0").await;
    pipeline.kafka.grow(&pipeline.topic, 3).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(2).value(row(2, 0))]).await;
    command(&pipeline, "run --until-end").await.assert_failure(4, "/2@0 paused");
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 5);
    let status = output(&pipeline, "status").await;
    assert!(
        status.contains(
            "ledger: topic @ is paused, except for 1 partition.\n  To continue, run: oncesink resume @\n"
        ),
        "{status}"
    );

    let printed = output(&pipeline, "reset @/1 --to 2 --reason later").await;
    assert!(
        printed.contains("@/1 is still paused (requested by ") && printed.ends_with("resume @/1"),
        "{printed}"
    );
    output(&pipeline, "resume @ --reason done").await;
    command(&pipeline, "resume @").await.assert_failure(1, "is stopped or paused");
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 5 + 3 + 1);

    let events = output(&pipeline, "events @/1").await;
    let cells = |line: &str| {
        let cells = Vec::from_iter(line.split("  ").map(str::trim).filter(|cell| !cell.is_empty()));
        [2, 3, 4, 6].map(|column| cells[column]).join(" | ")
    };
    let expected = [
        "PLACE | EVENT | OFFSET | REASON",
        "@ | paused | - | migration",
        "@/1 | reset | 0 -> 2 | later",
        "@ | resumed | - | done",
        "@/1 | resumed | 2 | done",
    ];
    assert_eq!(Vec::from_iter(events.lines().map(cells)), expected);
    assert_eq!(members(&pipeline, "events --kind resumed --limit 2", "partition").await, json!([1, 2]));
}

async fn a_pause_does_not_hide_a_stop<P: TestDatabase>() {
    let pipeline = TestPipeline::<P>::create("pause_stopped", 2).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(1).value("no JSON")]).await;
    command(&pipeline, "run --until-end").await.assert_failure(4, "stopped");

    for reason in ["first", "second"] {
        output(&pipeline, &format!("pause @ --reason {reason}")).await;
        assert_eq!(members(&pipeline, "status", "effective_state").await, json!(["paused", "paused"]));
        let status = output(&pipeline, "status").await;
        assert!(status.contains(&format!("{reason}; it had already stopped at offset 0: ")), "{status}");
        assert!(!status.contains("resume @/1"), "one command ends the whole pause: {status}");
    }

    let refusal = command(&pipeline, "skip @/1 --expect 0 --reason junk").await;
    assert!(!refusal.err.contains("has not stopped"), "{}", refusal.err);
    refusal.assert_failure(1, "resume the partition, let the sink stop at that record again");

    output(&pipeline, "reset @/1 --to 1 --reason skipping").await;
    let status = output(&pipeline, "status").await;
    assert!(status.contains("second") && !status.contains("stopped"), "{status}");
    output(&pipeline, "resume @").await;
    pipeline.run_until_end().await;
}

async fn a_pause_written_by_hand_stops_a_running_process<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("pause_by_hand", 1).await;
    pipeline.produce(5).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    pipeline.schema.execute("UPDATE kafka_offsets SET state = 'paused'").await;
    pipeline.produce(5).await;
    let is_over =
        async || process.text().contains("/0@5 paused") || pipeline.schema.count(&pipeline.topic).await > 5;
    eventually_within(TIMEOUT, is_over, |is_over| *is_over).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 5);
    output(&pipeline, "resume").await;
    pipeline.wait_for_all_rows().await;
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_pause_of_the_sink_covers_a_topic_that_matches_later() {
    let mut pipeline = TestPipeline::new("pause_pattern", 1).await;
    let later = format!("{}.later", pipeline.topic);
    pipeline.more_topics = format!(", \"^{}[.]l.*\"", pipeline.topic);
    pipeline.sink_lines = format!("table.table = {:?}", pipeline.topic);
    pipeline.run_until_end().await;
    assert!(
        output(&pipeline, "pause --reason upgrade").await.starts_with("sink ledger is paused (1 partition)")
    );
    pipeline.kafka.create_topic(&later, 1, &[]).await;
    pipeline.kafka.produce(&later, [Record::to(0).value(row(0, 0))]).await;
    command(&pipeline, "run --until-end").await.assert_failure(4, ".later/0@0 paused");
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);
    output(&pipeline, "resume").await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replay_writes_nothing_for_a_paused_partition() {
    let mut pipeline = TestPipeline::new("pause_replay", 1).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("{\"seq\": \"12,5\"}")]).await;
    pipeline.run_until_end().await;
    // The manual corrects a value in this way.
    let correct = "UPDATE oncesink_dead_letters SET record_value = convert_to('{\"seq\": 12}', 'UTF8')";
    pipeline.schema.execute(correct).await;

    // The pause is committed while the replay waits for the partition's row, after its first check.
    let mut pausing = pipeline.schema.foreign().await;
    <Schema as TestDatabaseServer>::run(&mut pausing, "BEGIN; UPDATE kafka_offsets SET state = 'paused'")
        .await;
    let commit = async {
        let is_waiting = |open: &Vec<OpenTransaction>| open.iter().any(|open| open.state == "waiting");
        eventually_within(TIMEOUT, || pipeline.schema.transactions(&pipeline.topic), is_waiting).await;
        <Schema as TestDatabaseServer>::run(&mut pausing, "COMMIT").await;
    };
    let (replay, ()) = tokio::join!(command(&pipeline, "dead-letters replay"), commit);
    replay.assert_failure(1, "its partition is paused");
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);

    output(&pipeline, "resume").await;
    output(&pipeline, "dead-letters replay").await;
    assert_eq!(pipeline.schema.count(&format!("{} WHERE seq = 12", pipeline.topic)).await, 1);
}
