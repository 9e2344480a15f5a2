//! Creates and extends a sink's managed tables before an attempt begins its transaction.

use super::attempt::{OpenedSink, SinkConnection, WriteAttempt};
use super::reopening::Reopening;
use super::transaction::TransactionOutcome;
use crate::model::tables::{self, Managed, TablePreparation};
use crate::{Class, SinkError};

impl WriteAttempt {
    /// Returns the connection once the sink's tables exist and have all columns that the batch needs.
    pub(super) async fn create_or_alter_tables(
        &mut self,
        mut connection: SinkConnection,
    ) -> Result<SinkConnection, TransactionOutcome> {
        let mut rounds = TablePreparation::default();
        loop {
            let is_new = connection.sink.number == self.next_sink_number;
            connection = self.open_named_tables(connection).await?;
            let Some(reopening) = self.prepare_tables(&connection.sink, is_new, &mut rounds).await? else {
                return Ok(connection);
            };

            // All sinks that one attempt opens have the same number, so the cached encoding must be cleared.
            self.batch.forget_encoding();
            self.reopening = if is_new { reopening } else { reopening.for_new_failure() };
            connection = self
                .call("connect", self.ensure_connected(Some(connection)))
                .await?
                .map_err(TransactionOutcome::RolledBack)?;
        }
    }

    /// Runs the DDL that the batch needs, and returns how to open the sink again unless it is ready. `is_new`
    /// says that this attempt has opened the sink.
    async fn prepare_tables(
        &mut self,
        sink: &OpenedSink,
        is_new: bool,
        rounds: &mut TablePreparation,
    ) -> Result<Option<Reopening>, TransactionOutcome> {
        let mut managed: Vec<Managed> =
            sink.topics.iter().flat_map(|topic| sink.sink.managed(topic)).collect();
        if managed.is_empty() {
            return Ok(None);
        }

        let topics = self.batch_topics();
        // An existing table is recorded once per new sink. A missing table must not block other topics.
        managed.retain(|table| if table.exists { is_new } else { topics.contains(&table.topic) });

        let failure = match sink.encode(&mut self.batch) {
            Err(SinkError::Failed(failure)) => Some(failure)
                .filter(|failure| matches!(failure.class, Class::StaleCatalog | Class::SickObject)),
            _ => None,
        };
        let doubted = match &failure {
            Some(failure) => sink.tables_of_failure(failure, &self.batch),
            None => sink.sink.facts().tables_of(&[]),
        };
        let reopening = Reopening::of(sink, doubted);

        let mut needed = None;
        if failure.is_some() {
            // Usually another writer has already altered the table. Reading its definition again takes no
            // lock.
            if !is_new || reopening.has_new_doubt() {
                return Ok(Some(reopening));
            }
            let records = Vec::from_iter(self.batch.records());
            needed = sink.sink.foresee(&records).map_err(TransactionOutcome::RolledBack)?;
        }

        let tables = tables::of(&*self.store).map_err(TransactionOutcome::RolledBack)?;
        let needed = needed.as_ref().map(|needed| needed.with_facts(|sink| sink.facts()));
        let is_ready = self.call("making tables", rounds.is_ready(&*tables, &managed, needed)).await;
        self.batch.added_columns.append(&mut rounds.added_columns);
        Ok((!is_ready?.map_err(TransactionOutcome::RolledBack)?).then_some(reopening))
    }
}
