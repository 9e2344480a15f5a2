//! Runs all histories behind one Kafka Connect, and keeps their events and their final rows.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use oncesink_test_support::kafka::{Connect, Kafka, Read};
use oncesink_test_support::postgres::address;
use oncesink_test_support::{eventually, unique};
use serde::{Deserialize, Serialize};

use super::script::Script;
use super::variants::VARIANTS;
use super::{Origin, Shape, docks};
use crate::place::{Kind, Place, Servers};

/// This is long enough to start Connect, or to capture all changes, on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(900);

pub(super) type Rows = Vec<Vec<Option<String>>>;

/// A record as Debezium has sent it.
#[derive(Serialize, Deserialize)]
pub(super) struct Event {
    pub(super) shape: Shape,
    pub(super) table: String,
    pub(super) key: String,
    pub(super) value: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Recording {
    /// The events of each history, by its name.
    pub(super) events: BTreeMap<String, Vec<Event>>,
    /// The sorted result of each query on the source, after the last change.
    pub(super) rows: BTreeMap<String, Rows>,
}

/// One connector, which sends the changes of all histories in its database to one topic.
struct Connector<'p> {
    name: String,
    place: &'p Place,
    shape: Shape,
}

impl Recording {
    pub(super) fn read(file: &Path) -> Result<Self, String> {
        let text = std::fs::read(file).map_err(|error| format!("{}: {error}", file.display()))?;
        serde_json::from_slice(&text).map_err(|error| format!("{}: {error}", file.display()))
    }

    pub(super) fn write(&self, file: &Path) -> Result<(), String> {
        let text = serde_json::to_vec(self).expect("a recording is JSON");
        std::fs::write(file, text).map_err(|error| format!("{}: {error}", file.display()))
    }

    pub(super) async fn capture(kafka: &Kafka, seeds: Range<u64>) -> Result<Self, String> {
        let servers = Servers::start(false).await;
        let places = [servers.place(Kind::Postgres, "yard").await, servers.place(Kind::Mysql, "yard").await];
        let place_of = |origin: Origin| &places[usize::from(origin.kind() == Kind::Mysql)];

        let histories = Vec::from_iter(seeds.flat_map(|seed| Origin::ALL.map(|origin| (origin, seed))));
        let mut scripts = Vec::from_iter(histories.iter().map(|(origin, seed)| Script::new(*origin, *seed)));
        for ((origin, seed), script) in histories.iter().zip(&mut scripts) {
            place_of(*origin).execute(&script.beginning()).await;
            place_of(*origin).execute(&docks::beginning(&origin.history(*seed))).await;
        }

        let mut connectors = Vec::new();
        for place in &places {
            place.execute(&["CREATE TABLE marks (id integer PRIMARY KEY)".to_owned()]).await;
            connectors.extend(Shape::ALL.map(|shape| Connector { name: unique("capture"), place, shape }));
        }
        for connector in &connectors {
            kafka.create_topic(&connector.name, 1, &[]).await;
            kafka.create_topic(&connector.topic_of_marks(), 1, &[]).await;
        }

        // The first mark is part of the snapshot, and the second one comes from the log.
        let insert_mark = async |mark: i64| {
            for place in &places {
                place.execute(&[format!("INSERT INTO marks VALUES ({mark})")]).await;
            }
        };
        insert_mark(0).await;
        let properties = connectors.iter().enumerate().map(|(nth, connector)| connector.properties(nth));
        let connect = Connect::start(kafka, &Vec::from_iter(properties));
        wait_for_mark(0, kafka, &connectors, &connect).await?;
        insert_mark(1).await;
        wait_for_mark(1, kafka, &connectors, &connect).await?;

        for ((origin, seed), script) in histories.iter().zip(&mut scripts) {
            place_of(*origin).execute(&script.changes()).await;
            place_of(*origin).execute(&docks::changes(*origin, *seed)).await;
        }
        insert_mark(2).await;
        wait_for_mark(2, kafka, &connectors, &connect).await?;

        for (origin, seed) in &histories {
            place_of(*origin).execute(&docks::rename(&origin.history(*seed))).await;
        }
        insert_mark(3).await;
        wait_for_mark(3, kafka, &connectors, &connect).await?;
        connect.stop().await;

        let mut recording = Self::default();
        for connector in &connectors {
            recording.add_events(connector.shape, kafka.read_committed(&connector.name).await);
        }
        for (origin, seed) in histories {
            recording.add_rows(place_of(origin), origin, &origin.history(seed)).await;
        }
        Ok(recording)
    }

