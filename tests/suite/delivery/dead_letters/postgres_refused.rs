//! Records that the server rejects in a statement, in the pre-commit check or at COMMIT are isolated. Only
//! they become dead letters.

use std::time::Instant;

use super::{each_once_with, pipeline, read};
use crate::harness::{PATIENCE, TestPipeline};
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::scrape::Http;

const MANY: i64 = 300;
/// The records that are refused: neighbours, the first of all, the last of all.
const BAD: [(i32, i64); 4] = [(0, 0), (1, 137), (1, 138), (2, MANY - 1)];

/// A condition on a row that holds for these records.
fn refused(bad: &[(i32, i64)], row: &str) -> String {
    let places: Vec<String> = bad.iter().map(|(partition, seq)| format!("({partition}, {seq})")).collect();
    format!("({row}partition_id, {row}seq) IN ({})", places.join(", "))
}

/// Three partitions through one writer; each dead letter bears `class reason state table? column`.
async fn set_aside(stem: &str, sabotage: &str, expected: &str) {
    let mut pipeline = pipeline::<Schema>(stem, 3, "writers = 1").await;
    pipeline.schema.execute(&sabotage.replace("@t", &format!("\"{}\"", pipeline.topic))).await;
    pipeline.produce(MANY).await;
    let process = pipeline.run();
    each_once_with(&pipeline, &BAD).await;
    told(&pipeline, expected).await;
    let http = Http::of(&process).await;
    let scrape = read(&http, &pipeline, 3 * MANY).await;
    assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), BAD.len() as f64);
    // Class 22 and 23 are no illness of the server.
    let retries = |class: &str| scrape.sum("oncesink_retries_total", &[("class", class)]);
    assert_eq!(retries("bad_record"), scrape.sum("oncesink_retries_total", &[]), "{}", process.text());
    assert!(retries("bad_record") < 60.0, "{}", retries("bad_record"));
    assert!(!process.text().contains("stopped: "), "{}", process.text());
}

async fn told(pipeline: &TestPipeline, expected: &str) {
    let sql = "SELECT DISTINCT concat_ws(' ', class, reason, sql_state, split_part(target_table, '.', 2), target_column) FROM oncesink_dead_letters";
    let told: Vec<String> = pipeline.schema.column(sql).await;
    assert_eq!(told, [expected.replace("@t", &pipeline.topic)]);
}

