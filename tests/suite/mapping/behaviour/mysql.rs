//! Runs cases in a dedicated MySQL database.

use oncesink::mysql::Mysql as Store;
use oncesink::plan::ConfiguredTableMappings;
use oncesink::sqlx::mysql::MySqlRow;
use oncesink::sqlx::{self, AssertSqlSafe, Column, Executor, MySqlConnection, Row, TypeInfo, ValueRef};
use oncesink_test_support::Servers;
use oncesink_test_support::mysql::Database as TestDatabaseServer;

use super::case::Database;
use super::database::CaseDatabase;
use crate::harness::mysql_config;

/// Lets the cases use the same SQL as on the other databases: double-quoted names, deep recursion and UTC.
/// The first conditional comment is for MariaDB, and the second for MySQL.
const SESSION: &str = "SET SESSION sql_mode = 'ANSI_QUOTES,STRICT_ALL_TABLES', time_zone = '+00:00' /*M! , max_recursive_iterations = 100000 */ /*!80003 , cte_max_recursion_depth = 100000 */";

pub(crate) struct Mysql {
    place: TestDatabaseServer,
    store: Store,
}

impl CaseDatabase for Mysql {
    const DATABASE: Database = Database::Mysql;
    type Store = Store;
    type Sink = oncesink_mysql::TableSink<ConfiguredTableMappings>;

    async fn new(stem: &str, ddl: &[&str]) -> Self {
        let place = Servers::shared().await.mysql().await.database(stem).await;
        let store = Store::new(mysql_config(place.url()), "behaviour").unwrap();
        let db = Self { place, store };
        for sql in ddl {
            db.execute(sql).await;
        }
        db
    }

    fn store(&self) -> &Store {
        &self.store
    }

    fn named(&self, text: &str) -> String {
        text.replace("{schema}", self.place.name()).replace("{account}", self.place.account())
    }

    fn dialect(ddl: &str) -> String {
        let words = ddl.split_inclusive(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        words
            .map(|word| {
                let end = word.trim_end_matches(|c: char| !c.is_ascii_alphanumeric() && c != '_').len();
                let (name, rest) = word.split_at(end);
                match name {
                    "timestamptz" => format!("timestamp(6) NULL{rest}"),
                    "timestamp" => format!("datetime(6){rest}"),
                    _ => word.to_owned(),
                }
            })
            .collect()
    }

    async fn has_type(name: &str) -> bool {
        !["uuid", "inet4", "inet6"].contains(&name)
            || Servers::shared().await.mysql().await.is_mariadb().await
    }

    async fn execute(&self, sql: &str) {
        let sql = self.named(sql);
        let ran = self.connection().await.execute(sqlx::raw_sql(AssertSqlSafe(sql.as_str()))).await;
        ran.unwrap_or_else(|error| panic!("{sql}: {error}"));
    }

    async fn rows(&self, query: &str) -> Vec<String> {
        let query = self.named(query);
        let mut connection = self.connection().await;
        // Without parameters, the server uses the text protocol.
        let rows = connection.fetch_all(sqlx::raw_sql(AssertSqlSafe(query.as_str()))).await;
        let rows = rows.unwrap_or_else(|error| panic!("{query}: {error}"));
        let Some(first) = rows.first() else { return Vec::new() };
        let bytes = if (0..first.len()).any(|column| may_be_bytes(first, column)) {
            bytes(&mut connection, &query).await
        } else {
            vec![false; first.len()]
        };
        let cells = |row| bytes.iter().enumerate().map(move |(column, bytes)| cell(row, column, *bytes));
        rows.iter().map(|row| cells(row).collect::<Vec<_>>().join("|")).collect()
    }
}

impl Mysql {
    /// Connects as root, because some cases create databases and grant privileges.
    async fn connection(&self) -> MySqlConnection {
        let mut connection = self.place.root().await;
        connection.execute(SESSION).await.expect("a session for the case");
        connection
    }
}

/// The driver reports every column with a binary collation as binary, including MariaDB's JSON.
fn may_be_bytes(row: &MySqlRow, column: usize) -> bool {
    let name = row.column(column).type_info().name();
    name.ends_with("BLOB") || name.ends_with("BINARY")
}

/// Returns whether each column of a query is really binary, by creating a table from the query.
async fn bytes(connection: &mut MySqlConnection, query: &str) -> Vec<bool> {
    let shape = format!("CREATE TEMPORARY TABLE shape AS SELECT * FROM ({query}) AS asked LIMIT 0");
    connection
        .execute(sqlx::raw_sql(AssertSqlSafe(shape.as_str())))
        .await
        .unwrap_or_else(|error| panic!("{shape}: {error}"));
    let columns = connection.fetch_all(sqlx::raw_sql("SHOW COLUMNS FROM shape")).await.unwrap();
    let is_bytes = |name: &str| name.ends_with("blob") || name.contains("binary(");
    columns.iter().map(|row| is_bytes(&row.get_unchecked::<String, _>(1))).collect()
}

fn cell(row: &MySqlRow, column: usize, is_bytes: bool) -> String {
    if row.try_get_raw(column).unwrap().is_null() {
        return "null".to_owned();
    }
    let bytes: Vec<u8> = row.get_unchecked(column);
    if is_bytes {
        return format!("\\x{}", bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>());
    }
    String::from_utf8(bytes).unwrap()
}
