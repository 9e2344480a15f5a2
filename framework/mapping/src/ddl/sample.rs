//! Generates `CREATE TABLE` statements for table mappings from a sample of records, for the user to review
//! and run.

use std::borrow::Cow;

use oncesink_engine::Record;

use super::sql::TableLayout;
use super::{column_inputs, limits};
use crate::batch::encode::SinkMappings;
use crate::config::naming::suggests_identifier;
use crate::config::template::TableName;
use crate::config::{ConfiguredTableMappings, TableMappingSection, TableSinkConfig, WriteMode};
use crate::declared::TableFactory;
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::decode::text::TextFormat;
use crate::dialect::types::ColumnType;
use crate::map::mapping::Mapping;
use crate::route::router::RecordRouter;
use crate::route::step::RowAction;
use crate::route::topic::{TableRoute, TopicRoutes};

const SAMPLED: &str =
    "-- These records have no schema. The types fit the sampled values; other values may not fit.\n";

/// The table that a sample suggests for a mapping.
pub(super) struct SampledLayout {
    pub(super) layout: TableLayout,
    pub(super) lacks_schema: bool,
    /// The number of records that have a row for the table.
    pub(super) records: usize,
    /// The names and types of the columns whose types come from values without a schema.
    pub(super) guessed: Vec<(String, ColumnType)>,
}

impl TopicRoutes {
    /// Returns each mapping that has a table of its own, with the records that may concern it. None of the
    /// tables must be open.
    pub(super) fn mappings_with_records<'s, 'r>(
        &self,
        records: &'s [Record<'r>],
    ) -> Vec<(&Mapping, Cow<'s, [Record<'r>]>)> {
        let mut by_table = self.records_by_table(records);
        let mut records_of = |section: &TableMappingSection| match section.table_pattern() {
            None => Some(Cow::Borrowed(records)),
            Some(pattern) => {
                by_table.remove(&(pattern.index, section.named_table().cloned()?)).map(Cow::Owned)
            }
        };

        let mappings = self.mappings().filter(|mapping| !mapping.is_statement());
        mappings.filter_map(|mapping| Some((mapping, records_of(&mapping.section)?))).collect()
    }
}

impl TableFactory {
    /// See [`OfflineConnector::ddl`](crate::offline::OfflineConnector::ddl).
    pub(crate) fn sampled(
        self,
        keys: &ConfiguredTableMappings,
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<Vec<(String, String)>, String> {
        let mappings = self.without_tables(keys, topic, records, &|_| Vec::new())?;
        let topic = mappings.topic(topic).map_err(|failure| failure.message)?;

        let mut tables = Vec::new();
        for (mapping, records) in topic.mappings_with_records(records) {
            let Some(name) = mapping.unopened_table() else { continue };
            let sampled = self.sampled_layout(topic, mapping, &records, false);
            let sampled = sampled.map_err(|why| format!("table {}: {why}", name.display()))?;
            let Some(SampledLayout { layout, lacks_schema, .. }) = sampled else { continue };
            let mut text = limits::refusal_comment(&layout, Some(name), &[], self.dialect);
            text.extend(lacks_schema.then_some(SAMPLED));
            tables.push((name.display(), text + &layout.create(name, self.dialect)));
        }
        Ok(tables)
    }

    /// Compiles the table mappings of a topic as if none of their tables existed. A mapping without `key` gets
    /// the result of `primary_key`, which is empty for a table that really is missing.
    pub(super) fn without_tables(
        self,
        keys: &ConfiguredTableMappings,
        topic: &str,
        records: &[Record<'_>],
        primary_key: &dyn Fn(&TableName) -> Vec<String>,
    ) -> Result<SinkMappings, String> {
        let compile = |mut section: TableMappingSection| {
            if section.write_mode == WriteMode::Skip {
                return Ok(TableRoute::Skip(section.when));
            }

            let table = section.table(topic)?;
            if section.key.is_empty() && section.mode.folds() {
                section.key = primary_key(&table);
            }
            self.map_absent_table(section, table)
        };

        let mut routes = Vec::new();
        for (name, section) in keys.sections(topic) {
            routes.push(compile(section).map_err(|why| format!("{name}: {why}"))?);
        }

        let mut mappings = SinkMappings::default();
        mappings.add_sections(topic, routes);
        mappings.with_tables_of(topic, records, compile)
    }

    /// Returns the table for one mapping, or `None` if no record has a row for it. `omits_null_fields` leaves
    /// out the fields of whose types nothing is known.
    pub(super) fn sampled_layout(
        self,
        topic: &TopicRoutes,
        mapping: &Mapping,
        records: &[Record<'_>],
        omits_null_fields: bool,
    ) -> Result<Option<SampledLayout>, String> {
        let arena = RecordArena::default();
        let by_value = |values: &[JsonNode<'_>], is_debezium| self.type_of(values, is_debezium, false);
        let by_marked_value = |values: &[JsonNode<'_>], is_debezium| self.type_of(values, is_debezium, true);
        let without_guesses = |values: &[JsonNode<'_>], is_debezium| {
            let is_guessed = values.iter().any(|node| node.schema.is_none());
            if is_guessed { (ColumnType::Text, false) } else { by_value(values, is_debezium) }
        };
        let (mut router, mut inputs, mut bad) =
            (RecordRouter::new(topic, &arena), column_inputs(mapping), None);
        inputs.by_value = Some(&by_value);
        inputs.omits_null_fields = omits_null_fields;

        let mut with_rows = 0;
        for record in records {
            let rows_before = inputs.rows.len();
            let walked = router.route(record, &mut |step| {
                if step.action == RowAction::Write && std::ptr::eq(step.mapping, mapping) {
                    // The walker detects a value that contains several objects through this error, so it must
                    // be returned.
                    let read = step.input.value.filter(|_| step.is_at_top()).map(|value| value.object());
                    read.transpose().map_err(|error| error.into_bad_record(record))?;
                    inputs.add_row_of(step);
                }
                Ok(())
            });
            bad = bad.or(walked.err());
            with_rows += usize::from(inputs.rows.len() > rows_before);
        }

        if inputs.rows.is_empty() {
            return bad.map_or(Ok(None), |bad| Err(format!("no sampled record has a row; {bad}")));
        }
        if let Some((column, _)) = mapping.section.columns.iter().find(|(_, keys)| keys.value.sql.is_some()) {
            return Err(format!(
                "no record gives the type of the expression in columns.{column}; create the table yourself"
            ));
        }

        if let Some(TextFormat::Csv(csv)) = &mapping.section.text {
            csv.add_types(&mut inputs.rows, records, suggests_identifier, &arena);
            inputs.values.clone_from(&inputs.rows);
        }
        let lacks_schema = inputs.rows.iter().any(|row| row.schema.is_none());
        let mut layout = inputs.table()?;

        // The columns in `guessed_numbers` get the types that `init` gives them.
        let section = &mapping.section;
        inputs.by_value = Some(&by_marked_value);
        for (column, marked) in layout.columns.iter_mut().zip(inputs.table()?.columns) {
            if section.guessed_numbers.iter().any(|name| section.naming.matches(name, &column.name)) {
                *column = marked;
            }
        }

        // A type that an option gives is the same whatever the values are.
        inputs.by_value = Some(&without_guesses);
        let certain = inputs.table()?.columns;
        let guessed = layout.columns.iter().zip(certain).filter(|(column, certain)| column.of != certain.of);
        let guessed = guessed.map(|(column, _)| (column.name.clone(), column.of)).collect();
        Ok(Some(SampledLayout { layout, lacks_schema, records: with_rows, guessed }))
    }
}
