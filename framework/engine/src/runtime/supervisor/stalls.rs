//! The table of a sink's stalls and their reasons. The log, `/readyz`, the metrics and the offset rows all
//! report from this one table.
//!
//! This module does no I/O. Invariants:
//! - A stall is logged once however often it is retried, and again only when its kind changes.
//! - The code that raises a stall also clears it.
//! - A stall that has not lasted three seconds appears only in the log.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::model::record::TopicPartition;

/// A problem counts as a lasting stall after this long.
const LASTING: Duration = Duration::from_secs(3);
/// The maximum number of different kinds that are logged for one stall.
const LOGGED_KINDS_MAX: usize = 8;

/// The kind of a [`StallCause::Topic`] stall for a topic that does not exist.
pub(crate) const ABSENT: &str = "absent";
/// The kind of a [`StallCause::Topic`] stall for a topic that we may not read.
pub(crate) const REFUSED: &str = "refused";

/// What a stall affects: the whole sink, a topic or a partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StallScope {
    /// The sink as a whole.
    Sink,
    Topic(Arc<str>),
    Partition(TopicPartition),
}

impl StallScope {
    /// Returns the topic and the partition for the fields of a log line.
    pub(crate) fn log_fields(&self) -> (Option<&str>, Option<i32>) {
        match self {
            Self::Sink => (None, None),
            Self::Topic(topic) => (Some(topic), None),
            Self::Partition(place) => (Some(&place.topic), Some(place.partition)),
        }
    }
}

impl fmt::Display for StallScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sink => f.write_str("the sink"),
            Self::Topic(topic) => write!(f, "topic {topic}"),
            Self::Partition(place) => place.fmt(f),
        }
    }
}

impl From<&TopicPartition> for StallScope {
    fn from(place: &TopicPartition) -> Self {
        Self::Partition(place.clone())
    }
}

/// The cause of a stall. Each cause is raised and cleared by one part of the supervisor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StallCause {
    /// A relay is not publishing. This variant sorts first, so that an offset row shows the underlying cause
    /// instead if there is one.
    Outbox,
    /// The brokers do not answer.
    Kafka,
    /// The brokers answer, but not the leader of this partition.
    Leader,
    /// The brokers reject our login.
    Login,
    /// The sink cannot join its consumer group, or has not received a partition that the group assigned to
    /// it.
    Group,
    /// The topic does not exist, may not be read, or delivers errors instead of records.
    Topic,
    /// The database is unreachable, denies access, or is out of space.
    Database,
    /// The schema registry does not return a schema that records refer to.
    Registry,
    /// There is a problem with the target table or with one of oncesink's own tables.
    Table,
    /// The partition's offset row cannot be claimed, or its position in the log cannot be checked.
    Claim,
    /// The partition has stopped and is waiting for an operator.
    Stopped,
    /// The partition is assigned to a group member that is not one of this sink's processes.
    ForeignMember,
    /// The sink has ended by itself.
    Ended,
}

impl StallCause {
    pub(crate) const ALL: [Self; 13] = [
        Self::Kafka,
        Self::Login,
        Self::Group,
        Self::Topic,
        Self::Database,
        Self::Table,
        Self::Claim,
        Self::Stopped,
        Self::ForeignMember,
        Self::Ended,
        Self::Outbox,
        Self::Registry,
        Self::Leader,
    ];

    /// Returns the label value for the metric `oncesink_standstills`.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::Outbox => "outbox",
            Self::Kafka => "kafka",
            Self::Leader => "leader",
            Self::Login => "login",
            Self::Group => "group",
            Self::Topic => "topic",
            Self::Database => "database",
            Self::Registry => "registry",
            Self::Table => "table",
            Self::Claim => "claim",
            Self::Stopped => "stopped",
            Self::ForeignMember => "stranger",
            Self::Ended => "ended",
        }
    }
}

/// One ongoing stall.
#[derive(Clone, Debug)]
struct Stall {
    /// The reason and the fix, for operators.
    reason: String,
    since: Instant,
    /// The kinds of this stall that have been logged.
    logged_kinds: Vec<String>,
    /// Whether the stall is usually transient and has not been logged yet. It is logged once it has lasted.
    is_delayed: bool,
    /// When the stall expires unless it is raised again. This is for causes whose end is not reported.
    until: Option<Instant>,
}

impl Stall {
    fn new(since: Instant) -> Self {
        Self { reason: String::new(), since, logged_kinds: Vec::new(), is_delayed: false, until: None }
    }

    fn lasts(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.since) >= LASTING
    }
}

