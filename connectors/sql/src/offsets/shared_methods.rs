//! The methods of `Store` and `OperableStore` that are the same for all SQL stores. A macro writes them,
//! because the orphan rule forbids a blanket implementation of the engine's traits.

/// Completes an `impl Store`, `impl BuiltInStore` or `impl OperableStore` block with the methods that only
/// call the shared statements. The store must implement `SqlStore`, use `operator_methods!`, and have an
/// inherent method `preflight_with_cause`.
#[doc(hidden)]
#[macro_export]
macro_rules! with_shared_methods {
    (impl $(<$parameter:ident: $bound:path>)? Store for $store:ty { $($own:tt)* }) => {
        const _: () = {
            use oncesink_engine as engine;

            #[async_trait::async_trait]
            impl $(<$parameter: $bound>)? Store for $store {
                $($own)*

                fn built_in(&self) -> Option<&dyn engine::internal::store::BuiltInStore> {
                    Some(self)
                }

                async fn recorded(
                    &self,
                    topics: &[std::sync::Arc<str>],
                ) -> Result<Vec<Option<i32>>, engine::Failure> {
                    $crate::internal::offsets::recorded(self, topics).await
                }

                fn tables(&self) -> Option<Box<dyn engine::tables::Tables + '_>> {
                    Some(Box::new($crate::internal::offsets::managed::SqlManagedTables(self)))
                }

                fn seen_ids(&self) -> Option<Box<dyn engine::inbox::SeenIds<Self::Tx> + '_>> {
                    Some(Box::new($crate::internal::offsets::inbox::SqlInbox(self)))
                }

                async fn note_first_rows(
                    &self,
                    tx: &mut Self::Tx,
                    places: &[engine::TopicPartition],
                ) -> Result<(), engine::Failure> {
                    $crate::internal::offsets::note_first_rows(self, tx, places).await
                }

                async fn rows(
                    &self,
                    places: &[engine::TopicPartition],
                ) -> Result<Vec<engine::store::Row>, engine::Failure> {
                    $crate::internal::offsets::rows(self, places).await
                }

                async fn forward(
                    &self,
                    place: &engine::TopicPartition,
                    fence: engine::store::Fence,
                    from: i64,
                    to: i64,
                    reason: &str,
                ) -> Result<bool, engine::Failure> {
                    $crate::internal::offsets::forward(self, place, fence, from, to, reason).await
                }

                async fn state_reason(
                    &self,
                    place: &engine::TopicPartition,
                ) -> Result<Option<String>, engine::Failure> {
                    $crate::internal::offsets::state_reason(self, place).await
                }

                async fn note_epoch(
                    &self,
                    seen: &engine::store::Row,
                    leader_epoch: i32,
                ) -> Result<(), engine::Failure> {
                    $crate::internal::offsets::note_epochs(self, &[(seen.clone(), leader_epoch)]).await
                }

                async fn note_complete(&self, marks: &[engine::store::Mark]) -> Result<(), engine::Failure> {
                    $crate::internal::offsets::note_complete(self, marks).await
                }

                async fn let_go(
                    &self,
                    held: &[(engine::TopicPartition, engine::store::Fence)],
                    why: Option<&str>,
                ) -> Result<(), engine::Failure> {
                    $crate::internal::offsets::let_go(self, held, why).await
                }
            }
        };
    };
    (impl $(<$parameter:ident: $bound:path>)? BuiltInStore for $store:ty { $($own:tt)* }) => {
        const _: () = {
            use oncesink_engine as engine;

            #[async_trait::async_trait]
            impl $(<$parameter: $bound>)? engine::internal::store::BuiltInStore for $store {
                $($own)*

                async fn stored_identities(
                    &self,
                    places: &[engine::TopicPartition],
                ) -> Result<Vec<engine::internal::store::StoredIdentity>, engine::Failure> {
                    $crate::internal::offsets::stored_identities(self, places).await
                }

                async fn group_identities(
                    &self,
                ) -> Result<Vec<engine::internal::store::StoredIdentity>, engine::Failure> {
                    $crate::internal::offsets::group_identities(self).await
                }

                async fn stored_times(
                    &self,
                    place: &engine::TopicPartition,
                ) -> Result<engine::internal::store::StoredTimes, engine::Failure> {
                    $crate::internal::offsets::stored_times(self, place).await
                }

                async fn accept_gap(&self, place: &engine::TopicPartition, reason: &str) -> Result<(), engine::Failure> {
                    $crate::internal::offsets::accept_gap(self, place, reason).await
                }

                async fn note_epochs(&self, epochs: &[(engine::store::Row, i32)]) -> Result<(), engine::Failure> {
                    $crate::internal::offsets::note_epochs(self, epochs).await
                }
            }
        };
    };
    (impl $(<$parameter:ident: $bound:path>)? OperableStore for $store:ty { $($own:tt)* }) => {
        const _: () = {
            use oncesink_engine as engine;
            use oncesink_engine::store::operator_rules as rules;

            #[async_trait::async_trait]
            impl $(<$parameter: $bound>)? OperableStore for $store {
                $($own)*

                async fn preflight(&self) -> Result<rules::StoreCheckReport, engine::Failure> {
                    Ok(Self::preflight_with_cause(self).await?.0)
                }

                async fn preflight_with_cause(
                    &self,
                ) -> Result<engine::internal::store::StoreCheckWithCause, engine::Failure> {
                    Self::preflight_with_cause(self).await
                }

                async fn migrate(
                    &self,
                    adopt: Option<rules::OffsetMeaning>,
                ) -> Result<Vec<String>, rules::CommandError> {
                    Ok(self.apply(adopt).await?)
                }

                async fn status(&self, group: &str) -> Result<Vec<rules::StatusRow>, rules::CommandError> {
                    Ok($crate::internal::offsets::status(self, Some(group)).await?)
                }

                fn letters(
                    &self,
                ) -> Result<Box<dyn engine::letters::ReplayOperations<Self::Tx> + '_>, rules::CommandError>
                {
                    Ok(Box::new($crate::internal::offsets::SqlDeadLetterStore(self)))
                }

                fn controls(&self) -> Option<Box<dyn engine::internal::store::controls::OperatorControls + '_>> {
                    Some(Box::new($crate::internal::offsets::SqlOperatorControls(self)))
                }

                async fn skip(
                    &self,
                    place: &engine::TopicPartition,
                    expect: i64,
                    reason: &str,
                ) -> Result<rules::OffsetMove, rules::CommandError> {
                    $crate::internal::offsets::skip(self, place, expect, reason).await
                }

                async fn resume(
                    &self,
                    place: &engine::TopicPartition,
                    reason: Option<&str>,
                ) -> Result<rules::OffsetMove, rules::CommandError> {
                    $crate::internal::offsets::resume(self, place, reason).await
                }

                async fn reset(
                    &self,
                    reset: &rules::ResetRequest<'_>,
                ) -> Result<Vec<rules::OffsetMove>, rules::CommandError> {
                    $crate::internal::offsets::reset(self, reset, &Default::default()).await
                }

                async fn guarded_reset(
                    &self,
                    _: &str,
                    reset: &rules::ResetRequest<'_>,
                    guards: &engine::internal::store::ResetGuards,
                ) -> Result<Vec<rules::OffsetMove>, rules::CommandError> {
                    $crate::internal::offsets::reset(self, reset, guards).await
                }

                async fn take_over(
                    &self,
                    _: &str,
                    topic: &engine::store::TopicIdentity,
                    cluster_id: &str,
                    reason: &str,
                ) -> Result<Vec<rules::OffsetMove>, rules::CommandError> {
                    $crate::internal::offsets::take_over(self, topic, cluster_id, reason).await
                }
            }
        };
    };
}