/// A trigger of this kind that raises this state for the bad rows.
fn raising(kind: &str, state: &str) -> String {
    format!(
        "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
         BEGIN RAISE EXCEPTION 'not with me' USING ERRCODE = '{state}'; END $$;
         CREATE {kind} FOR EACH ROW WHEN ({}) EXECUTE FUNCTION refuse()",
        refused(&BAD, "NEW.")
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_check_constraint() {
    let check = format!("ALTER TABLE @t ADD CONSTRAINT no_such CHECK (NOT ({}))", refused(&BAD, ""));
    set_aside("checked", &check, "constraint check 23514 @t").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_transactions_of_a_search_grow_with_the_number_of_bad_records() {
    let mut pipeline = pipeline::<Schema>("search_cost", 1, "batch = { linger = \"1 s\" }").await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq % 500 <> 7)", pipeline.topic)).await;
    pipeline.produce(5_000).await;
    let process = pipeline.run();
    let bad: Vec<(i32, i64)> = (0..10).map(|nth| (0, 500 * nth + 7)).collect();
    each_once_with(&pipeline, &bad).await;
    told(&pipeline, "constraint check 23514 @t").await;
    let transactions = Http::of(&process).await.scrape().await.sum("oncesink_transactions_total", &[]);
    assert!(transactions < 25.0 * bad.len() as f64, "{transactions}");
}

/// It is refused twice among others, and the server names it; by itself it is taken.
#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_is_named_and_then_taken_by_itself_is_a_row() {
    let mut pipeline = pipeline::<Schema>("taken_alone", 1, "batch = { linger = \"1 s\" }").await;
    let trigger = "CREATE SEQUENCE refusals;
        CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN IF nextval('refusals') <= 2 THEN RAISE EXCEPTION 'not yet'; END IF; RETURN NEW; END $$;
        CREATE TRIGGER refuse BEFORE INSERT ON @t FOR EACH ROW WHEN (NEW.seq = 137) EXECUTE FUNCTION refuse()";
    pipeline.schema.execute(&trigger.replace("@t", &format!("\"{}\"", pipeline.topic))).await;
    pipeline.produce(MANY).await;
    let _process = pipeline.run();
    each_once_with(&pipeline, &[]).await;
    let refusals: i64 = pipeline.schema.value("SELECT last_value FROM refusals").await;
    assert!(refusals > 2, "{refusals}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_trigger_that_raises() {
    let trigger = raising("TRIGGER refuse AFTER INSERT ON @t", "P0001");
    set_aside("raised", &trigger, "constraint trigger P0001").await;
}

/// The encoder sees a value: a trigger takes it away.
#[tokio::test(flavor = "multi_thread")]
async fn a_null_in_a_column_that_takes_none() {
    let trigger = format!(
        "ALTER TABLE @t ALTER note SET NOT NULL;
         CREATE FUNCTION take() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.note := NULL; RETURN NEW; END';
         CREATE TRIGGER take BEFORE INSERT ON @t FOR EACH ROW WHEN ({}) EXECUTE FUNCTION take()",
        refused(&BAD, "NEW.")
    );
    set_aside("null", &trigger, "constraint null_in_not_null 23502 @t note").await;
}

/// The rows that are in the way were there before. The index is partial, so that the rest of the ledger has no key.
#[tokio::test(flavor = "multi_thread")]
async fn a_unique_index() {
    let taken = "CREATE TABLE taken (partition_id integer, seq bigint, PRIMARY KEY (partition_id, seq));";
    let values: Vec<String> = BAD.iter().map(|(partition, seq)| format!("({partition}, {seq})")).collect();
    let trigger = format!(
        "{taken} INSERT INTO taken VALUES {};
         CREATE FUNCTION take() RETURNS trigger LANGUAGE plpgsql AS
             'BEGIN INSERT INTO taken VALUES (NEW.partition_id, NEW.seq); RETURN NULL; END';
         CREATE TRIGGER take AFTER INSERT ON @t FOR EACH ROW EXECUTE FUNCTION take()",
        values.join(", ")
    );
    set_aside("unique", &trigger, "constraint unique 23505 taken").await;
}

/// Found by the guard, with the whole transaction already written.
#[tokio::test(flavor = "multi_thread")]
async fn a_deferred_constraint() {
    let kind = "CONSTRAINT TRIGGER refuse AFTER INSERT ON @t DEFERRABLE INITIALLY DEFERRED";
    set_aside("deferred", &raising(kind, "23514"), "constraint check 23514").await;
}

/// A deferred trigger, which the guard makes fire, leaves another one behind: refused at COMMIT alone.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_refusal_at_commit() {
    let sabotage = format!(
        "CREATE TABLE late (n int);
         CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
         BEGIN RAISE EXCEPTION 'too late' USING ERRCODE = '23505'; END $$;
         CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON late DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION refuse();
         CREATE FUNCTION hand_on() RETURNS trigger LANGUAGE plpgsql AS $$
         BEGIN SET CONSTRAINTS at_commit DEFERRED; INSERT INTO late VALUES (1); RETURN NULL; END $$;
         CREATE CONSTRAINT TRIGGER at_guard AFTER INSERT ON @t DEFERRABLE INITIALLY DEFERRED FOR EACH ROW
             WHEN ({}) EXECUTE FUNCTION hand_on()",
        refused(&BAD, "NEW.")
    );
    set_aside("at_commit", &sabotage, "constraint unique 23505").await;
}

/// A record that duplicates an earlier one of its own batch is the bad one; which of the two it is depends on the order.
#[tokio::test(flavor = "multi_thread")]
async fn the_later_of_two_that_exclude_each_other() {
    let mut pipeline = pipeline::<Schema>("twice", 1, "").await;
    pipeline
        .schema
        .execute(&format!(
            "CREATE UNIQUE INDEX just_one ON \"{}\" ((1)) WHERE seq IN (47, 137)",
            pipeline.topic
        ))
        .await;
    pipeline.produce(MANY).await;
    let _process = pipeline.run();
    each_once_with(&pipeline, &[(0, 137)]).await;
}

/// Refused by the encoder and by the server in one batch.
#[tokio::test(flavor = "multi_thread")]
async fn some_that_we_find_and_some_that_the_server_finds() {
    let mut pipeline = pipeline::<Schema>("mixed", 1, "").await;
    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq NOT IN (50, 52, 99))", pipeline.topic))
        .await;
    let records = super::with_spoilt(&mut pipeline, 0, 100, &[0, 49, 51, 53, 98]);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let _process = pipeline.run();
    each_once_with(&pipeline, &[0, 49, 50, 51, 52, 53, 98, 99].map(|seq| (0, seq))).await;
}

