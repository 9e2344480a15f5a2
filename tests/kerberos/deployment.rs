//! A KDC, a broker and a database, with a configuration that uses every kind of Kafka client. It has a table
//! sink, a Kafka sink and a relay.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use oncesink_test_support::kafka::{KerberosKafka, Record};
use oncesink_test_support::kdc::Kdc;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::{Launch, Line, program};
use oncesink_test_support::{Servers, eventually_within};
use tempfile::TempDir;

use crate::TIMEOUT;

pub(crate) const TICKET_LIFETIME: Duration = Duration::from_secs(20);

/// The topics to which the Kafka sink and the relay write.
const OUTPUT_TOPICS: [&str; 2] = ["copies", "events"];

pub(crate) struct Deployment {
    pub(crate) kafka: KerberosKafka,
    pub(crate) kdc: Kdc,
    schema: Schema,
    keytab: String,
    /// The command's search path, which has only a `kinit` that leaves a trace.
    programs: TempDir,
    sent: i64,
}

/// Prepares a command line.
pub(crate) fn launch(line: &str) -> Launch {
    Launch::new(program()).args(line.split(' '))
}

impl Deployment {
    pub(crate) async fn start() -> Self {
        let kdc = Kdc::start(TICKET_LIFETIME).await;
        let keytab = kdc.add_principal("sink");

        let kafka = KerberosKafka::start(&kdc).await;
        for topic in OUTPUT_TOPICS.into_iter().chain(["orders"]) {
            kafka.create_topic(topic, 1, &[]).await;
        }

        let schema = Servers::shared().await.postgres().schema("kerberos").await;
        schema.execute("CREATE TABLE orders (seq bigint)").await;

        let programs = tempfile::tempdir().unwrap();
        let kinit = programs.path().join("kinit");
        fs::write(&kinit, "#!/bin/sh\n: >\"$0.ran\"\n").unwrap();
        fs::set_permissions(kinit, Permissions::from_mode(0o755)).unwrap();

        let deployment = Self { kafka, kdc, schema, keytab, programs, sent: 0 };
        deployment.migrate().await;
        deployment
    }

    /// Prepares a command line that has the login in its environment, and no configuration file.
    pub(crate) fn without_file(&self, line: &str) -> Launch {
        launch(line)
            .env("PATH", self.programs.path().to_str().unwrap())
            .env("KRB5_CONFIG", &self.kdc.client_config())
            .env("KRB5_CLIENT_KTNAME", &self.keytab)
            .env("KRB5CCNAME", "MEMORY:oncesink")
            .env("ONCESINK_KAFKA__SECURITY__PROTOCOL", "SASL_SSL")
            .env("ONCESINK_KAFKA__SASL__MECHANISM", "GSSAPI")
            .env("ONCESINK_KAFKA__SSL__CA__LOCATION", &self.kafka.ca())
    }

    /// Prepares a command line with the whole configuration.
    pub(crate) fn command(&self, line: &str) -> Launch {
        let config = format!(
            "{table_sink}\
             sinks.copy = {{ topics = ['orders'], target = {{ kind = 'kafka', topic = 'copies' }} }}\n\
             relays.outbox = {{ topic = 'events', source = {{ kind = 'postgres', url = '{url}' }} }}\n",
            table_sink = self.table_sink_config(),
            url = self.schema.url()
        );
        self.without_file(line).file("oncesink.toml", &config)
    }

    /// Prepares a command line with only the table sink.
    pub(crate) fn with_one_sink(&self, line: &str) -> Launch {
        self.without_file(line).file("oncesink.toml", &self.table_sink_config())
    }

    fn table_sink_config(&self) -> String {
        format!(
            "kafka.brokers = '{brokers}'\n\
             http.listen = '127.0.0.1:0'\n\
             sinks.orders = {{ topics = ['orders'], target = {{ kind = 'postgres', url = '{url}' }} }}\n",
            brokers = self.kafka.kerberos_address(),
            url = self.schema.url()
        )
    }

    /// The first login at a broker that has just started may take longer than a command waits.
    async fn migrate(&self) {
        let migrate = async || self.command("migrate").run(TIMEOUT).await;
        let is_unanswered = |line: &Line| line.text.contains("Kafka does not answer");

        let (code, lines) =
            eventually_within(TIMEOUT, migrate, |(_, lines)| !lines.iter().any(is_unanswered)).await;
        assert_eq!(code, 0, "migrate: {lines:#?}");
    }

    pub(crate) fn has_run_kinit(&self) -> bool {
        self.programs.path().join("kinit.ran").exists()
    }

    /// Produces one record and inserts one outbox event, both with the next sequence number.
    pub(crate) async fn send(&mut self) {
        let value = format!("{{\"seq\":{}}}", self.sent);
        self.sent += 1;

        let insert = format!(
            "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload)
             VALUES ('order', '1', 'placed', '{value}')"
        );
        self.schema.execute(&insert).await;
        self.kafka.produce("orders", [Record::to(0).value(value)]).await;
    }

    /// Waits for the last number in each target, and asserts that every number has arrived once.
    pub(crate) async fn verify(&self) {
        let expected = Vec::from_iter(0..self.sent);
        let has_last = |numbers: &Vec<i64>| numbers.last() == expected.last();

        let rows = || self.schema.column::<i64>("SELECT seq FROM orders ORDER BY seq");
        assert_eq!(eventually_within(TIMEOUT, rows, has_last).await, expected);

        for topic in OUTPUT_TOPICS {
            let numbers = eventually_within(TIMEOUT, || self.numbers_in(topic), has_last).await;
            assert_eq!(numbers, expected, "{topic}");
        }
    }

    pub(crate) async fn send_and_verify(&mut self) {
        self.send().await;
        self.verify().await;
    }

    async fn numbers_in(&self, topic: &str) -> Vec<i64> {
        let mut numbers = Vec::new();
        for record in self.kafka.read_committed(topic).await {
            let value: serde_json::Value = serde_json::from_str(record.value_text()).unwrap();
            numbers.push(value["seq"].as_i64().unwrap());
        }
        numbers
    }
}
