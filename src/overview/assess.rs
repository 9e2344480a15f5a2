//! Turns the answers of the database and the brokers into a snapshot. This module does no I/O.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use oncesink::internal::Decision;
use oncesink::internal::kafka::{GroupMembers, NextRecord};
use oncesink::internal::store::{StoredState, is_other_cluster};
use oncesink::store::operator_rules::StatusRow;
use oncesink::{TopicPartition, Topics};

use super::brokers::ClusterView;
use super::databases::StoredGroupState;
use super::history::{LagHistory, LagReading};
use super::problems;
use super::snapshot::{
    ConnectionStatus, DeadLetterCount, GroupKind, HistoryPoint, LagAndThroughput, LagTrend, OperatorEvent,
    OutboxStatus, PartitionStatus, Severity, SinkStatus, StatusSnapshot,
};
use super::trend;
use crate::diagnosis::pauses::TopicOrSinkPause;
use crate::diagnosis::{
    PartitionDiagnosis, PartitionFacts, PartitionState, diagnose, is_transaction_overdue,
};
use crate::start_positions::PredictedStart;

const EVENTS_SHOWN: usize = 10;

/// Who shows a snapshot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SnapshotUse {
    Page,
    /// The command `status`. It shows every stored row with its last owner, but no lag in seconds.
    Command,
}

impl SnapshotUse {
    /// A partition is stalled if readable records have waited this long, plus the sink's linger, for a commit.
    pub(super) fn stalled_after(self) -> Duration {
        match self {
            Self::Page => Duration::from_secs(60),
            Self::Command => Duration::from_secs(3),
        }
    }
}

/// The reasons that this process gives for not making progress, each with its partition if it has one.
pub(super) type ProcessStalls = Vec<(Option<TopicPartition>, String)>;

/// Everything that was read for one snapshot.
#[derive(Debug, Default)]
pub(super) struct RawObservation {
    pub(super) at_ms: i64,
    pub(super) connections: Vec<ConnectionStatus>,
    pub(super) groups: Vec<StoredGroupState>,
    /// `None` if the brokers did not answer.
    pub(super) cluster: Option<ClusterView>,
    /// By consumer group. It has an entry for every sink that runs in this process.
    pub(super) stalls: HashMap<String, ProcessStalls>,
    pub(super) dead_letters: Vec<DeadLetterCount>,
    pub(super) events: Vec<OperatorEvent>,
}

/// For a consumer group and a partition with readable records: the stored offset, and since when.
type UnchangedOffsets = HashMap<(String, TopicPartition), (i64, i64)>;

/// Remembers what is needed from earlier observations.
pub(super) struct SnapshotBuilder {
    used_by: SnapshotUse,
    served_by: &'static str,
    process: String,
    interval: Duration,
    stale_after: Duration,
    history: LagHistory,
    waiting: UnchangedOffsets,
}

impl SnapshotBuilder {
    pub(super) fn new(served_by: &'static str, interval: Duration, stale_after: Duration) -> Self {
        let host = oncesink::internal::host_name().unwrap_or_else(|| "host".to_owned());
        let process = format!("{host}/{}", std::process::id());
        Self {
            used_by: SnapshotUse::Page,
            served_by,
            process,
            interval,
            stale_after,
            history: LagHistory::default(),
            waiting: UnchangedOffsets::new(),
        }
    }

    pub(super) fn for_command() -> Self {
        Self { used_by: SnapshotUse::Command, ..Self::new("status", Duration::ZERO, Duration::ZERO) }
    }

    /// Forgets for how long a partition has not moved.
    pub(super) fn restart_stall_timer(&mut self, row: &StatusRow) {
        self.waiting.remove(&(row.group.clone(), row.place.clone()));
    }

    pub(super) fn add_local_readings(&mut self, at_ms: i64, readings: HashMap<String, LagReading>) {
        self.history.add(at_ms, readings);
        self.waiting.clear();
    }

