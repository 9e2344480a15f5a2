//! Implements `create = true`, `create_like` and `unknown_fields = "add"`, by generating the DDL that records
//! need before they can be written.
//!
//! Invariant: records are examined in order, so batch boundaries do not affect the resulting tables. This
//! module must not change or drop an existing column, or use a database.

mod absent;
pub(crate) mod advice;
pub(crate) mod columns;
pub(crate) mod generated_key;
pub(crate) mod guess_marks;
pub(crate) mod limits;
mod members;
mod misfit;
mod missing;
pub(crate) mod needed;
mod new_columns;
mod old_rows;
mod planned_members;
mod promote;
mod renamed_paths;
mod sample;
pub(crate) mod sql;
pub(crate) mod survey;
pub(crate) mod template;
mod types;
mod unfilled;
mod widen;

use std::collections::HashSet;
use std::sync::Arc;

use oncesink_engine::internal::Explanation;
use oncesink_engine::internal::unknown_fields::{FieldOutcome, NewField};
use oncesink_engine::tables::{Foreseen, Managed, TableAlteration};
use oncesink_engine::{Class, Diagnostic, Failure, Record};

use self::columns::ColumnTypeEvidence;
use self::new_columns::CopyAddition;
use self::sql::{NewColumn, TableLayout};
use crate::batch::encode::SinkMappings;
use crate::config::template::TableName;
use crate::declared::TableFactory;
use crate::decode::arena::RecordArena;
use crate::decode::schema::Schema;
use crate::map::mapping::Mapping;
use crate::map::projection::Projection;
use crate::map::table_state::{TableObstacle, TableState};
use crate::route::router::RecordRouter;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::{TableRoute, TopicRoutes};
use crate::table::column::Table;

/// A mapping with the table or the columns that it lacks for a record.
struct RequiredTableLayout<'m> {
    mapping: &'m Mapping,
    layout: Result<TableLayout, String>,
    /// What the operator should know once the columns have been added.
    warning: Option<Diagnostic>,
}

/// The index of a table mapping, with the schemas of a row and of its record key.
type SeenSchemas = (usize, [Option<*const Schema>; 2]);

impl SinkMappings {
    /// Returns the tables of a topic that the sink may create or add columns to.
    /// A pattern creates its tables by other means, so it and its tables count only as ones that get columns.
    pub(crate) fn managed(&self, topic: &str) -> Vec<Managed> {
        let managed = |mapping: &Mapping| {
            let section = &mapping.section;
            let is_listed = match section.named_table() {
                None => section.manages(),
                // A reset must learn which members are gone.
                Some(_) => matches!(mapping.obstacle(), Some(TableObstacle::Dropped)),
            };
            let gets_columns = section.adds_columns && mapping.is_open();

            (is_listed || gets_columns).then(|| Managed {
                topic: topic.to_owned(),
                table: mapping.table.display(),
                creates: section.creates && section.table_pattern().is_none(),
                exists: mapping.is_open() || mapping.is_stand_in(),
            })
        };
        self.topic(topic).into_iter().flat_map(TopicRoutes::mappings).filter_map(managed).collect()
    }

    /// Returns the DDL that these records need, and the mappings that result from it. It fails only if some
    /// DDL is refused and no other can be run.
    pub(crate) fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<Self>>, Failure> {
        let (mut alterations, mut altered, mut refusal) = (Vec::new(), None::<Self>, None);
        let mut filled = HashSet::new();
        for mut records in records.chunk_by(|one, other| one.topic() == other.topic()) {
            while let Some((nth, alteration, next)) =
                altered.as_ref().unwrap_or(self).next_alteration(records, &mut filled, &mut refusal)
            {
                alterations.push(alteration);
                (altered, records) = (Some(next), &records[nth..]);
            }
        }
        match (altered, refusal) {
            (None, Some(refusal)) => Err(refusal),
            (altered, _) => Ok(altered.map(|sink| Foreseen { alterations, sink })),
        }
    }

