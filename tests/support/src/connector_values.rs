//! Compares a sink with the values that a JDBC sink stored. See `tests/connector-values/README.md`.
//!
//! One table has a column of each type. Each pair of a value and a column type is one record and one row.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use crate::database::Session;
use crate::documents::root;
use crate::kafka::{Kafka, Record};
use crate::process::Launch;
use crate::unique;

const TIMEOUT: Duration = Duration::from_secs(300);
/// The default time zone of the MySQL test server.
const MYSQL_ZONE: &str = "+05:00";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcome {
    Equal,
    Rejected,
    Warned,
}

#[derive(Debug)]
struct Pair {
    /// The Connect type and the JSON of the value.
    field: String,
    column: usize,
    /// This is `None` if the stored value depends on the day.
    stored: Option<String>,
    outcome: Outcome,
}

/// What one JDBC sink stored in one kind of database.
#[derive(Debug)]
pub struct Recording {
    vendor: &'static str,
    kind: &'static str,
    column_types: Vec<String>,
    pairs: Vec<Pair>,
    /// The topic of the records.
    pub topic: String,
}

impl Recording {
    /// Reads the recording of `debezium` or `confluent`, and sends its records to a new topic.
    pub async fn produce(kafka: &Kafka, vendor: &'static str, kind: &'static str) -> Self {
        let path = root().join(format!("tests/connector-values/{vendor}-{kind}.txt"));
        let text = std::fs::read_to_string(path).expect("a recording");

        let mut column_types = Vec::<String>::new();
        let mut pairs = Vec::new();
        let mut field = "";
        for line in text.lines() {
            if !line.starts_with(' ') {
                field = line;
                continue;
            }
            let (names, stored) = line.trim().split_once(" = ").expect(line);
            for name in names.split("; ") {
                let (outcome, name) = match name.split_at(1) {
                    ("!", name) => (Outcome::Rejected, name),
                    ("?", name) => (Outcome::Warned, name),
                    _ => (Outcome::Equal, name),
                };
                let column = column_types.iter().position(|known| known == name).unwrap_or_else(|| {
                    column_types.push(name.to_owned());
                    column_types.len() - 1
                });
                let stored = serde_json::from_str(stored).expect(line);
                pairs.push(Pair { field: field.to_owned(), column, stored, outcome });
            }
        }

        let recording = Self { vendor, kind, column_types, pairs, topic: unique("values") };
        kafka.create_topic(&recording.topic, 1, &[]).await;
        kafka
            .produce(
                &recording.topic,
                Vec::from_iter((0..recording.records()).map(|id| recording.record(id))),
            )
            .await;
        recording
    }

    /// Returns the number of records in the topic.
    pub fn records(&self) -> usize {
        self.pairs.len()
    }

    /// Counts the pairs with each outcome.
    pub fn summary(&self) -> String {
        let [equal, rejected, warned] = [Outcome::Equal, Outcome::Rejected, Outcome::Warned]
            .map(|outcome| self.pairs.iter().filter(|pair| pair.outcome == outcome).count());
        format!("{equal} pairs are equal, {rejected} are rejected, and check warns about {warned}")
    }

