//! The contents of dead letters on Postgres, the transaction that commits them, and how they are reported.

use std::time::Instant;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{eventually_within, unique};

use super::{books, dead, each_once_with, pipeline, read, with_spoilt};
use crate::harness::{PATIENCE, TestPipeline, row};

const LETTER: &str = "SELECT concat_ws(' ', consumer_group = topic, partition_id, record_offset,
    convert_from(record_key, 'UTF8'), convert_from(record_value, 'UTF8'), encode(record_headers, 'hex'),
    (EXTRACT(EPOCH FROM record_timestamp) * 1000)::bigint, class, reason, COALESCE(sql_state, '-'), target_table, COALESCE(target_column, '-'),
    attempts, status, first_seen = last_seen)
    FROM oncesink_dead_letters ORDER BY topic, partition_id, record_offset";

async fn letters(pipeline: &TestPipeline) -> Vec<String> {
    pipeline.schema.column(LETTER).await
}

#[tokio::test(flavor = "multi_thread")]
async fn c065_a_field_that_does_not_fit_is_kept_with_its_reason_and_told_without_its_value() {
    let mut pipeline = pipeline::<Schema>("misfit", 2, "writers = 1").await;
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
    let place = format!("{}.{}", pipeline.schema.name(), pipeline.topic);
    // Two headers: trace with t, none without a value.
    let headers = "040a7472616365027408".to_owned() + "6e6f6e6501";
    assert_eq!(
        letters(&pipeline).await,
        [format!("t 1 500 k-1 {value} {headers} 1700000000123 value not_a_number 22P02 {place} seq 1 new t")]
    );
    let reason = [("topic", pipeline.topic.as_str()), ("reason", "not_a_number")];
    assert_eq!(scrape.value("oncesink_records_dead_lettered_total", &reason), Some(1.0));
    assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), 1.0);
    assert_eq!(scrape.sum("oncesink_records_written_total", &[]), 1_000.0);
    let line = process.wait_for_line(|line| line.text.contains("dead-lettered: "), PATIENCE).await.text;
    for told in
        [&format!("{}/1@500 ", pipeline.topic), "WARN", "field \\\"seq\\\"", "column", "not_a_number", &place]
    {
        assert!(line.contains(told), "{told}: {line}");
    }
    assert!(!process.text().contains("TOP-SECRET-4711"), "{}", process.text());
    assert!(process.text().contains("a bad record is saved as a dead letter"), "{}", process.text());

    let (code, lines) = pipeline.command(&["status"]).run(PATIENCE).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    assert!(
        code == 0
            && text
                .contains(&format!("{}: 1 new dead letter, see: oncesink dead-letters list", pipeline.topic)),
        "{text}"
    );
}

/// The lines of bad records so far, and how many records the summing lines speak of.
fn told(process: &Process) -> (usize, usize) {
    let text = process.text();
    let lines = text.lines().filter(|line| line.contains(" dead-lettered: ")).count();
    let more = text.lines().filter_map(|line| {
        let (before, _) = line.split_once(" more bad records were skipped or dead-lettered")?;
        before.rsplit(|c: char| !c.is_ascii_digit()).next()?.parse::<usize>().ok()
    });
    (lines, more.sum())
}

#[tokio::test(flavor = "multi_thread")]
async fn c065_many_bad_records_are_told_by_a_few_lines_a_second_and_a_count() {
    let mut pipeline = pipeline::<Schema>("sampled", 3, "writers = 3").await;
    let bad: Vec<(i32, i64)> = (0..3).flat_map(|p| (0..400).map(move |seq| (p, seq))).collect();
    for partition in 0..3 {
        let places: Vec<i64> = (0..400).collect();
        let records = with_spoilt(&mut pipeline, partition, 410, &places);
        pipeline.kafka.produce(&pipeline.topic, records).await;
    }
    let began = Instant::now();
    let process = pipeline.run();
    each_once_with(&pipeline, &bad).await;
    let all =
        eventually_within(PATIENCE, async || told(&process), |(lines, more)| lines + more == 1_200).await;
    let seconds = began.elapsed().as_secs() as usize + 1;
    assert!(all.0 >= 5 && all.0 <= 5 * seconds, "{all:?} within {seconds} s");
}

