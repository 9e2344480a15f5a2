//! Tests the contents of dead letters, how they are reported, and the order of the rows around them.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;

use super::{
    dead_letter_pipeline, read_and_outcome_counts, records_with_bad, wait_for_balanced_metrics,
    wait_for_rows_and_dead_letters,
};
use crate::harness::{Mysql, TIMEOUT, TestDatabaseServer, on_both};

on_both!(
    #[slow_on(mysql)]
    invalid_field_is_dead_lettered_and_logged_without_its_value,
    #[slow_on(mysql)]
    invalid_utf_8_is_dead_lettered_unchanged,
    #[slow_on(mysql)]
    rows_stay_in_offset_order_after_a_failed_flush,
);

/// What differs between the databases in these tests.
trait Dialect: TestDatabaseServer {
    /// A query that returns each dead letter as one line.
    const SELECT_DEAD_LETTERS: &str;
    /// An expression for the record's value in lowercase hexadecimal digits.
    const VALUE_IN_HEX: &str;
    /// The SQLSTATE that is stored for text in a numeric column, or `-` if there is none.
    const NOT_A_NUMBER_STATE: &str;

    /// Returns the schema or database that qualifies the names of tables.
    fn qualifier(&self) -> &str;
}

impl Dialect for Schema {
    const SELECT_DEAD_LETTERS: &str = "SELECT concat_ws(' ', (consumer_group = topic)::int, partition_id, record_offset,
        convert_from(record_key, 'UTF8'), convert_from(record_value, 'UTF8'), encode(record_headers, 'hex'),
        (EXTRACT(EPOCH FROM record_timestamp) * 1000)::bigint, class, reason, COALESCE(sql_state, '-'), target_table, COALESCE(target_column, '-'),
        attempts, status, (first_seen = last_seen)::int)
        FROM oncesink_dead_letters ORDER BY topic, partition_id, record_offset";
    const VALUE_IN_HEX: &str = "encode(record_value, 'hex')";
    const NOT_A_NUMBER_STATE: &str = "22P02";

    fn qualifier(&self) -> &str {
        self.name()
    }
}

impl Dialect for Mysql {
    const SELECT_DEAD_LETTERS: &str = "SELECT concat_ws(' ', consumer_group = topic, partition_id, record_offset,
        CONVERT(record_key USING utf8mb4), CONVERT(record_value USING utf8mb4), lower(hex(record_headers)),
        CAST(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', record_timestamp) / 1000 AS SIGNED), class, reason, COALESCE(sql_state, '-'), target_table,
        COALESCE(target_column, '-'), attempts, status, first_seen = last_seen)
        FROM oncesink_dead_letters ORDER BY topic, partition_id, record_offset";
    const VALUE_IN_HEX: &str = "lower(hex(record_value))";
    const NOT_A_NUMBER_STATE: &str = "-";

    fn qualifier(&self) -> &str {
        self.database.name()
    }
}

