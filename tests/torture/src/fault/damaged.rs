//! Flips a bit of an unread record on the leader's disk. The bit is later restored, as if the partition were
//! copied from another replica.
//!
//! The damaged record is still valid, but has another sequence number, so only the checksum reveals the
//! damage. It is written in a transaction, so that no consumer receives it before the bit is flipped.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::driver::Instance;
use oncesink_test_support::kafka::FlippedBit;

use super::{Fault, Kind, StepError};
use crate::producers;
use crate::run::Direction;
use crate::testbed::{SECOND, STEP_TIMEOUT, Testbed};

pub(crate) const KIND: Kind = Kind::new("damaged_batch", 8, |random| {
    Box::new(Damaged { random, flipped: None, place: (0, 0), earlier_errors: 0 })
})
.at_least_minutes(10)
.in_directions(Direction::FROM_KAFKA);

/// The message with which librdkafka may abort the process at such a batch. See docs/concepts/guarantees.md.
const ABORTED: &str = "Assertion `rd_slice_abs_offset(new_slice) <= new_slice->end' failed";

/// Returns the index of an instance that librdkafka has aborted.
fn aborted(testbed: &Testbed) -> Option<usize> {
    let has_aborted = |one: &Instance| !one.process.is_running() && one.process.text().contains(ABORTED);
    testbed.instances.running.iter().position(has_aborted)
}

struct Damaged {
    random: SeededRandom,
    flipped: Option<FlippedBit>,
    /// The partition and the offset of the record.
    place: (i32, i64),
    /// How often the error had been logged before the fault.
    earlier_errors: usize,
}

impl Damaged {
    /// Returns the message that an instance logs when it cannot read the partition.
    fn message(&self) -> String {
        format!("{SECOND}/{}: its next records cannot be read", self.place.0)
    }

    /// Restarts aborted instances until the restored record is written.
    async fn restart_aborted(&self, testbed: &mut Testbed) -> Result<(), StepError> {
        let (partition, offset) = self.place;
        for _ in 0..=testbed.instances.running.len() {
            let is_written = async || testbed.stored_of(SECOND).await.get(partition as usize) > Some(&offset);
            let is_decided = async || aborted(testbed).is_some() || is_written().await;
            testbed.wait_until("the restored record is written", is_decided).await?;
            let Some(place) = aborted(testbed) else { return Ok(()) };
            testbed.log(&format!("librdkafka has aborted instance {place}; restarting it"));
            testbed.instances.restart(place);
        }
        Err(StepError("instances still abort after the batch was restored".into()))
    }
}

#[async_trait(?Send)]
impl Fault for Damaged {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let partition = self.random.index(testbed.second.partitions() as usize) as i32;
        let mut transaction = testbed.kafka.begin(STEP_TIMEOUT).await;

        // The record must be the last one of the log.
        testbed.second.pause();
        let (_, seq, record) = producers::records(&testbed.second, partition, 1).remove(0);
        let offset = transaction.produce(SECOND, [record]).await[0];
        self.place = (partition, offset);
        self.earlier_errors = testbed.instances.count_lines(&self.message());

        let leader = testbed.kafka.leader(SECOND, partition).await;
        let back = producers::sequence_digit_from_end(partition, seq);
        self.flipped = Some(testbed.kafka.broker(leader).flip_bit(SECOND, partition, back));
        testbed.second.resume();

        transaction.commit().await;
        testbed.second.committed(partition, offset, seq);
        testbed.log(&format!(
            "a bit of {SECOND}/{partition} has flipped at offset {offset}, on broker {leader}"
        ));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let message = self.message();
        let has_failed = async || {
            testbed.instances.count_lines(&message) > self.earlier_errors || aborted(testbed).is_some()
        };
        testbed.wait_until("an instance fails to read the record", has_failed).await?;

        let (partition, offset) = self.place;
        match testbed.stored_of(SECOND).await.get(partition as usize) {
            Some(stored) if *stored <= offset => Ok(()),
            stored => {
                Err(StepError(format!("{SECOND}/{partition} is at {stored:?}, past the damage at {offset}")))
            }
        }
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        testbed.second.resume();
        let Some(flipped) = self.flipped.take() else { return Ok(()) };
        flipped.restore();
        self.restart_aborted(testbed).await
    }
}
