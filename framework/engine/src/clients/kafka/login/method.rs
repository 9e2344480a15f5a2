//! Determines the token login from the options in `[kafka]`. The options use librdkafka's names where those
//! exist.
//!
//! Invariant: an option that is set either has an effect or is rejected. This module must not read files or
//! use the network.

use std::ffi::CString;
use std::time::Duration;

use super::oidc::{ClientCredential, OidcIssuer};
use super::token::Token;
use super::{kerberos, msk};
use crate::clients::credentials::TokenError;
use crate::clients::credentials::aws::{self, AwsIdentity};
use crate::clients::credentials::http::{self, CA};

pub(crate) const METHOD: &str = "sasl.oauthbearer.method";
pub(super) const URL: &str = "sasl.oauthbearer.token.endpoint.url";
pub(super) const CLIENT: &str = "sasl.oauthbearer.client.id";
pub(super) const SECRET: &str = "sasl.oauthbearer.client.secret";
pub(super) const ASSERTION: &str = "sasl.oauthbearer.client.assertion.file";
pub(super) const SCOPE: &str = "sasl.oauthbearer.scope";
pub(super) const TOKEN_FILE: &str = "sasl.oauthbearer.token.file";
const ROLE: &str = "sasl.oauthbearer.aws.role.arn";
const REGION: &str = "sasl.oauthbearer.aws.region";
const EXTENSIONS: &str = "sasl.oauthbearer.extensions";
const PROTOCOL: &str = "security.protocol";

/// The options that are handled here and are never passed to librdkafka.
pub(crate) const KEYS: [&str; 11] =
    [METHOD, URL, CLIENT, SECRET, ASSERTION, SCOPE, TOKEN_FILE, ROLE, CA, REGION, EXTENSIONS];

/// The method for Amazon MSK.
pub(crate) const MSK: &str = "aws-msk-iam";
const METHODS: &str = "oidc, file or aws-msk-iam";
const NO_MECHANISM: &str = "sasl.mechanism is not set; set it to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER \
     or, for Kerberos, GSSAPI";

/// A function that returns the value of an option.
pub(super) type OptionLookup<'k> = dyn Fn(&str) -> Option<&'k str> + 'k;

#[derive(Debug, thiserror::Error)]
#[error("{key:?}: {what}")]
pub(crate) struct LoginOptionError {
    /// The option to blame, which is always one that the user has set.
    pub(crate) key: &'static str,
    what: String,
}

pub(super) fn mistake(key: &'static str, what: impl Into<String>) -> LoginOptionError {
    LoginOptionError { key, what: what.into() }
}

#[derive(PartialEq)]
pub(crate) struct TokenLogin {
    source: TokenSource,
    /// The SASL extensions, alternating between names and values.
    pub(super) extensions: Vec<CString>,
}

#[derive(PartialEq)]
enum TokenSource {
    Issuer(OidcIssuer),
    File(String),
    Msk(AwsIdentity),
}

impl TokenLogin {
    /// Reads the login from the options. Returns `None` if we do not have to supply tokens.
    pub(crate) fn read(get: &OptionLookup<'_>) -> Result<Option<Self>, LoginOptionError> {
        let Some(method) = method(get)? else {
            return only(get, &[], "without sasl.mechanism = \"OAUTHBEARER\"").map(|()| None);
        };
        let (source, keys): (_, &[&str]) = match method.to_ascii_lowercase().as_str() {
            "oidc" => (issuer(get)?, &[METHOD, URL, CLIENT, SECRET, ASSERTION, SCOPE, CA, EXTENSIONS]),
            "file" => (TokenSource::File(needed(get, TOKEN_FILE)?), &[METHOD, TOKEN_FILE, EXTENSIONS]),
            MSK => (msk(get)?, &[METHOD, REGION, ROLE, CA]),
            _ => return Err(mistake(METHOD, format!("unknown value; write {METHODS}"))),
        };
        only(get, keys, &format!("with {METHOD} = {method:?}"))?;
        let extensions = get(EXTENSIONS).map_or(Some(Vec::new()), extensions);
        let extensions = extensions.ok_or_else(|| {
            mistake(
                EXTENSIONS,
                "write name=value,name=value in ASCII; a name may contain only letters and must not be auth",
            )
        })?;
        Ok(Some(Self { source, extensions }))
    }

    /// Fetches a token. This call blocks.
    pub(super) fn token(&self) -> Result<Token, TokenError> {
        match &self.source {
            TokenSource::Issuer(issuer) => issuer.token(),
            TokenSource::File(path) => Token::from_file(path),
            TokenSource::Msk(identity) => msk::token(identity),
        }
    }

    /// Returns the longest time between renewals. It is short for a file, which is cheap to read and can
    /// change without notice.
    pub(super) fn pause_max(&self) -> Duration {
        Duration::from_secs(if matches!(self.source, TokenSource::File(_)) { 10 } else { 12 * 3600 })
    }
}

