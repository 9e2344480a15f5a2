//! Writes a scenario with oncesink, and compares the tables, the order of the writes and the dead letters with
//! the reference.
//!
//! A record that violates a constraint may be accepted if a later record of the same transaction removes the
//! violation. For inserts, this applies only to foreign keys. It never applies to `sql`. A batch of valid
//! records must commit at the first attempt, apart from the exceptions in `may_fail_when_valid`.

use std::collections::{BTreeMap, BTreeSet};

use oncesink::plan::capability::Target;
use oncesink::{BadRecord, Part, TopicPartition};
use oncesink_test_support::database::Session;

use super::features::Rule;
use super::order::Order;
use super::reference::{Force, Reference, Row};
use super::render::list;
use super::scenario::{ColumnDefault, Constraint, PARTITIONS, Record, Scenario, Table, Topic};
use crate::harness::writer::{Distance, Settings, Writer, violates_policy};

/// What became of the records of one or more scenarios.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) accepted: usize,
    /// The accepted records whose violation of a constraint was removed later in their transaction.
    pub(super) repaired: usize,
    pub(super) rejected: BTreeMap<&'static str, usize>,
    /// The batches that had to be written without a failed transaction.
    pub(super) clean_batches: usize,
}

/// A database in which scenarios run one after another.
pub(super) struct Comparison<'c> {
    pub(super) database: Target,
    /// The URL of the sink.
    pub(super) url: &'c str,
    /// The account of the sink, if it gets only the privileges that each scenario needs.
    pub(super) grantee: Option<&'c str>,
    /// A session with all privileges.
    pub(super) session: Session,
    pub(super) tally: Tally,
}

impl Comparison<'_> {
    /// Runs a scenario at each distance, and returns the first difference as an error.
    pub(super) async fn run(&mut self, scenario: &Scenario) -> Result<(), String> {
        for &distance in Distance::all_for(self.url) {
            self.run_at(scenario, distance).await.map_err(|error| format!("{distance:?}: {error}"))?;
        }
        Ok(())
    }

    async fn run_at(&mut self, scenario: &Scenario, distance: Distance) -> Result<(), String> {
        self.execute(&scenario.setup(self.database)).await;
        self.change_privileges(scenario, "GRANT", "TO").await;
        let outcome = self.write(scenario, distance).await;
        // MySQL keeps the privileges on a table that is dropped.
        self.change_privileges(scenario, "REVOKE", "FROM").await;
        for table in scenario.topics.iter().flat_map(|topic| topic.tables.iter().rev()) {
            self.execute(&format!("DROP TABLE {}", table.name)).await;
        }
        for audit in scenario.topics.iter().filter_map(Topic::audit_table) {
            self.execute(&format!("DROP TABLE {audit}")).await;
        }
        self.execute("DELETE FROM oncesink_dead_letters").await;
        outcome
    }

    async fn change_privileges(&mut self, scenario: &Scenario, command: &str, preposition: &str) {
        let Some(grantee) = self.grantee else { return };
        for privilege in scenario.privileges(self.database) {
            self.execute(&format!("{command} {privilege} {preposition} {grantee}")).await;
        }
    }

    async fn execute(&mut self, sql: &str) {
        self.session.execute(sql).await.unwrap_or_else(|error| panic!("{error}: {sql}"));
    }

    async fn write(&mut self, scenario: &Scenario, distance: Distance) -> Result<(), String> {
        let settings = Settings {
            url: self.url,
            is_pooled: scenario.is_pooled,
            mappings: &scenario.mappings(),
            topics: scenario.topics.iter().map(|topic| topic.name.clone()).collect(),
            partitions: PARTITIONS,
        };
        let mut writer = Writer::connect_at(&settings, distance).await?;
        let mut references = Vec::from_iter(scenario.topics.iter().map(Reference::new));
        let mut orders = Vec::from_iter(scenario.topics.iter().map(Order::new));
        let mut logs: BTreeMap<TopicPartition, Vec<&Record>> = BTreeMap::new();
        let mut parts = Vec::new();
        for batch in &scenario.batches {
            let messages = Vec::from_iter(batch.iter().map(|record| scenario.message(record)));
            for (message, record) in messages.iter().zip(batch) {
                logs.entry(message.place.clone()).or_default().push(record);
            }
            let mut may_fail = batch.iter().any(|record| self.may_fail_when_valid(scenario, record.topic));
            for transaction in writer.write(&messages).await? {
                let repaired = self.tally.repaired;
                for part in &transaction {
                    let bad = BTreeMap::from_iter(part.bad_records().map(|(_, bad)| (bad.offset, bad)));
                    for offset in part.interval().from..part.interval().to {
                        let record = logs[part.topic_partition()][offset as usize];
                        let reference = &mut references[record.topic];
                        let is_valid = self
                            .follow(reference, record, bad.get(&offset).copied())
                            .map_err(|error| format!("{error}\n  {}", scenario.describe_record(record)))?;
                        may_fail |= !is_valid || reference.effects().has_ignored_violation;
                        if !bad.contains_key(&offset) {
                            orders[record.topic].expect(record.partition, &reference.effects().changes);
                        }
                    }
                }
                if self.tally.repaired > repaired && !references.iter().all(Reference::is_consistent) {
                    return Err("a record was accepted whose violation outlasts its transaction".to_owned());
                }
                parts.extend(transaction);
            }
            for (topic, reference) in scenario.topics.iter().zip(&references) {
                for (position, table) in topic.tables.iter().enumerate() {
                    same_rows(
                        &table.name,
                        read_rows(&mut self.session, self.database, table).await?,
                        reference.rows(position).cloned(),
                    )?;
                }
            }
            for order in &mut orders {
                order.check(&mut self.session).await?;
            }
            if !may_fail && let Some(failure) = &writer.first_failure {
                return Err(format!("valid records caused a failed transaction: {failure}"));
            }
            self.tally.clean_batches += usize::from(!may_fail);
        }
        self.compare_dead_letters(&parts).await
    }

    /// Returns whether valid records of a topic may fail together before they are accepted separately.
    fn may_fail_when_valid(&self, scenario: &Scenario, topic: usize) -> bool {
        let Topic { tables, mappings, .. } = &scenario.topics[topic];
        let has_totals_or_versions = mappings.iter().any(|mapping| mapping.adds || mapping.newer.is_some());
        let has_constraint_across_rows = tables
            .iter()
            .flat_map(|table| &table.columns)
            .any(|column| matches!(column.constraint, Some(Constraint::Unique | Constraint::References(_))));
        let has_hidden_rule = self.database == Target::Mysql
            && scenario.hides_triggers
            && tables.iter().any(|table| table.features.rules.contains(&Rule::InsertTrigger));
        (has_totals_or_versions && has_constraint_across_rows) || has_hidden_rule
    }

    /// Applies a record to the reference, and checks that oncesink was right to accept or reject it. Returns
    /// whether the record is valid.
    fn follow(
        &mut self,
        reference: &mut Reference<'_>,
        record: &Record,
        bad: Option<&BadRecord>,
    ) -> Result<bool, String> {
        let objections = reference.apply(record);
        let has = |force| objections.iter().any(|objection| objection.force == force);
        let code = |bad: &BadRecord| if violates_policy(&bad.message) { "check" } else { bad.code() };
        match bad {
            Some(bad) if objections.iter().any(|objection| objection.code == code(bad)) => {
                reference.undo();
                *self.tally.rejected.entry(bad.code()).or_default() += 1;
            }
            Some(bad) if objections.is_empty() => return Err(format!("a valid record was rejected: {bad}")),
            Some(bad) => {
                return Err(format!("the reason is wrong: {} is not in {objections:?}: {bad}", bad.code()));
            }
            None if has(Force::Always) => return Err(format!("a bad record was accepted: {objections:?}")),
            None => {
                self.tally.accepted += 1;
                self.tally.repaired += usize::from(has(Force::UnlessRepaired));
            }
        }
        Ok(objections.is_empty())
    }

    /// Checks that exactly the rejected records are stored, with their reasons and content.
    async fn compare_dead_letters(&mut self, parts: &[Part]) -> Result<(), String> {
        let text = |bytes: Option<&[u8]>| bytes.map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        let expected = parts.iter().flat_map(Part::bad_records).map(|(record, bad)| {
            let place =
                [bad.place.topic.to_string(), bad.place.partition.to_string(), bad.offset.to_string()];
            [place.map(Some), [Some(bad.code().to_owned()), text(record.key()), text(record.value())]]
                .concat()
        });
        let query = "SELECT topic, partition_id, record_offset, reason, record_key, record_value
                     FROM oncesink_dead_letters";
        same_rows("oncesink_dead_letters", self.session.texts(query).await, expected)
    }
}

