//! Writes the batches of a scenario through Kafka, with random events between them.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ops::Range;

use oncesink::plan::capability::Target;
use oncesink_test_support::database::Session;
use oncesink_test_support::{SeededRandom, kafka};

use crate::commands::verify::compaction::CompactedTopic;
use crate::harness::{CommandOutput, TestDatabase, TestPipeline};
use crate::mapping::random::generator::{self, Family};
use crate::mapping::random::read_rows;
use crate::mapping::random::reference::Row;
use crate::mapping::random::scenario::{MAIN, Mode, Record, Scenario, Topic};
use crate::mapping::random::values::Type;

/// The numbers by which [`History::operate`] chooses an event.
const ALL_EVENTS: Range<u64> = 0..16;
/// The numbers of the events that are commands of an operator.
const COMMANDS: Range<u64> = 5..16;

/// What can be part of a history, and what its checks have found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Feature {
    Retention,
    Compaction,
    AddedPartition,
    EarlierRows,
    Takeover,
    OtherWriter,
    SkipsBadRecords,
    ReplayedDeadLetters,
    DeletedDeadLetters,
    ResetBack,
    ResetForward,
    RowsDeleted,
    DeletionRefused,
    Backfill,
    ChangedDefault,
    ChangedMapping,
    Import,
    Reload,
    Rename,
    UpdatingSink,
    Trigger,
    Equal,
    Damaged,
    DamageDetermined,
    DamageFound,
    Repaired,
    Reversed,
}

pub(super) struct Produced {
    /// The record, with the partition that it went to.
    pub(super) record: Record,
    pub(super) offset: i64,
    /// Whether the sink has read it.
    pub(super) was_read: bool,
}

pub(super) struct History<P> {
    pub(super) dice: SeededRandom,
    pub(super) database: Target,
    pub(super) pipeline: TestPipeline<P>,
    pub(super) session: Session,
    pub(super) scenario: Scenario,
    compacted: Option<CompactedTopic>,
    pub(super) stores_offsets: bool,
    /// The number of further commands that are drawn after each batch.
    further_commands: usize,
    pub(super) produced: Vec<Produced>,
    /// The number of produced records that the sink has read or passed over.
    passed: usize,
    pub(super) features: BTreeSet<Feature>,
    /// All that is needed to repeat the history by hand.
    pub(super) journal: String,
}

/// Returns a small scenario with one topic. A quarter of them only insert, which `--delete-rows` needs.
fn scenario(dice: &mut SeededRandom) -> Scenario {
    let must_insert = dice.chance(25);
    loop {
        let family = if dice.chance(15) { Family::SecondUniqueIndex } else { Family::General };
        // The large scenarios have odd seeds.
        let mut scenario = generator::scenario(dice.number() & !1, family);
        scenario.topics.truncate(1);
        scenario.batches.iter_mut().for_each(|batch| batch.retain(|record| record.topic == 0));
        scenario.batches.retain(|batch| !batch.is_empty());
        let mappings = &scenario.topics[0].mappings;
        let only_inserts = mappings.iter().all(|mapping| mapping.mode == Mode::Insert);
        if scenario.batches.len() > 1
            && only_inserts == must_insert
            && mappings.iter().any(|one| !one.mode.is_statement())
        {
            return scenario;
        }
    }
}

