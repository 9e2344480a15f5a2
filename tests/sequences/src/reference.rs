//! Says how often each record may and must have taken effect, and compares that with the tables.
//!
//! By default, each record takes effect exactly once, and a row has the newest value of its key. Every method
//! in the first `impl` block is an exception to that. Each exception is a consent of the operator, or a limit
//! that docs/concepts/guarantees.md states. Do not add one for any other reason.

use std::collections::{BTreeMap, BTreeSet};

use crate::journal::Failure;
use crate::record::{Content, Record};
use crate::scenario::SinkKind;
use crate::tables::{Contents, Letter};
use crate::world::{Changes, Cluster, Entry, Log, LogId, World};

/// A move compares at least this many bytes after the stored offset.
const COMPARED_BYTES: usize = 2_000_000;

pub(crate) struct Reference {
    sink: SinkKind,
    /// The cluster in which the sink has its offsets, for the records of each origin.
    positions: BTreeMap<Cluster, Cluster>,
    /// The logs that still have offsets, although the sink has continued in a copy with another name.
    left_behind: BTreeSet<LogId>,
    /// The records that the sink has read.
    seen: BTreeSet<usize>,
    /// The records that the sink had read when it went to another cluster.
    seen_before_move: BTreeSet<usize>,
    /// The records that need not take effect.
    excused: BTreeSet<usize>,
    /// The records that the operator has skipped or discarded by name.
    rejected: BTreeSet<usize>,
    /// How often a record may take effect, if that is more than once.
    limits: BTreeMap<usize, usize>,
    /// The records that may overwrite a newer value before the sink next catches up.
    may_return: BTreeSet<usize>,
    /// The newest record of each key that is known to have taken effect.
    newest: BTreeMap<usize, usize>,
}

/// The exceptions.
impl Reference {
    /// The sink writes each record of its topic once, also if a mirror has repeated it. It cannot write what
    /// compaction has removed, or what was deleted before the mirror had copied it.
    pub(crate) fn world_changed(&mut self, changes: Changes) {
        for (log, number) in changes.repeated {
            if self.positions.get(&log.origin) == Some(&log.cluster) {
                self.allow_repeat(number);
            }
        }
        for (log, number) in changes.never_copied {
            if self.positions.get(&log.origin) == Some(&log.cluster) {
                self.excused.insert(number);
            }
        }
        self.excused.extend(changes.compacted);
    }

    /// A sink that reads a topic for the first time gets what the topic has.
    pub(crate) fn before_run(&mut self, world: &World<'_>, cluster: Cluster) {
        for log in world.logs_in(cluster) {
            if !self.positions.contains_key(&log.id.origin) {
                self.start_with(world, log, None, |_| true);
            }
            if self.left_behind.contains(&log.id) {
                self.position_chosen(world, log, None, |_| true);
            }
        }
    }

    /// New tables get what the topics have.
    pub(crate) fn tables_dropped(&mut self, world: &World<'_>, cluster: Cluster) {
        self.seen.clear();
        self.excused.clear();
        self.limits.clear();
        self.may_return.clear();
        self.newest.clear();
        for log in world.logs_in(cluster) {
            self.position_chosen(world, log, None, |_| true);
        }
    }

    /// The operator has chosen a position, and so gives up the records before it. `reset` can judge only the
    /// records that the topic has now, and not those that a mirror appends later.
    pub(crate) fn position_chosen(
        &mut self,
        world: &World<'_>,
        log: &Log<'_>,
        partition: Option<usize>,
        is_ahead: impl Fn(&Entry) -> bool,
    ) {
        // Such a reset of a renamed copy warns that the offsets of the original remain, and can be used
        // again.
        if self.left_behind.contains(&log.id) {
            self.write_again(log);
        }
        let original = world.log(log.id.counterpart()).filter(|original| original.name != log.name);
        if let Some(original) = original
            && self.positions.get(&log.id.origin) == Some(&original.id.cluster)
        {
            self.left_behind.insert(original.id);
        }

        self.settle_in(log);
        let given_up = self.start_with(world, log, partition, is_ahead);
        self.allow_late_copies(world, log);

        // A row gets the last value that the topic has. It can also keep one from an unfinished second
        // reading.
        let last_of_key: BTreeMap<_, _> =
            log.entries().map(|entry| (entry.record.key, entry.record.number)).collect();
        self.may_return.extend(last_of_key.into_values());
        self.may_return.extend(given_up);
    }

