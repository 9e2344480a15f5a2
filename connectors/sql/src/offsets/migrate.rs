//! Our tables in the user's database: numbered migrations under our own bookkeeping table and a lock, the same text for a DBA, and taking over a table of the
//! three-column recipe (topic, partition, offset).
//!
//! Invariant: a table that is not ours is never overwritten, and whether an old offset is the next to read or the last processed is asked, not guessed. What is
//! done is done as a whole; where the database commits each statement that makes a table, every part can be run again, and nothing starts on a part.

use std::fmt::Write;
use std::time::Duration;

use oncesink_engine::store::operator_rules::Meaning;
use oncesink_engine::{Class, Failure};

use super::{Names, SqlStore, SqlTransaction, Value};
use crate::bookkeeping::{self, Migrations, Present};

/// Another migration, or a writer that ends its transaction, is waited for this long.
pub(super) const PATIENCE: Duration = Duration::from_secs(15);

/// In place of a version: an old table is being taken over, and its rows are not copied yet.
const ADOPTING: i32 = 0;

/// Versions still to be applied. Tables that were lost since are made again by [`apply`] without being counted here.
pub async fn pending(store: &impl SqlStore, migrations: &Migrations) -> Result<Vec<i32>, Failure> {
    let mut transaction = store.reading().await?;
    let applied = versions(&mut transaction).await?;
    store.finish(transaction).await?;
    Ok(migrations.versions.iter().map(|(version, _)| *version).filter(|v| !applied.contains(v)).collect())
}

/// Applies what is pending, makes again what was lost, and says what it did, a line each. Safe to call from several processes at once, and again, also after it was
/// cut off.
pub async fn apply<S: SqlStore>(
    store: &S,
    migrations: &Migrations,
    adopt: Option<Meaning>,
) -> Result<Vec<String>, Failure> {
    let mut transaction = store.migrating(PATIENCE).await?;
    transaction.lock_migrations().await?;
    let names = transaction.names();
    let done = apply_within(store, &mut transaction, migrations, adopt).await.map_err(|mut failure| {
        if !(S::Transaction::DIALECT.may_not_create)(&failure) {
            return failure;
        }
        failure.class = Class::Fatal;
        failure.context(&format!(
            "creating {} and its companion tables (a DBA can apply the SQL printed by: {})",
            names.display(),
            oncesink_engine::command_hints::command("migrate --print")
        ))
    })?;
    store.finish(transaction).await?;
    Ok(done)
}

async fn apply_within<S: SqlStore>(
    store: &S,
    transaction: &mut S::Transaction,
    migrations: &Migrations,
    adopt: Option<Meaning>,
) -> Result<Vec<String>, Failure> {
    let names = transaction.names();
    let mut done = Vec::new();
    let applied = versions(transaction).await?;
    let adopting = make_room(transaction, migrations, adopt, &applied, &mut done).await?;
    // Taking over an old table is a first start, whatever was noted before.
    let applied = if adopting.is_some() { Vec::new() } else { applied };
    let stood = exists(transaction, &names.table).await?;
    let mut lost = Vec::new();
    for table in bookkeeping::made(&names.table, &applied) {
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
            note_version(transaction, *version).await?;
        }
    }
    let newest = bookkeeping::newest(migrations);
    if !applied.contains(&newest) {
        done.push(bookkeeping::applied_line(&names.display(), newest, &applied, stood));
    }
    done.extend(bookkeeping::again_lines(&names.table, &lost, |table| names.shown(table)));
    if let Some((meaning, old)) = adopting {
        let rows = copy(store, transaction, &old, meaning).await?;
        done.push(format!("copied {rows} rows for group {} ({meaning})", store.group()));
    }
    Ok(done)
}

/// Sees to it that the name is free or ours. Answers the new name of an old table whose rows are to be copied.
async fn make_room<T: SqlTransaction>(
    transaction: &mut T,
    migrations: &Migrations,
    adopt: Option<Meaning>,
    applied: &[i32],
    done: &mut Vec<String>,
) -> Result<Option<(Meaning, String)>, Failure> {
    let names = transaction.names();
    let present = present(transaction).await?;
    let meaning = match (cut_off(&names, applied), adopt) {
        (Some(cut_off), None) => return Err(Failure::fatal(cut_off)),
        (Some(_), Some(meaning)) => meaning,
        (None, _) => match (present.make_room(&names.display(), T::DIALECT.form, adopt)?, adopt) {
            (true, Some(meaning)) => meaning,
            _ => return Ok(None),
        },
    };
    let Some(old) = names.before.clone() else {
        return Err(Failure::fatal(format!(
            "{} cannot be renamed because the new name would be too long",
            names.display()
        )));
    };
    if present == Present::Recipe {
        if exists(transaction, &old).await? {
            return Err(bookkeeping::in_the_way(&names.shown(&old)));
        }
        // The mark first: whatever comes between, it is known that rows are to be copied.
        transaction.script(&names.fill(migrations.bookkeeping)).await?;
        note_version(transaction, ADOPTING).await?;
        transaction.rename_offsets(&old).await?;
        done.push(format!("renamed {} to {}", names.display(), names.shown(&old)));
    }
    Ok(Some((meaning, old)))
}