    fn record(&self, id: usize) -> Record {
        let Pair { field, column, .. } = &self.pairs[id];
        let (of, value) = field.split_once(' ').expect(field);
        let fields = [field_schema("id", "int32"), field_schema(&format!("c{column}"), of)];
        let schema = json!({ "type": "struct", "fields": fields });
        Record::to(0).value(format!(r#"{{"schema":{schema},"payload":{{"id":{id},"c{column}":{value}}}}}"#))
    }

    /// Returns the statement that creates the table.
    pub fn create_table(&self) -> String {
        let columns = self.column_types.iter().enumerate().map(|(nth, of)| format!(", c{nth} {of} NULL"));
        format!("CREATE TABLE pairs (id int PRIMARY KEY{})", String::from_iter(columns))
    }

    /// Returns the properties of the connector, except for its name and its connection.
    pub fn connector(&self) -> String {
        let package = if self.vendor == "debezium" { "debezium.connector" } else { "confluent.connect" };
        format!(
            "connector.class=io.{package}.jdbc.JdbcSinkConnector\ntopics={}\ntable.name.format=pairs\n\
             insert.mode=upsert\nprimary.key.mode=record_value\nprimary.key.fields=id\npk.mode=record_value\n\
             pk.fields=id\n",
            self.topic
        )
    }

    /// Returns the stored text of each pair that has a row.
    async fn stored(&self, session: &mut Session) -> BTreeMap<usize, String> {
        let settings = match self.kind {
            "mysql" => format!("SET time_zone = '{MYSQL_ZONE}'"),
            _ => "SET timezone = 'UTC'; SET datestyle = ISO; SET intervalstyle = postgres".to_owned(),
        };
        session.execute(&settings).await.expect(&settings);

        let print = |(nth, of): (usize, &String)| {
            format!("concat(c{nth}{}), ", if of == "bit(1)" { " + 0" } else { "" })
        };
        let columns = String::from_iter(self.column_types.iter().enumerate().map(print));
        let read = |mut row: Vec<Option<String>>| {
            let id: usize = row.pop().flatten().and_then(|id| id.parse().ok()).expect("an id");
            (id, row.swap_remove(self.pairs[id].column).unwrap_or_else(|| "NULL".to_owned()))
        };
        session.texts(&format!("SELECT {columns}id FROM pairs")).await.into_iter().map(read).collect()
    }

    fn mismatch_message(&self, id: usize, what: &str) -> String {
        let Self { vendor, kind, .. } = self;
        let Pair { field, column, stored, .. } = &self.pairs[id];
        format!(
            "{vendor}-{kind}: {field} into {}: {what}; the recording has {stored:?}",
            self.column_types[*column]
        )
    }

    /// Returns a message for each pair that the connector has not stored as recorded.
    pub async fn check_connector(&self, url: &str) -> Vec<String> {
        let stored = self.stored(&mut Session::open(url).await.expect("a session")).await;
        let is_recorded = |id: &usize| {
            stored
                .get(id)
                .is_some_and(|found| self.pairs[*id].stored.as_ref().is_none_or(|text| text == found))
        };
        let others = (0..self.records()).filter(|id| !is_recorded(id));
        others
            .map(|id| self.mismatch_message(id, &format!("the connector stored {:?}", stored.get(&id))))
            .collect()
    }

    /// Imports the connector and runs the sink on a database that has the empty table. Returns a message for
    /// each pair whose outcome is not the expected one.
    pub async fn check_imported(&self, program: &Path, kafka: &Kafka, url: &str) -> Vec<String> {
        let file = self.import(program, kafka, url).await;
        command(program, &file, &["migrate"]).await;
        command(program, &file, &["run", "--until-end"]).await;

        let mut session = Session::open(url).await.expect("a session");
        let stored = self.stored(&mut session).await;
        let rejected = session.texts("SELECT record_offset, target_column FROM oncesink_dead_letters").await;
        let differing = stored.iter().filter(|(id, text)| self.pairs[**id].stored.as_ref() != Some(text));
        let warned = self.warned(program, kafka, &file, differing.map(|(id, _)| *id).collect()).await;

        let check_pair = |(id, pair): (usize, &Pair)| {
            let outcome = match stored.get(&id) {
                None if rejected.contains(&vec![Some(id.to_string()), Some(format!("c{}", pair.column))]) => {
                    Outcome::Rejected
                }
                Some(text) if pair.stored.as_ref() == Some(text) => Outcome::Equal,
                Some(_) if warned.contains(&id) => Outcome::Warned,
                other => {
                    return Some(self.mismatch_message(id, &format!("oncesink silently stored {other:?}")));
                }
            };
            (outcome != pair.outcome)
                .then(|| self.mismatch_message(id, &format!("{outcome:?} instead of {:?}", pair.outcome)))
        };
        self.pairs.iter().enumerate().filter_map(check_pair).collect()
    }

    /// Returns the imported configuration, changed to read the topic from its beginning.
    async fn import(&self, program: &Path, kafka: &Kafka, url: &str) -> String {
        let driver = self.kind.replace("postgres", "postgresql");
        let connector = format!(
            "{}name=v\nerrors.tolerance=all\nconnection.url=jdbc:{driver}://u@localhost/db",
            self.connector()
        );
        let import = Launch::new(program)
            .file("old", &connector)
            .args(["import", "old", "--brokers", kafka.bootstrap()])
            .start();
        assert_eq!(import.wait_exit(TIMEOUT).await, 0, "{}", import.text());

        let file = std::fs::read_to_string(import.folder().join("oncesink.toml")).expect("the imported file");
        let adapt = |line: &str| match line.split(' ').next() {
            Some("url") => format!("url = {url:?}\n"),
            Some("start") => format!("group = {:?}\n", unique("imported")),
            // `check` asks for this change.
            Some("zone") if self.kind == "mysql" => format!("zone = {MYSQL_ZONE:?}\n"),
            _ => format!("{line}\n"),
        };
        file.lines().map(adapt).collect()
    }

    /// Returns the pairs whose column `check` names. Each value gets a topic, and so a line, of its own.
    async fn warned(
        &self,
        program: &Path,
        kafka: &Kafka,
        file: &str,
        mut ids: BTreeSet<usize>,
    ) -> BTreeSet<usize> {
        let topic = |id: &usize| {
            let first = self.pairs.iter().position(|pair| pair.field == self.pairs[*id].field);
            format!("{}-{:04}", self.topic, first.unwrap_or(*id))
        };
        let topics = BTreeMap::from_iter(ids.iter().map(|id| (topic(id), 1)));
        kafka.create_topics(&topics, &[]).await;
        kafka.produce_to_each(&Vec::from_iter(ids.iter().map(|id| (topic(id), self.record(*id))))).await;

        let file = file.replace(&format!("[{:?}]", self.topic), &format!("{:?}", topics.keys()));
        let report = command(program, &file, &["check"]).await;

        ids.retain(|id| {
            let words =
                [topic(id), "WARN".to_owned(), format!(".c{}: new rows can differ", self.pairs[*id].column)];
            report.lines().any(|line| words.iter().all(|word| line.contains(word)))
        });
        ids
    }
}

async fn command(program: &Path, file: &str, args: &[&str]) -> String {
    let launch = Launch::new(program).file("oncesink.toml", file).args(args.iter().copied());
    let process = launch.env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0").start();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{file}{}", process.text());
    process.text()
}

/// Returns the Connect schema of an optional field, for a type such as `int32`, `Decimal(2)` or `time.Date`.
pub fn field_schema(field: &str, of: &str) -> Value {
    let (name, argument) = of.trim_end_matches(')').split_once('(').unwrap_or((of, ""));
    let package = if name.contains('.') { "io.debezium" } else { "org.apache.kafka.connect.data" };
    let logical = format!("{package}.{name}");
    let mut schema = match name {
        "array" => json!({ "type": name, "items": field_schema("", argument) }),
        "map" => json!({ "type": name, "keys": { "type": "string" }, "values": field_schema("", argument) }),
        "Decimal" => json!({ "type": "bytes", "name": logical, "parameters": { "scale": argument } }),
        "data.Bits" => json!({ "type": "bytes", "name": logical, "parameters": { "length": argument } }),
        "data.VariableScaleDecimal" => {
            let fields = [field_schema("scale", "int32"), field_schema("value", "bytes")];
            json!({ "type": "struct", "name": logical, "fields": fields })
        }
        "Date" | "Time" | "time.Date" | "time.Time" | "time.Year" => {
            json!({ "type": "int32", "name": logical })
        }
        _ if ["data.", "time.Zoned", "time.Iso", "time.Interval"]
            .iter()
            .any(|text| name.starts_with(text)) =>
        {
            json!({ "type": "string", "name": logical })
        }
        _ if name.contains(char::is_uppercase) => json!({ "type": "int64", "name": logical }),
        _ => json!({ "type": name }),
    };
    (schema["field"], schema["optional"]) = (field.into(), true.into());
    schema
}
