//! Splitting a batch reports exactly the records that fail when they are written one by one.

use std::collections::HashSet;

use oncesink::mysql::Tx;
use oncesink::sqlx::{Executor, Row};
use oncesink::{BadRecord, Reason, SinkError};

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

async fn insert_statements(tx: &mut Tx) -> usize {
    let row = tx.sql().fetch_one("SHOW SESSION STATUS LIKE 'Com_insert'").await.unwrap();
    row.try_get_unchecked::<String, _>(1).unwrap().parse().unwrap()
}

/// Searches a batch once, and returns its bad records and the number of INSERT statements.
async fn search_once(fixture: &Fixture, values: &[String]) -> (Vec<(i64, Reason)>, usize) {
    let sink = fixture.open("{}", &["t"]).await.unwrap();
    let mut batch = batch(values);
    batch.suspect();

    let mut tx = fixture.begin().await;
    let before = insert_statements(&mut tx).await;
    let Err(SinkError::Bad(bad)) = sink.write(&mut tx, &batch).await else { panic!("no record was named") };
    (reasons(&bad), insert_statements(&mut tx).await - before)
}

#[tokio::test]
async fn one_percent_of_rejected_inserts_take_at_most_one_statement_for_five_rows_on_mysql() {
    let scattered = [3, 64, 71, 230, 349, 350, 598, 777, 902, 999];
    let burst = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
    let with_generated_id = TABLES.replace(" t (id int PRIMARY KEY", " t (s serial PRIMARY KEY, id int");

    for (tables, offsets) in [(TABLES, scattered), (TABLES, burst), (with_generated_id.as_str(), scattered)] {
        for (reason, n, parent) in [(Reason::Check, -1, 0), (Reason::ForeignKey, 0, 1)] {
            let fixture = Fixture::new("groups", tables).await;
            let record = |id| if offsets.contains(&id) { row(id, id, n, parent) } else { row(id, id, 0, 0) };
            let (bad, statements) = search_once(&fixture, &Vec::from_iter((0..1000).map(record))).await;

            assert_eq!(bad, offsets.map(|offset| (offset, reason)));
            assert!(statements <= 200, "{statements} statements for {reason:?} at {offsets:?}");
        }
    }
}

#[tokio::test]
async fn rows_of_a_group_are_judged_after_the_good_rows_before_them_on_mysql() {
    let tree = "CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, code int UNIQUE, n int CHECK (n >= 0),
        p int, FOREIGN KEY (p) REFERENCES t (id))";
    let fixture = Fixture::new("tree", &format!("{tree}; INSERT INTO t VALUES (1, 1, 0, NULL)")).await;

    // Each pattern recurs at every position within a group.
    let record = |id: i64| match id % 211 {
        10 => (id, 0, id - 1),
        30 => (id - 1, 0, 1),
        60 => (id, 0, id + 1),
        // The next row takes the code of this rejected one, and the row after that refers to it.
        120 => (id, -1, 1),
        121 => (id - 1, 0, 1),
        122 => (id, 0, id - 2),
        180 => (id, 0, id),
        _ => (id, 0, 1),
    };
    let (mut ids, mut codes) = (HashSet::from([1]), HashSet::from([1]));
    let (mut values, mut expected) = (Vec::new(), Vec::new());
    for (offset, id) in (0..).zip(2..2500) {
        let (code, n, parent) = record(id);
        values.push(row(id, code, n, parent));
        if n < 0 {
            expected.push((offset, Reason::Check));
        } else if codes.contains(&code) {
            expected.push((offset, Reason::Unique));
        } else if parent != id && !ids.contains(&parent) {
            expected.push((offset, Reason::ForeignKey));
        } else {
            ids.insert(id);
            codes.insert(code);
        }
    }

    assert_eq!(reasons(&fixture.search("{}", batch(&values)).await), expected);
    assert_eq!(fixture.database.count("t").await, ids.len() as i64);
}

#[tokio::test]
async fn rows_stay_single_if_a_trigger_or_a_generated_id_could_notice_a_group_on_mysql() {
    let table = "CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, n int CHECK (n >= 0), p int)";
    let trigger = "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.p = NEW.n";
    let reference = "ALTER TABLE t ADD FOREIGN KEY (p) REFERENCES t (id)";

    for (change, last) in
        [(trigger, r#"{"n":0}"#), (reference, r#"{"n":0}"#), ("DO 0", r#"{"id":9000,"n":0}"#)]
    {
        let fixture = Fixture::new("single", table).await;
        fixture.database.execute(change).await;
        let mut values = vec![r#"{"n":0}"#.to_owned(); 100];
        values[50] = r#"{"n":-1}"#.to_owned();
        values[99] = last.to_owned();

        let (bad, statements) = search_once(&fixture, &values).await;
        assert_eq!(bad, [(50, Reason::Check)], "{change}");
        assert!(statements > 100, "{statements} statements after {change}");
    }
}

/// The time of a statement is the same for all its rows, so these rows conflict only within a group.
#[tokio::test]
async fn a_batch_commits_if_only_its_groups_fail_on_mysql() {
    let table = "CREATE TABLE t (id int PRIMARY KEY, at timestamp(6) DEFAULT NOW(6) UNIQUE)";
    let fixture = Fixture::new("only_groups", table).await;
    let values = Vec::from_iter((0..30).map(|id| format!(r#"{{"id":{id}}}"#)));

    assert_eq!(reasons(&fixture.search("{}", batch(&values)).await), []);
    assert_eq!(fixture.database.count("t").await, 30);
}
