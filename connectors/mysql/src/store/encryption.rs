//! Connects to MySQL with the verification that the URL asks for, and diagnoses a failed TLS connection.
//!
//! The diagnosis runs only after a failure. Like the driver, it reads the certificate, key and CA files again
//! each time, so replaced files take effect. Its messages must not include the URL or any part of a key.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::time::Duration;

use oncesink_engine::entries::TargetCheck;
use oncesink_engine::internal::ca_file::{ConnectError, DriverSocket, ServerAddress, UnverifiedServer};
use oncesink_engine::internal::diagnose::{self, TlsFiles, TlsOptionNames, TlsProbeResult, TlsVerification};
use percent_encoding::percent_decode_str;
use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};
use sqlx::{ConnectOptions, MySqlConnection};
use url::Url;

use super::relayed_login;

/// The names of the URL's TLS parameters, for messages.
const KEYS: TlsOptionNames =
    TlsOptionNames { address: "the target's url", ca: "ssl-ca", certificate: "ssl-cert", key: "ssl-key" };

/// The SSLRequest packet, with which a client asks for TLS after the server's greeting. It has the capability
/// flags, the maximum packet size and the character set.
const SSL_REQUEST: [u8; 36] = {
    let mut packet = [0; 36];
    packet[0] = 32;
    packet[3] = 1;
    // The flags are 0x200 for protocol 4.1, 0x800 for TLS and 0x8000 for secure authentication.
    packet[5] = 0x8a;
    packet[10] = 1;
    packet[12] = 45;
    packet
};
/// How long to wait for the greeting of a server on a local socket.
const GREETING_MAX: Duration = Duration::from_secs(5);
/// The TLS bit in the lower half of the server's capability flags.
pub(super) const CAN_TLS: u16 = 0x800;

/// Returns whether the server's certificate is verified.
pub(super) fn verifies(options: &MySqlConnectOptions) -> bool {
    matches!(options.get_ssl_mode(), MySqlSslMode::VerifyCa | MySqlSslMode::VerifyIdentity)
}

/// Opens a connection. If there is a CA file, exactly its authorities are trusted.
pub(super) async fn connect(options: &MySqlConnectOptions) -> Result<MySqlConnection, ConnectError> {
    let files = files(options);
    if files.ca.is_none() || !verifies(options) || options.get_socket().is_some() {
        return Ok(options.connect().await?);
    }

    let address = ServerAddress { host: options.get_host(), ip: None, port: options.get_port() };
    let server = UnverifiedServer::reach(address, files, verification(options), KEYS).await?;
    let password = percent_decode_str(driver_url(options).password().unwrap_or_default()).collect();

    let socket = DriverSocket::bind("mysql")?;
    let local = options.clone().ssl_mode(MySqlSslMode::Disabled).enable_cleartext_plugin(false);
    let local = local.socket(socket.directory().join("mysql"));
    socket.connect(local.connect(), |driver| relayed_login::serve(driver, server, password)).await
}

/// Reports a mode that does not verify the server's host name.
pub(super) fn report_limits(options: &MySqlConnectOptions, found: &mut TargetCheck) {
    if verification(options) == TlsVerification::Authority {
        found.warnings.push(diagnose::unverified_name(&files(options), &KEYS, "ssl-mode=VERIFY_IDENTITY"));
    }
}

fn verification(options: &MySqlConnectOptions) -> TlsVerification {
    match options.get_ssl_mode() {
        MySqlSslMode::VerifyIdentity => TlsVerification::AuthorityAndName,
        MySqlSslMode::VerifyCa => TlsVerification::Authority,
        _ => TlsVerification::Nothing,
    }
}

/// Returns the cause if it is a TLS problem that retrying cannot fix.
pub(super) async fn cause(error: &sqlx::Error, options: &MySqlConnectOptions) -> Option<String> {
    if matches!(options.get_ssl_mode(), MySqlSslMode::Disabled) || options.get_socket().is_some() {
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
        mode: "ssl-mode and any other TLS parameter, such as ssl-ca, sslaccept or useSSL,",
        probe_tls,
    };
    diagnose::cause(attempt).await
}

/// Returns a problem with the client's TLS files. For example, the driver silently ignores a certificate
/// without a key.
pub(super) fn flaw(options: &MySqlConnectOptions) -> Option<String> {
    diagnose::flaw(&files(options), &KEYS)
}

/// Returns whether a client certificate is configured and TLS is not disabled.
pub(super) fn has_certificate(options: &MySqlConnectOptions) -> bool {
    !matches!(options.get_ssl_mode(), MySqlSslMode::Disabled) && files(options).certificate.is_some()
}

/// Returns the options as a URL, which is the only way in which the driver exposes some of them.
fn driver_url(options: &MySqlConnectOptions) -> Url {
    // The driver panics if the user or the host needs escaping.
    options.clone().username("user").host("host").to_url_lossy()
}

/// Returns the TLS files from the URL.
fn files(options: &MySqlConnectOptions) -> TlsFiles {
    let mut files = TlsFiles::default();
    for (name, value) in driver_url(options).query_pairs() {
        let file = match &*name {
            "ssl-ca" => &mut files.ca,
            "ssl-cert" => &mut files.certificate,
            "ssl-key" => &mut files.key,
            _ => continue,
        };
        // The driver adds the prefix `file: ` to a path.
        *file = Some(PathBuf::from(value.strip_prefix("file: ").unwrap_or(&value)));
    }
    files
}

