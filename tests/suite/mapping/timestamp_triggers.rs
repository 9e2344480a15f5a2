//! A table with only timestamp triggers gets the statements of a table without triggers, and the same rows
//! are stamped as if it were written in the order of its records.

use oncesink_test_support::Servers;
use oncesink_test_support::production::TableStatistics;
use oncesink_test_support::sqlite::File;

use super::fixture::{Fixture, UPSERT, row_trigger};
use crate::harness::schema_in_new_database;
use crate::harness::writer::migrate;

const COMPLETE: &str = r#""name":"b","n":1"#;
const PARTIAL: &str = r#""n":1"#;
const TOMBSTONE: &str = "";

const ON_MYSQL: &str = "CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW SET NEW.at = NOW(6)";
const ON_SQLITE: &str =
    "CREATE TRIGGER g AFTER UPDATE ON t BEGIN UPDATE t SET at = CURRENT_TIMESTAMP WHERE ext = NEW.ext; END";

/// Logs each statement on the table `t` in the table `calls`.
const LOG_STATEMENTS: &str = "
    CREATE TABLE calls (action text);
    CREATE FUNCTION log_call() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
        AS 'BEGIN INSERT INTO calls VALUES (TG_OP); RETURN NULL; END';
    CREATE TRIGGER log_call AFTER INSERT OR UPDATE OR DELETE ON t EXECUTE FUNCTION log_call();";
const CALLS: &str = "SELECT action, count(*) FROM calls GROUP BY 1 ORDER BY 1";

fn on_postgres() -> String {
    row_trigger("BEFORE UPDATE", "NEW.at := now();")
}

/// Returns records for the keys from `count` down to 1. Every twentieth is a tombstone.
fn descending_with_deletes(count: i32, members: &str) -> impl Iterator<Item = (i32, &str)> {
    (1..=count).rev().map(move |ext| (ext, if ext % 20 == 0 { TOMBSTONE } else { members }))
}

async fn sqlite_fixture(file: &File, setup: &str) -> Fixture {
    migrate(&file.url()).await;
    Fixture::new(&file.url(), &file.url(), setup, UPSERT).await
}

#[tokio::test]
#[ignore = "slow"]
async fn a_batch_takes_one_statement_for_its_rows_and_one_for_its_deletes_on_postgres() {
    const UPDATE: &str = "table = { mode = 'update', key = ['ext'], delete = 'tombstone' }";
    let triggers = [
        on_postgres(),
        on_postgres().replace("EXECUTE", "WHEN (OLD.* IS DISTINCT FROM NEW.*) EXECUTE"),
        row_trigger("BEFORE INSERT OR UPDATE", "NEW.at := now();"),
    ];

    for (id, mapping, members) in [
        ("", UPSERT, COMPLETE),
        ("", UPSERT, PARTIAL),
        ("", UPDATE, PARTIAL),
        ("id bigserial PRIMARY KEY,", UPSERT, COMPLETE),
    ] {
        for trigger in &triggers {
            let setup = format!(
                "CREATE TABLE t ({id} ext int UNIQUE, name text NOT NULL, n int, at timestamptz);
                 INSERT INTO t (ext, name) SELECT generate_series(1, 200), 'a';
                 DO $$ BEGIN EXECUTE format('GRANT USAGE ON ALL SEQUENCES IN SCHEMA %I TO @role', current_schema); END $$;
                 {trigger} {LOG_STATEMENTS}"
            );
            let mut fixture = Fixture::on_postgres(&setup, mapping).await;

            assert!(fixture.write(descending_with_deletes(200, members)).await.is_empty());

            let calls = fixture.query("SELECT DISTINCT count(*) FROM calls GROUP BY action").await;
            assert_eq!(calls, "1", "{id} {mapping} {members} {trigger}");
            assert_eq!(fixture.query("SELECT count(*), count(at), sum(n) FROM t").await, "190 190 190");
        }
    }
}

