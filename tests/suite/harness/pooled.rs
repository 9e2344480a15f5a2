//! A Postgres schema that the sink reaches through PgBouncer in transaction mode. All such sinks of a test
//! process share one pool and one account.
//!
//! The tests' own queries bypass the pooler.

use oncesink::sqlx::PgConnection;
use oncesink_test_support::Servers;
use oncesink_test_support::postgres::{Pooler, Schema};
use oncesink_test_support::proxy::{Action, Point};
use tokio::sync::OnceCell;

use super::database::{OpenTransaction, TestDatabase, TestDatabaseServer};

/// The pool size. It must suffice for the sinks of all concurrent tests, including suspended sinks.
const POOL_SIZE: u32 = 60;

/// The shared pooler, which ends with the test process.
static POOLER: OnceCell<Pooler> = OnceCell::const_new();

/// A schema and its URL through the pooler.
pub(crate) struct Pooled {
    pub(crate) schema: Schema,
    url: String,
}

impl TestDatabase for Pooled {
    const KIND: &'static str = Schema::KIND;

    async fn make(name: &str) -> Self {
        let postgres = Servers::shared().await.postgres();
        // The pooler is not declared, and does not reveal itself by rejecting a startup parameter.
        let settings = "ignore_startup_parameters = extra_float_digits, options";
        let pooler = POOLER.get_or_init(|| Pooler::start_with(postgres, POOL_SIZE, settings, &[])).await;
        let schema = postgres.schema(name).await;
        let url = pooler.url(schema.url());
        Self { schema, url }
    }

    fn url(&self) -> &str {
        &self.url
    }

    async fn execute(&self, sql: &str) {
        self.schema.execute(sql).await;
    }

    async fn texts(&self, sql: &str) -> Vec<String> {
        self.schema.texts(sql).await
    }

    async fn number(&self, sql: &str) -> i64 {
        self.schema.number(sql).await
    }

    async fn guard_offsets(&self) {
        self.schema.guard_offsets().await;
    }

    async fn silent_rewinds(&self) -> i64 {
        self.schema.silent_rewinds().await
    }
}

impl TestDatabaseServer for Pooled {
    const NAME: &'static str = Schema::NAME;
    type Foreign = PgConnection;
    const DEMANDS_TLS: &'static str = Schema::DEMANDS_TLS;
    const SOME_TOKEN: &'static str = Schema::SOME_TOKEN;
    const CALLS: &'static [&'static str] = Schema::CALLS;
    const SETTLES: &'static [&'static str] = Schema::SETTLES;

    async fn execute_unguarded(&self, sql: &str) {
        self.schema.execute_unguarded(sql).await;
    }

    fn after_insert(name: &str, table: &str, condition: &str, statements: &str) -> String {
        Schema::after_insert(name, table, condition, statements)
    }

    fn wait(seconds: u32) -> String {
        Schema::wait(seconds)
    }

    /// Every transaction mentions the group, which has the topic's name. Only the table is in double quotes.
    fn writing(topic: &str) -> String {
        Schema::writing(topic)
    }

    fn in_mid_statement(topic: &str) -> (Point, Action) {
        Schema::in_mid_statement(topic)
    }

    async fn waiting(&self, group: &str) -> i64 {
        self.schema.waiting(group).await
    }

    async fn account(&self, password: &str) -> String {
        self.schema.account(password).await
    }

    async fn end_sessions(&self, account: &str) {
        self.schema.end_sessions(account).await;
    }

    async fn dump(&self, table: &str) -> Vec<String> {
        self.schema.dump(table).await
    }

    async fn foreign(&self) -> PgConnection {
        self.schema.foreign().await
    }

    async fn run(session: &mut PgConnection, sql: &str) {
        Schema::run(session, sql).await;
    }

    async fn transactions(&self, group: &str) -> Vec<OpenTransaction> {
        self.schema.transactions(group).await
    }
}
