//! Reads the tables for which DDL is to be planned.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use oncesink_engine::SinkError;

use crate::config::{ConfiguredTableMappings, TableSinkConfig};
use crate::ddl::needed::{DdlPlan, empty_plan, table_name};
use crate::sink::Database;

/// Reads the tables of these topics, some of which may be missing, and returns a plan without statements.
pub async fn read_ddl_plan<D: Database>(
    config: ConfiguredTableMappings,
    topics: &[Arc<str>],
    tx: &mut D::Tx,
) -> Result<Box<dyn DdlPlan>, SinkError> {
    let mut tables = HashMap::new();
    let mut vacancies = HashMap::new();
    let mut filled_copies = HashSet::new();
    for topic in topics {
        for (heading, section) in config.sections(topic) {
            let Some(name) = table_name(&section, topic) else { continue };
            if !tables.contains_key(&name) {
                if let Some(full_name) = D::vacancy(tx, &name).await? {
                    vacancies.insert(name, full_name);
                    continue;
                }
                let table = D::read(tx, &name, &heading, &section).await?;
                tables.insert(name.clone(), Arc::new(table));
            }

            if section.is_copy() && D::holds_rows(tx, &tables[&name]).await? {
                filled_copies.insert(name);
            }
        }
    }

    let requires_primary_key = D::requires_primary_key(tx).await?;
    Ok(empty_plan(D::TABLE_FACTORY, config, requires_primary_key, tables, vacancies, filled_copies))
}