/// Such a batch has four steps besides the one that locks its orders.
#[tokio::test]
async fn a_lock_step_does_not_cause_single_rows_on_postgres() {
    const MAPPINGS: &str = "table = [
        { table = 'orders', mode = 'upsert', key = ['ext'], delete = 'tombstone' },
        { table = 't', mode = 'replace', key = ['ext'], rows = 'value.lines', delete = 'tombstone' }]";
    let setup = format!(
        "CREATE TABLE orders (ext int PRIMARY KEY, name text, at timestamptz);
         CREATE TABLE t (ext int REFERENCES orders, n int, at timestamptz);
         {} {LOG_STATEMENTS}
         CREATE TRIGGER on_row BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION on_row();
         GRANT ALL ON orders TO @role",
        on_postgres()
    );

    for count in [20, 200] {
        let mut fixture = Fixture::on_postgres(&setup, MAPPINGS).await;

        let records = descending_with_deletes(count, r#""name":"b","lines":[{"n":1},{"n":2}]"#);
        assert!(fixture.write(records).await.is_empty());

        assert_eq!(fixture.query(CALLS).await, "DELETE 1 INSERT 1", "{count} records");
    }
}

/// The first table needs a lookup for its check. The role may not use the sequence of the second.
#[tokio::test]
async fn rows_that_are_looked_up_share_one_statement_on_postgres() {
    for column in ["name text CHECK (name IS NOT NULL)", "name text, id int GENERATED ALWAYS AS IDENTITY"] {
        let setup = format!(
            "CREATE TABLE t (ext int PRIMARY KEY, {column}, n int, at timestamptz);
             INSERT INTO t (ext, name) SELECT generate_series(1, 200), 'a';
             {} {LOG_STATEMENTS}",
            on_postgres()
        );
        let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

        assert!(fixture.write((1..=200).rev().map(|ext| (ext, PARTIAL))).await.is_empty());

        assert_eq!(fixture.query(CALLS).await, "INSERT 1 UPDATE 1", "{column}");
        assert_eq!(fixture.query("SELECT count(at), sum(n) FROM t").await, "200 200");
    }
}

#[tokio::test]
async fn each_row_is_read_once_on_postgres() {
    const ROWS: u64 = 50_000;
    const RECORDS: u64 = 200;
    const PARTITIONS: &str = "PARTITION BY RANGE (ext);
        CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (1) TO (25000);
        CREATE TABLE t2 PARTITION OF t DEFAULT";

    for partitions in ["", PARTITIONS] {
        let schema = Servers::shared().await.postgres().schema("stamped").await;
        migrate(schema.url()).await;
        let setup = format!(
            "CREATE TABLE t (ext int PRIMARY KEY, name text, n int, at timestamptz) {partitions};
             INSERT INTO t (ext) SELECT generate_series(1, {ROWS}); ANALYZE t; {}",
            on_postgres()
        );
        let mut fixture = Fixture::new(schema.url(), schema.url(), &setup, UPSERT).await;

        // The lowest key is deleted and created again. The keys still ascend, so no lock step reads them.
        let writes = (1..=RECORDS as i32).rev().map(|ext| (ext, COMPLETE));
        assert!(fixture.write([(1, TOMBSTONE)].into_iter().chain(writes)).await.is_empty());

        // A session reports its counts when it ends.
        drop(fixture);
        let statistics = TableStatistics::after_writes(schema.url(), "t", ROWS + RECORDS + 1).await;
        assert_eq!(statistics.rows_read, RECORDS, "{partitions}");
    }
}

