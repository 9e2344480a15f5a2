//! Where a registry is, and who we are to it.

use ureq::http::Uri;

use crate::config::Secret;

/// The keys of `[schema_registry]`. Secrets and files are read again whenever the registry is asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistrySettings {
    pub(super) urls: Vec<String>,
    /// With `password`.
    pub username: Option<Secret>,
    /// With `username`.
    pub password: Option<Secret>,
    /// A bearer token, in place of both.
    pub token: Option<Secret>,
    /// A PEM file of authorities, in place of the system's.
    pub ca: Option<String>,
    /// A PEM file with our own certificate.
    pub certificate: Option<String>,
    /// A PEM file with its key.
    pub key: Option<String>,
}

impl RegistrySettings {
    /// A registry without a login, at one URL or at several with commas between them.
    ///
    /// # Errors
    /// What is wrong with a URL, without quoting it.
    pub fn new(urls: &str) -> Result<Self, String> {
        if urls.contains('@') {
            return Err("a login does not go into the URL; write username and password".to_owned());
        }
        let urls: Vec<String> =
            urls.split(',').map(|url| url.trim().trim_end_matches('/').to_owned()).collect();
        if !urls.iter().all(|url| is_plain(url)) {
            return Err(
                "expected URLs such as \"https://registry:8081\", without ? or #, with commas between them"
                    .to_owned(),
            );
        }
        Ok(Self { urls, username: None, password: None, token: None, ca: None, certificate: None, key: None })
    }

    pub(super) fn check(&self) -> Result<(), &'static str> {
        let files = || [&self.ca, &self.certificate, &self.key].into_iter().flatten();
        if self.token.is_some() && self.username.is_some() {
            Err("token and username exclude each other")
        } else if self.username.is_some() != self.password.is_some() {
            Err("username and password go together")
        } else if self.certificate.is_some() != self.key.is_some() {
            Err("certificate and key go together")
        } else if files().any(|file| file.contains("-----BEGIN")) {
            Err("ca, certificate and key are the names of files, not their text")
        } else if files().next().is_some() && !self.urls.iter().all(|url| url.starts_with("https://")) {
            Err("ca, certificate and key need a url with https://")
        } else {
            Ok(())
        }
    }
}

fn is_plain(url: &str) -> bool {
    let Ok(uri) = url.parse::<Uri>() else { return false };
    // A port that is no number would be passed over in silence.
    let has_place = uri.authority().is_some_and(|place| {
        !place.host().is_empty() && (place.port().is_some() || place.as_str() == place.host())
    });
    has_place && matches!(uri.scheme_str(), Some("http" | "https")) && !url.contains(['?', '#'])
}
