//! Connects to Postgres with the verification that the URL asks for, and diagnoses a failed TLS connection.
//!
//! The diagnosis runs only after a failure. Like the driver, it reads the certificate, key and CA files again
//! each time, so replaced files take effect. Its messages must not include the URL or any part of a key.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;

use oncesink_engine::entries::TargetCheck;
use oncesink_engine::internal::ca_file::{
    self, ConnectError, DriverSocket, ServerAddress, UnverifiedServer, VerifiedStream,
};
use oncesink_engine::internal::diagnose::{self, TlsFiles, TlsOptionNames, TlsProbeResult, TlsVerification};
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{ConnectOptions, PgConnection};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::UnixStream;

use super::url;
use super::url_parameters::SYSTEM_AUTHORITIES;

/// The names of the URL's TLS parameters, for messages.
const KEYS: TlsOptionNames =
    TlsOptionNames { address: "the target's url", ca: "sslrootcert", certificate: "sslcert", key: "sslkey" };

/// The SSLRequest message, with which a client asks a Postgres server whether it supports TLS.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// Makes every mode that may use TLS verify the server if there is a CA file. With the system's authorities,
/// which issue certificates to anybody, the host name is verified too.
pub(super) fn with_implied_mode(options: PgConnectOptions) -> PgConnectOptions {
    if may_use_tls(&options) && names_system_authorities(&options) {
        return options.ssl_mode(PgSslMode::VerifyFull);
    }

    let is_unverified =
        matches!(options.get_ssl_mode(), PgSslMode::Allow | PgSslMode::Prefer | PgSslMode::Require);
    if is_unverified && needs_ca_file(&options) { options.ssl_mode(PgSslMode::VerifyCa) } else { options }
}

/// Returns whether the server must be verified against a CA file.
pub(super) fn needs_ca_file(options: &PgConnectOptions) -> bool {
    may_use_tls(options) && files(options).ca.is_some()
}

fn may_use_tls(options: &PgConnectOptions) -> bool {
    !matches!(options.get_ssl_mode(), PgSslMode::Disable) && !is_local(options)
}

fn names_system_authorities(options: &PgConnectOptions) -> bool {
    path(options, "sslrootcert").is_some_and(|path| path.as_os_str() == SYSTEM_AUTHORITIES)
}

pub(super) fn is_local(options: &PgConnectOptions) -> bool {
    options.get_socket().is_some() || options.get_host().starts_with('/')
}

/// Opens a connection. If there is a CA file, exactly its authorities are trusted.
pub(super) async fn connect(options: &PgConnectOptions) -> Result<PgConnection, ConnectError> {
    if names_system_authorities(options) {
        // The driver would look for a file of that name.
        return Ok(options
            .clone()
            .ssl_root_cert_from_pem(ca_file::placeholder_authority()?)
            .connect()
            .await?);
    }
    if !needs_ca_file(options) {
        return Ok(options.connect().await?);
    }

    let server = verify_with_ca_file(options).await?;
    connect_through(options, |driver| ca_file::relay(driver, server)).await
}

/// Makes the TLS connection to a server that [needs a CA file](needs_ca_file).
pub(super) async fn verify_with_ca_file(options: &PgConnectOptions) -> Result<VerifiedStream, ConnectError> {
    let address =
        ServerAddress { host: options.get_host(), ip: url::host_address(options), port: options.get_port() };
    let mut server = UnverifiedServer::reach(address, files(options), verification(options), KEYS).await?;
    if !ask_for_tls(&mut server.stream).await? {
        return Err(ConnectError::no_tls());
    }
    server.verify().await
}