    /// A move without the old cluster gets what the copy has, and cannot find the faults of the mirror.
    pub(crate) fn moved_without_comparison(&mut self, world: &World<'_>, copy: &Log<'_>) {
        self.settle_in(copy);
        self.start_with(world, copy, None, |_| true);
        self.allow_late_copies(world, copy);
    }

    /// A move with the old cluster does not see the repeats that are far from the position. `stored` has the
    /// offsets in the copy.
    pub(crate) fn moved_with_comparison(&mut self, copy: &Log<'_>, stored: &BTreeMap<usize, usize>) {
        self.settle_in(copy);

        for (partition, offset) in stored {
            let mut distance = 0;
            let mut earlier = BTreeSet::new();
            let mut repeats = Vec::new();
            for entry in &copy.partitions[*partition].entries {
                let is_repeat = !earlier.insert(entry.record.number);
                if entry.offset >= *offset as i64 {
                    if is_repeat {
                        repeats.push((entry.record.number, distance));
                    }
                    distance += entry.record.padding;
                }
            }

            if repeats.iter().all(|(_, distance)| *distance >= COMPARED_BYTES) {
                repeats.into_iter().for_each(|(number, _)| self.allow_repeat(number));
            }
        }
    }

    /// `reset --write-again` is the consent to write any record of the topic again.
    pub(crate) fn write_again(&mut self, log: &Log<'_>) {
        for entry in log.entries() {
            self.allow_repeat(entry.record.number);
        }
    }

    /// `skip` and `dead-letters discard` give up a record, and so does the loss of its dead letter.
    pub(crate) fn reject(&mut self, number: usize) {
        self.rejected.insert(number);
        self.excused.insert(number);
    }

    /// A forced replay may overwrite a newer value.
    pub(crate) fn force(&mut self, number: usize) {
        self.may_return.insert(number);
    }

    /// Notes that the sink has its offsets in this log.
    fn settle_in(&mut self, log: &Log<'_>) {
        if self.positions.get(&log.id.origin).is_some_and(|cluster| *cluster != log.id.cluster) {
            self.seen_before_move.extend(&self.seen);
        }

        self.positions.insert(log.id.origin, log.id.cluster);
        self.left_behind.remove(&log.id);
    }

    /// Expects only the records that `is_ahead` accepts or that are still to be copied, as often as the log
    /// has them. Returns the other records.
    fn start_with(
        &mut self,
        world: &World<'_>,
        log: &Log<'_>,
        partition: Option<usize>,
        is_ahead: impl Fn(&Entry) -> bool,
    ) -> Vec<usize> {
        let mut occurrences = BTreeMap::<usize, usize>::new();
        for entry in log.entries().filter(|entry| is_ahead(entry)) {
            *occurrences.entry(entry.record.number).or_default() += 1;
        }
        for (number, count) in &occurrences {
            if *count > self.limit(*number) {
                self.limits.insert(*number, *count);
                self.may_return.insert(*number);
            }
        }

        let in_transit = world.in_transit(log.id);
        let given_up: Vec<usize> = (world.records.iter())
            .filter(|record| {
                record.origin == log.id.origin && partition.is_none_or(|one| one == record.partition)
            })
            .map(|record| record.number)
            .filter(|number| !occurrences.contains_key(number) && !in_transit.contains(number))
            .collect();
        self.excused.extend(&given_up);
        given_up
    }

    fn allow_late_copies(&mut self, world: &World<'_>, log: &Log<'_>) {
        for number in world.in_transit(log.id) {
            if self.seen.contains(&number) {
                self.allow_repeat(number);
            }
        }
    }

