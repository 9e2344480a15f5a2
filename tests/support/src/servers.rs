//! One Kafka, one Postgres and one MySQL for all tests of a process, or of a whole run.
//!
//! The servers belong to the process instead of the first test's runtime, and end with the process. External
//! servers that environment variables name are never stopped.

use std::env;
use std::sync::{Mutex, Once, OnceLock, PoisonError};
use std::thread;

use crate::kafka::{Kafka, KafkaCluster};
use crate::mysql::{Mysql, MysqlServer};
use crate::postgres::{Postgres, PostgresServer};
use crate::{on_demand, panics};

/// The variable that names running brokers: `host:port`, comma-separated.
pub const KAFKA_VARIABLE: &str = "ONCESINK_TEST_KAFKA";
/// The variable that names a running Postgres: a URL.
pub const POSTGRES_VARIABLE: &str = "ONCESINK_TEST_POSTGRES";

/// The variable that names a running MySQL or MariaDB: the URL of an account that may create databases and
/// accounts.
pub const MYSQL_VARIABLE: &str = "ONCESINK_TEST_MYSQL";

/// The shared servers. Tests must not stop, suspend or reconfigure them, and must use their own topics,
/// schemas and databases.
#[derive(Debug)]
pub struct Servers {
    kafka: OnceLock<Kafka>,
    postgres: OnceLock<Postgres>,
    mysql: OnceLock<Mysql>,
}

impl Servers {
    /// Returns the shared servers. Each starts on first use, unless its variable names a running one.
    pub async fn shared() -> &'static Self {
        static SHARED: OnceLock<Servers> = OnceLock::new();
        SHARED.get_or_init(|| {
            raise_open_file_limit();
            panics::record();
            Self { kafka: OnceLock::new(), postgres: OnceLock::new(), mysql: OnceLock::new() }
        })
    }

    /// Returns the shared Kafka. The first call blocks until it is ready.
    pub fn kafka(&self) -> &Kafka {
        self.kafka.get_or_init(|| Kafka::connect(&SharedServer::Kafka.find_or_start()))
    }

    /// Returns the shared Postgres. The first call blocks until it is ready.
    pub fn postgres(&self) -> &Postgres {
        self.postgres.get_or_init(|| Postgres::connect(&SharedServer::Postgres.find_or_start()))
    }

    /// Returns the shared MySQL or MariaDB server.
    pub async fn mysql(&'static self) -> &'static Mysql {
        let start = || self.mysql.get_or_init(|| Mysql::connect(&SharedServer::Mysql.find_or_start()));
        tokio::task::spawn_blocking(start).await.expect("starting the shared MySQL")
    }
}

/// One of the shared servers.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SharedServer {
    Kafka,
    Postgres,
    Mysql,
}

impl SharedServer {
    pub(crate) const ALL: [Self; 3] = [Self::Kafka, Self::Postgres, Self::Mysql];

    pub(crate) fn variable(self) -> &'static str {
        match self {
            Self::Kafka => KAFKA_VARIABLE,
            Self::Postgres => POSTGRES_VARIABLE,
            Self::Mysql => MYSQL_VARIABLE,
        }
    }

    /// Returns the address from the environment or from a parent process, or else starts the server. Callers
    /// must keep the result, because a second start would replace the first server.
    pub(crate) fn find_or_start(self) -> String {
        if let Some(address) = named(self.variable()).or_else(|| on_demand::request(self)) {
            return address;
        }

        let start = match self {
            Self::Kafka => own_kafka,
            Self::Postgres => own_postgres,
            Self::Mysql => own_mysql,
        };
        // Starting a server uses an async runtime, which cannot be nested in that of the caller.
        thread::spawn(start).join().unwrap_or_else(|_| panic!("the shared {self:?} server did not start"))
    }
}

/// Servers that this process started for itself, to be ended when it ends.
static OWN_KAFKA: Mutex<Option<KafkaCluster>> = Mutex::new(None);
static OWN_POSTGRES: Mutex<Option<PostgresServer>> = Mutex::new(None);
static OWN_MYSQL: Mutex<Option<MysqlServer>> = Mutex::new(None);

/// A login shell usually allows 1,024 open files, which the servers and the parallel tests can exceed. Child
/// processes inherit the new limit.
pub fn raise_open_file_limit() {
    const WANTED: libc::rlim_t = 20_000;
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: The pointer is valid for the duration of the call.
    assert_eq!(unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limit) }, 0);
    limit.rlim_cur = limit.rlim_cur.max(WANTED).min(limit.rlim_max);
    // SAFETY: The pointer is valid for the duration of the call.
    assert_eq!(unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &raw const limit) }, 0);
}

fn named(variable: &str) -> Option<String> {
    env::var(variable).ok().filter(|value| !value.is_empty())
}

fn own_kafka() -> String {
    end_at_exit();
    let cluster = KafkaCluster::start_shared();
    let bootstrap = cluster.bootstrap().to_owned();
    *OWN_KAFKA.lock().expect("the lock of our Kafka") = Some(cluster);
    bootstrap
}

fn own_postgres() -> String {
    end_at_exit();
    let server = PostgresServer::start_blocking();
    let url = server.url().to_owned();
    *OWN_POSTGRES.lock().expect("the lock of our Postgres") = Some(server);
    url
}

fn own_mysql() -> String {
    end_at_exit();
    let server = MysqlServer::start_shared();
    let url = server.url().to_owned();
    *OWN_MYSQL.lock().expect("the lock of our MySQL") = Some(server);
    url
}

/// Statics are not dropped. Without this the kernel would still end the servers, but their folders would
/// stay.
fn end_at_exit() {
    extern "C" fn end() {
        drop(OWN_KAFKA.lock().unwrap_or_else(PoisonError::into_inner).take());
        drop(OWN_MYSQL.lock().unwrap_or_else(PoisonError::into_inner).take());
        drop(OWN_POSTGRES.lock().unwrap_or_else(PoisonError::into_inner).take());
    }
    static REGISTERED: Once = Once::new();
    // SAFETY: `end` is a function for the whole life of the process and does not unwind.
    REGISTERED.call_once(|| unsafe {
        libc::atexit(end);
    });
}
