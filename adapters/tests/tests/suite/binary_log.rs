//! Custom code survives crashes of MySQL or MariaDB with a binary log, and keeps a replica equal.
//!
//! Earlier builds ran such code in XA transactions, which a crash could leave prepared.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use oncesink::handler::Consumer;
use oncesink::mysql::SqlExecutor;
use oncesink::sqlx::Executor;
use oncesink_test_support::database::Session;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::mysql::{Database, MysqlServer};
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::production::ReplicatedMysql;
use oncesink_test_support::{Servers, eventually_within};
use serde::Deserialize;
use tokio::sync::{RwLock, oneshot};

use crate::adapter::{Adapter, SqlxMysql};
use crate::fixture::{TIMEOUT, in_time};

/// Each consumer has a table without a key, so that a record that is applied twice shows.
const TABLES: [&str; 3] = ["computed", "own_driver", "adapter"];
const HANDLER_TABLES: [&str; 2] = ["own_driver", "adapter"];

/// The number of records that [`Pipeline::send`] sends.
const RECORDS: i64 = 50;

/// While a test holds the write lock, the handlers keep their transactions open.
type Gate = Arc<RwLock<()>>;

#[derive(Deserialize)]
struct Event {
    id: i64,
}

async fn on_own_driver(db: &mut SqlExecutor, event: Event, gate: &Gate) -> anyhow::Result<()> {
    db.execute(format!("INSERT INTO own_driver (id) VALUES ({})", event.id).as_str()).await?;
    drop(gate.read().await);
    Ok(())
}

async fn on_adapter<A: Adapter>(tx: &mut A::Transaction, event: Event, gate: &Gate) -> anyhow::Result<()> {
    A::run(tx, &format!("INSERT INTO adapter (id) VALUES ({})", event.id)).await?;
    drop(gate.read().await);
    Ok(())
}

/// A topic with two partitions, and three consumers that write it to one database.
struct Pipeline {
    kafka: &'static Kafka,
    topic: String,
    database: Database,
    sent: Cell<i64>,
    gate: Gate,
}

impl Pipeline {
    async fn new(server: &MysqlServer) -> Self {
        let kafka = Servers::shared().await.kafka();
        let topic = kafka.topic("logged", 2).await;
        let database = server.database("logged").await;
        for table in TABLES {
            database.execute(&format!("CREATE TABLE {table} (id bigint, low text)")).await;
        }

        let pipeline = Self { kafka, topic, database, sent: Cell::new(0), gate: Gate::default() };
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
    async fn with_handlers(&self, timeout: &str, steps: impl Future<Output = ()>) {
        let (brokers, url) = (self.kafka.bootstrap(), self.database.url());
        let (own_name, adapter_name) = (self.name("own_driver"), self.name("adapter"));
        let own = Consumer::mysql(&own_name, brokers, url)
            .state(Arc::clone(&self.gate))
            .on(&self.topic, on_own_driver)
            .option("into_rows", "accept")
            .option("timeout", timeout);
        let adapter = Consumer::with_driver(&adapter_name, brokers, url, SqlxMysql::connect(url, 2).await.0)
            .state(Arc::clone(&self.gate))
            .on(&self.topic, on_adapter::<SqlxMysql>)
            .option("into_rows", "accept")
            .option("timeout", timeout);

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
    pipeline.with_handlers("30 s", Box::pin(steps)).await;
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

#[tokio::test(flavor = "multi_thread")]
async fn check_and_status_name_a_prepared_mysql_transaction_only_for_its_partition() {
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

    // MySQL hides the transaction from an ordinary account, which must not make the commands fail.
    if !server.is_mariadb().await {
        for command in ["check", "status"] {
            pipeline.expect_success("computed", command).await;
        }
        query(&server, &format!("GRANT XA_RECOVER_ADMIN ON *.* TO '{}'@'%'", database.account())).await;
    }

    for (command, expected_code) in [("check", 3), ("status", 0)] {
        let (code, output) = pipeline.run("computed", command).await;
        let reports = Vec::from_iter(output.lines().filter(|line| line.contains(NAME)));
        assert_eq!((code, reports.len()), (expected_code, 1), "{output}");
        assert!(reports[0].contains(&format!("{topic}/1")), "{output}");
        assert!(reports[0].contains("A prepared transaction after a crash"), "{output}");
    }

    database.execute("CREATE TABLE healthy LIKE computed").await;
    for command in ["run --until-end", "check", "status"] {
        let output = pipeline.expect_success("healthy", command).await;
        assert!(!output.contains(NAME), "{output}");
    }

    // These healthy groups also have uncommitted offset rows, because they are in the middle of a batch.
    let closed_gate = pipeline.gate.write().await;
    let steps = async {
        for table in HANDLER_TABLES {
            let uncommitted = format!(
                "SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; SELECT id FROM {}.{table}",
                database.name()
            );
            eventually_within(TIMEOUT, || query(&server, &uncommitted), |rows| !rows.is_empty()).await;
        }

        // The server ends an idle transaction after ten seconds, so both commands run at once.
        let [own, adapter] = HANDLER_TABLES.map(|table| pipeline.expect_success(table, "status"));
        for status in <[String; 2]>::from(tokio::join!(own, adapter)) {
            assert!(!status.contains(NAME) && !status.contains("no process"), "{status}");
        }

        drop(closed_gate);
        pipeline.wait_for_records(RECORDS).await;
    };
    pipeline.with_handlers("300 s", Box::pin(steps)).await;

    query(&server, &format!("XA ROLLBACK '{NAME}'")).await;
    pipeline.expect_success("computed", "check").await;
}
