//! Tests database errors that do not say whether the server, the batch size or a record is at fault.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{Network, Record};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::{Line, Process};

use super::metric;
use crate::harness::{Mysql, Sqlite, TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    records_that_fail_alone_become_dead_letters_and_can_be_replayed,
    #[slow_on(mysql, sqlite)]
    skip_stops_before_a_record_that_fails_alone,
    #[slow_on(mysql, sqlite)]
    no_record_is_blamed_when_every_record_fails,
    #[slow_on(mysql, sqlite)]
    a_batch_that_exceeds_a_limit_is_written_in_smaller_transactions,
);

/// A database that can be made to fail with an error that the sink does not know.
trait Failing: TestDatabase {
    /// Returns a trigger that fails for the rows for which `condition` holds. Where the database allows it,
    /// the message contains `SECRET`.
    fn trigger(table: &str, condition: &str) -> String;
}

impl Failing for Schema {
    fn trigger(table: &str, condition: &str) -> String {
        // RAISE would be recognized, and its text withheld for that reason alone.
        format!(
            "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN IF {condition} THEN PERFORM to_tsquery('simple', 'SECRET ' || NEW.note); END IF; RETURN NEW; END $$;
             CREATE TRIGGER fail BEFORE INSERT ON \"{table}\" FOR EACH ROW EXECUTE FUNCTION fail()"
        )
    }
}

impl Failing for Mysql {
    fn trigger(table: &str, condition: &str) -> String {
        format!(
            "CREATE TRIGGER fail BEFORE INSERT ON \"{table}\" FOR EACH ROW BEGIN
                 IF {condition} THEN SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 9999, MESSAGE_TEXT = 'SECRET'; END IF;
             END"
        )
    }
}

impl Failing for Sqlite {
    fn trigger(table: &str, condition: &str) -> String {
        format!(
            "CREATE TRIGGER fail BEFORE INSERT ON \"{table}\" WHEN {condition}
             BEGIN SELECT 'a' LIKE 'a' ESCAPE NEW.note; END"
        )
    }
}

/// Sets up one partition whose rows fail if the table `failing` lists their `seq`, or lists -1.
async fn failing_pipeline<P: Failing>(name: &str, policy: &str, seqs: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(name, 1).await;
    pipeline.sink_lines = format!("on_bad_record = \"{policy}\"");
    pipeline
        .schema
        .execute(&format!("CREATE TABLE failing (seq integer); INSERT INTO failing VALUES {seqs}"))
        .await;
    let condition = "EXISTS (SELECT 1 FROM failing WHERE failing.seq IN (NEW.seq, -1))";
    pipeline.schema.execute(&P::trigger(&pipeline.topic, condition)).await;
    pipeline
}

fn text(lines: &[Line]) -> String {
    lines.iter().map(|line| format!("{}\n", line.text)).collect()
}

/// Runs a command and returns its exit code and its output, which must not quote a record.
pub(super) async fn command<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    arguments: &[&str],
) -> (i32, String) {
    let (code, lines) = pipeline
        .command(arguments)
        .env("RUST_LOG", "info,oncesink_engine::runtime::writer=debug")
        .run(TIMEOUT)
        .await;
    let text = text(&lines);
    assert!(!text.contains("SECRET"), "{text}");
    (code, text)
}

/// Runs `skip` for this offset of partition 0, and returns the exit code and the output.
pub(super) async fn skip<P: TestDatabase>(pipeline: &TestPipeline<P>, offset: i64) -> (i32, String) {
    let partition = format!("{}/0", pipeline.topic);
    let offset = offset.to_string();
    command(pipeline, &["skip", "ledger", &partition, "--expect", &offset, "--reason", "test"]).await
}

/// Returns the offset and the reason of each new dead letter.
pub(super) async fn dead_letters<P: TestDatabase>(pipeline: &TestPipeline<P>) -> Vec<String> {
    let sql = "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters WHERE status = 'new'
               ORDER BY record_offset";
    pipeline.schema.texts(sql).await
}

/// Waits until the partition's row has this state at this offset, and returns the reason.
pub(super) async fn wait_for_state<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    state: &str,
    offset: i64,
) -> String {
    let sql =
        format!("SELECT state_reason FROM kafka_offsets WHERE state = '{state}' AND last_offset = {offset}");
    let reasons = eventually_within(TIMEOUT, || pipeline.schema.texts(&sql), |found| !found.is_empty()).await;
    assert!(!reasons[0].contains("SECRET"), "{reasons:?}");
    reasons[0].clone()
}

async fn wait_for_log(process: &Process, message: &'static str) {
    process.wait_for_line(move |line| line.text.contains(message), TIMEOUT).await;
}

