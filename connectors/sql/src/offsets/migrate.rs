//! Creates and upgrades oncesink's tables. Numbered migrations run under a lock and are recorded in
//! `oncesink_migrations`. This module also prints them for a DBA, and adopts another consumer's three-column
//! offsets table.
//!
//! Invariants: a table that oncesink did not create is never overwritten. The operator must say whether an
//! adopted offset is the next to read or the last processed. A migration is atomic if the database has
//! transactional DDL. Otherwise every step can be repeated, and no sink starts on an unfinished migration.

use std::fmt::Write;
use std::time::Duration;

use oncesink_engine::internal::manual::CONFIGURING_A_SINK;
use oncesink_engine::internal::store::OffsetsTableProblem;
use oncesink_engine::store::operator_rules::OffsetMeaning;
use oncesink_engine::{Class, Failure};

use super::Dialect;
use super::events::adoption_statement;
use super::{OwnTableNames, OwnTables, QueryParameter, SqlTransaction};
use crate::bookkeeping::{self, ExistingOffsetsTable, Migrations};

/// How long a migration waits for the locks of another migration or of a writer.
pub(super) const LOCK_TIMEOUT: Duration = Duration::from_secs(15);

/// A pseudo-version that marks an adoption whose rows have not been copied yet.
const ADOPTING: i32 = 0;

/// Returns the versions that have not been applied yet. It does not report dropped tables, although `apply`
/// recreates them.
pub async fn pending(store: &dyn OwnTables, migrations: &Migrations) -> Result<Vec<i32>, Failure> {
    let mut transaction = store.begin_read().await?;
    let applied = versions(&mut *transaction).await?;
    store.finish(transaction).await?;
    Ok(migrations.versions.iter().map(|(version, _)| *version).filter(|v| !applied.contains(v)).collect())
}

/// Applies the pending migrations and recreates dropped tables. Returns one line for each action. Several
/// processes may call this at once, and it is safe to repeat after an interruption.
pub(super) async fn apply(
    store: &dyn OwnTables,
    migrations: &Migrations,
    adopt: Option<OffsetMeaning>,
) -> Result<Vec<String>, Failure> {
    let mut transaction = store.begin_migration(LOCK_TIMEOUT).await?;
    transaction.lock_migrations().await?;
    let names = transaction.names();
    let done = apply_within(store, &mut *transaction, migrations, adopt).await.map_err(|mut failure| {
        if !(store.dialect().may_not_create)(&failure) {
            return failure;
        }
        failure.class = Class::Fatal;
        failure.message += &format!(
            ". For a new sink, you can also choose another schema with the option offsets or in the url, as \
             {CONFIGURING_A_SINK} shows"
        );
        failure.context(&format!(
            "creating {} and its companion tables (a DBA can apply the SQL printed by: {})",
            names.display(),
            oncesink_engine::command_hints::command("migrate --print")
        ))
    })?;
    store.finish(transaction).await?;
    Ok(done)
}

async fn apply_within(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    migrations: &Migrations,
    adopt: Option<OffsetMeaning>,
) -> Result<Vec<String>, Failure> {
    let names = transaction.names();
    let mut done = Vec::new();
    let applied = versions(transaction).await?;
    let adopting = prepare_adoption(transaction, migrations, adopt, &applied, &mut done).await?;
    // An adoption starts from scratch, whatever versions were recorded before.
    let applied = if adopting.is_some() { Vec::new() } else { applied };

    let existed = exists(transaction, &names.table).await?;
    let mut lost = Vec::new();
    for table in bookkeeping::expected_tables(&names.table, &applied) {
        if !exists(transaction, table).await? {
            lost.push(table);
        }
    }

    if applied.is_empty() {
        transaction.script(&names.fill(migrations.bookkeeping)).await?;
    }
    for (version, template) in migrations.versions {
        let pending = !applied.contains(version);
        if pending || !lost.is_empty() {
            transaction.script(&names.fill(template)).await?;
            record_version(transaction, *version).await?;
        }
    }

    let newest = bookkeeping::newest(migrations);
    if !applied.contains(&newest) {
        done.push(bookkeeping::applied_line(&names.display(), newest, &applied, existed));
    }
    done.extend(bookkeeping::recreated_lines(&names.table, &lost, |table| names.shown(table)));

    if let Some((meaning, old)) = adopting {
        let rows = copy_adopted_rows(store, transaction, &old, meaning).await?;
        done.push(format!("copied {rows} rows for group {} ({meaning})", store.group()));
    }
    Ok(done)
}

