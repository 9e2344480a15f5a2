//! A process with many sinks, and the measurements of what it costs its database. The tests use small
//! numbers, and `scripts/bounds` large ones.

use std::fmt::Write;
use std::time::{Duration, Instant};

use futures_util::future::join_all;

use crate::database::{Database, Session};
use crate::kafka::Kafka;
use crate::mysql::MysqlServer;
use crate::postgres::PostgresServer;
use crate::process::{Launch, Process, program};
use crate::{eventually, unique};

const TIMEOUT: Duration = Duration::from_secs(300);
const SAMPLE_EVERY: Duration = Duration::from_millis(50);
const COLUMNS: &str = "id bigint, a int, b text, c bigint, d text, e int, f text, g int";

/// Returns a record whose optional fields depend on its number.
pub fn record(id: u64) -> String {
    let fields =
        [r#","a":1"#, r#","b":"x""#, r#","c":2"#, r#","d":"y""#, r#","e":3"#, r#","f":"z""#, r#","g":4"#];
    let present = fields.iter().zip(0..).filter(|(_, bit)| (id * 37) >> bit & 1 == 1);
    format!(r#"{{"id":{id}{}}}"#, present.map(|(field, _)| *field).collect::<String>())
}

/// A database server that has no other clients and keeps statement statistics.
pub enum ObservedServer {
    /// Postgres with its default connection limit.
    Postgres(PostgresServer),
    /// MySQL or MariaDB.
    Mysql(MysqlServer),
}

impl ObservedServer {
    /// Starts a server for a target of this kind.
    pub async fn start(kind: &str) -> Self {
        if kind == "mysql" {
            return Self::Mysql(MysqlServer::start_with(&[("performance-schema", "ON")]).await);
        }
        let settings = [("shared_preload_libraries", "pg_stat_statements"), ("max_connections", "100")];
        let server = PostgresServer::start_with(&settings).await;
        Database::connect(server.url()).await.execute("CREATE EXTENSION pg_stat_statements").await;
        Self::Postgres(server)
    }

    /// Creates an empty schema, and a fleet without sinks that writes to it.
    pub async fn fleet<'k>(&self, kafka: &'k Kafka) -> Fleet<'k> {
        match self {
            Self::Postgres(server) => {
                let schema = server.schema("fleet").await;
                Fleet::new(kafka, schema.url(), schema.url()).await
            }
            Self::Mysql(server) => {
                let database = server.database("fleet").await;
                Fleet::new(kafka, database.url(), &database.root_url()).await
            }
        }
    }
}

/// The sinks of one configuration file. Each topic has a table of the same name.
pub struct Fleet<'k> {
    kafka: &'k Kafka,
    /// The URL of the sinks that are added next.
    pub url: String,
    /// The test's own connections.
    pub database: Database,
    config: String,
}

/// What [`Fleet::observe`] has seen.
#[derive(Debug)]
pub struct ObservedSessions {
    /// The largest number of connections.
    pub connections: i64,
    /// The number of connections that were opened.
    pub logins: usize,
}

impl<'k> Fleet<'k> {
    /// Creates a fleet without sinks. The test itself connects with `own_url`.
    pub async fn new(kafka: &'k Kafka, url: &str, own_url: &str) -> Self {
        let config =
            format!("[kafka]\nbrokers = \"{}\"\n[http]\nlisten = \"127.0.0.1:0\"\n", kafka.bootstrap());
        Self { kafka, url: url.to_owned(), database: Database::connect(own_url).await, config }
    }

    fn choose<'t>(&self, postgres: &'t str, mysql: &'t str) -> &'t str {
        if self.url.starts_with("mysql") { mysql } else { postgres }
    }

    /// Creates topics with their tables.
    pub async fn topics(&self, count: usize, partitions: i32) -> Vec<String> {
        let topics = join_all((0..count).map(|_| self.kafka.topic("fleet", partitions))).await;
        for topic in &topics {
            self.database.execute(&format!("CREATE TABLE {topic} ({COLUMNS})")).await;
        }
        topics
    }

    /// Adds a sink with these options.
    pub fn add_sink(&mut self, topics: &[String], options: &str) {
        let target = format!("{{ kind = {:?}, url = {:?} }}", self.choose("postgres", "mysql"), self.url);
        let _ = writeln!(
            self.config,
            "[sinks.{}]\ntopics = {topics:?}\ntarget = {target}\n{options}",
            unique("fleet")
        );
    }

    /// Prepares a command with the fleet's configuration file.
    pub fn command(&self, subcommand: &str) -> Launch {
        Launch::new(program()).file("oncesink.toml", &self.config).args([
            "--config",
            "oncesink.toml",
            subcommand,
        ])
    }

    /// Creates the internal tables and starts the process.
    pub async fn run(&self) -> Process {
        let (code, lines) = self.command("migrate").run(TIMEOUT).await;
        assert_eq!(code, 0, "{lines:?}");
        self.command("run").start()
    }

    /// Returns the number of rows in each table.
    pub async fn counts(&self, tables: &[String]) -> Vec<i64> {
        let counts = Vec::from_iter(tables.iter().map(|table| format!("SELECT count(*) FROM {table}")));
        self.database.integers(&counts.join(" UNION ALL ")).await
    }

