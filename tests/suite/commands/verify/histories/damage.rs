//! Checks the verdicts on the right table and on a damaged one, and then the repair and its reverse script.

use oncesink_test_support::database::Printed;
use serde_json::Value;

use super::history::Feature::*;
use super::history::{History, Produced};
use crate::commands::verify::contents;
use crate::commands::verify::scripts::run_script;
use crate::harness::TestDatabase;
use crate::mapping::random::reference::Row;
use crate::mapping::random::scenario::{
    Body, ColumnDefault, Constraint, MAIN, Mapping, Mode, OnDelete, Record,
};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Damage {
    Edit,
    Delete,
    /// Copies a row. The copy gets another key if the table has one.
    Copy,
}

pub(super) fn is_of(produced: &Produced, row: &Row) -> bool {
    produced.record.key.iter().all(|(name, field)| field.value() == row.get(name))
}

impl<P: TestDatabase> History<P> {
    async fn verify(&mut self, flags: &str) -> Value {
        let output = self.cli(&format!("verify --json --values --examples 3{flags}")).await;
        assert!([0, 1, 4].contains(&output.code), "{}", output.err);
        serde_json::from_str(&output.out).unwrap()
    }

    /// Returns whether something other than a row's own records can have written or removed it.
    fn has_outside_effects(&self) -> bool {
        let has = |constraint| {
            self.topic().tables[MAIN].columns.iter().any(|column| column.constraint == Some(constraint))
        };
        self.has_any(&[OtherWriter, SkipsBadRecords, ReplayedDeadLetters, DeletedDeadLetters, ResetBack])
            || has(Constraint::References(OnDelete::Cascade))
            || has(Constraint::References(OnDelete::SetNull))
            || self.topic().mappings.iter().any(|mapping| match mapping.mode {
                Mode::InsertIgnore { .. } => has(Constraint::Unique),
                mode => matches!(mode, Mode::UpdateStatement { .. }),
            })
    }

    /// Returns whether Kafka has everything that the table was made from.
    fn is_complete(&self) -> bool {
        !self.has_any(&[Retention, Compaction, EarlierRows, Takeover, AddedPartition])
            && !self.has_outside_effects()
            && !self.only_updates()
    }

    fn only_updates(&self) -> bool {
        let mut of_main = self.topic().mappings.iter().filter(|mapping| mapping.table == MAIN);
        of_main.all(|mapping| mapping.mode == Mode::Update || mapping.mode.is_statement())
    }

    /// Returns the rows for which the records determine at least the existence and the column `n`. That holds
    /// if the last record that was written for a row has set `n` unconditionally, and Kafka still has it.
    async fn determined(&mut self, rows: &[Row]) -> Vec<Row> {
        if self.is_complete() && !self.has_any(&[ResetForward]) {
            return rows.to_vec();
        }
        let is_versioned = self.topic().mappings.iter().any(|mapping| mapping.newer.is_some());
        let has_lost_moves = self.has_any(&[AddedPartition]) && self.has_any(&[Retention, Compaction]);
        if self.has_outside_effects()
            || is_versioned
            || has_lost_moves
            || (self.has_any(&[RowsDeleted]) && self.has_any(&[ResetForward, Takeover]))
        {
            return Vec::new();
        }
        let letters = self.offsets("record_offset FROM oncesink_dead_letters").await;
        let log = self.pipeline.kafka.read_committed(&self.pipeline.topic).await;
        let place = |produced: &Produced| (produced.record.partition, produced.offset);
        let is_determined = |row: &&Row| {
            let all = Vec::from_iter(self.produced.iter().filter(|produced| is_of(produced, row)));
            let Some(last) =
                all.iter().rfind(|produced| produced.was_read && !letters.contains(&place(produced)))
            else {
                return false;
            };
            let Body::Row { fields, .. } = &last.record.body else { return false };
            let mut mappings = self.main_mappings(&last.record);
            let precedes_jump = self.has_any(&[ResetForward])
                && self.produced.iter().any(|other| {
                    let is_later =
                        other.record.partition == last.record.partition && other.offset > last.offset;
                    !other.was_read && (is_later || self.has_any(&[AddedPartition]))
                });
            let has_sums = self.topic().mappings.iter().any(|mapping| mapping.adds);
            mappings.any(|mapping| (mapping.mode.updates() || mapping.mode == Mode::Insert) && !mapping.adds)
                && !precedes_jump
                && fields.contains_key("n")
                && !(has_sums && self.has_any(&[Compaction]))
                && all.iter().all(|produced| produced.record.partition == last.record.partition)
                && log.iter().any(|read| (read.partition, read.offset) == place(last))
        };
        rows.iter().filter(is_determined).cloned().collect()
    }

