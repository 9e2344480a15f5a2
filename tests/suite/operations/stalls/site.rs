//! The database-specific parts of the stall scenarios.

use oncesink::sqlx::{Executor, SqliteConnection};
use oncesink_test_support::disk::Disk;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::{PostgresServer, Schema};

use super::ways::Told;
use crate::harness::{Mysql, Sqlite, TestDatabase, TestDatabaseServer, TestPipeline};

/// A home at which a sink can be kept from moving.
pub(super) trait Site: TestDatabase {
    /// What is said where it has no room.
    const FULL: Told;

    /// What is said where somebody holds the row of an offset, or all that it is in.
    const HELD: Told;

    /// Lets go when it is dropped.
    type Holder;

    /// What must live as long as a home on a disk of its own.
    type Server;

    /// A pipeline whose rows go to this disk.
    async fn on(disk: &Disk, stem: &str, partitions: i32) -> (Self::Server, TestPipeline<Self>);

    /// Which files are on it.
    const FILES: &'static str;

    /// Keeps the row of a topic's first partition.
    async fn hold(&self, topic: &str) -> Self::Holder;

    /// The URL of an account with this password. Without accounts there is no such way.
    async fn login(&self, _password: &str) -> String {
        panic!("no accounts on {}", Self::KIND)
    }

    /// Gives the account of a URL another one, and ends its sessions.
    async fn change_password(&self, _url: &str, _password: &str) {
        panic!("no accounts on {}", Self::KIND)
    }
}

/// Told by the partition that it is about.
const ROW_HELD: Told = Told::one("has been locked by another transaction", "claim");

async fn hold_row<P: TestDatabaseServer>(place: &P, topic: &str) -> P::Foreign {
    let mut foreign = place.foreign().await;
    let lock = format!(
        "BEGIN; SELECT last_offset FROM kafka_offsets WHERE consumer_group = '{topic}' AND topic = '{topic}' AND partition_id = 0 FOR UPDATE"
    );
    P::run(&mut foreign, &lock).await;
    foreign
}

/// `change` is the statement up to the password, with `@` for the account.
async fn change_password<P: TestDatabaseServer>(place: &P, url: &str, change: &str, password: &str) {
    let account = url.split("://").nth(1).and_then(|rest| rest.split(':').next()).expect("an account");
    let change = format!("{} '{password}'", change.replace('@', account));
    P::run(&mut place.foreign().await, &change).await;
    place.end_sessions(account).await;
}

impl Site for Schema {
    const FULL: Told = Told::whole("No space left on device", "database");
    const HELD: Told = ROW_HELD;
    const FILES: &'static str = "/data/base/";
    type Holder = <Self as TestDatabaseServer>::Foreign;
    type Server = PostgresServer;

    async fn on(disk: &Disk, stem: &str, partitions: i32) -> (PostgresServer, TestPipeline<Self>) {
        let server = PostgresServer::start_on(disk, &[]).await;
        let pipeline = TestPipeline::on_postgres(&server, stem, partitions).await;
        (server, pipeline)
    }

    async fn hold(&self, topic: &str) -> Self::Holder {
        hold_row(self, topic).await
    }

    async fn login(&self, password: &str) -> String {
        self.account(password).await
    }

    async fn change_password(&self, url: &str, password: &str) {
        change_password(self, url, "ALTER ROLE @ PASSWORD", password).await;
    }
}

impl Site for Mysql {
    /// The server says so of a table, which may also have reached a limit of its own.
    const FULL: Told = Told::whole("Make room on the server's disk", "table").twice();
    const HELD: Told = ROW_HELD;
    /// Those of the test's own database.
    const FILES: &'static str = "/data/still_disk";
    type Holder = <Self as TestDatabaseServer>::Foreign;
    type Server = MysqlServer;

    async fn on(disk: &Disk, stem: &str, partitions: i32) -> (MysqlServer, TestPipeline<Self>) {
        let server = MysqlServer::start_on(disk).await;
        let pipeline = TestPipeline::on_server(&server, stem, partitions).await;
        (server, pipeline)
    }

    async fn hold(&self, topic: &str) -> Self::Holder {
        hold_row(self, topic).await
    }

    async fn login(&self, password: &str) -> String {
        self.account(password).await
    }

    async fn change_password(&self, url: &str, password: &str) {
        change_password(self, url, "ALTER USER @ IDENTIFIED BY", password).await;
    }
}

/// Whoever writes holds the file.
impl Site for Sqlite {
    /// By then SQLite has rolled back by itself: first it is told that a COMMIT is in doubt, then what keeps it from being settled.
    const FULL: Told = Told::whole("database or disk is full", "database").twice();
    const HELD: Told = Told::whole("database is locked: held by process", "database");
    const FILES: &'static str = "rows.db-wal";
    type Holder = SqliteConnection;
    type Server = ();

    async fn on(disk: &Disk, stem: &str, partitions: i32) -> ((), TestPipeline<Self>) {
        let mut pipeline = TestPipeline::create(stem, partitions).await;
        pipeline.library = Some(disk.library());
        ((), pipeline)
    }

    async fn hold(&self, _: &str) -> SqliteConnection {
        let mut connection = self.file.connection().await;
        connection.execute("BEGIN IMMEDIATE").await.expect("the write lock");
        connection
    }
}
