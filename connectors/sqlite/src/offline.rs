//! A sink onto a table with a column of every type, without a server: for trying what becomes of records. No part of the interface.

use std::sync::Arc;

use oncesink_sql::plan::{Column, Mapping, Mappings, Section};

use crate::Tables;
use crate::catalog::{Kind, NAMES, Table, Unique};

/// Types with limits.
const BOUNDED: [&str; 5] = ["DECIMAL(12,2)", "VARCHAR(3)", "BLOB(3)", "TIME(3)", "TIMESTAMP(0)"];

/// Opened for one topic. The columns are named after their types; the key that the configuration names is one.
///
/// # Errors
/// As [`Mapping::compile`].
#[doc(hidden)]
pub fn of_every_type(section: impl Into<Section>, topic: &str) -> Result<Tables, String> {
    let mut mappings = Mappings::default();
    let section = section.into();
    let table = Arc::new(table(section.key()));
    mappings.add(topic, Mapping::of(section, table)?);
    Ok(Tables::of(mappings))
}

fn table(key: &[String]) -> Table {
    let mut table = Table {
        name: "every".to_owned(),
        unique: vec![Unique { columns: key.to_vec(), loose: None }],
        ..Table::default()
    };
    for name in NAMES.map(|(name, _)| name).into_iter().chain(BOUNDED) {
        let Some(kind) = Kind::of(name, true) else { continue };
        table.columns.push(Column {
            name: name.to_owned(),
            type_name: name.to_owned(),
            takes: kind.takes(),
            // Of one, so that this is tried too.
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
