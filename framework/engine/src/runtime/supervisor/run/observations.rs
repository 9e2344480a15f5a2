//! What was seen by the look around: ends, topic ids, rows that were changed from outside, and whether the ends are reached.

use super::*;
use crate::clients::kafka::{Ends, TopicFacts};
use crate::runtime::supervisor::standstill::REFUSED;
use crate::runtime::supervisor::strangers::Estranged;
use crate::util::partition_log::log_partition;

/// A writer that found its queue empty this long ago, or later, had room for what came since the look before.
const FULL_MAX: Duration = Duration::from_secs(2);

impl<S: Store> Supervisor<S> {
    /// Tells the watcher what to look at next.
    pub(super) fn look(&mut self) {
        let mut look = Look { topics: self.subscription.topics(), ..Look::default() };
        for (place, partition) in self.partitions.iter() {
            look.places.insert(place.clone(), partition.stored);
            if !self.active.remove(place) && partition.is_settled() {
                let known = Known { fence: partition.seen, stored: partition.stored };
                look.quiet.insert(place.clone(), known);
            }
        }
        self.active.clear();
        self.looked.set(look);
    }

    pub(super) fn observed(&mut self, seen: Observation) {
        match seen {
            Observation::Ends(ends) => {
                self.log_lines.ends(&ends);
                let ends_well = ends.iter().filter(|(_, stored, ends)| *stored >= Some(ends.last_stable));
                ends_well.for_each(|(place, ..)| self.log_lines.moves(place));
                self.feed(&ends);
            }
            Observation::Rows(rows) => {
                rows.iter().for_each(|(row, known)| self.row(row, *known));
                self.complete_epochs(rows);
            }
            Observation::Absent(absent) => {
                absent.into_iter().for_each(|(place, known)| self.no_row(&place, known))
            }
            Observation::Topics(topics) => {
                for topic in topics {
                    self.topic_moves(&topic);
                    // An id that is not told for once says nothing.
                    if let TopicState::Exists { id: Some(id), .. } = topic.state {
                        self.topic_is(&topic.name, &id);
                    }
                }
            }
            Observation::Oversized(found) => self.found_oversized(found),
            Observation::Arrived(arrived) => self.arrived(arrived),
            Observation::Reached(Some(rows)) => self.reached(&rows),
            Observation::Reached(None) => self.reading_ends = false,
            Observation::Estranged(estranged) => self.estranged(estranged),
            Observation::Rival(why) if self.stopping.is_none() => self.stop_as(Ended::Fatal(why)),
            Observation::Rival(why) => tracing::error!("{why}"),
            Observation::Noted(place, claim, reason) => self.noted(&place, claim, reason),
        }
    }

    /// A topic that is not there, or not ours to read, is told of for as long as that lasts. One that matched a pattern may go.
    fn topic_moves(&mut self, TopicFacts { name, state }: &TopicFacts) {
        let scope = Scope::Topic(Arc::clone(name));
        match state {
            TopicState::Exists { .. } => self.live.moves(&scope, Cause::Topic),
            TopicState::Error(reason) => {
                self.live.stands(scope, Cause::Topic, REFUSED, reason, "");
            }
            // Right after it was made, some brokers do not know it yet.
            TopicState::Unknown if self.claimer.topics.is_named(name) => {
                self.live.misses(name);
            }
            TopicState::Unknown => {}
        }
    }

    /// What others than sinks have of the group, with its lag, so that an alert on it does not fall silent.
    fn estranged(&mut self, mut estranged: Vec<Estranged>) {
        // What came back since then is ours to tell of.
        estranged.retain(|one| self.partitions.get(&one.place).is_none());
        let is_there = |place: &TopicPartition| estranged.iter().any(|one| one.place == *place);
        let mut shown = self.live.partitions();
        let gone: Vec<TopicPartition> = shown
            .iter()
            .filter(|(place, shown)| shown.state == ESTRANGED && !is_there(place))
            .map(|(place, _)| place.clone())
            .collect();
        shown.retain(|place, _| !gone.contains(place));
        for Estranged { place, stored, ends, .. } in &estranged {
            let ends = Some((Some(*stored), *ends));
            shown.insert(place.clone(), Shown { state: ESTRANGED, stored: Some(*stored), ends });
        }
        drop(shown);
        gone.iter().for_each(|place| self.live.moves(&place.into(), Cause::Stranger));
        for Estranged { place, holder, .. } in &estranged {
            let why = format!(
                "the consumer group assigned it to {holder}, which is not a sink or is hanging, and records \
                 are waiting. Stop that program, or give it another group"
            );
            self.live.stands(place.into(), Cause::Stranger, holder, &why, "");
        }
    }

    /// Whether records come where there are some; a client that brings none is replaced.
    fn feed(&mut self, ends: &[(TopicPartition, Option<i64>, Ends)]) {
        if self.stopping.is_some() || self.over.is_some() {
            return;
        }
        let hungry = ends.iter().filter(|(place, stored, ends)| {
            let Some(partition) = self.partitions.get(place) else { return false };
            let writer = partition.writer().and_then(|writer| self.writers.get(writer));
            partition.state() == "running"
                && partition.stored == *stored
                && stored.is_some_and(|stored| stored < ends.last_stable)
                && !self.live.holds(place)
                && writer.is_some_and(|writer| writer.full_for() < FULL_MAX)
        });
        let hungry: Vec<TopicPartition> = hungry.map(|(place, ..)| place.clone()).collect();
        if let Some((place, lasts)) = self.fetch_stalls.look(hungry, Instant::now()) {
            log_partition!(
                error,
                place,
                "{}: {place} has lag, but the Kafka client has fetched nothing from it for {} s: creating a \
                 new client",
                self.settings.name,
                lasts.as_secs()
            );
            self.replace_client("starved");
        }
    }

