//! Creates the tokens with which a database user of Amazon RDS logs in through IAM.
//!
//! A token is a signed URL that serves as the password for 15 minutes. Whoever has it can log in, so the
//! stores send it only to a server whose certificate and host name they have verified.

use jiff::Timestamp;

use super::{AwsIdentity, AwsService, is_region, is_role, region_in_host};
use crate::clients::credentials::TokenError;
use crate::model::error::{Class, Failure};

/// The parameters `aws_iam`, `aws_region` and `aws_role` of a database URL.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RdsIamLogin {
    /// Whether the login uses IAM.
    pub is_enabled: bool,
    /// The region, if it is not the one in the host name.
    pub region: Option<String>,
    /// A role to assume with the credentials that were found.
    pub role: Option<String>,
}

impl RdsIamLogin {
    /// Checks the parameters for one host of the URL.
    ///
    /// # Errors
    /// Returns the problem and its fix.
    pub fn check(&self, host: &str) -> Result<(), String> {
        if self.is_enabled {
            self.identity(host).map(drop)
        } else if self.region.is_some() || self.role.is_some() {
            Err("the url has aws_region or aws_role without aws_iam=true; add that, or remove them"
                .to_owned())
        } else {
            Ok(())
        }
    }

    /// Checks that no password is given beside the token.
    ///
    /// # Errors
    /// Returns the problem and its fix.
    pub fn refuse_password(&self, has_password: bool) -> Result<(), String> {
        if self.is_enabled && has_password {
            return Err("with aws_iam=true, a token replaces the password; remove the password".to_owned());
        }
        Ok(())
    }

    fn identity(&self, host: &str) -> Result<AwsIdentity, String> {
        let host = host.to_ascii_lowercase();
        let region = self.region.as_deref().or_else(|| region_in_host(&host, "rds"));
        let Some(region) = region.filter(|region| is_region(region)) else {
            return Err(
                "aws_iam=true needs the region of the database; use its endpoint in rds.amazonaws.com as \
                        the host, or add a parameter such as aws_region=eu-west-1"
                    .to_owned(),
            );
        };
        if self.role.as_deref().is_some_and(|role| !is_role(role)) {
            return Err(
                "the url's parameter aws_role must have the form arn:aws:iam::ACCOUNT:role/NAME".to_owned()
            );
        }
        Ok(AwsIdentity {
            region: region.to_owned(),
            role: self.role.clone(),
            role_option: "aws_role",
            ca: None,
        })
    }

    /// Returns a new token for one connection, or `None` if the login does not use IAM.
    ///
    /// # Errors
    /// Fails if there are no AWS credentials, or if the service that issues them is unavailable.
    pub async fn token(&self, host: &str, port: u16, user: &str) -> Result<Option<String>, Failure> {
        if !self.is_enabled {
            return Ok(None);
        }
        let identity = self.identity(host).map_err(Failure::fatal)?;
        let address = format!("{}:{port}", host.to_ascii_lowercase());
        let user = user.to_owned();

        // A detached thread does not delay the end of the process if a request for credentials hangs.
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let sign = move || drop(sender.send(sign(&identity, &address, &user)));
        let unavailable = |why: String| Failure::new(Class::Transient, format!("no IAM token: {why}"));
        std::thread::Builder::new()
            .name("iam".into())
            .spawn(sign)
            .map_err(|error| unavailable(error.to_string()))?;

        match receiver.await.map_err(|error| unavailable(error.to_string()))? {
            Ok(token) => Ok(Some(token)),
            Err(TokenError { why, is_refusal: false }) => Err(unavailable(why)),
            Err(TokenError { why, .. }) => {
                Err(Failure { class: Class::Fatal, refused: true, ..unavailable(why) })
            }
        }
    }

    /// Adds to a rejected login what an IAM login needs.
    pub fn explain(&self, mut failure: Failure) -> Failure {
        if self.is_enabled && failure.sql_state.as_deref().is_some_and(|state| state.starts_with("28")) {
            failure.message += ". The password was an IAM token. It needs a policy that allows rds-db:connect, a \
                                database user that is set up for IAM, and the database's own endpoint as the host";
        }
        failure
    }
}

fn sign(identity: &AwsIdentity, address: &str, user: &str) -> Result<String, TokenError> {
    let credentials = identity.credentials()?;

    let service = AwsService { host: address, region: &identity.region, name: "rds-db" };
    let query =
        service.signed_query(&[("Action", "connect"), ("DBUser", user)], &credentials, Timestamp::now())?;
    Ok(format!("{address}/?{query}"))
}
