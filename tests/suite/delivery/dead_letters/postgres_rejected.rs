//! Tests records that Postgres rejects in a statement, in the pre-commit check or at COMMIT. The sink must
//! isolate them, so that only they become dead letters.

use std::time::Instant;

use super::{dead_letter_pipeline, wait_for_balanced_metrics, wait_for_rows_and_dead_letters};
use crate::harness::{TIMEOUT, TestPipeline};
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::scrape::Http;

/// The number of records in each partition.
const RECORD_COUNT: i64 = 300;
/// The records that the server rejects: the very first, two adjacent ones, and the very last.
const BAD: [(i32, i64); 4] = [(0, 0), (1, 137), (1, 138), (2, RECORD_COUNT - 1)];

/// Returns a SQL condition that is true for the rows of these records. `prefix` qualifies the column names.
fn matches_records(bad: &[(i32, i64)], prefix: &str) -> String {
    let pairs: Vec<String> = bad.iter().map(|(partition, seq)| format!("({partition}, {seq})")).collect();
    format!("({prefix}partition_id, {prefix}seq) IN ({})", pairs.join(", "))
}

/// Runs `setup_sql`, writes three partitions through one writer, and asserts that exactly the records in
/// [`BAD`] become dead letters with the `expected` reason. In both texts, `@t` stands for the target table.
async fn assert_only_bad_records_are_dead_lettered(name: &str, setup_sql: &str, expected: &str) {
    let mut pipeline = dead_letter_pipeline::<Schema>(name, 3, "writers = 1").await;
    pipeline.schema.execute(&setup_sql.replace("@t", &format!("\"{}\"", pipeline.topic))).await;
    pipeline.produce(RECORD_COUNT).await;

    let process = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &BAD).await;
    assert_dead_letter_reason(&pipeline, expected).await;

    let http = Http::of(&process).await;
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 3 * RECORD_COUNT).await;
    assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), BAD.len() as f64);

    // Data errors (SQLSTATE classes 22 and 23) must not count as server failures.
    let retries = |class: &str| scrape.sum("oncesink_retries_total", &[("class", class)]);
    assert_eq!(retries("bad_record"), scrape.sum("oncesink_retries_total", &[]), "{}", process.text());
    assert!(retries("bad_record") < 60.0, "{}", retries("bad_record"));
    assert!(!process.text().contains("stopped: "), "{}", process.text());
}

/// Asserts that all dead letters have this class, reason and SQLSTATE, followed by the table and the column
/// if they are known.
async fn assert_dead_letter_reason(pipeline: &TestPipeline, expected: &str) {
    let sql = "SELECT DISTINCT concat_ws(' ', class, reason, sql_state, split_part(target_table, '.', 2), target_column) FROM oncesink_dead_letters";
    let reasons: Vec<String> = pipeline.schema.column(sql).await;
    assert_eq!(reasons, [expected.replace("@t", &pipeline.topic)]);
}

