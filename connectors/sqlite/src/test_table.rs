//! Builds a sink for a table with a column of every type, so that tests can encode records without a
//! database. It is not part of the public API.

use std::sync::Arc;

use oncesink_sql::plan::{Column, Mapping, TableMappingSection, TopicMappings};

use crate::Tables;
use crate::catalog::{Table, UniqueIndex};
use crate::types::{ColumnType, NAMES};

/// Additional types that have a length or a precision.
const BOUNDED: [&str; 5] = ["DECIMAL(12,2)", "VARCHAR(3)", "BLOB(3)", "TIME(3)", "TIMESTAMP(0)"];

/// Returns a sink that is opened for one topic. Each column is named after its type, and the configured key
/// has a unique index.
///
/// # Errors
/// Fails like [`Mapping::of`].
pub fn of_every_type(section: TableMappingSection, topic: &str) -> Result<Tables, String> {
    let mut mappings = TopicMappings::default();
    let table = Arc::new(table(section.key()));
    mappings.add(topic, Mapping::of(section, table)?);
    Ok(Tables::of(mappings))
}

fn table(key: &[String]) -> Table {
    let mut table = Table {
        name: "every".to_owned(),
        unique: vec![UniqueIndex { columns: key.to_vec(), inexact_collation: None }],
        ..Table::default()
    };
    for name in NAMES.map(|(name, _)| name).into_iter().chain(BOUNDED) {
        let Some(kind) = ColumnType::from_declared(name, true) else { continue };
        table.columns.push(Column {
            name: name.to_owned(),
            type_name: name.to_owned(),
            takes: kind.takes(),
            // One column is NOT NULL, so that this check is tested too.
            not_null: name == "BOOLEAN",
            required: false,
            insert_only: false,
            insertable: true,
            updatable: true,
        });
        table.kinds.push(Some(kind));
        table.defaults.push(None);
    }
    table
}
