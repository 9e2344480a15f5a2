//! Reads the tables for which DDL is to be planned.

use std::collections::HashMap;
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
    for topic in topics {
        for (heading, section) in config.sections(topic) {
            let name = table_name(&section, topic).filter(|name| !tables.contains_key(name));
            let Some(name) = name else { continue };
            if let Some(full_name) = D::vacancy(tx, &name).await? {
                vacancies.insert(name, full_name);
            } else {
                let table = D::read(tx, &name, &heading, &section).await?;
                tables.insert(name, Arc::new(table));
            }
        }
    }

    let requires_primary_key = D::requires_primary_key(tx).await?;
    Ok(empty_plan(D::TABLE_FACTORY, config, requires_primary_key, tables, vacancies))
}
