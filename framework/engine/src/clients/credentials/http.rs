//! Sends one HTTP request to a service that issues tokens or credentials.
//!
//! It must not quote a query string in a message.

use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ureq::Agent;
use ureq::http::{Method, Request, Uri};
use ureq::tls::{PemItem, RootCerts, TlsConfig, TlsProvider, parse_pem};

use super::{TokenError, read};
use crate::clients::http::client_config;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);
/// The option of `[kafka]` with the CA certificates for these requests.
pub(crate) const CA: &str = "https.ca.location";
const BODY_MAX: u64 = 1 << 20;

/// Every character except those that RFC 3986 calls unreserved. AWS signatures need exactly this set.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

#[derive(Default)]
pub(crate) struct HttpRequest<'c> {
    pub(crate) method: Method,
    pub(crate) url: &'c str,
    pub(crate) header: Option<(&'c str, &'c str)>,
    pub(crate) form: &'c [(&'c str, &'c str)],
    /// A file of CA certificates that replaces those of the system.
    pub(crate) ca: Option<&'c str>,
}

impl HttpRequest<'_> {
    /// Sends the request, and returns the body of a successful response. For an error response, `quote`
    /// selects the part of the body that may be shown.
    pub(crate) fn send(&self, quote: impl FnOnce(&str) -> Option<String>) -> Result<String, TokenError> {
        let place = place(self.url);
        if parse(self.url).is_none() {
            return Err(TokenError::refused("the address is not a valid HTTP URL".to_owned()));
        }
        let (status, body) = self.exchange(&self.agent()?).map_err(|error| match error.to_string() {
            words if words.contains("certificate verify failed") => TokenError::refused(format!(
                "the certificate of {place} is not trusted; set {CA} to a file with its CA certificate, or \
                 SSL_CERT_FILE if the login is not for Kafka ({words})"
            )),
            words => TokenError::transient(format!("{place} does not answer ({words})")),
        })?;
        if status == 200 {
            return Ok(body);
        }
        let quoted = quote(&body).map(|words| format!(" ({words})")).unwrap_or_default();
        let is_refusal = !matches!(status, 408 | 429 | 500..);
        Err(TokenError { why: format!("{place} answers with HTTP {status}{quoted}"), is_refusal })
    }

    fn agent(&self) -> Result<Agent, TokenError> {
        let tls = TlsConfig::builder().provider(TlsProvider::NativeTls).root_certs(authorities(self.ca)?);
        Ok(client_config(self.url, tls.build()).timeout_global(Some(TIMEOUT)).build().new_agent())
    }

    fn exchange(&self, agent: &Agent) -> Result<(u16, String), ureq::Error> {
        let mut request = Request::builder().method(&self.method).uri(self.url);
        if let Some((name, value)) = self.header {
            request = request.header(name, value);
        }
        let mut answer = if self.method == Method::GET {
            agent.run(request.body(())?)?
        } else {
            let request = request.header("Content-Type", "application/x-www-form-urlencoded");
            agent.run(request.body(encoded(self.form))?)?
        };
        let body = answer.body_mut().with_config().limit(BODY_MAX).read_to_vec()?;
        Ok((answer.status().as_u16(), String::from_utf8_lossy(&body).into_owned()))
    }
}

/// Parses an HTTP or HTTPS URL, and rejects one that contains a user name.
pub(crate) fn parse(url: &str) -> Option<Uri> {
    let uri: Uri = url.parse().ok()?;
    (matches!(uri.scheme_str()?, "http" | "https") && !uri.authority()?.as_str().contains('@')).then_some(uri)
}

/// Returns a URL without its query string, so that it is safe to show.
pub(crate) fn place(url: &str) -> &str {
    url.split_once('?').map_or(url, |(place, _)| place)
}

/// Encodes pairs as a form body or a query string.
pub(crate) fn encoded(pairs: &[(&str, &str)]) -> String {
    let pairs = pairs.iter().map(|(name, value)| format!("{name}={}", utf8_percent_encode(value, ESCAPED)));
    Vec::from_iter(pairs).join("&")
}

fn authorities(file: Option<&str>) -> Result<RootCerts, TokenError> {
    // "probe" is librdkafka's value for the system's CA certificates.
    let Some(file) = file.filter(|file| *file != "probe") else { return Ok(RootCerts::PlatformVerifier) };
    let pem = read(CA, file).map_err(|error| TokenError::refused(error.why))?;
    let found =
        Vec::from_iter(parse_pem(pem.as_bytes()).map_while(Result::ok).filter_map(|item| match item {
            PemItem::Certificate(certificate) => Some(certificate),
            _ => None,
        }));
    if found.is_empty() {
        return Err(TokenError::refused(format!("{CA} = {file}: no certificate in PEM format")));
    }
    Ok(RootCerts::new_with_certs(&found))
}
