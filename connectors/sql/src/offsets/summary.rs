//! Summarizes the dead letters and the events for `status`, the status page and `monitor`.
//!
//! Invariant: a store that is polled does not read more with each poll as these tables grow. Neither table has
//! an index for these questions, so the store remembers its answers. Events never change, so only the latest
//! ones are read again. Dead letters do change, so a large number of them is counted less often.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::internal::observer::EVENTS;
use oncesink_engine::internal::store::controls::StoredEvent;
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::store::pauses::Pauses;
use oncesink_engine::internal::unknown_fields::RecentField;
use oncesink_engine::{Failure, TopicPartition};

use super::events::{self, EventQuery, IdRange};
use super::{QueryParameter, ResultRow, SqlTransaction, new_fields, pause};

/// Each poll reads this many of the latest events, because an event can commit after one with a higher ID.
const UNSETTLED_EVENTS: usize = 1000;
/// Up to this many dead letters of any status are counted at each poll.
const FEW_LETTERS: usize = 10_000;
/// The shortest time for which the counts of more dead letters are reused.
const COUNTS_KEPT_MIN: Duration = Duration::from_secs(60);
/// The counts are also reused for this many times as long as counting has taken.
const COUNTS_KEPT_FACTOR: u32 = 200;

/// What a store remembers between polls, for each consumer group and for all groups together.
#[derive(Default)]
pub struct Summaries(Mutex<HashMap<Option<String>, Remembered>>);

#[derive(Clone, Default)]
struct Remembered {
    /// The counts, with the time at which they expire.
    letters: Option<(Arc<[PendingLetters]>, Instant)>,
    settled_events: Arc<EventSummary>,
}

/// The number of pending dead letters with the same partition and reason code.
pub(super) struct PendingLetters {
    pub(super) group: String,
    pub(super) place: TopicPartition,
    pub(super) reason: String,
    pub(super) count: i64,
}

/// What the events up to some ID amount to.
#[derive(Clone, Default)]
pub(super) struct EventSummary {
    last_id: i64,
    /// The pauses of each consumer group that apply to partitions without a row.
    pub(super) pauses: BTreeMap<String, Pauses>,
    /// The latest failed claim of each group's partition, unless its row has been written since.
    pub(super) blocked: HashMap<(String, TopicPartition), events::LoggedEvent>,
    /// The new fields of each consumer group, the oldest first.
    pub(super) new_fields: BTreeMap<String, Vec<RecentField>>,
    /// The latest other events, the newest first.
    pub(super) recent: Vec<StoredEvent>,
}

impl Summaries {
    /// Counts the pending dead letters of one consumer group, or of all groups.
    pub(super) async fn letters(
        &self,
        transaction: &mut dyn SqlTransaction,
        group: Option<&str>,
    ) -> Result<Arc<[PendingLetters]>, Failure> {
        if let Some((counts, expiry)) = self.recall(group).letters
            && Instant::now() < expiry
        {
            return Ok(counts);
        }

        let began = Instant::now();
        let counts = Arc::from(count_letters(transaction, group).await?);
        let expiry = Instant::now() + COUNTS_KEPT_MIN.max(began.elapsed() * COUNTS_KEPT_FACTOR);

        if has_many_letters(transaction, group).await? {
            self.remember(group, |remembered| remembered.letters = Some((Arc::clone(&counts), expiry)));
        }
        Ok(counts)
    }

    /// Summarizes the events of one consumer group, or of all groups.
    pub(super) async fn events(
        &self,
        transaction: &mut dyn SqlTransaction,
        group: Option<&str>,
    ) -> Result<EventSummary, Failure> {
        let settled_id = events::id_before_latest(transaction, UNSETTLED_EVENTS).await?;

        let mut summary = EventSummary::clone(&self.recall(group).settled_events);
        // Events were deleted, or the database was restored.
        if settled_id < summary.last_id {
            summary = EventSummary::default();
        }
        if settled_id > summary.last_id {
            summary.read_through(transaction, group, settled_id).await?;
        }
        self.remember(group, |remembered| remembered.settled_events = Arc::new(summary.clone()));

        summary.read_through(transaction, group, i64::MAX).await?;
        Ok(summary)
    }

    fn recall(&self, group: Option<&str>) -> Remembered {
        self.locked().get(&group.map(str::to_owned)).cloned().unwrap_or_default()
    }

    fn remember(&self, group: Option<&str>, change: impl FnOnce(&mut Remembered)) {
        change(self.locked().entry(group.map(str::to_owned)).or_default());
    }

    fn locked(&self) -> MutexGuard<'_, HashMap<Option<String>, Remembered>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl EventSummary {
    /// Adds the events that follow the summarized ones, up to and including this ID.
    async fn read_through(
        &mut self,
        transaction: &mut dyn SqlTransaction,
        group: Option<&str>,
        last_id: i64,
    ) -> Result<(), Failure> {
        let ids = IdRange { after: self.last_id, through: last_id };
        self.last_id = last_id;

        // Pauses and new fields share a query, because each query scans the whole range.
        let kinds = Vec::from_iter(pause::PAUSE_KINDS.into_iter().chain([EventKind::NewField]));
        let found = EventQuery::of(&kinds).group(group).ids(ids).read(transaction).await?;
        let (fields, pauses): (Vec<_>, Vec<_>) =
            found.into_iter().partition(|logged| logged.event.kind() == EventKind::NewField);
        pause::add_pauses(pauses, &mut self.pauses);
        new_fields::update_recent(fields, &mut self.new_fields);

        for logged in events::failed_claims(transaction, group, ids).await? {
            self.blocked.insert((logged.group.clone(), logged.place.clone()), logged);
        }

        let newer = events::recent_events_in(transaction, group, ids, EVENTS).await?;
        self.recent.splice(0..0, newer);
        self.recent.truncate(EVENTS);
        Ok(())
    }
}

async fn count_letters(
    transaction: &mut dyn SqlTransaction,
    group: Option<&str>,
) -> Result<Vec<PendingLetters>, Failure> {
    let query = format!(
        "SELECT consumer_group, topic, partition_id, reason, count(*) FROM @dead_letters@
         WHERE status = 'new' {}
         GROUP BY consumer_group, topic, partition_id, reason",
        if group.is_some() { "AND consumer_group = $1" } else { "" }
    );
    let values = Vec::from_iter(group.map(QueryParameter::from));

    let pending = |row: &ResultRow| {
        Ok(PendingLetters {
            group: row.text(0)?,
            place: row.partition(1)?,
            reason: row.text(3)?,
            count: row.int(4)?,
        })
    };
    transaction.fetch(&query, &values).await?.iter().map(pending).collect()
}

async fn has_many_letters(
    transaction: &mut dyn SqlTransaction,
    group: Option<&str>,
) -> Result<bool, Failure> {
    let query = format!(
        "SELECT partition_id FROM @dead_letters@ {} LIMIT 1 OFFSET {FEW_LETTERS}",
        if group.is_some() { "WHERE consumer_group = $1" } else { "" }
    );
    let values = Vec::from_iter(group.map(QueryParameter::from));
    Ok(!transaction.fetch(&query, &values).await?.is_empty())
}
