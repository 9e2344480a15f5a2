//! Reads everything that the status page and `oncesink monitor` show of one offsets table.
//!
//! Only SELECT statements are used, and none of them reads the content of a dead letter.

use std::collections::BTreeMap;

use oncesink_engine::internal::observer::{DeadLetterCount, OffsetsSnapshot, PlainOffsetRow, USE_A_VIEW};
use oncesink_engine::internal::store::events::{EventKind, EventPurpose};
use oncesink_engine::{Failure, command_hints};

use super::status::status_within;
use super::summary::PendingLetters;
use super::{OwnTables, QueryParameter, ResultRow, SqlTransaction};

/// Reads the rows of one consumer group, or of all groups.
pub(super) async fn survey(store: &dyn OwnTables, group: Option<&str>) -> Result<OffsetsSnapshot, Failure> {
    let mut transaction = store.begin_read().await?;
    let names = transaction.names();
    let mut survey = OffsetsSnapshot { table: names.display(), ..OffsetsSnapshot::default() };
    let columns = transaction.columns(&names.table).await?;
    let has = |wanted: &str| columns.iter().any(|column| column == wanted);
    if !["topic", "partition_id", "last_offset"].into_iter().all(has) {
        store.finish(transaction).await?;
        let cause = match columns.is_empty() {
            true => format!(
                "does not exist, or this account may not read it. To create it, run: {}",
                command_hints::command("migrate")
            ),
            false => format!("does not have the columns topic, partition_id and last_offset. {USE_A_VIEW}"),
        };
        return Err(Failure::fatal(format!("the offsets table {} {cause}", survey.table)));
    }
    if has("owner_token") {
        // The rows are read afterwards, so that a first claim in between does not look like a deleted row.
        survey.recorded = recorded(&mut *transaction, group).await?;
        let status = status_within(store, &mut *transaction, group).await?;
        store.finish(transaction).await?;

        survey.rows = status.rows;
        survey.clusters = status.clusters;
        survey.dead_letters = count_by_topic(&status.letters);
        survey.pauses = status.events.pauses;
        survey.new_fields = status.events.new_fields;
        survey.events = status.events.recent;
        survey.events.retain(|event| {
            EventKind::parse(&event.kind).is_none_or(|kind| kind.purpose() != EventPurpose::Bookkeeping)
        });
    } else {
        survey.plain_rows = plain_rows(&mut *transaction, has("consumer_group")).await?;
        store.finish(transaction).await?;
        survey.plain_rows.retain(|row| row.group.as_deref().zip(group).is_none_or(|(own, only)| own == only));
    }
    Ok(survey)
}

/// A row without an offset is left out, because its consumer has not read anything yet.
async fn plain_rows(
    transaction: &mut dyn SqlTransaction,
    has_group: bool,
) -> Result<Vec<PlainOffsetRow>, Failure> {
    let (columns, group) =
        (transaction.dialect().plain_columns, if has_group { ", consumer_group" } else { "" });
    let query = format!("SELECT {columns}{group} FROM @offsets@ WHERE last_offset IS NOT NULL");
    let plain_row = |row: &ResultRow| {
        let group = if has_group { row.maybe_text(3)? } else { None };
        Ok(PlainOffsetRow { group, place: row.partition(0)?, offset: row.int(2)? })
    };
    transaction.fetch(&query, &[]).await?.iter().map(plain_row).collect()
}

async fn recorded(
    transaction: &mut dyn SqlTransaction,
    group: Option<&str>,
) -> Result<BTreeMap<String, BTreeMap<String, i32>>, Failure> {
    let condition = if group.is_some() { "WHERE consumer_group = $1" } else { "" };
    let query = format!("SELECT consumer_group, topic, partition_count FROM @topics@ {condition}");
    let values: Vec<QueryParameter<'_>> = group.into_iter().map(QueryParameter::from).collect();
    let mut groups: BTreeMap<String, BTreeMap<String, i32>> = BTreeMap::new();
    for row in transaction.fetch(&query, &values).await? {
        groups.entry(row.text(0)?).or_default().insert(row.text(1)?, row.small(2)?);
    }
    Ok(groups)
}

fn count_by_topic(letters: &[PendingLetters]) -> Vec<DeadLetterCount> {
    let mut counts = BTreeMap::new();
    for pending in letters {
        *counts.entry((&pending.group, &pending.place.topic, &pending.reason)).or_default() += pending.count;
    }

    let counts = counts.into_iter().map(|((group, topic, reason), count)| DeadLetterCount {
        group: group.clone(),
        topic: topic.to_string(),
        reason: reason.clone(),
        count,
    });
    counts.collect()
}
