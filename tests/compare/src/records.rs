//! Generates and produces the records of a deployment. They are the same in every run.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::time::Duration;

use oncesink_test_support::kafka::{Kafka, Record};
use serde::Deserialize;

use crate::deployment::{COPY, Deployment};
use crate::template::Template;

const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(300);

/// When records are produced.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Phase {
    /// Before `init`, and before an upgrade.
    Setup,
    /// Before the measured process starts.
    #[default]
    Backlog,
    /// After it has written the backlog.
    Live,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum TransactionEnd {
    Commit,
    Abort,
}

/// One `[[records]]` of `deployment.toml`.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Records {
    topic: String,
    key: Option<Template>,
    pub(crate) values: Vec<Template>,
    first: Option<u64>,
    count: Option<u64>,
    #[serde(default)]
    pub(crate) phase: Phase,
    per_second: Option<NonZeroU32>,
    transaction: Option<TransactionEnd>,
    #[serde(default)]
    producer: BTreeMap<String, String>,
}

impl Records {
    pub(crate) fn topics(&self, prefix: &str, copies: usize) -> BTreeSet<String> {
        (0..copies).map(|copy| format!("{prefix}.{}", self.topic.replace(COPY, &copy.to_string()))).collect()
    }

    fn generate(&self, partitions: i32) -> impl Iterator<Item = Record> {
        let first = self.first.unwrap_or(1);
        let numbers = first..first + self.count.unwrap_or(self.values.len() as u64);

        numbers.zip(self.values.iter().cycle()).map(move |(number, value)| {
            let key = self.key.as_ref().map(|key| key.render(number));
            let hash = key.as_ref().map_or(number, |key| key.bytes().map(u64::from).sum());
            let tombstone = key.into_iter().fold(Record::to((hash % partitions as u64) as i32), Record::key);

            let value = value.render(number);
            if value.is_empty() { tombstone } else { tombstone.value(value) }
        })
    }

    pub(crate) async fn produce(&self, kafka: &Kafka, deployment: &Deployment, prefix: &str) {
        let topics = self.topics(prefix, deployment.copies());
        let properties = Vec::from_iter(self.producer.iter().map(|(key, value)| (&**key, &**value)));

        let Some(end) = self.transaction else {
            let records = self.generate(deployment.partitions());
            let records =
                records.flat_map(|record| topics.iter().map(move |topic| (topic.clone(), record.clone())));
            let interval = |rate: NonZeroU32| Duration::from_secs(1) / rate.get() / topics.len() as u32;
            let interval = self.per_second.map_or(Duration::ZERO, interval);
            return kafka.produce_to_each_as(&properties, records.collect(), interval).await;
        };

        let mut transaction = kafka.begin_as(&properties, TRANSACTION_TIMEOUT).await;
        for topic in &topics {
            transaction.produce(topic, self.generate(deployment.partitions())).await;
        }
        match end {
            TransactionEnd::Commit => transaction.commit().await,
            TransactionEnd::Abort => transaction.abort().await,
        }
    }
}
