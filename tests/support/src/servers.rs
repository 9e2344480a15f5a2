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

/// The variable that names running brokers: `host:port`, comma-separated.
pub const KAFKA_VARIABLE: &str = "ONCESINK_TEST_KAFKA";
/// The variable that names a running Postgres: a URL.
pub const POSTGRES_VARIABLE: &str = "ONCESINK_TEST_POSTGRES";

/// The variable that names a running MySQL or MariaDB: the URL of an account that may make databases and
/// accounts.
pub const MYSQL_VARIABLE: &str = "ONCESINK_TEST_MYSQL";

/// The shared servers. Tests must not stop, suspend or reconfigure them, and must use their own topics,
/// schemas and databases.
#[derive(Debug)]
pub struct Servers {
    kafka: Kafka,
    postgres: Postgres,
    mysql: OnceLock<Mysql>,
}

impl Servers {
    /// The shared servers, started by the first caller unless the variables name running ones.
    pub async fn shared() -> &'static Self {
        static SHARED: OnceLock<Servers> = OnceLock::new();
        tokio::task::spawn_blocking(|| SHARED.get_or_init(Self::find_or_start))
            .await
            .expect("starting the shared servers")
    }

    fn find_or_start() -> Self {
        raise_open_file_limit();
        let (kafka, postgres) = thread::scope(|scope| {
            let kafka = scope.spawn(|| named(KAFKA_VARIABLE).unwrap_or_else(own_kafka));
            let postgres = named(POSTGRES_VARIABLE).unwrap_or_else(own_postgres);
            (kafka.join().expect("starting Kafka"), postgres)
        });
        Self { kafka: Kafka::connect(&kafka), postgres: Postgres::connect(&postgres), mysql: OnceLock::new() }
    }

    /// The shared Kafka.
    pub fn kafka(&self) -> &Kafka {
        &self.kafka
    }

    /// The shared Postgres.
    pub fn postgres(&self) -> &Postgres {
        &self.postgres
    }

    /// Returns the shared MySQL or MariaDB server. It starts on first use, because most test processes do not
    /// need it.
    pub async fn mysql(&'static self) -> &'static Mysql {
        let start =
            || self.mysql.get_or_init(|| Mysql::connect(&named(MYSQL_VARIABLE).unwrap_or_else(own_mysql)));
        tokio::task::spawn_blocking(start).await.expect("starting the shared MySQL")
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
