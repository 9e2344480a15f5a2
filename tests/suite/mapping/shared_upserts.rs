//! Upserts that omit different columns share a statement, unless the table could tell.
//!
//! On Postgres, `cmin` numbers the commands of a transaction, so it shows which rows were written together.

use oncesink_test_support::sqlite::File;

use super::fixture::{Fixture, UPSERT, row_trigger};
use crate::harness::writer::migrate;

const ONLY_A: &str = r#""a":1"#;
const ONLY_B: &str = r#""b":2"#;
const NULL_IN_A: &str = r#""a":null,"b":2"#;
/// A record without members would be a tombstone, so this one has a member that is ignored.
const ONLY_KEY: &str = r#""unknown":0"#;

const IGNORING_UNKNOWN: &str =
    "table = { mode = 'upsert', key = ['ext'], delete = 'tombstone', unknown_fields = 'ignore' }";

const IDENTITY: &str = ", id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY";
const SEQUENCE_GRANT: &str = "DO $$ BEGIN EXECUTE format('GRANT USAGE ON ALL SEQUENCES IN SCHEMA %I TO @role', current_schema); END $$;";

const STATEMENTS: &str = "SELECT count(DISTINCT cmin::text) FROM t WHERE a = 1 OR b = 2";

/// Creates the table `t` with the keys 1 to 10, and with these further columns.
fn table(columns: &str) -> String {
    let rows = Vec::from_iter((1..=10).map(|ext| format!("({ext}, 0, 0)"))).join(", ");
    format!(
        "CREATE TABLE t (ext int NOT NULL UNIQUE, a int, b int, at timestamp NULL {columns});
         INSERT INTO t (ext, a, b) VALUES {rows};"
    )
}

fn stamp(event: &str) -> String {
    row_trigger(event, "NEW.at := now();")
}

/// Returns records for the keys from `count` down to 1. Odd keys set `a`, and even keys set `b`.
fn alternating(count: i32) -> impl Iterator<Item = (i32, &'static str)> {
    (1..=count).rev().map(|ext| (ext, if ext % 2 == 1 { ONLY_A } else { ONLY_B }))
}

async fn on_sqlite(file: &File, setup: &str, mappings: &str) -> Fixture {
    migrate(&file.url()).await;
    Fixture::new(&file.url(), &file.url(), setup, mappings).await
}

#[tokio::test]
#[ignore = "slow"]
async fn rows_with_different_columns_share_one_statement_on_postgres() {
    for (columns, rest) in [
        ("", String::new()),
        ("", stamp("BEFORE UPDATE")),
        ("", stamp("BEFORE INSERT OR UPDATE")),
        (IDENTITY, stamp("BEFORE UPDATE")),
        (IDENTITY, stamp("BEFORE INSERT OR UPDATE") + SEQUENCE_GRANT),
    ] {
        // In the larger batch, each list of columns would be worth a statement of its own.
        for count in [20, 1200] {
            let mut fixture = Fixture::on_postgres(&(table(columns) + &rest), UPSERT).await;

            assert!(fixture.write(alternating(count)).await.is_empty());

            assert_eq!(fixture.query(STATEMENTS).await, "1", "{columns} {rest}");
            let rows = fixture.query("SELECT a, b FROM t WHERE ext BETWEEN 9 AND 12 ORDER BY ext").await;
            assert_eq!(rows, "1 0 0 2 1 NULL NULL 2", "{columns} {rest}");
        }
    }
}

#[tokio::test]
async fn an_explicit_null_is_written_among_omitted_fields() {
    let file = File::new("shared");
    let fixtures = [
        Fixture::on_postgres(&table(""), UPSERT).await,
        Fixture::on_mysql(&table(""), UPSERT).await,
        on_sqlite(&file, &table(""), UPSERT).await,
    ];

    for mut fixture in fixtures {
        let records = alternating(8).map(|(ext, members)| (ext, if ext == 4 { NULL_IN_A } else { members }));
        assert!(fixture.write(records).await.is_empty());

        assert_eq!(fixture.query("SELECT a FROM t WHERE ext <= 6 ORDER BY ext").await, "1 0 1 NULL 1 0");
    }
}

