//! Builds a sink for a table with a column of every type, so that tests can encode records without a server.
//! It is not part of the public API.

use std::sync::Arc;

use oncesink_sql::plan::{Column, Mapping, TableMappingSection, TopicMappings};
use sqlx::postgres::types::Oid;

use crate::Tables;
use crate::catalog::Table;
use crate::types::{BUILT_IN, ColumnType, MoneyFormat, ScalarType, ServerParsedType, TextSyntax};
use crate::value;

/// The name, OID and modifier of some types that have a modifier.
const BOUNDED: [(&str, u32, i32); 9] = [
    ("numeric(12,2)", 1700, (12 << 16 | 2) + 4),
    ("numeric(3,-2)", 1700, (3 << 16 | 0x7fe) + 4),
    ("varchar(3)", 1043, 7),
    ("char(3)", 1042, 7),
    ("timestamptz(0)", 1184, 0),
    ("time(3)", 1083, 3),
    ("interval year", 1186, 1 << 18 | 0xffff),
    ("bit(3)", 1560, 3),
    ("varbit(3)", 1562, 3),
];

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
        oid: Oid(1),
        schema: "public".to_owned(),
        name: "every".to_owned(),
        may_lock: true,
        unique: vec![key.to_vec()],
        ..Table::default()
    };

    for (name, oid, modifier) in BUILT_IN.map(|(name, oid)| (name, oid, -1)).into_iter().chain(BOUNDED) {
        let kind =
            if name == "citext" { Some(ScalarType::Citext) } else { ScalarType::from_oid(oid, modifier) };
        let Some(kind) = kind else { continue };
        // The OID of the array type does not matter here, as long as it is not 0.
        let one = ColumnType {
            kind,
            cast: None,
            element: None,
            oid,
            array_oid: 1,
            sql: format!("pg_catalog.{name}"),
        };
        let array = ColumnType { element: Some(oid), oid: 1, array_oid: 0, ..one.clone() };
        add(&mut table, name.to_owned(), one);
        add(&mut table, format!("{name}[]"), array);
    }

    for name in
        ["money", "point", "path", "polygon", "hstore", "vector", "sparsevec", "geometry", "int4range"]
    {
        for (suffix, delimiter) in [("", None), ("[]", Some(','))] {
            let parsed =
                ServerParsedType { syntax: TextSyntax::named(name, MoneyFormat::DEFAULT), delimiter };
            let name = format!("{name}{suffix}");
            add(&mut table, name.clone(), ColumnType::parsed(parsed, "public", name));
        }
    }

    table
}

fn add(table: &mut Table, name: String, column_type: ColumnType) {
    table.columns.push(Column {
        type_name: name.clone(),
        takes: value::takes(&column_type),
        // One column is NOT NULL, so that this check is tested too.
        not_null: name == "boolean",
        required: false,
        insert_only: false,
        insertable: true,
        updatable: true,
        name,
    });
    table.types.push(Some(column_type));
}
