//! Tests the contents of dead letters on Postgres, the transaction that commits them, and how they are
//! reported.

use std::time::Instant;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{eventually_within, unique};

use super::{
    dead_letter_offsets, dead_letter_pipeline, records_with_bad, wait_for_balanced_metrics,
    wait_for_rows_and_dead_letters,
};
use crate::harness::{TIMEOUT, TestPipeline, row};

/// Returns how many bad records were logged individually, and how many more the summary lines count.
fn logged_bad_records(process: &Process) -> (usize, usize) {
    let text = process.text();
    let lines = text.lines().filter(|line| line.contains(" dead-lettered: ")).count();
    let more = text.lines().filter_map(|line| {
        let (before, _) = line.split_once(" more bad records were skipped or dead-lettered")?;
        before.rsplit(|c: char| !c.is_ascii_digit()).next()?.parse::<usize>().ok()
    });
    (lines, more.sum())
}

/// At most five bad records are logged per second. Summary lines count the rest of the 1,200.
#[tokio::test(flavor = "multi_thread")]
async fn logging_of_many_bad_records_is_rate_limited() {
    let mut pipeline = dead_letter_pipeline::<Schema>("sampled", 3, "writers = 3").await;
    let bad: Vec<(i32, i64)> = (0..3).flat_map(|p| (0..400).map(move |seq| (p, seq))).collect();
    for partition in 0..3 {
        let bad_offsets: Vec<i64> = (0..400).collect();
        let records = records_with_bad(&mut pipeline, partition, 410, &bad_offsets);
        pipeline.kafka.produce(&pipeline.topic, records).await;
    }

    let started = Instant::now();
    let process = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &bad).await;

    let logged = eventually_within(
        TIMEOUT,
        async || logged_bad_records(&process),
        |(lines, more)| lines + more == 1_200,
    )
    .await;
    let seconds = started.elapsed().as_secs() as usize + 1;
    assert!(logged.0 >= 5 && logged.0 <= 5 * seconds, "{logged:?} within {seconds} s");
}

/// The rows, the dead letter and the offset each record the start time of the transaction that wrote them.
/// Equal times show that they were committed together.
#[tokio::test(flavor = "multi_thread")]
async fn null_character_is_dead_lettered_in_the_same_transaction() {
    for note in ["ab\\u0000cd", "\\u0000"] {
        let pipeline = dead_letter_pipeline::<Schema>("nul", 1, "batch = { linger = \"300 ms\" }").await;
        pipeline
            .schema
            .execute(&format!(
                "DROP TABLE \"{topic}\"; CREATE TABLE \"{topic}\" (id int PRIMARY KEY, note text, began timestamptz DEFAULT now())",
                topic = pipeline.topic
            ))
            .await;

        let record = |id: i32, note: &str| {
            Record::to(0)
                .key(format!("{{\"id\":{id}}}"))
                .value(format!("{{\"id\":{id},\"note\":\"{note}\"}}"))
        };
        pipeline
            .kafka
            .produce(&pipeline.topic, [record(0, "clean"), record(1, note), record(2, "clean too")])
            .await;

        // The sink must still be running during the checks, because it updates the offset row when it exits.
        let process = pipeline.run();
        pipeline.wait_for_rows(2).await;

        assert_eq!(pipeline.stored_offset(0).await, 3);
        let notes: Vec<String> = pipeline
            .schema
            .column(&format!("SELECT id || ' ' || note FROM \"{}\" ORDER BY id", pipeline.topic))
            .await;
        assert_eq!(notes, ["0 clean", "2 clean too"]);

        let letter: String = pipeline
            .schema
            .value("SELECT concat_ws(' ', record_offset, convert_from(record_value, 'UTF8'), class, reason, target_column) FROM oncesink_dead_letters")
            .await;
        assert_eq!(letter, format!("1 {{\"id\":1,\"note\":\"{note}\"}} value null_character note"));

        let transactions: i64 = pipeline
            .schema
            .value(&format!(
                "SELECT count(DISTINCT began) FROM (SELECT began FROM \"{}\" UNION ALL SELECT first_seen FROM oncesink_dead_letters
                 UNION ALL SELECT updated_at FROM kafka_offsets) AS written",
                pipeline.topic
            ))
            .await;
        assert_eq!(transactions, 1, "the rows, the dead letter and the offset must commit together");
        drop(process);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn good_records_around_a_bad_one_are_written() {
    let mut pipeline = dead_letter_pipeline::<Schema>("around", 1, "").await;
    let records = records_with_bad(&mut pipeline, 0, 23, &[11]);
    pipeline.kafka.produce(&pipeline.topic, records).await;

    pipeline.run_until_end().await;
    wait_for_rows_and_dead_letters(&pipeline, &[(0, 11)]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_records_of_several_partitions_in_one_batch_are_dead_lettered() {
    let mut pipeline =
        dead_letter_pipeline::<Schema>("several", 4, "writers = 1\nbatch = { linger = \"200 ms\" }").await;
    let bad_offsets: [&[i64]; 4] = [&[0, 1, 2], &[199], &[], &[50, 51, 150]];
    let mut bad = Vec::new();
    for (partition, bad_offsets) in (0..4).zip(bad_offsets) {
        let records = records_with_bad(&mut pipeline, partition, 200, bad_offsets);
        pipeline.kafka.produce(&pipeline.topic, records).await;
        bad.extend(bad_offsets.iter().map(|offset| (partition, *offset)));
    }

    let process = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &bad).await;

    let http = Http::of(&process).await;
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 800).await;
    assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), 7.0);
    assert_eq!(scrape.sum("oncesink_batch_rows_sum", &[]), 800.0);
    assert_eq!(scrape.sum("oncesink_partition_state", &[("state", "stopped")]), 0.0);
}

