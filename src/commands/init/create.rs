//! `init --create`: creates oncesink's internal tables and the proposed target tables, with the connection
//! settings that the sink will use.

use std::path::Path;

use oncesink::config::SinkSection;
use oncesink::mysql::{self, Mysql};
use oncesink::plan::capability::Target;
use oncesink::plan::dry;
use oncesink::postgres::Postgres;
use oncesink::sqlite::Sqlite;
use oncesink::sqlx::{self, Executor};
use oncesink::store::Store;
use oncesink::{CommitFailure, Failure, Statements};

use super::topics::SampledTopic;
use crate::commands::{operator_name, sink_error, store_result, with_completed_steps};
use crate::exit::CliError;
use crate::operated::OperableStore;

/// Statements that create tables.
pub(super) struct DdlScript<'s> {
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
    sink: &SinkSection,
    topics: &mut [SampledTopic],
) -> Result<Vec<String>, CliError> {
    let is_required = async {
        let store = <Mysql as OperableStore>::of(sink, &sink.group, &operator_name())?;
        let mut tx = store.begin(store.connect().await?, Statements::Known).await?;
        let is_required = mysql::requires_primary_key(&mut tx).await;
        store.rollback(tx).await;
        is_required
    };
    let mut lines = Vec::new();
    let dialect = crate::offline::connector(sink)?.dialect();
    if dialect.target() == Some(Target::Mysql)
        && is_required.await.map_err(|failure| sink_error(sink, failure))?
    {
        for SampledTopic { proposal, .. } in topics {
            let keyed = dry::with_primary_key(&proposal.sql, dialect);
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

/// Creates the internal tables and runs the scripts. Returns one line of text for each change.
pub(super) async fn tables(sink: &SinkSection, scripts: &[DdlScript<'_>]) -> Result<Vec<String>, CliError> {
    let dialect = crate::offline::connector(sink)?.dialect();
    let unknown = || CliError::preflight(format!("init cannot create tables on {}", dialect.name));
    match dialect.target().ok_or_else(unknown)? {
        Target::Postgres => {
            create::<Postgres>(sink, scripts, false, async |tx, sql| tx.sql().execute(sql).await.map(drop))
                .await
        }
        Target::Mysql => {
            create::<Mysql>(sink, scripts, true, async |tx, sql| tx.sql().execute(sql).await.map(drop)).await
        }
        Target::Sqlite => {
            create::<Sqlite>(sink, scripts, false, async |tx, sql| tx.sql().execute(sql).await.map(drop))
                .await
        }
    }
}

/// Runs all scripts in one transaction. If `commits` is set, the database commits each DDL statement by
/// itself, so an error leaves the earlier tables in place.
async fn create<S: OperableStore>(
    sink: &SinkSection,
    scripts: &[DdlScript<'_>],
    commits: bool,
    execute: impl AsyncFn(&mut S::Tx, &str) -> sqlx::Result<()>,
) -> Result<Vec<String>, CliError> {
    let store = S::of(sink, &sink.group, &operator_name()).map_err(|failure| sink_error(sink, failure))?;
    let mut done = store_result(sink, store.migrate(None).await)?;
    let ours = done.len();
    let outcome = async {
        let mut tx = store.begin(store.connect().await?, Statements::Known).await?;
        for script in scripts {
            execute(&mut tx, script.sql).await.map_err(|error| {
                Failure::fatal(format!(
                    "{}: {error}. To use an existing table, or to create it yourself, run \
                 init without --create",
                    script.name
                ))
            })?;
            done.push(script.done.clone());
        }
        if commits {
            store.rollback(tx).await;
            return Ok(());
        }
        store
            .commit(tx)
            .await
            .map(drop)
            .map_err(|(CommitFailure::RolledBack(failure) | CommitFailure::InDoubt(failure))| failure)
    };
    match outcome.await {
        Ok(()) => Ok(done),
        Err(failure) => {
            Err(with_completed_steps(if commits { &done } else { &done[..ours] }, sink_error(sink, failure)))
        }
    }
}
