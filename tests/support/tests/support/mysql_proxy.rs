//! Tests the proxy's faults with the MySQL protocol.

use std::time::Duration;

use oncesink_test_support::mysql::{Database, Mysql, MysqlServer};
use oncesink_test_support::proxy::{Action, Cut, Point, Proxy};
use oncesink_test_support::{Servers, eventually};
use sqlx::{AssertSqlSafe, Executor, MySqlConnection};

const DEADLINE: Duration = Duration::from_secs(120);

async fn setup() -> (Database, Proxy, MySqlConnection) {
    let database = Servers::shared().await.mysql().await.database("proxy").await;
    database.execute("CREATE TABLE t (n int, s longtext)").await;
    let proxy = Proxy::start(database.url());
    let connection = Mysql::connect(proxy.url()).connection().await;
    (database, proxy, connection)
}

async fn insert_and_commit(connection: &mut MySqlConnection, commit: &str) -> sqlx::Result<()> {
    let begin = if commit.starts_with("XA") { "XA START 'x'" } else { "START TRANSACTION; SAVEPOINT x" };
    // XA transaction ids must be unique across all databases of a server, so this one contains the test's
    // name. MySQL limits it to 64 bytes.
    let xid = format!("'x{}'", std::thread::current().name().unwrap_or_default());
    connection.execute(sqlx::raw_sql(AssertSqlSafe(begin.replace("'x'", &xid)))).await?;
    sqlx::query("INSERT INTO t (n) VALUES (?)").bind(1).execute(&mut *connection).await?;
    connection.execute(sqlx::raw_sql(AssertSqlSafe(commit.replace("'x'", &xid)))).await.map(drop)
}

/// The statements that the proxy must recognise as a COMMIT.
const COMMIT_FORMS: [&str; 3] =
    ["COMMIT", "RELEASE SAVEPOINT x; COMMIT", "XA END 'x'; XA COMMIT 'x' ONE PHASE"];

/// Waits until no session of the database has an open transaction, so that the row count is final.
async fn wait_for_transactions_to_end(database: &Database) {
    let open_transactions = async || {
        let mut root = database.root().await;
        let open = "SELECT count(*) FROM information_schema.innodb_trx AS t
                    JOIN information_schema.processlist AS p ON p.id = t.trx_mysql_thread_id WHERE p.db = database()";
        sqlx::query_scalar::<_, i64>(open).fetch_one(&mut root).await.unwrap()
    };
    eventually(DEADLINE, || async { (open_transactions().await == 0).then_some(()) }).await;
}

#[tokio::test]
async fn without_a_fault_everything_passes() {
    let (database, proxy, mut connection) = setup().await;

    for commit in COMMIT_FORMS {
        insert_and_commit(&mut connection, commit).await.unwrap();
    }

    let seen = proxy.seen();
    assert_eq!((seen.sessions, seen.commits, seen.commits_forwarded, seen.commits_applied), (1, 3, 3, 3));
    assert_eq!(database.count("t").await, 3);
}

/// A MySQL packet holds at most 16 MiB, so a value of 20 MB takes two packets.
#[tokio::test]
#[ignore = "slow"]
async fn multi_packet_message_is_forwarded_in_both_directions() {
    let server = MysqlServer::start_with(&[("max-allowed-packet", "64M")]).await;
    let database = server.database("long").await;
    database.execute("CREATE TABLE t (n int, s longtext)").await;
    let proxy = Proxy::start(database.url());
    let mut connection = Mysql::connect(proxy.url()).connection().await;

    let long = "x".repeat(20_000_000);
    sqlx::query("INSERT INTO t VALUES (0, ?)").bind(&long).execute(&mut connection).await.unwrap();
    let returned: String =
        sqlx::query_scalar("SELECT s FROM t WHERE n = ?").bind(0).fetch_one(&mut connection).await.unwrap();
    assert!(returned == long, "{} of {}", returned.len(), long.len());

    insert_and_commit(&mut connection, "COMMIT").await.unwrap();
    assert_eq!(proxy.seen().commits_applied, 1);
}

#[tokio::test]
async fn cut_commit_is_applied_only_if_it_was_forwarded() {
    for commit in COMMIT_FORMS {
        for (cut, rows) in [(Cut::Before, 0), (Cut::AfterApplied, 1)] {
            let (database, proxy, mut connection) = setup().await;
            proxy.cut_next_commit(cut);

            let error = insert_and_commit(&mut connection, commit).await.unwrap_err();

            assert!(matches!(error, sqlx::Error::Io(_)), "{error}");
            wait_for_transactions_to_end(&database).await;
            assert_eq!(database.count("t").await, rows, "{commit} {cut:?}");
            let seen = proxy.seen();
            assert_eq!(
                (seen.commits_forwarded, seen.commits_applied, seen.cuts),
                (rows as u64, rows as u64, 1)
            );
        }
    }
}

#[tokio::test]
async fn only_the_commit_of_the_named_transaction_is_cut() {
    let (database, proxy, mut connection) = setup().await;
    proxy.arm(Point::CommitOf("INSERT INTO t".into()), Action::CutBefore);

    connection.execute(sqlx::raw_sql("START TRANSACTION; SELECT * FROM t")).await.unwrap();
    connection.execute(sqlx::raw_sql("COMMIT")).await.unwrap();
    insert_and_commit(&mut connection, "COMMIT").await.unwrap_err();

    wait_for_transactions_to_end(&database).await;
    assert_eq!(database.count("t").await, 0);
}

#[tokio::test]
async fn a_held_commit_arrives_after_its_client_is_gone() {
    let (database, proxy, mut connection) = setup().await;
    proxy.arm(Point::Commit, Action::Hold);

    let client = tokio::spawn(async move { insert_and_commit(&mut connection, "COMMIT").await });
    proxy.wait_for(|seen| seen.held == 1).await;
    client.abort();
    assert!(client.await.unwrap_err().is_cancelled());
    assert_eq!(database.count("t").await, 0);

    proxy.release();
    eventually(DEADLINE, || async { (database.count("t").await == 1).then_some(()) }).await;
}

#[tokio::test]
async fn every_kind_of_stall_leaves_the_connection_open() {
    for (point, action, rows) in [
        (Point::Commit, Action::StallBefore, 0),
        (Point::Statement("INSERT".into()), Action::StallMidway, 0),
        (Point::Commit, Action::StallAfter, 1),
    ] {
        let (database, proxy, mut connection) = setup().await;
        proxy.arm(point, action);

        let client = tokio::spawn(async move { insert_and_commit(&mut connection, "COMMIT").await });
        proxy.wait_for(|seen| seen.stalls == 1).await;
        assert_eq!(database.count("t").await, rows, "{action:?}");
        assert!(!client.is_finished());

        proxy.cut_sessions();
        client.await.unwrap().unwrap_err();
        wait_for_transactions_to_end(&database).await;
        assert_eq!(database.count("t").await, rows, "{action:?}");
    }
}

#[tokio::test]
async fn cut_after_a_query_discards_its_entire_result() {
    let (_database, proxy, mut connection) = setup().await;
    proxy.arm(Point::Statement("SELECT 1".into()), Action::CutAfter);

    let rows = "SELECT 1 UNION ALL SELECT 2";
    sqlx::query(rows).fetch_all(&mut connection).await.unwrap_err();
    assert_eq!(proxy.seen().cuts, 1);

    let mut new_connection = Mysql::connect(proxy.url()).connection().await;
    assert_eq!(sqlx::query(rows).fetch_all(&mut new_connection).await.unwrap().len(), 2);
}
