//! Splitting a batch finds all records that the server rejects, and blames no others.

use oncesink::{BadRecord, Batch, Class, Reason};

use crate::fixture::{Fixture, batch, failure, keyed};

fn suspected(values: &[&str]) -> Batch {
    let mut batch = batch(values);
    batch.suspect();
    batch
}

fn reasons(bad: Vec<BadRecord>) -> Vec<(i64, Reason)> {
    assert!(!format!("{bad:?}").contains("hush"), "{bad:?}");
    bad.iter().map(|bad| (bad.offset, bad.reason)).collect()
}

#[tokio::test]
async fn each_record_is_judged_after_the_good_ones_and_without_the_bad_ones() {
    let sql = "CREATE TYPE mood AS ENUM ('calm');
        CREATE TABLE t (id int PRIMARY KEY CHECK (id > 0), mood mood, note text, list int[]);
        CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS
            $$ BEGIN RAISE '%', NEW.note USING ERRCODE = 'ZZ001'; END $$;
        CREATE TRIGGER refuse BEFORE INSERT ON t FOR EACH ROW WHEN (NEW.note > '') EXECUTE FUNCTION refuse()";
    let records = batch(&[
        r#"[{"id":1,"list":[1]},{"id":0},{"id":9,"list":[2]}]"#,
        r#"{"id":1,"list":[3]}"#,
        r#"{"id":1}"#,
        r#"{"id":2,"mood":"hush"}"#,
        r#"{"id":2,"note":"hush"}"#,
        r#"{"id":2,"mood":"calm"}"#,
    ]);
    assert_eq!(
        reasons(Fixture::new("judged", sql).await.search("{}", records).await),
        [(0, Reason::Check), (2, Reason::Unique), (3, Reason::ServerData), (4, Reason::ServerData)]
    );
}

#[tokio::test]
async fn the_rows_of_a_record_are_rolled_back_together_at_the_end_of_a_block() {
    let fixture = Fixture::new("long", "CREATE TABLE t (id int PRIMARY KEY CHECK (id > 0))").await;
    let rows: Vec<String> = (0..5100).rev().map(|id| format!(r#"{{"id":{id}}}"#)).collect();
    let records = batch(&[&format!("[{}]", rows.join(",")), r#"{"id":5000}"#, r#"{"id":5000}"#]);
    assert_eq!(reasons(fixture.search("{}", records).await), [(0, Reason::Check), (2, Reason::Unique)]);
}

#[tokio::test]
async fn records_that_fail_only_in_the_order_of_their_keys_are_written() {
    let sql = "CREATE TABLE t (id int PRIMARY KEY, email text UNIQUE); INSERT INTO t VALUES (2, 'a')";
    let fixture = Fixture::new("handed_over", sql).await;
    let records = batch(&[r#"{"id":2,"email":"b"}"#, r#"{"id":1,"email":"a"}"#]);
    fixture.put_with(r#"{"mode":"upsert","key_from":"value","delete":"none"}"#, records).await.unwrap();
    assert_eq!(fixture.rows("TABLE t").await, [r#"{"id":1,"email":"a"}"#, r#"{"id":2,"email":"b"}"#]);
}

#[tokio::test]
async fn a_record_with_a_missing_row_does_not_make_a_later_one_miss_its_row() {
    let fixture = Fixture::new("partly", "CREATE TABLE t (id int); INSERT INTO t VALUES (1)").await;
    let records = batch(&[r#"[{"id":1},{"id":2}]"#, r#"{"id":1}"#]);
    let result = fixture.search(r#"{"sql":"UPDATE t SET id = -id WHERE id = :id"}"#, records).await;
    assert_eq!(reasons(result), [(0, Reason::MissingRow)]);
}

#[tokio::test]
async fn a_record_is_not_blamed_for_a_constraint_that_is_checked_late() {
    for (sql, records, expected) in [
        // The first record is bad, but that shows only after it has made the second one fail.
        (
            "CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES t INITIALLY DEFERRED)",
            [r#"{"id":1,"parent":9}"#, r#"{"id":1}"#],
            (0, Reason::ForeignKey),
        ),
        // The rows of the first record are valid only in one statement.
        (
            "CREATE TABLE t (id int PRIMARY KEY CHECK (id > 0), parent int REFERENCES t)",
            [r#"[{"id":1,"parent":2},{"id":2,"parent":1}]"#, r#"{"id":0}"#],
            (1, Reason::Check),
        ),
    ] {
        let bad = Fixture::new("late", sql).await.search("{}", batch(&records)).await;
        assert_eq!(reasons(bad), [expected], "{sql}");
    }
}

#[tokio::test]
async fn a_record_whose_partition_may_still_be_created_is_not_bad() {
    let fixture = Fixture::new("no_partition", "CREATE TABLE t (id int) PARTITION BY LIST (id)").await;
    let result = fixture.put_with("{}", suspected(&[r#"{"id":1}"#])).await;
    assert_eq!(failure(result.unwrap_err()).class, Class::SickObject);
}

#[tokio::test]
async fn an_update_after_a_rejected_delete_finds_its_row() {
    let sql = "CREATE TABLE t (id int PRIMARY KEY, a int); CREATE TABLE child (id int REFERENCES t);
        INSERT INTO t VALUES (1), (2); INSERT INTO child VALUES (1)";
    let fixture = Fixture::new("not_deleted", sql).await;
    let update = Some(r#"{"a":1}"#);
    let records = keyed(&[("1", None), ("1", update), ("2", None), ("2", update)]);
    let result = fixture.search(r#"{"mode":"update","delete":"tombstone"}"#, records).await;
    assert_eq!(reasons(result), [(0, Reason::ForeignKey), (3, Reason::MissingRow)]);
}

#[tokio::test]
async fn an_upsert_after_an_update_of_a_missing_row_creates_it_for_later_updates() {
    let sql = "CREATE TABLE t (id int PRIMARY KEY, note text, parent int REFERENCES t ON DELETE CASCADE)";
    let fixture = Fixture::new("created", sql).await;
    let partial = Some(r#"{"op":"u","before":null,"after":{"id":1,"note":"__debezium_unavailable_value"}}"#);
    let whole = Some(r#"{"op":"u","before":null,"after":{"id":1,"note":"a"}}"#);
    let delete = Some(r#"{"op":"d","before":{"id":2},"after":null}"#);
    let records = keyed(&[("1", partial), ("1", whole), ("2", delete), ("1", partial)]);
    assert_eq!(reasons(fixture.search(r#"{"format":"debezium"}"#, records).await), [(0, Reason::MissingRow)]);
}

#[tokio::test]
async fn a_row_that_was_encoded_before_an_alter_does_not_make_its_record_bad() {
    let fixture = Fixture::new("stale", "CREATE TABLE t (id int)").await;
    let sink = fixture.open(r#"{"table":{"unknown_fields":"ignore"}}"#, &["t"]).await.unwrap();
    fixture.schema.execute("ALTER TABLE t ADD note text NOT NULL").await;
    let written = fixture.write(&sink, &mut suspected(&[r#"{"id":1,"note":"n"}"#])).await;
    assert_eq!(failure(written.unwrap_err()).class, Class::StaleCatalog);
}
