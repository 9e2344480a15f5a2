//! Computes AWS Signature Version 4 for a GET of `/` that has the signature in its query. This module does no
//! I/O.

use jiff::Timestamp;
use openssl::error::ErrorStack;
use openssl::hash::MessageDigest;
use openssl::pkey::PKey;
use openssl::sha::sha256;
use openssl::sign::Signer;

use super::credentials::AwsCredentials;
use crate::clients::kafka::login::{TokenError, http};

/// How long a signature is valid.
pub(super) const SECONDS: u64 = 900;
const ALGORITHM: &str = "AWS4-HMAC-SHA256";

pub(super) struct UnsignedRequest<'r> {
    pub(super) host: &'r str,
    pub(super) region: &'r str,
    pub(super) service: &'r str,
    pub(super) query: &'r [(&'r str, &'r str)],
}

impl UnsignedRequest<'_> {
    /// Returns the complete query string, including the signature.
    pub(super) fn signed(&self, credentials: &AwsCredentials, now: Timestamp) -> Result<String, TokenError> {
        let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
        let scope = format!("{}/{}/{}/aws4_request", now.strftime("%Y%m%d"), self.region, self.service);
        let (credential, seconds) = (format!("{}/{scope}", credentials.id), SECONDS.to_string());
        let mut query = self.query.to_vec();
        query.extend([
            ("X-Amz-Algorithm", ALGORITHM),
            ("X-Amz-Credential", &credential),
            ("X-Amz-Date", &time),
            ("X-Amz-Expires", &seconds),
            ("X-Amz-SignedHeaders", "host"),
        ]);
        query.extend(credentials.session.as_deref().map(|session| ("X-Amz-Security-Token", session)));
        query.sort_unstable();
        let query = http::encoded(&query);
        let request = format!("GET\n/\n{query}\nhost:{}\n\nhost\n{}", self.host, hash(""));
        let text = format!("{ALGORITHM}\n{time}\n{scope}\n{}", hash(&request));
        let key = format!("AWS4{}", credentials.secret).into_bytes();
        let signature = scope.split('/').chain([text.as_str()]).try_fold(key, |key, text| hmac(&key, text));
        let signature =
            signature.map_err(|error| TokenError::refused(format!("OpenSSL cannot sign: {error}")))?;
        Ok(format!("{query}&X-Amz-Signature={}", hex::encode(signature)))
    }
}

fn hash(text: &str) -> String {
    crate::clients::kafka::keep_openssl_at_exit();
    hex::encode(sha256(text.as_bytes()))
}

fn hmac(key: &[u8], text: &str) -> Result<Vec<u8>, ErrorStack> {
    let key = PKey::hmac(key)?;
    Signer::new(MessageDigest::sha256(), &key)?.sign_oneshot_to_vec(text.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values were computed by botocore's `SigV4QueryAuth`, which Amazon's signer for Python
    /// uses.
    #[test]
    fn it_signs_as_amazon_does() {
        let request = UnsignedRequest {
            host: "kafka.eu-central-1.amazonaws.com",
            region: "eu-central-1",
            service: "kafka-cluster",
            query: &[("Action", "kafka-cluster:Connect")],
        };
        for (session, expected) in [
            (None, "87e4323160f17d0cf4db5fa4c9517f0f7d3fc8404fc177fc68f6a20f81a5115a"),
            (Some("a+b/c~d*e f=="), "1b20776604d1eaf1a82fb0416d6ae748aa08ba967ca20454ceb2275357e580d7"),
        ] {
            let session = session.map(str::to_owned);
            let credentials = AwsCredentials {
                id: "ID".into(),
                secret: "se/cr+et".into(),
                session,
                expires: Timestamp::MAX,
            };
            let query = request.signed(&credentials, "2026-01-02T03:04:05Z".parse().unwrap()).unwrap();
            assert_eq!(query.rsplit('=').next(), Some(expected));
        }
    }
}
