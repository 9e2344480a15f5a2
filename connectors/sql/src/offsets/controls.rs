//! The [`OperatorControls`] of a store whose offsets are in SQL tables.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::internal::store::LeaderEpochs;
use oncesink_engine::internal::store::controls::{
    DeadLetterRangeSource, EventFilter, OperatorControls, StoredEvent,
};
use oncesink_engine::internal::store::copies::OriginalOffsets;
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::store::halts::{HaltKind, describe_accepted_gaps};
use oncesink_engine::internal::store::pauses::{PauseScope, Pauses};
use oncesink_engine::internal::unknown_fields::RecentField;
use oncesink_engine::store::operator_rules::{CommandError, OffsetMove, ResetRequest};
use oncesink_engine::{Failure, TopicPartition};

use super::completeness::accept_gap;
use super::summary::EventSummary;
use super::{EventQuery, OwnTables, copies, operator, pause, recent_events};

/// Implements the pause, resume and event operations for a store with SQL tables.
pub struct SqlOperatorControls<'s>(pub &'s dyn OwnTables);

impl SqlOperatorControls<'_> {
    async fn summary(&self) -> Result<EventSummary, Failure> {
        let mut transaction = self.0.begin_read().await?;
        let events = self.0.summaries().events(&mut *transaction, Some(self.0.group())).await?;
        self.0.finish(transaction).await?;
        Ok(events)
    }
}

#[async_trait]
impl DeadLetterRangeSource for SqlOperatorControls<'_> {
    async fn dead_letter_ranges(&self) -> Result<HashMap<TopicPartition, i64>, Failure> {
        let query = |kinds: &[EventKind]| EventQuery::of(kinds).group(self.0.group());
        let mut ranges = HashMap::new();
        // This runs after every claim. Most groups have no range, and need not read their resets.
        if query(&[EventKind::DeadLetterRange]).read_from(self.0).await?.is_empty() {
            return Ok(ranges);
        }
        for logged in query(&[EventKind::DeadLetterRange, EventKind::Reset]).read_from(self.0).await? {
            match (logged.event.kind(), logged.new_offset) {
                (EventKind::DeadLetterRange, Some(end)) => ranges.insert(logged.place, end),
                // After a reset, the offsets may belong to other records.
                _ => ranges.remove(&logged.place),
            };
        }
        Ok(ranges)
    }
}

#[async_trait]
impl OperatorControls for SqlOperatorControls<'_> {
    async fn events(&self, filter: &EventFilter, limit: usize) -> Result<Vec<StoredEvent>, Failure> {
        recent_events(self.0, filter, limit).await
    }

    async fn new_fields(&self) -> Result<Vec<RecentField>, Failure> {
        Ok(self.summary().await?.new_fields.into_values().next().unwrap_or_default())
    }

    async fn pauses(&self) -> Result<Pauses, Failure> {
        Ok(self.summary().await?.pauses.into_values().next().unwrap_or_default())
    }

    async fn pause(
        &self,
        scopes: &[PauseScope],
        topics: &[Arc<str>],
        reason: &str,
    ) -> Result<Vec<OffsetMove>, Failure> {
        pause::pause(self.0, scopes, topics, reason).await
    }

    async fn end_pauses(&self, scopes: &[PauseScope], reason: &str) -> Result<(), Failure> {
        pause::end_pauses(self.0, scopes, reason).await
    }

    async fn accept_damage(&self, reason: &str) -> Result<Option<String>, Failure> {
        let query = "SELECT topic, partition_id, state, state_reason FROM @offsets@
                     WHERE consumer_group = $1 AND state = 'stuck' ORDER BY topic, partition_id";
        let mut transaction = self.0.begin_read().await?;
        let rows = transaction.fetch(query, &[self.0.group().into()]).await?;
        self.0.finish(transaction).await?;

        let mut accepted = Vec::new();
        for row in rows {
            let (place, state, why) = (row.partition(0)?, row.maybe_text(2)?, row.maybe_text(3)?);
            if HaltKind::of(state.as_deref(), why.as_deref()) != Some(HaltKind::PurgedGap) {
                continue;
            }

            accept_gap(self.0, &place, reason).await?;
            // A refusal means that the partition has continued in the meantime.
            if let Err(CommandError::Failed(failure)) = operator::resume(self.0, &place, Some(reason)).await {
                return Err(failure);
            }
            accepted.push(place);
        }
        Ok(describe_accepted_gaps(&accepted))
    }

    async fn move_to_copy(
        &self,
        original: &OriginalOffsets,
        reset: &ResetRequest<'_>,
        epochs: LeaderEpochs,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        copies::move_to_copy(self.0, original, reset, epochs).await
    }

    async fn resume_with_dead_letters(
        &self,
        place: &TopicPartition,
        until: i64,
        reason: Option<&str>,
    ) -> Result<OffsetMove, CommandError> {
        operator::resume_with(self.0, place, Some(until), reason).await
    }
}