/// Rows, dead letter and offset bear the number of the transaction that wrote them.
#[tokio::test(flavor = "multi_thread")]
async fn c119_a_null_character_is_a_dead_letter_in_the_transaction_of_the_records_around_it() {
    for note in ["ab\\u0000cd", "\\u0000"] {
        let pipeline = pipeline::<Schema>("nul", 1, "batch = { linger = \"300 ms\" }").await;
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
        // Still running when it is looked at: a sink that ends notes that in the row of the offset.
        let process = pipeline.run();
        pipeline.rows_reach(2).await;
        assert_eq!(pipeline.stored(0).await, 3);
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
        assert_eq!(transactions, 1, "two rows, the dead letter and the offset");
        drop(process);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn c077_bytes_that_are_no_utf_8_are_kept_as_they_are() {
    let mut pipeline = pipeline::<Schema>("bytes", 1, "").await;
    let mut records = pipeline.records(0, 99);
    let _ = pipeline.records(0, 1);
    records.insert(50, Record::to(0).value(b"{\"n\":\"\xC3\x28\"}".to_vec()));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 99);
    let kept: String =
        pipeline.schema.value("SELECT class || encode(record_value, 'hex') FROM oncesink_dead_letters").await;
    assert_eq!(kept, "decode7b226e223a22c328227d");
}

#[tokio::test(flavor = "multi_thread")]
async fn twenty_two_good_records_around_a_bad_one_arrive() {
    let mut pipeline = pipeline::<Schema>("around", 1, "").await;
    let records = with_spoilt(&mut pipeline, 0, 23, &[11]);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    each_once_with(&pipeline, &[(0, 11)]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_records_of_several_partitions_in_one_batch_are_kept_and_the_rest_is_written() {
    let mut pipeline = pipeline::<Schema>("several", 4, "writers = 1\nbatch = { linger = \"200 ms\" }").await;
    let places: [&[i64]; 4] = [&[0, 1, 2], &[199], &[], &[50, 51, 150]];
    let mut bad = Vec::new();
    for (partition, places) in (0..4).zip(places) {
        let records = with_spoilt(&mut pipeline, partition, 200, places);
        pipeline.kafka.produce(&pipeline.topic, records).await;
        bad.extend(places.iter().map(|place| (partition, *place)));
    }
    let process = pipeline.run();
    each_once_with(&pipeline, &bad).await;
    let http = Http::of(&process).await;
    let scrape = read(&http, &pipeline, 800).await;
    assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), 7.0);
    assert_eq!(scrape.sum("oncesink_batch_rows_sum", &[]), 800.0);
    assert_eq!(scrape.sum("oncesink_partition_state", &[("state", "stopped")]), 0.0);
}

/// Nothing to be written at all: the offset moves with the dead letters.
#[tokio::test(flavor = "multi_thread")]
async fn a_batch_of_bad_records_only_moves_the_offset() {
    let mut pipeline = pipeline::<Schema>("only", 1, "bad_records_max = \"none\"").await;
    let places: Vec<i64> = (0..50).collect();
    let records = with_spoilt(&mut pipeline, 0, 50, &places);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    each_once_with(&pipeline, &places.iter().map(|place| (0, *place)).collect::<Vec<_>>()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn under_policy_skip_a_bad_record_is_passed_over_counted_and_told() {
    let mut pipeline = TestPipeline::new("skipped", 2).await;
    pipeline.sink_lines = "on_bad_record = \"skip\"".to_owned();
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq <> 70)", pipeline.topic)).await;
    for partition in 0..2 {
        let records = with_spoilt(&mut pipeline, partition, 100, &[30]);
        pipeline.kafka.produce(&pipeline.topic, records).await;
    }
    let process = pipeline.run();
    let http = Http::of(&process).await;
    let scrape = read(&http, &pipeline, 200).await;
    let of = |what: &str| scrape.sum(&format!("oncesink_records_{what}_total"), &[]);
    assert_eq!((of("written"), of("skipped"), of("dead_lettered")), (196.0, 4.0, 0.0));
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 196);
    assert_eq!(dead(&pipeline).await.len(), 0);
    assert_eq!((pipeline.stored(0).await, pipeline.stored(1).await), (100, 100));
    // What the child wrote is read on a thread of its own.
    let lines = async || process.text().lines().filter(|line| line.contains(" skipped: ")).count();
    assert_eq!(eventually_within(PATIENCE, lines, |lines| *lines >= 4).await, 4, "{}", process.text());
    assert!(process.text().contains("a bad record is SKIPPED"), "{}", process.text());
}

/// A second pass over the same records, which a person ordered.
#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_is_bad_again_after_a_reset_raises_the_attempts_of_its_dead_letter() {
    let mut pipeline = pipeline::<Schema>("again", 1, "into_rows = \"accept\"").await;
    let records = with_spoilt(&mut pipeline, 0, 20, &[5, 6]);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    each_once_with(&pipeline, &[(0, 5), (0, 6)]).await;
    pipeline.schema
        .execute(
            "UPDATE oncesink_dead_letters SET status = 'discarded', last_seen = last_seen - INTERVAL '1 hour',
                    first_seen = first_seen - INTERVAL '2 hours' WHERE record_offset = 5",
        )
        .await;
    let place = format!("{}/0", pipeline.topic);
    let order = ["--to", "earliest", "--expect", "20", "--write-again", "--reason", "a test"];
    let (code, lines) =
        pipeline.command(&[&["reset", "ledger", &place], &order[..]].concat()).run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:?}");
    pipeline.run_until_end().await;
    let sql = "SELECT concat_ws(' ', record_offset, attempts, status, last_seen > now() - INTERVAL '10 min',
               first_seen < now() - INTERVAL '10 min') FROM oncesink_dead_letters ORDER BY record_offset";
    assert_eq!(pipeline.schema.column::<String>(sql).await, ["5 2 new t t", "6 2 new t f"]);
}

