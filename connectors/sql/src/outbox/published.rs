//! The sink that consumes a relay's ledger and deletes the published events. It also runs the relay's other
//! queries.

use std::collections::HashSet;
use std::marker::PhantomData;

use async_trait::async_trait;
use oncesink_engine::internal::manual::OUTBOX;
use oncesink_engine::internal::names;
use oncesink_engine::internal::relay::RelayDeleteCounter;
use oncesink_engine::internal::sink::Provenance;
use oncesink_engine::relay::{Backlog, EventPage, LedgerEntry, LedgerRecord, Outbox, OutboxTableConfig};
use oncesink_engine::{Batch, Class, Failure, Sink, SinkError, Statements, TopicPartition, Written};
use uuid::Uuid;

use super::tables::{RELAYS, RelayTableNames};
use super::{OutboxStore, OutboxTable, dialect, setup_failure};
use crate::offsets::ResultValue;

/// The prefixes of column names with which other relays commonly mark published rows.
const MARKER_COLUMN_PREFIXES: [&str; 7] =
    ["published", "processed", "sent", "dispatched", "delivered", "status", "state"];
/// The values of a marker column, other than NULL, that mean that a row is not yet published.
const UNPUBLISHED_MARKERS: &str = "'', '0', '00', 'false', 'n', 'no', 'new', 'pending'";

/// An outbox table in the database `S`. As a sink of the relay's ledger, it deletes the published events.
pub struct SqlOutbox<S> {
    /// The name of the relay, as a SQL literal.
    pub(super) relay: String,
    pub(super) tables: RelayTableNames,
    pub(super) table: OutboxTable,
    /// The definition of the table from which the expressions in `table` were made.
    definition: Vec<Vec<ResultValue>>,
    own_deletes: RelayDeleteCounter,
    /// Rows that other programs deleted before the relay's first start.
    deleted_before: i64,
    source: Option<Uuid>,
    hidden_writers: Option<String>,
    store: PhantomData<fn() -> S>,
}

#[async_trait]
impl<S: OutboxStore> Sink<S> for SqlOutbox<S> {
    const KIND: &'static str = S::TEMPLATES.kind;
    const PROVENANCE: Provenance = Provenance::BuiltIn;
    const STATEMENTS: Statements = Statements::Known;
    type Config = OutboxTableConfig;

    async fn open(keys: OutboxTableConfig, _: &[String], tx: &mut S::Tx) -> Result<Self, SinkError> {
        let tables = RelayTableNames::new::<S>(&S::names(tx), &keys);
        tables.probe::<S>(tx).await?;

        let [schema, name] = &tables.place;
        let definition = Self::definition(tx, &tables).await?;
        let found = S::describe(tx, schema, name).await?;
        if let Some(child) = &found.referrer {
            let why = format!(
                "a foreign key of {child} refers to {}, whose rows the relay deletes: drop that foreign key",
                tables.shown()
            );
            return Err(setup_failure(why).into());
        }

        let table = found
            .problem
            .clone()
            .map_or_else(|| OutboxTable::validate::<S>(&keys, &tables, &found), Err)
            .map_err(setup_failure)?;

        let relay = Self::literal(&keys.relay);
        let mut opened = Self {
            relay,
            tables,
            table,
            definition,
            own_deletes: keys.own_deletes.clone(),
            deleted_before: 0,
            source: None,
            hidden_writers: found.hidden_writers,
            store: PhantomData,
        };

        opened.source = opened.registered_source(tx, &keys.relay).await?;
        if opened.source.is_none() {
            opened.refuse_taken(tx).await?;
            opened.refuse_marked(tx).await?;
            opened.deleted_before = S::deleted_rows(tx, &opened.table).await?.unwrap_or(0);
        }
        Ok(opened)
    }

    fn target(&self, _: &str) -> String {
        self.tables.shown()
    }

    async fn write(&self, tx: &mut S::Tx, batch: &Batch) -> Result<Written, SinkError> {
        for record in batch.records() {
            let applied = self.apply(tx, &LedgerRecord::of(&record, self.source)?.entries).await;
            // A foreign key or trigger that prevents the delete must not make the ledger record a bad record.
            // Skipping that record would publish its events again.
            applied.map_err(Failure::without_suspicion).map_err(|mut failure| {
                if failure.class == Class::BadRecord {
                    (failure.class, failure.data) = (Class::SickObject, None);
                }
                failure.context("deleting published events")
            })?;
        }
        Ok(Written::records(batch.len()))
    }
}

