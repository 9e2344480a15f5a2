//! Table mappings whose table does not exist yet. Such a mapping selects its records but writes nothing.

use std::sync::Arc;

use oncesink_engine::{Diagnostic, Reason, Record, Severity, command_hints};

use crate::config::template::TableName;
use crate::config::{FieldPath, TableMappingSection, UnknownFields};
use crate::convert::options::ValueConversion;
use crate::declared::{DeclaredTable, TableFactory};
use crate::decode::arena::RecordArena;
use crate::dialect::mode::Mode;
use crate::map::mapping::{Mapping, TombstonePolicy, check_create_like};
use crate::map::table_state::{TableObstacle, TableState};
use crate::route::router::RecordRouter;
use crate::route::step::{RecordResult, RowAction, RowStep};
use crate::route::topic::{TableRoute, TopicRoutes};
use oncesink_engine::internal::path::Path;

impl TableFactory {
    /// Compiles the stand-in of a pattern, or a table mapping for a table that does not exist yet.
    pub(crate) fn map_absent_table(
        self,
        section: TableMappingSection,
        name: TableName,
    ) -> Result<TableRoute, String> {
        self.map_unopened_table(section, name, None)
    }

    /// Like [`Self::map_absent_table`], for a table that may have an obstacle. The mapping gets a placeholder
    /// table with the right name and no columns.
    pub(crate) fn map_unopened_table(
        self,
        section: TableMappingSection,
        name: TableName,
        obstacle: Option<TableObstacle>,
    ) -> Result<TableRoute, String> {
        section.check_table_pattern()?;
        check_create_like(&section, Some(self.dialect))?;

        let TableMappingSection { delete, zone, unknown_fields, rows, .. } = section.clone();
        let unknown_fields =
            Some(unknown_fields).filter(|word| *word == UnknownFields::Ignore).unwrap_or_default();
        let bare =
            TableMappingSection { delete, zone, unknown_fields, rows, ..TableMappingSection::default() };

        let mut mapping = Mapping::compile(bare, Arc::from((self.table)(&DeclaredTable::named(&name))))
            .map_err(|why| why.text)?;
        (mapping.mode, mapping.section) = (section.mode, section.clone());
        mapping.reads_key = mapping.mode != Mode::Insert || mapping.replaces();
        if section.writes_tombstones() {
            mapping.tombstones = TombstonePolicy::Write;
        }

        // Mark the fields that this mapping will use, so that other mappings do not need columns for them.
        for keys in section.columns.values().map(|keys| &keys.value) {
            for place in &keys.from {
                match place {
                    FieldPath::Record(Path::Key(_)) => {
                        mapping.reads_key |= !matches!(
                            keys.conversion,
                            Some(ValueConversion::BigEndian | ValueConversion::BYTES)
                        )
                    }
                    FieldPath::Record(Path::Value(path))
                        if !path.is_empty() && mapping.in_row(place).is_none() =>
                    {
                        mapping.outer_projection.add(path)
                    }
                    _ => {}
                }
            }
        }

        mapping.table_factory = Some(self);
        mapping.state = match obstacle {
            Some(obstacle) => TableState::Blocked(name, obstacle),
            None if section.is_pattern() => TableState::StandIn(name),
            None => TableState::ToBeCreated(name),
        };
        Ok(mapping.into())
    }
}

impl RowStep<'_, '_> {
    /// Returns whether this step would leave something in an empty table: a row, or the version of a soft
    /// delete.
    pub(super) fn needs_table(&self) -> bool {
        let section = &self.mapping.section;
        let (RowAction::Delete, Some(_), Some(newer)) = (self.action, &section.soft, &section.newer) else {
            return self.action == RowAction::Write;
        };
        let mut places = section
            .columns
            .iter()
            .flat_map(|(name, keys)| keys.value.from.iter().map(move |place| (name, place)));
        self.input.value.is_some()
            || places.any(|(name, place)| {
                !matches!(place, FieldPath::Row(_) | FieldPath::Record(Path::Value(_)))
                    && (*name == newer.value || place.to_string() == newer.value)
            })
    }

    /// Handles a step whose table does not exist. A delete succeeds, and a write is a bad record. If the row
    /// has a schema or the table has a template, the sink then creates the table and retries.
    #[cold]
    pub(crate) fn without_table(&self) -> RecordResult {
        // A stand-in has no table because the record names none, which a delete needs too.
        if !self.needs_table() && !self.mapping.is_stand_in() {
            return Ok(());
        }
        if let Some(bad) = self.mapping.without_named_table(self.input.tested) {
            return Err(bad);
        }

        let mut message = format!("table {} does not exist yet", self.mapping.table.display());
        if self.row_schema().is_none() && self.mapping.section.creates_from_schema() {
            message += &format!(
                ", and create = true needs a schema, which this record lacks; {}",
                manual_ddl_hint()
            );
        }
        Err(Box::new(self.mapping.bad_record(self.input.record, Reason::Rejected, message, None)))
    }
}

fn manual_ddl_hint() -> String {
    format!(
        "{} prints a CREATE TABLE statement from a sample, for you to review and run",
        command_hints::command("preview --ddl")
    )
}

impl TopicRoutes {
    /// Returns a warning if the records have rows for mappings that need a schema, but none of those rows has
    /// one.
    pub(crate) fn without_schema(&self, records: &[Record<'_>]) -> Option<Diagnostic> {
        // A pattern can have tables that were created by hand, and its missing ones are reported by their
        // records.
        let needs = |mapping: &Mapping| match mapping.section.table_pattern() {
            Some(_) => mapping.is_open() && mapping.section.adds_columns,
            None => (!mapping.is_open() && !mapping.lacks_copy()) || mapping.section.adds_columns,
        };
        self.mappings().find(|mapping| needs(mapping))?;

        let arena = RecordArena::default();
        let (mut router, mut key, mut has_schema) = (RecordRouter::new(self, &arena), None, false);
        for record in records {
            let _ = router.route(record, &mut |step| {
                if step.location.is_some() && needs(step.mapping) {
                    has_schema |= step.row_schema().is_some();
                    key = Some(if !step.mapping.is_open() && !step.mapping.lacks_copy() {
                        "create = true"
                    } else {
                        "unknown_fields = \"add\""
                    });
                }
                Ok(())
            });
            if has_schema {
                return None;
            }
        }

        let message = format!(
            "{} needs a schema, and these records have none, so column types cannot be inferred safely",
            key?
        );
        let warning = Diagnostic::warning("without_schema", message).about("schema");
        let advice = format!("Remove this option; {}", manual_ddl_hint());
        Some(warning.with_advice(advice).with_severity(Severity::FailsCheck))
    }
}