    fn allow_repeat(&mut self, number: usize) {
        *self.limits.entry(number).or_insert(1) += 1;
        self.may_return.insert(number);
    }
}

/// The checks.
impl Reference {
    pub(crate) fn new(sink: SinkKind) -> Self {
        Self {
            sink,
            positions: BTreeMap::new(),
            left_behind: BTreeSet::new(),
            seen: BTreeSet::new(),
            seen_before_move: BTreeSet::new(),
            excused: BTreeSet::new(),
            rejected: BTreeSet::new(),
            limits: BTreeMap::new(),
            may_return: BTreeSet::new(),
            newest: BTreeMap::new(),
        }
    }

    fn limit(&self, number: usize) -> usize {
        self.limits.get(&number).copied().unwrap_or(1)
    }

    /// Returns whether the sink has had no chance to write any record of a topic.
    pub(crate) fn has_only_new_records(&self, log: &Log<'_>) -> bool {
        log.entries().all(|entry| !self.seen.contains(&entry.record.number))
    }

    /// Returns whether the sink has read records of a log in the other cluster, and has its offsets there.
    pub(crate) fn is_unmoved_copy(&self, world: &World<'_>, log: &Log<'_>) -> bool {
        let is_new = self.has_only_new_records(log) && world.in_transit(log.id).is_disjoint(&self.seen);
        !is_new && self.positions.get(&log.id.origin) != Some(&log.id.cluster)
    }

    pub(crate) fn has_position_in(&self, cluster: Cluster) -> bool {
        self.positions.values().any(|position| *position == cluster)
    }

    /// Notes how far the sink has read a topic. `stored` is empty if the sink has not started to read it.
    pub(crate) fn has_read(&mut self, log: &Log<'_>, stored: &BTreeMap<usize, usize>) {
        for (partition, offset) in stored {
            self.positions.insert(log.id.origin, log.id.cluster);
            let read =
                log.partitions[*partition].entries.iter().filter(|entry| entry.offset < *offset as i64);
            self.seen.extend(read.map(|entry| entry.record.number));
        }
    }

    /// Checks what must hold at any time.
    pub(crate) fn check_no_duplicates(&self, contents: &Contents) -> Result<(), Failure> {
        let doubled = contents.counts.iter().filter(|(number, count)| **count > self.limit(**number));
        fail_for("took effect too often", doubled.map(|(number, _)| *number).collect())
    }

    /// Checks what must hold when the sink has reached the end of its topics in a cluster.
    pub(crate) fn check_caught_up(
        &mut self,
        world: &World<'_>,
        cluster: Cluster,
        contents: &Contents,
    ) -> Result<(), Failure> {
        self.check_no_duplicates(contents)?;

        let pending: BTreeSet<usize> = contents.pending.iter().map(|letter| letter.number).collect();
        let mut due = Vec::new();
        for log in world.logs_in(cluster) {
            let mut awaited = world.in_transit(log.id);
            for entry in log.entries() {
                awaited.remove(&entry.record.number);
            }
            due.extend(world.records.iter().filter(|Record { number, origin, .. }| {
                *origin == log.id.origin
                    && ![&awaited, &pending, &self.excused].iter().any(|set| set.contains(number))
            }));
        }

        let is_lost = |record: &&&Record| match record.content {
            Content::Stray => true,
            Content::Tombstone => false,
            _ => self.sink != SinkKind::Upserts && !contents.counts.contains_key(&record.number),
        };
        fail_for("were lost", due.iter().filter(is_lost).map(|record| record.number).collect())?;

        if self.sink.has_upserts() {
            for record in due {
                let newest = self.newest.entry(record.key.expect("a key")).or_default();
                *newest = record.number.max(*newest);
            }
            self.check_rows(&world.records, contents)?;
        }
        self.may_return.retain(|number| pending.contains(number));
        Ok(())
    }