    fn add_events(&mut self, shape: Shape, records: Vec<Read>) {
        let mut table = String::new();
        for record in records {
            // A tombstone belongs to the table of the delete before it.
            let value = record.value.as_ref().map(|_| record.value_text().to_owned());
            if let Some(value) = &value {
                let event: serde_json::Value = serde_json::from_str(value).expect("an event is JSON");
                let name = record.header("__table").or(event["payload"]["source"]["table"].as_str());
                name.expect("an event names its table").clone_into(&mut table);
            }

            let (_, history) = table.split_once('_').expect("a table is named after its history");
            let event = Event { shape, table: table.clone(), key: record.key_text().to_owned(), value };
            self.events.entry(history.to_owned()).or_default().push(event);
        }
    }

    async fn add_rows(&mut self, place: &Place, origin: Origin, history: &str) {
        let mut session = place.session().await;
        let queries =
            VARIANTS.iter().flat_map(|variant| variant.tables).map(|table| table.source_query(history));
        for query in queries.chain([docks::query(origin, history, place.kind)]) {
            let mut rows = session.texts(&query).await;
            rows.sort();
            self.rows.insert(query, rows);
        }
    }
}

async fn wait_for_mark(
    mark: i64,
    kafka: &Kafka,
    connectors: &[Connector<'_>],
    connect: &Connect,
) -> Result<(), String> {
    for connector in connectors {
        let arrived = eventually(Duration::MAX, async || match connect.is_healthy() {
            true => (kafka.high_watermark(&connector.topic_of_marks(), 0).await > mark).then_some(true),
            false => Some(false),
        });
        if tokio::time::timeout(TIMEOUT, arrived).await != Ok(true) {
            return Err(format!("Debezium makes no progress:\n{:.6000}", connect.log()));
        }
    }
    Ok(())
}

impl Connector<'_> {
    fn topic_of_marks(&self) -> String {
        format!("{}.{}.marks", self.name, self.place.name)
    }

    fn properties(&self, nth: usize) -> String {
        let Self { name, place, shape } = self;
        let (host, port) = address(&place.url).split_once(':').expect("host and port");

        let database = match place.kind {
            Kind::Postgres => format!(
                "connector.class=io.debezium.connector.postgresql.PostgresConnector
                 database.user=postgres
                 database.dbname=postgres
                 schema.include.list={}
                 plugin.name=pgoutput
                 slot.name=slot{nth}
                 publication.name=publication{nth}
                 publication.autocreate.mode=filtered",
                place.name
            ),
            Kind::Mysql => format!(
                "connector.class=io.debezium.connector.mysql.MySqlConnector
                 database.user=root
                 database.password=
                 database.server.id={}
                 database.include.list={}
                 include.schema.changes=false
                 schema.history.internal=io.debezium.storage.file.history.FileSchemaHistory
                 schema.history.internal.file.filename=./{name}.history
                 schema.history.internal.store.only.captured.databases.ddl=true",
                100 + nth,
                place.name
            ),
        };

        let flatten = |options: &str| {
            format!(
                "transforms=flatten,join
                 transforms.flatten.type=io.debezium.transforms.ExtractNewRecordState
                 transforms.flatten.replace.null.with.default=false
                 transforms.flatten.add.headers=table
                 {options}"
            )
        };
        let transforms = match shape {
            Shape::Whole => "transforms=join".to_owned(),
            Shape::Flattened => flatten(
                "transforms.flatten.delete.tombstone.handling.mode=rewrite
                 transforms.flatten.add.fields=op,table",
            ),
            Shape::Unmarked => {
                flatten("transforms.flatten.delete.tombstone.handling.mode=rewrite-with-tombstone")
            }
        };

        format!(
            "name={name}
             topic.prefix={name}
             database.hostname={host}
             database.port={port}
             value.converter=org.apache.kafka.connect.json.JsonConverter
             value.converter.replace.null.with.default=false
             transforms.join.type=org.apache.kafka.connect.transforms.RegexRouter
             transforms.join.regex=.*[.](boats|berths|docks)_.*
             transforms.join.replacement={name}
             {transforms}
             {database}"
        )
    }
}
