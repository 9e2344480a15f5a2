//! Makes a TLS connection that trusts only the authorities in a CA file.
//!
//! The files are read for each connection, so replaced ones take effect. The system's authorities are never
//! loaded.

use std::error::Error;
use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::pin::Pin;

use openssl::error::ErrorStack;
use openssl::nid::Nid;
use openssl::pkey::PKey;
use openssl::ssl::{Ssl, SslContext, SslMethod, SslMode, SslVerifyMode, SslVersion};
use openssl::x509::verify::X509CheckFlags;
use openssl::x509::{X509, X509Ref, X509VerifyResult};
use tokio::net::TcpStream;
use tokio_openssl::SslStream;

use super::ConnectError;
use crate::clients::diagnose::{
    self, CertificateFlaw, TlsFiles, TlsOptionNames, TlsProbeResult, TlsVerification,
};

/// A TLS connection to a server whose certificate has been verified.
pub type VerifiedStream = SslStream<TcpStream>;

/// Where a server is.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)]
pub struct ServerAddress<'a> {
    /// The name that its certificate must have.
    pub host: &'a str,
    /// The address to connect to instead of resolving the host.
    pub ip: Option<IpAddr>,
    pub port: u16,
}

/// A connection to a server before its TLS handshake.
pub struct UnverifiedServer {
    /// The connection, on which the database's protocol must first ask for TLS.
    pub stream: TcpStream,
    client: Ssl,
    host: String,
    files: TlsFiles,
    names: TlsOptionNames,
}

impl UnverifiedServer {
    /// Reads the files and opens the TCP connection.
    pub async fn reach(
        address: ServerAddress<'_>,
        files: TlsFiles,
        verification: TlsVerification,
        names: TlsOptionNames,
    ) -> Result<Self, ConnectError> {
        // A URL has an IPv6 address in brackets.
        let host = address.host.trim_matches(['[', ']']).to_owned();

        let reading = tokio::task::spawn_blocking(move || (context(&files), files));
        let (context, files) = reading.await.map_err(ConnectError::tls)?;
        let context = context.map_err(|error| unusable_files(&*error, &files, &names))?;
        let client = client(&context, &host, verification).map_err(ConnectError::tls)?;

        let stream = match address.ip {
            Some(ip) => TcpStream::connect((ip, address.port)).await?,
            None => TcpStream::connect((host.as_str(), address.port)).await?,
        };
        stream.set_nodelay(true)?;
        Ok(Self { stream, client, host, files, names })
    }

    /// Makes the handshake, after the server has agreed to TLS.
    pub async fn verify(self) -> Result<VerifiedStream, ConnectError> {
        let mut stream = SslStream::new(self.client, self.stream).map_err(ConnectError::tls)?;
        let Err(error) = Pin::new(&mut stream).connect().await else { return Ok(stream) };

        let verdict = stream.ssl().verify_result();
        if verdict == X509VerifyResult::OK {
            return Err(error.into_io_error().map_or_else(ConnectError::tls, ConnectError::from));
        }

        let flaw = TlsProbeResult::Unverified(diagnose::certificate_flaw(verdict));
        let reason = diagnose::explain_probe(&flaw, &self.host, &self.files, &self.names);
        Err(ConnectError::refused(reason.unwrap_or_else(|| verdict.to_string())))
    }
}

type FileError = Box<dyn Error + Send + Sync>;

/// Returns a context with the authorities and the client's certificate. It blocks while it reads them.
fn context(files: &TlsFiles) -> Result<SslContext, FileError> {
    let mut context = SslContext::builder(SslMethod::tls_client())?;
    context.set_min_proto_version(Some(SslVersion::TLS1_2))?;
    context.set_verify(SslVerifyMode::PEER);
    // An asynchronous write may be repeated from another buffer.
    context.set_mode(SslMode::ACCEPT_MOVING_WRITE_BUFFER | SslMode::ENABLE_PARTIAL_WRITE);
    context.set_read_ahead(true);

    for authority in certificates(files.ca.as_deref().ok_or("there is no CA file")?)? {
        context.cert_store_mut().add_cert(authority)?;
    }

    if let (Some(certificate), Some(key)) = (&files.certificate, &files.key) {
        let mut chain = certificates(certificate)?;
        context.set_certificate(&chain.remove(0))?;
        for intermediate in chain {
            context.add_extra_chain_cert(intermediate)?;
        }

        // Without a passphrase, OpenSSL would ask for one on the terminal.
        let key = PKey::private_key_from_pem_passphrase(&read(key)?, b"")?;
        context.set_private_key(&key)?;
        context.check_private_key()?;
    }
    Ok(context.build())
}

/// Returns the certificates in a file, of which there is at least one.
fn certificates(path: &Path) -> Result<Vec<X509>, FileError> {
    let found = X509::stack_from_pem(&read(path)?)?;
    if found.is_empty() { Err("a file has no certificate".into()) } else { Ok(found) }
}

/// Reads a PEM file. The driver also accepts the text itself in a variable such as `PGSSLROOTCERT`.
fn read(path: &Path) -> io::Result<Vec<u8>> {
    match path.to_str().filter(|text| text.trim_start().starts_with("-----BEGIN")) {
        Some(text) => Ok(text.into()),
        None => std::fs::read(path),
    }
}

fn unusable_files(error: &dyn Error, files: &TlsFiles, names: &TlsOptionNames) -> ConnectError {
    ConnectError::refused(diagnose::flaw(files, names).unwrap_or_else(|| {
        let TlsOptionNames { ca, certificate, key, .. } = names;
        format!(
            "a file in {ca}, {certificate} or {key} cannot be used: {error}. If the key is encrypted, convert it \
             with: openssl pkcs8 -topk8 -nodes -in KEY"
        )
    }))
}

fn client(context: &SslContext, host: &str, verification: TlsVerification) -> Result<Ssl, ErrorStack> {
    let mut client = Ssl::new(context)?;
    let ip = host.parse::<IpAddr>().ok();
    if ip.is_none() {
        client.set_hostname(host)?;
    }

    if verification != TlsVerification::AuthorityAndName {
        return Ok(client);
    }
    let Some(ip) = ip else {
        client.param_mut().set_hostflags(X509CheckFlags::NO_PARTIAL_WILDCARDS);
        client.param_mut().set_host(host)?;
        return Ok(client);
    };

    let host = host.to_owned();
    client.param_mut().set_ip(ip)?;
    client.set_verify_callback(SslVerifyMode::PEER, move |is_valid, chain| {
        let is_named = diagnose::certificate_flaw(chain.error()) == CertificateFlaw::WrongName
            && chain.current_cert().is_some_and(|certificate| names_address(certificate, &host));
        if is_named {
            chain.set_error(X509VerifyResult::OK);
        }
        is_valid || is_named
    });
    Ok(client)
}

/// Returns whether a certificate has an IP address as text. Unlike OpenSSL, psql accepts that as a DNS name,
/// and as the common name of a certificate that lists no address.
fn names_address(certificate: &X509Ref, address: &str) -> bool {
    let names = Vec::from_iter(certificate.subject_alt_names().into_iter().flatten());
    let common_name = certificate.subject_name().entries_by_nid(Nid::COMMONNAME).next();

    names.iter().any(|name| name.dnsname() == Some(address))
        || names.iter().all(|name| name.ipaddress().is_none())
            && common_name.is_some_and(|name| name.data().as_slice() == address.as_bytes())
}
