//! The source tables of one connector, their topics, and Debezium's progress.

use std::time::Duration;

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::{Connect, Kafka};
use oncesink_test_support::postgres::address;

use crate::place::{Kind, Place, Servers};
use crate::tables::{self, Table};

/// This is long enough to start Connect, or to capture the changes of a round, on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(600);
/// This table is captured but not copied. Once one of its rows is in Kafka, Debezium has read all earlier
/// changes.
const MARKS: &str = "marks";

#[derive(Debug, Clone, Copy)]
pub(crate) struct Stream {
    pub(crate) name: &'static str,
    pub(crate) kind: Kind,
    /// Whether each record carries its schema.
    pub(crate) schemas: bool,
}

pub(crate) const STREAMS: [Stream; 4] = [
    Stream { name: "postgres", kind: Kind::Postgres, schemas: true },
    Stream { name: "mysql", kind: Kind::Mysql, schemas: true },
    Stream { name: "postgres_bare", kind: Kind::Postgres, schemas: false },
    Stream { name: "mysql_bare", kind: Kind::Mysql, schemas: false },
];

pub(crate) struct Source<'a> {
    pub(crate) stream: Stream,
    /// The number of changes in each round.
    pub(crate) round: u32,
    pub(crate) place: Place,
    pub(crate) kafka: &'a Kafka,
}

impl<'a> Source<'a> {
    /// Creates the tables and the topics.
    pub(crate) async fn new(stream: Stream, round: u32, kafka: &'a Kafka, servers: &Servers) -> Self {
        let source = Self { stream, round, place: servers.place(stream.kind, "shop").await, kafka };
        let mut statements =
            vec![format!("CREATE TABLE {MARKS} (id bigint PRIMARY KEY); INSERT INTO {MARKS} VALUES (0)")];
        kafka.create_topic(&source.topic(MARKS), 1, &[]).await;
        for table in tables::of(stream, false) {
            statements.push(table.create(stream.kind));
            kafka.create_topic(&source.topic(table.name), table.partitions(), &[]).await;
        }
        source.place.execute(&statements).await;
        source
    }

    pub(crate) fn topic(&self, table: &str) -> String {
        format!("{}.{}.{table}", self.stream.name, self.place.name)
    }

    /// Returns the connector's configuration. It uses Debezium's defaults, except where they lose data:
    /// TRUNCATE, the months of an interval, the upper half of `bigint unsigned`, and the scale of a decimal
    /// without a schema.
    pub(crate) fn connector(&self) -> String {
        let (Stream { name, kind, schemas }, place) = (self.stream, &self.place.name);
        let (host, port) = address(&self.place.url).split_once(':').expect("host and port");

        let specific = match kind {
            Kind::Postgres => format!(
                "connector.class=io.debezium.connector.postgresql.PostgresConnector
                 database.user=postgres
                 database.dbname=postgres
                 schema.include.list={place}
                 plugin.name=pgoutput
                 slot.name={name}
                 publication.name={name}
                 publication.autocreate.mode=filtered
                 include.unknown.datatypes=true
                 interval.handling.mode=string"
            ),
            Kind::Mysql => format!(
                "connector.class=io.debezium.connector.mysql.MySqlConnector
                 database.user=root
                 database.password=
                 database.server.id={}
                 database.include.list={place}
                 include.schema.changes=false
                 schema.history.internal=io.debezium.storage.file.history.FileSchemaHistory
                 schema.history.internal.file.filename=./{name}.history
                 schema.history.internal.store.only.captured.databases.ddl=true
                 bigint.unsigned.handling.mode=precise",
                100 + u8::from(schemas)
            ),
        };

        format!(
            "name={name}
             topic.prefix={name}
             database.hostname={host}
             database.port={port}
             skipped.operations=none
             decimal.handling.mode={}
             key.converter=org.apache.kafka.connect.json.JsonConverter
             key.converter.schemas.enable={schemas}
             value.converter=org.apache.kafka.connect.json.JsonConverter
             value.converter.schemas.enable={schemas}
             {specific}",
            if schemas { "precise" } else { "string" }
        )
    }

    /// Waits until the snapshot is complete. The first mark is part of the snapshot, so the next one comes
    /// from the log.
    pub(crate) async fn wait_for_snapshot(&self, connect: &Connect) -> Result<(), String> {
        self.wait_for_mark(0, connect).await?;
        self.wait_until_captured(connect).await
    }

    /// Waits until Debezium has read all changes so far.
    pub(crate) async fn wait_until_captured(&self, connect: &Connect) -> Result<(), String> {
        let mark = self.marks().await;
        self.place.execute(&[format!("INSERT INTO {MARKS} VALUES ({mark})")]).await;
        self.wait_for_mark(mark, connect).await
    }

    async fn marks(&self) -> i64 {
        self.kafka.high_watermark(&self.topic(MARKS), 0).await
    }

    async fn wait_for_mark(&self, mark: i64, connect: &Connect) -> Result<(), String> {
        let arrived = eventually(Duration::MAX, async || match connect.is_healthy() {
            true => (self.marks().await > mark).then_some(true),
            false => Some(false),
        });
        match tokio::time::timeout(TIMEOUT, arrived).await {
            Ok(true) => Ok(()),
            _ => Err(format!("{}: Debezium makes no progress:\n{:.6000}", self.stream.name, connect.log())),
        }
    }

    /// Returns the current number of records in the topic of a table.
    pub(crate) async fn records(&self, table: &Table) -> i64 {
        let mut records = 0;
        for partition in 0..table.partitions() {
            records += self.kafka.high_watermark(&self.topic(table.name), partition).await;
        }
        records
    }
}
