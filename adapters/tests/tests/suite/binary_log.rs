//! Custom code survives crashes of MySQL or MariaDB with a binary log, and keeps a replica equal.
//!
//! It must not run in XA transactions, which a crash can leave prepared. The last test follows the manual's
//! recipe for such a transaction in the data of an earlier build.

use std::cell::Cell;
use std::time::Duration;

use oncesink::handler::Consumer;
use oncesink::mysql::SqlExecutor;
use oncesink::sqlx::{AssertSqlSafe, Executor};
use oncesink_test_support::database::Session;
use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::mysql::{Database, MysqlServer};
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::production::ReplicatedMysql;
use oncesink_test_support::{Servers, eventually_within};
use serde::Deserialize;
use tokio::sync::oneshot;

use crate::adapter::{Adapter, SqlxMysql};
use crate::fixture::{TIMEOUT, in_time};

/// Each consumer has a table without a key, so that a record that is applied twice shows.
const TABLES: [&str; 3] = ["computed", "own_driver", "adapter"];
const HANDLER_TABLES: [&str; 2] = ["own_driver", "adapter"];

/// The number of records that [`Pipeline::send`] sends.
const RECORDS: i64 = 50;

#[derive(Deserialize)]
struct Event {
    id: i64,
}

async fn on_own_driver(db: &mut SqlExecutor, event: Event) -> anyhow::Result<()> {
    db.execute(AssertSqlSafe(format!("INSERT INTO own_driver (id) VALUES ({})", event.id))).await?;
    Ok(())
}

async fn on_adapter<A: Adapter>(tx: &mut A::Transaction, event: Event) -> anyhow::Result<()> {
    A::run(tx, &format!("INSERT INTO adapter (id) VALUES ({})", event.id)).await?;
    Ok(())
}

/// A topic with two partitions, and three consumers that write it to one database.
struct Pipeline {
    kafka: &'static Kafka,
    topic: String,
    database: Database,
    sent: Cell<i64>,
}

impl Pipeline {
    async fn new(server: &MysqlServer) -> Self {
        let kafka = Servers::shared().await.kafka();
        let topic = kafka.topic("logged", 2).await;
        let database = server.database("logged").await;
        for table in TABLES {
            database.execute(&format!("CREATE TABLE {table} (id bigint, low text)")).await;
        }

        let pipeline = Self { kafka, topic, database, sent: Cell::new(0) };
        pipeline.expect_success("computed", "migrate").await;
        pipeline
    }

    /// Returns the name of the consumer that writes a table.
    fn name(&self, table: &str) -> String {
        format!("{}_{table}", self.topic)
    }

    /// Returns the stock command, configured for the consumer that writes a table.
    fn command(&self, table: &str, line: &str) -> Launch {
        let (name, topic, url) = (self.name(table), &self.topic, self.database.url());
        let target = if HANDLER_TABLES.contains(&table) {
            format!("target = {{ kind = 'handler', url = '{url}' }}")
        } else {
            format!(
                "target = {{ kind = 'mysql', url = '{url}' }}
                 [sinks.{name}.tables.{topic}]
                 table = '{table}'
                 columns.low = {{ sql = 'lower(:email)' }}"
            )
        };

        let brokers = self.kafka.bootstrap();
        let config = format!(
            "[http]
             listen = '127.0.0.1:0'
             [kafka]
             brokers = '{brokers}'
             [sinks.{name}]
             topics = ['{topic}']
             {target}"
        );
        Launch::new(program()).file("oncesink.toml", &config).args(line.split(' '))
    }

    /// Runs a command, and returns its exit code and its output.
    async fn run(&self, table: &str, line: &str) -> (i32, String) {
        let (code, lines) = self.command(table, line).run(TIMEOUT).await;
        (code, Vec::from_iter(lines.into_iter().map(|line| line.text)).join("\n"))
    }

    async fn expect_success(&self, table: &str, line: &str) -> String {
        let (code, output) = self.run(table, line).await;
        assert_eq!(code, 0, "{output}");
        output
    }