    pub(super) fn assess(&mut self, mut seen: RawObservation) -> StatusSnapshot {
        let no_answer = ClusterView::default();
        let cluster = seen.cluster.as_ref().unwrap_or(&no_answer);
        let earlier = std::mem::take(&mut self.waiting);
        let mut clock = StallTimer { now_ms: seen.at_ms, earlier: &earlier, waiting: &mut self.waiting };
        let mut sinks: Vec<SinkStatus> =
            seen.groups.iter().map(|stored| sink(stored, cluster, &mut clock, self.used_by)).collect();
        distinguish_names(&mut sinks);
        self.history.add(seen.at_ms, sinks.iter().map(|sink| (sink.group.clone(), reading(sink))).collect());

        let mut all_problems = problems::of_connections(&seen.connections);
        for (sink, stored) in sinks.iter_mut().zip(&seen.groups) {
            add_trend(sink, &self.history);
            rank_partitions(sink);
            let found =
                problems::of_sink(sink, stored, seen.cluster.as_ref(), seen.stalls.get(&stored.group));
            sink.level = found.iter().map(|problem| problem.level).fold(sink.level, Severity::max);
            all_problems.extend(found);

            // A small lag proves nothing while the sink may be unable to write.
            if sink.level >= Severity::Warning && sink.flow.trend == LagTrend::CaughtUp {
                sink.flow.trend = LagTrend::Unknown;
            }
        }
        all_problems.sort_by_key(|problem| Reverse(problem.level));
        sinks.sort_by(|a, b| (b.level, &a.name).cmp(&(a.level, &b.name)));

        for sink in &sinks {
            let outbox = sink.outbox.as_ref().filter(|outbox| outbox.dead_events > 0);
            seen.dead_letters.extend(outbox.map(|outbox| DeadLetterCount {
                group: sink.group.clone(),
                topic: outbox.table.clone(),
                reason: "dead_event".to_owned(),
                count: outbox.dead_events,
            }));
        }
        seen.dead_letters.sort_by(|a, b| (b.count, &a.topic, &a.reason).cmp(&(a.count, &b.topic, &b.reason)));
        seen.events.sort_by_key(|event| Reverse(event.at_ms));
        seen.events.truncate(EVENTS_SHOWN);

        let flow = total(&sinks);
        let (level, summary) = problems::summary(&seen.connections, &sinks, &all_problems, flow.trend);
        let millis = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        StatusSnapshot {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            served_by: self.served_by.to_owned(),
            process: self.process.clone(),
            collected_at_ms: seen.at_ms,
            interval_ms: millis(self.interval),
            stale_after_ms: millis(self.stale_after),
            level,
            summary,
            connections: seen.connections,
            problems: all_problems,
            flow,
            sinks,
            dead_letters: seen.dead_letters,
            events: seen.events,
        }
    }
}

/// Measures how long stored offsets stay the same while records are waiting.
struct StallTimer<'c> {
    now_ms: i64,
    earlier: &'c UnchangedOffsets,
    waiting: &'c mut UnchangedOffsets,
}

impl StallTimer<'_> {
    fn waited(&mut self, row: &StatusRow) -> Duration {
        let key = (row.group.clone(), row.place.clone());
        let unchanged = self.earlier.get(&key).filter(|(offset, _)| *offset == row.offset);
        let since = unchanged.map_or(self.now_ms, |(_, since)| *since);
        self.waiting.insert(key, (row.offset, since));
        Duration::from_millis(u64::try_from(self.now_ms - since).unwrap_or(0))
    }
}

/// Returns each partition of a group with its row, and the offset at which the group reads next. A partition
/// without a row is included, because a sink that is down cannot add the rows of new partitions.
pub(super) fn positions<'s>(
    stored: &'s StoredGroupState,
    cluster: &ClusterView,
) -> Vec<(TopicPartition, Option<&'s StatusRow>, Option<i64>)> {
    let rows = stored.rows.as_deref().unwrap_or_default();
    let mut all: BTreeMap<_, _> =
        rows.iter().map(|row| (row.place.clone(), (Some(row), Some(row.offset)))).collect();
    for topic in cluster.subscriptions.get(&stored.group).into_iter().flatten() {
        for place in cluster.partitions(topic) {
            // Without a configuration, only topics with stored offsets are known. Their new partitions
            // are read from the beginning.
            let start = match cluster.starts.get(&stored.group) {
                Some(starts) => starts.as_ref().ok().and_then(|starts| starts.get(&place).copied()),
                None => Some(PredictedStart::Earliest),
            };
            let start = start.zip(cluster.ends_of(&place)).map(|(start, ends)| start.offset(ends));
            all.entry(place).or_insert((None, start));
        }
    }
    all.into_iter().map(|(place, (row, offset))| (place, row, offset)).collect()
}

