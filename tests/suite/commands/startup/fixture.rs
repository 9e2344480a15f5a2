//! Runs tables of startup cases. The cases share a topic, and each has its own schema and consumer group.

use std::sync::Arc;

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::postgres::{Postgres, Schema};
use oncesink_test_support::process::{Launch, Line};
use oncesink_test_support::{Servers, eventually};
use tokio::sync::Semaphore;

use crate::harness::TIMEOUT;

/// What `run` does in a case where `check` fails.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Run {
    /// `run --until-end`, which does not wait for a repair, exits with the same code and message.
    Ends,
    /// `run` keeps waiting, for example for a server that does not answer.
    Waits,
}

/// One case: an input and the message that it must produce.
pub(super) struct Row {
    pub(super) what: &'static str,
    /// SQL to run in the schema, which has the target table and the internal tables. `@t` is the topic and
    /// its table, `@s` is the schema, and `@r` is a role of this case that has all required privileges.
    pub(super) sql: &'static str,
    /// Replacements in the configuration file, with the same placeholders. In addition, `@url` is the
    /// database URL, and `@role` is that URL for the role of this case.
    pub(super) file: &'static [(&'static str, &'static str)],
    pub(super) exit: i32,
    /// Texts that the message must contain: the file and key or the database object, and the fix.
    pub(super) expected: &'static [&'static str],
    pub(super) run: Run,
}

/// Returns a case in which both `check` and `run` exit with 3.
pub(super) const fn refused(
    what: &'static str,
    sql: &'static str,
    file: &'static [(&'static str, &'static str)],
    expected: &'static [&'static str],
) -> Row {
    Row { what, sql, file, exit: 3, expected, run: Run::Ends }
}

/// The servers and the topic that a table of cases shares.
pub(super) struct StartupCases {
    kafka: &'static Kafka,
    postgres: &'static Postgres,
    topic: String,
    /// A schema name and the output of `migrate --print` for that schema.
    tables: (String, String),
}

impl StartupCases {
    pub(super) async fn new(kind: &str) -> Self {
        let servers = Servers::shared().await;
        let kafka = servers.kafka();
        let postgres = servers.postgres();
        let topic = kafka.topic(&format!("start_{kind}"), 1).await;
        kafka.produce(&topic, [Record::to(0).value("{\"n\":1}")]).await;
        let schema = postgres.schema("printed").await;
        let fixture = Self { kafka, postgres, topic, tables: (schema.name().to_owned(), String::new()) };
        let file = fixture.file(&schema, &[]);
        let (code, lines) = launch(&file, &["migrate", "--print"]).run(TIMEOUT).await;
        assert_eq!(code, 0, "{lines:?}");
        let text = lines.iter().filter(|line| line.stream == oncesink_test_support::process::Stream::Out);
        let text: Vec<&str> = text.map(|line| line.text.as_str()).collect();
        Self { tables: (schema.name().to_owned(), text.join("\n")), ..fixture }
    }

    pub(super) async fn all(self, rows: Vec<Row>) {
        let fixture = Arc::new(self);
        let semaphore = Arc::new(Semaphore::new(3));
        let mut running = tokio::task::JoinSet::new();
        for row in rows {
            let fixture = Arc::clone(&fixture);
            let semaphore = Arc::clone(&semaphore);
            running.spawn(async move {
                let _turn = semaphore.acquire().await.unwrap();
                fixture.row(&row).await
            });
        }
        let problems: Vec<String> = running.join_all().await.into_iter().flatten().collect();
        assert!(problems.is_empty(), "{}", problems.join("\n\n"));
    }

    fn file(&self, schema: &Schema, changes: &[(&str, &str)]) -> String {
        let mut file = String::from(
            "[kafka]\nbrokers = \"@kafka\"\n\n[http]\nlisten = \"127.0.0.1:0\"\n\n[sinks.s]\ntopics = [\"@t\"]\ngroup = \"@s\"\n\n\
             [sinks.s.target]\nkind = \"postgres\"\nurl = \"@url\"\n\n[sinks.s.table]\ntable = \"@t\"\n",
        );
        for (from, to) in changes {
            assert!(file.contains(from), "{from} is in the file");
            file = file.replace(from, to);
        }
        self.named(schema, &file)
    }

