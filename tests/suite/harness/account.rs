//! Database accounts that have only the privileges that the manual lists.

use oncesink_test_support::mysql::Database;
use oncesink_test_support::postgres::{Postgres, Schema};
use oncesink_test_support::{Servers, unique};

use super::writer::migrate;

const INTERNAL_GRANTS: [&str; 7] = [
    "SELECT, INSERT, UPDATE ON kafka_offsets",
    "SELECT, INSERT, UPDATE ON oncesink_topics",
    "SELECT, INSERT, UPDATE ON oncesink_dead_letters",
    "SELECT, INSERT, UPDATE ON oncesink_completeness",
    "SELECT, INSERT ON oncesink_events",
    "SELECT ON oncesink_migrations",
    "SELECT ON oncesink_complete_until",
];

/// An account that may use the internal tables, and no target table yet.
pub(crate) struct Account {
    pub(crate) url: String,
    /// The name to use in GRANT.
    pub(crate) name: String,
}

impl Account {
    /// Creates the internal tables and a Postgres role.
    pub(crate) async fn on_postgres(schema: &Schema) -> Self {
        migrate(schema.url()).await;
        let name = format!("r_{}", schema.name());
        let create = format!("CREATE ROLE {name} LOGIN; GRANT USAGE ON SCHEMA {} TO {name};", schema.name());
        let account = Self { url: schema.url().replacen("postgres@", &format!("{name}@"), 1), name };
        schema.execute(&(create + &account.internal_grants())).await;
        account
    }

    /// Creates the internal tables and a MySQL account.
    pub(crate) async fn on_mysql(database: &Database) -> Self {
        migrate(database.url()).await;
        let (url, name) = database.unprivileged_account().await;
        let account = Self { url, name };
        database.execute_as_root(&account.internal_grants()).await;
        account
    }

    fn internal_grants(&self) -> String {
        INTERNAL_GRANTS.map(|grant| format!("GRANT {grant} TO {};", self.name)).concat()
    }
}

/// Creates a schema in a new Postgres database, in which ordinary roles cannot create temporary tables. A
/// test can change the privileges of that database without affecting other tests.
pub(crate) async fn schema_in_new_database(name: &str) -> Schema {
    let server = Servers::shared().await.postgres();
    let database = unique(name);
    let administration = server.schema(name).await;
    administration.execute(&format!("CREATE DATABASE {database}")).await;
    administration.execute(&format!("REVOKE TEMPORARY ON DATABASE {database} FROM PUBLIC")).await;

    let (address, _) = server.url().rsplit_once('/').unwrap();
    Postgres::connect(&format!("{address}/{database}")).schema(name).await
}
