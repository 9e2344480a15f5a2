//! A batch locks the rows of a table with a timestamp trigger in the order of their keys, so that it cannot
//! deadlock with an application or another writer that does the same.
//!
//! In each test, an application holds a low key until the batch waits for it. The application must then be
//! able to lock a higher key at once.

use oncesink_test_support::database::Session;
use oncesink_test_support::{Servers, eventually_within, mysql};

use super::fixture::{Fixture, UPSERT, row_trigger};
use crate::harness::TIMEOUT;
use crate::harness::writer::migrate;

const COMPLETE: &str = r#""name":"b","n":1"#;
/// This record omits a required column, so it can only update its row.
const PARTIAL: &str = r#""n":1"#;
/// This record omits an optional column, so it is an upsert with another list of columns.
const NAME_ONLY: &str = r#""name":"b""#;
const TOMBSTONE: &str = "";

const WITHOUT_DELETES: &str = "table = { mode = 'upsert', key = ['ext'], delete = 'none' }";

/// The rows are stored in descending order, so that a scan of the table finds the higher key first.
const TABLE: &str =
    "CREATE TABLE t (ext int PRIMARY KEY, name text NOT NULL, n int, gone boolean, at timestamp NULL);
                     INSERT INTO t (ext, name) VALUES (30, 'a'), (20, 'a'), (10, 'a');";

const LOW_ROW: &str = "t WHERE ext = 10";
const HIGH_ROW: &str = "t WHERE ext = 20";

#[derive(Clone, Copy, Debug)]
enum Server {
    Postgres,
    Mysql,
}

const BOTH: [Server; 2] = [Server::Postgres, Server::Mysql];

/// A sink, and an application that shares its tables.
struct SharedTables {
    fixture: Fixture,
    application: Session,
    mysql: Option<mysql::Database>,
}

impl SharedTables {
    /// Runs `setup`, and gives the table `t` a timestamp trigger.
    async fn new(server: Server, setup: &str, mappings: &str) -> Self {
        let servers = Servers::shared().await;
        let (url, setup_url, trigger, mysql) = match server {
            Server::Postgres => {
                let url = servers.postgres().schema("lock_order").await.url().to_owned();
                (url.clone(), url, row_trigger("BEFORE UPDATE", "NEW.at := now();"), None)
            }
            Server::Mysql => {
                let database = servers.mysql().await.database("lock_order").await;
                let trigger = "CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW SET NEW.at = NOW()";
                (database.url().to_owned(), database.root_url(), trigger.to_owned(), Some(database))
            }
        };

        migrate(&url).await;
        let fixture = Fixture::new(&setup_url, &url, &format!("{setup} {trigger}"), mappings).await;
        Self { fixture, application: Session::open(&url).await.unwrap(), mysql }
    }

    /// Writes a batch while the application locks `first` and then `second`. Returns whether `second` was still
    /// free when the batch waited for `first`.
    async fn locks_in_order(&mut self, records: &[(i32, &str)], first: &str, second: &str) -> bool {
        let Self { fixture, application, mysql } = self;
        application.execute(&format!("BEGIN; SELECT 1 FROM {first} FOR UPDATE")).await.unwrap();

        let lock_second = async {
            wait_until_batch_waits(application, mysql.as_ref()).await;
            let locked = application.execute(&format!("SELECT 1 FROM {second} FOR UPDATE NOWAIT")).await;
            application.execute("ROLLBACK").await.unwrap();
            locked
        };
        let (bad, locked) = tokio::join!(fixture.write(records.iter().copied()), lock_second);

        assert!(bad.is_empty(), "{bad:?}");
        locked
            .inspect_err(|error| assert!(error.to_string().to_lowercase().contains("lock"), "{error}"))
            .is_ok()
    }
}

async fn wait_until_batch_waits(application: &mut Session, mysql: Option<&mysql::Database>) {
    const BLOCKED: &str =
        "SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))";
    let application = tokio::sync::Mutex::new(application);

    let is_waiting = async || match mysql {
        Some(database) => database.transactions().await.iter().any(|transaction| transaction.waits),
        None => !application.lock().await.texts(BLOCKED).await.is_empty(),
    };
    eventually_within(TIMEOUT, is_waiting, |is_waiting| *is_waiting).await;
}

