//! Decides when a run with `until_end` is over: each partition has reached its end, or needs an operator.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use crate::clients::kafka::ClaimNumber;
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::{Row, Store};
use crate::model::tables;
use crate::runtime::supervisor::claimer::Claimer;
use crate::runtime::supervisor::live::{ASSIGNED_ELSEWHERE, LiveSink};
use crate::runtime::supervisor::preflight::StartupCheckReport;
use crate::runtime::supervisor::sinks::SinkOutcome;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::state::{AssignedPartition, PartitionMachine, PartitionState};
use crate::runtime::supervisor::watch::BackgroundTaskResult;
use crate::runtime::writer::GiveUpReason;
use crate::util::names;

/// How long a run keeps trying once only failures that need an operator are left. It is enough for a table
/// to be swapped, and for the reasons to be stored for `status`.
const GIVES_UP_AFTER: Duration = Duration::from_secs(10);
/// The timeout for reading the stored offsets.
const READ_MAX: Duration = Duration::from_secs(10);
/// The same after an interruption, when an unreachable database must not delay the exit.
const LAST_READ_MAX: Duration = Duration::from_secs(2);

/// The progress of a run with `until_end`.
pub(super) struct UntilEnd<S: Store> {
    store: Arc<S>,
    live: Arc<LiveSink>,
    to_supervisor: UnboundedSender<BackgroundTaskResult>,
    /// The end offsets that the run has to reach.
    ends: BTreeMap<TopicPartition, i64>,
    /// The topics that the configuration names, and does not only match.
    named_topics: Vec<Arc<str>>,
    /// The matched topics that could not be written at the start. Their ends are not in `ends`.
    left_out: Vec<Arc<str>>,
    /// The claim under which each partition has stored records or seen the end of its log. Until then, the
    /// log may differ from the one that its stored offset belongs to.
    confirmed: HashMap<TopicPartition, ClaimNumber>,
    is_reading_offsets: bool,
    /// Whether the latest failure of each partition needs an operator.
    needs_operator: HashMap<TopicPartition, bool>,
    halted_elsewhere: HashSet<TopicPartition>,
    /// Since when every unfinished partition has had an obstacle.
    obstructed_since: Option<Instant>,
    /// Set by an interruption. It says whether the stored offsets will show that the end was reached.
    trusts_last_offsets: Option<bool>,
}

impl<S: Store> UntilEnd<S> {
    pub(super) fn new(
        claimer: &Claimer<S>,
        checked: &StartupCheckReport,
        to_supervisor: UnboundedSender<BackgroundTaskResult>,
    ) -> Self {
        Self {
            store: Arc::clone(&claimer.store),
            live: Arc::clone(&claimer.live),
            to_supervisor,
            ends: checked.ends.clone(),
            named_topics: claimer.topics.names().to_vec(),
            left_out: checked.left_out.keys().cloned().collect(),
            confirmed: HashMap::new(),
            is_reading_offsets: false,
            needs_operator: HashMap::new(),
            halted_elsewhere: HashSet::new(),
            obstructed_since: None,
            trusts_last_offsets: None,
        }
    }

    /// Records that a partition has stored records or has seen the end of its log.
    pub(super) fn confirm(&mut self, place: &TopicPartition, claim: ClaimNumber) {
        self.confirmed.insert(place.clone(), claim);
    }

    pub(super) fn on_table_failed(&mut self, place: &TopicPartition, sql_state: Option<&str>) {
        self.needs_operator.insert(place.clone(), tables::needs_operator(sql_state));
    }

    /// Records that a partition has left its writer. A record that the database keeps rejecting, or that
    /// lacks its table, needs an operator, whereas a sink that asks for a retry expects its problem to end.
    pub(super) fn on_given_up(&mut self, place: &TopicPartition, reason: &GiveUpReason) {
        let needs_operator = match reason {
            GiveUpReason::Waiting { bad, .. } => bad.sql_state.is_some() || bad.reason.waits(),
            GiveUpReason::MissingParentRow { .. } => false,
            _ => return,
        };
        self.needs_operator.insert(place.clone(), needs_operator);
    }

    pub(super) fn set_halted_elsewhere(&mut self, places: HashSet<TopicPartition>) {
        self.halted_elsewhere = places;
    }

    /// Reads the stored offsets in the background, unless a read is in progress. They decide whether the end
    /// is reached, whichever process wrote them.
    pub(super) fn read_offsets(&mut self) {
        if self.is_reading_offsets {
            return;
        }
        self.is_reading_offsets = true;

        let places: Vec<TopicPartition> = self.ends.keys().cloned().collect();
        let store = Arc::clone(&self.store);
        let to_supervisor = self.to_supervisor.clone();
        tokio::spawn(async move {
            let rows = tokio::time::timeout(READ_MAX, store.rows(&places)).await;
            let _ = to_supervisor.send(BackgroundTaskResult::Reached(rows.ok().and_then(Result::ok)));
        });
    }