async fn invalid_field_is_dead_lettered_and_logged_without_its_value<P: Dialect>() {
    let mut pipeline = dead_letter_pipeline::<P>("misfit", 2, "writers = 1").await;
    let mut records = pipeline.records(1, 1_000);
    // This counts the invalid record as produced.
    let _ = pipeline.records(1, 1);
    let value = "{\"partition_id\":1,\"seq\":\"TOP-SECRET-4711\",\"note\":\"n\",\"amount\":1}";
    let invalid = Record::to(1).key("k-1").value(value).header("trace", Some(b"t")).header("none", None);
    records.insert(500, invalid.timestamp(1_700_000_000_123));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let process = pipeline.run();
    let http = Http::of(&process).await;
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 1_001).await;

    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 1_000);
    let table = format!("{}.{}", pipeline.schema.qualifier(), pipeline.topic);
    let state = P::NOT_A_NUMBER_STATE;
    // These are the two encoded headers: `trace` has the value `t`, and `none` has no value.
    let headers = "040a7472616365027408".to_owned() + "6e6f6e6501";
    assert_eq!(
        pipeline.schema.texts(P::SELECT_DEAD_LETTERS).await,
        [format!(
            "1 1 500 k-1 {value} {headers} 1700000000123 value not_a_number {state} {table} seq 1 new 1"
        )]
    );

    let reason = [("topic", pipeline.topic.as_str()), ("reason", "not_a_number")];
    assert_eq!(scrape.value("oncesink_records_dead_lettered_total", &reason), Some(1.0));
    assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), 1.0);
    assert_eq!(scrape.sum("oncesink_records_written_total", &[]), 1_000.0);

    let line = process.wait_for_line(|line| line.text.contains("dead-lettered: "), TIMEOUT).await.text;
    for expected in
        [&format!("{}/1@500 ", pipeline.topic), "WARN", "field \\\"seq\\\"", "column", "not_a_number", &table]
    {
        assert!(line.contains(expected), "{expected}: {line}");
    }
    assert!(!process.text().contains("TOP-SECRET-4711"), "{}", process.text());
    assert!(process.text().contains("a bad record is saved as a dead letter"), "{}", process.text());

    let (code, lines) = pipeline.command(&["status"]).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    assert!(
        code == 0
            && text
                .contains(&format!("{}: 1 new dead letter, see: oncesink dead-letters list", pipeline.topic)),
        "{text}"
    );
}

async fn invalid_utf_8_is_dead_lettered_unchanged<P: Dialect>() {
    let mut pipeline = dead_letter_pipeline::<P>("bytes", 1, "").await;
    let mut records = pipeline.records(0, 99);
    let _ = pipeline.records(0, 1);
    records.insert(50, Record::to(0).value(b"{\"n\":\"\xC3\x28\"}".to_vec()));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    pipeline.run_until_end().await;

    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 99);
    let sql = format!("SELECT concat(class, {}) FROM oncesink_dead_letters", P::VALUE_IN_HEX);
    assert_eq!(pipeline.schema.texts(&sql).await, ["decode7b226e223a22c328227d"]);
}

/// Batches fail because their connection is cut, while later batches are already waiting. A trigger copies
/// each row to `latest`, which must end up with the last record of the log.
async fn rows_stay_in_offset_order_after_a_failed_flush<P: Dialect>() {
    let mut pipeline = dead_letter_pipeline::<P>("flush", 1, "batch = { rows = 50 }").await;
    let trigger =
        P::after_insert("keep_latest", &pipeline.topic, "NEW.seq >= 0", "UPDATE latest SET v = NEW.seq;");
    pipeline
        .schema
        .execute(&format!(
            "CREATE TABLE latest (k int PRIMARY KEY, v bigint); INSERT INTO latest VALUES (5, NULL);
             ALTER TABLE \"{}\" ADD COLUMN arrived serial; {trigger}",
            pipeline.topic
        ))
        .await;

    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    for point in
        [Point::CommitOf(pipeline.write_statement_text()), Point::Statement("oncesink_dead_letters".into())]
    {
        proxy.arm_times(2, point, Action::CutBefore);
    }

    let bad_offsets: Vec<i64> = (0..500).step_by(49).collect();
    let records = records_with_bad(&mut pipeline, 0, 500, &bad_offsets);
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let process = pipeline.run();
    let bad: Vec<(i32, i64)> = bad_offsets.iter().map(|offset| (0, *offset)).collect();
    wait_for_rows_and_dead_letters(&pipeline, &bad).await;

    assert_eq!(proxy.seen().cuts, 4, "all four cuts must have happened: {}", process.text());
    assert_eq!(pipeline.schema.number("SELECT v FROM latest").await, 499);

    let out_of_order = format!(
        "SELECT count(*) FROM (SELECT seq - lag(seq) OVER (ORDER BY arrived) AS step FROM \"{}\") AS s WHERE step <= 0",
        pipeline.topic
    );
    assert_eq!(pipeline.schema.number(&out_of_order).await, 0, "rows must be written in offset order");

    let http = Http::of(&process).await;
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 500).await;
    assert_eq!(read_and_outcome_counts(&scrape, &pipeline.topic), (500.0, 500.0));
}
