//! Checks the verdicts on the right table and on a damaged one, and then the repair.

use serde_json::Value;

use super::history::Feature::*;
use super::history::{History, Produced};
use crate::harness::TestDatabase;
use crate::mapping::random::reference::Row;
use crate::mapping::random::scenario::{Body, Constraint, MAIN, Mode, OnDelete};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Damage {
    Edit,
    Delete,
    /// Copies a row. The copy gets another key if the table has one.
    Copy,
}

fn is_of(produced: &Produced, row: &Row) -> bool {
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
        self.has_any(&[OtherWriter, SkipsBadRecords, ReplayedLetters, DeletedLetters, ResetBack])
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
        if self.is_complete() {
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
            let Body::Row { kind, fields, .. } = &last.record.body else { return false };
            let mut mappings =
                self.topic().mappings.iter().filter(|mapping| mapping.when == *kind && mapping.table == MAIN);
            let has_sums = self.topic().mappings.iter().any(|mapping| mapping.adds);
            mappings.any(|mapping| (mapping.mode.updates() || mapping.mode == Mode::Insert) && !mapping.adds)
                && fields.contains_key("n")
                && !(has_sums && self.has_any(&[Compaction]))
                && all.iter().all(|produced| produced.record.partition == last.record.partition)
                && log.iter().any(|read| (read.partition, read.offset) == place(last))
        };
        rows.iter().filter(is_determined).cloned().collect()
    }

    fn statement(&self, damage: Damage, row: &Row) -> String {
        let table = &self.topic().tables[MAIN];
        let key = table.columns.iter().filter(|column| ["id", "region"].contains(&column.name));
        let key = Vec::from_iter(key.map(|column| {
            format!("{} = {}", column.name, column.kind.literal(&row[column.name], self.database))
        }));
        let key = key.join(" AND ");
        // A random default must stay unique, and so must an email address.
        let copied = table.columns.iter().map(|column| column.name);
        let copied = Vec::from_iter(copied.filter(|name| {
            !["id", "email"].contains(name) && row.get(name).is_none_or(|value| value != "(random)")
        }));
        let (copied, id) = (copied.join(", "), if table.key.is_empty() { "id" } else { "'99999'" });
        match damage {
            Damage::Edit => format!("UPDATE t0 SET n = COALESCE(n, 0) + 100000 WHERE {key}"),
            Damage::Delete => format!("DELETE FROM t0 WHERE {key}"),
            Damage::Copy if table.key.is_empty() => {
                let columns =
                    table.columns.iter().filter(|column| column.default.is_none()).map(|column| column.name);
                let columns = Vec::from_iter(columns).join(", ");
                format!("INSERT INTO t0 ({columns}) SELECT {columns} FROM t0 WHERE {key}")
            }
            Damage::Copy => {
                format!("INSERT INTO t0 (id, {copied}) SELECT {id}, {copied} FROM t0 WHERE {key}")
            }
        }
    }

    pub(super) async fn check_verdicts(&mut self) {
        let (right, report) = (self.rows().await, self.verify("").await);
        assert_ne!(report["result"], "different", "a right table is different");
        let has_statement = self.topic().mappings.iter().any(|mapping| mapping.mode.is_statement());
        assert!(
            report["result"] == "equal" || !self.is_complete() || has_statement,
            "a complete history is not equal"
        );
        self.features.extend((report["result"] == "equal").then_some(Equal));

        // A column that no record writes is not compared, and neither is a row that no record updates.
        let compared = report["sinks"][0]["tables"][0]["columns"].as_array().unwrap();
        let determined = self.determined(&right).await;
        let candidates = if self.only_updates() || (!determined.is_empty() && self.dice.chance(70)) {
            &determined
        } else {
            &right
        };
        if candidates.is_empty() {
            return;
        }
        let row = &candidates[self.dice.place(candidates.len())];
        let damage = match self.dice.of(&[Damage::Edit, Damage::Delete, Damage::Copy]) {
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
        let (damaged, verdict) = (self.rows().await, self.verify("").await["result"].clone());
        assert_ne!(verdict, "equal", "a damaged table is equal");
        let is_determined =
            if damage == Damage::Copy { self.is_complete() } else { determined.contains(row) };
        self.features.extend(is_determined.then_some(DamageDetermined));
        if verdict != "different" {
            return assert!(!is_determined, "the damage to a determined row was not found");
        }
        self.note(DamageFound);

        let last = self.verify(" --repair --yes").await;
        let [right, damaged, repaired] = [right.clone(), damaged, self.rows().await].map(|mut rows| {
            rows.iter_mut().for_each(|row| row.retain(|name, _| compared.contains(&(*name).into())));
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
        let has_key = !self.topic().tables[MAIN].key.is_empty();
        // Without a key, several similar rows can make it unclear which one was edited.
        let is_repairable =
            if damage == Damage::Edit { is_determined && has_key } else { self.is_complete() };
        if is_repairable {
            assert_eq!((&repaired, &last["result"]), (&right, &report["result"]), "the repair is incomplete");
        }
        self.features.extend((repaired == right).then_some(Repaired));
    }
}
