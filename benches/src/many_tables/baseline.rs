//! Writes a transaction by hand, with one prepared statement for each table and operation.

use std::collections::BTreeMap;

use oncesink::sqlx::{self, AssertSqlSafe, Connection, Executor, MySqlConnection, PgConnection};

use super::changes::{Change, Layout, number, text};

/// The most rows in a statement for MySQL, which has a parameter for each value.
const MYSQL_ROWS_MAX: usize = 1000;

pub(super) struct Client {
    connection: AnyConnection,
    layout: Layout,
}

enum AnyConnection {
    Postgres(PgConnection),
    Mysql(MySqlConnection),
}

impl Client {
    pub(super) async fn connect(url: &str, is_mysql: bool, layout: Layout) -> Self {
        let connection = match is_mysql {
            true => AnyConnection::Mysql(MySqlConnection::connect(url).await.expect("a connection")),
            false => AnyConnection::Postgres(PgConnection::connect(url).await.expect("a connection")),
        };
        Self { connection, layout }
    }

    /// Applies the last change of each row, in the order of the tables and the keys.
    pub(super) async fn write(&mut self, changes: impl Iterator<Item = &Change>) {
        let mut tables = BTreeMap::<usize, BTreeMap<i64, Option<i64>>>::new();
        for change in changes {
            tables.entry(change.table).or_default().insert(change.id, change.version);
        }

        self.execute("BEGIN").await;
        for (table, rows) in tables {
            let deleted =
                Vec::from_iter(rows.iter().filter(|(_, version)| version.is_none()).map(|(id, _)| *id));
            let written = Vec::from_iter(rows.into_iter().filter_map(|(id, version)| Some((id, version?))));

            if !deleted.is_empty() {
                self.delete(table, deleted).await.expect("a delete");
            }
            if !written.is_empty() {
                self.insert(table, &written).await.expect("an insert");
            }
        }
        self.execute("COMMIT").await;
    }

    async fn execute(&mut self, sql: &'static str) {
        let result = match &mut self.connection {
            AnyConnection::Postgres(connection) => connection.execute(sql).await.map(drop),
            AnyConnection::Mysql(connection) => connection.execute(sql).await.map(drop),
        };
        result.expect(sql);
    }

    async fn delete(&mut self, table: usize, ids: Vec<i64>) -> sqlx::Result<()> {
        match &mut self.connection {
            AnyConnection::Postgres(connection) => {
                let query = sqlx::query(AssertSqlSafe(format!("DELETE FROM t{table} WHERE id = ANY ($1)")));
                query.bind(ids).execute(connection).await.map(drop)
            }
            AnyConnection::Mysql(connection) => {
                let sql = format!("DELETE FROM t{table} WHERE id IN ({})", vec!["?"; ids.len()].join(", "));
                let query = ids.into_iter().fold(sqlx::query(AssertSqlSafe(sql)), |query, id| query.bind(id));
                query.execute(connection).await.map(drop)
            }
        }
    }

    /// Inserts rows, each of which is given as its key and its version. A copy overwrites existing ones.
    async fn insert(&mut self, table: usize, rows: &[(i64, i64)]) -> sqlx::Result<()> {
        let (columns, (numbers, texts)) = (self.layout.columns(), self.layout.widths());
        let on_conflict = |clause: &str, new: fn(&str) -> String| {
            let assignments = Vec::from_iter(columns.iter().map(|name| format!("{name} = {}", new(name))));
            if self.layout == Layout::Copy {
                format!("{clause} {}", assignments.join(", "))
            } else {
                String::new()
            }
        };

        match &mut self.connection {
            AnyConnection::Postgres(connection) => {
                let arrays = Vec::from_iter((1..=columns.len() + 1).map(|nth| format!("UNNEST(${nth})")));
                let conflict =
                    on_conflict("ON CONFLICT (id) DO UPDATE SET", |name| format!("EXCLUDED.{name}"));
                let sql = format!("INSERT INTO t{table} SELECT {} {conflict}", arrays.join(", "));

                let mut query =
                    sqlx::query(AssertSqlSafe(sql)).bind(Vec::from_iter(rows.iter().map(|row| row.0)));
                for nth in 0..numbers {
                    query = query.bind(Vec::from_iter(rows.iter().map(|(_, version)| number(*version, nth))));
                }
                for nth in 0..texts {
                    query = query.bind(Vec::from_iter(rows.iter().map(|(_, version)| text(*version, nth))));
                }
                query.execute(connection).await?;
            }
            AnyConnection::Mysql(connection) => {
                let row = format!("({})", vec!["?"; columns.len() + 1].join(", "));
                let conflict = on_conflict("ON DUPLICATE KEY UPDATE", |name| format!("VALUES({name})"));

                for rows in rows.chunks(MYSQL_ROWS_MAX) {
                    let sql = format!(
                        "INSERT INTO t{table} VALUES {} {conflict}",
                        vec![&*row; rows.len()].join(", ")
                    );
                    let mut query = sqlx::query(AssertSqlSafe(sql));
                    for &(id, version) in rows {
                        query =
                            (0..numbers).fold(query.bind(id), |query, nth| query.bind(number(version, nth)));
                        query = (0..texts).fold(query, |query, nth| query.bind(text(version, nth)));
                    }
                    query.execute(&mut *connection).await?;
                }
            }
        }
        Ok(())
    }
}
