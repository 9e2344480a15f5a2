//! MySQL and MariaDB for tests: a server of our own, and databases in it or in a foreign one.

mod cluster;
mod database;
mod guard;
mod installed;
mod secured;
mod server;
mod transactions;

pub use database::Database;
pub use installed::MYSQL_SERVER_VARIABLE;
pub use secured::SecuredMysql;
pub use server::MysqlServer;
pub use transactions::Transaction;

use sqlx::{Connection, MySqlConnection};

pub use crate::url::with_address;

/// A reachable server, ours or a foreign one.
#[derive(Debug, Clone)]
pub struct Mysql {
    url: String,
}

impl Mysql {
    /// The server behind a `mysql://` URL, whose account may make databases and accounts. Nothing is contacted yet.
    pub fn connect(url: &str) -> Self {
        Self { url: url.to_owned() }
    }

    /// The URL of the server, without a database.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// `host:port` of the URL.
    pub fn address(&self) -> &str {
        crate::url::address(&self.url)
    }

    /// The URL of a database, for the account that may do everything.
    pub fn within(&self, database: &str) -> String {
        crate::url::with_database(&self.url, database)
    }

    /// A new connection of the account that may do everything, in no database, not pooled.
    pub async fn connection(&self) -> MySqlConnection {
        MySqlConnection::connect(&self.url).await.expect("connecting to MySQL")
    }

    /// A database that no other test has, with an account that may do everything there and nothing elsewhere; `stem` is for people.
    pub async fn database(&self, stem: &str) -> Database {
        Database::new(self, stem).await
    }

    /// Whether the server is MariaDB; otherwise it is MySQL.
    pub async fn is_mariadb(&self) -> bool {
        self.full_version().await.contains("MariaDB")
    }

    /// What the server is, by its own word, such as `mysql 8.4.2` or `mariadb 10.11.19`.
    pub async fn version(&self) -> String {
        let full = self.full_version().await;
        let kind = if full.contains("MariaDB") { "mariadb" } else { "mysql" };
        format!("{kind} {}", full.split('-').next().unwrap_or_default())
    }

    async fn full_version(&self) -> String {
        let version = sqlx::query_scalar("SELECT VERSION()");
        version.fetch_one(&mut self.connection().await).await.expect("the server's version")
    }
}