/// The batch has no row to write, so the offset is committed with the dead letters alone.
#[tokio::test(flavor = "multi_thread")]
async fn batch_of_only_bad_records_advances_the_offset() {
    let mut pipeline = dead_letter_pipeline::<Schema>("only", 1, "bad_records_max = \"none\"").await;
    let bad_offsets: Vec<i64> = (0..50).collect();
    let records = records_with_bad(&mut pipeline, 0, 50, &bad_offsets);
    pipeline.kafka.produce(&pipeline.topic, records).await;

    pipeline.run_until_end().await;
    wait_for_rows_and_dead_letters(
        &pipeline,
        &bad_offsets.iter().map(|offset| (0, *offset)).collect::<Vec<_>>(),
    )
    .await;
}

/// In each of two partitions, the encoder rejects offset 30 and the server rejects offset 70.
#[tokio::test(flavor = "multi_thread")]
async fn skip_policy_skips_counts_and_logs_bad_records() {
    let mut pipeline = TestPipeline::new("skipped", 2).await;
    pipeline.sink_lines = "on_bad_record = \"skip\"".to_owned();
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq <> 70)", pipeline.topic)).await;
    for partition in 0..2 {
        let records = records_with_bad(&mut pipeline, partition, 100, &[30]);
        pipeline.kafka.produce(&pipeline.topic, records).await;
    }

    let process = pipeline.run();
    let http = Http::of(&process).await;
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 200).await;

    let total = |counter: &str| scrape.sum(&format!("oncesink_records_{counter}_total"), &[]);
    assert_eq!((total("written"), total("skipped"), total("dead_lettered")), (196.0, 4.0, 0.0));
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 196);
    assert_eq!(dead_letter_offsets(&pipeline).await.len(), 0);
    assert_eq!((pipeline.stored_offset(0).await, pipeline.stored_offset(1).await), (100, 100));

    // Another thread reads the output of the process, so the lines can arrive late.
    let lines = async || process.text().lines().filter(|line| line.contains(" skipped: ")).count();
    assert_eq!(eventually_within(TIMEOUT, lines, |lines| *lines >= 4).await, 4, "{}", process.text());
    assert!(process.text().contains("a bad record is SKIPPED"), "{}", process.text());
}