/// Copies the rows of an old table, with an event each, and takes the mark away. Answers how many.
async fn copy<S: SqlStore>(
    store: &S,
    transaction: &mut S::Transaction,
    old: &str,
    meaning: Meaning,
) -> Result<u64, Failure> {
    let names = transaction.names();
    transaction.checkpoint().await?;
    let source = format!("(SELECT {} FROM @adopted@) AS r", S::Transaction::DIALECT.recipe);
    let key = [store.group().into(), meaning.shortfall().into()];
    let rows = format!(
        "INSERT INTO @offsets@ (consumer_group, topic, partition_id, last_offset)
         SELECT $1, topic, partition_id, last_offset + $2
         FROM {source}"
    );
    let copied = transaction.execute(&rows, &key).await?;
    let events = format!(
        "INSERT INTO @events@ (who, consumer_group, topic, partition_id, kind, old_offset, new_offset, reason)
         SELECT $3, $1, topic, partition_id, 'adopted', last_offset, last_offset + $2, $4
         FROM {source}
         ORDER BY topic, partition_id"
    );
    let reason = format!("{}: {meaning}", names.shown(old));
    transaction.execute(&events, &[&key[..], &[store.who().into(), reason.as_str().into()]].concat()).await?;
    let end =
        format!("DELETE FROM @migrations@ WHERE {} AND version = $2", S::Transaction::DIALECT.same_table);
    transaction.execute(&end, &[names.table.as_str().into(), ADOPTING.into()]).await?;
    Ok(copied)
}

/// What a person is told whose taking over of an old table was cut off, by the versions noted.
pub fn cut_off(names: &Names, applied: &[i32]) -> Option<String> {
    applied.contains(&ADOPTING).then(|| {
        format!(
            "{}: adopting the three-column offsets table was interrupted before its rows were copied. Run \
             again: {}",
            names.display(),
            oncesink_engine::command_hints::command("migrate --adopt next|processed --group G")
        )
    })
}

/// Notes a version as applied, also where that was noted before.
async fn note_version<T: SqlTransaction>(transaction: &mut T, version: i32) -> Result<(), Failure> {
    let names = transaction.names();
    let statement = format!(
        "INSERT INTO @migrations@ (offsets_table, version) VALUES ($1, $2) {}",
        (T::DIALECT.or_keep)("version")
    );
    transaction.execute(&statement, &[names.table.as_str().into(), version.into()]).await?;
    transaction.checkpoint().await
}

/// All statements, for a DBA who applies them by hand.
pub fn migration_text<T: SqlTransaction>(names: &Names, migrations: &Migrations) -> String {
    let mut text = names.fill(migrations.bookkeeping);
    let table = (T::DIALECT.text)(&names.table);
    for (version, template) in migrations.versions {
        let _ = write!(
            text,
            "\n{}\nINSERT INTO {} (offsets_table, version) VALUES ({table}, {version}) {};\n",
            names.fill(template),
            names.migrations,
            (T::DIALECT.or_keep)("version")
        );
    }
    text
}

/// Versions applied, by our bookkeeping, and the mark of an adoption that is under way.
pub async fn versions<T: SqlTransaction>(transaction: &mut T) -> Result<Vec<i32>, Failure> {
    if !exists(transaction, bookkeeping::VERSIONS).await? {
        return Ok(Vec::new());
    }
    let names = transaction.names();
    let question =
        format!("SELECT version FROM @migrations@ WHERE {} ORDER BY version", T::DIALECT.same_table);
    let rows = transaction.fetch(&question, &[Value::from(names.table.as_str())]).await?;
    rows.iter().map(|row| row.small(0)).collect()
}

async fn exists<T: SqlTransaction>(transaction: &mut T, table: &str) -> Result<bool, Failure> {
    Ok(!transaction.columns(table).await?.is_empty())
}

/// What stands where the offsets should, by its columns.
pub async fn present<T: SqlTransaction>(transaction: &mut T) -> Result<Present, Failure> {
    let names = transaction.names();
    let columns = transaction.columns(&names.table).await?;
    if columns.is_empty() {
        return Ok(Present::Absent);
    }
    let has = |wanted: &str| columns.iter().any(|column| column == wanted);
    Ok(Present::of(["topic", "partition_id", "last_offset"].into_iter().all(has), has("consumer_group")))
}
