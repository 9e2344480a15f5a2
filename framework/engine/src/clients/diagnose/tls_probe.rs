//! Makes a TLS handshake of our own after a driver's has failed. It shows whether the server's certificate is
//! valid and whether the server accepts ours.
//!
//! These functions block, but for no more than a few seconds. The probe sends nothing after the handshake,
//! because a late rejection by the server can be lost if the client is sending at the same time.

use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use openssl::error::ErrorStack;
use openssl::ssl::{self, HandshakeError, SslConnector, SslFiletype, SslMethod, SslVerifyMode};
use openssl::x509::X509VerifyResult;

use super::{CertificateFlaw, TlsFiles};

const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to wait after the handshake for the server to reject the client's certificate.
const REFUSAL: Duration = Duration::from_millis(700);

/// How strictly the server's certificate is verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum TlsVerification {
    Nothing,
    Authority,
    AuthorityAndName,
}

/// The result of a TLS probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsProbeResult {
    /// The handshake succeeded, and the server rejected nothing.
    Accepted,
    /// The server's certificate failed verification.
    Unverified(CertificateFlaw),
    /// The server rejected the client's certificate, or the lack of one.
    Refused,
    /// The server answered, but not with a TLS version that we support.
    ProtocolMismatch,
    /// The server could not be reached, or stopped answering.
    NoAnswer,
}

/// Opens a TCP connection with connect, read and write timeouts.
pub fn reach(host: &str, port: u16) -> io::Result<TcpStream> {
    let mut last = io::Error::from(io::ErrorKind::NotFound);
    // A URL has an IPv6 address in brackets.
    for address in (host.trim_matches(['[', ']']), port).to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, PROBE_TIMEOUT) {
            Ok(stream) => {
                stream.set_read_timeout(Some(PROBE_TIMEOUT))?;
                stream.set_write_timeout(Some(PROBE_TIMEOUT))?;
                return Ok(stream);
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Sends a request over TLS and returns the first bytes of the response, or `None` if the handshake fails or
/// nothing comes back. The server's certificate is not verified, so the request must not contain a secret.
pub fn ask_unverified(stream: TcpStream, host: &str, request: &[u8]) -> Option<Vec<u8>> {
    let mut stream = handshake(stream, host, &TlsFiles::default(), TlsVerification::Nothing).ok()?.ok()?;
    ask(&mut stream, request)
}

/// Sends a request on a stream and returns the first bytes of the response.
pub fn ask(stream: &mut (impl Read + Write), request: &[u8]) -> Option<Vec<u8>> {
    stream.write_all(request).ok()?;
    let mut answer = vec![0; 512];
    let length = stream.read(&mut answer).ok()?;
    answer.truncate(length);
    (length > 0).then_some(answer)
}

/// Makes a TLS handshake on a connection whose server expects one next.
pub fn probe_tls(stream: TcpStream, host: &str, files: &TlsFiles, verify: TlsVerification) -> TlsProbeResult {
    match handshake(stream, host, files, verify) {
        Ok(Ok(mut stream)) => {
            let _ = stream.get_ref().set_read_timeout(Some(REFUSAL));
            match stream.ssl_read(&mut [0]) {
                Err(error) if refuses(error.ssl_error()) => TlsProbeResult::Refused,
                _ => TlsProbeResult::Accepted,
            }
        }
        Ok(Err(HandshakeError::Failure(failed))) => {
            let verdict = failed.ssl().verify_result();
            if verdict != X509VerifyResult::OK && verify != TlsVerification::Nothing {
                TlsProbeResult::Unverified(certificate_flaw(verdict))
            } else if refuses(failed.error().ssl_error()) {
                TlsProbeResult::Refused
            } else if disagrees(failed.error().ssl_error()) {
                TlsProbeResult::ProtocolMismatch
            } else {
                TlsProbeResult::NoAnswer
            }
        }
        Ok(Err(_)) | Err(_) => TlsProbeResult::NoAnswer,
    }
}

fn handshake(
    stream: TcpStream,
    host: &str,
    files: &TlsFiles,
    verify: TlsVerification,
) -> Result<Result<ssl::SslStream<TcpStream>, HandshakeError<TcpStream>>, ErrorStack> {
    let mut builder = SslConnector::builder(SslMethod::tls_client())?;
    if verify == TlsVerification::Nothing {
        builder.set_verify(SslVerifyMode::NONE);
    }
    if let Some(ca) = files.ca.as_ref().filter(|ca| ca.is_file()) {
        builder.set_ca_file(ca)?;
    }
    if let (Some(certificate), Some(key)) = (&files.certificate, &files.key) {
        builder.set_certificate_chain_file(certificate)?;
        builder.set_private_key_file(key, SslFiletype::PEM)?;
    }
    let mut connection = builder.build().configure()?;
    connection.set_verify_hostname(verify == TlsVerification::AuthorityAndName);
    Ok(connection.connect(host, stream))
}

/// Returns whether the server sent something that is not a supported TLS handshake. Closing the connection
/// does not count.
fn disagrees(errors: Option<&ErrorStack>) -> bool {
    let reasons = errors.into_iter().flat_map(ErrorStack::errors).filter_map(openssl::error::Error::reason);
    reasons.into_iter().any(|reason| !reason.contains("eof"))
}

/// Returns whether these OpenSSL errors show that the server rejected the client's certificate.
fn refuses(errors: Option<&ErrorStack>) -> bool {
    let reasons = errors.into_iter().flat_map(ErrorStack::errors).filter_map(openssl::error::Error::reason);
    reasons.into_iter().any(refuses_a_certificate)
}

/// Returns whether an error message shows that the server rejected the client's certificate.
pub fn refuses_a_certificate(reason: &str) -> bool {
    reason.contains("alert")
        && ["certificate", "unknown ca", "access denied"].iter().any(|word| reason.contains(word))
}

/// Returns the meaning of a failed verification.
pub fn certificate_flaw(verdict: X509VerifyResult) -> CertificateFlaw {
    // The numbers are the error codes in OpenSSL's x509_vfy.h.
    match verdict.as_raw() {
        62..=64 => CertificateFlaw::WrongName,
        10 => CertificateFlaw::Expired,
        9 => CertificateFlaw::NotYetValid,
        _ => CertificateFlaw::UnknownCa,
    }
}