pub(super) fn uses_sasl(get: &OptionLookup<'_>) -> bool {
    get(PROTOCOL).is_some_and(|protocol| protocol.trim().to_ascii_lowercase().starts_with("sasl"))
}

/// Returns the name under which the mechanism is set. librdkafka has two.
pub(super) fn mechanism_key(get: &OptionLookup<'_>) -> &'static str {
    if get("sasl.mechanisms").is_some() { "sasl.mechanisms" } else { "sasl.mechanism" }
}

fn method<'k>(get: &OptionLookup<'k>) -> Result<Option<&'k str>, LoginOptionError> {
    let with_sasl = uses_sasl(get);
    let key = mechanism_key(get);
    match get(key).map(|mechanism| mechanism.trim().to_ascii_uppercase()).as_deref() {
        None if with_sasl => Err(mistake(PROTOCOL, NO_MECHANISM)),
        Some("GSSAPI" | "KERBEROS") if with_sasl => kerberos::check(get).map(|()| None),
        Some("AWS_MSK_IAM") => Err(mistake(key, format!("write OAUTHBEARER, and {METHOD} = {MSK:?}"))),
        Some("OAUTHBEARER") => match get(METHOD) {
            _ if get(key) != Some("OAUTHBEARER") => Err(mistake(key, "write exactly OAUTHBEARER")),
            // In this development mode librdkafka creates unsigned tokens itself.
            None if get("enable.sasl.oauthbearer.unsecure.jwt") == Some("true") => Ok(None),
            None => Err(mistake(key, format!("OAUTHBEARER needs a token source; set {METHOD} to {METHODS}"))),
            Some(_) if !with_sasl => {
                Err(mistake(key, format!("OAUTHBEARER needs {PROTOCOL} = \"SASL_SSL\"")))
            }
            method => Ok(method),
        },
        _ => Ok(None),
    }
}

fn only(get: &OptionLookup<'_>, used: &[&str], when: &str) -> Result<(), LoginOptionError> {
    let idle = KEYS.into_iter().find(|key| get(key).is_some() && !used.contains(key));
    idle.map_or(Ok(()), |key| Err(mistake(key, format!("it has no effect {when}"))))
}

fn needed(get: &OptionLookup<'_>, key: &'static str) -> Result<String, LoginOptionError> {
    match get(key) {
        None => Err(mistake(METHOD, format!("this method needs {key}"))),
        Some("") => Err(mistake(key, "it must not be empty")),
        Some(value) => Ok(value.to_owned()),
    }
}

fn issuer(get: &OptionLookup<'_>) -> Result<TokenSource, LoginOptionError> {
    let (url, client) = (needed(get, URL)?, needed(get, CLIENT)?);
    if http::parse(&url).is_none() {
        return Err(mistake(URL, "write https://host/path, without user and password"));
    }
    let proof = match (get(SECRET), get(ASSERTION)) {
        (_, None) => ClientCredential::Secret(needed(get, SECRET)?),
        (None, Some(_)) => ClientCredential::AssertionFile(needed(get, ASSERTION)?),
        _ => return Err(mistake(ASSERTION, format!("set either this option or {SECRET}, not both"))),
    };
    let [scope, ca] = [SCOPE, CA].map(|key| get(key).map(str::to_owned));
    Ok(TokenSource::Issuer(OidcIssuer { url, client, proof, scope, ca }))
}

fn msk(get: &OptionLookup<'_>) -> Result<TokenSource, LoginOptionError> {
    let Some(region) = get(REGION).or_else(|| msk::region_of(get("bootstrap.servers")?)) else {
        return Err(mistake(
            METHOD,
            format!("the region cannot be derived from the broker names; set {REGION}"),
        ));
    };
    if !aws::is_region(region) {
        return Err(mistake(REGION, "write a region such as eu-central-1"));
    }
    if get(ROLE).is_some_and(|role| !role.starts_with("arn:")) {
        return Err(mistake(ROLE, "write arn:aws:iam::ACCOUNT:role/NAME"));
    }
    let [role, ca] = [ROLE, CA].map(|key| get(key).map(str::to_owned));
    Ok(TokenSource::Msk(AwsIdentity { region: region.to_owned(), role, role_option: ROLE, ca }))
}

/// Parses SASL extensions. Returns `None` if RFC 7628 does not allow them.
fn extensions(text: &str) -> Option<Vec<CString>> {
    let mut all = Vec::new();
    for pair in text.split(',') {
        let (name, value) = pair.split_once('=').map(|(name, value)| (name.trim(), value.trim()))?;
        let is_name = !["", "auth"].contains(&name) && name.chars().all(|c| c.is_ascii_alphabetic());
        if !is_name || value.is_empty() || !value.chars().all(|c| matches!(c, ' '..='~')) {
            return None;
        }
        all.extend([CString::new(name).ok()?, CString::new(value).ok()?]);
    }
    Some(all)
}
