//! The inbox table, which stores the ids of the events that were already written. See
//! [`oncesink_engine::inbox`].
//!
//! Invariant: only the primary key decides between two writers of the same id. This module must not delete
//! the ids of another consumer group, which has its own retention window.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::inbox::{EventIdEntry, EventIdPathStore, SeenIds, StoredEventIds};
use oncesink_engine::internal::store::events::{Event, EventKind};
use oncesink_engine::store::TopicIdentity;
use oncesink_engine::{Class, Failure, Reason, TopicPartition};
use uuid::Uuid;

use super::events::{EventQuery, write_event};
use super::optional_table::OptionalTable;
use super::rows::list;
use super::{QueryParameter, ResultRow, SqlStore, SqlTransaction};
use crate::bookkeeping;

/// The unqualified name of the inbox table.
pub const TABLE: &str = "oncesink_seen";
/// The columns that an INSERT into the inbox table sets.
pub const COLUMNS: &str = "seen, consumer_group, topic_id, partition_id, record_offset";
/// The privileges that a sink needs on the inbox table.
pub const PRIVILEGES: &[&str] = &["SELECT", "INSERT", "DELETE"];

/// The maximum number of ids in one query. MariaDB builds a temporary table for a list of 1,000 or more.
const LOOKUP_IDS_MAX: usize = 999;

/// The number of ids that `forget-ids` deletes in one transaction.
const DELETED_MAX: i64 = 10_000;
/// The start of the year 3000 in milliseconds. Every stored id is older.
const FAR_FUTURE: i64 = 32_503_680_000_000;

/// The database-specific SQL for the inbox table, `oncesink_seen`.
pub struct InboxSql {
    /// The definition of the inbox table.
    pub table: OptionalTable,
    /// An expression that returns the column `seen` as hexadecimal text.
    pub hex: &'static str,
    /// The prefix that turns a quoted hexadecimal string into a literal for the column `seen`.
    pub literal_prefix: &'static str,
    /// A query for the primary key columns of table `$2` in schema `$1`.
    pub primary_key: &'static str,
    /// A statement that deletes at most `$3` ids of group `$1` that are older than `$2`, in milliseconds
    /// since the Unix epoch.
    pub forget: &'static str,
}

/// Implements the inbox's storage of event ids for a store with SQL tables.
pub struct SqlInbox<'s, S>(pub &'s S);

impl<S: SqlStore> SqlInbox<'_, S> {
    /// Returns the topic ids that are stored with the offsets of these records, if the brokers reported any.
    async fn topic_ids(&self, tx: &mut S::Tx, records: &[EventIdEntry]) -> Result<EventIdsOfTopic, Failure> {
        let (mut topics, mut partitions) = (BTreeSet::new(), BTreeSet::new());
        for EventIdEntry { place, .. } in records {
            topics.insert(&*place.topic);
            partitions.insert(place.partition);
        }
        let values: Vec<QueryParameter<'_>> =
            [self.0.group()].into_iter().chain(topics).map(QueryParameter::from).collect();
        let query = format!(
            "SELECT topic, partition_id, topic_id FROM @offsets@
             WHERE consumer_group = $1 AND topic IN ({}) AND partition_id IN ({}) AND topic_id IS NOT NULL",
            (2..=values.len()).map(|nth| format!("${nth}")).collect::<Vec<_>>().join(", "),
            list(&Vec::from_iter(partitions))
        );
        let rows = S::fetch(tx, &query, &values).await?;
        rows.iter()
            .map(|row| Ok((row.partition(0)?, row.text(2)?)))
            .collect::<Result<_, _>>()
            .map(EventIdsOfTopic)
    }

    /// Runs a query in which `$1` is the group.
    async fn first_row(&self, query: &str) -> Result<Option<ResultRow>, Failure> {
        let mut transaction = self.0.begin_read().await?;
        let rows = transaction.fetch(query, &[self.0.group().into()]).await?;
        self.0.finish(transaction).await?;
        Ok(rows.into_iter().next())
    }

    /// Returns the time up to which all these topics are complete. It is limited to the database's current
    /// time, in case a sink's clock is ahead.
    async fn complete_until(
        &self,
        transaction: &mut S::Transaction,
        topics: &[&str],
    ) -> Result<Option<i64>, Failure> {
        let now = (S::DIALECT.milliseconds)("@now@");
        let query = format!(
            "SELECT topic, until_ms, {now} FROM @completeness@ WHERE consumer_group = $1 AND until_ms IS NOT NULL"
        );
        let mut times = HashMap::new();
        for row in transaction.fetch(&query, &[self.0.group().into()]).await? {
            times.insert(row.text(0)?, row.int(1)?.min(row.int(2)?));
        }
        // `None` is the least value, so one topic without a time makes the result `None`.
        Ok(topics.iter().map(|topic| times.get(*topic).copied()).min().flatten())
    }
}