/// Returns SQL that creates a trigger of this kind, which raises this SQLSTATE for the rows in [`BAD`].
fn raising_trigger(kind: &str, state: &str) -> String {
    format!(
        "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
         BEGIN RAISE EXCEPTION 'not with me' USING ERRCODE = '{state}'; END $$;
         CREATE {kind} FOR EACH ROW WHEN ({}) EXECUTE FUNCTION refuse()",
        matches_records(&BAD, "NEW.")
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn check_violation_is_dead_lettered() {
    let check = format!("ALTER TABLE @t ADD CONSTRAINT no_such CHECK (NOT ({}))", matches_records(&BAD, ""));
    assert_only_bad_records_are_dead_lettered("checked", &check, "constraint check 23514 @t").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn search_needs_few_transactions_per_bad_record() {
    let mut pipeline = dead_letter_pipeline::<Schema>("search_cost", 1, "batch = { linger = \"1 s\" }").await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq % 500 <> 7)", pipeline.topic)).await;
    pipeline.produce(5_000).await;

    let process = pipeline.run();
    let bad: Vec<(i32, i64)> = (0..10).map(|nth| (0, 500 * nth + 7)).collect();
    wait_for_rows_and_dead_letters(&pipeline, &bad).await;
    assert_dead_letter_reason(&pipeline, "constraint check 23514 @t").await;

    let transactions = Http::of(&process).await.scrape().await.sum("oncesink_transactions_total", &[]);
    assert!(transactions < 25.0 * bad.len() as f64, "{transactions}");
}

/// A trigger rejects one record twice as part of a batch, and the server's error identifies it. When the
/// record is retried alone, the trigger accepts it.
#[tokio::test(flavor = "multi_thread")]
async fn suspected_record_that_succeeds_alone_is_written() {
    let mut pipeline = dead_letter_pipeline::<Schema>("taken_alone", 1, "batch = { linger = \"1 s\" }").await;
    let trigger = "CREATE SEQUENCE refusals;
        CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN IF nextval('refusals') <= 2 THEN RAISE EXCEPTION 'not yet'; END IF; RETURN NEW; END $$;
        CREATE TRIGGER refuse BEFORE INSERT ON @t FOR EACH ROW WHEN (NEW.seq = 137) EXECUTE FUNCTION refuse()";
    pipeline.schema.execute(&trigger.replace("@t", &format!("\"{}\"", pipeline.topic))).await;
    pipeline.produce(RECORD_COUNT).await;

    let _process = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &[]).await;

    let attempts: i64 = pipeline.schema.value("SELECT last_value FROM refusals").await;
    assert!(attempts > 2, "{attempts}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn record_rejected_by_a_trigger_is_dead_lettered() {
    let trigger = raising_trigger("TRIGGER refuse AFTER INSERT ON @t", "P0001");
    assert_only_bad_records_are_dead_lettered("raised", &trigger, "constraint trigger P0001").await;
}

/// The record has a value, so the encoder accepts it. A trigger then replaces the value with NULL.
#[tokio::test(flavor = "multi_thread")]
async fn not_null_violation_is_dead_lettered() {
    let trigger = format!(
        "ALTER TABLE @t ALTER note SET NOT NULL;
         CREATE FUNCTION take() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.note := NULL; RETURN NEW; END';
         CREATE TRIGGER take BEFORE INSERT ON @t FOR EACH ROW WHEN ({}) EXECUTE FUNCTION take()",
        matches_records(&BAD, "NEW.")
    );
    assert_only_bad_records_are_dead_lettered("null", &trigger, "constraint null_in_not_null 23502 @t note")
        .await;
}

/// A trigger copies each key into a second table, which already contains the keys of the bad records. The
/// target table itself has no key, so duplicated rows remain visible.
#[tokio::test(flavor = "multi_thread")]
async fn unique_violation_is_dead_lettered() {
    let create_table =
        "CREATE TABLE taken (partition_id integer, seq bigint, PRIMARY KEY (partition_id, seq));";
    let values: Vec<String> = BAD.iter().map(|(partition, seq)| format!("({partition}, {seq})")).collect();
    let trigger = format!(
        "{create_table} INSERT INTO taken VALUES {};
         CREATE FUNCTION take() RETURNS trigger LANGUAGE plpgsql AS
             'BEGIN INSERT INTO taken VALUES (NEW.partition_id, NEW.seq); RETURN NULL; END';
         CREATE TRIGGER take AFTER INSERT ON @t FOR EACH ROW EXECUTE FUNCTION take()",
        values.join(", ")
    );
    assert_only_bad_records_are_dead_lettered("unique", &trigger, "constraint unique 23505 taken").await;
}

/// The pre-commit check finds the violation after all rows of the transaction have been written.
#[tokio::test(flavor = "multi_thread")]
async fn deferred_constraint_violation_is_dead_lettered() {
    let kind = "CONSTRAINT TRIGGER refuse AFTER INSERT ON @t DEFERRABLE INITIALLY DEFERRED";
    assert_only_bad_records_are_dead_lettered(
        "deferred",
        &raising_trigger(kind, "23514"),
        "constraint check 23514",
    )
    .await;
}

/// The pre-commit check fires a deferred trigger, which queues another deferred trigger. Only COMMIT fires
/// the second one, which raises the error.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn record_rejected_at_commit_is_dead_lettered() {
    let setup_sql = format!(
        "CREATE TABLE late (n int);
         CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
         BEGIN RAISE EXCEPTION 'too late' USING ERRCODE = '23505'; END $$;
         CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON late DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION refuse();
         CREATE FUNCTION hand_on() RETURNS trigger LANGUAGE plpgsql AS $$
         BEGIN SET CONSTRAINTS at_commit DEFERRED; INSERT INTO late VALUES (1); RETURN NULL; END $$;
         CREATE CONSTRAINT TRIGGER at_guard AFTER INSERT ON @t DEFERRABLE INITIALLY DEFERRED FOR EACH ROW
             WHEN ({}) EXECUTE FUNCTION hand_on()",
        matches_records(&BAD, "NEW.")
    );
    assert_only_bad_records_are_dead_lettered("at_commit", &setup_sql, "constraint unique 23505").await;
}

/// A unique index allows only one of the records 47 and 137, which are in the same batch. The search must
/// preserve their order, so that the earlier one is written.
#[tokio::test(flavor = "multi_thread")]
async fn later_of_two_conflicting_records_is_dead_lettered() {
    let mut pipeline = dead_letter_pipeline::<Schema>("twice", 1, "").await;
    pipeline
        .schema
        .execute(&format!(
            "CREATE UNIQUE INDEX just_one ON \"{}\" ((1)) WHERE seq IN (47, 137)",
            pipeline.topic
        ))
        .await;
    pipeline.produce(RECORD_COUNT).await;

    let _process = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &[(0, 137)]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn encoder_and_server_rejections_in_one_batch_are_dead_lettered() {
    let mut pipeline = dead_letter_pipeline::<Schema>("mixed", 1, "").await;
    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq NOT IN (50, 52, 99))", pipeline.topic))
        .await;
    let records = super::records_with_bad(&mut pipeline, 0, 100, &[0, 49, 51, 53, 98]);
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let _process = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &[0, 49, 50, 51, 52, 53, 98, 99].map(|seq| (0, seq))).await;
}

