//! MySQL upserts by a natural key use up no ID for a row that exists, and are right if their lookup is
//! outdated.

use oncesink_test_support::database::Session;
use oncesink_test_support::{Servers, eventually};

use super::fixture::{Fixture, UPSERT};
use crate::harness::writer::migrate;
use crate::harness::{Account, TIMEOUT};

const TABLE: &str = "CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, ext int NOT NULL UNIQUE, n int CHECK (n >= 0), v text)";
const ONE: &str = r#""n":1"#;
const TWO: &str = r#""n":2"#;
/// This record omits the checked column.
const PARTIAL: &str = r#""v":"a""#;

#[tokio::test]
async fn only_new_rows_use_up_ids() {
    let unknown_code = "; CREATE TRIGGER g AFTER UPDATE ON t FOR EACH ROW SET @n = NEW.n";
    for (trigger, mapping) in [
        ("", UPSERT),
        (unknown_code, UPSERT),
        ("", "table = { mode = 'insert-ignore', key = ['ext'], delete = 'none' }"),
        ("", "table = { key = ['ext'], newer = 'n' }"),
        ("", "table = { key = ['ext'], columns.n.add = true }"),
    ] {
        let mut fixture = Fixture::on_mysql(&format!("{TABLE}{trigger}"), mapping).await;

        fixture.write((1..=100).map(|ext| (ext, ONE))).await;
        fixture.write((1..=100).flat_map(|ext| [(ext + 100, ONE), (ext, TWO), (ext + 100, TWO)])).await;
        fixture.write([(1, TWO), (2, r#""n":-9"#), (3, TWO)]).await;
        fixture.write([(201, ONE)]).await;

        assert_eq!(
            fixture.query("SELECT count(*) FROM t WHERE id = ext").await,
            "201",
            "{trigger} {mapping}"
        );
    }
}

#[tokio::test]
async fn a_row_that_a_cascade_deletes_after_the_lookup_is_created_with_a_new_id() {
    let setup = format!(
        "{TABLE}; ALTER TABLE t ADD parent int, ADD one int, ADD FOREIGN KEY (parent) REFERENCES t (id) ON DELETE CASCADE;
         INSERT INTO t (ext, parent) VALUES (1, NULL), (2, 1)"
    );
    let with_expression =
        "table = { mode = 'upsert', key = ['ext'], delete = 'tombstone', columns.one.sql = '1' }";

    for (record, mapping) in [(TWO, UPSERT), (PARTIAL, UPSERT), (TWO, with_expression)] {
        let mut fixture = Fixture::on_mysql(&setup, mapping).await;

        assert!(fixture.write([(1, ""), (2, record)]).await.is_empty());
        assert_eq!(fixture.query("SELECT id, ext, parent FROM t").await, "3 2 NULL", "{record} {mapping}");
    }
}

#[tokio::test]
async fn a_hidden_trigger_that_rejects_explicit_ids_still_accepts_upserts() {
    let database = Servers::shared().await.mysql().await.database("hidden").await;
    let account = Account::on_mysql(&database).await;
    let setup = format!(
        "{TABLE}; GRANT SELECT, INSERT, UPDATE, DELETE ON t TO {};
         CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW IF NEW.id <> 0 THEN SIGNAL SQLSTATE '45000'; END IF",
        account.name
    );
    let mut fixture = Fixture::new(&database.root_url(), &account.url, &setup, UPSERT).await;

    fixture.write([(1, ONE), (2, ONE)]).await;
    assert!(fixture.write([(1, TWO), (2, TWO)]).await.is_empty());
    assert_eq!(fixture.query("SELECT id, n FROM t ORDER BY id").await, "1 2 2 2");
}

#[tokio::test]
async fn a_trigger_that_reads_the_id_still_masks_updates() {
    let trigger = "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW IF NEW.id = 0 THEN SET NEW.n = 7; END IF";
    let mut fixture = Fixture::on_mysql(&format!("{TABLE}; {trigger}"), UPSERT).await;

    fixture.write([(1, ONE)]).await;
    fixture.write([(1, TWO)]).await;
    assert_eq!(fixture.query("SELECT id, n FROM t").await, "1 7");
}

#[tokio::test]
async fn new_and_existing_rows_that_alternate_keep_their_order_and_their_ids() {
    let log = "CREATE TABLE log (nr serial, ext int);
        CREATE TRIGGER i AFTER INSERT ON t FOR EACH ROW INSERT INTO log (ext) VALUES (NEW.ext);
        CREATE TRIGGER u AFTER UPDATE ON t FOR EACH ROW INSERT INTO log (ext) VALUES (NEW.ext)";
    for (id, key) in [("id int", "ext varchar(9)"), ("id bigint", "ext bigint unsigned")] {
        let table = TABLE.replace("id int", id).replace("ext int", key);
        let mut fixture = Fixture::on_mysql(&format!("{table}; {log}"), UPSERT).await;
        fixture.write((1..=200).map(|ext| (2 * ext, ONE))).await;
        fixture.session.execute("TRUNCATE log").await.unwrap();

        fixture.write((1..=400).map(|ext| (ext, TWO))).await;
        assert_eq!(fixture.query("SELECT count(*), sum(nr = ext) FROM log").await, "400 400", "{id}");
        assert_eq!(
            fixture.query("SELECT sum(ext = 2 * id), max(id), min(n) FROM t").await,
            "200 400 2",
            "{id}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn updating_a_row_does_not_block_the_inserts_of_others() {
    let database = Servers::shared().await.mysql().await.database("gaps").await;
    let url = database.root_url();
    migrate(&url).await;
    let mut fixture = Fixture::new(&url, &url, TABLE, UPSERT).await;
    fixture.write([(1, ONE), (2, ONE)]).await;

    // The sink updates the first row, and then waits for the second.
    let mut other = Session::open(&url).await.unwrap();
    let lock = "BEGIN; UPDATE t SET v = 'a' WHERE ext = 2";
    other.execute(lock).await.unwrap();
    let first_row_is_updated = async || {
        let mut reader = Session::open(&url).await.unwrap();
        reader.execute("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED").await.unwrap();
        reader.texts("SELECT ext FROM t WHERE n = 2").await.pop()
    };
    let insert_meanwhile = async {
        eventually(TIMEOUT, first_row_is_updated).await;
        other.execute("INSERT INTO t (ext) VALUES (3); COMMIT").await.unwrap();
    };
    tokio::join!(fixture.write([(1, TWO), (2, TWO)]), insert_meanwhile);

    assert_eq!(fixture.query("SELECT id, n FROM t ORDER BY id").await, "1 2 2 2 3 NULL");
}
