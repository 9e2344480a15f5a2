//! Opens the tables that the records of a batch name, before an attempt begins its transaction.

use std::sync::Arc;

use super::attempt::{OpenedSink, SinkConnection, WriteAttempt};
use super::connecting::as_table_failure;
use super::opening::open_named_erased;
use super::transaction::TransactionOutcome;
use crate::model::error::Failure;
use crate::model::members::TableAdmission;
use crate::model::schemas::are_unfetched;
use crate::model::tables;

impl WriteAttempt {
    /// Returns the connection with a sink that knows the state of every table which the batch names.
    pub(super) async fn open_named_tables(
        &mut self,
        connection: SinkConnection,
    ) -> Result<SinkConnection, TransactionOutcome> {
        let facts = connection.sink.sink.facts();
        if !self.batch.parts().iter().any(|part| facts.has_table_pattern(&part.topic_partition().topic)) {
            return Ok(connection);
        }

        // A record is bad until its table has been opened. An unusable table is looked up for every batch.
        let is_encoded = connection.sink.encode(&mut self.batch).is_ok();
        if (is_encoded && !facts.has_unusable_tables()) || are_unfetched(self.batch.parts()) {
            return Ok(connection);
        }

        let previous = Arc::clone(&connection.sink.sink);
        let admitted = self.call("opening tables", self.admit_tables(connection)).await?;
        let connection =
            admitted.map_err(|failure| TransactionOutcome::RolledBack(as_table_failure(failure)))?;

        // All sinks that one attempt opens have the same number, so the cached encoding must be cleared.
        if !Arc::ptr_eq(&previous, &connection.sink.sink) {
            self.batch.last_encoding = None;
        }
        Ok(connection)
    }

    async fn admit_tables(&self, mut connection: SinkConnection) -> Result<SinkConnection, Failure> {
        let (tables, records) = (tables::of(&*self.store)?, Vec::from_iter(self.batch.records()));
        let mut admission = TableAdmission::new(self.accepted_rows);

        loop {
            let SinkConnection { session, sink: previous } = connection;
            let named = previous.sink.facts().named_tables(&records);
            if named.is_empty() && !previous.sink.facts().has_unusable_tables() {
                return Ok(SinkConnection { session, sink: previous });
            }

            let request = admission.request(&*tables, named).await?;
            let (session, sink) = open_named_erased(&self.store, session, &*previous.sink, request).await?;
            if let Some(swaps) = &self.swaps {
                swaps.check_opened_tables(&self.store, sink.facts()).await?;
            }

            let creations = sink.facts().table_creations(&records);
            let is_ready = admission.admit(&*tables, sink.facts(), creations).await?;

            let sink = OpenedSink { sink: Arc::from(sink), number: self.next_sink_number, ..previous };
            connection = SinkConnection { session, sink };
            if is_ready {
                return Ok(connection);
            }
        }
    }
}
