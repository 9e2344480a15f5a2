//! A Postgres server whose roles need TLS and a password, a client certificate or both. The tests run their
//! own queries without TLS.
//!
//! Server certificates name only `localhost`, so connecting to `127.0.0.1` causes a host name mismatch.

use std::fs::{self, Permissions};
use std::ops::Deref;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use super::{Postgres, PostgresServer};
use crate::tls::{Authority, Identity};
use crate::workdir::Workdir;

/// A server whose certificate can be changed while it runs.
#[derive(Debug)]
pub struct SecuredPostgres {
    server: PostgresServer,
    folder: Workdir,
}

/// The access rules, of which the first match applies. They name groups, so that each test can have its own
/// roles.
const RULES: &str = "
host    all  postgres                       127.0.0.1/32  trust
hostssl all  +oncesink_by_certificate       127.0.0.1/32  cert
hostssl all  +oncesink_by_both              127.0.0.1/32  scram-sha-256  clientcert=verify-full
hostssl all  +oncesink_with_password        127.0.0.1/32  scram-sha-256
";

/// Creates the groups in the rules, except for the one that every test server has.
const GROUPS: &str = "CREATE ROLE oncesink_by_certificate; CREATE ROLE oncesink_by_both;";

impl SecuredPostgres {
    /// Starts the server with this certificate. It trusts client certificates that the authority has signed.
    pub fn start_blocking(authority: &Authority, identity: &Identity) -> Self {
        let folder = Workdir::new("postgres-tls");
        let path = |name: &str| folder.path().join(name).display().to_string();
        fs::write(path("ca.pem"), authority.certificate()).expect("writing a certificate");
        fs::write(path("hba.conf"), RULES).expect("writing the access rules");
        write_identity(&folder, identity);

        let server = PostgresServer::launch(vec![
            ("ssl".into(), "on".into()),
            ("ssl_ca_file".into(), path("ca.pem")),
            ("ssl_cert_file".into(), path("server.pem")),
            ("ssl_key_file".into(), path("server.key")),
            ("hba_file".into(), path("hba.conf")),
        ]);

        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(async {
            use sqlx::Executor;
            server.connection().await.execute(GROUPS).await.expect("creating the groups");
        });
        Self { server, folder }
    }

    /// Replaces the running server's certificate. New sessions get it after a short delay, and open ones
    /// continue.
    pub fn set_identity(&self, identity: &Identity) {
        write_identity(&self.folder, identity);
        self.server.reload();
    }

    /// Like [`Self::set_identity`], but waits until new sessions get the certificate.
    pub async fn change_identity(&self, identity: &Identity) {
        let loaded = async || {
            let query = sqlx::query_scalar::<_, String>("SELECT pg_conf_load_time()::text");
            query.fetch_one(&mut self.connection().await).await.expect("reading the time of the last reload")
        };

        let before = loaded().await;
        self.set_identity(identity);
        crate::eventually(Duration::from_secs(60), || async { (loaded().await != before).then_some(()) })
            .await;
    }

    /// Returns the port. TLS clients must connect to `localhost`.
    pub fn port(&self) -> u16 {
        self.address().rsplit(':').next().and_then(|port| port.parse().ok()).expect("a port")
    }
}

/// Gives access as the superuser, without TLS.
impl Deref for SecuredPostgres {
    type Target = Postgres;

    fn deref(&self) -> &Postgres {
        &self.server
    }
}

fn write_identity(folder: &Workdir, identity: &Identity) {
    fs::write(folder.path().join("server.pem"), &identity.certificate).expect("writing a certificate");
    let key = folder.path().join("server.key");
    fs::write(&key, &identity.key).expect("writing a key");

    // The server refuses a key that others can read, and must be able to read it itself.
    fs::set_permissions(&key, Permissions::from_mode(0o600)).expect("restricting access to a key");
    if let Some(user) = super::server::account() {
        nix::unistd::chown(&key, Some(user.uid), Some(user.gid)).expect("changing the owner of a key");
    }
}
