//! All SQL on the event log, `oncesink_events`. [`Event`] defines the stored texts.
//!
//! Invariant: an event is written in the transaction that it describes, and is never changed.

use oncesink_engine::internal::store::controls::{ALL_PARTITIONS, EventFilter, StoredEvent};
use oncesink_engine::internal::store::events::{Event, EventKind};
use oncesink_engine::store::EventRow;
use oncesink_engine::store::operator_rules::OffsetMove;
use oncesink_engine::{Failure, TopicPartition};

use super::{CHUNK, Dialect, OwnTables, QueryParameter, ResultRow, Session, SqlStore, SqlTransaction};

const INSERT: &str =
    "INSERT INTO @events@ (who, consumer_group, topic, partition_id, kind, old_offset, new_offset, reason)";

/// An event that was read from the log.
#[derive(Clone, Debug)]
pub(crate) struct LoggedEvent {
    pub(crate) event: Event,
    /// The time in milliseconds since the Unix epoch.
    pub(crate) at: i64,
    pub(crate) who: String,
    pub(crate) group: String,
    pub(crate) place: TopicPartition,
    pub(crate) old_offset: Option<i64>,
    pub(crate) new_offset: Option<i64>,
}

/// A range of event IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct IdRange {
    pub(super) after: i64,
    pub(super) through: i64,
}

impl IdRange {
    pub(super) const ALL: Self = Self { after: 0, through: i64::MAX };

    /// Returns the conditions on the event `e`.
    fn conditions(self) -> Vec<String> {
        let mut conditions = Vec::new();
        if self.after != Self::ALL.after {
            conditions.push(format!("e.id > {}", self.after));
        }
        if self.through != Self::ALL.through {
            conditions.push(format!("e.id <= {}", self.through));
        }
        conditions
    }
}

/// A query for all events of some kinds, the oldest first.
pub(crate) struct EventQuery {
    filter: EventFilter,
    /// Further conditions on the event `e`.
    conditions: Vec<String>,
}

impl EventQuery {
    pub(crate) fn of(kinds: &[EventKind]) -> Self {
        let mut filter = EventFilter::default();
        filter.kinds.extend(kinds.iter().map(|kind| kind.name().to_owned()));
        Self { filter, conditions: Vec::new() }
    }

    /// Limits the query to a consumer group, if one is given.
    pub(crate) fn group<'g>(mut self, group: impl Into<Option<&'g str>>) -> Self {
        self.filter.group = group.into().map(str::to_owned);
        self
    }

    /// Limits the query to the events that apply to a topic or to one of its partitions.
    pub(super) fn topic(mut self, topic: &str) -> Self {
        self.filter.places.push((topic.to_owned(), None));
        self
    }

    /// Limits the query to the events that apply to a partition.
    pub(super) fn partition(mut self, place: &TopicPartition) -> Self {
        self.filter.places.push((place.topic.to_string(), Some(place.partition)));
        self
    }

    /// Limits the query to a range of IDs.
    pub(super) fn ids(mut self, ids: IdRange) -> Self {
        self.conditions.extend(ids.conditions());
        self
    }

    /// Runs the query in an open transaction.
    pub(super) async fn read(
        self,
        transaction: &mut dyn SqlTransaction,
    ) -> Result<Vec<LoggedEvent>, Failure> {
        let (query, values) = select(transaction.dialect(), &self.filter, &self.conditions, "id");
        logged_events(&transaction.fetch(&query, &values).await?)
    }

    /// Runs the query in a session.
    pub(crate) async fn read_in(self, session: &mut Session<'_>) -> Result<Vec<LoggedEvent>, Failure> {
        let (query, values) = select(session.dialect(), &self.filter, &self.conditions, "id");
        logged_events(&session.fetch(&query, &values).await?)
    }

    /// Runs the query in a transaction of its own.
    pub(super) async fn read_from(self, store: &dyn OwnTables) -> Result<Vec<LoggedEvent>, Failure> {
        let mut transaction = store.begin_read().await?;
        let events = self.read(&mut *transaction).await?;
        store.finish(transaction).await?;
        Ok(events)
    }
}

fn logged_events(rows: &[ResultRow]) -> Result<Vec<LoggedEvent>, Failure> {
    let mut events = Vec::with_capacity(rows.len());
    for row in rows {
        // MySQL ignores case, so it can return a kind that was not asked for.
        let Some(kind) = EventKind::parse(&row.text(6)?) else { continue };
        events.push(LoggedEvent {
            event: Event::parse(kind, &row.text(9)?),
            at: row.int(1)?,
            who: row.text(2)?,
            group: row.text(3)?,
            place: row.partition(4)?,
            old_offset: row.maybe_int(7)?,
            new_offset: row.maybe_int(8)?,
        });
    }
    Ok(events)
}

