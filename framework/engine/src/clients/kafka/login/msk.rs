//! Creates IAM tokens for Amazon MSK. A token is a signed URL, which the broker passes to IAM for
//! verification.

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jiff::Timestamp;

use super::token::{self, Token};
use crate::clients::credentials::TokenError;
use crate::clients::credentials::aws::{AwsIdentity, AwsService, SIGNATURE_SECONDS, is_region};

/// Creates a token. It fetches fresh credentials each time, because the token expires with them and brokers
/// reject a token that expires soon.
pub(super) fn token(identity: &AwsIdentity) -> Result<Token, TokenError> {
    let credentials = identity.fresh_credentials()?;

    let host = format!("kafka.{}.amazonaws.com", identity.region);
    let service = AwsService { host: &host, region: &identity.region, name: "kafka-cluster" };
    let query =
        service.signed_query(&[("Action", "kafka-cluster:Connect")], &credentials, Timestamp::now())?;
    let url = format!("https://{host}/?{query}&User-Agent=oncesink%2F{}", env!("CARGO_PKG_VERSION"));

    let expires = token::in_seconds(SIGNATURE_SECONDS).min(credentials.expires);
    Token::new(&BASE64_URL_SAFE_NO_PAD.encode(url), expires, "the AWS credentials")
}

/// Derives the cluster's region from the broker names. It need not be the region of this machine.
pub(super) fn region_of(brokers: &str) -> Option<&str> {
    brokers.split_once(".amazonaws.com")?.0.rsplit('.').next().filter(|region| is_region(region))
}

#[cfg(test)]
mod tests {
    #[test]
    fn region_is_parsed_from_broker_names() {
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