async fn records_that_fail_alone_become_dead_letters_and_can_be_replayed<P: Failing>() {
    let mut pipeline = failing_pipeline::<P>("alone", "dead-letter", "(0), (37), (38), (39), (99)").await;
    pipeline.produce(100).await;

    let (code, log) = command(&pipeline, &["run", "--until-end"]).await;
    assert_eq!(code, 0, "{log}");
    assert!(log.contains("/0@37 dead-lettered: ") && log.contains("fails alone"), "{log}");
    assert!(!log.contains("commits at most"), "the batch size was not the cause: {log}");
    assert_eq!(
        dead_letters(&pipeline).await,
        [0, 37, 38, 39, 99].map(|offset| format!("{offset} server_data"))
    );
    assert_eq!((pipeline.schema.count(&pipeline.topic).await, pipeline.stored_offset(0).await), (95, 100));

    pipeline.schema.execute("DELETE FROM failing WHERE seq <> 38").await;
    let (code, output) = command(&pipeline, &["dead-letters", "replay"]).await;
    assert_eq!((code, dead_letters(&pipeline).await), (4, vec!["38 server_data".to_owned()]), "{output}");

    pipeline.schema.execute("DELETE FROM failing").await;
    assert_eq!(command(&pipeline, &["dead-letters", "replay"]).await.0, 0);
    pipeline.assert_exactly_once().await;
}

async fn skip_stops_before_a_record_that_fails_alone<P: Failing>() {
    let mut pipeline = failing_pipeline::<P>("inferred", "skip", "(37)").await;
    pipeline.produce(100).await;

    let process = pipeline.run();
    let reason = wait_for_state(&pipeline, "stopped", 37).await;
    assert!(reason.contains("fails alone") && reason.contains("does not drop it"), "{reason}");
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 37);

    assert_eq!(skip(&pipeline, 37).await.0, 0);
    pipeline.wait_for_rows(99).await;
    assert!(!process.text().contains("SECRET"), "{}", process.text());
}

async fn no_record_is_blamed_when_every_record_fails<P: Failing>() {
    let mut pipeline = failing_pipeline::<P>("everything", "dead-letter", "(-1)").await;
    pipeline.produce(100).await;

    let process = pipeline.run();
    let reason = wait_for_state(&pipeline, "blocked", 0).await;
    assert!(!reason.contains("offset 0"), "{reason}");

    let (code, output) = skip(&pipeline, 0).await;
    assert!(code != 0 && output.contains("blocked"), "{output}");

    pipeline.schema.execute("DELETE FROM failing").await;
    pipeline.wait_for_all_rows().await;
    assert!(
        dead_letters(&pipeline).await.is_empty() && !process.text().contains("SECRET"),
        "{}",
        process.text()
    );
}

