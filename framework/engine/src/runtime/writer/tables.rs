//! Creates and extends a sink's managed tables before an attempt begins its transaction.

use super::attempt::{OpenedSink, SinkConnection, WriteAttempt};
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
            if self.is_ready(&connection.sink, is_new, &mut rounds).await? {
                return Ok(connection);
            }

            // All sinks that one attempt opens have the same number, so the cached encoding must be cleared.
            self.batch.last_encoding = None;
            self.must_reopen_sink = true;
            connection = self
                .call("connect", self.ensure_connected(Some(connection)))
                .await?
                .map_err(TransactionOutcome::RolledBack)?;
        }
    }

    /// `is_new` says that this attempt has read the definitions of all tables of the sink.
    async fn is_ready(
        &mut self,
        sink: &OpenedSink,
        is_new: bool,
        rounds: &mut TablePreparation,
    ) -> Result<bool, TransactionOutcome> {
        let mut managed: Vec<Managed> =
            sink.topics.iter().flat_map(|topic| sink.sink.managed(topic)).collect();
        if managed.is_empty() {
            return Ok(true);
        }

        let topics = self.batch_topics();
        // An existing table is recorded once per new sink. A missing table must not block other topics.
        managed.retain(|table| if table.exists { is_new } else { topics.contains(&table.topic) });

        let needed = match sink.encode(&mut self.batch) {
            Err(SinkError::Failed(failure))
                if matches!(failure.class, Class::StaleCatalog | Class::SickObject) =>
            {
                // Usually another writer has already altered the table. Reading its definition again takes no
                // lock.
                if !is_new {
                    return Ok(false);
                }
                sink.sink
                    .foresee(&Vec::from_iter(self.batch.records()))
                    .map_err(TransactionOutcome::RolledBack)?
            }
            _ => None,
        };

        let tables = tables::of(&*self.store).map_err(TransactionOutcome::RolledBack)?;
        let needed = needed.as_ref().map(|needed| needed.with_facts(|sink| sink.facts()));
        let is_ready = self.call("making tables", rounds.is_ready(&*tables, &managed, needed)).await;
        self.batch.added_columns.append(&mut rounds.added_columns);
        is_ready?.map_err(TransactionOutcome::RolledBack)
    }
}
