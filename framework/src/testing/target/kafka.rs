//! The kit's Kafka target. It uses its own topics, and a new consumer group for every fresh target.

use async_trait::async_trait;
use oncesink_engine::internal::kafka::{ConformanceFixture, dead_letter_topic};
use oncesink_engine::kafka::Kafka;
use oncesink_engine::{Failure, Record, TopicPartition};

use super::{Target, unique_name};

const SERVER_VARIABLE: &str = "ONCESINK_TEST_KAFKA";

/// The target of [`Kit::kafka`](crate::testing::Kit::kafka). A row consists of a record's topic, key, value
/// and headers, joined with `, `. A null is shown as `NULL`.
pub struct KafkaTarget {
    pub(crate) brokers: Option<String>,
    pub(crate) outputs: Vec<String>,
    input: String,
    sink: String,
    trial: Option<ConformanceFixture>,
}

impl KafkaTarget {
    pub(crate) fn new() -> Self {
        let brokers = std::env::var(SERVER_VARIABLE).ok();
        Self { brokers, outputs: Vec::new(), input: String::new(), sink: unique_name(), trial: None }
    }

    fn outputs(&self) -> Vec<String> {
        self.outputs.iter().map(|output| output.replace("${topic}", &self.input)).collect()
    }

    fn begin(&self) -> Result<ConformanceFixture, Failure> {
        let Some(brokers) = &self.brokers else {
            return Err(Failure::fatal(format!(
                "no brokers are configured. Call .brokers(..) or set {SERVER_VARIABLE}"
            )));
        };
        if self.outputs.is_empty() {
            return Err(Failure::fatal(
                "no output topic is configured. Call .output(..) for each topic that the connector writes to",
            ));
        }
        ConformanceFixture::new(brokers, &self.sink, &self.input, self.outputs())
    }

    fn trial(&self) -> Result<&ConformanceFixture, Failure> {
        self.trial.as_ref().ok_or_else(|| Failure::fatal("no target has been created yet"))
    }
}

#[async_trait]
impl Target for KafkaTarget {
    type Store = Kafka;

    fn set_topic(&mut self, topic: &str) {
        topic.clone_into(&mut self.input);
    }

    async fn fresh(&mut self) -> Result<(), Failure> {
        let trial = self.trial.take().map_or_else(|| self.begin(), Ok)?;
        self.trial.insert(trial).fresh().await
    }

    async fn store(&self, _: &str) -> Result<Kafka, Failure> {
        self.trial()?.store()
    }

    async fn rows(&self) -> Result<Vec<String>, Failure> {
        let mut rows = Vec::new();
        for topic in self.outputs() {
            self.trial()?.read(&topic, |record| rows.push(row(record))).await?;
        }
        Ok(rows)
    }

    async fn dead_letters(&self, _: &str) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        let mut kept = Vec::new();
        self.trial()?.read(&dead_letter_topic(&self.sink), |letter| kept.push(origin(letter))).await?;
        kept.into_iter().collect::<Option<_>>().ok_or_else(|| {
            Failure::fatal("the key of a dead letter does not have the form TOPIC/PARTITION@OFFSET")
        })
    }

    async fn tamper(&self, _: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        self.trial()?.tamper(place, offset).await
    }

    async fn remove(&mut self) -> Result<(), Failure> {
        match self.trial.take() {
            Some(trial) => trial.remove().await,
            None => Ok(()),
        }
    }
}

fn row(record: &Record<'_>) -> String {
    let shown = |bytes: Option<&[u8]>| {
        bytes.map_or("NULL".to_owned(), |bytes| format!("\"{}\"", bytes.escape_ascii()))
    };
    let mut cells = vec![record.topic().to_owned(), shown(record.key()), shown(record.value())];
    cells.extend(record.headers().iter().map(|(name, value)| format!("{name}={}", shown(value))));
    cells.join(", ")
}

fn origin(letter: &Record<'_>) -> Option<(TopicPartition, i64)> {
    let (topic, rest) = str::from_utf8(letter.key()?).ok()?.split_once('/')?;
    let (partition, offset) = rest.split_once('@')?;
    Some((TopicPartition::new(topic, partition.parse().ok()?), offset.parse().ok()?))
}
