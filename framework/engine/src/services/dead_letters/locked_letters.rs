//! Gives a replay the [`ReplayOperations`] of a store without the type of its transactions, so that the
//! replay is compiled only once.

use std::any::Any;

use async_trait::async_trait;

use super::{OffsetHistory, ReplayOperations};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::runtime::erased::ErasedHandle;

/// The methods of [`ReplayOperations`], for the transaction of an erased store.
#[async_trait]
pub(super) trait LockedLetters: Sync {
    async fn lock(
        &self,
        tx: &mut ErasedHandle,
        place: &TopicPartition,
    ) -> Result<Option<OffsetHistory>, Failure>;
    async fn prepare_stop(
        &self,
        tx: &mut ErasedHandle,
        place: &TopicPartition,
        reason: &str,
    ) -> Result<bool, Failure>;
    async fn mark(
        &self,
        tx: &mut ErasedHandle,
        place: &TopicPartition,
        offsets: &[i64],
        note: &str,
    ) -> Result<u64, Failure>;
}

/// Implements [`LockedLetters`] for the store whose transactions have the type `Tx`.
pub(super) struct TypedLetters<'l, Tx>(pub(super) &'l dyn ReplayOperations<Tx>);

#[async_trait]
impl<Tx: Any + Send> LockedLetters for TypedLetters<'_, Tx> {
    async fn lock(
        &self,
        tx: &mut ErasedHandle,
        place: &TopicPartition,
    ) -> Result<Option<OffsetHistory>, Failure> {
        self.0.lock(tx.get_mut(), place).await
    }

    async fn prepare_stop(
        &self,
        tx: &mut ErasedHandle,
        place: &TopicPartition,
        reason: &str,
    ) -> Result<bool, Failure> {
        self.0.prepare_stop(tx.get_mut(), place, reason).await
    }

    async fn mark(
        &self,
        tx: &mut ErasedHandle,
        place: &TopicPartition,
        offsets: &[i64],
        note: &str,
    ) -> Result<u64, Failure> {
        self.0.mark(tx.get_mut(), place, offsets, note).await
    }
}