    /// The group is asked for the new topics as well; what is assigned flows on.
    fn arrived(&mut self, arrived: Vec<NewTopic>) {
        if self.stopping.is_some() {
            return;
        }
        for NewTopic { topic, target } in arrived {
            self.subscription.add(topic, target);
        }
        // Nothing to join for until now.
        self.joined &= !std::mem::take(&mut self.no_topic_yet);
        let topics = self.subscription.topics().iter().map(|topic| topic.to_string()).collect();
        self.consumer.send(Command::Subscribe(topics));
    }

    /// Whoever spoke, the claim finds out what was meant.
    pub(super) fn row(&mut self, row: &Row, known: Known) {
        let Some(partition) = self.partitions.get(&row.place) else { return };
        if self.outside_changes.spoke(partition, known, row) {
            log_partition!(
                info,
                row.place,
                "{}: its offset row was changed from outside; claiming again",
                row.place
            );
            self.step(Event::OutsideWord(row.place.clone()));
        }
    }

    /// A row that was there is gone: said at once by the claim, not when the next record comes.
    pub(super) fn no_row(&mut self, place: &TopicPartition, known: Known) {
        let Some(partition) = self.partitions.get(place) else { return };
        if known.fence.is_some() && partition.seen == known.fence && partition.is_settled() {
            log_partition!(info, place, "{place}: its offset row is gone; claiming again");
            self.step(Event::OutsideWord(place.clone()));
        }
    }

    /// A topic's id differs from the one that was claimed: it was created again, and none of its offsets means what is stored.
    pub(super) fn topic_is(&mut self, name: &Arc<str>, id: &str) {
        let Some(known) = self.topic_ids.get_mut(name) else { return };
        let Some(known) = known else {
            // Brokers that were upgraded. The next claim stores it.
            *known = Some(id.to_owned());
            return;
        };
        if known == id {
            return;
        }
        let reason = format!("the topic was deleted and created again: its id was {known} and is now {id}");
        self.fetch_stalls.recreated(name);
        let places: Vec<TopicPartition> = self
            .partitions
            .iter()
            .map(|(place, _)| place)
            .filter(|place| place.topic == *name)
            .cloned()
            .collect();
        self.topic_ids.remove(name);
        for place in places {
            let halt = Halt::stopped(reason.clone());
            self.step(Event::Halt { place, halt });
        }
    }

    /// Whoever wrote them: the stored offsets in the database decide whether the ends are reached.
    pub(super) fn read_ends(&mut self) {
        self.reading_ends = true;
        let places: Vec<TopicPartition> = self.ends.keys().cloned().collect();
        let (store, seen) = (Arc::clone(&self.store), self.observations.clone());
        tokio::spawn(async move {
            let rows = tokio::time::timeout(NOTE_MAX, store.rows(&places)).await;
            let _ = seen.send(Observation::Reached(rows.ok().and_then(Result::ok)));
        });
    }

    /// Whether a stored offset means what it says. One of ours does once its claim was granted and Kafka's client has found the log to go that far: before that the topic could
    /// be another, or its log cut, and what is in it now would be taken for stored. One of others is theirs to judge, once the group has given us our share.
    fn stands_well(&self, place: &TopicPartition) -> bool {
        match self.partitions.get(place) {
            None => self.joined,
            Some(Partition { life: Life::Halted(halt), .. }) => halt.in_place,
            Some(partition) => self.confirmed.get(place) == Some(&partition.claim),
        }
    }

    /// The end of what is there is not that of a topic that is named and is not.
    fn end_of_all(&self) -> Ended {
        let standstills = self.live.standstills();
        let absent = |name: &&Arc<str>| standstills.holds(&Scope::Topic(Arc::clone(name)), Cause::Topic);
        let absent: Vec<&str> = self
            .claimer
            .topics
            .names()
            .iter()
            .filter(absent)
            .chain(&self.left_out)
            .map(|name| &**name)
            .collect();
        if absent.is_empty() {
            return Ended::Reached;
        }
        let plural = if absent.len() == 1 { "topic" } else { "topics" };
        Ended::Fatal(Failure::fatal(format!(
            "the end of all available topics was reached, but {plural} {} cannot be read",
            absent.join(", ")
        )))
    }

    pub(super) fn reached(&mut self, rows: &[Row]) {
        self.reading_ends = false;
        let stored: HashMap<&TopicPartition, i64> = rows.iter().map(|row| (&row.place, row.offset)).collect();
        let far_enough = |place: &TopicPartition, end: i64| {
            end == 0 || stored.get(place).is_some_and(|offset| *offset >= end)
        };
        let short: Vec<TopicPartition> = self
            .ends
            .iter()
            .filter(|(place, end)| !far_enough(place, **end) || !self.stands_well(place))
            .map(|(place, _)| place.clone())
            .collect();
        let halted = |place: &TopicPartition| {
            self.partitions.get(place).is_some_and(|partition| partition.is_halted())
        };
        let ended = if short.is_empty() {
            self.end_of_all()
        } else if short.iter().all(halted) {
            Ended::Short(short)
        } else {
            return;
        };
        self.log_lines.reached(&ended);
        self.ends.clear();
        self.settings.base.until_end = false;
        self.stop_as(ended);
    }
}
