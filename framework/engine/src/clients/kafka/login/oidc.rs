//! Fetches a token from an OAuth issuer with the client credentials grant (RFC 6749, section 4.4).

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value;
use ureq::http::Method;

use super::method::{ASSERTION, CLIENT, SCOPE, SECRET, URL};
use super::token::{self, Token};
use crate::clients::credentials::http::{self, HttpRequest};
use crate::clients::credentials::{self, TokenError};

/// The maximum number of characters that are quoted from an issuer's error message.
const QUOTED_MAX: usize = 300;

#[derive(PartialEq)]
pub(super) struct OidcIssuer {
    pub(super) url: String,
    pub(super) client: String,
    pub(super) proof: ClientCredential,
    pub(super) scope: Option<String>,
    pub(super) ca: Option<String>,
}

/// How the client authenticates with the issuer.
#[derive(PartialEq)]
pub(super) enum ClientCredential {
    Secret(String),
    /// The path of a JWT that the platform keeps up to date (RFC 7523, section 2.2).
    AssertionFile(String),
}

impl OidcIssuer {
    pub(super) fn token(&self) -> Result<Token, TokenError> {
        let answer: Value = serde_json::from_str(&self.ask()?).unwrap_or_default();
        let place = http::place(&self.url);
        let without =
            |field| TokenError::refused(format!("the response from {place} lacks {field}")).with_hint(URL);
        let text = answer["access_token"].as_str().ok_or_else(|| without("access_token"))?;
        // Some issuers send `expires_in` as a string. It is preferred to the token's own expiry time, because
        // it is correct even if the clocks differ.
        let seconds = answer["expires_in"].as_u64().or_else(|| answer["expires_in"].as_str()?.parse().ok());
        let expires = seconds.map(token::in_seconds).or_else(|| token::expiry(text));
        Token::new(text, expires.ok_or_else(|| without("expires_in"))?, place)
    }

    fn ask(&self) -> Result<String, TokenError> {
        match &self.proof {
            ClientCredential::Secret(secret) => {
                // The credentials are not percent-encoded first, so that whatever works with librdkafka works
                // here.
                let basic = BASE64_STANDARD.encode(format!("{}:{secret}", self.client));
                self.post(Some(("Authorization", &format!("Basic {basic}"))), &[], &[&basic, secret], SECRET)
            }
            ClientCredential::AssertionFile(path) => {
                let assertion = credentials::read(ASSERTION, path)?;
                let proof = [
                    ("client_id", self.client.as_str()),
                    ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
                    ("client_assertion", &assertion),
                ];
                self.post(None, &proof, &[&assertion], ASSERTION)
            }
        }
    }

    /// Posts the token request. `key` names the option that supplied the client's credentials.
    fn post(
        &self,
        header: Option<(&str, &str)>,
        proof: &[(&str, &str)],
        secrets: &[&str],
        key: &str,
    ) -> Result<String, TokenError> {
        let mut form = [&[("grant_type", "client_credentials")], proof].concat();
        form.extend(self.scope.as_deref().map(|scope| ("scope", scope)));
        let call =
            HttpRequest { method: Method::POST, url: &self.url, header, form: &form, ca: self.ca.as_deref() };
        let mut keys = URL.to_owned();
        let answer = call.send(|body| {
            let words = error_message(body, secrets)?;
            // The response is an OAuth error, so the URL is right.
            keys = format!("{CLIENT}, {key} and {SCOPE}");
            Some(words)
        });
        answer.map_err(|error| error.with_hint(&keys))
    }
}

/// Extracts an issuer's error message. Secrets are masked, because an issuer may echo the request.
fn error_message(body: &str, secrets: &[&str]) -> Option<String> {
    let answer: Value = serde_json::from_str(body).ok()?;
    let words =
        Vec::from_iter(["error", "error_description"].iter().filter_map(|field| answer[field].as_str()));
    let words = secrets.iter().fold(words.join(": "), |words, secret| words.replace(secret, "***"));
    Some(words.lines().next()?.chars().take(QUOTED_MAX).collect())
}
