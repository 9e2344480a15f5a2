//! Draws the earlier rows and the records of a topic.

use oncesink_test_support::SeededRandom;

use super::Family;
use crate::mapping::random::reference::Reference;
use crate::mapping::random::scenario::*;
use crate::mapping::random::values::{AWKWARD_TEXTS, Type};

pub(super) struct Producer {
    dice: SeededRandom,
    family: Family,
    position: usize,
    topic: Topic,
    partitions: u64,
    /// The number of different keys, which is a multiple of the number of partitions.
    keys: u64,
    /// The percentages of the fields that are omitted, and of the records that are deletes.
    omitted: u64,
    deletes: u64,
    /// How many of 1,000 bad records are kept. The others are drawn again, because a rejection splits its
    /// batch, and merging has to be tested on whole batches too.
    bad_kept: u64,
    produced: u64,
    /// The number of the previous record's key if that record was bad. The next record often has the same
    /// key, because a rejection must not affect the records that were merged with the bad one.
    rejected_key: Option<u64>,
    /// If records come in runs that have the same fields, this seed chooses the fields of the current run.
    run_seed: Option<u64>,
}

impl Producer {
    pub(super) fn new(
        dice: &mut SeededRandom,
        position: usize,
        topic: &Topic,
        partitions: i32,
        is_large: bool,
        family: Family,
    ) -> Self {
        let only_inserts = topic.mappings.iter().any(|mapping| mapping.mode == Mode::Insert);
        Self {
            dice: SeededRandom::new(dice.number()),
            family,
            position,
            topic: topic.clone(),
            partitions: partitions as u64,
            keys: match (is_large, only_inserts) {
                (true, true) => 6000,
                (true, false) => dice.choose(&[300, 3000, 3000]),
                (false, true) => 240,
                (false, false) => dice.choose(&[6, 6, 12, 30]),
            },
            omitted: dice.choose(if is_large { &[0, 0, 50] } else { &[0, 20, 50, 50] }),
            deletes: dice.choose(&[3, 10, 25]),
            bad_kept: dice.choose(if is_large { &[0, 5] } else { &[0, 100, 300, 1000] }),
            produced: 0,
            rejected_key: None,
            run_seed: None,
        }
    }

    pub(super) fn avoid_bad_records(&mut self) {
        self.bad_kept = 0;
    }

    /// Makes consecutive records omit the same fields, so that a connector can send them in one statement.
    pub(super) fn produce_runs(&mut self) {
        self.run_seed = Some(self.dice.number());
        self.omitted = 30;
        self.deletes = self.dice.choose(&[0, 1]);
    }

    pub(super) fn earlier_rows(&mut self) -> Vec<(usize, Fields)> {
        let topic = self.topic.clone();
        let percent = match topic.mappings[0].mode {
            Mode::Update | Mode::UpdateStatement { .. } => 90,
            _ if self.keys > 100 => 10,
            _ => self.dice.choose(&[0, 50, 90]),
        };
        let mut rows = Vec::new();
        for number in 0..self.keys {
            if !self.dice.chance(percent) {
                continue;
            }
            let mut row = self.fields(MAIN, number);
            row.extend(self.key(number));
            if topic.mappings.iter().any(|mapping| mapping.newer.is_some()) && self.dice.chance(80) {
                row.insert("version", Field::integer(self.dice.within(1..15)));
            }
            rows.push((MAIN, row));
            if topic.tables.get(CHILD).is_some_and(|table| !table.key.is_empty()) && self.dice.chance(60) {
                let mut row = self.fields(CHILD, number);
                row.extend(self.key(number).into_iter().chain([("nr", Field::integer(0))]));
                rows.push((CHILD, row));
            }
        }
        let mut reference = Reference::new(&topic);
        rows.retain(|(table, row)| reference.try_insert(*table, row));
        rows
    }

    /// Draws the next record of a partition, and applies it to `reference` unless it is bad.
    pub(super) fn next(&mut self, partition: i32, reference: &mut Reference<'_>) -> Record {
        self.produced += 1;
        let mut attempts = 0;
        loop {
            let number = match self.rejected_key.take() {
                Some(number) if number % self.partitions == partition as u64 && self.dice.chance(70) => {
                    number
                }
                _ => self.dice.within(0..self.keys / self.partitions) * self.partitions + partition as u64,
            };
            // A run also ends if its fields make it hard to draw a valid record.
            if self.run_seed.is_some()
                && (attempts > 15 || self.dice.within(0..self.keys.clamp(30, 500)) == 0)
            {
                self.run_seed = Some(self.dice.number());
            }
            let record = self.record(partition, number);
            let mut codes = Vec::from_iter(reference.apply(&record).iter().map(|objection| objection.code));
            // Records that are valid only because their row exists are as rare as bad ones, except in the
            // family that is about them.
            if self.family != Family::Application {
                codes.extend(&reference.effects().codes_as_new_row);
            }
            if codes.is_empty() {
                return record;
            }
            reference.undo();
            attempts += 1;
            // Records that only the database can reject are the harder case, so more of them are kept.
            let needs_database = codes.iter().all(|code| ["check", "unique", "foreign_key"].contains(code));
            let kept = if needs_database { 4 * self.bad_kept } else { self.bad_kept };
            if attempts == 30 || self.dice.within(0..1000) < kept {
                self.rejected_key = Some(number);
                return record;
            }
        }
    }

