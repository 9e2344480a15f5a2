//! Runs one case of `cases.txt`, whose first lines explain the steps.

use std::collections::BTreeMap;

use oncesink_test_support::Servers;
use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::registry::{Registry, framed};
use regex::{Captures, Regex};
use toml::{Table, Value};

use crate::commands::advice::with_reason;
use crate::harness::{Folder, TestDatabase, writer};
use crate::mapping::payloads::case::from_hex;

pub(super) const CONFIG: &str = "oncesink.toml";

/// Returns the steps of each case by its name. An indented line continues the previous step.
pub(super) fn cases() -> BTreeMap<String, Vec<String>> {
    // The file is read at run time, so that a change to a case needs no build.
    let package = std::env::var("CARGO_MANIFEST_DIR").expect("the folder of the package");
    let path = format!("{package}/tests/suite/commands/following/cases.txt");
    let text = std::fs::read_to_string(&path).expect(&path).replace("\n  ", " ");

    let case = |text: &str| {
        let mut lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        (lines.next().expect("a name").to_owned(), lines.map(str::to_owned).collect())
    };
    text.split("\n== ").skip(1).map(case).collect()
}

pub(super) async fn run<D: TestDatabase>(name: &str) {
    let steps = cases().remove(name).expect(name);
    assert!(steps.iter().any(|step| step.contains("<<")), "{name} takes nothing from a message");
    assert!(steps.last().is_some_and(|step| step.starts_with("rows ")), "{name} must end with its rows");

    let mut session = Session::<D>::new().await;
    for step in steps {
        session.perform(&step).await;
    }
}

/// What a user has: a topic, a database, a working folder, and the last message.
pub(super) struct Session<D> {
    kafka: &'static Kafka,
    database: D,
    folder: Folder,
    /// The name of the topic, the sink and the table.
    name: String,
    pub(super) message: String,
    /// The records that are sent together before the next other step.
    unsent: Vec<Record>,
    /// The URL of the registry, and the ID of the schema of all values.
    schema: Option<(&'static str, u32)>,
}

impl<D: TestDatabase> Session<D> {
    pub(super) async fn new() -> Self {
        let kafka = Servers::shared().await.kafka();
        let name = kafka.topic("advice", 1).await;
        let database = D::make("advice").await;
        let folder = Folder::with_password_of(database.url());
        Self { kafka, database, folder, name, message: String::new(), unsent: Vec::new(), schema: None }
    }

    pub(super) async fn perform(&mut self, step: &str) {
        let step = self.expand(step);
        let (keyword, argument) = split_word(&step);
        println!("{step}");

        if keyword != "record" && !self.unsent.is_empty() {
            self.kafka.produce(&self.name, std::mem::take(&mut self.unsent)).await;
        }

        let name = self.name.clone();
        match keyword {
            "record" => self.unsent.push(self.record(argument)),
            "avro" => self.register(argument).await,
            "committed" => {
                let (group, offset) = split_word(argument);
                self.kafka.commit_offsets(group, &name, &[(0, offset.parse().expect(offset))]).await;
            }
            "gap" => drop(self.kafka.produce_aborted(&name, [Record::to(0).key("0").value("{}")]).await),
            "compact" => self.kafka.replace_topic_config(&name, &[("cleanup.policy", "compact")]).await,
            "topic" => self.kafka.create_topic(argument, 1, &[]).await,
            "recreate" => {
                self.kafka.delete_topic(&name).await;
                self.kafka.create_topic(&name, 1, &[]).await;
            }

            "table" => {
                self.write_config();
                self.database.execute(&format!("CREATE TABLE {name} ({argument})")).await;
                writer::migrate(self.database.url()).await;
            }
            "configure" => self.write_config(),
            "sql" => self.database.execute(argument).await,
            "root" => self.database.execute_as_root(argument).await,
            "file" => {
                let (file, content) = split_word(argument);
                self.folder.write(file, content);
            }
            "option" => set_options(&self.folder, "", argument),
            "sink" => set_options(&self.folder, &format!("[sinks.{name}]"), argument),
            "mapping" => set_options(&self.folder, &format!("[sinks.{name}.tables.{name}]"), argument),

            "run" => drop(self.folder.assert_output(&with_reason(argument), 0, "").await),
            "provoke" => {
                let (code, command) = split_word(argument);
                let output =
                    self.folder.assert_output(&with_reason(command), code.parse().expect(code), "").await;
                self.message = Vec::from_iter(output.lines().map(readable)).join("\n");
                println!("{}", self.message);
            }
            "manual" if argument.starts_with("docs/") => self.message = Page::read(argument).text,
            "manual" => {
                let page = Page::read("docs/operations/troubleshooting.md");
                let mut sections = page.text.split("\n## ");
                self.message = sections.find(|text| text.starts_with(argument)).expect(argument).to_owned();
            }
            "says" => {}
            "fill" => {
                let (placeholder, value) = split_word(argument);
                assert!(self.message.contains(placeholder), "the message has no {placeholder}");
                self.message = self.message.replace(placeholder, value);
            }
            "rows" => self.assert_rows(argument).await,
            _ => panic!("unknown step: {step}"),
        }
    }