/// Reads a table. The values of unpredictable defaults are replaced by their placeholders.
pub(crate) async fn read_rows(
    session: &mut Session,
    database: Target,
    table: &Table,
) -> Result<Vec<Row>, String> {
    let columns = list(table.columns.iter().map(|column| column.kind.select(column.name, database)));
    let (mut rows, mut random_values) = (Vec::new(), BTreeSet::new());
    for values in session.texts(&format!("SELECT {columns} FROM {}", table.name)).await {
        let mut row = Row::new();
        for (column, value) in table.columns.iter().zip(values) {
            let Some(value) = value else { continue };
            let value = match &column.default {
                // The timestamps in records are older than this.
                Some(now @ ColumnDefault::Now) if value.as_str() > "2020" => now.value().to_owned(),
                Some(random @ ColumnDefault::Random) if value.starts_with('~') => {
                    if !random_values.insert(value) {
                        return Err(format!("a default was computed once for several rows: {}", column.name));
                    }
                    random.value().to_owned()
                }
                _ => value,
            };
            row.insert(column.name, value);
        }
        rows.push(row);
    }
    Ok(rows)
}

/// Compares rows regardless of their order.
fn same_rows<R: Ord + std::fmt::Debug>(
    table: &str,
    found: Vec<R>,
    expected: impl Iterator<Item = R>,
) -> Result<(), String> {
    let mut surplus: BTreeMap<R, i64> = BTreeMap::new();
    for (row, count) in found.into_iter().map(|row| (row, 1)).chain(expected.map(|row| (row, -1))) {
        *surplus.entry(row).or_default() += count;
    }
    let mut lines = String::new();
    for (label, sign) in [("unexpected", 1), ("missing", -1)] {
        let rows = surplus.iter().filter(|(_, count)| count.signum() == sign).take(5);
        lines.extend(rows.map(|(row, _)| format!("\n  {label:<10} {row:?}")));
    }
    if lines.is_empty() { Ok(()) } else { Err(format!("a table differs from the reference: {table}{lines}")) }
}