/// The old picture of the catalog is no verdict: the field has its column by now.
#[tokio::test(flavor = "multi_thread")]
async fn a_column_added_while_running_is_found_before_anything_is_dead_lettered() {
    let mut pipeline = pipeline::<Schema>("column", 2, "").await;
    pipeline.produce(100).await;
    let _process = pipeline.run();
    pipeline.all_once().await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN colour text", pipeline.topic)).await;
    for partition in 0..2 {
        let _ = pipeline.records(partition, 1);
        let value = row(partition, 100).replace("{\"partition_id\"", "{\"colour\":\"red\",\"partition_id\"");
        pipeline.kafka.produce(&pipeline.topic, [Record::to(partition).value(value)]).await;
    }
    pipeline.produce(50).await;
    each_once_with(&pipeline, &[]).await;
}

/// More bytes than one statement takes.
#[tokio::test(flavor = "multi_thread")]
async fn large_records_are_kept() {
    let mut pipeline = pipeline::<Schema>("large", 1, "").await;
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
    each_once_with(&pipeline, &[(0, 0), (0, 1), (0, 2), (0, 3)]).await;
    let kept = "SELECT count(*) FROM oncesink_dead_letters WHERE length(record_value) > 700000 AND record_key IS NULL
                AND record_headers IS NULL";
    assert_eq!(pipeline.schema.value::<i64>(kept).await, 4);
}

/// The key and the value of the record of a tombstone, in insert mode.
#[tokio::test(flavor = "multi_thread")]
async fn a_tombstone_that_is_no_row_is_kept_without_a_value() {
    let mut pipeline = pipeline::<Schema>("tombstone", 1, "").await;
    pipeline.produce(3).await;
    let _ = pipeline.records(0, 1);
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("gone")]).await;
    pipeline.run_until_end().await;
    let kept: String = pipeline
        .schema
        .value("SELECT concat_ws(' ', convert_from(record_key, 'UTF8'), record_value IS NULL, class, reason) FROM oncesink_dead_letters")
        .await;
    assert_eq!(kept, "gone t decode tombstone");
}

