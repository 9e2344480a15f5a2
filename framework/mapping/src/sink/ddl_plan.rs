//! Reads the tables for which DDL is to be planned.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink_engine::internal::members::{CREATED_MAX, NamedTable};
use oncesink_engine::{Failure, SinkError};

use super::members::{concerns_one_table, name_of};
use super::read_once::read_definition;
use crate::config::template::TableName;
use crate::config::{ConfiguredTableMappings, TableMappingSection, TableSinkConfig};
use crate::ddl::needed::{DdlPlan, PlannedTables, table_name};
use crate::sink::Database;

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

    for topic in topics {
        for (heading, section) in plan.config.sections(topic) {
            let Some(name) = table_name(&section, topic) else { continue };
            if !plan.tables.contains_key(&name)
                && let Some(full_name) = D::vacancy(tx, &name).await?
            {
                plan.vacancies.insert(name, full_name);
            } else {
                read_table::<D>(&mut plan, tx, name, &heading, topic, &section).await?;
            }
        }
    }
    Ok(Box::new(plan))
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

    let Some(first) = named.first() else { return Ok(()) };
    let sections = plan.config.sections(&first.topic);
    let found = D::find_tables(tx, &Vec::from_iter(named.iter().map(name_of))).await?;
    D::set_savepoint(tx).await?;

    for (named, found) in named.iter().zip(found).filter(|(_, found)| found.forbidden.is_none()) {
        let (heading, section) = &sections[named.pattern];
        if !found.exists {
            plan.vacancies.insert(name_of(named), found.name);
            continue;
        }

        match read_table::<D>(plan, tx, name_of(named), heading, &first.topic, section).await {
            // The records that name the table report its problem.
            Err(SinkError::Failed(failure)) if concerns_one_table(&failure) => {
                D::roll_back_to_savepoint(tx).await?
            }
            result => result?,
        }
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
