//! What happens to a long-lived table. No record contradicts any of these changes.

use oncesink::plan::capability::Target;
use oncesink_test_support::kafka;

use super::damage::is_of;
use super::history::Feature::*;
use super::history::History;
use crate::commands::verify::other_writers::{insert_trigger, load_by_another_sink};
use crate::harness::TestDatabase;
use crate::mapping::random::reference::Row;
use crate::mapping::random::scenario::{Body, Column, Field, MAIN, Record};
use crate::mapping::random::values::Type;

fn with_field(record: &Record, name: &'static str, field: Field) -> Record {
    let mut record = record.clone();
    if let Body::Row { fields, .. } = &mut record.body {
        fields.insert(name, field);
    }
    record
}

impl<P: TestDatabase> History<P> {
    /// Draws some changes. Returns false if the table has no row that a record has written.
    pub(super) async fn age(&mut self) -> bool {
        self.run().await;
        let Some((record, row)) = self.written_row().await else { return false };
        if self.dice.chance(35) {
            self.execute(&self.copy_statement(&row, "'77777'")).await;
            self.note(Import);
        }
        if self.dice.chance(40) {
            self.add_column("added", "").await;
            self.execute("UPDATE t0 SET added = 7").await;
            self.write_field(&record, "added", Type::Integer).await;
            self.note(Backfill);
        }
        if self.dice.chance(35) {
            self.change_default(&record).await;
        }
        if self.dice.chance(30) {
            self.add_column("origin", "DEFAULT 1").await;
            let table = r#"table = "t0""#;
            let option = self.dice.choose(&["constant = 2", "optional = true"]);
            self.pipeline.sink_lines =
                self.pipeline.sink_lines.replace(table, &format!("{table}, columns.origin.{option}"));
            self.journal += &format!("columns.origin.{option}: ");
            self.note(ChangedMapping);
        }
        if self.dice.chance(50) && self.main_mappings(&record).any(|mapping| mapping.mode.updates()) {
            self.produce(&[with_field(&record, "n", Field::Value(Type::Integer, "4343".to_owned()))]).await;
            self.execute(&format!("UPDATE t0 SET n = 4343 WHERE {}", self.key_condition(&row))).await;
            self.jump().await;
            self.note(Reload);
        }
        if self.dice.chance(30) {
            self.rename_column(record).await;
        }
        if self.dice.chance(12) {
            let records = vec![kafka::Record::to(0).value(r#"{"n":4242}"#)];
            load_by_another_sink(&mut self.pipeline, "table.sql = 'UPDATE t0 SET n = :n'", records).await;
            self.note(UpdatingSink);
        }
        if self.dice.chance(15) {
            self.add_trigger().await;
        }
        true
    }

    async fn execute(&mut self, sql: &str) {
        self.journal += &format!("{sql}\n");
        self.session.execute(sql).await.unwrap();
    }

    /// Returns a good record, and the stored row with its key.
    async fn written_row(&mut self) -> Option<(Record, Row)> {
        let rows = self.rows().await;
        let letters = self.offsets("record_offset FROM oncesink_dead_letters").await;
        let mut good = self.produced.iter().rev().filter(|produced| {
            !letters.contains(&(produced.record.partition, produced.offset))
                && self.main_mappings(&produced.record).any(|mapping| !mapping.mode.is_statement())
        });
        good.find_map(|produced| {
            Some((produced.record.clone(), rows.iter().find(|row| is_of(produced, row))?.clone()))
        })
    }

    async fn add_column(&mut self, name: &'static str, default: &str) {
        self.execute(&format!("ALTER TABLE t0 ADD COLUMN {name} integer {default}")).await;
        let column =
            Column { name, kind: Type::Integer, is_not_null: false, default: None, constraint: None };
        self.scenario.topics[0].tables[MAIN].columns.push(column);
    }

    /// Writes a record again with a new field, both for its own key and for a new one.
    async fn write_field(&mut self, record: &Record, name: &'static str, kind: Type) {
        let again = with_field(record, name, Field::Value(kind, "1".to_owned()));
        let Field::Value(id_type, _) = record.key["id"] else { panic!("the record has no ID") };
        let id = Field::Value(id_type, (80_000 + self.produced.len()).to_string());
        let mut new = with_field(&again, "id", id.clone());
        new.key.insert("id", id);
        self.produce(&[again, new]).await;
        self.run().await;
    }

    async fn change_default(&mut self, record: &Record) {
        self.add_column("rate", "DEFAULT 19").await;
        self.write_field(record, "rate", Type::Integer).await;
        self.execute(match self.database {
            Target::Sqlite => {
                "ALTER TABLE t0 RENAME rate TO former; ALTER TABLE t0 ADD rate integer DEFAULT 21;
                 UPDATE t0 SET rate = former; ALTER TABLE t0 DROP former"
            }
            _ => "ALTER TABLE t0 ALTER rate SET DEFAULT 21",
        })
        .await;
        self.note(ChangedDefault);
    }

    async fn rename_column(&mut self, mut record: Record) {
        self.execute("ALTER TABLE t0 RENAME COLUMN note TO remark").await;
        let mut columns = self.scenario.topics[0].tables[MAIN].columns.iter_mut();
        columns.find(|column| column.name == "note").unwrap().name = "remark";
        if let Body::Row { fields, .. } = &mut record.body {
            fields.remove("note");
        }
        self.write_field(&record, "remark", Type::Text).await;
        self.note(Rename);
    }

    /// Adds a trigger that either fires on the table or changes it.
    async fn add_trigger(&mut self) {
        let trigger = match self.dice.chance(50) {
            true => insert_trigger::<P>("t0", "INSERT INTO bookings VALUES (1)"),
            false => insert_trigger::<P>("bookings", "UPDATE t0 SET n = 4444"),
        };
        for sql in ["CREATE TABLE bookings (n integer)", &trigger, "INSERT INTO bookings VALUES (1)"] {
            self.execute(sql).await;
        }
        self.note(Trigger);
    }
}
