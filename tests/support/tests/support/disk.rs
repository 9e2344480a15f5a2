//! Tests the simulated full disk.

use oncesink_test_support::disk::Disk;
use oncesink_test_support::postgres::PostgresServer;
use sqlx::Executor;

#[tokio::test]
async fn no_table_grows_on_a_full_disk_and_what_is_there_stays() {
    let disk = Disk::new("/data/base/");
    let server = PostgresServer::start_on(&disk, &[]).await;
    let schema = server.schema("disk").await;
    schema.execute("CREATE TABLE texts (n int, text text); INSERT INTO texts VALUES (1, 'one')").await;
    disk.fill();
    // These rows do not fit in the table's existing pages.
    let many = "INSERT INTO texts SELECT n, repeat('o', 100) FROM generate_series(1, 10000) AS n";
    let refused = schema.pool().execute(many).await.unwrap_err();
    assert_eq!(refused.into_database_error().unwrap().code().unwrap(), "53100");
    assert_eq!(schema.count("texts").await, 1);
    disk.free();
    schema.execute(many).await;
    assert_eq!(schema.count("texts").await, 10_001);
}
