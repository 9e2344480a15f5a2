//! A test database on MySQL, whose sessions accept the SQL syntax that the tests use.

use oncesink::sqlx::mysql::{MySqlPoolOptions, MySqlRow};
use oncesink::sqlx::{self, AssertSqlSafe, Executor, MySqlConnection, MySqlPool, Row};
use oncesink_test_support::Servers;
use oncesink_test_support::mysql::{Database, Mysql as Server, Transaction, fetch_rows};
use oncesink_test_support::proxy::{Action, Point};

use super::TestPipeline;
use super::database::{OpenTransaction, TestDatabase, TestDatabaseServer};

const SESSION_SETTINGS: &str =
    "SET SESSION sql_mode = 'ANSI_QUOTES,PIPES_AS_CONCAT,STRICT_ALL_TABLES', time_zone = '+00:00'";

/// A database and a pool of connections to it.
pub(crate) struct Mysql {
    pub(crate) database: Database,
    pool: MySqlPool,
}

impl TestDatabase for Mysql {
    const KIND: &'static str = "mysql";

    async fn make(name: &str) -> Self {
        Self::on(Servers::shared().await.mysql().await, name).await
    }

    fn url(&self) -> &str {
        self.database.url()
    }

    async fn execute(&self, sql: &str) {
        fetch_rows(&self.pool, sql).await;
    }

    async fn execute_as_root(&self, sql: &str) {
        self.database.execute_as_root(&format!("USE {}; {sql}", self.database.name())).await;
    }

    async fn texts(&self, sql: &str) -> Vec<String> {
        fetch_rows(&self.pool, sql).await.iter().map(text).collect()
    }

    async fn number(&self, sql: &str) -> i64 {
        let found = self.texts(sql).await;
        assert_eq!(found.len(), 1, "{sql}");
        found[0].parse().unwrap_or_else(|error| panic!("{sql}: {error}"))
    }

    async fn guard_offsets(&self) {
        self.database.guard_offsets().await;
    }

    async fn silent_rewinds(&self) -> i64 {
        self.database.silent_rewinds().await
    }
}

