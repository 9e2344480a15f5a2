//! Whatever of a sink does not move, and why: the one table that the log, `/readyz`, the metrics and the rows in the database are told from.
//!
//! Pure. Invariants: a cause is news once, however often it is tried, and again only when it changes; who has put a cause in takes it out again; what has not
//! lasted is told by the log alone.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::model::record::TopicPartition;

/// What passes sooner is no standstill.
const LASTING: Duration = Duration::from_secs(3);
/// A cause that changes more often than this says nothing new any more.
const NEWS_MAX: usize = 8;

/// The kind of [`Cause::Topic`] for one that is not there.
pub(crate) const ABSENT: &str = "absent";
/// The same for one that we may not read.
pub(crate) const REFUSED: &str = "refused";

/// What does not move.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    /// The sink as a whole.
    Sink,
    Topic(Arc<str>),
    Partition(TopicPartition),
}

impl Scope {
    /// Returns the topic and the partition for the fields of a log line.
    pub(crate) fn log_fields(&self) -> (Option<&str>, Option<i32>) {
        match self {
            Self::Sink => (None, None),
            Self::Topic(topic) => (Some(topic), None),
            Self::Partition(place) => (Some(&place.topic), Some(place.partition)),
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sink => f.write_str("the sink"),
            Self::Topic(topic) => write!(f, "topic {topic}"),
            Self::Partition(place) => place.fmt(f),
        }
    }
}

impl From<&TopicPartition> for Scope {
    fn from(place: &TopicPartition) -> Self {
        Self::Partition(place.clone())
    }
}

/// Who or what holds it up. Each is put in and taken out by one part of the supervisor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    /// A relay does not publish. First, so that a row tells the cause behind it where there is one.
    Outbox,
    /// The brokers do not answer.
    Kafka,
    /// The brokers do not believe who we are.
    Login,
    /// The group does not take us.
    Group,
    /// The topic is not there, or not ours to read, or brings something else than records.
    Topic,
    /// The database does not answer, or refuses us, or has no room.
    Database,
    /// The schema registry does not give a schema that records name.
    Registry,
    /// The target, or a table of ours, is not as it must be.
    Table,
    /// The partition's row cannot be claimed, or its place in the log not be checked.
    Claim,
    /// It waits for a person's word.
    Stopped,
    /// A member of the group has it that is none of ours.
    Stranger,
    /// The sink has ended by itself.
    Ended,
}

impl Cause {
    pub(crate) const ALL: [Self; 12] = [
        Self::Kafka,
        Self::Login,
        Self::Group,
        Self::Topic,
        Self::Database,
        Self::Table,
        Self::Claim,
        Self::Stopped,
        Self::Stranger,
        Self::Ended,
        Self::Outbox,
        Self::Registry,
    ];

    /// Label value of `oncesink_standstills`.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::Outbox => "outbox",
            Self::Kafka => "kafka",
            Self::Login => "login",
            Self::Group => "group",
            Self::Topic => "topic",
            Self::Database => "database",
            Self::Registry => "registry",
            Self::Table => "table",
            Self::Claim => "claim",
            Self::Stopped => "stopped",
            Self::Stranger => "stranger",
            Self::Ended => "ended",
        }
    }
}

/// One cause of one standstill.
#[derive(Clone, Debug)]
struct Standing {
    /// With what mends it, for people.
    reason: String,
    since: Instant,
    /// The kinds that were news.
    told: Vec<String>,
    /// It may pass, and is told when it has lasted.
    unsaid: bool,
    /// Where nobody hears of its end: it is over when it was not put in again by then.
    until: Option<Instant>,
}

impl Standing {
    fn new(since: Instant) -> Self {
        Self { reason: String::new(), since, told: Vec::new(), unsaid: false, until: None }
    }

    fn lasts(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.since) >= LASTING
    }
}

/// What the rows in the database are to say.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Note {
    pub(crate) place: TopicPartition,
    /// None when it moves again.
    pub(crate) reason: Option<String>,
    /// Its row cannot be claimed, and so not be written to.
    pub(crate) unclaimed: bool,
}

/// Everything that stands still now.
#[derive(Clone, Debug, Default)]
pub(crate) struct Standstills {
    standing: BTreeMap<(Scope, Cause), Standing>,
    /// What the rows say; kept for partitions that went elsewhere, since they may come back.
    noted: BTreeMap<TopicPartition, String>,
}

impl Standstills {
    /// Puts a cause in; answers whether people should hear of it. `kind` is what tells one cause from the next: the reason may count or measure something.
    pub(crate) fn stands(
        &mut self,
        scope: Scope,
        cause: Cause,
        kind: &str,
        reason: &str,
        now: Instant,
    ) -> bool {
        let standing = self.standing.entry((scope, cause)).or_insert_with(|| Standing::new(now));
        reason.clone_into(&mut standing.reason);
        (standing.unsaid, standing.until) = (false, None);
        let news = standing.told.len() < NEWS_MAX && !standing.told.iter().any(|told| told == kind);
        if news {
            standing.told.push(kind.to_owned());
        }
        news
    }