/// Returns the latest `limit` events that the filter selects, the newest first. It needs only SELECT on
/// `oncesink_events`, and is not limited to the store's own consumer group.
pub(super) async fn recent_events(
    store: &dyn OwnTables,
    filter: &EventFilter,
    limit: usize,
) -> Result<Vec<StoredEvent>, Failure> {
    let order = format!("id DESC LIMIT {}", i64::try_from(limit).unwrap_or(i64::MAX));
    let (statement, values) = select(store.dialect(), filter, &[], &order);
    let mut transaction = store.begin_read().await?;
    let rows = transaction.fetch(&statement, &values).await?;
    store.finish(transaction).await?;
    rows.iter().map(event).collect()
}

/// Does the same as [`recent_events`] for a range of IDs, in an open transaction. It leaves out new fields,
/// because a single record can have enough of them to displace all other events.
pub(super) async fn recent_events_in(
    transaction: &mut dyn SqlTransaction,
    group: Option<&str>,
    ids: IdRange,
    limit: usize,
) -> Result<Vec<StoredEvent>, Failure> {
    let filter = EventFilter::of_group(group);
    let mut conditions = ids.conditions();
    conditions.push(format!("e.kind <> '{}'", EventKind::NewField.name()));

    let (statement, values) =
        select(transaction.dialect(), &filter, &conditions, &format!("id DESC LIMIT {limit}"));
    transaction.fetch(&statement, &values).await?.iter().map(event).collect()
}

/// Returns the ID of the event that precedes this many latest ones, or 0 if there is none.
pub(super) async fn id_before_latest(
    transaction: &mut dyn SqlTransaction,
    latest: usize,
) -> Result<i64, Failure> {
    let query = format!("SELECT id FROM @events@ ORDER BY id DESC LIMIT 1 OFFSET {latest}");
    transaction.fetch(&query, &[]).await?.first().map_or(Ok(0), |row| row.int(0))
}

fn select<'v>(
    dialect: &Dialect,
    filter: &'v EventFilter,
    conditions: &[String],
    order: &str,
) -> (String, Vec<QueryParameter<'v>>) {
    let mut values = Vec::new();
    let query = format!(
        "SELECT id, {}, who, consumer_group, topic, partition_id, kind, old_offset, new_offset, reason
         FROM @events@ AS e {}
         ORDER BY {order}",
        (dialect.milliseconds)("e.at"),
        where_clause(filter, conditions, &mut values)
    );
    (query, values)
}

fn where_clause<'v>(
    filter: &'v EventFilter,
    further: &[String],
    values: &mut Vec<QueryParameter<'v>>,
) -> String {
    let mut equals = |column: &str, text: &'v str| {
        values.push(text.into());
        format!("{column} = ${}", values.len())
    };

    let group = Vec::from_iter(filter.group.iter().map(|group| equals("consumer_group", group)));
    let kinds = Vec::from_iter(filter.kinds.iter().map(|kind| equals("kind", kind)));
    let mut places = Vec::from_iter(filter.places.iter().map(|(topic, partition)| match partition {
        Some(partition) => {
            format!("{} AND partition_id IN ({partition}, {ALL_PARTITIONS})", equals("topic", topic))
        }
        None => equals("topic", topic),
    }));
    if !places.is_empty() {
        // An event of the whole sink applies to every topic.
        places.push(equals("topic", ""));
    }

    let conditions = [group, kinds, places].into_iter().filter(|any| !any.is_empty());
    let mut conditions = Vec::from_iter(conditions.map(|any| format!("({})", any.join(" OR "))));
    conditions.extend_from_slice(further);
    if conditions.is_empty() { String::new() } else { format!("WHERE {}", conditions.join(" AND ")) }
}

fn event(row: &ResultRow) -> Result<StoredEvent, Failure> {
    let mut event = StoredEvent::default();
    (event.id, event.at_ms, event.who, event.group) = (row.int(0)?, row.int(1)?, row.text(2)?, row.text(3)?);
    event.topic = Some(row.text(4)?).filter(|topic| !topic.is_empty());
    (event.kind, event.reason) = (row.text(6)?, row.text(9)?);
    (event.old_offset, event.new_offset) = (row.maybe_int(7)?, row.maybe_int(8)?);

    // An event about a table concerns its whole topic, although it is stored with partition 0.
    let is_about_table = matches!(
        EventKind::parse(&event.kind),
        Some(EventKind::TableUsed | EventKind::TableDropped | EventKind::TableFilled)
    );
    let has_partition = event.topic.is_some() && !is_about_table;
    event.partition = Some(row.small(5)?).filter(|number| has_partition && *number != ALL_PARTITIONS);
    Ok(event)
}

