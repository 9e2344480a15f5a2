//! The database that a contender writes to, and everything of its SQL: one text a question for each kind, so that what is asked reads the same everywhere.

pub(crate) mod mysql;
pub(crate) mod postgres;

use oncesink_test_support::database::Database;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;

use crate::contender::Kind;
use crate::orders::Mode;

/// A server of our own.
pub(crate) enum Server {
    Postgres(PostgresServer),
    Mysql(MysqlServer),
}

impl Server {
    /// Where this contender's tables are to be: the command's in the first place that one looks at, a control's in one of its own.
    pub(crate) async fn place(&self, kind: Kind) -> String {
        match (self, kind) {
            (Self::Postgres(server), Kind::Oncesink) => server.url().to_owned(),
            (Self::Postgres(_), _) => self.new_place(&format!("control_{kind}")).await,
            (Self::Mysql(_), _) => self.new_place(&kind.to_string()).await,
        }
    }

    /// Creates an empty schema or database, and returns its URL.
    pub(crate) async fn new_place(&self, name: &str) -> String {
        match self {
            Self::Postgres(server) => server.schema(name).await.url().to_owned(),
            Self::Mysql(server) => mysql::place(server, name).await,
        }
    }

    /// Lets the server outlive this process; says where it is.
    pub(crate) async fn keep(self) -> String {
        match self {
            Self::Postgres(server) => server.keep().await,
            Self::Mysql(server) => server.keep().await,
        }
    }
}

/// What a kind of database is asked, in its own SQL.
pub(crate) struct Dialect {
    /// The command's `kind`.
    pub(crate) kind: &'static str,
    /// The table `orders`, and the view `written` that tells how often each order was.
    pub(crate) tables: fn(Mode) -> &'static str,
    /// The trigger that holds rows up, by the milliseconds that [`hold_up`](Self::hold_up) sets for a transaction.
    pub(crate) throttle: &'static str,
    pub(crate) hold_up: fn(i64) -> String,
    /// Of each partition: its number, rows, different places, first, last, sum of the amounts in hundredths.
    pub(crate) sequences: &'static str,
    /// The next place in every partition, by the rows that are there.
    pub(crate) written: &'static str,
    /// Rows written more than once.
    pub(crate) doubled: &'static str,
    /// Partitions whose row names this process.
    pub(crate) owned_by: fn(u32) -> String,
    /// Sessions of these client ports that are in a transaction that writes rows.
    pub(crate) writing: fn(&[u16]) -> String,
    /// How many sessions wait for rows of another transaction, to insert theirs.
    pub(crate) waiting: &'static str,
    /// Dead letters: all, attempts, different bad ones, good ones, those of a word for an amount, those of a check. `@bad` is the condition on a place.
    pub(crate) letters: &'static str,
    /// Offsets and sessions, as lines for people.
    pub(crate) picture: [&'static str; 2],
}

/// What the kind of this database is asked.
pub(crate) fn dialect_of(database: &Database) -> &'static Dialect {
    match database {
        Database::Mysql(_) => &mysql::DIALECT,
        _ => &postgres::DIALECT,
    }
}
