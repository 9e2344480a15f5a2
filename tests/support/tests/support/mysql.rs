//! Databases of one test each, and a server that is killed and started again.

use oncesink_test_support::Servers;
use oncesink_test_support::mysql::{Mysql, MysqlServer};
use sqlx::Executor;

#[tokio::test]
async fn an_ordinary_account_sees_its_own_database_only() {
    let mysql = Servers::shared().await.mysql().await;
    let (one, other) = (mysql.database("one").await, mysql.database("one").await);
    for database in [&one, &other] {
        database.execute("CREATE TABLE orders (seq bigint); CREATE VIEW v AS SELECT 1").await;
    }
    one.execute("INSERT INTO orders VALUES (1), (2), (3)").await;
    assert_eq!((one.count("orders").await, other.count("orders").await), (3, 0));
    assert_eq!(one.column::<i64>("SELECT seq FROM orders ORDER BY seq").await, [1, 2, 3]);
    let sql = format!("SELECT * FROM {}.orders", other.name());
    one.connection().await.execute(&*sql).await.unwrap_err();
    let (url, name) = one.unprivileged_account().await;
    one.execute_as_root(&format!("GRANT SELECT ON orders TO {name}")).await;
    Mysql::connect(&url).connection().await.execute("SELECT * FROM orders").await.unwrap();
}

#[tokio::test]
async fn the_defaults_are_careless() {
    let database = Servers::shared().await.mysql().await.database("careless").await;
    let global =
        "SELECT concat_ws(' ', @@global.sql_mode, @@global.character_set_server, @@global.time_zone)";
    assert_eq!(database.value::<String>(global).await, " latin1 +05:00");
}

#[tokio::test]
#[ignore = "slow"]
async fn a_server_killed_and_started_again_has_what_was_committed() {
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