impl<P: TestDatabase> History<P> {
    pub(super) async fn new(seed: u64, database: Target) -> Self {
        let mut dice = SeededRandom::new(seed);
        let mut scenario = scenario(&mut dice);
        let partitions = scenario.batches.iter().flatten().map(|record| record.partition + 1).max().unwrap();
        let mut pipeline = TestPipeline::<P>::unmigrated("history", partitions).await;
        let compacted =
            if dice.chance(25) { Some(CompactedTopic::replace(&mut pipeline).await) } else { None };
        let topic = &mut scenario.topics[0];
        topic.name.clone_from(&pipeline.topic);
        if dice.chance(60) && topic.mappings.iter().all(|mapping| mapping.mode != Mode::Update) {
            topic.earlier_rows.clear();
        }
        let only_inserts = topic.mappings.iter().all(|mapping| mapping.mode == Mode::Insert);
        if only_inserts && dice.chance(50) {
            topic.tables.truncate(1);
            topic.earlier_rows.retain(|(table, _)| *table == MAIN);
            topic.tables[MAIN].key.clear();
            topic.tables[MAIN]
                .columns
                .iter_mut()
                .filter(|column| column.name != "n")
                .for_each(|column| column.constraint = None);
        }
        let mut features =
            BTreeSet::from_iter((!topic.earlier_rows.is_empty()).then_some(Feature::EarlierRows));
        let mut setup = scenario.setup(database);
        let mut mappings = scenario.mappings();
        let stores_offsets = only_inserts && dice.chance(70);
        if stores_offsets {
            setup += "ALTER TABLE t0 ADD COLUMN p integer; ALTER TABLE t0 ADD COLUMN o bigint";
            mappings = mappings.replace(" }", ", columns.p = 'partition', columns.o = 'offset' }");
        }
        features.extend(dice.chance(15).then_some(Feature::SkipsBadRecords));
        let policy = if features.contains(&Feature::SkipsBadRecords) { "skip" } else { "dead-letter" };
        pipeline.sink_lines = format!(
            "on_bad_record = '{policy}'\nforeign_key_wait = '0s'\ninto_rows = 'accept'\nwriters = 1\n{mappings}"
        );
        let mut session = Session::open(&pipeline.url).await.unwrap();
        session.execute(&setup).await.unwrap();
        pipeline.cli("migrate").await.assert_success();
        let journal = format!("{setup}\n{}", pipeline.sink_lines);
        Self {
            dice,
            database,
            pipeline,
            session,
            scenario,
            compacted,
            stores_offsets,
            further_commands: if seed % 4 == 3 { 4 } else { 0 },
            produced: Vec::new(),
            passed: 0,
            features,
            journal,
        }
    }

    pub(super) fn topic(&self) -> &Topic {
        &self.scenario.topics[0]
    }

    pub(super) fn has_any(&self, features: &[Feature]) -> bool {
        features.iter().any(|feature| self.features.contains(feature))
    }

    pub(super) fn note(&mut self, feature: Feature) {
        self.journal += &format!("{feature:?}\n");
        self.features.insert(feature);
    }

    pub(super) async fn cli(&mut self, line: &str) -> CommandOutput {
        let output = self.pipeline.cli(line).await;
        self.journal += &format!("$ {line}: {} {}\n", output.code, output.out);
        output
    }

    /// Returns the sorted rows of the main table.
    pub(super) async fn rows(&mut self) -> Vec<Row> {
        let mut rows =
            read_rows(&mut self.session, self.database, &self.scenario.topics[0].tables[MAIN]).await.unwrap();
        rows.sort();
        rows
    }

    pub(super) async fn happen(&mut self) {
        // Each event leaves fewer rows determined, so many histories have few of them.
        let batches = self.scenario.batches.clone();
        let events = self.dice.choose(&[30, 100]);
        for (nth, batch) in batches.iter().enumerate() {
            if nth > 0 && self.dice.chance(5) {
                self.write_from_another_sink(batch).await;
                continue;
            }
            self.produce(batch).await;
            match self.dice.within(0..20) {
                0 | 1 if nth == 0 => self.take_over().await,
                0 if nth > 0 => self.jump().await,
                1..4 if nth > 0 => {}
                _ => self.run().await,
            }
            if self.dice.chance(events) {
                self.operate(ALL_EVENTS).await;
            }
            for _ in 0..self.further_commands {
                self.operate(COMMANDS).await;
            }
        }
    }

    fn messages(&mut self, records: &[Record]) -> Vec<kafka::Record> {
        self.journal
            .extend(records.iter().map(|record| format!("  {}\n", self.scenario.describe_record(record))));
        let message = |record: &Record| {
            let message = self.scenario.message(record);
            let keyed = kafka::Record::to(record.partition).key(message.key);
            let with_header = message
                .header
                .into_iter()
                .fold(keyed, |to, (name, value)| to.header(name, Some(value.as_bytes())));
            message.value.into_iter().fold(with_header, kafka::Record::value)
        };
        records.iter().map(message).collect()
    }