/// Asserts that a batch locks key 10 before key 20, and returns the keys of the rows that it has stamped.
async fn stamped_in_key_order(
    server: Server,
    setup: &str,
    mappings: &str,
    records: &[(i32, &str)],
) -> String {
    let mut tables = SharedTables::new(server, setup, mappings).await;

    let is_in_order = tables.locks_in_order(records, LOW_ROW, HIGH_ROW).await;
    assert!(is_in_order, "{server:?} locked key 20 first: {setup} {mappings}");

    tables.fixture.query("SELECT ext FROM t WHERE at IS NOT NULL AND ext <= 30 ORDER BY ext").await
}

#[tokio::test]
async fn a_delete_does_not_overtake_a_lower_key() {
    // With a second unique column, the rows follow their records, but the deletes still run first.
    let with_unique_column = format!("{TABLE} ALTER TABLE t ADD code int UNIQUE;");

    for server in BOTH {
        for setup in [TABLE, &with_unique_column] {
            let records = [(10, COMPLETE), (20, TOMBSTONE)];
            assert_eq!(stamped_in_key_order(server, setup, UPSERT, &records).await, "10");
        }
    }
}

#[tokio::test]
async fn deletes_do_not_follow_the_order_of_storage() {
    let analysed = format!("{TABLE} ANALYZE t;");
    let records = [(10, TOMBSTONE), (20, TOMBSTONE)];

    assert_eq!(stamped_in_key_order(Server::Postgres, &analysed, UPSERT, &records).await, "");
}

#[tokio::test]
async fn a_partial_record_does_not_overtake_a_lower_key() {
    for server in BOTH {
        let records = [(10, COMPLETE), (20, PARTIAL), (25, COMPLETE)];
        assert_eq!(stamped_in_key_order(server, TABLE, WITHOUT_DELETES, &records).await, "10 20");
    }
}

/// MySQL looks up the row of the partial record before it updates both rows, unless they are locked first.
#[tokio::test]
async fn a_partial_record_does_not_overtake_a_soft_delete() {
    const MAPPING: &str = "table = { mode = 'upsert', key = ['ext'], delete = 'soft:gone', newer = 'n' }";

    for server in BOTH {
        let records = [(10, TOMBSTONE), (20, PARTIAL)];
        assert_eq!(stamped_in_key_order(server, TABLE, MAPPING, &records).await, "10 20");
    }
}

/// Postgres writes the many rows that have the same columns with one statement, after the other rows.
#[tokio::test]
async fn rows_with_other_columns_do_not_overtake_a_lower_key() {
    let mut records = vec![(10, COMPLETE), (20, NAME_ONLY)];
    records.extend((100..700).map(|ext| (ext, COMPLETE)));

    for server in BOTH {
        assert_eq!(stamped_in_key_order(server, TABLE, WITHOUT_DELETES, &records).await, "10 20");
    }
}

/// The keys need several locking statements on both servers.
#[tokio::test]
async fn the_order_holds_across_the_statements_of_a_large_batch() {
    let setup = format!("{TABLE} INSERT INTO t (ext, name) VALUES (9000, 'a');");
    let mut records = Vec::from_iter((10..5100).map(|ext| (ext, COMPLETE)));
    records.push((9000, PARTIAL));

    for server in BOTH {
        let mut tables = SharedTables::new(server, &setup, WITHOUT_DELETES).await;
        assert!(tables.locks_in_order(&records, LOW_ROW, "t WHERE ext = 9000").await, "{server:?}");
    }
}

