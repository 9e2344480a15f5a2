//! Connects to Postgres with the verification that the URL asks for, and diagnoses a failed TLS connection.
//!
//! The diagnosis runs only after a failure. Like the driver, it reads the certificate, key and CA files again
//! each time, so replaced files take effect. Its messages must not include the URL or any part of a key.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::time::Duration;

use oncesink_engine::entries::TargetCheck;
use oncesink_engine::internal::ca_file::{CaFile, ConnectError};
use oncesink_engine::internal::diagnose::{self, TlsFiles, TlsOptionNames, TlsProbeResult, TlsVerification};
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{ConnectOptions, PgConnection};

/// The names of the URL's TLS parameters, for messages.
const KEYS: TlsOptionNames =
    TlsOptionNames { address: "the target's url", ca: "sslrootcert", certificate: "sslcert", key: "sslkey" };

/// The SSLRequest message, with which a client asks a Postgres server whether it supports TLS.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// Makes `sslmode=require` verify the server if there is a CA file, as libpq does.
pub(super) fn with_implied_mode(options: PgConnectOptions) -> PgConnectOptions {
    if matches!(options.get_ssl_mode(), PgSslMode::Require) && files(&options).ca.is_some() {
        return options.ssl_mode(PgSslMode::VerifyCa);
    }
    options
}

/// Opens a connection. If the server is verified against a CA file, every certificate in it is trusted.
pub(super) async fn connect(
    options: &PgConnectOptions,
    timeout: Duration,
) -> Result<PgConnection, ConnectError> {
    let verifies = matches!(options.get_ssl_mode(), PgSslMode::VerifyCa | PgSslMode::VerifyFull);
    let Some(path) = files(options).ca.filter(|_| verifies && options.get_socket().is_none()) else {
        return Ok(options.connect().await?);
    };
    let trusting = |root| async move { options.clone().ssl_root_cert_from_pem(root).connect().await };
    CaFile::new(path, options.get_host(), options.get_port(), KEYS, request_tls)
        .connect(timeout, trusting)
        .await
}

/// Reports where the server is verified less strictly than a user of psql would expect.
pub(super) fn report_limits(options: &PgConnectOptions, found: &mut TargetCheck) {
    match (options.get_ssl_mode(), files(options).ca.is_some()) {
        (PgSslMode::VerifyFull, true) => found.notes.push(
            "the server's certificate is signed by a CA in sslrootcert; for this host name, the database \
             driver also trusts the system's CAs"
                .to_owned(),
        ),
        (PgSslMode::VerifyCa, _) => found.warnings.push(
            "the server's host name is not verified, and the database driver trusts the system's CAs even \
             with sslrootcert, so any public certificate could impersonate the server. Set \
             sslmode=verify-full, or run oncesink on a system without CA certificates"
                .to_owned(),
        ),
        (PgSslMode::Allow | PgSslMode::Prefer, true) => found.warnings.push(
            "sslrootcert has no effect with this sslmode, so the server is not verified. Set sslmode=verify-full"
                .to_owned(),
        ),
        _ => {}
    }
}

/// Returns the cause if it is a TLS problem that retrying cannot fix.
pub(super) async fn cause(error: &sqlx::Error, options: &PgConnectOptions) -> Option<String> {
    let mode = options.get_ssl_mode();
    if matches!(mode, PgSslMode::Disable | PgSslMode::Allow) || options.get_socket().is_some() {
        return None;
    }
    let verify = match mode {
        PgSslMode::VerifyFull => TlsVerification::AuthorityAndName,
        PgSslMode::VerifyCa => TlsVerification::Authority,
        _ => TlsVerification::Nothing,
    };
    let attempt = diagnose::FailedConnection {
        driver_message: error.to_string(),
        broke: matches!(error, sqlx::Error::Io(_)),
        host: options.get_host().to_owned(),
        port: options.get_port(),
        files: files(options),
        verify,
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

/// Returns the TLS files from the URL or the environment. The driver exposes them only as part of a whole
/// URL.
fn files(options: &PgConnectOptions) -> TlsFiles {
    let mut files = TlsFiles::default();
    // The driver panics if the user or the host needs escaping.
    let plain = options.clone().username("user").host("host");
    for (name, value) in plain.to_url_lossy().query_pairs() {
        let file = match &*name {
            "sslrootcert" => &mut files.ca,
            "sslcert" => &mut files.certificate,
            "sslkey" => &mut files.key,
            _ => continue,
        };
        // The driver adds the prefix `file: ` to a path.
        *file = Some(PathBuf::from(value.strip_prefix("file: ").unwrap_or(&value)));
    }
    files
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
    match &answer {
        b"E" => Err(io::Error::other("the server refuses new connections")),
        answer => Ok(answer == b"S"),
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