impl TestDatabaseServer for Mysql {
    const NAME: &'static str = "MySQL";
    type Foreign = MySqlConnection;
    const DEMANDS_TLS: &'static str = "?ssl-mode=REQUIRED";
    const SOME_TOKEN: &'static str = "uuid()";
    const CALLS: &'static [&'static str] = &[
        "@@max_allowed_packet",
        "SET SESSION",
        "START TRANSACTION",
        "information_schema.COLUMNS",
        "SET last_offset",
        "SHOW CREATE TABLE",
        "RELEASE SAVEPOINT",
        "ROLLBACK",
    ];
    const SETTLES: &'static [&'static str] = &["SELECT topic, partition_id, owner_epoch", "SET owner_epoch"];

    async fn execute_unguarded(&self, sql: &str) {
        let mut root = self.database.root().await;
        let sql = format!("{SESSION_SETTINGS}; SET @unguarded = 1; BEGIN; {sql}; COMMIT");
        root.execute(sqlx::raw_sql(AssertSqlSafe(sql.as_str())))
            .await
            .unwrap_or_else(|error| panic!("{sql}: {error}"));
    }

    fn after_insert(name: &str, table: &str, condition: &str, statements: &str) -> String {
        format!(
            "CREATE TRIGGER {name} AFTER INSERT ON \"{table}\" FOR EACH ROW IF {condition} THEN {statements} END IF"
        )
    }

    fn wait(seconds: u32) -> String {
        format!("DO SLEEP({seconds});")
    }

    fn writing(topic: &str) -> String {
        format!("`.`{topic}` (`partition_id`")
    }

    fn in_mid_statement(topic: &str) -> (Point, Action) {
        (Point::Statement(Self::writing(topic)), Action::StallMidway)
    }

    async fn waiting(&self, _: &str) -> i64 {
        self.count_sessions("state = 'User sleep'").await
    }

    async fn account(&self, password: &str) -> String {
        let (url, account) = self.database.unprivileged_account().await;
        self.database
            .execute_as_root(&format!(
                "ALTER USER {account} IDENTIFIED BY '{password}'; GRANT ALL ON {}.* TO {account}",
                self.database.name()
            ))
            .await;
        url.replace(":ordinary@", &format!(":{password}@"))
    }

    async fn end_sessions(&self, account: &str) {
        let mut root = self.database.root().await;
        let sql =
            format!("SELECT CAST(id AS SIGNED) FROM information_schema.processlist WHERE user = '{account}'");
        let sessions: Vec<i64> = sqlx::query_scalar(AssertSqlSafe(sql))
            .fetch_all(&mut root)
            .await
            .expect("the sessions of an account");
        for session in sessions {
            // This fails harmlessly if the session has already ended.
            let _ = root.execute(sqlx::raw_sql(AssertSqlSafe(format!("KILL {session}")))).await;
        }
    }

    async fn dump(&self, table: &str) -> Vec<String> {
        let sql = format!("SELECT * FROM {table}");
        let rows = self.pool.fetch_all(sqlx::raw_sql(AssertSqlSafe(sql))).await.expect("the rows of a table");
        let cell = |row: &MySqlRow, column: usize| {
            let bytes = row.get_unchecked::<Option<Vec<u8>>, _>(column).unwrap_or_default();
            String::from_utf8_lossy(&bytes).into_owned()
        };
        rows.iter()
            .map(|row| (0..row.len()).map(|column| cell(row, column)).collect::<Vec<_>>().join("|"))
            .collect()
    }

    async fn foreign(&self) -> MySqlConnection {
        self.database.root().await
    }

    async fn run(session: &mut MySqlConnection, sql: &str) {
        session
            .execute(sqlx::raw_sql(AssertSqlSafe(sql)))
            .await
            .unwrap_or_else(|error| panic!("{sql}: {error}"));
    }

    /// The account identifies the group, because each test has its own. The test's own sessions leave no
    /// transaction open under that account.
    async fn transactions(&self, _: &str) -> Vec<OpenTransaction> {
        let open = |transaction: Transaction| {
            let state = match (transaction.waits, transaction.is_active) {
                (true, _) => "waiting",
                (false, true) => "active",
                (false, false) => "idle in transaction",
            };
            OpenTransaction { state: state.to_owned(), statement: transaction.statement }
        };
        self.database.transactions().await.into_iter().map(open).collect()
    }
}

impl TestPipeline<Mysql> {
    /// Creates a pipeline on a dedicated database server.
    pub(crate) async fn on_server(server: &Server, name: &str, partitions: i32) -> Self {
        Self::with_database(Servers::shared().await.kafka(), Mysql::on(server, name).await, name, partitions)
            .await
    }
}

impl Mysql {
    /// Creates a test database on a dedicated server.
    pub(crate) async fn on(server: &Server, name: &str) -> Self {
        let database = server.database(name).await;
        let options = MySqlPoolOptions::new().max_connections(4).after_connect(|connection, _| {
            Box::pin(async move { connection.execute(SESSION_SETTINGS).await.map(drop) })
        });
        let pool = options.connect_lazy(database.url()).expect("a valid URL");
        Self { database, pool }
    }

    /// Counts the sessions of the sink's account that meet a condition on the process list. The test's own
    /// sessions are not in a transaction once their statements have finished.
    async fn count_sessions(&self, condition: &str) -> i64 {
        let account = self.database.account();
        let sql = format!(
            "SELECT count(*) FROM information_schema.processlist WHERE user = '{account}' AND {condition}"
        );
        let mut root = self.database.root().await;
        let row = root.fetch_one(sqlx::raw_sql(AssertSqlSafe(sql))).await.expect("the server's sessions");
        text(&row).parse().expect("a number")
    }
}

/// Returns the first column as text, regardless of the type that the driver reports.
fn text(row: &MySqlRow) -> String {
    row.get_unchecked::<Option<String>, _>(0).unwrap_or_default()
}