struct EventIdsOfTopic(HashMap<TopicPartition, String>);

impl EventIdsOfTopic {
    /// Returns the topic id of a partition, or the topic name if the id is unknown.
    fn id_of<'t>(&'t self, place: &'t TopicPartition) -> &'t str {
        self.0.get(place).map_or(&place.topic, String::as_str)
    }
}

#[async_trait]
impl<S: SqlStore> SeenIds<S::Tx> for SqlInbox<'_, S> {
    async fn migrate(&self) -> Result<Option<String>, Failure> {
        S::INBOX.table.make(self.0).await
    }

    async fn migration_text(&self) -> Result<String, Failure> {
        self.0.inbox_migration_text().await
    }

    async fn problem(&self) -> Result<Option<String>, Failure> {
        let mut transaction = self.0.begin_read().await?;
        let problem = match S::inbox_problem(&mut transaction).await? {
            None => definition_problem::<S>(&mut transaction).await?,
            unfit => unfit,
        };
        self.0.finish(transaction).await?;
        Ok(problem.map(|problem| format!("dedupe: {problem}")))
    }

    async fn note(&self, tx: &mut S::Tx, new: &[EventIdEntry]) -> Result<bool, Failure> {
        let topics = self.topic_ids(tx, new).await?;
        let rows: Vec<_> = new.iter().map(|record| (record, topics.id_of(&record.place))).collect();
        match self.0.insert_event_ids(tx, &rows).await {
            Ok(took) if took == new.len() as u64 => Ok(true),
            Ok(took) => Err(Failure::new(
                Class::SickObject,
                format!(
                    "{TABLE} stored only {took} of {} ids; check whether a trigger on it drops rows",
                    new.len()
                ),
            )),
            Err(failure) if failure.data.as_ref().is_some_and(|data| data.reason == Reason::Unique) => {
                Ok(false)
            }
            Err(failure) => Err(failure.context(TABLE)),
        }
    }

    async fn look(&self, tx: &mut S::Tx, asked: &[EventIdEntry]) -> Result<StoredEventIds, Failure> {
        let topics = self.topic_ids(tx, asked).await?;
        let mut ids: Vec<Uuid> = asked.iter().map(|record| record.id).collect();
        ids.dedup();

        let mut known = StoredEventIds::new();
        for ids in ids.chunks(LOOKUP_IDS_MAX) {
            let ids: Vec<String> =
                ids.iter().map(|id| format!("{}'{}'", S::INBOX.literal_prefix, id.simple())).collect();
            let query = format!(
                "SELECT {}, topic_id, partition_id, record_offset FROM @seen@ WHERE seen IN ({})",
                S::INBOX.hex,
                ids.join(",")
            );

            for row in S::fetch(tx, &query, &[]).await.map_err(|failure| failure.context(TABLE))? {
                let (id, topic, at) = (row.token(0)?, row.text(1)?, (row.small(2)?, row.int(3)?));
                let from = asked.partition_point(|record| record.id < id);
                let mut same = asked[from..].iter().take_while(|record| record.id == id);
                let itself = same.find(|EventIdEntry { place, offset, .. }| {
                    (place.partition, *offset) == at && [topics.id_of(place), &place.topic].contains(&&*topic)
                });
                known.insert(id, itself.cloned());
            }
        }
        Ok(known)
    }

    async fn forget(&self, topics: &[&str], window: Duration, most: u64) -> Result<u64, Failure> {
        let number = |number: u128| i64::try_from(number).unwrap_or(i64::MAX);
        let (mut transaction, mut gone) = (self.0.begin_write().await?, 0);
        if let Some(complete) = self.complete_until(&mut transaction, topics).await? {
            let before = complete.saturating_sub(number(window.as_millis())).max(0);
            let values = [self.0.group().into(), before.into(), number(most.into()).into()];
            gone = transaction
                .execute(S::INBOX.forget, &values)
                .await
                .map_err(|failure| failure.context(TABLE))?;
        }
        self.0.finish(transaction).await?;
        Ok(gone)
    }

    fn paths(&self) -> Option<&dyn EventIdPathStore> {
        Some(self)
    }
}

