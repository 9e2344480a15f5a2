//! Fields that the mapping does not use are reported, at any depth.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::{Line, Process};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{eventually, eventually_within};

use crate::harness::{Sqlite, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, on_both, row};

on_both!(
    #[slow_on(mysql)]
    a_start_whose_first_records_are_all_bad_does_not_begin,
    #[slow_on(mysql)]
    a_flood_of_bad_records_stops_its_partition_until_a_person_speaks,
);

/// A record of the ledger with a field more than the table has columns.
fn coloured(partition: i32, seq: i64) -> Record {
    Record::to(partition).value(row(partition, seq).replacen('{', "{\"colour\":\"hunter2\",", 1))
}

async fn says(process: &Process, words: &[&str]) -> String {
    let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    let found = move |line: &Line| words.iter().all(|word| line.text.contains(word));
    process.wait_for_line(found, TIMEOUT).await.text
}

async fn end(process: Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}

/// With a wrong mapping a whole topic would be set aside in a second, and the end be reached.
async fn a_start_whose_first_records_are_all_bad_does_not_begin<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("all_bad", 1).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    pipeline.kafka.produce(&pipeline.topic, (0..30).map(|seq| coloured(0, seq)).collect::<Vec<_>>()).await;
    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    assert_eq!(code, 3, "{text}");
    assert!(text.contains("the first 20 records of topic") && text.contains("colour"), "{text}");
    assert!(!text.contains("hunter2"), "a value is told: {text}");
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 0);

    pipeline.sink_lines.push_str("\nbad_records_max = \"none\"");
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 30, "meant so");
    let columns = "SELECT count(*) FROM oncesink_dead_letters WHERE reason = 'unknown_field' AND target_column = 'colour'";
    assert_eq!(pipeline.schema.number(columns).await, 30, "the field can be asked for");
}