#[tokio::test]
async fn a_record_with_only_its_key_inserts_but_does_not_update() {
    const ON_SQLITE: &str = "CREATE TRIGGER g AFTER UPDATE ON t BEGIN UPDATE t SET at = CURRENT_TIMESTAMP WHERE ext = NEW.ext; END";
    let file = File::new("shared");
    let mut fixtures = vec![on_sqlite(&file, &(table("") + ON_SQLITE), IGNORING_UNKNOWN).await];
    for (columns, grant) in [("", ""), (IDENTITY, ""), (IDENTITY, SEQUENCE_GRANT)] {
        let setup = table(columns) + &stamp("BEFORE UPDATE") + grant;
        fixtures.push(Fixture::on_postgres(&setup, IGNORING_UNKNOWN).await);
    }

    for mut fixture in fixtures {
        assert!(fixture.write([(1, ONLY_A), (2, ONLY_KEY), (3, ONLY_B), (11, ONLY_KEY)]).await.is_empty());

        let changed = fixture.query("SELECT ext FROM t WHERE at IS NOT NULL OR ext > 10 ORDER BY ext").await;
        assert_eq!(changed, "1 3 11");
    }
}

/// The last two tables cannot do without single rows, because of a missing grant and of a child table.
#[tokio::test]
async fn only_new_rows_draw_ids_and_they_follow_the_records_on_postgres() {
    for rest in [
        stamp("BEFORE UPDATE"),
        stamp("BEFORE UPDATE") + SEQUENCE_GRANT,
        stamp("BEFORE INSERT OR UPDATE"),
        "CREATE TABLE child () INHERITS (t);".to_owned(),
    ] {
        let mut fixture = Fixture::on_postgres(&(table(IDENTITY) + &rest), UPSERT).await;

        let records =
            [(13, ONLY_A), (2, ONLY_B), (11, ONLY_A), (13, ONLY_B), (3, ONLY_A), (12, ONLY_B), (4, ONLY_A)];
        assert!(fixture.write(records).await.is_empty());

        assert_eq!(fixture.writer.first_failure, None, "{rest}");
        let rows = fixture.query("SELECT id, ext, a, b FROM t WHERE ext > 10 ORDER BY id").await;
        assert_eq!(rows, "11 13 1 2 12 11 1 NULL 13 12 NULL 2", "{rest}");
    }
}

#[tokio::test]
async fn whatever_could_tell_keeps_a_statement_for_each_row_on_postgres() {
    for rest in [
        row_trigger("BEFORE INSERT", "NEW.a := NEW.a;"),
        stamp("BEFORE UPDATE OF a"),
        "ALTER TABLE t ALTER a SET DEFAULT 0;".to_owned(),
        "ALTER TABLE t ADD CHECK (a >= 0);".to_owned(),
        "ALTER TABLE t ADD twice int GENERATED ALWAYS AS (a * 2) STORED;".to_owned(),
        "CREATE UNIQUE INDEX ON t (a, ext);".to_owned(),
        "ALTER TABLE t ADD parent int REFERENCES t (ext);".to_owned(),
        "CREATE DOMAIN amount AS int; ALTER TABLE t ALTER a TYPE amount;".to_owned(),
        "ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (ext > 0);".to_owned(),
    ] {
        let mut fixture = Fixture::on_postgres(&(table("") + &rest), UPSERT).await;

        assert!(fixture.write(alternating(10)).await.is_empty());

        assert_eq!(fixture.query(STATEMENTS).await, "10", "{rest}");
    }
}