fn sink(
    stored: &StoredGroupState,
    cluster: &ClusterView,
    clock: &mut StallTimer<'_>,
    used_by: SnapshotUse,
) -> SinkStatus {
    let positions = positions(stored, cluster).into_iter();
    let name = stored.name.as_deref();
    let pauses = TopicOrSinkPause::all(
        &stored.pauses,
        name.unwrap_or_default(),
        stored.is_only_sink || name.is_none(),
    );
    let topics = stored.section.as_ref().and_then(|section| Topics::parse(&section.topics).ok());

    let assess = |(partition, row, start): (TopicPartition, Option<&StatusRow>, Option<i64>)| {
        let facts = PartitionFacts {
            row,
            start,
            wide_pauses: &pauses,
            configured: topics.as_ref(),
            ..PartitionFacts::new(&partition)
        };
        partition_status(stored, cluster, clock, &facts, used_by)
    };
    let partitions: Vec<PartitionStatus> = positions.filter_map(assess).collect();

    let outbox = outbox_status(stored);
    let flow = lag_of_sink(stored.kind, outbox.as_ref(), &partitions);
    let worst = partitions.iter().map(|partition| (Reverse(partition.level), partition.state)).min();
    let (Reverse(level), state) = worst.unwrap_or((Reverse(Severity::Warning), PartitionState::Unknown));
    let members = cluster.members.get(&stored.group).and_then(|members| members.as_ref().ok());
    SinkStatus {
        name: stored.name.clone().unwrap_or_else(|| stored.group.clone()),
        kind: stored.kind,
        group: stored.group.clone(),
        target: stored.target.clone(),
        level,
        state,
        members: members.map(|found| found.members.len()),
        flow,
        outbox,
        pauses,
        new_fields: stored.new_fields.clone(),
        partitions,
    }
}

/// Returns the state of a relay's outbox, if it was read.
fn outbox_status(stored: &StoredGroupState) -> Option<OutboxStatus> {
    let section = stored.section.as_ref()?;
    let backlog = stored.outbox.as_ref()?.as_ref().ok()?;
    Some(OutboxStatus {
        table: section.relay()?.outbox.table.clone(),
        waiting_events: backlog.events,
        oldest_event_seconds: backlog
            .age_ms
            .map(|age| age.max(0) / 1000)
            .or((backlog.events == 0).then_some(0)),
        dead_events: backlog.dead,
    })
}

/// Returns the lag of a relay's outbox, or else the combined lag of the partitions.
fn lag_of_sink(
    kind: GroupKind,
    outbox: Option<&OutboxStatus>,
    partitions: &[PartitionStatus],
) -> LagAndThroughput {
    let mut flow = LagAndThroughput::default();
    if kind == GroupKind::Relay {
        // The lag of its ledger says nothing about the events that are waiting.
        flow.lag_records = outbox.map(|outbox| outbox.waiting_events);
        flow.lag_seconds = outbox.and_then(|outbox| Some(outbox.oldest_event_seconds? as f64));
    } else {
        flow.lag_records =
            partitions.iter().filter_map(|partition| partition.lag_records).reduce(i64::saturating_add);
        flow.lag_is_partial =
            flow.lag_records.is_some() && partitions.iter().any(|partition| partition.lag_records.is_none());
        flow.lag_seconds =
            oldest(partitions.iter().map(|partition| (partition.lag_records, partition.lag_seconds)));
    }
    flow
}

/// Adds the consumer group to each name that several sinks have, as they do while a table is rebuilt.
fn distinguish_names(sinks: &mut [SinkStatus]) {
    let names: Vec<String> = sinks.iter().map(|sink| sink.name.clone()).collect();
    for sink in sinks {
        if names.iter().filter(|name| **name == sink.name).count() > 1 {
            sink.name = format!("{} ({})", sink.name, sink.group);
        }
    }
}

