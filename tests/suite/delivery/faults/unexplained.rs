//! Database errors that do not say whether the server, the batch size or a record is at fault.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::{Line, Process};

use super::metric;
use crate::harness::{Home, Mysql, PATIENCE, Rig, Sqlite, on_all};

on_all!(
    records_that_fail_alone_become_dead_letters_and_can_be_replayed,
    skip_stops_before_a_record_that_fails_alone,
    no_record_is_blamed_when_every_record_fails,
    a_batch_that_exceeds_a_limit_is_written_in_smaller_transactions,
);

/// A database that can be made to fail with an error that the sink does not know.
trait Failing: Home {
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
async fn failing<P: Failing>(stem: &str, policy: &str, seqs: &str) -> Rig<P> {
    let mut rig = Rig::<P>::of(stem, 1).await;
    rig.sink_lines = format!("on_bad_record = \"{policy}\"");
    rig.schema
        .execute(&format!("CREATE TABLE failing (seq integer); INSERT INTO failing VALUES {seqs}"))
        .await;
    let condition = "EXISTS (SELECT 1 FROM failing WHERE failing.seq IN (NEW.seq, -1))";
    rig.schema.execute(&P::trigger(&rig.topic, condition)).await;
    rig
}

fn text(lines: &[Line]) -> String {
    lines.iter().map(|line| format!("{}\n", line.text)).collect()
}

/// Runs a command and returns its exit code and its output, which must not quote a record.
pub(super) async fn command<P: Home>(rig: &Rig<P>, arguments: &[&str]) -> (i32, String) {
    let (code, lines) = rig
        .command(arguments)
        .env("RUST_LOG", "info,oncesink_engine::runtime::writer=debug")
        .run(PATIENCE)
        .await;
    let text = text(&lines);
    assert!(!text.contains("SECRET"), "{text}");
    (code, text)
}

pub(super) async fn skip<P: Home>(rig: &Rig<P>, offset: i64) -> (i32, String) {
    let (place, offset) = (format!("{}/0", rig.topic), offset.to_string());
    command(rig, &["skip", "ledger", &place, "--expect", &offset, "--reason", "test"]).await
}

pub(super) async fn dead_letters<P: Home>(rig: &Rig<P>) -> Vec<String> {
    let sql = "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters WHERE status = 'new'
               ORDER BY record_offset";
    rig.schema.texts(sql).await
}

/// Waits until the partition's row has this state at this offset, and returns the reason.
pub(super) async fn reaches<P: Home>(rig: &Rig<P>, state: &str, offset: i64) -> String {
    let sql =
        format!("SELECT state_reason FROM kafka_offsets WHERE state = '{state}' AND last_offset = {offset}");
    let reasons = eventually_within(PATIENCE, || rig.schema.texts(&sql), |found| !found.is_empty()).await;
    assert!(!reasons[0].contains("SECRET"), "{reasons:?}");
    reasons[0].clone()
}

async fn says(process: &Process, words: &'static str) {
    process.wait_for_line(move |line| line.text.contains(words), PATIENCE).await;
}

async fn records_that_fail_alone_become_dead_letters_and_can_be_replayed<P: Failing>() {
    let mut rig = failing::<P>("alone", "dead-letter", "(0), (37), (38), (39), (99)").await;
    rig.produce(100).await;
    let (code, log) = command(&rig, &["run", "--until-end"]).await;
    assert_eq!(code, 0, "{log}");
    assert!(log.contains("/0@37 dead-lettered: ") && log.contains("fails alone"), "{log}");
    assert!(!log.contains("commits at most"), "the batch size was not the cause: {log}");
    assert_eq!(dead_letters(&rig).await, [0, 37, 38, 39, 99].map(|offset| format!("{offset} server_data")));
    assert_eq!((rig.schema.count(&rig.topic).await, rig.stored(0).await), (95, 100));

    rig.schema.execute("DELETE FROM failing WHERE seq <> 38").await;
    let (code, said) = command(&rig, &["dead-letters", "replay"]).await;
    assert_eq!((code, dead_letters(&rig).await), (4, vec!["38 server_data".to_owned()]), "{said}");
    rig.schema.execute("DELETE FROM failing").await;
    assert_eq!(command(&rig, &["dead-letters", "replay"]).await.0, 0);
    rig.each_once().await;
}

async fn skip_stops_before_a_record_that_fails_alone<P: Failing>() {
    let mut rig = failing::<P>("inferred", "skip", "(37)").await;
    rig.produce(100).await;
    let process = rig.run();
    let reason = reaches(&rig, "stopped", 37).await;
    assert!(reason.contains("fails alone") && reason.contains("does not drop it"), "{reason}");
    assert_eq!(rig.schema.count(&rig.topic).await, 37);
    assert_eq!(skip(&rig, 37).await.0, 0);
    rig.rows_reach(99).await;
    assert!(!process.text().contains("SECRET"), "{}", process.text());
}

async fn no_record_is_blamed_when_every_record_fails<P: Failing>() {
    let mut rig = failing::<P>("everything", "dead-letter", "(-1)").await;
    rig.produce(100).await;
    let process = rig.run();
    let reason = reaches(&rig, "blocked", 0).await;
    assert!(!reason.contains("offset 0"), "{reason}");
    let (code, said) = skip(&rig, 0).await;
    assert!(code != 0 && said.contains("blocked"), "{said}");
    rig.schema.execute("DELETE FROM failing").await;
    rig.all_once().await;
    assert!(dead_letters(&rig).await.is_empty() && !process.text().contains("SECRET"), "{}", process.text());
}

async fn a_batch_that_exceeds_a_limit_is_written_in_smaller_transactions<P: Failing>() {
    let mut rig = Rig::<P>::of("limit", 1).await;
    rig.sink_lines = "on_bad_record = \"dead-letter\"\nbatch = { rows = 100 }".into();
    // The offset has already moved to the end of the transaction.
    let more_than_40 = "(SELECT last_offset FROM kafka_offsets) - NEW.seq > 40";
    rig.schema.execute(&P::trigger(&rig.topic, more_than_40)).await;
    rig.produce(1_000).await;
    let process = rig.run();
    let address = metric::address(&process).await;
    rig.all_once().await;
    says(&process, "commits at most").await;
    let failed = metric::sum(&address, "oncesink_retries_total", &[]).await;
    assert!(failed <= 12.0, "{failed} failures in ten batches: the smaller size was not kept");
    assert!(dead_letters(&rig).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_smaller_size_is_kept_after_a_timeout() {
    let mut rig = Rig::new("overdue", 1).await;
    rig.sink_lines = "batch = { rows = 100 }".into();
    rig.schema
        .execute(&format!(
            "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                 IF (SELECT count(*) FROM written) > 90 THEN RAISE query_canceled; END IF; RETURN NULL;
             END $$;
             CREATE TRIGGER slow AFTER INSERT ON \"{}\" REFERENCING NEW TABLE AS written EXECUTE FUNCTION slow()",
            rig.topic
        ))
        .await;
    rig.produce(600).await;
    let process = rig.run();
    let address = metric::address(&process).await;
    rig.all_once().await;
    assert_eq!(metric::sum(&address, "oncesink_retries_total", &["class=\"timeout\""]).await, 2.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failing_record_without_any_other_waits_until_one_arrives() {
    let mut rig = failing::<Schema>("lonely", "dead-letter", "(0)").await;
    rig.produce(1).await;
    let _process = rig.run();
    let reason = reaches(&rig, "blocked", 0).await;
    assert!(reason.starts_with("waiting at offset 0: ") && reason.contains("skip ledger"), "{reason}");
    assert!(dead_letters(&rig).await.is_empty());
    rig.produce(1).await;
    rig.rows_reach(1).await;
    assert_eq!(dead_letters(&rig).await, ["0 server_data"]);
}

/// Each letter of a script says whether one transaction fails (`F`) or passes, whatever its record is. The
/// first record fails twice and then once in the examination, after which the second record passes.
#[tokio::test(flavor = "multi_thread")]
async fn an_outage_that_comes_and_goes_during_the_search_blames_no_record() {
    let scripted = async |script: String| {
        let mut rig = Rig::new("flapping", 1).await;
        rig.sink_lines = "on_bad_record = \"dead-letter\"\nbatch = { rows = 1 }".into();
        let condition = format!("substr('{script}', nextval('calls')::int, 1) = 'F'");
        rig.schema.execute("CREATE SEQUENCE calls").await;
        rig.schema.execute(&Schema::trigger(&rig.topic, &condition)).await;
        rig.produce(2).await;
        let (code, log) = command(&rig, &["run", "--until-end"]).await;
        assert_eq!((code, dead_letters(&rig).await), (0, Vec::new()), "{script}: {log}");
        rig.each_once().await;
    };
    tokio::join!(
        scripted("FFF.FFFFFF".to_owned()),
        scripted("FFF...F".to_owned()),
        scripted(format!("FF{}", "F.".repeat(10))),
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn records_of_another_section_do_not_prove_that_a_record_is_at_fault() {
    let mut rig = Rig::new("sections", 1).await;
    rig.schema.execute(&format!("CREATE TABLE broken (LIKE \"{}\")", rig.topic)).await;
    rig.schema.execute(&Schema::trigger("broken", "true")).await;
    rig.sink_lines = "on_bad_record = 'dead-letter'
        table = [{ table = 'broken', when = { 'value.seq' = [3, 6] } }, { when = { 'value.seq' = [0, 1, 2, 4, 5, 7] } }]"
        .into();
    rig.produce(8).await;
    let _process = rig.run();
    reaches(&rig, "blocked", 3).await;
    rig.schema.execute("DROP TRIGGER fail ON broken").await;
    rig.rows_reach(6).await;
    assert_eq!((rig.schema.count("broken").await, dead_letters(&rig).await), (2, Vec::new()));
}

/// Runs `sql` for 20 records whose field `v` is `good`, except for the eighth, and expects one dead letter.
pub(super) async fn one_bad_value(setup: &str, sql: &str, good: &str, bad: &str) -> String {
    let mut rig = Rig::new("value", 1).await;
    rig.schema.execute(setup).await;
    rig.sink_lines = format!("on_bad_record = 'dead-letter'\ntable = {{ sql = \"{sql}\" }}");
    let value = |id| format!("{{\"id\":{id},\"v\":\"{}\"}}", if id == 7 { bad } else { good });
    rig.kafka.produce(&rig.topic, (0..20).map(|id| Record::to(0).value(value(id)))).await;
    let (code, log) = command(&rig, &["run", "--until-end"]).await;
    assert_eq!((code, rig.schema.count("t").await), (0, 19), "{log}");
    assert_eq!(dead_letters(&rig).await, ["7 server_data"]);
    log
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_postgres_cannot_parse_is_a_dead_letter_and_is_not_logged() {
    let (query, configuration) = tokio::join!(
        one_bad_value(
            "CREATE TABLE t (id int, q tsquery)",
            "INSERT INTO t VALUES (:id, to_tsquery(:v))",
            "word",
            "SECRET words"
        ),
        one_bad_value(
            "CREATE TABLE t (id int, language regconfig)",
            "INSERT INTO t VALUES (:id, :v::text::regconfig)",
            "english",
            "\\\"SECRET\\\""
        ),
    );
    assert!(query.contains("42601") && configuration.contains("42704"), "{query}{configuration}");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_says_that_sql_beside_another_section_runs_record_by_record() {
    let mut rig = Rig::new("by_record", 1).await;
    rig.schema.execute("CREATE TABLE totals (n bigint)").await;
    rig.sink_lines = "table = [{ mode = 'insert' }, { sql = 'UPDATE totals SET n = n + :seq' }]".into();
    rig.produce(5).await;
    let (code, said) = command(&rig, &["check"]).await;
    assert!(code == 0 && said.contains("these sections run record by record"), "{said}");
}
