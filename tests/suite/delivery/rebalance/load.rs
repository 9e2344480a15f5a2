//! Provides a producer that sends records continuously while a test injects faults.
//!
//! A record is counted only after the broker has acknowledged it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use oncesink_test_support::kafka::Record;
use tokio::task::JoinHandle;

use crate::harness::{TestDatabaseServer, TestPipeline, row};

/// A producer that runs until it is stopped.
pub(crate) struct Load {
    stop: Arc<AtomicBool>,
    task: JoinHandle<i64>,
}

impl Load {
    /// Sends `step` records to each partition, sleeps for `pause`, and repeats. The sequence numbers continue
    /// after the pipeline's records.
    pub(crate) fn start<P: TestDatabaseServer>(
        pipeline: &TestPipeline<P>,
        step: i64,
        pause: Duration,
    ) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let topic = pipeline.topic.clone();
        let kafka = pipeline.kafka;
        let first = pipeline.produced_per_partition();

        let task = tokio::spawn(async move {
            let mut sent = 0;
            while !stopped.load(Ordering::Relaxed) {
                let records: Vec<Record> = first
                    .iter()
                    .zip(0..)
                    .flat_map(|(first, partition)| {
                        let begin = first + sent;
                        (begin..begin + step).map(move |seq| Record::to(partition).value(row(partition, seq)))
                    })
                    .collect();
                kafka.produce(&topic, records).await;
                sent += step;
                tokio::time::sleep(pause).await;
            }
            sent
        });

        Self { stop, task }
    }

    /// Stops the producer, and adds its records to the pipeline's count.
    pub(crate) async fn stop<P: TestDatabaseServer>(self, pipeline: &mut TestPipeline<P>) {
        self.stop.store(true, Ordering::Relaxed);
        let per_partition = self.task.await.expect("the producer task");
        pipeline.add_produced(per_partition);
    }
}
