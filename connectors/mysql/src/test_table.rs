//! Builds a sink for a table with a column of every type, so that tests can encode records without a server.
//! It is not part of the public API.

use std::sync::Arc;

use oncesink_sql::plan::{AcceptedValueKind, Column, Mapping, TableMappingSection, TopicMappings};

use crate::Tables;
use crate::catalog::{Table, UniqueIndex};
use crate::types::{CatalogColumnType, ColumnType, NAMES};
use crate::value::WireType;

/// Additional types that have an attribute after their name.
const FURTHER: [&str; 4] = ["bigint unsigned", "decimal unsigned", "double unsigned", "tinyint(1) unsigned"];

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
    let unique = UniqueIndex {
        name: "key".to_owned(),
        columns: key.iter().cloned().map(Some).collect(),
        has_prefix: false,
    };
    let mut table = Table {
        schema: "shop".to_owned(),
        name: "every".to_owned(),
        readable: true,
        unique: vec![unique],
        ..Table::default()
    };

    for name in NAMES.map(|(name, _)| name).into_iter().chain(FURTHER) {
        let kind = kind(name);
        table.columns.push(Column {
            name: name.to_owned(),
            type_name: name.to_owned(),
            takes: kind.as_ref().map_or(AcceptedValueKind::Unsupported, ColumnType::takes),
            // One column is NOT NULL, so that this check is tested too.
            not_null: name == "tinyint(1)",
            required: false,
            insert_only: false,
            insertable: true,
            updatable: true,
        });
        table.wire_types.push(kind.as_ref().map_or(WireType::Text, WireType::for_column));
        table.kinds.push(kind);
    }
    table
}

fn kind(name: &str) -> Option<ColumnType> {
    let labels = if matches!(name, "enum" | "set") { "('a','b')" } else { "" };
    ColumnType::from_declared(&CatalogColumnType {
        name: name.split(['(', ' ']).next().unwrap_or_default(),
        full: &format!("{name}{labels}"),
        characters: Some(3),
        bytes: Some(20),
        precision: Some(12),
        scale: Some(2),
        digits: Some(3),
        charset: Some("utf8mb4"),
        collation: Some("utf8mb4_general_ci"),
        json: false,
        until_2106: false,
    })
}