    /// Replaces the variables of a step, and each `<<pattern>>` with its match in the last message.
    fn expand(&self, step: &str) -> String {
        let init = format!(
            "oncesink init $T --brokers {} --target '{}'",
            self.kafka.bootstrap(),
            self.database.url()
        );
        let step = step
            .replace("$INIT", &init)
            .replace("$RUN", "oncesink run --until-end")
            .replace("$REGISTRY", self.schema.map_or("", |(url, _)| url))
            .replace("$T", &self.name);
        with_advice(&step, &self.message)
    }

    fn record(&self, argument: &str) -> Record {
        let (key, value) = split_word(argument);
        let mut record = Record::to(0);
        if let Some(key) = bytes(key) {
            record = record.key(key);
        }

        match (bytes(value), self.schema) {
            (Some(value), Some((_, id))) => record.value(framed(id, &value)),
            (Some(value), None) => record.value(value),
            (None, _) => record,
        }
    }

    async fn register(&mut self, schema: &str) {
        let registry = Registry::shared().await;
        let id = registry.register(&format!("{}-value", self.name), "AVRO", schema, &[]).await;
        self.schema = Some((registry.url(), id));
    }

    fn write_config(&self) {
        let config = format!(
            "kafka.brokers = '{}'\n[sinks.{name}]\ntopics = ['{name}']\ngroup = '{name}'\n\
             target = {{ kind = '{}', url = '{}' }}\n",
            self.kafka.bootstrap(),
            D::KIND,
            self.database.url(),
            name = self.name
        );
        self.folder.write(CONFIG, config);
    }

    /// Runs the sink to the end of the topic, and compares the table with `COLUMNS => ROW; ROW`.
    async fn assert_rows(&self, argument: &str) {
        self.folder.assert_output("oncesink run --until-end", 0, "").await;

        let (columns, expected) = argument.split_once(" =>").expect(argument);
        let text_type = if D::KIND == "mysql" { "char" } else { "text" };
        let cells =
            columns.split(", ").map(|column| format!("coalesce(CAST({column} AS {text_type}), 'null')"));
        let query = format!("SELECT {} FROM {}", Vec::from_iter(cells).join(" || '|' || "), self.name);

        let mut rows = self.database.texts(&query).await;
        rows.sort();
        assert_eq!(rows, Vec::from_iter(expected.split(';').map(str::trim)));
    }
}

/// Replaces each `<<pattern>>` of a step with its match in a message.
pub(super) fn with_advice(step: &str, message: &str) -> String {
    let advice = |marker: &Captures<'_>| {
        let found = Regex::new(&marker[1]).expect("a pattern").captures(message);
        let found = found.unwrap_or_else(|| panic!("the message has no {}:\n{message}", &marker[0]));
        found.get(1).map_or(&found[0], |group| group.as_str()).to_owned()
    };
    Regex::new("<<(.+?)>>").expect("a pattern").replace_all(step, advice).into_owned()
}

/// Adds or replaces options in a section of the configuration. Semicolons separate them.
pub(super) fn set_options(folder: &Folder, heading: &str, options: &str) {
    let options = format!("{heading}\n{}", options.replace("; ", "\n"));
    let mut config: Table = folder.read(CONFIG).parse().expect("the configuration");
    merge(&mut config, options.parse().expect(&options));
    folder.write(CONFIG, config.to_string());
}

pub(super) fn split_word(text: &str) -> (&str, &str) {
    text.split_once(' ').map_or((text, ""), |(word, rest)| (word, rest.trim_start()))
}

fn bytes(text: &str) -> Option<Vec<u8>> {
    (text != "-").then(|| text.strip_prefix("0x").map_or_else(|| text.into(), from_hex))
}

/// Returns the message of a log line, which is JSON because the output is not a terminal.
fn readable(line: &str) -> String {
    let event: serde_json::Value = serde_json::from_str(line).unwrap_or_default();
    event["message"].as_str().unwrap_or(line).to_owned()
}

fn merge(table: &mut Table, changes: Table) {
    for (key, value) in changes {
        match (table.get_mut(&key), value) {
            (Some(Value::Table(inner)), Value::Table(changes)) => merge(inner, changes),
            (_, value) => drop(table.insert(key, value)),
        }
    }
}