/// An operator resets the partition, so the same records are read twice. The existing dead letters are
/// updated, and the one that was discarded becomes `new` again.
#[tokio::test(flavor = "multi_thread")]
async fn bad_record_read_again_after_reset_increments_attempts() {
    let mut pipeline = dead_letter_pipeline::<Schema>("again", 1, "into_rows = \"accept\"").await;
    let records = records_with_bad(&mut pipeline, 0, 20, &[5, 6]);
    pipeline.kafka.produce(&pipeline.topic, records).await;

    pipeline.run_until_end().await;
    wait_for_rows_and_dead_letters(&pipeline, &[(0, 5), (0, 6)]).await;

    pipeline.schema
        .execute(
            "UPDATE oncesink_dead_letters SET status = 'discarded', last_seen = last_seen - INTERVAL '1 hour',
                    first_seen = first_seen - INTERVAL '2 hours' WHERE record_offset = 5",
        )
        .await;

    let partition = format!("{}/0", pipeline.topic);
    let flags = ["--to", "earliest", "--expect", "20", "--write-again", "--reason", "a test"];
    let (code, lines) =
        pipeline.command(&[&["reset", "ledger", &partition], &flags[..]].concat()).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
    pipeline.run_until_end().await;

    let sql = "SELECT concat_ws(' ', record_offset, attempts, status, last_seen > now() - INTERVAL '10 min',
               first_seen < now() - INTERVAL '10 min') FROM oncesink_dead_letters ORDER BY record_offset";
    assert_eq!(pipeline.schema.column::<String>(sql).await, ["5 2 new t t", "6 2 new t f"]);
}

/// The cached table definition lacks the new column. The sink must read the definition again before it
/// rejects a record for an unknown field.
#[tokio::test(flavor = "multi_thread")]
async fn column_added_while_running_causes_no_dead_letter() {
    let mut pipeline = dead_letter_pipeline::<Schema>("column", 2, "").await;
    pipeline.produce(100).await;
    let _process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN colour text", pipeline.topic)).await;
    for partition in 0..2 {
        let _ = pipeline.records(partition, 1);
        let value = row(partition, 100).replace("{\"partition_id\"", "{\"colour\":\"red\",\"partition_id\"");
        pipeline.kafka.produce(&pipeline.topic, [Record::to(partition).value(value)]).await;
    }
    pipeline.produce(50).await;

    wait_for_rows_and_dead_letters(&pipeline, &[]).await;
}

/// Together, the four bad records have more bytes than the sink sends in one statement.
#[tokio::test(flavor = "multi_thread")]
async fn large_bad_records_are_dead_lettered() {
    let mut pipeline = dead_letter_pipeline::<Schema>("large", 1, "").await;
    let filler = "x".repeat(700_000);
    let bad = |seq: i64| {
        let value = format!("{{\"partition_id\":0,\"seq\":{seq},\"note\":\"{filler}\",\"amount\":\"much\"}}");
        Record::to(0).value(value)
    };
    let _ = pipeline.records(0, 4);
    pipeline.kafka.produce(&pipeline.topic, (0..4).map(bad)).await;
    let records = pipeline.records(0, 5);
    pipeline.kafka.produce(&pipeline.topic, records).await;

    pipeline.run_until_end().await;
    wait_for_rows_and_dead_letters(&pipeline, &[(0, 0), (0, 1), (0, 2), (0, 3)]).await;

    let sql = "SELECT count(*) FROM oncesink_dead_letters WHERE length(record_value) > 700000 AND record_key IS NULL
                AND record_headers IS NULL";
    assert_eq!(pipeline.schema.value::<i64>(sql).await, 4);
}

/// The dead letter has the key of the tombstone, and its value is NULL.
#[tokio::test(flavor = "multi_thread")]
async fn tombstone_in_insert_mode_is_dead_lettered_without_a_value() {
    let mut pipeline = dead_letter_pipeline::<Schema>("tombstone", 1, "").await;
    pipeline.produce(3).await;
    let _ = pipeline.records(0, 1);
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("gone")]).await;

    pipeline.run_until_end().await;

    let stored: String = pipeline
        .schema
        .value("SELECT concat_ws(' ', convert_from(record_key, 'UTF8'), record_value IS NULL, class, reason) FROM oncesink_dead_letters")
        .await;
    assert_eq!(stored, "gone t decode tombstone");
}

