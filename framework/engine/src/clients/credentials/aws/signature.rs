//! Computes AWS Signature Version 4 for a request to the path `/`. This module does no I/O.

use jiff::Timestamp;
use openssl::error::ErrorStack;
use openssl::hash::MessageDigest;
use openssl::pkey::PKey;
use openssl::sha::sha256;
use openssl::sign::Signer;

use super::credentials::AwsCredentials;
use crate::clients::credentials::{TokenError, http};

/// How long a signature in a query is valid.
pub(crate) const SIGNATURE_SECONDS: u64 = 900;
const ALGORITHM: &str = "AWS4-HMAC-SHA256";
const TIME_FORMAT: &str = "%Y%m%dT%H%M%SZ";

/// The receiver of a request.
pub(crate) struct AwsService<'r> {
    /// The value of the header `Host`.
    pub(crate) host: &'r str,
    pub(crate) region: &'r str,
    pub(crate) name: &'r str,
}

impl AwsService<'_> {
    /// Returns the complete query string of a GET request, including the signature.
    pub(crate) fn signed_query(
        &self,
        query: &[(&str, &str)],
        credentials: &AwsCredentials,
        now: Timestamp,
    ) -> Result<String, TokenError> {
        let time = now.strftime(TIME_FORMAT).to_string();
        let credential = format!("{}/{}", credentials.id, self.scope(now));
        let seconds = SIGNATURE_SECONDS.to_string();

        let mut query = query.to_vec();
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
        Ok(format!("{query}&X-Amz-Signature={}", self.signature(&request, credentials, now)?))
    }

    /// Returns all headers of a POST request that calls an operation of a JSON API, including the signature.
    pub(crate) fn signed_headers(
        &self,
        operation: &str,
        body: &str,
        credentials: &AwsCredentials,
        now: Timestamp,
    ) -> Result<Vec<(&'static str, String)>, TokenError> {
        let mut headers = vec![
            ("content-type", "application/x-amz-json-1.1".to_owned()),
            ("host", self.host.to_owned()),
            ("x-amz-date", now.strftime(TIME_FORMAT).to_string()),
            ("x-amz-target", operation.to_owned()),
        ];
        headers.extend(credentials.session.clone().map(|session| ("x-amz-security-token", session)));
        headers.sort_unstable();

        let lines = String::from_iter(headers.iter().map(|(name, value)| format!("{name}:{value}\n")));
        let names = Vec::from_iter(headers.iter().map(|(name, _)| *name)).join(";");
        let request = format!("POST\n/\n\n{lines}\n{names}\n{}", hash(body));
        let signature = self.signature(&request, credentials, now)?;

        let credential = format!("{}/{}", credentials.id, self.scope(now));
        let login =
            format!("{ALGORITHM} Credential={credential}, SignedHeaders={names}, Signature={signature}");
        headers.push(("authorization", login));
        Ok(headers)
    }

    fn scope(&self, now: Timestamp) -> String {
        format!("{}/{}/{}/aws4_request", now.strftime("%Y%m%d"), self.region, self.name)
    }

    /// Signs a request that is in canonical form.
    fn signature(
        &self,
        request: &str,
        credentials: &AwsCredentials,
        now: Timestamp,
    ) -> Result<String, TokenError> {
        let scope = self.scope(now);
        let text = format!("{ALGORITHM}\n{}\n{scope}\n{}", now.strftime(TIME_FORMAT), hash(request));

        let key = format!("AWS4{}", credentials.secret).into_bytes();
        let signature = scope.split('/').chain([text.as_str()]).try_fold(key, |key, text| hmac(&key, text));
        signature
            .map(hex::encode)
            .map_err(|error| TokenError::refused(format!("OpenSSL cannot sign: {error}")))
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
    fn signatures_match_the_reference_values() {
        let service = AwsService {
            host: "kafka.eu-central-1.amazonaws.com",
            region: "eu-central-1",
            name: "kafka-cluster",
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
            let query = service
                .signed_query(
                    &[("Action", "kafka-cluster:Connect")],
                    &credentials,
                    "2026-01-02T03:04:05Z".parse().unwrap(),
                )
                .unwrap();
            assert_eq!(query.rsplit('=').next(), Some(expected));
        }
    }
}