/// A change to the stall reason that the database shows for a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StallNote {
    pub(crate) place: TopicPartition,
    /// The reason, or `None` if the partition is making progress again.
    pub(crate) reason: Option<String>,
    /// Whether the partition's offset row cannot be claimed, and so cannot be written.
    pub(crate) unclaimed: bool,
}

/// All current stalls of a sink.
#[derive(Clone, Debug, Default)]
pub(crate) struct StallTable {
    stalls: BTreeMap<(StallScope, StallCause), Stall>,
    /// The reasons that are stored in the database. They are kept for partitions that were revoked, because
    /// those may come back.
    noted: BTreeMap<TopicPartition, String>,
}

impl StallTable {
    /// Raises a stall, and returns whether it should be logged. `kind` decides whether the stall has changed,
    /// because `reason` may contain numbers that change all the time.
    pub(crate) fn raise_stall(
        &mut self,
        scope: StallScope,
        cause: StallCause,
        kind: &str,
        reason: &str,
        now: Instant,
    ) -> bool {
        let stall = self.stalls.entry((scope, cause)).or_insert_with(|| Stall::new(now));
        reason.clone_into(&mut stall.reason);
        (stall.is_delayed, stall.until) = (false, None);
        let is_new = stall.logged_kinds.len() < LOGGED_KINDS_MAX
            && !stall.logged_kinds.iter().any(|logged| logged == kind);
        if is_new {
            stall.logged_kinds.push(kind.to_owned());
        }
        is_new
    }

    /// Raises a stall that is usually transient. It is not logged until
    /// [`take_due_warnings`](Self::take_due_warnings) returns it.
    pub(crate) fn raise_delayed_stall(
        &mut self,
        scope: StallScope,
        cause: StallCause,
        reason: &str,
        now: Instant,
    ) {
        let fresh = || Stall { is_delayed: true, ..Stall::new(now) };
        let stall = self.stalls.entry((scope, cause)).or_insert_with(fresh);
        if stall.is_delayed {
            reason.clone_into(&mut stall.reason);
        }
    }

    /// Returns the delayed stalls that have now lasted long enough to be logged. Each is returned only once.
    pub(crate) fn take_due_warnings(&mut self, now: Instant) -> Vec<(StallScope, String)> {
        let due = self.stalls.iter_mut().filter(|(_, stall)| stall.is_delayed && stall.lasts(now));
        due.map(|((scope, _), stall)| {
            stall.is_delayed = false;
            (scope.clone(), stall.reason.clone())
        })
        .collect()
    }

    /// Raises a stall whose end is not reported. It expires unless it is raised again within `lasts`.
    pub(crate) fn raise_expiring_stall(
        &mut self,
        lasts: Duration,
        scope: StallScope,
        cause: StallCause,
        kind: &str,
        reason: &str,
        now: Instant,
    ) -> bool {
        let is_new = self.raise_stall(scope.clone(), cause, kind, reason, now);
        if let Some(stall) = self.stalls.get_mut(&(scope, cause)) {
            stall.until = Some(now + lasts);
        }
        is_new
    }

    /// Clears a stall. Returns how long it lasted, if it existed and was logged.
    pub(crate) fn clear_stall(
        &mut self,
        scope: &StallScope,
        cause: StallCause,
        now: Instant,
    ) -> Option<Duration> {
        // Fast path: there are usually no stalls.
        if self.stalls.is_empty() {
            return None;
        }
        let stall = self.stalls.remove(&(scope.clone(), cause)).filter(|stall| !stall.is_delayed)?;
        Some(now.saturating_duration_since(stall.since))
    }

    /// Removes the stalls that have expired, and those of partitions that are no longer assigned here.
    pub(crate) fn tidy(
        &mut self,
        now: Instant,
        is_here: impl Fn(&TopicPartition) -> bool,
        is_halted: impl Fn(&TopicPartition) -> bool,
    ) {
        self.stalls.retain(|(scope, cause), stall| {
            let gone = match (scope, cause) {
                // These stalls are about a partition that is not here, so they end when it arrives.
                (StallScope::Partition(place), StallCause::ForeignMember | StallCause::Group) => {
                    is_here(place)
                }
                (StallScope::Partition(place), StallCause::Stopped) => !is_halted(place),
                (StallScope::Partition(place), _) => !is_here(place),
                _ => false,
            };
            !gone && stall.until.is_none_or(|until| until > now)
        });
    }

    /// Returns the partitions that have a stall with this cause.
    pub(crate) fn partitions_with(&self, cause: StallCause) -> Vec<TopicPartition> {
        let places = self.stalls.keys().filter_map(|key| match key {
            (StallScope::Partition(place), found) if *found == cause => Some(place.clone()),
            _ => None,
        });
        places.collect()
    }

