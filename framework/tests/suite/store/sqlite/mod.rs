//! Tests the store on SQLite files.

#[path = "../shared/admin.rs"]
mod admin;
mod busy;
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
mod guard;
mod in_doubt;
#[path = "../shared/long_history.rs"]
mod long_history;
mod migrate;
mod processes;
#[path = "../shared/register.rs"]
mod register;
#[path = "../shared/settle.rs"]
mod settle;

use oncesink::sqlite::{Sqlite, SqliteConfig};
use oncesink_test_support::sqlite::File;

use super::{DEADLINE, expect_claimed, starts, step, topic, topic_names, wanted};

/// The store that the shared tests run on.
type Db = Sqlite;

/// How messages describe the value of the option `offsets`.
const OFFSETS_NAME_FORM: &str = "table";

/// A database with the internal tables, and a trigger that rejects unrecorded rewinds of offsets.
struct StoreFixture {
    schema: File,
    group: String,
}

impl StoreFixture {
    /// Chooses a path without creating the file.
    async fn empty(name: &str) -> Self {
        Self { schema: File::new(name), group: format!("group of {name}") }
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

    /// Returns a store whose lock timeout a busy machine does not reach.
    fn store(&self) -> Sqlite {
        let mut config = SqliteConfig::new(self.schema.url());
        config.lock = DEADLINE;
        Sqlite::new(config, &self.group).unwrap()
    }

    /// Returns a store with the default lock timeout, for a test that waits for it to expire.
    fn impatient_store(&self) -> Sqlite {
        Sqlite::new(SqliteConfig::new(self.schema.url()), &self.group).unwrap()
    }
}