/// A role of its own for the sink, which may do everything in the pipeline's schema.
async fn role(pipeline: &mut TestPipeline) -> String {
    let (schema, role) = (pipeline.schema.name().to_owned(), unique("letters"));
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
async fn the_grants_for_the_dead_letters_are_asked_for_at_the_start() {
    let mut pipeline = pipeline::<Schema>("grants", 1, "").await;
    let role = role(&mut pipeline).await;
    pipeline.schema.execute(&format!("REVOKE INSERT, UPDATE ON oncesink_dead_letters FROM {role}")).await;
    let (code, lines) = pipeline.command(&["check"]).run(PATIENCE).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    let schema = pipeline.schema.name();
    let grant = format!("GRANT INSERT, UPDATE ON \"{schema}\".\"oncesink_dead_letters\" TO \"{role}\"");
    assert!(code == 3 && text.contains(&grant), "{code}: {text}");
}

/// Our own table refuses: its partition waits and says why, the other one flows on, and no record is lost.
async fn refused(pipeline: &mut TestPipeline, order: &str, remedy: &str) {
    pipeline.sink_lines.push_str("\nwriters = 1");
    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("2 partitions claimed"), PATIENCE).await;
    pipeline.schema.execute(order).await;
    pipeline.produce(10).await;
    let records = with_spoilt(pipeline, 1, 30, &[20]);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let records = pipeline.records(0, 30);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let waits = process.wait_for_line(|line| line.text.contains("dead letters: "), PATIENCE).await.text;
    let place = format!("{}/1", pipeline.topic);
    assert!(waits.contains(".oncesink_dead_letters") && waits.contains(&place), "{waits}");
    eventually_within(PATIENCE, || pipeline.stored(0), |stored| *stored == 40).await;
    assert!(pipeline.stored(1).await <= 20);
    assert_eq!(dead(pipeline).await.len(), 0);
    pipeline.schema.execute(remedy).await;
    each_once_with(pipeline, &[(1, 20)]).await;
    assert!(!process.text().contains("stopped: "), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_grant_on_the_dead_letters_that_is_revoked_holds_up_the_partition_and_loses_nothing() {
    let mut pipeline = pipeline::<Schema>("revoked", 2, "").await;
    let role = role(&mut pipeline).await;
    let order = format!("REVOKE INSERT ON oncesink_dead_letters FROM {role}");
    refused(&mut pipeline, &order, &format!("GRANT INSERT ON oncesink_dead_letters TO {role}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_check_on_the_dead_letters_is_no_fault_of_a_record() {
    let mut pipeline = pipeline::<Schema>("refuses", 2, "").await;
    let order = "ALTER TABLE oncesink_dead_letters ADD CONSTRAINT none CHECK (false)";
    refused(&mut pipeline, order, "ALTER TABLE oncesink_dead_letters DROP CONSTRAINT none").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_of_dead_letters_that_drops_rows_in_silence_loses_none() {
    let mut pipeline = pipeline::<Schema>("swallows", 2, "").await;
    let order = "CREATE FUNCTION swallow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
                 CREATE TRIGGER swallow BEFORE INSERT ON oncesink_dead_letters FOR EACH ROW EXECUTE FUNCTION swallow()";
    refused(&mut pipeline, order, "DROP TRIGGER swallow ON oncesink_dead_letters").await;
}

/// A first batch fails by the loss of its connection while the second one waits: last in the log is last in the table.
#[tokio::test(flavor = "multi_thread")]
async fn c089_after_a_failed_flush_the_order_holds() {
    let mut pipeline = pipeline::<Schema>("flush", 1, "batch = { rows = 50 }").await;
    pipeline
        .schema
        .execute(&format!(
            "CREATE TABLE latest (k int PRIMARY KEY, v bigint);
             ALTER TABLE \"{topic}\" ADD COLUMN arrived bigserial;
             CREATE FUNCTION upsert() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN
                 INSERT INTO latest VALUES (5, NEW.seq) ON CONFLICT (k) DO UPDATE SET v = EXCLUDED.v;
                 RETURN NULL;
             END $$;
             CREATE TRIGGER upsert AFTER INSERT ON \"{topic}\" FOR EACH ROW EXECUTE FUNCTION upsert()",
            topic = pipeline.topic
        ))
        .await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    for point in [Point::CommitOf(pipeline.writing()), Point::Statement("oncesink_dead_letters".into())] {
        proxy.arm_times(2, point, Action::CutBefore);
    }
    let places: Vec<i64> = (0..500).step_by(49).collect();
    let records = with_spoilt(&mut pipeline, 0, 500, &places);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let process = pipeline.run();
    let bad: Vec<(i32, i64)> = places.iter().map(|place| (0, *place)).collect();
    each_once_with(&pipeline, &bad).await;
    assert_eq!(proxy.seen().cuts, 4, "the flushes failed: {}", process.text());
    assert_eq!(pipeline.schema.value::<i64>("SELECT v FROM latest").await, 499);
    let order = format!(
        "SELECT count(*) FROM (SELECT seq - lag(seq) OVER (ORDER BY arrived) AS step FROM \"{}\") AS s WHERE step <= 0",
        pipeline.topic
    );
    assert_eq!(
        pipeline.schema.value::<i64>(&order).await,
        0,
        "rows were written in the order of their offsets"
    );
    let http = Http::of(&process).await;
    let scrape = read(&http, &pipeline, 500).await;
    assert_eq!(books(&scrape, &pipeline.topic), (500.0, 500.0));
}
