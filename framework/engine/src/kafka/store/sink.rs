//! `kind = "kafka"`: each record goes to another topic as it is.

use async_trait::async_trait;
use serde::Deserialize;

use super::{Kafka, Tx};
use crate::kafka::producer::Outgoing;
use crate::{Batch, Preview, Record, Sink, SinkError, Written};

/// The keys of [`TopicSink`].
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicConfig {
    topic: String,
}

impl TopicConfig {
    /// Records go to this topic; `${topic}` in it stands for the one that they come from.
    pub fn new(topic: impl Into<String>) -> Self {
        Self { topic: topic.into() }
    }
}

/// Copies key, value, headers and timestamp.
#[derive(Debug)]
pub struct TopicSink(TopicConfig);

#[async_trait]
impl Sink<Kafka> for TopicSink {
    const KIND: &'static str = "kafka";
    type Config = TopicConfig;

    async fn open(config: TopicConfig, topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        let sink = Self(config);
        for topic in topics {
            tx.output(&sink.target(topic)).await?;
        }
        Ok(sink)
    }

    fn target(&self, topic: &str) -> String {
        self.0.topic.replace("${topic}", topic)
    }

    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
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
            for record in part.records() {
                headers.clear();
                headers.extend(record.headers().bytes());
                let (key, value, timestamp) = (record.key(), record.value(), record.timestamp());
                tx.send(Outgoing {
                    topic: &topic,
                    partition: None,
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