/// Together, the two records would swap their values without a violation.
#[tokio::test]
async fn a_constraint_that_waits_for_the_end_of_a_statement_sees_each_record_on_postgres() {
    let setup = table(", u int UNIQUE DEFERRABLE") + "UPDATE t SET u = ext;";
    let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

    let rejected = fixture.write([(1, r#""u":2,"a":1"#), (2, r#""u":1,"b":2"#)]).await;

    assert_eq!(rejected.len(), 2);
    assert_eq!(fixture.query("SELECT u FROM t WHERE ext <= 2 ORDER BY ext").await, "1 2");
}

/// `xmax` names the transaction that has locked a row.
#[tokio::test]
async fn a_record_with_only_its_key_locks_no_row_on_postgres() {
    let mut fixture = Fixture::on_postgres(&table(""), IGNORING_UNKNOWN).await;

    assert!(fixture.write([(1, ONLY_A), (2, ONLY_KEY), (3, ONLY_B)]).await.is_empty());

    assert_eq!(fixture.query("SELECT xmax::text FROM t WHERE ext = 2").await, "0");
}

/// The second batch has no record with `c`. A statement without that column would be a new entry in the
/// server's statistics.
#[tokio::test]
async fn a_rare_field_does_not_change_the_statement_on_postgres() {
    const QUERY: &str = ", query text DEFAULT current_query()";
    let mut fixture = Fixture::on_postgres(&table(&format!(", c int {QUERY}")), UPSERT).await;

    assert!(fixture.write([(11, ONLY_A), (12, ONLY_B), (13, r#""c":3"#)]).await.is_empty());
    assert!(fixture.write([(13, ONLY_A), (14, ONLY_B)]).await.is_empty());

    assert_eq!(fixture.query("SELECT count(DISTINCT query), sum(c) FROM t WHERE ext > 10").await, "1 3");
}

/// The default shows the statement that has inserted a row.
#[tokio::test]
async fn a_large_column_is_kept_only_in_a_batch_that_sets_it_on_postgres() {
    for (column_type, is_remembered) in [("varchar(10000)", "0"), ("varchar(255)", "2"), ("text", "2")] {
        let setup = table(&format!("{IDENTITY}, large {column_type}, query text DEFAULT current_query()"));
        let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

        assert!(fixture.write([(11, ONLY_A), (12, r#""large":"x""#), (13, ONLY_B)]).await.is_empty());
        assert_eq!(
            fixture.query("SELECT count(DISTINCT cmin::text) FROM t WHERE ext > 10").await,
            "1",
            "{column_type}"
        );

        assert!(fixture.write([(14, ONLY_A), (15, ONLY_B)]).await.is_empty());
        let named = r#"SELECT count(*) FROM t WHERE ext > 13 AND query LIKE '%"large"%'"#;
        assert_eq!(fixture.query(named).await, is_remembered, "{column_type}");
    }
}

/// The trigger shows whether the statement has numbered its rows, which is slow. The second default is a
/// text.
#[tokio::test]
async fn rows_are_numbered_only_if_an_omitted_column_may_not_be_null_on_mysql() {
    const NOTE_NUMBER: &str =
        "CREATE TRIGGER note BEFORE UPDATE ON t FOR EACH ROW SET NEW.number = @oncesink_row";

    for (rest, numbered_rows) in [
        ("", "0"),
        ("CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.at = NOW();", "0"),
        ("ALTER TABLE t ALTER a SET DEFAULT 5;", "4"),
        ("ALTER TABLE t MODIFY a varchar(9) DEFAULT 'NULL';", "4"),
        ("CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.a = coalesce(NEW.a, 5);", "4"),
    ] {
        let setup = format!("{} {rest} {NOTE_NUMBER}", table(", number int"));
        let mut fixture = Fixture::on_mysql(&setup, UPSERT).await;

        assert!(fixture.write(alternating(4)).await.is_empty());

        assert_eq!(fixture.query("SELECT count(number) FROM t").await, numbered_rows, "{rest}");
        assert_eq!(fixture.query("SELECT a FROM t WHERE ext <= 4 ORDER BY ext").await, "1 0 1 0", "{rest}");
    }
}

/// SQLite checks a foreign key whenever an update names its column.
#[tokio::test]
async fn an_omitted_foreign_key_is_not_checked_again_on_sqlite() {
    let file = File::new("shared");
    let setup = format!(
        "PRAGMA foreign_keys = OFF; CREATE TABLE parent (id integer PRIMARY KEY); INSERT INTO parent VALUES (1); {}",
        table("").replace("a int", "a int REFERENCES parent")
    );
    let mut fixture = on_sqlite(&file, &setup, UPSERT).await;

    assert!(fixture.write(alternating(4)).await.is_empty());

    assert_eq!(fixture.writer.first_failure, None);
}
