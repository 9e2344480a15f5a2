//! The pauses that are in force for partitions without a stored offset.
//!
//! A partition with a stored offset is paused by its row. A pause of a topic or a sink must also apply to the
//! partitions that get their row later. These pauses are derived from the events `paused` and `resumed`.
//!
//! Events are used because they need no migration of the internal tables. The transaction that inserts a
//! partition's first offset row reads them.
//!
//! The offset ranges of `resume --dead-letter` are events for the same reason, and are read after every
//! claim. They reach a sink through `SinkTask::controlled_through`, because only an `OperableStore` can read
//! them, and a sink runs on any `Store`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use super::controls::ALL_PARTITIONS;
use super::events::EventKind;
use super::halts::HaltKind;
use crate::model::record::TopicPartition;

/// The kind of the event that begins a pause.
pub const PAUSED: &str = EventKind::Paused.name();
/// The kind of the event that ends a pause or a stop.
pub const RESUMED: &str = EventKind::Resumed.name();

/// What a pause applies to. Wider scopes sort first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PauseScope {
    /// Every partition of the consumer group, including those of topics that appear later.
    Sink,
    /// Every partition of a topic, including those that are added later.
    Topic(Arc<str>),
    /// One partition.
    Partition(TopicPartition),
}

impl PauseScope {
    /// Returns whether this scope includes all of the other one.
    pub fn covers(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Sink, _) => true,
            (Self::Topic(topic), Self::Partition(place)) => *topic == place.topic,
            _ => self == other,
        }
    }

    /// Returns whether this scope includes the partition.
    pub fn contains(&self, place: &TopicPartition) -> bool {
        self.covers(&Self::Partition(place.clone()))
    }

    /// Returns the topic and the partition number under which its events are stored.
    pub fn stored(&self) -> TopicPartition {
        match self {
            Self::Sink => TopicPartition::new("", ALL_PARTITIONS),
            Self::Topic(topic) => TopicPartition::new(Arc::clone(topic), ALL_PARTITIONS),
            Self::Partition(place) => place.clone(),
        }
    }

    /// The inverse of [`stored`](Self::stored).
    pub fn from_stored(place: TopicPartition) -> Self {
        match place.partition {
            _ if place.topic.is_empty() => Self::Sink,
            ALL_PARTITIONS => Self::Topic(place.topic),
            _ => Self::Partition(place),
        }
    }
}

impl fmt::Display for PauseScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sink => f.write_str("the sink"),
            Self::Topic(topic) => write!(f, "topic {topic}"),
            Self::Partition(place) => place.fmt(f),
        }
    }
}

/// Returns the `state_reason` of a partition that an operator paused. The operator's text does not come
/// first, so it cannot be mistaken for one of the prefixes in the module `halts`.
pub fn stored_reason(who: &str, reason: &str) -> String {
    format!("requested by {who}: {reason}")
}

/// What separates the reason of a pause from the stop that it has replaced. It is a stored format.
const ALSO_STOPPED: &str = "; it had already stopped at offset ";

/// The `state_reason` of a paused row. A row has only one state, so this also holds an earlier stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PausedRowReason<'r> {
    /// The [reason of the pause](stored_reason).
    pub pause: &'r str,
    /// The offset at which the partition had stopped, and why.
    stop: Option<(i64, &'r str)>,
}

impl<'r> PausedRowReason<'r> {
    /// Returns the reason for pausing a row that has this offset, state and reason.
    pub fn new(pause: &'r str, offset: i64, state: Option<&str>, reason: Option<&'r str>) -> Self {
        let reason = reason.unwrap_or_default();
        let stop = HaltKind::of(state, Some(reason)).and_then(|kind| match kind {
            HaltKind::Paused => Self::parse(reason, offset).stop,
            _ => Some((offset, reason)),
        });
        Self { pause, stop }
    }

    /// Reads the reason of a paused row at this offset. A stop at another offset is over, because a reset has
    /// moved the partition.
    pub fn parse(reason: &'r str, offset: i64) -> Self {
        let with_stop = reason.split_once(ALSO_STOPPED).and_then(|(pause, stop)| {
            let (at, why) = stop.split_once(": ")?;
            Some(Self { pause, stop: (at.parse::<i64>().ok()? == offset).then_some((offset, why)) })
        });
        with_stop.unwrap_or(Self { pause: reason, stop: None })
    }

