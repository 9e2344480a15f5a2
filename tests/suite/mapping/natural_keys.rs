//! MySQL upserts by a natural key use up no ID for a row that exists, cause no deadlocks, and are right if their
//! lookup is outdated.

use oncesink::TopicPartition;
use oncesink_test_support::database::Session;
use oncesink_test_support::mysql::{Database, MysqlServer};
use oncesink_test_support::{Servers, eventually_within};

use super::fixture::{Fixture, UPSERT};
use crate::harness::writer::{Message, migrate};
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

#[tokio::test]
#[ignore = "slow"]
async fn a_key_of_any_type_finds_its_row() {
    let types = [
        ("bigint unsigned", ["18446744073709551615", "0"]),
        ("tinyint(1)", ["true", "-3"]),
        ("year", ["2155", "0"]),
        ("enum('z', 'é')", [r#""é""#, r#""z""#]),
        ("varchar(9) CHARACTER SET latin1", [r#""é'\\""#, r#""""#]),
        ("char(9) COLLATE utf8mb4_bin", [r#""a""#, r#""A""#]),
        ("varbinary(9)", [r#""AP8=""#, r#""""#]),
        ("decimal(30, 2)", ["1234567890123456789012.01", "1234567890123456789012.02"]),
        ("date", [r#""2026-02-28""#, r#""1000-01-01""#]),
        ("time(1)", [r#""-838:59:59""#, r#""00:00:00.1""#]),
        ("datetime(6)", [r#""2026-02-28T01:02:03.000001""#, r#""2026-02-28T01:02:03""#]),
        ("timestamp(3)", [r#""2026-02-28T01:02:03.001Z""#, r#""2026-02-28T01:02:03Z""#]),
        ("double", ["0.1", "1e300"]),
    ];

    for (column_type, values) in types {
        let table = format!(
            "CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, ext int, k {column_type} NOT NULL, n int, UNIQUE (ext, k))"
        );
        let reading = if column_type.contains("binary") { ", columns.k.as = 'base64'" } else { "" };
        let mapping = format!(
            "table = {{ mode = 'upsert', key = ['ext', 'k'], key_from = 'value', delete = 'none'{reading} }}"
        );
        let mut fixture = Fixture::on_mysql(&table, &mapping).await;

        for (ext, n) in [(1, 1), (1, 2), (2, 2)] {
            let message = |value| Message {
                place: TopicPartition::new("t", 0),
                key: String::new(),
                value: Some(format!(r#"{{"ext":{ext},"k":{value},"n":{n}}}"#)),
                header: None,
            };
            fixture.writer.write(&values.map(message)).await.unwrap();
        }
        assert_eq!(fixture.query("SELECT count(*), max(id), min(n) FROM t").await, "4 4 2", "{column_type}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn keyed_statements_read_few_pages_of_a_partitioned_table() {
    const READS: &str = "SELECT CAST(sum(VARIABLE_VALUE) AS SIGNED) FROM @status WHERE VARIABLE_NAME = 'Innodb_buffer_pool_read_requests'";
    let server = MysqlServer::start_with(&[]).await;
    let schema = if server.is_mariadb().await { "information_schema" } else { "performance_schema" };
    let reads = READS.replace("@status", &format!("{schema}.global_status"));

    let url = server.database("partitioned").await.root_url();
    migrate(&url).await;
    let table = "CREATE TABLE t (ext varchar(9), day int, n int CHECK (n >= 0), v text, PRIMARY KEY (ext, day), KEY (day))
                 PARTITION BY HASH (day) PARTITIONS 64";
    let mut fixture =
        Fixture::new(&url, &url, table, "table = { mode = 'upsert', delete = 'none', key_from = 'value' }")
            .await;
    let batch = |count, members: &str| {
        Vec::from_iter((0..count).map(|ext| Message {
            place: TopicPartition::new("t", 0),
            key: String::new(),
            value: Some(format!(r#"{{"ext":"{ext}","day":{},{members}}}"#, ext % 64)),
            header: None,
        }))
    };
    fixture.writer.write(&batch(6400, ONE)).await.unwrap();

    let before: u64 = fixture.query(&reads).await.parse().unwrap();
    fixture.writer.write(&batch(1000, PARTIAL)).await.unwrap();
    let pages = fixture.query(&reads).await.parse::<u64>().unwrap() - before;

    assert!(pages < 30 * 1000, "{pages} pages were read for 1,000 records");
    assert_eq!(fixture.query("SELECT count(v), sum(n) FROM t").await, "1000 6400");
}

/// Waits until this many transactions of the ordinary account are waiting for a lock.
async fn wait_for_lock_waits(database: &Database, count: usize) {
    let waiting =
        async || database.transactions().await.iter().filter(|transaction| transaction.waits).count();
    eventually_within(TIMEOUT, waiting, |waiting| *waiting == count).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_statements_of_an_application_wait_instead_of_deadlocking() {
    for mapping in [UPSERT, "table = { key = ['ext'], columns.n.add = true }"] {
        let database = Servers::shared().await.mysql().await.database("deadlocks").await;
        let url = database.url().to_owned();
        migrate(&url).await;
        let mut fixture = Fixture::new(&url, &url, TABLE, mapping).await;
        fixture.write((1..=31).map(|ext| (ext, r#""n":0"#))).await;

        // The sink waits for the delete, and the updates wait for the sink. It then creates the deleted row.
        let mut deleting = Session::open(&url).await.unwrap();
        deleting.execute("BEGIN; DELETE FROM t WHERE ext = 30").await.unwrap();
        let update = async {
            wait_for_lock_waits(&database, 1).await;
            Session::open(&url).await.unwrap().execute("UPDATE t SET v = 'app' WHERE ext = 2").await
        };
        let commit = async {
            wait_for_lock_waits(&database, 2).await;
            deleting.execute("COMMIT").await.unwrap();
        };
        let (_, updated, ()) = tokio::join!(fixture.write((1..=31).map(|ext| (ext, ONE))), update, commit);

        updated.expect(mapping);
        assert_eq!(fixture.query("SELECT count(*), sum(n), count(v) FROM t").await, "31 31 1", "{mapping}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn updating_a_row_does_not_block_the_inserts_of_others() {
    let gate = "CREATE TABLE gate (ext int PRIMARY KEY, n int); INSERT INTO gate VALUES (90, 0);
                CREATE TRIGGER g AFTER UPDATE ON t FOR EACH ROW UPDATE gate SET n = n + 1 WHERE ext = NEW.ext";

    for id in ["id int", "id bigint"] {
        let database = Servers::shared().await.mysql().await.database("gaps").await;
        let url = database.url().to_owned();
        migrate(&url).await;
        let setup = format!("{}; {gate}", TABLE.replace("id int", id));
        let mut fixture = Fixture::new(&database.root_url(), &url, &setup, UPSERT).await;
        fixture.write([(10, ONE), (30, ONE), (90, ONE)]).await;

        // The sink updates old rows and rows that it has just created, and then waits at the gate.
        let mut other = Session::open(&url).await.unwrap();
        other.execute("BEGIN; UPDATE gate SET n = 1").await.unwrap();
        let insert_meanwhile = async {
            // Inside a trigger, the server lists a session under the trigger's definer.
            let query = "SELECT 1 FROM information_schema.PROCESSLIST
                         WHERE DB = DATABASE() AND ID <> CONNECTION_ID() AND TIME >= 1 AND INFO LIKE '%gate%'";
            let waiting = async || Session::open(&database.root_url()).await.unwrap().texts(query).await;
            eventually_within(TIMEOUT, waiting, |sessions| !sessions.is_empty()).await;

            other.execute("INSERT INTO t (ext) VALUES (5), (15), (25), (35), (95); COMMIT").await.unwrap();
        };
        let records = [(10, TWO), (20, ONE), (20, TWO), (30, TWO), (40, ONE), (40, TWO), (90, TWO)];
        tokio::join!(fixture.write(records), insert_meanwhile);

        assert_eq!(fixture.query("SELECT count(*), sum(n) FROM t").await, "10 10", "{id}");
    }
}
