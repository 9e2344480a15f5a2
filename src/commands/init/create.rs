//! `init --create`: creates oncesink's internal tables and the proposed target tables, with the connection
//! settings that the sink will use.

use std::marker::PhantomData;
use std::path::Path;

use async_trait::async_trait;
use oncesink::config::SinkSection;
use oncesink::internal::offsets::{SqlStore, SqlTransaction};
use oncesink::internal::time_zone::DatabaseZone;
use oncesink::internal::{FailureCause, offline};
use oncesink::{Class, CommitFailure, Failure, OperableStore, Statements};

use super::topics::SampledTopic;
use crate::commands::{operator_name, sink_error, store_result, with_completed_steps};
use crate::exit::CliError;
use crate::registry::ConnectorRegistry;

/// Statements that create tables.
pub(crate) struct DdlScript<'s> {
    sql: &'s str,
    /// Names the statements in an error.
    name: String,
    /// The line to print when they have run.
    done: String,
}

impl<'s> DdlScript<'s> {
    pub(super) fn from_topic(SampledTopic { proposal, .. }: &'s SampledTopic) -> Self {
        let table = &proposal.table;
        Self { sql: &proposal.sql, name: format!("CREATE TABLE {table}"), done: format!("created {table}") }
    }

    pub(super) fn from_file(path: &Path, sql: &'s str) -> Self {
        Self { sql, name: path.display().to_string(), done: format!("ran {}", path.display()) }
    }
}

/// Adds a generated key to the proposed tables that have no primary key, if the server requires one. Returns
/// one line of text for each such table.
pub(super) async fn add_required_keys(
    registry: &ConnectorRegistry,
    sink: &SinkSection,
    topics: &mut [SampledTopic],
) -> Result<Vec<String>, CliError> {
    let (creator, dialect) = (registry.table_creator(sink)?, registry.offline(sink)?.dialect());
    let mut lines = Vec::new();
    if creator.requires_primary_key(sink).await.map_err(|failure| sink_error(sink, failure))? {
        for SampledTopic { proposal, .. } in topics {
            let keyed = offline::with_primary_key(&proposal.sql, dialect);
            if keyed != proposal.sql {
                proposal.sql = keyed;
                lines.push(format!(
                    "gave {} a generated primary key, because the server requires one",
                    proposal.table
                ));
            }
        }
    }
    Ok(lines)
}

/// The operations of `init` that need a database connection.
#[async_trait]
pub(crate) trait TableCreator: Send + Sync {
    /// See [`SqlStore::requires_primary_key`].
    async fn requires_primary_key(&self, sink: &SinkSection) -> Result<bool, Failure>;

    /// See [`SqlStore::other_time_zone`].
    async fn other_time_zone(&self, sink: &SinkSection) -> Result<Option<DatabaseZone>, Failure>;

    /// Returns whether a table exists and has rows, and fails if some rows may be hidden from the sink's
    /// user. The name must be quoted, and consist of letters, digits and underscores.
    async fn has_rows(&self, sink: &SinkSection, table: &str) -> Result<bool, Failure>;

    /// Creates the internal tables and runs the scripts. Returns one line of text for each change.
    async fn create(&self, sink: &SinkSection, scripts: &[DdlScript<'_>]) -> Result<Vec<String>, CliError>;
}

/// Implements [`TableCreator`] for the store `S`.
pub(crate) struct SqlTableCreator<S>(pub(crate) PhantomData<fn() -> S>);

#[async_trait]
impl<S: OperableStore + SqlStore> TableCreator for SqlTableCreator<S> {
    async fn requires_primary_key(&self, sink: &SinkSection) -> Result<bool, Failure> {
        S::of(sink, &sink.group, &operator_name())?.requires_primary_key().await
    }

    async fn other_time_zone(&self, sink: &SinkSection) -> Result<Option<DatabaseZone>, Failure> {
        S::of(sink, &sink.group, &operator_name())?.other_time_zone().await
    }

    async fn has_rows(&self, sink: &SinkSection, table: &str) -> Result<bool, Failure> {
        let store = S::of(sink, &sink.group, &operator_name())?;
        let mut transaction = store.begin_read().await?;
        transaction.forbid_hidden_rows().await?;

        let is_missing = |failure: &Failure| {
            failure.class == Class::StaleCatalog || failure.has_cause(FailureCause::MissingTable)
        };
        match transaction.fetch(&format!("SELECT 1 FROM {table} LIMIT 1"), &[]).await {
            Ok(rows) => Ok(!rows.is_empty()),
            Err(failure) if is_missing(&failure) => Ok(false),
            Err(failure) => Err(failure),
        }
    }

    /// Runs all scripts in one transaction. If the database commits each DDL statement by itself, an error
    /// leaves the earlier tables in place.
    async fn create(&self, sink: &SinkSection, scripts: &[DdlScript<'_>]) -> Result<Vec<String>, CliError> {
        let store =
            S::of(sink, &sink.group, &operator_name()).map_err(|failure| sink_error(sink, failure))?;
        let mut done = store_result(sink, store.migrate(None).await)?;
        let ours = done.len();

        let outcome = async {
            let mut tx = store.begin(store.connect().await?, Statements::Known).await?;
            for script in scripts {
                S::run_ddl(&mut tx, script.sql).await.map_err(|error| {
                    Failure::fatal(format!(
                        "{}: {error}. To use an existing table, or to create it yourself, run \
                         init without --create",
                        script.name
                    ))
                })?;
                done.push(script.done.clone());
            }

            if S::COMMITS_DDL {
                store.rollback(tx).await;
                return Ok(());
            }
            store
                .commit(tx)
                .await
                .map(drop)
                .map_err(|(CommitFailure::RolledBack(failure) | CommitFailure::InDoubt(failure))| failure)
        };

        let Err(failure) = outcome.await else { return Ok(done) };

        // The first sentence of a step says what was done. The rest is advice, which would bury the remedy.
        let completed = if S::COMMITS_DDL { &done } else { &done[..ours] };
        let facts = completed.iter().map(|step| step.split(". ").next().unwrap_or_default().to_owned());
        Err(with_completed_steps(&Vec::from_iter(facts), sink_error(sink, failure)))
    }
}
