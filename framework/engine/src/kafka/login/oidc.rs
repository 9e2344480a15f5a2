//! A token from an issuer, by the grant of client credentials (RFC 6749, section 4.4).

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value;
use ureq::http::Method;

use super::http::{self, Call};
use super::method::{ASSERTION, CLIENT, SCOPE, SECRET, URL};
use super::token::{self, NoToken, Token};

/// Of an issuer's own words.
const QUOTED_MAX: usize = 300;

#[derive(PartialEq)]
pub(super) struct Issuer {
    pub(super) url: String,
    pub(super) client: String,
    pub(super) proof: Proof,
    pub(super) scope: Option<String>,
    pub(super) ca: Option<String>,
}

/// How the client shows who it is.
#[derive(PartialEq)]
pub(super) enum Proof {
    Secret(String),
    /// A JWT that the platform keeps fresh (RFC 7523, section 2.2).
    AssertionFile(String),
}

impl Issuer {
    pub(super) fn token(&self) -> Result<Token, NoToken> {
        let answer: Value = serde_json::from_str(&self.ask()?).unwrap_or_default();
        let place = http::place(&self.url);
        let without =
            |field| NoToken::refused(format!("the response from {place} lacks {field}")).look_at(URL);
        let text = answer["access_token"].as_str().ok_or_else(|| without("access_token"))?;
        // Some write it as a string. It comes first, since it holds also where the clocks differ.
        let seconds = answer["expires_in"].as_u64().or_else(|| answer["expires_in"].as_str()?.parse().ok());
        let expires = seconds.map(token::in_seconds).or_else(|| token::expiry(text));
        Token::new(text, expires.ok_or_else(|| without("expires_in"))?, place)
    }

    fn ask(&self) -> Result<String, NoToken> {
        match &self.proof {
            Proof::Secret(secret) => {
                // Not escaped first, as in librdkafka: what works there works here.
                let basic = BASE64_STANDARD.encode(format!("{}:{secret}", self.client));
                self.post(Some(("Authorization", &format!("Basic {basic}"))), &[], &[&basic, secret], SECRET)
            }
            Proof::AssertionFile(path) => {
                let assertion = token::read(ASSERTION, path)?;
                let proof = [
                    ("client_id", self.client.as_str()),
                    ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
                    ("client_assertion", &assertion),
                ];
                self.post(None, &proof, &[&assertion], ASSERTION)
            }
        }
    }

    /// `key` is where the proof comes from.
    fn post(
        &self,
        header: Option<(&str, &str)>,
        proof: &[(&str, &str)],
        secrets: &[&str],
        key: &str,
    ) -> Result<String, NoToken> {
        let mut form = [&[("grant_type", "client_credentials")], proof].concat();
        form.extend(self.scope.as_deref().map(|scope| ("scope", scope)));
        let call = Call { method: Method::POST, url: &self.url, header, form: &form, ca: self.ca.as_deref() };
        let mut keys = URL.to_owned();
        let answer = call.send(|body| {
            let words = complaint(body, secrets)?;
            // It speaks as an issuer, so the address is right.
            keys = format!("{CLIENT}, {key} and {SCOPE}");
            Some(words)
        });
        answer.map_err(|lack| lack.look_at(&keys))
    }
}

/// An issuer may repeat what it was sent.
fn complaint(body: &str, secrets: &[&str]) -> Option<String> {
    let answer: Value = serde_json::from_str(body).ok()?;
    let words =
        Vec::from_iter(["error", "error_description"].iter().filter_map(|field| answer[field].as_str()));
    let words = secrets.iter().fold(words.join(": "), |words, secret| words.replace(secret, "***"));
    Some(words.lines().next()?.chars().take(QUOTED_MAX).collect())
}
