//! What a test asks of a place in a database, whichever it is.

use oncesink::sqlx::{Executor, PgConnection};
use oncesink_test_support::Servers;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point};

/// A session of a group that holds a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OpenTransaction {
    /// `active`, `waiting` for a lock, or `idle in transaction`.
    pub(crate) state: String,
    pub(crate) statement: String,
}

/// Where a test's rows go, in any database. SQL is written as Postgres has it; names in double quotes.
pub(crate) trait TestDatabase: Sized + Send + Sync + 'static {
    /// The `kind` of its sink.
    const KIND: &'static str;

    /// A new one.
    async fn make(stem: &str) -> Self;

    /// Of an account that may do everything in it.
    fn url(&self) -> &str;

    /// Runs statements, several if separated by semicolons.
    async fn execute(&self, sql: &str);

    /// The first column as text.
    async fn texts(&self, sql: &str) -> Vec<String>;

    /// The one number of a query.
    async fn number(&self, sql: &str) -> i64;

    /// `count(*)` of a table.
    async fn count(&self, table: &str) -> i64 {
        self.number(&format!("SELECT count(*) FROM {table}")).await
    }

    /// Makes every stored offset that goes back without an event that says so an error.
    async fn guard_offsets(&self);

    /// How often that error came, where that can be counted.
    async fn silent_rewinds(&self) -> i64;
}

/// A home on a server, which has sessions and accounts.
pub(crate) trait TestDatabaseServer: TestDatabase {
    /// The database as messages name it.
    const NAME: &'static str;

    /// A session that is not the sink's.
    type Foreign;

    /// Behind a URL that demands TLS.
    const DEMANDS_TLS: &'static str;

    /// Runs statements past every trigger and guard, as a restore from a backup would.
    async fn execute_unguarded(&self, sql: &str);

    /// A trigger that runs statements for each row that is inserted into a table, where a condition on `NEW` holds. One of a name in a place.
    fn after_insert(name: &str, table: &str, condition: &str, statements: &str) -> String;

    /// An expression for a token that nobody has.
    const SOME_TOKEN: &'static str;

    /// Makes a transaction wait for so many seconds; a statement for a trigger.
    fn wait(seconds: u32) -> String;

    /// A text that stands in the statements that write rows into a topic's table, and in no others.
    fn writing(topic: &str) -> String;

    /// A fault that stops a session while the server works at, or reads, the statement that carries its rows.
    fn in_mid_statement(topic: &str) -> (Point, Action);

    /// Texts of statements that each take part in a batch, from the first question of a connection on, and of those that settle one.
    const CALLS: &'static [&'static str];
    const SETTLES: &'static [&'static str];

    /// Sessions of a group that [`TestDatabaseServer::wait`] makes wait now.
    async fn waiting(&self, group: &str) -> i64;

    /// The URL of a further account with this password, which may do everything in the place.
    async fn account(&self, password: &str) -> String;

    /// Ends all sessions of an account.
    async fn end_sessions(&self, account: &str);

    /// All of a table, as text.
    async fn dump(&self, table: &str) -> Vec<String>;

    /// A session in this place, of an account that may do everything.
    async fn foreign(&self) -> Self::Foreign;

    /// Runs statements on such a session, several if separated by semicolons.
    async fn run(foreign: &mut Self::Foreign, sql: &str);

    /// Transactions that sessions of a group have open on the server, also those that came by way of a proxy.
    async fn transactions(&self, group: &str) -> Vec<OpenTransaction>;

    /// How many they are.
    async fn open_transactions(&self, group: &str) -> i64 {
        self.transactions(group).await.len() as i64
    }
}

impl TestDatabase for Schema {
    const KIND: &'static str = "postgres";

    async fn make(stem: &str) -> Self {
        Servers::shared().await.postgres().schema(stem).await
    }

    fn url(&self) -> &str {
        self.url()
    }

    async fn execute(&self, sql: &str) {
        self.execute(sql).await;
    }

    async fn texts(&self, sql: &str) -> Vec<String> {
        self.column(sql).await
    }

    async fn number(&self, sql: &str) -> i64 {
        self.value(&format!("SELECT n::bigint FROM ({sql}) AS asked (n)")).await
    }

    async fn guard_offsets(&self) {
        self.guard_offsets().await;
    }

    async fn silent_rewinds(&self) -> i64 {
        self.silent_rewinds().await
    }
}

impl TestDatabaseServer for Schema {
    const NAME: &'static str = "Postgres";
    type Foreign = PgConnection;
    const DEMANDS_TLS: &'static str = "&sslmode=require";
    const SOME_TOKEN: &'static str = "gen_random_uuid()";
    const CALLS: &'static [&'static str] = &[
        "pg_backend_pid",
        "BEGIN",
        "pg_catalog.pg_attribute",
        "SET last_offset",
        "RELEASE SAVEPOINT",
        "ROLLBACK",
    ];
    const SETTLES: &'static [&'static str] = &["FOR UPDATE OF o", "SET owner_epoch"];

    async fn execute_unguarded(&self, sql: &str) {
        self.execute_unguarded(sql).await;
    }

    fn after_insert(name: &str, table: &str, condition: &str, statements: &str) -> String {
        format!(
            "CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {statements} RETURN NULL; END $$;
             CREATE TRIGGER {name} AFTER INSERT ON \"{table}\" FOR EACH ROW WHEN ({condition}) EXECUTE FUNCTION {name}()"
        )
    }

    fn wait(seconds: u32) -> String {
        format!("PERFORM pg_sleep({seconds});")
    }

    fn writing(topic: &str) -> String {
        topic.to_owned()
    }

    fn in_mid_statement(_: &str) -> (Point, Action) {
        (Point::CopyBytes(1), Action::StallBefore)
    }

    async fn waiting(&self, group: &str) -> i64 {
        let sql = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND application_name =";
        self.number(&format!("{sql} 'oncesink {group}'")).await
    }

    async fn account(&self, password: &str) -> String {
        let (schema, role) = (self.name(), format!("s_{}", self.name()));
        self.execute(&format!(
            "CREATE ROLE {role} LOGIN PASSWORD '{password}' IN ROLE oncesink_with_password;
             GRANT USAGE ON SCHEMA {schema} TO {role};
             GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {schema} TO {role}"
        ))
        .await;
        self.url().replace("postgres@", &format!("{role}:{password}@"))
    }

    async fn end_sessions(&self, account: &str) {
        self.texts(&format!(
            "SELECT pg_terminate_backend(pid)::text FROM pg_stat_activity WHERE usename = '{account}'"
        ))
        .await;
    }

    async fn dump(&self, table: &str) -> Vec<String> {
        self.texts(&format!("SELECT t::text FROM {table} AS t")).await
    }

    async fn foreign(&self) -> PgConnection {
        self.connection().await
    }

    async fn run(foreign: &mut PgConnection, sql: &str) {
        foreign.execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
    }

    async fn transactions(&self, group: &str) -> Vec<OpenTransaction> {
        let sql = format!(
            "SELECT CASE WHEN wait_event_type = 'Lock' THEN 'waiting' ELSE state END || '|' || query FROM pg_stat_activity
             WHERE xact_start IS NOT NULL AND application_name = 'oncesink {group}'"
        );
        let found = self.texts(&sql).await;
        let open = |text: &String| {
            let (state, statement) = text.split_once('|')?;
            Some(OpenTransaction { state: state.to_owned(), statement: statement.to_owned() })
        };
        found.iter().filter_map(open).collect()
    }
}