    /// Returns whether the partition had stopped when it was paused.
    pub fn is_also_stopped(self) -> bool {
        self.stop.is_some()
    }
}

impl fmt::Display for PausedRowReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.pause)?;
        self.stop.map_or(Ok(()), |(offset, why)| write!(f, "{ALSO_STOPPED}{offset}: {why}"))
    }
}

/// The reason of each pause in force. A scope without a reason was resumed within a wider pause. The
/// narrowest scope decides.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pauses(BTreeMap<PauseScope, Option<String>>);

impl Pauses {
    /// Pauses a scope, or resumes it if there is no reason. Returns whether that changed anything.
    pub fn set(&mut self, scope: &PauseScope, reason: Option<String>) -> bool {
        let before = self.0.len();
        self.0.retain(|other, _| other == scope || !scope.covers(other));
        let changed = self.0.len() < before || self.reason(scope) != reason.as_deref();
        self.0.remove(scope);
        if self.reason(scope) != reason.as_deref() {
            self.0.insert(scope.clone(), reason);
        }
        changed
    }

    /// Returns the reason if the scope is paused, by itself or as part of a wider one.
    pub fn reason(&self, scope: &PauseScope) -> Option<&str> {
        self.0.iter().rev().find(|(other, _)| other.covers(scope))?.1.as_deref()
    }

    /// Returns the paused scopes and those that are exempt from a wider pause, the widest first.
    pub(crate) fn with_exemptions(&self) -> impl Iterator<Item = (&PauseScope, Option<&str>)> {
        self.0.iter().map(|(scope, reason)| (scope, reason.as_deref()))
    }

    /// Returns the paused scopes with their reasons, the widest first.
    pub fn iter(&self) -> impl Iterator<Item = (&PauseScope, &str)> {
        self.0.iter().filter_map(|(scope, reason)| Some((scope, reason.as_deref()?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_outlasts_pauses_until_the_offset_moves() {
        let pause =
            |text, offset, state, reason| PausedRowReason::new(text, offset, Some(state), Some(reason));
        let first = pause("first", 7, "stopped", "bad: value").to_string();
        assert_eq!(first, "first; it had already stopped at offset 7: bad: value");

        assert_eq!(pause("first", 7, "paused", &first).to_string(), first);
        assert_eq!(pause("second", 7, "paused", &first).to_string(), first.replace("first", "second"));
        assert_eq!(pause("second", 8, "paused", &first).to_string(), "second");
        assert_eq!(pause("first", 7, "blocked", "no table").to_string(), "first");
    }

    #[test]
    fn the_latest_pause_or_resume_that_covers_a_partition_decides() {
        let partition = |topic: &str, number| PauseScope::Partition(TopicPartition::new(topic, number));
        let (a, mut pauses) = (PauseScope::Topic("a".into()), Pauses::default());
        assert!(!pauses.set(&a, None), "nothing was paused");
        assert!(pauses.set(&PauseScope::Sink, Some("all".into())));
        assert!(!pauses.set(&PauseScope::Sink, Some("all".into())), "the same pause again");
        assert!(pauses.set(&a, None));
        assert!(pauses.set(&partition("a", 1), Some("one".into())));
        let reasons = [partition("a", 0), partition("a", 1), partition("b", 0)];
        assert_eq!(reasons.each_ref().map(|scope| pauses.reason(scope)), [None, Some("one"), Some("all")]);
        assert!(pauses.set(&PauseScope::Sink, Some("all".into())), "it pauses the resumed topic again");
        assert_eq!(reasons.each_ref().map(|scope| pauses.reason(scope)), [Some("all"); 3]);
        assert!(pauses.set(&PauseScope::Sink, None));
        assert_eq!(pauses, Pauses::default());
        for scope in [PauseScope::Sink, a, partition("a", 0)] {
            assert_eq!(PauseScope::from_stored(scope.stored()), scope);
        }
    }
}