    /// Takes the result of [`Self::read_offsets`], and returns the outcome of the run if it is over.
    pub(super) fn on_offsets_read(
        &mut self,
        rows: Option<Vec<Row>>,
        partitions: &PartitionMachine,
        is_joined: bool,
    ) -> Option<SinkOutcome> {
        self.is_reading_offsets = false;
        if self.trusts_last_offsets.is_some() {
            return None;
        }

        let stored = offsets_by_partition(rows?);
        let is_finished = |place: &TopicPartition, end: i64| {
            is_far_enough(&stored, place, end) && self.is_offset_trusted(place, partitions, is_joined)
        };
        let unfinished = self.ends.iter().filter(|(place, end)| !is_finished(place, **end));
        let unfinished: Vec<TopicPartition> = unfinished.map(|(place, _)| place.clone()).collect();

        if unfinished.is_empty() {
            Some(self.outcome_at_end())
        } else if self.is_waiting_pointless(&unfinished, partitions) {
            Some(SinkOutcome::Short(unfinished))
        } else {
            None
        }
    }

    /// Records a request to stop. This must precede the release of the partitions, which forgets their
    /// claims.
    pub(super) fn on_interrupted(&mut self, partitions: &PartitionMachine, is_joined: bool) {
        // An offset that is below its end now can get there only by a commit of this log's records.
        let is_conclusive = |(place, end): (&TopicPartition, &i64)| {
            let stored = partitions.get(place).and_then(|partition| partition.stored);
            stored.is_some_and(|stored| stored < *end) || self.is_offset_trusted(place, partitions, is_joined)
        };

        let has_all_topics = matches!(self.outcome_at_end(), SinkOutcome::Reached);
        self.trusts_last_offsets = Some(has_all_topics && self.ends.iter().all(is_conclusive));
    }

    /// Returns whether an interrupted run is certain to have reached every end. Its writers must have
    /// drained.
    pub(super) async fn is_interrupted_at_end(&self) -> bool {
        if self.trusts_last_offsets != Some(true) {
            return false;
        }

        let places = Vec::from_iter(self.ends.keys().cloned());
        let Ok(Ok(rows)) = tokio::time::timeout(LAST_READ_MAX, self.store.rows(&places)).await else {
            return false;
        };

        let stored = offsets_by_partition(rows);
        self.ends.iter().all(|(place, end)| is_far_enough(&stored, place, *end))
    }

    /// Returns whether a partition's stored offset can be trusted for `until_end`.
    ///
    /// For our own partition, that requires a granted claim and confirmation from the Kafka client that the
    /// log reaches the offset. Otherwise the topic may have been recreated or truncated, and its current
    /// records would count as stored. Another process's partition is left to that process, once we have
    /// joined the group.
    fn is_offset_trusted(
        &self,
        place: &TopicPartition,
        partitions: &PartitionMachine,
        is_joined: bool,
    ) -> bool {
        match partitions.get(place) {
            None => is_joined,
            Some(AssignedPartition { lifecycle: PartitionState::Halted(halt), .. }) => halt.in_place,
            Some(partition) => self.confirmed.get(place) == Some(&partition.claim),
        }
    }

    /// Returns the result of a run that has reached all its end offsets. It is an error if a named topic is
    /// missing or a matched topic was left out.
    fn outcome_at_end(&self) -> SinkOutcome {
        let stall_table = self.live.stall_table();
        let is_missing =
            |name: &&Arc<str>| stall_table.holds(&StallScope::Topic(Arc::clone(name)), StallCause::Topic);
        let unread: Vec<&str> =
            self.named_topics.iter().filter(is_missing).chain(&self.left_out).map(|name| &**name).collect();
        if unread.is_empty() {
            return SinkOutcome::Reached;
        }

        let plural = if unread.len() == 1 { "topic" } else { "topics" };
        SinkOutcome::Fatal(Failure::fatal(format!(
            "the end of all available topics was reached, but {plural} {} cannot be read",
            names::list(&unread)
        )))
    }

    fn is_waiting_pointless(&mut self, unfinished: &[TopicPartition], partitions: &PartitionMachine) -> bool {
        let is_halted =
            |place: &TopicPartition| partitions.get(place).is_some_and(AssignedPartition::is_halted);
        if unfinished.iter().all(is_halted) {
            return true;
        }

        if !unfinished.iter().all(|place| is_halted(place) || self.has_obstacle(place)) {
            self.obstructed_since = None;
            return false;
        }

        self.obstructed_since.get_or_insert_with(Instant::now).elapsed() >= GIVES_UP_AFTER
    }

    fn has_obstacle(&self, place: &TopicPartition) -> bool {
        let is_foreign =
            self.live.partitions().get(place).is_some_and(|view| view.state == ASSIGNED_ELSEWHERE);
        let stall_table = self.live.stall_table();
        let table_needs_operator = self.needs_operator.get(place) == Some(&true)
            && stall_table.holds(&place.into(), StallCause::Table);

        is_foreign
            || table_needs_operator
            || self.halted_elsewhere.contains(place)
            || stall_table.holds(&StallScope::Topic(Arc::clone(&place.topic)), StallCause::Topic)
    }
}

fn offsets_by_partition(rows: Vec<Row>) -> HashMap<TopicPartition, i64> {
    rows.into_iter().map(|row| (row.place, row.offset)).collect()
}

fn is_far_enough(stored: &HashMap<TopicPartition, i64>, place: &TopicPartition, end: i64) -> bool {
    end == 0 || stored.get(place).is_some_and(|offset| *offset >= end)
}