/// Only the server can detect the bad records, which are about one in a hundred of ten thousand. The test
/// limits the transactions and connections that the search uses, and prints their numbers.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn search_for_a_hundred_bad_records_has_bounded_cost() {
    let mut pipeline =
        dead_letter_pipeline::<Schema>("hundred", 1, "writers = 1\nbatch = { linger = \"1 s\" }").await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq % 97 <> 5)", pipeline.topic)).await;
    pipeline.produce(10_000).await;
    let bad: Vec<(i32, i64)> = (0..10_000).filter(|seq| seq % 97 == 5).map(|seq| (0, seq)).collect();
    let proxy = oncesink_test_support::proxy::Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();

    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("1 partition claimed"), crate::harness::TIMEOUT).await;
    let started = Instant::now();
    wait_for_rows_and_dead_letters(&pipeline, &bad).await;
    let elapsed = started.elapsed();

    let http = Http::of(&process).await;
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 10_000).await;
    let transactions = |outcome| scrape.sum("oncesink_transactions_total", &[("outcome", outcome)]);
    let committed = transactions("committed");
    let rolled_back = transactions("rolled_back");
    let sessions = proxy.seen().sessions;
    println!(
        "{} bad: {committed} committed, {rolled_back} rolled back, {sessions} sessions, {elapsed:?}",
        bad.len()
    );

    assert!(committed + rolled_back < 2_000.0, "{committed} {rolled_back}");
    assert!(sessions < 20, "{sessions} sessions");
}

/// A required column is added while the sink is running, so the server rejects batches that were encoded for
/// the old table. No record may be blamed for that, either in normal operation or during the search for a
/// record that is really bad. One record in a thousand violates a check constraint.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn batch_is_encoded_again_after_alter_table() {
    const RECORDS: i64 = 10_000;
    let value = |seq: i64| {
        format!("{{\"partition_id\":0,\"seq\":{seq},\"note\":\"n\",\"amount\":1.25,\"extra\":\"e\"}}")
    };

    for (name, mode) in [
        ("altered", ""),
        (
            "altered_by_key",
            "table.mode = \"upsert\"\ntable.key = [\"seq\"]\ntable.key_from = \"value\"\ntable.delete = \"none\"",
        ),
    ] {
        let sink_lines = format!("batch = {{ rows = 200 }}\ntable.unknown_fields = \"ignore\"\n{mode}");
        let pipeline = dead_letter_pipeline::<Schema>(name, 1, &sink_lines).await;
        let table = format!("\"{}\"", pipeline.topic);
        let prepare = format!("ALTER TABLE {table} ADD UNIQUE (seq), ADD CHECK (seq % 1000 <> 7)");
        pipeline.schema.execute(&prepare).await;
        pipeline
            .kafka
            .produce(&pipeline.topic, (0..RECORDS).map(|seq| Record::to(0).value(value(seq))))
            .await;

        let process = pipeline.run();
        pipeline.wait_for_rows(1).await;

        let alter = format!(
            "ALTER TABLE {table} ADD extra text NOT NULL DEFAULT 'none'; ALTER TABLE {table} ALTER extra DROP DEFAULT"
        );
        pipeline.schema.execute(&alter).await;
        let rows_before_alter = pipeline.schema.count(&pipeline.topic).await;
        assert!(rows_before_alter < RECORDS / 2, "{rows_before_alter} rows were there before the ALTER");

        eventually_within(TIMEOUT, || pipeline.stored_offset(0), |stored| *stored == RECORDS).await;
        let unexpected_dead_letters = "SELECT concat(reason, ' ', target_column, ' ', min(record_offset), '..', max(record_offset)) FROM oncesink_dead_letters
                       WHERE record_offset % 1000 <> 7 GROUP BY reason, target_column";
        assert_eq!(
            pipeline.schema.column::<String>(unexpected_dead_letters).await,
            [""; 0],
            "{}",
            process.text()
        );
        assert_eq!(pipeline.schema.count(&pipeline.topic).await, RECORDS - RECORDS / 1000);

        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    }
}
