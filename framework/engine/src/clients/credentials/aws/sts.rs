//! Fetches the credentials of a role from the AWS Security Token Service.
//!
//! An error may quote only the code of a rejection, because its message can repeat a session token.

use jiff::Timestamp;
use ureq::http::Method;

use super::credentials::AwsCredentials;
use super::{AwsIdentity, AwsService, variable};
use crate::clients::credentials::http::{self, HttpRequest};
use crate::clients::credentials::{TokenError, read};

pub(super) const WEB_IDENTITY: &str = "AWS_WEB_IDENTITY_TOKEN_FILE";
const VERSION: (&str, &str) = ("Version", "2011-06-15");

/// Exchanges the token of a Kubernetes service account for credentials.
pub(super) fn by_web_identity(identity: &AwsIdentity, file: &str) -> Result<AwsCredentials, TokenError> {
    let role = variable("AWS_ROLE_ARN");
    let role =
        role.ok_or_else(|| TokenError::refused(format!("{WEB_IDENTITY} is set without AWS_ROLE_ARN")))?;
    let form = [
        ("Action", "AssumeRoleWithWebIdentity"),
        ("RoleArn", &role),
        ("RoleSessionName", &session_name()),
        ("WebIdentityToken", &read(WEB_IDENTITY, file)?),
        VERSION,
    ];
    ask(&HttpRequest {
        method: Method::POST,
        url: &endpoint(identity),
        header: None,
        form: &form,
        ca: identity.ca.as_deref(),
    })
    .map_err(|error| error.with_hint("AWS_ROLE_ARN and the trust policy of that role"))
}

pub(super) fn assume(
    identity: &AwsIdentity,
    role: &str,
    own: &AwsCredentials,
) -> Result<AwsCredentials, TokenError> {
    let endpoint = endpoint(identity);
    let host = endpoint.split('/').nth(2).unwrap_or_default();
    let query = [("Action", "AssumeRole"), ("RoleArn", role), ("RoleSessionName", &session_name()), VERSION];
    let service = AwsService { host, region: &identity.region, name: "sts" };
    let url = format!(
        "{}/?{}",
        endpoint.trim_end_matches('/'),
        service.signed_query(&query, own, Timestamp::now())?
    );
    ask(&HttpRequest { url: &url, ca: identity.ca.as_deref(), ..HttpRequest::default() }).map_err(|error| {
        error.with_hint(&format!("{} and the trust policy of that role", identity.role_option))
    })
}

/// Returns the role session name. It is constant because it is part of the principal, which must not change
/// when a connection authenticates again.
fn session_name() -> String {
    variable("AWS_ROLE_SESSION_NAME").unwrap_or_else(|| "oncesink".to_owned())
}

fn endpoint(identity: &AwsIdentity) -> String {
    variable("AWS_ENDPOINT_URL_STS").or_else(|| variable("AWS_ENDPOINT_URL")).unwrap_or_else(|| {
        let china = if identity.region.starts_with("cn-") { ".cn" } else { "" };
        format!("https://sts.{}.amazonaws.com{china}/", identity.region)
    })
}

fn ask(call: &HttpRequest<'_>) -> Result<AwsCredentials, TokenError> {
    let mut code = None;
    let answer = call.send(|body| {
        code = element(body, "Code");
        code.clone()
    });
    let answer = answer.map_err(|error| match code.as_deref() {
        // These errors are temporary, although they come with the HTTP status of a refusal.
        Some("Throttling" | "IDPCommunicationError") => TokenError::transient(error.why),
        _ => error,
    })?;
    AwsCredentials::temporary(|name| element(&answer, name), "SessionToken", http::place(call.url))
}

/// Returns the text of an XML element. The elements that we read hold only words, times and base64, so
/// nothing needs unescaping.
fn element(xml: &str, name: &str) -> Option<String> {
    Some(xml.split_once(&format!("<{name}>"))?.1.split_once('<')?.0.trim().to_owned())
}