/// Returns whether the server agrees to a TLS handshake.
pub(super) async fn ask_for_tls(server: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> io::Result<bool> {
    server.write_all(&SSL_REQUEST).await?;
    agrees_to_tls(server.read_u8().await?)
}

/// Has the driver log in through a private socket, whose other end `serve` relays to the server.
pub(super) async fn connect_through<Serving>(
    options: &PgConnectOptions,
    serve: impl FnOnce(UnixStream) -> Serving,
) -> Result<PgConnection, ConnectError>
where
    Serving: Future<Output = Result<(), ConnectError>> + Send + 'static,
{
    let socket = DriverSocket::bind(&socket_name(options.get_port()))?;
    let local = options.clone().ssl_mode(PgSslMode::Disable).socket(socket.directory());
    socket.connect(local.connect(), serve).await
}

/// Returns the file name of a server's Unix socket.
pub(super) fn socket_name(port: u16) -> String {
    format!(".s.PGSQL.{port}")
}

/// Reports a mode that does not verify the server's host name.
pub(super) fn report_limits(options: &PgConnectOptions, found: &mut TargetCheck) {
    if verification(options) == TlsVerification::Authority {
        found.warnings.push(diagnose::unverified_name(&files(options), &KEYS, "sslmode=verify-full"));
    }
}

pub(super) fn verification(options: &PgConnectOptions) -> TlsVerification {
    match options.get_ssl_mode() {
        PgSslMode::VerifyFull => TlsVerification::AuthorityAndName,
        PgSslMode::VerifyCa => TlsVerification::Authority,
        _ => TlsVerification::Nothing,
    }
}

/// Returns the cause if it is a TLS problem that retrying cannot fix.
pub(super) async fn cause(error: &sqlx::Error, options: &PgConnectOptions) -> Option<String> {
    if matches!(options.get_ssl_mode(), PgSslMode::Disable | PgSslMode::Allow) || is_local(options) {
        return None;
    }

    let attempt = diagnose::FailedConnection {
        driver_message: error.to_string(),
        broke: matches!(error, sqlx::Error::Io(_)),
        host: options.get_host().to_owned(),
        port: options.get_port(),
        files: files(options),
        verify: verification(options),
        keys: KEYS,
        mode: "sslmode",
        probe_tls,
    };
    diagnose::cause(attempt).await
}

/// Returns whether a client certificate is configured.
pub(super) fn has_certificate(options: &PgConnectOptions) -> bool {
    files(options).certificate.is_some()
}

/// Returns the TLS files from the URL or the environment.
pub(super) fn files(options: &PgConnectOptions) -> TlsFiles {
    let ca = path(options, "sslrootcert").filter(|path| path.as_os_str() != SYSTEM_AUTHORITIES);
    TlsFiles { ca, certificate: path(options, "sslcert"), key: path(options, "sslkey") }
}

/// Returns the path in a parameter or in its environment variable. As in psql, an empty name is no file.
fn path(options: &PgConnectOptions, parameter: &str) -> Option<PathBuf> {
    let value = url::driver_parameter(options, parameter)?;
    // The driver adds the prefix `file: ` to a path.
    let path = value.strip_prefix("file: ").unwrap_or(&value);
    (!path.is_empty()).then(|| PathBuf::from(path))
}

fn probe_tls(host: &str, port: u16, files: &TlsFiles, verify: TlsVerification) -> TlsProbeResult {
    let Ok(mut stream) = diagnose::reach(host, port) else { return TlsProbeResult::NoAnswer };
    match request_tls(&mut stream) {
        Ok(true) => diagnose::probe_tls(stream, host, files, verify),
        Ok(false) => TlsProbeResult::ProtocolMismatch,
        Err(_) => TlsProbeResult::NoAnswer,
    }
}

fn request_tls(stream: &mut TcpStream) -> io::Result<bool> {
    stream.write_all(&SSL_REQUEST)?;
    let mut answer = [0];
    stream.read_exact(&mut answer)?;
    agrees_to_tls(answer[0])
}

fn agrees_to_tls(answer: u8) -> io::Result<bool> {
    match answer {
        b'E' => Err(io::Error::other("the server refuses new connections")),
        answer => Ok(answer == b'S'),
    }
}

#[cfg(test)]
mod tests {
    use std::str::FromStr;

    use super::*;

    #[test]
    fn tls_files_are_read_from_the_url() {
        let url =
            "postgres://u:p@h/d?sslmode=verify-full&sslrootcert=%2Fa%20b.pem&sslcert=/c.pem&sslkey=/k.pem";
        let files = files(&PgConnectOptions::from_str(url).unwrap());
        let path = |path: &str| Some(PathBuf::from(path));
        assert_eq!(
            files,
            TlsFiles { ca: path("/a b.pem"), certificate: path("/c.pem"), key: path("/k.pem") }
        );
    }
}
