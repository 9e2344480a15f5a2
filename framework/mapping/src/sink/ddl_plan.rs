//! Reads the tables for which DDL is to be planned.

use std::any::Any;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use oncesink_engine::internal::members::{CREATED_MAX, NamedTable, has_pattern};
use oncesink_engine::{Failure, SinkError};

use super::members::{concerns_one_table, name_of};
use super::read_once::read_definition;
use crate::config::template::TableName;
use crate::config::{ConfiguredTableMappings, TableMappingSection, TableSinkConfig};
use crate::ddl::needed::{DdlPlan, PlannedTables, table_name};
use crate::ddl::template::{CopyPrivileges, TestedTemplate};
use crate::route::topic::TableRoute;
use crate::sink::{Database, TableSink};

/// Reads the tables of these topics, some of which may be missing, and returns a plan without statements.
/// `used_tables` has the tables to which the sink has written.
pub async fn read_ddl_plan<D: Database>(
    config: ConfiguredTableMappings,
    topics: &[Arc<str>],
    used_tables: BTreeSet<String>,
    tx: &mut D::Tx,
) -> Result<Box<dyn DdlPlan>, SinkError> {
    let mut plan = PlannedTables::new(D::TABLE_FACTORY, config, D::requires_primary_key(tx).await?);
    plan.used_tables = Arc::new(used_tables);

    let mut templates = HashMap::new();
    for topic in topics {
        for (heading, section) in plan.config.sections(topic) {
            if let Some(template) = test_template::<D>(tx, topic, &heading, &section, &mut templates).await? {
                plan.templates.insert((topic.to_string(), section.index), template);
            }
            read_members::<D>(&mut plan, tx, topic, &section).await?;

            let Some(name) = table_name(&section, topic) else { continue };
            if !plan.tables.contains_key(&name)
                && let Some(full_name) = D::vacancy(tx, &name).await?
            {
                if section.create_like.is_some() {
                    read_schema::<D>(&mut plan, tx, &full_name).await?;
                }
                plan.vacancies.insert(name, full_name);
            } else {
                read_table::<D>(&mut plan, tx, name, &heading, topic, &section).await?;
            }
        }
    }
    Ok(Box::new(plan))
}

/// Tests the template of a mapping. `known` has the earlier results, by the heading of the mapping and the
/// schema of the copies, because many topics can share those.
async fn test_template<D: Database>(
    tx: &mut D::Tx,
    topic: &str,
    heading: &str,
    section: &TableMappingSection,
    known: &mut HashMap<(String, Option<String>), Arc<TestedTemplate>>,
) -> Result<Option<Arc<TestedTemplate>>, SinkError> {
    // The check of the target reports a mistake in the options.
    let copies =
        section.table_pattern().map(|pattern| pattern.with_wildcards()).or(section.table(topic).ok());
    let Some((name, copies)) = section.create_like.as_ref().zip(copies) else { return Ok(None) };
    let place = (heading.to_owned(), copies.schema.clone());
    if let Some(template) = known.get(&place) {
        return Ok(Some(Arc::clone(template)));
    }

    let mut sink = TableSink::<D>::of(Default::default());
    let opened = sink.open_template(tx, &section.clone().for_any_table()).await?;
    let table = opened.map(|mapping| Arc::clone(mapping.real_table()));

    let schema = match copies.schema {
        None => TableSink::<D>::default_schema(tx).await?,
        schema => schema,
    };
    let privileges = match (&table, schema) {
        (Ok(table), Some(schema)) => D::copy_privileges(tx, table.downcast(), &schema, section).await?,
        _ => CopyPrivileges::default(),
    };

    let template = Arc::new(TestedTemplate { name: name.display(), table, privileges });
    known.insert(place, Arc::clone(&template));
    Ok(Some(template))
}

