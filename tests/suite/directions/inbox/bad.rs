//! The event id of a bad record is not stored, so a later record with the same id is still written.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{KEYLESS_COLUMNS, event, pipeline, rows, rows_after, run_command, with_id};
use crate::harness::{TIMEOUT, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    duplicate_of_a_bad_record_is_written_and_replay_adds_no_duplicate
);

/// Returns an event with a field that has no column yet.
fn with_unknown_field(id: i64, v: i64) -> Record {
    with_id(0, id).value(format!("{{\"id\":{id},\"v\":{v},\"extra\":1}}"))
}

async fn duplicate_of_a_bad_record_is_written_and_replay_adds_no_duplicate<P: TestDatabase>() {
    let pipeline = pipeline::<P>("bad_first", KEYLESS_COLUMNS, "on_bad_record = \"dead-letter\"").await;
    let refused = [event(0, 1, -1), event(0, 1, 2), event(0, 1, 3)];
    let unreadable = [
        with_unknown_field(2, 1),
        event(0, 2, 2),
        with_unknown_field(3, -1),
        with_unknown_field(3, 2),
        with_unknown_field(3, 3),
    ];
    let records = refused.into_iter().chain(unreadable).chain([Record::to(0).value("{\"id\":4,\"v\":1}")]);
    assert_eq!(rows_after(&pipeline, records).await, "1=2 2=2");

    let letters =
        "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters ORDER BY record_offset";
    let expected_letters =
        ["0 check", "3 unknown_field", "5 unknown_field", "6 unknown_field", "7 unknown_field", "8 no_id"];
    assert_eq!(pipeline.schema.texts(letters).await, expected_letters);

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN extra bigint", pipeline.topic)).await;
    let output = run_command(&pipeline, "dead-letters replay", 4).await;
    assert!(output.contains("1 replayed, 3 left (duplicate), 2 left (still_bad)"), "{output}");

    // The replay has stored its event id. A duplicate is dropped even if its value is invalid.
    assert_eq!(rows_after(&pipeline, [event(1, 3, 4), with_id(1, 3).value("broken")]).await, "1=2 2=2 3=2");
    assert_eq!(pipeline.schema.texts(letters).await, expected_letters);
}

#[tokio::test(flavor = "multi_thread")]
async fn duplicate_is_written_if_the_first_record_never_commits() {
    let pipeline =
        pipeline::<Schema>("stopped_first", KEYLESS_COLUMNS, "writers = 1\nbatch.linger = \"1 s\"").await;
    pipeline
        .kafka
        .produce(&pipeline.topic, [event(0, 1, -1), event(0, 2, 1), event(1, 2, 2), event(1, 1, 2)])
        .await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    assert_ne!(code, 0, "{lines:?}");
    assert_eq!((rows(&pipeline).await.as_str(), pipeline.stored_offset(0).await), ("1=2 2=2", 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn records_that_depend_on_the_duplicate_of_a_bad_record_are_not_skipped() {
    let lines = "on_bad_record = \"skip\"\nbatch.linger = \"500 ms\"";
    let pipeline = pipeline::<Schema>("needs_copy", KEYLESS_COLUMNS, lines).await;
    let table = &pipeline.topic;
    let in_order = format!(
        "CREATE FUNCTION in_order() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
             IF NEW.id > (SELECT count(*) FROM {table}) THEN RAISE 'too early'; END IF; RETURN NEW; END $$;
         CREATE TRIGGER in_order BEFORE INSERT ON {table} FOR EACH ROW EXECUTE FUNCTION in_order()"
    );
    pipeline.schema.execute(&in_order).await;

    // These are enough records for a COPY, for which Postgres reports all bad records at once.
    let records = [event(0, 0, -1)].into_iter().chain((0..600).map(|id| event(0, id, 1)));
    assert_eq!(rows_after(&pipeline, records).await.split(' ').count(), 600);
}
