//! The two servers. Each source and each copy gets its own schema or database, so that an EXCEPT query can
//! read both if they share a server.

use oncesink_test_support::database::Session;
use oncesink_test_support::mysql::{Mysql, MysqlServer};
use oncesink_test_support::postgres::{Postgres, PostgresServer};

use crate::tables;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Postgres,
    Mysql,
}

impl Kind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Postgres => "postgres",
            Self::Mysql => "mysql",
        }
    }
}

/// The servers are configured to write the logs that Debezium reads.
pub(crate) struct Servers {
    postgres: PostgresServer,
    mysql: MysqlServer,
}

impl Servers {
    /// With `extensions`, Postgres has pgvector and PostGIS.
    pub(crate) async fn start(extensions: bool) -> Self {
        let settings = [("wal_level", "logical")];
        let postgres = async {
            match extensions {
                true => PostgresServer::start_with_extensions(&settings).await,
                false => PostgresServer::start_with(&settings).await,
            }
        };
        let (postgres, mysql) = tokio::join!(postgres, MysqlServer::start_with(&[("log-bin", "binlog")]));
        println!("versions: postgres {}, {}", postgres.version().await, mysql.version().await);

        let mut session = Session::open(postgres.url()).await.expect("a session");
        session.execute(tables::POSTGRES_TYPES).await.expect("creating types");
        if extensions {
            session.execute(tables::POSTGRES_EXTENSIONS).await.expect("creating extensions");
        }
        Self { postgres, mysql }
    }

    pub(crate) async fn place(&self, kind: Kind, stem: &str) -> Place {
        match kind {
            Kind::Postgres => Place::in_postgres(&self.postgres, stem).await,
            Kind::Mysql => Place::in_mysql(&self.mysql, stem).await,
        }
    }
}

pub(crate) struct Place {
    pub(crate) kind: Kind,
    pub(crate) name: String,
    pub(crate) url: String,
}

impl Place {
    pub(crate) async fn in_postgres(server: &Postgres, stem: &str) -> Self {
        let schema = server.schema(stem).await;
        Self { kind: Kind::Postgres, name: schema.name().to_owned(), url: schema.url().to_owned() }
    }

    pub(crate) async fn in_mysql(server: &Mysql, stem: &str) -> Self {
        let database = server.database(stem).await;
        Self { kind: Kind::Mysql, name: database.name().to_owned(), url: database.root_url() }
    }

    /// Opens a session in which both databases parse and print values as similarly as possible.
    pub(crate) async fn session(&self) -> Session {
        let mut session = Session::open(&self.url).await.expect("a session");
        let settings = match self.kind {
            Kind::Postgres => "SET intervalstyle = iso_8601",
            Kind::Mysql => "SET sql_mode = 'STRICT_ALL_TABLES,NO_BACKSLASH_ESCAPES'",
        };
        session.execute(settings).await.expect("the settings of a session");
        session
    }

    pub(crate) async fn execute(&self, statements: &[String]) {
        let mut session = self.session().await;
        for sql in statements {
            session.execute(sql).await.unwrap_or_else(|error| panic!("{error}: {sql:.500}"));
        }
        session.close().await.expect("closing a session");
    }
}
