//! Tests the store on a real Postgres server.

#[path = "../shared/admin.rs"]
mod admin;
#[path = "../shared/claim.rs"]
mod claim;
#[path = "../shared/completeness.rs"]
mod completeness;
#[path = "../shared/dead_letters.rs"]
mod dead_letters;
#[path = "../shared/dropped_tables.rs"]
mod dropped_tables;
mod durable;
mod errors;
#[path = "../shared/fence.rs"]
mod fence;
#[path = "../shared/first_migration.rs"]
mod first_migration;
#[path = "../shared/fixture.rs"]
mod fixture;
mod frozen;
mod guard;
mod locked_rows;
#[path = "../shared/long_history.rs"]
mod long_history;
mod migrate;
mod pooled;
#[path = "../shared/register.rs"]
mod register;
#[path = "../shared/server_sessions.rs"]
mod server_sessions;
mod sessions;
#[path = "../shared/settle.rs"]
mod settle;
mod survey;
mod timestamps;

use oncesink::postgres::{Postgres, PostgresConfig, Timeouts};
use oncesink::store::Store;
use oncesink_test_support::Servers;
use oncesink_test_support::postgres::{PostgresServer, Schema};

use super::{DEADLINE, IDLE_TIMEOUT, expect_claimed, starts, step, topic, topic_names, wanted};

/// The store that the shared tests run on.
type Db = Postgres;

/// How messages describe the value of the option `offsets`.
const OFFSETS_NAME_FORM: &str = "schema.table";

/// The table that [`StoreFixture::with_rows`] creates.
const ROWS_TABLE: &str = "rows";

/// Returns a configuration whose connect, lock and idle timeouts a busy machine does not reach.
fn config(url: &str) -> PostgresConfig {
    let mut config = PostgresConfig::new(url);
    config.timeouts.connect = DEADLINE;
    config.timeouts.lock = DEADLINE;
    config.timeouts.idle_in_transaction = IDLE_TIMEOUT;
    config
}

fn is_lock_timeout(failure: &oncesink::Failure) -> bool {
    failure.sql_state.as_deref() == Some("55P03")
}

/// A database with the internal tables, and a trigger that rejects unrecorded rewinds of offsets.
struct StoreFixture {
    schema: Schema,
    group: String,
}

impl StoreFixture {
    /// Creates an empty schema.
    async fn empty(name: &str) -> Self {
        let schema = Servers::shared().await.postgres().schema(name).await;
        Self { schema, group: format!("group of {name}") }
    }

    /// Like [`Self::with_rows`] with one partition, on a dedicated server.
    async fn on_server(server: &PostgresServer, name: &str) -> Self {
        let fixture = Self { schema: server.schema(name).await, group: format!("group of {name}") };
        fixture.store().apply(None).await.unwrap();
        fixture.schema.guard_offsets().await;
        fixture.store().register(&fixture.identity("setup"), &starts("t", 1, 10)).await.unwrap();
        fixture.schema.execute("CREATE TABLE rows (n bigint PRIMARY KEY)").await;
        fixture
    }

    /// Creates the internal tables and the trigger that guards the offsets.
    async fn new(name: &str) -> Self {
        let fixture = Self::empty(name).await;
        fixture.store().apply(None).await.unwrap();
        fixture.schema.guard_offsets().await;
        fixture
    }

    /// Like [`Self::registered`], and creates the table `rows (n bigint)`.
    async fn with_rows(name: &str, count: i32) -> Self {
        let fixture = Self::registered(name, count).await;
        fixture.schema.execute("CREATE TABLE rows (n bigint PRIMARY KEY)").await;
        fixture
    }

    fn store(&self) -> Postgres {
        self.store_at(self.schema.url())
    }

    /// Returns a store with the default lock timeout, for a test that waits for it to expire.
    fn impatient_store(&self) -> Postgres {
        self.impatient_store_at(self.schema.url())
    }

    fn impatient_store_at(&self, url: &str) -> Postgres {
        let mut config = config(url);
        config.timeouts.lock = Timeouts::default().lock;
        Postgres::new(config, &self.group).unwrap()
    }

    fn store_with_default_timeouts(&self) -> Postgres {
        let mut config = PostgresConfig::new(self.schema.url());
        config.timeouts.connect = DEADLINE;
        Postgres::new(config, &self.group).unwrap()
    }

    fn store_at(&self, url: &str) -> Postgres {
        Postgres::new(config(url), &self.group).unwrap()
    }
}