    /// Returns the mappings by which a record writes a row of the main table.
    pub(super) fn main_mappings(&self, record: &Record) -> impl Iterator<Item = &Mapping> {
        self.topic().mappings.iter().filter(move |mapping| {
            mapping.table == MAIN && matches!(record.body, Body::Row { kind, .. } if kind == mapping.when)
        })
    }

    /// Returns the last record with the key of a row, if the sink has written it.
    async fn last_record(&mut self, row: &Row) -> Option<Record> {
        let letters = self.offsets("record_offset FROM oncesink_dead_letters").await;
        let last = self.produced.iter().rfind(|produced| is_of(produced, row))?;
        let is_written = last.was_read && !letters.contains(&(last.record.partition, last.offset));
        is_written.then(|| last.record.clone())
    }

    /// Returns whether a record sets the column `n`, whatever its row was before.
    fn overwrites_n(&self, record: &Record) -> bool {
        let only_inserts = self.topic().mappings.iter().all(|mapping| mapping.mode == Mode::Insert);
        matches!(&record.body, Body::Row { fields, .. } if fields.contains_key("n"))
            && self.main_mappings(record).any(|mapping| {
                (only_inserts || mapping.mode.updates()) && !mapping.adds && mapping.newer.is_none()
            })
    }

    pub(super) fn key_condition(&self, row: &Row) -> String {
        let key =
            self.topic().tables[MAIN].columns.iter().filter(|column| ["id", "region"].contains(&column.name));
        let key = key.map(|column| {
            format!("{} = {}", column.name, column.kind.literal(&row[column.name], self.database))
        });
        Vec::from_iter(key).join(" AND ")
    }

    /// Returns the statement that copies a row. `id` is the expression for the ID of the copy.
    pub(super) fn copy_statement(&self, row: &Row, id: &str) -> String {
        let table = &self.topic().tables[MAIN];
        // A random default must stay unique, and so must an email address.
        let copied = table.columns.iter().filter(|column| {
            column.name != "id"
                && column.constraint != Some(Constraint::Unique)
                && column.default != Some(ColumnDefault::Random)
        });
        let offsets = (self.stores_offsets && id == "id").then_some("p, o");
        let copied = Vec::from_iter(copied.map(|column| column.name).chain(offsets)).join(", ");
        format!(
            "INSERT INTO t0 (id, {copied}) SELECT {id}, {copied} FROM t0 WHERE {}",
            self.key_condition(row)
        )
    }

    fn statement(&self, damage: Damage, row: &Row) -> String {
        let key = self.key_condition(row);
        match damage {
            Damage::Edit => format!("UPDATE t0 SET n = COALESCE(n, 0) + 100000 WHERE {key}"),
            Damage::Delete => format!("DELETE FROM t0 WHERE {key}"),
            Damage::Copy if self.topic().tables[MAIN].key.is_empty() => self.copy_statement(row, "id"),
            Damage::Copy => self.copy_statement(row, "'99999'"),
        }
    }

    async fn all_contents(&self) -> Vec<Vec<Printed>> {
        let mut all = Vec::new();
        for table in &self.topic().tables {
            all.push(contents(&self.pipeline, &table.name).await);
        }
        all
    }

    /// Repairs the tables, and checks that the reverse script restores them. Returns the report and the
    /// repaired rows.
    async fn repair_and_reverse(&mut self) -> (Value, Vec<Row>) {
        let before = self.all_contents().await;
        let folder = tempfile::tempdir().unwrap();
        let report = self.verify(&format!(" --repair --yes --reverse-dir {}", folder.path().display())).await;
        let repaired = self.rows().await;
        if let Some(script) = report["sinks"][0].get("reverse_script") {
            assert!(
                !self.has_any(&[Trigger]) || self.all_contents().await[MAIN] == before[MAIN],
                "a trigger was ignored"
            );
            run_script(&self.pipeline, script).await;
            self.note(Reversed);
        }
        assert!(self.all_contents().await == before, "the reverse script has not restored the tables");
        (report, repaired)
    }