/// Returns the greatest lag in seconds. It is not 0 while records of an unknown age are waiting.
fn oldest(lags: impl Iterator<Item = (Option<i64>, Option<f64>)> + Clone) -> Option<f64> {
    let has_undated = lags.clone().any(|(records, seconds)| seconds.is_none() && records != Some(0));
    lags.filter_map(|(_, seconds)| seconds).reduce(f64::max).filter(|seconds| *seconds > 0.0 || !has_undated)
}

/// Completes the facts of a partition and diagnoses it. Returns `None` if it is not shown, because the sink
/// is not expected to read its topic any more.
fn partition_status(
    stored: &StoredGroupState,
    cluster: &ClusterView,
    clock: &mut StallTimer<'_>,
    facts: &PartitionFacts<'_>,
    used_by: SnapshotUse,
) -> Option<PartitionStatus> {
    let PartitionFacts { place: partition, row, start: offset, .. } = *facts;
    let ends = cluster.ends_of(partition);
    let unread = offset.and_then(|offset| cluster.unread(partition, offset));
    let next = unread.as_ref().and_then(|position| cluster.next_records.get(position)).copied();
    let has_records = match next {
        Some(next) => next != NextRecord::Nothing,
        None if used_by == SnapshotUse::Command => unread.is_some(),
        // A single offset may be a transaction marker, which other consumers do not count.
        None => unread.as_ref().zip(ends).is_some_and(|((_, offset), ends)| ends.last_stable - offset > 1),
    };

    let members = cluster.members.get(&stored.group).and_then(|members| members.as_ref().ok());
    let has_owner = stored.is_unnamed || members.is_some_and(|members| members.owner(partition).is_some());
    let limit = used_by.stalled_after()
        + stored.section.as_ref().map_or(Duration::ZERO, |section| section.batch.linger);
    let should_commit =
        |row: &&StatusRow| has_records && has_owner && row.stored_state() == Some(StoredState::Running);
    let stalled_for =
        row.filter(should_commit).map(|row| clock.waited(row)).filter(|waited| *waited >= limit);

    // An open transaction can be the cause of the lag only if no record is readable.
    let uncommitted =
        if has_records { None } else { offset.and_then(|offset| cluster.uncommitted(partition, offset)) };
    let first_uncommitted = uncommitted.as_ref().and_then(|position| cluster.next_records.get(position));
    let uncommitted_age = record_age(first_uncommitted.copied(), clock.now_ms);
    let waits_for_transaction = uncommitted.is_some()
        && row.is_some_and(|row| is_transaction_overdue(clock.waited(row), uncommitted_age));

    let is_row_deleted = row.is_none()
        && stored.recorded.get(&*partition.topic).is_some_and(|count| partition.partition < *count);
    let starts = cluster.starts.get(&stored.group).and_then(|starts| starts.as_ref().ok());
    let mut found = diagnose(&PartitionFacts {
        needs_position: row.is_none() && starts.is_some_and(|starts| !starts.contains_key(partition)),
        waits_for_transaction,
        sink: stored.name.as_deref(),
        is_row_deleted,
        is_other_cluster: is_other_cluster(stored.clusters.get(partition).map(String::as_str), &cluster.id),
        pauses: Some(&stored.pauses),
        topic: cluster.topics.get(&partition.topic),
        ends,
        group: members,
        stalled_for,
        can_dead_letter: can_dead_letter(stored),
        ..*facts
    });

    // Only `status` shows the stored rows of a topic that the sink does not read any more.
    let shows_retired = used_by == SnapshotUse::Command && row.is_some();
    if !found.is_wanted && !shows_retired {
        return None;
    }

    let level = match stored.kind {
        GroupKind::Consumer => {
            let lacks_only_group = stored.is_unnamed && ends.is_some();
            adapt_to_consumer(&mut found, stalled_for, lacks_only_group)
        }
        _ => Severity::of(found.state),
    };
    if stored.is_of_other_file {
        adapt_to_other_file(&mut found);
    }

    let has_open_transaction = ends.is_some_and(|ends| ends.last_stable < ends.high_watermark);
    // The last stable offset is read separately, so it can be ahead of the high watermark.
    let has_nothing_to_read = unread.is_none() || next == Some(NextRecord::Nothing) || found.lag == Some(0);
    let waited = if !has_nothing_to_read {
        record_age(next, clock.now_ms)
    } else if has_open_transaction && found.lag > Some(0) {
        uncommitted_age
    } else {
        Some(Duration::ZERO)
    };
    let lag_seconds = found.lag.and(waited).map(|waited| waited.as_millis() as f64 / 1000.0);

    Some(PartitionStatus {
        topic: partition.topic.to_string(),
        partition: partition.partition,
        level,
        state: found.state,
        decision: found
            .reason
            .as_deref()
            .and_then(Decision::of_stored_reason)
            .map(|known| known.name().to_owned()),
        state_reason: found.reason,
        stored_state: row.and_then(|row| row.state.clone()),
        stored_state_reason: row.and_then(|row| row.state_reason.clone()),
        advice: found.advice,
        alternatives: found.alternatives,
        topic_now: found.topic_now,
        stored_offset: row.map(|row| row.offset),
        log_start_offset: found.high_watermark.and(ends).map(|ends| ends.log_start),
        high_watermark_offset: found.high_watermark,
        lag_records: found.lag,
        lag_seconds,
        is_behind: false,
        owner: shown_owner(stored.kind, facts, members, used_by),
        owner_epoch: row.map(|row| row.epoch),
        updated_at_ms: row.map(|row| row.updated_at).filter(|at| *at > 0 || used_by == SnapshotUse::Command),
        is_retired: !found.is_wanted,
        is_row_deleted,
        new_dead_letters: row.map_or(0, |row| row.new_dead_letters),
    })
}

