//! Asks a sink about the records of one topic after another, on the same store and the same session.
//!
//! Invariant: every transaction is rolled back. A custom sink gets a new session each time, because it may
//! leave anything in one.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use oncesink::config::SinkSection;
use oncesink::internal::attempt::{ErasedHandle, OpenSink};
use oncesink::internal::members::{AcceptedRows, TableRequest};
use oncesink::internal::tables::check_keys;
use oncesink::store::Store;
use oncesink::{Failure, Record, SinkError};

use super::inspection::ErasedSink;
use super::members::membership;
use super::preview::{SampledRecords, TopicJudgement, TopicPreview, judged, previewed};
use super::{AnyStore, ConnectorRegistry};
use crate::commands::operator_name;

/// The store of one sink, with what can be kept between two questions.
pub(crate) struct SinkInspector {
    name: String,
    pub(super) erased: ErasedSink,
    is_built_in: bool,
    idle_session: Mutex<Option<ErasedHandle>>,
    /// The last topic without a table pattern, and the sink that was opened for it.
    last_opened: Mutex<Option<(String, Arc<dyn OpenSink>)>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl ConnectorRegistry {
    /// Returns the inspector of a sink. While a caller holds it, the others get the same one, and
    /// [`Self::shared_store`] returns its store.
    pub(crate) fn inspector(&self, sink: &SinkSection) -> Result<Arc<SinkInspector>, Failure> {
        if let Some(held) = self.held_inspector(sink) {
            return Ok(held);
        }

        let connector = self.connector(sink).map_err(|failed| Failure::fatal(failed.message))?;
        let inspector = Arc::new(SinkInspector {
            name: sink.name.clone(),
            erased: connector.erased(sink, &operator_name())?,
            is_built_in: connector.is_built_in(),
            idle_session: Mutex::default(),
            last_opened: Mutex::default(),
        });
        *locked(&self.inspector) = Arc::downgrade(&inspector);
        Ok(inspector)
    }

    /// Returns the store of a sink whose inspector is being held.
    pub(crate) fn shared_store(&self, sink: &SinkSection) -> Option<Arc<dyn AnyStore>> {
        self.held_inspector(sink).map(|held| Arc::clone(&held.erased.operable))
    }

    fn held_inspector(&self, sink: &SinkSection) -> Option<Arc<SinkInspector>> {
        locked(&self.inspector).upgrade().filter(|held| held.name == sink.name)
    }
}

impl SinkInspector {
    /// Returns what the sink would write for sample records of a topic, without writing anything.
    pub(crate) async fn preview(
        &self,
        sink: &SinkSection,
        topic: &str,
        sampled: &SampledRecords<'_>,
    ) -> Result<TopicPreview, SinkError> {
        let opened = self.open_for_samples(sink, topic, &sampled.records).await?;
        sink.schemas.answer(&sampled.records, || previewed(&*opened, sink, topic, sampled)).await?
    }

    /// Returns all problems that the sink would have with each of these records, without writing anything.
    pub(crate) async fn judge(
        &self,
        sink: &SinkSection,
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<TopicJudgement, SinkError> {
        let opened = self.open_for_samples(sink, topic, records).await?;
        sink.schemas.answer(records, || judged(&*opened, sink, topic, records)).await?
    }

    /// Opens the sink for some records of one topic. Without records, a pattern gets its members.
    async fn open_for_samples(
        &self,
        sink: &SinkSection,
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<Arc<dyn OpenSink>, SinkError> {
        let last_opened = locked(&self.last_opened).clone();
        if let Some((_, opened)) = last_opened.filter(|(last, _)| last == topic) {
            return Ok(opened);
        }

        let (store, topics) = (self.erased.store(), [topic.to_owned()]);
        let mut tx = self.begin().await?;
        let opened = self.erased.connector.open_in(&mut tx, &topics).await;
        self.roll_back(tx).await;
        let mut opened = opened?;

        let has_pattern = opened.facts().has_table_pattern(topic);
        if has_pattern {
            let request = TableRequest {
                named: sink.schemas.answer(records, || opened.facts().named_tables(records)).await?,
                opens_members: records.is_empty(),
                membership: membership(store).await?,
                accepted_rows: AcceptedRows::of(sink.into_rows, sink.start, sink.start_group.as_deref()),
                ..TableRequest::default()
            };

            let mut tx = self.begin().await?;
            let with_named = opened.open_named(&request, &mut tx).await;
            self.roll_back(tx).await;
            opened = with_named?;
        }

        // A changed key affects which records are bad. The startup checks report a failure of this call.
        let _ = check_keys(store, opened.facts(), &BTreeSet::from(topics)).await;

        let opened = Arc::from(opened);
        *locked(&self.last_opened) = (!has_pattern).then(|| (topic.to_owned(), Arc::clone(&opened)));
        Ok(opened)
    }

    /// Begins a transaction on the idle session, or on a new one if the server has ended that meanwhile.
    pub(super) async fn begin(&self) -> Result<ErasedHandle, Failure> {
        let idle = locked(&self.idle_session).take();
        if let Some(session) = idle
            && let Some(session) = self.erased.store().rested(session).await
            && let Ok(tx) = self.erased.connector.begin_on(session).await
        {
            return Ok(tx);
        }
        self.erased.connector.begin().await
    }

    pub(super) async fn roll_back(&self, tx: ErasedHandle) {
        let store = self.erased.store();
        if let Some(mut session) = store.rollback(tx).await.filter(|_| self.is_built_in) {
            store.set_idle(&mut session);
            *locked(&self.idle_session) = Some(session);
        }
    }
}
