//! Finds AWS credentials in the environment, a profile, or the role of the pod, task or instance.
//!
//! Invariant: the first source that is configured decides. If it fails, the next one is not tried, because
//! that would be another identity, such as the node's.

use std::collections::HashMap;
use std::path::Path;

use jiff::Timestamp;
use ureq::http::Method;

use super::{AwsIdentity, sts, variable};
use crate::clients::credentials::http::{self, HttpRequest};
use crate::clients::credentials::{TokenError, read};

const SOURCES: &str = "AWS_ACCESS_KEY_ID, AWS_PROFILE, or the role of the service account, task or instance";

#[derive(Clone)]
pub(crate) struct AwsCredentials {
    pub(super) id: String,
    pub(super) secret: String,
    pub(super) session: Option<String>,
    pub(crate) expires: Timestamp,
}

impl AwsCredentials {
    /// Builds temporary credentials from a response whose fields `get` returns. `session` names the field of
    /// the session token, which differs between services.
    pub(super) fn temporary(
        get: impl Fn(&str) -> Option<String>,
        session: &str,
        from: &str,
    ) -> Result<Self, TokenError> {
        let without = |name: &str| TokenError::transient(format!("the response from {from} lacks {name}"));
        let field = |name| get(name).ok_or_else(|| without(name));
        Ok(Self {
            id: field("AccessKeyId")?,
            secret: field("SecretAccessKey")?,
            session: Some(field(session)?),
            expires: field("Expiration")?.parse().map_err(|_| without("a time in Expiration"))?,
        })
    }

    /// Reads static credentials. Environment variables and profiles use the same names.
    fn written(get: impl Fn(&str) -> Option<String>) -> Option<Self> {
        let (id, secret) = (get("AWS_ACCESS_KEY_ID")?, get("AWS_SECRET_ACCESS_KEY")?);
        Some(Self { id, secret, session: get("AWS_SESSION_TOKEN"), expires: Timestamp::MAX })
    }
}

pub(super) fn find(identity: &AwsIdentity) -> Result<AwsCredentials, TokenError> {
    if variable("AWS_ACCESS_KEY_ID").or_else(|| variable("AWS_SECRET_ACCESS_KEY")).is_some() {
        let half = || TokenError::refused("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY".to_owned());
        return AwsCredentials::written(variable).ok_or_else(half);
    }
    if let Some(file) = variable(sts::WEB_IDENTITY) {
        return sts::by_web_identity(identity, &file);
    }
    if let Some(credentials) = from_profile()? {
        return Ok(credentials);
    }
    let of_task =
        variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI").map(|path| format!("http://169.254.170.2{path}"));
    if let Some(url) = of_task.or_else(|| variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")) {
        return from_container(&url).map_err(|error| error.with_hint("the role of the task or pod"));
    }
    if variable("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Err(TokenError::refused("there are no AWS credentials".to_owned()).with_hint(SOURCES));
    }
    from_instance().map_err(|error| error.with_hint(SOURCES))
}

fn from_profile() -> Result<Option<AwsCredentials>, TokenError> {
    const FILE: &str = "AWS_SHARED_CREDENTIALS_FILE";
    let usual =
        || Some(format!("{}/.aws/credentials", variable("HOME")?)).filter(|file| Path::new(file).exists());
    let text = variable(FILE).or_else(usual).map(|file| read(FILE, &file)).transpose()?;
    let named = variable("AWS_PROFILE");
    let name = named.as_deref().unwrap_or("default");
    let keys = section(&text.unwrap_or_default(), name);
    match AwsCredentials::written(|key| keys.get(key).cloned()) {
        None if keys.is_empty() && named.is_none() => Ok(None),
        Some(credentials) if !keys.contains_key("ROLE_ARN") => Ok(Some(credentials)),
        _ => Err(TokenError::refused(format!(
            "the AWS profile {name} has no plain access keys in the credentials file; SSO, \
             credential_process and role_arn are not supported. Set the variables printed by: aws configure \
             export-credentials --format env"
        ))),
    }
}

/// Returns the entries of one section of a credentials file, with their keys in upper case.
fn section(text: &str, name: &str) -> HashMap<String, String> {
    let head = format!("[{name}]");
    let lines = text.lines().map(str::trim).skip_while(|line| !line.starts_with(&head)).skip(1);
    let lines = lines.take_while(|line| !line.starts_with('[')).filter(|line| !line.starts_with(['#', ';']));
    let pairs = lines.filter_map(|line| line.split_once('='));
    pairs.map(|(key, value)| (key.trim().to_ascii_uppercase(), value.trim().to_owned())).collect()
}

/// Fetches the credentials of an ECS task or of EKS Pod Identity.
fn from_container(url: &str) -> Result<AwsCredentials, TokenError> {
    const FILE: &str = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
    let pass = variable(FILE).map(|file| read(FILE, &file)).transpose()?;
    let pass = pass.or_else(|| variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"));
    fetch(url, pass.as_deref().map(|pass| ("Authorization", pass)))
}

/// Fetches the credentials of an EC2 instance from version 2 of its metadata service.
fn from_instance() -> Result<AwsCredentials, TokenError> {
    let base =
        variable("AWS_EC2_METADATA_SERVICE_ENDPOINT").unwrap_or_else(|| "http://169.254.169.254".to_owned());
    let base = base.trim_end_matches('/');
    let (url, header) =
        (format!("{base}/latest/api/token"), Some(("X-aws-ec2-metadata-token-ttl-seconds", "60")));
    let pass =
        HttpRequest { method: Method::PUT, url: &url, header, ..HttpRequest::default() }.send(|_| None)?;
    let header = Some(("X-aws-ec2-metadata-token", pass.trim()));
    let roles = format!("{base}/latest/meta-data/iam/security-credentials/");
    let role = HttpRequest { url: &roles, header, ..HttpRequest::default() }.send(|_| None)?;
    fetch(&format!("{roles}{}", role.trim()), header)
}

fn fetch(url: &str, header: Option<(&str, &str)>) -> Result<AwsCredentials, TokenError> {
    let answer = HttpRequest { url, header, ..HttpRequest::default() }.send(|_| None)?;
    let answer: serde_json::Value = serde_json::from_str(&answer).unwrap_or_default();
    AwsCredentials::temporary(|name| answer[name].as_str().map(str::to_owned), "Token", http::place(url))
}
