//! Creates IAM tokens for Amazon MSK. A token is a signed URL, which the broker passes to IAM for
//! verification.

mod credentials;
mod signature;
mod sts;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jiff::Timestamp;

use self::signature::UnsignedRequest;
use super::token::{self, Token, TokenError};

#[derive(PartialEq)]
pub(super) struct MskLogin {
    pub(super) region: String,
    /// A role to assume with the credentials that were found.
    pub(super) role: Option<String>,
    pub(super) ca: Option<String>,
}

impl MskLogin {
    /// Creates a token. It fetches fresh credentials each time, because the token expires with them and
    /// brokers reject a token that expires soon.
    pub(super) fn token(&self) -> Result<Token, TokenError> {
        let mut credentials = credentials::find(self)?;
        if let Some(role) = &self.role {
            credentials = sts::assume(self, role, &credentials)?;
        }
        let host = format!("kafka.{}.amazonaws.com", self.region);
        let query = [("Action", "kafka-cluster:Connect")];
        let request =
            UnsignedRequest { host: &host, region: &self.region, service: "kafka-cluster", query: &query };
        let query = request.signed(&credentials, Timestamp::now())?;
        let url = format!("https://{host}/?{query}&User-Agent=oncesink%2F{}", env!("CARGO_PKG_VERSION"));
        let expires = token::in_seconds(signature::SECONDS).min(credentials.expires);
        Token::new(&BASE64_URL_SAFE_NO_PAD.encode(url), expires, "the AWS credentials")
    }
}

/// Derives the cluster's region from the broker names. It need not be the region of this machine.
pub(super) fn region_of(brokers: &str) -> Option<&str> {
    brokers.split_once(".amazonaws.com")?.0.rsplit('.').next().filter(|region| is_region(region))
}

pub(super) fn is_region(text: &str) -> bool {
    text.matches('-').count() >= 2
        && text.ends_with(|c: char| c.is_ascii_digit())
        && text.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-'))
}

/// Reads an environment variable. An empty one counts as unset, as in Amazon's own tools.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_region_is_in_the_names_of_the_brokers() {
        for (brokers, region) in [
            ("b-1.shop.abc123.c2.kafka.eu-central-1.amazonaws.com:9098,b-2", Some("eu-central-1")),
            ("boot-abc.c1.kafka-serverless.us-gov-west-1.amazonaws.com:9098", Some("us-gov-west-1")),
            ("shop.eu-west-1.elb.amazonaws.com:9098", None),
            ("kafka:9098", None),
        ] {
            assert_eq!(super::region_of(brokers), region);
        }
    }
}