    fn named(&self, schema: &Schema, text: &str) -> String {
        let role = schema.url().replacen("postgres@", &format!("r_{}@", schema.name()), 1);
        let server = self.postgres.address();
        text.replace("@role", &role)
            .replace("@url", schema.url())
            .replace("@t", &self.topic)
            .replace("@s", schema.name())
            .replace("@r", &format!("r_{}", schema.name()))
            .replace("@postgres", server)
            .replace("@kafka", self.kafka.bootstrap())
    }

    async fn schema(&self, row: &Row) -> Schema {
        let schema = self.postgres.schema("start").await;
        let (printed_for, text) = &self.tables;
        schema.execute(&text.replace(printed_for, schema.name())).await;
        let role = "CREATE TABLE \"@t\" (n bigint, doc jsonb, note text);
             CREATE ROLE @r LOGIN; GRANT USAGE ON SCHEMA @s TO @r; GRANT INSERT ON \"@t\" TO @r;
             GRANT SELECT, INSERT, UPDATE ON kafka_offsets, oncesink_topics, oncesink_events, oncesink_dead_letters, oncesink_completeness, oncesink_migrations TO @r";
        schema.execute(&self.named(&schema, role)).await;
        schema.execute(&self.named(&schema, row.sql)).await;
        schema
    }

    /// Runs a case, and describes any difference from the expected outcome.
    async fn row(&self, row: &Row) -> Option<String> {
        let schema = self.schema(row).await;
        let file = self.file(&schema, row.file);
        let mut problems = Vec::new();
        let (code, lines) = launch(&file, &["check"]).run(TIMEOUT).await;
        self.check_output(row, &schema, "check", code, row.exit, &lines, &mut problems);
        let (code, lines) = match row.run {
            Run::Ends => launch(&file, &["run", "--until-end"]).run(TIMEOUT).await,
            Run::Waits => waits(&file).await,
        };
        let exit = if row.run == Run::Waits { 0 } else { row.exit };
        self.check_output(row, &schema, "run", code, exit, &lines, &mut problems);
        if self.kafka.has_group(schema.name()).await {
            problems.push("a group was made".to_owned());
        }
        let stored: i64 = schema
            .value("SELECT count(*) FROM pg_tables WHERE schemaname = current_schema AND tablename = 'kafka_offsets'")
            .await;
        if stored == 1 && schema.count("kafka_offsets").await > 0 && !row.sql.contains("INTO kafka_offsets") {
            problems.push("an offset was stored".to_owned());
        }
        (!problems.is_empty()).then(|| format!("## {}\n{}", row.what, problems.join("\n")))
    }

    #[allow(clippy::too_many_arguments)]
    fn check_output(
        &self,
        row: &Row,
        schema: &Schema,
        subcommand: &str,
        code: i32,
        expected: i32,
        lines: &[Line],
        problems: &mut Vec<String>,
    ) {
        let text: Vec<&str> = lines.iter().map(|line| line.text.as_str()).collect();
        let text = text.join("\n");
        // Quotes are escaped in JSON log lines.
        let plain = text.replace("\\\"", "\"").replace("\\\\", "\\");
        let missing: Vec<String> = row
            .expected
            .iter()
            .map(|part| self.named(schema, part))
            .filter(|part| !plain.contains(part.as_str()))
            .collect();
        if plain.contains("hunter2") {
            problems.push(format!("{subcommand} tells a secret:\n{text}"));
        }
        if code != expected || !missing.is_empty() || row.expected.is_empty() {
            problems.push(format!(
                "{subcommand}: exit {code}, expected {expected}; does not say {missing:?}:\n{text}"
            ));
        }
    }
}

fn launch(file: &str, subcommand: &[&str]) -> Launch {
    Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", file).args(subcommand.iter().copied())
}

/// Starts `run`, and stops it once it logs that it is waiting.
async fn waits(file: &str) -> (i32, Vec<Line>) {
    let process = launch(file, &["run"]).start();
    eventually(TIMEOUT, || async {
        (process.text().contains("waiting for ") || !process.is_running()).then_some(())
    })
    .await;
    if process.is_running() {
        process.terminate();
    }
    let code = process.wait_exit(TIMEOUT).await;
    (code, process.lines())
}
