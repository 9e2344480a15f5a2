//! Records that the sink did not write, for a reason that is recorded or can be repeated, are not expected.

use oncesink_test_support::kafka::Record;
use serde_json::json;

use super::{EQUAL, INSERT, command, load, numbered, pipeline, succeed, verify};
use crate::harness::{Sqlite, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_deleted_dead_letter_leaves_a_doubt_until_its_record_expires,
    #[slow_on(mysql, sqlite)]
    dead_letters_have_rows_only_after_a_replay,
    #[slow_on(mysql, sqlite)]
    a_corrected_dead_letter_is_expected_as_it_was_replayed,
    #[slow_on(mysql, sqlite)]
    skipped_bad_records_are_found_again_by_the_constraints,
    #[ignore = "slow"]
    the_start_and_every_skip_and_reset_decide_what_is_expected,
    #[slow_on(mysql, sqlite)]
    rows_that_a_reset_deleted_are_not_expected,
    #[slow_on(mysql, sqlite)]
    duplicates_are_left_out_as_the_inbox_left_them_out,
);

async fn dead_letters_have_rows_only_after_a_replay<P: TestDatabase>() {
    let tables = "CREATE TABLE parents (n integer PRIMARY KEY); INSERT INTO parents VALUES (0);
                  CREATE TABLE t (id integer, n integer, FOREIGN KEY (n) REFERENCES parents (n))";
    let lines = format!("on_bad_record = 'dead-letter'\nforeign_key_wait = '0s'\n{INSERT}");
    let pipeline = pipeline::<P>(1, tables, &lines).await;
    let records = [numbered(0, 0, 0), numbered(0, 1, 1), numbered(0, 2, 2), Record::to(0).value("{")];
    load(&pipeline, records).await;
    assert_eq!(verify(&pipeline, EQUAL).await["records"]["dead_letters"], 3);

    pipeline.schema.execute("INSERT INTO parents VALUES (1), (2)").await;
    command(&pipeline, "dead-letters replay").await;
    succeed(&pipeline, "dead-letters discard --reason test").await;
    let records = &verify(&pipeline, EQUAL).await["records"];
    assert_eq!((&records["replayed"], &records["dead_letters"]), (&json!(3), &json!(1)));

    pipeline
        .schema
        .execute("DELETE FROM t WHERE id = 1; DELETE FROM oncesink_dead_letters WHERE record_offset = 3")
        .await;
    verify(&pipeline, "exit 1, missing 1, rejected_records").await;
}

async fn a_deleted_dead_letter_leaves_a_doubt_until_its_record_expires<P: TestDatabase>() {
    let tables = "CREATE TABLE parents (n integer PRIMARY KEY); INSERT INTO parents VALUES (0);
                  CREATE TABLE t (id integer, n integer, FOREIGN KEY (n) REFERENCES parents (n))";
    let lines = format!("on_bad_record = 'dead-letter'\nforeign_key_wait = '0s'\n{INSERT}");
    let pipeline = pipeline::<P>(1, tables, &lines).await;
    load(&pipeline, [numbered(0, 0, 1), numbered(0, 1, 0)]).await;
    succeed(&pipeline, "dead-letters discard --reason test").await;
    succeed(&pipeline, "dead-letters delete --reason test").await;
    verify(&pipeline, "exit 4, unverified 1, deleted_dead_letters").await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
    pipeline.schema.execute("DELETE FROM t").await;
    verify(&pipeline, "exit 1, missing 1, retention").await;
}

async fn a_corrected_dead_letter_is_expected_as_it_was_replayed<P: TestDatabase>() {
    let lines = format!("on_bad_record = 'dead-letter'\n{INSERT}");
    let pipeline = pipeline::<P>(1, "CREATE TABLE t (id integer, n integer)", &lines).await;
    load(&pipeline, [numbered(0, 0, 0), Record::to(0).value("{"), numbered(0, 2, 2)]).await;
    let value = r#"'{"id":1,"n":1}'"#;
    let bytes = if P::KIND == "sqlite" { format!("CAST({value} AS BLOB)") } else { value.to_owned() };
    pipeline.schema.execute(&format!("UPDATE oncesink_dead_letters SET record_value = {bytes}")).await;
    succeed(&pipeline, "dead-letters replay").await;
    assert_eq!(verify(&pipeline, EQUAL).await["records"]["replayed"], 3);
    pipeline.schema.execute("INSERT INTO t VALUES (1, 1)").await;
    verify(&pipeline, "exit 1, extra 1").await;
}

