//! The [`OperatorControls`] of a store whose offsets are in SQL tables.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::store::controls::{
    DEAD_LETTER_RANGE, DeadLetterRangeSource, EventFilter, OperatorControls, StoredEvent,
};
use oncesink_engine::store::operator_rules::{CommandError, OffsetMove};
use oncesink_engine::store::pauses::{PauseScope, Pauses};
use oncesink_engine::{Failure, TopicPartition};

use super::{SqlStore, SqlTransaction, operator, pause, recent_events};

/// Implements the pause, resume and event operations for a store with SQL tables.
pub struct SqlOperatorControls<'s, S>(pub &'s S);

#[async_trait]
impl<S: SqlStore> DeadLetterRangeSource for SqlOperatorControls<'_, S> {
    async fn dead_letter_ranges(&self) -> Result<HashMap<TopicPartition, i64>, Failure> {
        let statement = format!(
            "SELECT topic, partition_id, kind, new_offset
             FROM @events@
             WHERE consumer_group = $1 AND kind IN ('{DEAD_LETTER_RANGE}', 'reset')
               AND id >= (SELECT min(id) FROM @events@
                          WHERE consumer_group = $1 AND kind = '{DEAD_LETTER_RANGE}')
             ORDER BY id"
        );
        let mut transaction = self.0.begin_read().await?;
        let events = transaction.fetch(&statement, &[self.0.group().into()]).await?;
        self.0.finish(transaction).await?;
        let mut ranges = HashMap::new();
        for event in events {
            if event.text(2)? == DEAD_LETTER_RANGE {
                ranges.insert(event.partition(0)?, event.int(3)?);
            } else {
                // After a reset, the offsets may belong to other records.
                ranges.remove(&event.partition(0)?);
            }
        }
        Ok(ranges)
    }
}

#[async_trait]
impl<S: SqlStore> OperatorControls for SqlOperatorControls<'_, S> {
    async fn events(&self, filter: &EventFilter, limit: usize) -> Result<Vec<StoredEvent>, Failure> {
        recent_events(self.0, filter, limit).await
    }

    async fn pauses(&self) -> Result<Pauses, Failure> {
        let mut transaction = self.0.begin_read().await?;
        let pauses = pause::pauses(self.0, &mut transaction).await?;
        self.0.finish(transaction).await?;
        Ok(pauses)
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

    async fn resume_with_dead_letters(
        &self,
        place: &TopicPartition,
        until: i64,
        reason: Option<&str>,
    ) -> Result<OffsetMove, CommandError> {
        operator::resume_with(self.0, place, Some(until), reason).await
    }
}