/// Reads all members of a pattern, if something is to be said about them together.
async fn read_members<D: Database>(
    plan: &mut PlannedTables,
    tx: &mut D::Tx,
    topic: &str,
    section: &TableMappingSection,
) -> Result<(), SinkError> {
    let are_needed =
        section.column_for_unknown_fields().is_some() || section.lenient_entries().next().is_some();
    let Some(pattern) = section.table_pattern().filter(|_| are_needed) else { return Ok(()) };

    // The check of the target reports a mistake in the options.
    let stand_in = TableSink::<D>::open_stand_in(tx, section.clone(), pattern.text()).await?.ok();
    let Some(stand_in) = stand_in.as_ref().and_then(TableRoute::mapping) else { return Ok(()) };

    let used = plan.used_tables.iter().filter(|table| !has_pattern(table));
    let named = used.filter_map(|table| stand_in.member_name(table)).map(|TableName { schema, table }| {
        NamedTable { topic: topic.to_owned(), pattern: section.index, schema, table }
    });
    let named = Vec::from_iter(named);
    add_named_tables::<D>(plan, &named, tx).await
}

/// Adds the tables that records name to a plan that [`read_ddl_plan`] has returned for the same database.
/// `tables_in_use` is the number of tables that the sink has recorded.
pub async fn read_named_tables<D: Database>(
    plan: &mut dyn DdlPlan,
    named: &[NamedTable],
    tables_in_use: usize,
    tx: &mut D::Tx,
) -> Result<(), SinkError> {
    let plan: &mut dyn Any = plan;
    let plan: &mut PlannedTables =
        plan.downcast_mut().ok_or_else(|| Failure::fatal("the plan belongs to another kind of database"))?;
    plan.has_reached_limit = tables_in_use >= CREATED_MAX;
    add_named_tables::<D>(plan, named, tx).await
}

/// All tables must have the same topic.
async fn add_named_tables<D: Database>(
    plan: &mut PlannedTables,
    named: &[NamedTable],
    tx: &mut D::Tx,
) -> Result<(), SinkError> {
    let Some(first) = named.first() else { return Ok(()) };
    let sections = plan.config.sections(&first.topic);
    let found = D::find_tables(tx, &Vec::from_iter(named.iter().map(name_of))).await?;
    D::set_savepoint(tx).await?;

    for (named, found) in named.iter().zip(found).filter(|(_, found)| found.forbidden.is_none()) {
        let (heading, section) = &sections[named.pattern];
        if !found.exists {
            read_schema::<D>(plan, tx, &found.name).await?;
            plan.vacancies.insert(name_of(named), found.name);
            continue;
        }

        match read_table::<D>(plan, tx, name_of(named), heading, &first.topic, section).await {
            // The records that name the table report its problem.
            Err(SinkError::Failed(failure)) if concerns_one_table(&failure) => {
                D::roll_back_to_savepoint(tx).await?
            }
            Err(error) => return Err(error),
            Ok(()) => _ = plan.members.insert(named.clone()),
        }
    }
    Ok(())
}

/// Finds out whether the schema of a missing table is missing too.
async fn read_schema<D: Database>(
    plan: &mut PlannedTables,
    tx: &mut D::Tx,
    table: &TableName,
) -> Result<(), SinkError> {
    if !plan.missing_schemas.contains_key(&table.schema) {
        let is_missing = D::lacks_schema(tx, table).await?;
        plan.missing_schemas.insert(table.schema.clone(), is_missing);
    }
    Ok(())
}

async fn read_table<D: Database>(
    plan: &mut PlannedTables,
    tx: &mut D::Tx,
    name: TableName,
    heading: &str,
    topic: &str,
    section: &TableMappingSection,
) -> Result<(), SinkError> {
    if !plan.tables.contains_key(&name) {
        let table = read_definition::<D>(tx, &name, heading, topic, section).await?;
        plan.tables.insert(name.clone(), table);
    }

    if section.is_copy() && D::holds_rows(tx, plan.tables[&name].downcast()).await? {
        plan.filled_copies.insert(name);
    }
    Ok(())
}
