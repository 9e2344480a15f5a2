//! The database of a sequence: the sink's tables, their mappings, and what they say about the records.

use std::collections::BTreeMap;
use std::fmt;

use oncesink_test_support::database::Session;
use oncesink_test_support::{Servers, sqlite};

use crate::record::{DIGIT_BITS, DIGITS, number_in};
use crate::scenario::{Scenario, SinkKind};

#[derive(Clone, Copy, clap::ValueEnum)]
pub(crate) enum DatabaseKind {
    Sqlite,
    Postgres,
    Mysql,
}

impl fmt::Display for DatabaseKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Sqlite => "sqlite",
            Self::Postgres => "postgres",
            Self::Mysql => "mysql",
        })
    }
}

/// What the tables contain.
#[derive(Default)]
pub(crate) struct Contents {
    /// How often each record was inserted or added to a total.
    pub(crate) counts: BTreeMap<usize, usize>,
    /// The record that last wrote the row of each key.
    pub(crate) rows: BTreeMap<usize, usize>,
    pub(crate) pending: Vec<Letter>,
}

/// A pending dead letter.
pub(crate) struct Letter {
    pub(crate) topic: String,
    pub(crate) partition: usize,
    pub(crate) offset: i64,
    pub(crate) number: usize,
}

impl fmt::Display for Letter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}@{}", self.topic, self.partition, self.offset)
    }
}

/// How a mapping writes its table.
#[derive(Clone, Copy)]
enum Mode {
    Insert,
    Upsert,
    Add,
}

pub(crate) struct Tables {
    kind: DatabaseKind,
    pub(crate) url: String,
    session: Session,
    sink: SinkKind,
    /// The name of the first table.
    pub(crate) name: String,
    /// The number of columns `extra_N` that have been added.
    pub(crate) extra_columns: usize,
    _file: Option<sqlite::File>,
}

impl Tables {
    /// Creates an empty database or schema.
    pub(crate) async fn new(kind: DatabaseKind, scenario: &Scenario) -> Self {
        let servers = Servers::shared().await;
        let (url, file) = match kind {
            DatabaseKind::Postgres => (servers.postgres().schema("sequence").await.url().to_owned(), None),
            DatabaseKind::Mysql => (servers.mysql().await.database("sequence").await.url().to_owned(), None),
            DatabaseKind::Sqlite => {
                let file = sqlite::File::new("sequence");
                file.execute("PRAGMA journal_mode = WAL").await;
                (file.url(), Some(file))
            }
        };

        let session = Session::open(&url).await.expect("connecting to the database");
        let name = scenario.topic.clone();
        Self { kind, url, session, sink: scenario.sink, name, extra_columns: 0, _file: file }
    }

    fn mappings(&self) -> Vec<(String, Mode)> {
        let first = self.name.clone();
        match self.sink {
            SinkKind::Inserts | SinkKind::Dedupe(_) => vec![(first, Mode::Insert)],
            SinkKind::Totals => vec![(first, Mode::Add)],
            SinkKind::Upserts => vec![(first, Mode::Upsert)],
            SinkKind::UpsertsAndTotals => vec![(first, Mode::Upsert), ("totals".to_owned(), Mode::Add)],
        }
    }

    /// Returns the lines of a sink's configuration that describe its target and its mappings.
    pub(crate) fn configuration(&self, sink: &str) -> String {
        let mut text = format!("target = {{ kind = '{}', url = '{}' }}\n", self.kind, self.url);
        for (table, mode) in self.mappings() {
            text += &format!("[[sinks.{sink}.table]]\ntable = '{table}'\n");
            match mode {
                Mode::Insert => {}
                Mode::Upsert => text += "mode = 'upsert'\ndelete = 'tombstone'\n",
                Mode::Add => {
                    // Every field needs a column, so that a new one makes its record bad.
                    text += "by_name = true\nkey_from = 'value'\ndelete = 'none'\n";
                    let extra = (0..self.extra_columns).map(|field| format!("extra_{field}"));
                    for column in extra.chain(["n", "amount"].map(String::from)) {
                        text += &format!("columns.{column} = {{ from = 'value.{column}', add = true }}\n");
                    }
                }
            }
        }
        text
    }

    async fn execute(&mut self, sql: &str) {
        self.session.execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
    }

