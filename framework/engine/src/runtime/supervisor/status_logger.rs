//! Writes the log of a running sink: one line for each change of state, and none for each record.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::clients::kafka::PartitionBounds;
use crate::config::SinkConfig;
use crate::model::custom_sink::stray_commit;
use crate::model::decision::Decision;
use crate::model::record::TopicPartition;
use crate::model::store::halts::{ACCEPT_GAPS, PURGED_GAP};
use crate::model::tables::target_tables;
use crate::runtime::supervisor::catch_up::CatchUpTracker;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::preflight::StartupCheckReport;
use crate::runtime::supervisor::sinks::SinkOutcome;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::state::{HaltCategory, PartitionHalt, PartitionMachine};
use crate::runtime::supervisor::watchers::open_transactions::OpenTransactionTracker;
use crate::util::command_hints;
use crate::util::names;
use crate::util::plural::counted;

/// After this long without an assignment, the log says that the sink is waiting for its group.
const GROUP_SLOW: Duration = Duration::from_secs(2);
/// After this long, the default session timeout of a killed member does not explain the wait.
const JOIN_OVERDUE: Duration = Duration::from_secs(12);

/// For this long, further partitions that stop for the same reason refer to the line that explained it.
const EXPLANATION_KEPT: Duration = Duration::from_secs(60);

/// A bad record whose reason and remedies have been logged in full.
struct ExplainedStop {
    reason: String,
    first: TopicPartition,
    /// The other partitions of the topic that have since stopped for this reason.
    others: Vec<i32>,
    at: Instant,
}

/// Logs a sink's changes of state, and collects what the next line has to summarize.
pub(crate) struct StatusLogger {
    name: Arc<str>,
    group: Arc<str>,
    writers: usize,
    targets: String,
    started: Instant,
    joined: bool,
    waited: bool,
    claimed: BTreeMap<TopicPartition, i64>,
    live: Arc<LiveSink>,
    open_transactions: OpenTransactionTracker,
    catch_up: CatchUpTracker,
    explained_stops: Vec<ExplainedStop>,
}

impl StatusLogger {
    pub(crate) fn new(settings: &SinkConfig, checked: &StartupCheckReport, live: &Arc<LiveSink>) -> Self {
        let prefix = format!("{}: ", settings.name);
        let mut targets: Vec<&str> =
            checked.targets.values().map(|target| target.strip_prefix(&prefix).unwrap_or(target)).collect();
        targets.sort_unstable();
        targets.dedup();
        live.set_goal(&checked.ends);
        Self {
            name: Arc::clone(&settings.name),
            group: Arc::clone(&settings.group),
            writers: settings.writers,
            targets: names::list(targets.iter().flat_map(|target| target_tables(target))),
            started: Instant::now(),
            joined: false,
            waited: false,
            claimed: BTreeMap::new(),
            live: Arc::clone(live),
            open_transactions: OpenTransactionTracker::default(),
            catch_up: CatchUpTracker::new(),
            explained_stops: Vec::new(),
        }
    }

    pub(crate) fn joined(&mut self) {
        self.joined = true;
    }

    pub(crate) fn assigned(&mut self, partitions: usize) {
        self.joined = true;
        tracing::debug!(sink = &*self.name, "{} assigned", counted(partitions, "partition"));
    }

    pub(crate) fn tick(&mut self) {
        if !self.joined && self.started.elapsed() > JOIN_OVERDUE {
            let reason = format!(
                "group {}: the sink has not been able to join yet. The group may be waiting for another member, or its \
                 coordinator is not answering. An unanswered join is retried after max.poll.interval.ms",
                self.group
            );
            self.live.stall_table().raise_delayed_stall(
                StallScope::Sink,
                StallCause::Group,
                &reason,
                Instant::now(),
            );
        }
        if !self.joined && !self.waited && self.started.elapsed() > GROUP_SLOW {
            self.waited = true;
            tracing::info!(
                "{}: waiting for the consumer group to assign partitions. A member that was killed \
                 keeps its partitions until its session times out (10 s by default)",
                self.name
            );
        }
    }

    pub(crate) fn claimed(&mut self, place: &TopicPartition, offset: i64) {
        tracing::debug!("{place} claimed at offset {offset}");
        // Collect the claim for the summary line that `settled` logs. A partition with a table problem is
        // left out, because it is claimed again for every retry. So is the ledger partition of a relay.
        if !self.live.stall_table().holds(&place.into(), StallCause::Table) && !self.live.is_of_relay() {
            self.claimed.insert(place.clone(), offset);
        }
    }

    /// Raises a stall for a partition that fails while others continue. It is logged at the start and when
    /// the error changes, but not for each attempt.
    pub(crate) fn report_failure(
        &self,
        place: &TopicPartition,
        reason: &str,
        sql_state: Option<String>,
        outlook: &str,
    ) {
        // Without a SQLSTATE, the text identifies the problem. A changed number alone does not make a new
        // one.
        let kind = sql_state.unwrap_or_else(|| reason.chars().filter(|c| !c.is_ascii_digit()).collect());
        self.live.raise_stall(place.into(), StallCause::Table, &kind, reason, outlook);
    }

