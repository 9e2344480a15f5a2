//! Verdicts on topics that the broker has really compacted.

use std::collections::{BTreeMap, BTreeSet};
use std::time::UNIX_EPOCH;

use oncesink_test_support::eventually_within;

use super::*;
use crate::harness::Sqlite;

/// A topic in which each call of `produce` begins a new segment, so that the earlier ones are compacted.
pub(crate) struct CompactedTopic {
    timestamp: i64,
}

impl CompactedTopic {
    /// Gives a pipeline a compacted topic in place of its own.
    pub(crate) async fn replace<P>(pipeline: &mut TestPipeline<P>) -> Self {
        let settings = [
            ("cleanup.policy", "compact,delete"),
            ("segment.ms", "1000"),
            ("min.cleanable.dirty.ratio", "0"),
        ];
        pipeline.kafka.delete_topic(&pipeline.topic).await;
        pipeline.topic += "_compacted";
        pipeline.kafka.create_topic(&pipeline.topic, pipeline.partitions, &settings).await;
        Self { timestamp: UNIX_EPOCH.elapsed().unwrap().as_millis() as i64 - 60_000 }
    }

    /// Produces records, and waits until the segments before the last one have each key only once.
    pub(crate) async fn produce<P>(
        &mut self,
        pipeline: &TestPipeline<P>,
        records: impl IntoIterator<Item = Record>,
    ) -> Vec<i64> {
        self.timestamp += 2_000;
        let records = records.into_iter().map(|record| record.timestamp(self.timestamp));
        let offsets = pipeline.kafka.produce(&pipeline.topic, records).await;
        let is_compacted = async || {
            let (log, mut keys) = (pipeline.kafka.read_committed(&pipeline.topic).await, BTreeSet::new());
            let latest = BTreeMap::from_iter(log.iter().map(|read| (read.partition, read.timestamp)));
            let mut closed = log.iter().filter(|read| read.timestamp < latest[&read.partition]);
            closed.all(|read| keys.insert((read.partition, read.key.clone())))
        };
        eventually_within(TIMEOUT, is_compacted, |is_compacted| *is_compacted).await;
        offsets
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unread_records_that_replaced_the_written_ones_prevent_equal() {
    let mut pipeline = pipeline::<Sqlite>(1, KEYED, UPSERT).await;
    let mut topic = CompactedTopic::replace(&mut pipeline).await;
    topic.produce(&pipeline, (0..5).map(|id| numbered(0, id, 1))).await;
    pipeline.run_until_end().await;
    topic.produce(&pipeline, (0..5).map(|id| numbered(0, id, 2))).await;
    topic.produce(&pipeline, [numbered(0, 9, 2)]).await;
    verify(&pipeline, "exit 4, unverified 5, compaction").await;
    pipeline.schema.execute("DELETE FROM t").await;
    verify(&pipeline, "exit 4, compaction").await;
    pipeline.run_until_end().await;
    verify(&pipeline, EQUAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_column_that_only_a_removed_record_had_is_unverified() {
    let mut pipeline =
        pipeline::<Sqlite>(1, "CREATE TABLE t (id integer PRIMARY KEY, v text, w text)", UPSERT).await;
    let mut topic = CompactedTopic::replace(&mut pipeline).await;
    let record = |key: &str, value: &str| Record::to(0).key(key).value(value);
    topic.produce(&pipeline, [record("1", r#"{"v":"Alma","w":"4"}"#), record("1", r#"{"w":"6"}"#)]).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("UPDATE t SET v = NULL").await;
    for (value, verdict) in
        [(r#"{"w":"1"}"#, "exit 4, compaction"), (r#"{"v":"","w":""}"#, "exit 4, unverified 1, compaction")]
    {
        topic.produce(&pipeline, [record("2", value)]).await;
        pipeline.run_until_end().await;
        verify(&pipeline, verdict).await;
    }
    pipeline.schema.execute("UPDATE t SET w = '4' WHERE id = 1").await;
    verify(&pipeline, "exit 1, different 1").await;
}
