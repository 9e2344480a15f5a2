//! Queries a view of `information_schema` for many tables at once.
//!
//! MariaDB needs about half a millisecond for each such query, and little more for each table in it. For a
//! list of names, however, it goes through the names of all tables in the database. A few tables therefore
//! get one query each.

use std::collections::HashMap;

use sqlx::Row;
use sqlx::mysql::MySqlRow;

use super::Table;

/// The numbers of tables that can share a query.
const SHARING_MIN: usize = 16;
const SHARING_MAX: usize = 250;

/// Some columns of a view that has rows for each table.
pub(crate) struct Listing {
    view: &'static str,
    columns: &'static str,
    schema_column: &'static str,
    table_column: &'static str,
}

impl Listing {
    /// The time at which a table was created.
    pub(crate) const CREATIONS: Self = Self {
        view: "TABLES",
        columns: "CAST(UNIX_TIMESTAMP(CREATE_TIME) AS SIGNED)",
        schema_column: "TABLE_SCHEMA",
        table_column: "TABLE_NAME",
    };

    /// The triggers of a table, with their code.
    pub(crate) const TRIGGERS: Self = Self {
        view: "TRIGGERS",
        columns: "TRIGGER_NAME, ACTION_TIMING, EVENT_MANIPULATION, ACTION_STATEMENT",
        schema_column: "EVENT_OBJECT_SCHEMA",
        table_column: "EVENT_OBJECT_TABLE",
    };

    /// Returns the query for some tables of one database. Its last column has the name of the table.
    pub(super) fn query<'n>(&self, schema: &str, tables: impl Iterator<Item = &'n str>) -> String {
        let Self { view, columns, schema_column, table_column } = self;
        let literal = |text: &str| format!("_utf8mb4 X'{}'", hex::encode(text));

        let test = match &Vec::from_iter(tables.map(literal))[..] {
            [only] => format!("= {only}"),
            all => format!("IN ({})", all.join(", ")),
        };
        format!(
            "SELECT {columns}, {table_column} FROM information_schema.{view} \
             WHERE {schema_column} = {} AND {table_column} {test}",
            literal(schema)
        )
    }
}

/// One or more tables of a database that share a query.
pub(crate) struct TableGroup<'t>(&'t [&'t Table]);

impl<'t> TableGroup<'t> {
    /// Divides tables that are sorted by their database.
    pub(crate) fn all(tables: &'t [&'t Table]) -> Vec<Self> {
        let by_schema = tables.chunk_by(|one, other| one.schema == other.schema);
        let groups =
            by_schema.flat_map(|all| all.chunks(if all.len() < SHARING_MIN { 1 } else { SHARING_MAX }));
        groups.map(Self).collect()
    }

    pub(crate) fn query(&self, listing: &Listing) -> String {
        listing.query(&self.0[0].schema, self.0.iter().map(|table| table.name.as_str()))
    }

    /// Returns the first table whose rows in the result of [`Self::query`] are not as expected.
    pub(crate) fn first_changed(
        &self,
        rows: &[MySqlRow],
        is_unchanged: impl Fn(&Table, &[&MySqlRow]) -> Result<bool, sqlx::Error>,
    ) -> Result<Option<&'t Table>, sqlx::Error> {
        let ignores_case = self.0[0].name_ignores_case;
        let comparable = |name: &str| if ignores_case { name.to_lowercase() } else { name.to_owned() };

        let mut by_table = HashMap::<String, Vec<&MySqlRow>>::new();
        for row in rows {
            by_table.entry(comparable(row.try_get_unchecked(row.len() - 1)?)).or_default().push(row);
        }

        for table in self.0 {
            if !is_unchanged(table, by_table.get(&comparable(&table.name)).map_or(&[], Vec::as_slice))? {
                return Ok(Some(table));
            }
        }
        Ok(None)
    }
}