    /// Returns the first DDL statement that the records of one topic need and that is not refused, with the
    /// index of its record and the resulting mappings. `filled` collects the copies that earlier records
    /// write to.
    fn next_alteration(
        &self,
        records: &[Record<'_>],
        filled: &mut HashSet<String>,
        refusal: &mut Option<Failure>,
    ) -> Option<(usize, TableAlteration, Self)> {
        let topic = self.topic(records.first()?.topic()).ok()?;
        let table_factory = topic.mappings().find(|mapping| mapping.section.manages())?.table_factory?;

        let arena = RecordArena::default();
        let (mut router, mut seen) = (RecordRouter::new(topic, &arena), Vec::new());
        for (nth, record) in records.iter().enumerate() {
            let (mut layouts, mut written) = (Vec::new(), Vec::new());
            // Errors are ignored here, because a bad record is reported when it is written.
            let _ = router.route(record, &mut |step| {
                if step.needs_table() && (step.mapping.lacks_copy() || has_new_schema(step, &mut seen)) {
                    let table = step.mapping.table.display();
                    let has_rows = step.mapping.section.has_rows || filled.contains(&table);
                    layouts.extend(topic.required_layout(step, has_rows));
                    written.extend((step.action == RowAction::Write).then_some(table));
                }
                Ok(())
            });

            // Create tables first, because a new table may take fields for which another table would
            // otherwise get columns.
            layouts.sort_by_key(|layout| layout.mapping.is_open());
            match layouts.into_iter().next().map(|layout| self.generate_ddl(layout, table_factory, record)) {
                Some(Ok((alteration, next))) => return Some((nth, alteration, next)),
                Some(Err(failure)) => _ = refusal.get_or_insert(failure),
                None => filled.extend(written),
            }
        }
        None
    }

    /// Generates the DDL for a missing table or columns. It fails unless the configuration is valid for the
    /// resulting table.
    fn generate_ddl(
        &self,
        RequiredTableLayout { mapping, layout, warning }: RequiredTableLayout<'_>,
        table_factory: TableFactory,
        record: &Record<'_>,
    ) -> Result<(TableAlteration, Self), Failure> {
        let layout = layout.map_err(|why| {
            let table = mapping.table.display();
            let at = format!("{}/{}@{}", record.topic(), record.partition(), record.offset());
            Failure::new(
                Class::SickObject,
                format!("table {table} cannot be created or altered for {at}: {why}"),
            )
        })?;

        let (alteration, result) = mapping.alteration(&layout, table_factory);
        if let Some(why) = mapping.refusal(&layout, table_factory) {
            return Err(alteration.refused(why));
        }

        let mut next = self
            .with_table(&result, table_factory)
            .map_err(|why| alteration.refused(why.text).with_decision(why.decision))?;
        next.alteration_warnings.clone_from(&self.alteration_warnings);
        next.alteration_warnings.extend(warning.map(|warning| (alteration.sql.clone(), warning)));

        next.added_columns.clone_from(&self.added_columns);
        if !alteration.creates {
            let added = layout.columns.iter().map(|column| {
                (
                    alteration.sql.clone(),
                    NewField::new(alteration.table.clone(), &column.name, FieldOutcome::Added),
                )
            });
            next.added_columns.entry(record.topic().to_owned()).or_default().extend(added);
        }
        Ok((alteration, next))
    }

    /// Returns a copy of the mappings in which `new` replaces the table with the same name.
    fn with_table(&self, new: &Arc<dyn Table>, table_factory: TableFactory) -> Result<Self, Explanation> {
        let name = new.display();
        let recompile = |route: &TableRoute| {
            let Some(old) = route.mapping() else { return Ok(route.clone()) };
            let section = || old.written_section().clone();
            let has_table = !old.is_statement() && old.obstacle().is_none() && old.table.display() == name;

            match old.unopened_table() {
                _ if has_table => {
                    table_factory.recompile(old, section(), Arc::clone(new)).map(TableRoute::from)
                }
                // A pattern can have a thousand tables, and a template cannot be read here.
                _ if old.section.table_pattern().is_some() || old.lacks_copy() => Ok(route.clone()),
                Some(name) => Ok(table_factory.map_absent_table(section(), name.clone())?),
                None => table_factory
                    .recompile(old, section(), Arc::clone(old.real_table()))
                    .map(TableRoute::from),
            }
        };

        let mut mappings = Self::default();
        for (name, topic) in &self.by_topic {
            mappings.add_sections(name, topic.sections.iter().map(recompile).collect::<Result<_, _>>()?);
        }
        Ok(mappings)
    }
}

impl Mapping {
    /// Returns the statements that create the table or add these columns to it, and the resulting table.
    fn alteration(&self, layout: &TableLayout, factory: TableFactory) -> (TableAlteration, Arc<dyn Table>) {
        if let TableState::ToBeCopied(_, alteration) = &self.state {
            return (alteration.clone(), Arc::clone(self.real_table()));
        }

        let (table, quoted, dialect) = (self.table.display(), self.table.sql(), factory.dialect);

        let (sql, result) = match self.unopened_table() {
            Some(name) => {
                let mut sql = layout.create(name, dialect);
                if self.section.requires_primary_key {
                    sql = generated_key::with_primary_key(&sql, dialect);
                }
                (sql, (factory.table)(&layout.declared(name, dialect)))
            }
            None => {
                let added = layout.declared(&TableName { schema: None, table: table.clone() }, dialect);
                (layout.add(&quoted, dialect), (factory.extended)(&*self.table, (factory.table)(&added)))
            }
        };
        (TableAlteration { table, quoted, creates: !self.is_open(), sql }, Arc::from(result))
    }

