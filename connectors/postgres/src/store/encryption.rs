//! Diagnoses a failed TLS connection to Postgres, and names the URL parameter to fix.
//!
//! The diagnosis runs only after a failure. Like the driver, it reads the certificate, key and CA files again
//! each time, so replaced files take effect. Its messages must not include the URL or any part of a key.

use std::path::PathBuf;

use oncesink_engine::diagnose::{self, TlsFiles, TlsOptionNames, TlsProbeResult, TlsVerification};
use sqlx::ConnectOptions;
use sqlx::postgres::{PgConnectOptions, PgSslMode};

/// The names of the URL's TLS parameters, for messages.
const KEYS: TlsOptionNames =
    TlsOptionNames { address: "the target's url", ca: "sslrootcert", certificate: "sslcert", key: "sslkey" };

/// The SSLRequest message, with which a client asks a Postgres server whether it supports TLS.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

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
    for (name, value) in options.to_url_lossy().query_pairs() {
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
    match diagnose::ask(&mut stream, &SSL_REQUEST) {
        Some(answer) if answer == b"S" => diagnose::probe_tls(stream, host, files, verify),
        Some(_) => TlsProbeResult::ProtocolMismatch,
        None => TlsProbeResult::NoAnswer,
    }
}

#[cfg(test)]
mod tests {
    use std::str::FromStr;

    use super::*;

    #[test]
    fn the_files_are_those_of_the_url() {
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
