//! Opens a stream to a server for a login that we relay, although the driver could have connected by itself.
//!
//! Invariant: the stream is encrypted and verified exactly as a session with the same options is. Without a
//! CA file, it therefore uses the driver's own TLS client.

use std::io;
use std::path::PathBuf;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_util::FutureExt;
use oncesink_engine::internal::ca_file::ConnectError;
use oncesink_engine::internal::diagnose::{TlsFiles, TlsVerification};
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx_core::net::tls::{self, CertificateInput, TlsConfig};
use sqlx_core::net::{self, Socket, SocketHost, SocketIntoBox};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::{encryption, url};

/// A connection on which the server expects a startup packet.
pub(super) trait ServerStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> ServerStream for S {}

/// Connects to the server, and makes the TLS handshake that the options ask for.
pub(super) async fn open(options: &PgConnectOptions) -> Result<Box<dyn ServerStream>, ConnectError> {
    if encryption::needs_ca_file(options) {
        return Ok(Box::new(encryption::verify_with_ca_file(options).await?));
    }

    let host = options.get_host().trim_matches(['[', ']']);
    let mut plain = DriverStream(reach(options, host).await?);
    let mode = options.get_ssl_mode();
    if matches!(mode, PgSslMode::Disable | PgSslMode::Allow) {
        return Ok(Box::new(plain));
    }
    if !encryption::ask_for_tls(&mut plain).await? {
        return match mode {
            PgSslMode::Prefer => Ok(Box::new(plain)),
            _ => Err(ConnectError::no_tls()),
        };
    }

    let connector = tls_connector(options).await?;
    Ok(Box::new(DriverStream(tls::handshake(plain.0, host, &connector, SocketIntoBox).boxed().await?)))
}

async fn reach(options: &PgConnectOptions, host: &str) -> Result<Box<dyn Socket>, sqlx::Error> {
    let port = options.get_port();
    if encryption::is_local(options) {
        let directory = options.get_socket().cloned().unwrap_or_else(|| host.into());
        return net::connect_uds(directory.join(encryption::socket_name(port)), SocketIntoBox).boxed().await;
    }

    let address = url::host_address(options).map_or(SocketHost::Str(host), SocketHost::from);
    net::connect_tcp(address, port, SocketIntoBox).boxed().await
}

async fn tls_connector(options: &PgConnectOptions) -> Result<tls::TlsConnector, sqlx::Error> {
    let TlsFiles { ca, certificate, key } = encryption::files(options);
    let input = |path: PathBuf| CertificateInput::from(path.display().to_string());
    let [ca, certificate, key] = [ca, certificate, key].map(|path| path.map(input));

    let verification = encryption::verification(options);
    tls::connector(TlsConfig {
        accept_invalid_certs: verification == TlsVerification::Nothing,
        accept_invalid_hostnames: verification != TlsVerification::AuthorityAndName,
        root_cert_path: ca.as_ref(),
        client_cert_path: certificate.as_ref(),
        client_key_path: key.as_ref(),
    })
    .await
}

/// Gives a socket of the driver the I/O traits of tokio.
struct DriverStream(Box<dyn Socket>);

impl AsyncRead for DriverStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            match self.0.try_read(&mut buffer.initialize_unfilled()) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    ready!(self.0.poll_read_ready(context))?;
                }
                read => return Poll::Ready(read.map(|length| buffer.advance(length))),
            }
        }
    }
}

impl AsyncWrite for DriverStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        loop {
            match self.0.try_write(bytes) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    ready!(self.0.poll_write_ready(context))?;
                }
                written => return Poll::Ready(written),
            }
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll_shutdown(context)
    }
}