/// Returns whether the group is a sink whose store can keep dead letters.
fn can_dead_letter(stored: &StoredGroupState) -> bool {
    let writes_to_kafka = stored.section.as_ref().is_some_and(|section| section.target.cluster().is_some());
    stored.kind == GroupKind::Sink && !stored.lacks_controls && !writes_to_kafka
}

/// Returns the age of a record, if its time is known.
fn record_age(record: Option<NextRecord>, now_ms: i64) -> Option<Duration> {
    match record? {
        NextRecord::At(then) => {
            Some(Duration::from_millis(now_ms.saturating_sub(then).max(0).unsigned_abs()))
        }
        _ => None,
    }
}

/// Adapts a diagnosis to a partition that another program reads, and returns its severity.
/// `lacks_only_group` says that the ends of the partition are known, but its consumer group is not.
fn adapt_to_consumer(
    found: &mut PartitionDiagnosis,
    stalled_for: Option<Duration>,
    lacks_only_group: bool,
) -> Severity {
    // Our commands do not apply to another program, and it never claims a partition.
    found.advice = None;
    found.alternatives = Vec::new();

    let level = Severity::of(found.state);
    match (found.state, stalled_for) {
        (PartitionState::Claiming, _) => {
            found.state = PartitionState::Running;
            Severity::Ok
        }
        (PartitionState::Unknown, Some(waited)) => {
            found.state = PartitionState::Stalled;
            found.reason =
                Some(format!("records are waiting, but none was committed for {} s", waited.as_secs()));
            level
        }
        (PartitionState::Unknown, None) if lacks_only_group => {
            found.reason = Some("its consumer group is not known. Name it with --group".to_owned());
            Severity::Ok
        }
        _ => level,
    }
}

/// Adapts a diagnosis to a consumer group that belongs to another configuration file.
fn adapt_to_other_file(found: &mut PartitionDiagnosis) {
    // A command would run with our configuration file, and so act on another group.
    found.advice = None;
    found.alternatives = Vec::new();

    if found.reason.is_none() && found.state == PartitionState::NoProcess {
        let hint = "the configuration file has no sink with this consumer group. Start it with its own file. \
                    If it is retired, delete its offsets, without which it cannot continue";
        found.reason = Some(hint.to_owned());
    }
}

