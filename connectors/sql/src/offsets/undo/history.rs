//! Works out from the stored offsets and the events which consumer group has read which records.
//!
//! Invariant: an offset counts as read by our group only if it was read in the current log, and no reset has
//! since moved back over it. `verify` is less strict, because it deletes nothing.

use std::collections::BTreeMap;

use oncesink_engine::Failure;
use oncesink_engine::letters::DEAD_LETTERS_DELETED;
use oncesink_engine::position::Interval;
use oncesink_engine::store::StoredSinkName;
use oncesink_engine::store::halts::{HaltKind, NeededReset};
use oncesink_engine::store::operator_rules::{OffsetMove, ResetRequest, is_other_cluster};
use oncesink_engine::tables::{GroupTargetTable, TableOwners};

use super::session::Session;
use crate::offsets::events::write_moves;
use crate::offsets::{ResultRow, STARTED, SqlStore, SqlTransaction};

/// The kind of the event which says that the records from its new offset on are not those that the sink read.
pub(crate) const LOG_REPLACED: &str = "log_replaced";

const OFFSETS: &str =
    "SELECT consumer_group, partition_id, last_offset, sink, cluster_id, topic_id, state, state_reason
                       FROM @offsets@ WHERE topic = $1";

/// What one consumer group has read of one partition.
pub(super) struct PartitionReads {
    stored: i64,
    /// The sink's name and its tables.
    sink: Option<String>,
    /// The offset from which the partition now has other records than those that were read.
    pub(super) replaced_from: Option<i64>,
    /// Each range that was read without a jump, and when it was begun. The last range has no end.
    passes: Vec<(Interval, i64)>,
    /// The range that contains every offset that the group has ever had.
    span: Interval,
    /// The ranges in which `dead-letters delete` has removed dead letters.
    deleted_letters: Vec<Interval>,
}

impl PartitionReads {
    fn cut_at(&mut self, offset: i64) {
        self.passes.iter_mut().for_each(|(range, _)| range.to = range.to.min(offset));
    }

    fn jump(&mut self, from: Option<i64>, to: i64, time: i64) {
        if from == Some(to) && self.read_since(to).is_some() {
            return;
        }
        self.span.from = if from.is_none() && self.passes.len() == 1 { to } else { self.span.from.min(to) };
        self.span.to = self.span.to.max(from.unwrap_or(0));
        self.cut_at(from.unwrap_or(0).min(to));
        self.passes.push((Interval { from: to, to: i64::MAX }, time));
    }

    /// Returns a time before the group last read an offset, or `None` if the group jumped over it.
    pub(super) fn read_since(&self, offset: i64) -> Option<i64> {
        self.passes.iter().find(|(range, _)| (range.from..range.to).contains(&offset)).map(|(_, time)| *time)
    }

    /// Returns whether an offset may have had a dead letter that was deleted.
    pub(super) fn may_lack_dead_letter(&self, offset: i64) -> bool {
        self.deleted_letters.iter().any(|range| (range.from..range.to).contains(&offset))
    }

    /// Returns whether the group may have written the record at an offset into a table.
    pub(super) fn may_have_written(&self, table: &str, offset: i64) -> bool {
        let sink = self.sink.as_deref().and_then(StoredSinkName::parse);
        (self.span.from..self.span.to.max(self.stored)).contains(&offset)
            && sink.is_some_and(|sink| sink.tables().any(|name| name == table))
    }
}

/// The readers of a topic, by partition and then by consumer group.
pub(super) type TopicReads = BTreeMap<i32, BTreeMap<String, PartitionReads>>;