/// Creates a role that may read, insert and update in the pipeline's schema, and makes the sink log in with
/// it. Returns the name of the role.
async fn create_sink_role(pipeline: &mut TestPipeline) -> String {
    let schema = pipeline.schema.name().to_owned();
    let role = unique("letters");
    pipeline
        .schema
        .execute(&format!(
            "CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA {schema} TO {role};
             GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA {schema} TO {role};
             GRANT USAGE ON ALL SEQUENCES IN SCHEMA {schema} TO {role}"
        ))
        .await;
    pipeline.url = pipeline.url.replace("//postgres@", &format!("//{role}@"));
    role
}

#[tokio::test(flavor = "multi_thread")]
async fn check_reports_missing_grants_on_the_dead_letter_table() {
    let mut pipeline = dead_letter_pipeline::<Schema>("grants", 1, "").await;
    let role = create_sink_role(&mut pipeline).await;
    pipeline.schema.execute(&format!("REVOKE INSERT, UPDATE ON oncesink_dead_letters FROM {role}")).await;

    let (code, lines) = pipeline.command(&["check"]).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();

    let schema = pipeline.schema.name();
    let grant = format!("GRANT INSERT, UPDATE ON \"{schema}\".\"oncesink_dead_letters\" TO \"{role}\"");
    assert!(code == 3 && text.contains(&grant), "{code}: {text}");
}

/// Breaks the dead letter table with `fault_sql`, and later repairs it with `fix_sql`. In between, the
/// partition with the bad record must wait and log the reason, while the other partition continues. No record
/// may be lost.
async fn assert_partition_waits_for_dead_letter_table(
    pipeline: &mut TestPipeline,
    fault_sql: &str,
    fix_sql: &str,
) {
    pipeline.sink_lines.push_str("\nwriters = 1");

    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("2 partitions claimed"), TIMEOUT).await;

    pipeline.schema.execute(fault_sql).await;
    pipeline.produce(10).await;
    let records = records_with_bad(pipeline, 1, 30, &[20]);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let records = pipeline.records(0, 30);
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let wait_message = process.wait_for_line(|line| line.text.contains("dead letters: "), TIMEOUT).await.text;
    let partition = format!("{}/1", pipeline.topic);
    assert!(
        wait_message.contains(".oncesink_dead_letters") && wait_message.contains(&partition),
        "{wait_message}"
    );
    eventually_within(TIMEOUT, || pipeline.stored_offset(0), |stored| *stored == 40).await;
    assert!(pipeline.stored_offset(1).await <= 20);
    assert_eq!(dead_letter_offsets(pipeline).await.len(), 0);

    pipeline.schema.execute(fix_sql).await;
    wait_for_rows_and_dead_letters(pipeline, &[(1, 20)]).await;
    assert!(!process.text().contains("stopped: "), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn partition_waits_while_dead_letter_grant_is_revoked() {
    let mut pipeline = dead_letter_pipeline::<Schema>("revoked", 2, "").await;
    let role = create_sink_role(&mut pipeline).await;
    let fault_sql = format!("REVOKE INSERT ON oncesink_dead_letters FROM {role}");
    assert_partition_waits_for_dead_letter_table(
        &mut pipeline,
        &fault_sql,
        &format!("GRANT INSERT ON oncesink_dead_letters TO {role}"),
    )
    .await;
}

/// The constraint violation comes from the dead letter table, so it must not be blamed on a record.
#[tokio::test(flavor = "multi_thread")]
async fn partition_waits_while_a_constraint_rejects_dead_letters() {
    let mut pipeline = dead_letter_pipeline::<Schema>("refuses", 2, "").await;
    let fault_sql = "ALTER TABLE oncesink_dead_letters ADD CONSTRAINT none CHECK (false)";
    assert_partition_waits_for_dead_letter_table(
        &mut pipeline,
        fault_sql,
        "ALTER TABLE oncesink_dead_letters DROP CONSTRAINT none",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn partition_waits_while_a_trigger_silently_drops_dead_letters() {
    let mut pipeline = dead_letter_pipeline::<Schema>("swallows", 2, "").await;
    let fault_sql = "CREATE FUNCTION swallow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
                 CREATE TRIGGER swallow BEFORE INSERT ON oncesink_dead_letters FOR EACH ROW EXECUTE FUNCTION swallow()";
    assert_partition_waits_for_dead_letter_table(
        &mut pipeline,
        fault_sql,
        "DROP TRIGGER swallow ON oncesink_dead_letters",
    )
    .await;
}
