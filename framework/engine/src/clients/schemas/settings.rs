//! The address of a registry, the credentials for it, and how its answers are treated.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ureq::http::Uri;

use super::http;
use crate::clients::credentials::aws::{self, AwsIdentity};
use crate::util::secret::Secret;

/// The options of `[schema_registry]`. Secrets and files are read again whenever the registry is contacted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistrySettings {
    pub(super) urls: Vec<String>,
    /// The user name for basic authentication. It requires `password`.
    pub username: Option<Secret>,
    /// The password for basic authentication. It requires `username`.
    pub password: Option<Secret>,
    /// A bearer token, as an alternative to `username` and `password`.
    pub token: Option<Secret>,
    /// The path of a PEM file with CA certificates, which replace those of the system.
    pub ca: Option<String>,
    /// The path of a PEM file with the client certificate.
    pub certificate: Option<String>,
    /// The path of a PEM file with the client certificate's private key.
    pub key: Option<String>,
    /// Extra HTTP headers for every request, by name.
    pub headers: BTreeMap<String, Secret>,
    /// How long a sink waits for a schema that the registry does not have, before its records count as bad.
    /// The default is one minute, and the maximum is one day.
    pub unknown_schema_wait: Duration,
    /// The names of schema rules that are not a reason to refuse records. Encrypted fields are then stored as
    /// ciphertext.
    pub ignore_rules: Vec<String>,
    /// The AWS region, if the registry is AWS Glue. It is taken from a URL in `amazonaws.com`.
    pub glue_region: Option<String>,
    /// The ARN of a role to assume before asking AWS Glue.
    pub glue_role: Option<String>,
}

impl RegistrySettings {
    pub(crate) const WAIT_MAX: Duration = Duration::from_secs(24 * 3600);

    /// Creates settings without credentials, for one URL or for several that are separated by commas.
    ///
    /// # Errors
    ///
    /// Returns what is wrong with a URL, without quoting it.
    pub fn new(urls: &str) -> Result<Self, String> {
        if urls.contains('@') {
            return Err("the URL must not contain credentials. Set username and password instead".to_owned());
        }

        let urls: Vec<String> =
            urls.split(',').map(|url| url.trim().trim_end_matches('/').to_owned()).collect();
        if !urls.iter().all(|url| is_plain(url)) {
            return Err(
                "expected URLs such as \"https://registry:8081\", separated by commas and without ? or #"
                    .to_owned(),
            );
        }

        let first_host = urls[0].parse::<Uri>().ok().and_then(|uri| Some(uri.host()?.to_ascii_lowercase()));
        let glue_region = first_host.and_then(|host| Some(aws::region_in_host(&host, "glue")?.to_owned()));
        Ok(Self {
            urls,
            glue_region,
            glue_role: None,
            username: None,
            password: None,
            token: None,
            ca: None,
            certificate: None,
            key: None,
            headers: BTreeMap::new(),
            unknown_schema_wait: Duration::from_secs(60),
            ignore_rules: Vec::new(),
        })
    }

    /// Returns whose credentials sign the requests, if the registry is AWS Glue.
    pub(super) fn glue_identity(&self) -> Option<AwsIdentity> {
        let region = self.glue_region.clone()?;
        Some(AwsIdentity {
            region,
            role: self.glue_role.clone(),
            role_option: "schema_registry.glue_role",
            ca: None,
        })
    }

    /// Returns whether requests may identify a user. Any extra header can hold a credential.
    pub(super) fn may_log_in(&self) -> bool {
        self.username.is_some()
            || self.token.is_some()
            || self.certificate.is_some()
            || !self.headers.is_empty()
            || self.glue_region.is_some()
    }

    pub(super) fn check(&self) -> Result<(), String> {
        let mut names = BTreeSet::new();
        for (name, value) in &self.headers {
            let mistake = |why: &str| format!("header {name:?}: {why}");
            let (normalized, _) = http::header(name, value.expose()).map_err(mistake)?;
            if normalized == "authorization" && (self.token.is_some() || self.username.is_some()) {
                return Err(mistake(
                    "it cannot be combined with token or username, which set the same header",
                ));
            }
            if !names.insert(normalized.to_string()) {
                return Err(mistake("it is given twice, because header names are not case-sensitive"));
            }
        }
        self.check_glue()?;
        Ok(self.check_options()?)
    }

    fn check_glue(&self) -> Result<(), &'static str> {
        let has_other_login = self.username.is_some() || self.token.is_some() || !self.headers.is_empty();
        let has_path = |url: &String| url.parse::<Uri>().is_ok_and(|uri| uri.path() != "/");

        match (self.glue_region.as_deref(), self.glue_role.as_deref()) {
            (None, None) => Ok(()),
            (None, Some(_)) => Err("glue_role needs a url of AWS Glue, or glue_region"),
            (Some(region), _) if !aws::is_region(region) => {
                Err("glue_region must be a region such as \"eu-west-1\"")
            }
            (_, Some(role)) if !aws::is_role(role) => {
                Err("glue_role must have the form arn:aws:iam::ACCOUNT:role/NAME")
            }
            _ if has_other_login => {
                Err("AWS Glue uses AWS credentials; remove username, password, token and headers")
            }
            _ if self.urls.iter().any(has_path) => Err(
                "the url of AWS Glue has no path; write for instance \"https://glue.eu-west-1.amazonaws.com\"",
            ),
            _ => Ok(()),
        }
    }

    fn check_options(&self) -> Result<(), &'static str> {
        let files = || [&self.ca, &self.certificate, &self.key].into_iter().flatten();
        if self.token.is_some() && self.username.is_some() {
            Err("token and username cannot both be set")
        } else if self.username.is_some() != self.password.is_some() {
            Err("username and password must be set together")
        } else if self.certificate.is_some() != self.key.is_some() {
            Err("certificate and key must be set together")
        } else if files().any(|file| file.contains("-----BEGIN")) {
            Err("ca, certificate and key must be file names, not the contents of the files")
        } else if files().next().is_some() && !self.urls.iter().all(|url| url.starts_with("https://")) {
            Err("ca, certificate and key require a url that begins with https://")
        } else if self.unknown_schema_wait > Self::WAIT_MAX {
            Err("unknown_schema_wait must not be longer than one day")
        } else {
            Ok(())
        }
    }
}

fn is_plain(url: &str) -> bool {
    let Ok(uri) = url.parse::<Uri>() else { return false };
    // A port that is not a number would be ignored silently.
    let has_place = uri.authority().is_some_and(|place| {
        !place.host().is_empty() && (place.port().is_some() || place.as_str() == place.host())
    });
    has_place && matches!(uri.scheme_str(), Some("http" | "https")) && !url.contains(['?', '#'])
}
