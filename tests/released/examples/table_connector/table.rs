//! Reads a table from the catalog, and describes it to the mappings.

use std::collections::BTreeSet;

use oncesink::plan::capability::Class;
use oncesink::plan::{AcceptedValueKind, Cell, Column, ColumnTypeDetail, Table, TableName};
use oncesink::sqlx::{self, SqliteConnection};
use oncesink::value::{ColumnReadOptions, ConversionError};
use oncesink::{Failure, SinkError};

use super::values::ColumnType;

const COLUMNS: &str =
    r#"SELECT name, type, "notnull", dflt_value IS NOT NULL, pk > 0 FROM pragma_table_info(?1)"#;

#[derive(Debug)]
pub(crate) struct CatalogTable {
    name: String,
    columns: Vec<Column>,
    /// The type of each column, or `None` if this connector cannot write it.
    types: Vec<Option<ColumnType>>,
    primary_key: Vec<String>,
}

impl CatalogTable {
    pub(crate) async fn read(db: &mut SqliteConnection, name: &TableName) -> Result<Self, SinkError> {
        let rows: Vec<(String, String, bool, bool, bool)> =
            sqlx::query_as(COLUMNS).bind(name.display()).fetch_all(db).await?;
        if rows.is_empty() {
            return Err(Failure::fatal(format!("table {} does not exist; create it", name.display())).into());
        }

        let mut table =
            Self { name: name.display(), columns: Vec::new(), types: Vec::new(), primary_key: Vec::new() };
        for (name, type_name, not_null, has_default, is_key) in rows {
            let column_type = ColumnType::parse(&type_name);
            if is_key {
                table.primary_key.push(name.clone());
            }
            table.types.push(column_type);
            table.columns.push(Column {
                name,
                type_name,
                takes: column_type.map_or(AcceptedValueKind::Unsupported, ColumnType::takes),
                not_null,
                required: not_null && !has_default,
                insert_only: false,
                insertable: true,
                updatable: true,
            });
        }
        Ok(table)
    }
}

impl Table for CatalogTable {
    fn display(&self) -> String {
        self.name.clone()
    }

    fn columns(&self) -> &[Column] {
        &self.columns
    }

    fn class(&self, column: usize) -> Option<Class> {
        Some(self.types[column]?.class)
    }

    fn detail(&self, column: usize) -> ColumnTypeDetail {
        self.types[column].map(ColumnType::detail).unwrap_or_default()
    }

    fn applies_updates_and_merges(&self) -> bool {
        true
    }

    fn refuses_sums(&self, column: usize) -> Option<&'static str> {
        (self.class(column) != Some(Class::Integer))
            .then_some("SQLite adds only integers exactly; store cents")
    }

    fn encode(
        &self,
        column: usize,
        cell: Cell<'_>,
        options: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        // The mappings pass no value to a column whose type is not supported.
        self.types[column].map_or(Ok(()), |column_type| column_type.encode(cell, options, out))
    }

    fn primary_key(&self) -> Vec<String> {
        self.primary_key.clone()
    }

    fn check_key(&self, columns: &[usize]) -> Result<(), String> {
        let key = BTreeSet::from_iter(columns.iter().map(|column| &self.columns[*column].name));
        if key == BTreeSet::from_iter(&self.primary_key) {
            Ok(())
        } else {
            Err(format!("key must list the columns of the primary key of table {}", self.name))
        }
    }

    fn json_types(&self) -> &'static str {
        "json"
    }
}