/// Returns the fix if a password was rejected on a local socket for lack of TLS. MySQL expects the plain
/// password there, but the driver sends it that way only over TLS.
pub(super) async fn over_socket(options: &MySqlConnectOptions) -> Option<&'static str> {
    let path = options.get_socket()?.clone();
    let is_disabled = matches!(options.get_ssl_mode(), MySqlSslMode::Disabled);
    let look = tokio::task::spawn_blocking(move || {
        let mut stream = UnixStream::connect(path).ok()?;
        stream.set_read_timeout(Some(GREETING_MAX)).ok()?;
        greeting(&mut stream)
    });
    socket_fix(&look.await.ok()??, is_disabled)
}

fn socket_fix(greeting: &[u8], is_disabled: bool) -> Option<&'static str> {
    let is_mariadb = greeting.windows(7).any(|part| part == b"MariaDB");
    match flags(greeting)? & CAN_TLS != 0 {
        _ if is_mariadb => None,
        true if is_disabled => Some(
            "Remove ssl-mode=DISABLED from the target's url: on a local socket, password authentication \
             with MySQL needs TLS. Otherwise check the user and the password",
        ),
        true => None,
        false => Some(
            "Use host and port instead of socket in the target's url: on a local socket, password \
             authentication with MySQL needs TLS, which this server lacks. Otherwise check the user and the \
             password",
        ),
    }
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
    let packet = greeting(stream).unwrap_or_default();
    match (flags(&packet), packet.as_slice()) {
        (Some(flags), _) if flags & CAN_TLS == 0 => Ok(false),
        (Some(_), _) => stream.write_all(&SSL_REQUEST).map(|()| true),
        // A server that is full, or that has blocked this host, sends an error instead.
        (None, [0xff, _, _, message @ ..]) => Err(io::Error::other(message.escape_ascii().to_string())),
        (None, _) => Err(io::Error::other("the server sent no greeting")),
    }
}

/// Reads the server's entire greeting, so that the TLS handshake can follow.
fn greeting(stream: &mut impl Read) -> Option<Vec<u8>> {
    let mut head = [0; 4];
    stream.read_exact(&mut head).ok()?;
    let length = usize::from(head[0]) | usize::from(head[1]) << 8 | usize::from(head[2]) << 16;
    let mut packet = vec![0; length.min(4096)];
    stream.read_exact(&mut packet).ok()?;
    Some(packet)
}

/// Returns the lower 16 capability flags of a greeting. They follow the zero-terminated version, the 4-byte
/// connection id, 8 bytes of the challenge and a filler byte.
pub(super) fn flags(packet: &[u8]) -> Option<u16> {
    if packet.first() != Some(&10) {
        return None;
    }
    let version_end = packet.iter().position(|byte| *byte == 0)?;
    let at = version_end + 1 + 4 + 8 + 1;
    Some(u16::from_le_bytes([*packet.get(at)?, *packet.get(at + 1)?]))
}

#[cfg(test)]
mod tests {
    use std::str::FromStr;

    use super::*;

    #[test]
    fn tls_files_are_read_from_the_url() {
        let url = "mysql://u:p@h/d?ssl-mode=VERIFY_CA&ssl-ca=%2Fa%20b.pem&ssl-cert=/c.pem&ssl-key=/k.pem";
        let files = files(&MySqlConnectOptions::from_str(url).unwrap());
        let path = |path: &str| Some(PathBuf::from(path));
        assert_eq!(
            files,
            TlsFiles { ca: path("/a b.pem"), certificate: path("/c.pem"), key: path("/k.pem") }
        );
    }

    #[test]
    fn tls_support_is_read_from_the_server_greeting() {
        let mut packet = b"\x0a10.11.19\0".to_vec();
        packet.extend([1, 0, 0, 0]);
        packet.extend(b"abcdefgh\0");
        packet.extend([0x00, 0x08, 45]);
        assert_eq!(flags(&packet), Some(CAN_TLS));
        assert_eq!(flags(b"\xff\x15\x04Too many connections"), None, "an error instead of a greeting");
        assert_eq!(flags(&packet[..12]), None);
    }

    #[test]
    fn advice_for_a_unix_socket_depends_on_the_server() {
        let advice = |version: &str, flags: u16, is_disabled| {
            let mut greeting = format!("\n{version}\0\u{1}\0\0\0abcdefgh\0").into_bytes();
            greeting.extend(flags.to_le_bytes());
            socket_fix(&greeting, is_disabled).map(|way| &way[..10])
        };
        assert_eq!(advice("8.4.2", CAN_TLS, true), Some("Remove ssl"));
        assert_eq!(
            advice("8.4.2", CAN_TLS, false),
            None,
            "the password was sent over TLS, so it is simply wrong"
        );
        assert_eq!([true, false].map(|mode| advice("8.4.2", 0, mode)), [Some("Use host a"); 2]);
        assert_eq!(
            advice("5.5.5-10.11.19-MariaDB", 0, true),
            None,
            "MariaDB does not ask for a cleartext password"
        );
    }
}
