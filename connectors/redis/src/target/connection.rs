//! One connection to a server, which runs one command at a time.
//!
//! Invariant: a command is sent at most once and has no timeout. The framework cancels a call by dropping
//! it, which closes the connection.
//!
//! Only the command builder and the parser of the `redis` crate are used. Our own sockets allow a private CA
//! with OpenSSL.

use std::io;
use std::path::Path;

use oncesink_engine::{Class, Failure};
use redis::{Cmd, FromRedisValue, Value};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio_native_tls::native_tls::{Certificate, Identity, TlsConnector};

use super::address::{Endpoint, Login, TlsFiles};

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Why a command has no result.
#[derive(Debug)]
pub(super) enum CallError {
    /// The command was not sent, or the server answered with an error. It has changed nothing.
    NotApplied(Failure),
    /// No valid reply arrived, so the command may have run.
    Unanswered(Failure),
}

impl From<CallError> for Failure {
    fn from(error: CallError) -> Self {
        let (CallError::NotApplied(failure) | CallError::Unanswered(failure)) = error;
        failure
    }
}

/// Returns a failure that prevents a start, and that a running sink waits for an operator to fix.
pub(super) fn refused(message: impl Into<String>) -> Failure {
    let mut failure = Failure::new(Class::Transient, message);
    failure.refused = true;
    failure
}

/// An open connection.
pub(super) struct Connection(BufReader<Box<dyn Stream>>);

impl Connection {
    pub(super) async fn open(endpoint: &Endpoint, tls: Option<&TlsFiles>) -> Result<Self, Failure> {
        let Endpoint { host, port } = endpoint;
        let unreachable = |error| Failure::new(Class::Transient, format!("cannot connect to Redis: {error}"));
        let tls = tls.map(tls_connector).transpose().map_err(refused)?;
        let socket = TcpStream::connect((host.as_str(), *port)).await.map_err(unreachable)?;
        socket.set_nodelay(true).map_err(unreachable)?;
        let stream: Box<dyn Stream> = match tls {
            None => Box::new(socket),
            Some(tls) => Box::new(tls.connect(host, socket).await.map_err(|error| {
                refused(format!(
                    "the TLS handshake with Redis failed: {error}. Check that the port uses TLS, that the \
                     certificate is for this host name, and that cacert in url names its authority"
                ))
            })?),
        };
        Ok(Self(BufReader::new(stream)))
    }

    pub(super) async fn log_in(&mut self, login: &Login) -> Result<(), CallError> {
        match (&login.user, &login.password) {
            (None, None) => Ok(()),
            // A user that has `nopass` accepts any password.
            (user, password) => {
                self.call(redis::cmd("AUTH").arg(user).arg(password.as_deref().unwrap_or_default())).await
            }
        }
    }

    pub(super) async fn call<T: FromRedisValue>(&mut self, command: &Cmd) -> Result<T, CallError> {
        let unanswered = |why: String| CallError::Unanswered(Failure::new(Class::Transient, why));
        let reply = self.exchange(&command.get_packed_command()).await;
        let reply =
            reply.map_err(|error| unanswered(format!("the connection to Redis was lost: {error}")))?;
        // A parser's error could quote the reply, and so a stored record.
        let unexpected = || unanswered("the server's reply is not what Redis would send".to_owned());
        match redis::parse_redis_value(&reply).map_err(|_| unexpected())? {
            Value::ServerError(error) => {
                Err(CallError::NotApplied(classify(error.code(), error.details().unwrap_or_default())))
            }
            value => T::from_redis_value(value).map_err(|_| unexpected()),
        }
    }

    /// Sends a request, and returns the bytes of one complete RESP2 reply.
    async fn exchange(&mut self, request: &[u8]) -> io::Result<Vec<u8>> {
        self.0.write_all(request).await?;
        self.0.flush().await?;

        let closed = || io::Error::new(io::ErrorKind::UnexpectedEof, "the server closed it");
        let (mut reply, mut pending) = (Vec::new(), 1u64);
        while pending > 0 {
            let start = reply.len();
            self.0.read_until(b'\n', &mut reply).await?;
            let line = reply[start..].strip_suffix(b"\r\n").ok_or_else(closed)?;
            // The length of a null value is -1.
            let length =
                line.get(1..).and_then(|digits| std::str::from_utf8(digits).ok()?.parse::<u32>().ok());

            pending -= 1;
            match (line.first(), length.map(u64::from)) {
                (Some(b'*'), Some(elements)) => pending += elements,
                (Some(b'$'), Some(bytes)) => {
                    let read = (&mut self.0).take(bytes + 2).read_to_end(&mut reply).await?;
                    if read as u64 != bytes + 2 {
                        return Err(closed());
                    }
                }
                _ => {}
            }
        }
        Ok(reply)
    }
}

fn tls_connector(files: &TlsFiles) -> Result<tokio_native_tls::TlsConnector, String> {
    let read = |parameter: &str, path: &Path| {
        std::fs::read(path).map_err(|error| format!("cannot read {parameter} {}: {error}", path.display()))
    };
    let mut builder = TlsConnector::builder();
    if let Some(path) = &files.authorities {
        let authorities = Certificate::stack_from_pem(&read("cacert", path)?).unwrap_or_default();
        if authorities.is_empty() {
            return Err(format!("cacert {} has no certificate in PEM format", path.display()));
        }
        builder.disable_built_in_roots(true);
        for authority in authorities {
            builder.add_root_certificate(authority);
        }
    }
    if let Some((certificate, key)) = &files.identity {
        let identity = Identity::from_pkcs8(&read("cert", certificate)?, &read("key", key)?);
        builder.identity(identity.map_err(|error| {
            format!("cert and key must be PEM files, and the key must be in PKCS #8 format: {error}")
        })?);
    }
    builder.build().map(Into::into).map_err(|error| format!("cannot set up TLS: {error}"))
}

/// Classifies an error reply.
fn classify(code: &str, details: &str) -> Failure {
    let denied = |command: &str| {
        refused(format!("the Redis user may not run {command} on the sink's keys; allow it with ACL SETUSER"))
    };
    // The server quotes keys and arguments, which can be a record's content or a password.
    let unquoted = details.split(['\'', '`', '"']).next().unwrap_or_default();
    let message =
        format!("Redis answered: {code} {}", unquoted.split(" script: ").next().unwrap_or_default().trim());

    match code {
        "NOCOMMAND" => denied(details.split(' ').next().unwrap_or_default()),
        "NOPERM" => match details.split_once("to run the '").and_then(|(_, rest)| rest.split_once('\'')) {
            Some((command, _)) => denied(&command.to_uppercase()),
            None => refused(
                "the Redis user may not access one of the sink's keys; allow ~oncesink:* and the keys of the \
                 operations with ACL SETUSER",
            ),
        },
        "NOAUTH" | "WRONGPASS" => {
            refused(format!("{message} Check the user in url, and the option password"))
        }
        "OOM" => Failure::new(
            Class::Transient,
            "Redis is out of memory; raise maxmemory. Keys that you delete instead are not written again. \
             The event IDs of dedupe expire only after their sink has caught up",
        ),
        "READONLY" | "MASTERDOWN" => Failure::new(Class::WrongServer, message),
        "LOADING" | "BUSY" | "MISCONF" | "NOREPLICAS" | "TRYAGAIN" => Failure::new(Class::Transient, message),
        _ if details.starts_with("max number of clients") => Failure::new(Class::Transient, message),
        _ => refused(message),
    }
}
