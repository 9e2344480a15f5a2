//! A schema for one test, with a URL that selects it, and methods for queries.

use sqlx::postgres::{PgPoolOptions, PgRow};
use sqlx::{AssertSqlSafe, Executor, PgConnection, PgPool, Postgres as Database, Row, Type};

use super::{Postgres, guard};
use crate::database::TIMEOUT;
use crate::url;

/// A schema for one test. It is not dropped afterwards, so that it can be inspected.
///
/// The pool belongs to the runtime of the test that made it.
#[derive(Debug, Clone)]
pub struct Schema {
    name: String,
    url: String,
    pool: PgPool,
}

impl Schema {
    /// Creates the schema.
    pub async fn new(postgres: &Postgres, prefix: &str) -> Self {
        let name = crate::unique(prefix);
        let url = url::with_search_path(postgres.url(), &name);
        let pool = PgPoolOptions::new()
            .max_connections(4)
            .acquire_timeout(TIMEOUT)
            .connect_lazy(&url)
            .expect("a valid URL");
        let schema = Self { name, url, pool };
        schema.execute(&format!("CREATE SCHEMA {}", schema.name)).await;
        schema
    }

    /// Creates a database, and returns its schema `public`. This is for tools that treat a database as a whole.
    pub async fn in_new_database(postgres: &Postgres, prefix: &str) -> Self {
        let database = crate::unique(prefix);
        let create = format!("CREATE DATABASE {database} TEMPLATE template0");
        postgres.connection().await.execute(AssertSqlSafe(create)).await.expect("creating a database");

        let url = url::with_database(postgres.url(), &database);
        let pool = PgPoolOptions::new()
            .max_connections(4)
            .acquire_timeout(TIMEOUT)
            .connect_lazy(&url)
            .expect("a valid URL");
        Self { name: "public".to_owned(), url, pool }
    }

    /// Returns the same schema on another server, which has taken over the data.
    pub fn on(&self, postgres: &Postgres) -> Self {
        let url = url::with_address(&self.url, postgres.address());
        let pool = PgPoolOptions::new()
            .max_connections(4)
            .acquire_timeout(TIMEOUT)
            .connect_lazy(&url)
            .expect("a valid URL");
        Self { name: self.name.clone(), url, pool }
    }

    /// The schema's name is in lower case and needs no quotes.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns a URL whose sessions have this schema as their search path.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the connection pool of this schema.
    pub fn pool(&self) -> &PgPool {
        &self.pool
    }

    /// Opens an unpooled connection in this schema.
    pub async fn connection(&self) -> PgConnection {
        Postgres::connect(&self.url).connection().await
    }

    /// Runs one or more statements, separated by semicolons.
    pub async fn execute(&self, sql: &str) {
        self.rows(sql).await;
    }

    /// Returns the value of a query with one row and one column.
    pub async fn value<T>(&self, sql: &str) -> T
    where
        T: for<'r> sqlx::Decode<'r, Database> + Type<Database> + Send + Unpin,
    {
        let row = self.rows(sql).await.into_iter().next().unwrap_or_else(|| panic!("{sql}: no row"));
        row.try_get(0).unwrap_or_else(|e| panic!("{sql}: {e}"))
    }

    /// Returns the values of the first column.
    pub async fn column<T>(&self, sql: &str) -> Vec<T>
    where
        T: for<'r> sqlx::Decode<'r, Database> + Type<Database> + Send + Unpin,
    {
        self.rows(sql)
            .await
            .iter()
            .map(|row| row.try_get(0).unwrap_or_else(|e| panic!("{sql}: {e}")))
            .collect()
    }

    /// Returns all rows of a query.
    pub async fn rows(&self, sql: &str) -> Vec<PgRow> {
        let mut connection = self.pool.acquire().await.unwrap_or_else(|e| panic!("{sql}: {e}"));
        let rows = connection.fetch_all(AssertSqlSafe(sql)).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
        // A dropped connection returns to the pool too late for the next query, and connecting costs as much
        // as a hundred queries.
        connection.return_to_pool().await;
        rows
    }

    /// Returns the number of rows in a table.
    pub async fn count(&self, table: &str) -> i64 {
        self.value(&format!("SELECT count(*) FROM {table}")).await
    }

    /// Runs statements that bypass all triggers, as a restore from a backup would.
    pub async fn execute_unguarded(&self, sql: &str) {
        self.execute(&format!("BEGIN; SET LOCAL session_replication_role = replica; {sql}; COMMIT")).await;
    }

    /// Installs a trigger that rejects any rewind of a stored offset that no event records. The tables
    /// `kafka_offsets` and `oncesink_events` must exist.
    pub async fn guard_offsets(&self) {
        self.execute(guard::TRIGGER).await;
    }

    /// Returns how many rewinds the trigger has rejected. Call [`Self::guard_offsets`] first.
    pub async fn silent_rewinds(&self) -> i64 {
        self.value(guard::REFUSED).await
    }
}
