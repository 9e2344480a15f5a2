//! Gaps in the log's offsets are counted and skipped. No gap arises between reading and writing.

use std::fs;
use std::time::{Duration, Instant};

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};

use super::{metric, numbered_records, sequence_numbers, shut_down, wait_for_offset};
use crate::harness::{TIMEOUT, TestPipeline};

/// Builds records that all have the given key, or that each have a unique key if none is given.
fn keyed_records(seqs: std::ops::Range<i64>, key: Option<&str>) -> Vec<Record> {
    let keys = seqs.clone().map(|seq| key.map_or_else(|| seq.to_string(), ToOwned::to_owned));
    numbered_records(0, seqs).into_iter().zip(keys).map(|(record, key)| record.key(key)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn gaps_in_compacted_log_are_counted_and_no_record_is_lost() {
    let options = KafkaOptions::one()
        .set("log.cleanup.policy", "compact")
        .set("log.roll.ms", "100")
        .set("log.cleaner.backoff.ms", "100")
        .set("log.cleaner.min.cleanable.ratio", "0.01");
    let cluster = KafkaCluster::start(options).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let pipeline = TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "gaps", 1).await;

    // All 20 records have the same key, so compaction keeps only offset 19. Each further record may roll the
    // segment, which is then compacted.
    pipeline.kafka.produce(&pipeline.topic, keyed_records(0..20, Some("one"))).await;
    let segment = cluster.broker(1).segment(&pipeline.topic, 0);
    // The file is briefly missing while the log cleaner replaces it.
    let size = || fs::metadata(&segment).map_or(u64::MAX, |segment| segment.len());
    let original_size = size();
    let mut next = 20;
    let started = Instant::now();
    while size() >= original_size {
        assert!(started.elapsed() < TIMEOUT, "the log is not compacted");
        pipeline.kafka.produce(&pipeline.topic, keyed_records(next..next + 1, None)).await;
        next += 1;
        tokio::time::sleep(Duration::from_millis(50)).await;
    }

    pipeline.kafka.produce_aborted(&pipeline.topic, keyed_records(1000..1005, None)).await;
    pipeline.kafka.produce_committed(&pipeline.topic, keyed_records(next..next + 100, None)).await;

    let process = pipeline.run();
    wait_for_offset(&pipeline, &pipeline.topic, 0, pipeline.kafka.high_watermark(&pipeline.topic, 0).await)
        .await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, (19..next + 100).collect::<Vec<i64>>());
    let gaps = metric(&process, &["oncesink_offset_gaps_total", "missing"]).await;
    assert!(
        gaps >= Some(2.0),
        "the compacted range and the aborted records must each count as a gap: {gaps:?}"
    );
    assert_eq!(metric(&process, &["oncesink_write_gaps_total{"]).await, Some(0.0));
    shut_down(process).await;
}
