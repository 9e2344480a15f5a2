//! The database-specific parts of the stall scenarios.

use oncesink::sqlx::{Executor, SqliteConnection};
use oncesink_test_support::disk::Disk;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::{PostgresServer, Schema};

use super::causes::ExpectedReport;
use crate::harness::{Mysql, Sqlite, TestDatabase, TestDatabaseServer, TestPipeline};

/// A database on which the stall scenarios can run.
pub(super) trait StallDatabase: TestDatabase {
    /// The expected report when the disk is full.
    const DISK_FULL: ExpectedReport;

    /// The expected report when another session locks an offset row, or the whole database.
    const OFFSET_LOCKED: ExpectedReport;

    /// A lock that is released when it is dropped.
    type OffsetLock;

    /// The server that must be kept alive while the database uses a test disk.
    type Server;

    /// Creates a pipeline whose database is on this disk.
    async fn on(disk: &Disk, stem: &str, partitions: i32) -> (Self::Server, TestPipeline<Self>);

    /// The part of a path that selects the files on the test disk.
    const DATA_FILES: &'static str;

    /// Locks the offset row of a topic's first partition.
    async fn lock_offset_row(&self, topic: &str) -> Self::OffsetLock;

    /// Creates an account with this password, and returns its URL. Panics if the database has no accounts.
    async fn login(&self, _password: &str) -> String {
        panic!("no accounts on {}", Self::KIND)
    }

    /// Changes the password of the URL's account, and terminates its sessions.
    async fn change_password(&self, _url: &str, _password: &str) {
        panic!("no accounts on {}", Self::KIND)
    }
}

/// Only the affected partition reports a locked row.
const ROW_LOCKED: ExpectedReport =
    ExpectedReport::for_partition("has been locked by another transaction", "claim");

async fn lock_row<P: TestDatabaseServer>(database: &P, topic: &str) -> P::Foreign {
    let mut foreign = database.foreign().await;
    let lock = format!(
        "BEGIN; SELECT last_offset FROM kafka_offsets WHERE consumer_group = '{topic}' AND topic = '{topic}' AND partition_id = 0 FOR UPDATE"
    );
    P::run(&mut foreign, &lock).await;
    foreign
}

/// `change` is the statement without the password. An `@` in it stands for the account.
async fn change_password<P: TestDatabaseServer>(database: &P, url: &str, change: &str, password: &str) {
    let account = url.split("://").nth(1).and_then(|rest| rest.split(':').next()).expect("an account");
    let change = format!("{} '{password}'", change.replace('@', account));
    P::run(&mut database.foreign().await, &change).await;
    database.end_sessions(account).await;
}

impl StallDatabase for Schema {
    const DISK_FULL: ExpectedReport = ExpectedReport::for_sink("No space left on device", "database");
    const OFFSET_LOCKED: ExpectedReport = ROW_LOCKED;
    const DATA_FILES: &'static str = "/data/base/";
    type OffsetLock = <Self as TestDatabaseServer>::Foreign;
    type Server = PostgresServer;

    async fn on(disk: &Disk, stem: &str, partitions: i32) -> (PostgresServer, TestPipeline<Self>) {
        let server = PostgresServer::start_on(disk, &[]).await;
        let pipeline = TestPipeline::on_postgres(&server, stem, partitions).await;
        (server, pipeline)
    }

    async fn lock_offset_row(&self, topic: &str) -> Self::OffsetLock {
        lock_row(self, topic).await
    }

    async fn login(&self, password: &str) -> String {
        self.account(password).await
    }

    async fn change_password(&self, url: &str, password: &str) {
        change_password(self, url, "ALTER ROLE @ PASSWORD", password).await;
    }
}

impl StallDatabase for Mysql {
    /// MySQL reports that the table is full, which can also mean that the table has reached its own size
    /// limit.
    const DISK_FULL: ExpectedReport =
        ExpectedReport::for_sink("Make room on the server's disk", "table").twice();
    const OFFSET_LOCKED: ExpectedReport = ROW_LOCKED;
    /// Only the files of the test's own database are affected.
    const DATA_FILES: &'static str = "/data/still_disk";
    type OffsetLock = <Self as TestDatabaseServer>::Foreign;
    type Server = MysqlServer;

    async fn on(disk: &Disk, stem: &str, partitions: i32) -> (MysqlServer, TestPipeline<Self>) {
        let server = MysqlServer::start_on(disk).await;
        let pipeline = TestPipeline::on_server(&server, stem, partitions).await;
        (server, pipeline)
    }

    async fn lock_offset_row(&self, topic: &str) -> Self::OffsetLock {
        lock_row(self, topic).await
    }

    async fn login(&self, password: &str) -> String {
        self.account(password).await
    }

    async fn change_password(&self, url: &str, password: &str) {
        change_password(self, url, "ALTER USER @ IDENTIFIED BY", password).await;
    }
}

/// In SQLite, a writer locks the whole database file.
impl StallDatabase for Sqlite {
    /// SQLite has already rolled back by itself. The sink first logs that a COMMIT is in doubt, and then why
    /// it cannot determine the outcome.
    const DISK_FULL: ExpectedReport =
        ExpectedReport::for_sink("database or disk is full", "database").twice();
    const OFFSET_LOCKED: ExpectedReport =
        ExpectedReport::for_sink("database is locked: held by process", "database");
    const DATA_FILES: &'static str = "rows.db-wal";
    type OffsetLock = SqliteConnection;
    type Server = ();

    async fn on(disk: &Disk, stem: &str, partitions: i32) -> ((), TestPipeline<Self>) {
        let mut pipeline = TestPipeline::create(stem, partitions).await;
        pipeline.library = Some(disk.library());
        ((), pipeline)
    }

    async fn lock_offset_row(&self, _: &str) -> SqliteConnection {
        let mut connection = self.file.connection().await;
        connection.execute("BEGIN IMMEDIATE").await.expect("the write lock");
        connection
    }
}