/// A hundred among ten thousand, found by the server alone: the cost of the search, told for whoever looks on.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_hundred_among_ten_thousand_cost_no_storm() {
    let mut pipeline = pipeline::<Schema>("hundred", 1, "writers = 1\nbatch = { linger = \"1 s\" }").await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq % 97 <> 5)", pipeline.topic)).await;
    pipeline.produce(10_000).await;
    let bad: Vec<(i32, i64)> = (0..10_000).filter(|seq| seq % 97 == 5).map(|seq| (0, seq)).collect();
    let proxy = oncesink_test_support::proxy::Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("1 partition claimed"), crate::harness::PATIENCE).await;
    let began = Instant::now();
    each_once_with(&pipeline, &bad).await;
    let took = began.elapsed();
    let http = Http::of(&process).await;
    let scrape = read(&http, &pipeline, 10_000).await;
    let of = |outcome| scrape.sum("oncesink_transactions_total", &[("outcome", outcome)]);
    let (committed, refused, sessions) = (of("committed"), of("rolled_back"), proxy.seen().sessions);
    println!(
        "{} bad: {committed} committed, {refused} rolled back, {sessions} sessions, {took:?}",
        bad.len()
    );
    assert!(committed + refused < 2_000.0, "{committed} {refused}");
    assert!(sessions < 20, "{sessions} sessions");
}

/// What is at hand was made for the table as it was. The server refuses it then, and no record is at fault: not while it flows, and not while another one is looked for.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn what_was_made_for_the_table_before_an_alter_is_made_anew() {
    const RECORDS: i64 = 10_000;
    let value = |seq: i64| {
        format!("{{\"partition_id\":0,\"seq\":{seq},\"note\":\"n\",\"amount\":1.25,\"extra\":\"e\"}}")
    };
    for (stem, mode) in [
        ("altered", ""),
        (
            "altered_by_key",
            "table.mode = \"upsert\"\ntable.key = [\"seq\"]\ntable.key_from = \"value\"\ntable.delete = \"none\"",
        ),
    ] {
        let keys = format!("batch = {{ rows = 200 }}\ntable.unknown_fields = \"ignore\"\n{mode}");
        let pipeline = pipeline::<Schema>(stem, 1, &keys).await;
        let table = format!("\"{}\"", pipeline.topic);
        let prepare = format!("ALTER TABLE {table} ADD UNIQUE (seq), ADD CHECK (seq % 1000 <> 7)");
        pipeline.schema.execute(&prepare).await;
        pipeline
            .kafka
            .produce(&pipeline.topic, (0..RECORDS).map(|seq| Record::to(0).value(value(seq))))
            .await;
        let process = pipeline.run();
        pipeline.rows_reach(1).await;
        let alter = format!(
            "ALTER TABLE {table} ADD extra text NOT NULL DEFAULT 'none'; ALTER TABLE {table} ALTER extra DROP DEFAULT"
        );
        pipeline.schema.execute(&alter).await;
        let left = pipeline.schema.count(&pipeline.topic).await;
        assert!(left < RECORDS / 2, "{left} rows were there before the ALTER");
        eventually_within(PATIENCE, || pipeline.stored(0), |stored| *stored == RECORDS).await;
        let letters = "SELECT concat(reason, ' ', target_column, ' ', min(record_offset), '..', max(record_offset)) FROM oncesink_dead_letters
                       WHERE record_offset % 1000 <> 7 GROUP BY reason, target_column";
        assert_eq!(pipeline.schema.column::<String>(letters).await, [""; 0], "{}", process.text());
        assert_eq!(pipeline.schema.count(&pipeline.topic).await, RECORDS - RECORDS / 1000);
        process.terminate();
        assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
    }
}
