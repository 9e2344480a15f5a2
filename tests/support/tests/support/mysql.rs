//! Tests the isolation of per-test MySQL databases, the server defaults, and a restart after SIGKILL.

use oncesink_test_support::Servers;
use oncesink_test_support::mysql::{Mysql, MysqlServer};
use sqlx::{AssertSqlSafe, Executor};

#[tokio::test]
async fn an_ordinary_account_sees_its_own_database_only() {
    let mysql = Servers::shared().await.mysql().await;
    let one = mysql.database("one").await;
    let other = mysql.database("one").await;
    for database in [&one, &other] {
        database.execute("CREATE TABLE orders (seq bigint); CREATE VIEW v AS SELECT 1").await;
    }

    one.execute("INSERT INTO orders VALUES (1), (2), (3)").await;
    assert_eq!((one.count("orders").await, other.count("orders").await), (3, 0));
    assert_eq!(one.column::<i64>("SELECT seq FROM orders ORDER BY seq").await, [1, 2, 3]);

    let sql = format!("SELECT * FROM {}.orders", other.name());
    one.connection().await.execute(AssertSqlSafe(sql)).await.unwrap_err();

    let (url, name) = one.unprivileged_account().await;
    one.execute_as_root(&format!("GRANT SELECT ON orders TO {name}")).await;
    Mysql::connect(&url).connection().await.execute("SELECT * FROM orders").await.unwrap();
}

/// The server has an empty `sql_mode`, latin1 and a time zone other than UTC, so that tests fail if a session
/// relies on its defaults.
#[tokio::test]
async fn server_defaults_are_deliberately_unsuitable() {
    let database = Servers::shared().await.mysql().await.database("careless").await;

    let global =
        "SELECT concat_ws(' ', @@global.sql_mode, @@global.character_set_server, @@global.time_zone)";
    assert_eq!(database.value::<String>(global).await, " latin1 +05:00");
}

#[tokio::test]
#[ignore = "slow"]
async fn killed_server_keeps_only_committed_rows() {
    let server = MysqlServer::start_with(&[("max-connections", "33")]).await;
    let database = server.database("killed").await;
    assert_eq!(database.value::<u64>("SELECT @@max_connections").await, 33);

    database.execute("CREATE TABLE orders (seq bigint); INSERT INTO orders VALUES (1)").await;
    let mut open = database.connection().await;
    open.execute(sqlx::raw_sql("BEGIN; INSERT INTO orders VALUES (2)")).await.unwrap();

    server.kill9();
    open.execute("SELECT 1").await.unwrap_err();
    server.restart().await;

    assert_eq!(database.count("orders").await, 1, "{}", server.log());
}
