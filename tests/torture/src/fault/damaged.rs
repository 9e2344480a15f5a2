//! A bit flips on a leader's disk, in a record that nobody has read yet; later it is fixed, as when the partition is restored from another replica.
//!
//! What the broker then gives out still is a record, with another number, and only its checksum tells. The record is written in a transaction, so that nobody is given
//! it before the bit has flipped.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::driver::Instance;
use oncesink_test_support::kafka::FlippedBit;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, SECOND, STEP_TIMEOUT};
use crate::producers;
use crate::run::Direction;

pub(crate) const KIND: Kind =
    Kind::new("damaged_batch", 8, |dice| Box::new(Damaged { dice, flipped: None, place: (0, 0), said: 0 }))
        .at_least_minutes(10)
        .going(Direction::FROM_KAFKA);

/// The last words of an instance that librdkafka ends over such a batch, as docs/concepts/guarantees.md says
/// it may.
const ABORTED: &str = "Assertion `rd_slice_abs_offset(new_slice) <= new_slice->end' failed";

/// The place of one that has ended so.
fn aborted(arena: &Arena) -> Option<usize> {
    let has_aborted = |one: &Instance| !one.process.is_running() && one.process.text().contains(ABORTED);
    arena.crew.running.iter().position(has_aborted)
}

struct Damaged {
    dice: SeededRandom,
    flipped: Option<FlippedBit>,
    /// Partition and offset of the record.
    place: (i32, i64),
    /// How often an instance had complained of the partition before.
    said: usize,
}

impl Damaged {
    /// The words of an instance that was given no record.
    fn words(&self) -> String {
        format!("{SECOND}/{}: Error on its queue; reading again", self.place.0)
    }

    /// Until the mended record is written, whoever has ended over it is started again.
    async fn revive(&self, arena: &mut Arena) -> Result<(), StepError> {
        let (partition, offset) = self.place;
        for _ in 0..=arena.crew.running.len() {
            let is_written = async || arena.stored_of(SECOND).await.get(partition as usize) > Some(&offset);
            let is_decided = async || aborted(arena).is_some() || is_written().await;
            arena.until("the mended record is written", is_decided).await?;
            let Some(place) = aborted(arena) else { return Ok(()) };
            arena.say(&format!("librdkafka has ended instance {place} over it; starting it again"));
            arena.crew.restart(place);
        }
        Err(StepError("instances end over a batch that is mended".into()))
    }
}

#[async_trait(?Send)]
impl Fault for Damaged {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let partition = self.dice.index(arena.second.partitions() as usize) as i32;
        let mut transaction = arena.kafka.begin(STEP_TIMEOUT).await;
        // The record must be the last one of the log.
        arena.second.hold();
        let (_, seq, record) = producers::records(&arena.second, partition, 1).remove(0);
        let offset = transaction.produce(SECOND, [record]).await[0];
        self.place = (partition, offset);
        self.said = arena.crew.count_lines(&self.words());
        let leader = arena.kafka.leader(SECOND, partition).await;
        let back = producers::behind_the_number(partition, seq);
        self.flipped = Some(arena.kafka.broker(leader).flip_bit(SECOND, partition, back));
        arena.second.release();
        transaction.commit().await;
        arena.second.committed(partition, offset, seq);
        arena.say(&format!(
            "a bit of {SECOND}/{partition} has flipped at offset {offset}, on broker {leader}"
        ));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let words = self.words();
        let is_met = async || arena.crew.count_lines(&words) > self.said || aborted(arena).is_some();
        arena.until("an instance is given no record", is_met).await?;
        let (partition, offset) = self.place;
        match arena.stored_of(SECOND).await.get(partition as usize) {
            Some(stored) if *stored <= offset => Ok(()),
            stored => Err(StepError(format!(
                "{SECOND}/{partition} stands at {stored:?}, behind the damage at {offset}"
            ))),
        }
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        arena.second.release();
        let Some(flipped) = self.flipped.take() else { return Ok(()) };
        flipped.restore();
        self.revive(arena).await
    }
}
