//! Tests the store on a real MySQL or MariaDB server whose defaults are deliberately unsafe.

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
#[path = "../shared/register.rs"]
mod register;
mod regressions;
#[path = "../shared/server_sessions.rs"]
mod server_sessions;
mod sessions;
#[path = "../shared/settle.rs"]
mod settle;
mod tls;

use oncesink::mysql::{Mysql, MysqlConfig, Timeouts, Tx};
use oncesink::store::Store;
use oncesink_test_support::Servers;
use oncesink_test_support::mysql::Database;

use super::{DEADLINE, IDLE_TIMEOUT, expect_claimed, starts, step, topic, topic_names, wanted};

/// The store that the shared tests run on.
type Db = Mysql;

/// How messages describe the value of the option `offsets`.
const OFFSETS_NAME_FORM: &str = "database.table";

/// The table that [`StoreFixture::with_rows`] creates.
const ROWS_TABLE: &str = "items";

/// Returns a configuration whose connect, lock and idle timeouts a busy machine does not reach.
fn config(url: &str) -> MysqlConfig {
    let mut config = MysqlConfig::new(url);
    config.timeouts.connect = DEADLINE;
    config.timeouts.lock = DEADLINE;
    config.timeouts.idle = IDLE_TIMEOUT;
    config
}

fn is_lock_timeout(failure: &oncesink::Failure) -> bool {
    failure.message.contains("error 1205")
}

/// A database with the internal tables, and a trigger that rejects unrecorded rewinds of offsets.
struct StoreFixture {
    schema: Database,
    group: String,
}

impl StoreFixture {
    /// Creates an empty database.
    async fn empty(name: &str) -> Self {
        let schema = Servers::shared().await.mysql().await.database(name).await;
        Self { schema, group: format!("group of {name}") }
    }

    /// Creates the internal tables and the trigger that guards the offsets.
    async fn new(name: &str) -> Self {
        let fixture = Self::empty(name).await;
        fixture.store().apply(None).await.unwrap();
        fixture.schema.guard_offsets().await;
        fixture
    }

    /// Like [`Self::registered`], and creates the table `items (n bigint)`. MySQL reserves the name `rows`.
    async fn with_rows(name: &str, count: i32) -> Self {
        let fixture = Self::registered(name, count).await;
        fixture.schema.execute("CREATE TABLE items (n bigint PRIMARY KEY) ENGINE = InnoDB").await;
        fixture
    }

    /// Returns whether the server is MariaDB rather than MySQL.
    async fn is_mariadb(&self) -> bool {
        self.schema.value::<String>("SELECT VERSION()").await.contains("MariaDB")
    }

    fn store(&self) -> Mysql {
        self.store_at(self.schema.url())
    }

    /// Returns a store with the default lock timeout, for a test that waits for it to expire.
    fn impatient_store(&self) -> Mysql {
        self.impatient_store_at(self.schema.url())
    }

    fn impatient_store_at(&self, url: &str) -> Mysql {
        let mut config = config(url);
        config.timeouts.lock = Timeouts::default().lock;
        Mysql::new(config, &self.group).unwrap()
    }

    fn store_with_default_timeouts(&self) -> Mysql {
        let mut config = MysqlConfig::new(self.schema.url());
        config.timeouts.connect = DEADLINE;
        Mysql::new(config, &self.group).unwrap()
    }

    fn store_at(&self, url: &str) -> Mysql {
        Mysql::new(config(url), &self.group).unwrap()
    }

    /// Begins a transaction and advances partition 0 from offset 10 to 12.
    async fn begin_and_advance(&self, store: &Mysql, statements: oncesink::Statements) -> Tx {
        let fence = self.claim(store, 0).await.fence;
        let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
        assert_eq!(store.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap(), [true]);

        tx
    }

    /// Returns the stored offset of partition 0 and the number of rows in `items`.
    async fn offset_and_row_count(&self) -> (i64, i64) {
        (self.offset(0).await, self.schema.count("items").await)
    }
}