    /// The same for a cause that often passes: people hear of it by [`unsaid`](Self::unsaid).
    pub(crate) fn hints(&mut self, scope: Scope, cause: Cause, reason: &str, now: Instant) {
        let fresh = || Standing { unsaid: true, ..Standing::new(now) };
        let standing = self.standing.entry((scope, cause)).or_insert_with(fresh);
        if standing.unsaid {
            reason.clone_into(&mut standing.reason);
        }
    }

    /// What has lasted by now and was never told, each once.
    pub(crate) fn unsaid(&mut self, now: Instant) -> Vec<(Scope, String)> {
        let due = self.standing.iter_mut().filter(|(_, standing)| standing.unsaid && standing.lasts(now));
        due.map(|((scope, _), standing)| {
            standing.unsaid = false;
            (scope.clone(), standing.reason.clone())
        })
        .collect()
    }

    /// The same for a cause whose end nobody hears of: it is over when it was not put in again within this time.
    pub(crate) fn stands_for(
        &mut self,
        lasts: Duration,
        scope: Scope,
        cause: Cause,
        kind: &str,
        reason: &str,
        now: Instant,
    ) -> bool {
        let news = self.stands(scope.clone(), cause, kind, reason, now);
        if let Some(standing) = self.standing.get_mut(&(scope, cause)) {
            standing.until = Some(now + lasts);
        }
        news
    }

    /// Takes a cause out; answers how long it lasted, if it was there and people heard of it.
    pub(crate) fn moves(&mut self, scope: &Scope, cause: Cause, now: Instant) -> Option<Duration> {
        // By far the most frequent case.
        if self.standing.is_empty() {
            return None;
        }
        let standing = self.standing.remove(&(scope.clone(), cause)).filter(|standing| !standing.unsaid)?;
        Some(now.saturating_duration_since(standing.since))
    }

    /// Takes out what is over without a word, and partitions that are not here any more.
    pub(crate) fn tidy(
        &mut self,
        now: Instant,
        is_here: impl Fn(&TopicPartition) -> bool,
        is_halted: impl Fn(&TopicPartition) -> bool,
    ) {
        self.standing.retain(|(scope, cause), standing| {
            let gone = match (scope, cause) {
                // Others have it: that is what is told of it.
                (Scope::Partition(place), Cause::Stranger) => is_here(place),
                (Scope::Partition(place), Cause::Stopped) => !is_halted(place),
                (Scope::Partition(place), _) => !is_here(place),
                _ => false,
            };
            !gone && standing.until.is_none_or(|until| until > now)
        });
    }

    /// Whether this stands, however short a time.
    pub(crate) fn holds(&self, scope: &Scope, cause: Cause) -> bool {
        self.standing.contains_key(&(scope.clone(), cause))
    }

    /// Whether this stands for a cause that is known, and not by a [hint](Self::hints) alone.
    pub(crate) fn is_told(&self, scope: &Scope, cause: Cause) -> bool {
        self.standing.get(&(scope.clone(), cause)).is_some_and(|standing| !standing.told.is_empty())
    }

    /// Whether it has stood for some time, by itself or with its topic.
    pub(crate) fn lasts(&self, place: &TopicPartition, now: Instant) -> bool {
        self.lasting(now).any(|(scope, ..)| match scope {
            Scope::Partition(standing) => standing == place,
            Scope::Topic(topic) => *topic == place.topic,
            Scope::Sink => true,
        })
    }

    /// When the latest standstill of this cause began, of those that have lasted.
    pub(crate) fn since(&self, cause: Cause, now: Instant) -> Option<Instant> {
        let of_it =
            self.standing.iter().filter(|((_, found), standing)| *found == cause && standing.lasts(now));
        of_it.map(|(_, standing)| standing.since).max()
    }

    /// What has lasted, the sink as a whole first.
    pub(crate) fn lasting(&self, now: Instant) -> impl Iterator<Item = (&Scope, Cause, &str)> {
        let lasting = self.standing.iter().filter(move |(_, standing)| standing.lasts(now));
        lasting.map(|((scope, cause), standing)| (scope, *cause, standing.reason.as_str()))
    }

    /// What the rows do not say yet, or say no longer with right. What stopped has a state of its own there.
    pub(crate) fn notes(&self, now: Instant) -> Vec<Note> {
        let mut notes: BTreeMap<&TopicPartition, Option<(&str, bool)>> =
            self.noted.keys().map(|place| (place, None)).collect();
        for (scope, cause, reason) in self.lasting(now) {
            if let Scope::Partition(place) = scope
                && cause != Cause::Stopped
            {
                notes.insert(place, Some((reason, matches!(cause, Cause::Claim | Cause::Stranger))));
            }
        }
        let due = notes.into_iter().filter(|(place, say)| match (self.noted.get(*place), say) {
            // An event, of which there is one for each standstill.
            (Some(_), Some((_, true))) => false,
            (noted, say) => noted.map(String::as_str) != say.map(|(reason, _)| reason),
        });
        due.map(|(place, say)| Note {
            place: place.clone(),
            reason: say.map(|(reason, _)| reason.to_owned()),
            unclaimed: say.is_some_and(|(_, unclaimed)| unclaimed),
        })
        .collect()
    }