    fn record(&mut self, partition: i32, number: u64) -> Record {
        let body = if self.dice.chance(1) {
            Body::Malformed
        } else if !self.dice.chance(self.deletes) {
            self.row(number)
        } else if self.topic.is_debezium && self.dice.chance(60) {
            Body::DeleteEvent
        } else {
            Body::Tombstone
        };
        // Versions rise slowly, so that older, equal and newer ones all remain common.
        let version = 2 * self.produced / self.keys + self.dice.within(5..12);
        Record { topic: self.position, partition, key: self.key(number), version, body }
    }

    fn row(&mut self, number: u64) -> Body {
        let mapping = self.dice.choose(&self.topic.mappings);
        let mut fields = self.fields(MAIN, number);
        if mapping.mode.is_statement() {
            let parameter = if mapping.mode == Mode::InsertStatement { "note" } else { "n" };
            // Only Postgres knows the type of a parameter, so an invalid value has no common result.
            fields.retain(|name, field| *name == parameter && !matches!(field, Field::Invalid(..)));
        } else if self.dice.chance(1) {
            fields.insert("surprise", Field::Invalid("1", "unknown_field"));
        }
        if self.topic.is_debezium && self.dice.chance(35) {
            fields.insert("note", Field::Unchanged);
        }
        fields.extend(self.key(number));
        let has_lines = self.topic.mappings.iter().any(|mapping| mapping.mode == Mode::Replace);
        let lines = (has_lines && self.dice.chance(80))
            .then(|| (0..self.dice.within(0..4)).map(|_| self.fields(CHILD, number)).collect());
        let kind = mapping.when.map(|kind| if self.dice.chance(2) { "other" } else { kind });
        Body::Row { kind, fields, lines }
    }

    /// Draws the fields of the row with this number, except for its key, version and delete mark.
    fn fields(&mut self, table: usize, number: u64) -> Fields {
        // A parent has at most half the number of its child, so there are no cycles or long chains.
        let parent = self.dice.within(0..number / 2 + 1);
        let parent = if number > 0 && self.dice.chance(75) { self.id(parent) } else { Field::Null };
        let (table, dice, mut fields) = (&self.topic.tables[table], &mut self.dice, Fields::new());
        let mut run_dice = self.run_seed.map(SeededRandom::new);
        for column in &table.columns {
            if column.name == "mark" {
                fields.insert(column.name, Field::integer(self.produced));
                continue;
            }
            let omitted = if column.is_required() { self.omitted / 10 } else { self.omitted };
            if table.key.contains(&column.name)
                || ["version", "deleted"].contains(&column.name)
                || run_dice.as_mut().unwrap_or(&mut *dice).chance(omitted)
            {
                continue;
            }
            let field = match (column.constraint, column.kind.invalid()) {
                (Some(Constraint::References(_)), _) => parent.clone(),
                // The rules for these columns are about omitted fields only.
                _ if ["origin", "title"].contains(&column.name) => {
                    Field::Value(column.kind, column.kind.draw(dice))
                }
                _ if dice.chance(if column.is_not_null { 1 } else { 15 }) => Field::Null,
                (_, Some((json, code))) if dice.chance(1) => Field::Invalid(json, code),
                (Some(Constraint::Unique), _) => {
                    Field::Value(column.kind, format!("o'user{}@example.com", dice.within(0..self.keys)))
                }
                _ if column.kind == Type::Integer && dice.chance(12) => {
                    Field::integer(format!("-{}", dice.within(1..100)))
                }
                _ => Field::Value(column.kind, column.kind.draw(dice)),
            };
            fields.insert(column.name, field);
        }
        fields
    }

    fn key(&self, number: u64) -> Fields {
        if self.topic.tables[MAIN].key.len() == 1 {
            return Fields::from([("id", self.id(number))]);
        }
        let region = ["north", "south"][number as usize % 2].to_owned();
        Fields::from([("id", self.id(number / 2)), ("region", Field::Value(Type::Varchar, region))])
    }

    fn id(&self, number: u64) -> Field {
        let kind = self.topic.tables[MAIN].columns.iter().find(|column| column.name == "id").unwrap().kind;
        // This permutation ensures that sorting by key does not put parents before their children.
        let id = (number + 3) * 7919 % self.keys;
        Field::Value(
            kind,
            match kind {
                Type::Varchar => format!("{id}-{}", AWKWARD_TEXTS[id as usize * 3 % AWKWARD_TEXTS.len()]),
                // Neighbouring keys of this size are equal if they are compared as floating-point numbers.
                Type::BigInteger => (id + 10_u64.pow(17)).to_string(),
                _ => id.to_string(),
            },
        )
    }
}
