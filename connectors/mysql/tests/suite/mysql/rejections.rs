//! Splitting a batch reports exactly the records that fail when they are written one by one.

use oncesink::{BadRecord, Reason};

use crate::fixture::{Fixture, batch};

const TABLES: &str = "
    CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (0);
    CREATE TABLE t (id int PRIMARY KEY, code int UNIQUE, n int CHECK (n >= 0), p int, FOREIGN KEY (p) REFERENCES parent (id))";
const INSERT: &str = "INSERT INTO t VALUES (:id, :code, :n, :p)";

fn row(id: i64, code: i64, n: i64, parent: i64) -> String {
    format!(r#"{{"id":{id},"code":{code},"n":{n},"p":{parent}}}"#)
}

fn reasons(bad: &[BadRecord]) -> Vec<(i64, Reason)> {
    bad.iter().map(|bad| (bad.offset, bad.reason)).collect()
}

#[tokio::test]
async fn violations_of_every_kind_are_found_on_mysql() {
    let fixture = Fixture::new("frequent", TABLES).await;
    let record = |id: i64| match id % 10 {
        _ if id >= 12 => (row(id, 0, 0, 0), Some(Reason::Unique)),
        1 => (row(id, id, -1, 0), Some(Reason::Check)),
        // This code is free only because the previous record is rejected.
        2 => (row(id, id - 1, 0, 0), None),
        3 => (row(id, id - 2, 0, 0), Some(Reason::Unique)),
        7 => (row(id, id, 0, 1), Some(Reason::ForeignKey)),
        _ => (row(id, id, 0, 0), None),
    };
    let values = Vec::from_iter((0..15).map(|id| record(id).0));
    let expected = Vec::from_iter((0..15).filter_map(|id| Some((id, record(id).1?))));
    let custom = format!(r#"{{"sql":"{INSERT}"}}"#);
    for table in ["{}", r#"{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}"#, &custom] {
        let bad = fixture.search(table, batch(&values)).await;
        assert_eq!(reasons(&bad), expected, "{table}");
        let (first, last) = (&bad[1], bad.last().unwrap());
        assert_eq!((last.column.as_deref(), last.sql_state.as_deref()), (Some("code"), Some("23000")));
        assert_eq!(first.message, last.message);
        fixture.database.execute("DELETE FROM t").await;
    }
}

#[tokio::test]
async fn a_rejected_record_leaves_nothing_that_makes_a_later_one_bad_on_mysql() {
    let fixture =
        Fixture::new("traces", &format!("{TABLES}; CREATE TABLE claims (id int PRIMARY KEY)")).await;
    // Every record claims its id, and each good record repeats the id of a rejected one.
    let values = Vec::from_iter((0..6).map(|nth| row(nth / 2, nth, nth % 2 - 1, 0)));
    let expected = Vec::from_iter((0..6).step_by(2).map(|offset| (offset, Reason::Check)));
    let two_tables = r#"[{"table":"claims","unknown_fields":"ignore"},{"table":"t"}]"#;
    assert_eq!(reasons(&fixture.search(two_tables, batch(&values)).await), expected);
    let trigger = "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW INSERT INTO claims VALUES (NEW.id)";
    fixture.database.execute("DELETE FROM t; DELETE FROM claims").await;
    fixture.database.execute(trigger).await;
    assert_eq!(reasons(&fixture.search("{}", batch(&values)).await), expected);
}

#[tokio::test]
async fn the_results_of_a_procedure_do_not_shift_the_position_of_an_error_on_mysql() {
    let procedure = "CREATE PROCEDURE p(n int) BEGIN
        SELECT n FROM DUAL WHERE n % 2; IF n % 3 = 0 THEN SELECT 1; END IF;
        IF n % 4 = 1 THEN SIGNAL SQLSTATE '45000'; END IF; END";
    let fixture = Fixture::new("procedure", procedure).await;
    let values = Vec::from_iter((0..12).map(|n| format!(r#"{{"n":{n}}}"#)));
    let bad = fixture.search(r#"{"sql":"CALL p(:n)"}"#, batch(&values)).await;
    assert_eq!(reasons(&bad), [1, 5, 9].map(|offset| (offset, Reason::Trigger)));
}

#[tokio::test]
async fn ignore_in_a_custom_statement_skips_only_duplicates_on_mysql() {
    let fixture = Fixture::new("hidden", TABLES).await;
    let values = Vec::from_iter((0..12).map(|id| row(id, id / 2, 0, i64::from(id % 4 == 0))));
    let table = format!(r#"{{"sql":"{}"}}"#, INSERT.replace("INSERT", "INSERT IGNORE"));
    let expected = Vec::from_iter((0..12).step_by(4).map(|offset| (offset, Reason::ForeignKey)));
    assert_eq!(reasons(&fixture.search(&table, batch(&values)).await), expected);
}
