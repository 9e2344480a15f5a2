//! Tests the simulated full disk.

use oncesink_test_support::disk::Disk;
use oncesink_test_support::postgres::PostgresServer;
use sqlx::Executor;

#[tokio::test]
async fn full_disk_rejects_inserts_and_keeps_existing_rows() {
    let disk = Disk::new("/data/base/");
    let server = PostgresServer::start_on(&disk, &[]).await;
    let schema = server.schema("disk").await;
    schema.execute("CREATE TABLE texts (n int, text text); INSERT INTO texts VALUES (1, 'one')").await;

    disk.fill();
    // These rows do not fit in the table's existing pages.
    let large_insert = "INSERT INTO texts SELECT n, repeat('o', 100) FROM generate_series(1, 10000) AS n";
    let error = schema.pool().execute(large_insert).await.unwrap_err();
    // 53100 is the SQLSTATE disk_full.
    assert_eq!(error.into_database_error().unwrap().code().unwrap(), "53100");
    assert_eq!(schema.count("texts").await, 1);

    disk.free();
    schema.execute(large_insert).await;
    assert_eq!(schema.count("texts").await, 10_001);
}
