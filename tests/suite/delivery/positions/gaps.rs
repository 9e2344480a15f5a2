//! Gaps in the log's offsets are counted and skipped. No gap arises between reading and writing.

use std::fs;
use std::time::{Duration, Instant};

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};

use super::{end, metric, numbered, seqs, stands_at};
use crate::harness::{PATIENCE, TestPipeline};

/// Records of a ledger, each with a key of its own unless one is given.
fn keyed(seqs: std::ops::Range<i64>, key: Option<&str>) -> Vec<Record> {
    let keys = seqs.clone().map(|seq| key.map_or_else(|| seq.to_string(), ToOwned::to_owned));
    numbered(0, seqs).into_iter().zip(keys).map(|(record, key)| record.key(key)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn c111_gaps_of_a_compacted_log_are_counted_and_nothing_that_was_read_is_missing() {
    let options = KafkaOptions::one()
        .set("log.cleanup.policy", "compact")
        .set("log.roll.ms", "100")
        .set("log.cleaner.backoff.ms", "100")
        .set("log.cleaner.min.cleanable.ratio", "0.01");
    let cluster = KafkaCluster::start(options).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), "gaps", 1).await;
    // One key: 0 to 18 go, 19 stays. Each further record may close the segment, which is then compacted.
    pipeline.kafka.produce(&pipeline.topic, keyed(0..20, Some("one"))).await;
    let segment = cluster.broker(1).segment(&pipeline.topic, 0);
    // While the cleaner puts the new one in its place, there is none for a moment.
    let size = || fs::metadata(&segment).map_or(u64::MAX, |segment| segment.len());
    let (whole, mut next, began) = (size(), 20, Instant::now());
    while size() >= whole {
        assert!(began.elapsed() < PATIENCE, "the log is not compacted");
        pipeline.kafka.produce(&pipeline.topic, keyed(next..next + 1, None)).await;
        next += 1;
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    pipeline.kafka.produce_aborted(&pipeline.topic, keyed(1000..1005, None)).await;
    pipeline.kafka.produce_committed(&pipeline.topic, keyed(next..next + 100, None)).await;

    let process = pipeline.run();
    stands_at(&pipeline, &pipeline.topic, 0, pipeline.kafka.high_watermark(&pipeline.topic, 0).await).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (19..next + 100).collect::<Vec<i64>>());
    let seen = metric(&process, &["oncesink_offset_gaps_total", "missing"]).await;
    assert!(seen >= Some(2.0), "a compacted run, and aborted records: {seen:?}");
    assert_eq!(metric(&process, &["oncesink_write_gaps_total{"]).await, Some(0.0));
    end(process).await;
}