    /// Returns whether this stall is raised, however briefly.
    pub(crate) fn holds(&self, scope: &StallScope, cause: StallCause) -> bool {
        self.stalls.contains_key(&(scope.clone(), cause))
    }

    /// Returns whether this stall was raised with a known reason, and not only as a [delayed
    /// one](Self::raise_delayed_stall).
    pub(crate) fn is_logged(&self, scope: &StallScope, cause: StallCause) -> bool {
        self.stalls.get(&(scope.clone(), cause)).is_some_and(|stall| !stall.logged_kinds.is_empty())
    }

    /// Returns whether a partition has a lasting stall, either its own or that of its topic or sink.
    pub(crate) fn lasts(&self, place: &TopicPartition, now: Instant) -> bool {
        self.lasting(now).any(|(scope, ..)| match scope {
            StallScope::Partition(stalled) => stalled == place,
            StallScope::Topic(topic) => *topic == place.topic,
            StallScope::Sink => true,
        })
    }

    /// Returns when the most recent lasting stall with this cause began.
    pub(crate) fn since(&self, cause: StallCause, now: Instant) -> Option<Instant> {
        let of_it = self.stalls.iter().filter(|((_, found), stall)| *found == cause && stall.lasts(now));
        of_it.map(|(_, stall)| stall.since).max()
    }

    /// Returns the lasting stalls, starting with those of the whole sink.
    pub(crate) fn lasting(&self, now: Instant) -> impl Iterator<Item = (&StallScope, StallCause, &str)> {
        // The end of a sink is never transient, so it counts at once.
        let lasting = self
            .stalls
            .iter()
            .filter(move |((_, cause), stall)| *cause == StallCause::Ended || stall.lasts(now));
        lasting.map(|((scope, cause), stall)| (scope, *cause, stall.reason.as_str()))
    }

    /// Returns the changes that bring the stall reasons in the database up to date. Stopped partitions are
    /// left out, because they have their own state there.
    pub(crate) fn notes(&self, now: Instant) -> Vec<StallNote> {
        let mut notes: BTreeMap<&TopicPartition, Option<(&str, bool)>> =
            self.noted.keys().map(|place| (place, None)).collect();
        for (scope, cause, reason) in self.lasting(now) {
            if let StallScope::Partition(place) = scope
                && cause != StallCause::Stopped
            {
                notes.insert(
                    place,
                    Some((
                        reason,
                        matches!(cause, StallCause::Claim | StallCause::ForeignMember | StallCause::Group),
                    )),
                );
            }
        }

        let due = notes.into_iter().filter(|(place, say)| match (self.noted.get(*place), say) {
            // The reason of an unclaimed row is stored as an event, and only once per stall.
            (Some(_), Some((_, true))) => false,
            (noted, say) => noted.map(String::as_str) != say.map(|(reason, _)| reason),
        });
        due.map(|(place, say)| StallNote {
            place: place.clone(),
            reason: say.map(|(reason, _)| reason.to_owned()),
            unclaimed: say.is_some_and(|(_, unclaimed)| unclaimed),
        })
        .collect()
    }

