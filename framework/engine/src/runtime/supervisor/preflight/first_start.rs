//! Decides what a start does about topics whose offsets may have been lost.

use super::*;
use crate::model::error::SinkError;
use crate::model::position::StartPolicy;
use crate::model::tables::needs_operator;
use crate::runtime::supervisor::lost_offsets::{HeldTopics, LostOffsetsGuard, advice};

impl<S: Store> StartupChecks<'_, S> {
    /// Refuses the start if the guard holds topics back, and returns those that do not prevent it. With
    /// `start = "none"`, they wait for a position while the other topics run. Otherwise, they may be read
    /// again from their beginning.
    pub(super) async fn refuse_lost_offsets<K: Sink<S>>(
        &self,
        handover: &HandoverGuard,
        sink: Option<&K>,
        partitions: &BTreeMap<Arc<str>, i32>,
    ) -> Result<HeldTopics, Failure> {
        let Self { settings, store, retry, .. } = *self;
        let guard = LostOffsetsGuard::new(settings, &**store, handover)?;
        let find = || guard.held_topics(&**store, partitions);
        let refusal = |class, held: &HeldTopics, is_harmless| {
            let name = &settings.name;
            Failure::new(
                class,
                format!("sinks.{name}: {}. {}", guard.explain(held), advice(name, held, is_harmless)),
            )
        };

        // A sink with nothing to read waits outside its consumer group. It then takes no partition from a
        // process that has the right database, and does not block the reset of a Kafka target.
        if settings.options.requires_offsets {
            let wait = || async {
                let held = find().await?;
                if held.is_empty() || (self.is_real_start() && held.len() < partitions.len()) {
                    return Ok(held);
                }

                // The answer only selects the advice, so a table that cannot be read changes nothing else.
                let is_harmless = self.can_start_over(sink, &held).await.unwrap_or(false);
                Err(refusal(Class::SickObject, &held, is_harmless))
            };
            return retry.database(wait).await;
        }

        let held = retry.kafka(find).await?;
        let reads_everything = settings.start == StartPolicy::Earliest && settings.start_group.is_none();
        if held.is_empty()
            || (reads_everything && retry.database(|| self.can_start_over(sink, &held)).await?)
        {
            return Ok(held);
        }

        // Another process of this sink may have started over, and written the rows that were found.
        let held = retry.kafka(find).await?;
        if held.is_empty() { Ok(held) } else { Err(refusal(Class::Fatal, &held, false)) }
    }

    /// Returns whether it is certain that reading these topics from their beginning applies no record twice.
    async fn can_start_over<K: Sink<S>>(&self, sink: Option<&K>, held: &HeldTopics) -> Result<bool, Failure> {
        let store = self.store;
        let Some(sink) = sink else { return Ok(false) };

        // Dropping the transaction rolls it back.
        let mut tx = store.begin(store.connect().await?, K::statements_on(store)).await?;
        for topic in held.keys() {
            match sink.can_start_over(&mut tx, topic).await {
                Ok(true) => {}
                // A lock or an outage ends by itself. A table that the role may not read proves nothing.
                Err(SinkError::Failed(failure))
                    if failure.class != Class::SickObject
                        || !needs_operator(failure.sql_state.as_deref()) =>
                {
                    return Err(failure);
                }
                Ok(false) | Err(_) => return Ok(false),
            }
        }
        Ok(true)
    }
}
