//! The control: a consumer that writes a batch to Redis atomically and then commits its offsets to Kafka.

use std::net::Ipv4Addr;
use std::time::Duration;

use oncesink_test_support::process::Launch;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::{ClientConfig, Message};
use redis::{Client, Connection, RedisResult};
use serde_json::Value;

use super::counters::PREFIX;
use crate::contender::{ROWS, SESSION};

const SCRIPT: &str = "for nth, key in ipairs(KEYS) do redis.call('INCRBY', key, ARGV[nth]) end";
/// How long the control waits for a record, and before it repeats a failed write.
const PAUSE: Duration = Duration::from_millis(50);

/// The settings of one instance.
#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// The Kafka brokers.
    pub(super) brokers: String,
    /// The topic, which is also the name of the consumer group.
    pub(super) topic: String,
    /// The `group.instance.id`.
    pub(super) instance: String,
    /// The loopback port of Redis.
    pub(super) port: u16,
}

impl Arguments {
    /// Prepares a new process of this program that calls [`run`](Self::run).
    pub(super) fn launch(&self) -> Launch {
        let own = std::env::current_exe().expect("our own path");
        Launch::new(own).args(["counter", &self.brokers, &self.topic, &self.instance, &self.port.to_string()])
    }

    /// Consumes until the process is killed.
    pub(crate) fn run(&self) -> ! {
        let consumer: BaseConsumer = ClientConfig::new()
            .set("bootstrap.servers", &self.brokers)
            .set("group.id", &self.topic)
            .set("group.instance.id", &self.instance)
            .set("session.timeout.ms", SESSION.as_millis().to_string())
            .set("heartbeat.interval.ms", "500")
            .set("enable.auto.commit", "false")
            .set("auto.offset.reset", "earliest")
            .create()
            .expect("a consumer");
        consumer.subscribe(&[&self.topic]).expect("subscribing");
        let mut connection = None;
        loop {
            let messages = std::iter::from_fn(|| consumer.poll(PAUSE)).flatten().take(ROWS);
            let (keys, amounts): (Vec<_>, Vec<_>) =
                messages.map(|message| increment(message.payload().unwrap_or_default())).unzip();
            while !keys.is_empty() && self.write(&mut connection, &keys, &amounts).is_err() {
                connection = None;
                std::thread::sleep(PAUSE);
            }
            // This fails during a rebalance. The next owner then starts at the previous commit.
            let _ = consumer.commit_consumer_state(CommitMode::Sync);
        }
    }

    fn write(
        &self,
        connection: &mut Option<Connection>,
        keys: &[String],
        amounts: &[i64],
    ) -> RedisResult<()> {
        let connection = match connection {
            Some(connection) => connection,
            None => {
                let client = Client::open((Ipv4Addr::LOCALHOST.to_string(), self.port))?;
                connection.insert(client.get_connection()?)
            }
        };
        redis::cmd("EVAL").arg(SCRIPT).arg(keys.len()).arg(keys).arg(amounts).exec(connection)
    }
}

/// Returns the key and the amount that a record's value names.
fn increment(value: &[u8]) -> (String, i64) {
    let value: Value = serde_json::from_slice(value).expect("a JSON record");
    (format!("{PREFIX}{}", value["account"]), value["amount"].as_i64().expect("an amount"))
}
