//! The application or the producer that writes the events. Each fault gets an equal share of them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink_test_support::driver::STEP_TIMEOUT;
use oncesink_test_support::events::{AGGREGATES, Application, Follower, Quota, value};
use oncesink_test_support::eventually;
use oncesink_test_support::kafka::{Kafka, Record};
use tokio::task::JoinHandle;

pub(super) const PARTITIONS: i32 = 4;
/// The maximum number of records that the producer sends at once.
const MOST: i64 = 9_999;

pub(super) struct Source {
    events: i64,
    quota: Arc<Quota>,
    writer: Writer,
}

enum Writer {
    Application(Application),
    /// Ends with the number of events of each aggregate.
    Producer(JoinHandle<Vec<i64>>),
}

impl Source {
    pub(super) async fn application(url: &str, outbox: &'static [&'static str], events: i64) -> Self {
        let quota = Arc::new(Quota::new(events));
        Self { events, writer: Writer::Application(Application::start(url, outbox, &quota).await), quota }
    }

    pub(super) fn producer(kafka: &Kafka, topic: &'static str, events: i64) -> Self {
        let quota = Arc::new(Quota::new(events));
        let (producer, shared) = (kafka.producer(STEP_TIMEOUT), Arc::clone(&quota));
        let produce = move || {
            let (mut versions, mut turns) = (vec![0; AGGREGATES as usize], (0..AGGREGATES as usize).cycle());
            while let Some((count, pause)) = shared.take(MOST) {
                let records = turns.by_ref().take(count as usize).map(|id| {
                    versions[id] += 1;
                    Record::to(id as i32 % PARTITIONS).key(id.to_string()).value(value(id, versions[id]))
                });
                for offset in producer.send(topic, &records.collect::<Vec<_>>()) {
                    offset.expect("writing an event");
                }
                std::thread::sleep(pause);
            }
            versions
        };
        Self { events, quota, writer: Writer::Producer(tokio::task::spawn_blocking(produce)) }
    }

    /// Returns the number of events so far.
    pub(super) fn written(&self) -> usize {
        self.quota.taken() as usize
    }

    /// Releases the share of one fault, and returns when half of it is written. Two shares are reserved for
    /// the time after the last fault.
    pub(super) async fn rush(&self, fault: usize, faults: usize) {
        let share = self.events / (faults as i64 + 2);
        let end = share * (fault as i64 + 1);
        assert!(self.quota.taken() < self.events, "too few events for all the damage: raise --rows");
        self.quota.burst_until(end);
        eventually(STEP_TIMEOUT, async || (self.quota.taken() >= end - share / 2).then_some(())).await;
    }

    /// Writes the remaining events, and waits while they keep arriving. Returns the number of events of each
    /// aggregate.
    pub(super) async fn finish(mut self, follower: &Follower) -> Vec<i64> {
        self.quota.burst_until(self.events);
        let versions = match &mut self.writer {
            Writer::Application(application) => {
                application.wait_until_finished().await;
                application.versions().await
            }
            Writer::Producer(task) => task.await.expect("the producer"),
        };
        let (mut records, mut since) = (0, Instant::now());
        while !follower.has_reached(&versions) && since.elapsed() < STEP_TIMEOUT {
            tokio::time::sleep(Duration::from_millis(100)).await;
            if follower.records() > records {
                (records, since) = (follower.records(), Instant::now());
            }
        }
        versions
    }
}

impl Drop for Source {
    /// A run that has failed does not wait for the producer's trickle.
    fn drop(&mut self) {
        self.quota.close();
    }
}