    pub(super) async fn produce(&mut self, batch: &[Record]) {
        let mut batch = batch.to_vec();
        for record in batch.iter_mut().filter(|_| self.has_any(&[Feature::AddedPartition])) {
            let hash =
                BuildHasherDefault::<DefaultHasher>::default().hash_one(self.scenario.message(record).key);
            record.partition = (hash % self.pipeline.partitions as u64) as i32;
        }
        let messages = self.messages(&batch);
        let offsets = match &mut self.compacted {
            Some(topic) => topic.produce(&self.pipeline, messages).await,
            None => self.pipeline.kafka.produce(&self.pipeline.topic, messages).await,
        };
        self.features.extend(self.compacted.as_ref().map(|_| Feature::Compaction));
        self.produced.extend(batch.into_iter().zip(offsets).map(|(record, offset)| Produced {
            record,
            offset,
            was_read: false,
        }));
    }

    pub(super) async fn run(&mut self) {
        self.cli("run --until-end").await.assert_success();
        self.produced[self.passed..].iter_mut().for_each(|produced| produced.was_read = true);
        self.passed = self.produced.len();
    }

    pub(super) async fn jump(&mut self) {
        self.cli("reset @ --to latest --reason test").await.assert_success();
        self.passed = self.produced.len();
        self.note(Feature::ResetForward);
    }

    /// Writes the records so far, and leaves only the traces that Kafka Connect would leave.
    async fn take_over(&mut self) {
        self.cli("run --until-end").await.assert_success();
        let offsets = self.stored().await;
        let pipeline = &mut self.pipeline;
        let group = format!("connect-{}", pipeline.topic);
        pipeline.kafka.commit_offsets(&group, &pipeline.topic, &offsets).await;
        for table in ["kafka_offsets", "oncesink_topics", "oncesink_events", "oncesink_dead_letters"] {
            self.session.execute(&format!("DELETE FROM {table}")).await.unwrap();
        }
        pipeline.sink_lines.insert_str(0, &format!("start = 'group:{group}'\nmirror_offsets = false\n"));
        self.passed = self.produced.len();
        self.note(Feature::Takeover);
        self.run().await;
    }

    async fn write_from_another_sink(&mut self, batch: &[Record]) {
        self.note(Feature::OtherWriter);
        let messages = self.messages(batch);
        let pipeline = &mut self.pipeline;
        let other = pipeline.kafka.topic("history_other", pipeline.partitions).await;
        pipeline.kafka.produce(&other, messages).await;
        let lines = pipeline.sink_lines.lines().filter(|line| !line.starts_with("start ="));
        let lines = Vec::from_iter(lines).join("\n").replace(&pipeline.topic, &other);
        let ours = (
            std::mem::replace(&mut pipeline.topic, other),
            std::mem::replace(&mut pipeline.sink_lines, lines),
        );
        pipeline.run_until_end().await;
        (pipeline.topic, pipeline.sink_lines) = ours;
    }

    /// Returns pairs of a partition and an offset from the rows that this sink has in an internal table.
    pub(super) async fn offsets(&mut self, column_and_table: &str) -> Vec<(i32, i64)> {
        let query = format!(
            "SELECT partition_id, {column_and_table} WHERE topic = '{}' ORDER BY 1",
            self.pipeline.topic
        );
        let number = |text: &Option<String>| text.as_ref().unwrap().parse::<i64>().unwrap();
        self.session.texts(&query).await.iter().map(|row| (number(&row[0]) as i32, number(&row[1]))).collect()
    }

    async fn stored(&mut self) -> Vec<(i32, i64)> {
        self.offsets("last_offset FROM kafka_offsets").await
    }