    pub(super) async fn check_verdicts(&mut self) {
        let report = self.verify("").await;
        assert_ne!(report["result"], "different", "a right table is different");
        let has_statement = self.topic().mappings.iter().any(|mapping| mapping.mode.is_statement());
        assert!(
            report["result"] == "equal" || !self.is_complete() || has_statement,
            "a complete history is not equal"
        );
        self.features.extend((report["result"] == "equal").then_some(Equal));
        if self.dice.chance(45) {
            return self.check_damage(&report, false).await;
        }
        let has_aged = self.age().await;
        let (report, _) = self.repair_and_reverse().await;
        assert!(!self.has_any(&[Reversed]), "a repair has changed a right table");
        self.check_damage(&report, has_aged).await;
    }

    /// Damages one row of the right table, which has this report. An aged table may be different already, so
    /// only the safety of its repair is checked.
    async fn check_damage(&mut self, report: &Value, has_aged: bool) {
        // A column that no record writes is not compared, and neither is a row that no record updates.
        let compared = report["sinks"][0]["tables"][0]["columns"].as_array().unwrap();
        let right = self.rows().await;
        let determined = self.determined(&right).await;
        let candidates = if self.only_updates() || (!determined.is_empty() && self.dice.chance(70)) {
            &determined
        } else {
            &right
        };
        if candidates.is_empty() {
            return;
        }
        let row = &candidates[self.dice.index(candidates.len())];
        let damage = match self.dice.choose(&[Damage::Edit, Damage::Delete, Damage::Copy]) {
            Damage::Copy if self.only_updates() => Damage::Edit,
            Damage::Edit if !compared.contains(&"n".into()) => Damage::Delete,
            damage => damage,
        };
        let statement = self.statement(damage, row);
        self.journal += &format!("{statement}\n");
        if let Err(error) = self.session.execute(&statement).await {
            return assert!(error.to_string().to_lowercase().contains("foreign key"), "{error}");
        }
        self.note(Damaged);
        let is_repairable = !has_aged && self.check_finding(damage, row, determined.contains(row)).await;

        let damaged = self.rows().await;
        let (last, repaired) = self.repair_and_reverse().await;
        // No record has the values that a migration has given to a deleted row.
        let is_lost =
            |name: &str| !compared.contains(&name.into()) || ["added", "rate", "origin"].contains(&name);
        let [right, damaged, repaired] = [right.clone(), damaged, repaired].map(|mut rows| {
            rows.iter_mut().for_each(|row| row.retain(|name, _| damage != Damage::Delete || !is_lost(name)));
            rows.sort();
            rows
        });
        for row in right.iter().chain(&damaged).chain(&repaired) {
            let [before, between, after] =
                [&right, &damaged, &repaired].map(|rows| rows.iter().filter(|other| *other == row).count());
            assert!(
                (before.min(between)..=before.max(between)).contains(&after),
                "the repair went wrong for {row:?}"
            );
        }
        if is_repairable {
            assert_eq!((&repaired, &last["result"]), (&right, &report["result"]), "the repair is incomplete");
        }
        self.features.extend((repaired == right).then_some(Repaired));
    }

    /// Checks the verdict on a damaged table. Returns whether a record is known to contradict the damage.
    async fn check_finding(&mut self, damage: Damage, row: &Row, is_row_determined: bool) -> bool {
        let verdict = self.verify("").await["result"].clone();
        assert_ne!(verdict, "equal", "a damaged table is equal");
        let last = self.last_record(row).await;
        let has_n = last.as_ref().is_some_and(|record| self.overwrites_n(record));
        let is_complete = self.is_complete() && !self.has_any(&[ResetForward]);
        let is_determined = match damage {
            Damage::Edit => is_row_determined && (has_n || !self.topic().is_debezium),
            Damage::Delete => is_row_determined,
            Damage::Copy => is_complete,
        };
        self.features.extend(is_determined.then_some(DamageDetermined));
        self.features.extend((verdict == "different").then_some(DamageFound));
        assert!(verdict == "different" || !is_determined, "the damage to a determined row was not found");
        let table = &self.topic().tables[MAIN];
        let has_random_default =
            table.columns.iter().any(|column| column.default == Some(ColumnDefault::Random));
        match damage {
            Damage::Edit => is_determined && has_n && !table.key.is_empty(),
            Damage::Delete => is_complete && last.is_some(),
            Damage::Copy => is_complete && table.key.is_empty() && !has_random_default,
        }
    }
}