impl<S: OutboxStore> SqlOutbox<S> {
    /// Counts the events in an outbox. Unlike opening it, this needs no privilege other than SELECT.
    ///
    /// # Errors
    /// Fails on a database error, or if the table cannot be an outbox.
    #[doc(hidden)]
    pub async fn count_events(store: &S, keys: &OutboxTableConfig) -> Result<Backlog, Failure> {
        let mut tx = store.begin(store.connect().await?, Statements::Known).await?;
        let tables = RelayTableNames::new::<S>(&S::names(&tx), keys);
        let [schema, name] = &tables.place;
        let definition = Self::definition(&mut tx, &tables).await?;
        let found = S::describe(&mut tx, schema, name).await?;
        let outbox = Self {
            relay: Self::literal(&keys.relay),
            table: OutboxTable::validate::<S>(keys, &tables, &found).map_err(setup_failure)?,
            tables,
            definition,
            own_deletes: RelayDeleteCounter::default(),
            deleted_before: 0,
            source: None,
            hidden_writers: None,
            store: PhantomData,
        };
        let backlog = outbox.backlog(&mut tx).await;
        store.rollback(tx).await;
        backlog
    }

    fn literal(text: &str) -> String {
        (dialect::<S>().text)(text)
    }

    /// Reads the definition of the outbox table. The first statement locks the table, so the definition holds
    /// until the transaction ends.
    async fn definition(tx: &mut S::Tx, tables: &RelayTableNames) -> Result<Vec<Vec<ResultValue>>, Failure> {
        let [schema, name] = &tables.place;
        let query = format!("SELECT 1 FROM {} WHERE 1 = 0; {}", tables.outbox, S::definition(schema, name));
        Ok(S::query(tx, &query).await?.into_iter().map(|row| row.0).collect())
    }

    /// Fails if the table was altered since it was opened: the old expressions would misread its rows. The
    /// caller then opens the outbox again.
    async fn require_unaltered(&self, tx: &mut S::Tx) -> Result<(), Failure> {
        if Self::definition(tx, &self.tables).await? == self.definition {
            return Ok(());
        }
        let message = format!("{} was altered; reading its definition again", self.tables.shown());
        Err(Failure::new(Class::StaleCatalog, message))
    }

    fn register_statement(&self) -> String {
        let (relays, relay, outbox) = (&self.tables.relays, &self.relay, Self::literal(&self.tables.shown()));
        format!(
            "INSERT INTO {relays} (relay, outbox, source) VALUES ({relay}, {outbox}, '{}')",
            Uuid::new_v4()
        )
    }

    /// Returns the source id of the relay if it is registered. Fails if the outbox belongs to another relay,
    /// because both would publish its events, or if this relay belongs to another outbox.
    async fn registered_source(&self, tx: &mut S::Tx, name: &str) -> Result<Option<Uuid>, Failure> {
        let (Self { relay, tables: RelayTableNames { relays, .. }, .. }, shown) = (self, self.tables.shown());
        let outbox = Self::literal(&shown);
        let query =
            format!("SELECT relay, outbox, source FROM {relays} WHERE relay = {relay} OR outbox = {outbox}");
        let Some(row) = S::query(tx, &query).await?.pop() else { return Ok(None) };
        match (row.text(0)?, row.text(1)?) {
            (other, _) if other != name => Err(self.outbox_in_use(&other, relays)),
            (_, other) if other != shown => Err(Failure::fatal(format!(
                "relay {name} already belongs to the outbox {other}; a different outbox needs a relay with \
                 a different name. If that table was renamed, run: UPDATE {relays} SET outbox = {outbox} \
                 WHERE relay = {relay}"
            ))),
            _ => row.token(2).map(Some),
        }
    }

    /// Fails if a relay with its tables in another schema already uses this outbox. It runs at the first
    /// start.
    async fn refuse_taken(&self, tx: &mut S::Tx) -> Result<(), Failure> {
        let schemas = format!(
            "SELECT concat(table_schema, '') FROM information_schema.tables WHERE table_name = '{RELAYS}' AND table_schema <> {}",
            Self::literal(&S::names(tx).schema)
        );
        let outbox = Self::literal(&self.tables.shown());
        for schema in S::query(tx, &schemas).await? {
            let relays = dialect::<S>().qualified(&schema.text(0)?, RELAYS);
            let found = S::query(tx, &format!("SELECT relay FROM {relays} WHERE outbox = {outbox}")).await;
            if let Some(row) = found.map_err(|failure| failure.context("looking for other relays"))?.pop() {
                return Err(self.outbox_in_use(&row.text(0)?, &relays));
            }
        }
        Ok(())
    }

    fn outbox_in_use(&self, other: &str, relays: &str) -> Failure {
        let shown = self.tables.shown();
        Failure::fatal(format!(
            "{shown} is the outbox of relay {other}, and two relays would publish its events twice. To \
             rename that relay, stop it, check that its status shows a lag of 0, and run: DELETE FROM \
             {relays} WHERE outbox = {}",
            Self::literal(&shown)
        ))
    }