#[async_trait]
impl<S: SqlStore> EventIdPathStore for SqlInbox<'_, S> {
    async fn recorded(&self) -> Result<Option<Vec<String>>, Failure> {
        let query = EventQuery::of(&[EventKind::DedupePaths]).group(self.0.group());
        match query.read_from(self.0).await?.pop().map(|logged| logged.event) {
            None => Ok(None),
            Some(Event::DedupePaths(paths)) => Ok(Some(paths)),
            Some(edited) => Err(Failure::fatal(format!(
                "the last {} row in {} is not a JSON list of paths; delete that row",
                edited.kind().name(),
                bookkeeping::EVENTS
            ))),
        }
    }

    async fn record(&self, paths: &[String], reason: Option<&str>) -> Result<(), Failure> {
        // These events concern the whole group, so they name no topic.
        let place = TopicPartition::new("", 0);
        let mut transaction = self.0.begin_write().await?;
        if let Some(reason) = reason {
            write_event(self.0, &mut transaction, &place, &EventKind::DedupeChanged.with_reason(reason))
                .await?;
        }
        write_event(self.0, &mut transaction, &place, &Event::DedupePaths(paths.to_vec())).await?;
        self.0.finish(transaction).await
    }

    async fn has_ids(&self) -> Result<bool, Failure> {
        Ok(self
            .first_row("SELECT partition_id FROM @seen@ WHERE consumer_group = $1 LIMIT 1")
            .await?
            .is_some())
    }

    async fn may_have_ids_from(&self, topic: &TopicIdentity) -> Result<bool, Failure> {
        // The column has the topic's name if the brokers have reported no id.
        let query =
            "SELECT partition_id FROM @seen@ WHERE consumer_group = $1 AND topic_id IN ($2, $3) LIMIT 1";
        let values = [self.0.group().into(), (&*topic.id).into(), (&*topic.name).into()];

        let mut transaction = self.0.begin_read().await?;
        let rows = transaction.fetch(query, &values).await?;
        self.0.finish(transaction).await?;
        Ok(!rows.is_empty())
    }

    async fn delete_ids(&self) -> Result<u64, Failure> {
        let (values, mut deleted) = ([self.0.group().into(), FAR_FUTURE.into(), DELETED_MAX.into()], 0);
        loop {
            let mut transaction = self.0.begin_write().await?;
            let rows = transaction
                .execute(S::INBOX.forget, &values)
                .await
                .map_err(|failure| failure.context(TABLE))?;
            self.0.finish(transaction).await?;
            deleted += rows;
            if rows == 0 {
                return Ok(deleted);
            }
        }
    }
}

/// Returns a message if the inbox table is missing, or lacks a column or its primary key. Without the key, it
/// would silently accept every duplicate.
async fn definition_problem<S: SqlStore>(
    transaction: &mut S::Transaction,
) -> Result<Option<String>, Failure> {
    let names = transaction.names();
    let (shown, columns) = (names.shown(TABLE), transaction.columns(TABLE).await?);
    if columns.is_empty() {
        return Ok(Some(bookkeeping::no_table(&shown)));
    }
    let key = transaction.fetch(S::INBOX.primary_key, &[names.schema.as_str().into(), TABLE.into()]).await?;
    let key = key.iter().map(|row| row.text(0)).collect::<Result<Vec<_>, _>>()?;
    let lacks = match COLUMNS.split(", ").chain(["seen_at"]).find(|name| !columns.iter().any(|is| is == name))
    {
        Some(column) => format!("the column {column}"),
        None if key != ["seen"] => "PRIMARY KEY (seen)".to_owned(),
        None => return Ok(None),
    };
    let print = oncesink_engine::command_hints::command("migrate --print");
    Ok(Some(format!("{shown} lacks {lacks}. Create it with the SQL printed by: {print}")))
}