/// Returns the consumer or the process that is shown as the owner of a partition.
fn shown_owner(
    kind: GroupKind,
    facts: &PartitionFacts<'_>,
    members: Option<&GroupMembers>,
    used_by: SnapshotUse,
) -> Option<String> {
    let member = members.and_then(|members| members.owner(facts.place));
    match kind {
        GroupKind::Consumer => member.map(|member| format!("{} at {}", member.client_id, member.host)),
        // The row keeps the name of a process that is gone.
        _ if used_by == SnapshotUse::Page
            && members.is_some_and(|members| member.is_none() && !members.is_rebalancing) =>
        {
            None
        }
        _ => facts.row.and_then(|row| row.owner.clone()),
    }
}

fn reading(sink: &SinkStatus) -> LagReading {
    let offsets = sink.partitions.iter().filter_map(|partition| partition.stored_offset);
    LagReading {
        lag: sink.flow.lag_records,
        position: offsets.clone().reduce(i64::saturating_add).filter(|_| sink.kind != GroupKind::Relay),
        partitions: offsets.count(),
        epochs: sink
            .partitions
            .iter()
            .filter_map(|partition| partition.owner_epoch)
            .reduce(i64::saturating_add),
        is_local: false,
    }
}

fn add_trend(sink: &mut SinkStatus, history: &LagHistory) {
    let points = history.points(&sink.group, reading(sink).partitions);
    let flow = &mut sink.flow;
    flow.records_per_second = points.last().and_then(|point| point.records_per_second);
    (flow.trend, flow.catch_up_seconds) = trend::of(&points, flow.lag_seconds);
    flow.history = points;
    let holds_records = |partition: &PartitionStatus| {
        let lag = if sink.kind == GroupKind::Relay { flow.lag_records } else { partition.lag_records };
        let may_move = matches!(
            partition.state,
            PartitionState::Running
                | PartitionState::Claiming
                | PartitionState::Rebalancing
                | PartitionState::Unknown
        );
        !may_move && lag.is_some_and(|lag| lag > 0)
    };
    if sink.partitions.iter().any(holds_records) {
        (flow.trend, flow.catch_up_seconds) = (LagTrend::NotMoving, None);
    }
}

/// Marks the partitions that are behind, which depends on the throughput, and puts the worst first. The
/// others stay in the order of their names, because their lags change all the time.
fn rank_partitions(sink: &mut SinkStatus) {
    let rate = sink.flow.records_per_second;
    for partition in &mut sink.partitions {
        partition.is_behind =
            partition.lag_records.is_some_and(|lag| trend::is_behind(lag, partition.lag_seconds, rate));
    }

    sink.partitions.sort_by_cached_key(|partition| {
        Reverse((partition.worst_level(), partition.lag_records.filter(|_| partition.is_behind)))
    });
}

fn total(sinks: &[SinkStatus]) -> LagAndThroughput {
    // Without its configuration, the outbox of a relay is not watched at all.
    let flows = sinks
        .iter()
        .filter(|sink| sink.kind != GroupKind::Relay || sink.outbox.is_some())
        .map(|sink| &sink.flow);

    let point = |(index, first): (usize, &HistoryPoint)| {
        let points = flows.clone().filter_map(move |flow| flow.history.get(index));
        HistoryPoint {
            at_ms: first.at_ms,
            lag_records: points.clone().filter_map(|point| point.lag_records).reduce(i64::saturating_add),
            records_per_second: points.filter_map(|point| point.records_per_second).reduce(|a, b| a + b),
        }
    };
    let history: Vec<HistoryPoint> =
        sinks.first().iter().flat_map(|sink| &sink.flow.history).enumerate().map(point).collect();

    let lag_records = history.last().and_then(|point| point.lag_records);
    let trend = flows.clone().map(|flow| flow.trend).max().unwrap_or_default();
    let catch_up_seconds = flows.clone().filter_map(|flow| flow.catch_up_seconds).reduce(f64::max);
    LagAndThroughput {
        lag_records,
        lag_is_partial: lag_records.is_some()
            && flows.clone().any(|flow| flow.lag_is_partial || flow.lag_records.is_none()),
        lag_seconds: oldest(flows.clone().map(|flow| (flow.lag_records, flow.lag_seconds))),
        records_per_second: history.last().and_then(|point| point.records_per_second),
        trend,
        catch_up_seconds: catch_up_seconds.filter(|_| trend == LagTrend::CatchingUp),
        history,
    }
}

#[cfg(test)]
pub(crate) mod tests;
