//! Queries a view of `information_schema` for many tables at once.
//!
//! MariaDB needs about half a millisecond for each such query, and little more for each table in it. For a
//! list of names, however, it goes through the names of all tables in the database. A few tables of a large
//! database therefore get one query each.

use std::collections::HashMap;
use std::ops::RangeInclusive;

use sqlx::Row;
use sqlx::mysql::MySqlRow;

use super::Table;

/// Tables share a query if there are at least this many. The number depends on the size of their database,
/// which can be larger than the account sees.
const SHARING_MIN: RangeInclusive<usize> = 3..=16;
/// The most tables that share a query.
const SHARING_MAX: usize = 250;
/// Going through this many names takes as long as one more query.
const NAMES_FOR_A_QUERY: usize = 300;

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

fn literal(text: &str) -> String {
    format!("_utf8mb4 X'{}'", hex::encode(text))
}

/// Returns the query for the number of tables in a database.
pub(super) fn size_query(schema: &str) -> String {
    format!("SELECT count(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = {}", literal(schema))
}

/// One or more tables of a database that share a query.
pub(super) struct TableGroup<'t>(Vec<&'t Table>);

impl<'t> TableGroup<'t> {
    /// Returns whether these tables of one database would share a query if the database were small.
    pub(super) fn may_share(tables: &[&Table]) -> bool {
        tables.len() >= *SHARING_MIN.start()
    }

    /// Divides some tables of one database. `database_size` is the number of all its tables, if that is
    /// known.
    pub(super) fn all(tables: &[&'t Table], database_size: Option<usize>) -> impl Iterator<Item = Self> {
        let (fewest, most) = SHARING_MIN.into_inner();
        let sharing_min = database_size.map_or(most, |size| most.min(fewest + size / NAMES_FOR_A_QUERY));

        let length = if tables.len() < sharing_min { 1 } else { SHARING_MAX };
        tables.chunks(length).map(|tables| Self(tables.to_vec()))
    }

    pub(super) fn query(&self, listing: &Listing) -> String {
        listing.query(&self.0[0].schema, self.0.iter().map(|table| table.name.as_str()))
    }

    /// Returns the tables whose rows in the result of [`Self::query`] are not as expected.
    pub(super) fn changed(
        &self,
        rows: &[MySqlRow],
        is_unchanged: impl Fn(&Table, &[&MySqlRow]) -> Result<bool, sqlx::Error>,
    ) -> Result<Vec<&'t Table>, sqlx::Error> {
        let ignores_case = self.0[0].name_ignores_case;
        let comparable = |name: &str| if ignores_case { name.to_lowercase() } else { name.to_owned() };

        let mut by_table = HashMap::<String, Vec<&MySqlRow>>::new();
        for row in rows {
            by_table.entry(comparable(row.try_get_unchecked(row.len() - 1)?)).or_default().push(row);
        }

        let mut changed = Vec::new();
        for table in &self.0 {
            if !is_unchanged(table, by_table.get(&comparable(&table.name)).map_or(&[], Vec::as_slice))? {
                changed.push(*table);
            }
        }
        Ok(changed)
    }
}
