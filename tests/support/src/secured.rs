//! The secured Kafka, Postgres and MySQL servers that the tests of a process share, and their client
//! certificates.
//!
//! Like the plain servers, they start on first use and end with the process.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, Once, OnceLock, PoisonError};
use std::thread;

use crate::kafka::SecuredKafka;
use crate::mysql::SecuredMysql;
use crate::postgres::SecuredPostgres;
use crate::tls::{Authority, Identity};
use crate::workdir::Workdir;

/// The secured servers. Tests must not stop or reconfigure them, but may create their own topics, schemas,
/// users and roles.
pub struct Secured {
    /// The broker.
    pub kafka: SecuredKafka,
    /// The database server.
    pub postgres: SecuredPostgres,
    mysql: OnceLock<SecuredMysql>,
    /// The authority that has signed the servers' certificates, and that they trust.
    pub authority: Authority,
    folder: Workdir,
}

/// The servers are also held here, so that they can be stopped when the process exits.
static SHARED: Mutex<Option<Arc<Secured>>> = Mutex::new(None);

impl Secured {
    /// Returns the shared servers, and starts them on first use.
    pub async fn shared() -> Arc<Self> {
        tokio::task::spawn_blocking(|| {
            let mut shared = SHARED.lock().expect("the lock of the secured servers");

            let secured = shared.get_or_insert_with(|| {
                end_at_exit();
                Arc::new(Self::start())
            });
            Arc::clone(secured)
        })
        .await
        .expect("starting the secured servers")
    }

    fn start() -> Self {
        let authority = Authority::new("oncesink tests");
        let (kafka, postgres) = thread::scope(|scope| {
            let kafka = scope.spawn(|| SecuredKafka::start_blocking(&authority));
            let identity = authority.issue("database", &["localhost"]);
            let postgres = SecuredPostgres::start_blocking(&authority, &identity);
            (kafka.join().expect("starting Kafka"), postgres)
        });

        let secured =
            Self { kafka, postgres, mysql: OnceLock::new(), authority, folder: Workdir::new("clients") };
        secured.write("ca.pem", &secured.authority.certificate());
        secured.write("untrusted.pem", &Authority::new("somebody else").certificate());
        secured
    }

    /// Returns the MySQL or MariaDB server, and starts it on first use.
    pub async fn mysql(self: &Arc<Self>) -> &SecuredMysql {
        let shared = Arc::clone(self);
        let start = move || {
            shared.mysql.get_or_init(|| {
                let identity = shared.authority.issue("database", &["localhost"]);
                SecuredMysql::start_blocking(&shared.authority, &identity)
            });
        };
        tokio::task::spawn_blocking(start).await.expect("starting the secured MySQL");
        self.mysql.get().expect("started above")
    }

    /// Returns the path of the authority's certificate.
    pub fn ca(&self) -> PathBuf {
        self.path("ca.pem")
    }

    /// Returns the path of the certificate of an authority that signed nothing here.
    pub fn untrusted_ca(&self) -> PathBuf {
        self.path("untrusted.pem")
    }

    /// Issues a client certificate, and returns the paths of the certificate and its key.
    pub fn client(&self, common_name: &str) -> (PathBuf, PathBuf) {
        self.client_files(common_name, &self.authority.issue(common_name, &[]))
    }

    /// Writes an identity's certificate and key, and returns their paths. Files of the same name are
    /// replaced.
    pub fn client_files(&self, common_name: &str, identity: &Identity) -> (PathBuf, PathBuf) {
        let certificate = self.write(&format!("{common_name}.pem"), &identity.certificate);
        (certificate, self.write(&format!("{common_name}.key"), &identity.key))
    }

    /// Returns the path of a file in the folder of the client certificates.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.path(name);
        write_atomically(&path, text);
        path
    }
}

/// Replaces a file atomically, as certificate rotation should, so that no reader sees part of it.
fn write_atomically(path: &Path, text: &str) {
    let partial = path.with_extension("half");
    fs::write(&partial, text).expect("writing a certificate or key");
    fs::rename(partial, path).expect("renaming a certificate or key");
}

/// Statics are not dropped. Without this the kernel would still end the servers, but their folders would
/// stay.
fn end_at_exit() {
    extern "C" fn end() {
        drop(SHARED.lock().unwrap_or_else(PoisonError::into_inner).take());
    }
    static REGISTERED: Once = Once::new();
    // SAFETY: `end` is a function for the whole life of the process and does not unwind.
    REGISTERED.call_once(|| unsafe {
        libc::atexit(end);
    });
}