async fn skipped_bad_records_are_found_again_by_the_constraints<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer CHECK (n >= 0))";
    let pipeline = pipeline::<P>(1, table, &format!("on_bad_record = 'skip'\n{INSERT}")).await;
    let bad = [numbered(0, 3, 33), numbered(0, 20, -1), Record::to(0).value("{")];
    load(&pipeline, (0..10).map(|id| numbered(0, id, id)).chain(bad).chain([numbered(0, 21, 1)])).await;
    assert_eq!(verify(&pipeline, EQUAL).await["records"]["bad"], 3);
    pipeline.schema.execute("DELETE FROM t WHERE id = 5").await;
    verify(&pipeline, "exit 1, missing 1").await;

    // A foreign key is not replayed, so it could have refused the records of both absent rows.
    let with_parent = "CREATE TABLE copy AS SELECT * FROM t; DROP TABLE t;
        CREATE TABLE t (id integer PRIMARY KEY, n integer CHECK (n >= 0), parent integer,
                        FOREIGN KEY (parent) REFERENCES t (id));
        INSERT INTO t SELECT id, n, NULL FROM copy";
    pipeline.schema.execute(with_parent).await;
    verify(&pipeline, "exit 4, unverified 2, skipped_records").await;
}

async fn the_start_and_every_skip_and_reset_decide_what_is_expected<P: TestDatabase>() {
    let pipeline =
        pipeline::<P>(1, "CREATE TABLE t (id integer, n integer)", &format!("start = 'latest'\n{INSERT}"))
            .await;
    let records = |ids: std::ops::Range<i64>| ids.map(|id| numbered(0, id, 0));
    load(&pipeline, records(0..5)).await;
    pipeline
        .kafka
        .produce(&pipeline.topic, records(5..8).chain([Record::to(0).value("{")]).chain(records(9..20)))
        .await;
    assert_eq!(command(&pipeline, "run --until-end").await.0, 4);
    succeed(&pipeline, "skip @/0 --expect 8 --reason test").await;
    succeed(&pipeline, "reset @/0 --to 15 --reason test").await;
    pipeline.run_until_end().await;
    // Retention may remove what the sink has never read.
    pipeline.kafka.delete_records(&pipeline.topic, 0, 5).await;
    let counted = &verify(&pipeline, EQUAL).await["records"];
    assert_eq!((&counted["replayed"], &counted["skipped_offsets"]), (&json!(8), &json!(7)));

    succeed(&pipeline, "reset @/0 --to 13 --write-again --reason test").await;
    verify(&pipeline, "exit 4, unverified 5, reset").await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("DELETE FROM t WHERE id = 13").await;
    verify(&pipeline, "exit 1, missing 1, extra 5").await;
}

async fn rows_that_a_reset_deleted_are_not_expected<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer, n integer, p integer, o bigint)";
    let pipeline =
        pipeline::<P>(2, table, "table = { table = 't', columns = { p = 'partition', o = 'offset' } }").await;
    load(&pipeline, (0..10).map(|id| numbered((id % 2) as i32, id, id))).await;
    succeed(&pipeline, "reset @ --to 2 --delete-rows --reason test").await;
    succeed(&pipeline, "reset @ --to latest --reason test").await;
    assert_eq!(verify(&pipeline, EQUAL).await["records"]["skipped_offsets"], 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_a_reset_kept_beyond_the_stored_offset_are_expected() {
    let table = "CREATE TABLE t (id integer, n integer, p integer, o bigint)";
    let pipeline =
        pipeline::<Sqlite>(1, table, "table = { table = 't', columns = { p = 'partition', o = 'offset' } }")
            .await;
    load(&pipeline, (0..10).map(|id| numbered(0, id, id))).await;
    succeed(&pipeline, "reset @ --to 4 --write-again --reason test").await;
    succeed(&pipeline, "reset @ --to 2 --delete-rows --reason test").await;
    succeed(&pipeline, "reset @ --to latest --reason test").await;
    assert_eq!(pipeline.schema.count("t").await, 8);
    assert_eq!(verify(&pipeline, EQUAL).await["records"]["skipped_offsets"], 2);
}

async fn duplicates_are_left_out_as_the_inbox_left_them_out<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>(2, "CREATE TABLE t (id integer, n integer)", "").await;
    pipeline.sink_lines = format!("dedupe = 'key'\n{INSERT}");
    succeed(&pipeline, "migrate").await;
    // The copy in the later partition is written first.
    load(&pipeline, [numbered(1, 1, 1), numbered(1, 2, 1), numbered(1, 2, 2)]).await;
    load(&pipeline, [numbered(0, 1, 0), numbered(0, 3, 0)]).await;
    assert_eq!(verify(&pipeline, EQUAL).await["records"]["duplicates"], 2);
    pipeline.schema.execute("DELETE FROM oncesink_seen WHERE partition_id = 0 OR record_offset = 1").await;
    assert_eq!(verify(&pipeline, EQUAL).await["records"]["duplicates"], 2);
    pipeline.schema.execute("DELETE FROM oncesink_seen").await;
    verify(&pipeline, "exit 4, unverified 2, expired_ids").await;
}