    /// Runs both handlers until the steps have ended. They have the same target, so the one that starts later
    /// must accept the other.
    async fn with_handlers(&self, steps: impl Future<Output = ()>) {
        let (brokers, url) = (self.kafka.bootstrap(), self.database.url());
        let (own_name, adapter_name) = (self.name("own_driver"), self.name("adapter"));
        let own = Consumer::mysql(&own_name, brokers, url)
            .on(&self.topic, on_own_driver)
            .option("into_rows", "accept");
        let adapter = Consumer::with_driver(&adapter_name, brokers, url, SqlxMysql::connect(url, 2).await.0)
            .on(&self.topic, on_adapter::<SqlxMysql>)
            .option("into_rows", "accept");

        let (stop, stopped) = oneshot::channel();
        let own = own.run_until(async {
            steps.await;
            stop.send(()).unwrap();
        });
        let adapter = adapter.run_until(async { stopped.await.unwrap_or_default() });
        tokio::try_join!(Box::pin(own), Box::pin(adapter)).unwrap();
    }

    /// Sends the next records, at about 100 a second.
    async fn send(&self) {
        let first = self.sent.get();
        let records = (first..first + RECORDS).zip([0, 1].into_iter().cycle()).map(|(id, partition)| {
            (self.topic.clone(), Record::to(partition).value(format!(r#"{{"id": {id}, "email": "A"}}"#)))
        });

        self.kafka.produce_to_each_as(&[], records.collect(), Duration::from_millis(10)).await;
        self.sent.set(first + RECORDS);
    }

    /// Returns right after the next commit into a table. It polls without a pause for that reason.
    async fn wait_for_commit(&self, table: &str) {
        let before = self.database.count(table).await;
        while self.database.count(table).await == before {}
    }

    /// Waits until each table has the records with an ID below `end`, and checks that it has them once.
    async fn wait_for_records(&self, end: i64) {
        for table in TABLES {
            let rows = format!("{table} WHERE id < {end}");
            let query = format!("SELECT count(DISTINCT id) FROM {rows}");
            let distinct = || async { (table, self.database.value::<i64>(&query).await) };
            eventually_within(TIMEOUT, distinct, |(_, count)| *count == end).await;

            assert_eq!(self.database.count(&rows).await, end, "{table} has duplicates");
        }
    }
}

/// Runs statements as the administrator, and returns their rows.
async fn query(server: &MysqlServer, sql: &str) -> Vec<Vec<String>> {
    let rows = Session::open(server.url()).await.unwrap().printed(sql).await;
    let text = |cell: Option<Vec<u8>>| String::from_utf8_lossy(&cell.unwrap_or_default()).into_owned();
    rows.into_iter().map(|row| row.into_iter().map(text).collect()).collect()
}

async fn assert_no_xa(server: &MysqlServer) {
    let mut commits = 0;
    for log in query(server, "SHOW BINARY LOGS").await {
        for event in query(server, &format!("SHOW BINLOG EVENTS IN '{}'", log[0])).await {
            let (kind, statement) = (&event[2], &event[5]);
            assert!(!kind.starts_with("XA") && !statement.contains("XA "), "{event:?}");
            commits += usize::from(kind == "Xid");
        }
    }
    assert!(commits >= TABLES.len(), "the binary log has only {commits} commits");

    // MariaDB logs an XA transaction that commits in one phase like an ordinary one.
    assert_eq!(query(server, "SHOW GLOBAL STATUS LIKE 'Com_xa_start'").await, [["Com_xa_start", "0"]]);
}

async fn write_through_crashes(crashes: usize) {
    let servers = ReplicatedMysql::start().await;
    let primary = servers.primary();
    let pipeline = Pipeline::new(primary).await;
    servers.catch_up().await.unwrap();
    servers.stop_applying().await;

    let is_done = Cell::new(false);
    let stream = async {
        while !is_done.get() {
            pipeline.send().await;
        }
    };

    // A crash hits only when all consumers have caught up and are writing new records.
    let wait_for_new_records = || pipeline.wait_for_records(pipeline.sent.get() + RECORDS * 3 / 2);
    let faults = async {
        wait_for_new_records().await;
        for table in TABLES.into_iter().cycle().take(crashes) {
            // Only the latest commit needs recovery, because each commit flushes the earlier ones.
            in_time(pipeline.wait_for_commit(table)).await;
            primary.kill9();
            primary.restart().await;
            let prepared = query(primary, "XA RECOVER").await;
            assert!(prepared.is_empty(), "the crash has left prepared transactions: {prepared:?}");

            // By itself, the replica would reconnect only after a minute.
            query(servers.replica(), "STOP REPLICA IO_THREAD; START REPLICA IO_THREAD").await;
            wait_for_new_records().await;
        }
        is_done.set(true);
    };

    let command = pipeline.command("computed", "run").start();
    let steps = async {
        tokio::join!(stream, faults);
        pipeline.wait_for_records(pipeline.sent.get()).await;
    };
    pipeline.with_handlers(Box::pin(steps)).await;
    command.terminate();
    assert_eq!(command.wait_exit(TIMEOUT).await, 0, "{}", command.text());

    for rows in TABLES.into_iter().chain(["computed WHERE low = BINARY 'a'"]) {
        assert_eq!(pipeline.database.count(rows).await, pipeline.sent.get(), "{rows}");
    }
    assert_eq!(servers.unequal_tables(pipeline.database.name()).await, Ok(Vec::new()));
    assert_no_xa(primary).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn mysql_logs_no_xa_event_and_a_lagging_replica_ends_equal() {
    write_through_crashes(0).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ten_crashes_of_mysql_need_no_operator_and_a_lagging_replica_ends_equal() {
    write_through_crashes(10).await;
}

/// Runs the query of the recipe, and returns the rows that differ between its isolation levels.
async fn locked_offset_rows(server: &MysqlServer, database: &Database) -> Vec<Vec<String>> {
    let page = Page::read("docs/operations/earlier-builds.md");
    let recipe = page.blocks("sql").into_iter().find(|block| block.contains("READ UNCOMMITTED"));
    let uncommitted = format!("USE {}; {}", database.name(), recipe.expect("the query").trim());
    let committed = uncommitted.replace("READ UNCOMMITTED", "READ COMMITTED");

    let mut rows = query(server, &uncommitted).await;
    let committed_rows = query(server, &committed).await;
    rows.retain(|row| !committed_rows.contains(row));
    rows
}

#[tokio::test(flavor = "multi_thread")]
async fn the_recipe_finds_the_partition_of_a_prepared_mysql_transaction_and_frees_it() {
    const NAME: &str = "oncesink_0123456789abcdef0123456789abcdef";

    // A prepared transaction would outlive a failed test, so the server is a dedicated one.
    let server = MysqlServer::start_with(&[("loose-mysql-native-password", "ON")]).await;
    let pipeline = Pipeline::new(&server).await;
    let Pipeline { topic, database, .. } = &pipeline;
    pipeline.send().await;
    pipeline.expect_success("computed", "run --until-end").await;

    let group: String = database.value("SELECT consumer_group FROM kafka_offsets").await;
    let prepare = format!(
        "XA START '{NAME}';
         UPDATE kafka_offsets SET last_offset = last_offset + 1
         WHERE consumer_group = '{group}' AND topic = '{topic}' AND partition_id = 1;
         XA END '{NAME}'; XA PREPARE '{NAME}'"
    );
    database.execute_as_root(&prepare).await;

    // The symptom is a blocked partition.
    pipeline.send().await;
    let sink = pipeline.command("computed", "run").start();
    let is_blocked = |status: &String| {
        status.lines().any(|line| line.contains(&format!("{topic}/1")) && line.contains("blocked"))
    };
    eventually_within(TIMEOUT, || pipeline.expect_success("computed", "status"), is_blocked).await;
    sink.terminate();
    sink.wait_exit(TIMEOUT).await;

    let prepared = query(&server, "XA RECOVER").await;
    assert_eq!(Vec::from_iter(prepared.iter().map(|row| row[3].as_str())), [NAME]);
    let locked = locked_offset_rows(&server, database).await;
    assert_eq!(Vec::from_iter(locked.iter().map(|row| &row[..3])), [[group.as_str(), topic, "1"]]);

    query(&server, &format!("SET sql_log_bin = 0; XA ROLLBACK '{NAME}'")).await;
    assert_eq!(locked_offset_rows(&server, database).await, Vec::<Vec<String>>::new());
    pipeline.expect_success("computed", "run --until-end").await;
    assert_eq!(database.count("computed").await, pipeline.sent.get());
}