/// `NOW` does not change during a statement, so the distinct timestamps count the statements.
#[tokio::test]
async fn a_batch_is_one_upsert_on_mysql() {
    const COUNTS: &str = "SELECT count(*), count(DISTINCT at) FROM t";
    let setup = format!(
        "CREATE TABLE t (ext int PRIMARY KEY, name text, n int, at timestamp(6) DEFAULT NOW(6)); {ON_MYSQL}"
    );

    let mut fixture = Fixture::on_mysql(&setup, UPSERT).await;
    for rows in ["new", "existing"] {
        assert!(fixture.write(descending_with_deletes(100, COMPLETE)).await.is_empty());
        assert_eq!(fixture.query(COUNTS).await, "95 1", "{rows} rows");
    }

    // These rows are looked up, so that an outdated record does not fire the trigger.
    let mut fixture = Fixture::on_mysql(&setup, "table = { newer = 'n', delete = 'tombstone' }").await;
    assert!(fixture.write(descending_with_deletes(100, COMPLETE)).await.is_empty());
    assert_eq!(fixture.query(COUNTS).await, "95 1");
}

/// A delete that overtook the insert of a lower key could deadlock with an application that waits for its row
/// in a secondary index.
#[tokio::test]
async fn deletes_keep_their_place_among_the_rows_with_a_natural_key_on_mysql() {
    let setup = format!(
        "CREATE TABLE t (id bigint AUTO_INCREMENT PRIMARY KEY, ext int UNIQUE, name text, n int,
                         at timestamp(6) DEFAULT NOW(6)); {ON_MYSQL}"
    );
    let mut fixture = Fixture::on_mysql(&setup, UPSERT).await;

    assert!(fixture.write([(1, COMPLETE), (2, TOMBSTONE), (3, COMPLETE)]).await.is_empty());

    assert_eq!(fixture.query("SELECT count(*), count(DISTINCT at) FROM t").await, "2 2");
}

#[tokio::test]
async fn rows_are_written_in_the_order_of_their_keys_on_sqlite() {
    let file = File::new("stamped");
    let setup =
        format!("CREATE TABLE t (ext int PRIMARY KEY, name text NOT NULL, n int, at text); {ON_SQLITE}");
    let mut fixture = sqlite_fixture(&file, &setup).await;

    fixture.write((1..=4).rev().map(|ext| (ext, COMPLETE))).await;
    assert_eq!(fixture.query("SELECT ext FROM t ORDER BY rowid").await, "1 2 3 4");

    fixture.write([(4, PARTIAL), (3, TOMBSTONE), (1, PARTIAL)]).await;
    assert_eq!(fixture.query("SELECT ext, at IS NOT NULL FROM t ORDER BY ext").await, "1 1 2 0 4 1");
}

