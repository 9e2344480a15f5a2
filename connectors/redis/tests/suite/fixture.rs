//! A server with a configured target and sink, which commit batches without Kafka.

use std::sync::Arc;

use oncesink::config::{
    Config, Environment, LibrdkafkaValidator, SinkKind, SinkSection, SupportedKindsAndProperties,
};
use oncesink::entries::{CommitOutcome, EntryTarget, EntryUpdate};
use oncesink::{BadRecord, Batch, Failure, SinkError, TopicPartition};
use oncesink_engine::{Part, SliceBuilder};
use oncesink_redis::{Redis, RedisConfig, RedisSink};
use oncesink_test_support::redis::{RedisServer, Value};

pub(crate) const TOPIC: &str = "shop.boats";
/// The timestamp of every record, 2026-11-30T12:00:00Z.
const TIMESTAMP: i64 = 1_796_040_000_000;
pub(crate) const COUNT: &str = "[{ command = 'incrby', key = 'n:${value.k}', amount = 'value.n' }]";

/// Parses a sink with these target options and operations.
pub(crate) fn section(target: &str, operations: &str) -> Result<SinkSection, String> {
    let text = format!(
        "kafka.brokers = 'localhost:9092'\n[sinks.test]\ntopics = ['{TOPIC}']\n\
         target = {{ kind = 'redis', {target} }}\noperations = {operations}"
    );
    let kind = SinkKind {
        name: "redis",
        schemes: Redis::SCHEMES,
        example: Redis::EXAMPLE,
        check_url: Redis::check_url,
        one_writer: false,
        refuses: Redis::refuses,
    };
    let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &[kind] };
    let config = Config::parse(&text, "test.toml", &Environment::from_iter([]), &known);
    let section = config.map_err(|error| error.to_string())?.sinks.remove(0);
    section.sink_config::<RedisConfig>().map_err(|error| error.to_string())?;
    Ok(section)
}

/// Builds a batch from records that are written as `VALUE` or `KEY => VALUE`. An empty value is a tombstone.
pub(crate) fn batch(records: &[impl AsRef<str>]) -> Batch {
    let records = records.iter().map(|record| match record.as_ref().split_once(" => ") {
        Some((key, value)) => (Some(key.as_bytes()), value.as_bytes()),
        None => (None, record.as_ref().as_bytes()),
    });
    raw_batch(records)
}

pub(crate) fn raw_batch<'r>(records: impl IntoIterator<Item = (Option<&'r [u8]>, &'r [u8])>) -> Batch {
    let mut slice = SliceBuilder::new(TopicPartition::new(TOPIC, 0), 0);
    for (offset, (key, value)) in (0..).zip(records) {
        slice.push(offset, Some(TIMESTAMP), None, key, Some(value).filter(|value| !value.is_empty()), []);
    }
    Batch::new(vec![Part::whole(Arc::new(slice.build()))])
}

pub(crate) fn update(expected: Option<&str>, written: Option<&str>) -> EntryUpdate {
    let mut update = EntryUpdate::default();
    update.expected.push(("offset".to_owned(), expected.map(str::to_owned)));
    update.writes.push(("offset".to_owned(), written.map(str::to_owned)));
    update
}

pub(crate) struct Fixture {
    pub(crate) server: RedisServer,
    pub(crate) target: Redis,
    pub(crate) sink: RedisSink,
}

impl Fixture {
    pub(crate) fn new(operations: &str) -> Self {
        let server = RedisServer::start();
        let target = format!("url = '{}'", server.url());
        Self::on(server, &target, operations)
    }

    /// Connects as a user that has these ACL rules.
    pub(crate) fn with_user(rules: &str, operations: &str) -> Self {
        let server = RedisServer::start_with(&[("user", &format!("app on >secret {rules}"))]);
        let target = format!("url = 'redis://app:secret@127.0.0.1:{}'", server.port());
        Self::on(server, &target, operations)
    }

    pub(crate) fn on(server: RedisServer, target: &str, operations: &str) -> Self {
        let section = section(target, operations).unwrap();
        let sink = RedisSink::new(&section.sink_config().unwrap(), &[TOPIC.to_owned()]).unwrap();
        Self { server, target: Redis::new(&section).unwrap(), sink }
    }

    /// Commits a batch. A record that cannot be encoded is reported like one that the script rejects.
    pub(crate) async fn commit(&self, batch: &Batch, update: &EntryUpdate) -> CommitOutcome {
        let mut tx = self.target.begin().await.unwrap();
        match self.sink.add_batch(&mut tx, batch) {
            Ok(written) => assert_eq!(written.total().total(), batch.len()),
            Err(SinkError::Bad(bad)) => return CommitOutcome::Bad(bad),
            Err(failed) => panic!("{failed}"),
        }
        self.target.commit(tx, update).await.unwrap()
    }

    pub(crate) async fn write(&self, records: &[impl AsRef<str>]) {
        let outcome = self.commit(&batch(records), &EntryUpdate::default()).await;
        assert!(matches!(outcome, CommitOutcome::Committed), "{outcome:?}");
    }

    /// Tries a batch that must not change anything, and returns its outcome.
    async fn fail(&self, records: &[impl AsRef<str>]) -> CommitOutcome {
        let before = self.contents();
        let outcome = self.commit(&batch(records), &update(None, Some("moved"))).await;
        assert_eq!(self.contents(), before, "{outcome:?}");
        outcome
    }

    pub(crate) async fn bad_records(&self, records: &[impl AsRef<str>]) -> Vec<BadRecord> {
        match self.fail(records).await {
            CommitOutcome::Bad(bad) => bad,
            other => panic!("{other:?}"),
        }
    }

    /// Returns the offset and the reason code of each bad record.
    pub(crate) async fn bad(&self, records: &[impl AsRef<str>]) -> Vec<(i64, &'static str)> {
        self.bad_records(records).await.iter().map(|bad| (bad.offset, bad.code())).collect()
    }

    pub(crate) async fn rejection(&self, records: &[&str]) -> Failure {
        match self.fail(records).await {
            CommitOutcome::Rejected(failure) => failure,
            other => panic!("{other:?}"),
        }
    }

    /// Runs a command whose words are separated by spaces.
    pub(crate) fn run(&self, command: &str) {
        self.server.execute(&Vec::from_iter(command.split(' ')));
    }

    /// Runs a command, and returns the strings and numbers of its reply separated by spaces.
    pub(crate) fn read(&self, command: &str) -> String {
        fn text(value: Value) -> String {
            match value {
                Value::BulkString(bytes) => String::from_utf8(bytes).unwrap(),
                Value::Int(number) => number.to_string(),
                Value::Array(values) => Vec::from_iter(values.into_iter().map(text)).join(" "),
                other => format!("{other:?}"),
            }
        }
        text(self.server.query(&Vec::from_iter(command.split(' '))))
    }

    /// Returns the keys in order. The script counter is left out, because it also counts a script that has
    /// taken its increments back.
    pub(crate) fn keys(&self) -> Vec<String> {
        let mut keys: Vec<String> = self.server.query(&["KEYS", "*"]);
        keys.retain(|key| key != "oncesink:kafka_offsets:scripts");
        keys.sort();
        keys
    }

    /// Returns every key with its serialized value and its expiry.
    pub(crate) fn contents(&self) -> Vec<(String, Value, i64)> {
        let read = |key: String| {
            let (value, expiry) =
                (self.server.query(&["DUMP", &key]), self.server.query(&["PEXPIRETIME", &key]));
            (key, value, expiry)
        };
        self.keys().into_iter().map(read).collect()
    }
}
