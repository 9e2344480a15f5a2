//! Runs cases in a dedicated Postgres schema.

use oncesink::plan::ConfiguredTableMappings;
use oncesink::postgres::Postgres as Store;
use oncesink::sqlx::{Row, ValueRef};
use oncesink_test_support::Servers;
use oncesink_test_support::postgres::{Postgres as Server, Schema};

use super::case::Database;
use super::database::CaseDatabase;
use crate::harness::postgres_config;

pub(crate) struct Postgres {
    pub(crate) schema: Schema,
    store: Store,
}

impl Postgres {
    /// Like [`CaseDatabase::new`], on this server.
    pub(crate) async fn on(server: &Server, stem: &str, ddl: &[&str]) -> Self {
        let schema = server.schema(stem).await;
        for sql in ddl {
            schema.execute(&sql.replace("{schema}", schema.name())).await;
        }
        // No value may depend on the default time zone of a server or a role.
        let url = format!("{}%20-c%20TimeZone%3DAsia%2FTokyo", schema.url());
        let store = Store::new(postgres_config(&url), "behaviour").unwrap();
        Self { schema, store }
    }
}

impl CaseDatabase for Postgres {
    const DATABASE: Database = Database::Postgres;
    type Store = Store;
    type Sink = oncesink_postgres::TableSink<ConfiguredTableMappings>;

    async fn new(stem: &str, ddl: &[&str]) -> Self {
        Self::on(Servers::shared().await.postgres(), stem, ddl).await
    }

    fn store(&self) -> &Store {
        &self.store
    }

    fn named(&self, text: &str) -> String {
        text.replace("{schema}", self.schema.name())
    }

    async fn execute(&self, sql: &str) {
        self.schema.execute(sql).await;
    }

    async fn rows(&self, query: &str) -> Vec<String> {
        let query = self.named(query);
        // The setting ends with the statements. Without parameters, the server answers in text.
        let rows = self.schema.rows(&format!("SET LOCAL TIME ZONE 'UTC'; {query}")).await;

        let cell = |row: &oncesink::sqlx::postgres::PgRow, column| {
            let value = row.try_get_raw(column).unwrap();
            if value.is_null() { "null".to_owned() } else { value.as_str().unwrap().to_owned() }
        };
        rows.iter()
            .map(|row| (0..row.len()).map(|column| cell(row, column)).collect::<Vec<_>>().join("|"))
            .collect()
    }
}
