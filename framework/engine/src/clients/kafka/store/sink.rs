//! The sink for `kind = "kafka"`, which copies each record unchanged to another topic.

use async_trait::async_trait;
use serde::Deserialize;

use super::topics::check_output_name;
use super::{Kafka, Tx};
use crate::clients::kafka::producer::OutgoingRecord;
use crate::model::sink::Provenance;
use crate::{Batch, Failure, Preview, Record, Sink, SinkError, Topics, Written};

/// The options of [`TopicSink`].
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicConfig {
    topic: String,
    #[serde(default)]
    partition: Partitioning,
}

/// How the output partition of a record is chosen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Partitioning {
    /// The partition is chosen by the hash of the record's key, as in the Java producer.
    #[default]
    Key,
    /// The record goes to the partition with the same number as its input partition.
    Same,
}

impl TopicConfig {
    /// Creates a configuration that writes to this topic. `${topic}` in the name stands for the input topic.
    pub fn new(topic: impl Into<String>) -> Self {
        Self { topic: topic.into(), partition: Partitioning::Key }
    }

    /// Writes each record to the output partition that has the number of its input partition.
    #[must_use]
    pub fn same_partition(self) -> Self {
        Self { partition: Partitioning::Same, ..self }
    }
}

/// A sink that copies the key, value, headers and timestamp of each record to another topic.
#[derive(Debug)]
pub struct TopicSink(TopicConfig);

impl TopicSink {
    /// Checks the names of the output topics of the sink `name`, without a broker.
    #[doc(hidden)]
    pub fn validate(config: TopicConfig, name: &str, inputs: &Topics) -> Result<(), Failure> {
        // An internal topic matches no pattern, so it can stand for their unknown matches.
        let of_patterns = inputs.patterns().first().map(|_| "__topic");
        let mut topics = inputs.names().iter().map(|topic| &**topic).chain(of_patterns);

        let sink = Self(config);
        topics.try_for_each(|topic| check_output_name(name, inputs, &sink.target(topic)))
    }
}

#[async_trait]
impl Sink<Kafka> for TopicSink {
    const KIND: &'static str = "kafka";
    const PROVENANCE: Provenance = Provenance::BuiltIn;
    type Config = TopicConfig;

    async fn open(config: TopicConfig, topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        let sink = Self(config);
        for topic in topics {
            let output = sink.target(topic);
            let partitions = tx.output(&output).await?;
            if sink.0.partition == Partitioning::Same {
                tx.store.refuse_fewer_partitions(topic, &output, partitions).await?;
            }
        }
        Ok(sink)
    }

    fn target(&self, topic: &str) -> String {
        self.0.topic.replace("${topic}", topic)
    }

    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        // The headers are not shown, but `write` forwards them.
        record.note_header_request();

        let shown = |bytes: &[u8]| match str::from_utf8(bytes) {
            Ok(text) => text.to_owned(),
            Err(_) => bytes.escape_ascii().to_string(),
        };
        let cell = |name: &str, bytes: Option<&[u8]>| {
            (name.to_owned(), serde_json::json!(bytes.map(shown)).to_string())
        };
        Ok(Some(Preview::Row(vec![cell("key", record.key()), cell("value", record.value())])))
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let mut headers = Vec::new();
        for part in batch.parts() {
            let topic = self.target(&part.topic_partition().topic);
            let partition =
                (self.0.partition == Partitioning::Same).then_some(part.topic_partition().partition);
            for record in part.records() {
                headers.clear();
                headers.extend(record.headers().bytes());
                let (key, value, timestamp) = (record.key(), record.value(), record.timestamp());
                tx.send(OutgoingRecord {
                    topic: &topic,
                    partition,
                    key,
                    value,
                    headers: &headers,
                    timestamp,
                })
                .await?;
            }
        }
        Ok(Written::records(batch.len()))
    }
}
