//! Builds the description of a table from its declaration, without reading the catalog of a server. It
//! assumes MySQL and the character set utf8mb4.

use oncesink_sql::internal::dialect::MYSQL;
use oncesink_sql::internal::offline::{
    DeclarableTable, DeclaredTable, DeclaredType, OfflineConnector, TableFactory,
};
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::plan::{AcceptedValueKind, TableName};

use super::{Table, UniqueIndex};
use crate::types::ColumnType;
use crate::value::WireType;

/// The MySQL type rules for commands that map records without a database.
pub const DRY: &dyn OfflineConnector = &TABLE_FACTORY;

pub(crate) const TABLE_FACTORY: TableFactory = TableFactory::new::<Table>(&MYSQL);

const UNKNOWN_DATABASE: &str = "<database>";

impl DeclarableTable for Table {
    fn declared(declared: &DeclaredTable) -> Self {
        table(declared)
    }

    fn extended(&self, more: Self) -> Self {
        let mut table = self.clone();
        table.columns.extend(more.columns);
        table.kinds.extend(more.kinds);
        table.wire_types.extend(more.wire_types);
        table
    }

    fn copied(&self, name: &TableName) -> Option<Self> {
        let schema = name.schema.clone().unwrap_or_else(|| UNKNOWN_DATABASE.to_owned());
        let mut table = Self { schema, name: name.table.clone(), ..self.clone() };

        // The privileges on the template say nothing about those on a copy.
        table.columns.iter_mut().for_each(|column| (column.insertable, column.updatable) = (true, true));
        table.objects.retain(|object| !matches!(object, TableObject::WastedSequence { .. }));
        Some(table)
    }
}

fn table(declared: &DeclaredTable) -> Table {
    let unique = declared.keys().map(|(name, columns)| UniqueIndex {
        name,
        columns: columns.into_iter().map(Some).collect(),
        has_prefix: false,
    });
    let mut table = Table {
        schema: declared.schema.clone().unwrap_or_else(|| UNKNOWN_DATABASE.to_owned()),
        name: declared.name.clone(),
        readable: true,
        unique: unique.collect(),
        ..Table::default()
    };
    table.behaviour.columns_with_default = declared.columns_with_default();
    for column in &declared.columns {
        let kind = kind(&column.of);
        table.columns.push(
            declared.column(column, kind.as_ref().map_or(AcceptedValueKind::Unsupported, ColumnType::takes)),
        );
        table.wire_types.push(kind.as_ref().map_or(WireType::Text, WireType::for_column));
        table.kinds.push(kind);
    }
    table
}

fn kind(of: &DeclaredType) -> Option<ColumnType> {
    let (size, scale) = (of.number(0).map(i64::from), of.number(1).map(i64::from));
    let name = match of.name.split(' ').next()? {
        "any" => return Some(ColumnType::Any),
        "bool" | "boolean" => return Some(ColumnType::Boolean { unsigned: false }),
        "serial" => return Some(ColumnType::Unsigned(64)),
        "integer" => "int",
        "numeric" | "dec" | "fixed" => "decimal",
        "real" => "double",
        "float" if scale.is_none() && size > Some(24) => "double",
        "char" | "character" if of.name.contains(" varying") => "varchar",
        "character" => "char",
        name => name,
    };

    let length = size.unwrap_or(match name {
        "decimal" => 10,
        "tinytext" | "tinyblob" => (1 << 8) - 1,
        "text" | "blob" => (1 << 16) - 1,
        "mediumtext" | "mediumblob" => (1 << 24) - 1,
        "longtext" | "longblob" => (1 << 32) - 1,
        _ => 1,
    });
    let sign = if of.name.contains(" unsigned") || of.name.contains(" zerofill") { " unsigned" } else { "" };

    ColumnType::from_declared(&crate::types::CatalogColumnType {
        name,
        full: &format!("{name}{}{sign}", of.list()),
        characters: Some(length),
        bytes: Some(length),
        precision: Some(length),
        scale: scale.or((name == "decimal").then_some(0)),
        digits: size,
        charset: Some("utf8mb4"),
        collation: Some("utf8mb4_bin"),
        json: false,
        until_2106: false,
    })
}
