//! Conventional programs that write to Kafka, used as controls. They send with an idempotent producer, and
//! then delete the rows or commit the offsets. They lose nothing, but a crash between the two steps causes
//! duplicates.

use std::error::Error;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use rdkafka::Message;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};

use super::numbers;
use crate::control::WRITING;
use crate::database::Session;
use crate::kafka::{Kafka, Producer, Record};
use crate::process::Launch;

/// The relay's table.
pub const OUTBOX: &str = "usual_outbox";
/// The DDL of that table, for Postgres and MySQL.
pub const TABLE: &str = "CREATE TABLE usual_outbox (
    position serial PRIMARY KEY, aggregate_type text, aggregate_id text, event_type text, payload text)";
/// The topic that both controls write to.
pub const TOPIC: &str = "usual";
/// The number of partitions of that topic.
pub const PARTITIONS: i32 = 2;
/// The `client.id` of both controls, and the group of the one that consumes.
pub const CLIENT: &str = "usual";

const BATCH: usize = 2_000;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(60);

/// The command-line arguments of a control.
#[derive(Debug, Clone, clap::Args)]
#[group(id = "usual")]
pub struct Arguments {
    /// The Kafka bootstrap servers.
    #[arg(long)]
    pub brokers: String,
    /// The URL of a database with the outbox, or a topic.
    #[arg(long)]
    pub source: String,
    /// The milliseconds between publishing and recording it, so that a kill can hit this window.
    #[arg(long)]
    pub pause: u64,
}

impl Arguments {
    /// Prepares another instance of this program, which must pass the arguments after `usual` to
    /// [`run`](Self::run).
    pub fn launch(&self) -> Launch {
        let launch = Launch::new(std::env::current_exe().expect("the path of this program")).arg("usual");
        launch.args([
            "--brokers",
            &self.brokers,
            "--source",
            &self.source,
            "--pause",
            &self.pause.to_string(),
        ])
    }

    /// Runs until the first error. The harness then restarts the control.
    pub fn run(&self) -> ExitCode {
        let kafka = Kafka::connect(&self.brokers);
        let producer = kafka.producer_with_client_id(CLIENT, TIMEOUT);
        let ended =
            if self.source.contains("://") { self.relay(&producer) } else { self.copy(&kafka, &producer) };
        eprintln!("ended: {ended:?}");
        ExitCode::FAILURE
    }

    fn relay(&self, producer: &Producer) -> Result<(), Box<dyn Error>> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let mut session = runtime.block_on(Session::open(&self.source))?;
        let query = format!("SELECT position, payload FROM {OUTBOX} ORDER BY position LIMIT {BATCH}");

        loop {
            let rows = runtime.block_on(session.printed(&query));
            if rows.is_empty() {
                std::thread::sleep(POLL_INTERVAL);
                continue;
            }

            let column = |at: usize| rows.iter().map(|row| text(row[at].as_deref())).collect::<Vec<_>>();
            self.publish(producer, column(1))?;
            let delete = format!("DELETE FROM {OUTBOX} WHERE position IN ({})", column(0).join(", "));
            runtime.block_on(session.execute(&delete))?;
        }
    }

    fn copy(&self, kafka: &Kafka, producer: &Producer) -> Result<(), Box<dyn Error>> {
        let mut config = kafka.client_config();
        config.set("client.id", CLIENT).set("group.id", CLIENT).set("group.instance.id", CLIENT);
        config.set("enable.auto.commit", "false").set("auto.offset.reset", "earliest");
        let consumer: BaseConsumer = config.set("socket.timeout.ms", "10000").create()?;
        consumer.subscribe(&[&self.source])?;

        loop {
            let mut values = Vec::new();
            let begin = Instant::now();
            while values.len() < BATCH && begin.elapsed() < POLL_INTERVAL {
                values.extend(
                    consumer.poll(POLL_INTERVAL).and_then(Result::ok).map(|read| text(read.payload())),
                );
            }

            if !values.is_empty() {
                self.publish(producer, values)?;
                consumer.commit_consumer_state(CommitMode::Sync)?;
            }
        }
    }

    fn publish(&self, producer: &Producer, values: Vec<String>) -> Result<(), Box<dyn Error>> {
        let record = |value: String| Record::to(numbers(&value).0 as i32 % PARTITIONS).value(value);
        let records: Vec<Record> = values.into_iter().map(record).collect();
        for offset in producer.send(TOPIC, &records) {
            offset?;
        }

        println!("{WRITING}{}", records.len());
        std::thread::sleep(Duration::from_millis(self.pause));
        Ok(())
    }
}

fn text(bytes: Option<&[u8]>) -> String {
    String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned()
}
