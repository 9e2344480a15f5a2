//! Finds AWS credentials and signs requests with them, for MSK, Glue and RDS.

mod credentials;
mod rds;
mod signature;
mod sts;

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use jiff::{SignedDuration, Timestamp};

pub(crate) use self::credentials::AwsCredentials;
pub use self::rds::RdsIamLogin;
pub(crate) use self::signature::{AwsService, SIGNATURE_SECONDS};
use super::TokenError;

/// Temporary credentials are replaced this long before they expire.
const RENEW_BEFORE: SignedDuration = SignedDuration::from_mins(5);

/// The result of the last request for each identity, and when it arrived.
type RecentCredentials = BTreeMap<AwsIdentity, (Instant, Result<AwsCredentials, TokenError>)>;
static RECENT: Mutex<RecentCredentials> = Mutex::new(BTreeMap::new());

/// Says whose credentials sign a request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AwsIdentity {
    pub(crate) region: String,
    /// A role to assume with the credentials that were found.
    pub(crate) role: Option<String>,
    /// The option that names this role, for messages.
    pub(crate) role_option: &'static str,
    pub(crate) ca: Option<String>,
}

impl AwsIdentity {
    /// Finds credentials, and assumes the role if there is one. It may send requests, and then blocks.
    pub(crate) fn fresh_credentials(&self) -> Result<AwsCredentials, TokenError> {
        let own = credentials::find(self)?;
        match &self.role {
            Some(role) => sts::assume(self, role, &own),
            None => Ok(own),
        }
    }

    /// Does the same as [`fresh_credentials`](Self::fresh_credentials), but reuses temporary credentials until
    /// they are about to expire. Callers that wait at the same time share one request, even if it fails.
    pub(crate) fn credentials(&self) -> Result<AwsCredentials, TokenError> {
        let asked = Instant::now();
        let mut recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);

        // Keys without an expiry time are read again, because their file may have changed.
        let lasts = |credentials: &AwsCredentials| {
            credentials.expires != Timestamp::MAX && credentials.expires > Timestamp::now() + RENEW_BEFORE
        };
        if let Some((arrived, result)) = recent.get(self)
            && (*arrived > asked || result.as_ref().is_ok_and(lasts))
        {
            return result.clone();
        }

        let earlier = recent.remove(self).and_then(|(_, result)| result.ok());
        let result = self.fresh_credentials().or_else(|error| during_outage(earlier, error));
        recent.insert(self.clone(), (Instant::now(), result.clone()));
        result
    }
}

/// Keeps temporary credentials until they expire, unless their renewal was refused.
fn during_outage(earlier: Option<AwsCredentials>, error: TokenError) -> Result<AwsCredentials, TokenError> {
    let is_valid = |earlier: &AwsCredentials| (Timestamp::now()..Timestamp::MAX).contains(&earlier.expires);
    earlier.filter(|earlier| !error.is_refusal && is_valid(earlier)).ok_or(error)
}

/// Returns the region in the host name of a service, such as `db.abc.eu-west-1.rds.amazonaws.com`.
pub(crate) fn region_in_host<'h>(host: &'h str, service: &str) -> Option<&'h str> {
    let labels = host.strip_suffix(".amazonaws.com").or_else(|| host.strip_suffix(".amazonaws.com.cn"))?;
    if !labels.split('.').any(|label| label.trim_end_matches("-fips") == service) {
        return None;
    }
    labels.rsplit('.').take(2).find(|label| is_region(label))
}

pub(crate) fn is_role(text: &str) -> bool {
    text.starts_with("arn:") && text.contains(":role/")
}

pub(crate) fn is_region(text: &str) -> bool {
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
    use super::*;

    #[test]
    fn valid_temporary_credentials_outlast_a_failed_renewal() {
        let are_kept = |expires| {
            let earlier = AwsCredentials { id: String::new(), secret: String::new(), session: None, expires };
            during_outage(Some(earlier), TokenError::transient("no answer".to_owned())).is_ok()
        };

        assert!(are_kept(Timestamp::now() + RENEW_BEFORE));
        assert!(!are_kept(Timestamp::now() - RENEW_BEFORE));
        assert!(!are_kept(Timestamp::MAX));
    }

    #[test]
    fn region_is_read_only_from_hosts_of_the_service() {
        for (host, service, region) in [
            ("my-db-1.abc123.eu-west-1.rds.amazonaws.com", "rds", Some("eu-west-1")),
            ("db.cluster-abc.rds.cn-north-1.amazonaws.com.cn", "rds", Some("cn-north-1")),
            ("glue-fips.us-gov-west-1.amazonaws.com", "glue", Some("us-gov-west-1")),
            ("vpce-0a-b1.glue.eu-west-1.vpce.amazonaws.com", "glue", Some("eu-west-1")),
            ("registry-123.eu-west-1.elb.amazonaws.com", "glue", None),
            ("glue.eu-west-1.example.com", "glue", None),
        ] {
            assert_eq!(region_in_host(host, service), region, "{host}");
        }
    }
}
