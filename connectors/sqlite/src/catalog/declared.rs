//! Builds the description of a table from its declaration, without opening a database.

use oncesink_sql::internal::dialect::SQLITE;
use oncesink_sql::internal::offline::{DeclarableTable, DeclaredTable, OfflineConnector, TableFactory};
use oncesink_sql::plan::AcceptedValueKind;

use super::{Table, UniqueIndex};
use crate::types::ColumnType;

/// The SQLite type rules for commands that map records without a database.
pub const DRY: &dyn OfflineConnector = &TABLE_FACTORY;

pub(crate) const TABLE_FACTORY: TableFactory = TableFactory::new::<Table>(&SQLITE);

impl DeclarableTable for Table {
    fn declared(declared: &DeclaredTable) -> Self {
        table(declared)
    }

    fn extended(&self, more: Self) -> Self {
        let mut table = self.clone();
        table.columns.extend(more.columns);
        table.kinds.extend(more.kinds);
        table.defaults.extend(more.defaults);
        table
    }
}

fn table(declared: &DeclaredTable) -> Table {
    let mut table = Table {
        name: declared.name.clone(),
        primary: declared.primary.clone(),
        unique: declared
            .keys()
            .map(|(_, columns)| UniqueIndex { columns, inexact_collation: None })
            .collect(),
        ..Table::default()
    };
    table.behaviour.columns_with_default = declared.columns_with_default();
    for column in &declared.columns {
        let kind = ColumnType::from_declared(&format!("{}{}", column.of.name, column.of.list()), true);
        let is_rowid = column.of.name == "integer" && declared.primary == [column.name.as_str()];
        let mut planned =
            declared.column(column, kind.map_or(AcceptedValueKind::Unsupported, ColumnType::takes));
        planned.required &= !is_rowid;
        table.columns.push(planned);
        table.kinds.push(kind);
        table.defaults.push(None);
    }
    table
}