    /// Clears a partition's stalls, because it has stored records or has caught up.
    pub(crate) fn on_progress(&self, place: &TopicPartition) {
        let scope = StallScope::from(place);
        self.live.clear_stall(&scope, StallCause::Table);
        self.live.clear_stall(&scope, StallCause::Topic);
        // Under a quota, partitions wait too often to log each recovery.
        self.live.stall_table().clear_stall(&scope, StallCause::Kafka, Instant::now());
        // The writer logs the recovery from these causes itself.
        self.live.stall_table().clear_stall(&scope, StallCause::Database, Instant::now());
        self.live.stall_table().clear_stall(&scope, StallCause::Registry, Instant::now());
    }

    /// Logs one line for a burst of claims, once all of them have finished.
    pub(crate) fn settled(&mut self, settled: bool, partitions: &PartitionMachine) {
        if !settled || self.claimed.is_empty() {
            return;
        }
        let claimed = std::mem::take(&mut self.claimed);
        let still = claimed.keys().filter(|place| partitions.get(place).is_some()).count();
        let from = match (claimed.values().min(), claimed.values().max()) {
            (Some(0), Some(0)) => "from offset 0".to_owned(),
            _ => "from stored offsets".to_owned(),
        };
        tracing::info!(
            "{}: {} claimed {from}, into {}, {}, group {}",
            self.name,
            counted(still, "partition"),
            self.targets,
            counted(self.writers, "writer"),
            self.group
        );
    }

    pub(crate) fn stored(&mut self, place: &TopicPartition, records: usize) {
        self.on_progress(place);
        self.live.has_stored(Instant::now());
        self.catch_up.stored(records, Instant::now());
    }

    /// Publishes the end offsets to the metrics, and logs when all partitions of this process have caught up.
    pub(crate) fn ends(&mut self, ends: &[(TopicPartition, Option<i64>, PartitionBounds)]) {
        let live = Arc::clone(&self.live);
        let mut shown = live.partitions();
        let mut is_behind = false;
        for (place, stored, ends) in ends {
            if let Some(shown) = shown.get_mut(place) {
                let previous = shown.ends.zip(shown.stored).filter(|_| shown.state == "running");
                is_behind |= previous.is_some_and(|((_, ends), stored)| stored < ends.last_stable);
                shown.ends = Some((*stored, *ends));
            }
        }

        let blocked = shown.values().any(|shown| matches!(shown.state, "blocked" | "claiming"));
        let mut running = shown.values().filter(|shown| shown.state == "running").peekable();
        let caught_up = !blocked
            && running.peek().is_some()
            && running.all(|shown| {
                shown.ends.zip(shown.stored).is_some_and(|((_, ends), stored)| stored >= ends.last_stable)
            });
        drop(shown);

        for (place, held) in self.open_transactions.look(ends, Instant::now()) {
            tracing::warn!(
                topic = &*place.topic,
                partition = place.partition,
                offset = held.offset,
                "{place}@{} is blocked by a Kafka transaction that has been open for 15 minutes. Later \
                 records cannot be read until it ends. If its producer will not return, abort the \
                 transaction, which discards its records: kafka-transactions.sh --bootstrap-server ... \
                 abort --topic {} --partition {} --start-offset {}",
                held.offset,
                place.topic,
                place.partition,
                held.offset
            );
        }

        self.catch_up.set_behind(is_behind, Instant::now());
        if caught_up
            && let Some((records, took)) = self.catch_up.reached_end(Instant::now())
            && !live.is_of_relay()
        {
            let (records, seconds) = (counted(records, "record"), took.as_secs_f64());
            tracing::info!("{}: caught up: {records} in {seconds:.1} s", self.name);
        }
    }

    /// Logs a short line if another partition has just stopped for this reason. Returns whether it did.
    fn log_repeated_stop(&mut self, place: &TopicPartition, reason: &str, offset: i64) -> bool {
        let topic = &*place.topic;
        let partition = place.partition;

        // A partition that stops again after `resume` gets a new explanation.
        self.explained_stops.retain(|stop| {
            let includes =
                stop.first == *place || (&*stop.first.topic == topic && stop.others.contains(&partition));
            stop.at.elapsed() < EXPLANATION_KEPT && !includes
        });

        let same =
            self.explained_stops.iter_mut().find(|stop| stop.reason == reason && &*stop.first.topic == topic);
        let Some(stop) = same else {
            let stop = ExplainedStop {
                reason: reason.to_owned(),
                first: place.clone(),
                others: Vec::new(),
                at: Instant::now(),
            };
            self.explained_stops.push(stop);
            return false;
        };

        let mut line = format!("{place}@{offset} stopped: the reason is the same as for {}", stop.first);
        if stop.others.is_empty() {
            let resume = command_hints::command(format_args!("resume {} {topic}", self.name));
            line += &format!(".\n  To resume all stopped and paused partitions of the topic, run: {resume}");
        }
        stop.others.push(partition);
        let decision = Decision::of_stored_reason(reason).map(Decision::name);
        tracing::error!(topic, partition, offset, decision, "{line}");
        true
    }

