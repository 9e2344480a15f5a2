//! Sends requests to a registry, with the credentials and certificates that their files hold at that time.
//!
//! It must not follow a redirect, which would send the credentials elsewhere, or quote a body, which may echo
//! them.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use openssl::pkey::PKey;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use ureq::http::header::{ACCEPT, AUTHORIZATION};
use ureq::http::{HeaderMap, HeaderName, HeaderValue, Response};
use ureq::tls::{Certificate, ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig, TlsProvider, parse_pem};
use ureq::{Agent, Body};

use super::RegistrySettings;
use crate::clients::http::client_config;
use crate::util::secret::Secret;

/// The timeout of a request, after which the next URL is tried.
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);
/// The longer timeout after all URLs have failed, so that a registry that is merely slow can respond.
pub(super) const TIMEOUT_AGAIN: Duration = Duration::from_secs(30);
/// The maximum size of a response, and of a schema together with its references.
pub(super) const BYTES_MAX: usize = 16 << 20;
const CHECK_URL: &str = "Check schema_registry.url (Apicurio's ends with /apis/ccompat/v7)";
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');
/// The error for HTTP 403, where it is known to mean a missing permission.
pub(super) const FORBIDDEN: &str = "denies access (HTTP 403). Grant the login read permission, or check the \
                                    credentials and headers in [schema_registry]";

pub(super) struct HttpClient {
    agents: Vec<(String, Agent)>,
    headers: HeaderMap,
}

pub(super) enum RegistryReply<T> {
    Found(T),
    /// The registry says that it has no such subject, version or schema.
    NotFound,
    /// HTTP 403. Some registries also use it for a schema that does not exist.
    Forbidden,
}

#[derive(Deserialize)]
struct ErrorResponse {
    error_code: u32,
}

impl HttpClient {
    pub(super) fn new(settings: &RegistrySettings, timeout: Duration) -> Result<Self, String> {
        let tls = tls(settings)?;
        let agent = |url: &String| {
            let config = client_config(url, tls.clone());
            let config = config.timeout_connect(Some(TIMEOUT)).timeout_global(Some(timeout));
            (url.clone(), config.build().new_agent())
        };
        Ok(Self { agents: settings.urls.iter().map(agent).collect(), headers: headers(settings)? })
    }

    /// Sends a GET request and parses the response. An error completes the sentence "the schema registry
    /// ...".
    pub(super) fn get<T: DeserializeOwned>(&self, url: &str, path: &str) -> Result<RegistryReply<T>, String> {
        let (status, body) = self.answer(url, path)?;
        let code = || serde_json::from_slice(&body).map(|ErrorResponse { error_code }| error_code);
        match status {
            200 => serde_json::from_slice(&body)
                .map(RegistryReply::Found)
                .map_err(|_| format!("answers, but not as a registry does. {CHECK_URL}")),
            404 if matches!(code(), Ok(40401..=40403)) => Ok(RegistryReply::NotFound),
            404 if path.starts_with("/schemas/guids/") => {
                Err(format!("does not support schema GUIDs (HTTP 404). {CHECK_URL}"))
            }
            403 => Ok(RegistryReply::Forbidden),
            _ => Err(format!("answers with HTTP {status}, not as a registry does. {CHECK_URL}")),
        }
    }

    /// Sends a request that not every registry implements or permits. Returns `None` if this one does not.
    pub(super) fn get_if_supported<T: DeserializeOwned>(
        &self,
        url: &str,
        path: &str,
    ) -> Result<Option<T>, String> {
        let (status, body) = self.answer(url, path)?;
        Ok(serde_json::from_slice(&body).ok().filter(|_| status == 200))
    }

    /// Returns the status and the body, unless the registry is unavailable or does not accept the login.
    fn answer(&self, url: &str, path: &str) -> Result<(u16, Vec<u8>), String> {
        match self.exchange(url, path).map_err(|error| unanswered(&error))? {
            (401, _) => Err("refuses the login (HTTP 401). Check username and password, or token, in \
                             [schema_registry]"
                .to_owned()),
            (status @ (408 | 429 | 500 | 502..), _) => Err(format!("is not available (HTTP {status})")),
            answer => Ok(answer),
        }
    }

    fn exchange(&self, url: &str, path: &str) -> Result<(u16, Vec<u8>), ureq::Error> {
        let mut request = self.agent(url)?.get(format!("{url}{path}"));
        for (name, value) in &self.headers {
            request = request.header(name, value);
        }
        status_and_body(request.call()?)
    }

    /// Sends a POST request that has only these headers. Returns the status and the body of the response.
    pub(super) fn post(
        &self,
        url: &str,
        headers: &[(&str, String)],
        body: &str,
    ) -> Result<(u16, Vec<u8>), String> {
        let answer = self.agent(url).and_then(|agent| {
            let request = agent.post(format!("{url}/"));
            headers.iter().fold(request, |request, (name, value)| request.header(*name, value)).send(body)
        });
        answer.and_then(status_and_body).map_err(|error| unanswered(&error))
    }

    fn agent(&self, url: &str) -> Result<&Agent, ureq::Error> {
        let found = self.agents.iter().find(|(its, _)| its == url);
        found.map(|(_, agent)| agent).ok_or(ureq::Error::HostNotFound)
    }
}