/// Returns the events that say why an offset row could not be claimed since its last change, the oldest first.
pub(super) async fn failed_claims(
    transaction: &mut dyn SqlTransaction,
    group: Option<&str>,
    ids: IdRange,
) -> Result<Vec<LoggedEvent>, Failure> {
    const IS_NEWER_THAN_ROW: &str = "e.at > (
        SELECT o.updated_at FROM @offsets@ AS o
         WHERE o.consumer_group = e.consumer_group AND o.topic = e.topic AND o.partition_id = e.partition_id)";

    let mut query = EventQuery::of(&[EventKind::Blocked]).group(group).ids(ids);
    query.conditions.push(IS_NEWER_THAN_ROW.to_owned());
    query.read(transaction).await
}

/// Writes an event that has no offsets.
pub(super) async fn write_event(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    place: &TopicPartition,
    event: &Event,
) -> Result<(), Failure> {
    write_event_of_group(store, transaction, store.group(), place, event).await
}

/// Like [`write_event`], for any consumer group.
pub(super) async fn write_event_of_group(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    group: &str,
    place: &TopicPartition,
    event: &Event,
) -> Result<(), Failure> {
    let reason = event.reason();
    let moves = [OffsetMove { place: place.clone(), old: None, new: None }];
    let (statement, values) = insert(store.who(), group, event.kind().name(), &reason, &moves);

    // A start can write an event for each of its tables.
    oncesink_engine::internal::note_progress();
    transaction.execute(&statement, &values).await.map(drop)
}

/// Like [`write_event`], in the transaction that writes a sink's rows.
pub(crate) async fn write_event_with_rows<S: SqlStore>(
    store: &S,
    tx: &mut S::Tx,
    place: &TopicPartition,
    event: &Event,
) -> Result<(), Failure> {
    write_moves_with_rows(store, tx, event, &[OffsetMove { place: place.clone(), old: None, new: None }])
        .await
}

/// Like [`write_moves`], in the transaction that writes a sink's rows.
pub(super) async fn write_moves_with_rows<S: SqlStore>(
    store: &S,
    tx: &mut S::Tx,
    event: &Event,
    moves: &[OffsetMove],
) -> Result<(), Failure> {
    let reason = event.reason();
    for moves in moves.chunks(CHUNK) {
        let (statement, values) = insert(store.who(), store.group(), event.kind().name(), &reason, moves);
        S::execute(tx, &statement, &values).await?;
    }
    Ok(())
}

/// Writes an event for each partition moved.
pub(super) async fn write_moves(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    event: &Event,
    moves: &[OffsetMove],
) -> Result<(), Failure> {
    let reason = event.reason();
    for moves in moves.chunks(CHUNK) {
        let (statement, values) = insert(store.who(), store.group(), event.kind().name(), &reason, moves);
        transaction.execute(&statement, &values).await?;
    }
    Ok(())
}

/// See [`oncesink_engine::store::Store::record`]. A caller may use a kind of its own.
pub async fn record(store: &dyn OwnTables, event: &EventRow) -> Result<(), Failure> {
    let moves = [OffsetMove { place: event.place.clone(), old: event.old_offset, new: event.new_offset }];
    let (statement, values) = insert(store.who(), store.group(), event.kind, &event.reason, &moves);
    let mut transaction = store.begin_write().await?;
    transaction.execute(&statement, &values).await?;
    store.finish(transaction).await
}

/// Returns the statement that records the adoption of each offset in `source`. Its parameters are the group,
/// the number to add to each offset, the author and the reason.
pub(super) fn adoption_statement(source: &str) -> String {
    format!(
        "{INSERT}
         SELECT $3, $1, topic, partition_id, '{}', last_offset, last_offset + $2, $4
         FROM {source}
         ORDER BY topic, partition_id",
        EventKind::Adopted.name()
    )
}

fn insert<'v>(
    who: &'v str,
    group: &'v str,
    kind: &'v str,
    reason: &'v str,
    moves: &'v [OffsetMove],
) -> (String, Vec<QueryParameter<'v>>) {
    let mut values = Vec::from([who, group, kind, reason].map(QueryParameter::from));
    let mut rows = Vec::with_capacity(moves.len());
    for moved in moves {
        values.extend([
            (&*moved.place.topic).into(),
            moved.place.partition.into(),
            QueryParameter::Int(moved.old),
            QueryParameter::Int(moved.new),
        ]);
        let [topic, partition, old, new] = [3, 2, 1, 0].map(|back| values.len() - back);
        rows.push(format!("($1, $2, ${topic}, ${partition}, $3, ${old}, ${new}, $4)"));
    }
    (format!("{INSERT} VALUES {}", rows.join(", ")), values)
}
