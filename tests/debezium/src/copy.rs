//! Follows the guide to copying a database, into Postgres and MySQL. The source changes all the time, and the
//! sinks and Kafka Connect are killed. No partition may stop, and both copies must equal the source in the end.

mod guide;
mod replica;

use std::cell::Cell;
use std::time::Duration;

use futures_util::future::try_join_all;
use oncesink_test_support::database::Database;
use oncesink_test_support::eventually;
use oncesink_test_support::kafka::{Connect, Kafka, KafkaCluster, KafkaOptions};
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::watched::Watched;

use self::replica::Replica;

const TIMEOUT: Duration = Duration::from_secs(600);
const TABLES: [&str; 8] =
    ["customer", "purchase", "payment", "basket", "audit", "mark", "payment_method", "sales.voucher"];
/// Each round kills the sinks, and every second round also kills Connect.
const ROUNDS: i64 = 6;

/// Returns the differences between the copies and the source, or the reason why the run did not end.
pub(crate) async fn run() -> Result<Vec<String>, String> {
    let (kafka, postgres, mysql) = tokio::join!(
        KafkaCluster::start(KafkaOptions::one().heap_mb(256)),
        PostgresServer::start_with_extensions(&[("wal_level", "logical")]),
        MysqlServer::start_with(&[]),
    );
    let server = Database::connect(postgres.url()).await;
    let address = postgres.address();
    for sql in ["CREATE DATABASE shop", "CREATE ROLE app LOGIN", "CREATE DATABASE replica OWNER app"] {
        server.execute(sql).await;
    }
    let source_url = format!("postgres://postgres@{address}/shop");
    let copy_url = format!("postgres://app@{address}/replica");
    let source = Database::connect(&source_url).await;
    let mysql_copy = mysql.database("replica").await;
    source.execute(include_str!("copy/source.sql")).await;
    mysql_copy.execute(include_str!("copy/mysql.sql")).await;
    // Unique values move between the partitions of this topic.
    kafka.create_topic("shop.public.customer", 3, &[]).await;

    println!("the source is Postgres {}", postgres.version().await);
    let programs = server.lines("SELECT setting FROM pg_config WHERE name = 'BINDIR'").await.remove(0);
    let shell = guide::Shell { source: &source_url, copy: &copy_url, programs };
    source.execute(&guide::block("sql", "CREATE TABLE")).await;
    shell.run("--schema-only").await?;
    server.execute(&guide::block("sql", "GRANT SET")).await;
    let excluded = shell.run("publish.sql").await?;
    let connector = guide::replace(
        &format!("{}\n{excluded}", guide::block("properties", "connector.class")),
        "localhost\ndatabase.port=5432",
        &address.replace(':', "\ndatabase.port="),
    );
    let replicas = [
        Replica::new(&kafka, "postgres", &copy_url).await,
        Replica::new(&kafka, "mysql", mysql_copy.url()).await,
    ];

    interrupt_snapshot(&kafka, &source, &connector).await?;

    let is_done = Cell::new(false);
    let folder = tempfile::tempdir().expect("a folder");
    let start = || {
        Connect::with_offsets_file(&kafka, std::slice::from_ref(&connector), &folder.path().join("offsets"))
    };
    let ((), (connect, sinks)) = tokio::try_join!(change_source(&source, &is_done), async {
        copy_with_kills(&source, &replicas, start).await.inspect(|_| is_done.set(true))
    })?;
    copy_table_again(&source, &replicas, &sinks)
        .await
        .map_err(|why| format!("{why}\n{:.6000}", connect.log()))?;
    send_mark(&source, &replicas, &sinks).await?;
    connect.stop().await;
    sinks.iter().for_each(Watched::kill9);

    let mut faults = Vec::from_iter(require_resent_events(&kafka, &source).await.err());
    for replica in &replicas {
        replica.run("run --until-end").await?;
        faults.extend(replica.differences(&source_url).await);
    }
    if !shell.run("counts.sql").await.is_err_and(|output| output.contains("sales.visit|0")) {
        faults.push("the row counts do not reveal the table that was not published".to_owned());
    }
    shell.run("--data-only").await?;
    faults.extend(shell.run("counts.sql").await.err());
    // After the cutover, the application must be able to insert rows.
    shell.run("sequences.sql").await?;
    replicas[0].database.execute("CALL change(1000000)").await;
    replicas[1].database.execute("INSERT INTO customer (email) VALUES ('new@example.com')").await;
    Ok(faults)
}

