//! Starts MySQL and MariaDB servers for tests, and creates databases on them or on an external server.

mod cluster;
mod database;
mod guard;
mod installed;
mod secured;
mod server;
mod transactions;

pub use database::{Database, fetch_rows};
pub use installed::MYSQL_SERVER_VARIABLE;
pub use secured::SecuredMysql;
pub use server::MysqlServer;
pub use transactions::Transaction;

use sqlx::{Connection, MySqlConnection};

pub use crate::url::with_address;

/// A running server, which is either external or was started by the tests.
#[derive(Debug, Clone)]
pub struct Mysql {
    url: String,
}

impl Mysql {
    /// Refers to the server at a `mysql://` URL, whose account may create databases and accounts. Nothing is
    /// contacted yet.
    pub fn connect(url: &str) -> Self {
        Self { url: url.to_owned() }
    }

    /// Returns the URL of the server, without a database.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the `host:port` of the URL.
    pub fn address(&self) -> &str {
        crate::url::address(&self.url)
    }

    /// Returns the administrator's URL for a database.
    pub fn within(&self, database: &str) -> String {
        crate::url::with_database(&self.url, database)
    }

    /// Opens an unpooled administrator connection without a current database.
    pub async fn connection(&self) -> MySqlConnection {
        MySqlConnection::connect(&self.url).await.expect("connecting to MySQL")
    }

    /// Creates a database with a unique name that starts with `prefix`, and an account with all privileges on
    /// it only.
    pub async fn database(&self, prefix: &str) -> Database {
        Database::new(self, prefix).await
    }

    /// Returns whether the server is MariaDB; otherwise it is MySQL.
    pub async fn is_mariadb(&self) -> bool {
        self.full_version().await.contains("MariaDB")
    }

    /// Returns the product and version that the server reports, such as `mysql 8.4.2` or `mariadb 10.11.19`.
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
