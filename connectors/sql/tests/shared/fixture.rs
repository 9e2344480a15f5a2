//! The parts of a connector's test fixture that are the same for every database.

use std::sync::Arc;

use oncesink::{BadRecord, Batch, Class, Failure, Part, SinkError, SliceBuilder, TopicPartition, Written};

use super::Fixture;

impl Fixture {
    /// Opens a sink with `config`, and writes the values as partition 0 of topic `t`.
    pub(crate) async fn put<V: AsRef<[u8]>>(&self, config: &str, values: &[V]) -> Result<Written, SinkError> {
        let sink = self.open(config, &["t"]).await?;
        self.write(&sink, &mut batch(values)).await
    }

    /// Expects the values to be rejected, and returns the bad records.
    pub(crate) async fn bad<V: AsRef<[u8]>>(&self, config: &str, values: &[V]) -> Vec<BadRecord> {
        match self.put(config, values).await {
            Err(SinkError::Bad(bad)) => bad,
            other => panic!("not bad: {other:?}"),
        }
    }

    /// Expects opening the sink to fail with a fatal error, and returns the message.
    pub(crate) async fn refusal(&self, config: &str, topic: &str) -> String {
        match self.open(config, &[topic]).await {
            Err(SinkError::Failed(failure)) => {
                assert_eq!(failure.class, Class::Fatal, "{failure}");
                failure.message
            }
            other => panic!("not refused: {other:?}"),
        }
    }
}

/// Returns the failure in an error. Panics if the error reports bad records.
pub(crate) fn failure(error: SinkError) -> Failure {
    match error {
        SinkError::Failed(failure) => failure,
        bad => panic!("bad records, not a failure: {bad}"),
    }
}

/// Builds a batch of values for partition 0 of topic `t`, starting at offset 0.
pub(crate) fn batch<V: AsRef<[u8]>>(values: &[V]) -> Batch {
    batch_of("t", values)
}

/// Builds a batch of values for partition 0 of a topic, starting at offset 0.
pub(crate) fn batch_of<V: AsRef<[u8]>>(topic: &str, values: &[V]) -> Batch {
    records(topic, values.iter().map(|value| (None, Some(value.as_ref()))))
}

/// Builds a batch of keys and values for partition 0 of topic `t`, starting at offset 0.
pub(crate) fn keyed(pairs: &[(&str, Option<&str>)]) -> Batch {
    records("t", pairs.iter().map(|(key, value)| (Some(key.as_bytes()), value.map(str::as_bytes))))
}

fn records<'r>(topic: &str, records: impl Iterator<Item = (Option<&'r [u8]>, Option<&'r [u8]>)>) -> Batch {
    let mut slice = SliceBuilder::new(TopicPartition::new(topic, 0), 0);
    for (offset, (key, value)) in records.enumerate() {
        slice.push(offset as i64, Some(0), None, key, value, []);
    }
    Batch::new(vec![Part::whole(Arc::new(slice.build()))])
}