/// A delete that cascades within its table shares no stage with a write.
#[tokio::test]
async fn an_earlier_stage_does_not_overtake_a_lower_key() {
    let tree = format!(
        "{TABLE} ALTER TABLE t ADD parent int, ADD FOREIGN KEY (parent) REFERENCES t (ext) ON DELETE CASCADE;"
    );

    for server in BOTH {
        let records = [(20, COMPLETE), (30, TOMBSTONE), (10, COMPLETE)];
        assert_eq!(stamped_in_key_order(server, &tree, UPSERT, &records).await, "10 20");
    }
}

#[tokio::test]
async fn an_earlier_mapping_of_the_table_does_not_overtake_a_lower_key() {
    const MAPPINGS: &str = "table = [
        { table = 't', mode = 'upsert', key = ['ext'], delete = 'none', when = { 'value.name' = 'b' } },
        { table = 't', mode = 'update', key = ['ext'], delete = 'none', when = { 'value.name' = 'c' } }]";

    for server in BOTH {
        let records = [(10, r#""name":"c""#), (20, COMPLETE)];
        assert_eq!(stamped_in_key_order(server, TABLE, MAPPINGS, &records).await, "10 20");
    }
}

/// The deletes of `t` run before the parent's rows, and the rows of `t` after them. The parent has no trigger,
/// but an application that begins with it must not find the rows of `t` locked.
#[tokio::test]
async fn an_earlier_table_is_locked_first() {
    const MAPPINGS: &str = "table = [
        { table = 'parent', mode = 'upsert', key = ['ext'], delete = 'tombstone' },
        { table = 't', mode = 'upsert', key = ['ext'], delete = 'tombstone' }]";
    let setup = format!(
        "{TABLE} CREATE TABLE parent (ext int PRIMARY KEY, name text, n int);
         INSERT INTO parent (ext) VALUES (10), (20);"
    );

    for server in BOTH {
        for (first, second) in [("parent WHERE ext = 10", LOW_ROW), (LOW_ROW, HIGH_ROW)] {
            let mut tables = SharedTables::new(server, &setup, MAPPINGS).await;
            let records = [(20, TOMBSTONE), (10, COMPLETE)];
            assert!(tables.locks_in_order(&records, first, second).await, "{server:?} {first}");
        }
    }
}

/// A batch sorts shorter texts first, whereas the index has "10" before "9". Two writers wait for each other
/// only if a lock step has the same order as a plain upsert.
#[tokio::test]
async fn uniform_and_mixed_batches_lock_texts_in_the_same_order() {
    let rows = Vec::from_iter((1..300).map(|ext| format!("('{ext}', 'a')"))).join(", ");
    let table = format!(
        "CREATE TABLE t (ext varchar(9) PRIMARY KEY, name text NOT NULL, n int, at timestamp NULL);
         INSERT INTO t (ext, name) VALUES {rows};"
    );

    // With statistics, MySQL would look up a list of keys in the index.
    for (server, analyze) in [(Server::Postgres, "ANALYZE t"), (Server::Mysql, "ANALYZE TABLE t")] {
        let setup = format!("{table} {analyze};");
        for last in [COMPLETE, PARTIAL] {
            let mut tables = SharedTables::new(server, &setup, WITHOUT_DELETES).await;
            let records = [(9, COMPLETE), (10, COMPLETE), (11, COMPLETE), (12, last)];

            let is_in_order =
                tables.locks_in_order(&records, "t WHERE ext = '9'", "t WHERE ext = '10'").await;
            assert!(is_in_order, "{server:?} {last}");
        }
    }
}

/// Such a table pays for no lock step.
#[tokio::test]
async fn a_table_without_a_trigger_runs_its_deletes_first() {
    const MAPPING: &str = "table = { table = 'plain', mode = 'upsert', key = ['ext'], delete = 'tombstone' }";
    let setup = format!("{TABLE} {}", TABLE.replace(" t ", " plain "));

    for server in BOTH {
        let mut tables = SharedTables::new(server, &setup, MAPPING).await;
        let records = [(10, COMPLETE), (20, TOMBSTONE)];

        let is_in_order =
            tables.locks_in_order(&records, "plain WHERE ext = 10", "plain WHERE ext = 20").await;
        assert!(!is_in_order, "{server:?}");
    }
}