    /// Fails if some rows seem to be marked as published, because the relay publishes every row. It runs at
    /// the first start. The meaning of the marker is only a guess, so the message suggests no DELETE
    /// statement.
    async fn refuse_marked(&self, tx: &mut S::Tx) -> Result<(), Failure> {
        let is_mark = |name: &str| {
            MARKER_COLUMN_PREFIXES
                .iter()
                .any(|mark| name.to_lowercase().trim_start_matches("is_").starts_with(mark))
        };
        for column in self.table.others.iter().filter(|column| is_mark(&column.name)) {
            let (table, value) = (&self.table.name, &column.text);
            let marked =
                format!("SELECT 1 FROM {table} WHERE lower({value}) NOT IN ({UNPUBLISHED_MARKERS}) LIMIT 1");
            if !S::query(tx, &marked).await?.is_empty() {
                return Err(setup_failure(format!(
                    "{} has rows that {:?} seems to mark as published, but a relay publishes every row. \
                     Delete the rows that are already published. If all remaining rows should be published \
                     regardless of that column, confirm it with: {};",
                    self.tables.shown(),
                    column.name,
                    self.register_statement()
                )));
            }
        }
        Ok(())
    }

    async fn apply(&self, tx: &mut S::Tx, entries: &[LedgerEntry<'_>]) -> Result<(), Failure> {
        self.own_deletes.add(entries.len());
        self.store_dead_events(tx, entries).await?;
        // It is normal to delete fewer rows if the ledger is read again, or if a failover has lost rows.
        if S::delete(tx, &self.table, entries).await? < entries.len() as u64
            && !self.present(tx, entries).await?.is_empty()
        {
            return Err(setup_failure(format!(
                "rows of {} remain after they are deleted, and would be published again; remove the \
                 trigger, rule or policy that keeps them",
                self.tables.shown()
            )));
        }
        Ok(())
    }

    /// Returns the positions of the entries that are still in the outbox.
    async fn present(&self, tx: &mut S::Tx, entries: &[LedgerEntry<'_>]) -> Result<Vec<i64>, Failure> {
        // The callers conclude from the result that a row is gone, or copy its values.
        self.require_unaltered(tx).await?;
        let OutboxTable { name, position, id, .. } = &self.table;
        let named: HashSet<(i64, &str)> = entries.iter().map(|entry| (entry.position, &*entry.id)).collect();
        let positions = list(entries.iter().map(|entry| entry.position));
        let mut present = Vec::new();
        for row in
            S::query(tx, &format!("SELECT {position}, {id} FROM {name} WHERE {position} IN ({positions})"))
                .await?
        {
            if named.contains(&(row.int(0)?, &row.text(1)?)) {
                present.push(row.int(0)?);
            }
        }
        Ok(present)
    }

    async fn store_dead_events(&self, tx: &mut S::Tx, entries: &[LedgerEntry<'_>]) -> Result<(), Failure> {
        let Self {
            relay,
            tables: RelayTableNames { dead, relays, .. },
            table: OutboxTable { name, position, fields, .. },
            ..
        } = self;
        let mut entries: Vec<LedgerEntry<'_>> =
            entries.iter().filter(|entry| entry.dead.is_some()).cloned().collect();
        entries.sort_by_key(|entry| entry.dead);
        for alike in entries.chunk_by(|a, b| a.dead == b.dead) {
            let reason = Self::literal(alike.first().and_then(|entry| entry.dead).unwrap_or_default());
            let positions = list(self.present(tx, alike).await?);
            let keep = format!(
                "INSERT INTO {dead} (relay, reason, position, event_id, aggregate_type, aggregate_id, event_type, payload, headers)
                 SELECT {relay}, {reason}, {fields} FROM {name} WHERE {position} IN ({positions});
                 UPDATE {relays} SET stopped_at = NULL, skip_reason = NULL WHERE relay = {relay} AND stopped_at IN ({positions})"
            );
            S::query(tx, &keep).await?;
        }
        Ok(())
    }

    async fn number(tx: &mut S::Tx, query: &str) -> Result<Option<i64>, Failure> {
        S::query(tx, query).await?.pop().map_or(Ok(None), |row| row.maybe_int(0))
    }
}

/// Formats positions for `IN (...)`. An empty list is not valid there, so it becomes NULL.
pub(super) fn list(positions: impl IntoIterator<Item = i64>) -> String {
    let positions: Vec<String> = positions.into_iter().map(|position| position.to_string()).collect();
    if positions.is_empty() { "NULL".to_owned() } else { positions.join(", ") }
}

#[async_trait]
impl<S: OutboxStore> Outbox<S> for SqlOutbox<S> {
    fn source(&self) -> Option<Uuid> {
        self.source
    }

    fn remarks(&self) -> Vec<String> {
        let others: Vec<&str> = self.table.others.iter().map(|column| column.name.as_str()).collect();
        let lost = format!(
            "every row is published and deleted regardless of these columns, whose values are not \
             published: {}",
            names::list(&others)
        );
        let deleted = format!(
            "another program has deleted {} rows from this table. If the application deletes its own events, the \
             relay will miss them: let a trigger copy them to a table for the relay, as {OUTBOX} describes",
            self.deleted_before
        );
        let remarks = [(!others.is_empty()).then_some(lost), (self.deleted_before > 0).then_some(deleted)];
        remarks.into_iter().flatten().chain(self.hidden_writers.clone()).collect()
    }

    async fn enlist(&self, tx: &mut S::Tx) -> Result<(), Failure> {
        S::query(tx, &format!("{} {}", self.register_statement(), (dialect::<S>().on_conflict_keep)("relay")))
            .await
            .map(drop)
    }

    async fn applied(
        &self,
        tx: &mut S::Tx,
        group: &str,
        ledger: &TopicPartition,
    ) -> Result<Option<i64>, Failure> {
        let Self { relay, tables: RelayTableNames { offsets, relays, .. }, .. } = self;
        let (group, topic, partition) =
            (Self::literal(group), Self::literal(&ledger.topic), ledger.partition);
        let query = format!(
            "SELECT (SELECT last_offset FROM {offsets} WHERE consumer_group = {group} AND topic = {topic} AND partition_id = {partition})
             FROM {relays} WHERE relay = {relay}"
        );
        let gone = || {
            setup_failure(format!(
                "its row in {relays} is gone, so another relay may have taken over the outbox; restore the \
                 row"
            ))
        };
        S::query(tx, &query).await?.pop().ok_or_else(gone)?.maybe_int(0)
    }

    async fn look(&self, tx: &mut S::Tx, floor: i64, page: &mut EventPage) -> Result<(), Failure> {
        self.require_unaltered(tx).await?;
        S::read(tx, &self.table, floor, page).await.map_err(|failure| failure.context("reading the outbox"))
    }

    async fn writers(&self, tx: &mut S::Tx) -> Result<Option<Vec<String>>, Failure> {
        if self.hidden_writers.is_some() { Ok(None) } else { S::writers(tx, &self.table).await }
    }

    async fn deleted_rows(&self, tx: &mut S::Tx) -> Result<Option<i64>, Failure> {
        S::deleted_rows(tx, &self.table).await
    }

    async fn backlog(&self, tx: &mut S::Tx) -> Result<Backlog, Failure> {
        self.require_unaltered(tx).await?;
        let Self {
            relay,
            tables: RelayTableNames { dead, .. },
            table: OutboxTable { name, position, age, .. },
            ..
        } = self;
        let query = format!(
            "SELECT b.n, b.low, b.high, (SELECT {} FROM {name} WHERE {position} = b.low LIMIT 1), (SELECT count(*) FROM {dead} WHERE relay = {relay})
             FROM (SELECT count(*) AS n, min({position}) AS low, max({position}) AS high FROM {name}) AS b",
            age.as_deref().unwrap_or("NULL")
        );
        let row = S::query(tx, &query)
            .await?
            .pop()
            .ok_or_else(|| setup_failure("counting the outbox returned no row".to_owned()))?;
        let positions = row.maybe_int(1)?.zip(row.maybe_int(2)?);
        Ok(Backlog { events: row.int(0)?, positions, age_ms: row.maybe_int(3)?, dead: row.int(4)? })
    }

    async fn stop_at(&self, tx: &mut S::Tx, position: i64) -> Result<Option<String>, Failure> {
        let Self { relay, tables: RelayTableNames { relays, .. }, .. } = self;
        let query = format!(
            "UPDATE {relays} SET stopped_at = {position}, skip_reason = NULL WHERE relay = {relay} AND (stopped_at IS NULL OR stopped_at <> {position});
             SELECT skip_reason FROM {relays} WHERE relay = {relay}"
        );
        S::query(tx, &query).await?.pop().map_or(Ok(None), |row| row.maybe_text(0))
    }

    async fn skip(&self, tx: &mut S::Tx, at: i64, reason: &str) -> Result<Option<i64>, Failure> {
        let Self {
            relay,
            tables: RelayTableNames { relays, .. },
            table: OutboxTable { name, position, .. },
            ..
        } = self;
        let query = format!(
            "UPDATE {relays} SET skip_reason = {} WHERE relay = {relay} AND stopped_at = {at};
             SELECT r.stopped_at FROM {relays} AS r JOIN {name} AS o ON o.{position} = r.stopped_at WHERE r.relay = {relay}",
            Self::literal(reason)
        );
        Self::number(tx, &query).await
    }
}