    /// Logs that a partition has halted: the reason, how many partitions continue, and the command that fixes
    /// it.
    pub(crate) fn halted(
        &mut self,
        place: &TopicPartition,
        halt: &PartitionHalt,
        stored: Option<i64>,
        running: usize,
        can_dead_letter: bool,
    ) {
        let is_bad_record = matches!(halt.category, HaltCategory::Stopped) && halt.bad_record;
        if is_bad_record && self.log_repeated_stop(place, &halt.reason, stored.unwrap_or(0)) {
            return;
        }

        let name = &self.name;
        let at = stored.map(|offset| format!("@{offset}")).unwrap_or_default();
        let flow = describe_running(running);
        let to_resume = command_hints::command(format_args!("resume {name} {place}"));
        let or_dead_letter = if can_dead_letter { dead_letter_hint(name, place) } else { String::new() };
        let topic = &*place.topic;
        let partition = place.partition;

        match halt.category {
            HaltCategory::Refused => tracing::error!(
                topic,
                partition,
                offset = stored,
                "{place} refused: {}. Nothing was changed. {flow}. {}",
                halt.reason,
                halt.after_refusal(name, &place.topic)
            ),
            HaltCategory::Paused => {
                tracing::warn!(
                    topic,
                    partition,
                    offset = stored,
                    "{place}{at} paused: {}. {flow}. To continue, run: {to_resume}",
                    halt.reason
                );
            }
            HaltCategory::Stopped if halt.bad_record => {
                let offset = stored.unwrap_or(0);
                let to_skip = format_args!("skip {name} {place} --expect {offset} --reason \"...\"");
                let to_skip = command_hints::command(to_skip);
                tracing::error!(
                    topic,
                    partition,
                    offset = stored,
                    decision = Decision::of_stored_reason(&halt.reason).map(Decision::name),
                    "{place}{at} stopped: {}. {flow}. Offset {offset} and later records have not been \
                     written.\n  After fixing the table or the producer, run: {to_resume}\n  A change of the \
                     configuration or of your own code needs a restart of the sink.{or_dead_letter}\n  To \
                     skip the record, which loses it, run: {to_skip}",
                    halt.reason
                );
            }
            HaltCategory::TooManyBadRecords if halt.is_stray_commit() => {
                let (purpose, options) = stray_commit::advice(&halt.reason, stored.unwrap_or(0));
                let reset =
                    command_hints::command(format_args!("reset {name} {place} {options} --reason \"...\""));
                tracing::error!(
                    topic,
                    partition,
                    offset = stored,
                    "{place}{at} stopped: {}. {flow}. {purpose}, run: {reset}",
                    halt.reason
                );
            }
            HaltCategory::TooManyBadRecords => {
                tracing::error!(
                    topic,
                    partition,
                    offset = stored,
                    "{place}{at} stopped: {}. {flow}. To continue, run: {to_resume}{or_dead_letter}",
                    halt.reason
                );
            }
            HaltCategory::Stopped if halt.reason.starts_with(PURGED_GAP) => {
                let accept =
                    command_hints::command(format_args!("resume {name} --accept-damage --reason \"...\""));
                tracing::error!(
                    topic,
                    partition,
                    offset = stored,
                    "{place}{at} stopped: {}. {flow}.\n  {ACCEPT_GAPS}, run: {accept}",
                    halt.reason
                );
            }
            HaltCategory::Stopped if halt.in_place => {
                tracing::error!(
                    topic,
                    partition,
                    offset = stored,
                    "{place}{at} stopped: {}. {flow}. To try again, run: {to_resume}",
                    halt.reason
                );
            }
            HaltCategory::Stopped => tracing::error!(
                topic,
                partition,
                offset = stored,
                "{place}{at} stopped: {}. {flow}. {}",
                halt.reason,
                halt.reset_advice(name, place)
            ),
        }
    }

    /// Logs the last line of a clean stop.
    pub(crate) fn ended(&self) {
        tracing::info!("{}: stopped; the offsets of all written records are stored", self.name);
    }

    pub(crate) fn reached(&mut self, ended: &SinkOutcome) {
        match ended {
            SinkOutcome::Short(places) => {
                tracing::error!(
                    "{}: the end is not reached, because these partitions are blocked, stopped or paused: {}",
                    self.name,
                    names::list(places)
                );
            }
            // A fatal error is logged when the sink ends.
            SinkOutcome::Fatal(_) => {}
            _ => tracing::info!("{}: the end is reached", self.name),
        }
    }
}

/// Says how many other partitions are still running.
fn describe_running(running: usize) -> String {
    match running {
        0 => "No other partition is running in this process".to_owned(),
        1 => "1 other partition is still running".to_owned(),
        more => format!("{more} other partitions are still running"),
    }
}

/// Returns the line with the command that saves a partition's bad records as dead letters.
fn dead_letter_hint(name: &str, place: &TopicPartition) -> String {
    let command = command_hints::command(format_args!("resume {name} {place} --dead-letter"));
    format!("\n  To save the bad records as dead letters and continue, run: {command}")
}