/// The first row of a key is not postponed in a table with a second unique column, so its update is a write
/// of its own. A row that is deleted and created again is new.
#[tokio::test]
async fn a_row_that_is_created_and_later_changed_is_stamped_if_it_has_a_unique_column() {
    const TABLE: &str = "CREATE TABLE t (ext int PRIMARY KEY, code int UNIQUE, n int, at timestamp NULL);
                         INSERT INTO t (ext) VALUES (4), (5);";
    let file = File::new("stamped");

    for mut fixture in [
        Fixture::on_postgres(&format!("{TABLE} {}", on_postgres()), UPSERT).await,
        Fixture::on_mysql(&format!("{TABLE} {ON_MYSQL}"), UPSERT).await,
        sqlite_fixture(&file, &format!("{TABLE} {ON_SQLITE}")).await,
    ] {
        let records = [
            (2, r#""code":2,"n":1"#),
            (4, PARTIAL),
            (1, r#""code":1,"n":1"#),
            (4, TOMBSTONE),
            (2, r#""code":2,"n":2"#),
            (5, PARTIAL),
            (4, r#""code":4,"n":3"#),
        ];
        assert!(fixture.write(records).await.is_empty());

        assert_eq!(fixture.query("SELECT n FROM t ORDER BY ext").await, "1 2 3 1");
        assert_eq!(fixture.query("SELECT ext FROM t WHERE at IS NOT NULL ORDER BY ext").await, "2 5");
    }
}

#[tokio::test]
async fn a_row_that_is_created_and_later_changed_is_stamped_if_its_topic_has_several_tables() {
    let setup = format!(
        "CREATE TABLE t (ext int PRIMARY KEY, n int, at timestamptz);
         CREATE TABLE history (ext int, n int); GRANT ALL ON history TO @role; {}",
        on_postgres()
    );
    let mappings = "table = [{ table = 't', mode = 'upsert', delete = 'none' }, { table = 'history' }]";
    let mut fixture = Fixture::on_postgres(&setup, mappings).await;

    fixture.write([(2, r#""n":1"#), (1, r#""n":2"#), (2, r#""n":3"#)]).await;

    assert_eq!(fixture.query("SELECT n, at IS NOT NULL FROM t ORDER BY ext").await, "2 f 3 t");
}

const FOUR_ROWS: &str = "CREATE TABLE t (ext int PRIMARY KEY, n int, at timestamp);
                               INSERT INTO t (ext) VALUES (1), (2), (3), (4);";

/// Updates a row, deletes one and updates two more. Returns the keys in the order in which their rows were
/// written, which is that of their places in the table's only page.
async fn order_of_writes(mut fixture: Fixture) -> String {
    let members = r#""n":1,"at":"2026-01-01T00:00:00""#;
    assert!(fixture.write([(3, members), (4, TOMBSTONE), (1, members), (2, members)]).await.is_empty());

    fixture.query("SELECT ext FROM t ORDER BY ctid").await
}

#[tokio::test]
async fn the_order_of_the_records_is_kept_where_a_trigger_can_depend_on_it() {
    const BY_KEY: &str = "1 2 3";
    const BY_RECORD: &str = "3 1 2";
    const HARMLESS: &str = "table = { mode = 'upsert', delete = 'tombstone', harmless_triggers = true }";
    let stamp = row_trigger("BEFORE UPDATE", "NEW.at := clock_timestamp();");
    let unknown = row_trigger("BEFORE UPDATE", "PERFORM 1;");

    for (trigger, mapping, expected) in [
        (&stamp, UPSERT, BY_KEY),
        (&stamp, HARMLESS, BY_KEY),
        (&stamp, "table = { newer = 'n', delete = 'tombstone' }", BY_KEY),
        (&stamp, "table = { newer = 'at', delete = 'tombstone' }", BY_RECORD),
        (&stamp.replace("UPDATE", "UPDATE OF n"), UPSERT, BY_RECORD),
        (&unknown, UPSERT, BY_RECORD),
        (&unknown, HARMLESS, BY_RECORD),
    ] {
        let fixture = Fixture::on_postgres(&format!("{FOUR_ROWS} {trigger}"), mapping).await;
        assert_eq!(order_of_writes(fixture).await, expected, "{trigger} {mapping}");
    }
}

#[tokio::test]
async fn a_unique_timestamp_keeps_deletes_and_updates_in_the_order_of_their_records() {
    const MODDATETIME: &str = "CREATE EXTENSION moddatetime;
        CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION moddatetime(at);";
    const UNIQUE: &str = "ALTER TABLE t ADD UNIQUE (at)";
    const GENERATED: &str =
        "ALTER TABLE t ADD later timestamp GENERATED ALWAYS AS (at + '1 day') STORED UNIQUE";

    for (trigger, constraint) in
        [(&*on_postgres(), UNIQUE), (&on_postgres(), GENERATED), (MODDATETIME, UNIQUE)]
    {
        let schema = schema_in_new_database("stamped").await;
        migrate(schema.url()).await;
        let setup = format!("{FOUR_ROWS} {trigger} {constraint}; {LOG_STATEMENTS}");
        let mut fixture = Fixture::new(schema.url(), schema.url(), &setup, UPSERT).await;

        assert!(fixture.write([(3, TOMBSTONE), (1, PARTIAL), (2, TOMBSTONE)]).await.is_empty());

        let calls = fixture.query("SELECT action FROM calls WHERE action <> 'INSERT' ORDER BY ctid").await;
        assert_eq!(calls, "DELETE UPDATE DELETE", "{trigger} {constraint}");
    }
}
