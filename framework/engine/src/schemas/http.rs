//! One GET to a registry, with the login and the certificates as their files have them now.
//!
//! Must not: follow a redirect, which would take the login elsewhere, or quote a body, which may echo it.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use openssl::pkey::PKey;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use ureq::Agent;
use ureq::http::HeaderValue;
use ureq::tls::{Certificate, ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig, TlsProvider, parse_pem};

use super::RegistrySettings;
use crate::config::Secret;
use crate::kafka::proxy_for;

/// Until the next URL is asked.
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);
/// When none has answered: a registry that is only slow gets through.
pub(super) const TIMEOUT_AGAIN: Duration = Duration::from_secs(30);
/// Of an answer, and of a schema with its references.
pub(super) const BYTES_MAX: usize = 16 << 20;
const MEND_URL: &str = "mend schema_registry.url (Apicurio's ends with /apis/ccompat/v7)";

pub(super) struct Http {
    agents: Vec<(String, Agent)>,
    login: Option<HeaderValue>,
}

#[derive(Deserialize)]
struct Refusal {
    error_code: u32,
}

impl Http {
    pub(super) fn new(settings: &RegistrySettings, timeout: Duration) -> Result<Self, String> {
        let tls = tls(settings)?;
        let agent = |url: &String| {
            let config =
                Agent::config_builder().tls_config(tls.clone()).max_redirects(0).http_status_as_error(false);
            let config = config.proxy(url.parse().ok().and_then(|uri| proxy_for(&uri)));
            let config = config.timeout_connect(Some(TIMEOUT)).timeout_global(Some(timeout));
            (url.clone(), config.build().new_agent())
        };
        Ok(Self { agents: settings.urls.iter().map(agent).collect(), login: login(settings)? })
    }

    /// None where a registry says that it has no such subject, version or schema. Errors go on behind the registry's name.
    pub(super) fn get<T: DeserializeOwned>(&self, url: &str, path: &str) -> Result<Option<T>, String> {
        let (status, body) = self.exchange(url, path).map_err(|error| unanswered(&error))?;
        let code = || serde_json::from_slice(&body).map(|Refusal { error_code }| error_code);
        match status {
            200 => serde_json::from_slice(&body)
                .map(Some)
                .map_err(|_| format!("answers, but not as a registry does; {MEND_URL}")),
            404 if matches!(code(), Ok(40401..=40403)) => Ok(None),
            404 if path.starts_with("/schemas/guids/") => {
                Err(format!("knows no GUIDs (HTTP 404); {MEND_URL}"))
            }
            401 | 403 => Err(format!(
                "refuses the login (HTTP {status}); mend username and password, or token, in [schema_registry], or grant the right to read"
            )),
            408 | 429 | 500.. => Err(format!("is not available (HTTP {status})")),
            _ => Err(format!("answers with HTTP {status}, not as a registry does; {MEND_URL}")),
        }
    }

    fn exchange(&self, url: &str, path: &str) -> Result<(u16, Vec<u8>), ureq::Error> {
        let (_, agent) = self.agents.iter().find(|(its, _)| its == url).ok_or(ureq::Error::HostNotFound)?;
        let mut request = agent
            .get(format!("{url}{path}"))
            .header("Accept", "application/vnd.schemaregistry.v1+json, application/json");
        if let Some(login) = &self.login {
            request = request.header("Authorization", login);
        }
        let mut answer = request.call()?;
        let body = answer.body_mut().with_config().limit(BYTES_MAX as u64).read_to_vec()?;
        Ok((answer.status().as_u16(), body))
    }
}

fn unanswered(error: &ureq::Error) -> String {
    match error.to_string() {
        _ if matches!(error, ureq::Error::BodyExceedsLimit(_)) => {
            format!("answers with more than {} MiB", BYTES_MAX >> 20)
        }
        words if words.contains("certificate verify failed") => {
            format!(
                "has a certificate that is not believed; schema_registry.ca names the authority ({words})"
            )
        }
        words if words.contains("alert") => {
            format!("refuses the connection; it may want schema_registry.certificate and key ({words})")
        }
        words => format!("does not answer ({words}); start it, or mend schema_registry.url"),
    }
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
        Err(format!("schema_registry.{key}: {file} has no certificate in PEM form"))
    } else {
        Ok(found)
    }
}

/// The client takes PKCS #8 alone. Without a passphrase OpenSSL would ask the terminal for one.
fn private_key(file: &str) -> Result<PrivateKey<'static>, String> {
    let key = PKey::private_key_from_pem_passphrase(&read("key", file)?, b"");
    let pem = key.and_then(|key| key.private_key_to_pem_pkcs8()).ok();
    pem.and_then(|pem| PrivateKey::from_pem(&pem).ok())
        .ok_or_else(|| format!("schema_registry.key: {file} has no unencrypted key in PEM form"))
}
