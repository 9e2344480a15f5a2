//! Verifies a database server against a file with any number of CA certificates.
//!
//! sqlx reads only the first certificate of such a file, and trusts the system's authorities as well. This
//! module therefore makes a handshake of its own, which trusts the whole file and nothing else. The driver
//! then receives the one root that signed the server's certificate, and verifies its own connection with it.
//!
//! The root is remembered until the file changes or the driver rejects the server. MySQL blocks a host that
//! abandons too many handshakes, so there must not be an extra one for each connection.
//!
//! The driver's connections still trust the system's authorities. The stores report that limit.

use std::collections::BTreeMap;
use std::io;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use openssl::error::ErrorStack;
use openssl::ssl::{HandshakeError, Ssl, SslConnector, SslMethod, SslRef};
use openssl::x509::store::X509StoreBuilder;
use openssl::x509::{X509, X509VerifyResult};

use super::diagnose::{self, TlsFiles, TlsOptionNames, TlsProbeResult};

/// A server whose certificate must be signed by a CA in a file.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CaFile {
    path: PathBuf,
    host: String,
    port: u16,
    names: TlsOptionNames,
    request_tls: RequestTls,
}

/// Asks a server for TLS in its own protocol, and returns whether the server has agreed.
pub type RequestTls = fn(&mut TcpStream) -> io::Result<bool>;

/// Why [`CaFile::connect`] failed.
#[derive(Debug)]
#[non_exhaustive]
pub struct ConnectError {
    /// The error of the driver, or one of the kind that the driver would have returned.
    pub error: sqlx::Error,
    /// The cause and the fix, if the CA file does not verify the server.
    pub refusal: Option<String>,
}

impl From<sqlx::Error> for ConnectError {
    fn from(error: sqlx::Error) -> Self {
        Self { error, refusal: None }
    }
}

fn tls_error(error: impl ToString) -> ConnectError {
    sqlx::Error::Tls(error.to_string().into()).into()
}

fn refused(reason: String) -> ConnectError {
    ConnectError { refusal: Some(reason.clone()), ..tls_error(reason) }
}

/// The root that has verified a server.
#[derive(Clone)]
struct VerifiedRoot {
    pem: Vec<u8>,
    /// The contents of the CA file at that time.
    file: Vec<u8>,
    /// Whether the chain has an intermediate certificate that the server did not send.
    needs_intermediate: bool,
}

fn remembered_roots() -> MutexGuard<'static, BTreeMap<(String, u16, PathBuf), VerifiedRoot>> {
    static ROOTS: Mutex<BTreeMap<(String, u16, PathBuf), VerifiedRoot>> = Mutex::new(BTreeMap::new());
    ROOTS.lock().unwrap_or_else(PoisonError::into_inner)
}

impl CaFile {
    pub fn new(path: PathBuf, host: &str, port: u16, names: TlsOptionNames, request_tls: RequestTls) -> Self {
        Self { path, host: host.to_owned(), port, names, request_tls }
    }

    /// Calls `connect` with the root certificate that the driver must trust, in PEM format.
    pub async fn connect<C, Connecting>(
        &self,
        timeout: Duration,
        connect: impl Fn(Vec<u8>) -> Connecting,
    ) -> Result<C, ConnectError>
    where
        Connecting: Future<Output = Result<C, sqlx::Error>>,
    {
        let file = read(&self.path).await.map_err(sqlx::Error::Io)?;
        let key = (self.host.clone(), self.port, self.path.clone());
        let remembered = remembered_roots().get(&key).filter(|root| root.file == file).cloned();
        if let Some(root) = remembered {
            match connect(root.pem).await {
                // The server may have a new certificate from another CA in the file.
                Err(sqlx::Error::Tls(_)) => {}
                other => return Ok(other?),
            }
        }

        // A blocking task would delay the shutdown of the runtime until it has timed out.
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let server = self.clone();
        std::thread::Builder::new()
            .spawn(move || drop(sender.send(server.find_root(file, timeout))))
            .map_err(sqlx::Error::Io)?;
        let root = receiver.await.map_err(tls_error)??;
        remembered_roots().insert(key, root.clone());

        match connect(root.pem).await {
            Err(sqlx::Error::Tls(error))
                if root.needs_intermediate && error.to_string().contains("issuer") =>
            {
                Err(refused(format!(
                    "the server does not send its intermediate CA certificate, and the database driver cannot \
                     take it from {}. Add it to the server's certificate file, or also set the environment \
                     variable SSL_CERT_FILE to the CA file",
                    self.names.ca
                )))
            }
            other => Ok(other?),
        }
    }

    /// Verifies the server's certificate chain. The driver checks the host name.
    fn find_root(&self, file: Vec<u8>, timeout: Duration) -> Result<VerifiedRoot, ConnectError> {
        let authorities = X509::stack_from_pem(&file).map_err(tls_error)?;
        if authorities.is_empty() {
            return Err(tls_error("the CA file has no certificate"));
        }

        let mut stream = diagnose::reach_within(&self.host, self.port, timeout).map_err(sqlx::Error::Io)?;
        if !(self.request_tls)(&mut stream).map_err(sqlx::Error::Io)? {
            return Err(tls_error("server does not support TLS"));
        }

        match client(authorities, &self.host).map_err(tls_error)?.connect(stream) {
            Ok(mut stream) => {
                // An orderly end keeps an error out of the server's log.
                let _ = stream.shutdown();
                verified_root(stream.ssl(), file).ok_or_else(|| tls_error("the server sent no certificate"))
            }
            Err(HandshakeError::Failure(failed)) => match failed.ssl().verify_result() {
                // A server that requires a client certificate ends the handshake after it has sent its own.
                X509VerifyResult::OK => {
                    verified_root(failed.ssl(), file).ok_or_else(|| tls_error(failed.error()))
                }
                result => {
                    let flaw = TlsProbeResult::Unverified(diagnose::certificate_flaw(result));
                    let files = TlsFiles { ca: Some(self.path.clone()), ..TlsFiles::default() };
                    let reason = diagnose::explain_probe(&flaw, &self.host, &files, &self.names);
                    Err(refused(reason.unwrap_or_else(|| result.to_string())))
                }
            },
            Err(error) => Err(tls_error(error)),
        }
    }
}

/// Reads a CA file. The driver also accepts the certificates themselves in `PGSSLROOTCERT`.
async fn read(path: &Path) -> io::Result<Vec<u8>> {
    match path.to_str().filter(|text| text.trim_start().starts_with("-----BEGIN")) {
        Some(text) => Ok(text.into()),
        None => tokio::fs::read(path).await,
    }
}

/// Returns a TLS client that trusts only these authorities.
fn client(authorities: Vec<X509>, host: &str) -> Result<Ssl, ErrorStack> {
    let mut store = X509StoreBuilder::new()?;
    for authority in authorities {
        store.add_cert(authority)?;
    }
    let mut builder = SslConnector::builder(SslMethod::tls_client())?;
    builder.set_cert_store(store.build());
    builder.build().configure()?.verify_hostname(false).into_ssl(host)
}

fn verified_root(ssl: &SslRef, file: Vec<u8>) -> Option<VerifiedRoot> {
    let (mut chain, sent) = (ssl.verified_chain()?.iter(), ssl.peer_cert_chain()?);
    let pem = chain.next_back()?.to_pem().ok()?;
    let needs_intermediate = chain.any(|link| !sent.iter().any(|certificate| certificate == link));
    Some(VerifiedRoot { pem, file, needs_intermediate })
}