async fn a_batch_that_exceeds_a_limit_is_written_in_smaller_transactions<P: Failing>() {
    let mut pipeline = TestPipeline::<P>::create("limit", 1).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"\nbatch = { rows = 100 }".into();
    // The offset has already moved to the end of the transaction.
    let more_than_40 = "(SELECT last_offset FROM kafka_offsets) - NEW.seq > 40";
    pipeline.schema.execute(&P::trigger(&pipeline.topic, more_than_40)).await;
    pipeline.produce(1_000).await;

    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;
    wait_for_log(&process, "commits at most").await;

    let failed = metric::sum(&address, "oncesink_retries_total", &[]).await;
    assert!(failed <= 12.0, "{failed} failures in ten batches: the smaller size was not kept");
    assert!(dead_letters(&pipeline).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_smaller_size_is_kept_after_a_timeout() {
    let mut pipeline = TestPipeline::new("overdue", 1).await;
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    pipeline.schema
        .execute(&format!(
            "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                 IF (SELECT count(*) FROM written) > 90 THEN RAISE query_canceled; END IF; RETURN NULL;
             END $$;
             CREATE TRIGGER slow AFTER INSERT ON \"{}\" REFERENCING NEW TABLE AS written EXECUTE FUNCTION slow()",
            pipeline.topic
        ))
        .await;
    pipeline.produce(600).await;

    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;
    assert_eq!(metric::sum(&address, "oncesink_retries_total", &["class=\"timeout\""]).await, 2.0);
}

/// A record can be blamed only after another record has succeeded. Until then, the server may be at fault.
#[tokio::test(flavor = "multi_thread")]
async fn lone_failing_record_waits_for_another_record() {
    let mut pipeline = failing_pipeline::<Schema>("lonely", "dead-letter", "(0)").await;
    pipeline.produce(1).await;

    let _process = pipeline.run();
    let reason = wait_for_state(&pipeline, "blocked", 0).await;
    assert!(reason.starts_with("waiting at offset 0: ") && reason.contains("skip ledger"), "{reason}");
    assert!(dead_letters(&pipeline).await.is_empty());

    pipeline.produce(1).await;
    pipeline.wait_for_rows(1).await;
    assert_eq!(dead_letters(&pipeline).await, ["0 server_data"]);
}

/// No record precedes the skipped one, so the epoch can only be its own.
#[tokio::test(flavor = "multi_thread")]
async fn skip_of_a_waiting_record_keeps_its_leader_epoch_and_needs_no_kafka() {
    let mut pipeline = failing_pipeline::<Schema>("skip_waiting", "dead-letter", "(0)").await;
    pipeline.produce(1).await;
    let process = pipeline.run();
    wait_for_state(&pipeline, "blocked", 0).await;
    process.kill9();

    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    network.silence("oncesink");
    pipeline.brokers = network.bootstrap();
    pipeline.cli("skip @/0 --expect 0 --reason test").await.assert_success();

    let row = "SELECT concat(last_offset, ' ', leader_epoch) FROM kafka_offsets";
    assert_eq!(pipeline.schema.texts(row).await, ["1 0"]);
}

/// Each character of a script says whether one transaction fails (`F`) or succeeds (`.`), whatever its record
/// is. The first record fails twice, and once more when it is tried alone. The second record then succeeds.
#[tokio::test(flavor = "multi_thread")]
async fn intermittent_outage_during_the_search_blames_no_record() {
    let scripted = async |script: String| {
        let mut pipeline = TestPipeline::new("flapping", 1).await;
        pipeline.sink_lines = "on_bad_record = \"dead-letter\"\nbatch = { rows = 1 }".into();
        let condition = format!("substr('{script}', nextval('calls')::int, 1) = 'F'");
        pipeline.schema.execute("CREATE SEQUENCE calls").await;
        pipeline.schema.execute(&Schema::trigger(&pipeline.topic, &condition)).await;
        pipeline.produce(2).await;

        let (code, log) = command(&pipeline, &["run", "--until-end"]).await;
        assert_eq!((code, dead_letters(&pipeline).await), (0, Vec::new()), "{script}: {log}");
        pipeline.assert_exactly_once().await;
    };
    tokio::join!(
        scripted("FFF.FFFFFF".to_owned()),
        scripted("FFF...F".to_owned()),
        scripted(format!("FF{}", "F.".repeat(10))),
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn records_of_another_section_do_not_prove_that_a_record_is_at_fault() {
    let mut pipeline = TestPipeline::new("sections", 1).await;
    pipeline.schema.execute(&format!("CREATE TABLE broken (LIKE \"{}\")", pipeline.topic)).await;
    pipeline.schema.execute(&Schema::trigger("broken", "true")).await;
    pipeline.sink_lines = "on_bad_record = 'dead-letter'
        table = [{ table = 'broken', when = { 'value.seq' = [3, 6] } }, { when = { 'value.seq' = [0, 1, 2, 4, 5, 7] } }]"
        .into();
    pipeline.produce(8).await;

    let _process = pipeline.run();
    wait_for_state(&pipeline, "blocked", 3).await;

    pipeline.schema.execute("DROP TRIGGER fail ON broken").await;
    pipeline.wait_for_rows(6).await;
    assert_eq!((pipeline.schema.count("broken").await, dead_letters(&pipeline).await), (2, Vec::new()));
}

/// Runs `sql` for 20 records whose field `v` is `good`, except for the eighth. Asserts that only this record
/// becomes a dead letter, and returns the log.
pub(super) async fn assert_one_dead_letter(setup: &str, sql: &str, good: &str, bad: &str) -> String {
    let mut pipeline = TestPipeline::new("value", 1).await;
    pipeline.schema.execute(setup).await;
    pipeline.sink_lines = format!("on_bad_record = 'dead-letter'\ntable = {{ sql = \"{sql}\" }}");
    let value = |id| format!("{{\"id\":{id},\"v\":\"{}\"}}", if id == 7 { bad } else { good });
    pipeline.kafka.produce(&pipeline.topic, (0..20).map(|id| Record::to(0).value(value(id)))).await;

    let (code, log) = command(&pipeline, &["run", "--until-end"]).await;
    assert_eq!((code, pipeline.schema.count("t").await), (0, 19), "{log}");
    assert_eq!(dead_letters(&pipeline).await, ["7 server_data"]);
    log
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_postgres_cannot_parse_is_a_dead_letter_and_is_not_logged() {
    let (query, configuration) = tokio::join!(
        assert_one_dead_letter(
            "CREATE TABLE t (id int, q tsquery)",
            "INSERT INTO t VALUES (:id, to_tsquery(:v))",
            "word",
            "SECRET words"
        ),
        assert_one_dead_letter(
            "CREATE TABLE t (id int, language regconfig)",
            "INSERT INTO t VALUES (:id, :v::text::regconfig)",
            "english",
            "\\\"SECRET\\\""
        ),
    );
    assert!(query.contains("42601") && configuration.contains("42704"), "{query}{configuration}");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_reports_sections_that_run_record_by_record() {
    let mut pipeline = TestPipeline::new("by_record", 1).await;
    pipeline.schema.execute("CREATE TABLE totals (n bigint)").await;
    pipeline.sink_lines = "table = [{ mode = 'insert' }, { sql = 'UPDATE totals SET n = n + :seq' }]".into();
    pipeline.produce(5).await;

    let (code, output) = command(&pipeline, &["check"]).await;
    assert!(code == 0 && output.contains("these table mappings run record by record"), "{output}");
}