    /// Waits until each table has exactly this many rows.
    pub async fn wait_for_rows(&self, tables: &[String], rows: u64) {
        let expected = vec![rows as i64; tables.len()];
        eventually(TIMEOUT, async || (self.counts(tables).await == expected).then_some(())).await;
    }

    /// Returns the ids of oncesink's sessions on an [`ObservedServer`].
    pub async fn sessions(&self) -> Vec<i64> {
        let query = self.choose(
            "SELECT pid FROM pg_stat_activity WHERE application_name LIKE 'oncesink %'",
            "SELECT CAST(id AS SIGNED) FROM information_schema.processlist WHERE db = DATABASE() AND user <> 'root'",
        );
        self.database.integers(query).await
    }

    /// Samples the sessions while `work` runs.
    pub async fn observe(&self, work: impl Future) -> ObservedSessions {
        let before = self.sessions().await;
        let mut opened = std::collections::BTreeSet::new();
        let mut connections = 0;
        let sampling = async {
            loop {
                let sessions = self.sessions().await;
                connections = connections.max(sessions.len() as i64);
                opened.extend(sessions.into_iter().filter(|id| !before.contains(id)));
                tokio::time::sleep(SAMPLE_EVERY).await;
            }
        };

        tokio::select! {
            _ = work => {}
            () = sampling => {}
        }
        ObservedSessions { connections, logins: opened.len() }
    }

    /// Sends `records` records to each topic at 20 per second, and waits for their rows.
    pub async fn stream(&self, topics: &[String], partitions: i32, records: u64) {
        let before = self.counts(topics).await[0] as u64;
        join_all(
            topics.iter().map(|topic| self.kafka.produce_steadily(topic, partitions, records, 20, record)),
        )
        .await;
        self.wait_for_rows(topics, before + records).await;
    }

    /// Runs a sink on an [`ObservedServer`] that upserts records, two in a transaction.
    /// Returns the number of entries that this many transactions add to the statement statistics.
    pub async fn new_statements(mut self, commits: u64, value: fn(u64) -> String) -> i64 {
        let topics = self.topics(1, 1).await;
        self.database.execute(&format!("ALTER TABLE {} ADD PRIMARY KEY (id)", topics[0])).await;
        self.add_sink(
            &topics,
            "batch.rows = 2\ntable = { mode = \"upsert\", key_from = \"value\", delete = \"none\" }",
        );

        let _process = self.run().await;
        self.kafka.fill(&topics[0], 1, 1, value).await;
        self.wait_for_rows(&topics, 1).await;

        let query = self.choose(
            "SELECT count(*) FROM public.pg_stat_statements",
            "SELECT count(*) FROM performance_schema.events_statements_summary_by_digest",
        );
        let before = self.database.integers(query).await[0];
        assert!(before > 0, "the server keeps no statistics");

        self.kafka.fill(&topics[0], 1, 2 * commits, value).await;
        self.wait_for_rows(&topics, 2 * commits).await;
        self.database.integers(query).await[0] - before
    }

    /// Runs a sink with three tables, of which one is locked for this many seconds. Returns the largest age
    /// of a record that was missing in the other two.
    pub async fn staleness_beside_a_lock(mut self, seconds: u64) -> Duration {
        const PARTITIONS: i32 = 6;
        const RATE: u64 = 20;
        let topics = self.topics(3, PARTITIONS).await;
        self.add_sink(&topics, "");

        let _process = self.run().await;
        self.stream(&topics, PARTITIONS, RATE).await;
        for topic in &topics {
            self.database.execute(&format!("DELETE FROM {topic}")).await;
        }

        let mut locker = Session::open(&self.url).await.expect("connecting");
        let lock = self.choose("BEGIN; LOCK TABLE @ IN SHARE MODE", "LOCK TABLES @ READ");
        locker.execute(&lock.replace('@', &topics[0])).await.expect("locking");

        let records = seconds * RATE;
        let start = Instant::now();
        let producing =
            topics.iter().map(|topic| self.kafka.produce_steadily(topic, PARTITIONS, records, RATE, record));
        let sampling = topics[1..].iter().map(async |table| {
            let mut worst = Duration::ZERO;
            loop {
                let now = start.elapsed();
                let ids = self.database.integers(&format!("SELECT id FROM {table} ORDER BY id")).await;
                let first_missing = ids.iter().zip(0..).take_while(|(id, nth)| *id == nth).count() as u64;
                if first_missing == records {
                    return worst;
                }
                worst = worst.max(now.saturating_sub(Duration::from_millis(first_missing * 1000 / RATE)));
                assert!(worst < TIMEOUT, "{table} waits for the locked table");
                tokio::time::sleep(SAMPLE_EVERY).await;
            }
        });

        let (_, staleness) = tokio::join!(join_all(producing), join_all(sampling));
        assert_eq!(self.counts(&topics[..1]).await, [0], "the table was not locked");

        locker.close().await.expect("unlocking");
        self.wait_for_rows(&topics, records).await;
        staleness.into_iter().max().expect("two tables")
    }
}