    /// Records the reason that the database now has for a partition.
    pub(crate) fn noted(&mut self, place: &TopicPartition, reason: Option<String>) {
        match reason {
            Some(reason) => self.noted.insert(place.clone(), reason),
            None => self.noted.remove(place),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Instant {
        use std::sync::OnceLock;
        static BEGAN: OnceLock<Instant> = OnceLock::new();
        *BEGAN.get_or_init(Instant::now) + Duration::from_secs(seconds)
    }

    fn place(partition: i32) -> TopicPartition {
        TopicPartition::new("t", partition)
    }

    #[test]
    fn a_cause_is_news_once_and_again_when_it_changes() {
        let mut table = StallTable::default();
        let mut group =
            |kind, seconds| table.raise_stall(StallScope::Sink, StallCause::Group, kind, kind, at(seconds));
        assert!(group("no right", 0) && !group("no right", 1));
        assert!(group("full", 2) && !group("no right", 3), "one that changes to and fro says nothing new");
        assert_eq!(table.lasting(at(4)).map(|(.., reason)| reason).collect::<Vec<_>>(), ["no right"]);
        assert_eq!(
            table.clear_stall(&StallScope::Sink, StallCause::Group, at(9)),
            Some(Duration::from_secs(9))
        );
        assert!(
            table.raise_stall(StallScope::Sink, StallCause::Group, "full", "full", at(10)),
            "it begins anew"
        );
    }

    #[test]
    fn what_passes_is_no_standstill_and_what_is_over_is_gone() {
        let mut table = StallTable::default();
        table.raise_stall((&place(0)).into(), StallCause::Claim, "", "held", at(0));
        table.raise_stall((&place(1)).into(), StallCause::Stopped, "", "bad", at(0));
        table.raise_stall((&place(2)).into(), StallCause::ForeignMember, "", "elsewhere", at(0));
        table.raise_expiring_stall(
            Duration::from_secs(5),
            StallScope::Sink,
            StallCause::Login,
            "",
            "login",
            at(0),
        );
        assert_eq!(table.lasting(at(2)).count(), 0);
        assert_eq!(table.lasting(at(3)).count(), 4);
        table.tidy(at(4), |place| place.partition != 2, |_| true);
        assert!(table.holds(&StallScope::Sink, StallCause::Login));
        table.tidy(at(6), |place| place.partition == 1, |_| false);
        let left: Vec<StallCause> = table.lasting(at(6)).map(|(_, cause, _)| cause).collect();
        assert_eq!(left, [StallCause::ForeignMember], "others have it, and that stays true");
        table.tidy(at(7), |_| true, |_| false);
        assert_eq!(table.lasting(at(7)).count(), 0, "it came back");
    }

    #[test]
    fn what_often_passes_is_told_when_it_has_lasted_and_once() {
        let mut table = StallTable::default();
        let scope = || StallScope::Topic("t".into());
        table.raise_delayed_stall(scope(), StallCause::Topic, "unknown", at(0));
        assert_eq!(
            (table.take_due_warnings(at(2)), table.clear_stall(&scope(), StallCause::Topic, at(2))),
            (Vec::new(), None)
        );
        table.raise_delayed_stall(scope(), StallCause::Topic, "unknown", at(3));
        assert_eq!(table.take_due_warnings(at(6)), [(scope(), "unknown".to_owned())]);
        table.raise_delayed_stall(scope(), StallCause::Topic, "unknown", at(7));
        assert_eq!(table.take_due_warnings(at(20)), []);
        assert_eq!(table.clear_stall(&scope(), StallCause::Topic, at(20)), Some(Duration::from_secs(17)));
    }

    #[test]
    fn a_hint_does_not_pass_for_the_cause() {
        let mut table = StallTable::default();
        table.raise_delayed_stall(StallScope::Sink, StallCause::Group, "not taken back", at(0));
        assert_eq!(table.take_due_warnings(at(5)).len(), 1);
        assert!(!table.is_logged(&StallScope::Sink, StallCause::Group));
        assert!(table.raise_stall(StallScope::Sink, StallCause::Group, "full", "full", at(6)));
        assert!(table.is_logged(&StallScope::Sink, StallCause::Group));
    }

    #[test]
    fn a_cause_without_an_end_does_not_lapse_with_the_one_before_it() {
        let mut table = StallTable::default();
        table.raise_expiring_stall(
            Duration::from_secs(5),
            StallScope::Sink,
            StallCause::Login,
            "",
            "refused",
            at(0),
        );
        table.raise_stall(StallScope::Sink, StallCause::Login, "token", "no token", at(1));
        table.tidy(at(60), |_| true, |_| false);
        assert_eq!(table.lasting(at(60)).map(|(.., reason)| reason).collect::<Vec<_>>(), ["no token"]);
    }

    #[test]
    fn rows_are_told_once_what_holds_them_up_and_once_that_they_move() {
        let mut table = StallTable::default();
        table.raise_stall((&place(0)).into(), StallCause::Table, "", "no table", at(0));
        table.raise_stall((&place(1)).into(), StallCause::Stopped, "", "has a state of its own", at(0));
        assert_eq!(table.notes(at(1)), []);
        let note = |reason: Option<&str>| StallNote {
            place: place(0),
            reason: reason.map(str::to_owned),
            unclaimed: false,
        };
        assert_eq!(table.notes(at(3)), [note(Some("no table"))]);
        table.noted(&place(0), Some("no table".into()));
        assert_eq!(table.notes(at(4)), []);
        table.raise_stall((&place(0)).into(), StallCause::Table, "", "no grant", at(5));
        assert_eq!(table.notes(at(5)), [note(Some("no grant"))]);
        table.clear_stall(&(&place(0)).into(), StallCause::Table, at(6));
        assert_eq!(table.notes(at(6)), [note(None)]);
        table.noted(&place(0), None);
        assert_eq!(table.notes(at(7)), []);
    }
}