/// Has the effect of killing Connect after the first table of its snapshot: the rows are in Kafka, but no
/// position is kept. The source then deletes ten of these rows.
async fn interrupt_snapshot(kafka: &Kafka, source: &Database, connector: &str) -> Result<(), String> {
    const TOPIC: &str = "shop.sales.voucher";
    kafka.create_topic(TOPIC, 1, &[]).await;
    let only_one_table =
        "snapshot.mode=initial_only\nsnapshot.include.collection.list=sales.voucher\nslot.name=first";
    let connect = Connect::start(kafka, &[format!("{connector}\n{only_one_table}")]);
    let look = async || match connect.is_healthy() {
        true => (kafka.high_watermark(TOPIC, 0).await >= 40).then_some(Ok(())),
        false => Some(Err(format!("Debezium has failed:\n{:.6000}", connect.log()))),
    };
    eventually(TIMEOUT, look).await?;
    connect.kill9();
    source.execute("DELETE FROM sales.voucher WHERE id > 30").await;
    Ok(())
}

/// Removes the rows that the interrupted snapshot has left in the copies.
async fn copy_table_again(source: &Database, replicas: &[Replica], sinks: &[Watched]) -> Result<(), String> {
    let rows = source.integers("SELECT count(*) FROM sales.voucher").await[0];
    for (replica, sink) in replicas.iter().zip(sinks) {
        replica.wait_for_rows(sink, "sales.voucher", rows + 10).await?;
        replica.empty_table().await;
    }
    source.execute(&guide::block("sql", "execute-snapshot")).await;
    source.execute("UPDATE sales.voucher SET euros = 8 WHERE id = 2").await;
    for (replica, sink) in replicas.iter().zip(sinks) {
        replica.wait_for_rows(sink, "sales.voucher", rows).await?;
    }
    println!("copying a table again removed the 10 rows that an interrupted snapshot had left");
    Ok(())
}

async fn change_source(source: &Database, is_done: &Cell<bool>) -> Result<(), String> {
    let mut count = 0;
    while !is_done.get() {
        count += 1;
        let call = format!("CALL change({})", 1000 + count);
        source.try_execute(&call).await.map_err(|error| format!("{call}: {error}"))?;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    println!(
        "the source ran {count} transactions, with {ROUNDS} kills of each sink and {} of Connect",
        ROUNDS / 2
    );
    Ok(())
}

/// Returns the processes that run after the last kill.
async fn copy_with_kills(
    source: &Database,
    replicas: &[Replica],
    start_connect: impl Fn() -> Connect,
) -> Result<(Connect, Vec<Watched>), String> {
    let mut connect = start_connect();
    wait_for_snapshot(source, &connect).await?;
    source.execute("CALL change_unusual_tables()").await;
    try_join_all(replicas.iter().map(Replica::prepare)).await?;
    let mut sinks = Vec::from_iter(replicas.iter().map(Replica::start));
    for sink in &sinks {
        sink.until(async |_| sink.warnings_and_errors("a new snapshot starts").contains("voucher")).await?;
    }
    for round in 1..=ROUNDS {
        send_mark(source, replicas, &sinks).await.map_err(|why| format!("{why}\n{:.6000}", connect.log()))?;
        if round % 2 == 1 {
            connect.kill9();
            connect = start_connect();
        }
        sinks.iter().for_each(Watched::kill9);
        sinks = replicas.iter().map(Replica::start).collect();
        eprintln!("round {round} of {ROUNDS}");
    }
    Ok((connect, sinks))
}

/// Waits until Connect has stored a position after the snapshot, so that a restart does not repeat it.
async fn wait_for_snapshot(source: &Database, connect: &Connect) -> Result<(), String> {
    let wait_for = async |query: &str| {
        let look = async || match connect.is_healthy() {
            true => source.integers(query).await.pop().map(Ok),
            false => Some(Err(format!("Debezium has failed:\n{:.6000}", connect.log()))),
        };
        eventually(TIMEOUT, look).await
    };
    let position = wait_for(
        "SELECT (pg_current_wal_lsn() - '0/0')::bigint FROM pg_stat_replication WHERE state = 'streaming'",
    )
    .await?;
    wait_for(&format!(
        "SELECT 1::bigint FROM pg_replication_slots WHERE confirmed_flush_lsn - '0/0' > {position}"
    ))
    .await
    .map(drop)
}

/// Inserts a row into the source, and waits until every copy has it.
async fn send_mark(source: &Database, replicas: &[Replica], sinks: &[Watched]) -> Result<(), String> {
    let mark = source.integers("INSERT INTO mark DEFAULT VALUES RETURNING id::bigint").await[0];
    try_join_all(replicas.iter().zip(sinks).map(|(replica, sink)| replica.wait_for_rows(sink, "mark", mark)))
        .await
        .map(drop)
}

/// Rows of `audit` are only inserted, so any further events of that table were sent twice.
async fn require_resent_events(kafka: &Kafka, source: &Database) -> Result<(), String> {
    let resent = kafka.high_watermark("shop.public.audit", 0).await
        - source.integers("SELECT count(*) FROM audit").await[0];
    println!("Debezium resent {resent} events of the table audit");
    if resent > 0 { Ok(()) } else { Err("no kill made Debezium resend an event".to_owned()) }
}