    pub(crate) async fn create(&mut self) {
        for (table, mode) in self.mappings() {
            let key = match mode {
                Mode::Insert => "",
                Mode::Upsert => ", id bigint NOT NULL, PRIMARY KEY (id)",
                Mode::Add => ", PRIMARY KEY (bucket)",
            };
            self.execute(&format!("CREATE TABLE {table} (n bigint, bucket bigint, amount bigint{key})"))
                .await;
        }
        self.add_missing_columns().await;
    }

    pub(crate) async fn drop_all(&mut self) {
        for (table, _) in self.mappings() {
            self.execute(&format!("DROP TABLE {table}")).await;
        }
    }

    pub(crate) async fn drop_internal(&mut self) {
        self.execute("DROP VIEW oncesink_complete_until").await;
        self.execute("DROP TABLE kafka_offsets").await;
        for table in ["topics", "events", "dead_letters", "completeness", "seen", "migrations"] {
            self.execute(&format!("DROP TABLE IF EXISTS oncesink_{table}")).await;
        }
    }

    /// Writes the row of a record, as another consumer of an inserting sink's topic would.
    pub(crate) async fn insert(&mut self, number: usize) {
        self.execute(&format!("INSERT INTO {} (n, bucket, amount) VALUES ({number}, 0, 0)", self.name)).await;
    }

    pub(crate) async fn rename(&mut self) {
        let name = format!("{}_v", self.name);
        self.execute(&format!("ALTER TABLE {} RENAME TO {name}", self.name)).await;
        self.name = name;
    }

    /// Adds the column that the bad records so far need.
    pub(crate) async fn add_column(&mut self) {
        self.extra_columns += 1;
        self.add_missing_columns().await;
    }

    pub(crate) async fn add_missing_columns(&mut self) {
        for (table, _) in self.mappings() {
            for field in 0..self.extra_columns {
                if self.session.execute(&format!("SELECT extra_{field} FROM {table} LIMIT 0")).await.is_err()
                {
                    self.execute(&format!("ALTER TABLE {table} ADD COLUMN extra_{field} bigint")).await;
                }
            }
        }
    }

    pub(crate) async fn contents(&mut self) -> Contents {
        let mut contents = Contents { pending: self.pending_letters().await, ..Contents::default() };
        for (table, mode) in self.mappings() {
            match mode {
                Mode::Insert => {
                    contents.counts =
                        self.pairs(&format!("SELECT n, count(*) FROM {table} GROUP BY n")).await;
                }
                Mode::Upsert => contents.rows = self.pairs(&format!("SELECT id, n FROM {table}")).await,
                Mode::Add => {
                    for (bucket, total) in self.pairs(&format!("SELECT bucket, amount FROM {table}")).await {
                        for digit in 0..DIGITS {
                            let count = (total >> (digit * DIGIT_BITS)) % (1 << DIGIT_BITS);
                            if count > 0 {
                                contents.counts.insert(bucket * DIGITS + digit, count);
                            }
                        }
                    }
                }
            }
        }
        contents
    }

    pub(crate) async fn pending_letters(&mut self) -> Vec<Letter> {
        let sql = "SELECT topic, partition_id, record_offset, record_value FROM oncesink_dead_letters
                   WHERE status = 'new' ORDER BY topic, partition_id, record_offset";
        let letter = |[topic, partition, offset, value]: [String; 4]| Letter {
            topic,
            partition: partition.parse().expect("a partition"),
            offset: offset.parse().expect("an offset"),
            number: number_in(&value),
        };
        self.query(sql).await.into_iter().map(letter).collect()
    }

    /// Returns the stored offset of each partition of a topic, if they belong to this cluster.
    pub(crate) async fn stored_offsets(&mut self, cluster_id: &str, topic: &str) -> BTreeMap<usize, usize> {
        let condition = format!("topic = '{topic}' AND cluster_id = '{cluster_id}'");
        self.pairs(&format!("SELECT partition_id, last_offset FROM kafka_offsets WHERE {condition}")).await
    }

    async fn pairs(&mut self, sql: &str) -> BTreeMap<usize, usize> {
        let number = |text: String| text.parse().expect("a number");
        self.query(sql).await.into_iter().map(|[key, value]| (number(key), number(value))).collect()
    }

    /// Runs a query that returns no NULL.
    async fn query<const N: usize>(&mut self, sql: &str) -> Vec<[String; N]> {
        let rows = self.session.texts(sql).await.into_iter();
        rows.map(|row| row.into_iter().flatten().collect::<Vec<_>>().try_into().expect(sql)).collect()
    }
}
