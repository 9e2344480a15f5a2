//! Starts Postgres servers for tests, and creates schemas on them or on an external server.

mod guard;
mod log_writer;
mod pooler;
mod schema;
mod secured;
mod server;
mod standby;

pub use log_writer::LogWriter;
pub use pooler::Pooler;
pub use schema::Schema;
pub use secured::SecuredPostgres;
pub(crate) use server::program;
pub use server::{POSTGRES_SERVER_VARIABLE, PostgresServer};

use sqlx::{Connection, PgConnection};

pub use crate::url::{address, with_address};

/// Returns statements that create an extension in `public`, where all tests share it. One of two concurrent
/// attempts would fail, so they take a lock, which is held until all statements that are sent together
/// commit.
pub fn extension(name: &str) -> String {
    format!("SELECT pg_advisory_xact_lock(4711); CREATE EXTENSION IF NOT EXISTS {name} SCHEMA public")
}

/// A running server, which is either external or was started by the tests.
#[derive(Debug, Clone)]
pub struct Postgres {
    url: String,
}

impl Postgres {
    /// Refers to the server at a `postgres://` URL. Nothing is contacted yet.
    pub fn connect(url: &str) -> Self {
        Self { url: url.to_owned() }
    }

    /// Returns the URL of the server's database.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the `host:port` of the URL.
    pub fn address(&self) -> &str {
        crate::url::address(&self.url)
    }

    /// Opens an unpooled connection.
    pub async fn connection(&self) -> PgConnection {
        PgConnection::connect(&self.url).await.expect("connecting to Postgres")
    }

    /// Creates a schema with a unique name that starts with `prefix`.
    pub async fn schema(&self, prefix: &str) -> Schema {
        Schema::new(self, prefix).await
    }

    /// Returns the server's version, such as `15.18`.
    pub async fn version(&self) -> String {
        let mut connection = self.connection().await;
        let full: String = sqlx::query_scalar("SHOW server_version")
            .fetch_one(&mut connection)
            .await
            .expect("the server's version");
        full.split_whitespace().next().unwrap_or_default().to_owned()
    }
}
