//! A bad record does not use up its id.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{PLAIN, event, pipeline, rows, rows_after, verb, with_id};
use crate::harness::{TIMEOUT, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    the_copy_of_a_bad_record_is_written_and_a_replay_doubles_nothing
);

/// With a field whose column comes later.
fn early(id: i64, v: i64) -> Record {
    with_id(0, id).value(format!("{{\"id\":{id},\"v\":{v},\"extra\":1}}"))
}

async fn the_copy_of_a_bad_record_is_written_and_a_replay_doubles_nothing<P: TestDatabase>() {
    let pipeline = pipeline::<P>("bad_first", PLAIN, "on_bad_record = \"dead-letter\"").await;
    let refused = [event(0, 1, -1), event(0, 1, 2), event(0, 1, 3)];
    let unreadable = [early(2, 1), event(0, 2, 2), early(3, -1), early(3, 2), early(3, 3)];
    let records = refused.into_iter().chain(unreadable).chain([Record::to(0).value("{\"id\":4,\"v\":1}")]);
    assert_eq!(rows_after(&pipeline, records).await, "1=2 2=2");
    let letters =
        "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters ORDER BY record_offset";
    let kept =
        ["0 check", "3 unknown_field", "5 unknown_field", "6 unknown_field", "7 unknown_field", "8 no_id"];
    assert_eq!(pipeline.schema.texts(letters).await, kept);

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN extra bigint", pipeline.topic)).await;
    let said = verb(&pipeline, "dead-letters replay", 4).await;
    assert!(said.contains("1 replayed, 3 left (duplicate), 2 left (still_bad)"), "{said}");
    // The replay stored its id; and a copy is not bad, whatever it holds.
    assert_eq!(rows_after(&pipeline, [event(1, 3, 4), with_id(1, 3).value("broken")]).await, "1=2 2=2 3=2");
    assert_eq!(pipeline.schema.texts(letters).await, kept);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_record_that_never_commits_does_not_take_its_copy_along() {
    let pipeline = pipeline::<Schema>("stopped_first", PLAIN, "writers = 1\nbatch.linger = \"1 s\"").await;
    pipeline
        .kafka
        .produce(&pipeline.topic, [event(0, 1, -1), event(0, 2, 1), event(1, 2, 2), event(1, 1, 2)])
        .await;
    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    assert_ne!(code, 0, "{lines:?}");
    assert_eq!((rows(&pipeline).await.as_str(), pipeline.stored_offset(0).await), ("1=2 2=2", 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_needs_the_row_of_such_a_copy_is_not_skipped() {
    let lines = "on_bad_record = \"skip\"\nbatch.linger = \"500 ms\"";
    let pipeline = pipeline::<Schema>("needs_copy", PLAIN, lines).await;
    let table = &pipeline.topic;
    let in_order = format!(
        "CREATE FUNCTION in_order() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
             IF NEW.id > (SELECT count(*) FROM {table}) THEN RAISE 'too early'; END IF; RETURN NEW; END $$;
         CREATE TRIGGER in_order BEFORE INSERT ON {table} FOR EACH ROW EXECUTE FUNCTION in_order()"
    );
    pipeline.schema.execute(&in_order).await;
    // Enough for a COPY, of which Postgres names all bad records at once.
    let records = [event(0, 0, -1)].into_iter().chain((0..600).map(|id| event(0, id, 1)));
    assert_eq!(rows_after(&pipeline, records).await.split(' ').count(), 600);
}