/// Neither a restart nor time goes on behind it, and both leave it told; after the table is fixed and a person has said so, each record is a row, once.
async fn a_flood_of_bad_records_stops_its_partition_until_a_person_speaks<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("flood", 2).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"\nbad_records_max = 20\nwriters = 1".to_owned();
    pipeline.produce(5).await;
    let process = pipeline.run();
    pipeline.wait_for_rows(10).await;
    pipeline.kafka.produce(&pipeline.topic, (5..105).map(|seq| coloured(0, seq)).collect::<Vec<_>>()).await;
    let place = format!("{}/0", pipeline.topic);
    says(
        &process,
        &[&place, "stopped", "for the same reason (unknown_field)", "colour", "oncesink resume ledger"],
    )
    .await;
    let stored = pipeline.stored_offset(0).await;
    assert!((5..25).contains(&stored), "{stored}");
    let state = "SELECT count(*) FROM kafka_offsets WHERE partition_id = 0 AND state = 'paused'";
    eventually_within(TIMEOUT, || pipeline.schema.number(state), |paused| *paused == 1).await;
    process.kill9();

    let process = pipeline.run();
    let why = "for the same reason (unknown_field)";
    says(&process, &[&place, "stopped", why, "oncesink resume ledger"]).await;
    let http = Http::of(&process).await;
    let told = async || {
        let (status, text) = http.get("/readyz").await;
        (status == 200 && text.contains(&place) && text.contains(why)).then_some(())
    };
    eventually(TIMEOUT, told).await;
    let standing = async || http.scrape().await.value("oncesink_standstills", &[("cause", "stopped")]);
    assert_eq!(standing().await, Some(1.0));
    let (_, lines) = pipeline.command(&["status"]).run(TIMEOUT).await;
    assert!(lines.iter().any(|line| line.text.contains(&place) && line.text.contains(why)), "{lines:?}");
    let more = pipeline.records(1, 50);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    pipeline.wait_for_rows(60).await;
    assert_eq!(pipeline.stored_offset(0).await, stored, "it stands where it stopped");
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, stored - 5);

    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD COLUMN colour varchar(9)", pipeline.topic))
        .await;
    let (code, lines) = pipeline.command(&["resume", &place]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
    let of_place = format!("SELECT count(*) FROM \"{}\" WHERE partition_id = 0", pipeline.topic);
    let rows = 105 - (stored - 5);
    eventually_within(TIMEOUT, || pipeline.schema.number(&of_place), |count| *count >= rows).await;
    assert_eq!(pipeline.schema.number(&of_place).await, rows);
    let distinct = format!("SELECT count(DISTINCT seq) FROM \"{}\" WHERE partition_id = 0", pipeline.topic);
    assert_eq!(pipeline.schema.number(&distinct).await, rows);
    assert_eq!((http.get("/readyz").await, standing().await), ((200, "ok\n".to_owned()), Some(0.0)));
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_path_that_no_record_has_is_told_by_check_by_the_start_and_while_it_runs() {
    let mut pipeline = TestPipeline::new("typo", 1).await;
    pipeline
        .schema
        .execute(&format!(
            "ALTER TABLE \"{0}\" ADD COLUMN customer_name text, ADD COLUMN customer_id bigint",
            pipeline.topic
        ))
        .await;
    pipeline.sink_lines = "table.columns.customer_name = \"value.customer.nmae\"\ntable.columns.customer_id = \"value.customer.id\"".to_owned();
    let zoe = |seq: i64| {
        let customer = "{\"customer\":{\"id\":1,\"name\":\"Zoe\"},";
        Record::to(0).value(row(0, seq).replacen('{', customer, 1))
    };
    pipeline.kafka.produce(&pipeline.topic, (0..20).map(zoe).collect::<Vec<_>>()).await;
    let told = "value.customer.nmae is in none of 20 records; customer has id, name; did you mean name?";
    let (code, lines) = pipeline.command(&["check"]).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    let mapping = text.lines().find(|line| line.starts_with("mapping")).expect("a line on the mapping");
    assert!(code == 3 && mapping.contains(" FIX ") && mapping.contains(told), "{text}");
    assert!(mapping.contains("value.customer.id in 20 of 20"), "{text}");

    let process = pipeline.run();
    says(&process, &["WARN", told]).await;
    pipeline.wait_for_rows(20).await;
    // More than once within a run it would be noise.
    for round in 1..3 {
        pipeline
            .kafka
            .produce(&pipeline.topic, (round * 20..(round + 1) * 20).map(zoe).collect::<Vec<_>>())
            .await;
        pipeline.wait_for_rows((round + 1) * 20).await;
    }
    let text = process.text();
    assert_eq!(
        text.lines().filter(|line| line.contains("value.customer.nmae is in none")).count(),
        2,
        "{text}"
    );
    end(process).await;
}

/// The server refuses every change of a row whose table is published without a replica identity.
#[tokio::test(flavor = "multi_thread")]
async fn what_would_let_a_published_table_be_changed_is_told_while_it_runs() {
    let mut pipeline = TestPipeline::<Schema>::create("published", 1).await;
    let (schema, topic) = (pipeline.schema.name().to_owned(), pipeline.topic.clone());
    pipeline
        .schema
        .execute(&format!(
            "ALTER TABLE \"{topic}\" ALTER seq SET NOT NULL; CREATE UNIQUE INDEX by_seq ON \"{topic}\" (seq)"
        ))
        .await;
    pipeline.sink_lines =
        "table = { mode = \"upsert\", key = [\"seq\"], key_from = \"value\", delete = \"none\" }".to_owned();
    pipeline.produce(5).await;
    let process = pipeline.run();
    pipeline.wait_for_rows(5).await;
    pipeline.schema.execute(&format!("CREATE PUBLICATION p_{schema} FOR TABLE \"{topic}\"")).await;
    pipeline.produce(5).await;
    let mends = format!("ALTER TABLE {schema}.{topic} REPLICA IDENTITY USING INDEX by_seq");
    says(&process, &[&mends]).await;
    pipeline.schema.execute(&mends).await;
    pipeline.wait_for_all_rows().await;
    end(process).await;
    pipeline.schema.execute(&format!("DROP PUBLICATION p_{schema}")).await;
}

/// The other servers refuse it themselves. SQLite would keep it, and give bytes that are no text to whoever reads the field.
#[tokio::test(flavor = "multi_thread")]
async fn half_of_a_surrogate_pair_in_a_document_is_a_dead_letter_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::create("half_a_pair", 1).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN extra json", pipeline.topic)).await;
    let values = [r#"{"extra":{"emoji":"\ud83c"}}"#, r#"{"extra":{"emoji":"\ud83c\udf89"}}"#];
    pipeline.kafka.produce(&pipeline.topic, values.map(|value| Record::to(0).value(value))).await;
    pipeline.run_until_end().await;
    let kept = format!("SELECT json_extract(extra, '$.emoji') FROM \"{}\"", pipeline.topic);
    assert_eq!(pipeline.schema.texts(&kept).await, ["🎉"]);
    let letters = "SELECT record_offset || ' ' || reason || ' ' || target_column FROM oncesink_dead_letters";
    assert_eq!(pipeline.schema.texts(letters).await, ["0 invalid_json extra"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_part_of_an_object_that_comes_later_and_alone_is_named() {
    let mut pipeline = TestPipeline::new("late_part", 1).await;
    pipeline.sink_lines = "table.columns.note = \"value.customer.name\"".to_owned();
    let process = pipeline.run();
    says(&process, &["claimed"]).await;
    let record = Record::to(0).value(r#"{"seq":1,"customer":{"name":"Zoe","late":1}}"#);
    pipeline.kafka.produce(&pipeline.topic, [record]).await;
    says(&process, &["WARN", "no column is mapped to customer.late"]).await;
    end(process).await;
}

/// With a section that skips the rest, all records would be left out and the end be reached.
#[tokio::test(flavor = "multi_thread")]
async fn a_condition_that_no_record_meets_is_told_by_the_start() {
    let mut pipeline = TestPipeline::new("unmet", 1).await;
    pipeline.sink_lines = "table = [{ when = { \"value.sqe\" = 1 } }, { mode = \"skip\" }]".to_owned();
    pipeline.produce(5).await;
    let process = pipeline.run();
    says(&process, &["WARN", "when: no sampled record matches section 1"]).await;
    end(process).await;
}