fn status_and_body(mut answer: Response<Body>) -> Result<(u16, Vec<u8>), ureq::Error> {
    let body = answer.body_mut().with_config().limit(BYTES_MAX as u64).read_to_vec()?;
    Ok((answer.status().as_u16(), body))
}

fn unanswered(error: &ureq::Error) -> String {
    match error.to_string() {
        _ if matches!(error, ureq::Error::BodyExceedsLimit(_)) => {
            format!("returns more than {} MiB", BYTES_MAX >> 20)
        }
        words if words.contains("certificate verify failed") => {
            format!(
                "has a certificate that is not trusted ({words}). Set schema_registry.ca to its certificate authority"
            )
        }
        words if words.contains("alert") => {
            format!(
                "refuses the TLS connection ({words}). It may require schema_registry.certificate and key"
            )
        }
        words => {
            format!("does not answer ({words}). Check that it is running, and check schema_registry.url")
        }
    }
}

/// Escapes a subject for a path or a query.
pub(super) fn escaped(subject: &str) -> PercentEncode<'_> {
    utf8_percent_encode(subject, ESCAPED)
}

fn headers(settings: &RegistrySettings) -> Result<HeaderMap, String> {
    let mut headers = HeaderMap::new();
    headers
        .insert(ACCEPT, HeaderValue::from_static("application/vnd.schemaregistry.v1+json, application/json"));
    // Confluent's own clients send this to say that they accept the newer members of an answer.
    headers.insert("confluent-accept-unknown-properties", HeaderValue::from_static("true"));
    if let Some(login) = login(settings)? {
        headers.insert(AUTHORIZATION, login);
    }
    for (name, secret) in &settings.headers {
        let header = secret.current().and_then(|value| Ok(header(name, &value)?));
        let (name, value) = header.map_err(|why| format!("schema_registry.headers.{name}: {why}"))?;
        headers.insert(name, value);
    }
    Ok(headers)
}

/// Validates an extra header. The error does not quote the value, which may be a secret.
pub(super) fn header(name: &str, value: &str) -> Result<(HeaderName, HeaderValue), &'static str> {
    let name = HeaderName::try_from(name).map_err(|_| "this is not a valid name for an HTTP header")?;
    let value = HeaderValue::from_str(value.trim()).ok().filter(|_| value.is_ascii());
    let mut value = value.ok_or("the value must be one line of ASCII text")?;
    value.set_sensitive(true);
    Ok((name, value))
}

fn login(settings: &RegistrySettings) -> Result<Option<HeaderValue>, String> {
    let read =
        |key: &str, secret: &Secret| secret.current().map_err(|why| format!("schema_registry.{key}: {why}"));
    let text = match (&settings.token, &settings.username, &settings.password) {
        (Some(token), ..) => format!("Bearer {}", read("token", token)?.trim()),
        (None, Some(name), Some(password)) => {
            let both = format!("{}:{}", read("username", name)?, read("password", password)?);
            format!("Basic {}", BASE64_STANDARD.encode(both))
        }
        _ => return Ok(None),
    };
    let mut login =
        HeaderValue::from_str(&text).map_err(|_| "schema_registry.token must be one line of text")?;
    login.set_sensitive(true);
    Ok(Some(login))
}

fn tls(settings: &RegistrySettings) -> Result<TlsConfig, String> {
    let authorities = match &settings.ca {
        Some(file) => RootCerts::new_with_certs(&certificates("ca", file)?),
        None => RootCerts::PlatformVerifier,
    };
    let identity = match (&settings.certificate, &settings.key) {
        (Some(chain), Some(key)) => {
            Some(ClientCert::new_with_certs(&certificates("certificate", chain)?, private_key(key)?))
        }
        _ => None,
    };
    Ok(TlsConfig::builder()
        .provider(TlsProvider::NativeTls)
        .root_certs(authorities)
        .client_cert(identity)
        .build())
}

fn read(key: &str, file: &str) -> Result<Vec<u8>, String> {
    std::fs::read(file).map_err(|error| format!("schema_registry.{key}: cannot read {file}: {error}"))
}

fn certificates(key: &str, file: &str) -> Result<Vec<Certificate<'static>>, String> {
    let pem = read(key, file)?;
    let found = Vec::from_iter(parse_pem(&pem).map_while(Result::ok).filter_map(|item| match item {
        PemItem::Certificate(certificate) => Some(certificate),
        _ => None,
    }));
    if found.is_empty() {
        Err(format!("schema_registry.{key}: {file} contains no certificate in PEM format"))
    } else {
        Ok(found)
    }
}

/// Loads a private key as PKCS #8, the only format that the HTTP client accepts. The empty passphrase keeps
/// OpenSSL from prompting on the terminal.
fn private_key(file: &str) -> Result<PrivateKey<'static>, String> {
    let key = PKey::private_key_from_pem_passphrase(&read("key", file)?, b"");
    let pem = key.and_then(|key| key.private_key_to_pem_pkcs8()).ok();
    pem.and_then(|pem| PrivateKey::from_pem(&pem).ok())
        .ok_or_else(|| format!("schema_registry.key: {file} contains no unencrypted key in PEM format"))
}
