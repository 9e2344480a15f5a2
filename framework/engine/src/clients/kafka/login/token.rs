//! A token with its expiry time, and the error for when none can be obtained.

use std::ffi::CString;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jiff::Timestamp;

use super::method::TOKEN_FILE;
use crate::clients::credentials::{TokenError, read};

pub(super) struct Token {
    pub(super) text: CString,
    pub(super) expires: Timestamp,
}

impl Token {
    pub(super) fn new(text: &str, expires: Timestamp, from: &str) -> Result<Self, TokenError> {
        // These are the characters that RFC 6750 allows in a token.
        let is_token =
            !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-._~+/=".contains(c));
        let Some(text) = CString::new(text).ok().filter(|_| is_token) else {
            return Err(TokenError::refused(format!(
                "{from} must provide only the token: one line, without quotes, JSON or the word Bearer"
            )));
        };
        if expires <= Timestamp::now() {
            return Err(TokenError::transient(format!(
                "the token from {from} expired at {expires}. Renew it, or correct this machine's clock"
            )));
        }
        Ok(Self { text, expires })
    }

    pub(super) fn from_file(path: &str) -> Result<Self, TokenError> {
        let text = read(TOKEN_FILE, path)?;
        // Only the broker knows when an opaque token expires.
        Self::new(&text, expiry(&text).unwrap_or_else(|| in_seconds(3600)), &format!("{TOKEN_FILE} = {path}"))
    }

    pub(super) fn left(&self) -> Duration {
        self.expires.duration_since(Timestamp::now()).try_into().unwrap_or_default()
    }
}

pub(super) fn in_seconds(seconds: u64) -> Timestamp {
    Timestamp::now().checked_add(Duration::from_secs(seconds)).unwrap_or(Timestamp::MAX)
}

/// Returns the expiry time of a JWT. Its signature is not checked, because the broker does that.
pub(super) fn expiry(token: &str) -> Option<Timestamp> {
    let claims = BASE64_URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?.trim_end_matches('=')).ok()?;
    let claims: serde_json::Value = serde_json::from_slice(&claims).ok()?;
    Timestamp::from_second(claims["exp"].as_f64()? as i64).ok()
}
