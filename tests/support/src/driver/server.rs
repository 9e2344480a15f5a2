//! The database of a run, in which the command and each control get their own tables.

use crate::mysql::MysqlServer;
use crate::postgres::PostgresServer;
use crate::sqlite::File;

/// The database server of a run.
pub enum Server {
    /// A Postgres server.
    Postgres(PostgresServer),
    /// A MySQL or MariaDB server.
    Mysql(MysqlServer),
    /// The SQLite databases are created in the folder of this file.
    Sqlite(File),
    /// A run from Kafka to Kafka has no database.
    None,
}

/// The URLs of one schema, database or file. They are empty for [`Server::None`].
pub struct Urls {
    /// The URL for the program under test. On MySQL, its account has privileges on this database only.
    pub ordinary: String,
    /// The URL of an account with all privileges.
    pub admin: String,
}

impl Server {
    /// Creates an empty schema or database whose name starts with `name`. `is_outbox` lets the ordinary
    /// account see the transactions of others, which a relay needs to skip old positions.
    pub async fn create(&self, name: &str, is_outbox: bool) -> Urls {
        let url = match self {
            Self::Postgres(server) => server.schema(name).await.url().to_owned(),
            Self::Mysql(server) => {
                let database = server.database(name).await;
                if is_outbox {
                    let grant = format!("GRANT PROCESS ON *.* TO '{}'@'%'", database.account());
                    database.execute_as_root(&grant).await;
                }
                return Urls { ordinary: database.url().to_owned(), admin: database.root_url() };
            }
            Self::Sqlite(file) => format!("sqlite://{}/{name}.db", file.folder().display()),
            Self::None => String::new(),
        };
        Urls { ordinary: url.clone(), admin: url }
    }

    /// Returns the `host:port` of the server process, if there is one.
    pub fn address(&self) -> Option<&str> {
        match self {
            Self::Postgres(server) => Some(server.address()),
            Self::Mysql(server) => Some(server.address()),
            Self::Sqlite(_) | Self::None => None,
        }
    }

    /// Returns the log of the server process, if there is one.
    pub fn log(&self) -> Option<String> {
        match self {
            Self::Postgres(server) => Some(server.log()),
            Self::Mysql(server) => Some(server.log()),
            Self::Sqlite(_) | Self::None => None,
        }
    }

    /// Lets the server process outlive this program, and returns where to find it.
    pub async fn keep(self) -> Option<String> {
        match self {
            Self::Postgres(server) => Some(server.keep().await),
            Self::Mysql(server) => Some(server.keep().await),
            Self::Sqlite(_) | Self::None => None,
        }
    }
}
