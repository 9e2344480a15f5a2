//! Everything outside oncesink and its database: the topics in both clusters, the producers and the mirrors.
//!
//! A mirror keeps the partition, the order, the timestamp, the key and the value of each record. It copies
//! only when a step tells it to.

mod clusters;
mod log;

use std::collections::{BTreeMap, BTreeSet};
use std::time::UNIX_EPOCH;

use oncesink_test_support::SeededRandom;

pub(crate) use self::clusters::{Cluster, Clusters};
use self::log::SEGMENT_MILLISECONDS;
pub(crate) use self::log::{Entry, Log, LogId};
use crate::record::{Content, Record};
use crate::scenario::Scenario;

const KEYS_PER_PARTITION: usize = 4;
const HOUR: i64 = 3_600_000;

/// What happened to the records in a step of the world.
#[derive(Default)]
pub(crate) struct Changes {
    /// The records that a mirror has appended to a log that had already received them.
    pub(crate) repeated: Vec<(LogId, usize)>,
    /// The records that were deleted before a mirror had copied them to a log.
    pub(crate) never_copied: Vec<(LogId, usize)>,
    /// The records that compaction has removed from a log.
    pub(crate) compacted: Vec<usize>,
}

pub(crate) struct World<'s> {
    pub(crate) clusters: &'s Clusters,
    scenario: &'s Scenario,
    /// Every record that has been produced, in the order of the numbers.
    pub(crate) records: Vec<Record>,
    logs: BTreeMap<LogId, Log<'s>>,
    /// The source of each mirror, and the next offset that it copies from each partition.
    mirrors: BTreeMap<LogId, Vec<i64>>,
    /// The records that each log has ever received.
    received: BTreeSet<(LogId, usize)>,
    producers: Cluster,
    pub(crate) lost_cluster: Option<Cluster>,
    /// The time of the producers. It differs from the real time by so much that no comparison of the two
    /// depends on the speed of the machine.
    clock: i64,
    /// A time before every record, on any clock.
    pub(crate) beginning: i64,
    changes: Changes,
}

impl<'s> World<'s> {
    /// Creates an empty topic in cluster `A`, and a mirror that has not started yet.
    pub(crate) async fn new(clusters: &'s Clusters, scenario: &'s Scenario) -> Self {
        let now = UNIX_EPOCH.elapsed().expect("the time").as_millis() as i64;
        let mut world = Self {
            clusters,
            scenario,
            records: Vec::new(),
            logs: BTreeMap::new(),
            mirrors: BTreeMap::new(),
            received: BTreeSet::new(),
            producers: Cluster::A,
            lost_cluster: None,
            clock: if scenario.is_clock_ahead { now + HOUR } else { now - 2 * HOUR },
            beginning: now - 3 * HOUR,
            changes: Changes::default(),
        };

        let first = world.topic_for_producers(Cluster::A);
        world.create(first).await;
        world.mirrors.insert(first, vec![0; scenario.partitions]);
        world
    }

    /// Deletes all topics, so that the brokers stay fast for other sequences.
    pub(crate) async fn clean_up(&self) {
        for log in self.logs.values() {
            log.delete().await;
        }
    }

    /// Returns what has happened since the last call.
    pub(crate) fn take_changes(&mut self) -> Changes {
        std::mem::take(&mut self.changes)
    }