/// Reads the history of every group in the topic of a reset.
pub(super) async fn read<S: SqlStore>(
    session: &mut Session<'_, S>,
    reset: &ResetRequest<'_>,
) -> Result<TopicReads, Failure> {
    let (mut all, topic) = (TopicReads::new(), [(&*reset.topic.name).into()]);
    for row in session.fetch(OFFSETS, &topic).await? {
        let reads = PartitionReads {
            stored: row.int(2)?,
            sink: row.maybe_text(3)?,
            replaced_from: replaced_from(&row, reset)?,
            passes: vec![(Interval { from: 0, to: i64::MAX }, i64::MIN)],
            span: Interval { from: 0, to: 0 },
            deleted_letters: Vec::new(),
        };
        all.entry(row.small(1)?).or_default().insert(row.text(0)?, reads);
    }
    let events = format!(
        "SELECT consumer_group, partition_id, kind, old_offset, new_offset, {} FROM @events@ AS e
         WHERE topic = $1 AND kind IN ('{STARTED}', 'adopted', 'reset', 'skipped', 'expired', 'moved', '{LOG_REPLACED}',
                                       '{DEAD_LETTERS_DELETED}')
         ORDER BY id",
        (S::Transaction::DIALECT.milliseconds)("e.at")
    );
    for row in session.fetch(&events, &topic).await? {
        let (group, kind, to) = (row.text(0)?, row.text(2)?, row.maybe_int(4)?.unwrap_or(0));
        match all.get_mut(&row.small(1)?).and_then(|groups| groups.get_mut(&group)) {
            Some(reads) if kind == LOG_REPLACED => reads.cut_at(to),
            Some(reads) if kind == DEAD_LETTERS_DELETED => {
                reads.deleted_letters.push(Interval { from: row.int(3)?, to })
            }
            Some(reads) => reads.jump(row.maybe_int(3)?.filter(|_| kind != "adopted"), to, row.int(5)?),
            None => {}
        }
    }
    Ok(all)
}

/// Returns whether `group` filled a table under another name, and `other` has not used it since the swap. The
/// offsets of `other` then describe the table that had this name before.
pub(crate) fn was_swapped_in(owners: &TableOwners, table: &str, group: &str, other: &str) -> bool {
    let Some(current) = owners.current.iter().find(|current| current.table == table) else { return false };
    let is_same = |recorded: &&GroupTargetTable| recorded.table_id == current.table_id;
    let mut recorded = owners.recorded.iter().filter(is_same);
    recorded.clone().any(|one| one.group == group && one.table != table)
        && recorded.all(|one| one.group != other)
}

/// Writes an event for each partition that a reset moves to a recreated topic, to another cluster or past a
/// truncation. The reset overwrites the only other evidence of this.
pub(in crate::offsets) async fn record_replaced_logs<S: SqlStore>(
    store: &S,
    transaction: &mut S::Transaction,
    reset: &ResetRequest<'_>,
    moves: &[OffsetMove],
) -> Result<(), Failure> {
    let query = format!("{OFFSETS} AND consumer_group = $2 ORDER BY partition_id");
    let mut replaced = Vec::new();
    for row in transaction.fetch(&query, &[(&*reset.topic.name).into(), store.group().into()]).await? {
        let (partition, Some(from)) = (row.small(1)?, replaced_from(&row, reset)?) else { continue };
        let moved = moves
            .iter()
            .find(|moved| moved.place.partition == partition && moved.new.max(moved.old) > Some(from));
        replaced.extend(moved.map(|moved| OffsetMove { new: Some(from), ..moved.clone() }));
    }
    let reason = "the partition has other records than those that the sink read";
    write_moves(store, transaction, LOG_REPLACED, reason, &replaced).await
}

/// Returns [`PartitionReads::replaced_from`] for a row of [`OFFSETS`].
fn replaced_from(row: &ResultRow, reset: &ResetRequest<'_>) -> Result<Option<i64>, Failure> {
    let differs = |stored: Option<String>, now: &str| !now.is_empty() && stored.is_some_and(|id| id != now);
    if is_other_cluster(row.maybe_text(4)?.as_deref(), reset.cluster_id)
        || differs(row.maybe_text(5)?, &reset.topic.id)
    {
        return Ok(Some(0));
    }
    Ok(match HaltKind::of(row.maybe_text(6)?.as_deref(), row.maybe_text(7)?.as_deref()) {
        Some(HaltKind::NeedsReset(NeededReset::Back(offset))) => Some(offset),
        _ => None,
    })
}
