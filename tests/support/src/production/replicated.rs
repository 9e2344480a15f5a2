//! A MySQL or MariaDB primary with a binary log, and its replica.
//!
//! The log has the server's default format, which is `ROW` on MySQL and `MIXED` on MariaDB.

use std::collections::{BTreeMap, BTreeSet};

use sqlx::{Executor, Row};

use super::{DEADLINE, execute, open};
use crate::mysql::{Mysql, MysqlServer};

/// Two dedicated servers. Dropping this stops them and removes their data.
#[derive(Debug)]
pub struct ReplicatedMysql {
    primary: MysqlServer,
    replica: MysqlServer,
    is_mariadb: bool,
}

impl ReplicatedMysql {
    /// Starts both servers, and makes the replica apply everything that the primary logs.
    pub async fn start() -> Self {
        let native_passwords = ("loose-mysql-native-password", "ON");
        let primary_settings = [
            ("server-id", "1"),
            ("log-bin", "binlog"),
            // Otherwise, only an administrator could create a trigger.
            ("log-bin-trust-function-creators", "ON"),
            native_passwords,
        ];
        let replica_settings =
            [("server-id", "2"), ("innodb-flush-log-at-trx-commit", "0"), native_passwords];
        let (primary, replica) = tokio::join!(
            MysqlServer::start_with(&primary_settings),
            MysqlServer::start_with(&replica_settings)
        );

        let is_mariadb = primary.is_mariadb().await;
        let (host, port) = primary.address().rsplit_once(':').expect("a port");
        let follow = if is_mariadb {
            format!(
                "CHANGE MASTER TO MASTER_HOST = '{host}', MASTER_PORT = {port}, MASTER_USER = 'root',
                     MASTER_SSL = 0, MASTER_USE_GTID = no"
            )
        } else {
            format!(
                "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '{host}', SOURCE_PORT = {port},
                     SOURCE_USER = 'root', SOURCE_SSL = 0"
            )
        };

        let servers = Self { primary, replica, is_mariadb };
        servers.execute_on_replica(&format!("{follow}; START REPLICA")).await;
        servers
    }

    /// Returns the server that accepts writes.
    pub fn primary(&self) -> &MysqlServer {
        &self.primary
    }

    /// Returns the server that follows it.
    pub fn replica(&self) -> &MysqlServer {
        &self.replica
    }

    /// Makes the replica lag. It still receives the log, but applies none of it.
    pub async fn stop_applying(&self) {
        self.execute_on_replica("STOP REPLICA SQL_THREAD").await;
    }

    /// Makes the replica apply the log again.
    pub async fn resume_applying(&self) {
        self.execute_on_replica("START REPLICA SQL_THREAD").await;
    }

    /// Resumes applying, and waits until the replica has applied all that the primary has logged so far.
    ///
    /// # Errors
    /// Returns the replica's errors if it has stopped, or has not caught up within the deadline.
    pub async fn catch_up(&self) -> Result<(), String> {
        self.resume_applying().await;

        let logs = open(self.primary.url()).await.texts("SHOW BINARY LOGS").await;
        let newest = logs.last().expect("a binary log");
        let [file, size] = [0, 1].map(|column| newest[column].as_deref().unwrap_or_default());

        // The function returns NULL if the replica has stopped, and -1 at the deadline.
        let function = if self.is_mariadb { "MASTER_POS_WAIT" } else { "SOURCE_POS_WAIT" };
        let wait = format!("SELECT {function}('{file}', {size}, {}) >= 0", DEADLINE.as_secs());
        let result = open(self.replica.url()).await.texts(&wait).await;

        if result[0][0].as_deref() == Some("1") { Ok(()) } else { Err(self.replication_errors().await) }
    }

    /// Lets the replica catch up, and returns the tables of a database whose checksums differ between the
    /// servers. Nothing may write to the database meanwhile.
    ///
    /// # Errors
    /// Returns the error of [`Self::catch_up`].
    pub async fn unequal_tables(&self, database: &str) -> Result<Vec<String>, String> {
        self.catch_up().await?;

        let (primary, replica) =
            tokio::join!(checksums(&self.primary, database), checksums(&self.replica, database));
        let tables = BTreeSet::from_iter(primary.keys().chain(replica.keys()));
        Ok(tables.into_iter().filter(|table| primary.get(*table) != replica.get(*table)).cloned().collect())
    }

    async fn execute_on_replica(&self, sql: &str) {
        execute(&mut open(self.replica.url()).await, sql).await;
    }

    async fn replication_errors(&self) -> String {
        let mut connection = self.replica.connection().await;
        let status = connection.fetch_one("SHOW REPLICA STATUS").await.expect("the replica's status");

        let [receiving, applying] =
            ["Last_IO_Error", "Last_SQL_Error"].map(|column| status.get_unchecked::<String, _>(column));
        format!("the replica did not catch up; receiving: {receiving:?}; applying: {applying:?}")
    }
}

/// Returns the checksum of each table in a database.
async fn checksums(server: &Mysql, database: &str) -> BTreeMap<String, Option<String>> {
    let mut session = open(server.url()).await;
    let list = format!(
        "SELECT table_name FROM information_schema.tables
         WHERE table_schema = '{database}' AND table_type = 'BASE TABLE'"
    );

    let mut checksums = BTreeMap::new();
    for table in session.texts(&list).await.into_iter().flatten().flatten() {
        let mut row = session.texts(&format!("CHECKSUM TABLE `{database}`.`{table}`")).await.remove(0);
        checksums.insert(table, row.remove(1));
    }
    checksums
}
