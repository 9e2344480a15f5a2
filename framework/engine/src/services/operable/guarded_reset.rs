//! Applies the guards of a reset on a custom store, which locks its offsets without knowing about guards.
//!
//! Only the reset of a single partition can name the offset that it replaces. A topic is therefore reset one
//! partition at a time, unless offset rows must be added or removed.
//!
//! Invariant: a reset that the command may repeat is never refused halfway, because its first partitions
//! would then move back twice. Its refusal is decided from offsets that are read just before the store locks
//! them.

use std::collections::HashMap;

use super::OperableStore;
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::built_in;
use crate::model::store::operator_rules::{CommandError, OffsetMove, ResetRequest, ResetTarget, reset_all};
use crate::model::store::reset_guards::ResetGuards;

/// How often the reset of a partition is tried while a sink keeps changing its offset.
const ATTEMPTS: u32 = 100;

pub(super) struct GuardedReset<'r, S> {
    pub(super) store: &'r S,
    pub(super) group: &'r str,
    pub(super) request: &'r ResetRequest<'r>,
    pub(super) guards: &'r ResetGuards,
}

impl<S: OperableStore> GuardedReset<'_, S> {
    pub(super) async fn run(&self) -> Result<Vec<OffsetMove>, CommandError> {
        let mut guards = self.guards.clone();
        if let ResetTarget::All { to, .. } = self.request.to
            && guards.is_repeatable()
            && !guards.is_empty()
        {
            guards.apply(&mut reset_all(self.request.topic, to, &self.stored_offsets().await?))?;
            guards.allow_any_offset();
        }

        let moves = GuardedReset { guards: &guards, ..*self }.reset().await?;

        // The reset has taken effect, so this must not look like its failure.
        if let Err(failure) = self.note_epochs(&moves).await {
            tracing::warn!(
                "the leader epochs of the new offsets are stored only at their next claim: {failure}"
            );
        }
        Ok(moves)
    }

    /// Stores the leader epochs of the new offsets, which the store's own reset cannot know.
    async fn note_epochs(&self, moves: &[OffsetMove]) -> Result<(), Failure> {
        let by_offset: HashMap<_, _> = moves
            .iter()
            .filter_map(|moved| {
                let epoch = self.guards.epochs.change_for(moved).applied_to(None)?;
                Some(((moved.place.clone(), moved.new?), epoch))
            })
            .collect();
        if by_offset.is_empty() {
            return Ok(());
        }

        let places = Vec::from_iter(by_offset.keys().map(|(place, _)| place.clone()));
        let epochs = self.store.rows(&places).await?.into_iter().filter_map(|row| {
            let epoch = *by_offset.get(&(row.place.clone(), row.offset))?;
            Some((row, epoch))
        });
        built_in::note_epochs(self.store, &Vec::from_iter(epochs)).await
    }

    async fn reset(&self) -> Result<Vec<OffsetMove>, CommandError> {
        let (to, policy) = match self.request.to {
            _ if self.guards.is_empty() => return self.store.reset(self.request).await,
            ResetTarget::One { partition, expect, to } => return self.reset_one(partition, expect, to).await,
            ResetTarget::All { to, policy } => (to, policy),
        };

        let mut planned = reset_all(self.request.topic, to, &self.stored_offsets().await?);
        self.guards.apply(&mut planned)?;
        if planned.iter().any(|moved| moved.old.is_none() || moved.new.is_none()) {
            let to = Vec::from_iter(planned.iter().filter_map(|moved| moved.new));
            let to = ResetTarget::All { to: &to, policy };
            return self.store.reset(&ResetRequest { to, ..*self.request }).await;
        }

        let mut moves = Vec::new();
        for (partition, to) in (0..).zip(to) {
            match self.reset_one(partition, None, *to).await {
                Err(CommandError::Refused(why)) if partition > 0 => {
                    return Err(CommandError::Refused(format!("{why}. The partitions before it were reset")));
                }
                moved => moves.extend(moved?),
            }
        }
        Ok(moves)
    }

    /// Resets a partition from the offset that was last read, and tries again if a sink has committed since.
    async fn reset_one(
        &self,
        partition: i32,
        expect: Option<i64>,
        to: i64,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        let place = TopicPartition::new(self.request.topic.name.clone(), partition);
        let mut old = self.stored_offset(partition).await?;

        for _ in 0..ATTEMPTS {
            let mut moved = [OffsetMove { place: place.clone(), old: expect.or(old), new: Some(to) }];
            self.guards.apply(&mut moved)?;
            let to = ResetTarget::One { partition, expect: moved[0].old, to: moved[0].new.unwrap_or(to) };

            let result = self.store.reset(&ResetRequest { to, ..*self.request }).await;
            if expect.is_some() || !matches!(result, Err(CommandError::Refused(_))) {
                return result;
            }

            let current = self.stored_offset(partition).await?;
            if current == old {
                return result;
            }
            old = current;
        }

        Err(CommandError::Refused(format!(
            "the offset of {place} changed during each of {ATTEMPTS} attempts to reset it. Stop the sink, and \
             run the command again"
        )))
    }

    async fn stored_offset(&self, partition: i32) -> Result<Option<i64>, CommandError> {
        let offsets = self.stored_offsets().await?;
        Ok(offsets.into_iter().find(|(number, _)| *number == partition).map(|(_, offset)| offset))
    }

    async fn stored_offsets(&self) -> Result<Vec<(i32, i64)>, CommandError> {
        let mut rows = self.store.status(self.group).await?;
        rows.retain(|row| row.place.topic == self.request.topic.name);
        Ok(rows.iter().map(|row| (row.place.partition, row.offset)).collect())
    }
}
