//! A MySQL or MariaDB server with TLS. Each test sets the requirements of its accounts, and runs its own
//! queries without TLS.
//!
//! Server certificates name only `localhost`, so connecting to `127.0.0.1` causes a host name mismatch.

use std::fs;
use std::ops::Deref;

use sqlx::Executor;

use super::{Mysql, MysqlServer};
use crate::tls::{Authority, Identity};
use crate::workdir::Workdir;

/// A server whose certificate can be changed while it runs.
#[derive(Debug)]
pub struct SecuredMysql {
    server: MysqlServer,
    folder: Workdir,
}

impl SecuredMysql {
    /// Starts the server with this certificate. It trusts client certificates that the authority has signed.
    pub fn start_blocking(authority: &Authority, identity: &Identity) -> Self {
        let folder = Workdir::new("mysql-tls");
        let path = |name: &str| folder.path().join(name).display().to_string();
        fs::write(path("ca.pem"), authority.certificate()).expect("writing a certificate");
        write_identity(&folder, identity);

        let server = MysqlServer::launch(vec![
            ("ssl-ca".into(), path("ca.pem")),
            ("ssl-cert".into(), path("server.pem")),
            ("ssl-key".into(), path("server.key")),
        ]);
        Self { server, folder }
    }

    /// Adds an authority for the next [`Self::set_identity`]. MySQL loads only a certificate that it can
    /// verify.
    pub fn trust(&self, authority: &Authority) {
        let path = self.folder.path().join("ca.pem");
        let trusted = fs::read_to_string(&path).expect("reading a certificate");
        fs::write(path, trusted + &authority.certificate()).expect("writing a certificate");
    }

    /// Replaces the running server's certificate for new sessions. Open sessions are not affected.
    pub async fn set_identity(&self, identity: &Identity) {
        write_identity(&self.folder, identity);
        let reload = if self.is_mariadb().await { "FLUSH SSL" } else { "ALTER INSTANCE RELOAD TLS" };
        self.connection().await.execute(reload).await.expect("reloading the certificate");
    }

    /// Returns the port. TLS clients must connect to `localhost`.
    pub fn port(&self) -> u16 {
        self.address().rsplit(':').next().and_then(|port| port.parse().ok()).expect("a port")
    }
}

/// Gives access as the administrator, without TLS.
impl Deref for SecuredMysql {
    type Target = Mysql;

    fn deref(&self) -> &Mysql {
        &self.server
    }
}

fn write_identity(folder: &Workdir, identity: &Identity) {
    fs::write(folder.path().join("server.pem"), &identity.certificate).expect("writing a certificate");
    fs::write(folder.path().join("server.key"), &identity.key).expect("writing a key");
}
