//! Generates `CREATE TABLE` statements for table mappings from a sample of records, for the user to review
//! and run.

use oncesink_engine::Record;

use super::{column_inputs, limits};
use crate::batch::encode::TopicMappings;
use crate::config::template::TableName;
use crate::config::{ConfiguredTableMappings, TableSinkConfig, WriteMode};
use crate::declared::TableFactory;
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::map::mapping::Mapping;
use crate::route::step::RowAction;
use crate::route::topic::{RecordRouter, TableRoute, TopicRoutes};
use crate::table::column::Table;

const SAMPLED: &str =
    "-- These records have no schema. The types fit the sampled values; other values may not fit.\n";

impl<T: Table> TableFactory<T> {
    /// See [`OfflineConnector::ddl`](crate::offline::OfflineConnector::ddl).
    pub(crate) fn sampled(
        self,
        keys: &ConfiguredTableMappings,
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<Vec<(String, String)>, String> {
        let mut takers = Vec::new();
        for (name, section) in keys.sections(topic) {
            let taker = match section.write_mode {
                WriteMode::Skip => Ok(TableRoute::Skip(section.when)),
                _ => section.table(topic).and_then(|table| self.map_absent_table(section, table)),
            };
            takers.push(taker.map_err(|why| format!("{name}: {why}"))?);
        }
        let mut mappings = TopicMappings::default();
        mappings.add_sections(topic, takers);
        let topic = mappings.topic(topic).map_err(|failure| failure.message)?;
        let tables = topic.mappings().filter(|mapping| !mapping.is_statement()).filter_map(|mapping| {
            let name = mapping.absent.as_ref()?;
            let sql = self.create(topic, mapping, name, records).transpose()?;
            Some(
                sql.map(|sql| (name.display(), sql))
                    .map_err(|why| format!("table {}: {why}", name.display())),
            )
        });
        tables.collect()
    }

    /// Returns the `CREATE TABLE` statement for one mapping, or `None` if no record has a row for it.
    fn create(
        self,
        topic: &TopicRoutes<T>,
        mapping: &Mapping<T>,
        name: &TableName,
        records: &[Record<'_>],
    ) -> Result<Option<String>, String> {
        let arena = RecordArena::default();
        let by_value = |values: &[JsonNode<'_>], is_debezium| self.type_of(values, is_debezium);
        let (mut router, mut inputs, mut bad) =
            (RecordRouter::new(topic, &arena), column_inputs(mapping), None);
        inputs.by_value = Some(&by_value);
        for record in records {
            let walked = router.route(record, &mut |step| {
                if step.action == RowAction::Write && std::ptr::eq(step.mapping, mapping) {
                    // The walker detects a value that contains several objects through this error, so it must
                    // be returned.
                    let read = step.input.value.filter(|_| step.is_at_top()).map(|value| value.object());
                    read.transpose().map_err(|error| error.into_bad_record(record))?;
                    topic.gather(step, &mut inputs);
                }
                Ok(())
            });
            bad = bad.or(walked.err());
        }
        if inputs.rows.is_empty() {
            return bad.map_or(Ok(None), |bad| Err(format!("no sampled record has a row; {bad}")));
        }
        if let Some((column, _)) = mapping.section.columns.iter().find(|(_, keys)| keys.value.sql.is_some()) {
            return Err(format!(
                "no record gives the type of the expression in columns.{column}; create the table yourself"
            ));
        }
        let layout = inputs.table()?;
        let refusal = limits::refusal(&layout, Some(name), &[], self.dialect);
        let mut text: String =
            refusal.iter().map(|why| format!("-- This statement will not work: {why}.\n")).collect();
        text.extend(inputs.rows.iter().any(|row| row.schema.is_none()).then_some(SAMPLED));
        Ok(Some(text + &layout.create(name, self.dialect)))
    }
}