    pub(crate) fn log(&self, id: LogId) -> Option<&Log<'s>> {
        self.logs.get(&id)
    }

    pub(crate) fn logs_in(&self, cluster: Cluster) -> impl Iterator<Item = &Log<'s>> {
        self.logs.values().filter(move |log| log.id.cluster == cluster)
    }

    pub(crate) fn log_named(&self, cluster: Cluster, name: &str) -> Option<&Log<'s>> {
        self.logs_in(cluster).find(|log| log.name == name)
    }

    pub(crate) fn topic_for_producers(&self, cluster: Cluster) -> LogId {
        LogId { cluster, origin: if self.scenario.has_prefixes { cluster } else { Cluster::A } }
    }

    /// Returns the records that a mirror is going to append to a log.
    pub(crate) fn in_transit(&self, target: LogId) -> BTreeSet<usize> {
        self.uncopied(target.counterpart()).iter().map(|entry| entry.record.number).collect()
    }

    fn uncopied(&self, source: LogId) -> Vec<Entry> {
        let Some(next) = self.mirrors.get(&source) else { return Vec::new() };
        let entries =
            self.logs[&source].entries().filter(|entry| entry.offset >= next[entry.record.partition]);
        entries.copied().collect()
    }

    /// Creates a topic unless it exists.
    pub(crate) async fn create(&mut self, id: LogId) {
        if !self.logs.contains_key(&id) {
            self.logs.insert(id, Log::create(self.clusters.get(id.cluster), self.scenario, id).await);
        }
    }

    async fn append(&mut self, id: LogId, records: &[(Record, i64)], in_transaction: bool) {
        for (record, _) in records {
            if !self.received.insert((id, record.number)) {
                self.changes.repeated.push((id, record.number));
            }
        }

        let log = self.logs.get_mut(&id).expect("a topic");
        self.changes.compacted.extend(log.append(records, in_transaction).await);
    }

    /// Produces a few records, of which the bad ones need the column `extra_{field}`. Often, all but one
    /// partition stay idle.
    pub(crate) async fn produce(&mut self, random: &mut SeededRandom, field: usize) -> String {
        let busy = random.index(self.scenario.partitions);
        let are_others_idle = random.chance(40);

        let mut records = Vec::new();
        for _ in 0..random.within(1..13) {
            let partition = if are_others_idle { busy } else { random.index(self.scenario.partitions) };
            let content = if random.chance(self.scenario.bad_percent) {
                random.choose(&[Content::NewField(field), Content::NewField(field), Content::Stray])
            } else if self.scenario.sink.has_upserts() && random.chance(15) {
                Content::Tombstone
            } else {
                Content::Good
            };
            records.push(self.new_record(random, partition, content, 0));
        }
        self.send(&records).await
    }

    /// Produces 5 MB to one partition.
    pub(crate) async fn produce_large(&mut self, random: &mut SeededRandom) -> String {
        let partition = random.index(self.scenario.partitions);
        let records: Vec<_> =
            (0..500).map(|_| self.new_record(random, partition, Content::Good, 10_000)).collect();
        self.send(&records).await
    }

    /// Begins a new segment in each partition, which makes the broker compact the others. A copy is compacted
    /// when it receives these records.
    pub(crate) async fn compact(&mut self, random: &mut SeededRandom) -> String {
        self.clock += 2 * SEGMENT_MILLISECONDS;
        let partitions = 0..self.scenario.partitions;
        let records: Vec<_> =
            partitions.map(|partition| self.new_record(random, partition, Content::Good, 0)).collect();
        self.send(&records).await
    }

    fn new_record(
        &mut self,
        random: &mut SeededRandom,
        partition: usize,
        content: Content,
        padding: usize,
    ) -> (Record, i64) {
        // Records are ordered only within a partition, so no two partitions of any topics share a key.
        let origin = self.topic_for_producers(self.producers).origin;
        let key = 100 * origin as usize + 10 * partition + random.index(KEYS_PER_PARTITION);
        let key = if content == Content::Stray { None } else { Some(key) };

        let record = Record { number: self.records.len(), origin, partition, key, content, padding };
        self.records.push(record);
        // Some records share their timestamp.
        self.clock += random.choose(&[0, 1, 7]);
        (record, self.clock)
    }

    async fn send(&mut self, records: &[(Record, i64)]) -> String {
        let id = self.topic_for_producers(self.producers);
        self.append(id, records, false).await;

        let last = self.records.len() - 1;
        format!("records {} to {last} in {}", last + 1 - records.len(), id.cluster)
    }

    /// Lets each mirror copy this share of the records that it has not copied yet.
    pub(crate) async fn mirror(&mut self, percent: usize) {
        for source in self.mirrors.keys().copied().collect::<Vec<_>>() {
            let mut entries = self.uncopied(source);
            entries.sort_by_key(|entry| entry.offset);
            entries.truncate(entries.len() * percent / 100);
            entries.sort_by_key(|entry| entry.record.partition);

            let next = self.mirrors.get_mut(&source).expect("a mirror");
            for entry in &entries {
                next[entry.record.partition] = entry.offset + 1;
            }

            let records: Vec<_> = entries.iter().map(|entry| (entry.record, entry.time)).collect();
            self.create(source.counterpart()).await;
            self.append(source.counterpart(), &records, self.scenario.has_transactions).await;
        }
    }

    /// Makes the mirrors forget the last offsets of each partition, or all of them.
    pub(crate) fn restart_mirrors(&mut self, forgotten: Option<i64>) {
        for next in self.mirrors.values_mut().flatten() {
            *next = forgotten.map_or(0, |count| (*next - count).max(0));
        }
    }

    /// Moves the producers to the other cluster once the mirror has drained, and mirrors their topic back.
    ///
    /// With equal names, that mirror replaces the first one. If `from_start`, it copies the whole topic back.
    pub(crate) async fn move_producers(&mut self, from_start: bool) -> Cluster {
        self.mirror(100).await;
        self.producers = self.producers.other();
        let id = self.topic_for_producers(self.producers);
        self.create(id).await;

        if !self.scenario.has_prefixes {
            self.mirrors.clear();
        }
        let partitions = self.logs[&id].partitions.iter();
        let next = partitions.map(|partition| if from_start { 0 } else { partition.end }).collect();
        self.mirrors.entry(id).or_insert(next);
        self.producers
    }

    /// Makes a cluster unusable, with the mirrors. The producers continue in the other one.
    pub(crate) async fn lose(&mut self, cluster: Cluster) {
        self.lost_cluster = Some(cluster);
        self.mirrors.clear();
        self.producers = cluster.other();
        self.create(self.topic_for_producers(self.producers)).await;
    }

    fn choose_log(&self, random: &mut SeededRandom) -> LogId {
        let ids = self.logs.keys().filter(|id| Some(id.cluster) != self.lost_cluster);
        random.choose(&ids.copied().collect::<Vec<_>>())
    }

    /// Deletes some or all of the oldest records in each partition of a topic.
    pub(crate) async fn expire(&mut self, random: &mut SeededRandom) -> String {
        let id = self.choose_log(random);
        let uncopied = self.in_transit(id.counterpart());

        let log = self.logs.get_mut(&id).expect("a topic");
        let percent = random.choose(&[30, 60, 100]);
        for partition in 0..log.partitions.len() {
            log.expire(partition, log.partitions[partition].entries.len() * percent / 100).await;
        }
        let description = format!("{percent}% of {} in {}", log.name, id.cluster);

        self.note_never_copied(id.counterpart(), &uncopied);
        description
    }

    /// Deletes a topic and creates it again. A mirror from or to it starts from the beginning.
    pub(crate) async fn recreate(&mut self, random: &mut SeededRandom) -> String {
        let id = self.choose_log(random);
        let uncopied = self.in_transit(id.counterpart());

        self.logs.remove(&id).expect("a topic").delete().await;
        self.create(id).await;
        self.logs.get_mut(&id).expect("a topic").was_recreated = true;
        for source in [id, id.counterpart()] {
            self.mirrors.entry(source).and_modify(|next| next.fill(0));
        }

        self.note_never_copied(id.counterpart(), &uncopied);
        format!("{} in {}", self.logs[&id].name, id.cluster)
    }

    fn note_never_copied(&mut self, target: LogId, in_transit_before: &BTreeSet<usize>) {
        for number in in_transit_before.difference(&self.in_transit(target)) {
            if !self.received.contains(&(target, *number)) {
                self.changes.never_copied.push((target, *number));
            }
        }
    }
}