    /// Checks that no row is older than the newest record of its key that is due or has taken effect.
    fn check_rows(&mut self, records: &[Record], contents: &Contents) -> Result<(), Failure> {
        let keys: BTreeSet<usize> = self.newest.keys().chain(contents.rows.keys()).copied().collect();
        for key in keys {
            let expected = self.newest.get(&key).copied().unwrap_or(0);
            let of_key = || records.iter().filter(|record| record.key == Some(key));
            let row = contents.rows.get(&key);
            // Any tombstone can explain a missing row.
            let explanations: Vec<usize> = of_key()
                .filter(|record| {
                    row.map_or(record.content == Content::Tombstone, |row| *row == record.number)
                })
                .map(|record| record.number)
                .collect();

            if let Some(current) = explanations.iter().find(|number| **number >= expected) {
                self.newest.insert(key, *current);
            } else if let Some(returned) = explanations.iter().find(|number| self.may_return.contains(number))
            {
                self.newest.insert(key, *returned);
                self.excused
                    .extend(of_key().map(|record| record.number).filter(|number| *number <= expected));
            } else {
                let found = row.map_or("is missing".to_owned(), |row| format!("has record {row}"));
                return Err(Failure::Safety(format!("row {key} {found}, but record {expected} is newer")));
            }
        }
        Ok(())
    }

    /// Checks the reason that a replay has given for leaving a dead letter. A false one makes the operator
    /// discard a good record, or force an outdated one.
    pub(crate) fn check_obstacle(
        &self,
        world: &World<'_>,
        log: &Log<'_>,
        letter: &Letter,
        obstacle: &str,
    ) -> Result<(), Failure> {
        let record = world.records[letter.number];
        let has_effect = |other: &Record| {
            other.key.and_then(|key| self.newest.get(&key)).is_some_and(|newest| other.number <= *newest)
        };
        let mut later =
            log.partitions[letter.partition].entries.iter().filter(|entry| entry.offset > letter.offset);

        let is_true = match obstacle {
            "still_bad" => record.content == Content::Stray,
            "superseded" => world.records.iter().filter(|other| other.key == record.key).any(|other| {
                let is_repeated = self.limit(other.number) > 1;
                let may_have_effect = has_effect(other) || !self.rejected.contains(&other.number);
                self.sink.has_upserts() && (is_repeated || (other.number > record.number && may_have_effect))
            }),
            // The key of a total is only in the value, so any record that compaction has removed may share
            // it.
            "maybe_superseded"
                if self.sink.has_totals() && log.is_compacted_after(letter.partition, letter.offset) =>
            {
                true
            }
            // The only other records with an unknown effect are those that a reset has jumped over.
            "maybe_superseded" => later.map(|entry| entry.record).any(|other| {
                let is_jumped_over =
                    self.excused.contains(&other.number) && !self.rejected.contains(&other.number);
                is_jumped_over && (other.key.is_none() || other.key == record.key)
            }),
            "log_gone" if log.was_recreated => true,
            "log_gone" => {
                let supersedes = |other: &Record| {
                    let is_written = matches!(other.content, Content::Good | Content::Tombstone)
                        && !self.excused.contains(&other.number);
                    other.key == record.key && other.number > record.number && is_written && has_effect(other)
                };

                // The offset of a dead letter from another cluster does not say which records are newer.
                let is_from_other_log = self.seen_before_move.contains(&letter.number);
                log.entry(letter.partition, letter.offset).is_none()
                    && (is_from_other_log || !later.any(|entry| supersedes(&entry.record)))
            }
            _ => true,
        };
        if is_true {
            return Ok(());
        }
        Err(Failure::Safety(format!(
            "the replay wrongly reports {obstacle} for record {} at {letter}",
            letter.number
        )))
    }
}

fn fail_for(fault: &str, numbers: Vec<usize>) -> Result<(), Failure> {
    if numbers.is_empty() {
        return Ok(());
    }
    let first = &numbers[..numbers.len().min(10)];
    Err(Failure::Safety(format!("{} records {fault}, beginning with {first:?}", numbers.len())))
}