    /// Does what Kafka or an operator might do between two batches.
    async fn operate(&mut self, events: Range<u64>) {
        let stored = self.stored().await;
        let kafka = self.pipeline.kafka;
        let topic = self.pipeline.topic.clone();
        let (partition, stored) = self.dice.choose(&stored);
        let start = kafka.watermarks(&topic, partition).await.start;
        let earlier = self.dice.within(start as u64..stored as u64 + 1) as i64;
        let is_repeatable =
            self.topic().mappings.iter().all(|mapping| !mapping.adds && !mapping.mode.is_statement())
                && !self.topic().tables[MAIN].key.is_empty();
        match self.dice.within(events) {
            0..4 if earlier > start => {
                kafka.delete_records(&topic, partition, earlier).await;
                self.journal += &format!("partition {partition} starts at {earlier}: ");
                self.note(Feature::Retention);
            }
            4 => {
                self.pipeline.partitions += 1;
                kafka.grow(&topic, self.pipeline.partitions).await;
                self.note(Feature::AddedPartition);
            }
            5 | 6 => {
                self.correct_dead_letters().await;
                let force = self.dice.choose(&["", " --force"]);
                self.cli(&format!("dead-letters replay{force}")).await;
                if self.pipeline.schema.count("oncesink_events WHERE kind = 'replayed'").await > 0 {
                    self.note(Feature::ReplayedDeadLetters);
                }
            }
            7 if self.pipeline.schema.count("oncesink_dead_letters").await > 0 => {
                self.cli("dead-letters discard --reason test").await;
                self.cli("dead-letters delete --reason test").await;
                self.note(Feature::DeletedDeadLetters);
            }
            8 | 9 if is_repeatable && earlier < stored => {
                self.cli(&format!("reset @/{partition} --to {earlier} --write-again --reason test"))
                    .await
                    .assert_success();
                self.note(Feature::ResetBack);
            }
            10.. if self.stores_offsets && earlier < stored => self.undo(partition, earlier).await,
            _ => {}
        }
    }

    /// Gives some dead letters the value of a good record with the same key.
    async fn correct_dead_letters(&mut self) {
        let letters = self.offsets("record_offset FROM oncesink_dead_letters").await;
        let is_dead_letter = |one: &&Produced| letters.contains(&(one.record.partition, one.offset));
        for bad in self.produced.iter().filter(is_dead_letter).filter(|_| self.dice.chance(50)) {
            let good =
                self.produced.iter().find(|one| one.record.key == bad.record.key && !is_dead_letter(one));
            let Some(value) = good.and_then(|good| self.scenario.message(&good.record).value) else {
                continue;
            };
            let digits = String::from_iter(value.bytes().map(|byte| format!("{byte:02x}")));
            let value_sql = Type::Bytes.literal(&digits, self.database);
            let topic = &self.pipeline.topic;
            let letter =
                format!("partition_id = {} AND record_offset = {}", bad.record.partition, bad.offset);
            let update = format!(
                "UPDATE oncesink_dead_letters SET record_value = {value_sql}
                 WHERE status = 'new' AND topic = '{topic}' AND {letter}"
            );
            self.session.execute(&update).await.unwrap();
            self.journal += &format!("corrected {letter} to {value}\n");
        }
    }

    /// Checks that `reset --delete-rows` either changes nothing, or deletes only rows that come back.
    async fn undo(&mut self, partition: i32, to: i64) {
        let before = self.rows().await;
        let output = self.cli(&format!("reset @/{partition} --to {to} --delete-rows --reason test")).await;
        if output.code != 0 {
            assert_eq!((output.code, self.rows().await), (1, before), "{}", output.err);
            return self.note(Feature::DeletionRefused);
        }
        self.note(Feature::RowsDeleted);
        self.run().await;
        let mut after = self.rows().await;
        for row in before {
            after.remove(after.binary_search(&row).unwrap_or_else(|_| panic!("a row was lost: {row:?}")));
        }
    }

    pub(super) async fn finish(self) -> BTreeSet<Feature> {
        self.pipeline.kafka.delete_topic(&self.pipeline.topic).await;
        self.features
    }
}
