//! Inherent methods for the SQL stores, which programs can call without importing a trait.

/// Adds the methods for operator commands, status and migrations to a store. `$migrations` are the store's
/// migration scripts.
#[doc(hidden)]
#[macro_export]
macro_rules! operator_methods {
    ($store:ty, $migrations:expr) => {
        impl $store {
            /// Returns the versions that have not been applied yet. It does not report dropped tables,
            /// although `apply` recreates them.
            ///
            /// # Errors
            /// Returns the classified database error.
            pub async fn pending(&self) -> Result<Vec<i32>, oncesink_engine::Failure> {
                $crate::internal::offsets::pending(self, $migrations).await
            }

            /// Applies the pending migrations and recreates dropped tables. Returns one line for each action.
            /// Several processes may call this at once, and it is safe to repeat after an interruption.
            ///
            /// A three-column offsets table of another consumer is adopted only if `adopt` says what its
            /// offsets mean. Its rows then belong to this store's consumer group.
            ///
            /// # Errors
            /// Returns a `Fatal` failure if an unrelated table has the name, if a three-column offsets table
            /// exists and `adopt` is `None`, or if `adopt` is given and there is no such table.
            pub async fn apply(
                &self,
                adopt: Option<oncesink_engine::store::operator_rules::OffsetMeaning>,
            ) -> Result<Vec<String>, oncesink_engine::Failure> {
                $crate::internal::offsets::apply(self, $migrations, adopt).await
            }

            /// Returns the stored state of every partition of one consumer group, or of all groups. The rows
            /// are sorted by group, topic and partition.
            ///
            /// # Errors
            /// Returns the classified database error.
            pub async fn status(
                &self,
                group: Option<&str>,
            ) -> Result<Vec<oncesink_engine::store::operator_rules::StatusRow>, oncesink_engine::Failure>
            {
                $crate::internal::offsets::status(self, group).await
            }

            /// Skips the record at offset `expect`, which must be the stored offset of the partition.
            ///
            /// # Errors
            /// Refuses if the partition has a different offset or no row.
            pub async fn skip(
                &self,
                place: &oncesink_engine::TopicPartition,
                expect: i64,
                reason: &str,
            ) -> Result<
                oncesink_engine::store::operator_rules::OffsetMove,
                oncesink_engine::store::operator_rules::CommandError,
            > {
                $crate::internal::offsets::skip(self, place, expect, reason).await
            }

            /// Resumes a stopped or paused partition at its stored offset.
            ///
            /// # Errors
            /// Refuses if the partition is neither stopped nor paused, or has no row.
            pub async fn resume(
                &self,
                place: &oncesink_engine::TopicPartition,
                reason: Option<&str>,
            ) -> Result<
                oncesink_engine::store::operator_rules::OffsetMove,
                oncesink_engine::store::operator_rules::CommandError,
            > {
                $crate::internal::offsets::resume(self, place, reason).await
            }

            /// Sets the stored offsets, and records the current cluster, topic id and target with them.
            ///
            /// # Errors
            /// Refuses if the stored offset is not the expected one. A reset of a single partition is also
            /// refused if the topic is not recorded, or if the partition is beyond its recorded count.
            pub async fn reset(
                &self,
                reset: &oncesink_engine::store::operator_rules::ResetRequest<'_>,
            ) -> Result<
                Vec<oncesink_engine::store::operator_rules::OffsetMove>,
                oncesink_engine::store::operator_rules::CommandError,
            > {
                $crate::internal::offsets::reset(self, reset, &Default::default()).await
            }

            /// Keeps the stored offsets of a topic, but records the current sink and target with them. This
            /// lets a sink continue after it or its table was renamed.
            ///
            /// # Errors
            /// Refuses if the topic has no stored offsets, or if they belong to another cluster or to a
            /// deleted topic.
            pub async fn take_over(
                &self,
                topic: &oncesink_engine::store::TopicIdentity,
                cluster_id: &str,
                reason: &str,
            ) -> Result<
                Vec<oncesink_engine::store::operator_rules::OffsetMove>,
                oncesink_engine::store::operator_rules::CommandError,
            > {
                $crate::internal::offsets::take_over(self, topic, cluster_id, reason).await
            }
        }
    };
}
