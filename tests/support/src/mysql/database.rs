//! A database for one test, with an account that is restricted to it, and methods for queries.

use sqlx::mysql::{MySqlPoolOptions, MySqlRow};
use sqlx::{AssertSqlSafe, Executor, MySql, MySqlConnection, MySqlPool, Row, Type};
use uuid::Uuid;

use super::Mysql;
use crate::database::TIMEOUT;
use crate::url;

const PASSWORD: &str = "ordinary";

/// A utf8mb4 database for one test. It is not dropped afterwards, so that it can be inspected.
///
/// The pool belongs to the runtime of the test that created it. Its sessions have the driver's default
/// settings instead of the sink's.
#[derive(Debug, Clone)]
pub struct Database {
    server: Mysql,
    name: String,
    account: String,
    url: String,
    pool: MySqlPool,
}

impl Database {
    /// Creates the database and its account.
    pub async fn new(server: &Mysql, prefix: &str) -> Self {
        let name = crate::unique(prefix);
        // Account names have a lower length limit than database names.
        let account = format!("t{}", &Uuid::new_v4().simple().to_string()[..24]);

        let mut connection = server.connection().await;
        let plugin = cheapest_authentication(&mut connection).await;
        let sql = format!(
            "CREATE DATABASE {name} CHARACTER SET utf8mb4;
             CREATE USER '{account}'@'%' IDENTIFIED {plugin} BY '{PASSWORD}';
             GRANT ALL PRIVILEGES ON {name}.* TO '{account}'@'%'"
        );
        connection
            .execute(sqlx::raw_sql(AssertSqlSafe(sql.as_str())))
            .await
            .unwrap_or_else(|e| panic!("{sql}: {e}"));

        let url = url::with_account(&server.within(&name), &account, PASSWORD);
        let pool = MySqlPoolOptions::new()
            .max_connections(4)
            .acquire_timeout(TIMEOUT)
            .connect_lazy(&url)
            .expect("a valid URL");
        Self { server: server.clone(), name, account, url, pool }
    }

    /// The database's name is in lower case and needs no quotes.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the name of the ordinary account.
    pub fn account(&self) -> &str {
        &self.account
    }

    /// Returns the URL of the ordinary account for this database.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the administrator's URL for this database.
    pub fn root_url(&self) -> String {
        self.server.within(&self.name)
    }

    /// Returns the connection pool of the ordinary account for this database.
    pub fn pool(&self) -> &MySqlPool {
        &self.pool
    }

    /// Opens an unpooled connection of the ordinary account.
    pub async fn connection(&self) -> MySqlConnection {
        Mysql::connect(&self.url).connection().await
    }

    /// Connects to this database as the administrator.
    pub async fn root(&self) -> MySqlConnection {
        Mysql::connect(&self.root_url()).connection().await
    }

    /// Creates an account without privileges. Returns its URL for this database, which works only after a
    /// grant, and its name for GRANT.
    pub async fn unprivileged_account(&self) -> (String, String) {
        let account = format!("s{}", &Uuid::new_v4().simple().to_string()[..24]);
        self.execute_as_root(&format!("CREATE USER '{account}'@'%' IDENTIFIED BY '{PASSWORD}'")).await;
        (url::with_account(&self.url, &account, PASSWORD), format!("'{account}'@'%'"))
    }

    /// Runs one or more statements, separated by semicolons.
    pub async fn execute(&self, sql: &str) {
        self.rows(sql).await;
    }

    /// Runs statements as the administrator.
    pub async fn execute_as_root(&self, sql: &str) {
        self.root()
            .await
            .execute(sqlx::raw_sql(AssertSqlSafe(sql)))
            .await
            .unwrap_or_else(|e| panic!("{sql}: {e}"));
    }

    /// Installs a trigger that rejects any rewind of a stored offset that no event records.
    pub async fn guard_offsets(&self) {
        self.execute(super::guard::TRIGGER).await;
    }

    /// Returns how many rewinds the trigger has rejected.
    pub async fn silent_rewinds(&self) -> i64 {
        self.value(super::guard::REFUSED).await
    }

    /// Returns the single value of a query. Its type is not checked, because text can arrive in binary
    /// columns.
    pub async fn value<T>(&self, sql: &str) -> T
    where
        T: for<'r> sqlx::Decode<'r, MySql> + Type<MySql> + Send + Unpin,
    {
        let row = self.rows(sql).await.into_iter().next().unwrap_or_else(|| panic!("{sql}: no row"));
        row.try_get_unchecked(0).unwrap_or_else(|e| panic!("{sql}: {e}"))
    }

    /// Returns the values of the first column.
    pub async fn column<T>(&self, sql: &str) -> Vec<T>
    where
        T: for<'r> sqlx::Decode<'r, MySql> + Type<MySql> + Send + Unpin,
    {
        let of = |row: &MySqlRow| row.try_get_unchecked(0).unwrap_or_else(|e| panic!("{sql}: {e}"));
        self.rows(sql).await.iter().map(of).collect()
    }

    /// Returns all rows of a query.
    pub async fn rows(&self, sql: &str) -> Vec<MySqlRow> {
        fetch_rows(&self.pool, sql).await
    }

    /// Returns the number of rows in a table.
    pub async fn count(&self, table: &str) -> i64 {
        self.value(&format!("SELECT count(*) FROM {table}")).await
    }
}

/// Runs statements on a connection of the pool, and returns their rows.
pub async fn fetch_rows(pool: &MySqlPool, sql: &str) -> Vec<MySqlRow> {
    let mut connection = pool.acquire().await.unwrap_or_else(|e| panic!("{sql}: {e}"));
    let rows = connection.fetch_all(AssertSqlSafe(sql)).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
    // A dropped connection returns to the pool too late for the next query, which would open another one.
    connection.return_to_pool().await;
    rows
}

/// Returns the clause that selects `mysql_native_password` if MySQL has that plugin. It is the default of
/// MariaDB. With MySQL's default, the driver encrypts the password with RSA, which is slow in a debug build.
/// All other accounts of the tests keep the default.
async fn cheapest_authentication(connection: &mut MySqlConnection) -> &'static str {
    let sql = "SELECT 1 FROM information_schema.PLUGINS
               WHERE PLUGIN_NAME = 'mysql_native_password' AND PLUGIN_STATUS = 'ACTIVE'
                 AND VERSION() NOT LIKE '%MariaDB%'";
    let found = connection.fetch_all(AssertSqlSafe(sql)).await.expect("listing the plugins");
    if found.is_empty() { "" } else { "WITH mysql_native_password" }
}
