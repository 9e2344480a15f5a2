//! The traits through which one test runs on several databases.

use oncesink::sqlx::{AssertSqlSafe, Executor, PgConnection};
use oncesink_test_support::Servers;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point};

/// An open transaction in one of a consumer group's database sessions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OpenTransaction {
    /// `active`, `waiting` for a lock, or `idle in transaction`.
    pub(crate) state: String,
    pub(crate) statement: String,
}

/// The schema, database or file of one test. Tests write SQL in Postgres syntax, with names in double quotes.
pub(crate) trait TestDatabase: Sized + Send + Sync + 'static {
    /// The target's `kind` in the configuration.
    const KIND: &'static str;

    /// Creates an empty database whose name is derived from `name`.
    async fn make(name: &str) -> Self;

    /// Returns the URL of an account that has all privileges on the database.
    fn url(&self) -> &str;

    /// Runs one or more statements, separated by semicolons.
    async fn execute(&self, sql: &str);

    /// Runs statements in this database as an account that may create others.
    async fn execute_as_root(&self, sql: &str) {
        self.execute(sql).await;
    }

    /// Returns the first column of a query as text.
    async fn texts(&self, sql: &str) -> Vec<String>;

    /// Runs a query that returns a single number.
    async fn number(&self, sql: &str) -> i64;

    /// Returns the number of rows in a table.
    async fn count(&self, table: &str) -> i64 {
        self.number(&format!("SELECT count(*) FROM {table}")).await
    }

    /// Installs a trigger that rejects any rewind of a stored offset that no event records.
    async fn guard_offsets(&self);

    /// Returns how many rewinds that trigger has rejected, if the database can count them.
    async fn silent_rewinds(&self) -> i64;
}

/// Returns the statements that create a BEFORE row trigger with one assignment, on Postgres or MySQL.
pub(crate) fn before_trigger<P: TestDatabase>(
    name: &str,
    event: &str,
    table: &str,
    assignment: &str,
) -> String {
    let head = format!("CREATE TRIGGER {name} BEFORE {event} ON {table} FOR EACH ROW");
    if P::KIND == "mysql" {
        return format!("{head} SET {assignment}");
    }

    format!(
        "CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {assignment}; RETURN NEW; END';
         {head} EXECUTE FUNCTION {name}()"
    )
}

/// Drops all internal tables, as a schema tool does that takes them for leftovers.
pub(crate) async fn drop_internal_tables(database: &impl TestDatabase) {
    let tables = ["topics", "events", "dead_letters", "completeness", "migrations"];
    let tables = String::from_iter(tables.map(|table| format!("; DROP TABLE oncesink_{table}")));
    database.execute(&format!("DROP VIEW oncesink_complete_until; DROP TABLE kafka_offsets{tables}")).await;
}

/// A test database on a server, which has sessions and accounts.
pub(crate) trait TestDatabaseServer: TestDatabase {
    /// The name of the database product in messages.
    const NAME: &'static str;

    /// A session that does not belong to the sink.
    type Foreign;

    /// The suffix that makes a URL require TLS.
    const DEMANDS_TLS: &'static str;

    /// Runs statements that bypass all triggers and guards, as a restore from a backup would.
    async fn execute_unguarded(&self, sql: &str);

    /// Returns the DDL of a trigger that runs `statements` for each inserted row that meets a condition on
    /// `NEW`. The name must be unique in the test database.
    fn after_insert(name: &str, table: &str, condition: &str, statements: &str) -> String;

    /// A SQL expression for a token that no owner has.
    const SOME_TOKEN: &'static str;

    /// Returns a statement with which a trigger sleeps for `seconds`.
    fn wait(seconds: u32) -> String;

    /// Returns a text that occurs only in the statements that write rows to the topic's table.
    fn writing(topic: &str) -> String;

    /// Returns a proxy fault that stalls a session while the server reads or runs the statement with its
    /// rows.
    fn in_mid_statement(topic: &str) -> (Point, Action);

    /// Texts that identify the statements of a batch, starting with a connection's first query.
    const CALLS: &'static [&'static str];

    /// Texts that identify the statements that determine the outcome of an unconfirmed commit.
    const SETTLES: &'static [&'static str];

    /// Counts the group's sessions that are sleeping in [`TestDatabaseServer::wait`].
    async fn waiting(&self, group: &str) -> i64;

    /// Creates another account with all privileges on the test database, and returns its URL.
    async fn account(&self, password: &str) -> String;

    /// Ends all sessions of an account.
    async fn end_sessions(&self, account: &str);

    /// Returns the contents of a table as text.
    async fn dump(&self, table: &str) -> Vec<String>;

    /// Opens a session with all privileges on the test database.
    async fn foreign(&self) -> Self::Foreign;

    /// Runs one or more statements, separated by semicolons, on such a session.
    async fn run(session: &mut Self::Foreign, sql: &str);

    /// Returns the open transactions of the group's sessions, including those that come through a proxy.
    async fn transactions(&self, group: &str) -> Vec<OpenTransaction>;

    /// Counts the open transactions of the group's sessions.
    async fn open_transactions(&self, group: &str) -> i64 {
        self.transactions(group).await.len() as i64
    }
}

impl TestDatabase for Schema {
    const KIND: &'static str = "postgres";

    async fn make(name: &str) -> Self {
        Servers::shared().await.postgres().schema(name).await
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
    const CALLS: &'static [&'static str] =
        &["pg_backend_pid", "BEGIN", "pg_catalog.pg_attribute", "SET last_offset", "ROLLBACK"];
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
        // The quotes distinguish the table from the group, which a control transaction names.
        format!("\"{topic}\"")
    }

    fn in_mid_statement(_: &str) -> (Point, Action) {
        (Point::CopyBytes(1), Action::StallBefore)
    }

    async fn waiting(&self, group: &str) -> i64 {
        let sql = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND application_name =";
        self.number(&format!("{sql} 'oncesink {group}'")).await
    }

    async fn account(&self, password: &str) -> String {
        let schema = self.name();
        let role = format!("s_{}", self.name());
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

    async fn run(session: &mut PgConnection, sql: &str) {
        session.execute(AssertSqlSafe(sql)).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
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
