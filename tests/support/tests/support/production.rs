//! Tests that the fixture of a production database sees the costs and the faults that it is meant to see.

use std::time::Duration;

use oncesink_test_support::database::Session;
use oncesink_test_support::postgres::Pooler;
use oncesink_test_support::production::{
    Application, IdleConnections, KEY, PartitionedTable, ReplicatedMysql, TableStatistics, cpu_time,
    own_database, relation_locks,
};
use oncesink_test_support::{Servers, eventually_within};

const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::test]
async fn reads_and_locks_of_a_partitioned_table_are_counted() {
    let database = own_database(Servers::shared().await.postgres()).await;
    let table = PartitionedTable { partitions: 5, rows_per_partition: 10, ..PartitionedTable::new("events") };
    table.create(database.url()).await;

    let mut session = Session::open(database.url()).await.unwrap();
    let update = format!("UPDATE events SET amount = 0 WHERE created_at = '{}'", PartitionedTable::NEWEST);
    session.execute(&update).await.unwrap();
    session.close().await.unwrap();
    let statistics = TableStatistics::after_writes(database.url(), "events", 60).await;
    assert_eq!(statistics, TableStatistics { rows_read: 10, rows_written: 60 });
    assert_eq!(table.newest_ids(), 41..=50);

    let lock = table.lock_oldest_partition(database.url()).await;
    let mut session = Session::open(database.url()).await.unwrap();
    assert!(relation_locks(&mut session).await >= 1);
    session.execute("BEGIN; LOCK TABLE events_1 IN ACCESS SHARE MODE NOWAIT").await.unwrap_err();
    lock.release().await;
}

#[tokio::test]
async fn idle_connections_take_every_session_of_a_pooler() {
    let server = Servers::shared().await.postgres();
    let pooler = Pooler::start_with(server, 2, "pool_mode = session", &[]).await;

    let idle = IdleConnections::open(&pooler.url(server.url()), 3).await;

    eventually_within(TIMEOUT, async || idle.sessions(), |sessions| *sessions == 2).await;
}

#[tokio::test]
async fn application_counts_its_errors_by_code() {
    let database = Servers::shared().await.mysql().await.database("application").await;
    database.execute("CREATE TABLE t (k int PRIMARY KEY)").await;

    let statements = vec![format!("INSERT INTO t VALUES ({KEY})")];
    let application = Application::start(database.url(), 2, statements, 1..=1).await;
    eventually_within(TIMEOUT, async || application.report(), |report| report.statements > 2).await;
    let report = application.stop().await;

    assert_eq!(report.errors, [("1062".to_owned(), report.statements - 1)].into());
}

#[tokio::test]
async fn replica_lags_catches_up_and_shows_a_difference() {
    let servers = ReplicatedMysql::start().await;
    let database = servers.primary().database("replicated").await;
    database.execute("CREATE TABLE t (k int PRIMARY KEY)").await;
    servers.catch_up().await.unwrap();
    assert!(cpu_time(servers.primary().pid()) > Duration::ZERO);

    servers.stop_applying().await;
    database.execute("INSERT INTO t VALUES (1)").await;
    let mut replica = Session::open(&servers.replica().within(database.name())).await.unwrap();
    assert!(replica.texts("SELECT k FROM t").await.is_empty());
    assert_eq!(servers.unequal_tables(database.name()).await, Ok(Vec::new()));

    replica.execute("INSERT INTO t VALUES (2)").await.unwrap();
    assert_eq!(servers.unequal_tables(database.name()).await, Ok(vec!["t".to_owned()]));

    database.execute("INSERT INTO t VALUES (2)").await;
    assert!(servers.catch_up().await.unwrap_err().contains("did not catch up"));
}