    /// Returns why the database would refuse those statements.
    fn refusal(&self, layout: &TableLayout, factory: TableFactory) -> Option<String> {
        let existing = Vec::from_iter(self.table.columns().iter().map(|column| column.name.as_str()));
        limits::refusal(layout, self.unopened_table(), &existing, factory.dialect)
    }
}

/// Returns whether a row has a schema that differs from those of the recent rows.
fn has_new_schema(step: &RowStep<'_, '_>, seen: &mut Vec<SeenSchemas>) -> bool {
    const COMPARED: usize = 64;
    let key = step.input.key.as_ref().ok().and_then(|key| key.at(&[])?.schema);
    let types = [step.row_schema(), key].map(|schema| schema.map(std::ptr::from_ref));
    let is_same = |(section, others): &SeenSchemas| *section == step.section && *others == types;
    // If mappings share a record, it is always examined, because the fields that the others use can vary
    // between records.
    let is_new =
        types[0].is_some() && (step.input.is_shared() || !seen.iter().rev().take(COMPARED).any(is_same));
    if is_new && !step.input.is_shared() {
        seen.push((step.section, types));
    }
    is_new
}

impl TopicRoutes {
    /// Returns the table or the columns that a step lacks. It returns nothing for columns that need a
    /// decision, so that their record stays bad.
    fn required_layout(&self, step: &RowStep<'_, '_>, has_rows: bool) -> Option<RequiredTableLayout<'_>> {
        let mapping = self.sections[step.section].mapping()?;
        if mapping.lacks_copy() {
            let layout = match &mapping.state {
                TableState::ToBeCopied(..) => Ok(TableLayout::default()),
                // A record that names such a table reports the reason itself.
                TableState::Blocked(_, TableObstacle::Missing(Some(why)))
                    if mapping.section.table_pattern().is_none() =>
                {
                    Err(why.text.clone())
                }
                _ => return None,
            };
            return Some(RequiredTableLayout { mapping, layout, warning: None });
        }
        if !step.is_first_row() || (!mapping.is_open() && !mapping.is_to_be_created()) {
            return None;
        }

        if !mapping.is_open() {
            let mut inputs = column_inputs(mapping);
            inputs.add_row_of(step);
            return Some(RequiredTableLayout { mapping, layout: inputs.table(), warning: None });
        }

        let (columns, warning) = match step.columns_to_add()? {
            Ok(columns) if mapping.section.is_copy() => {
                let addition = CopyAddition::new(mapping, &[step.row()?], columns)?;
                if !has_rows {
                    (Ok(addition.into_certain_columns()), None)
                } else if addition.needs_decision() {
                    return None;
                } else {
                    let warning = Some(addition.warning());
                    (Ok(addition.into_certain_columns()), warning)
                }
            }
            columns => (columns, None),
        };
        let layout = columns.map(|columns| TableLayout { columns, ..TableLayout::default() });
        Some(RequiredTableLayout { mapping, layout, warning })
    }
}

impl RowStep<'_, '_> {
    /// Returns the columns that `unknown_fields = "add"` needs for this row, if there are any.
    fn columns_to_add(&self) -> Option<Result<Vec<NewColumn>, String>> {
        let mapping = Some(self.mapping).filter(|mapping| mapping.section.adds_columns)?;
        let mut inputs = column_inputs(mapping);
        inputs.add_row_of(self);

        let columns = inputs.added(mapping.table.columns(), &|name| self.is_field_used_elsewhere(name));
        Some(columns).filter(|columns| !columns.as_ref().is_ok_and(Vec::is_empty))
    }
}

impl<'s> ColumnTypeEvidence<'s> {
    /// Adds the row, the value and the key of a step, and notes which of the row's fields need no column.
    fn add_row_of<'b: 's>(&mut self, step: &RowStep<'_, 'b>) {
        self.rows.extend(step.row());
        self.values.extend(step.input.value.map(|value| value.node()));
        self.keys.extend(step.input.key.as_ref().ok().and_then(|key| key.at(&[])));
        if !step.is_at_top() {
            return;
        }

        let paths_of_rows = step.input.mappings().filter_map(|(_, other)| other.section.rows.as_ref());
        for rows in paths_of_rows.filter(|rows| !rows.is_empty()) {
            self.elsewhere.add(rows);
        }

        // The metadata fields that a source adds to a flattened event are not columns of its table.
        let section = self.section;
        let members = step.input.value.filter(|_| section.is_debezium).and_then(|value| value.members().ok());
        for (name, _) in members.into_iter().flatten().filter(|(name, _)| section.is_event_field(name)) {
            self.elsewhere.add(&[name.to_string()]);
        }
    }
}

/// Returns an empty sample for a mapping, in which only the configured field paths are marked as used.
fn column_inputs(mapping: &Mapping) -> ColumnTypeEvidence<'_> {
    let (section, mut elsewhere) = (&mapping.section, Projection::default());
    for (name, keys) in &section.columns {
        let paths = keys.value.from.iter().filter_map(|place| mapping.in_row(place));
        paths
            .filter(|path| !path.is_empty() && *path != std::slice::from_ref(name))
            .for_each(|path| elsewhere.add(path));
    }
    ColumnTypeEvidence {
        section,
        rows: Vec::new(),
        values: Vec::new(),
        keys: Vec::new(),
        elsewhere,
        flattener: mapping.flatten.as_ref(),
        by_value: None,
        omits_null_fields: false,
    }
}
