//! What the table sink tells the engine beyond the methods of `Sink`.
//!
//! An inherent method of `TableSink` takes precedence over a trait method of the same name, so none of these
//! recurses.

use std::collections::BTreeSet;

use async_trait::async_trait;
use oncesink_engine::internal::members::{NamedTable, TableCreation};
use oncesink_engine::internal::sink::{BuiltInSink, RecordJudgement, ReloadNeed, SinkFacts};
use oncesink_engine::internal::store::events::TableKeys;
use oncesink_engine::internal::tables::{RecordedKeys, TargetTable, TopicHazards};
use oncesink_engine::internal::unknown_fields::NewField;
use oncesink_engine::tables::TableAlteration;
use oncesink_engine::{Diagnostic, Failure, Record, SinkError, Touches};

use super::{Database, TableSink, duplicates};
use crate::config::TableSinkConfig;
use crate::dialect::mode::Mode;
use crate::map::mapping::Mapping;

impl<D: Database, C: TableSinkConfig> SinkFacts for TableSink<D, C> {
    fn never_commits(&self) -> bool {
        !self.calls_procedure
    }

    fn judge(&self, topic: &str, records: &[Record<'_>]) -> Option<Vec<RecordJudgement>> {
        let mut judgements = self.mappings.judge(topic, records)?;
        duplicates::foresee_taken_ids(&self.mappings, topic, records, &mut judgements);
        Some(judgements)
    }

    fn infers_rows(&self, topic: &str) -> bool {
        let mappings = self.mappings.all_of(topic).unwrap_or_default();
        mappings
            .iter()
            .any(|mapping| mapping.doubles() && (mapping.is_statement() || mapping.mode == Mode::Update))
    }

    fn can_duplicate(&self, topic: &str) -> bool {
        let mappings = self.mappings.all_of(topic).unwrap_or_default();
        mappings.iter().any(|mapping| mapping.doubles() || mapping.may_double())
            || !self.doubling_patterns(topic).is_empty()
    }

    fn reload_need(&self, topic: &str) -> ReloadNeed {
        let mappings = self.mappings.all_of(topic).unwrap_or_default();
        let mappings = mappings.into_iter().chain(self.mappings.stand_ins(topic));
        mappings.map(super::guards::reload_need).max().unwrap_or(ReloadNeed::Nothing)
    }

    fn deletes(&self, topic: &str) -> bool {
        let routes = self.mappings.topic(topic);
        routes.is_ok_and(|routes| {
            routes.configured_mappings().any(|mapping| mapping.section.has_deleting_records())
        })
    }

    fn table_keys(&self, topic: &str) -> Vec<TableKeys> {
        self.table_keys(topic)
    }

    fn check_keys(&self, topic: &str, recorded: &RecordedKeys) -> Result<(), Failure> {
        self.check_keys(topic, recorded)
    }

    fn target_tables(&self, topic: &str) -> Vec<TargetTable> {
        self.mappings.target_tables(topic)
    }

    fn has_table_pattern(&self, topic: &str) -> bool {
        self.mappings.has_table_pattern(topic)
    }

    fn has_copying_pattern(&self, topic: &str) -> bool {
        self.mappings.stand_ins(topic).any(|stand_in| stand_in.section.is_copy())
    }

    fn tables_of(&self, records: &[Record<'_>]) -> Option<BTreeSet<String>> {
        let of_topic =
            |records: &[Record<'_>]| Some(self.mappings.topic(records[0].topic()).ok()?.tables_of(records));
        Some(
            records
                .chunk_by(|one, other| one.topic() == other.topic())
                .filter_map(of_topic)
                .flatten()
                .collect(),
        )
    }

    fn is_open_for(&self, topic: &str) -> bool {
        self.mappings.by_topic.contains_key(topic)
    }

    fn doubling_patterns(&self, topic: &str) -> Vec<String> {
        let will_double = |stand_in: &&Mapping| {
            stand_in.doubles() || stand_in.section.columns.values().any(|column| column.value.add)
        };
        self.mappings.stand_ins(topic).filter(will_double).map(|stand_in| stand_in.table.display()).collect()
    }

    fn named_tables(&self, records: &[Record<'_>]) -> Vec<NamedTable> {
        self.mappings.named_tables(records)
    }

    fn opened_tables(&self) -> Vec<(String, TargetTable)> {
        self.opened.clone()
    }

    fn has_unusable_tables(&self) -> bool {
        self.mappings.by_topic.keys().any(|topic| self.mappings.unusable_mappings(topic).next().is_some())
    }

    fn table_creations(&self, records: &[Record<'_>]) -> Vec<TableCreation> {
        self.mappings.table_creations(records)
    }

    fn members(&self, topic: &str) -> Vec<String> {
        self.members(topic)
    }

    fn can_name_table(&self, topic: &str, table: &str) -> bool {
        self.names_for(topic, table).next().is_some()
    }

    fn record_touches(&self, records: &[Record<'_>]) -> Option<Vec<Touches>> {
        Some(self.mappings.record_touches(records))
    }

    fn letter_touches(&self, letters: &[Record<'_>]) -> Option<Vec<Touches>> {
        Some(self.mappings.letter_touches(letters))
    }

    fn has_row_key_only_in_value(&self, record: &Record<'_>) -> bool {
        self.mappings.has_row_key_only_in_value(record, |step| step.mapping.key.clone())
    }

    fn added_columns(&self, topic: &str, alteration: &TableAlteration) -> Vec<NewField> {
        let added = self.mappings.added_columns.get(topic).into_iter().flatten();
        added.filter(|(sql, _)| *sql == alteration.sql).map(|(_, column)| column.clone()).collect()
    }

    fn hazards(&self, topic: &str) -> TopicHazards {
        self.mappings.hazards(topic)
    }

    fn table_warnings(&self, topic: &str, written: &BTreeSet<&str>) -> Vec<Diagnostic> {
        [self.mappings.table_warnings(topic, written), self.unusable_tables(topic)].concat()
    }

    fn alteration_warning(&self, alteration: &TableAlteration) -> Option<Diagnostic> {
        self.mappings.alteration_warnings.get(&alteration.sql).cloned()
    }
}

#[async_trait]
impl<D: Database, C: TableSinkConfig> BuiltInSink<D::Tx> for TableSink<D, C> {
    async fn can_start_over(&self, tx: &mut D::Tx, topic: &str) -> Result<bool, SinkError> {
        self.can_start_over(tx, topic).await
    }

    async fn is_known_empty(&self, tx: &mut D::Tx, topic: &str) -> Result<bool, SinkError> {
        self.is_known_empty(tx, topic).await
    }

    async fn filled_keyed_tables(&self, tx: &mut D::Tx, topic: &str) -> Result<BTreeSet<String>, SinkError> {
        self.filled_keyed_tables(tx, topic).await
    }

    async fn refired_triggers(&self, tx: &mut D::Tx, topic: &str) -> Result<Vec<String>, SinkError> {
        self.refired_triggers(tx, topic).await
    }
}
