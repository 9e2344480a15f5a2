//! `init --create`: our tables and the proposed ones, over the connection that the sink will have.

use oncesink::config::SinkSection;
use oncesink::mysql::Mysql;
use oncesink::plan::capability::Target;
use oncesink::postgres::Postgres;
use oncesink::sqlite::Sqlite;
use oncesink::sqlx::{self, Executor};
use oncesink::{CommitFailure, Failure, Statements};

use super::topics::Topic;
use crate::exit::Failed;
use crate::operated::Operated;
use crate::verbs::{after, answer, at, who};

/// A line for each thing done.
pub(super) async fn tables(sink: &SinkSection, topics: &[Topic]) -> Result<Vec<String>, Failed> {
    match crate::dry::of(sink)?.target() {
        Target::Postgres => {
            create::<Postgres>(sink, topics, false, async |tx, sql| tx.sql().execute(sql).await.map(drop))
                .await
        }
        Target::Mysql => {
            create::<Mysql>(sink, topics, true, async |tx, sql| tx.sql().execute(sql).await.map(drop)).await
        }
        Target::Sqlite => {
            create::<Sqlite>(sink, topics, false, async |tx, sql| tx.sql().execute(sql).await.map(drop)).await
        }
    }
}

/// All proposed tables or none, unless each statement `commits` by itself.
async fn create<S: Operated>(
    sink: &SinkSection,
    topics: &[Topic],
    commits: bool,
    execute: impl AsyncFn(&mut S::Tx, &str) -> sqlx::Result<()>,
) -> Result<Vec<String>, Failed> {
    let store = S::of(sink, &sink.group, &who()).map_err(|failure| at(sink, failure))?;
    let mut done = answer(sink, store.migrate(None).await)?;
    let ours = done.len();
    let outcome = async {
        let mut tx = store.begin(store.connect().await?, Statements::Known).await?;
        for Topic { proposal, .. } in topics {
            execute(&mut tx, &proposal.sql).await.map_err(|error| {
                Failure::fatal(format!(
                    "CREATE TABLE {}: {error}. To use an existing table, or to create it yourself, run \
                 init without --create",
                    proposal.table
                ))
            })?;
            done.push(format!("created {}", proposal.table));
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
        Err(failure) => Err(after(if commits { &done } else { &done[..ours] }, at(sink, failure))),
    }
}