/// Makes sure that the name of the offsets table is free or belongs to oncesink. For an adoption, returns the
/// meaning of the offsets and the new name of the table to copy them from.
async fn prepare_adoption(
    transaction: &mut dyn SqlTransaction,
    migrations: &Migrations,
    adopt: Option<OffsetMeaning>,
    applied: &[i32],
    done: &mut Vec<String>,
) -> Result<Option<(OffsetMeaning, String)>, Failure> {
    let names = transaction.names();
    let present = present(transaction).await?;
    let meaning = match (interrupted_adoption(&names, applied), adopt) {
        (Some(interrupted), None) => return Err(Failure::fatal(interrupted)),
        (Some(_), Some(meaning)) => meaning,
        (None, _) => {
            match (present.needs_rename(&names.display(), transaction.dialect().form, adopt)?, adopt) {
                (true, Some(meaning)) => meaning,
                _ => return Ok(None),
            }
        }
    };

    let Some(old) = names.before.clone() else {
        return Err(Failure::fatal(format!(
            "{} cannot be renamed because the new name would be too long",
            names.display()
        )));
    };

    if present == ExistingOffsetsTable::Plain {
        if exists(transaction, &old).await? {
            return Err(bookkeeping::renamed_table_exists(&names.shown(&old)));
        }
        // Record the marker first, so that after any interruption it is known that rows must be copied.
        transaction.script(&names.fill(migrations.bookkeeping)).await?;
        record_version(transaction, ADOPTING).await?;
        transaction.rename_offsets(&old).await?;
        done.push(format!("renamed {} to {}", names.display(), names.shown(&old)));
    }
    Ok(Some((meaning, old)))
}

/// Copies the rows of an adopted table with an event for each, and removes the adoption marker. Returns the
/// number of rows.
async fn copy_adopted_rows(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    old: &str,
    meaning: OffsetMeaning,
) -> Result<u64, Failure> {
    let names = transaction.names();
    transaction.checkpoint().await?;
    let source = format!("(SELECT {} FROM @adopted@) AS r", store.dialect().plain_columns);
    let key = [store.group().into(), meaning.shortfall().into()];
    let rows = format!(
        "INSERT INTO @offsets@ (consumer_group, topic, partition_id, last_offset)
         SELECT $1, topic, partition_id, last_offset + $2
         FROM {source}"
    );
    let copied = transaction.execute(&rows, &key).await?;
    let events = adoption_statement(&source);
    let reason = format!("{}: {meaning}", names.shown(old));
    transaction.execute(&events, &[&key[..], &[store.who().into(), reason.as_str().into()]].concat()).await?;
    let end = format!("DELETE FROM @migrations@ WHERE {} AND version = $2", store.dialect().same_table);
    transaction.execute(&end, &[names.table.as_str().into(), ADOPTING.into()]).await?;
    Ok(copied)
}

/// Returns an error message if the recorded versions show that an adoption was interrupted.
pub fn interrupted_adoption(names: &OwnTableNames, applied: &[i32]) -> Option<String> {
    applied.contains(&ADOPTING).then(|| OffsetsTableProblem::AdoptionInterrupted.message(&names.display()))
}

/// Records a version as applied, unless it is already recorded.
async fn record_version(transaction: &mut dyn SqlTransaction, version: i32) -> Result<(), Failure> {
    let names = transaction.names();
    let statement = format!(
        "INSERT INTO @migrations@ (offsets_table, version) VALUES ($1, $2) {}",
        (transaction.dialect().on_conflict_keep)("version")
    );
    transaction.execute(&statement, &[names.table.as_str().into(), version.into()]).await?;
    transaction.checkpoint().await
}

/// Returns all migrations as one script that a DBA can apply.
pub fn migration_text(dialect: &Dialect, names: &OwnTableNames, migrations: &Migrations) -> String {
    let mut text = names.fill(migrations.bookkeeping);
    let table = (dialect.text)(&names.table);
    for (version, template) in migrations.versions {
        let _ = write!(
            text,
            "\n{}\nINSERT INTO {} (offsets_table, version) VALUES ({table}, {version}) {};\n",
            names.fill(template),
            names.migrations,
            (dialect.on_conflict_keep)("version")
        );
    }
    text
}

/// Returns the recorded versions, including the marker of an unfinished adoption.
pub async fn versions(transaction: &mut dyn SqlTransaction) -> Result<Vec<i32>, Failure> {
    if !exists(transaction, bookkeeping::VERSIONS).await? {
        return Ok(Vec::new());
    }
    let names = transaction.names();
    let query = format!(
        "SELECT version FROM @migrations@ WHERE {} ORDER BY version",
        transaction.dialect().same_table
    );
    let rows = transaction.fetch(&query, &[QueryParameter::from(names.table.as_str())]).await?;
    rows.iter().map(|row| row.small(0)).collect()
}

async fn exists(transaction: &mut dyn SqlTransaction, table: &str) -> Result<bool, Failure> {
    Ok(!transaction.columns(table).await?.is_empty())
}

/// Classifies the table that has the name of the offsets table by its columns.
pub async fn present(transaction: &mut dyn SqlTransaction) -> Result<ExistingOffsetsTable, Failure> {
    let names = transaction.names();
    let columns = transaction.columns(&names.table).await?;
    if columns.is_empty() {
        return Ok(ExistingOffsetsTable::Absent);
    }
    let has = |wanted: &str| columns.iter().any(|column| column == wanted);
    Ok(ExistingOffsetsTable::from_columns(
        ["topic", "partition_id", "last_offset"].into_iter().all(has),
        has("consumer_group"),
    ))
}