    /// The row says so now.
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
        let mut table = Standstills::default();
        let mut group = |kind, seconds| table.stands(Scope::Sink, Cause::Group, kind, kind, at(seconds));
        assert!(group("no right", 0) && !group("no right", 1));
        assert!(group("full", 2) && !group("no right", 3), "one that changes to and fro says nothing new");
        assert_eq!(table.lasting(at(4)).map(|(.., reason)| reason).collect::<Vec<_>>(), ["no right"]);
        assert_eq!(table.moves(&Scope::Sink, Cause::Group, at(9)), Some(Duration::from_secs(9)));
        assert!(table.stands(Scope::Sink, Cause::Group, "full", "full", at(10)), "it begins anew");
    }

    #[test]
    fn what_passes_is_no_standstill_and_what_is_over_is_gone() {
        let mut table = Standstills::default();
        table.stands((&place(0)).into(), Cause::Claim, "", "held", at(0));
        table.stands((&place(1)).into(), Cause::Stopped, "", "bad", at(0));
        table.stands((&place(2)).into(), Cause::Stranger, "", "elsewhere", at(0));
        table.stands_for(Duration::from_secs(5), Scope::Sink, Cause::Login, "", "login", at(0));
        assert_eq!(table.lasting(at(2)).count(), 0);
        assert_eq!(table.lasting(at(3)).count(), 4);
        table.tidy(at(4), |place| place.partition != 2, |_| true);
        assert!(table.holds(&Scope::Sink, Cause::Login));
        table.tidy(at(6), |place| place.partition == 1, |_| false);
        let left: Vec<Cause> = table.lasting(at(6)).map(|(_, cause, _)| cause).collect();
        assert_eq!(left, [Cause::Stranger], "others have it, and that stays true");
        table.tidy(at(7), |_| true, |_| false);
        assert_eq!(table.lasting(at(7)).count(), 0, "it came back");
    }

    #[test]
    fn what_often_passes_is_told_when_it_has_lasted_and_once() {
        let mut table = Standstills::default();
        let scope = || Scope::Topic("t".into());
        table.hints(scope(), Cause::Topic, "unknown", at(0));
        assert_eq!((table.unsaid(at(2)), table.moves(&scope(), Cause::Topic, at(2))), (Vec::new(), None));
        table.hints(scope(), Cause::Topic, "unknown", at(3));
        assert_eq!(table.unsaid(at(6)), [(scope(), "unknown".to_owned())]);
        table.hints(scope(), Cause::Topic, "unknown", at(7));
        assert_eq!(table.unsaid(at(20)), []);
        assert_eq!(table.moves(&scope(), Cause::Topic, at(20)), Some(Duration::from_secs(17)));
    }

    #[test]
    fn a_hint_does_not_pass_for_the_cause() {
        let mut table = Standstills::default();
        table.hints(Scope::Sink, Cause::Group, "not taken back", at(0));
        assert_eq!(table.unsaid(at(5)).len(), 1);
        assert!(!table.is_told(&Scope::Sink, Cause::Group));
        assert!(table.stands(Scope::Sink, Cause::Group, "full", "full", at(6)));
        assert!(table.is_told(&Scope::Sink, Cause::Group));
    }

    #[test]
    fn a_cause_without_an_end_does_not_lapse_with_the_one_before_it() {
        let mut table = Standstills::default();
        table.stands_for(Duration::from_secs(5), Scope::Sink, Cause::Login, "", "refused", at(0));
        table.stands(Scope::Sink, Cause::Login, "token", "no token", at(1));
        table.tidy(at(60), |_| true, |_| false);
        assert_eq!(table.lasting(at(60)).map(|(.., reason)| reason).collect::<Vec<_>>(), ["no token"]);
    }

    #[test]
    fn rows_are_told_once_what_holds_them_up_and_once_that_they_move() {
        let mut table = Standstills::default();
        table.stands((&place(0)).into(), Cause::Table, "", "no table", at(0));
        table.stands((&place(1)).into(), Cause::Stopped, "", "has a state of its own", at(0));
        assert_eq!(table.notes(at(1)), []);
        let note = |reason: Option<&str>| Note {
            place: place(0),
            reason: reason.map(str::to_owned),
            unclaimed: false,
        };
        assert_eq!(table.notes(at(3)), [note(Some("no table"))]);
        table.noted(&place(0), Some("no table".into()));
        assert_eq!(table.notes(at(4)), []);
        table.stands((&place(0)).into(), Cause::Table, "", "no grant", at(5));
        assert_eq!(table.notes(at(5)), [note(Some("no grant"))]);
        table.moves(&(&place(0)).into(), Cause::Table, at(6));
        assert_eq!(table.notes(at(6)), [note(None)]);
        table.noted(&place(0), None);
        assert_eq!(table.notes(at(7)), []);
    }
}
